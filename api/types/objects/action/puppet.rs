use std::collections::BTreeMap;

use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::in_project::{ScriptSource, is_no_script, no_script};
use crate::Text;
use crate::documents::fields::same_fields;

/// Applies a Puppet manifest to a host. The output shows each resource that changed or failed. The action's
/// `timeout` is 5m by default.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PuppetAction {
    /// The manifest: its text, or `{file: NAME}`. Not with `project`.
    #[serde(default = "no_script", skip_serializing_if = "is_no_script")]
    #[schema(example = json!({"file": "site.pp"}))]
    pub manifest: Text,
    /// The project that has the script. The tool works in a copy of its files.
    #[schema(value_type = Option<String>)]
    pub project: Option<Name>,
    /// With `project`: the path of a manifest, or a directory of them, from the project's root.
    #[schema(example = "manifests/site.pp")]
    pub path: Option<String>,
    /// With `project`: the directory in which the tool starts. Empty: the project's root.
    pub directory: Option<String>,
    /// Names of file objects with modules: archives as `puppet module build` makes them, or of a module's directory.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub modules: Vec<Name>,
    /// The name of a file object with Hiera data in YAML, or with an archive that has a `hiera.yaml`.
    #[schema(value_type = Option<String>)]
    pub hiera: Option<Name>,
    /// Facts in addition to those of the host.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(example = json!({"role": "web"}))]
    pub facts: BTreeMap<String, String>,
    /// Only show what would change.
    #[serde(default)]
    pub noop: bool,
    /// Show the differences in changed files. Every viewer can read them, even those of private files.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub diff: bool,
    /// Install Puppet or OpenVox if the host has neither.
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub install: bool,
    /// Run it as root, through sudo.
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub sudo: bool,
    /// The SSH profile whose user logs in. The port, the jump host and the host keys are still those of each host's own profile.
    /// Empty: the user of that profile.
    #[schema(value_type = Option<String>)]
    pub ssh_profile: Option<Name>,
}

fn yes() -> bool {
    true
}

impl PuppetAction {
    pub(super) fn source(&self) -> ScriptSource {
        ScriptSource {
            project: self.project.clone(),
            path: self.path.clone(),
            directory: self.directory.clone(),
            ..ScriptSource::default()
        }
    }
}

impl super::LongTexts for PuppetAction {
    fn texts(&mut self) -> Vec<&mut Text> {
        vec![&mut self.manifest]
    }
}

same_fields! {
    PuppetAction { manifest: Text, modules, hiera, facts, noop, diff, install, sudo }
    api_only { ssh_profile, project, path, directory }
}
