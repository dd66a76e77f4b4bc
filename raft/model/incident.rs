//! Incidents: the record of one trigger's firing on one host.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    Acknowledgement, Aggregate, Alert, ClusterSelector, Condition, Elapsed, Name, RunId, RunState, Timestamp,
    stored,
};

/// The record of one trigger's firing on one host, on a cluster or on the control plane. It is kept longer than its alerts and its runs.
#[stored(fields = 10)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Incident {
    /// The trigger that fires.
    pub trigger: Name,
    /// The first of its most severe alerts, which also gives the incident's host and cluster. Of the annotations, only the
    /// summary is kept.
    pub alert: Alert,
    /// When the trigger's condition began to hold.
    pub began: Timestamp,
    /// When the trigger fired, because its condition had held for long enough.
    pub fired: Timestamp,
    /// When and how its last alert has ended.
    pub end: Option<(Timestamp, IncidentEnd)>,
    /// Whether the end of the incident has been announced. Until then, an alert that fires again continues the incident.
    pub is_final: bool,
    /// The acknowledgement of the person who handles the incident, if there is one.
    pub acknowledged: Option<Acknowledgement>,
    /// The state of the incident's notifications. It is `None` until the first message is sent.
    pub paging: Option<Paging>,
    /// The timeline of the incident. If it grows too long, entries in the middle are removed.
    pub entries: Vec<IncidentEntry>,
    /// The number of entries that were removed from `entries`.
    pub left_out: u32,
    /// Whether the incident covers only the check or site that its alert is about. Otherwise, all alerts of a trigger on the same host or
    /// cluster share one incident.
    #[since(crate::level::PLANS)]
    pub is_of_check: bool,
    /// The latest runs on the incident's host in the day before the trigger fired, newest first.
    #[since(crate::level::HOST_HISTORY)]
    pub earlier_runs: Vec<crate::HostRun>,
    /// The condition that the trigger had when it fired. It is `None` for a built-in trigger, or if there was no room to store it.
    #[since(crate::level::KEPT_CRITERIA)]
    pub criterion: Option<Criterion>,
    /// Why none of its alerts is sent to the receivers. If the incident has ended, this is the reason that applied at its end.
    #[since(crate::level::ONE_CHECK)]
    pub silence: Option<Silence>,
}

/// Why a firing alert sends no notification.
#[stored(variants = 5, fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Silence {
    /// The maintenance window of this name is open.
    Mute(Name),
    /// A run drains its host. `None` if the drain has ended, but too recently for new readings.
    Drain(Option<RunId>),
    /// Another alert reports the cause of this one.
    Cause {
        /// The trigger of that alert.
        trigger: Name,
        /// The host of that alert.
        node: Option<Name>,
    },
    /// SSH fails at this jump host, which is muted and has no alert.
    MutedJumpHost(Name),
    /// Another peer can reach the alert's host or site.
    SecondOpinion,
}

/// Formats the reason as the words that follow "because of". `apply` stores them in timelines, so changing them needs a new feature level.
impl fmt::Display for Silence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Silence::Mute(window) => write!(f, "the mute `{window}`"),
            Silence::Drain(Some(run)) => write!(f, "the drain by run {run}"),
            Silence::Drain(None) => f.write_str("a drain that has just ended"),
            Silence::Cause { trigger, node: Some(node) } => write!(f, "its cause, `{trigger}` on {node}"),
            Silence::Cause { trigger, node: None } => write!(f, "its cause, `{trigger}`"),
            Silence::MutedJumpHost(node) => {
                write!(f, "its jump host {node}, which is muted and does not answer")
            }
            Silence::SecondOpinion => f.write_str("another peer's successful reading"),
        }
    }
}

/// The parts of a trigger that decide what its graph shows. The API derives measure and limit from them, because `apply` reads
/// no PromQL.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Criterion {
    /// When the trigger fires.
    pub test: CriterionTest,
    /// The clusters whose series it sees.
    pub clusters: Vec<ClusterSelector>,
    /// The units of the counters that `test` names, if they have one.
    pub units: BTreeMap<Name, String>,
}

/// The two ways in which a trigger says when it fires.
#[stored(variants = 2, fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum CriterionTest {
    /// The trigger evaluates this PromQL expression.
    Expression(String),
    /// Thresholds on counters.
    Thresholds {
        /// The conditions, of which there are 1 to 16.
        when: Vec<Condition>,
        /// How the series of the cluster are combined.
        aggregate: Aggregate,
    },
}

/// `Eq` is valid here because thresholds are finite, and so never NaN.
impl Eq for CriterionTest {}

/// Why an incident is over.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum IncidentEnd {
    /// A reading has shown that the condition is false.
    Recovered,
    /// A person has closed it.
    Closed,
    /// Its trigger, counter or host was changed or removed.
    Removed,
}

/// The notification state of an incident.
#[stored(fields = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Paging {
    /// The key that identifies the incident at pagers: the number of the first of the incidents that began together. 0 stands for
    /// the key of the whole trigger, which earlier releases used.
    pub key: u64,
    /// When the first message about the incident was sent, or when the incident became unacknowledged again.
    pub since: Elapsed,
    /// When the last message about the incident was sent.
    pub last_message: Elapsed,
    /// Whether the receivers of `escalate` are notified too.
    pub is_escalated: bool,
}

/// One thing that has happened in an incident.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct IncidentEntry {
    /// When it happened.
    pub at: Timestamp,
    pub kind: EntryKind,
    /// One line that describes the entry to people. If the entry is about a message, this is the name of the receiver.
    pub text: String,
    /// The run of a release, a repair or a message.
    pub run: Option<RunId>,
    /// How that run has ended.
    pub outcome: Option<RunState>,
    /// The first lines of evidence, the last lines of a repair, or the text of a message.
    pub output: String,
}

/// The kind of an [`IncidentEntry`]. Entries with the same time are shown in this order.
#[stored(variants = 10)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum EntryKind {
    /// A release was made to the incident's cluster in the day before the incident.
    Release,
    /// One of its alerts has fired.
    Fired,
    /// Its trigger has started a run.
    Repair,
    /// The trigger has started no run, or nobody was notified.
    Note,
    /// A person has acknowledged the incident.
    Acknowledged,
    /// One of its alerts has recovered.
    Recovered,
    /// A person has closed it.
    Closed,
    /// Its trigger, counter or host was changed or removed.
    Removed,
    /// A message was sent.
    Message,
    /// A step has collected evidence on the incident's host. This entry is shown before the repair.
    Evidence,
}

impl IncidentEntry {
    /// An entry without a run.
    pub fn new(at: Timestamp, kind: EntryKind, text: impl Into<String>) -> IncidentEntry {
        IncidentEntry { at, kind, text: text.into(), run: None, outcome: None, output: String::new() }
    }
}

impl Incident {
    /// An incident keeps at most this many entries.
    const ENTRIES_MAX: usize = 60;
    /// This many entries at the start of the timeline are never removed.
    pub const FIRST_KEPT: usize = 20;

    /// Appends an entry. If the timeline is full, it first removes the oldest entry after those that are always kept.
    pub fn add(&mut self, entry: IncidentEntry) {
        if self.entries.len() >= Self::ENTRIES_MAX {
            self.entries.remove(Self::FIRST_KEPT);
            self.left_out = self.left_out.saturating_add(1);
        }
        self.entries.push(entry);
    }

    /// Its entries of one kind, oldest first.
    pub fn entries_of(&self, kind: EntryKind) -> impl DoubleEndedIterator<Item = &IncidentEntry> {
        self.entries.iter().filter(move |entry| entry.kind == kind)
    }
}
