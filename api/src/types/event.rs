use rscaler_raft::model::{self, Actor, EventKind, Name};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Time;

/// Something that happened, such as a change of the configuration, a login, or a trigger that fired. At most 20,000
/// events are kept; the oldest ones of the user or trigger with the most events are deleted first.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Event {
    /// The number of the event. Later events have greater numbers.
    pub id: u64,
    /// When it happened, by the control plane's clock.
    pub at: Time,
    /// Who caused it: `user/NAME`, `token/NAME`, `peer/ID`, or `system` for the control plane itself.
    pub actor: String,
    /// The client's IP address, as the peer that took the request saw it; it may be that of a proxy. Absent for what
    /// the control plane did itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The type of the event, for programs. `message` is for people.
    #[serde(rename = "type")]
    pub kind: EventType,
    /// A sentence that describes the event.
    pub message: String,
    /// The kind of object it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub object: Option<String>,
    /// The name of the object, trigger or node it is about. For a failed login: the user name that was given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub name: Option<Name>,
    /// The run it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<u64>,
    /// The task it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task: Option<u64>,
    /// The peer it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<u64>,
    /// The samples that made a trigger fire.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<Evidence>,
}

/// A sample that made a trigger fire, or a value that was computed over the cluster.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Evidence {
    /// The name of the counter whose value was compared.
    pub counter: String,
    /// The node. Empty for a value over the cluster; `counter` is then the counter of the `avg`, `min`, `max`, `sum` or
    /// `count` that was compared.
    pub node: String,
    /// The JVM, if the value is of one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jvm: Option<String>,
    /// Which of the counter's values on this node, if it has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// When it was measured.
    pub at: Time,
    /// The value; absent if the trigger fired because data was missing.
    pub value: Option<f64>,
}

impl From<&model::Evidence> for Evidence {
    fn from(evidence: &model::Evidence) -> Self {
        Evidence {
            counter: evidence.series.counter.to_string(),
            node: evidence.series.node.to_string(),
            jvm: evidence.series.jvm.as_deref().map(str::to_string),
            instance: evidence.series.instance.as_deref().map(str::to_string),
            at: evidence.at.into(),
            value: evidence.value,
        }
    }
}

/// An actor as the API shows it, such as `user/ada`.
pub(crate) fn actor_text(actor: &Actor) -> String {
    match actor {
        Actor::System => "system".to_string(),
        Actor::User(name) => format!("user/{name}"),
        Actor::Token(name) => format!("token/{name}"),
        Actor::Peer(peer) => format!("peer/{peer}"),
    }
}

/// The type of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum EventType {
    /// An object was created.
    Created,
    /// An object was changed.
    Updated,
    /// An object was deleted.
    Deleted,
    /// A trigger fired. `evidence` has the samples that caused it.
    TriggerFired,
    /// A trigger did not fire because of a maintenance window.
    TriggerSilenced,
    /// A trigger that had fired recovered.
    TriggerRecovered,
    /// A run began. `run` has its number.
    RunStarted,
    /// A run succeeded, failed or was cancelled. `run` has its number.
    RunFinished,
    /// The peer that ran a task stopped before the task ended.
    TaskLost,
    /// A peer joined the control plane.
    PeerJoined,
    /// A peer became a voter or a learner, or it was drained or resumed.
    PeerChanged,
    /// A peer was removed.
    PeerRemoved,
    /// A peer did not renew its session in time: it crashed or cannot be reached.
    PeerLost,
    /// A peer started and takes work.
    PeerStarted,
    /// The SSH host keys of a node were recorded or forgotten.
    HostKey,
    /// The settings were changed.
    SettingsChanged,
    /// The clock of a peer began to differ from the others, or agrees with them again.
    PeerClock,
    /// The control plane's clock was set back, because it was ahead.
    ClockSetBack,
    /// The keys that seal secrets are being replaced, or were replaced.
    KeysChanged,
    /// Somebody logged in. `actor` says who.
    LoggedIn,
    /// Somebody logged out. `actor` says who.
    LoggedOut,
    /// A login was refused.
    LoginFailed,
    /// A host can be reached again, or no longer.
    NodeReachability,
    /// The machine of a node came into service, is replaced or was deleted.
    Machine,
    /// A cluster grows or shrinks.
    Scaled,
    /// A run was paused or resumed, or one of its steps needs approval, was approved or was rejected.
    RunChanged,
    /// A time of a schedule got no run.
    ScheduleSkipped,
    /// Somebody takes care of what a trigger has reported.
    TriggerAcknowledged,
    /// A message was not sent, because no run could be started for it.
    NotificationDropped,
}

