//! Applies many documents at once: all or none, in a single log entry.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_access::caller;
use rscaler_command::{Change, Changed, Command, Effect, Expect, Reply};
use rscaler_handle::SubmitError;
use rscaler_model::{Kind, LabelSelector, MaintenanceWindow, Name, Object, Spec};
use serde_json::Value;
use utoipa::openapi::Required;

use super::difference::difference_for;
use super::documents::{self, Documents, Wanted};
use super::removed_hosts::RemovedHosts;
use super::reply;
use super::ssh_keys;
use super::write::{at_document, present};
use super::{consequences, convert, followed_hosts, health_probes, job_review, scripts};
use crate::blocking;
use crate::request::{Request, labels, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::packs::admission;
use rscaler_access::{ADMINISTER, Access};
use rscaler_types::Problem;
use rscaler_types::{Applied, ApplyAnswer, FieldError};

/// How often an apply is tried again if others change the same objects meanwhile.
const TRIES_MAX: u32 = 5;
/// Maximum length of the values that a conflict message quotes, in characters.
const SHOWN_MAX: usize = 100;

pub(super) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/apply", Access::ADMIN.somewhere(), "Applies many documents at once", apply)
            .describe(
                "Either all documents are applied or none. Each document needs its `kind`. If a document has a `version` and others \
                 have changed the object since then, nothing is applied, and the answer is 409 with the fields that differ. So \
                 a document with `version` 0 can only create its object. With \
                 `dry_run`, nothing is changed, and the answer has the differences. With `prune`, objects that no document names \
                 are deleted; users, tokens, groups, identity providers, secrets, mutes that have not ended, and hosts \
                 that the control plane has launched are never deleted. Hosts \
                 from an inventory or a tag stay while their cluster follows that.",
            )
            .query("dry_run", "`true`: only return what would change.")
            .query("prune", "`true`: delete objects that no document names.")
            .query("selector", "With `prune`: delete only objects with these labels.")
            .body_as::<Documents>(&["application/yaml", "application/json"], Required::True)
            .answers::<ApplyAnswer>(200, "What was changed, or would be."),
    ]
}

async fn apply(mut request: Request) -> Answer {
    let mut query = request.query()?;
    let dry_run = query.flag("dry_run")?;
    let prune = query.flag("prune")?;
    let selector = query.value::<LabelSelector>("selector")?;
    query.finish()?;
    if selector.is_some() && !prune {
        return Err(Problem::malformed("parameter `selector` goes with `prune=true`"));
    }
    if prune {
        request.caller()?.need(ADMINISTER)?;
    }
    let media = request.media_type()?;
    let body = request.bytes(request.ctx.limits().document_bytes_max).await?;
    // Parsing a few MiB of YAML keeps a thread busy for a while, and takes much more memory than the text itself.
    let place = request.ctx.parsing().acquire(&request.caller()?.actor).await?;
    let read = blocking::spawn(move || {
        let _place = place;
        documents::read(media.as_deref(), &body)
    });
    let mut wanted = read.await.map_err(|error| Problem::internal(&error))??;
    if prune {
        // Catch up with the leader first. Otherwise the comparison would miss objects that this peer does not know yet.
        request.ctx.handle().linearize().await.map_err(Problem::from)?;
    }
    let removed = RemovedHosts::take_from(&request, &mut wanted)?;
    let applied =
        apply_documents(&request, &wanted, prune.then(|| selector.unwrap_or_default()), dry_run).await;
    reply::ok(&ApplyAnswer { dry_run, changes: removed.put_back(applied)? })
}

/// Applies documents that a route has derived from the state, with the caller's rights. `tried` counts the route's earlier attempts.
/// Returns `None` if others have changed or created one of the objects meanwhile; the route then derives them again.
pub(crate) async fn apply_derived(
    request: &Request,
    documents: Vec<Value>,
    tried: u32,
) -> Result<Option<Vec<Applied>>, Problem> {
    let plan = plan(request, &documents::identify(documents)?, None).await?;
    if !plan.outdated.is_empty() {
        return Ok(None);
    }
    match carry_out(request, &plan, tried).await {
        Ok(applied) => Ok(Some(plan.with_warnings(applied))),
        Err(problem)
            if tried + 1 < TRIES_MAX && (problem.is_version_moved() || problem.code == "conflict") =>
        {
            Ok(None)
        }
        Err(problem) => Err(problem),
    }
}

