//! How far the run of a job with a [`Pace`](crate::Pace) has come.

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
    /// How many hosts it had, with those that still waited, when the last batch began.
    pub total: u32,
    /// How many hosts have failed. A release does not count those that were out of service before.
    pub failures: u32,
    /// Whether the present batch only rolls back.
    pub is_rolling_back: bool,
    /// Why no further host gets the change.
    pub stop: Option<Stop>,
    /// Whether no further batch follows.
    pub is_over: bool,
    /// Since when the batch has waited to leave service, or to return.
    pub waits_since: Option<Elapsed>,
}

impl Rollout {
    /// The most hosts of one run.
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

    /// Whether the batch with this number has the canaries. Hosts that were left out have proved nothing, and neither have
    /// those whose failure was not counted.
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
    /// The number of its batch, from 1 on. It is 0 if the run that this one continues has done the work.
    pub batch: u32,
    /// When the first step began that may have changed it.
    pub changed: Option<Timestamp>,
    /// Whether it has failed, whatever has become of it since.
    pub has_failed: bool,
    /// What has become of it.
    pub state: HostState,
    /// Whether it had a fault before a rollback changed it. Its failure then says nothing about the version.
    #[since(crate::level::RECORDS)]
    pub was_broken: bool,
}

/// What has become of a host in a rollout.
#[stored(variants = 9)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum HostState {
    /// It takes the steps.
    Running,
    /// It has taken all steps.
    Done,
    /// A step has failed on it, it has not returned to service, or an alert has begun.
    Failed,
    /// The run has stopped before all steps had worked on it.
    Unfinished,
    /// All steps have worked on it, but one that may fail has failed, or the run has stopped before its last checks.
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

/// What a step has done in the batches that have ended.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PastBatches {
    /// Its tasks in each batch in which it had any.
    pub tasks: Vec<StepTasks>,
    /// How many of these have ended without success.
    pub failed: u32,
    /// How many of the `failed` ones never began.
    pub unbegun: u32,
    /// Its worst result.
    pub state: Option<StepState>,
}
