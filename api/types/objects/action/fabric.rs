use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::in_project::{ScriptSource, is_no_script, no_script};
use crate::Text;
use crate::documents::fields::same_fields;
use crate::documents::variants::same_variants;

/// Runs tasks of a Fabric script for a host. Scripts for Fabric 1 and for Fabric 2 and 3 run unchanged. They need no keys,
/// passwords or known hosts, because all their connections go through the peer that runs them.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FabricAction {
    /// The script: its text, or `{file: NAME}`. Not with `project`.
    #[serde(default = "no_script", skip_serializing_if = "is_no_script")]
    #[schema(example = json!({"file": "deploy.py"}))]
    pub fabfile: Text,
    /// The project that has the script. The tool works in a copy of its files.
    #[schema(value_type = Option<String>)]
    pub project: Option<Name>,
    /// With `project`: the path of the fabfile, or its directory if it is a package, from the project's root.
    #[schema(example = "fabfile.py")]
    pub path: Option<String>,
    /// With `project`: the directory in which the tool starts. Empty: the project's root.
    pub directory: Option<String>,
    /// With `project`: the path of the file with the Python packages to install, or `none`. Empty: the `requirements.txt` in
    /// `directory` or in the root, if there is one.
    pub requirements: Option<String>,
    /// The tasks to run with their arguments, as on the command line of `fab`.
    #[schema(example = json!(["deploy:version=2.5"]))]
    pub tasks: Vec<String>,
    /// Names of file objects that are put next to the script, so that it can import or upload them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub files: Vec<Name>,
    /// Whether the script itself can open TCP connections, for example with `local("curl …")`. It always reaches the hosts.
    #[serde(default)]
    pub network: bool,
    /// The SSH profile whose user logs in. The port, the jump host and the host keys are still those of each host's own profile.
    /// Empty: the user of that profile.
    #[schema(value_type = Option<String>)]
    pub ssh_profile: Option<Name>,
    /// Whether one `fab` serves all hosts, as in a checkout (`one`), or each host has its own (`each`), which `canary`, `batch`,
    /// `health` and `max_failures` need. Empty: `one` for a project without these; without a project, the code of the script decides.
    pub fab: Option<Fab>,
}

/// How many `fab` processes serve the hosts of a step: `one` for all, or one for `each`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Fab {
    /// One for all hosts.
    One,
    /// One for each host.
    Each,
}

same_variants! { Fab { One, Each } }

impl FabricAction {
    pub(super) fn source(&self) -> ScriptSource {
        ScriptSource {
            project: self.project.clone(),
            path: self.path.clone(),
            directory: self.directory.clone(),
            requirements: self.requirements.clone(),
            ..ScriptSource::default()
        }
    }
}

impl super::LongTexts for FabricAction {
    fn texts(&mut self) -> Vec<&mut Text> {
        vec![&mut self.fabfile]
    }
}

same_fields! {
    FabricAction { fabfile: Text, tasks, files, network, fab: Option<Fab> }
    api_only { ssh_profile, project, path, directory, requirements }
}
