//! The errors that stop a whole import.
//!
//! A mistake in a single host or line usually does not stop it. That host is left out, and [`Notes`](crate::Notes) gets the reason.

use crate::ansible::InventoryError;
use crate::discovery::DiscoveryError;
use crate::files::FileError;
use crate::ssh_config::ConfigError;
use crate::table::TableError;

/// Why no hosts can be read from a file or a text.
///
/// A `place` says where the mistake is: `hosts.ini:3` in a file, `Line 3` in a pasted text, or only the name of the file.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Syntax(#[from] rscaler_documents::Error),
    #[error(transparent)]
    Discovery(#[from] DiscoveryError),
    #[error("{place}: {cause}")]
    Inventory { place: String, cause: InventoryError },
    #[error("{place}: {cause}")]
    SshConfig { place: String, cause: ConfigError },
    #[error("{place}: {cause}")]
    Table { place: String, cause: TableError },
    #[error(
        "{place} has several columns, but there is no header with `name`, `hostname` or `ip`: add one, or name \
         the columns, such as `--columns name,hostname`"
    )]
    MissingHeader { place: String },

    // Limits of an import.
    #[error("{place}: an import takes at most {max} hosts: split the file")]
    TooManyHosts { place: String, max: usize },
    #[error("host {host} is in more than {max} groups")]
    TooManyGroups { host: String, max: usize },
    #[error("the configuration has too many patterns for so many hosts: import it in parts")]
    TooManyPatterns,

    // Errors of a text that a person has pasted into the web page.
    #[error("The text is too long for the page")]
    PastedTextTooLong,
    #[error("The page adds at most {max} hosts at once")]
    TooManyPastedHosts { max: usize },
    #[error("This is a key, not a list of hosts")]
    PastedKey,

    // Errors of an inventory that a cluster follows. Each suggests that the text is an error message, and not an inventory.
    #[error("it is HTML or XML, such as a page for logging in")]
    Markup,
    #[error("it has only bare words, like a message: if they are hosts, write `[all]` above them")]
    OnlyBareWords,
    #[error("{}", remarks.join("; "))]
    MostlyUnreadable { remarks: Vec<String> },
}
