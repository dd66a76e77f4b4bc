use rscaler_model::{ChainedFields, EventKind, Name, facts};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::fact::describe;
use crate::ResourceRef;
use crate::{Difference, EventSeverity, Fact, Time};

/// Something that happened, such as a change of the configuration, a login, or a trigger that fired. What people and their programs
/// did forms the audit trail, which is kept as long as the settings say. Of other events, at most 20,000 are kept.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Event {
    /// The number of the event. Later events have greater numbers.
    pub id: u64,
    /// When it happened, by the control plane's clock.
    pub at: Time,
    /// Who caused it: `user/NAME`, `token/NAME`, `oidc/PROVIDER/NAME`, `peer/ID`, or `system` for the control plane itself.
    pub actor: String,
    /// The client's IP address, as the peer that took the request saw it; it may be that of a proxy. Absent for what
    /// the control plane did itself.
    pub address: Option<String>,
    /// The name of the token that the request came with. Each login and each browser session has its own.
    #[schema(value_type = Option<String>)]
    pub token: Option<Name>,
    /// What happened, for programs. An export from before 0.4.0 has neither this, nor `text` and `severity`.
    #[serde(default, skip_serializing_if = "is_absent")]
    pub fact: Fact,
    /// What happened, as a sentence for people. Its wording may change in any release.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// The severity of the event.
    #[serde(default)]
    pub severity: EventSeverity,
    /// The broad type of the event. `fact` is more exact.
    #[serde(rename = "type")]
    pub kind: EventType,
    /// The sentence that the hash of the audit trail covers. Its wording is fixed; show `text` to people.
    pub message: String,
    /// The kind of object it is about.
    pub object: Option<String>,
    /// The name of the object, trigger or host it is about. For a failed login: the user name that was given.
    #[schema(value_type = Option<String>)]
    pub name: Option<Name>,
    /// The run it is about.
    pub run: Option<u64>,
    /// The task it is about.
    pub task: Option<u64>,
    /// The peer it is about.
    pub peer: Option<u64>,
    /// The samples that made a trigger fire.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<Evidence>,
    /// The fields that a person has set, changed or deleted. For a run: its command and its arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Difference>,
    /// Its position in the audit trail, if it belongs to it.
    pub audit: Option<AuditLink>,
}

fn is_absent(fact: &Fact) -> bool {
    fact.kind.is_empty()
}

/// The position of an event in the audit trail. Hashes are SHA-256, in hexadecimal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct AuditLink {
    /// Counts from 1, without gaps.
    pub number: u64,
    /// The `hash` of the event before it; zeros for the first one.
    pub previous: String,
    /// A hash of what the event is about and of its changes, as the control plane stores them.
    pub details: String,
    /// The hash of these texts, with line breaks between them: `number`, `previous`, `details`, `at` in ms since the Unix epoch, `actor`,
    /// `address`, `token`, `message`. Absent ones are empty.
    pub hash: String,
}

impl Event {
    /// Whether the event belongs to the audit trail, and its hash matches its fields.
    pub fn fits_its_hash(&self) -> bool {
        self.audit.as_ref().is_some_and(|link| self.computed_hash(link).as_ref() == Some(&link.hash))
    }

    /// Returns `None` if a hash in `link` is malformed.
    fn computed_hash(&self, link: &AuditLink) -> Option<String> {
        let fields = ChainedFields {
            number: link.number,
            previous: hex::decode(&link.previous).ok()?.try_into().ok()?,
            details: hex::decode(&link.details).ok()?.try_into().ok()?,
            at: self.at.0.0,
            actor: &self.actor,
            address: self.address.as_deref().unwrap_or_default(),
            token: self.token.as_ref().map_or("", Name::as_str),
            message: &self.message,
        };
        Some(hex::encode(fields.hash()))
    }
}

/// A sample that made a trigger fire, or a value that was computed over the cluster.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Evidence {
    /// The name of the counter whose value was compared.
    pub counter: String,
    /// The host. Empty for a value over the cluster; `counter` is then the counter of the `avg`, `min`, `max`, `sum` or
    /// `count` that was compared, or a query with a value for the whole cluster.
    pub node: String,
    /// The JVM, if the value is of one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jvm: Option<String>,
    /// Which of the counter's values on this host, if it has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// When it was measured.
    pub at: Time,
    /// The value; absent if the trigger fired because data was missing.
    pub value: Option<f64>,
}

