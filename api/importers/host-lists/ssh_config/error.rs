//! The mistakes in a configuration of OpenSSH, and the reasons why one of its hosts is left out.

use crate::address::AddressError;
use crate::error::Error;
use crate::proxy::ProxyError;

/// What is wrong with a line of a configuration. It stops the import.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("a line has an option and its value, such as `Host web01`")]
    MalformedLine,
    #[error("a quote is not closed")]
    UnclosedQuote,
    #[error("this option takes one value; put it in quotes")]
    SeveralValues,
    #[error(transparent)]
    Port(#[from] AddressError),
    #[error("Match takes criteria such as `host`, `originalhost`, `user` or `all`")]
    UnknownCriterion,
    #[error("a criterion of Match lacks its value")]
    MissingCriterionValue,
    #[error("files include each other in a loop, or more than {max} deep")]
    IncludesTooDeep { max: usize },
}

impl ConfigError {
    /// Adds the line that has the mistake.
    pub(super) fn at(self, place: &str) -> Error {
        Error::SshConfig { place: place.to_string(), cause: self }
    }
}

/// Why a host of a configuration is left out. `text` is the value of an option.
#[derive(Debug, thiserror::Error)]
pub(super) enum HostError {
    #[error(transparent)]
    Port(#[from] AddressError),
    #[error(transparent)]
    Proxy(#[from] ProxyError),
    #[error("the token `%{token}` in `{text}` can't be replaced")]
    UnknownToken { token: char, text: String },
    #[error("the variable {name} in `{text}` can't be replaced")]
    VariableInPastedText { name: String, text: String },
    #[error("the variable {name} in `{text}` is not set")]
    UnsetVariable { name: String, text: String },
}
