//! Notifications: messages that report to people what fires, recovers or has failed.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::level::ALERTS;
use super::{Actor, DAY, Kind, Name, References, RunId, SeriesKey, Timestamp, ValidationErrors, stored};

/// A list of receivers, or of other triggers, may have at most this many entries.
const NAMES_MAX: usize = 16;

/// Defines whom a trigger notifies, and when.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Notify {
    /// The actions that send the trigger's messages. With `None`, the actions in the control plane's settings are used.
    pub to: Option<Vec<Name>>,
    /// How long changes are collected before they are sent in one message.
    pub group_wait: Duration,
    /// After this time, a message is sent again if nobody has acknowledged it.
    pub repeat: Option<Duration>,
    /// The additional receivers that are notified if nobody acknowledges.
    pub escalate: Option<Escalation>,
    /// The trigger sends no message about a node while one of these triggers fires for that node.
    pub depends_on: Vec<Name>,
    /// An alarm counts as flapping if it changes this many times in an hour. The value 0 turns this off.
    pub flapping: u8,
}

/// Defines who else is notified if nobody acknowledges a message in time.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Escalation {
    /// The escalation begins this long after the first message.
    pub after: Duration,
    /// After the escalation, these actions also send all messages.
    pub to: Vec<Name>,
}

impl Notify {
    /// Returns both lists of receiving actions, each with the name of its field.
    pub fn receivers(&self) -> [(&'static str, &[Name]); 2] {
        let further = self.escalate.as_ref().map_or(&[][..], |escalation| &escalation.to);
        [("/notify", self.to.as_deref().unwrap_or_default()), ("/escalate/to", further)]
    }

    pub(super) fn refer(&self, references: &mut References) {
        for (pointer, actions) in self.receivers() {
            references.add_all(pointer, Kind::Action, actions);
        }
        references.add_all("/depends_on", Kind::Trigger, &self.depends_on);
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        let minute = Duration::from_secs(60);
        errors.duration("/group_wait", self.group_wait, Duration::ZERO, minute * 60);
        if let Some(repeat) = self.repeat {
            errors.duration("/repeat", repeat, minute, DAY * 30);
        }
        if let Some(Escalation { after, to }) = &self.escalate {
            errors.duration("/escalate/after", *after, minute, DAY * 30);
            errors.require(!to.is_empty(), "/escalate/to", "name at least one action");
        }
        errors.require(self.depends_on.len() <= NAMES_MAX, "/depends_on", "at most 16 triggers");
        errors.require(
            self.flapping == 0 || (3..=30).contains(&self.flapping),
            "/flapping",
            "3 to 30, or 0 for never",
        );
    }
}

/// The content of a message. A separate run sends it to each receiver.
#[stored(fields = 10)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Notification {
    /// The trigger or schedule that it is about, or the cluster whose scaling has failed.
    pub source: (Kind, Name),
    /// The cluster that it is about.
    pub cluster: Option<Name>,
    /// The current status of the trigger or the runs that the message is about.
    pub status: Status,
    /// Why it is sent.
    pub occasion: Occasion,
    /// Identifies the incident: all messages from the first firing to the recovery have the same value.
    pub incident: Timestamp,
    /// All alarms that are firing, including those that earlier messages have reported.
    pub firing: Named,
    /// The alarms that have recovered since the last message.
    pub recovered: Named,
    /// The alarms that have begun to flap since the last message.
    pub flapping: Named,
    /// The first few of the firings or failures.
    pub details: Vec<Detail>,
    /// How many runs have failed, wait, or were not started.
    pub failures: u32,
}

/// What a [`Notification`] is about.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Status {
    /// The trigger fires.
    Firing,
    /// The trigger no longer fires on any host or cluster.
    Recovered,
    /// Runs that were started automatically have failed.
    Failed,
    /// Runs that were started automatically wait for an approval.
    #[since(ALERTS)]
    Waiting,
}

impl Status {
    /// Whether a message with this status is replaced by a later message about the same trigger.
    pub fn is_of_incident(self) -> bool {
        matches!(self, Status::Firing | Status::Recovered)
    }
}

/// Why a [`Notification`] is sent.
#[stored(variants = 6)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Occasion {
    /// Something has changed.
    Change,
    /// The trigger fired, and recovered before the first message was sent.
    Brief,
    /// The message is a reminder that the problem continues.
    Repeat,
    /// Nobody has acknowledged the problem in time.
    Escalation,
    /// The problem has not recovered, but the trigger no longer monitors it.
    Unwatched,
    /// A step of the trigger sends the message. No message about a recovery follows.
    Step,
    /// The trigger has started as many runs as it may, and leaves further alerts to a person.
    #[since(ALERTS)]
    GaveUp,
}

