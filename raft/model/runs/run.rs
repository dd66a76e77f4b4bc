//! Runs: executions of ordered steps.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::target_template::TargetTemplate;
use crate::{
    Action, Actor, Approval, Arguments, Elapsed, Evidence, JobRun, Kind, MachineStage, Name, Notification,
    OnFailure, Origin, OwnTags, PastBatches, Rollout, RunAlerts, RunId, StepPart, Target, TaskId, Timestamp,
    When, level, stored,
};

/// One execution of ordered steps.
///
/// ```text
/// running -> succeeded | failed | cancelled
/// ```
#[stored(fields = 12)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Run {
    /// Later runs have greater ids.
    pub id: RunId,
    /// Why it was started.
    pub cause: Cause,
    /// The cluster or node that the steps' targets refer to.
    pub scope: Scope,
    /// Its steps, in order.
    pub steps: Vec<RunStep>,
    /// Index of the step that is running or, if the run is finished, was the last to run.
    pub current: u32,
    /// [`RunState::Running`] until the run has ended.
    pub state: RunState,
    /// Why it failed, as text for users. `None` if it has not failed.
    pub reason: Option<String>,
    /// Whether a user has cancelled it.
    pub cancel_requested: bool,
    /// Whether a user has paused it. Then none of its tasks is given to a peer.
    pub is_paused: bool,
    /// The run that this one repeats, if it is a retry.
    pub retry_of: Option<RunId>,
    /// When it was created, by the replicated wall clock.
    pub created: Timestamp,
    /// When it ended. `None` while it is running.
    pub finished: Option<Timestamp>,
    /// The alerts that the run repairs or reports. A retry has none of its own.
    #[since(level::ALERTS, old_form)]
    pub alerts: Option<Arc<RunAlerts>>,
    /// The job from which the run has its steps, if there is one.
    #[since(level::JOBS, old_form)]
    pub job: Option<Arc<JobRun>>,
    /// Whether the run was cancelled twice. In that case, its cleanup steps are skipped too.
    #[since(level::JOBS, old_form)]
    pub is_aborted: bool,
    /// The first few nodes that match the target of a step, but were skipped because they were not in service.
    #[since(level::JOBS, old_form)]
    pub left_out: Vec<LeftOut>,
    /// The number of further skipped nodes that `left_out` does not list.
    #[since(level::JOBS, old_form)]
    pub more_left_out: u32,
    /// If this run installs an existing release on a machine that lacks it, these are the step results of the release's original run.
    #[since(level::SCALING, old_form)]
    pub results: BTreeMap<String, String>,
    /// If tags were chosen when the run was started, this holds the original tags of each playbook, by the name of its action.
    #[since(level::SCALING, old_form)]
    pub own_tags: BTreeMap<Name, OwnTags>,
    /// The progress of the batches. It is set if the run's job works on its hosts in batches.
    #[since(level::ROLLOUTS)]
    pub rollout: Option<Box<Rollout>>,
    /// The run that undoes this failed release, if its job has `rollback: previous`.
    #[since(level::PLANS)]
    pub rollback_run: Option<RunId>,
    /// For a release: how it conflicted with the cluster's other releases when it began.
    #[since(level::PLANS)]
    pub conflicts: Vec<ReleaseConflict>,
    /// The first few hosts that a rollback has not brought to a confirmed version. For a failed release, these are the hosts that its
    /// rollback skips.
    #[since(level::RECORDS)]
    pub unconfirmed: Vec<Name>,
}

/// A reason why hosts may get a cluster's releases in an unintended order.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ReleaseConflict {
    /// The given run of the given job releases to the cluster at the same time.
    Overlap(RunId, Name),
    /// The order changes: new hosts used to get the release of this job later, and will now get it earlier.
    Order(Name),
}

impl Run {
    /// The first step of its batches that still needs an approval, unless the rollout has stopped. A release needs that even if its
    /// cluster has no hosts, because new ones will get it.
    pub fn unapproved_batch_step(&self) -> Option<u32> {
        self.rollout.as_ref().filter(|rollout| rollout.stop.is_none() && rollout.batches == 0)?;
        let (index, _) = (0..).zip(&self.steps).find(|(_, step)| {
            let is_open = step.approval.as_ref().is_some_and(|approval| approval.decision.is_none());
            is_open && step.part == crate::StepPart::Batch && step.when.is_forward()
        })?;
        Some(index)
    }

