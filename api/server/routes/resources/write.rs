//! Creates, replaces, changes and deletes single objects.

use std::sync::Arc;

use rscaler_command::{Change, Changed, Command, Effect, Expect, Reply};
use rscaler_model::{Kind, Meta, Name, Object, Spec};
use serde_json::Value;
use warp::http::StatusCode;
use warp::reply::Response;

use super::convert::{self, Prepared};
use super::{
    Detail, consequences, followed_hosts, health_probes, job_review, reply, scripts, ssh_keys, token,
};
use crate::request::{Guard, Request, labels, missing};
use crate::routes::endpoint::Answer;
use crate::routes::packs::admission;
use rscaler_types::Problem;
use rscaler_types::{Draft, FieldError, Fields};

/// How often a write is tried again if it depends on the present object, and others change that object meanwhile.
pub(crate) const TRIES_MAX: u32 = 8;

fn bytes_max(kind: Kind, request: &Request) -> usize {
    let limits = request.ctx.limits();
    if kind == Kind::File { limits.document_bytes_max } else { limits.body_bytes_max }
}

pub(super) async fn create(kind: Kind, mut request: Request) -> Answer {
    request.query()?.finish()?;
    let body = request.document(bytes_max(kind, &request), None).await?;
    let draft = convert::read_over(kind, body.to_document_of(kind), None).map_err(Problem::invalid)?;
    let name = draft.name.clone().ok_or_else(|| Problem::field("/name", "this field is needed"))?;
    let seed = request.seed(0)?;
    let mut prepared = convert::prepare(&request.ctx, kind, &name, draft.spec, None, seed, &[]).await?;
    let labels = labels(draft.labels, None).map_err(|error| Problem::invalid(vec![error]))?;
    let meta = LabelsAndDescription { labels, description: draft.description };
    let changed = propose(&request, 0, &name, meta, &mut prepared, Expect::Absent).await?;
    let response = respond(&request, kind, &name, &changed, &prepared, StatusCode::CREATED).await?;
    Ok(reply::located(response, &format!("/api/v1/{}/{name}", kind.plural())))
}

pub(super) async fn put(kind: Kind, mut request: Request) -> Answer {
    request.query()?.finish()?;
    let name = request.name(0, kind)?;
    let guard = request.guard()?;
    let body = request.document(bytes_max(kind, &request), None).await?;
    let mut tried = 0;
    loop {
        let existing = present(&request, kind, &name)?;
        let draft = read_named(kind, &name, body.to_document_of(kind), existing.as_deref())?;
        match replace(&request, kind, &name, draft, existing, guard, tried).await {
            Err(problem) if problem.is_version_moved() && guard == Guard::None && tried + 1 < TRIES_MAX => {
                tried += 1;
            }
            // HTTP requires status 412 for a precondition that is not met.
            Err(mut problem)
                if guard == Guard::Absent && problem.status == 409 && problem.code == "conflict" =>
            {
                problem.status = StatusCode::PRECONDITION_FAILED.as_u16();
                return Err(problem);
            }
            other => return other,
        }
    }
}

pub(super) async fn patch(kind: Kind, mut request: Request) -> Answer {
    request.query()?.finish()?;
    let name = request.name(0, kind)?;
    let guard = request.guard()?;
    if guard == Guard::Absent {
        return Err(Problem::malformed(
            "a patch changes an existing object: If-None-Match cannot be used here",
        ));
    }
    let body = request.document(bytes_max(kind, &request), Some("application/merge-patch+json")).await?;
    let mut tried = 0;
    loop {
        let existing = present(&request, kind, &name)?.ok_or_else(|| missing(kind, &name))?;
        let mut document = convert::render(&name, &existing, Detail::Whole)?;
        let patch = body.to_patch(kind, &document);
        if !patch.is_object() {
            return Err(Problem::field("", "a merge patch must be a JSON object"));
        }
        patch_file(&patch, &mut document);
        if kind == Kind::Action && document["batch"] == 0 && document["max_failures"] == "100%" {
            // This is the default without batches. It must not become a choice if the patch adds them.
            document["max_failures"] = Value::Null;
        }
        merge(&mut document, &patch);
        let draft = read_named(kind, &name, document, Some(&*existing))?;
        // The object must still have the version that the patch was merged with.
        let guard_now = match guard {
            Guard::None | Guard::Present => Guard::Version(existing.meta.version),
            other => other,
        };
        match replace(&request, kind, &name, draft, Some(existing), guard_now, tried).await {
            Err(problem)
                if problem.is_version_moved()
                    && !matches!(guard, Guard::Version(_))
                    && tried + 1 < TRIES_MAX =>
            {
                tried += 1;
            }
            other => return other,
        }
    }
}

