use std::collections::BTreeMap;

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use super::in_project::{ScriptSource, is_no_script, no_script};
use crate::{FieldError, Text};

/// Runs an Ansible playbook once for all hosts of a step. Each cluster is a group of the inventory, and so is each label, such as
/// `role_web`. The playbook needs no keys, passwords or known hosts, because all its connections go through the peer that runs it.
/// The action's `timeout` is 5m by default.
#[serde_with::skip_serializing_none]
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AnsibleAction {
    /// The playbook: its text, or `{file: NAME}`. Not with `project`.
    #[serde(default = "no_script", skip_serializing_if = "is_no_script")]
    #[schema(example = json!({"file": "site.yml"}))]
    pub playbook: Text,
    /// The project that has the script. The tool works in a copy of its files.
    #[schema(value_type = Option<String>)]
    pub project: Option<Name>,
    /// With `project`: the path of the playbook, from the project's root.
    #[schema(example = "site.yml")]
    pub path: Option<String>,
    /// With `project`: the directory in which the tool starts. Empty: the project's root.
    pub directory: Option<String>,
    /// With `project`: the paths of inventories, as with `-i`. Empty: what `ansible.cfg` says.
    pub inventory: Vec<String>,
    /// With `project`: the path of the file with the Python packages to install, or `none`. Empty: the `requirements.txt` in
    /// `directory` or in the root, if there is one.
    pub requirements: Option<String>,
    /// Names of file objects that are put next to the playbook. Archives (`.tar.gz`) with roles or collections are unpacked.
    #[schema(value_type = Vec<String>)]
    pub files: Vec<Name>,
    /// Extra variables, as with `--extra-vars`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(example = json!({"version": "2.5"}))]
    pub variables: BTreeMap<String, Text>,
    /// Only run tasks with one of these tags.
    pub tags: Vec<String>,
    /// Run no tasks with one of these tags.
    pub skip_tags: Vec<String>,
    /// Only show what would change.
    #[serde(default)]
    pub check: bool,
    /// Show the differences of changed files.
    #[serde(default)]
    pub diff: bool,
    /// The password of encrypted files and variables: `{secret: NAME}`. Without it, a person is asked.
    pub vault_password: Option<Text>,
    /// Whether the playbook itself can open TCP connections from the peer, for example with `delegate_to: localhost`. It always
    /// reaches the hosts.
    #[serde(default)]
    pub network: bool,
    /// The SSH profile whose user logs in. The port, the jump host and the host keys are still those of each host's own profile.
    /// Empty: the user of that profile.
    #[schema(value_type = Option<String>)]
    pub ssh_profile: Option<Name>,
    /// Variables that keep their types: numbers, booleans, lists and maps. Those in `variables` are texts.
    pub extra_vars: Option<ExtraVars>,
}

/// Variables of Ansible, with values of any type.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[schema(value_type = std::collections::BTreeMap<String, Value>, example = json!({"workers": 4, "debug": false}))]
pub struct ExtraVars(Map<String, Value>);

impl AnsibleAction {
    /// Refuses a variable that is given both in `variables` and in `extra_vars`.
    pub(super) fn check_variables(&self) -> Result<(), FieldError> {
        let mut typed = self.extra_vars.iter().flat_map(|variables| variables.0.keys());
        match typed.find(|name| self.variables.contains_key(*name)) {
            Some(name) => {
                Err(FieldError::new("/extra_vars", format!("`{name}` is in `variables`, too: keep one")))
            }
            None => Ok(()),
        }
    }

    pub(super) fn source(&self) -> ScriptSource {
        ScriptSource {
            project: self.project.clone(),
            path: self.path.clone(),
            directory: self.directory.clone(),
            inventory: self.inventory.clone(),
            requirements: self.requirements.clone(),
        }
    }
}

impl super::LongTexts for AnsibleAction {
    fn texts(&mut self) -> Vec<&mut Text> {
        vec![&mut self.playbook]
    }
}

impl From<AnsibleAction> for rscaler_model::AnsibleAction {
    fn from(action: AnsibleAction) -> Self {
        let AnsibleAction { files, tags, skip_tags, check, diff, network, .. } = action;
        rscaler_model::AnsibleAction {
            playbook: action.playbook.into(),
            files,
            variables: action.variables.into_iter().map(|(name, value)| (name, value.into())).collect(),
            tags,
            skip_tags,
            check,
            diff,
            extra_vars: action
                .extra_vars
                .filter(|variables| !variables.0.is_empty())
                .map(|variables| Value::Object(variables.0).to_string()),
            vault_password: action.vault_password.map(Into::into),
            network,
        }
    }
}

impl From<&rscaler_model::AnsibleAction> for AnsibleAction {
    fn from(action: &rscaler_model::AnsibleAction) -> Self {
        let rscaler_model::AnsibleAction { files, tags, skip_tags, check, diff, network, .. } =
            action.clone();
        AnsibleAction {
            ssh_profile: None,
            playbook: (&action.playbook).into(),
            project: None,
            path: None,
            directory: None,
            inventory: Vec::new(),
            requirements: None,
            files,
            variables: action.variables.iter().map(|(name, value)| (name.clone(), value.into())).collect(),
            tags,
            skip_tags,
            check,
            diff,
            extra_vars: action.extra_vars.as_ref().and_then(|json| serde_json::from_str(json).ok()),
            vault_password: action.vault_password.as_ref().map(Into::into),
            network,
        }
    }
}
