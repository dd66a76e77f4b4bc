//! Remembers which series without labels were ended by the marker [`UNMEASURED`], and not by a stale marker. The series store keeps only
//! that a series has ended, because PromQL treats both markers alike.
//!
//! The set is a bitmap with one row for 64 series ids. This keeps the rows few when a whole fleet becomes unreachable.

use rscaler_command::UNMEASURED;
use rscaler_model::{CounterSource, Name, SeriesId};

use crate::State;

const IDS_PER_ROW: u32 = u64::BITS;

/// Whether a series has ended, and its collector's last marker says that it was not measured.
pub fn is_marked_unmeasured(state: &State, id: SeriesId) -> bool {
    bits_of_row(state, row_of(id)) & bit_of(id) != 0 && awaits_reading(state, id)
}

/// Records the marker that a series has just received.
pub(super) fn record(state: &mut State, id: SeriesId, marker: f64) {
    let row = row_of(id);
    let bits = bits_of_row(state, row);
    let is_unmeasured = marker.to_bits() == UNMEASURED.to_bits() && awaits_reading(state, id);
    set_row(state, row, if is_unmeasured { bits | bit_of(id) } else { bits & !bit_of(id) });
}

/// Forgets the markers of series that have a new sample or no longer exist, among the ids from `from` to `until`. The expiry of samples
/// calls this for each range that it checks, so that storing a sample needs no lookup.
pub(super) fn forget_outdated(state: &mut State, from: SeriesId, until: Option<SeriesId>) {
    let range = row_of(from)..=until.map_or(u64::MAX, row_of);
    let rows: Vec<(u64, u64)> =
        state.samples.unmeasured.range(range).map(|(row, bits)| (*row, **bits)).collect();
    for (row, bits) in rows {
        let marked = ids_of_row(row).filter(|id| bits & bit_of(*id) != 0);
        let kept = marked.filter(|id| awaits_reading(state, *id)).map(bit_of).sum();
        set_row(state, row, kept);
    }
}

/// Whether a series has ended, and peers read its counter. The marker of a pushed series proves nothing, because an agent sends the same
/// marker if a series is gone and if its target is down.
fn awaits_reading(state: &State, id: SeriesId) -> bool {
    let name = state.series.key(id).and_then(|key| Name::new(&key.counter).ok());
    let counter = name.and_then(|name| state.counter(&name));
    state.series.live_at(id).is_none() && counter.is_some_and(|counter| counter.source != CounterSource::Push)
}

fn row_of(id: SeriesId) -> u64 {
    u64::from(id.0 / IDS_PER_ROW)
}

fn bit_of(id: SeriesId) -> u64 {
    1 << (id.0 % IDS_PER_ROW)
}

fn ids_of_row(row: u64) -> impl Iterator<Item = SeriesId> {
    (0..IDS_PER_ROW).map(move |offset| SeriesId(row as u32 * IDS_PER_ROW + offset))
}

fn bits_of_row(state: &State, row: u64) -> u64 {
    state.samples.unmeasured.get(&row).map_or(0, |bits| **bits)
}

