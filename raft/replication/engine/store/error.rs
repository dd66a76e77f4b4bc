use std::io;

/// A storage error. Every error stops the peer (see [`super::Fatal`]), except an [`Error::Refused`] that is returned
/// before anything was written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An I/O error of the system.
    #[error("{doing}")]
    Io {
        /// The operation that failed, with the path.
        doing: String,
        /// The error of the operating system.
        #[source]
        source: io::Error,
    },
    /// Data on disk is damaged.
    #[error("{what} is damaged: {detail}")]
    Corrupt {
        /// Names the damaged data, for the message.
        what: String,
        /// Describes the damage, for the message.
        detail: String,
    },
    /// Data can't be decoded, or has an unknown version.
    #[error(transparent)]
    Codec(#[from] rscaler_codec::Error),
    /// It is not safe to continue. The message says what to do.
    #[error("{0}")]
    Refused(String),
    /// The store has stopped. The reason was already reported.
    #[error("the store has stopped")]
    Closed,
}

impl Error {
    /// Builds an [`Error::Io`]. `doing` names the operation and the path.
    pub fn io(doing: impl Into<String>, source: io::Error) -> Error {
        Error::Io { doing: doing.into(), source }
    }

    /// Builds an [`Error::Corrupt`], whose message reads "`what` is damaged: `detail`".
    pub fn corrupt(what: impl Into<String>, detail: impl Into<String>) -> Error {
        Error::Corrupt { what: what.into(), detail: detail.into() }
    }

    /// The error and its causes in one line.
    pub fn chain(&self) -> String {
        rscaler_util::errors::chain(self)
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> io::Error {
        let kind = match &error {
            Error::Io { source, .. } => source.kind(),
            Error::Corrupt { .. } | Error::Codec(_) => io::ErrorKind::InvalidData,
            Error::Refused(_) => io::ErrorKind::PermissionDenied,
            Error::Closed => io::ErrorKind::BrokenPipe,
        };
        io::Error::new(kind, error.chain())
    }
}
