mod inline;

use rscaler_model::{Name, target_template};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use self::inline::{Reboot, Sudo};
use super::parameter::show_arguments;
use super::target::{ONLY_IN_JOBS, StepTarget, target_of};
use crate::documents::variants::same_variants;
use crate::{Argument, Arguments, FieldError, Parameter, Retry, Role, Span, Target, Text};

const APPROVE_WITHIN: Span = Span::secs(24 * 3600);

/// A step of a job, a trigger or a schedule: what it does, and where. It has one of `script`, `action`, `verify` and `reboot`.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// The saved action to run.
    #[schema(value_type = Option<String>)]
    pub action: Option<Name>,
    /// A script to run on each host. It gets all parameters of its job as variables. A shell script stops at the first failing
    /// command or unset variable.
    pub script: Option<Text>,
    /// With `script`: `true` runs it as root, and the name of a user as that user.
    pub sudo: Option<Sudo>,
    /// A condition in PromQL. It is evaluated for each host separately, and passes once it has held throughout `for`. Without data, it
    /// does not pass. It may name measures, as in `$errors < 1`, and a job's parameters whose values are numbers.
    #[schema(example = "rate(http_errors_total[1m]) < 0.1")]
    pub verify: Option<String>,
    /// With `verify`: for how long the condition must hold. Default: for one new reading.
    #[serde(rename = "for")]
    pub hold: Option<Span>,
    /// With `verify`: ranges begin with the step, and the first failing reading fails it. With `drain`, a changed host that has
    /// not passed stays out of service, also after a cancel. Default: `true` in a release, or with `requests`.
    pub strict: Option<bool>,
    /// With `verify`: a condition in PromQL that shows enough requests. The step passes only once this holds, too.
    #[schema(example = "sum(increase(http_requests_total[5m])) >= 20")]
    pub requests: Option<String>,
    /// Reboots each host, and waits for a new boot id and a login. `if-required` skips hosts that need no reboot.
    pub reboot: Option<Reboot>,
    /// Where it runs. In a job, the default is its cluster if the job has `batch` or the step has no `action`. A pause needs no
    /// target, nor does a Fabric script or a playbook that chooses its hosts. In a job, names can take
    /// `$PARAMETER`, `${cluster.name}` and `${cluster.labels.KEY}`. With `expand_labels: true`, so can the values of labels.
    #[schema(value_type = Option<Target>)]
    pub target: Option<StepTarget>,
    /// In a job with `batch`: whether it runs `once`, on all its hosts together, or `in-batches`. Default: `once` if it has a
    /// target of its own.
    pub runs: Option<StepRuns>,
    /// Values for the parameters of the action, or further variables for the script.
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = std::collections::BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// The name of a variable in which later steps get what this step printed. It replaces the `result` of the action.
    #[schema(example = "version")]
    pub result: Option<String>,
    /// Whether that result is a secret. It is then never shown, and stored encrypted until the run ends.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub secret: bool,
    /// In a trigger: the step collects diagnostics from the host that fired. The incident keeps the output, and the notification has
    /// its first lines. Such steps come first, take at most 20s by default, and never fail the run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub evidence: bool,
    /// With `when: failed` or `when: cancelled` in a job with `batch`: the step undoes the change, so that its host may serve again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub repairs: bool,
    /// With `when: failed` in a job with `batch`: the step repairs the hosts of the failed `batch`, or all that the run has `changed`.
    pub hosts: Option<RollbackHosts>,
    /// In a job with `release`: whether a rollback runs the step (`repeat`) or not (`skip`). Default: it runs the steps in the
    /// batches, and those on the whole cluster. A step that runs once on some of the cluster's hosts needs this field.
    pub on_rollback: Option<OnRollback>,
    /// Whether the steps after it still run if it fails.
    #[serde(default)]
    pub on_failure: OnFailure,
    /// After which results of the earlier steps it runs.
    #[serde(default, skip_serializing_if = "When::is_default")]
    pub when: When,
    /// Whether the step waits for a person's approval.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approve: bool,
    /// How long the step waits for approval before it fails. Default: 24h.
    pub approve_within: Option<Span>,
    /// The lowest role that may approve the step: `operator` (default) or `admin`.
    pub approve_role: Option<Role>,
    /// Replaces the `timeout` of the action. Default: 1h for a script, 15m for a reboot, and 5m more than `for` for `verify`.
    pub timeout: Option<Span>,
    /// Replaces the `retry` of the action.
    pub retry: Option<Retry>,
    /// Only in a cluster's `balancers`, in place of a step: the ARN of an AWS target group for the cluster's EC2 hosts.
    pub target_group: Option<String>,
    /// With `target_group`: the EC2 profile for hosts that rscaler has not launched. Default: that of the cluster's `follow`.
    #[schema(value_type = Option<String>)]
    pub ec2_profile: Option<Name>,
}

