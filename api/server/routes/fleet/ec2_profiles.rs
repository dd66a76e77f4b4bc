//! What a cloud says about an EC2 profile.

use std::time::Duration;

use rscaler_model::{Capabilities, Kind, Name, Needs};

use super::ec2_check;
use crate::request::{Request, missing};
use crate::routes::ask::{ask, peer_with};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::Access;
use rscaler_types::Problem;
use rscaler_types::{Ec2Check, Ec2Instances, Ec2Policy, Ec2Running, Subject};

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
    ]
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

/// Lets a peer that was built with the SDK answer.
async fn ask_cloud<T: serde::de::DeserializeOwned>(request: &Request, about: Subject) -> Result<T, Problem> {
    profile(request)?;
    let needs = Needs::from([Capabilities::EC2.to_string()]);
    let peer = request.ctx.handle().read(|state| peer_with(state, &needs));
    ask(request, peer, about, LIMIT).await
}
