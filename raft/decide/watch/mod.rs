//! A *watch* evaluates one trigger on its cluster: it gets samples and ticks, and finds out when the trigger fires. It is a
//! pure state machine, which both apply (`state/triggers/mod.rs`) and replays ([`super::replay`]) use.
//!
//! # What is evaluated
//! A *subject* is something that is evaluated by itself and has its own [`Phase`] (`model/trigger_state.rs` has the diagram,
//! [`super::hold`] the transitions). What the subjects are depends on the trigger:
//! - `aggregate: each` with `match: any`, or with a single condition: every condition on every series. It is evaluated as
//!   soon as a sample is applied, at that sample's time.
//! - `aggregate: each` with `match: all`: all conditions at one *place*. The series of a place are of the same node, JVM and
//!   instance. A series without a JVM or instance counts for each of them on its node, and so does a condition that names
//!   its `instance`. If a condition has no series at a place, nothing is evaluated there.
//! - `aggregate: avg|min|max|sum|count`: one value for each condition, computed from its series in the whole cluster, in
//!   series order. With `match: any` each condition is a subject, with `all` they are one subject together. Only fresh
//!   samples count. `count` is their number, so it may be zero; the other values have no data then. No single node fires
//!   here, so `per: node` is refused.
//! - an expression: each of its results. A peer evaluates it, and apply passes the new phase in: see `results`.
//!
//! Subjects that depend on several series are evaluated once for each *second of sample time*, when that second is over:
//! when a sample of a later second comes, or at a tick. So it does not matter in which order, or in how many entries, the
//! nodes report within a second. For each second and trigger, the cost is one walk over the subjects with new samples (if
//! `aggregate` is over the cluster: over its series), however many nodes report. A sample by itself costs one lookup.
//!
//! A query or push counter may have series of the whole cluster. Each is a subject without a node. For missing data it counts as a
//! series of every node. For `match: all` it counts as one only if it has no instance, or if the condition names its instance.
//!
//! # Time
//! Triggers go by the time at which samples were measured. A sample is not evaluated if it is not newer than the last one of
//! its series, or if it is from before the trigger was created, enabled or changed. Three intervals after its last sample, a
//! series has no data. This does not end a pending phase, and the time without data does not count for `for`. A subject
//! that has fired stays so until a sample ends it, or a complete reading lacks its series. One that is only pending is deleted
//! after a day without samples ([`FORGET_AFTER`]).
//!
//! If `aggregate` is over the cluster, the cluster has a clock: the time of the newest sample, but at most [`SKEW_MAX`]
//! ahead of the replicated clock. It never goes back. If a whole cluster had no samples for three intervals and reports
//! again, nothing is evaluated for one interval, because the first node that reports does not stand for all. `count` is also
//! evaluated at ticks if no samples come. Otherwise it would never show that all nodes are silent.
//!
//! # What fires
//! An [`Alarm`]. It decides when steps run. A trigger has one, or one for each node or series. The alarm is raised when one of its subjects
//! fires, unless it is already raised or its cooldown is not over. The cooldown is counted from the sample that raised the
//! alarm last to the sample that would raise it again. An alarm stays raised until *all* of its subjects have recovered. If a
//! subject fires after that, but within the cooldown, the alarm is held back. It is raised once the cooldown is over, if the
//! subject still fires then.
//!
//! Maintenance windows are checked when an alarm would be raised, by the replicated wall clock. They don't stop the tracking
//! of subjects. The alarm is held back, which is reported once, and raised when the window ends, if a subject still fires. A
//! window on a node holds back only the subjects of that node. The node's values still count for the cluster.
//!
//! A window that holds back only steps lets the alarm be raised. The steps are due as soon as a subject fires that no window
//! covers.
//!
//! # Missing data
//! With `no_data: {fire_after}`, ticks look for missing data. If a condition has had no sample for that long on a node, it
//! fires by itself, whatever `for` says. If `aggregate` is over the cluster, this happens only if all nodes have had no
//! sample. The time is counted from the newest sample of any of the condition's series there, but not from before the
//! trigger was created or changed, before the node was last changed, or before the control plane continued after a pause.
//! The next sample ends it. If the counter is not measured on a node, no data is missing there.

mod alarms;
mod cluster;
mod members;
mod places;
mod plan;
mod report;
mod results;
mod silence;
mod subjects;

