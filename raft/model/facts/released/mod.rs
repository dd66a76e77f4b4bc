//! The `kind` and `message` of an event, as release 0.3.0 wrote them. This module is frozen: the hashes of the state and of
//! the audit trail cover every byte that it writes. To improve a sentence, change the API's `text` instead.

mod forms;
mod old_rows;

use std::time::Duration;

pub use self::forms::FORMS;
pub use self::old_rows::derive;
use super::{Fact, FactDetail, FactType, template};
use crate::{Actor, EventKind, Evidence, Origin};

const CHANGES_OMITTED: &str = "; it is too large to keep its fields here";

/// The kind of a fact's event. `None` if the fact lacks a field that its type needs.
pub fn kind_of(fact: &Fact, evidence: Vec<Evidence>) -> Option<EventKind> {
    use FactType::*;

    let mut object = None;
    let mut name = None;
    let mut counter = None;
    let mut first_user = None;
    for detail in &fact.details {
        match detail {
            FactDetail::Object(value) => object = Some(*value),
            FactDetail::Name(value) => name = Some(value.clone()),
            FactDetail::Counter(value) => counter = Some(value.clone()),
            FactDetail::Users(users) => first_user = users.first().cloned(),
            _ => {}
        }
    }
    Some(match fact.kind {
        Other => return None,
        ObjectCreated => EventKind::Created(object?, name?),
        ObjectUpdated | ProjectVersionAdded => EventKind::Updated(object?, name?),
        ObjectDeleted => EventKind::Deleted(object?, name?),
        SettingsChanged | DeletionDelayEnded => EventKind::SettingsChanged,
        LoggedIn | LoginContinued => EventKind::LoggedIn,
        LoggedOut => EventKind::LoggedOut,
        LoginFailed => EventKind::LoginFailed(first_user),
        RequestRefused => EventKind::Refused,
        TriggerFired => EventKind::TriggerFired { trigger: fact.trigger.clone()?, run: fact.run, evidence },
        TriggerSilenced => EventKind::TriggerSilenced(fact.trigger.clone()?),
        TriggerRecovered => EventKind::TriggerRecovered(fact.trigger.clone()?),
        TriggerAcknowledged | IncidentAcknowledged | IncidentsAcknowledged | IncidentClosed => {
            EventKind::TriggerAcknowledged(fact.trigger.clone()?)
        }
        // Released clients refuse a new kind, and count firings by `TriggerFired`. So these take a kind of their place.
        IncidentOpened | IncidentEnded => match (&fact.host, &fact.cluster) {
            (Some(host), _) => EventKind::Machine(host.clone()),
            (None, Some(cluster)) => EventKind::ClusterReading(cluster.clone()),
            (None, None) if fact.kind == IncidentEnded => EventKind::TriggerRecovered(fact.trigger.clone()?),
            (None, None) => EventKind::TriggerFired { trigger: fact.trigger.clone()?, run: None, evidence },
        },
        NotificationDropped => EventKind::NotificationDropped(object?, name?),
        RunStarted => EventKind::RunStarted(fact.run?),
        TerminalOpened => EventKind::TerminalOpened(fact.host.clone()?, fact.run?),
        RunSucceeded | RunFailed | RunCancelled => EventKind::RunFinished(fact.run?),
        RunCancelRequested | RunPaused | RunResumed | StepNeedsApproval | StepApproved | StepRejected
        | StepSkipped | StepHeld => EventKind::RunChanged(fact.run?),
        TaskLost => EventKind::TaskLost(fact.task?),
        TaskCancelRequested | TaskAnswered => EventKind::TaskChanged(fact.task?),
        ScheduleSkipped => EventKind::ScheduleSkipped(name?),
        HostKeyRecorded | HostKeySet | HostKeyForgotten | HostReplaced => {
            EventKind::HostKey(fact.host.clone()?)
        }
        HostUnreachable | HostReachable => EventKind::NodeReachability(fact.host.clone()?),
        HostInService
        | HostCordoned
        | HostUncordoned
        | HostDrained
        | HostUndrained
        | HostStranded
        | HostUnstranded
        | HostUnhealthy
        | HostHealthy
        | HostOutdated
        | HostProtected
        | ReplacementRequested
        | ReplacementStarted
        | ReplacementCancelled
        | MachineRenewing
        | MachineOrderWithdrawn
        | MachineImpaired
        | MachineRecovered
        | MachineUnhealthy
        | MachineHealthy
        | MachineInterrupted
        | MachineMoved
        | MachineOrphaned
        | MachineGone
        | MachineDeleted
        | RemovalForced
        | RemovalStepsSkipped => EventKind::Machine(fact.host.clone()?),
        ClusterScaled | ClusterWouldScale | ClusterGrowthFailed | ClusterSizeRequested
        | ClusterSizeExpired | ExpressionFailed | SubnetAvoided | ReleaseAdded | ReleaseRestored
        | ReleaseRemoved | RenewalStarted | RenewalPaused | RenewalResumed | RenewalCancelled
        | RenewalFinished | RenewalUndoStarted | RenewalUndone => EventKind::Scaled(fact.cluster.clone()?),
        CounterTried => EventKind::CounterTried(counter?),
        ClusterReadingFailed | ClusterReadingRecovered => EventKind::ClusterReading(fact.cluster.clone()?),
        // This is no change of the object, so it takes the kind of other events about keys.
        SecretErased => EventKind::KeysChanged,
        SamplesDeleted | SamplesTrimmed | SeriesEvicted => EventKind::SamplesDeleted,
        JoinTokenCreated => EventKind::JoinTokenCreated,
        PeerJoined | BackupRestored => EventKind::PeerJoined(fact.peer?),
        PeerRenamed
        | PeerPromoted
        | PeerDemoted
        | PeerDrained
        | PeerUndrained
        | PeerStalled
        | PeerRecovered
        | LeaderTransferRequested
        | PeerDiskFilling
        | PeerDiskRecovered
        | PlaneResumed
        | MachinesReclaimed
        | MachinesAbandoned => EventKind::PeerChanged(fact.peer?),
        PeerRemoved => EventKind::PeerRemoved(fact.peer?),
        PeerStarted => EventKind::PeerStarted(fact.peer?),
        PeerLost => EventKind::PeerLost(fact.peer?),
        PeerClockAhead | PeerClockBehind | PeerClockRecovered => EventKind::PeerClock(fact.peer?),
        ClockSetBack => EventKind::ClockSetBack,
        KeyRotationStarted | KeyRotated | KeyringConfirmed | RecoveryKeyCreated | RecoveryKeyReplaced
        | RecoveryKeyFetched | RecoveryKeyConfirmed => EventKind::KeysChanged,
        BackupRequested => EventKind::BackupTaken,
    })
}

