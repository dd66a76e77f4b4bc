//! Decides what a missing sample means. A series counts as gone only if a complete reading lacks it.

use crate::State;
use crate::samples::is_plugin;
use crate::samples::markers::is_marked_unmeasured;
use crate::samples::sample_deletions::last_deletion;
use rscaler_decide::hold;
use rscaler_model::{CounterSource, Name, SeriesId, Subject, Timestamp};
use rscaler_series::labelled::write_set;
use rscaler_series::{KeyRef, Owner};

/// A series counts as gone after successful readings have lacked it for this long. This is a little less than the five minutes for which
/// PromQL sees a sample.
const OUTLIVED_MS: i64 = 280_000;

/// Why a series has no current sample.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Missing {
    /// A complete reading lacks the series, or its counter or its host was removed.
    Ended,
    /// The series may still exist, but its readings have failed or have not arrived.
    NoReading,
    /// No reading is known to have failed, but the collector has marked the series as not measured, as it does for a `null` in JSON.
    NoValue,
}

/// Says why a series has no current sample.
///
/// Both queries and `apply` rely on this rule, so a change of it needs a feature level.
pub fn why_missing(state: &State, id: SeriesId) -> Missing {
    let Some(has_failed) = has_reading_failed(state, id) else { return Missing::Ended };
    let is_awaited = state.series.live_at(id).is_some_and(|last| !state.is_outlived(id, last));
    if has_failed || is_awaited || state.lacks_good_up(id) {
        Missing::NoReading
    } else if is_marked_unmeasured(state, id) {
        Missing::NoValue
    } else {
        Missing::Ended
    }
}

/// Whether the last reading that should have yielded a series has failed. Returns `None` if no counter reads the series any more.
fn has_reading_failed(state: &State, id: SeriesId) -> Option<bool> {
    let key = state.series.key(id).filter(|key| !key.is_set_aside() && !state.series.is_former(id))?;
    let name = Name::new(&key.counter).ok()?;
    // If the counter was replaced by another type with the same name, no reading will end the old series, so it counts as gone.
    let counter = state.counter(&name).filter(|counter| counter.is_labelled() == key.is_labelled())?;
    match key.parts().owner() {
        Owner::Node(node) => {
            let node = Name::new(node).ok().filter(|node| state.is_measured(node, &name))?;
            let check = state.checks_of(&node).find(|(of, _)| **of == name).map(|(_, check)| check);
            let has_check_failed =
                check.is_some_and(|check| check.failure.is_some() || check.plugin_alert(counter).is_some());
            let is_query = matches!(counter.source, CounterSource::Query(_));
            Some(has_check_failed || is_query && state.reachability(&node).ssh_fault.is_some())
        }
        Owner::Cluster(cluster) => {
            let cluster = Name::new(cluster).ok().filter(|cluster| counter.covers(cluster))?;
            Some(state.cluster_reading_failure(&name, &cluster).is_some())
        }
        Owner::FormerNode(..) => None,
        Owner::None => Some(false),
    }
}

impl State {
    /// Whether the last reading of a counter on a host has named a value without a number. A series that has never had a number leaves
    /// no other trace.
    pub fn has_nulls(&self, host: &Name, counter: &Name) -> bool {
        self.samples.checks().get(&(host.clone(), counter.clone())).is_some_and(|check| check.facts.has_nulls)
    }

    /// Whether the series `up` of the same target says that its last reading has failed.
    pub fn is_target_down(&self, id: SeriesId) -> bool {
        self.up_of(id).is_some_and(|(_, value)| value == 0.0)
    }

    /// Whether successful readings have lacked a series for about as long as PromQL sees its last sample. This is needed because a series
    /// with its own timestamps gets no staleness marker.
    fn is_outlived(&self, id: SeriesId, last: i64) -> bool {
        self.series.is_labelled(id)
            && self.up_of(id).is_some_and(|(at, value)| value != 0.0 && at - last > OUTLIVED_MS)
    }