/// Whether a step runs `once`, on all its hosts together, or `in-batches`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StepRuns {
    /// Before or after the batches, on all hosts of its target together.
    Once,
    /// In each batch, on those of its hosts that the target includes.
    InBatches,
}

/// Whether a rollback to an earlier release runs a step again (`repeat`) or not (`skip`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OnRollback {
    /// The step runs, and makes its result anew.
    Repeat,
    /// The step is no part of the version, as a migration is not.
    Skip,
}

/// On which hosts a rollback runs: those of the failed `batch`, or all that the run has `changed`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RollbackHosts {
    /// Those of the failed batch.
    Batch,
    /// All that the run has changed.
    Changed,
}

/// What happens if a step fails: `stop` skips the steps after it, `continue` runs them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum OnFailure {
    /// The steps after it are skipped, except for those whose `when` is `failed`, `always` or `finally`.
    #[default]
    Stop,
    /// The steps after it run.
    Continue,
}

/// When a step runs: if no earlier step has stopped the run (`succeeded`), if one has failed (`failed`), or in both cases (`always`).
/// In a trigger, `firing` is like `succeeded`, but only if the alert still fires.
/// After a cancel, only two kinds of steps run: `cancelled`, and `finally`, which is otherwise like `always`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum When {
    /// If no earlier step has stopped the run.
    #[default]
    Succeeded,
    /// If an earlier step has failed.
    Failed,
    /// In both cases.
    Always,
    /// If no earlier step has stopped the run, and the alert that started it still fires.
    Firing,
    /// Like `always`, and also after a cancel.
    Finally,
    /// Only after a cancel.
    Cancelled,
}

impl When {
    fn is_default(&self) -> bool {
        *self == When::default()
    }
}

impl Step {
    /// Converts stored steps to the form that they have in the `steps` field of a document.
    pub(crate) fn show_all(steps: &[rscaler_model::Step]) -> Vec<Step> {
        steps.iter().map(Into::into).collect()
    }

    /// Converts the field `steps` of a document that is not a job.
    pub(crate) fn convert_all(steps: Vec<Step>) -> Result<Vec<rscaler_model::Step>, Vec<FieldError>> {
        for (position, step) in steps.iter().enumerate() {
            if step.runs.is_some() {
                return Err(vec![FieldError::new(
                    format!("/steps/{position}/runs"),
                    "this is for a job with `batch`",
                )]);
            }
            if step.repairs {
                return Err(vec![FieldError::new(
                    format!("/steps/{position}/repairs"),
                    "this is for a job with `batch`",
                )]);
            }
            if step.on_rollback.is_some() {
                let pointer = format!("/steps/{position}/on_rollback");
                return Err(vec![FieldError::new(pointer, "this is for a job with `release: true`")]);
            }
            if matches!(step.target, Some(StepTarget::Template(_))) {
                return Err(vec![FieldError::new(format!("/steps/{position}/target"), ONLY_IN_JOBS)]);
            }
        }
        Step::convert_each(steps, &[])
    }

