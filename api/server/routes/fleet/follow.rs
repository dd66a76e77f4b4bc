//! Compares a cluster with the inventory or tag that it follows, and lets a person confirm the removal of hosts after an inventory has
//! shrunk.

use std::collections::BTreeSet;

use rscaler_access::caller::Caller;
use rscaler_access::{Access, VIEW};
use rscaler_command::{Change, Command, Expect};
use rscaler_model::{Kind, Name};
use rscaler_observe::issues::objects::{follow_state, withhold_reasons};
use rscaler_state::State;
use rscaler_types::{AcceptMissing, FollowState, Problem};

use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/clusters/{name}/follow", Access::VIEWER.of(Kind::Cluster), "Shows what a cluster has last found in its inventory", show)
            .describe("A cluster without the field `follow` gives 409.")
            .answers::<FollowState>(200, "The result of the last reading."),
        Endpoint::post("/api/v1/clusters/{name}/follow/accept", Access::ADMIN.of(Kind::Cluster), "Deletes the hosts missing from a suspect inventory", accept)
            .describe("An inventory that is empty or much shorter than before deletes no host by itself. This deletes all the given hosts, or none.")
            .body::<AcceptMissing>()
            .answers::<FollowState>(200, "The hosts are deleted."),
    ]
}

async fn show(request: Request) -> Answer {
    let cluster = request.name(0, Kind::Cluster)?;
    request.query()?.finish()?;
    let caller = request.caller()?;
    reply::ok(&request.ctx.handle().read(|state| shown_to(caller, state, &cluster))?)
}

async fn accept(mut request: Request) -> Answer {
    let cluster = request.name(0, Kind::Cluster)?;
    request.query()?.finish()?;
    let AcceptMissing { hosts } = request.json().await?;
    let hosts: BTreeSet<Name> = hosts.into_iter().collect();
    let handle = request.ctx.handle();
    // Catch up with the leader first, because the missing hosts may be back in the inventory. An error is ignored, because the change
    // fails anyway without a leader.
    let _ = handle.linearize().await;
    let mut changes = handle.read(|state| deletions(state, &cluster, &hosts))?;
    request.authorize(&mut changes)?;
    request.submit(0, Command::Configure(changes)).await?;
    request.ctx.wait_for(|state| hosts.iter().all(|host| state.node(host).is_none()).then_some(())).await;
    let caller = request.caller()?;
    reply::ok(&handle.read(|state| shown_to(caller, state, &cluster))?)
}

fn shown_to(caller: &Caller, state: &State, cluster: &Name) -> Result<FollowState, Problem> {
    let mut follow = required(state, cluster)?;
    if !caller.has(VIEW) {
        withhold_reasons(state, cluster, &mut follow);
    }
    Ok(follow)
}

fn deletions(state: &State, cluster: &Name, hosts: &BTreeSet<Name>) -> Result<Vec<Change>, Problem> {
    let lacking: BTreeSet<Name> = required(state, cluster)?.missing.into_iter().collect();
    if hosts.is_empty() {
        return Err(Problem::field("/hosts", "name the hosts that are `missing`"));
    }
    let mut changes = Vec::new();
    for host in hosts {
        match state.object(Kind::Node, host) {
            Some(object) if lacking.contains(host) => {
                let expect = Expect::Version(object.meta.version);
                changes.push(Change::Delete { kind: Kind::Node, name: host.clone(), expect });
            }
            _ => {
                return Err(Problem::conflict(format!(
                    "host `{host}` is not missing from the inventory by now: look again"
                )));
            }
        }
    }
    Ok(changes)
}

fn required(state: &State, cluster: &Name) -> Result<FollowState, Problem> {
    state.object(Kind::Cluster, cluster).ok_or_else(|| missing(Kind::Cluster, cluster))?;
    follow_state(state, cluster).ok_or_else(|| {
        Problem::conflict(format!("cluster `{cluster}` follows nothing: give it the field `follow`"))
    })
}
