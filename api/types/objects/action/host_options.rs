//! The fields of actions that were added after 0.1.0. A run shows them apart from the `details` of a step, because clients
//! of 0.1.0 refuse unknown fields there.

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Action, ActionKind, ExtraVars, Fab, MachineStep};

/// Further fields of actions that work on hosts.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct HostOptions {
    /// The SSH profile whose user logs in. The port, the jump host and the host keys are still those of each host's own profile.
    /// Empty: the user of that profile.
    #[schema(value_type = Option<String>)]
    ssh_profile: Option<Name>,
    /// Whether one `fab` serves all hosts, as in a checkout (`one`), or each host has its own (`each`), which `canary`, `batch`,
    /// `health` and `max_failures` need. Empty: `one` for a project without these; without a project, the code of the script decides.
    fab: Option<Fab>,
    /// Variables that keep their types: numbers, booleans, lists and maps. Those in `variables` are texts.
    extra_vars: Option<ExtraVars>,
    /// The profile from which the machine comes: standby hosts, or scripts. Give this or `ec2_profile`.
    #[schema(value_type = Option<String>)]
    machine_profile: Option<Name>,
    /// Actions such as commands, playbooks, Fabric scripts and Puppet manifests, in order. They set a new host up before it gets
    /// requests, or run before a host is deleted. A step that fails ends a deployment, but not a removal.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    steps: Vec<MachineStep>,
}

impl HostOptions {
    /// Takes these fields out of an action.
    pub(crate) fn take_from(action: &mut Action) -> HostOptions {
        let mut options = HostOptions::default();
        options.swap_with(action);
        // The action keeps its steps, but without their targets and arguments.
        if let Some(steps) = action.of.steps_mut().filter(|steps| steps.iter().any(has_options)) {
            options.steps.clone_from(steps);
            for step in steps {
                step.target = None;
                step.with.clear();
            }
        }
        options
    }

    /// Puts these fields back into the action that a step has in its `details`.
    pub fn put_into(mut self, action: &mut Action) {
        self.swap_with(action);
        if let Some(steps) = action.of.steps_mut()
            && !self.steps.is_empty()
        {
            *steps = self.steps;
        }
    }

    fn swap_with(&mut self, action: &mut Action) {
        if let Some(profile) = action.of.login_mut() {
            std::mem::swap(profile, &mut self.ssh_profile);
        }
        match &mut action.of {
            ActionKind::Fabric(script) => std::mem::swap(&mut script.fab, &mut self.fab),
            ActionKind::Ansible(playbook) => std::mem::swap(&mut playbook.extra_vars, &mut self.extra_vars),
            ActionKind::DeployNode(deploy) => {
                std::mem::swap(&mut deploy.machine_profile, &mut self.machine_profile)
            }
            _ => {}
        }
    }
}

fn has_options(step: &MachineStep) -> bool {
    step.target.is_some() || !step.with.is_empty()
}
