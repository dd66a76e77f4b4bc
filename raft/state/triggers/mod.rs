//! Triggers are evaluated when samples and ticks are applied. If a trigger fires, the same entry creates the event and the
//! run.
//!
//! The rules are in [`rscaler_decide::watch`]. This module stores the state of watches in rows, and turns what they find into
//! events and runs. The watches themselves live in memory and are built from rows, objects and series (see `watches`), so a
//! peer that restarts continues exactly where the others are. A sample changes a row only if its subject enters another
//! phase or, if several series are evaluated together, a new second begins.

pub(super) mod alerts;
pub(super) mod built_in;
pub(super) mod cooldowns;
pub(super) mod criteria;
pub(super) mod due;
pub(super) mod evaluations;
pub(super) mod firing;
pub(super) mod forget;
pub(super) mod frozen;
pub(crate) mod listing;
pub(super) mod missing_samples;
mod rate_limits;
mod tables;
pub(super) mod trigger_keys;
pub(crate) mod versioned;
pub(super) mod watches;
pub(super) mod window_names;
pub(super) mod windows;

#[cfg(test)]
mod due_test;
#[cfg(test)]
mod evaluations_test;
#[cfg(test)]
mod rate_limits_test;
#[cfg(test)]
mod triggers_test;
#[cfg(test)]
mod windows_test;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

pub(super) use tables::Tables;

use self::window_names::{hold_named, window_name};
use super::{Notice, State};
use crate::history::NewFact;
use crate::text::{DETAIL_BYTES_MAX, shorten};
use due::DueRun;
use forget::{ALL_CONDITIONS, AlarmsLeft};
use rscaler_command::RejectionKind;
use rscaler_decide::watch::{AlarmKey, Environment, Sample, TriggerEvent, Watch};
use rscaler_model::{
    Actor, Conditions, CounterSource, Evidence, FactCause, FactDetail, FactType, Kind, Name, Object, Parse,
    Per, Phase, SeriesId, Spec, Subject, Timestamp, Trigger, TriggerReport, Watched, WindowPart,
};
use watches::ChangedNodes;
use windows::{OpenWindows, WindowTarget};

/// Once triggers have caused this many events in a tick, the other triggers wait for the next tick.
const TRIGGER_EVENTS_MAX: usize = if cfg!(test) { 1 } else { 1_000 };

/// The watches, derived from rows and objects.
#[derive(Default)]
pub(crate) struct Watching {
    pub(super) watches: BTreeMap<Name, Watch>,
    /// A cache of the triggers that read a series, each with the generation in which it was filled.
    pub(super) readers: BTreeMap<SeriesId, (u64, Arc<[Name]>)>,
    /// Increases whenever watches may read other series than before. Older entries in `readers` are then outdated.
    pub(super) generation: u64,
    /// Nodes that the current entry has changed.
    pub(super) nodes: ChangedNodes,
    /// Triggers whose watches have to be built again at the end of the entry.
    pub(super) stale: BTreeSet<Name>,
    /// Triggers whose watch is not complete yet.
    pub(super) waiting: BTreeSet<Name>,
    pub(super) windows_changed: bool,
    /// Watches that are no longer used. It takes milliseconds to free a large one, so each tick frees one.
    pub(super) discarded: Vec<Watch>,
}

/// The state as the [`Environment`] of watches.
pub(super) struct WatchEnvironment<'a> {
    state: &'a State,
    /// The open maintenance windows. They are looked up when they are first needed.
    windows: OnceCell<OpenWindows<'a>>,
}

impl<'a> WatchEnvironment<'a> {
    pub(super) fn new(state: &'a State) -> WatchEnvironment<'a> {
        WatchEnvironment { state, windows: OnceCell::new() }
    }

    pub(super) fn windows(&self) -> &OpenWindows<'a> {
        self.windows.get_or_init(|| OpenWindows::new(self.state))
    }
}