#[cfg(test)]
mod test;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use self::plan::Mode;
pub use self::plan::Plan;
use super::hold;
use super::threshold::{self, Measure};
use rscaler_model::{
    Alarm, Evidence, Name, Per, Phase, SeriesId, SeriesKey, Subject, SubjectReport, SubjectState, Timestamp,
    Watched, cluster_of_place, key_for,
};

/// How long a subject without samples is remembered.
pub const FORGET_AFTER: Duration = Duration::from_secs(24 * 3600);
/// One tick finds missing data for at most this many subjects, and deletes at most this many. The next tick continues the work.
const SUBJECTS_AT_ONCE_MAX: usize = 1_000;
/// If a sample is ahead of the replicated clock, the cluster's clock follows it by at most this much.
pub const SKEW_MAX: Duration = Duration::from_secs(5);

/// A time and a value, without the series that they belong to.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Sample {
    /// When it was measured.
    pub at: Timestamp,
    /// The measured value; always finite.
    pub value: f64,
}

/// What a watch has to know of the rest of the control plane.
pub trait Environment {
    /// The replicated wall clock.
    fn wall(&self) -> Timestamp;
    /// Since when the control plane has run without a pause.
    fn resumed(&self) -> Timestamp;
    /// The open maintenance window, if any, of `cluster`, or of `trigger` or `node` if they are given.
    fn silenced(&self, trigger: Option<&Name>, cluster: &Name, node: Option<&Name>) -> Option<Name>;
    /// Returns an open maintenance window like [`Environment::silenced`], but also counts windows that hold back only steps.
    fn steps_silenced(&self, trigger: Option<&Name>, cluster: &Name, node: Option<&Name>) -> Option<Name> {
        self.silenced(trigger, cluster, node)
    }
    /// Returns an open maintenance window like [`Environment::silenced`], but also counts windows that match the labels of the subject's
    /// alert. A trigger with an expression has no `cluster`.
    fn silences(
        &self,
        trigger: Option<&Name>,
        cluster: Option<&Name>,
        node: Option<&Name>,
        _: &Subject,
    ) -> Option<Name> {
        self.silenced(trigger, cluster?, node)
    }
    /// Returns an open maintenance window like [`Environment::steps_silenced`], but also counts windows that match the labels of the
    /// subject's alert.
    fn silences_steps(
        &self,
        trigger: Option<&Name>,
        cluster: Option<&Name>,
        node: Option<&Name>,
        _: &Subject,
    ) -> Option<Name> {
        self.steps_silenced(trigger, cluster?, node)
    }
    /// When the next maintenance window begins or ends. If that is not known, any earlier time will do.
    fn windows_change(&self) -> Timestamp {
        Timestamp(i64::MIN)
    }
    /// Whether there can be samples of a counter on a node.
    fn is_measured(&self, _counter: &Name, _node: &Name) -> bool {
        true
    }
    /// Whether the control plane itself reads a counter on a node: then there should be samples.
    fn is_read(&self, _counter: &Name, _node: &Name) -> bool {
        false
    }
    /// Whether a subject that has fired keeps firing while it has no samples.
    fn ends_only_on_reading(&self) -> bool {
        false
    }
    /// Whether a series without a fresh sample is still expected to report, because nothing shows that it is gone.
    fn awaits_reading(&self, _: SeriesId) -> bool {
        false
    }
    /// The recent samples of a series with `from <= at <= to`, oldest first, as far as they are still in memory.
    fn window(&self, series: SeriesId, from: Timestamp, to: Timestamp) -> Vec<Sample>;
}

