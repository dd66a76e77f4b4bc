//! What the documents of Fabric, Ansible and Puppet actions have in common: their script may be part of a project. The model has
//! one kind of action for that.

use rscaler_model::{Name, ProjectAction, Tool};

use super::{ActionKind, AnsibleAction, FabricAction, PuppetAction};
use crate::{FieldError, Text};

/// The value of `requirements` that installs nothing.
const NO_REQUIREMENTS: &str = "none";

/// The placeholder for the script of an action that takes its script from a project.
pub(super) fn no_script() -> Text {
    Text::Inline(String::new())
}

pub(super) fn is_no_script(script: &Text) -> bool {
    *script == no_script()
}

/// The fields of a document that say where its script is.
#[derive(Default)]
pub(super) struct ScriptSource {
    pub project: Option<Name>,
    pub path: Option<String>,
    pub directory: Option<String>,
    pub inventory: Vec<String>,
    pub requirements: Option<String>,
}

impl ScriptSource {
    /// Converts the action to which these fields belong.
    pub(super) fn with(self, tool: Tool) -> rscaler_model::ActionKind {
        let ScriptSource { project, path, directory, inventory, requirements } = self;
        match (project, tool) {
            (Some(project), tool) => rscaler_model::ActionKind::InProject(Box::new(ProjectAction {
                project,
                path: path.unwrap_or_default(),
                directory: directory.unwrap_or_default(),
                inventory,
                requirements: requirements
                    .map(|path| if path == NO_REQUIREMENTS { String::new() } else { path }),
                tool,
            })),
            (None, Tool::Fabric(action)) => rscaler_model::ActionKind::Fabric(action),
            (None, Tool::Ansible(action)) => rscaler_model::ActionKind::Ansible(action),
            (None, Tool::Puppet(action)) => rscaler_model::ActionKind::Puppet(action),
        }
    }
}

/// Refuses an action that has no script, or fields that mean nothing without a project.
pub(super) fn check(action: &ActionKind) -> Result<(), FieldError> {
    let (kind, field, script, source) = match action {
        ActionKind::Fabric(fabric) => ("fabric", "/fabfile", &fabric.fabfile, fabric.source()),
        ActionKind::Ansible(ansible) => ("ansible", "/playbook", &ansible.playbook, ansible.source()),
        ActionKind::Puppet(puppet) => ("puppet", "/manifest", &puppet.manifest, puppet.source()),
        _ => return Ok(()),
    };
    let given = [
        ("/path", source.path.is_some()),
        ("/directory", source.directory.is_some()),
        ("/inventory", !source.inventory.is_empty()),
        ("/requirements", source.requirements.is_some()),
    ];
    match given.into_iter().find(|(_, is_given)| *is_given) {
        _ if source.project.is_some() => Ok(()),
        Some((field, _)) => Err(FieldError::new(field, "this goes with `project`")),
        None if is_no_script(script) => {
            Err(FieldError::new(field, format!("`type: {kind}` needs this field, or `project` and `path`")))
        }
        None => Ok(()),
    }
}

impl From<&ProjectAction> for ActionKind {
    fn from(action: &ProjectAction) -> Self {
        let project = Some(action.project.clone());
        let path = Some(action.path.clone());
        let directory = Some(action.directory.clone()).filter(|directory| !directory.is_empty());
        let requirements = action
            .requirements
            .clone()
            .map(|path| if path.is_empty() { NO_REQUIREMENTS.to_string() } else { path });
        match &action.tool {
            Tool::Fabric(tool) => {
                ActionKind::Fabric(FabricAction { project, path, directory, requirements, ..tool.into() })
            }
            Tool::Ansible(tool) => {
                let inventory = action.inventory.clone();
                ActionKind::Ansible(AnsibleAction {
                    project,
                    path,
                    directory,
                    inventory,
                    requirements,
                    ..tool.into()
                })
            }
            Tool::Puppet(tool) => {
                ActionKind::Puppet(PuppetAction { project, path, directory, ..tool.into() })
            }
        }
    }
}