/// The document of a stored object, with its kind and its version.
pub(crate) fn stored_document(request: &Request, kind: Kind, name: &Name) -> Result<Value, Problem> {
    let object = request.ctx.handle().read(|state| state.object(kind, name).cloned());
    let object = object.ok_or_else(|| missing(kind, name))?;
    let mut document = convert::render(name, &object, convert::Detail::Whole)?;
    document["kind"] = kind.as_str().into();
    Ok(document)
}

async fn apply_documents(
    request: &Request,
    wanted: &[Wanted],
    prune: Option<LabelSelector>,
    dry_run: bool,
) -> Result<Vec<Applied>, Problem> {
    let mut tried = 0;
    loop {
        let plan = plan(request, wanted, prune.clone()).await?;
        let answer = match refuse_outdated(request, &plan) {
            Err(problem) => Err(problem),
            Ok(()) if dry_run => preview(request, &plan),
            Ok(()) => carry_out(request, &plan, tried).await,
        };
        match answer {
            Err(problem) if problem.is_version_moved() && tried + 1 < TRIES_MAX => tried += 1,
            other => return Ok(plan.with_warnings(other?)),
        }
    }
}

/// Applies the changes of an undo with the caller's rights. With `dry_run`, it only reports what they would do.
pub(super) async fn apply_undo(
    request: &Request,
    changes: Vec<Change>,
    uids: Vec<Option<u64>>,
    dry_run: bool,
) -> Result<Vec<Applied>, Problem> {
    let mut plan = Plan { changes, uids: Some(uids), ..Plan::default() };
    plan.check_scripts(request).await?;
    if dry_run { preview(request, &plan) } else { carry_out(request, &plan, 0).await }
}

/// The changes to submit. Those of the documents come first, in their order.
#[derive(Default)]
struct Plan {
    changes: Vec<Change>,
    /// The `uids` for [`Command::Undo`]. It is `None` unless the plan is an undo.
    uids: Option<Vec<Option<u64>>>,
    /// The secret texts of new tokens, by the index of their document.
    tokens: BTreeMap<usize, String>,
    /// For documents with an outdated `version`: that version, by the index of the document.
    outdated: BTreeMap<usize, u64>,
    /// The warnings of each change.
    warnings: Vec<Vec<String>>,
}

impl Plan {
    async fn check_scripts(&mut self, request: &Request) -> Result<(), Problem> {
        let report = scripts::check_changes(request.ctx.handle(), &self.changes).await?;
        self.warnings.resize(self.changes.len(), Vec::new());
        for (position, warning) in report.warnings {
            self.warnings[position].push(warning);
        }
        if report.errors.is_empty() {
            return Ok(());
        }
        let errors =
            report.errors.into_iter().flat_map(|(position, error)| at_document(position, vec![error]));
        Err(Problem::invalid(errors.collect()))
    }

    fn with_warnings(&self, mut changes: Vec<Applied>) -> Vec<Applied> {
        for (applied, warnings) in changes.iter_mut().zip(&self.warnings) {
            applied.warnings.clone_from(warnings);
        }
        changes
    }
}

