//! The simulated clocks. The world's time advances in steps of a millisecond. Each peer's own clock follows it, with a delay
//! after the peer was stopped. A peer's wall clock may be wrong.

use std::cell::Cell;
use std::time::Duration;

use rscaler_lease::Moment;
use rscaler_model::Timestamp;

/// The time at which the simulation starts, in ms since the Unix epoch. An arbitrary day.
pub(crate) const BEGIN_MS: i64 = 1_800_000_000_000;

thread_local! {
    static NOW_MS: Cell<u64> = const { Cell::new(0) };
    static WALL_ERROR_MS: Cell<i64> = const { Cell::new(0) };
    static OWN_MS: Cell<u64> = const { Cell::new(0) };
}

/// Sets the world's time, in ms since the start.
pub(crate) fn set_now(ms: u64) {
    NOW_MS.set(ms);
}

/// The world's time, in ms since the start.
pub(crate) fn now() -> u64 {
    NOW_MS.get()
}

/// Switches to the clocks of a peer: the error of its wall clock, and the time of its monotonic clock.
pub(crate) fn enter(wall_error_ms: i64, own_ms: u64) {
    WALL_ERROR_MS.set(wall_error_ms);
    OWN_MS.set(own_ms);
}

/// The wall clock of the current peer.
pub(crate) fn wall() -> Timestamp {
    Timestamp(BEGIN_MS + i64::try_from(now()).unwrap_or(i64::MAX) + WALL_ERROR_MS.get())
}

/// The clock that the current peer uses for its lease.
pub(crate) fn moment() -> Moment {
    Moment::after(Duration::from_millis(OWN_MS.get()))
}