    /// A run that has begun at `created`, and has no steps yet.
    pub fn new(id: RunId, cause: Cause, scope: Scope, created: Timestamp) -> Run {
        Run {
            id,
            cause,
            scope,
            steps: Vec::new(),
            current: 0,
            state: RunState::Running,
            reason: None,
            cancel_requested: false,
            is_paused: false,
            retry_of: None,
            created,
            finished: None,
            alerts: None,
            job: None,
            is_aborted: false,
            left_out: Vec::new(),
            more_left_out: 0,
            results: BTreeMap::new(),
            own_tags: BTreeMap::new(),
            rollout: None,
            rollback_run: None,
            conflicts: Vec::new(),
            unconfirmed: Vec::new(),
        }
    }
}

/// A node on which a step has not run.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LeftOut {
    /// The index of the step.
    pub step: u32,
    /// The name of the node.
    pub node: Name,
    /// The stage that the node's machine was in.
    pub stage: MachineStage,
    /// Why the node was skipped. It is `None` if `stage` already explains that.
    #[since(crate::level::ROTATION)]
    pub reason: Option<LeftOutFor>,
}

/// Why a run leaves out a node that is set up.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum LeftOutFor {
    /// A person has taken it out of service.
    Cordoned,
    /// The node does not answer, and would make a release fail.
    Unreachable,
    /// The step's selector matches the node, but the run is limited to another cluster, which was chosen when it was started.
    OtherCluster,
    /// A trigger has started the run, and a mute covers the node.
    #[since(crate::level::ONE_CHECK)]
    Muted,
}

/// Why a run was started.
#[stored(variants = 7, fields = 10)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Cause {
    /// A user started it.
    Person(Origin),
    /// A trigger fired and started its steps.
    Trigger {
        /// The name of the trigger that fired.
        trigger: Name,
        /// The samples that made it fire.
        evidence: Vec<Evidence>,
    },
    /// A user executed a trigger's steps by hand.
    Execute {
        /// The trigger whose steps are run.
        trigger: Name,
        /// The user, and the address of the request.
        origin: Origin,
    },
    /// The control plane adds or removes a node by itself.
    Scaling {
        /// The cluster that grows or shrinks.
        cluster: Name,
        /// The reason, in words.
        reason: String,
    },
    /// The time of a schedule has come.
    Schedule {
        /// The name of the schedule.
        schedule: Name,
        /// The time that the run is for. It may begin later.
        at: Timestamp,
    },
    /// The control plane notifies one receiver of what has happened.
    Notification(Arc<Notification>),
    /// A user ran a schedule's steps by hand.
    ExecuteSchedule {
        /// The schedule whose steps are run.
        schedule: Name,
        /// The user, and the address of the request.
        origin: Origin,
    },
    /// Another program has called the webhook of a job.
    #[since(crate::level::JOBS, fields = 2)]
    Webhook {
        /// The job that is run.
        job: Name,
        /// The address of the request. Its actor is the control plane.
        origin: Origin,
    },
}

impl Cause {
    /// Who started it, and from which address. For a trigger that fired, that is the control plane itself.
    pub fn origin(&self) -> Origin {
        match self {
            Cause::Person(origin)
            | Cause::Execute { origin, .. }
            | Cause::ExecuteSchedule { origin, .. }
            | Cause::Webhook { origin, .. } => origin.clone(),
            Cause::Trigger { .. }
            | Cause::Scaling { .. }
            | Cause::Schedule { .. }
            | Cause::Notification(_) => Actor::System.into(),
        }
    }

    /// The schedule whose steps are run, at its time or by hand.
    pub fn schedule(&self) -> Option<&Name> {
        match self {
            Cause::Schedule { schedule, .. } | Cause::ExecuteSchedule { schedule, .. } => Some(schedule),
            _ => None,
        }
    }

    /// The trigger whose steps are run, because it fired or by hand.
    pub fn trigger(&self) -> Option<&Name> {
        match self {
            Cause::Trigger { trigger, .. } | Cause::Execute { trigger, .. } => Some(trigger),
            _ => None,
        }
    }

    /// Returns the owner whose quota the run uses.
    pub fn owner(&self) -> RunOwner {
        match self {
            Cause::Person(origin) | Cause::Execute { origin, .. } | Cause::ExecuteSchedule { origin, .. } => {
                RunOwner::Actor(origin.actor.clone())
            }
            Cause::Trigger { trigger, .. } => RunOwner::Trigger(trigger.clone()),
            Cause::Scaling { cluster, .. } => RunOwner::Cluster(cluster.clone()),
            Cause::Schedule { schedule, .. } => RunOwner::Schedule(schedule.clone()),
            Cause::Webhook { job, .. } => RunOwner::Job(job.clone()),
            Cause::Notification(message) => RunOwner::Messages(message.source.clone()),
        }
    }

