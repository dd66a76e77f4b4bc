//! The fact of an event as the API shows it, with its sentence and its severity.

#[cfg(test)]
mod tests;
mod text;
mod wording;

use rscaler_model::{FactDetail, FactType, Name};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(super) use self::text::describe;
use crate::{Span, Time};

/// What an event says, for programs. A field is absent if it does not apply or is not known.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Fact {
    /// What happened, such as `incident-closed` or `host-cordoned`. The manual's page on events lists the types. Later
    /// versions add types.
    #[serde(rename = "type")]
    pub kind: String,
    /// Why it happened, such as `expired`, if the type has several causes. For a firing: why no run was started.
    pub cause: Option<String>,
    /// The host that the event is about.
    #[schema(value_type = Option<String>)]
    pub host: Option<Name>,
    /// The cluster that the event is about, or the host's cluster at that time.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The run that the event is about, or that a firing has started.
    pub run: Option<u64>,
    /// The incident that the event belongs to.
    pub incident: Option<u64>,
    /// The job that the event is about, or the job of its run.
    #[schema(value_type = Option<String>)]
    pub job: Option<Name>,
    /// The trigger that the event is about, or that started its run.
    #[schema(value_type = Option<String>)]
    pub trigger: Option<Name>,
    /// The task that the event is about.
    pub task: Option<u64>,
    /// The peer that the event is about.
    pub peer: Option<u64>,
    /// The kind of the object that `name` names.
    pub object: Option<String>,
    /// The name of the object.
    #[schema(value_type = Option<String>)]
    pub name: Option<Name>,
    /// The counter that was read.
    #[schema(value_type = Option<String>)]
    pub counter: Option<Name>,
    /// The action that was not carried out.
    #[schema(value_type = Option<String>)]
    pub action: Option<Name>,
    /// The maintenance window.
    #[schema(value_type = Option<String>)]
    pub window: Option<Name>,
    /// The peer's name at that time.
    pub peer_name: Option<String>,
    /// The name of a peer before it was renamed, or of the host that a new machine has replaced.
    pub former_name: Option<String>,
    /// The step of the run, counted from 1.
    pub step: Option<u64>,
    /// The number of requests, logins, runs, incidents or series.
    pub count: Option<u64>,
    /// The number of hosts, or the value of `keep_bytes`, before the change.
    pub from: Option<u64>,
    /// The number of hosts, or the value of `keep_bytes`, after the change.
    pub to: Option<u64>,
    /// The number of a project's version, of a key, or of the last log entry in a backup.
    pub version: Option<u64>,
    /// A length of time, such as that of a cordon, or the offset of a clock.
    pub duration: Option<Span>,
    /// When a cordon, a requested size or the time for an approval ends.
    pub until: Option<Time>,
    /// Why it happened, for people: an error message, or the reason that a person gave for a cordon.
    pub reason: Option<String>,
    /// The note of the person who acknowledged or closed an incident.
    pub note: Option<String>,
    /// For people: the values of a firing, the steps of a run, a script's question, or the title of a notification.
    pub summary: Option<String>,
    /// For people: the hosts of a run, or which samples were deleted.
    pub target: Option<String>,
    /// Why a host could not be deleted together with its machine.
    pub refusal: Option<String>,
    /// The hash of a Git commit.
    pub commit: Option<String>,
    /// The provider's id of a machine.
    pub instance: Option<String>,
    /// The new address of a machine.
    pub address: Option<String>,
    /// The subnet that new machines avoid.
    pub subnet: Option<String>,
    /// The field that has the failing expression.
    pub field: Option<String>,
    /// The incidents that were acknowledged together; at most 200.
    pub incidents: Option<Vec<u64>>,
    /// The user names of failed logins.
    #[schema(value_type = Option<Vec<String>>)]
    pub users: Option<Vec<Name>>,
    /// More user names were tried than `users` lists.
    pub more_users: Option<bool>,
    /// The changed fields were too large to keep.
    pub changes_omitted: Option<bool>,
}

/// The severity of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum EventSeverity {
    /// Neither good nor bad.
    #[default]
    Info,
    /// Something has succeeded, or works again.
    Ok,
    /// Something may need a person.
    Warning,
    /// Something has failed, or a trigger has fired.
    Error,
}

/// The type of a fact, for a `match`. A type that this version does not know is [`FactType::Other`].
impl From<&Fact> for FactType {
    fn from(fact: &Fact) -> FactType {
        serde_json::from_value(fact.kind.as_str().into()).unwrap_or_default()
    }
}

impl From<&rscaler_model::Fact> for Fact {
    fn from(fact: &rscaler_model::Fact) -> Fact {
        let mut shown = Fact {
            kind: variant_name(fact.kind),
            cause: fact.cause.map(variant_name),
            host: fact.host.clone(),
            cluster: fact.cluster.clone(),
            run: fact.run.map(|run| run.0),
            incident: fact.incident,
            job: fact.job.clone(),
            trigger: fact.trigger.clone(),
            task: fact.task.map(|task| task.0),
            peer: fact.peer.map(|peer| peer.0),
            ..Fact::default()
        };
        for detail in &fact.details {
            match detail {
                FactDetail::Object(value) => shown.object = Some(value.to_string()),
                FactDetail::Name(value) => shown.name = Some(value.clone()),
                FactDetail::Counter(value) => shown.counter = Some(value.clone()),
                FactDetail::Action(value) => shown.action = Some(value.clone()),
                FactDetail::Window(value) => shown.window = Some(value.clone()),
                FactDetail::PeerName(value) => shown.peer_name = Some(value.clone()),
                FactDetail::FormerName(value) => shown.former_name = Some(value.clone()),
                FactDetail::Step(value) => shown.step = Some(*value),
                FactDetail::Count(value) => shown.count = Some(*value),
                FactDetail::From(value) => shown.from = Some(*value),
                FactDetail::To(value) => shown.to = Some(*value),
                FactDetail::Version(value) => shown.version = Some(*value),
                FactDetail::Duration(value) => shown.duration = Some(Span(*value)),
                FactDetail::Until(value) => shown.until = Some(Time(*value)),
                FactDetail::Reason(value) => shown.reason = Some(value.clone()),
                FactDetail::Note(value) => shown.note = Some(value.clone()),
                FactDetail::Summary(value) => shown.summary = Some(value.clone()),
                FactDetail::Target(value) => shown.target = Some(value.clone()),
                FactDetail::Refusal(value) => shown.refusal = Some(value.clone()),
                FactDetail::Commit(value) => shown.commit = Some(value.clone()),
                FactDetail::Instance(value) => shown.instance = Some(value.clone()),
                FactDetail::Address(value) => shown.address = Some(value.clone()),
                FactDetail::Subnet(value) => shown.subnet = Some(value.clone()),
                FactDetail::Field(value) => shown.field = Some(value.clone()),
                FactDetail::Incidents(value) => shown.incidents = Some(value.clone()),
                FactDetail::Users(value) => shown.users = Some(value.clone()),
                FactDetail::MoreUsers => shown.more_users = Some(true),
                FactDetail::ChangesOmitted => shown.changes_omitted = Some(true),
            }
        }
        shown
    }
}

fn variant_name(variant: impl Serialize) -> String {
    serde_json::json!(variant).as_str().unwrap_or_default().to_string()
}
