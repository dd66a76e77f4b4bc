//! The stored state of triggers, and reports of it for users.
//!
//! The state is stored in small rows: a [`Watched`] for each trigger, a [`SubjectState`] for each subject that is not ok, and a
//! [`Alarm`] for each trigger (or node, with `per: node`) that has fired or is held back. `rscaler_decide::watch` explains the
//! rules.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Evidence, Name, RunId, SeriesId, SeriesKey, Timestamp, stored};

/// The state of a subject of a trigger. All times are times of samples.
///
/// ```text
///        holds                held for `for`              between `recover` and `threshold`
///   ok --------> pending ------------------> firing -------------------------> recovering
///    ^              |                         |   ^                               |   |
///    +--------------+                         |   +-------------------------------+   |
///    |   does not hold                        |             holds again               |
///    +----------------------------------------+---------------------------------------+
///                              neither threshold nor `recover` holds
/// ```
///
/// With `for: 0s`, ok changes to firing at once. Missing data does not change the state.
#[stored(variants = 4, fields = 7)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum Phase {
    /// The condition does not hold.
    #[default]
    Ok,
    /// The condition holds, but not for long enough yet.
    Pending {
        /// Time of the first sample at which it held.
        since: Timestamp,
        /// The length of all gaps without data since then. They do not count towards `for`.
        gaps: Duration,
    },
    /// The condition has held for long enough.
    Firing {
        /// Time of the first sample at which it held.
        held_since: Timestamp,
        /// Time of the sample at which it had held for long enough.
        since: Timestamp,
    },
    /// The condition held for long enough. It does not hold now, but the value has not passed `recover` yet.
    Recovering {
        /// The time of the first sample at which the condition held, as in [`Phase::Firing`].
        held_since: Timestamp,
        /// The time of the sample at which the condition had held for long enough, as in [`Phase::Firing`].
        since: Timestamp,
        /// Time of the sample at which it stopped holding.
        from: Timestamp,
    },
}

impl Phase {
    /// The state's name in documents.
    pub fn as_str(self) -> &'static str {
        match self {
            Phase::Ok => "ok",
            Phase::Pending { .. } => "pending",
            Phase::Firing { .. } => "firing",
            Phase::Recovering { .. } => "recovering",
        }
    }

    /// When the present state began. `None` for [`Phase::Ok`].
    pub fn since(self) -> Option<Timestamp> {
        match self {
            Phase::Ok => None,
            Phase::Pending { since, .. } | Phase::Firing { since, .. } => Some(since),
            Phase::Recovering { from, .. } => Some(from),
        }
    }

    /// Whether it has fired and has not recovered yet.
    pub fn is_active(self) -> bool {
        matches!(self, Phase::Firing { .. } | Phase::Recovering { .. })
    }
}

/// Something that a trigger evaluates separately. Each subject has its own [`Phase`].
#[stored(variants = 4, fields = 8)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Subject {
    /// One condition on one series. For `aggregate: each` with a single condition or `match: any`.
    Series {
        /// Index of the condition.
        condition: u8,
        /// The series whose samples the condition compares.
        series: SeriesId,
    },
    /// All conditions on one node, JVM or instance. For `aggregate: each` with `match: all`.
    Place {
        /// The node whose series are evaluated together.
        node: Name,
        /// The JVM, if one of the conditions is about JVMs.
        jvm: Option<Arc<str>>,
        /// The instance, if one of the conditions has several.
        instance: Option<Arc<str>>,
    },
    /// Values of the whole cluster. For the other kinds of `aggregate`.
    Cluster {
        /// Index of the condition. `None` with `match: all`, which evaluates all conditions together.
        condition: Option<u8>,
    },
    /// Missing samples. For `no_data: {fire_after}`.
    Silence {
        /// Index of the condition.
        condition: u8,
        /// The node without samples. `None` if `aggregate` is over the cluster.
        node: Option<Name>,
    },
    /// One result of a trigger's expression.
    #[since(crate::level::ALERTS, fields = 2)]
    Result {
        /// A hash of its labels and its node.
        id: u64,
        /// The node that it is about.
        node: Option<Name>,
    },
}

