//! Deletes the series that a person has asked to delete. The command deletes the first ones, and later ticks the rest.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::versioned;
use crate::State;
use crate::history::NewFact;
use crate::text::shorten;
use rscaler_command::{Outcome, Reply};
use rscaler_model::{
    Counter, CounterSource, FactDetail, FactType, Name, NoData, Origin, SeriesId, SeriesKey, Subject,
    Timestamp, cluster_of_place,
};
use rscaler_series::At;

/// One row of the deletion queue holds at most this many series. Each log entry deletes the series of one row, which takes about 5 ms.
const PART: usize = if cfg!(test) { 16 } else { 1_024 };
/// The deletion queue has at most this many rows, which is enough for all series.
const PARTS_MAX: usize = (2 << 20) / PART;
/// How many bytes of the description the event keeps.
const WHAT_BYTES_MAX: usize = 512;
/// One log entry reads at most this many series to find the host and the cluster for its event.
const INSPECTED_MAX: usize = 32 * PART;

impl State {
    pub(crate) fn delete_samples(&mut self, origin: &Origin, series: &[SeriesId], what: &str) -> Outcome {
        if self.samples.deletions.len() + series.len().div_ceil(PART) > PARTS_MAX {
            return Err(State::too_many(
                "too many samples are being deleted: try again in a minute".to_string(),
            ));
        }
        let next = self.samples.deletions.iter().next_back().map_or(0, |(last, _)| last + 1);
        for (number, part) in (next..).zip(series.chunks(PART)) {
            self.samples.deletions.insert(number, part.to_vec());
        }
        let (host, cluster) = self.common_place(series);
        let fact = NewFact::new(FactType::SamplesDeleted)
            .host(host.as_ref())
            .cluster(cluster.as_ref())
            .with(FactDetail::Target(shorten(what, WHAT_BYTES_MAX)))
            .with(FactDetail::Count(series.len() as u64));
        self.record(origin.clone(), fact);
        self.delete_some_samples();
        self.settle_triggers();
        Ok(Reply::Done)
    }

    /// Returns the host that all these series have in common, and the cluster that they have in common. Each is `None` if they differ.
    fn common_place(&self, series: &[SeriesId]) -> (Option<Name>, Option<Name>) {
        if series.len() > INSPECTED_MAX {
            return (None, None);
        }
        let places: BTreeSet<&str> =
            series.iter().filter_map(|id| self.series.key(*id)).map(|key| &*key.node).collect();
        let mut owners = places.into_iter().map(|place| self.host_and_cluster_at(place));
        let (mut host, mut cluster) = owners.next().unwrap_or_default();
        for (other_host, other_cluster) in owners {
            if host != other_host {
                host = None;
            }
            if cluster != other_cluster {
                cluster = None;
            }
        }
        (host, cluster)
    }

    /// Returns the host and the cluster of `place`, which is the [`SeriesKey::node`] of a series: a host, a former host or a cluster.
    fn host_and_cluster_at(&self, place: &str) -> (Option<Name>, Option<Name>) {
        if let Some(cluster) = cluster_of_place(place) {
            return (None, Name::new(cluster).ok());
        }
        if let Some(former) = self.former_node(place) {
            return (Some(former.name.clone()), Some(former.cluster.clone()));
        }
        let host = Name::new(place).ok();
        let cluster = host.as_ref().and_then(|host| self.node(host)).map(|node| node.cluster.clone());
        (host, cluster)
    }

    /// Deletes the series of the first row. [`State::settle_triggers`] has to follow in the same entry.
    pub(crate) fn delete_some_samples(&mut self) {
        let Some(first) = self.samples.deletions.iter().next().map(|(first, _)| *first) else { return };
        let Some(part) = self.samples.deletions.remove(&first) else { return };
        let mut present = Vec::new();
        let mut gone = Vec::new();
        // No sample is sealed here, so the index is not needed.
        let at = At { index: 0, now_ms: self.globals.clock.wall.0 };
        for &id in part.iter() {
            if let Some(key) = self.series.key(id)
                && !self.series.is_former(id)
            {
                let key = Arc::clone(key);
                // If a trigger tracks the series, move its state to a new series, because deleting samples must not count as a recovery.
                match self.is_tracked(id, &key).then(|| self.series.begin_anew(at, id)).flatten() {
                    Some(successor) => self.series_replaced(id, successor, &key),
                    None => gone.push((id, Arc::clone(&key))),
                }
                present.push((id, key));
            }
            self.forget_readers(&[id]);
            self.series.remove(id);
        }
        self.series_forgotten(&gone);
        self.await_new_samples(&present);
        versioned::record_deletion(self, &present);
    }

