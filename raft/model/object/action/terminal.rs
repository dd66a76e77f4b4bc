use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Action, ActionContent, ActionKind, OnExecutorLoss};
use crate::{DAY, Summary, ValidationErrors, stored};

/// A terminal that a person has opened on a node, or a command that a person runs there. Only
/// `rscaler_command::Command::OpenTerminal` makes one.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TerminalAction {
    /// The command; `None` for a shell.
    pub command: Option<String>,
}

impl TerminalAction {
    /// Wraps the terminal in an action, for a run that has no other step.
    pub fn into_action(self) -> Action {
        Action {
            timeout: DAY,
            on_executor_loss: OnExecutorLoss::Fail,
            ..Action::of(ActionKind::Terminal(self))
        }
    }
}

impl ActionContent for TerminalAction {
    fn type_name(&self) -> &'static str {
        "terminal"
    }

    fn is_interactive(&self) -> bool {
        true
    }

    fn summarize(&self, summary: &mut Summary) {
        match &self.command {
            Some(command) => summary.push(command),
            None => summary.push("terminal"),
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        errors.require(false, "/type", "a terminal can't be stored or run: open one with `rscaler ssh NODE`");
    }
}
