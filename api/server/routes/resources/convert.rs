//! Converts documents to the replicated form and back. Secrets are encrypted and passwords are hashed here, before
//! anything is submitted to the log.

use std::collections::BTreeMap;

use rscaler_access::Sight;
use rscaler_command::{Change, Expect};
use rscaler_model::{Action, Counter, CounterSource, Kind, Name, Object, Parse, Spec};
use serde_json::Value;

use super::credentials::Sealer;
use super::documents::Wanted;
use super::kinds::DocumentType;
use super::{mbean_names, overlap, secret, token, user};
use crate::context::Context;
use crate::request::{Request, Seed};
use rscaler_types::Problem;
use rscaler_types::{Draft, FieldError, Fields, masks};

/// How much of an object is returned.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    /// Everything except secrets.
    Whole,
    /// Everything except secrets and the content of files.
    Summary,
}

/// An object that is ready to be submitted.
pub(crate) struct Prepared {
    pub(crate) spec: Spec,
    /// Whether the object keeps a part of the stored one, such as a password. It may then replace only exactly that version.
    pub(crate) keeps: bool,
    /// The secret text of a new token. If the request is repeated, it is the same text again.
    pub(crate) token: Option<String>,
    /// What the caller should know about a document that is accepted.
    pub(crate) warnings: Vec<String>,
}

/// Reads a document of a kind.
pub(super) fn read(kind: Kind, body: Value) -> Result<Draft<Fields>, Vec<FieldError>> {
    (DocumentType::of(kind).read)(body)
}

/// Reads a document that a client has sent to replace `existing`. It must have no masked values, except that the admins of a cluster
/// may send its `follow` back as they were shown it.
pub(super) fn read_over(
    kind: Kind,
    mut body: Value,
    existing: Option<(&Name, &Object)>,
) -> Result<Draft<Fields>, Vec<FieldError>> {
    if let (Kind::Cluster, Some((name, object)), Some(follow)) = (kind, existing, body.get_mut("follow"))
        && let Ok(mut stored) = render(name, object, Detail::Whole)
        && concealed(Kind::Cluster, stored.clone(), Sight::ExceptInventory)["follow"] == *follow
    {
        *follow = stored["follow"].take();
    }
    refuse_masked(&mut body)?;
    read(kind, body)
}

/// Refuses a document or a request that has masks in place of its values.
pub(crate) fn refuse_masked(body: &mut Value) -> Result<(), Vec<FieldError>> {
    let detail = "`***` stands for a value that was hidden from whoever read this: write the real value, or `{secret: NAME}`";
    let errors = Vec::from_iter(masks::masked_fields(body).into_iter().map(|at| FieldError::new(at, detail)));
    if errors.is_empty() { Ok(()) } else { Err(errors) }
}

/// Converts an object to a document with all its values. For a client, use [`render_for`].
pub(super) fn render(name: &Name, object: &Object, detail: Detail) -> Result<Value, Problem> {
    (DocumentType::of(object.spec.kind()).render)(name, object, detail)
}

/// Converts an object to a document for the sender of a request.
pub(super) fn render_for(
    request: &Request,
    name: &Name,
    object: &Object,
    detail: Detail,
) -> Result<Value, Problem> {
    let caller = request.caller()?;
    let kind = object.spec.kind();
    let document = render(name, object, detail)?;
    if kind == Kind::File && detail == Detail::Summary {
        return Ok(document);
    }
    Ok(concealed(kind, document, request.ctx.handle().read(|state| caller.sight_of(state, name, object))))
}

/// Returns the document without the values that are out of sight.
pub(super) fn concealed(kind: Kind, mut document: Value, sight: Sight) -> Value {
    match (sight, &mut document) {
        (Sight::Masked, Value::Object(fields)) if kind == Kind::File => {
            fields.retain(|field, _| !field.starts_with("content"));
        }
        (Sight::Masked, document) => masks::mask(document),
        (Sight::ExceptInventory, document) => document.get_mut("follow").into_iter().for_each(masks::mask),
        (Sight::Whole, _) => {}
    }
    document
}