    /// Whether a trigger is pending or fires because of this series.
    fn is_tracked(&self, series: SeriesId, key: &SeriesKey) -> bool {
        self.objects.triggers_reading().get(&*key.counter).into_iter().flatten().any(|name| {
            let conditions = self.conditions_of(name).map_or(0, |trigger| trigger.when.len());
            let mut positions = (0..conditions).filter_map(|position| u8::try_from(position).ok());
            positions.any(|condition| {
                self.triggers.tracked().contains(&(name.clone(), Subject::Series { condition, series }))
            })
        })
    }

    /// Restarts the timers of the triggers that fire on missing data of these series. Otherwise hosts whose last samples were deleted would
    /// seem to have been silent for a long time.
    fn await_new_samples(&mut self, deleted: &[(SeriesId, Arc<SeriesKey>)]) {
        let read: BTreeSet<_> = deleted
            .iter()
            .filter_map(|(_, key)| Some((&*key.counter, self.cluster_of_node_in(key)?)))
            .collect();
        let mut triggers = BTreeSet::new();
        for (counter, cluster) in read {
            let readers = self.objects.triggers_reading().get(counter).into_iter().flatten().filter(|name| {
                self.conditions_of(name).is_some_and(|conditions| {
                    conditions.cluster == *cluster && matches!(conditions.no_data, NoData::FireAfter(_))
                })
            });
            triggers.extend(readers.cloned());
        }
        let now = self.globals.clock.wall;
        for name in triggers {
            self.triggers.watch_from(name, now);
        }
    }

    fn cluster_of_node_in(&self, key: &SeriesKey) -> Option<&Name> {
        Some(&self.node(&Name::new(&key.node).ok()?)?.cluster)
    }

    /// Whether series still wait to be deleted.
    pub fn is_deleting_samples(&self) -> bool {
        !self.samples.deletions.is_empty()
    }
}

/// Records the time for each counter that has lost series, and drops the rows of counters that no longer exist.
pub(super) fn record(state: &mut State, deleted: &[(SeriesId, Arc<SeriesKey>)]) {
    let known = state.samples.last_deletions.iter().map(|(counter, _)| counter);
    let removed: Vec<Name> = known.filter(|counter| state.counter(counter).is_none()).cloned().collect();
    for counter in &removed {
        state.samples.last_deletions.remove(counter);
    }
    let counters: BTreeSet<&str> = deleted.iter().map(|(_, key)| &*key.counter).collect();
    for counter in counters.into_iter().filter_map(|counter| Name::new(counter).ok()) {
        if state.counter(&counter).is_some() {
            state.samples.last_deletions.insert(counter, state.globals.clock.wall);
        }
    }
}

/// When samples of a counter were last deleted.
pub fn last_deletion(state: &State, counter: &Name) -> Option<Timestamp> {
    state.samples.last_deletions.get(counter).map(|at| **at)
}

/// Returns each counter whose samples have been deleted, with the time of the last deletion.
pub fn last_deletions(state: &State) -> impl Iterator<Item = (&Name, &Counter, Timestamp)> {
    state.samples.last_deletions.iter().filter_map(|(name, at)| Some((name, state.counter(name)?, **at)))
}

/// Returns the counters whose samples were deleted at or after `since`, and whose deleted series may still exist, because no later reading
/// shows that they are gone. With `host`, only the series of that host count.
pub fn counters_with_deleted_series<'a>(
    state: &'a State,
    host: Option<&'a Name>,
    since: Timestamp,
) -> impl Iterator<Item = (&'a Name, &'a Counter)> {
    last_deletions(state)
        .filter(move |&(name, counter, at)| at >= since && awaits_samples(state, (name, counter), host, at))
        .map(|(name, counter, _)| (name, counter))
}

