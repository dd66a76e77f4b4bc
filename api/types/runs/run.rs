use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_model::{Name, step_title};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;
use crate::objects::parameter::show_arguments;
use crate::objects::target::target_of;
use crate::old_wording;
use crate::{
    Action, Argument, Arguments, Evidence, JobRequest, Labels, LeftOutNode, Narrowing, OnFailure, Percent,
    Role, Rollout, Span, Target, Text, Time, Wait, When,
};

/// What to run. Give exactly one of `command`, `action` and `invoke`. With `action`, only `with` and the choice of hosts
/// may be given as well, because the action defines the rest. With `invoke`, `env`, `stdin` and `sudo` are not allowed. The other fields mean
/// the same as in an action.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RunRequest {
    /// The names of the hosts to run it on: at most 1000, or 32 if any contains `*` or `?`, or begins with `!` to leave hosts out. `nodes`, `labels` and `cluster` only go
    /// with `POST /api/v1/nodes/run`, which chooses the hosts that fit all that are given.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// Conditions on the labels of the hosts, such as `role=db,zone!=b`.
    #[serde(skip_serializing_if = "Labels::is_empty")]
    #[schema(value_type = String)]
    pub labels: Labels,
    /// Only hosts of this cluster.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// Values for the parameters of the action. `{secret: NAME}` needs the role admin.
    #[serde(skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// A script. It is run by `sh`, unless its first line names another program, such as `#!/bin/bash`. Viewers can read
    /// the script and `args`, but not the values of `env` and `stdin`.
    pub command: Option<Text>,
    /// The name of an action to run.
    #[schema(value_type = Option<String>)]
    pub action: Option<Name>,
    /// An operation of an MBean to call. It takes its arguments from `args`; its result becomes the output of the task.
    pub invoke: Option<Invoke>,
    /// The arguments of the script, which it finds in `$1`, `$2` and so on. The shell never interprets them. With
    /// `invoke`: the arguments of the operation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<Text>,
    /// Environment variables of the script.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, Text>,
    /// What the script reads from its standard input.
    pub stdin: Option<Text>,
    /// Whether to run the script as root, through sudo.
    pub sudo: Option<bool>,
    /// How long it may take on one host. Default: 1h, and 60s for an operation.
    pub timeout: Option<Span>,
    /// On how many hosts it runs at the same time. Default: as many as the peers can handle.
    pub parallelism: Option<u32>,
    /// Process the hosts in groups of this size, each after the one before has ended. Default: all in one group.
    pub batch: Option<u32>,
    /// Stop starting the action on further hosts once more than this share of them has failed, such as `25%`. Default: `0%` with `batch`,
    /// and otherwise `100%`.
    pub max_failures: Option<Percent>,
    /// The number of canary hosts, which go first. If the action fails on a canary, it is not started on the other hosts.
    pub canary: Option<u32>,
    /// The time between two batches, and after the canaries.
    pub batch_pause: Option<Span>,
    /// Which hosts come first: sorted by `name` (default) or by the label with this key. A `-` before it reverses the order.
    pub order: Option<String>,
    /// A script that has to succeed on each host after the command. It is tried until `timeout`, or without one for 60s.
    pub health: Option<Text>,
    /// When it is tried again on a host. Default: never.
    pub retry: Option<crate::Retry>,
    /// A fabfile, playbook or manifest that is sent with the request. This needs the right to save actions.
    pub script: Option<SentScript>,
}

/// A script with the files around it. They serve one run, no route returns them, and they are deleted when the run ends.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SentScript {
    /// The fields of an action of type `fabric`, `ansible` or `puppet`, with `path`, but without `name` and `project`.
    #[schema(value_type = Object)]
    pub action: serde_json::Value,
    /// The files, as for a version of a project. Store each piece first, with `POST /api/v1/projects/local-files/pieces`.
    pub pieces: Vec<String>,
}

/// What a retry of a run would do.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct RetryPlan {
    /// A line for each step of the new run, which says where it runs.
    pub steps: Vec<String>,
}

