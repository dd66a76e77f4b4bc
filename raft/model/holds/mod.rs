//! The reasons why a trigger's repairs and messages are held back, and why a step or a task waits.
//!
//! Code makes its decisions from these types. [`words`] turns them into sentences.

pub mod words;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{Name, RunId, TaskId, Timestamp, stored};

/// What holds back the repairs or the messages of a trigger.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum TriggerHold {
    /// The maintenance window of this name is open.
    Window(Name),
    /// The host is cordoned, or its cordon ended too recently for new readings. This holds back only repairs.
    Cordon,
    /// A job drains the host, or the drain ended too recently for new readings.
    Drain,
}

/// A hold with its present details. It is derived from the state, and not stored.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HoldReport {
    /// The cause.
    pub hold: TriggerHold,
    /// The host whose alert is held back.
    pub node: Option<Name>,
    /// The run that drains the host, until its batch ends.
    pub run: Option<RunId>,
    /// When the hold ends, if that is known.
    pub until: Option<Timestamp>,
}

/// Why the next step or batch of a run has not begun. "The machine" is the one that the step deploys or removes.
#[stored(variants = 19)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum StepWait {
    /// The repairs of the run's trigger are held back.
    Held(TriggerHold),
    /// Other runs of the trigger use up the action's `parallelism` or `batch`.
    Parallelism,
    /// An earlier run of this job has not ended.
    EarlierRun(Name),
    /// A person has paused the run.
    Paused,
    /// The current log entry has reached its limit of new tasks.
    Throttled,
    /// The given run is draining the given host, which is in the same cluster.
    OtherDrain(RunId, Name),
    /// A balancer still lists this host of the batch.
    HostListed(Name),
    /// This host of the last batch does not serve yet.
    HostNotBack(Name, NotBack),
    /// Another run still sets up this host.
    HostSettingUp(Name),
    /// An earlier release is still being installed on this host.
    HostCatchingUp(Name),
    /// The machine is cordoned.
    MachineCordoned,
    /// A release of the machine's cluster has not ended.
    OpenRelease(Option<RunId>),
    /// This run is installing the cluster's release on the machine.
    MachineCatchingUp(RunId),
    /// A balancer still lists the machine.
    MachineListed,
    /// The machine is in the present batch of this run.
    MachineInBatch(RunId),
    /// The release in this run still has a task on the machine.
    MachineInRelease(RunId),
    /// The machine counts as busy, because no sample shows that it is idle.
    MachineBusy(Busy),
    /// The reason is stored only as this sentence, because a peer did not support [`crate::level::FACTS`] yet.
    Untyped(String),
    /// The machine's cluster was restored, and does not know yet which hosts serve.
    ClusterRestored,
    /// The balancers keep this host of the batch, because it is the only host that still serves requests.
    #[since(crate::level::GUARD)]
    LastServingHost(Name),
    /// The step of a trigger would touch this host, which is muted or cordoned.
    #[since(crate::level::ONE_CHECK)]
    HostHeld(Name, TriggerHold),
    /// The alert is about a failed reading, and the other peers have not confirmed it.
    #[since(crate::level::ONE_CHECK)]
    SecondOpinion,
}

/// Why a host does not serve again after a job has drained it.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum NotBack {
    /// No reading since the drain shows that the host is healthy.
    NoHealthyReading,
    /// A balancer does not list the host.
    Unlisted,
}

/// Why a host counts as busy, by the expression `busy` of its scaling policy.
#[stored(variants = 6)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Busy {
    /// The expression returns the host, so it is busy. With the other variants, the host's load is unknown.
    Confirmed,
    /// The expression matches no series.
    NoSeries,
    /// The expression fails.
    QueryFailed,
    /// The expression has no recent result.
    NotEvaluated,
    /// The host's last sample is too old.
    StaleSample,
    /// The expression reads no sample of the host.
    NoSample,
}

/// A [`StepWait`] with its present details. It is derived from the state, and not stored.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StepWaitReport {
    /// The cause.
    pub wait: StepWait,
    /// The host that the step deploys or removes.
    pub machine: Option<Name>,
    /// The details of [`StepWait::Held`].
    pub hold: Option<HoldReport>,
}

/// Why a queued task has no peer yet. It is derived from the state, and not stored.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TaskWait {
    /// This other task runs the script for all hosts.
    SharedScript(TaskId),
    /// A person has paused the run.
    Paused,
    /// The pause between two batches lasts this much longer.
    BatchPause(Duration),
    /// The pause before the next attempt lasts this much longer.
    RetryPause(Duration),
    /// Other tasks of the step use up the action's `parallelism` or `batch`.
    Parallelism,
    /// The given host already runs its maximum number of tasks, which is the given number.
    HostFull(Name, u32),
    /// No peer accepts new work.
    NoPeer,
    /// No peer that takes work has these labels.
    NoMatchingPeer(Vec<String>),
    /// All suitable peers have reached their limit of tasks.
    PeersFull,
    /// The caller or trigger has used up its share of the peers.
    ShareUsed,
    /// Nothing blocks the task: the next dispatch assigns it.
    Ready,
}
