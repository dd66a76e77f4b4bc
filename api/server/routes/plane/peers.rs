//! The peers of the control plane.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_command::{Activity, Command};
use rscaler_handle::EngineError;
use rscaler_model::PeerId;
use rscaler_model::secrets::join_token;
use tokio::time::{Instant, sleep};
use utoipa::openapi::Required;
use warp::http::{HeaderValue, StatusCode, header};

use crate::request::Request;
use crate::routes::ask::{ask, peer_name};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::resources::derive_secret;
use rscaler_access::Access;
use rscaler_types::Problem;
use rscaler_types::{
    Diagnosis, IssuedToken, JoinToken, List, NewLeader, Peer, PeerRole, Span, Steadiness, Subject, Time,
};

/// The longest time for which a join token can be valid.
const TOKEN_LIFE_MAX: Duration = Duration::from_secs(3600);

/// How long it may take until a peer that is to be removed has lost its vote. It may first have to hand over
/// leadership.
const VOTE_TIMEOUT: Duration = Duration::from_secs(15);
const VOTE_INTERVAL: Duration = Duration::from_millis(100);

/// How long a peer may take to examine its machine. It gives Java and Python 30 s to start.
const DIAGNOSIS_TIMEOUT: Duration = Duration::from_secs(35);

/// How long this peer may take to gather the records of all peers.
const STEADINESS_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/peers", Access::VIEWER.somewhere(), "Lists the peers of the control plane", list)
            .describe("The log positions come from the leader, if it answers within half a second.")
            .pages()
            .answers::<List<Peer>>(200, "Sorted by number."),
        Endpoint::get("/api/v1/steadiness", Access::VIEWER.somewhere(), "Shows what has disturbed the control plane", steadiness)
            .describe(
                "Unplanned elections, expired leases and lost sessions of the last hour, with their likely causes. All peers are \
                 asked for what they have measured. It needs no leader.",
            )
            .answers::<Steadiness>(200, "The numbers and their causes."),
        Endpoint::get("/api/v1/peers/{id}/diagnosis", Access::OPERATOR, "Lets a peer examine its machine", diagnose)
            .within(DIAGNOSIS_TIMEOUT.saturating_add(Duration::from_secs(7)))
            .describe("For `rscaler doctor`. The peer looks at its disk and its certificate, and tries Java, Python and its sandbox.")
            .answers::<Diagnosis>(200, "What it has found."),
        Endpoint::post("/api/v1/peers/{id}/promote", Access::ADMIN, "Makes a learner a voter", promote)
            .describe("It becomes a voter once it has caught up.")
            .answers_nothing(204, "The role will change soon."),
        Endpoint::post("/api/v1/peers/{id}/demote", Access::ADMIN, "Makes a voter a learner", demote)
            .answers_nothing(204, "The role will change soon."),
        Endpoint::post("/api/v1/peers/{id}/drain", Access::ADMIN, "Drains a peer: gives it no new work", drain)
            .describe(
                "Other peers take over its hosts and its leadership at once. Tasks that it already runs continue; \
                 `GET /api/v1/peers` shows how many there are. If there is no other peer, it keeps working.",
            )
            .answers_nothing(204, "The peer gets no new work."),
        Endpoint::post("/api/v1/peers/{id}/resume", Access::ADMIN, "Gives a drained peer work again", resume)
            .answers_nothing(204, "The peer gets new work again."),
        Endpoint::delete("/api/v1/peers/{id}", Access::ADMIN, "Removes a peer permanently", remove)
        .describe(
            "Drain the peer first, and wait until it has no tasks and no hosts: tasks that it still runs are lost, or run again by \
             another peer if their action allows that. A token whose text is on the disk of the peer, such as `admin` on the first \
             peer, is deleted as well. The removal is refused if you use that token for this request, or if nobody else could \
             manage the control plane afterwards. If the peer is a voter, it first loses its vote, which takes a few seconds.",
        )
        .query("dry_run", "`true`: only check whether the peer can be removed.")
        .answers_nothing(204, "The peer was removed. Its machine can be stopped."),
        Endpoint::post("/api/v1/peers/leader", Access::ADMIN, "Transfers leadership to another voter", transfer)
            .body::<NewLeader>()
            .answers_nothing(204, "The peer is the leader, or will be soon."),
        Endpoint::post(
            "/api/v1/peers/rotate-keys",
            Access::ADMIN,
            "Replaces the keys that encrypt secrets",
            rotate_keys,
        )
        .describe(
            "This also happens if a peer is removed. Logins and tokens keep working, tickets of browser sessions do not.",
        )
        .answers_nothing(204, "Started. It is complete when `has_keys` is true for all peers that are alive."),
        Endpoint::post(
            "/api/v1/peers/join-tokens",
            Access::ADMIN,
            "Creates a join token for a new peer",
            join_token,
        )
        .body_as::<JoinToken>(&["application/json"], Required::False)
        .answers::<IssuedToken>(201, "The token. It is returned only once."),
    ]
}

