use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{Kind, Name, References, Summary, ValidationErrors, Value, level, stored};

const MODULES_MAX: usize = 100;
const FACTS_MAX: usize = 100;
const FACT_BYTES_MAX: usize = 4096;

/// Applies a Puppet manifest to a node.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PuppetAction {
    /// The manifest: a file object or its text.
    pub manifest: Value,
    /// File objects with modules, as archives.
    pub modules: Vec<Name>,
    /// A file object with Hiera data.
    pub hiera: Option<Name>,
    /// Facts in addition to those of the node.
    pub facts: BTreeMap<String, String>,
    /// Whether it only shows what would change.
    pub noop: bool,
    /// Whether Puppet is installed if the node does not have it.
    pub install: bool,
    /// Whether it runs as root, through sudo.
    pub sudo: bool,
    /// Whether the output shows the differences in changed files.
    #[since(level::PRIVATE_FILES)]
    pub diff: bool,
}

impl ActionContent for PuppetAction {
    fn type_name(&self) -> &'static str {
        "puppet"
    }

    fn is_harmless_twice(&self) -> bool {
        true
    }

    fn timeout_default(&self) -> Duration {
        // The timeout is long, because Puppet itself takes some seconds, and may have to be installed first.
        Duration::from_secs(300)
    }

    fn is_resumable(&self) -> bool {
        true
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(if self.noop { "puppet apply --noop " } else { "puppet apply " });
        match &self.manifest {
            Value::File(file) => summary.push(file.as_str()),
            Value::Inline(text) => summary.push(text),
            Value::Secret(_) => {}
        }
    }

    fn refer(&self, references: &mut References) {
        references.value("/manifest", &self.manifest);
        for (position, module) in self.modules.iter().enumerate() {
            references.add(format!("/modules/{position}"), Kind::File, module);
        }
        if let Some(hiera) = &self.hiera {
            references.add("/hiera", Kind::File, hiera);
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        errors.script("/manifest", &self.manifest);
        errors.require(self.modules.len() <= MODULES_MAX, "/modules", "at most 100 modules");
        errors.require(self.facts.len() <= FACTS_MAX, "/facts", "at most 100 facts");
        for (name, value) in &self.facts {
            let is_name = !name.is_empty()
                && name.len() <= 128
                && name.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_');
            errors.require(
                is_name && value.len() <= FACT_BYTES_MAX,
                "/facts",
                "a fact's name has lower-case letters, digits and `_`; its value takes at most 4 KiB",
            );
        }
    }
}
