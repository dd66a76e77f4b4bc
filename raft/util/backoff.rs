//! The pause before something that failed is tried again.

use std::time::Duration;

/// The pause after `failures` failures in a row: `min` after the first one, then twice as long each time, up to `max`.
pub fn pause(failures: u32, min: Duration, max: Duration) -> Duration {
    min.saturating_mul(1 << failures.saturating_sub(1).min(20)).min(max)
}

/// Like [`pause`], but longer or shorter by up to a quarter at random, so that things that failed together are not tried
/// again together. Not for use in apply.
pub fn varied_pause(failures: u32, min: Duration, max: Duration) -> Duration {
    pause(failures, min, max).mul_f64(0.75 + rand::random::<f64>() / 2.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_doubles_up_to_the_maximum_and_varies_by_a_quarter() {
        let min = Duration::from_millis(500);
        let max = Duration::from_secs(30);
        for (failures, ms) in [(0, 500), (1, 500), (2, 1000), (6, 16_000), (7, 30_000), (u32::MAX, 30_000)] {
            let expected = Duration::from_millis(ms);
            assert_eq!(pause(failures, min, max), expected, "{failures}");
            let varied = varied_pause(failures, min, max);
            assert!(
                varied >= expected.mul_f64(0.75) && varied <= expected.mul_f64(1.25),
                "{failures}: {varied:?}"
            );
        }
    }
}