    /// Returns the type of the cause, as the API and `RSCALER_CAUSE` name it.
    pub fn as_str(&self) -> &'static str {
        match self {
            Cause::Person(_) => "person",
            Cause::Trigger { .. } => "trigger",
            Cause::Execute { .. } | Cause::ExecuteSchedule { .. } => "execute",
            Cause::Scaling { .. } => "scaling",
            Cause::Schedule { .. } => "schedule",
            Cause::Notification(_) => "notification",
            Cause::Webhook { .. } => "webhook",
        }
    }
}

/// The owner whose quota a run uses. Callers and triggers share the budgets for runs, tasks and output, and each caller and each trigger
/// has its own share.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RunOwner {
    /// The caller who started it.
    Actor(Actor),
    /// The trigger that fired.
    Trigger(Name),
    /// The cluster that is scaled.
    Cluster(Name),
    /// The schedule whose time has come.
    Schedule(Name),
    /// The object that the messages are about. Messages have their own share, so they are sent even if the object's runs have
    /// used up theirs.
    Messages((Kind, Name)),
    /// The job whose webhook was called.
    Job(Name),
}

/// The cluster and node that the targets of a run's steps refer to.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Scope {
    /// The cluster that [`Target::Cluster`] and [`Target::LastNode`] refer to.
    pub cluster: Option<Name>,
    /// The node that [`Target::Node`] and [`Target::FiringNode`] refer to.
    pub node: Option<Name>,
}

/// The state of a run.
#[stored(variants = 4)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum RunState {
    /// It is not finished.
    Running,
    /// All steps succeeded.
    Succeeded,
    /// A step failed.
    Failed,
    /// A user cancelled it.
    Cancelled,
}

/// One step of a run.
#[stored(fields = 14)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct RunStep {
    /// The action's name; `None` if the request contained the action itself.
    pub action: Option<Name>,
    /// The action, as it was when the run was created.
    pub plan: PlanId,
    /// Selects the nodes on which the action runs, relative to the run's [`Scope`].
    pub target: Target,
    /// Whether the next steps run if this one fails.
    pub on_failure: OnFailure,
    /// [`StepState::Waiting`] until the run reaches this step.
    pub state: StepState,
    /// Its tasks, one for each target. Empty until the step starts. In a rollout, this and the counts are of the present batch.
    pub tasks: StepTasks,
    /// How many of its tasks, counted from the first, may have been started so far, as [`crate::Spread`] allows.
    pub released: u32,
    /// How many of the released tasks have ended.
    pub ended: u32,
    /// How many of the released tasks have ended without success.
    pub failed: u32,
    /// How many of the `failed` tasks never began, because a user cancelled them or too many others had failed.
    pub unbegun: u32,
    /// Whether rscaler has added the step: as a part of an earlier `deploy-node` or `remove-node` action, or to check changed hosts.
    pub is_inner: bool,
    /// The values that were given for the parameters of its action.
    pub with: Arguments,
    /// Decides whether the step runs, depending on the results of the earlier steps.
    pub when: When,
    /// The state of the step's approval. It is `None` if the step needs no approval.
    pub approval: Option<StepApproval>,
    /// Whether it runs once, or in each batch.
    #[since(level::ROLLOUTS)]
    pub part: StepPart,
    /// The step's tasks and results in earlier batches.
    #[since(level::ROLLOUTS)]
    pub past: PastBatches,
    /// How many of the `failed` tasks failed only because their host was dead. A release continues without these hosts.
    #[since(level::ROTATION)]
    pub excused: u32,
    /// Whether the step only collects evidence for an incident; see [`crate::StepOptions::is_evidence`].
    #[since(level::EVIDENCE)]
    pub is_evidence: bool,
    /// The target as the job defines it, if it contains variables. `target` holds the result of replacing them.
    #[since(level::PLANS)]
    pub target_template: Option<Box<TargetTemplate>>,
    /// Decides whether a rollback runs the step; see [`crate::StepOptions::on_rollback`].
    #[since(level::RECORDS)]
    pub on_rollback: Option<crate::OnRollback>,
    /// Whether later steps get the value in [`Run::results`] instead of what this step prints.
    #[since(level::RECORDS)]
    pub has_recorded_result: bool,
    /// Whether the step repairs a host; see [`crate::StepOptions::repairs`].
    #[since(level::SAFE_RELEASES)]
    pub repairs: bool,
}

