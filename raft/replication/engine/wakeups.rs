//! Lets the periodic loops of a peer wake up together. Waking a thread costs more than most of these loops do.

use std::sync::OnceLock;
use std::time::Duration;

use tokio::time::{Instant, Sleep};

static ORIGIN: OnceLock<Instant> = OnceLock::new();

/// Makes all later pauses end at multiples of their period, so that loops wake up together. Simulations don't call this, because each of
/// them starts a new clock.
pub(crate) fn align() {
    ORIGIN.get_or_init(Instant::now);
}

/// Pauses for at most `period`, which should be a multiple of 250 ms.
pub(crate) fn next(period: Duration) -> Sleep {
    tokio::time::sleep(rest(ORIGIN.get().map_or(Duration::ZERO, Instant::elapsed), period))
}

/// The time from `elapsed` to the next multiple of `period`.
fn rest(elapsed: Duration, period: Duration) -> Duration {
    period - Duration::from_nanos_u128(elapsed.as_nanos() % period.as_nanos())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_end_at_the_next_multiple_and_are_never_empty() {
        let ms = Duration::from_millis;
        assert_eq!([0, 1, 499, 500, 1760].map(|at| rest(ms(at), ms(500))), [500, 499, 1, 500, 240].map(ms));
    }
}
