//! Facts: what an event says, as data. Code decides by an event's fact, and never by its message.
//!
//! ```text
//!                        +--> released::{kind_of, message_of} --> Event.kind, Event.message   (hashed, so frozen)
//!  apply records a Fact -+                                                  | rows without a fact
//!                        +--> Event.fact (from level FACTS on) --> of(event) --> the API's `fact`, `text`, `severity`
//! ```

pub mod released;
pub mod template;
mod types;

use std::borrow::Cow;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use self::types::{FactCause, FactType};
use crate::{Event, Kind, Name, PeerId, RunId, TaskId, Timestamp, stored};

/// What happened, and to what.
#[stored(fields = 11)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Fact {
    /// What happened.
    pub kind: FactType,
    /// Why it happened. It is set only for types of facts that have several possible causes.
    pub cause: Option<FactCause>,
    /// The host that the event is about.
    pub host: Option<Name>,
    /// The cluster that the event is about, or the host's cluster at that time.
    pub cluster: Option<Name>,
    /// The run that the event is about, or that a firing has started.
    pub run: Option<RunId>,
    /// The incident that the event belongs to.
    pub incident: Option<u64>,
    /// The job that the event is about, or the job of its run.
    pub job: Option<Name>,
    /// The trigger that the event is about, or that started its run.
    pub trigger: Option<Name>,
    /// The task that the event is about.
    pub task: Option<TaskId>,
    /// The peer that the event is about.
    pub peer: Option<PeerId>,
    /// The fields that only some types have, each at most once. A list takes less memory than a field for each.
    pub details: Vec<FactDetail>,
}

/// A field that only some types of facts have.
#[stored(variants = 28)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum FactDetail {
    /// The kind of the object that `name` names.
    Object(Kind),
    /// The name of the object.
    Name(Name),
    /// The counter that was read.
    Counter(Name),
    /// The action that was not carried out.
    Action(Name),
    /// The maintenance window.
    Window(Name),
    /// The peer's name at that time.
    PeerName(String),
    /// The name of a peer before it was renamed, or of the host that a new machine has replaced.
    FormerName(String),
    /// The step of the run, counted from 1.
    Step(u64),
    /// The number of requests, logins, runs, incidents or series.
    Count(u64),
    /// The number of hosts, or the value of `keep_bytes`, before the change.
    From(u64),
    /// The number of hosts, or the value of `keep_bytes`, after the change.
    To(u64),
    /// The number of a project's version, of a key, or of the last log entry in a backup.
    Version(u64),
    /// A length of time, such as that of a cordon, or the offset of a clock.
    Duration(Duration),
    /// When a cordon, a requested size or the time for an approval ends.
    Until(Timestamp),
    /// Why it happened, for people: an error message, or the reason that a person gave for a cordon.
    Reason(String),
    /// The note of the person who acknowledged or closed an incident.
    Note(String),
    /// For people: the values of a firing, the steps of a run, a script's question, or the title of a notification.
    Summary(String),
    /// For people: the hosts of a run, or which samples were deleted.
    Target(String),
    /// Why a host could not be deleted together with its machine.
    Refusal(String),
    /// The hash of a Git commit.
    Commit(String),
    /// The provider's id of a machine.
    Instance(String),
    /// The new address of a machine.
    Address(String),
    /// The subnet that new machines avoid.
    Subnet(String),
    /// The field that has the failing expression.
    Field(String),
    /// The incidents that were acknowledged together; at most 200.
    Incidents(Vec<u64>),
    /// The user names of failed logins.
    Users(Vec<Name>),
    /// More user names were tried than `users` lists.
    MoreUsers,
    /// The changed fields were too large to keep.
    ChangesOmitted,
}

/// A text in a stored fact has at most this many bytes.
pub const TEXT_BYTES_MAX: usize = 2048;
/// A list in a stored fact has at most this many items.
const ITEMS_MAX: usize = 200;

/// The fact of an event. If the event was stored without one, it is derived from the event's kind and message.
pub fn of(event: &Event) -> Cow<'_, Fact> {
    match &event.fact {
        Some(fact) => Cow::Borrowed(fact),
        None => Cow::Owned(released::derive(event)),
    }
}

/// Makes a fact name a configuration object. Hosts, clusters, jobs and triggers also go into their own fields.
pub fn set_object(fact: &mut Fact, kind: Kind, name: &Name) {
    fact.details.retain(|detail| !matches!(detail, FactDetail::Object(_) | FactDetail::Name(_)));
    fact.details.extend([FactDetail::Object(kind), FactDetail::Name(name.clone())]);
    match kind {
        Kind::Node => fact.host = Some(name.clone()),
        Kind::Cluster => fact.cluster = Some(name.clone()),
        Kind::Job => fact.job = Some(name.clone()),
        Kind::Trigger => fact.trigger = Some(name.clone()),
        _ => {}
    }
}

/// Whether a fact belongs to an incident, alone or together with other incidents.
pub fn has_incident(fact: &Fact, incident: u64) -> bool {
    fact.incident == Some(incident)
        || fact
            .details
            .iter()
            .any(|detail| matches!(detail, FactDetail::Incidents(all) if all.contains(&incident)))
}

/// Cuts the texts and lists of a fact to the size that may be stored.
pub fn truncate(fact: &mut Fact) {
    fact.details.shrink_to_fit();
    for detail in &mut fact.details {
        match detail {
            FactDetail::PeerName(text)
            | FactDetail::FormerName(text)
            | FactDetail::Reason(text)
            | FactDetail::Note(text)
            | FactDetail::Summary(text)
            | FactDetail::Target(text)
            | FactDetail::Refusal(text)
            | FactDetail::Commit(text)
            | FactDetail::Instance(text)
            | FactDetail::Address(text)
            | FactDetail::Subnet(text)
            | FactDetail::Field(text) => truncate_text(text),
            FactDetail::Incidents(incidents) => truncate_list(incidents),
            FactDetail::Users(users) => truncate_list(users),
            FactDetail::Object(_)
            | FactDetail::Name(_)
            | FactDetail::Counter(_)
            | FactDetail::Action(_)
            | FactDetail::Window(_)
            | FactDetail::Step(_)
            | FactDetail::Count(_)
            | FactDetail::From(_)
            | FactDetail::To(_)
            | FactDetail::Version(_)
            | FactDetail::Duration(_)
            | FactDetail::Until(_)
            | FactDetail::MoreUsers
            | FactDetail::ChangesOmitted => {}
        }
    }
}

fn truncate_text(text: &mut String) {
    if text.len() > TEXT_BYTES_MAX {
        let end = text.floor_char_boundary(TEXT_BYTES_MAX - '…'.len_utf8());
        *text = format!("{}…", &text[..end]);
    }
}

fn truncate_list<T>(list: &mut Vec<T>) {
    list.truncate(ITEMS_MAX);
    list.shrink_to_fit();
}
