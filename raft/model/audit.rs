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
    /// The hash of all that [`ChainedFields`] does not name. It is stored, so that it stays the same if a later version encodes
    /// these things in another way.
    pub details: ChainHash,
    /// Its own hash.
    pub hash: ChainHash,
}

/// What the hash of an event is computed from. An export has all of it, so it can be checked without the control plane.
pub struct ChainedFields<'a> {
    /// [`Link::number`].
    pub number: u64,
    /// [`Link::previous`].
    pub previous: ChainHash,
    /// [`Link::details`].
    pub details: ChainHash,
    /// The time, in ms since the Unix epoch.
    pub at: i64,
    /// Such as `user/ada`.
    pub actor: &'a str,
    /// Empty if there is none.
    pub address: &'a str,
    /// Empty if there is none.
    pub token: &'a str,
    /// The only text that may contain line breaks, so it comes last.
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
    /// All settings before and after, if not only basic ones have changed.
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
    /// The largest content of a file that is kept. Of a larger one, the size and the hash are kept.
    const CONTENT_BYTES_MAX: usize = 16 << 10;
    /// The largest object that is kept.
    const OBJECT_BYTES_MAX: usize = 128 << 10;

    /// What is kept in place of the content of a large file.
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

    /// `None` if the steps are too large.
    pub fn of_steps<'a>(steps: impl Iterator<Item = (&'a RunStep, &'a Arc<Action>)>) -> Option<Revision> {
        let steps: Vec<StartedStep> = steps
            .filter(|(step, _)| !step.is_inner)
            .map(|(step, action)| started_step(step, action))
            .collect();
        (rscaler_codec::size_plain(&steps) <= Self::OBJECT_BYTES_MAX).then_some(Revision::Steps(steps))
    }

    /// `None` if the object is too large.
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

/// An object without anything secret or large. A sealed value becomes an empty one, or one of a single byte if it differs
/// from that of `earlier`. So comparing the two still shows that it has changed.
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
