//! Finds the changes that bring back earlier versions, and applies them with the caller's rights.

use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_access::ADMINISTER;
use rscaler_command::{Change, Expect};
use rscaler_model::{Event, EventId, EventKind, File, Kind, Meta, Name, Object, Revision, Spec};
use rscaler_state::State;
use rscaler_types::{Applied, ApplyAnswer, FieldError, Problem, Undo};

use super::{kind_of, losses, settings};
use crate::request::Request;
use crate::routes::endpoint::Answer;
use crate::routes::packs::admission::admit_undo;
use crate::routes::plane::events::newest_matches;
use crate::routes::reply;
use crate::routes::resources::apply::apply_undo;
use crate::routes::resources::followed_hosts;

/// How far back the changes of one object are searched for a version.
const CHANGES_MAX: usize = 10_000;

/// Says how the change of one object is undone.
struct Reversal {
    kind: Kind,
    name: Name,
    change: Result<Reversed, Irreversible>,
}

/// Why the change of an object can't be undone. The object then stays as it is.
#[derive(Debug, thiserror::Error)]
enum Irreversible {
    #[error("its earlier fields are not kept")]
    FieldsNotKept,
    #[error("its earlier secret or password is not kept; enter it again")]
    SecretNotKept,
    #[error("its earlier content was too large to be kept")]
    ContentNotKept,
    #[error("it was changed again later; see `rscaler history {kind} {name}`")]
    ChangedLater { kind: Kind, name: Name },
    #[error("deleting it could not be undone; use `rscaler delete`")]
    DeletionWouldBeFinal,
    #[error(
        "a secret is deleted only by `rscaler delete secret {0}`. `rscaler history secret {0}` lists the versions that `undo --to` can bring back"
    )]
    NewSecret(Name),
    #[error("access that was changed or revoked is never brought back")]
    GrantsAccess,
}

/// A change that reverses another one.
struct Reversed {
    change: Change,
    /// The uid of the object that the change restores.
    uid: Option<u64>,
}

pub(super) async fn undo(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let asked: Undo = request.json().await?;
    // Catch up with the leader first. Otherwise the last change that this peer knows may not be the one that the caller means.
    request.ctx.handle().linearize().await.map_err(Problem::from)?;
    let reversals = match (asked.change.map(EventId), &asked.kind, &asked.name) {
        (Some(change), None, None) if asked.version.is_none() => {
            let event = visible_event(&request, change)?;
            match (&event.kind, &event.revision) {
                (EventKind::SettingsChanged, Some(revision)) => {
                    let changes = vec![settings::undo(&request, revision, asked.dry_run).await?];
                    return reply::ok(&ApplyAnswer { dry_run: asked.dry_run, changes });
                }
                (EventKind::SamplesDeleted, _) => {
                    return Err(Problem::conflict("deleted samples can only be restored from a backup"));
                }
                (kind, _) if kind.changed_object().is_some() => of_change(&request, change)?,
                _ => return Err(Problem::not_found("change", change)),
            }
        }
        (change, Some(kind), Some(name)) if change.is_none() || asked.version.is_some() => {
            vec![of_object(&request, kind_of(kind)?, name, asked.version, change).await?]
        }
        _ => return Err(Problem::malformed("say what to undo: either `change`, or `kind` and `name`")),
    };
    let mut changes = Vec::new();
    let mut uids = Vec::new();
    let mut objects = Vec::new();
    let mut left = Vec::new();
    for Reversal { kind, name, change } in reversals {
        match change {
            Ok(Reversed { change, uid }) => {
                changes.push(change);
                uids.push(uid);
                objects.push(format!("{} `{name}`", kind.noun()));
            }
            Err(why) => left.push(unchanged(&request, kind, &name, &why)),
        }
    }
    for (host, deletion) in
        request.ctx.handle().read(|state| followed_hosts::dependent_deletions(state, &changes))
    {
        changes.push(deletion);
        uids.push(None);
        objects.push(format!("host `{host}`"));
    }
    for (name, Reversed { change, uid }) in request.ctx.handle().read(|state| needed_secrets(state, &changes))
    {
        changes.push(change);
        uids.push(uid);
        objects.push(format!("secret `{name}`"));
    }
    let of_packs: Vec<Option<String>> = request
        .ctx
        .handle()
        .read(|state| changes.iter_mut().map(|change| admit_undo(state, change)).collect());
    request.authorize(&mut changes)?;
    let mut applied = Vec::new();
    if !changes.is_empty() {
        let losses = request.ctx.handle().read(|state| losses::warnings(state, &changes, &uids));
        let result = apply_undo(&request, changes, uids, asked.dry_run).await;
        applied = result.map_err(|problem| explain(problem, &objects, &left, asked.change))?;
        for ((one, loss), of_pack) in applied.iter_mut().zip(losses).zip(of_packs) {
            one.warnings.extend(loss);
            one.warnings.extend(of_pack);
        }
    }
    applied.append(&mut left);
    reply::ok(&ApplyAnswer { dry_run: asked.dry_run, changes: applied })
}

