use std::collections::BTreeMap;

use rscaler_model::{DeployPart, MachineSource, Name};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::MachineStep;
use crate::FieldError;

/// Adds a host to the run's cluster: starts a machine for it, waits until a peer can log in, runs the `steps` that set it up, and
/// registers it with its load balancers. The host is named after the cluster, such as `web-4`. If anything fails, the machine is
/// deleted again. The `timeout` applies to each of these parts separately.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DeployNodeAction {
    /// The profile with which an instance of EC2 is launched. Give this or `machine_profile`.
    #[schema(value_type = Option<String>)]
    pub ec2_profile: Option<Name>,
    /// The profile from which the machine comes: standby hosts, or scripts. Give this or `ec2_profile`.
    #[schema(value_type = Option<String>)]
    pub machine_profile: Option<Name>,
    /// `demo`: a simulated host of `rscaler demo`, in place of an `ec2_profile`.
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
    #[schema(default = json!([]))]
    pub steps: Vec<MachineStep>,
}

/// Where machines come from without a profile.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Provider {
    /// The simulated hosts of `rscaler demo`.
    Demo,
}

impl DeployNodeAction {
    pub(super) fn check_source(&self) -> Result<(), FieldError> {
        let sources = [self.ec2_profile.is_some(), self.provider.is_some(), self.machine_profile.is_some()];
        if sources.into_iter().filter(|is_given| *is_given).count() == 1 {
            return Ok(());
        }
        let detail = "name either the `machine_profile` or the `ec2_profile` of the machines (in `rscaler demo`: `provider: demo`)";
        Err(FieldError::new("/ec2_profile", detail))
    }
}

impl super::LongTexts for DeployNodeAction {}

impl From<DeployNodeAction> for rscaler_model::DeployNodeAction {
    fn from(action: DeployNodeAction) -> Self {
        let source = match (action.ec2_profile, action.machine_profile) {
            (Some(profile), _) => MachineSource::Ec2(profile),
            (None, Some(profile)) => MachineSource::Profile(profile),
            (None, None) => MachineSource::Demo,
        };
        rscaler_model::DeployNodeAction {
            pool_host: None,
            source,
            ssh_profile: action.ssh_profile,
            jvms: action.jvms,
            labels: action.node_labels,
            steps: action.steps.into_iter().map(Into::into).collect(),
            part: DeployPart::Launch,
        }
    }
}

impl From<&rscaler_model::DeployNodeAction> for DeployNodeAction {
    fn from(action: &rscaler_model::DeployNodeAction) -> Self {
        let (ec2_profile, machine_profile, provider) = match action.source.clone() {
            MachineSource::Ec2(profile) => (Some(profile), None, None),
            MachineSource::Profile(profile) => (None, Some(profile), None),
            MachineSource::Demo => (None, None, Some(Provider::Demo)),
        };
        DeployNodeAction {
            ec2_profile,
            machine_profile,
            provider,
            ssh_profile: action.ssh_profile.clone(),
            jvms: action.jvms.clone(),
            node_labels: action.labels.clone(),
            steps: action.steps.iter().map(Into::into).collect(),
        }
    }
}
