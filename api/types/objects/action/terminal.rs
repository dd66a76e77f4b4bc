use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a person did on a host with `rscaler ssh`, `rscaler cp` or a terminal on the page. It can't be stored as an action.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TerminalAction {
    /// The command; absent for a shell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

impl super::LongTexts for TerminalAction {}

impl From<TerminalAction> for rscaler_model::TerminalAction {
    fn from(action: TerminalAction) -> Self {
        rscaler_model::TerminalAction { command: action.command }
    }
}

impl From<&rscaler_model::TerminalAction> for TerminalAction {
    fn from(action: &rscaler_model::TerminalAction) -> Self {
        TerminalAction { command: action.command.clone() }
    }
}
