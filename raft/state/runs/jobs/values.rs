//! Passes the values of a run to each script and each `verify`, so that parameters do not have to be declared twice.

use std::collections::BTreeMap;

use crate::planned_step::Planned;
use rscaler_model::{Action, ActionKind, Argument, Arguments, Parameter};

/// Makes all `parameters` of the job, and the secret results of earlier steps, available to the scripts of these steps. A stored action
/// gets a secret only if it declares that parameter itself. `given` holds the values of the start request.
pub(in crate::runs) fn share(
    steps: Vec<Planned>,
    parameters: &[Parameter],
    given: &Arguments,
) -> Vec<Planned> {
    let all_results: Vec<String> = steps.iter().filter_map(|step| step.action().result.clone()).collect();
    // Maps the name of each earlier result to whether it is secret.
    let mut earlier_results = BTreeMap::<String, bool>::new();
    let mut shared = Vec::new();
    for step in steps {
        let action = step.action().clone();
        let secret_results = earlier_results.iter().filter(|(name, is_secret)| {
            **is_secret && parameters.iter().all(|parameter| parameter.name != **name)
        });
        let secret_results = secret_results.map(|(name, _)| Parameter {
            name: name.clone(),
            secret: true,
            ..Parameter::default()
        });
        let mut added = Vec::new();
        let mut values = Arguments::new();
        for parameter in parameters.iter().cloned().chain(secret_results) {
            let name = &parameter.name;
            let is_result = earlier_results.get(name);
            if !takes(&action, name, parameter.secret || is_result == Some(&true)) {
                continue;
            }
            // The result of an earlier step overrides the given value, because that step may have derived its result from the value.
            let value = match is_result {
                Some(_) => None,
                None => given.get(name).cloned().or_else(|| parameter.default.clone().map(Argument::Text)),
            };
            if value.is_none() && is_result.is_none() && all_results.contains(name) {
                continue;
            }
            values.extend(value.map(|value| (name.clone(), value)));
            // The parameter is optional for a cleanup step, which also runs if results are missing and may not need them.
            added.push(Parameter { required: parameter.required && step.when().is_forward(), ..parameter });
        }
        earlier_results.extend(action.result.clone().map(|name| (name, action.script.has_secret_result)));
        let step = step.changed(|action| {
            if added.is_empty() {
                return None;
            }
            let parameters = action.parameters.iter().chain(&added).cloned().collect();
            Some(Action { parameters, ..action.clone() })
        });
        shared.push(step.also_with(&values));
    }
    shared
}

fn takes(action: &Action, name: &str, is_secret: bool) -> bool {
    gets_undeclared(action, name, is_secret) && action.parameters.iter().all(|own| own.name != name)
}

/// Whether an action gets a value of its job without asking for it.
pub(crate) fn gets_undeclared(action: &Action, name: &str, is_secret: bool) -> bool {
    match &action.kind {
        ActionKind::Command(_) => action.script.is_inline || !is_secret,
        ActionKind::Verify(verify) => {
            !is_secret && verify.expressions().any(|expression| expression.contains(name))
        }
        _ => false,
    }
}