/// How to repeat a run.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RetryRequest {
    /// Leave out steps and hosts that have succeeded. Steps with a `result`, an approval or another `when` are repeated in any case.
    pub failed_only: bool,
    /// Values for the secret parameters that a person has typed. These are erased when a run ends.
    #[serde(skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
}

/// The step that is approved or rejected.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Decision {
    /// Its index, counted from 0. Give it, so that a late decision can't count for the next step. Default: the one that waits.
    pub step: Option<u32>,
}

/// The hosts that a selector chooses now.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Selected {
    /// How many there are.
    pub count: usize,
    /// The first 100 names.
    #[schema(value_type = Vec<String>)]
    pub nodes: Vec<Name>,
}

/// The approval that a step needs.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Approval {
    /// The lowest role that may approve or reject it.
    pub role: Role,
    /// When the step fails if nobody decides. Only while it waits.
    pub until: Option<Time>,
    /// Who has decided: `user/NAME` or `token/NAME`.
    pub by: Option<String>,
    /// What was decided; absent if nobody has.
    pub approved: Option<bool>,
}

/// An operation of an MBean in a JVM of a host.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Invoke {
    /// The JVM, by the name of its JVM profile. Needed only if the host has several JVMs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub jvm: Option<Name>,
    /// The object name of the MBean.
    #[schema(example = "java.lang:type=Memory")]
    pub mbean: String,
    /// The operation to invoke, without arguments or parentheses, such as `gc`.
    #[schema(example = "gc")]
    pub operation: String,
    /// The Java types of the arguments, such as `int`. Needed only if the MBean has several operations of this name
    /// with the same number of arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signature: Vec<String>,
}

/// A run that was started.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct RunStarted {
    /// The number of the run, for `GET /api/v1/runs/{id}`.
    pub run: u64,
}

/// One execution of one or more steps, such as those of a trigger.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Run {
    /// The number of the run. Later runs have greater numbers.
    pub id: u64,
    /// `running` until the run has ended; then its result.
    pub state: RunState,
    /// Its result in words, if `state` does not say enough: for a failed release together with its automatic rollback, such as
    /// `failed, rolled back`, and for a rollback that has not brought all hosts to a confirmed version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<String>,
    /// Why it was started.
    pub cause: Cause,
    /// The cluster it was started for.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The host it was started for.
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// The steps, in the order in which they run.
    pub steps: Vec<RunStep>,
    /// The index of the present step, or of the last one if the run has ended. Counted from 0.
    pub current: u32,
    /// How many of its tasks wait for a person to answer a question.
    pub asking: u32,
    /// Why the run failed, or what it waits for; otherwise absent.
    pub reason: Option<String>,
    /// Why its next step or batch has not begun. An approval shows in the state of the step instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<Wait>,
    /// Whether somebody asked to cancel the run.
    pub cancel_requested: bool,
    /// Whether somebody has paused it. Then no further task begins.
    pub paused: bool,
    /// The number of the run that this one repeats.
    pub retry_of: Option<u64>,
    /// When it was created.
    pub created: Time,
    /// When the run ended; absent while it is running.
    pub finished: Option<Time>,
    /// The version of each project that the run's steps work in. A project that must be fetched is listed once it has been fetched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub projects: Vec<crate::UsedProject>,
    /// The job whose steps it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub job: Option<Name>,
    /// With `job`: the values, the ref, the tags and check mode that it was started with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_with: Option<JobRequest>,
    /// With `job`: the hosts that the run was limited to when it was started. It is absent if the run is for all hosts of the job.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub narrowed_to: Option<Narrowing>,
    /// For a rollback or a promotion: the release that it installs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<crate::ReleaseSource>,
    /// The run that undoes this failed release, if its job has `rollback: previous`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollback_run: Option<u64>,
    /// What that rollback has done, together with the runs that follow it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollback: Option<crate::AutomaticRollback>,
    /// For an automatic rollback: the run of the failed release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<u64>,
    /// Why a retry of the whole run would be refused. Lists of runs leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_refusal: Option<String>,
    /// Why a retry of only its failed part would be refused. Lists of runs leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_failed_refusal: Option<String>,
    /// The newest run that has repeated this one. Lists of runs leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_retry: Option<crate::LastRun>,
    /// What its job may do against its author's intent, such as overlapping another release. Lists of runs leave them out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The first 100 hosts that fit the target of a step, but were not in service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<LeftOutNode>,
    /// How many more there were.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub more_left_out: Option<u32>,
    /// Whether the new machines of its cluster get what it has done, in a sentence. Only if that is in question.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub for_new_machines: Option<String>,
    /// Only for a rollout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<Rollout>,
}

