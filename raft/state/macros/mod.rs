//! The macros with which a topic declares its tables, and its rules that depend on the feature level.

pub(crate) mod tables;
mod versioned_rules;
