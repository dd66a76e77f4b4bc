//! The audit trail: the events that record what people and their programs did. Each event contains the hash of the previous one,
//! so that a missing or changed event can be detected.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::level::TAGS;
use super::{
    Action, Argument, Arguments, Credential, Event, File, Name, Object, RunStep, Sealed, Settings, Spec,
    TokenHash, stored,
};
use rscaler_codec::sha256;

/// The SHA-256 of an event's [`ChainedFields`].
pub type ChainHash = [u8; 32];

/// The position of an event in the audit trail. The default stands before the first event.
#[stored(fields = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Link {
    /// Counts from 1, without gaps.
    pub number: u64,
    /// The hash of the event before it.
    pub previous: ChainHash,
    /// The hash of the event's fields that are not in [`ChainedFields`]. It is stored, so that it stays the same if a later version
    /// encodes these fields differently.
    pub details: ChainHash,
    /// The hash of this event.
    pub hash: ChainHash,
}

/// The fields from which the hash of an event is computed. An export contains all of them, so it can be verified without the control
/// plane.
pub struct ChainedFields<'a> {
    /// The event's position in the audit trail ([`Link::number`]).
    pub number: u64,
    /// The hash of the previous event ([`Link::previous`]).
    pub previous: ChainHash,
    /// The hash of the event's other fields ([`Link::details`]).
    pub details: ChainHash,
    /// The time, in ms since the Unix epoch.
    pub at: i64,
    /// Who caused the event, such as `user/ada`.
    pub actor: &'a str,
    /// The address of the client, or an empty string if the event has none.
    pub address: &'a str,
    /// The name of the request's token, or an empty string if the event has none.
    pub token: &'a str,
    /// The message comes last, because it is the only field that may contain line breaks.
    pub message: &'a str,
}

impl ChainedFields<'_> {
    /// The SHA-256 of the fields as text, in their order, with a line break between them.
    pub fn hash(&self) -> ChainHash {
        let ChainedFields { number, previous, details, at, actor, address, token, message } = self;
        let previous = hex::encode(previous);
        let details = hex::encode(details);
        sha256(&[format!("{number}\n{previous}\n{details}\n{at}\n{actor}\n{address}\n{token}\n{message}")
            .as_bytes()])
    }
}

impl Link {
    /// The link of the event that follows this one.
    pub fn next(&self, event: &Event) -> Link {
        let number = self.number + 1;
        let previous = self.hash;
        let details = rscaler_codec::fingerprint(&(event.id, &event.kind, &event.revision));
        let fields = ChainedFields {
            number,
            previous,
            details,
            at: event.at.0,
            actor: &event.origin.actor.to_string(),
            address: &event.origin.address.map(|address| address.to_string()).unwrap_or_default(),
            token: event.origin.token_name().map_or("", |name| name.as_str()),
            message: &event.message,
        };
        Link { number, previous, details, hash: fields.hash() }
    }
}

/// The details of a change that a person made. If the space for them is used up, they are deleted earlier than their event.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Revision {
    /// An object, without its sealed values. `None` before it was created, and after it was deleted.
    Object(Option<Arc<Object>>, Option<Arc<Object>>),
    /// The basic settings before and after.
    Settings(Arc<(Settings, Settings)>),
    /// The steps of a run that was started. The run itself is not kept for as long.
    Steps(Vec<StartedStep>),
    /// All settings before and after the change. This variant is used if more than the basic settings have changed.
    #[since(TAGS)]
    PlaneSettings(Arc<(Settings, Settings)>),
}

/// What a person has asked a step to do.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct StartedStep {
    /// The action, if the request defined it inline. A stored action is not copied, because the audit trail already has every
    /// change to it.
    pub inline: Option<Arc<Action>>,
    /// The arguments, without sealed ones.
    pub with: Arguments,
}

impl Revision {
    /// A revision keeps a file's content up to this size. For a larger file, it keeps only the size and the hash.
    const CONTENT_BYTES_MAX: usize = 16 << 10;
    /// An object that is larger than this gets no revision.
    const OBJECT_BYTES_MAX: usize = 128 << 10;

