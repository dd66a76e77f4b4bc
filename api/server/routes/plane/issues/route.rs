//! Serves the list of issues, limited to those that the caller may see.

use rscaler_access::caller::Caller;
use rscaler_access::{Access, VIEW};
use rscaler_command::built_in::BuiltIn;
use rscaler_model::{FailureKind, Kind};
use rscaler_planners::issues::wording::{self, Audience};
use rscaler_planners::issues::{self, Cause};
use rscaler_state::State;
use rscaler_types::{DiagnosisStatus, Issue, List, ResourceRef, old_wording};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/troubles", Access::VIEWER.somewhere(), "Lists current problems and recommendations", list)
            .describe("The worst comes first. A problem is listed at once. If it lasts a few minutes, its built-in trigger fires.")
            .pages()
            .query("all", "`true`: also the checks that have passed.")
            .answers::<List<Issue>>(200, "One page of the list."),
    ]
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let is_all = query.flag("all")?;
    let caller = request.caller()?;
    let mut found = super::all(&request.ctx).await;
    found.retain(|issue| is_all || issue.cause.status() >= DiagnosisStatus::Warning);
    request.ctx.handle().read(|state| found.retain(|issue| may_see(caller, state, issue)));
    found.sort_by_key(|issue| std::cmp::Reverse((issue.cause.status(), issue.trigger.is_some())));
    let audience = if caller.has(VIEW) { Audience::Global } else { Audience::Restricted };
    reply::paged(query, found.into_iter().map(|issue| show(issue, audience)))
}

fn may_see(caller: &Caller, state: &State, issue: &issues::Issue) -> bool {
    if let Some(node) = &issue.node {
        return caller.sees_node(state, node);
    }
    let cluster = issue.cluster.clone().map(|cluster| (Kind::Cluster, cluster));
    match cluster.or_else(|| issue.object.clone()) {
        Some((kind, name)) => caller.has_for(state, VIEW, &ResourceRef::Object(kind, name)),
        None => caller.has(VIEW),
    }
}

fn show(issue: issues::Issue, audience: Audience) -> Issue {
    use FailureKind::{Authentication, HostKey, Unreachable};
    let is_host_fault =
        matches!(issue.cause, Cause::ReadingFails { kind: Some(Unreachable | HostKey | Authentication), .. });
    Issue {
        detail: Some(wording::detail(&issue, audience)),
        jvms: match &issue.cause {
            Cause::ReadingFails { why, .. } => old_wording::jvm_faults(why),
            _ => Vec::new(),
        },
        caused_by_host: issue.is_caused_by_host && !is_host_fault,
        check: issue.cause.check_name().to_string(),
        status: issue.cause.status(),
        cause: issue.cause.code().to_string(),
        message: wording::message(&issue, audience),
        advice: wording::advice(&issue),
        trigger: issue.trigger.map(BuiltIn::name),
        told_by: issue.told_by,
        node: issue.node,
        cluster: issue.cluster,
        peer: issue.peer,
        object: issue.object.map(|(kind, name)| format!("{kind}/{name}")),
    }
}