/// Stores a row only if it has changed, and removes it if it is empty.
fn set_row(state: &mut State, row: u64, bits: u64) {
    if bits == bits_of_row(state, row) {
        return;
    }
    if bits == 0 {
        state.samples.unmeasured.remove(&row);
    } else {
        state.samples.unmeasured.insert(row, bits);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use rscaler_labels::STALE;
    use rscaler_model::{Aggregate, Counter, Per, Phase, QueryCounter, QueryScope, Spec, level};

    use super::*;
    use crate::testing::*;
    use crate::{Missing, why_missing};

    const FIRST: SeriesId = SeriesId(0);

    /// Adds a fleet whose counter `load1` is collected by peers.
    fn with_collected_counter(mut driver: Driver) -> Driver {
        driver.fleet(&["web01", "web02"]);
        let Spec::Counter(pushed) = counter(10) else { panic!("expected a counter") };
        let query = QueryCounter { query: "up".to_string(), scope: QueryScope::Cluster, default: None };
        let queried = Counter { source: CounterSource::Query(query), ..Counter::clone(&pushed) };
        driver.put("load1", Spec::Counter(Arc::new(queried)));
        driver
    }

    /// Stores values for the instance `a` of `web01`, a second apart.
    fn store(driver: &mut Driver, values: &[f64]) {
        for value in values {
            driver.pass(1000);
            driver.push_instances(&[("web01", "a", *value)]);
        }
    }

    #[test]
    fn the_last_marker_says_why_a_series_is_missing() {
        for (values, expected) in [
            (&[9.0, UNMEASURED][..], Missing::NoValue),
            (&[9.0, UNMEASURED, UNMEASURED], Missing::NoValue),
            (&[9.0, STALE], Missing::Ended),
            (&[9.0, UNMEASURED, STALE], Missing::Ended),
            (&[9.0, UNMEASURED, 9.0, STALE], Missing::Ended),
        ] {
            let mut driver = with_collected_counter(Driver::with_peers(1));
            store(&mut driver, values);
            driver.pass(120_000);
            driver.restart();
            assert_eq!(why_missing(&driver.state, FIRST), expected, "{values:?}");
        }
    }

    #[test]
    fn the_markers_of_pushed_series_and_of_older_levels_are_not_recorded() {
        let mut pushed = Driver::with_peers(1);
        pushed.fleet(&["web01"]);
        let older = with_collected_counter(Driver::at_level(level::UNMEASURED_SERIES - 1, 1));
        for mut driver in [pushed, older] {
            store(&mut driver, &[9.0, UNMEASURED]);
            assert_eq!(why_missing(&driver.state, FIRST), Missing::Ended);
            assert!(driver.state.samples.unmeasured.is_empty());
        }
    }

    #[test]
    fn a_marker_ends_when_peers_no_longer_read_the_counter() {
        let mut driver = with_collected_counter(Driver::with_peers(1));
        store(&mut driver, &[9.0, UNMEASURED]);
        driver.put("load1", counter(10));
        assert_eq!(why_missing(&driver.state, FIRST), Missing::Ended);
    }

    #[test]
    fn markers_are_forgotten_when_their_series_resume_or_are_removed() {
        let mut driver = with_collected_counter(Driver::with_peers(1));
        let instances: Vec<String> = (0..200).map(|number| number.to_string()).collect();
        let store_all = |driver: &mut Driver, instances: &[String], value| {
            driver.push_instances(&Vec::from_iter(instances.iter().map(|name| ("web01", &**name, value))));
            driver.pass(20_000);
            driver.pass(1000);
        };
        store_all(&mut driver, &instances, 9.0);
        store_all(&mut driver, &instances, UNMEASURED);
        assert_eq!(driver.state.samples.unmeasured.len(), 4);

        store_all(&mut driver, &instances[..130], 9.0);
        let marked = (0..200).filter(|id| is_marked_unmeasured(&driver.state, SeriesId(*id)));
        assert_eq!(Vec::from_iter(marked), Vec::from_iter(130..200));
        assert_eq!(driver.state.samples.unmeasured.len(), 2);

        for id in 130..200 {
            driver.state.series_mut().remove(SeriesId(id));
        }
        driver.pass(20_000);
        assert!(driver.state.samples.unmeasured.is_empty());
    }

    #[test]
    fn a_sum_recovers_only_when_its_series_without_a_value_is_gone() {
        let mut driver = with_collected_counter(Driver::with_peers(1));
        let sum = trigger(|trigger| {
            trigger.per = Per::Trigger;
            trigger.steps.clear();
            trigger.conditions_mut().aggregate = Aggregate::Sum;
        });
        driver.put("hot", sum);
        for (value, fires) in [(9.0, true), (UNMEASURED, true), (STALE, false)] {
            for _ in 0..12 {
                driver.push_instances(&[("web01", "a", value), ("web02", "a", 1.0)]);
                driver.pass(5000);
            }
            let phase = driver.state.trigger_state(&name("hot")).unwrap().phase;
            assert_eq!(matches!(phase, Phase::Firing { .. }), fires, "{value}: {phase:?}");
        }
    }
}
