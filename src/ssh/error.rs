//! The errors of this module, grouped by what the caller can do about them.

use std::time::Duration;

use rscaler_util::encodings::UnknownHostKey;

/// How many characters of a server's message an error contains. This is more than is shown, because the text is cut again after
/// secrets were masked in it.
pub(super) const QUOTED_CHARS_MAX: usize = 4096;

/// Why work over SSH failed. Cheap to clone, because several callers may wait for the same dial.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// There is no connection, or it was lost before anything was started. Nothing happened on the node; try again later.
    #[error("{host}: unreachable: {detail}")]
    Unreachable {
        /// `host:port` of the host that could not be reached: the node, or a jump host.
        host: String,
        cause: ConnectFailure,
        detail: String,
    },
    /// The node refused the user, key or password. Trying again does not help; the profile must be changed.
    #[error("{host}: the login as {user} was refused: {detail}")]
    AuthFailed {
        host: String,
        /// The user name that was tried.
        user: String,
        /// What was tried, and what the server accepts.
        detail: String,
    },
    /// The host key differs from the known one, or none is known. A person must check this.
    #[error(transparent)]
    HostKey(#[from] HostKeyError),
    /// The work took too long. It was told to end, unless `what` says that nothing was started.
    #[error("{host}: {what} took longer than {after:?}")]
    Timeout {
        host: String,
        /// What took too long.
        what: String,
        after: Duration,
    },
    /// The connection was lost during the work, which may have been done partly or completely. The result is **unknown**; find
    /// out by reading (see [`crate::Connection::probe`]).
    #[error("{host}: connection lost, so the outcome is unknown: {detail}")]
    ConnectionLost { host: String, detail: String },
    /// The node refused: for example it has no free session or no such shell, or does not allow sudo. Nothing was started.
    #[error("{host}: refused: {detail}")]
    Refused { host: String, detail: String },
    /// Another attempt left a marker on the node ([`crate::exec::Fence`]). Nothing was started.
    #[error("{host}: attempt {epoch} of {token} was not started, because attempt {other} is {state}")]
    Fenced {
        host: String,
        /// The token of the command that must run only once.
        token: String,
        /// The attempt that was refused.
        epoch: u64,
        /// The attempt whose marker prevented this one.
        other: u64,
        /// The state of that marker: claimed, started, finished.
        state: String,
    },
    /// The node sent an invalid answer. The connection was closed.
    #[error("{host}: protocol error: {detail}")]
    Protocol { host: String, detail: String },
    /// The request is invalid for any node, for example because of a NUL byte in a script or an invalid key file.
    #[error("invalid request: {0}")]
    Invalid(String),
    /// The pool is shutting down.
    #[error("the ssh pool is shut down")]
    ShutDown,
}

impl Error {
    /// The `host:port` at which the error has occurred: that of the node, or of a jump host.
    pub fn address(&self) -> Option<&str> {
        use HostKeyError::{Changed, NotPinned, RecordUnavailable, Uncertified, Unknown};
        match self {
            Self::Unreachable { host, .. }
            | Self::AuthFailed { host, .. }
            | Self::Timeout { host, .. }
            | Self::ConnectionLost { host, .. }
            | Self::Refused { host, .. }
            | Self::Fenced { host, .. }
            | Self::Protocol { host, .. }
            | Self::HostKey(
                Changed { host, .. }
                | Unknown { host, .. }
                | NotPinned { host, .. }
                | Uncertified { host, .. }
                | RecordUnavailable { host, .. },
            ) => Some(host),
            Self::Invalid(_) | Self::ShutDown => None,
        }
    }

    /// Whether the work may have been done without a confirmation.
    pub fn is_unknown(&self) -> bool {
        matches!(self, Self::ConnectionLost { .. })
    }
}

/// Why there is no connection to a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectFailure {
    /// The host has refused the TCP connection.
    Refused,
    /// The host has not answered the TCP connection request in time.
    NoAnswer,
    /// The SSH server that should forward the connection could not connect to the target.
    ForwardFailed,
    /// Only the error's text describes the cause.
    Other,
}

/// Why a host key was refused. `host` is `host:port`; fingerprints are `SHA256:...`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HostKeyError {
    /// Another key is recorded for this host. Either the host was reinstalled, or somebody intercepts the connection.
    #[error(
        "{host}: the host key has changed: recorded {}, offered {offered}. If the host was reinstalled, run \
         `rscaler host-keys forget {node}`; if not, somebody may be intercepting the connection",
        .recorded.join(", ")
    )]
    Changed {
        /// The host that was connected to.
        host: String,
        /// The name of the node, or `NODE` if it is not known.
        node: String,
        /// The recorded keys with their algorithms; at least one.
        recorded: Vec<String>,
        /// The key that the server offered, with its algorithm.
        offered: String,
    },
    /// The policy is strict and no key is recorded.
    #[error(
        "{} and the policy is strict; it offered {offered}. If that is the host's own, record \
         it with `rscaler host-keys set {node} KEY`, or trust it on the host's page",
        UnknownHostKey(.host)
    )]
    Unknown {
        /// The host that was connected to.
        host: String,
        /// The name of the node, or `NODE` if it is not known.
        node: String,
        /// The key that the server offered.
        offered: String,
    },
    /// The policy pins keys, and the offered key is not one of them.
    #[error("{host}: the offered host key {offered} is not among the pinned {}", .pinned.join(", "))]
    NotPinned {
        /// The host that was connected to.
        host: String,
        /// The keys of the policy.
        pinned: Vec<String>,
        /// The key that the server offered.
        offered: String,
    },
    /// None of the endpoint's trusted authorities has validly certified the host, and its plain key is not trusted either.
    #[error("{host}: the host key {offered} is not trusted: {detail}")]
    Uncertified {
        /// The host that was connected to.
        host: String,
        /// The key that the server offered.
        offered: String,
        /// What is wrong with its certificate.
        detail: String,
    },
    /// The recorded host keys can't be read or written at the moment. Try again later.
    #[error("{host}: the record of host keys is not available: {detail}")]
    RecordUnavailable {
        /// The host that was connected to.
        host: String,
        /// What went wrong.
        detail: String,
    },
}

impl HostKeyError {
    /// The same error, with the name of the node.
    pub(super) fn of_node(mut self, name: Option<String>) -> HostKeyError {
        if let (HostKeyError::Changed { node, .. } | HostKeyError::Unknown { node, .. }, Some(name)) =
            (&mut self, name)
        {
            *node = name;
        }
        self
    }
}
