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
use rscaler_handle::{Handle, Member};
use rscaler_model::{PeerId, PeerRole};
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
            .describe("It can if it knows the leader, has caught up, and votes unless it is meant to be a learner. Otherwise 503; `errors` lists the parts that are not ready.")
            .answers::<Ready>(200, "It can serve requests."),
        Endpoint::get("/metrics", Access::QUERIER, "Returns metrics for Prometheus", metrics)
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
            Ok(Ok(_)) => {
                problems.extend(vote_problem(ctx.handle()).await.map(|why| ("vote".to_string(), why)))
            }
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

/// Returns why this peer's vote is still pending, if it is. A rolling update stops the next peer as soon as this one is ready, and a
/// majority must remain after that.
async fn vote_problem(handle: &Handle) -> Option<String> {
    let local = handle.local();
    let role = handle.read(|state| state.peer(local).map(|peer| peer.role))?;
    why_vote_is_pending(local, role, &handle.members().await)
}

fn why_vote_is_pending(local: PeerId, role: PeerRole, members: &[Member]) -> Option<String> {
    if role == PeerRole::Learner {
        return None;
    }
    let Some(own) = members.iter().find(|member| member.peer == local && member.voter) else {
        return Some("this peer is meant to vote, and the leader has not promoted it yet".to_string());
    };
    // Until the replaced peer has been removed, a majority needs one more vote.
    let replaced =
        members.iter().find(|member| member.peer != local && member.addr == own.addr && member.is_counted)?;
    Some(format!("peer {}, which this peer replaces, still counts as a voter", replaced.peer))
}

async fn metrics(request: Request) -> Answer {
    request.query()?.finish()?;
    let text = request.ctx.metrics().render(request.ctx.handle());
    reply::text("application/openmetrics-text; version=1.0.0; charset=utf-8", text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(peer: u64, addr: &str, voter: bool) -> Member {
        Member {
            peer: PeerId(peer),
            addr: addr.to_string(),
            voter,
            is_counted: voter,
            answers: true,
            last_log: None,
            applied: None,
            refuses: None,
        }
    }

    #[test]
    fn a_peer_that_is_meant_to_vote_is_ready_once_it_has_taken_its_place() {
        let half_promoted = Member { is_counted: true, ..member(4, "c", false) };
        let table = [
            ("no member yet", PeerRole::Voter, vec![member(1, "a", true)], false),
            ("not promoted", PeerRole::Voter, vec![member(4, "c", false)], false),
            ("half promoted", PeerRole::Voter, vec![half_promoted], false),
            (
                "beside the replaced peer",
                PeerRole::Voter,
                vec![member(3, "c", true), member(4, "c", true)],
                false,
            ),
            (
                "another is not promoted",
                PeerRole::Voter,
                vec![member(4, "c", true), member(5, "d", false)],
                true,
            ),
            ("meant to be a learner", PeerRole::Learner, vec![member(4, "c", false)], true),
        ];
        for (case, role, members, is_ready) in table {
            assert_eq!(why_vote_is_pending(PeerId(4), role, &members).is_none(), is_ready, "{case}");
        }
    }
}
