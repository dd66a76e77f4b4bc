use super::super::config::Draft;
use rscaler_model::{Action, ActionKind, Kind, Spec, ValidationErrors};

/// Checks the steps of actions that deploy or remove nodes: they must not deploy or remove others.
pub(super) fn check(draft: &Draft<'_>, action: &Action, errors: &mut ValidationErrors) {
    for (position, step) in action.kind.content().inner_steps().iter().enumerate() {
        if let Some(Spec::Action(inner)) = draft.spec(Kind::Action, step) {
            let makes_nodes = matches!(
                inner.kind,
                ActionKind::DeployNode(_) | ActionKind::RemoveNode(_) | ActionKind::AddNode(_)
            );
            let detail = "such an action can't be a step here: it deploys or removes a node itself";
            errors.require(!makes_nodes, &format!("/steps/{position}/action"), detail);
        }
    }
}