async fn plan(request: &Request, wanted: &[Wanted], prune: Option<LabelSelector>) -> Result<Plan, Problem> {
    let seed = request.seed(0)?;
    let mut plan = Plan::default();
    let mut errors = Vec::new();
    for (position, document) in wanted.iter().enumerate() {
        let Wanted { kind, name, body } = document;
        let existing = present(request, *kind, name)?;
        errors.extend(at_document(position, Vec::from_iter(health_probes::check_name(*kind, name).err())));
        let draft =
            match convert::read_over(*kind, body.clone(), existing.as_deref().map(|object| (name, object))) {
                Ok(draft) => draft,
                Err(found) => {
                    errors.extend(at_document(position, found));
                    continue;
                }
            };
        let labels = match labels(draft.labels, existing.as_deref()) {
            Ok(labels) => labels,
            Err(error) => {
                errors.extend(at_document(position, vec![error]));
                continue;
            }
        };
        let prepared =
            match convert::prepare(&request.ctx, *kind, name, draft.spec, existing.as_deref(), seed, wanted)
                .await
            {
                Ok(prepared) => prepared,
                Err(problem) if !problem.errors.is_empty() => {
                    errors.extend(at_document(position, problem.errors));
                    continue;
                }
                Err(problem) => return Err(problem),
            };
        let read_at = body.get("version").and_then(Value::as_u64);
        if let (Some(existing), Some(read_at)) = (&existing, read_at)
            && existing.meta.version != read_at
        {
            plan.outdated.insert(position, read_at);
        }
        let expect = match &existing {
            Some(existing) if prepared.keeps || read_at.is_some() => Expect::Version(existing.meta.version),
            None if prepared.token.is_some() || read_at == Some(0) => Expect::Absent,
            _ => Expect::Any,
        };
        if let Some(text) = prepared.token {
            plan.tokens.insert(position, text);
        }
        let mut change = Change::Put {
            name: name.clone(),
            spec: prepared.spec,
            labels,
            description: draft.description,
            expect,
        };
        super::token::note_creator(request, &mut change)?;
        let mut warnings = prepared.warnings;
        match request.ctx.handle().read(|state| admission::admit(state, &mut change)) {
            Ok(warning) => warnings.extend(warning),
            Err(error) => errors.extend(at_document(position, vec![error])),
        }
        plan.warnings.push(warnings);
        plan.changes.push(change);
    }
    if !errors.is_empty() {
        return Err(Problem::invalid(errors));
    }
    request.authorize(&mut plan.changes)?;
    if let Some(selector) = prune {
        plan.changes.extend(deletions(request, wanted, &selector));
        request.ctx.handle().read(|state| followed_hosts::skip_needless_deletions(state, &mut plan.changes));
    }
    let ambiguous = request.ctx.handle().read(|state| job_review::refusals::of_changes(state, &plan.changes));
    for (position, error) in ssh_keys::errors(&request.ctx, &plan.changes).into_iter().chain(ambiguous) {
        errors.extend(at_document(position, vec![error]));
    }
    plan.check_scripts(request).await?;
    let further = request.ctx.handle().read(|state| consequences::warnings(state, &plan.changes));
    plan.warnings.iter_mut().zip(further).for_each(|(own, further)| own.extend(further));
    if errors.is_empty() { Ok(plan) } else { Err(Problem::invalid(errors)) }
}

/// Deletes all objects that no document names. Users, tokens, groups and identity providers are never deleted, so that an incomplete file locks
/// nobody out. Nor are secrets. Backup plans are deleted only if the documents contain one. Nodes
/// whose machine was launched by the control plane, or by the one that it was restored from, belong to a cluster's scaling, not to the documents.
fn deletions(request: &Request, wanted: &[Wanted], selector: &LabelSelector) -> Vec<Change> {
    let named: BTreeSet<(Kind, &Name)> =
        wanted.iter().map(|document| (document.kind, &document.name)).collect();
    request.ctx.handle().read(|state| {
        Kind::ALL
            .into_iter()
            .filter(|kind| match kind {
                kind if kind.is_of_access() => false,
                // A secret may exist nowhere else, and files rarely list all of them.
                Kind::Secret => false,
                Kind::BackupPlan => wanted.iter().any(|document| document.kind == *kind),
                _ => true,
            })
            .flat_map(|kind| state.objects_of(kind).map(move |(name, object)| (kind, name, object)))
            .filter(|(kind, name, _)| !named.contains(&(*kind, *name)))
            .filter(|(_, _, object)| selector.matches(&object.meta.labels) && !caller::is_login(object))
            .filter(|(_, name, object)| {
                !is_mute_in_effect(state, name, object) && !health_probes::is_derived(&object.spec)
            })
            .filter(|(kind, name, _)| {
                *kind != Kind::Node || state.machine(name).or(state.disowned_machine(name)).is_none()
            })
            .map(|(kind, name, object)| Change::Delete {
                kind,
                name: name.clone(),
                expect: Expect::Version(object.meta.version),
            })
            .collect()
    })
}

/// Whether this is an active maintenance window of the kind that `rscaler mute` and the web page create. Users' files never list such
/// windows.
fn is_mute_in_effect(state: &rscaler_state::State, name: &Name, object: &Object) -> bool {
    let window = object.spec.get::<MaintenanceWindow>();
    let is_mute = name.as_str().strip_prefix("mute-").is_some_and(|rest| {
        is_hash(rest) || ["trigger-", "node-", "cluster-"].iter().any(|what| rest.starts_with(what))
    });
    is_mute && window.is_some_and(|window| window.to > state.clock().wall)
}

