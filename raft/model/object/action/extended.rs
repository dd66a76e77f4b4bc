//! Further settings of actions that work on hosts. Programs build [`super::Action`] field by field, so it can't hold these.

use serde::{Deserialize, Serialize};

use super::{ActionKind, AnsibleAction, Tool};
use crate::{Arguments, KIB, Kind, Leveled, Name, References, Step, Target, ValidationErrors, level, stored};

const EXTRA_VARS_BYTES_MAX: usize = 64 * KIB;

/// An action with settings that its first form lacks.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExtendedAction {
    options: HostOptions,
    pub(super) kind: ActionKind,
}

// The attribute can't be used: it would ask `ActionKind`, which asks this type.
impl Leveled for ExtendedAction {
    const VARIES: bool = true;

    fn feature_level(&self) -> u16 {
        level::JOBS.max(self.options.feature_level()).max(self.kind.feature_level())
    }
}

/// The further settings.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct HostOptions {
    /// The profile whose user and credentials log in. The node's own profile still says how the node is reached.
    pub ssh_profile: Option<Name>,
    /// For Fabric. `None` in documents that don't say it.
    pub fab: Option<Fab>,
    /// For Ansible: variables with their types, as a JSON object.
    pub extra_vars: Option<String>,
    /// For actions that deploy or remove a node: one for each of their steps, or none at all.
    #[since(level::SCALING)]
    pub inner: Vec<InnerOptions>,
}

/// Where a step of a deployment or a removal runs, and with which values.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct InnerOptions {
    /// `None` for the node that comes or leaves.
    pub target: Option<Target>,
    /// They replace the values of the outer step.
    pub with: Arguments,
}

/// How many `fab` processes serve the nodes of a step.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Fab {
    /// One for all nodes, in a single task.
    One,
    /// One for each node, in that node's task.
    Each,
}

impl HostOptions {
    pub(super) fn refer(&self, references: &mut References) {
        if let Some(profile) = &self.ssh_profile {
            references.add("/ssh_profile", Kind::SshProfile, profile);
        }
        for (position, InnerOptions { target, with }) in self.inner.iter().enumerate() {
            let target = target.as_ref().unwrap_or(&Target::Node);
            Step::refer_beside_action(&format!("/steps/{position}"), target, with, references);
        }
    }

    pub(super) fn check(&self, errors: &mut ValidationErrors) {
        let fits = self.extra_vars.as_ref().is_none_or(|json| json.len() <= EXTRA_VARS_BYTES_MAX);
        errors.require(fits, "/extra_vars", "at most 64 KiB; put more into `group_vars`");
        for (position, step) in self.inner.iter().enumerate() {
            let at = format!("/steps/{position}/target");
            match &step.target {
                Some(Target::Selected(selector)) => selector.check(&at, errors),
                None | Some(Target::Named(_) | Target::Cluster) => {}
                Some(_) => {
                    errors.fail(&at, "leave it out for the host that comes or leaves, or name other hosts")
                }
            }
        }
    }
}

impl ActionKind {
    /// The same with these settings. It keeps its first form if it can, so that peers of earlier releases can read it.
    #[doc(hidden)]
    pub fn with_options(self, options: HostOptions) -> ActionKind {
        let kind = if let ActionKind::Extended(extended) = self { extended.kind } else { self };
        if options == HostOptions::default() {
            return kind;
        }
        ActionKind::Extended(Box::new(ExtendedAction { options, kind }))
    }

    /// The same without its further settings.
    pub fn plain(&self) -> &ActionKind {
        if let ActionKind::Extended(extended) = self { &extended.kind } else { self }
    }

    /// Its further settings.
    #[doc(hidden)]
    pub fn options(&self) -> &HostOptions {
        static NONE: HostOptions =
            HostOptions { ssh_profile: None, fab: None, extra_vars: None, inner: Vec::new() };
        if let ActionKind::Extended(extended) = self { &extended.options } else { &NONE }
    }

    /// The steps that are a part of it, each with its options.
    #[doc(hidden)]
    pub fn inner(&self) -> impl Iterator<Item = (&Name, &InnerOptions)> {
        static NONE: InnerOptions = InnerOptions { target: None, with: Arguments::new() };
        self.content().inner_steps().iter().zip(self.options().inner.iter().chain(std::iter::repeat(&NONE)))
    }

    /// Whether it makes or deletes the machine of a node.
    #[doc(hidden)]
    pub fn changes_machines(&self) -> bool {
        matches!(self.plain(), ActionKind::DeployNode(_) | ActionKind::RemoveNode(_))
    }

    /// Whether it runs a Fabric script, of a project or not.
    #[doc(hidden)]
    pub fn is_fabric(&self) -> bool {
        self.as_str() == "fabric"
    }

    /// Whether it runs a playbook, of a project or not.
    #[doc(hidden)]
    pub fn is_playbook(&self) -> bool {
        self.as_str() == "ansible"
    }

    /// The playbook that it runs, if any.
    #[doc(hidden)]
    pub fn playbook_mut(&mut self) -> Option<&mut AnsibleAction> {
        match self {
            ActionKind::Ansible(playbook) => Some(playbook),
            ActionKind::InProject(action) => match &mut action.tool {
                Tool::Ansible(playbook) => Some(playbook),
                Tool::Fabric(_) | Tool::Puppet(_) => None,
            },
            ActionKind::Extended(extended) => extended.kind.playbook_mut(),
            _ => None,
        }
    }
}
