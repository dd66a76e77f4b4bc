//! The earlier versions of objects, and undoing changes. Both read the audit trail, which keeps each changed
//! object as it was before and after, but without its sealed values.

mod losses;
mod settings;
mod undo;

use std::sync::Arc;

use rscaler_access::Access;
use rscaler_model::{Event, EventId, Kind, Name};
use rscaler_types::{ApplyAnswer, HistoryEntry, List, Problem, Undo};

use super::{PAGE_BYTES_MAX, cursor, revised_fields, weight};
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::plane::events::newest_matches;
use crate::routes::reply;

pub(super) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/history", Access::VIEWER.somewhere(), "Lists the changes of objects and settings, newest first", list)
            .pages()
            .query("kind", "Only objects of this kind, such as `node`.")
            .query("name", "Only objects with this name.")
            .query("own", "`true`: only what the caller has changed.")
            .answers::<List<HistoryEntry>>(200, "One page of the list."),
        Endpoint::post("/api/v1/undo", Access::OPERATOR.somewhere(), "Undoes a change, or brings back a version", undo::undo)
            .describe(
                "An object that can't be brought back stays as it is: its `effect` is `unchanged`, and its `warnings` say why. \
                 The others are changed together, or not at all. Users, tokens, groups, identity providers and \
                 overwritten passwords never come back. For a day, secrets do, and an object gets back what belonged to it, such as \
                 its passwords, releases, host keys and samples. Each object needs the same rights as for changing it by hand.",
            )
            .body::<Undo>()
            .answers::<ApplyAnswer>(200, "What was changed, or would be."),
    ]
}

fn kind_of(word: &str) -> Result<Kind, Problem> {
    Kind::meant_by(word).ok_or_else(|| Problem::malformed("`kind` must be a kind of object, such as `node`"))
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let limit = query.limit()?;
    let before = cursor::<EventId>(&mut query)?;
    let kind = query.text("kind").as_deref().map(kind_of).transpose()?;
    let name = query.value::<Name>("name")?;
    let only_own = query.flag("own")?;
    query.finish()?;
    let actor = &request.caller()?.actor;
    let found = newest_matches(&request, before, limit + 1, |_, event| {
        let is_wanted = match event.kind.changed_object() {
            Some((its_kind, its_name)) => {
                kind.is_none_or(|kind| kind == its_kind) && name.as_ref().is_none_or(|name| name == its_name)
            }
            None => kind.is_none() && name.is_none() && HistoryEntry::of(event, event.id).is_some(),
        };
        is_wanted && (!only_own || event.origin.actor == *actor)
    })
    .await?;
    let mut items = Vec::new();
    let mut bytes = 0;
    for event in found.iter().take(limit) {
        if bytes > PAGE_BYTES_MAX {
            break;
        }
        let entry = entry(&request, event)?;
        bytes += entry
            .diff
            .iter()
            .flat_map(|change| change.before.iter().chain(&change.after))
            .map(weight)
            .sum::<usize>();
        items.push(entry);
    }
    let has_more = items.len() < found.len();
    let next = if has_more { items.last().map(|last| last.event.to_string()) } else { None };
    reply::ok(&List { items, next })
}

fn entry(request: &Request, event: &Arc<Event>) -> Result<HistoryEntry, Problem> {
    let batch = request.ctx.handle().read(|state| state.batch_of(event.id));
    let entry = HistoryEntry::of(event, *batch.start());
    let mut entry = entry.ok_or_else(|| Problem::internal(&"an event without a change"))?;
    entry.diff = revised_fields(request.ctx.handle(), request.caller()?, event)?;
    Ok(entry)
}
