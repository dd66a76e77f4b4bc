//! Runs the planners while this peer leads: observe, plan, propose.
//!
//! A round keeps nothing for the next one. If a plan is lost or refused, the next round finds the same difference again, on
//! whichever peer leads by then.

use std::time::Duration;

use rscaler_command::plans::{Plan, PlannedChange};
use rscaler_command::{Command, Reply};
use rscaler_handle::aside::aside;
use rscaler_handle::shared_state::Committed;
use rscaler_handle::{Handle, SubmitError};
use rscaler_model::{Actor, Name};
use rscaler_planners::{clusters, issues};
use rscaler_state::Notice;
use rscaler_state::clusters::planned_clusters;
use rscaler_state::plans::next_revision;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tracing::{Instrument, debug, info_span, warn};

const SUBMIT_TIMEOUT: Duration = Duration::from_secs(10);
/// After a round, a planner rests this many times as long as the round took, so that a flood of notices uses only a part of a core.
const REST_FACTOR: u32 = 4;
const REST_MIN: Duration = Duration::from_millis(10);

struct Planner {
    /// The state counts the planner's plans under this name.
    name: &'static str,
    /// The longest pause before a round.
    pause: Duration,
    /// The notices that end the pause.
    wakes_on: Option<fn(&Notice) -> bool>,
    /// Observes and plans. It gets the number of the round.
    plan: fn(&Handle, u64) -> Vec<PlannedChange>,
}

const ISSUES: Planner =
    Planner { name: "troubles", pause: Duration::from_secs(5), wakes_on: None, plan: plan_issues };
const CLUSTERS: Planner = Planner {
    name: "clusters",
    pause: Duration::from_secs(1),
    wakes_on: Some(concerns_clusters),
    plan: plan_clusters,
};
const DELIVERIES: Planner =
    Planner { name: "deliveries", pause: Duration::from_secs(1), wakes_on: None, plan: plan_deliveries };
const PLANNERS: [Planner; 3] = [ISSUES, CLUSTERS, DELIVERIES];

fn concerns_clusters(notice: &Notice) -> bool {
    matches!(notice, Notice::Scaling(_) | Notice::Machine(_) | Notice::Object(..) | Notice::Everything)
}

fn plan_clusters(handle: &Handle, _: u64) -> Vec<PlannedChange> {
    let mut changes = Vec::new();
    if handle.read(rscaler_state::State::is_plane_paused) {
        return changes;
    }
    for name in handle.read(planned_clusters) {
        let observed = handle.read(|state| rscaler_state::clusters::observe(state, &name));
        changes.extend(clusters::plan(&observed).changes);
    }
    changes
}

fn plan_deliveries(handle: &Handle, _: u64) -> Vec<PlannedChange> {
    handle.read(rscaler_observe::deliveries::plan)
}

fn plan_issues(handle: &Handle, round: u64) -> Vec<PlannedChange> {
    let (baseline, found) = rscaler_observe::issues::with_baseline(handle, || {
        issues::find(&rscaler_observe::issues::observe(handle))
    });
    issues::alerts::plan(&baseline, &found, round)
}

/// Runs all planners until it is dropped, and returns only if one panics. A round may take many milliseconds, so don't run this on
/// the thread of the ticks.
pub async fn run(handle: Handle) {
    let mut loops = JoinSet::new();
    for planner in PLANNERS {
        loops.spawn(run_planner(handle.clone(), planner));
    }
    loops.join_next().await;
}

async fn run_planner(handle: Handle, planner: Planner) {
    let mut notices = None;
    for round in 0..u64::MAX {
        match notices.take().zip(planner.wakes_on) {
            Some((notices, matches)) => _ = timeout(planner.pause, next_notice(notices, matches)).await,
            None => sleep(planner.pause).await,
        }
        let leadership = *handle.leadership().borrow();
        if !leadership.is_local() {
            continue;
        }
        // Subscribing before the round ensures that a change during the round leads to another one.
        notices = planner.wakes_on.map(|_| handle.subscribe());
        let began = Instant::now();
        let span = info_span!("plan", planner = planner.name, term = leadership.term, round);
        let commands = span.in_scope(|| aside(|| commands(&handle, &planner, leadership.term, round)));
        let rest = sleep((began.elapsed() * REST_FACTOR).clamp(REST_MIN, planner.pause));
        propose(&handle, commands).instrument(span).await;
        if notices.is_some() {
            rest.await;
        }
    }
}

async fn next_notice(mut notices: Receiver<Committed>, matches: fn(&Notice) -> bool) {
    loop {
        match notices.recv().await {
            Ok(committed) if !committed.notices.iter().any(matches) => {}
            Ok(_) | Err(RecvError::Lagged(_)) => return,
            Err(RecvError::Closed) => std::future::pending().await,
        }
    }
}

