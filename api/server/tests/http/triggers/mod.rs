//! What follows from firings.

mod built_in;
mod holds;
mod host_history;
mod incidents;
mod marks;
mod measures;
