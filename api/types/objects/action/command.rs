use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Text;
use crate::documents::fields::same_fields;

/// Runs a script on a host.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CommandAction {
    /// The script to run on the host. It is run by bash, or else by `sh`, unless its first line names another program, such as `#!/usr/bin/python3`.
    pub script: Text,
    /// Whether a shell script stops at the first failing command or unset variable. With `false`, it is run by `sh`, and
    /// only its last command decides the result.
    #[schema(default = true)]
    pub strict: Option<bool>,
    /// The arguments of the script, which it finds in `$1`, `$2` and so on. Other users of the host may see them, so give
    /// passwords in `env`
    /// or `stdin`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<Text>,
    /// Environment variables of the script. A value may be `{secret: NAME}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, Text>,
    /// What the script reads from its standard input. `$RSCALER_STDIN_BYTES` says how many bytes that are.
    pub stdin: Option<Text>,
    /// Run it as root, through sudo.
    #[serde(default)]
    pub sudo: bool,
    /// The SSH profile whose user logs in. The port, the jump host and the host keys are still those of each host's own profile.
    /// Empty: the user of that profile.
    #[schema(value_type = Option<String>)]
    pub ssh_profile: Option<rscaler_model::Name>,
}

impl super::LongTexts for CommandAction {
    fn take_input(&mut self) -> Option<u64> {
        let input = self.stdin.take_if(|input| matches!(input, Text::Inline(_)))?;
        if let Text::Inline(text) = input { Some(text.len() as u64) } else { None }
    }

    fn texts(&mut self) -> Vec<&mut Text> {
        std::iter::once(&mut self.script).chain(&mut self.args).chain(self.env.values_mut()).collect()
    }
}

same_fields! {
    CommandAction { script: Text, args: Vec<Text>, env: BTreeMap<String, Text>, stdin: Option<Text>, sudo }
    api_only { ssh_profile, strict }
}