pub(super) async fn delete(kind: Kind, request: Request) -> Answer {
    request.query()?.finish()?;
    let name = request.name(0, kind)?;
    let expect = match request.guard()? {
        Guard::None | Guard::Present => Expect::Present,
        Guard::Version(version) => Expect::Version(version),
        Guard::Absent => {
            return Err(Problem::malformed(
                "only an existing object can be deleted: If-None-Match cannot be used here",
            ));
        }
    };
    health_probes::check_name(kind, &name).map_err(|error| Problem::conflict(error.detail))?;
    let change = Change::Delete { kind, name: name.clone(), expect };
    let mut changes = vec![change];
    let followed = request.ctx.handle().read(|state| followed_hosts::dependent_deletions(state, &changes));
    let hosts = followed.len();
    changes.extend(followed.into_iter().map(|(_, deletion)| deletion));
    request.authorize(&mut changes)?;
    let mut warnings = request.ctx.handle().read(|state| consequences::warnings(state, &changes)).concat();
    if hosts > 0 {
        warnings.push(format!(
            "{kind} `{name}`: the hosts that came with its `follow` are deleted, too: {hosts} in all"
        ));
    }
    request.submit(0, Command::Configure(changes)).await?;
    request.ctx.wait_for(|state| state.object(kind, &name).is_none().then_some(())).await;
    Ok(reply::warning(reply::no_content()?, &warnings))
}

/// Reads a document for the object that the path names.
fn read_named(
    kind: Kind,
    name: &Name,
    body: Value,
    existing: Option<&Object>,
) -> Result<Draft<Fields>, Problem> {
    let draft =
        convert::read_over(kind, body, existing.map(|object| (name, object))).map_err(Problem::invalid)?;
    match &draft.name {
        Some(given_name) if given_name != name => Err(Problem::field(
            "/name",
            format!("objects cannot be renamed: create `{given_name}`, and delete `{name}`"),
        )),
        _ => Ok(draft),
    }
}

/// Returns the stored object that is to be changed. It fails if the caller may not change the object.
pub(super) fn present(request: &Request, kind: Kind, name: &Name) -> Result<Option<Arc<Object>>, Problem> {
    let caller = request.caller()?;
    request
        .ctx
        .handle()
        .read(|state| caller.may_touch(state, kind, name).map(|()| state.object(kind, name).cloned()))
}

async fn replace(
    request: &Request,
    kind: Kind,
    name: &Name,
    draft: Draft<Fields>,
    existing: Option<Arc<Object>>,
    guard: Guard,
    tried: u32,
) -> Answer {
    let seed = request.seed(tried)?;
    let mut prepared =
        convert::prepare(&request.ctx, kind, name, draft.spec, existing.as_deref(), seed, &[]).await?;
    let expect = match (guard, &existing) {
        (Guard::None, Some(existing)) if prepared.keeps => Expect::Version(existing.meta.version),
        // Somebody else may create the same token at the same time. Their token must not be replaced, because they have
        // already received its text.
        (Guard::None, None) if prepared.token.is_some() => Expect::Absent,
        _ => guard.expect(),
    };
    let labels = labels(draft.labels, existing.as_deref()).map_err(|error| Problem::invalid(vec![error]))?;
    let meta = LabelsAndDescription { labels, description: draft.description };
    let changed = propose(request, tried, name, meta, &mut prepared, expect).await?;
    let status = if changed.effect == Effect::Created { StatusCode::CREATED } else { StatusCode::OK };
    let response = respond(request, kind, name, &changed, &prepared, status).await?;
    Ok(match status {
        StatusCode::CREATED => reply::located(response, &format!("/api/v1/{}/{name}", kind.plural())),
        _ => response,
    })
}

/// The labels and description of an object.
struct LabelsAndDescription {
    labels: std::collections::BTreeMap<String, String>,
    description: String,
}

async fn propose(
    request: &Request,
    part: u32,
    name: &Name,
    carried: LabelsAndDescription,
    prepared: &mut Prepared,
    expect: Expect,
) -> Result<Changed, Problem> {
    let mut change = Change::Put {
        name: name.clone(),
        spec: prepared.spec.clone(),
        labels: carried.labels,
        description: carried.description,
        expect,
    };
    token::note_creator(request, &mut change)?;
    let admitted = request.ctx.handle().read(|state| admission::admit(state, &mut change));
    prepared.warnings.extend(admitted.map_err(|error| Problem::invalid(vec![error]))?);
    let mut changes = vec![change];
    request.authorize(&mut changes)?;
    let report = scripts::check_changes(request.ctx.handle(), &changes).await?;
    prepared.warnings.extend(report.warnings.into_iter().map(|(_, warning)| warning));
    let mut errors = ssh_keys::errors(&request.ctx, &changes);
    errors.extend(report.errors);
    errors.extend(request.ctx.handle().read(|state| job_review::refusals::of_changes(state, &changes)));
    errors.extend(health_probes::check_name(prepared.spec.kind(), name).err().map(|error| (0, error)));
    if !errors.is_empty() {
        return Err(Problem::invalid(errors.into_iter().map(|(_, error)| error).collect()));
    }
    prepared
        .warnings
        .extend(request.ctx.handle().read(|state| consequences::warnings(state, &changes)).concat());
    match request.submit(part, Command::Configure(changes)).await? {
        Reply::Configured(changed) => {
            changed.into_iter().next().ok_or_else(|| Problem::internal(&"a change without an effect"))
        }
        other => Err(Problem::internal(&format!("an unexpected reply: {other:?}"))),
    }
}

