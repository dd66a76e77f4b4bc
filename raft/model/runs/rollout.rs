//! The progress of a run whose job has a [`Pace`](crate::Pace).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Elapsed, Name, Pace, StepState, StepTasks, Timestamp, stored};

/// The hosts of a run that goes batch by batch.
#[stored(fields = 10)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Rollout {
    /// The pace that the job had when the run was created.
    pub pace: Pace,
    /// The hosts whose batch has begun.
    pub hosts: BTreeMap<Name, RolloutHost>,
    /// The hosts of the present batch. Empty between batches.
    pub batch: Vec<Name>,
    /// How many batches have begun, without those that only roll back.
    pub batches: u32,
    /// The number of hosts in the run when the last batch began, including those that were still waiting.
    pub total: u32,
    /// How many hosts have failed. A release does not count those that were out of service before.
    pub failures: u32,
    /// Whether the present batch only rolls back.
    pub is_rolling_back: bool,
    /// Why the rollout has stopped changing further hosts, if it has.
    pub stop: Option<Stop>,
    /// Whether the rollout has ended, so that no further batch begins.
    pub is_over: bool,
    /// Since when the current batch has been waiting to leave service, or to return to it.
    pub waits_since: Option<Elapsed>,
}

impl Rollout {
    /// Limit (Runs): The number of hosts in one run that goes batch by batch.
    pub const HOSTS_MAX: usize = 20_000;

    /// Creates a rollout whose first batch has not begun.
    pub fn new(pace: Pace) -> Rollout {
        Rollout {
            pace,
            hosts: BTreeMap::new(),
            batch: Vec::new(),
            batches: 0,
            total: 0,
            failures: 0,
            is_rolling_back: false,
            stop: None,
            is_over: false,
            waits_since: None,
        }
    }

    /// Returns whether the batch with this number is the canary batch. Earlier hosts do not count as canaries if they were skipped, or if
    /// their failure was not counted, because they have proved nothing.
    pub fn is_canary(&self, batch: u32) -> bool {
        self.pace.canary > 0 && !self.hosts.values().any(|host| self.has_gone_first(host, batch))
    }

    /// Whether a host of a batch before `batch` counts as a canary.
    fn has_gone_first(&self, host: &RolloutHost, batch: u32) -> bool {
        (1..batch).contains(&host.batch)
            && host.state != HostState::LeftOut
            && (!host.has_failed || self.failures > 0)
    }

    /// The hosts of the present batch that still exist.
    pub fn in_batch(&self) -> impl Iterator<Item = (&Name, &RolloutHost)> {
        self.batch.iter().filter_map(|node| self.hosts.get_key_value(node))
    }
}

/// Why a rollout has stopped.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Stop {
    /// Something has failed, so the steps with `when: failed` run.
    Failure,
    /// A step was not approved, or the closing message of a release was not delivered. Nothing is undone.
    Refusal,
}

/// A host of a [`Rollout`].
#[stored(fields = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RolloutHost {
    /// The number of the host's batch, starting at 1. It is 0 if this run continues an earlier run that has already completed the host.
    pub batch: u32,
    /// When the first step began that may have changed it.
    pub changed: Option<Timestamp>,
    /// Whether the host has ever failed in this rollout, regardless of its current state.
    pub has_failed: bool,
    pub state: HostState,
    /// Whether the host was already faulty before a rollback changed it. If so, its failure does not show that the version is bad.
    #[since(crate::level::RECORDS)]
    pub was_broken: bool,
}

/// The state of a host in a rollout.
#[stored(variants = 9)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum HostState {
    /// The steps are running on the host.
    Running,
    /// The host has completed all steps.
    Done,
    /// A step has failed on it, it has not returned to service, or an alert has begun.
    Failed,
    /// The run stopped before all steps had run on the host.
    Unfinished,
    /// All steps have run on the host, but a step that is allowed to fail has failed, or the run stopped before the host's last checks.
    Unverified,
    /// It is rolled back in a later batch.
    AwaitsRollback,
    /// Its rollback has succeeded.
    RolledBack,
    /// Its rollback has failed.
    RollbackFailed,
    /// The host was skipped, because it was cordoned or did not answer during a release.
    LeftOut,
}

/// What a step has done in the batches that have ended.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PastBatches {
    /// Its tasks in each batch in which it had any.
    pub tasks: Vec<StepTasks>,
    /// How many of these have ended without success.
    pub failed: u32,
    /// How many of the `failed` tasks never began.
    pub unbegun: u32,
    /// The step's worst result in these batches.
    pub state: Option<StepState>,
}
