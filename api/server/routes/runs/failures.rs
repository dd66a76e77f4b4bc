//! Lists the runs that have failed and are not fixed yet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use rscaler_access::Access;
use rscaler_model::{Action, PlanId, Run, RunState};
use rscaler_state::State;
use rscaler_types::{List, ResourceRef};
use serde_json::json;

use super::{RunRows, SCANNED_MAX, outcomes};
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// How long after its start a failed run is listed.
const LISTED_FOR: Duration = Duration::from_secs(24 * 60 * 60);
const LISTED_MAX: usize = 500;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get("/api/v1/failed-runs", Access::VIEWER.somewhere(), "Lists the failed runs that are not fixed yet", list)
            .describe(
                "A failure of the last day is listed until a later run has repeated it, or has done the same work on the same \
                 target. If that run fails too, it is listed instead. An automatic rollback counts as a part of its release.",
            )
            .pages()
            .answers::<List<rscaler_types::Run>>(200, "One page of the newest 500, newest first."),
    ]
}

async fn list(request: Request) -> Answer {
    let query = request.query()?;
    let caller = request.caller()?;
    let found: Vec<RunRows> = request.ctx.handle().read(|state| {
        let seen = unresolved_failures(state)
            .into_iter()
            .filter(|run| caller.sees(state, &ResourceRef::Run(run.id)));
        seen.take(LISTED_MAX).map(|run| RunRows::new(state, run)).collect()
    });
    let runs = found.into_iter().map(|rows| rows.show(&request, rscaler_types::Run::new));
    reply::paged(query, runs.collect::<Result<Vec<_>, _>>()?)
}

fn unresolved_failures(state: &State) -> Vec<&Arc<Run>> {
    let now = state.clock().wall;
    let mut kinds = BTreeMap::new();
    let mut repeated = BTreeSet::new();
    let mut later_work = BTreeSet::new();
    let mut failed = Vec::new();
    for run in state.runs_before(None).take(SCANNED_MAX).take_while(|run| now.since(run.created) < LISTED_FOR)
    {
        if !has_own_result(state, run) {
            continue;
        }
        repeated.extend(run.retry_of);
        let is_latest = later_work.insert(work_of(state, run, &mut kinds));
        if is_latest && run.state == RunState::Failed && !repeated.contains(&run.id) {
            failed.push(run);
        }
    }
    failed
}

/// Whether a run has succeeded or failed, and is neither a person's terminal nor the automatic rollback of another run.
fn has_own_result(state: &State, run: &Run) -> bool {
    let first_action = run.steps.first().and_then(|step| state.plan(&step.plan));
    matches!(run.state, RunState::Succeeded | RunState::Failed)
        && outcomes::undone_run(run).is_none()
        && !first_action.is_some_and(|action| action.kind.content().is_interactive())
}

/// A text that is equal for runs which do the same on the same target, whatever their values and time limits are.
/// `kinds` remembers the hash of what each plan does, because thousands of runs may share a plan.
fn work_of(state: &State, run: &Run, kinds: &mut BTreeMap<PlanId, Option<PlanId>>) -> String {
    let mut steps = Vec::new();
    for step in &run.steps {
        let unnamed = match step.action {
            Some(_) => None,
            None => *kinds.entry(step.plan).or_insert_with(|| {
                state.plan(&step.plan).map(|action| PlanId::of(&Action::of(action.kind.clone())))
            }),
        };
        steps.push((&step.action, unnamed, &step.target));
    }
    match &run.job {
        // Identify a job by its name and not by its steps, because a failed job is often fixed by editing its steps.
        Some(job) => json!([run.scope, job.name, job.choices.hosts]),
        None => json!([run.scope, steps]),
    }
    .to_string()
}