/// The message of a fact's event. `None` if the fact lacks a field that its type needs.
pub fn message_of(fact: &Fact, origin: &Origin) -> Option<String> {
    let mut forms = FORMS.iter().filter(|(kind, cause, _)| *kind == fact.kind && *cause == fact.cause);
    let mut message =
        forms.find_map(|(.., form)| template::fill(form, &|field| value_of(fact, origin, field)))?;
    if fact.details.contains(&FactDetail::ChangesOmitted) {
        message += CHANGES_OMITTED;
    }
    Some(message)
}

/// The text for a placeholder in a message's template. A condition such as `if_one` gives "" if true, and `None` if false.
pub fn value_of(fact: &Fact, origin: &Origin, field: &str) -> Option<String> {
    match field {
        "host" => fact.host.as_ref().map(ToString::to_string),
        "cluster" => fact.cluster.as_ref().map(ToString::to_string),
        "run" => fact.run.as_ref().map(ToString::to_string),
        "incident" => fact.incident.as_ref().map(ToString::to_string),
        "job" => fact.job.as_ref().map(ToString::to_string),
        "trigger" => fact.trigger.as_ref().map(ToString::to_string),
        "task" => fact.task.as_ref().map(ToString::to_string),
        "peer_name" => detail_of(fact, field).or_else(|| Some(fact.peer?.to_string())),
        "actor" => Some(match &origin.actor {
            Actor::Token(name) => format!("the bearer of token `{name}`"),
            other => other.in_words(),
        }),
        "client" => Some(origin.address.map_or("other places".to_string(), |address| address.to_string())),
        "if_one" => fact.details.contains(&FactDetail::Count(1)).then(String::new),
        "if_no_reason" => detail_of(fact, "reason").is_none().then(String::new),
        _ => detail_of(fact, field),
    }
}

fn detail_of(fact: &Fact, field: &str) -> Option<String> {
    fact.details.iter().find_map(|detail| match (field, detail) {
        ("name", FactDetail::Name(value))
        | ("counter", FactDetail::Counter(value))
        | ("action", FactDetail::Action(value))
        | ("window", FactDetail::Window(value)) => Some(value.to_string()),
        ("step", FactDetail::Step(value))
        | ("count", FactDetail::Count(value))
        | ("from", FactDetail::From(value))
        | ("to", FactDetail::To(value))
        | ("version", FactDetail::Version(value)) => Some(value.to_string()),
        ("peer_name", FactDetail::PeerName(value))
        | ("former_name", FactDetail::FormerName(value))
        | ("reason", FactDetail::Reason(value))
        | ("note", FactDetail::Note(value))
        | ("summary", FactDetail::Summary(value))
        | ("target", FactDetail::Target(value))
        | ("refusal", FactDetail::Refusal(value))
        | ("commit", FactDetail::Commit(value))
        | ("instance", FactDetail::Instance(value))
        | ("address", FactDetail::Address(value))
        | ("subnet", FactDetail::Subnet(value))
        | ("field", FactDetail::Field(value)) => Some(value.clone()),
        ("object", FactDetail::Object(kind)) => Some(kind.to_string()),
        ("duration", FactDetail::Duration(duration)) => Some(duration_in_words(*duration)),
        ("users", FactDetail::Users(users)) => {
            Some(Vec::from_iter(users.iter().map(|user| format!("`{user}`"))).join(", "))
        }
        ("more_users", FactDetail::MoreUsers) => Some(String::new()),
        _ => None,
    })
}

/// A rounded duration, such as `3 hours`.
pub fn duration_in_words(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let (count, unit) = match seconds {
        0..120 => (seconds, "s"),
        120..7_200 => ((seconds + 30) / 60, "minutes"),
        7_200..172_800 => ((seconds + 1_800) / 3_600, "hours"),
        _ => ((seconds + 43_200) / 86_400, "days"),
    };
    format!("{count} {unit}")
}