impl Environment for WatchEnvironment<'_> {
    fn wall(&self) -> Timestamp {
        self.state.globals.clock.wall
    }

    fn resumed(&self) -> Timestamp {
        self.state.globals.resumed
    }

    fn silenced(&self, trigger: Option<&Name>, cluster: &Name, node: Option<&Name>) -> Option<Name> {
        self.windows()
            .of_firing(WindowTarget { trigger, cluster: Some(cluster), node, alert: None })
            .as_ref()
            .map(window_name)
    }

    fn steps_silenced(&self, trigger: Option<&Name>, cluster: &Name, node: Option<&Name>) -> Option<Name> {
        self.windows()
            .of_part(WindowPart::Steps, WindowTarget { trigger, cluster: Some(cluster), node, alert: None })
            .as_ref()
            .map(window_name)
    }

    fn silences(
        &self,
        trigger: Option<&Name>,
        cluster: Option<&Name>,
        node: Option<&Name>,
        subject: &Subject,
    ) -> Option<Name> {
        let about = WindowTarget { trigger, cluster, node, alert: None };
        versioned::window_of_subject(self.state, self.windows(), None, about, subject)
    }

    fn silences_steps(
        &self,
        trigger: Option<&Name>,
        cluster: Option<&Name>,
        node: Option<&Name>,
        subject: &Subject,
    ) -> Option<Name> {
        let about = WindowTarget { trigger, cluster, node, alert: None };
        versioned::window_of_subject(self.state, self.windows(), Some(WindowPart::Steps), about, subject)
    }

    fn windows_change(&self) -> Timestamp {
        self.windows().change
    }

    fn is_measured(&self, counter: &Name, node: &Name) -> bool {
        self.state.is_measured(node, counter)
    }

    fn is_read(&self, counter: &Name, node: &Name) -> bool {
        let counter = self.state.counter(counter);
        let node = self.state.node(node);
        counter.zip(node).is_some_and(|(counter, node)| counter.is_read_on(node))
    }

    fn awaits_reading(&self, series: SeriesId) -> bool {
        versioned::awaits_reading(self.state, series)
    }

    fn ends_only_on_reading(&self) -> bool {
        self.state.has_incidents()
    }

    fn window(&self, series: SeriesId, from: Timestamp, to: Timestamp) -> Vec<Sample> {
        let samples = self.state.series.window(series, from.0, to.0.saturating_add(1));
        samples.into_iter().map(|(at, value)| Sample { at: Timestamp(at), value }).collect()
    }
}

impl State {
    /// Evaluates triggers with samples that were just accepted. They are evaluated in the order of their times, not in
    /// the order in which they arrived.
    pub(super) fn observe(&mut self, mut accepted: Vec<(SeriesId, i64, f64)>) {
        if self.triggers.watching.watches.is_empty() {
            return;
        }
        accepted.sort_by_key(|(_, at, _)| *at);
        let mut watching = std::mem::take(&mut self.triggers.watching);
        let mut found = Vec::new();
        let mut changed = BTreeSet::new();
        let mut out = Vec::new();
        let environment = WatchEnvironment::new(self);
        for (id, at, value) in &accepted {
            let readers = self.readers_of(&mut watching, *id);
            // This turns a negative zero into zero, as the series store does.
            let sample = Sample { at: Timestamp(*at), value: value + 0.0 };
            for name in readers.iter() {
                let Some(watch) = watching.watches.get_mut(name) else { continue };
                watch.sample(*id, sample, &environment, &mut out);
                if watch.has_changes() {
                    changed.insert(name.clone());
                }
                found.extend(out.drain(..).map(|event| (name.clone(), event)));
            }
        }
        self.triggers.watching = watching;
        let acted = !found.is_empty();
        self.carry_out(found);
        self.store_changes(changed);
        if acted {
            self.dispatch();
        }
    }

