//! The executors' part in releases: they [`verify`] and [`check`] changed hosts, and make sure that a run has its [`inputs`].

pub(crate) mod check;
mod earlier_hosts;
pub(crate) mod inputs;
pub(crate) mod verify;
