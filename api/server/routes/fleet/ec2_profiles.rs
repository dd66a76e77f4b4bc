//! Asks a cloud about an EC2 profile, and launches single machines with it.

use std::time::Duration;

use rscaler_command::{Command, StartRun, StartStep};
use rscaler_model::{
    ActionKind, Capabilities, DeployNodeAction, DeployPart, Kind, MachineSource, Name, Needs, OnFailure,
    Scope, Target,
};

use super::ec2_check;
use crate::request::{Request, missing};
use crate::routes::ask::{ask, peer_with};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use crate::routes::runs::act;
use rscaler_access::Access;
use rscaler_types::Problem;
use rscaler_types::{
    Ec2Check, Ec2Instances, Ec2Launch, Ec2Policy, Ec2Running, RunRequest, RunStarted, Subject,
};

/// How long the cloud may take to answer everything.
pub(crate) const LIMIT: Duration = Duration::from_secs(60);

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post(
            "/api/v1/ec2-profiles/{name}/check",
            Access::OPERATOR.of(Kind::Ec2Profile),
            "Checks an EC2 profile and the permissions of its credentials",
            check,
        )
        .describe("Each peer that can take tasks of EC2 does that. It launches nothing and changes nothing.")
        .answers::<Ec2Check>(200, "What was checked."),
        Endpoint::get(
            "/api/v1/ec2-profiles/{name}/policy",
            Access::OPERATOR.of(Kind::Ec2Profile),
            "Shows the least-privilege IAM policy for an EC2 profile",
            policy,
        )
        .describe("It needs no credentials for AWS.")
        .answers::<Ec2Policy>(200, "The policy."),
        Endpoint::get(
            "/api/v1/ec2-profiles/{name}/instances",
            Access::OPERATOR,
            "Lists running instances that have a tag",
            instances,
        )
        .query("tag", "The tag, such as `role=web`.")
        .answers::<Ec2Running>(200, "The instances."),
        Endpoint::post("/api/v1/ec2-profiles/{name}/launch", Access::ADMIN, "Launches one instance, and adds it to a cluster", launch)
            .describe("It does what an action of type `deploy-node` without steps does, and needs the right to save one.")
            .body::<Ec2Launch>()
            .answers::<RunStarted>(202, "The run was started. `Location` is its path."),
    ]
}

async fn launch(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let profile = act::existing(&request, Kind::Ec2Profile).await?;
    let Ec2Launch { cluster, ssh_profile, timeout } = request.json().await?;
    let kind = ActionKind::DeployNode(DeployNodeAction {
        source: MachineSource::Ec2(profile),
        ssh_profile,
        jvms: Vec::new(),
        labels: Default::default(),
        steps: Vec::new(),
        part: DeployPart::Launch,
        pool_host: None,
    });
    let timeout = timeout.unwrap_or(kind.content().timeout_default().into());
    let what = act::inline(&request, kind, &RunRequest { timeout: Some(timeout), ..RunRequest::default() })?;
    let step =
        StartStep { what, target: Target::Cluster, on_failure: OnFailure::Stop, with: Default::default() };
    let start = StartRun { scope: Scope { cluster: Some(cluster), node: None }, steps: vec![step] };
    act::started(&request, &request.submit(0, Command::StartRun(start)).await?).await
}

async fn check(request: Request) -> Answer {
    let name = profile(&request)?;
    request.query()?.finish()?;
    reply::ok(&ec2_check::on_each_peer(&request, &name).await?)
}

async fn policy(request: Request) -> Answer {
    let name = request.name(0, Kind::Ec2Profile)?;
    request.query()?.finish()?;
    let policy: Ec2Policy = ask_cloud(&request, Subject::Ec2Policy(name)).await?;
    reply::ok(&policy)
}

async fn instances(request: Request) -> Answer {
    let name = request.name(0, Kind::Ec2Profile)?;
    let mut query = request.query()?;
    let tag = query.value::<String>("tag")?;
    query.finish()?;
    let (key, value) = tag.as_deref().and_then(|tag| tag.split_once('=')).ok_or_else(|| {
        Problem::malformed("parameter `tag` must be a tag with its value, such as `role=web`")
    })?;
    let about = Subject::Ec2Instances { profile: name, key: key.to_string(), value: value.to_string() };
    let listed: Ec2Instances = ask_cloud(&request, about).await?;
    reply::ok(&Ec2Running { instances: listed.map_err(Problem::unavailable)? })
}

/// The name of the profile in the path, which must exist.
fn profile(request: &Request) -> Result<Name, Problem> {
    let name = request.name(0, Kind::Ec2Profile)?;
    let exists = request.ctx.handle().read(|state| state.ec2_profile(&name).is_some());
    if exists { Ok(name) } else { Err(missing(Kind::Ec2Profile, &name)) }
}

/// Sends the question to a peer that was built with the AWS SDK.
async fn ask_cloud<T: serde::de::DeserializeOwned>(request: &Request, about: Subject) -> Result<T, Problem> {
    profile(request)?;
    let needs = Needs::from([Capabilities::EC2.to_string()]);
    let peer = request.ctx.handle().read(|state| peer_with(state, &needs));
    ask(request, peer, about, LIMIT).await
}
