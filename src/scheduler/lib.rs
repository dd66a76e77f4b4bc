//! The control loops that only the leader runs, during its term.
//!
//! The loops have no input but the state and their own clock. `rscaler::server::leadership` starts and stops those of [`run`] with
//! the term, on the thread that advances the replicated clock. [`planning`] takes longer, and runs apart from them.

mod dead_peers;
pub mod event_log;
mod free_space;
mod levels;
pub mod planning;
pub(crate) mod reseal;
mod sample_limit;
mod sample_share;
pub(crate) mod scaling_times;
pub(crate) mod schedules;
pub mod tick;
mod windows;

use rscaler_handle::Handle;
use rscaler_model::Timestamp;

pub use sample_share::share_of_samples;

/// A source of the current wall-clock time: [`rscaler_handle::wall_clock`], or a simulated clock.
pub type WallClock = fn() -> Timestamp;

/// Runs the leader's loops for `term`. Never returns: the caller drops it when the term ends.
pub async fn run(handle: Handle, term: u64, wall: WallClock) {
    tokio::join!(
        tick::run(handle.clone(), term, wall),
        levels::run(handle.clone()),
        dead_peers::run(handle.clone()),
        reseal::run(handle.clone()),
        sample_limit::run(handle.clone()),
        free_space::run(handle.clone()),
        scaling_times::run(handle.clone()),
        windows::run(handle.clone()),
        schedules::run(handle)
    );
}
