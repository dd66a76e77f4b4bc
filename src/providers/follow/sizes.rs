//! Tracks the recent sizes of an inventory. Each answer is compared with the largest, to detect an inventory that loses hosts
//! gradually.

use std::time::Duration;

use rscaler_model::{Elapsed, FollowReport};

/// How long a size is remembered. This is short enough to let a fleet shrink over an evening.
const RECENT: Duration = Duration::from_secs(15 * 60);
/// A smaller size is recorded no sooner than this after a larger one. This limits the number of recorded sizes.
const SPACING: Duration = Duration::from_secs(60);

pub(super) struct Sizes {
    earlier: Vec<(Elapsed, u32)>,
    present: usize,
    now: Elapsed,
}

impl Sizes {
    /// `present` is the number of nodes that the inventory has now.
    pub(super) fn new(before: &FollowReport, present: usize, now: Elapsed) -> Sizes {
        // Keep the earlier sizes while the inventory is suspect or failing, so that a wrong answer is not accepted just because time
        // passes.
        let is_suspect_or_failing = before.doubt.is_some() || before.failure.is_some();
        let mut earlier = before.earlier_sizes.clone();
        earlier.retain(|(at, _)| is_suspect_or_failing || now.since(*at) < RECENT);
        Sizes { earlier, present, now }
    }

    /// The largest recent size, if `left` nodes are much fewer than that.
    pub(super) fn far_above(&self, left: usize) -> Option<usize> {
        let largest = self.earlier.iter().map(|(_, size)| *size as usize).fold(self.present, usize::max);
        is_much_less(left, largest).then_some(largest)
    }

    pub(super) fn after_suspect_answer(self) -> Vec<(Elapsed, u32)> {
        self.earlier
    }

    /// Returns the sizes to remember after an accepted answer, which leaves `left` nodes.
    pub(super) fn after_answer(self, left: usize) -> Vec<(Elapsed, u32)> {
        let Sizes { mut earlier, present, now } = self;
        // Sizes far above `left` are forgotten, because a person has then deleted the other nodes.
        earlier.retain(|(_, size)| *size as usize > left && !is_much_less(left, *size as usize));
        let size = u32::try_from(present).unwrap_or(u32::MAX);
        let is_covered =
            earlier.iter().any(|(at, other)| *other == size || *other > size && now.since(*at) < SPACING);
        if left < present && !is_covered {
            earlier.push((now, size));
        }
        earlier
    }
}

fn is_much_less(left: usize, size: usize) -> bool {
    left + 1 < size && left * 3 < size * 2
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The size with which each answer conflicts. Each has its minute and its number of hosts; the first has none before it.
    fn conflicting_sizes(answers: &[(u64, usize)]) -> Vec<Option<usize>> {
        let mut report = FollowReport::default();
        let mut present = 0;
        let follow = |&(minute, left): &(u64, usize)| {
            let sizes = Sizes::new(&report, present, Elapsed(minute * 60_000));
            let largest = sizes.far_above(left);
            report.doubt = largest.map(|size| size.to_string());
            report.earlier_sizes =
                if largest.is_some() { sizes.after_suspect_answer() } else { sizes.after_answer(left) };
            present = if largest.is_some() { present } else { left };
            largest
        };
        answers.iter().map(follow).collect()
    }

    #[test]
    fn a_size_counts_for_a_quarter_of_an_hour_or_while_it_makes_an_answer_suspect() {
        assert_eq!(conflicting_sizes(&[(0, 100), (1, 70), (16, 50), (31, 35)]), [None; 4]);
        assert_eq!(
            conflicting_sizes(&[(0, 100), (1, 70), (15, 50), (99, 50)]),
            [None, None, Some(100), Some(100)]
        );
        assert_eq!(conflicting_sizes(&[(0, 100), (1, 99), (15, 70), (17, 50)]), [None, None, None, Some(99)]);
    }
}