/// A number of alarms of a trigger, with the names of their first few nodes.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Named {
    /// The total number of alarms.
    pub count: u32,
    /// The nodes of the first few alarms. An alarm about the whole cluster adds no node.
    pub nodes: Vec<Name>,
}

/// One firing, or one failed run.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Detail {
    /// The node that it is about.
    pub node: Option<Name>,
    /// What was measured, or what has failed.
    pub text: String,
    /// When the trigger fired or the run failed.
    pub at: Timestamp,
    /// The series that made the trigger fire.
    pub series: Option<SeriesKey>,
    /// The run that the firing started, or that has failed.
    pub run: Option<RunId>,
}

/// Records that a person is handling what a trigger has reported.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Acknowledgement {
    /// The person who has acknowledged.
    pub by: Actor,
    /// The time of the acknowledgement.
    pub at: Timestamp,
    /// The person's note for other users.
    pub note: String,
}

impl Named {
    const NODES_MAX: usize = 200;

    /// Adds one to the count, and records the host's name if the list is not full.
    pub fn add(&mut self, node: Option<&Name>) {
        self.count += 1;
        if self.nodes.len() < Named::NODES_MAX {
            self.nodes.extend(node.cloned());
        }
    }

    /// Returns the part of a title that says where the alarms are: ` on web01`, ` on 7 hosts`, or nothing for a whole cluster.
    fn place(&self) -> String {
        match &self.nodes[..] {
            [] => String::new(),
            [node] => format!(" on {node}"),
            // Use the length of the list while it is complete, because `count` also includes alerts about whole clusters.
            nodes if nodes.len() < Named::NODES_MAX => format!(" on {} hosts", nodes.len()),
            _ => format!(" on {} hosts", self.count),
        }
    }
}

impl Notification {
    /// `details` has at most this many entries.
    pub const DETAILS_MAX: usize = 10;
    /// One list of receivers may name at most this many actions.
    pub const RECEIVERS_MAX: usize = NAMES_MAX;

    /// Creates a notification that has no alarms and no details yet.
    pub fn new(
        source: (Kind, Name),
        cluster: Option<Name>,
        status: Status,
        incident: Timestamp,
    ) -> Notification {
        let (firing, recovered, flapping) = Default::default();
        let occasion = Occasion::Change;
        Notification {
            source,
            cluster,
            status,
            occasion,
            incident,
            firing,
            recovered,
            flapping,
            details: Vec::new(),
            failures: 0,
        }
    }

    /// Returns a one-line summary of the message.
    pub fn title(&self) -> String {
        let (kind, name) = &self.source;
        let place = self.firing.place();
        match (self.status, self.occasion) {
            (Status::Waiting, _) if self.failures == 1 => {
                format!("A run of {kind} {name} waits for approval")
            }
            (Status::Waiting, _) => format!("{} runs of {kind} {name} wait for approval", self.failures),
            (Status::Failed, Occasion::GaveUp) => {
                format!("{name} has stopped its repairs, and needs a person")
            }
            (Status::Failed, _) if self.failures == 1 => format!("A run of {kind} {name} has failed"),
            (Status::Failed, _) => format!("{} runs of {kind} {name} have failed", self.failures),
            (Status::Recovered, Occasion::Brief) => {
                format!("{name} has fired briefly{}", self.recovered.place())
            }
            (Status::Recovered, Occasion::Unwatched) => {
                format!("{name} no longer fires, because it or its hosts were changed or deleted")
            }
            (Status::Recovered, _) => format!("{name} has recovered{}", self.recovered.place()),
            (Status::Firing, Occasion::Repeat) => format!("{name} still fires{place}"),
            (Status::Firing, Occasion::Escalation) => {
                format!("{name} fires{place}, and nobody has acknowledged it")
            }
            (Status::Firing, _) if self.flapping.count == self.firing.count => format!("{name} flaps{place}"),
            (Status::Firing, _) if self.recovered.count > 0 => {
                format!("{name} has recovered{}, and fires{place}", self.recovered.place())
            }
            (Status::Firing, _) => format!("{name} fires{place}"),
        }
    }
}
