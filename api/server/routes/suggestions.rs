//! Suggests similar names in an error that says that an object does not exist.

use rscaler_access::VIEW;
use rscaler_access::caller::Caller;
use rscaler_model::{Kind, Name};
use rscaler_types::{Problem, did_you_mean};
use rscaler_util::encodings::Missing;

use crate::context::Context;

/// The codes of the errors that can be about a missing object. Others may quote the output of a host or a provider.
const OWN_CODES: [&str; 7] =
    ["conflict", "forbidden", "invalid", "not_found", "stale", "too_many", "version_moved"];

/// Suggests similar names for the first missing object only, because each suggestion compares all names of the object's kind.
pub(super) fn add_to(problem: &mut Problem, ctx: &Context, caller: &Caller) {
    if !OWN_CODES.contains(&problem.code.as_str()) {
        return;
    }
    let field = problem.errors.iter_mut().find(|error| missing_object(&error.detail).is_some());
    let detail = field.as_ref().map_or(&problem.detail, |error| &error.detail).clone();
    let Some(suggestion) = similar_names(ctx, caller, &detail) else { return };
    let longer = format!("{detail}; {suggestion}");
    // The problem's detail may repeat that of the field.
    problem.detail = problem.detail.replacen(&detail, &longer, 1);
    if let Some(error) = field {
        error.detail = longer;
    }
}

/// Finds names that are similar to that of the missing object, among the names that the caller may list.
fn similar_names(ctx: &Context, caller: &Caller, detail: &str) -> Option<String> {
    let (kind, typed) = missing_object(detail)?;
    let may_list = if kind.is_of_access() { caller.has(VIEW) } else { caller.has_somewhere(VIEW) };
    if !may_list {
        return None;
    }
    let names: Vec<Name> = ctx.handle().read(|state| {
        let is_seen = caller.name_filter(state, kind);
        state.objects_of(kind).map(|(name, _)| name).filter(|name| is_seen(name)).cloned().collect()
    });
    did_you_mean(typed, names.iter().map(Name::as_str).filter(|name| *name != typed))
}

/// The kind and the name of the object that a refusal says does not exist.
fn missing_object(detail: &str) -> Option<(Kind, &str)> {
    let missing = Missing::read(detail)?;
    let kind = Kind::ALL.into_iter().find(|kind| kind.noun() == missing.kind)?;
    Some((kind, missing.name))
}
