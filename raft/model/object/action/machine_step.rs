//! The steps of actions that deploy or remove a node.

use serde::{Deserialize, Serialize};

use crate::level::{CONFINED_SELECTORS, SCALING};
use crate::{Arguments, Kind, Name, References, Step, Target, ValidationErrors, stored};

const STEPS_MAX: usize = 16;

/// A step of a deployment or a removal.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MachineStep {
    /// The name of a stored action.
    pub action: Name,
    /// Where the step runs. With `None`, it runs on the node that is being deployed or removed.
    #[since(SCALING, old_form)]
    pub target: Option<Target>,
    /// Values for the action's parameters. They override the values of the outer step.
    #[since(SCALING, old_form)]
    pub with: Arguments,
    /// See [`crate::StepOptions::is_confined`].
    #[since(CONFINED_SELECTORS)]
    pub is_confined: bool,
}

impl From<Name> for MachineStep {
    /// Creates a step that runs the action on the node that is being deployed or removed.
    fn from(action: Name) -> MachineStep {
        MachineStep { action, target: None, with: Arguments::new(), is_confined: false }
    }
}

impl MachineStep {
    pub(super) fn refer_all(steps: &[MachineStep], references: &mut References) {
        for (position, step) in steps.iter().enumerate() {
            references.add(format!("/steps/{position}/action"), Kind::Action, &step.action);
        }
        for (position, step) in steps.iter().enumerate() {
            let target = step.target.as_ref().unwrap_or(&Target::Node);
            Step::refer_beside_action(&format!("/steps/{position}"), target, &step.with, references);
        }
    }

    pub(super) fn check_all(steps: &[MachineStep], errors: &mut ValidationErrors) {
        errors.require(steps.len() <= STEPS_MAX, "/steps", "at most 16 steps");
        for (position, step) in steps.iter().enumerate() {
            let at = format!("/steps/{position}/target");
            match &step.target {
                Some(Target::Selected(selector)) => selector.check(&at, errors),
                None | Some(Target::Named(_) | Target::Cluster) => {}
                Some(_) => {
                    errors.fail(&at, "leave it out for the host that comes or leaves, or name other hosts")
                }
            }
        }
    }
}