    /// Whether `up` shows no good reading at or after the end of a series. For samples from an agent, this is the only sign of a failure.
    fn lacks_good_up(&self, id: SeriesId) -> bool {
        let ended = self.series.latest(id).map_or(i64::MIN, |(at, _)| at);
        self.up_of(id).is_some_and(|(at, value)| value == 0.0 || at < ended)
    }

    /// Returns the last sample of the `up` series of the same target as `id`. `None` if that series has ended.
    fn up_of(&self, id: SeriesId) -> Option<(i64, f64)> {
        let key = self.series.key(id)?.parts();
        let mut set = String::new();
        write_set("up", &mut [], &mut set);
        let of_up = key.target().map_or(KeyRef { counter: "up", ..key }, |target| {
            KeyRef::labelled(key.counter, key.node, target, &set)
        });
        let up = self.series.id(of_up).filter(|up| *up != id && self.series.live_at(*up).is_some())?;
        self.series.latest(up)
    }

    /// Whether a trigger with conditions fires on this series, and so waits for its next sample.
    pub fn has_alert_on(&self, id: SeriesId) -> bool {
        let readers = self.series.key(id).and_then(|key| self.objects.triggers_reading().get(&*key.counter));
        readers
            .into_iter()
            .flatten()
            .any(|name| self.working_watch(name).is_some_and(|watch| watch.fires_on(id)))
    }

    /// Whether this value of a series would end an alert of a trigger with conditions.
    pub fn would_clear(&self, id: SeriesId, value: f64) -> bool {
        let readers = self.series.key(id).and_then(|key| self.objects.triggers_reading().get(&*key.counter));
        readers.into_iter().flatten().any(|name| self.would_clear_in(name, id, value))
    }

    fn would_clear_in(&self, name: &Name, series: SeriesId, value: f64) -> bool {
        let Some(trigger) = self.trigger(name) else { return false };
        trigger.when().iter().zip(0..).any(|(condition, index)| {
            self.phase_of(name, &Subject::Series { condition: index, series }).is_active()
                && !condition.op.holds(value, condition.recover.unwrap_or(condition.threshold))
        })
    }
}

/// When the subject of a trigger with conditions had its last sample, if it has no fresh one.
pub(super) fn unmeasured_since(state: &State, name: &Name, subject: &Subject) -> Option<Timestamp> {
    if matches!(subject, Subject::Silence { .. }) {
        return None;
    }
    let watch = state.triggers.watching.watches.get(name)?;
    let last = watch.measured_at(subject).or_else(|| deleted_at(state, subject))?;
    let intervals = state
        .trigger(name)?
        .when()
        .iter()
        .filter_map(|condition| Some(state.counter(&condition.counter)?.interval));
    (!hold::is_fresh(last, state.globals.clock.wall, intervals.max()?)).then_some(last)
}

/// When the samples of a subject's series may have been deleted.
fn deleted_at(state: &State, subject: &Subject) -> Option<Timestamp> {
    let Subject::Series { series, .. } = subject else { return None };
    last_deletion(state, &Name::new(&state.series.key(*series)?.counter).ok()?)
}

/// Returns the messages about a node from the Nagios plugins that a trigger's conditions read, each preceded by a colon.
pub(super) fn words_of_plugins(state: &State, name: &Name, node: Option<&Name>) -> String {
    let read = state.trigger(name).map(|trigger| trigger.when()).unwrap_or_default();
    // Return early if no condition reads a plugin. This runs for each alert, and a host in trouble may have dozens of failing checks.
    if !read.iter().any(|condition| is_plugin(state, &condition.counter)) {
        return String::new();
    }
    let checks = node.into_iter().flat_map(|node| state.troubled_checks_after(Some(node), None));
    let own = checks.filter(|((_, counter), _)| read.iter().any(|condition| condition.counter == *counter));
    let alerts = own.filter_map(|((_, counter), check)| check.plugin_alert(state.counter(counter)?));
    alerts.map(|(_, words)| format!(": {words}")).collect()
}