impl RunStep {
    /// Returns the step's tasks, with one item for each batch. A step without batches has at most one item.
    pub fn rounds(&self) -> impl DoubleEndedIterator<Item = StepTasks> {
        self.past.tasks.iter().copied().chain((self.tasks.count > 0).then_some(self.tasks))
    }

    /// Its tasks in all batches, oldest first.
    pub fn all_tasks(&self) -> impl DoubleEndedIterator<Item = TaskId> {
        self.rounds().flat_map(StepTasks::iter)
    }

    /// The number of its tasks in all batches.
    pub fn task_count(&self) -> u32 {
        self.rounds().map(|tasks| tasks.count).sum()
    }

    /// Whether it has had a task.
    pub fn has_tasks(&self) -> bool {
        self.rounds().next().is_some()
    }

    /// Returns whether the step counts as failed. It does not if it only collects evidence, or if it failed only on dead hosts that a
    /// release skips.
    pub fn has_failed(&self) -> bool {
        self.state == StepState::Failed
            && !self.is_evidence
            && (self.excused == 0 || self.excused < self.failed)
    }

    /// Its state over all batches so far.
    pub fn overall_state(&self) -> StepState {
        match (self.state, self.past.state) {
            (StepState::Skipped, Some(past)) => past,
            (StepState::Succeeded, Some(past @ StepState::Cancelled)) => past,
            (StepState::Succeeded | StepState::Cancelled, Some(past @ StepState::Failed)) => past,
            (present, _) => present,
        }
    }

    /// Adds the present batch to the past ones.
    pub fn end_batch(&mut self) {
        self.state = self.overall_state();
        self.past.state = Some(self.state);
        self.past.tasks.extend(Some(std::mem::take(&mut self.tasks)).filter(|tasks| tasks.count > 0));
        self.past.failed += std::mem::take(&mut self.failed);
        self.past.unbegun += std::mem::take(&mut self.unbegun);
        self.released = 0;
        self.ended = 0;
        self.excused = 0;
    }
}

/// The state of the approval of a step.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StepApproval {
    /// Who may approve it, and how long it waits.
    pub rule: Approval,
    /// When it stops waiting. `None` until the run reaches the step.
    pub deadline: Option<Elapsed>,
    /// Who has decided, and whether the step was approved.
    pub decision: Option<(Actor, bool)>,
}

/// Identifies an action by its content: SHA-256 of its encoded form. Runs refer to the actions that they were created with
/// in this way, and the state keeps each of them only once, even if many steps use it; see `rscaler_state::State::plan`.
#[stored]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct PlanId(pub [u8; 32]);

impl PlanId {
    /// The id of `action`.
    pub fn of(action: &Action) -> PlanId {
        PlanId(rscaler_codec::fingerprint(action))
    }
}

/// The tasks of a step, which have consecutive ids.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct StepTasks {
    /// The lowest id. Has no meaning if `count` is 0.
    pub first: TaskId,
    /// The number of tasks.
    pub count: u32,
}

impl StepTasks {
    /// The tasks, in order.
    pub fn iter(self) -> impl DoubleEndedIterator<Item = TaskId> + ExactSizeIterator {
        (0..self.count).map(move |at| TaskId(self.first.0 + u64::from(at)))
    }

    /// The task at index `at`.
    pub fn get(self, at: u32) -> Option<TaskId> {
        (at < self.count).then(|| TaskId(self.first.0 + u64::from(at)))
    }

    /// The index of a task, if it is one of these.
    pub fn place(self, task: TaskId) -> Option<u32> {
        let at = u32::try_from(task.0.checked_sub(self.first.0)?).ok()?;
        (at < self.count).then_some(at)
    }
}

/// The state of a step.
#[stored(variants = 7)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum StepState {
    /// It has not started.
    Waiting,
    /// Its tasks are not finished.
    Running,
    /// All its tasks succeeded.
    Succeeded,
    /// A task failed, or the step had no target.
    Failed,
    /// It was not run, because of its `when`, or because the run ended before it.
    Skipped,
    /// The run was cancelled.
    Cancelled,
    /// It waits until a person approves it.
    NeedsApproval,
}
