//! Rewords an error response if the request has `x-rscaler-readable`. Other clients get the wording of earlier releases.

use rscaler_access::VIEW;
use rscaler_access::caller::Caller;
use rscaler_model::Name;
use rscaler_types::{Problem, did_you_mean, old_wording};

use crate::context::Context;

/// The error codes that are safe to reword, because their messages put all external text in quotes. Other messages may contain
/// unquoted output of a host or a provider.
const OWN_CODES: [&str; 7] =
    ["conflict", "forbidden", "invalid", "not_found", "stale", "too_many", "version_moved"];

/// Replaces "node" with "host" in an error, and suggests similar names if an object does not exist.
pub(super) fn reword(ctx: &Context, caller: &Caller, problem: &mut Problem) {
    if let Some(mistake) = old_wording::query_mistake(&problem.detail) {
        problem.detail = mistake.to_string();
    }
    if !OWN_CODES.contains(&problem.code.as_str()) {
        return;
    }
    suggest_names(ctx, caller, problem);
    problem.detail = old_wording::in_host_words(&problem.detail);
    for error in &mut problem.errors {
        error.detail = old_wording::in_host_words(&error.detail);
    }
}

/// Suggests similar names for the first missing object only, because each suggestion compares all names of the object's kind.
fn suggest_names(ctx: &Context, caller: &Caller, problem: &mut Problem) {
    let field = problem.errors.iter_mut().find(|error| old_wording::missing_object(&error.detail).is_some());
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
    let (kind, typed) = old_wording::missing_object(detail)?;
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