async fn list(request: Request) -> Answer {
    let query = request.query()?;
    let handle = request.ctx.handle();
    let leadership = *handle.leadership().borrow();
    let members: BTreeMap<PeerId, _> =
        handle.members().await.into_iter().map(|member| (member.peer, member)).collect();
    let leaders_last = leadership.leader.and_then(|leader| members.get(&leader)).and_then(|m| m.last_log);
    let own_applied = handle.applied();
    let items: Vec<Peer> = handle.read(|state| {
        let mut nodes: BTreeMap<PeerId, u64> = BTreeMap::new();
        for (_, assignment) in state.assignments() {
            *nodes.entry(assignment.peer).or_default() += 1;
        }
        let mut tasks: BTreeMap<PeerId, u64> = BTreeMap::new();
        for task in state.open_tasks() {
            if let Some(executor) = task.executor {
                *tasks.entry(executor.peer).or_default() += 1;
            }
        }
        let mut items = Vec::new();
        for (id, peer) in state.peers() {
            let member = members.get(&id);
            let session = state.session(id);
            let applied = if id == leadership.local {
                Some(own_applied)
            } else {
                member.and_then(|member| member.applied)
            };
            let role = match member {
                _ if leadership.leader == Some(id) => PeerRole::Leader,
                Some(member) if member.voter => PeerRole::Voter,
                _ => PeerRole::Learner,
            };
            let last_log = member.and_then(|member| member.last_log);
            let work = session.into_iter().flat_map(|session| &session.capabilities.work);
            items.push(Peer {
                id: id.0,
                name: peer.name.clone(),
                api: peer.api_url.clone(),
                peer: peer.peer_addr.clone(),
                role,
                wanted_role: match peer.role {
                    rscaler_model::PeerRole::Voter => PeerRole::Voter,
                    rscaler_model::PeerRole::Learner => PeerRole::Learner,
                },
                term: leadership.term,
                last_log,
                applied,
                lag: leaders_last.zip(last_log.or(applied)).map(|(last, own)| last.saturating_sub(own)),
                version: session.map_or_else(String::new, |session| session.capabilities.version.clone()),
                feature_level: peer.feature_level,
                tasks: tasks.get(&id).copied().unwrap_or(0),
                nodes: nodes.get(&id).copied().unwrap_or(0),
                // Sessions expire by the clock of the leader. Without a leader, a peer that is gone still has its
                // session, so also check whether it answers.
                alive: session.is_some()
                    && (leadership.leader.is_some() || member.is_some_and(|member| member.answers)),
                draining: state.is_drained(id) || session.is_some_and(|session| session.draining),
                jmx: session
                    .is_some_and(|session| session.capabilities.takes(rscaler_model::Capabilities::JMX)),
                clock_ahead_ms: state.clock_error(id),
                refuses: member.and_then(|member| member.refuses.clone()),
                has_keys: peer.newest_key >= state.keys().wanted,
                joined: peer.joined.into(),
                as_of: (id == leadership.local).then(|| state.clock().wall.into()),
                labels: work.filter(|work| rscaler_model::Capabilities::is_label(work)).cloned().collect(),
            });
        }
        items
    });
    reply::paged(query, items)
}

async fn steadiness(request: Request) -> Answer {
    request.query()?.finish()?;
    let local = request.ctx.handle().local();
    reply::ok(&ask::<Steadiness>(&request, Some(local), Subject::Steadiness, STEADINESS_TIMEOUT).await?)
}

async fn diagnose(request: Request) -> Answer {
    let peer: PeerId = request.id(0, "peer")?;
    request.query()?.finish()?;
    if request.ctx.handle().read(|state| state.peer(peer).is_none()) {
        return Err(Problem::not_found("peer", peer));
    }
    reply::ok(&ask::<Diagnosis>(&request, Some(peer), Subject::Diagnosis, DIAGNOSIS_TIMEOUT).await?)
}

async fn set_role(request: Request, role: rscaler_model::PeerRole) -> Answer {
    let peer: PeerId = request.id(0, "peer")?;
    request.query()?.finish()?;
    if role == rscaler_model::PeerRole::Learner {
        refuse_needed(&request, peer).await?;
    }
    request.submit(0, Command::SetPeerRole { peer, role }).await?;
    reply::no_content()
}

/// Refuses changes after which the remaining voters could not decide anything. The replicated state knows which peers
/// vote, but not which of them answer.
async fn refuse_needed(request: &Request, peer: PeerId) -> Result<(), Problem> {
    match request.ctx.handle().why_needed(peer).await {
        Some(why) => Err(Problem::conflict(why)),
        None => Ok(()),
    }
}

async fn promote(request: Request) -> Answer {
    set_role(request, rscaler_model::PeerRole::Voter).await
}

async fn demote(request: Request) -> Answer {
    set_role(request, rscaler_model::PeerRole::Learner).await
}

