//! The progress of a run that works through its hosts in batches.

use rscaler_model::{Name, StepPart};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;

/// The batches and hosts of a run whose job has `batch` or `canary`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Rollout {
    /// The indexes of the steps that run in each batch. The others run once.
    pub steps: Vec<u32>,
    /// How many batches have begun.
    pub batches: u32,
    /// The hosts of the present batch.
    #[schema(value_type = Vec<String>)]
    pub batch: Vec<Name>,
    /// Whether the present batch only rolls back.
    pub rolling_back: bool,
    /// Whether no further host gets the change, because something has failed or was rejected.
    pub stopped: bool,
    /// What it waits for, if that is neither a task nor an approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits: Option<String>,
    /// How many hosts it has, with those that still wait.
    pub total: u32,
    /// How many of them have taken all steps.
    pub done: u32,
    /// How many have failed.
    pub failed: u32,
    /// The hosts that the rollout has reached, batch by batch. Not included in lists of runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<RolloutHost>,
    /// The hosts that it has not reached, as they are now. Not included in lists of runs, nor after a success.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub to_come: Vec<Name>,
}

/// A host that the rollout has reached.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct RolloutHost {
    /// Its name.
    #[schema(value_type = String)]
    pub node: Name,
    /// The number of its batch, from 1 on. It is 0 if the run that this one repeats has done the work.
    pub batch: u32,
    /// What has become of it.
    pub state: HostState,
    /// Whether it has failed, also if it was rolled back since.
    pub failed: bool,
}

/// What has become of a host:
///
/// - `running`: it takes the steps.
/// - `done`: it has taken all steps.
/// - `failed`: a step has failed on it, it has not returned to service, or an alert has begun on it.
/// - `unfinished`: the run stopped before all steps had worked on it.
/// - `unverified`: all steps have worked on it, but one with `on_failure: continue` failed, or the run stopped before its last checks.
/// - `awaits-rollback`, `rolled-back`, `rollback-failed`: how far its rollback has come.
/// - `left-out`: it was cordoned, or did not answer a release.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum HostState {
    /// It takes the steps.
    Running,
    /// It has taken all steps.
    Done,
    /// A step has failed on it, it has not returned to service, or an alert has begun on it.
    Failed,
    /// The run stopped before all steps had worked on it.
    Unfinished,
    /// All steps have worked on it, but one with `on_failure: continue` failed, or the run stopped before its last checks.
    Unverified,
    /// It is rolled back in a later batch.
    AwaitsRollback,
    /// Its rollback has succeeded.
    RolledBack,
    /// Its rollback has failed.
    RollbackFailed,
    /// It was cordoned, or did not answer a release.
    LeftOut,
}

same_variants! {
    HostState { Running, Done, Failed, Unfinished, Unverified, AwaitsRollback, RolledBack, RollbackFailed, LeftOut }
}

impl Rollout {
    /// Returns the rollout of a run, without the lists of hosts.
    pub(super) fn of(run: &rscaler_model::Run) -> Option<Rollout> {
        let rollout = run.rollout.as_ref()?;
        let in_batches = (0..).zip(&run.steps).filter(|(_, step)| step.part != StepPart::Once);
        let done = rollout.hosts.values().filter(|host| host.state == rscaler_model::HostState::Done);
        Some(Rollout {
            steps: in_batches.map(|(index, _)| index).collect(),
            batches: rollout.batches,
            batch: rollout.batch.clone(),
            rolling_back: rollout.is_rolling_back && !rollout.batch.is_empty(),
            stopped: rollout.stop.is_some(),
            waits: None,
            total: rollout.total.max(rollout.hosts.len() as u32),
            done: done.count() as u32,
            failed: rollout.failures,
            hosts: Vec::new(),
            to_come: Vec::new(),
        })
    }

    /// Like [`Rollout::of`], but also lists the hosts that the rollout has reached.
    pub(super) fn in_full(run: &rscaler_model::Run) -> Option<Rollout> {
        let mut hosts: Vec<RolloutHost> = run.rollout.as_ref()?.hosts.iter().map(show_host).collect();
        hosts.sort_by_key(|host| host.batch);
        Some(Rollout { hosts, ..Rollout::of(run)? })
    }
}

fn show_host((node, host): (&Name, &rscaler_model::RolloutHost)) -> RolloutHost {
    RolloutHost { node: node.clone(), batch: host.batch, state: host.state.into(), failed: host.has_failed }
}