/// The state of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RunState {
    /// Its steps are running.
    Running,
    /// All steps succeeded.
    Succeeded,
    /// A step failed.
    Failed,
    /// Somebody cancelled it.
    Cancelled,
}

/// The state of a step:
///
/// - `waiting`: not started.
/// - `running`: some of its tasks have not ended.
/// - `succeeded`: all its tasks succeeded.
/// - `failed`: at least one of its tasks did not succeed, or there was no host to run on.
/// - `skipped`: not run, because of the results of earlier steps, or because the run was cancelled.
/// - `cancelled`: somebody cancelled the run.
/// - `needs-approval`: it waits until a person approves it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StepState {
    /// The run has not reached this step yet.
    Waiting,
    /// Some of its tasks have not ended.
    Running,
    /// All its tasks succeeded.
    Succeeded,
    /// At least one of its tasks did not succeed, or there was no host to run on.
    Failed,
    /// The step was not run, because of the results of earlier steps, or because the run was cancelled.
    Skipped,
    /// Somebody cancelled the run.
    Cancelled,
    /// It waits until a person approves it.
    NeedsApproval,
}

same_variants! {
    RunState { Running, Succeeded, Failed, Cancelled }
    StepState { Waiting, Running, Succeeded, Failed, Skipped, Cancelled, NeedsApproval }
}

/// Why a run was started.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Cause {
    /// `person`: a user or a client started it; `trigger`: a trigger fired; `execute`: somebody ran the steps of a
    /// trigger by hand; `scaling`: a cluster grows, shrinks or replaces a host; `schedule`: the time of a schedule has come;
    /// `notification`: a message is sent, with its title as `reason`; `webhook`: the webhook of a job was called.
    #[serde(rename = "type")]
    pub kind: String,
    /// Who started it: `user/NAME` or `token/NAME`. Absent if a trigger fired.
    pub actor: Option<String>,
    /// The client's IP address, as the peer that took the request saw it; it may be that of a proxy.
    pub address: Option<String>,
    /// The trigger that fired, or whose steps were run by hand.
    #[schema(value_type = Option<String>)]
    pub trigger: Option<Name>,
    /// The samples that made the trigger fire.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<Evidence>,
    /// Why the cluster changes.
    pub reason: Option<String>,
    /// The schedule that started it.
    #[schema(value_type = Option<String>)]
    pub schedule: Option<Name>,
    /// The time of the schedule that the run is for. It may have begun later.
    pub at: Option<Time>,
}

/// One step of a run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct RunStep {
    /// The name of the action; absent if the step holds its script, or if the command was part of the request.
    #[schema(value_type = Option<String>)]
    pub action: Option<Name>,
    /// The type of the action, such as `command`, `copy`, `verify` or `reboot`.
    #[serde(rename = "type")]
    pub kind: String,
    /// What people call it: the name of its action, the comment with which its script begins, or a short first line.
    pub title: String,
    /// What the step does, in one line of at most 100 characters, such as `uptime -p` or the first line of the script.
    /// If there is more, it ends with `…`.
    pub summary: String,
    /// The complete action, as it was when the run was created. Not included in lists of runs, nor for `verify` and `reboot`. If its texts are longer
    /// than 64 KiB together, they are cut, with a note of how much is missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(inline)]
    pub details: Option<Action>,
    /// The length of the script's standard input in bytes, if it was part of the action. The input itself is not shown.
    /// Only with `details`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stdin_bytes: Option<u64>,
    /// Where the step runs.
    pub target: Option<Target>,
    /// The hosts to run on, if the request named several.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub nodes: Vec<Name>,
    /// Whether the following steps run if this one fails.
    pub on_failure: OnFailure,
    /// After which results of the earlier steps it runs.
    pub when: When,
    /// Whether a host may serve again once this step has succeeded on it after a failure or a cancel.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub repairs: bool,
    /// The values that were given for the parameters of its action. Only with `details`.
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// Absent if it needs no approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<Approval>,
    /// `waiting` until the run reaches this step. In a rollout, a step that has ended in this batch has its worst result so far.
    pub state: StepState,
    /// The numbers of its tasks, one task per host. Empty until the step starts.
    pub tasks: Vec<u64>,
    /// How many of its tasks have ended.
    pub ended: u32,
    /// How many of its tasks started and did not succeed.
    pub failed: u32,
    /// How many of its tasks ended without having started, because they were cancelled or too many others had failed.
    pub not_begun: u32,
    /// Whether a text in `details` is cut.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub details_cut: bool,
    /// For the type `verify`: its PromQL condition. Not included in lists of runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
}