/// The stored state of a subject that is not ok.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SubjectState {
    /// Pending, firing or recovering, with the times at which that began.
    pub phase: Phase,
    /// When it was last seen to hold, for finding gaps without data. Only set while a subject with several series is
    /// pending.
    pub seen: Option<Timestamp>,
}

impl SubjectState {
    /// Returns a copy in which times after `wall` are replaced by `wall`. It is used when the wall clock is set back.
    pub fn not_after(self, wall: Timestamp) -> SubjectState {
        let phase = match self.phase {
            Phase::Ok => Phase::Ok,
            Phase::Pending { since, gaps } => {
                let since = since.min(wall);
                Phase::Pending { since, gaps: gaps.min(wall.since(since)) }
            }
            Phase::Firing { held_since, since } => {
                Phase::Firing { held_since: held_since.min(wall), since: since.min(wall) }
            }
            Phase::Recovering { held_since, since, from } => Phase::Recovering {
                held_since: held_since.min(wall),
                since: since.min(wall),
                from: from.min(wall),
            },
        };
        SubjectState { phase, seen: self.seen.map(|seen| seen.min(wall)) }
    }
}

/// The stored state of an enabled trigger.
#[stored(fields = 5)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Watched {
    /// When the trigger was created, enabled or changed. Earlier samples are not evaluated.
    pub from: Timestamp,
    /// The time of the newest sample. Never goes back. Only used if several series are evaluated together.
    pub clock: Timestamp,
    /// Whether there are samples that have not been evaluated yet.
    pub open: bool,
    /// These samples are not evaluated before this time. It is set when a cluster reports again after it was silent, so
    /// that all nodes have time to report.
    pub not_before: Timestamp,
    /// Nothing is evaluated yet, because too much was changed in the same command. One of the next ticks will start the
    /// trigger.
    pub waits: bool,
}

impl Watched {
    /// Returns a copy in which times after `wall` are replaced by `wall`. It is used when the wall clock is set back.
    pub fn not_after(self, wall: Timestamp) -> Watched {
        Watched {
            from: self.from.min(wall),
            clock: self.clock.min(wall),
            not_before: self.not_before.min(wall),
            ..self
        }
    }
}

/// The stored firing state of a trigger or, with `per: node`, of one of its nodes.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Alarm {
    /// It has fired, and not all of its subjects have recovered since. It does not fire again before that.
    pub raised: bool,
    /// The reason why the alarm does not fire although its conditions hold. If the alarm is already raised, this is the window that holds
    /// back its steps.
    pub held: Option<Held>,
    /// Time of the sample at which it last fired, or the start of the run if that was delayed by a quota.
    /// [`super::Trigger::cooldown`] starts here.
    pub fired: Option<Timestamp>,
    /// The run that the last firing started.
    pub run: Option<RunId>,
    /// Why the last firing did not start a run, or has not yet.
    pub refused: Option<String>,
}

/// What keeps a trigger from firing.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Held {
    /// The maintenance window of this name is in effect.
    Maintenance(Name),
    /// The cooldown after the last firing.
    Cooldown,
}

/// Whether a subject has samples.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Data {
    /// It has recent samples. A firing subject is reported like this even without them.
    #[default]
    Known,
    /// It has no recent sample, but at most three intervals have passed since samples could first be expected, for example after
    /// the trigger was changed or the control plane resumed.
    Awaited,
    /// The subject has had no sample for three intervals.
    Missing,
}

/// A report of a trigger's state for users. Not stored.
#[derive(Clone, PartialEq, Debug)]
pub struct TriggerReport {
    /// Whether the trigger is enabled.
    pub enabled: bool,
    /// The phase of its worst subject. From worst to best: firing, no data, recovering, pending, waiting for data, ok.
    pub phase: Phase,
    /// Whether that subject has samples.
    pub data: Data,
    /// The time from which samples are evaluated.
    pub from: Option<Timestamp>,
    /// The firing state of the trigger or, with `per: node`, of its nodes. Only those that have fired or are held back.
    pub alarms: Vec<AlarmReport>,
    /// The subjects, the worst first; at most [`TriggerReport::SUBJECTS_MAX`].
    pub subjects: Vec<SubjectReport>,
    /// The number of subjects that were left out.
    pub more: usize,
    /// The nodes of the subjects that were left out and are neither ok nor waiting. Each node has its worst state.
    pub more_nodes: BTreeMap<Name, Standing>,
}

