//! Records how many nodes a cluster has needed in each hour, and forecasts the coming hours from these numbers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Timestamp, stored};

const HOUR_MS: i64 = 3_600_000;
const WEEK_HOURS: i64 = 7 * 24;
/// How many earlier weeks a forecast uses.
const WEEKS: i64 = 3;

/// The highest number of nodes that a policy's target rules asked for in each hour of the last three weeks. The key counts hours since the
/// Unix epoch.
#[stored]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Demand(BTreeMap<i64, u32>);

impl Demand {
    /// Whether [`Demand::record`] would change anything.
    pub fn is_peak(&self, at: Timestamp, nodes: u32) -> bool {
        self.0.get(&hour(at)).is_none_or(|most| nodes > *most)
    }

    /// Records that this many nodes were needed, and forgets the hours that no forecast uses any more.
    pub fn record(&mut self, at: Timestamp, nodes: u32) {
        if self.is_peak(at, nodes) {
            let now = hour(at);
            self.0.insert(now, nodes);
            self.0.retain(|hour, _| (now - WEEKS * WEEK_HOURS..=now).contains(hour));
        }
    }

    /// Returns the start of each hour from `from` to `to` that has data from earlier weeks, with the expected number of nodes. That number
    /// is the lower median of these weeks, so that a single incident does not raise the forecast.
    pub fn forecast(&self, from: Timestamp, to: Timestamp) -> impl Iterator<Item = (Timestamp, u32)> {
        (hour(from)..=hour(to)).filter_map(|hour| {
            let weeks = (1..=WEEKS).filter_map(|week| self.0.get(&(hour - week * WEEK_HOURS)));
            let mut weeks: Vec<u32> = weeks.copied().collect();
            weeks.sort_unstable();
            Some((Timestamp(hour * HOUR_MS), weeks[weeks.len().checked_sub(1)? / 2]))
        })
    }
}

fn hour(at: Timestamp) -> i64 {
    at.0.div_euclid(HOUR_MS)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_single_incident_is_not_expected_again_and_a_lasting_change_is() {
        let week = |week: i64| Timestamp(week * WEEK_HOURS * HOUR_MS);
        let mut demand = Demand::default();
        let mut expected = Vec::new();
        for (number, peak) in (0..).zip([4, 30, 4, 5, 9, 9]) {
            demand.record(week(number), peak);
            demand.record(week(number), 1);
            expected.extend(demand.forecast(week(number + 1), week(number + 1)).map(|(_, nodes)| nodes));
        }
        assert_eq!(expected, [4, 4, 4, 5, 5, 9]);
    }

    proptest! {
        #[test]
        fn three_weeks_are_kept_however_the_clock_jumps(hours in prop::collection::vec(0..2000_i64, 1..50)) {
            let mut demand = Demand::default();
            for hour in hours {
                demand.record(Timestamp(hour * HOUR_MS), 1);
                let kept: Vec<i64> = demand.0.keys().copied().collect();
                prop_assert!(kept.contains(&hour) && kept[kept.len() - 1] - kept[0] <= WEEKS * WEEK_HOURS);
            }
        }
    }
}
