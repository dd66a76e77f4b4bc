use rscaler_model::{Name, RemovePart};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::MachineStep;

/// Removes a host that rscaler has deployed: takes it out of its load balancers, waits until they have ended its connections, runs
/// `steps` on it, and deletes its machine. The target of the step names the host. If the target is `cluster` or is missing,
/// `choose` selects the host. Hosts
/// with the label `protected: "true"` are never removed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveNodeAction {
    /// Which host of the cluster is removed first.
    #[serde(default)]
    #[schema(default = "oldest")]
    pub choose: Choose,
    /// What runs on the host before it is deleted, such as a command that saves its logs. If a step fails on a machine
    /// that has served and still answers, the machine is kept out of service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(default = json!([]))]
    pub steps: Vec<MachineStep>,
}

/// Which host of a cluster is removed first:
///
/// - `oldest`, `newest`: the one that was created first or last.
/// - `billing-hour`: the one that is nearest to the end of an hour since its start.
/// - `{lowest: COUNTER}`: the one with the lowest value of a counter, such as its load.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Choose {
    /// The host that was created first.
    #[default]
    Oldest,
    /// The host that was created last.
    Newest,
    /// The host that is nearest to the end of an hour since its start.
    BillingHour,
    /// The host with the lowest value of this counter.
    #[schema(value_type = String)]
    Lowest(Name),
}

impl super::LongTexts for RemoveNodeAction {}

impl From<RemoveNodeAction> for rscaler_model::RemoveNodeAction {
    fn from(action: RemoveNodeAction) -> Self {
        rscaler_model::RemoveNodeAction {
            choose: match action.choose {
                Choose::Oldest => rscaler_model::Choose::Oldest,
                Choose::Newest => rscaler_model::Choose::Newest,
                Choose::BillingHour => rscaler_model::Choose::BillingHour,
                Choose::Lowest(counter) => rscaler_model::Choose::Lowest(counter),
            },
            steps: action.steps.into_iter().map(Into::into).collect(),
            part: RemovePart::LeaveService,
            source: None,
        }
    }
}

impl From<&rscaler_model::RemoveNodeAction> for RemoveNodeAction {
    fn from(action: &rscaler_model::RemoveNodeAction) -> Self {
        RemoveNodeAction {
            choose: match &action.choose {
                rscaler_model::Choose::Oldest => Choose::Oldest,
                rscaler_model::Choose::Newest => Choose::Newest,
                rscaler_model::Choose::BillingHour => Choose::BillingHour,
                rscaler_model::Choose::Lowest(counter) => Choose::Lowest(counter.clone()),
            },
            steps: action.steps.iter().map(Into::into).collect(),
        }
    }
}
