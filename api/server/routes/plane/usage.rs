//! How much space stored data takes, and how much it may take.

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::caller::Caller;
use rscaler_access::{Access, VIEW};
use rscaler_state::State;
use rscaler_types::ResourceRef;
use rscaler_types::{Counts, Kind, List, Usage};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/usage",
            Access::VIEWER.somewhere(),
            "Shows how much space stored data takes, and how much it may take",
            show,
        )
        .pages()
        .answers::<List<Usage>>(
            200,
            "If a limit is reached, the oldest data is deleted; for the configuration, changes that need more are refused.",
        ),
        Endpoint::get("/api/v1/counts", Access::VIEWER.somewhere(), "Counts the clusters and hosts", count)
            .answers::<Counts>(200, "How many of them the caller may see."),
    ]
}

async fn show(request: Request) -> Answer {
    let usage = request.ctx.handle().read(|state| state.usage());
    reply::paged(request.query()?, usage.into_iter().map(show_usage))
}

fn show_usage(usage: rscaler_state::Usage) -> Usage {
    let rscaler_state::Usage { what, count, bytes, bytes_max } = usage;
    Usage { what: what.to_string(), count: count as u64, bytes, bytes_max }
}

async fn count(request: Request) -> Answer {
    request.query()?.finish()?;
    let caller = request.caller()?;
    reply::ok(&request.ctx.handle().read(|state| Counts {
        clusters: count_visible(state, caller, Kind::Cluster),
        nodes: count_visible(state, caller, Kind::Node),
    }))
}

fn count_visible(state: &State, caller: &Caller, kind: Kind) -> usize {
    let sees_all = caller.has(VIEW);
    let objects = state.objects_of(kind);
    objects
        .filter(|(name, _)| sees_all || caller.sees(state, &ResourceRef::Object(kind, (*name).clone())))
        .count()
}
