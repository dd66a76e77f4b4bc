//! Decides whether a series was measured.

pub(crate) mod freshness;
mod partial_readings;
mod vanished;

pub use self::vanished::Vanished;
pub(crate) use self::vanished::reach_ms;
