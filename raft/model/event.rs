//! Events: what users did, which triggers fired, what failed.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::level::FACTS;
use super::{
    EventId, Fact, FactType, Kind, Link, Name, PeerId, Revision, RunId, SeriesKey, TaskId, Timestamp, facts,
    stored,
};

/// A record of something that users may want to look up later. The audit trail and the other events each have a budget. If
/// it is used up, the oldest event of the [source](EventSource) with the most events is deleted.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Event {
    /// Later events have greater ids.
    pub id: EventId,
    /// When it happened, by the replicated wall clock.
    pub at: Timestamp,
    /// Who caused it, and from which address.
    pub origin: Origin,
    /// The type of the event and the object that it is about.
    pub kind: EventKind,
    /// The event as a sentence, in the wording of release 0.3.0. The wording must never change, because the hashes of the audit trail
    /// include it.
    pub message: String,
    /// What a person has changed, before and after.
    pub revision: Option<Revision>,
    /// The event's position in the audit trail. It is `None` if the event is not part of the trail.
    pub link: Option<Box<Link>>,
    /// What happened. Older events have none, so read it with [`facts::of`].
    #[since(FACTS)]
    pub fact: Option<Box<Fact>>,
}

impl Event {
    /// Limit (History and configuration): The number of events that are kept outside the audit trail.
    pub const KEPT_MAX: usize = 20_000;

    /// Whether it records what a person or a program did, or tried to do, or how an object was updated from its pack.
    pub fn is_audited(&self) -> bool {
        self.origin.actor.is_client()
            || matches!(self.kind, EventKind::LoginFailed(_))
            || self.is_update_from_pack()
    }

    /// Whether the event is an update of an object from its pack. A peer updates objects of these kinds for no other reason, and
    /// never did so before 0.4.0.
    fn is_update_from_pack(&self) -> bool {
        matches!(self.origin.actor, Actor::Peer(_))
            && matches!(
                self.kind,
                EventKind::Updated(Kind::Counter | Kind::Trigger | Kind::Action | Kind::Dashboard, _)
            )
    }

    /// The host on which a trigger fired, was silenced, recovered, or had its incident acknowledged or closed.
    pub fn node_of_trigger(&self) -> Option<Name> {
        match self.kind {
            EventKind::TriggerFired { .. }
            | EventKind::TriggerSilenced(_)
            | EventKind::TriggerRecovered(_)
            | EventKind::TriggerAcknowledged(_) => facts::of(self).host.clone(),
            _ => None,
        }
    }

    /// Returns the source whose share of the space for events this event uses.
    pub fn source(&self) -> EventSource {
        if let Some(fact) = &self.fact
            && matches!(fact.kind, FactType::IncidentOpened | FactType::IncidentEnded)
            && let Some(trigger) = &fact.trigger
        {
            return EventSource::Trigger(trigger.clone());
        }
        match &self.kind {
            _ if self.origin.actor.is_client() => EventSource::Actor(self.origin.actor.clone()),
            EventKind::TriggerFired { trigger, .. }
            | EventKind::TriggerSilenced(trigger)
            | EventKind::TriggerRecovered(trigger) => EventSource::Trigger(trigger.clone()),
            EventKind::RunFinished(_)
            | EventKind::TaskLost(_)
            | EventKind::ScheduleSkipped(_)
            | EventKind::NotificationDropped(..) => EventSource::Runs,
            EventKind::RunStarted(_) | EventKind::RunChanged(_) if self.origin.actor == Actor::System => {
                EventSource::Runs
            }
            EventKind::Machine(_) | EventKind::Scaled(_) => EventSource::Scaling,
            EventKind::LoginFailed(_) => EventSource::Strangers,
            _ => EventSource::Actor(self.origin.actor.clone()),
        }
    }
}

/// The source of an event. Sources share the space for events, so that one with many events does not push out those of
/// others.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum EventSource {
    /// The events of what a user, token or peer did.
    Actor(Actor),
    /// The events of a trigger.
    Trigger(Name),
    /// The events of runs and tasks that no person has caused.
    Runs,
    /// The events of failed logins.
    Strangers,
    /// The events of clusters that are scaled, and of their machines.
    Scaling,
}

/// The author of a command or an event.
#[stored(variants = 5)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Actor {
    /// The control plane itself.
    System,
    /// A person who logged in.
    User(Name),
    /// A client with a token.
    Token(Name),
    /// A peer, acting by itself and not for a client.
    Peer(PeerId),
    /// A person who logged in at the identity provider of this name, with the name that the person has there.
    Federated(Name, Arc<str>),
}

impl Actor {
    /// Whether it is a person or a program, and not a part of the control plane.
    pub fn is_client(&self) -> bool {
        !matches!(self, Actor::System | Actor::Peer(_))
    }

    /// Returns how a sentence names this client, such as ``user `ada` ``.
    pub fn in_words(&self) -> String {
        match self {
            Actor::User(name) => format!("user `{name}`"),
            Actor::Token(name) => format!("token `{name}`"),
            Actor::Federated(provider, user) => format!("user `{user}` of `{provider}`"),
            Actor::System | Actor::Peer(_) => "the control plane".to_string(),
        }
    }
}