impl From<&rscaler_model::Evidence> for Evidence {
    fn from(evidence: &rscaler_model::Evidence) -> Self {
        Evidence {
            counter: evidence.series.counter.to_string(),
            node: Some(&*evidence.series.node)
                .filter(|place| rscaler_model::cluster_of_place(place).is_none())
                .unwrap_or_default()
                .to_string(),
            jvm: evidence.series.target_labels.as_deref().map(str::to_string),
            instance: evidence.series.own_labels.as_deref().map(str::to_string),
            at: evidence.at.into(),
            value: evidence.value,
        }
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
    /// The SSH host keys of a host were recorded or forgotten.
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
    /// The machine of a host came into service, is replaced or was deleted.
    Machine,
    /// A cluster grows or shrinks.
    Scaled,
    /// A run was paused, resumed or cancelled, or one of its steps needs approval, was approved or was rejected.
    RunChanged,
    /// A time of a schedule got no run.
    ScheduleSkipped,
    /// Somebody is handling a trigger's incident.
    TriggerAcknowledged,
    /// A message was not sent, because no run could be started for it.
    NotificationDropped,
    /// A person has cancelled a task, or sent an answer to its question.
    TaskChanged,
    /// A request was refused, because its sender lacks a right.
    Refused,
    /// A person has opened a terminal, or copies files. `run` has the number of the session.
    TerminalOpened,
    /// A token was created with which a new peer can join.
    JoinTokenCreated,
    /// A person has downloaded a backup.
    BackupTaken,
    /// Samples were deleted before their retention ended: by a person, or for lack of room.
    SamplesDeleted,
    /// A person has had a counter read once, which need not be saved.
    CounterTried,
    /// A counter that is read once for a cluster has begun to fail, or works again.
    ClusterReading,
}

impl From<&EventKind> for EventType {
    fn from(kind: &EventKind) -> EventType {
        match kind {
            EventKind::Created { .. } => EventType::Created,
            EventKind::Updated { .. } => EventType::Updated,
            EventKind::Deleted { .. } => EventType::Deleted,
            EventKind::TriggerFired { .. } => EventType::TriggerFired,
            EventKind::TriggerSilenced { .. } => EventType::TriggerSilenced,
            EventKind::TriggerRecovered { .. } => EventType::TriggerRecovered,
            EventKind::RunStarted { .. } => EventType::RunStarted,
            EventKind::RunFinished { .. } => EventType::RunFinished,
            EventKind::TaskLost { .. } => EventType::TaskLost,
            EventKind::PeerJoined { .. } => EventType::PeerJoined,
            EventKind::PeerChanged { .. } => EventType::PeerChanged,
            EventKind::PeerRemoved { .. } => EventType::PeerRemoved,
            EventKind::PeerLost { .. } => EventType::PeerLost,
            EventKind::PeerStarted { .. } => EventType::PeerStarted,
            EventKind::HostKey { .. } => EventType::HostKey,
            EventKind::NodeReachability { .. } => EventType::NodeReachability,
            EventKind::SettingsChanged => EventType::SettingsChanged,
            EventKind::PeerClock { .. } => EventType::PeerClock,
            EventKind::ClockSetBack => EventType::ClockSetBack,
            EventKind::KeysChanged => EventType::KeysChanged,
            EventKind::LoggedIn => EventType::LoggedIn,
            EventKind::LoggedOut => EventType::LoggedOut,
            EventKind::LoginFailed { .. } => EventType::LoginFailed,
            EventKind::Machine { .. } => EventType::Machine,
            EventKind::Scaled { .. } => EventType::Scaled,
            EventKind::RunChanged { .. } => EventType::RunChanged,
            EventKind::ScheduleSkipped { .. } => EventType::ScheduleSkipped,
            EventKind::TriggerAcknowledged { .. } => EventType::TriggerAcknowledged,
            EventKind::NotificationDropped { .. } => EventType::NotificationDropped,
            EventKind::TaskChanged { .. } => EventType::TaskChanged,
            EventKind::Refused => EventType::Refused,
            EventKind::TerminalOpened { .. } => EventType::TerminalOpened,
            EventKind::JoinTokenCreated => EventType::JoinTokenCreated,
            EventKind::BackupTaken => EventType::BackupTaken,
            EventKind::SamplesDeleted => EventType::SamplesDeleted,
            EventKind::CounterTried(_) => EventType::CounterTried,
            EventKind::ClusterReading(_) => EventType::ClusterReading,
        }
    }
}

/// Leaves `changes` empty, because computing them needs the documents of all kinds.
impl From<&rscaler_model::Event> for Event {
    fn from(event: &rscaler_model::Event) -> Self {
        let fact = facts::of(event);
        let (severity, text) = describe(event, &fact);
        let mut shown = Event {
            id: event.id.0,
            at: event.at.into(),
            actor: event.origin.actor.to_string(),
            address: event.origin.address.map(|address| address.to_string()),
            token: event.origin.token_name().cloned(),
            fact: Fact::from(&*fact),
            text,
            severity,
            kind: (&event.kind).into(),
            message: event.message.clone(),
            object: None,
            name: None,
            run: None,
            task: None,
            peer: None,
            evidence: Vec::new(),
            changes: Vec::new(),
            audit: event.link.as_ref().map(|link| AuditLink {
                number: link.number,
                previous: hex::encode(link.previous),
                details: hex::encode(link.details),
                hash: hex::encode(link.hash),
            }),
        };
        match ResourceRef::of_event(&event.kind) {
            Some(ResourceRef::Object(kind, name)) => {
                (shown.object, shown.name) = (Some(kind.to_string()), Some(name))
            }
            Some(ResourceRef::Run(run)) => shown.run = Some(run.0),
            Some(ResourceRef::Task(task)) => shown.task = Some(task.0),
            None => {}
        }
        match &event.kind {
            EventKind::TriggerFired { run, evidence, .. } => {
                shown.run = run.map(|run| run.0);
                shown.evidence = evidence.iter().map(Into::into).collect();
            }
            EventKind::TerminalOpened(_, run) => shown.run = Some(run.0),
            EventKind::PeerJoined(peer)
            | EventKind::PeerChanged(peer)
            | EventKind::PeerRemoved(peer)
            | EventKind::PeerLost(peer)
            | EventKind::PeerStarted(peer)
            | EventKind::PeerClock(peer) => shown.peer = Some(peer.0),
            EventKind::LoginFailed(user) => shown.name = user.clone(),
            _ => {}
        }
        shown
    }
}