/// Brings back the deleted secrets that the returning objects refer to, if they are still kept.
fn needed_secrets(state: &State, changes: &[Change]) -> Vec<(Name, Reversed)> {
    let mut needed = BTreeSet::new();
    let mut returning = BTreeSet::new();
    for change in changes {
        let Change::Put { name, spec, .. } = change else { continue };
        returning.insert((spec.kind(), name.clone()));
        needed.extend(spec.references().into_iter().map(|(referred, _)| referred));
    }
    let missing = needed
        .difference(&returning)
        .filter(|(kind, name)| *kind == Kind::Secret && state.object(*kind, name).is_none());
    let restore = |name: &Name| {
        let (_, newest) = state.holders_of_sealed_values(Kind::Secret, name).next()?;
        Some((name.clone(), put_back(state, name, newest, &[]).ok()?))
    };
    missing.filter_map(|(_, name)| restore(name)).collect()
}

/// Explains why the changes are refused. It names objects instead of JSON pointers, because the caller has sent no documents.
fn explain(mut problem: Problem, objects: &[String], left: &[Applied], change: Option<u64>) -> Problem {
    let mut reasons: Vec<String> =
        problem.errors.drain(..).take(3).map(|error| describe_error(&error, objects)).collect();
    if reasons.is_empty() {
        reasons.push(problem.detail);
    }
    // Also name the objects that can't be restored, because the other changes often fail by referring to one of them.
    reasons.extend(left.iter().flat_map(|object| &object.warnings).take(3).cloned());
    reasons
        .extend(change.map(|change| format!("fix the cause, and then run `rscaler undo --change {change}`")));
    problem.detail = reasons.join("; ");
    problem
}

fn describe_error(error: &FieldError, objects: &[String]) -> String {
    let position = error.pointer.split('/').nth(1).and_then(|index| index.parse::<usize>().ok());
    let object = position.and_then(|position| objects.get(position));
    object.map_or(error.detail.clone(), |object| format!("{object}: {}", error.detail))
}

fn visible_event(request: &Request, id: EventId) -> Result<Arc<Event>, Problem> {
    let caller = request.caller()?;
    let found = request
        .ctx
        .handle()
        .read(|state| state.event(id).filter(|event| caller.sees_event(state, event)).cloned());
    found.ok_or_else(|| Problem::not_found("change", id))
}

fn unchanged(request: &Request, kind: Kind, name: &Name, why: &Irreversible) -> Applied {
    let version =
        request.ctx.handle().read(|state| state.object(kind, name).map(|object| object.meta.version));
    Applied {
        kind: kind.as_str().to_string(),
        name: name.to_string(),
        effect: "unchanged".to_string(),
        version: version.unwrap_or(0),
        diff: Vec::new(),
        token: None,
        warnings: vec![format!("{} `{name}` stays as it is: {why}", kind.noun())],
    }
}

