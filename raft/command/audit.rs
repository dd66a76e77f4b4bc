//! The parts of commands that record the actions of clients for the audit trail.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use rscaler_model::{Name, Origin, PeerId, TaskId, level, stored};

/// What a user did with a login.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum LoginEvent {
    /// The user logged in.
    LoggedIn,
    /// The user's browser continued its session at another peer, or fetched a token for the command line.
    Continued,
    /// The user logged out.
    LoggedOut,
}

/// Failed logins of up to a minute, all from one address.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FailedLogins {
    /// The client's address. `None` stands for all further addresses together, if there are more than
    /// [`FailedLogins::PLACES_MAX`].
    pub address: Option<IpAddr>,
    /// The number of failed logins.
    pub count: u32,
    /// The first user names that were tried, at most [`FailedLogins::USERS_MAX`]. Empty if the clients sent tokens.
    pub users: Vec<Name>,
    /// Whether more user names were tried.
    pub more_users: bool,
}

impl FailedLogins {
    /// One command may contain at most this many items.
    pub const PLACES_MAX: usize = 16;
    /// One item may list at most this many user names.
    pub const USERS_MAX: usize = 3;
}

/// Requests of one sender that were refused for the same reason within a few seconds.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Refusals {
    /// The sender of the first refused request.
    pub origin: Origin,
    /// The number of refused requests.
    pub count: u32,
    /// The request and why it was refused; at most [`Refusals::TEXT_BYTES_MAX`] are kept. `None` stands for all further requests
    /// of a sender that has tried many different ones.
    pub text: Option<String>,
}

impl Refusals {
    /// One command may contain at most this many items.
    pub const ITEMS_MAX: usize = 256;
    /// At most this many bytes of `text` are kept.
    pub const TEXT_BYTES_MAX: usize = 512;
}

/// An activity that is recorded as an event, and changes nothing else. Most activities are actions of a client.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Activity {
    /// A client answers the question of a task. The answer is not stored.
    Answer(TaskId),
    /// A client downloads a backup.
    Backup,
    /// A client transfers the leadership to this peer.
    LeaderTransfer(PeerId),
    /// A client requests one trial reading of a counter. The counter need not be stored.
    #[since(level::LABELS, fields = 2)]
    CounterTrial {
        /// The name of the counter.
        counter: Name,
        /// Describes where the counter is read and what it does. At most 1 KiB is kept.
        what: String,
    },
    /// A peer has found that its disk will be full soon.
    #[since(level::FULL_DISKS, fields = 2)]
    DiskFilling {
        /// The peer with that disk.
        peer: PeerId,
        /// How long the free space lasts at the present rate. `u32::MAX` withdraws an earlier report.
        seconds_left: u32,
    },
    /// Somebody fetches the recovery key that the peers still hold.
    #[since(level::HELD_KEYS)]
    RecoveryKey,
}
