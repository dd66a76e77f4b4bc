//! Configuration objects. All kinds have the same routes.

mod apply;
mod consequences;
mod convert;
mod credentials;
mod difference;
mod documents;
mod followed_hosts;
#[cfg(any(test, feature = "fuzz"))]
mod fuzz;
mod grafana;
pub(crate) mod health_probes;
pub(super) mod history;
pub(crate) mod job_review;
mod kinds;
mod mbean_names;
mod metric_warnings;
pub(crate) mod new_defaults;
mod overlap;
mod references;
mod removed_hosts;
pub(crate) mod scripts;
mod secret;
mod ssh_keys;
mod target_group_warnings;
mod token;
mod user;
mod write;

use std::str::FromStr;
use std::sync::Arc;

use rscaler_access::caller;
use rscaler_model::{Kind, LabelSelector, Name, Object};
use utoipa::openapi::Required;
use warp::http::StatusCode;
use warp::reply::Reply as _;

pub(crate) use apply::{apply_derived, stored_document};
use convert::{Detail, render_for};
pub(crate) use convert::{check_parse, refuse_masked, unsaved};
pub(crate) use difference::revised_fields;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use fuzz::fuzz_documents;
pub(crate) use kinds::describe_kinds;
pub(crate) use metric_warnings::selects_metric;
pub(crate) use token::{derive_secret, token_text};
pub use user::hash_password;
pub(crate) use user::{check_password, seal_password, verify_password};
pub(crate) use write::{TRIES_MAX, merge};

use self::kinds::DocumentType;
use super::endpoint::{Answer, Endpoint};
use super::reply;
use crate::request::{Query, Request, missing};
use rscaler_access::{Access, right_to_change};
use rscaler_state::State;
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::{Document, List, Patch, Resource};

/// The approximate maximum size of a page.
pub(super) const PAGE_BYTES_MAX: usize = 8 << 20;

/// The routes of all kinds, and `POST /api/v1/apply`.
pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_kinds = Kind::ALL.into_iter().flat_map(|kind| (DocumentType::of(kind).endpoints)());
    apply::endpoints()
        .into_iter()
        .chain(history::endpoints())
        .chain(references::endpoints())
        .chain(secret::endpoints())
        .chain(grafana::endpoints())
        .chain(of_kinds)
        .collect()
}

fn endpoints_of<T: Document>() -> Vec<Endpoint> {
    let kind = T::KIND;
    let many = format!("/api/v1/{}", kind.plural());
    let one = format!("{many}/{{name}}");
    let reads = if kind.is_of_access() { Access::VIEWER } else { Access::VIEWER.somewhere() };
    let writes = right_to_change(kind);
    let handler = move |request| list(kind, filters_of::<T>, request);
    let mut list = Endpoint::get(&many, reads, &format!("Lists {}, by name", kind.plural()), handler)
        .pages()
        .query("selector", "Only objects with these labels, such as `app=web,tier!=db,owner,!old`.")
        .query("name", "Only the object of this name. If there is none, the list is empty.");
    for (filter, description, _) in T::FILTERS {
        list = list.query(filter, description);
    }
    let a = if kind.as_str().starts_with(['a', 'e', 'i', 'o']) { "an" } else { "a" };
    vec![
        list.answers::<List<Resource<T>>>(200, "One page of the list."),
        Endpoint::post(&many, writes, &format!("Creates {a} {kind}"), move |request| {
            write::create(kind, request)
        })
        .body::<Resource<T>>()
        .answers::<Resource<T>>(201, "It was created. `Location` is its path."),
        Endpoint::get(&one, reads, &format!("Shows {a} {kind}"), move |request| show(kind, request))
            .header("If-None-Match", "If the object still has this ETag, the answer is 304.")
            .answers::<Resource<T>>(200, "The object, with its ETag.")
            .answers_nothing(304, "The object has not changed."),
        Endpoint::put(&one, writes, &format!("Creates or replaces {a} {kind}"), move |request| {
            write::put(kind, request)
        })
        .guarded()
        .header("If-None-Match", "`*`: only if the object does not exist yet.")
        .body::<Resource<T>>()
        .answers::<Resource<T>>(200, "It was replaced, or was the same already.")
        .answers::<Resource<T>>(201, "It was created."),
        Endpoint::patch(&one, writes, &format!("Changes fields of {a} {kind}"), move |request| {
            write::patch(kind, request)
        })
        .describe("The body is a JSON merge patch (RFC 7396): its fields replace those of the object, `null` removes a field.")
        .guarded()
        .body_as::<Patch<Resource<T>>>(&["application/merge-patch+json", "application/json"], Required::True)
        .answers::<Resource<T>>(200, "It was changed, or was the same already."),
        Endpoint::delete(&one, writes, &format!("Deletes {a} {kind}"), move |request| {
            write::delete(kind, request)
        })
        .guarded()
        .answers_nothing(204, "It was deleted."),
    ]
}