impl From<&rscaler_model::Cause> for Cause {
    fn from(cause: &rscaler_model::Cause) -> Self {
        let rscaler_model::Origin { actor, address, .. } = cause.origin();
        let mut shown = Cause {
            kind: cause.as_str().to_string(),
            actor: None,
            address: address.map(|address| address.to_string()),
            trigger: None,
            evidence: Vec::new(),
            reason: None,
            schedule: None,
            at: None,
        };
        match cause {
            rscaler_model::Cause::Person(_) => shown.actor = Some(actor.to_string()),
            rscaler_model::Cause::Trigger { trigger, evidence } => {
                shown.trigger = Some(trigger.clone());
                shown.evidence = evidence.iter().map(Into::into).collect();
            }
            rscaler_model::Cause::Execute { trigger, .. } => {
                shown.trigger = Some(trigger.clone());
                shown.actor = Some(actor.to_string());
            }
            rscaler_model::Cause::ExecuteSchedule { schedule, .. } => {
                shown.schedule = Some(schedule.clone());
                shown.actor = Some(actor.to_string());
            }
            rscaler_model::Cause::Webhook { .. } => {}
            rscaler_model::Cause::Scaling { reason, .. } => {
                shown.reason = Some(old_wording::scaling_reason(reason))
            }
            rscaler_model::Cause::Notification(message) => {
                let (kind, name) = &message.source;
                shown.trigger = (*kind == rscaler_model::Kind::Trigger).then(|| name.clone());
                shown.schedule = (*kind == rscaler_model::Kind::Schedule).then(|| name.clone());
                shown.reason = Some(message.title());
            }
            rscaler_model::Cause::Schedule { schedule, at } => {
                shown.schedule = Some(schedule.clone());
                shown.at = Some((*at).into());
            }
        }
        shown
    }
}

/// How many bytes of a step's texts [`Run::in_full`] shows.
const DETAILS_BYTES_MAX: usize = 64 << 10;

/// Adds the action to its step, without its standard input.
fn add_details(step: &mut RunStep, action: &rscaler_model::Action) {
    let mut shown = Action::from(action);
    step.stdin_bytes = shown.of.long_texts().take_input();
    let mut left = DETAILS_BYTES_MAX;
    for text in shown.of.long_texts().texts() {
        let Text::Inline(text) = text else { continue };
        let kept = text.floor_char_boundary(left);
        let more = text.len() - kept;
        left -= kept;
        if more > 0 {
            step.details_cut = true;
            text.truncate(kept);
            text.push_str(&format!("… ({more} bytes more)"));
        }
    }
    step.details = Some(shown);
}

