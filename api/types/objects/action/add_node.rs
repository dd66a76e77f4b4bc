use std::collections::BTreeMap;

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Adds a host to the run's cluster, for example for a machine that a script of an earlier step has made. It is named after the
/// cluster, such as `web-4`. The action waits until the host can be reached over SSH; if that takes longer than the action's
/// `timeout`, the host is deleted again. Later steps reach it with the target `last-node`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AddNodeAction {
    /// The `result` of an earlier step's action. That action must print the DNS name or the address of the new host.
    #[schema(example = "address")]
    pub hostname_from: String,
    /// The SSH profile of the host.
    #[schema(value_type = String)]
    pub ssh_profile: Name,
    /// The names of the JVM profiles that the new host gets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub jvms: Vec<Name>,
    /// The labels that the new host gets.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(example = json!({"role": "web"}))]
    pub node_labels: BTreeMap<String, String>,
}

impl super::LongTexts for AddNodeAction {}

impl From<AddNodeAction> for rscaler_model::AddNodeAction {
    fn from(action: AddNodeAction) -> Self {
        let AddNodeAction { hostname_from, ssh_profile, jvms, node_labels } = action;
        rscaler_model::AddNodeAction { hostname_from, ssh_profile, jvms, labels: node_labels }
    }
}

impl From<&rscaler_model::AddNodeAction> for AddNodeAction {
    fn from(action: &rscaler_model::AddNodeAction) -> Self {
        let rscaler_model::AddNodeAction { hostname_from, ssh_profile, jvms, labels } = action.clone();
        AddNodeAction { hostname_from, ssh_profile, jvms, node_labels: labels }
    }
}
