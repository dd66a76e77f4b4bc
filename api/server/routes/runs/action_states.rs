//! How often each action has succeeded, and how long it takes.

use std::collections::BTreeMap;

use rscaler_access::Access;
use rscaler_access::caller::Caller;
use rscaler_model::{Kind, Name, Run, RunId, RunStep, StepState};
use rscaler_state::State;
use rscaler_types::{ActionState, LastRun, List, ResourceRef, RunState};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// About how many runs and tasks are looked at while the state is locked.
const AT_ONCE: u32 = 4096;

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::get(
            "/api/v1/action-states",
            Access::VIEWER.somewhere(),
            "Lists the results and durations of all actions",
            list,
        )
        .describe("It counts the runs that are still kept and that the caller may see.")
        .pages()
        .answers::<List<ActionState>>(200, "One page, in the order of the names."),
    ]
}

async fn list(request: Request) -> Answer {
    let query = request.query()?;
    let caller = request.caller()?;
    let handle = request.ctx.handle();
    let mut tallies: BTreeMap<Name, Tally> = handle.read(|state| {
        let is_seen = caller.name_filter(state, Kind::Action);
        let names = state.objects_of(Kind::Action).map(|(name, _)| name);
        names.filter(|name| is_seen(name)).map(|name| (name.clone(), Tally::default())).collect()
    });
    let mut before = None;
    while let Some(last) = handle.read(|state| count_some(state, caller, before, &mut tallies)) {
        before = Some(last);
        tokio::task::yield_now().await;
    }
    reply::paged(query, tallies.into_iter().map(|(name, tally)| tally.show(name)))
}

/// Counts the next group of runs. Returns the last run that it has examined, or `None` if it is done.
fn count_some(
    state: &State,
    caller: &Caller,
    before: Option<RunId>,
    tallies: &mut BTreeMap<Name, Tally>,
) -> Option<RunId> {
    let mut work = 0;
    for run in state.runs_before(before) {
        let is_seen = caller.sees(state, &ResourceRef::Run(run.id));
        for step in &run.steps {
            work += 1 + step.task_count();
            if is_seen
                && let Some(action) = &step.action
                && let Some(tally) = tallies.get_mut(action)
            {
                tally.add(state, run, step);
            }
        }
        if work >= AT_ONCE {
            return Some(run.id);
        }
    }
    None
}

#[derive(Default)]
struct Tally {
    runs: u32,
    succeeded: u32,
    failed: u32,
    took_ms: Vec<u64>,
    last_run: Option<LastRun>,
}

impl Tally {
    /// Counts one step of a run. The caller must pass the runs newest first.
    fn add(&mut self, state: &State, run: &Run, step: &RunStep) {
        let result = match step.overall_state() {
            StepState::Running => RunState::Running,
            StepState::Succeeded => RunState::Succeeded,
            StepState::Failed => RunState::Failed,
            StepState::Cancelled if step.has_tasks() => RunState::Cancelled,
            StepState::Cancelled | StepState::Waiting | StepState::NeedsApproval | StepState::Skipped => {
                return;
            }
        };
        self.runs += 1;
        self.succeeded += u32::from(result == RunState::Succeeded);
        self.failed += u32::from(result == RunState::Failed);
        self.last_run.get_or_insert(LastRun { id: run.id.0, state: result, created: run.created.into() });
        if matches!(result, RunState::Succeeded | RunState::Failed) {
            let began = step.all_tasks().find_map(|id| state.task(id)).map(|task| task.created);
            let ended = step.all_tasks().filter_map(|id| state.task(id)?.finished).max();
            if let (Some(began), Some(ended)) = (began, ended) {
                self.took_ms.push(ended.since(began).as_millis() as u64);
            }
        }
    }

    fn show(self, name: Name) -> ActionState {
        let Tally { runs, succeeded, failed, mut took_ms, last_run } = self;
        took_ms.sort_unstable();
        let middle = took_ms.get(took_ms.len().saturating_sub(1) / 2).zip(took_ms.get(took_ms.len() / 2));
        let median_ms = middle.map(|(lower, upper)| lower.midpoint(*upper));
        ActionState { name, runs, succeeded, failed, median_ms, longest_ms: took_ms.pop(), last_run }
    }
}
