//! Why a command has no reply.

use crate::Rejection;

/// Why a request to the Raft group failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EngineError {
    /// Nothing was changed, and the caller may try again: there is no leader, or the leader's disk is full.
    #[error("{0}")]
    Unavailable(String),
    /// The change may have been made. Repeat the request only with the same request id.
    #[error("it is not known whether this happened: {0}")]
    Unknown(String),
    /// The request can't be served, for example because it is too large or names an unknown peer.
    #[error("{0}")]
    Refused(String),
}

/// Why a command failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SubmitError {
    /// The command was refused when it was applied, or before it was proposed.
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// The command could not be committed, or it is not known whether it was committed.
    #[error(transparent)]
    Engine(#[from] EngineError),
}
