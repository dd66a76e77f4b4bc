//! The history of a host: what was done on it, and its reboots. Its page, its graphs' marks, `describe` and the timelines of
//! incidents all show this one list.

pub(crate) mod boots;
pub(crate) mod changes;
pub(crate) mod fold;
mod mutes;

use rscaler_access::caller::Caller;
use rscaler_access::{Access, VIEW};
use rscaler_model::{EventKind, Kind, Name, Timestamp};
use rscaler_state::{State, host_history};
use rscaler_types::{HostChange, List};

use self::changes::{History, Position};
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::cursor;
use crate::routes::samples::moment;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let summary = "Lists what was done on a host, and its reboots";
    vec![
        Endpoint::get("/api/v1/nodes/{name}/history", Access::VIEWER.somewhere(), summary, list)
            .describe(
                "It is made from the runs, events and samples that are still kept, also for a host that was removed. Repeats \
                 with the same result are folded within a page.",
            )
            .pages()
            .query("from", "Only since this time: RFC 3339, ms since the Unix epoch, or relative to now, such as `-1h`.")
            .query("to", "Only before this time.")
            .answers::<List<HostChange>>(200, "Newest first."),
    ]
}

async fn list(request: Request) -> Answer {
    let host = request.name(0, Kind::Node)?;
    let mut query = request.query()?;
    let now = request.ctx.now().0;
    let limit = query.limit()?;
    let after = cursor::<Position>(&mut query)?;
    let from = Timestamp(moment(&mut query, "from", now)?.unwrap_or(0));
    let to = Position::first_at(Timestamp(moment(&mut query, "to", now)?.unwrap_or(i64::MAX)));
    query.finish()?;
    let before = after.map_or(to, |after| after.min(to));

    let caller = request.caller()?;
    let handle = request.ctx.handle();
    if !handle.read(|state| may_see(state, caller, &host)) {
        return Err(caller.lacks(VIEW, &format!(" for host `{host}`")));
    }
    let boots = boots::read(&request, &host, from..before.at).await?;
    let page = handle.read(|state| {
        let history = History::of_host(state, caller, &host, from, &boots);
        let is_known = state.node(&host).is_some() || state.former_nodes_named(&host).next().is_some();
        (is_known || !history.is_empty()).then(|| history.page(Position::first_at(from)..before, limit))
    });
    let page = page.ok_or_else(|| missing(Kind::Node, &host))?;
    reply::ok(&List { items: page.changes, next: page.next.map(|cursor| cursor.to_string()) })
}

/// Whether the caller may see the history of this host name. Each entry is also checked separately, because the name may have belonged to
/// somebody else's host.
fn may_see(state: &State, caller: &Caller, host: &Name) -> bool {
    caller.sees_node(state, host)
        || state.former_nodes_named(host).any(|former| caller.has_for_former(state, VIEW, former))
        || host_history::events_of(state, Kind::Node, host)
            .any(|event| matches!(event.kind, EventKind::Deleted(..)) && caller.sees_event(state, event))
}