    /// Evaluates triggers by time alone: missing data, the end of cooldowns and of maintenance windows.
    pub(super) fn tick_triggers(&mut self) {
        self.triggers.watching.discarded.pop();
        self.settle_triggers();
        let mut watching = std::mem::take(&mut self.triggers.watching);
        let mut found = Vec::new();
        let mut changed = BTreeSet::new();
        let mut out = Vec::new();
        let environment = WatchEnvironment::new(self);
        for (name, watch) in &mut watching.watches {
            if found.len() >= TRIGGER_EVENTS_MAX {
                break;
            }
            if watch.next_tick() > environment.wall() {
                continue;
            }
            watch.tick(&environment, &mut out);
            if watch.has_changes() {
                changed.insert(name.clone());
            }
            found.extend(out.drain(..).map(|event| (name.clone(), event)));
        }
        self.triggers.watching = watching;
        self.carry_out(found);
        self.store_changes(changed);
    }

    /// Called when the wall clock was set back, so that no trigger waits for a time in the future.
    /// [`State::settle_triggers`] then builds the watches again, as many as one entry may build, and corrects the times that
    /// they track.
    pub(super) fn turn_triggers_back(&mut self) {
        let wall = self.globals.clock.wall;
        for name in self.triggers.watched.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            if let Some(row) = self.triggers.watched.get_mut(&name) {
                *row = row.not_after(wall);
            }
            // The old watch must not write its wrong times into the rows again.
            let discarded = self.triggers.watching.watches.remove(&name);
            self.triggers.watching.discarded.extend(discarded);
            self.triggers.watching.stale.insert(name);
        }
    }

    /// Notes which triggers a changed object affects. [`State::settle_triggers`] updates them later in the same entry.
    pub(super) fn object_changed(
        &mut self,
        key: &(Kind, Name),
        before: Option<&Arc<Object>>,
        after: Option<&Arc<Object>>,
    ) {
        let before = before.map(|object| &object.spec);
        let after = after.map(|object| &object.spec);
        match key.0 {
            Kind::Trigger => {
                let [before, after] = [before, after]
                    .map(|spec| spec.and_then(Spec::get::<Trigger>).filter(|trigger| trigger.enabled));
                self.trigger_changed(&key.1, before, after);
                self.receivers_changed(&key.1);
            }
            Kind::Counter => {
                self.triggers.rules.remove(key);
                self.counter_changed(&key.1, before, after);
            }
            Kind::Node => {
                let cluster = match before {
                    Some(Spec::Node(node)) => Some(node.cluster.clone()),
                    _ => None,
                };
                self.triggers.watching.nodes.insert(key.1.clone(), cluster);
            }
            Kind::MaintenanceWindow => {
                // An open recurring window stays open until the leader has planned its times again.
                if !matches!(after, Some(Spec::MaintenanceWindow(window)) if window.recurrence.is_some()) {
                    self.triggers.openings.remove(&key.1);
                }
                self.triggers.watching.windows_changed = true;
            }
            _ => {}
        }
    }

    /// If a trigger watches something else than before, it starts from the beginning. Only the cooldown of its last firing
    /// continues.
    fn trigger_changed(&mut self, name: &Name, before: Option<&Trigger>, after: Option<&Trigger>) {
        self.triggers.watching.stale.insert(name.clone());
        if let (Some(before), Some(after)) = (before, after)
            && versioned::watches_the_same(self, before, after)
        {
            return;
        }
        self.triggers.rules.remove(&(Kind::Trigger, name.clone()));
        if before.is_some() {
            let alarms = if after.is_some() { AlarmsLeft::Silenced(None) } else { AlarmsLeft::Deleted };
            self.start_forgetting(name, ALL_CONDITIONS, alarms);
        }
        if after.is_some() {
            let from = self.globals.clock.wall;
            self.triggers.watched.insert(name.clone(), Watched { from, ..Watched::default() });
        } else {
            self.triggers.watched.remove(name);
        }
        self.notify(Notice::Trigger(name.clone()));
    }

    /// If a counter measures something else than before, triggers forget what they have tracked of it.
    fn counter_changed(&mut self, name: &Name, before: Option<&Spec>, after: Option<&Spec>) {
        let anew = source(before) != source(after)
            && !source(before)
                .zip(source(after))
                .is_some_and(|(old, new)| versioned::ends_old_series(self, old, new));
        if !anew && interval(before) == interval(after) {
            return;
        }
        let readers: Vec<Name> = self.triggers_on(name).cloned().collect();
        for trigger in readers {
            if anew
                && before.is_some()
                && let Some(Conditions { when, .. }) = self.conditions_of(&trigger)
            {
                let reads = when.iter().enumerate().filter(|(_, c)| c.counter == *name);
                let conditions = reads.fold(0, |conditions, (position, _)| conditions | (1 << position));
                self.start_forgetting(&trigger, conditions, AlarmsLeft::Stay);
            }
            self.triggers.watching.stale.insert(trigger);
        }
    }

    /// Returns the subjects that a trigger tracks, beginning with `from`.
    pub(super) fn tracked_of(
        &self,
        trigger: &Name,
        from: Subject,
    ) -> impl Iterator<Item = (&Subject, &Arc<rscaler_model::SubjectState>)> + use<'_> {
        let trigger = trigger.clone();
        self.triggers
            .tracked
            .range((trigger.clone(), from)..)
            .take_while(move |((name, _), _)| *name == trigger)
            .map(|((_, subject), tracked)| (subject, tracked))
    }

    pub(super) fn units_of(&self, trigger: &Name) -> Vec<AlarmKey> {
        self.triggers
            .alarms
            .range((trigger.clone(), None)..)
            .take_while(|((name, _), _)| name == trigger)
            .map(|((_, unit), _)| unit.clone())
            .collect()
    }

    /// Writes the changes of watches to their rows.
    pub(super) fn store_changes(&mut self, names: impl IntoIterator<Item = Name>) {
        for name in names {
            let Some(watch) = self.triggers.watching.watches.get_mut(&name) else { continue };
            let changes = watch.drain_changes();
            if !changes.subjects.is_empty() || !changes.alarms.is_empty() {
                self.notify(Notice::Trigger(name.clone()));
            }
            if let Some(row) = changes.row {
                self.triggers.watched.insert(name.clone(), row);
            }
            for (unit, alarm) in changes.alarms {
                self.triggers.alarms.set((name.clone(), unit), alarm);
            }
            for (subject, tracked) in changes.subjects {
                let before = self.triggers.tracked.set((name.clone(), subject.clone()), tracked);
                let fires = tracked.is_some_and(|tracked| tracked.phase.is_active());
                if fires != before.is_some_and(|before| before.phase.is_active()) {
                    self.subject_changed(&name, &subject, fires);
                }
            }
        }
    }

    /// Creates the events and runs that follow from what watches have found. The caller then has to call
    /// [`State::store_changes`] and [`State::dispatch`].
    pub(super) fn carry_out(&mut self, found: Vec<(Name, TriggerEvent)>) {
        self.carry_out_with_clusters(found, &BTreeMap::new());
    }

    /// Like [`State::carry_out`]. `clusters` has the cluster of each alarm that may have recovered, for its event.
    fn carry_out_with_clusters(
        &mut self,
        found: Vec<(Name, TriggerEvent)>,
        clusters: &BTreeMap<AlarmKey, Name>,
    ) {
        for (name, event) in found {
            // A built-in trigger has no steps, and its incidents record their own events.
            if self.is_built_in(&name) {
                continue;
            }
            match event {
                TriggerEvent::Fired { unit, node, at: _, evidence } => {
                    self.fire(&name, &unit, node, evidence)
                }
                TriggerEvent::Silenced { unit, node, window } => {
                    let watch = self.triggers.watching.watches.get(&name);
                    let subjects = watch.into_iter().flat_map(|watch| watch.active_of(&unit));
                    let hold = hold_named(self, &name, &window, subjects);
                    let fact = NewFact::new(FactType::TriggerSilenced).trigger(&name).host(&node);
                    self.record(Actor::System, fact.held_by(&hold));
                }
                TriggerEvent::StepsDue { unit, node, evidence } => {
                    self.begin_held_run(DueRun { trigger: name, unit, node, evidence })
                }
                TriggerEvent::Recovered { unit, at: _ } => {
                    self.lower_alert(&name, &unit);
                    let cluster = clusters.get(&unit);
                    let node = self.node_of_unit(&name, unit);
                    self.record(
                        Actor::System,
                        NewFact::new(FactType::TriggerRecovered).trigger(&name).host(&node).cluster(cluster),
                    );
                }
            }
        }
    }

    /// The node of an alarm that has just recovered.
    fn node_of_unit(&self, name: &Name, unit: AlarmKey) -> Option<Name> {
        if self.trigger(name).is_none_or(|trigger| trigger.per != Per::Series) {
            return unit;
        }
        self.triggers.watching.watches.get(name)?.node_of_recovered(&unit).cloned()
    }

    fn fire(&mut self, name: &Name, unit: &AlarmKey, node: Option<Name>, evidence: Vec<Evidence>) {
        let Some(trigger) = self.trigger(name) else { return };
        let conditions = trigger.conditions().cloned();
        let due = DueRun { trigger: name.clone(), unit: unit.clone(), node, evidence };
        let is_repaired = trigger.has_steps() && self.was_repaired_before_edit(name, unit);
        let has_steps = trigger.has_steps() && !is_repaired;
        let hold = has_steps.then(|| self.hold_of_due(&due, Some(WindowPart::Steps))).flatten();
        let run = (has_steps && hold.is_none()).then(|| self.begin_run_of(&due));
        let fact = NewFact::new(FactType::TriggerFired).trigger(name).host(&due.node);
        let fact = match &run {
            None => match &hold {
                Some(hold) => fact.held_by(hold),
                None if is_repaired => fact.cause(FactCause::AlreadyRepaired),
                None => fact.cause(FactCause::NoSteps),
            },
            Some(Ok(run)) => fact.run(*run),
            Some(Err(why)) if why.kind == RejectionKind::TooMany && self.keep_due_run(due.clone()) => {
                fact.cause(FactCause::NoRoom).reason(&why.message)
            }
            Some(Err(why)) => fact.cause(FactCause::Refused).reason(&why.message),
        };
        let alert = versioned::alert_of_due(self, &due);
        let why = match &conditions {
            Some(trigger) => versioned::why_fired(self, trigger, &due),
            None => {
                alert.as_ref().map(|alert| shorten(&alert.summary(), DETAIL_BYTES_MAX)).unwrap_or_default()
            }
        };
        let cluster = alert.as_ref().and_then(|alert| alert.cluster.as_ref());
        let fact = fact.cluster(cluster).with_text(FactDetail::Summary, &why);
        let started = run.clone().and_then(Result::ok);
        // Normally each subject raises its own alert. A subject that fired and recovered within this entry has raised none, so it is raised
        // here.
        if let Some(trigger) = conditions
            && alert.is_none()
        {
            let detail = firing::detail(&trigger, due.node, &due.evidence, self.globals.clock.wall, started);
            self.raise_alert(name, unit, detail, None);
        }
        self.record(Actor::System, fact.evidence(due.evidence));
        self.notify(Notice::Trigger(name.clone()));
        if let Some((watch, run)) = self.triggers.watching.watches.get_mut(name).zip(run) {
            watch.record_run(unit, run.map_err(|why| why.message));
        }
        if let Some((watch, hold)) = self.triggers.watching.watches.get_mut(name).zip(hold) {
            watch.hold_steps(unit, window_name(&hold));
        }
    }

    /// Resets subjects to `Ok`, so that they can fire again. This is not a recovery, so it records no event.
    pub(crate) fn forget_subjects(&mut self, name: &Name, subjects: impl Iterator<Item = Subject>) {
        let Some(mut watch) = self.triggers.watching.watches.remove(name) else { return };
        let environment = WatchEnvironment::new(self);
        let mut results = Vec::new();
        let mut units = Vec::new();
        for subject in subjects {
            results.extend(if let Subject::Result { id, .. } = subject { Some(id) } else { None });
            units.push((name.clone(), watch.unit_of(&subject)));
            watch.set_phase(subject, Phase::Ok, environment.wall(), &environment, &mut Vec::new());
        }
        self.triggers.watching.watches.insert(name.clone(), watch);
        self.store_changes([name.clone()]);
        for id in results {
            self.triggers.results.remove(&(name.clone(), id));
        }
        self.triggers.settle_results();
        units.retain(|(name, unit)| !self.is_raised(name, unit));
        units.iter().for_each(|alarm| self.forget_due_run(alarm));
        // Rebuild the watch, so that it matches the one on a peer that starts now. That watch would look for missing data at once.
        if self.conditions_of(name).is_some() {
            self.triggers.watching.stale.insert(name.clone());
            self.settle_triggers();
        }
    }

    /// How many series triggers read, each counted once for each trigger.
    pub fn watched_series(&self) -> usize {
        self.triggers.watching.watches.values().map(Watch::series_count).sum()
    }

    /// Returns the state of a trigger and of all subjects that it watches. This has to read every subject.
    pub fn trigger_state(&self, name: &Name) -> Option<TriggerReport> {
        self.trigger_report(name, |watch, environment| watch.report(environment))
    }

    /// The state of a trigger, with only those of its subjects that are not ok.
    pub fn trigger_summary(&self, name: &Name) -> Option<TriggerReport> {
        self.trigger_report(name, |watch, environment| watch.summary(environment))
    }

    fn trigger_report(
        &self,
        name: &Name,
        report: impl Fn(&Watch, &WatchEnvironment<'_>) -> TriggerReport,
    ) -> Option<TriggerReport> {
        let trigger = self.trigger(name)?;
        let Some(watch) = self.working_watch(name) else {
            return Some(TriggerReport::unwatched(trigger.enabled));
        };
        let mut report = report(watch, &WatchEnvironment::new(self));
        if trigger.expression().is_some() {
            self.add_results_to(name, &mut report);
        }
        Some(report)
    }
}