/// Something that a watch has found.
#[derive(Clone, PartialEq, Debug)]
pub enum TriggerEvent {
    /// The conditions have held for long enough, and nothing holds the alarm back.
    Fired {
        /// The alarm that is raised.
        unit: AlarmKey,
        /// The node whose subject fired; `None` if the cluster did.
        node: Option<Name>,
        /// The time of the sample, or of the tick if missing data is the cause.
        at: Timestamp,
        /// The 1 to 16 samples that made the trigger fire. If missing data is the cause, there is one sample without a value.
        evidence: Vec<Evidence>,
    },
    /// The trigger would fire, but a maintenance window holds it back.
    Silenced {
        /// The alarm that is held back.
        unit: AlarmKey,
        /// The node whose subject would fire.
        node: Option<Name>,
        /// The name of the maintenance window that is in effect.
        window: Name,
    },
    /// The trigger had fired, and now all subjects of the alarm have recovered.
    Recovered {
        /// The alarm that has recovered.
        unit: AlarmKey,
        /// When the alarm's last subject recovered.
        at: Timestamp,
    },
    /// The trigger still fires, and no maintenance window holds back its steps any more.
    StepsDue {
        /// The alarm that is raised.
        unit: AlarmKey,
        /// The node whose subject fires.
        node: Option<Name>,
        /// The samples that show why the trigger fires.
        evidence: Vec<Evidence>,
    },
}

/// The key of an [`Alarm`]: with `per: node` the node, with `per: series` a hash of the series, otherwise `None`.
pub type AlarmKey = Option<Name>;
/// A series that is watched.
struct Member {
    key: Arc<SeriesKey>,
    /// The node of the series. It is `None` for a series of the whole cluster.
    node: Option<Name>,
    /// A bit mask of the conditions that read the series.
    conditions: u16,
    latest: Option<Sample>,
}

impl Member {
    /// Whether the condition at this position reads the series.
    fn is_read_by(&self, position: usize) -> bool {
        self.conditions & (1 << position) != 0
    }

    /// When its newest sample was measured.
    fn sampled_at(&self) -> Option<Timestamp> {
        self.latest.map(|sample| sample.at)
    }
}

/// A node of the cluster.
#[derive(Default)]
struct WatchedNode {
    /// When it was last changed.
    since: Timestamp,
    /// Its watched series, in series order.
    series: BTreeSet<SeriesId>,
}

/// The nodes that have new samples since the last second was evaluated.
enum Touched {
    All,
    Some(BTreeSet<Name>),
}

/// The state machine that evaluates one trigger. It is built again from the trigger's rows when a peer starts, and when the
/// trigger or one of its counters changes.
pub struct Watch {
    plan: Plan,
    row: Watched,
    members: BTreeMap<SeriesId, Member>,
    nodes: BTreeMap<Name, WatchedNode>,
    /// The watched series of the whole cluster.
    of_cluster: BTreeSet<SeriesId>,
    tracked: BTreeMap<Subject, SubjectState>,
    /// Subjects that have fired and not recovered, by the alarm they belong to.
    active: BTreeMap<AlarmKey, BTreeSet<Subject>>,
    alarms: BTreeMap<AlarmKey, Alarm>,
    /// All alarms that are held back, and perhaps some that no longer are.
    held: BTreeSet<AlarmKey>,
    touched: Touched,
    /// The time of the newest sample of any member.
    newest: Timestamp,
    /// Whether `newest` is up to date. It is false after the member with that sample was removed.
    newest_is_known: bool,
    /// Data can't be found missing before this moment. This time and `forget_due` may be too early, but never too late.
    silence_due: Timestamp,
    /// Before this moment, no subject is deleted for its lack of samples.
    forget_due: Timestamp,
    /// No alarm that is held back can be raised before this moment, unless a subject or alarm changes.
    held_due: Timestamp,
    changed: Changed,
}

#[derive(Default)]
struct Changed {
    row: bool,
    subjects: BTreeSet<Subject>,
    alarms: BTreeSet<AlarmKey>,
    /// With `per: series`: the nodes of the alarms whose subjects have recovered.
    recovered: BTreeMap<AlarmKey, Name>,
}

/// The rows of a watch that have changed. `None` for a subject or alarm means that its row is deleted.
#[derive(Default)]
pub struct Changes {
    /// The trigger's own row, if it has changed.
    pub row: Option<Watched>,
    /// The rows of subjects.
    pub subjects: Vec<(Subject, Option<SubjectState>)>,
    /// The rows of alarms.
    pub alarms: Vec<(AlarmKey, Option<Alarm>)>,
}