impl From<&model::Event> for Event {
    fn from(event: &model::Event) -> Self {
        let mut shown = Event {
            id: event.id.0,
            at: event.at.into(),
            actor: actor_text(&event.origin.actor),
            address: event.origin.address.map(|address| address.to_string()),
            kind: EventType::Created,
            message: event.message.clone(),
            object: None,
            name: None,
            run: None,
            task: None,
            peer: None,
            evidence: Vec::new(),
        };
        shown.kind = match &event.kind {
            EventKind::Created(kind, name)
            | EventKind::Updated(kind, name)
            | EventKind::Deleted(kind, name) => {
                shown.object = Some(kind.as_str().to_string());
                shown.name = Some(name.clone());
                match &event.kind {
                    EventKind::Created(..) => EventType::Created,
                    EventKind::Updated(..) => EventType::Updated,
                    _ => EventType::Deleted,
                }
            }
            EventKind::TriggerFired { trigger, run, evidence } => {
                shown.name = Some(trigger.clone());
                shown.run = run.map(|run| run.0);
                shown.evidence = evidence.iter().map(Into::into).collect();
                EventType::TriggerFired
            }
            EventKind::TriggerSilenced(trigger) => {
                shown.name = Some(trigger.clone());
                EventType::TriggerSilenced
            }
            EventKind::TriggerRecovered(trigger) => {
                shown.name = Some(trigger.clone());
                EventType::TriggerRecovered
            }
            EventKind::RunStarted(run) => {
                shown.run = Some(run.0);
                EventType::RunStarted
            }
            EventKind::RunFinished(run) => {
                shown.run = Some(run.0);
                EventType::RunFinished
            }
            EventKind::TaskLost(task) => {
                shown.task = Some(task.0);
                EventType::TaskLost
            }
            EventKind::PeerJoined(peer) => {
                shown.peer = Some(peer.0);
                EventType::PeerJoined
            }
            EventKind::PeerChanged(peer) => {
                shown.peer = Some(peer.0);
                EventType::PeerChanged
            }
            EventKind::PeerRemoved(peer) => {
                shown.peer = Some(peer.0);
                EventType::PeerRemoved
            }
            EventKind::PeerLost(peer) => {
                shown.peer = Some(peer.0);
                EventType::PeerLost
            }
            EventKind::PeerStarted(peer) => {
                shown.peer = Some(peer.0);
                EventType::PeerStarted
            }
            EventKind::HostKey(node) => {
                shown.name = Some(node.clone());
                EventType::HostKey
            }
            EventKind::SettingsChanged => EventType::SettingsChanged,
            EventKind::PeerClock(peer) => {
                shown.peer = Some(peer.0);
                EventType::PeerClock
            }
            EventKind::ClockSetBack => EventType::ClockSetBack,
            EventKind::KeysChanged => EventType::KeysChanged,
            EventKind::LoggedIn => EventType::LoggedIn,
            EventKind::LoggedOut => EventType::LoggedOut,
            EventKind::LoginFailed(user) => {
                shown.name = user.clone();
                EventType::LoginFailed
            }
            EventKind::NodeReachability(node) => {
                shown.name = Some(node.clone());
                EventType::NodeReachability
            }
            EventKind::Machine(node) => {
                shown.name = Some(node.clone());
                EventType::Machine
            }
            EventKind::Scaled(cluster) => {
                shown.name = Some(cluster.clone());
                EventType::Scaled
            }
            EventKind::RunChanged(run) => {
                shown.run = Some(run.0);
                EventType::RunChanged
            }
            EventKind::ScheduleSkipped(schedule) => {
                shown.name = Some(schedule.clone());
                EventType::ScheduleSkipped
            }
            EventKind::TriggerAcknowledged(trigger) => {
                shown.name = Some(trigger.clone());
                EventType::TriggerAcknowledged
            }
            EventKind::NotificationDropped(_, name) => {
                shown.name = Some(name.clone());
                EventType::NotificationDropped
            }
        };
        shown
    }
}
