//! The mistakes in a CSV file, and the reasons why one of its rows is left out.

use crate::address::AddressError;
use crate::error::Error;
use crate::proxy::ProxyError;

/// What is wrong with a table. It stops the import.
#[derive(Debug, thiserror::Error)]
pub enum TableError {
    #[error("it has more than {max} columns")]
    TooManyColumns { max: usize },
    #[error("two columns are named `{title}`: rename or delete one")]
    DuplicateColumn { title: String },
    #[error("one column must be `name`, `hostname` or `ip`")]
    MissingHostColumn,
    #[error("a quote is not closed")]
    UnclosedQuote,
}

impl TableError {
    /// Adds the file or the line that has the mistake.
    pub(super) fn at(self, place: &str) -> Error {
        Error::Table { place: place.to_string(), cause: self }
    }
}

/// Why a row is left out.
#[derive(Debug, thiserror::Error)]
pub(super) enum RowError {
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error(transparent)]
    Proxy(#[from] ProxyError),
    #[error("it has more cells than the header; a value that contains the separator needs quotes")]
    TooManyCells,
    #[error("it repeats the header")]
    RepeatsHeader,
    #[error("it has no address")]
    MissingAddress,
    #[error("the column `{title}` differs from what is written in the address")]
    ConflictsWithAddress { title: String },
}