/// Returns the object as this write left it, or a newer version of it.
async fn respond(
    request: &Request,
    kind: Kind,
    name: &Name,
    changed: &Changed,
    prepared: &Prepared,
    status: StatusCode,
) -> Result<Response, Problem> {
    let version = changed.version;
    let object = request
        .ctx
        .wait_for(|state| state.object(kind, name).filter(|object| object.meta.version >= version).cloned())
        .await;
    let Some(object) = object else {
        // The write was acknowledged, but the object has already been deleted again, or this peer does not know it yet.
        // So return what was written.
        let now = request.ctx.now();
        let meta = Meta { version, created: now, updated: now, ..Meta::default() };
        let put = Object { meta, spec: prepared.spec.clone() };
        let mut body = convert::render_for(request, name, &put, Detail::Whole)?;
        show_token(request, &mut body, &put.spec, prepared.token.as_deref());
        return Ok(reply::warning(reply::object(status, &body, version)?, &prepared.warnings));
    };
    let mut body = convert::render_for(request, name, &object, Detail::Whole)?;
    show_token(request, &mut body, &object.spec, prepared.token.as_deref());
    Ok(reply::warning(reply::object(status, &body, object.meta.version)?, &prepared.warnings))
}

/// Adds the secret text of a new token to the response.
fn show_token(request: &Request, body: &mut Value, spec: &Spec, text: Option<&str>) {
    if let (Spec::Token(token), Some(text)) = (spec, text)
        && request.ctx.handle().keyring().token_hashes(text).contains(&token.hash)
        && let Some(fields) = body.as_object_mut()
    {
        fields.insert("token".to_string(), Value::from(text));
    }
}

/// If a patch sets one form of a file's content, the other form must be removed.
fn patch_file(patch: &Value, document: &mut Value) {
    let (Some(patch), Some(fields)) = (patch.as_object(), document.as_object_mut()) else { return };
    if patch.contains_key("content") || patch.contains_key("content_base64") {
        fields.remove("content");
        fields.remove("content_base64");
    }
    for made in ["bytes", "sha256"] {
        fields.remove(made);
    }
}

/// Applies a JSON merge patch (RFC 7396).
pub(crate) fn merge(target: &mut Value, patch: &Value) {
    let Value::Object(patch) = patch else {
        *target = patch.clone();
        return;
    };
    if !target.is_object() {
        *target = Value::Object(serde_json::Map::new());
    }
    let Some(fields) = target.as_object_mut() else { return };
    for (key, value) in patch {
        if value.is_null() {
            fields.remove(key);
        } else {
            merge(fields.entry(key.clone()).or_insert(Value::Null), value);
        }
    }
}

/// Prefixes the pointers with the index of the document.
pub(super) fn at_document(position: usize, errors: Vec<FieldError>) -> Vec<FieldError> {
    errors
        .into_iter()
        .map(|error| FieldError::new(format!("/{position}{}", error.pointer), error.detail))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn merging_follows_the_rfc() {
        for (target, patch, expected) in [
            (json!({"a": "b"}), json!({"a": "c"}), json!({"a": "c"})),
            (json!({"a": "b"}), json!({"b": "c"}), json!({"a": "b", "b": "c"})),
            (json!({"a": "b"}), json!({"a": null}), json!({})),
            (json!({"a": ["b"]}), json!({"a": "c"}), json!({"a": "c"})),
            (json!({"a": {"b": "c"}}), json!({"a": {"b": "d", "c": null}}), json!({"a": {"b": "d"}})),
            (json!({"a": [{"b": "c"}]}), json!({"a": [1]}), json!({"a": [1]})),
            (json!({"e": null}), json!({"a": 1}), json!({"e": null, "a": 1})),
            (json!([1, 2]), json!({"a": "b", "c": null}), json!({"a": "b"})),
            (json!({}), json!({"a": {"bb": {"ccc": null}}}), json!({"a": {"bb": {}}})),
        ] {
            let mut target = target;
            merge(&mut target, &patch);
            assert_eq!(target, expected);
        }
    }
}
