use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{ActionContent, AnsibleAction, FabricAction, PuppetAction};
use crate::{Kind, Name, Need, References, Summary, ValidationErrors, Value, stored};

const PATH_BYTES_MAX: usize = 1024;
const INVENTORIES_MAX: usize = 16;

/// Runs a fabfile, a playbook or a manifest that is part of a project. All paths are relative to the project's root.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ProjectAction {
    /// The project. A run uses one version of it in all steps.
    pub project: Name,
    /// The script: a file, or a directory if the tool accepts one.
    pub path: String,
    /// The working directory of the tool. If it is empty, the tool starts in the project's root.
    pub directory: String,
    /// For Ansible: the inventories, as with `-i`.
    pub inventory: Vec<String>,
    /// The file that lists the Python packages which the script needs. An empty string means that it needs none. With `None`, the
    /// `requirements.txt` in `directory` or else in the root is used, if there is one.
    pub requirements: Option<String>,
    /// The tool and its other settings. The script field in these settings is empty, because `path` names the script.
    pub tool: Tool,
}

/// The program that runs the script of a [`ProjectAction`].
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Tool {
    Fabric(FabricAction),
    Ansible(AnsibleAction),
    Puppet(PuppetAction),
}

impl Tool {
    fn content(&self) -> &dyn ActionContent {
        match self {
            Tool::Fabric(fabric) => fabric,
            Tool::Ansible(ansible) => ansible,
            Tool::Puppet(puppet) => puppet,
        }
    }

    /// Returns the name and the value of the field that holds the script when the tool is used without a project.
    fn script(&self) -> (&'static str, &Value) {
        match self {
            Tool::Fabric(fabric) => ("/fabfile", &fabric.fabfile),
            Tool::Ansible(ansible) => ("/playbook", &ansible.playbook),
            Tool::Puppet(puppet) => ("/manifest", &puppet.manifest),
        }
    }
}

impl ActionContent for ProjectAction {
    fn type_name(&self) -> &'static str {
        self.tool.content().type_name()
    }

    fn is_joint(&self) -> bool {
        self.tool.content().is_joint()
    }

    fn needs(&self) -> BTreeSet<Need> {
        self.tool.content().needs()
    }

    fn is_harmless_twice(&self) -> bool {
        self.tool.content().is_harmless_twice()
    }

    fn is_resumable(&self) -> bool {
        self.tool.content().is_resumable()
    }

    fn timeout_default(&self) -> Duration {
        // The timeout is long, because the project may have to be fetched and its requirements installed.
        Duration::from_secs(300)
    }

    fn summarize(&self, summary: &mut Summary) {
        self.tool.content().summarize(summary);
        if !matches!(self.tool, Tool::Fabric(_)) {
            summary.push(&self.path);
        }
        summary.push(&format!(" in {}", self.project));
    }

    fn refer(&self, references: &mut References) {
        references.add("/project", Kind::Project, &self.project);
        self.tool.content().refer(references);
    }

    fn check(&self, timeout: Duration, errors: &mut ValidationErrors) {
        let (field, script) = self.tool.script();
        let mut of_tool = ValidationErrors::default();
        self.tool.content().check(timeout, &mut of_tool);
        errors.found.extend(of_tool.found.into_iter().filter(|(pointer, _)| pointer != field));
        errors.require(
            matches!(script, Value::Inline(text) if text.is_empty()),
            field,
            "with `project`, the script is named by `path`: remove this field",
        );
        let inside = "a path from the project's root, without `..`";
        errors.require(!self.path.is_empty(), "/path", "name the script in the project, such as `site.yml`");
        errors.require(is_inside(&self.path), "/path", inside);
        errors.require(is_inside(&self.directory), "/directory", inside);
        errors.require(
            self.inventory.iter().all(|path| !path.is_empty() && is_inside(path)),
            "/inventory",
            inside,
        );
        errors.require(self.requirements.as_deref().is_none_or(is_inside), "/requirements", inside);
        errors.require(self.inventory.len() <= INVENTORIES_MAX, "/inventory", "at most 16 paths");
    }
}

fn is_inside(path: &str) -> bool {
    path.len() <= PATH_BYTES_MAX
        && !path.starts_with('/')
        && !path.contains(char::is_control)
        && !path.split('/').any(|part| part == "..")
}
