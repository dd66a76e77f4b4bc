use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{
    Capabilities, KIB, Kind, Name, Need, References, Summary, ValidationErrors, Value, level, stored,
};

const FILES_MAX: usize = 100;
const TAGS_MAX: usize = 100;
const VARIABLES_MAX: usize = 100;
const EXTRA_VARS_BYTES_MAX: usize = 64 * KIB;
const TEXT_BYTES_MAX: usize = 4096;

/// Runs an Ansible playbook once for all nodes of a step.
#[stored(fields = 9)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AnsibleAction {
    /// The playbook: a file object or its text.
    pub playbook: Value,
    /// File objects that are put next to the playbook. Archives with roles or collections are unpacked.
    pub files: Vec<Name>,
    /// Variables for the playbook, as with `--extra-vars`.
    pub variables: BTreeMap<String, Value>,
    /// Further variables with their types, as a JSON object.
    #[since(level::JOBS, old_form)]
    pub extra_vars: Option<String>,
    /// Only tasks with one of these tags run. If the list is empty, all tasks run.
    pub tags: Vec<String>,
    /// Tasks with one of these tags are skipped.
    pub skip_tags: Vec<String>,
    /// Whether it only shows what would change.
    pub check: bool,
    /// Whether it shows differences of files.
    pub diff: bool,
    /// The password of encrypted files and variables.
    pub vault_password: Option<Value>,
    /// Whether the playbook may open TCP connections from the peer. Even without this, it can reach the nodes through its gateway.
    pub network: bool,
}

impl ActionContent for AnsibleAction {
    fn type_name(&self) -> &'static str {
        "ansible"
    }

    fn is_joint(&self) -> bool {
        true
    }

    fn needs(&self) -> BTreeSet<Need> {
        BTreeSet::from([Need::Label(Capabilities::PYTHON.to_string())])
    }

    fn timeout_default(&self) -> Duration {
        // The timeout is long, because packages may have to be installed, and Ansible itself takes seconds for each task.
        Duration::from_secs(300)
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(if self.check { "ansible-playbook --check " } else { "ansible-playbook " });
        match &self.playbook {
            Value::File(file) => summary.push(file.as_str()),
            Value::Inline(text) => summary.push(text),
            Value::Secret(_) => {}
        }
    }

    fn refer(&self, references: &mut References) {
        references.value("/playbook", &self.playbook);
        for (position, file) in self.files.iter().enumerate() {
            references.add(format!("/files/{position}"), Kind::File, file);
        }
        for (variable, value) in &self.variables {
            references.value(format!("/variables/{variable}"), value);
        }
        if let Some(password) = &self.vault_password {
            references.value("/vault_password", password);
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        errors.script("/playbook", &self.playbook);
        errors.require(self.files.len() <= FILES_MAX, "/files", "at most 100 files");
        let is_hidden = !matches!(self.vault_password, Some(Value::Inline(_) | Value::File(_)));
        errors.require(is_hidden, "/vault_password", "name a secret: `{secret: NAME}`");
        errors.require(self.variables.len() <= VARIABLES_MAX, "/variables", "at most 100 variables");
        for (name, value) in &self.variables {
            let is_short = !matches!(value, Value::Inline(text) if text.len() > TEXT_BYTES_MAX);
            errors.require(
                super::is_variable(name) && is_short,
                "/variables",
                "a variable's name has letters, digits and `_`; its value takes at most 4 KiB",
            );
        }
        for (tags, pointer) in [(&self.tags, "/tags"), (&self.skip_tags, "/skip_tags")] {
            errors.require(
                tags.len() <= TAGS_MAX && tags.iter().all(|tag| is_tag(tag)),
                pointer,
                "at most 100 tags, such as `config`",
            );
        }
        let fits = self.extra_vars.as_ref().is_none_or(|json| json.len() <= EXTRA_VARS_BYTES_MAX);
        errors.require(fits, "/extra_vars", "at most 64 KiB; put more into `group_vars`");
    }
}

fn is_tag(tag: &str) -> bool {
    !tag.is_empty() && tag.len() <= 128 && !tag.contains(char::is_control)
}
