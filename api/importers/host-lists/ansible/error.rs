//! The mistakes in an inventory. No message quotes a value, because it may be a password.

use crate::address::AddressError;
use crate::error::Error;

/// What is wrong at one place of an inventory.
#[derive(Debug, thiserror::Error)]
pub enum InventoryError {
    // Mistakes in any format.
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error("ansible_group_priority is not a whole number")]
    InvalidPriority,
    #[error("there is no group {group}: add a section `[{group}]` or `[{group}:children]`")]
    UndefinedGroup { group: String },
    #[error("the parents of group {group} form a loop, or are more than {max} deep")]
    ParentsTooDeep { group: String, max: usize },
    #[error("the hosts have more than {max} groups and variables in all")]
    TooManyEntries { max: usize },
    #[error("directories are nested more than {max} deep")]
    DirectoriesTooDeep { max: usize },

    // Mistakes in INI.
    #[error("a section is `[GROUP]`, `[GROUP:vars]` or `[GROUP:children]`, without blanks")]
    MalformedSection,
    #[error("a line begins with a host; variables of a group go under `[GROUP:vars]`")]
    MissingHost,
    #[error("after the host, write `name=value`; a value with blanks needs quotes")]
    MalformedHostVariable,
    #[error("write a variable as `name=value`")]
    MalformedGroupVariable,
    #[error("write one group on each line")]
    MalformedChild,
    #[error("a quote is not closed")]
    UnclosedQuote,

    // Mistakes in YAML and JSON.
    #[error(transparent)]
    Syntax(rscaler_documents::Error),
    #[error("Ansible reads one document from a file")]
    SeveralDocuments,
    #[error("Ansible expects lines like `name: value` in it")]
    DocumentNotAMap,
    #[error("write each entry as `name:`, without `-`")]
    EntriesNotAMap,
    #[error("a host has variables like `name: value`")]
    HostVariablesNotAMap,
    #[error("a key must be a name; a value that begins with `{{{{` needs quotes")]
    KeyNotAName,
    #[error("`<<` takes a map, or a list of maps")]
    InvalidMerge,
    #[error("there is no anchor for this alias")]
    UnknownAnchor,
    #[error("it is nested more than {max} deep")]
    ValuesTooDeep { max: usize },
    #[error("groups are nested more than {max} deep")]
    GroupsTooDeep { max: usize },
    #[error("the file has more than {max} values, with those of its aliases")]
    TooManyValues { max: usize },
}

impl InventoryError {
    /// Adds the file or the line that has the mistake.
    pub(super) fn at(self, place: &str) -> Error {
        Error::Inventory { place: place.to_string(), cause: self }
    }
}