async fn set_drain(request: Request, drain: bool) -> Answer {
    let peer: PeerId = request.id(0, "peer")?;
    request.query()?.finish()?;
    request.submit(0, Command::DrainPeer { peer, drain }).await?;
    reply::no_content()
}

async fn drain(request: Request) -> Answer {
    set_drain(request, true).await
}

async fn resume(request: Request) -> Answer {
    set_drain(request, false).await
}

async fn remove(request: Request) -> Answer {
    let peer: PeerId = request.id(0, "peer")?;
    let mut query = request.query()?;
    let dry_run = query.flag("dry_run")?;
    query.finish()?;
    if !is_known(&request, peer) {
        // The peer may have joined so recently that this one does not know it yet.
        request.ctx.handle().linearize().await?;
    }
    // If the peer is already gone, this may be a repeated request that removed it the first time. `submit` then returns
    // the first answer.
    if dry_run || is_known(&request, peer) {
        refuse_needed(&request, peer).await?;
        let actor = &request.caller()?.actor;
        request.ctx.handle().read(|state| state.check_removal(actor, peer))?;
        if dry_run {
            return reply::no_content();
        }
        take_vote(&request, peer).await?;
    }
    request.submit(1, Command::RemovePeer(peer)).await?;
    reply::no_content()
}

fn is_known(request: &Request, peer: PeerId) -> bool {
    request.ctx.handle().read(|state| state.peer(peer).is_some())
}

/// Waits until a peer that is to be removed has no vote any more. Its machine may be stopped as soon as the peer is
/// removed. If the vote still counted then, the remaining one of two peers could not decide anything.
async fn take_vote(request: &Request, peer: PeerId) -> Result<(), Problem> {
    let role = rscaler_model::PeerRole::Learner;
    request.submit(0, Command::SetPeerRole { peer, role }).await?;
    let deadline = Instant::now() + VOTE_TIMEOUT;
    while request.ctx.handle().members().await.iter().any(|member| member.peer == peer && member.is_counted) {
        if Instant::now() > deadline {
            let name = request.ctx.handle().read(|state| peer_name(state, peer));
            return Err(Problem::unavailable(format!(
                "peer {name} was not removed, because it still has a vote: a majority of the peers must agree to change that. Try again"
            )));
        }
        sleep(VOTE_INTERVAL).await;
    }
    Ok(())
}

async fn rotate_keys(request: Request) -> Answer {
    request.query()?.finish()?;
    request.submit(0, Command::RotateKeys).await?;
    reply::no_content()
}

async fn transfer(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let body: NewLeader = request.json().await?;
    let to = PeerId(body.to);
    let handle = request.ctx.handle();
    let known = handle.read(|state| state.peer(to).map(|peer| peer.role));
    match known {
        None => return Err(Problem::field("/to", format!("there is no peer {to}"))),
        Some(rscaler_model::PeerRole::Learner) => {
            let name = handle.read(|state| peer_name(state, to));
            return Err(Problem::conflict(format!(
                "peer {name} is a learner, and only a voter can lead: `rscaler peers promote {name}` first"
            )));
        }
        Some(rscaler_model::PeerRole::Voter) => {}
    }
    if handle.leadership().borrow().leader == Some(to) {
        return reply::no_content();
    }
    request.record(Activity::LeaderTransfer(to)).await?;
    handle.transfer_leader(to).await.map_err(|error| match error {
        EngineError::Refused(why) => Problem::conflict(why),
        other => other.into(),
    })?;
    reply::no_content()
}

async fn join_token(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let body: JoinToken = request.json_or_default().await?;
    let ttl = body.ttl.unwrap_or(Span(TOKEN_LIFE_MAX)).0;
    if ttl < Duration::from_secs(1) || ttl > TOKEN_LIFE_MAX {
        return Err(Problem::field("/ttl", "a join token must last between 1s and 1h"));
    }
    let role = match body.role {
        None | Some(PeerRole::Voter) => rscaler_model::PeerRole::Voter,
        Some(PeerRole::Learner) => rscaler_model::PeerRole::Learner,
        Some(PeerRole::Leader) => {
            return Err(Problem::field(
                "/role",
                "a peer joins as a voter or a learner; the leader is elected",
            ));
        }
    };
    let token = join_token::JoinToken::of(derive_secret(&request.ctx, "join-token", request.seed(0)?)?);
    let proof =
        token.seal_proof(&request.ctx.handle().keyring()).map_err(|error| Problem::internal(&error))?;
    let ttl_ms = u32::try_from(ttl.as_millis()).unwrap_or(u32::MAX);
    request.submit(0, Command::CreateJoinToken { hash: token.hash(), ttl_ms, role, proof }).await?;
    let expires = Time(request.ctx.now() + ttl);
    let mut response = reply::json(StatusCode::CREATED, &IssuedToken { token: token.to_string(), expires })?;
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}