impl TriggerReport {
    /// A report lists at most this many subjects.
    pub const SUBJECTS_MAX: usize = 10_000;
    /// A summary lists at most this many subjects, and at most this many alarms.
    pub const SUMMARY_SUBJECTS_MAX: usize = 50;

    /// The report of a trigger that is disabled or has not been started yet.
    pub fn unwatched(enabled: bool) -> TriggerReport {
        TriggerReport {
            enabled,
            phase: Phase::Ok,
            data: if enabled { Data::Awaited } else { Data::Known },
            from: None,
            alarms: Vec::new(),
            subjects: Vec::new(),
            more: 0,
            more_nodes: BTreeMap::new(),
        }
    }

    /// The state to show, from phase and data.
    pub fn standing(&self) -> Standing {
        Standing::new(self.phase, self.data)
    }
}

/// A report of an [`Alarm`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlarmReport {
    /// The node, if the trigger has `per: node`.
    pub node: Option<Name>,
    /// The alarm as it is stored in the replicated state.
    pub alarm: Alarm,
    /// When the cooldown ends, if that is in the future.
    pub cooldown_until: Option<Timestamp>,
}

/// A report of a subject.
#[derive(Clone, PartialEq, Debug)]
pub struct SubjectReport {
    /// Identifies the subject within its trigger.
    pub subject: Subject,
    /// Its node; `None` if it is about the whole cluster.
    pub node: Option<Name>,
    /// Its series, if it is about a single one.
    pub series: Option<SeriesKey>,
    /// Whether it is ok, pending, firing or recovering, and since when.
    pub phase: Phase,
    /// Whether it has samples. A firing subject keeps firing without them.
    pub data: Data,
    /// How long it has held, at most the trigger's `for`.
    pub held: Duration,
    /// The value that is compared: the last one of the series, or that of the cluster.
    pub value: Option<f64>,
    /// The time of that value.
    pub at: Option<Timestamp>,
    /// The samples that it is computed from, at most [`SubjectReport::SAMPLES_MAX`].
    pub samples: Vec<Evidence>,
}

impl SubjectReport {
    /// The report of a subject and the record of a firing each have at most this many samples.
    pub const SAMPLES_MAX: usize = 16;

    /// The state to show, from phase and data.
    pub fn standing(&self) -> Standing {
        Standing::new(self.phase, self.data)
    }
}

/// The state of a trigger or subject, as shown to users.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// Its condition has held for long enough.
    Firing,
    /// There has been no sample for three intervals.
    NoData,
    /// It has fired. Its condition does not hold any more, but it has not recovered yet.
    Recovering,
    /// Its condition holds, but not for long enough yet.
    Pending,
    /// There is no recent sample yet, and it is too early to report missing data.
    Waiting,
    /// Its condition does not hold.
    Ok,
}

impl Standing {
    /// Combines a phase and the state of the data into the state that is shown to users.
    pub fn new(phase: Phase, data: Data) -> Standing {
        match (data, phase) {
            (Data::Missing, _) => Standing::NoData,
            (Data::Awaited, Phase::Ok) => Standing::Waiting,
            (_, Phase::Ok) => Standing::Ok,
            (_, Phase::Pending { .. }) => Standing::Pending,
            (_, Phase::Firing { .. }) => Standing::Firing,
            (_, Phase::Recovering { .. }) => Standing::Recovering,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_is_set_back_leaves_no_gap_that_is_longer_than_the_time_since() {
        let phase = Phase::Pending { since: Timestamp(4_000), gaps: Duration::from_secs(3600) };
        let moved = SubjectState { phase, seen: None }.not_after(Timestamp(6_000));
        let gaps = Duration::from_secs(2);
        assert_eq!(moved.phase, Phase::Pending { since: Timestamp(4_000), gaps });
    }
}
