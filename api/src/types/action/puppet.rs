use std::collections::BTreeMap;

use rscaler_raft::model::{self, Name};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::types::Text;

/// Applies a Puppet manifest to a node. The output shows each resource that changed or failed, with its difference. The action's
/// `timeout` is 5m by default.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PuppetAction {
    /// The manifest: its text, or `{file: NAME}`.
    #[schema(example = json!({"file": "site.pp"}))]
    pub manifest: Text,
    /// Names of file objects with modules: archives as `puppet module build` makes them, or of a module's directory.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub modules: Vec<Name>,
    /// The name of a file object with Hiera data in YAML, or with an archive that has a `hiera.yaml`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub hiera: Option<Name>,
    /// Facts in addition to those of the node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(example = json!({"role": "web"}))]
    pub facts: BTreeMap<String, String>,
    /// Only show what would change.
    #[serde(default)]
    pub noop: bool,
    /// Install Puppet or OpenVox if the node has neither.
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub install: bool,
    /// Run it as root, through sudo.
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub sudo: bool,
}

fn yes() -> bool {
    true
}

impl super::LongTexts for PuppetAction {
    fn texts(&mut self) -> Vec<&mut Text> {
        vec![&mut self.manifest]
    }
}

impl From<PuppetAction> for model::PuppetAction {
    fn from(action: PuppetAction) -> Self {
        let PuppetAction { manifest, modules, hiera, facts, noop, install, sudo } = action;
        model::PuppetAction { manifest: manifest.into(), modules, hiera, facts, noop, install, sudo }
    }
}

impl From<&model::PuppetAction> for PuppetAction {
    fn from(action: &model::PuppetAction) -> Self {
        let model::PuppetAction { manifest, modules, hiera, facts, noop, install, sudo } = action.clone();
        PuppetAction { manifest: (&manifest).into(), modules, hiera, facts, noop, install, sudo }
    }
}
