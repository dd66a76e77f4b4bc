//! What follows from firings.

mod incidents;
mod marks;