impl Watch {
    /// A watch of `nodes`, each with when it was last changed. Series, subjects and alarms have to be added to it.
    pub fn new(plan: Plan, row: Watched, nodes: impl IntoIterator<Item = (Name, Timestamp)>) -> Watch {
        let nodes =
            nodes.into_iter().map(|(n, since)| (n, WatchedNode { since, series: BTreeSet::new() })).collect();
        Watch {
            plan,
            row,
            members: BTreeMap::new(),
            nodes,
            of_cluster: BTreeSet::new(),
            tracked: BTreeMap::new(),
            active: BTreeMap::new(),
            alarms: BTreeMap::new(),
            held: BTreeSet::new(),
            touched: Touched::All,
            newest: Timestamp(i64::MIN),
            newest_is_known: true,
            silence_due: Timestamp(i64::MIN),
            forget_due: Timestamp(i64::MIN),
            held_due: Timestamp(i64::MIN),
            changed: Changed::default(),
        }
    }

    /// Adds a series with its newest sample. Returns false if the trigger does not read it.
    pub fn add_series(&mut self, id: SeriesId, key: &Arc<SeriesKey>, latest: Option<Sample>) -> bool {
        if key.is_set_aside() {
            return false;
        }
        let key = &key.shown();
        let conditions = self.plan.conditions_on(key);
        let node = self.nodes.get_key_value(&*key.node).map(|(name, _)| name.clone());
        let is_of_cluster = self
            .plan
            .cluster
            .as_ref()
            .is_some_and(|cluster| cluster_of_place(&key.node) == Some(cluster.as_str()));
        let series = match self.nodes.get_mut(&*key.node) {
            _ if conditions == 0 => return false,
            Some(place) => &mut place.series,
            None if is_of_cluster && self.plan.may_read_cluster => &mut self.of_cluster,
            None => return false,
        };
        series.insert(id);
        if let Some(sample) = latest {
            self.newest = self.newest.max(sample.at);
        }
        self.members.insert(id, Member { key: Arc::clone(key), node, conditions, latest });
        true
    }

    /// Starts the evaluation. Until this call, the watch is being built and gets its nodes and series in parts.
    pub fn begin(&mut self, row: Watched) {
        self.row = row;
        (self.silence_due, self.forget_due) = (Timestamp(i64::MIN), Timestamp(i64::MIN));
        self.held_due = Timestamp(i64::MIN);
    }

    /// Returns the series that the watch reads, in ascending order.
    pub fn series(&self) -> impl Iterator<Item = SeriesId> {
        self.members.keys().copied()
    }

    pub fn series_count(&self) -> usize {
        self.members.len()
    }

    /// Adds a stored subject, or deletes it if its series or node is gone. Must be called after all series were added.
    pub fn restore(&mut self, subject: Subject, tracked: SubjectState) {
        if !self.belongs(&subject) {
            self.changed.subjects.insert(subject);
            return;
        }
        if tracked.phase.is_active() {
            self.active.entry(self.unit_of(&subject)).or_default().insert(subject.clone());
        }
        self.tracked.insert(subject, tracked);
    }

    /// Adds a stored alarm, or deletes it if its node is gone. Must be called after all subjects were restored.
    pub fn restore_alarm(&mut self, unit: AlarmKey, alarm: Alarm) {
        let fits = match (&unit, self.is_per_node()) {
            _ if self.has_passing_alarms() => true,
            (None, false) => true,
            (None, true) => self.plan.may_read_cluster,
            (Some(node), true) => self.nodes.contains_key(node),
            _ => false,
        };
        if fits {
            if alarm.held.is_some() {
                self.held.insert(unit.clone());
            }
            self.alarms.insert(unit, alarm);
        } else {
            self.changed.alarms.insert(unit);
        }
    }

    fn belongs(&self, subject: &Subject) -> bool {
        let exists = |condition: u8| usize::from(condition) < self.plan.conditions.len();
        match (subject, self.plan.mode) {
            (Subject::Series { condition, series }, Mode::Single) => {
                self.members.get(series).is_some_and(|m| m.conditions & (1 << condition) != 0)
            }
            (Subject::Place { node, .. }, Mode::Places) => self.nodes.contains_key(node),
            (Subject::Cluster { condition }, Mode::Cluster) => condition.is_none_or(exists),
            (Subject::Result { .. }, mode) => mode == Mode::Results,
            (Subject::Silence { condition, node }, mode) => {
                exists(*condition)
                    && match node {
                        Some(node) => mode != Mode::Cluster && self.nodes.contains_key(node),
                        None => mode == Mode::Cluster,
                    }
            }
            _ => false,
        }
    }