fn is_hash(text: &str) -> bool {
    text.len() == 12 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Refuses documents that would undo changes that others made since the documents were read. An outdated document that
/// changes nothing is accepted.
fn refuse_outdated(request: &Request, plan: &Plan) -> Result<(), Problem> {
    if plan.outdated.is_empty() {
        return Ok(());
    }
    let preview =
        request.ctx.handle().read(|state| state.preview(&plan.changes)).map_err(Problem::of_documents)?;
    let mut conflicts = Vec::new();
    let mut errors = Vec::new();
    for (position, read_at) in &plan.outdated {
        let changed = &preview.changed[*position];
        let (before, after) = &preview.objects[*position];
        if changed.effect != Effect::Updated {
            continue;
        }
        let Changed { kind, name, .. } = changed;
        conflicts.push(format!(
            "{} `{name}` was changed after version {read_at}, which the document carries",
            kind.noun()
        ));
        for difference in difference_for(request, name, before.as_ref(), after.as_ref())? {
            let now = short_value(difference.before.as_ref());
            let wanted = short_value(difference.after.as_ref());
            let detail = format!("{now} now, {wanted} in the document");
            errors.push(FieldError::new(format!("/{position}{}", difference.pointer), detail));
        }
    }
    if conflicts.is_empty() {
        return Ok(());
    }
    let detail = format!("{}: read it again, and change that", conflicts.join("; "));
    Err(Problem { errors, ..Problem::conflict(detail) })
}

/// A value for an error message, shortened if it is long.
fn short_value(value: Option<&Value>) -> String {
    let Some(value) = value else { return "absent".to_string() };
    let text = value.to_string();
    match text.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

fn preview(request: &Request, plan: &Plan) -> Result<Vec<Applied>, Problem> {
    let preview =
        request.ctx.handle().read(|state| state.preview(&plan.changes)).map_err(Problem::of_documents)?;
    let mut changes = Vec::new();
    for (changed, (before, after)) in preview.changed.iter().zip(&preview.objects) {
        let mut applied = shown(changed);
        if changed.effect == Effect::Updated {
            applied.diff = difference_for(request, &changed.name, before.as_ref(), after.as_ref())?;
        }
        changes.push(applied);
    }
    Ok(changes)
}

async fn carry_out(request: &Request, plan: &Plan, tried: u32) -> Result<Vec<Applied>, Problem> {
    let command = match &plan.uids {
        Some(uids) => Command::Undo { changes: plan.changes.clone(), uids: uids.clone() },
        None => Command::Configure(plan.changes.clone()),
    };
    let reply = match request.propose(tried, command).await? {
        Ok(reply) => reply,
        Err(SubmitError::Rejected(rejection)) => return Err(Problem::of_documents(rejection)),
        Err(error) => return Err(error.into()),
    };
    let Reply::Configured(changed) = reply else {
        return Err(Problem::internal(&"an unexpected reply to an apply"));
    };
    if let Some(last) = changed.iter().rev().find(|changed| changed.effect != Effect::Unchanged) {
        request.ctx.wait_for(|state| is_applied(state, last).then_some(())).await;
    }
    let mut changes: Vec<Applied> = changed.iter().map(shown).collect();
    for (position, text) in &plan.tokens {
        if let (Some(applied), Some(changed)) = (changes.get_mut(*position), changed.get(*position))
            && changed.effect == Effect::Created
            && is_text_of(request, &changed.name, text)
        {
            applied.token = Some(text.clone());
        }
    }
    Ok(changes)
}

/// Whether this peer has applied the change.
fn is_applied(state: &rscaler_state::State, changed: &Changed) -> bool {
    let object = state.object(changed.kind, &changed.name);
    match changed.effect {
        Effect::Deleted => object.is_none(),
        _ => object.is_some_and(|object| object.meta.version >= changed.version),
    }
}

fn is_text_of(request: &Request, name: &Name, text: &str) -> bool {
    let hashes = request.ctx.handle().keyring().token_hashes(text);
    request.ctx.handle().read(|state| match state.spec(Kind::Token, name) {
        Some(Spec::Token(token)) => hashes.contains(&token.hash),
        _ => false,
    })
}

fn shown(changed: &Changed) -> Applied {
    let effect = match changed.effect {
        Effect::Created => "created",
        Effect::Updated => "updated",
        Effect::Unchanged => "unchanged",
        Effect::Deleted => "deleted",
    };
    Applied {
        kind: changed.kind.as_str().to_string(),
        name: changed.name.to_string(),
        effect: effect.to_string(),
        version: changed.version,
        diff: Vec::new(),
        token: None,
        warnings: Vec::new(),
    }
}