/// Formats the actor as the API shows it, such as `user/ada`. The hashes of the audit trail depend on this form.
impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Actor::System => f.write_str("system"),
            Actor::User(name) => write!(f, "user/{name}"),
            Actor::Token(name) => write!(f, "token/{name}"),
            Actor::Peer(peer) => write!(f, "peer/{peer}"),
            Actor::Federated(provider, user) => write!(f, "oidc/{provider}/{user}"),
        }
    }
}

/// Who sent a request, and from which address.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Origin {
    /// The authenticated sender, or the control plane itself.
    pub actor: Actor,
    /// The client's address, as the peer that received the API request saw it. It may be that of a proxy. `None` if the
    /// request did not come through the API.
    pub address: Option<IpAddr>,
    /// If the request came with the token of a login or a browser session, this is the name of that token.
    pub login: Option<Name>,
}

impl Origin {
    /// The name of the token that the request came with.
    pub fn token_name(&self) -> Option<&Name> {
        match &self.actor {
            Actor::Token(name) if self.login.is_none() => Some(name),
            _ => self.login.as_ref(),
        }
    }
}

impl From<Actor> for Origin {
    fn from(actor: Actor) -> Origin {
        Origin { actor, address: None, login: None }
    }
}

/// What happened, and to which object.
#[stored(variants = 37, fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum EventKind {
    /// An object was created.
    Created(Kind, Name),
    /// An object was changed.
    Updated(Kind, Name),
    /// An object was deleted.
    Deleted(Kind, Name),
    /// A trigger fired.
    TriggerFired {
        /// The name of the trigger that fired.
        trigger: Name,
        /// The run that it started, if one was started at once.
        run: Option<RunId>,
        /// The samples that made it fire.
        evidence: Vec<Evidence>,
    },
    /// A trigger did not fire because of a maintenance window.
    TriggerSilenced(Name),
    /// A trigger that had fired has recovered.
    TriggerRecovered(Name),
    /// A run was started.
    RunStarted(RunId),
    /// A run succeeded, failed or was cancelled.
    RunFinished(RunId),
    /// A task was lost: it is not known what it did.
    TaskLost(TaskId),
    /// A peer was admitted.
    PeerJoined(PeerId),
    /// A peer was promoted, demoted, drained or resumed.
    PeerChanged(PeerId),
    /// A peer was removed.
    PeerRemoved(PeerId),
    /// A peer's session expired.
    PeerLost(PeerId),
    /// A peer's session began.
    PeerStarted(PeerId),
    /// A node's host key was recorded or forgotten.
    HostKey(Name),
    /// A node can't be collected, or can be collected again.
    NodeReachability(Name),
    /// Settings of the control plane were changed.
    SettingsChanged,
    /// A peer's wall clock differs from the control plane's, or agrees with it again.
    PeerClock(PeerId),
    /// The control plane's wall clock was set back, because it had been ahead.
    ClockSetBack,
    /// Replacing the control plane's keys has begun or is finished.
    KeysChanged,
    /// A user logged in.
    LoggedIn,
    /// A user logged out.
    LoggedOut,
    /// Logins failed. Has the first user name that was tried.
    LoginFailed(Option<Name>),
    /// The machine of a node came into service, is replaced or was deleted.
    Machine(Name),
    /// The desired number of nodes of a cluster has changed.
    Scaled(Name),
    /// A run was paused, resumed or cancelled, or one of its steps needs approval or was decided on.
    RunChanged(RunId),
    /// A schedule was due, but no run was started.
    ScheduleSkipped(Name),
    /// A person has acknowledged what a trigger has reported.
    TriggerAcknowledged(Name),
    /// A notification about this object was dropped, because no run could be started to send it.
    NotificationDropped(Kind, Name),
    /// A person has cancelled a task, or sent an answer to its question.
    TaskChanged(TaskId),
    /// A request was refused, because its sender lacks a right.
    Refused,
    /// A person has opened a terminal, or copies files. The run records it.
    TerminalOpened(Name, RunId),
    /// A join token was created.
    JoinTokenCreated,
    /// A person has downloaded a backup.
    BackupTaken,
    /// Samples were deleted before their retention ended: by a person, or for lack of room.
    SamplesDeleted,
    /// A person has tried a counter of this name, which need not exist.
    CounterTried(Name),
    /// A counter that is read once for this cluster has begun to fail, or works again.
    ClusterReading(Name),
}

impl EventKind {
    /// The object that was created, changed or deleted.
    pub fn changed_object(&self) -> Option<(Kind, &Name)> {
        match self {
            EventKind::Created(kind, name)
            | EventKind::Updated(kind, name)
            | EventKind::Deleted(kind, name) => Some((*kind, name)),
            _ => None,
        }
    }
}

/// A sample that made a trigger fire.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Evidence {
    /// The counter, node, JVM and instance that the sample belongs to.
    pub series: SeriesKey,
    /// The time of the sample.
    pub at: Timestamp,
    /// The value. `None` if the trigger fired because of missing data.
    pub value: Option<f64>,
}
