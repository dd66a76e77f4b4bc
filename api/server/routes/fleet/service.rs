//! Whether a host is in service, and cordons.

use rscaler_access::Access;
use rscaler_command::Command;
use rscaler_model::{DAY, Kind, Name};
use rscaler_state::{Absence as Why, State, target_groups};
use rscaler_types::{Absence, Cordon, HostRelease, NodeState, Problem, Span};
use utoipa::openapi::Required;

use super::node_states;
use crate::absence_reasons::reason_of;
use crate::request::{Request, missing};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/api/v1/nodes/{name}/cordon", Access::OPERATOR.of(Kind::Node), "Takes a host out of service", cordon)
            .describe("It leaves its balancers, is not repaired, replaced or deleted, and runs on its cluster leave it out.")
            .body_as::<Cordon>(&["application/json"], Required::False)
            .answers::<NodeState>(200, "The host is cordoned. Its balancers follow."),
        Endpoint::post("/api/v1/nodes/{name}/uncordon", Access::OPERATOR.of(Kind::Node), "Ends the cordon of a host", uncordon)
            .describe("It serves again once it has the last release and, if its cluster has a health check, a healthy reading.")
            .answers::<NodeState>(200, "The host has no cordon."),
    ]
}

async fn cordon(mut request: Request) -> Answer {
    let node = request.name(0, Kind::Node)?;
    request.query()?.finish()?;
    let Cordon { reason, length } = request.json_or_default().await?;
    if reason.len() > rscaler_model::Cordon::REASON_BYTES_MAX {
        return Err(Problem::field("/reason", "at most 256 bytes"));
    }
    let length = length.map(checked_length).transpose()?;
    changed(&request, node.clone(), Command::Cordon { node, reason, length }).await
}

async fn uncordon(request: Request) -> Answer {
    let node = request.name(0, Kind::Node)?;
    request.query()?.finish()?;
    changed(&request, node.clone(), Command::Uncordon(node)).await
}

async fn changed(request: &Request, node: Name, command: Command) -> Answer {
    request.submit(0, command).await?;
    // Wait until this peer has applied the change. An error is ignored, because the change is already committed.
    let _ = request.ctx.handle().linearize().await;
    let found = request.ctx.handle().read(|state| node_states::host_status(state, node.clone()));
    reply::ok(&found.ok_or_else(|| missing(Kind::Node, &node))?)
}

/// Validates the duration in the field `for` of a request.
pub(super) fn checked_length(Span(length): Span) -> Result<std::time::Duration, Problem> {
    if length.is_zero() || length > DAY * 366 {
        Err(Problem::field("/for", "it must be longer than zero, and at most 366d"))
    } else {
        Ok(length)
    }
}

pub(crate) fn absences(state: &State, node: &Name) -> Vec<Absence> {
    let mut all: Vec<Absence> =
        state.absences(node).into_iter().map(|why| show_absence(state, node, why)).collect();
    if rscaler_state::clusters::is_kept(state, node)
        && state.cordon(node).is_none()
        && state.is_set_up(node)
        && let Some(last) = all.last_mut()
    {
        last.detail += "; it still gets requests, because too few other hosts serve";
    }
    all
}

fn show_absence(state: &State, node: &Name, why: Why<'_>) -> Absence {
    let detail = match why {
        Why::Cordoned(cordon) => {
            let why = if cordon.reason.is_empty() { String::new() } else { format!(": {}", cordon.reason) };
            let progress = if target_groups::is_draining(state, node) {
                "; AWS has not finished draining it"
            } else {
                ""
            };
            format!("cordoned by {}{why}{progress}", cordon.by.in_words())
        }
        Why::Drained(run) => format!("it is in the present batch of run {run}"),
        Why::Stranded(run, job) => format!(
            "run {run} has left it broken; it returns when job `{job}` succeeds there, or with `rscaler uncordon {node}`"
        ),
        Why::SettingUp => "it is being set up".to_string(),
        Why::Untried => "it is new, and waits for a healthy reading".to_string(),
        Why::Leaving => "it is being removed".to_string(),
        Why::Outdated(None) => "it has missed a release, and gets that before it serves".to_string(),
        Why::Outdated(Some(why)) => format!("{why}; this is repeated"),
        Why::Failed => "its provider finds that it does not work, or no peer reaches it".to_string(),
        Why::Unhealthy => "it has failed the health check, and has had no healthy reading since".to_string(),
        Why::Silent => "it has stopped answering, and has had no healthy reading since".to_string(),
        Why::Unproven => "it returns with its next healthy reading".to_string(),
    };
    let until = if let Why::Cordoned(cordon) = why { cordon.until.map(Into::into) } else { None };
    Absence { reason: reason_of(why).to_string(), detail, until }
}

pub(super) fn releases(state: &State, cluster: &Name, node: &Name) -> Vec<HostRelease> {
    let mut shown = Vec::new();
    for (job, installed) in state.releases_on(node).iter() {
        shown.push(HostRelease {
            job: job.clone(),
            run: installed.run.0,
            values: installed.values.clone(),
            whole: installed.is_whole,
            unconfirmed: rscaler_state::releases::unconfirmed(state, node, job).map(|why| why.to_string()),
            current: state.releases_of(cluster).iter().any(|release| release.run == installed.run),
        });
    }
    shown
}
