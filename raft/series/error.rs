//! Errors of the series store.

use super::BlockId;

/// Why an operation on samples failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Stored bytes are damaged: a checksum, a length or an encoding is wrong. The caller treats the storage as damaged and
    /// fetches the data from another peer.
    #[error("{what} is corrupt: {why}")]
    Corrupt {
        /// The row or block.
        what: String,
        /// Describes the damage, for the message.
        why: &'static str,
    },
    /// Stored bytes were written by a newer release.
    #[error("{what} has version {found}, this release reads up to {known}")]
    Version {
        /// The row or block.
        what: String,
        /// The version that was found.
        found: u8,
        /// The newest version that this release can read.
        known: u8,
    },
    /// A block of a query plan no longer exists, because it was merged or deleted since. The caller plans the query again.
    #[error("{0} is no longer stored; plan the query again")]
    Gone(BlockId),
    /// A query exceeds a limit. The caller shows the error to the user.
    #[error("{limit} is limited to {max}, and this asks for {asked}; {hint}")]
    Limit {
        /// The name of the limit.
        limit: &'static str,
        /// The highest value that the limit allows.
        max: u64,
        /// What the query needs. It may need even more, because counting stops when the limit is exceeded.
        asked: u64,
        /// What the user can do about it.
        hint: &'static str,
    },
    /// A query is invalid, for example because it ends before it begins.
    #[error("{0}")]
    Invalid(&'static str),
    /// Samples do not fit into a block. Can't happen for the jobs of a store.
    #[error("{what} takes {bytes} bytes encoded, more than a block may")]
    TooLarge {
        /// Names the block, for the message.
        what: String,
        /// The encoded size, which exceeds [`super::BLOCK_BYTES_MAX`].
        bytes: usize,
    },
    /// The [`super::BlockSource`] failed.
    #[error("reading {what}")]
    Source {
        /// Names the block that was being read, for the message.
        what: String,
        /// The error of the source.
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
}

impl Error {
    pub(super) fn corrupt(what: impl ToString, why: &'static str) -> Self {
        Self::Corrupt { what: what.to_string(), why }
    }
}