    /// Evaluates a sample that the series store has accepted.
    pub fn sample(
        &mut self,
        id: SeriesId,
        sample: Sample,
        env: &impl Environment,
        out: &mut Vec<TriggerEvent>,
    ) {
        let Some(member) = self.members.get(&id) else { return };
        let last = member.latest.map(|sample| sample.at);
        if last.is_some_and(|last| sample.at <= last) {
            return;
        }
        let counts = !self.row.waits && sample.at >= self.row.from;
        if counts && self.plan.mode != Mode::Single {
            self.open_second(sample.at, env, out);
        }
        self.newest = self.newest.max(sample.at);
        let Some(member) = self.members.get_mut(&id) else { return };
        member.latest = Some(sample);
        let conditions = member.conditions;
        let node = member.node.clone();
        if !counts {
            return;
        }
        self.end_silence(conditions, node.as_ref(), sample.at, env, out);
        match self.plan.mode {
            Mode::Single => {
                for position in bits(conditions) {
                    let verdict =
                        threshold::judge(&self.plan.conditions[position], Some(Measure::Value(sample.value)));
                    let gap = hold::gap(last, sample.at, self.plan.intervals[position]);
                    let subject = Subject::Series { condition: to_u8(position), series: id };
                    self.step(subject, verdict, sample.at, gap, env, out);
                }
            }
            Mode::Results => {}
            Mode::Places | Mode::Cluster => match (&mut self.touched, node) {
                (Touched::Some(nodes), Some(node)) => drop(nodes.insert(node)),
                (touched, _) => *touched = Touched::All,
            },
        }
    }

    /// Does the work that becomes due as time passes, even if no sample arrives.
    pub fn tick(&mut self, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        let wall = env.wall();
        if self.plan.mode == Mode::Cluster {
            self.count_silent_cluster(env);
        }
        if self.row.open && wall >= self.second_ends() && wall >= self.row.not_before {
            self.close_second(env, out);
        }
        self.begin_silences(env, out);
        if wall >= self.held_due || self.has_changes() {
            self.raise_held(env, out);
        }
        self.forget_stale(env, out);
    }

    /// The earliest moment at which a tick may do something.
    pub fn next_tick(&self) -> Timestamp {
        if self.row.waits {
            return Timestamp(i64::MAX);
        }
        let mut next = self.forget_due.min(self.silence_due).min(self.held_due);
        if self.row.open {
            next = next.min(self.second_ends().max(self.row.not_before));
        }
        if let Some(due) = self.count_due() {
            next = next.min(due);
        }
        next
    }

    fn second_ends(&self) -> Timestamp {
        Timestamp(second(self.row.clock).saturating_add(1).saturating_mul(1000))
    }

    /// Advances the clock to the time of a sample. If that begins a new second, it evaluates the previous second.
    fn open_second(&mut self, at: Timestamp, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        let clock = at.min(env.wall() + SKEW_MAX);
        let later = second(clock) > second(self.row.clock);
        if self.row.open && later && clock >= self.row.not_before {
            self.close_second(env, out);
        }
        let silent = Duration::from_millis(clock.0.saturating_sub(self.newest().0).max(0).cast_unsigned());
        if self.plan.mode == Mode::Cluster
            && silent > self.plan.interval_max() * hold::FRESH_INTERVALS
            && clock >= self.row.not_before
        {
            self.row.not_before = clock + self.plan.interval_max();
            self.changed.row = true;
        }
        if !self.row.open || clock > self.row.clock {
            self.row.open = true;
            self.row.clock = self.row.clock.max(clock);
            self.changed.row = true;
        }
    }

    /// Evaluates the subjects that have new samples.
    fn close_second(&mut self, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        // After a restart, all places are evaluated again. Alarms that nothing holds back any more must be raised before that, so
        // that the result is the same as without a restart.
        if env.wall() >= self.held_due {
            self.raise_held(env, out);
        }
        self.row.open = false;
        self.changed.row = true;
        let touched = std::mem::replace(&mut self.touched, Touched::Some(BTreeSet::new()));
        match self.plan.mode {
            Mode::Single | Mode::Results => {}
            Mode::Places => {
                let nodes = match touched {
                    Touched::All => self.nodes.keys().cloned().collect(),
                    Touched::Some(nodes) => nodes,
                };
                for node in nodes {
                    self.judge_places(&node, env, out);
                }
            }
            Mode::Cluster => self.judge_cluster(env, out),
        }
    }

