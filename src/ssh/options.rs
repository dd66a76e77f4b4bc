//! The limits of dials and connections.

use std::time::Duration;

/// Time limits and other limits of a [`Pool`](super::Pool). The defaults suit hundreds of nodes per peer and the default limits of OpenSSH.
#[derive(Clone, Debug)]
pub struct Options {
    /// The time limit for opening the TCP connection, directly or through a jump host.
    pub connect_timeout: Duration,
    /// The time limit for the SSH handshake, and again for the login.
    pub login_timeout: Duration,
    /// The time limit for a whole dial, including the wait for a permit and the dials of jump hosts.
    pub dial_timeout: Duration,
    /// If a server was silent for this long, it is sent a keepalive request.
    pub keepalive_interval: Duration,
    /// After this many unanswered keepalive requests the connection counts as lost.
    pub keepalive_max: usize,
    /// A connection that was unused for this long is closed. This must be longer than the longest counter interval, otherwise
    /// each sample needs a new connection.
    pub idle_close: Duration,
    /// How many dials run at once.
    pub dials_total: usize,
    /// How many dials to one server run at once. By default, sshd drops connections at random if 10 or more are not logged in.
    pub dials_per_host: usize,
    /// The wait after the first failed dial. It doubles with each further failure.
    pub backoff_min: Duration,
    /// The longest wait after a failed dial.
    pub backoff_max: Duration,
    /// How many shells one connection keeps for checks. Together with the commands this should stay below sshd's MaxSessions,
    /// which is 10 by default.
    pub shells_per_connection: usize,
    /// How many commands run at once on one connection. Others wait.
    pub commands_per_connection: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            connect_timeout: Duration::from_secs(5),
            login_timeout: Duration::from_secs(15),
            dial_timeout: Duration::from_secs(30),
            // With readings at the usual interval of 10 s, this value sends one keepalive between two readings instead of two.
            keepalive_interval: Duration::from_secs(6),
            keepalive_max: 3,
            idle_close: Duration::from_secs(15 * 60),
            dials_total: 64,
            dials_per_host: 4,
            backoff_min: Duration::from_millis(500),
            backoff_max: Duration::from_secs(30),
            shells_per_connection: 3,
            commands_per_connection: 5,
        }
    }
}