impl Run {
    /// Converts a run from its replicated form, without the details of its steps. `actions` are those of its steps, in
    /// the same order, and `asking` is how many of its tasks wait for a person to answer.
    pub fn new(
        run: &rscaler_model::Run,
        actions: &[Option<Arc<rscaler_model::Action>>],
        asking: u32,
        clock: rscaler_model::Clock,
    ) -> Self {
        Run {
            id: run.id.0,
            state: run.state.into(),
            cause: (&run.cause).into(),
            cluster: run.scope.cluster.clone(),
            node: run.scope.node.clone(),
            steps: run
                .steps
                .iter()
                .zip(actions)
                .map(|(step, action)| show_step(step, action.as_deref(), clock))
                .collect(),
            current: run.current,
            projects: Vec::new(),
            asking,
            reason: run.reason.as_deref().map(old_wording::reason),
            wait: None,
            cancel_requested: run.cancel_requested,
            paused: run.is_paused,
            retry_of: run.retry_of.map(|run| run.0),
            created: run.created.into(),
            finished: run.finished.map(Into::into),
            job: run.job.as_ref().map(|job| job.name.clone()),
            started_with: run.job.as_deref().map(Into::into),
            narrowed_to: run.job.as_ref().and_then(|job| Narrowing::of(&job.choices)),
            source: run.job.as_ref().and_then(|job| job.choices.source.as_ref()).map(Into::into),
            rollback_run: run.rollback_run.map(|run| run.0),
            outcome: None,
            rollback: None,
            undoes: None,
            retry_refusal: None,
            retry_failed_refusal: None,
            last_retry: None,
            left_out: run.left_out.iter().map(Into::into).collect(),
            more_left_out: Some(run.more_left_out).filter(|count| *count > 0),
            warnings: Vec::new(),
            for_new_machines: None,
            rollout: Rollout::of(run),
        }
    }

    /// Like [`Run::new`], with the details of each step.
    pub fn in_full(
        run: &rscaler_model::Run,
        actions: &[Option<Arc<rscaler_model::Action>>],
        asking: u32,
        clock: rscaler_model::Clock,
    ) -> Self {
        let mut shown = Run { rollout: Rollout::in_full(run), ..Run::new(run, actions, asking, clock) };
        for ((step, action), stored) in shown.steps.iter_mut().zip(actions).zip(&run.steps) {
            step.with = show_arguments(&stored.with);
            if let Some(action) = action {
                match &action.kind {
                    rscaler_model::ActionKind::Verify(verify) => {
                        step.condition = Some(verify.expression.trim().to_string())
                    }
                    rscaler_model::ActionKind::Reboot(_) | rscaler_model::ActionKind::Check(_) => {}
                    _ => add_details(step, action),
                }
            }
        }
        shown
    }
}

fn show_step(
    step: &rscaler_model::RunStep,
    action: Option<&rscaler_model::Action>,
    clock: rscaler_model::Clock,
) -> RunStep {
    RunStep {
        action: step.action.clone(),
        kind: action.map_or("", |action| action.kind.as_str()).to_string(),
        title: action.map_or_else(String::new, |action| step_title(step.action.as_ref(), action)),
        summary: action.map_or_else(String::new, old_wording::summary),
        details: None,
        stdin_bytes: None,
        details_cut: false,
        condition: None,
        target: target_of(&step.target),
        nodes: match &step.target {
            rscaler_model::Target::These(nodes) => nodes.clone(),
            _ => Vec::new(),
        },
        on_failure: step.on_failure.into(),
        when: step.when.into(),
        repairs: step.repairs || step.part == rscaler_model::StepPart::FullRollback,
        with: Arguments::new(),
        approval: step.approval.as_ref().map(|approval| {
            let is_waiting = step.state == rscaler_model::StepState::NeedsApproval;
            let deadline = if is_waiting { approval.deadline } else { None };
            Approval {
                role: approval.rule.role.into(),
                until: deadline.map(|deadline| (clock.wall + deadline.since(clock.elapsed)).into()),
                by: approval.decision.as_ref().map(|(actor, _)| actor.to_string()),
                approved: approval.decision.as_ref().map(|(_, approved)| *approved),
            }
        }),
        state: step.overall_state().into(),
        tasks: step.all_tasks().map(|task| task.0).collect(),
        ended: step.task_count() - step.tasks.count + step.ended,
        failed: step.failed + step.past.failed - step.unbegun - step.past.unbegun,
        not_begun: step.unbegun + step.past.unbegun,
    }
}