    /// Converts the field `steps` of a job with these parameters.
    pub(crate) fn convert_each(
        steps: Vec<Step>,
        parameters: &[Parameter],
    ) -> Result<Vec<rscaler_model::Step>, Vec<FieldError>> {
        let mut converted = Vec::new();
        for (position, step) in steps.into_iter().enumerate() {
            let mut step = step.convert(parameters).map_err(|error| {
                vec![FieldError::new(format!("/steps/{position}{}", error.pointer), error.detail)]
            })?;
            step.options.is_confined = step.has_confined_selector();
            converted.push(step);
        }
        Ok(converted)
    }

    fn convert(self, parameters: &[Parameter]) -> Result<rscaler_model::Step, FieldError> {
        if self.target_group.is_some() {
            return Err(FieldError::new("/target_group", "this belongs in the `balancers` of a cluster"));
        }
        if self.ec2_profile.is_some() {
            return Err(FieldError::new("/ec2_profile", "this needs `target_group`"));
        }
        if !self.approve && (self.approve_within.is_some() || self.approve_role.is_some()) {
            return Err(FieldError::new(
                "/approve",
                "`approve_within` and `approve_role` need `approve: true`",
            ));
        }
        let inline = self.inline_action(parameters)?;
        let approval = rscaler_model::Approval {
            role: self.approve_role.map_or(rscaler_model::Role::Operator, Into::into),
            within: self.approve_within.unwrap_or(APPROVE_WITHIN).into(),
        };
        let (target, target_template) = match self.target {
            Some(StepTarget::Fixed(target)) => (target.into(), None),
            Some(StepTarget::Template(template)) => {
                (target_template::widest(&template), Some(Box::new(template)))
            }
            None if self.evidence => (rscaler_model::Target::FiringNode, None),
            None => (rscaler_model::Target::Nowhere, None),
        };
        Ok(rscaler_model::Step {
            action: self.action.unwrap_or_else(rscaler_model::Step::name_of_inline),
            target,
            on_failure: self.on_failure.into(),
            options: rscaler_model::StepOptions {
                with: self.with.into_iter().map(|(name, argument)| (name, argument.into())).collect(),
                when: self.when.into(),
                approval: self.approve.then_some(approval),
                timeout: self.timeout.map(Into::into),
                retry: self.retry.map(Into::into),
                result: self.result,
                has_secret_result: self.secret,
                is_full_rollback: self.hosts == Some(RollbackHosts::Changed),
                is_evidence: self.evidence,
                runs: self.runs.map(Into::into),
                target_template,
                on_rollback: self.on_rollback.map(Into::into),
                repairs: match self.hosts {
                    Some(hosts) => hosts == RollbackHosts::Batch,
                    None => self.repairs,
                },
                is_confined: false,
            },
            inline: inline.map(std::sync::Arc::new),
        })
    }
}

impl From<&rscaler_model::Step> for Step {
    fn from(step: &rscaler_model::Step) -> Self {
        let rscaler_model::Step { target, on_failure, options, inline, .. } = step;
        let approval = options.approval;
        Step {
            action: step.named().cloned(),
            target: match options.target_template.as_deref() {
                Some(template) => Some(StepTarget::Template(template.clone())),
                None => target_of(target).map(StepTarget::Fixed),
            },
            runs: options.runs.map(Into::into),
            on_rollback: options.on_rollback.map(Into::into),
            with: show_arguments(&options.with),
            result: options.result.clone(),
            secret: options.has_secret_result,
            repairs: options.repairs,
            hosts: options.is_full_rollback.then_some(RollbackHosts::Changed),
            evidence: options.is_evidence,
            on_failure: (*on_failure).into(),
            when: options.when.into(),
            approve: approval.is_some(),
            approve_within: approval
                .map(|rule| rule.within.into())
                .filter(|within| *within != APPROVE_WITHIN),
            approve_role: approval.map(|rule| rule.role.into()).filter(|role| *role != Role::Operator),
            timeout: options.timeout.map(Into::into),
            retry: options.retry.as_ref().map(Into::into),
            ..inline.as_deref().map(Step::holding).unwrap_or_default()
        }
    }
}

same_variants! {
    OnFailure { Stop, Continue }
    OnRollback { Repeat, Skip }
    StepRuns { Once, InBatches }
    When { Succeeded, Failed, Always, Firing, Finally, Cancelled }
}