/// Whether a counter may have series that it has not stored again since they were deleted.
fn awaits_samples(
    state: &State,
    (name, counter): (&Name, &Counter),
    host: Option<&Name>,
    deleted: Timestamp,
) -> bool {
    if host.is_some_and(|host| !state.is_measured(host, name)) {
        return false;
    }
    // A sender never says that it has sent all its series.
    let is_pushed = matches!(counter.source, CounterSource::Push | CounterSource::RemoteWrite(_));
    let fails_for_cluster = match host.and_then(|host| state.node(host)) {
        Some(node) => state.cluster_reading_failure(name, &node.cluster).is_some(),
        None => state.cluster_reading_failures().any(|(of, ..)| of == name),
    };
    // Allow for two readings, because some values are computed from the previous reading.
    let is_recent = state.globals.clock.wall.since(deleted) <= 2 * counter.interval + counter.timeout;
    if is_pushed || fails_for_cluster || is_recent {
        return true;
    }
    let lacks_reading = |host: &Name| {
        state.samples.checks.get(&(host.clone(), name.clone())).is_some_and(|check| {
            check.last <= deleted || check.failure.is_some() || check.plugin_alert(counter).is_some()
        })
    };
    match host {
        Some(host) => lacks_reading(host),
        None => state.samples.troubled_checks.iter().any(|(host, of)| of == name && lacks_reading(host)),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::{CheckBatch, CheckReport, Command};
    use rscaler_model::{
        ClusterSelector, FailureKind, Kind, Parse, QueryCounter, QueryScope, Spec, SshCounter, Value, level,
    };

    use super::*;
    use crate::testing::*;

    /// Stores a sample of `load1` on `web01`, and deletes it. Returns a time just before the deletion.
    fn store_and_delete(driver: &mut Driver) -> Timestamp {
        driver.push_instances(&[("web01", "a", 9.0)]);
        let series = driver.state.series().of_node("web01");
        assert_eq!(series.len(), 1);
        let before = driver.state.clock().wall;
        driver.apply(Command::DeleteSamples { series, what: String::new() }).unwrap();
        before
    }

    fn report(driver: &mut Driver, failure: Option<FailureKind>) {
        let epoch = driver.state.assignment(&name("web01")).unwrap().epoch;
        let report = CheckReport {
            counter: name("load1"),
            at: driver.state.clock().wall,
            failure: failure.map(|kind| (kind, "no".to_string())),
            failures: u32::from(failure.is_some()),
            output: None,
            facts: Default::default(),
        };
        driver
            .apply(Command::Checks(CheckBatch { node: name("web01"), epoch, reports: vec![report] }))
            .unwrap();
    }

    fn may_exist(driver: &Driver, since: Timestamp) -> bool {
        counters_with_deleted_series(&driver.state, Some(&name("web01")), since).next().is_some()
    }

    fn may_exist_on_any_host(driver: &Driver, since: Timestamp) -> bool {
        counters_with_deleted_series(&driver.state, None, since).next().is_some()
    }

    #[test]
    fn a_deleted_series_of_a_push_counter_may_exist_until_the_counter_is_removed() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        let before = store_and_delete(&mut driver);
        driver.pass(600_000);
        driver.restart();
        assert!(may_exist(&driver, before));
        assert!(!may_exist(&driver, driver.state.clock().wall), "an older deletion explains nothing");

        driver.try_delete(Kind::Counter, "load1").unwrap();
        assert!(!may_exist(&driver, before));
        driver
            .apply(Command::DeleteSamples { series: Vec::from([SeriesId(0)]), what: String::new() })
            .unwrap();
        assert!(driver.state.samples.last_deletions.is_empty());
    }

    #[test]
    fn a_deleted_series_of_a_script_may_exist_until_a_later_reading_succeeds() {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        let script = SshCounter { script: Value::Inline("true".to_string()), parse: Parse::Json };
        let usual = counter(10).get::<Counter>().unwrap().clone();
        driver.put("load1", Spec::Counter(Arc::new(Counter { source: CounterSource::Ssh(script), ..usual })));
        driver.pass(1000);
        report(&mut driver, None);
        let before = store_and_delete(&mut driver);
        driver.pass(120_000);
        assert!(may_exist(&driver, before), "no reading has followed");
        report(&mut driver, Some(FailureKind::TimedOut));
        assert!(may_exist(&driver, before), "the reading has failed");
        assert!(may_exist_on_any_host(&driver, before));
        report(&mut driver, None);
        assert!(!may_exist(&driver, before) && !may_exist_on_any_host(&driver, before));
    }

    fn with_query_counter() -> Driver {
        let mut driver = Driver::with_peers(1);
        driver.fleet(&["web01"]);
        let query = QueryCounter { query: "up".to_string(), scope: QueryScope::Cluster, default: None };
        let usual = counter(10).get::<Counter>().unwrap().clone();
        let queried =
            Counter { source: CounterSource::Query(query), clusters: vec![ClusterSelector::All], ..usual };
        driver.put("load1", Spec::Counter(Arc::new(queried)));
        driver
    }

    #[test]
    fn a_deleted_series_of_a_query_counter_may_exist_until_the_query_has_run_again() {
        let mut driver = with_query_counter();
        let before = store_and_delete(&mut driver);
        assert!(may_exist(&driver, before));
        driver.pass(600_000);
        assert!(!may_exist(&driver, before));
    }

    #[test]
    fn a_failing_query_keeps_deleted_series_only_in_its_own_cluster() {
        for (failing, is_kept) in [("web", true), ("db", false)] {
            let mut driver = with_query_counter();
            driver.put("db", cluster());
            let before = store_and_delete(&mut driver);
            let failure = Some("no".to_string());
            driver
                .apply(Command::ClusterReading { counter: name("load1"), cluster: name(failing), failure })
                .unwrap();
            driver.pass(600_000);
            assert_eq!(may_exist(&driver, before), is_kept, "{failing}");
            assert!(may_exist_on_any_host(&driver, before), "{failing}");
        }
    }

    #[test]
    fn older_levels_record_no_deletion() {
        let mut driver = Driver::at_level(level::UNMEASURED_SERIES - 1, 1);
        driver.fleet(&["web01"]);
        store_and_delete(&mut driver);
        assert_eq!(last_deletion(&driver.state, &name("load1")), None);
    }
}