    /// Returns the text that a revision stores instead of the content of a large file.
    pub fn summary_of(content: &[u8]) -> String {
        format!("({} bytes with SHA-256 {})", content.len(), hex::encode(sha256(&[content])))
    }

    /// Whether this content of a file in a revision is a [summary](Revision::summary_of).
    pub fn is_summary(content: &[u8]) -> bool {
        let text = str::from_utf8(content).ok().and_then(|text| text.strip_prefix('(')?.strip_suffix(')'));
        let parts = text.and_then(|text| text.split_once(" bytes with SHA-256 "));
        parts.is_some_and(|(bytes, hash)| bytes.parse::<usize>().is_ok() && hash.len() == 64)
    }

    /// Whether an object has the same sealed values before and after this revision.
    pub fn keeps_sealed_values(&self, name: &Name) -> bool {
        let Revision::Object(Some(before), Some(after)) = self else { return false };
        before.spec.sealed(name) == after.spec.sealed(name)
    }

    /// Creates the revision for the steps of a started run. Returns `None` if they are too large to keep.
    pub fn of_steps<'a>(steps: impl Iterator<Item = (&'a RunStep, &'a Arc<Action>)>) -> Option<Revision> {
        let steps: Vec<StartedStep> = steps
            .filter(|(step, _)| !step.is_inner)
            .map(|(step, action)| started_step(step, action))
            .collect();
        (rscaler_codec::size_plain(&steps) <= Self::OBJECT_BYTES_MAX).then_some(Revision::Steps(steps))
    }

    /// Creates the revision for a change of an object. Returns `None` if the object is too large to keep.
    pub fn of_object(before: Option<&Arc<Object>>, after: Option<&Arc<Object>>) -> Option<Revision> {
        let masked_before = before.map(|object| masked(object, None));
        let masked_after = after.map(|object| masked(object, before));
        let fits = rscaler_codec::size_plain(&masked_before) <= Self::OBJECT_BYTES_MAX
            && rscaler_codec::size_plain(&masked_after) <= Self::OBJECT_BYTES_MAX;
        fits.then_some(Revision::Object(masked_before, masked_after))
    }
}

/// The record of a step for the audit trail. Its sealed arguments are erased.
fn started_step(step: &RunStep, action: &Arc<Action>) -> StartedStep {
    let mut with = step.with.clone();
    for argument in with.values_mut() {
        if matches!(argument, Argument::Hidden(Credential::Sealed(_))) {
            *argument = Argument::Erased;
        }
    }
    StartedStep { inline: step.action.is_none().then(|| Arc::clone(action)), with }
}

/// Returns a copy of the object without secrets and large file content. Each sealed value becomes empty, or a single byte if it differs
/// from the value in `earlier`. So a comparison of the two copies still shows that the value has changed.
fn masked(object: &Arc<Object>, earlier: Option<&Arc<Object>>) -> Arc<Object> {
    let mut spec = object.spec.clone();
    let mut earlier = earlier.map(|earlier| earlier.spec.clone());
    let known = earlier.as_mut().map(Spec::sealed_mut);
    for sealed in spec.sealed_mut() {
        let is_new = known.as_ref().is_some_and(|known| known.iter().all(|old| **old != *sealed));
        *sealed = Sealed { key_id: 0, wrapped_key: Vec::new(), ciphertext: vec![0; usize::from(is_new)] };
    }
    match &mut spec {
        Spec::Token(token) => token.hash = TokenHash { key_id: 0, mac: [0; 32] },
        Spec::User(user) => user.password.mark = [0; 8],
        Spec::File(File { content }) if content.len() > Revision::CONTENT_BYTES_MAX => {
            *content = Revision::summary_of(content).into_bytes().into();
        }
        _ => {}
    }
    if spec == object.spec {
        Arc::clone(object)
    } else {
        Arc::new(Object { meta: object.meta.clone(), spec })
    }
}