fn source(counter: Option<&Spec>) -> Option<&CounterSource> {
    match counter {
        Some(Spec::Counter(counter)) => Some(&counter.source),
        _ => None,
    }
}

fn interval(counter: Option<&Spec>) -> Option<Duration> {
    match counter {
        Some(Spec::Counter(counter)) => Some(counter.interval),
        _ => None,
    }
}

/// Whether the next reading of a changed counter ends the series that it no longer has, so that triggers can keep the others.
fn ends_old_series(_: &State, before: &CounterSource, after: &CounterSource) -> bool {
    match (before, after) {
        (CounterSource::Query(_), CounterSource::Query(_)) => true,
        (CounterSource::Ssh(_), CounterSource::Ssh(after)) => {
            !matches!(after.parse, Parse::Nagios | Parse::Json)
        }
        (CounterSource::Jmx(_), CounterSource::Jmx(after)) => !after.rate,
        _ => false,
    }
}

/// Whether what was tracked for one version of a trigger is still valid for the other. A new threshold or expression then
/// decides about the alerts with the next sample or evaluation.
fn watches_the_same(_: &State, one: &Trigger, other: &Trigger) -> bool {
    let is_per_alike = one.per == other.per;
    let (Some(one), Some(other)) = (one.conditions(), other.conditions()) else {
        return one.expression().is_some() && other.expression().is_some() && is_per_alike;
    };
    reads_the_same(one, other)
        && is_per_alike
        && one.cluster == other.cluster
        && one.matching == other.matching
        && one.aggregate == other.aggregate
        && one.no_data == other.no_data
}

/// Returns whether two sets of conditions read the same counters and instances, in the same order.
fn reads_the_same(one: &Conditions, other: &Conditions) -> bool {
    one.when.len() == other.when.len()
        && one
            .when
            .iter()
            .zip(&other.when)
            .all(|(one, other)| one.counter == other.counter && one.instance == other.instance)
}
