use std::collections::BTreeMap;

use rscaler_model::{DeployPart, MachineSource, Name};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Adds a host to the run's cluster: starts a machine for it, waits until a peer can log in, runs the `steps` that set it up, and
/// registers it with its load balancers. The host is named after the cluster, such as `web-4`. If anything fails, the machine is
/// deleted again. The `timeout` applies to each of these parts separately.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeployNodeAction {
    /// The profile with which an instance of EC2 is launched. Give this or `machine_profile`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub ec2_profile: Option<Name>,
    /// `demo`: a simulated host of `rscaler demo`, in place of an `ec2_profile`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<Provider>,
    /// The SSH profile of the host.
    #[schema(value_type = String)]
    pub ssh_profile: Name,
    /// The names of the JVM profiles that the new host gets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub jvms: Vec<Name>,
    /// The labels of the host. With `protected: "true"` it is never removed.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(example = json!({"role": "web"}))]
    pub node_labels: BTreeMap<String, String>,
    /// The actions that set the host up before it gets requests, in order, such as commands, playbooks, Fabric scripts and
    /// Puppet manifests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<NodeStep>,
}

/// Where machines come from without a profile.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Provider {
    /// The simulated hosts of `rscaler demo`.
    Demo,
}

/// A step on a host that is deployed or removed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NodeStep {
    /// The action to run on the host.
    #[schema(value_type = String)]
    pub action: Name,
}

impl NodeStep {
    pub(super) fn names(steps: Vec<NodeStep>) -> Vec<Name> {
        steps.into_iter().map(|step| step.action).collect()
    }

    pub(super) fn all(names: &[Name]) -> Vec<NodeStep> {
        names.iter().map(|action| NodeStep { action: action.clone() }).collect()
    }
}

impl super::LongTexts for DeployNodeAction {}

impl From<DeployNodeAction> for rscaler_model::DeployNodeAction {
    fn from(action: DeployNodeAction) -> Self {
        let source = match (action.ec2_profile, action.provider) {
            (Some(profile), _) => MachineSource::Ec2(profile),
            (None, _) => MachineSource::Demo,
        };
        rscaler_model::DeployNodeAction {
            source,
            ssh_profile: action.ssh_profile,
            jvms: action.jvms,
            labels: action.node_labels,
            steps: NodeStep::names(action.steps),
            part: DeployPart::Launch,
        }
    }
}

impl From<&rscaler_model::DeployNodeAction> for DeployNodeAction {
    fn from(action: &rscaler_model::DeployNodeAction) -> Self {
        let (ec2_profile, provider) = match &action.source {
            MachineSource::Ec2(profile) => (Some(profile.clone()), None),
            MachineSource::Demo => (None, Some(Provider::Demo)),
            MachineSource::Profile(_) => (None, None),
        };
        DeployNodeAction {
            ec2_profile,
            provider,
            ssh_profile: action.ssh_profile.clone(),
            jvms: action.jvms.clone(),
            node_labels: action.labels.clone(),
            steps: NodeStep::all(&action.steps),
        }
    }
}