    /// The series of a node, and those of the whole cluster.
    fn members_of<'a>(&'a self, node: &'a WatchedNode) -> impl Iterator<Item = (SeriesId, &'a Member)> {
        self.of_cluster.iter().chain(&node.series).filter_map(|id| Some((*id, self.members.get(id)?)))
    }

    /// Returns the set of watched series of a node, or of the whole cluster if `node` is `None`.
    fn series_at(&mut self, node: Option<&Name>) -> Option<&mut BTreeSet<SeriesId>> {
        match node {
            Some(node) => self.nodes.get_mut(node).map(|place| &mut place.series),
            None => Some(&mut self.of_cluster),
        }
    }

    fn is_per_node(&self) -> bool {
        self.plan.per == Per::Node && self.plan.mode != Mode::Cluster
    }

    /// The alarm that a subject belongs to.
    pub fn unit_of(&self, subject: &Subject) -> AlarmKey {
        match subject {
            _ if self.is_per_node() => self.node_of(subject).cloned(),
            _ if self.plan.per != Per::Series => None,
            // Derive the key from the series key, because the id of a series changes when the clock is set back.
            Subject::Series { series, .. } => Some(key_for(&*self.members.get(series)?.key)),
            _ => Some(key_for(subject)),
        }
    }

    /// The node that a subject is about.
    pub fn node_of<'a>(&'a self, subject: &'a Subject) -> Option<&'a Name> {
        match subject {
            Subject::Series { series, .. } => self.members.get(series)?.node.as_ref(),
            Subject::Place { node, .. } => Some(node),
            Subject::Silence { node, .. } | Subject::Result { node, .. } => node.as_ref(),
            Subject::Cluster { .. } => None,
        }
    }

    /// Removes a subject that no longer fires from its alarm. The alarm recovers if that was its last active subject.
    fn deactivate(&mut self, subject: &Subject, at: Timestamp, out: &mut Vec<TriggerEvent>) {
        let unit = self.unit_of(subject);
        if let Some(active) = self.active.get_mut(&unit) {
            active.remove(subject);
            if active.is_empty() {
                self.active.remove(&unit);
            }
        }
        if self.plan.per == Per::Series
            && let Some(node) = self.node_of(subject).cloned()
        {
            self.changed.recovered.insert(unit.clone(), node);
        }
        self.recover(&unit, at, out);
    }

    /// With `per: series`: the node of an alarm that has recovered since the changes were last drained.
    pub fn node_of_recovered(&self, unit: &AlarmKey) -> Option<&Name> {
        self.changed.recovered.get(unit)
    }

    /// The rows that changed since the last call.
    pub fn drain_changes(&mut self) -> Changes {
        let Changed { row, subjects, alarms, .. } = std::mem::take(&mut self.changed);
        if !subjects.is_empty() || !alarms.is_empty() {
            self.held_due = Timestamp(i64::MIN);
        }
        Changes {
            row: row.then_some(self.row),
            subjects: subjects.into_iter().map(|s| (s.clone(), self.tracked.get(&s).copied())).collect(),
            alarms: alarms.into_iter().map(|unit| (unit.clone(), self.alarms.get(&unit).cloned())).collect(),
        }
    }

    /// Whether [`Watch::drain_changes`] has something to return.
    pub fn has_changes(&self) -> bool {
        self.changed.row || !self.changed.subjects.is_empty() || !self.changed.alarms.is_empty()
    }
}

fn second(at: Timestamp) -> i64 {
    at.0.div_euclid(1000)
}

/// Positions of the bits that are set.
fn bits(mask: u16) -> impl Iterator<Item = usize> {
    (0..16).filter(move |position| mask & (1 << position) != 0)
}

fn to_u8(position: usize) -> u8 {
    u8::try_from(position).unwrap_or(u8::MAX)
}

/// A firing records at most this many samples to show why the trigger fired.
const FIRING_SAMPLES_MAX: usize = SubjectReport::SAMPLES_MAX;

fn evidence(key: &SeriesKey, sample: Sample) -> Evidence {
    Evidence { series: key.clone(), at: sample.at, value: Some(sample.value) }
}
