use super::super::config::Draft;
use rscaler_model::{Action, Kind, Parameter, Spec, ValidationErrors};

/// Checks the inner steps of an action that deploys or removes nodes. Their values must be valid, and they must not deploy or remove nodes
/// themselves.
pub(super) fn check(draft: &Draft<'_>, action: &Action, errors: &mut ValidationErrors) {
    for (position, step) in action.kind.content().inner_steps().iter().enumerate() {
        let Some(Spec::Action(inner)) = draft.spec(Kind::Action, &step.action) else { continue };
        let detail = "such an action can't be a step here: it deploys or removes a host itself";
        errors.require(!inner.kind.changes_nodes(), &format!("/steps/{position}/action"), detail);
        // Check only the parameters that the step sets. The others get their values when the action is run.
        let given: Vec<_> =
            inner.parameters.iter().filter(|parameter| step.with.contains_key(&parameter.name)).collect();
        let at = format!("/steps/{position}/with");
        match step.with.keys().find(|name| given.iter().all(|parameter| parameter.name != **name)) {
            Some(name) => errors
                .fail(&at, Parameter::unknown_to(Kind::Action, &Vec::from_iter(&inner.parameters), name)),
            None => Parameter::check_arguments(&given, &step.with, &at, errors),
        }
        errors.require(!step.with.values().any(super::steps::is_sealed), &at, "write `{secret: NAME}`");
    }
}
