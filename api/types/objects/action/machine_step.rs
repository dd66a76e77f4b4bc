use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::objects::target::target_of;
use crate::{Argument, Arguments, Target, show_arguments};

/// A step for a host that is deployed or removed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MachineStep {
    /// The action to run.
    #[schema(value_type = String)]
    pub action: Name,
    /// Where it runs. Empty: on the host itself. Elsewhere, it finds the host in `$RSCALER_MACHINE` and `$RSCALER_MACHINE_ADDRESS`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Target>,
    /// Values for the parameters of the action.
    #[serde(default, skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = std::collections::BTreeMap<String, Argument>)]
    pub with: Arguments,
}

impl From<MachineStep> for rscaler_model::MachineStep {
    fn from(MachineStep { action, target, with }: MachineStep) -> Self {
        let target: Option<rscaler_model::Target> =
            target.filter(|target| *target != Target::Node).map(Into::into);
        rscaler_model::MachineStep {
            action,
            is_confined: target.as_ref().is_some_and(rscaler_model::Target::is_confined),
            target,
            with: with.into_iter().map(|(name, argument)| (name, argument.into())).collect(),
        }
    }
}

impl From<&rscaler_model::MachineStep> for MachineStep {
    fn from(step: &rscaler_model::MachineStep) -> Self {
        MachineStep {
            action: step.action.clone(),
            target: step.target.as_ref().and_then(target_of),
            with: show_arguments(&step.with),
        }
    }
}