/// Reverses each change of the request that has caused this event.
fn of_change(request: &Request, id: EventId) -> Result<Vec<Reversal>, Problem> {
    let caller = request.caller()?;
    request.ctx.handle().read(|state| {
        let batch = state.batch_of(id);
        let mut reversals = Vec::new();
        for id in batch.start().0..=batch.end().0 {
            let Some(event) = state.event(EventId(id)) else {
                return Err(Problem::conflict(
                    "the history has only a part of this change: undo its objects one by one",
                ));
            };
            if !caller.sees_event(state, event) {
                caller.need(ADMINISTER)?;
            }
            let Some((kind, name)) = event.kind.changed_object() else { continue };
            reversals.push(Reversal { kind, name: name.clone(), change: reverse(state, kind, name, event) });
        }
        Ok(reversals)
    })
}

/// Brings back a version of an object, or reverses its last change.
async fn of_object(
    request: &Request,
    kind: Kind,
    name: &Name,
    version: Option<u64>,
    made_by: Option<EventId>,
) -> Result<Reversal, Problem> {
    let most = if version.is_some() { CHANGES_MAX } else { 1 };
    let changes_this_object = |_: &State, event: &Event| event.kind.changed_object() == Some((kind, name));
    let events = newest_matches(request, None, most, changes_this_object).await?;
    let noun = kind.noun();
    let last = events.first().ok_or_else(|| Problem::not_found(format!("history of {noun}"), name))?;
    let change = match version {
        None => request.ctx.handle().read(|state| reverse(state, kind, name, last)),
        Some(version) => {
            let batch = made_by.map(|id| request.ctx.handle().read(|state| state.batch_of(id)));
            let mut found = versions(&events, version)
                .filter(|(event, ..)| batch.as_ref().is_none_or(|batch| batch.contains(&event.id)));
            let Some((_, earlier, since)) = found.next() else {
                return Err(Problem::not_found(format!("version {version} in the history of {noun}"), name));
            };
            if found.any(|(_, other, _)| other.meta.uid != earlier.meta.uid) {
                return Err(Problem::conflict(format!(
                    "{noun} `{name}` was deleted and created again, and had a version {version} each time: \
                     add --change with its number from `rscaler history {kind} {name}`"
                )));
            }
            request.ctx.handle().read(|state| put_back(state, name, earlier, since))
        }
    };
    Ok(Reversal { kind, name: name.clone(), change })
}

/// Finds each occurrence of this version in `events`, which must be ordered newest first. Each result has the event, the object, and the
/// later events.
fn versions(
    events: &[Arc<Event>],
    version: u64,
) -> impl Iterator<Item = (&Event, &Arc<Object>, &[Arc<Event>])> {
    events.iter().enumerate().filter_map(move |(position, event)| {
        let Some(Revision::Object(before, after)) = &event.revision else { return None };
        let sides = [(after, &events[..position]), (before, &events[..=position])];
        sides.into_iter().find_map(|(object, since)| {
            Some((&**event, object.as_ref().filter(|object| object.meta.version == version)?, since))
        })
    })
}

/// Returns the change that reverses an event. It fails if that change would also undo later changes.
fn reverse(state: &State, kind: Kind, name: &Name, event: &Arc<Event>) -> Result<Reversed, Irreversible> {
    let is_deletion = matches!(event.kind, EventKind::Deleted(..));
    let deleted = if is_deletion { state.deleted_object(kind, name, event.at) } else { None };
    let (before, after) = match (&event.revision, deleted) {
        // Compare the uids, because two objects of the same name may have been deleted within one tick of the clock.
        (Some(Revision::Object(Some(before), _)), Some(whole)) if before.meta.uid == whole.meta.uid => {
            (Some(whole), None)
        }
        (Some(Revision::Object(before, after)), _) => (before.as_ref(), after.as_ref()),
        (_, Some(whole)) => (Some(whole), None),
        _ => return Err(Irreversible::FieldsNotKept),
    };
    let present = state.object(kind, name);
    let is_unchanged_since = match (present, after) {
        (Some(present), Some(after)) => is_same(present, after),
        (present, after) => present.is_none() && after.is_none(),
    };
    if !is_unchanged_since {
        return Err(Irreversible::ChangedLater { kind, name: name.clone() });
    }
    match (before, present) {
        (Some(before), _) => put_back(state, name, before, std::slice::from_ref(event)),
        (None, Some(created)) if after.is_some_and(|object| can_come_back(object)) => {
            let expect = Expect::Version(created.meta.version);
            Ok(Reversed { change: Change::Delete { kind, name: name.clone(), expect }, uid: None })
        }
        (None, _) if kind == Kind::Secret => Err(Irreversible::NewSecret(name.clone())),
        (None, _) => Err(Irreversible::DeletionWouldBeFinal),
    }
}

