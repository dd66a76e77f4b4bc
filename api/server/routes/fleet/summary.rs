//! The table that sums up all hosts: availability, days until a disk is full, and facts.

use std::time::Instant;

use rscaler_access::Access;
use rscaler_model::{ClusterSelector, Name};
use rscaler_promql::StorageError;
use rscaler_querier::summary;
use rscaler_types::{ColumnSet, NodeSummary, Problem, read};
use warp::http::StatusCode;

use crate::blocking;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::prometheus::{TIMEOUT_MAX, querier_for};
use crate::routes::reply;
use crate::routes::samples::moment;

const USUAL_PERIOD_MS: i64 = 30 * 86_400_000;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/node-summary", Access::VIEWER.somewhere(), "Sums up each host in a row", table)
            .describe("Only the availability depends on the period. The other columns say what is known now.")
            .query("columns", "One or more of `availability`, `disks`, `system` and `updates`, with commas between them. Default: `availability`.")
            .query("from", "When the period begins: RFC 3339, ms since the Unix epoch, or relative to now, such as `-7d`. Default: 30 days before its end.")
            .query("to", "When it ends. Default: now.")
            .query("cluster", "Only hosts of this cluster, and only their time in it.")
            .answers::<NodeSummary>(200, "The whole table."),
    ]
}

async fn table(request: Request) -> Answer {
    let now = request.ctx.now_exactly().0;
    let mut query = request.query()?;
    let sets = sets_in(query.text("columns").as_deref().unwrap_or("availability"))?;
    let to = moment(&mut query, "to", now)?.unwrap_or(now).clamp(0, now);
    let from = moment(&mut query, "from", now)?.unwrap_or(to - USUAL_PERIOD_MS).max(0);
    let cluster = query.value::<Name>("cluster")?.map_or(ClusterSelector::All, ClusterSelector::Named);
    query.finish()?;
    if from >= to {
        return Err(Problem::malformed("the period must begin before its end, and in the past"));
    }
    let deadline = Instant::now() + TIMEOUT_MAX;
    let permit = request.ctx.queries().acquire(&request.caller()?.actor);
    let permit = tokio::time::timeout_at(deadline.into(), permit).await;
    let permit =
        permit.map_err(|_| Problem::unavailable("the table has waited too long for other queries"))??;
    let (querier, _cancel) = querier_for(&request, deadline)?;
    let work = blocking::spawn(move || {
        let _permit = permit;
        let table = summary::of_hosts(&querier.within_any(&[cluster]), &sets, &(from..to), now);
        reply::ok(&table.map_err(problem)?)
    });
    work.await.map_err(|error| Problem::internal(&error))?
}

fn sets_in(text: &str) -> Result<Vec<ColumnSet>, Problem> {
    let mut sets = Vec::new();
    for word in text.split(',') {
        let set = read(word.into())
            .map_err(|error| Problem::malformed(format!("parameter `columns`: {}", error.detail)))?;
        if !sets.contains(&set) {
            sets.push(set);
        }
    }
    Ok(sets)
}

fn problem(error: StorageError) -> Problem {
    match error {
        StorageError::TooManySeries => Problem::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            "invalid",
            "there are too many hosts or series: choose a cluster, or a shorter period",
        ),
        StorageError::Failed(why) => Problem::unavailable(why),
    }
}
