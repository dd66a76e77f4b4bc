use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::fields::same_fields;

/// What a person did on a host with `rscaler ssh`, `rscaler cp` or a terminal on the page. It can't be stored as an action.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TerminalAction {
    /// The command; absent for a shell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

impl super::LongTexts for TerminalAction {}

same_fields! {
    TerminalAction { command }
}