/// Whether the present object matches an earlier version. Equal fields also count as a match, so that several changes can be undone in
/// turn, newest first.
fn is_same(present: &Object, earlier: &Object) -> bool {
    let now = &present.meta;
    let then = &earlier.meta;
    let has_same_fields =
        present.spec == earlier.spec && now.labels == then.labels && now.description == then.description;
    (now.uid, now.version) == (then.uid, then.version) || has_same_fields
}

fn can_come_back(object: &Object) -> bool {
    match &object.spec {
        Spec::Project(_) | Spec::Secret(_) => false,
        Spec::File(File { content }) => !Revision::is_summary(content),
        spec => !spec.kind().is_of_access(),
    }
}

/// Finds the present object, or a kept deleted one, whose encrypted values are exactly those that `earlier` had. `since` has the later
/// changes, newest first.
fn with_same_values<'a>(
    state: &'a State,
    name: &'a Name,
    earlier: &Object,
    since: &[Arc<Event>],
) -> Option<&'a Arc<Object>> {
    let Meta { uid, version: first, .. } = earlier.meta;
    let mut last = first;
    for revision in since.iter().rev().filter_map(|event| event.revision.as_ref()) {
        let Revision::Object(Some(before), _) = revision else { continue };
        if (before.meta.uid, before.meta.version) == (uid, last) && revision.keeps_sealed_values(name) {
            last += 1;
        }
    }
    let mut holders = state.holders_of_sealed_values(earlier.spec.kind(), name).map(|(_, object)| object);
    holders.find(|object| object.meta.uid == uid && (first..=last).contains(&object.meta.version))
}

/// Builds the change that restores an object to an earlier revision. `since` has the object's later changes.
fn put_back(
    state: &State,
    name: &Name,
    earlier: &Object,
    since: &[Arc<Event>],
) -> Result<Reversed, Irreversible> {
    let kind = earlier.spec.kind();
    if kind.is_of_access() {
        return Err(Irreversible::GrantsAccess);
    }
    let present = state.object(kind, name);
    let mut spec = earlier.spec.clone();
    if !spec.sealed(name).is_empty() {
        let same = with_same_values(state, name, earlier, since);
        let same = same.ok_or(Irreversible::SecretNotKept)?;
        for (value, (_, kept)) in spec.sealed_mut().into_iter().zip(same.spec.sealed(name)) {
            value.clone_from(kept);
        }
    }
    if let Spec::File(File { content }) = &mut spec
        && Revision::is_summary(content)
    {
        let mut versions = state.file_versions(name);
        let found =
            versions.find(|(version, _)| *version == earlier.meta.version).map(|(_, file)| file.content);
        let found = found.filter(|found| Revision::summary_of(found).as_bytes() == &content[..]);
        *content = found.ok_or(Irreversible::ContentNotKept)?;
    }
    let change = Change::Put {
        name: name.clone(),
        spec,
        labels: earlier.meta.labels.clone(),
        description: earlier.meta.description.clone(),
        expect: present.map_or(Expect::Absent, |present| Expect::Version(present.meta.version)),
    };
    Ok(Reversed { change, uid: Some(earlier.meta.uid) })
}
