//! Serves the list of troubles, limited to those that the caller may see.

use rscaler_access::caller::Caller;
use rscaler_access::{Access, VIEW};
use rscaler_command::built_in::BuiltIn;
use rscaler_model::{FailureKind, Kind};
use rscaler_planners::troubles::wording::{self, Audience};
use rscaler_planners::troubles::{self, Cause};
use rscaler_state::State;
use rscaler_types::{DiagnosisStatus, List, ResourceRef, Trouble, old_wording};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/troubles", Access::VIEWER.somewhere(), "Lists current problems and recommendations", list)
            .describe("The worst comes first. A problem is listed at once. If it lasts a few minutes, its built-in trigger fires.")
            .pages()
            .query("all", "`true`: also the checks that have passed.")
            .answers::<List<Trouble>>(200, "One page of the list."),
    ]
}

async fn list(request: Request) -> Answer {
    let mut query = request.query()?;
    let is_all = query.flag("all")?;
    let caller = request.caller()?;
    let mut found = super::all(&request.ctx).await;
    found.retain(|trouble| is_all || trouble.cause.status() >= DiagnosisStatus::Warning);
    request.ctx.handle().read(|state| found.retain(|trouble| may_see(caller, state, trouble)));
    found.sort_by_key(|trouble| std::cmp::Reverse((trouble.cause.status(), trouble.trigger.is_some())));
    let audience = if caller.has(VIEW) { Audience::Global } else { Audience::Restricted };
    reply::paged(query, found.into_iter().map(|trouble| show(trouble, audience)))
}

fn may_see(caller: &Caller, state: &State, trouble: &troubles::Trouble) -> bool {
    if let Some(node) = &trouble.node {
        return caller.sees_node(state, node);
    }
    let cluster = trouble.cluster.clone().map(|cluster| (Kind::Cluster, cluster));
    match cluster.or_else(|| trouble.object.clone()) {
        Some((kind, name)) => caller.has_for(state, VIEW, &ResourceRef::Object(kind, name)),
        None => caller.has(VIEW),
    }
}

fn show(trouble: troubles::Trouble, audience: Audience) -> Trouble {
    use FailureKind::{Authentication, HostKey, Unreachable};
    let is_host_fault = matches!(
        trouble.cause,
        Cause::ReadingFails { kind: Some(Unreachable | HostKey | Authentication), .. }
    );
    Trouble {
        detail: Some(wording::detail(&trouble, audience)),
        jvms: match &trouble.cause {
            Cause::ReadingFails { why, .. } => old_wording::jvm_faults(why),
            _ => Vec::new(),
        },
        caused_by_host: trouble.is_caused_by_host && !is_host_fault,
        check: trouble.cause.check_name().to_string(),
        status: trouble.cause.status(),
        cause: trouble.cause.code().to_string(),
        message: wording::message(&trouble, audience),
        advice: wording::advice(&trouble),
        trigger: trouble.trigger.map(BuiltIn::name),
        told_by: trouble.told_by,
        node: trouble.node,
        cluster: trouble.cluster,
        peer: trouble.peer,
        object: trouble.object.map(|(kind, name)| format!("{kind}/{name}")),
    }
}