/// Converts the fields to their replicated form, to replace `existing`. If there is a `seed`, the text of a new token
/// is derived from it, so that a repeated request returns the same text ([`crate::request::Request::seed`]).
/// `beside` are the documents that are applied together with this one.
pub(super) async fn prepare(
    ctx: &Context,
    kind: Kind,
    name: &Name,
    fields: Fields,
    existing: Option<&Object>,
    seed: Option<Seed>,
    beside: &[Wanted],
) -> Result<Prepared, Problem> {
    let mut prepared = match fields {
        Fields::Ready(spec) => {
            check_parse(&spec, existing)?;
            let overlap = spec.get::<Counter>().and_then(|counter| overlap_of(ctx, beside, name, counter));
            let mut warnings = Vec::new();
            if let Some(warning) = spec.get::<Action>().and_then(Action::playbook_warning) {
                warnings.push(format!("action `{name}`: {warning}"));
            }
            warnings.extend(mbean_names::warning(&spec).into_iter().chain(overlap));
            Ok(Prepared { spec, keeps: false, token: None, warnings })
        }
        Fields::Credentials(convert) => {
            let keyring = ctx.handle().keyring();
            let mut sealer = Sealer::new(&keyring, kind, name, existing);
            let spec = convert(&mut |field, given| sealer.seal(field, given))?;
            Ok(Prepared { spec, keeps: sealer.keeps, token: None, warnings: sealer.warnings })
        }
        Fields::Secret(secret) => secret::prepare(ctx, name, secret, existing),
        Fields::User(user) => user::prepare(ctx, name, user, existing).await,
        Fields::Token(token) => token::prepare(ctx, name, &token, existing, seed),
    }?;
    if let Some(existing) = existing {
        super::new_defaults::keep_until_upgraded(&existing.spec, &mut prepared.spec);
    }
    Ok(prepared)
}

/// Reads and checks a document as if it were saved, for a test. It may keep the credentials of the stored object of its name.
pub(crate) async fn unsaved(request: &mut Request, kind: Kind) -> Result<(Name, Spec), Problem> {
    let body = request.document(request.ctx.limits().body_bytes_max, None).await?;
    let draft = read_over(kind, body.to_document_of(kind), None).map_err(Problem::invalid)?;
    let name = draft.name.ok_or_else(|| Problem::field("/name", "this field is needed"))?;
    let existing = super::write::present(request, kind, &name)?;
    let spec = prepare(&request.ctx, kind, &name, draft.spec, existing.as_deref(), None, &[]).await?.spec;
    let change = Change::Put {
        name: name.clone(),
        spec: spec.clone(),
        labels: Default::default(),
        description: String::new(),
        expect: Expect::Any,
    };
    request.ctx.handle().read(|state| state.preview(&[change]))?;
    Ok((name, spec))
}

/// Only a counter that has `parse: prometheus` may keep it. Converting such a counter would rename its series, and so break its triggers.
pub(crate) fn check_parse(spec: &Spec, existing: Option<&Object>) -> Result<(), Problem> {
    if joins_labels(spec) && !existing.is_some_and(|object| joins_labels(&object.spec)) {
        let detail = "write `parse: metrics` to read Prometheus's text format. Only a counter that has `prometheus` already can keep it";
        return Err(Problem::field("/parse", detail));
    }
    Ok(())
}

fn joins_labels(spec: &Spec) -> bool {
    let source = spec.get::<Counter>().map(|counter| &counter.source);
    matches!(source, Some(CounterSource::Ssh(ssh)) if ssh.parse == Parse::Prometheus)
}

/// Compares a counter with the others, as they will be once `documents` are applied.
fn overlap_of(ctx: &Context, documents: &[Wanted], name: &Name, counter: &Counter) -> Option<String> {
    if !overlap::is_possible(counter) {
        return None;
    }
    let given: BTreeMap<_, _> = documents
        .iter()
        .filter(|document| document.kind == Kind::Counter)
        .map(|document| (&document.name, &document.body))
        .collect();
    let is_alike = |body: &Value| given.get(name).is_some_and(|own| own["type"] == body["type"]);
    let alike = given.iter().filter(|(other, body)| **other != name && is_alike(body));
    let future: Vec<_> = alike
        .take(overlap::COMPARED_MAX)
        .filter_map(|(other, body)| match read(Kind::Counter, Value::clone(body)).ok()?.spec {
            Fields::Ready(Spec::Counter(counter)) => Some((*other, counter)),
            _ => None,
        })
        .collect();
    ctx.handle().read(|state| {
        let kept =
            state.objects_of(Kind::Counter).filter(|(other, _)| *other != name && !given.contains_key(other));
        let kept = kept.filter_map(|(other, object)| Some((other, object.spec.get::<Counter>()?)));
        overlap::warning(counter, kept.chain(future.iter().map(|(other, counter)| (*other, &**counter))))
    })
}
