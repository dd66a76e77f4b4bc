//! The data that a connection keeps between checks and commands. The modules `shell` and `exec` fill and use it.

mod hung_logins;
mod orphans;
mod remembered;
mod shell_identity;
mod shells;
mod spare;
mod sudo_answer;
mod tools;

pub use orphans::Marked;
pub(super) use orphans::Orphans;
pub(super) use remembered::Remembered;
pub(super) use shell_identity::{Identity, Isolation};
pub(super) use shells::{Parked, Shells};
pub(super) use spare::{Spare, Waiting};
pub(super) use sudo_answer::{LastSudoAnswer, SudoAnswer};
pub(super) use tools::Tools;