/// Returns the plan of one round as commands with consecutive revisions. The list is empty if nothing has to change.
fn commands(handle: &Handle, planner: &Planner, term: u64, round: u64) -> Vec<Command> {
    let name = Name::new(planner.name).expect("the planners have valid names");
    let Some(mut revision) = handle.read(|state| next_revision(state, &name, term)) else {
        return Vec::new();
    };
    let mut changes = (planner.plan)(handle, round);
    let mut commands = Vec::new();
    while !changes.is_empty() {
        let count = Plan::fitting(&changes);
        if count == 0 {
            warn!("a change is left out, because it is too large for a plan");
            changes.remove(0);
            continue;
        }
        let changes = changes.drain(..count).collect();
        commands.push(Command::Plan(Plan { planner: name.clone(), term, revision, changes }));
        revision += 1;
    }
    commands
}

async fn propose(handle: &Handle, commands: Vec<Command>) {
    for command in commands {
        // A plan needs no request id: `apply` refuses a repetition by its revision.
        match handle.submit_within(SUBMIT_TIMEOUT, None, Actor::Peer(handle.local()), command).await {
            Ok(Reply::Reports(accepted)) => {
                let skipped = accepted.iter().filter(|is_accepted| !**is_accepted).count();
                debug!(changes = accepted.len(), skipped, "plan applied");
            }
            Ok(_) => {}
            Err(SubmitError::Rejected(rejection)) => return debug!(%rejection, "plan refused"),
            Err(SubmitError::Engine(error)) => return warn!(%error, "a plan could not be committed"),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_command::built_in::BuiltIn;
    use rscaler_command::plans::Operation;
    use rscaler_command::{Activity, Change, Expect};
    use rscaler_handle::in_memory::InMemoryEngine;
    use rscaler_model::testing::name;
    use rscaler_model::{Kind, Spec};

    use super::*;

    async fn tick(handle: &Handle, term: u64) {
        let wall = handle.read(|state| state.clock().wall);
        handle.submit(Actor::System, Command::Tick { term, first: true, delta_ms: 0, wall }).await.unwrap();
    }

    async fn forecast_disk(handle: &Handle, seconds_left: u32) {
        let forecast = Activity::DiskFilling { peer: handle.local(), seconds_left };
        handle.submit(Actor::System, Command::RecordActivity(forecast)).await.unwrap();
    }

    fn alerts(handle: &Handle) -> usize {
        handle.read(|state| state.alerts_of(&BuiltIn::DiskFills.name()).count())
    }

    async fn create_cluster(handle: &Handle, cluster: &str) {
        let put = Change::Put {
            name: name(cluster),
            spec: Spec::Cluster(Default::default()),
            labels: Default::default(),
            description: String::new(),
            expect: Expect::Any,
        };
        handle.submit(Actor::System, Command::Configure(vec![put])).await.unwrap();
    }

    #[tokio::test]
    async fn a_baseline_has_only_the_troubled_objects_from_before_its_round() {
        let handle = InMemoryEngine::start().await;
        create_cluster(&handle, "fine").await;
        create_cluster(&handle, "old").await;
        let round = tokio::task::spawn_blocking(move || {
            rscaler_observe::issues::with_baseline(&handle, || {
                tokio::runtime::Handle::current().block_on(create_cluster(&handle, "new"));
                let mut found = issues::find(&Default::default());
                for cluster in ["old", "new"] {
                    let mut issue = issues::Issue::new(issues::Cause::AllUnhealthy);
                    issue.cluster = Some(name(cluster));
                    found.issues.push(issue);
                }
                found
            })
        });
        let (baseline, _) = round.await.unwrap();
        assert_eq!(Vec::from_iter(baseline.uids.into_keys()), [(Kind::Cluster, name("old"))]);
    }

    #[tokio::test]
    async fn a_failover_neither_loses_nor_repeats_a_decision() {
        for was_committed in [false, true] {
            let handle = InMemoryEngine::start().await;
            tick(&handle, 1).await;
            forecast_disk(&handle, 86_400).await;
            let of_old_leader = commands(&handle, &ISSUES, 1, 0);
            if was_committed {
                propose(&handle, of_old_leader.clone()).await;
            }
            assert_eq!(commands(&handle, &ISSUES, 2, 0), [], "a leader waits for its first tick");
            tick(&handle, 2).await;
            let of_new_leader = commands(&handle, &ISSUES, 2, 0);
            assert_eq!(of_new_leader.is_empty(), was_committed);
            propose(&handle, of_new_leader).await;
            assert_eq!(alerts(&handle), 1);

            forecast_disk(&handle, u32::MAX).await;
            propose(&handle, commands(&handle, &ISSUES, 2, 0)).await;
            propose(&handle, of_old_leader).await;
            assert_eq!(alerts(&handle), 0, "the late plan is refused");
            assert_eq!(commands(&handle, &ISSUES, 2, 0), [], "an idle control plane adds no entry");
        }
    }

    #[tokio::test]
    async fn a_large_plan_is_applied_in_parts() {
        fn many(_: &Handle, _: u64) -> Vec<PlannedChange> {
            let operations = (0..600).map(|id| Operation::RaiseAlert {
                trigger: BuiltIn::DiskFills.name(),
                id,
                alert: Default::default(),
            });
            operations.map(|operation| PlannedChange { premises: Vec::new(), operation }).collect()
        }
        let handle = InMemoryEngine::start().await;
        tick(&handle, 1).await;
        propose(&handle, commands(&handle, &Planner { plan: many, ..ISSUES }, 1, 0)).await;
        assert_eq!(alerts(&handle), 600);
    }
}
