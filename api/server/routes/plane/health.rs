//! Health checks and metrics.

use std::time::Duration;

use serde::Serialize;
use tokio::time::Instant;
use utoipa::ToSchema;
use warp::http::{HeaderValue, header};

use crate::context::Context;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::Access;
use rscaler_types::Problem;

/// How long a result of `/readyz` is reused.
const READY_FOR: Duration = Duration::from_millis(500);
/// How long the leader may take to confirm that this peer has caught up.
const CONFIRM_MAX: Duration = Duration::from_secs(2);

/// The peer can serve requests.
#[derive(Serialize, ToSchema)]
struct Ready {
    /// Always `true`: a peer that is not ready answers with status 503.
    ready: bool,
    /// The index of the last log entry that the peer has applied.
    applied: u64,
}

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/healthz", Access::Public, "Checks whether the peer is running", alive)
            .answers_as(200, "It is running.", "text/plain"),
        Endpoint::get("/readyz", Access::Public, "Checks whether the peer can serve requests", ready)
            .describe("It can if it knows the leader and has caught up. Otherwise 503; `errors` lists the parts that are not ready.")
            .answers::<Ready>(200, "It can serve requests."),
        Endpoint::get("/metrics", Access::VIEWER, "Returns metrics for Prometheus", metrics)
            .answers_as(200, "The metrics.", "application/openmetrics-text"),
    ]
}

async fn alive(request: Request) -> Answer {
    request.query()?.finish()?;
    reply::text("text/plain", "ok\n")
}

async fn ready(request: Request) -> Answer {
    request.query()?.finish()?;
    match problems(&request.ctx).await {
        Ok(()) => {
            let mut response = reply::ok(&Ready { ready: true, applied: request.ctx.handle().applied() })?;
            // The UI of another peer asks this before it continues here. The response contains nothing confidential.
            let anybody = HeaderValue::from_static("*");
            response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, anybody);
            Ok(response)
        }
        Err(problems) => Err(Problem::not_ready(problems)),
    }
}

/// Checks all layers. The error has those that are not ready, with the reasons.
async fn problems(ctx: &Context) -> Result<(), Vec<(String, String)>> {
    if let Some((at, answer)) = &*ctx.ready_cache().lock()
        && at.elapsed() < READY_FOR
    {
        return answer.clone();
    }
    let mut problems: Vec<(String, String)> = ctx
        .hooks()
        .readiness
        .iter()
        .filter_map(|part| part.problem().map(|why| (part.layer().to_string(), why)))
        .collect();
    if ctx.handle().leadership().borrow().leader.is_none() {
        problems.push(("leader".to_string(), "no leader is known".to_string()));
    } else {
        match tokio::time::timeout(CONFIRM_MAX, ctx.handle().linearize()).await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => problems.push(("log".to_string(), error.to_string())),
            Err(_) => problems.push((
                "log".to_string(),
                "the leader does not confirm that this peer is caught up".to_string(),
            )),
        }
    }
    if ctx.closing().is_cancelled() {
        problems.push(("peer".to_string(), "it is about to stop".to_string()));
    }
    let answer = if problems.is_empty() { Ok(()) } else { Err(problems) };
    *ctx.ready_cache().lock() = Some((Instant::now(), answer.clone()));
    answer
}

async fn metrics(request: Request) -> Answer {
    request.query()?.finish()?;
    let text = request.ctx.metrics().render(request.ctx.handle());
    reply::text("application/openmetrics-text; version=1.0.0; charset=utf-8", text)
}
