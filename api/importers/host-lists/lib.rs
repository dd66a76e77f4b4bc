//! Reads the hosts in Ansible inventories, configurations of OpenSSH, lists, CSV files and Prometheus's service discovery.
//!
//! `rscaler import` reads files with [`read_ansible`], [`read_ssh_config`] and [`read_list`]. The web page
//! sends a text, which [`pasted`] gives to the same parsers, and so does [`followed`] with the inventory of a
//! cluster. Nothing here runs a command from a file, opens a key file, or prints a password.

pub mod address;
mod algorithms;
mod ansible;
mod discovery;
mod error;
mod files;
pub mod followed;
mod host;
mod list;
pub mod local;
mod notes;
pub mod pasted;
mod proxy;
mod secrets;
mod ssh_config;
mod table;

#[cfg(test)]
mod followed_test;
#[cfg(test)]
mod pasted_test;

pub use ansible::read as read_ansible;
pub use error::Error;
pub use host::{GROUP_LABEL, Host, HostKey, LABELS_MAX, Login, Route};
pub use list::read as read_list;
pub use notes::Notes;
pub use secrets::{Secret, is_secret_name, is_secret_value};
pub use ssh_config::read as read_ssh_config;
