use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::parameter::show_arguments;
use super::target::target_of;
use crate::documents::variants::same_variants;
use crate::{Argument, Arguments, FieldError, Retry, Role, Span, Target};

const APPROVE_WITHIN: Span = Span::secs(24 * 3600);

/// A step of a job, a trigger or a schedule: an action, and where it runs.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// The action to run.
    #[schema(value_type = String)]
    pub action: Name,
    /// Where it runs. A pause needs no target, nor does a Fabric script or a playbook that chooses its hosts.
    pub target: Option<Target>,
    /// Values for the parameters of the action.
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = std::collections::BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// Whether the steps after it still run if it fails.
    #[serde(default)]
    pub on_failure: OnFailure,
    /// After which results of the earlier steps it runs.
    #[serde(default, skip_serializing_if = "When::is_default")]
    pub when: When,
    /// Whether it waits until a person approves it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approve: bool,
    /// How long it waits for approval; then it fails. Default: 24h.
    pub approve_within: Option<Span>,
    /// The lowest role that may approve the step: `operator` (default) or `admin`.
    pub approve_role: Option<Role>,
    /// Replaces the `timeout` of the action.
    pub timeout: Option<Span>,
    /// Replaces the `retry` of the action.
    pub retry: Option<Retry>,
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
    /// The field `steps` of a document.
    pub(crate) fn show_all(steps: &[rscaler_model::Step]) -> Vec<Step> {
        steps.iter().map(Into::into).collect()
    }

    /// Converts the field `steps` of a document.
    pub(crate) fn convert_all(steps: Vec<Step>) -> Result<Vec<rscaler_model::Step>, Vec<FieldError>> {
        let forgets_approval =
            |step: &Step| !step.approve && (step.approve_within.is_some() || step.approve_role.is_some());
        if let Some(position) = steps.iter().position(forgets_approval) {
            let detail = "`approve_within` and `approve_role` need `approve: true`";
            return Err(vec![FieldError::new(format!("/steps/{position}/approve"), detail)]);
        }
        Ok(steps.into_iter().map(Step::convert).collect())
    }

    fn convert(self) -> rscaler_model::Step {
        let approval = rscaler_model::Approval {
            role: self.approve_role.map_or(rscaler_model::Role::Operator, Into::into),
            within: self.approve_within.unwrap_or(APPROVE_WITHIN).into(),
        };
        rscaler_model::Step {
            action: self.action,
            target: self.target.map_or(rscaler_model::Target::Nowhere, Into::into),
            on_failure: self.on_failure.into(),
            options: rscaler_model::StepOptions {
                with: self.with.into_iter().map(|(name, argument)| (name, argument.into())).collect(),
                when: self.when.into(),
                approval: self.approve.then_some(approval),
                timeout: self.timeout.map(Into::into),
                retry: self.retry.map(Into::into),
            },
        }
    }
}

impl From<&rscaler_model::Step> for Step {
    fn from(rscaler_model::Step { action, target, on_failure, options }: &rscaler_model::Step) -> Self {
        let approval = options.approval;
        Step {
            action: action.clone(),
            target: target_of(target),
            with: show_arguments(&options.with),
            on_failure: (*on_failure).into(),
            when: options.when.into(),
            approve: approval.is_some(),
            approve_within: approval
                .map(|rule| rule.within.into())
                .filter(|within| *within != APPROVE_WITHIN),
            approve_role: approval.map(|rule| rule.role.into()).filter(|role| *role != Role::Operator),
            timeout: options.timeout.map(Into::into),
            retry: options.retry.as_ref().map(Into::into),
        }
    }
}

same_variants! {
    OnFailure { Stop, Continue }
    When { Succeeded, Failed, Always, Firing, Finally, Cancelled }
}