/// Whether an object passes the filters that its kind has of its own.
type Filters = Box<dyn Fn(&State, &Object) -> bool + Send>;

fn filters_of<T: Document>(query: &mut Query) -> Filters {
    let mut filters = Vec::new();
    for (parameter, _, passes) in T::FILTERS {
        filters.extend(query.text(parameter).map(|wanted| (*passes, wanted)));
    }
    Box::new(move |state, object| {
        let lookup = |kind, name: &Name| state.object(kind, name).map(|object| &object.spec);
        let passes_all =
            |content: &T::Content| filters.iter().all(|(passes, wanted)| passes(content, &lookup, wanted));
        filters.is_empty() || object.spec.get().is_some_and(passes_all)
    })
}

async fn list(kind: Kind, filters_of: fn(&mut Query) -> Filters, request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let cursor = cursor::<Name>(&mut query)?;
    let selector = query.value::<LabelSelector>("selector")?.unwrap_or_default();
    let only = query.text("name");
    let filters = filters_of(&mut query);
    query.finish()?;
    let caller = request.caller()?;
    let mut found: Vec<(Name, Arc<Object>)> = request.ctx.handle().read(|state| {
        let is_seen = caller.name_filter(state, kind);
        state
            .objects_of(kind)
            .filter(|(name, _)| cursor.as_ref().is_none_or(|cursor| *name > cursor))
            .filter(|(name, _)| only.as_ref().is_none_or(|only| name.as_str() == only))
            .filter(|(name, object)| !caller::is_login(object) || caller::caller(state, name).is_some())
            .filter(|(_, object)| selector.matches(&object.meta.labels))
            .filter(|(_, object)| filters(state, object))
            .filter(|(name, _)| is_seen(name))
            .take(limit + 1)
            .map(|(name, object)| (name.clone(), Arc::clone(object)))
            .collect()
    });
    let mut more = found.len() > limit;
    found.truncate(limit);
    let mut items = Vec::new();
    let mut bytes = 0;
    for (name, object) in &found {
        // Objects may contain scripts of up to 1 MiB, so a page ends early if it gets too large.
        if bytes > PAGE_BYTES_MAX {
            more = true;
            break;
        }
        let item = render_for(&request, name, object, Detail::Summary)?;
        bytes += weight(&item);
        items.push(item);
    }
    let last = items.len().checked_sub(1).and_then(|last| found.get(last));
    let next = if more { last.map(|(name, _)| name.to_string()) } else { None };
    reply::ok(&List { items, next })
}

/// The approximate size of a value as JSON.
pub(super) fn weight(value: &serde_json::Value) -> usize {
    match value {
        serde_json::Value::String(text) => text.len() + 2,
        serde_json::Value::Array(items) => items.iter().map(weight).sum::<usize>() + 2,
        serde_json::Value::Object(fields) => {
            fields.iter().map(|(key, value)| key.len() + 4 + weight(value)).sum::<usize>() + 2
        }
        _ => 8,
    }
}

/// Reads the parameter `cursor`: the end of the previous page.
pub(crate) fn cursor<T: FromStr>(query: &mut Query) -> Result<Option<T>, Problem> {
    query
        .text("cursor")
        .map(|text| {
            text.parse()
                .map_err(|_| Problem::malformed("parameter `cursor` must be the `next` of the previous page"))
        })
        .transpose()
}

async fn show(kind: Kind, request: Request) -> Answer {
    let name = request.name(0, kind)?;
    request.query()?.finish()?;
    let caller = request.caller()?;
    let object = request.ctx.handle().read(|state| {
        caller.need_to_see(state, &ResourceRef::Object(kind, name.clone()))?;
        state.object(kind, &name).cloned().ok_or_else(|| missing(kind, &name))
    })?;
    if request.has_version(object.meta.version) {
        let mut response = warp::reply().into_response();
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        return Ok(response);
    }
    reply::object(StatusCode::OK, &render_for(&request, &name, &object, Detail::Whole)?, object.meta.version)
}
