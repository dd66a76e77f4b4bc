//! The values that a script gets from its run.

use std::collections::BTreeMap;

use anyhow::{Context, anyhow};
use rscaler_handle::Handle;
use rscaler_model::{Name, When};
use serde::Serialize;

use super::Work;

/// The variables of a script. They are always passed as data, and never become a part of the script's text.
pub(super) struct Variables {
    /// The values of the action's parameters.
    pub(super) parameters: BTreeMap<String, String>,
    /// The variables that describe the run, such as `RSCALER_RUN`.
    context: Vec<(String, String)>,
}

impl Variables {
    /// Secret values are masked in the task's output from now on.
    ///
    /// # Errors
    /// A secret can't be read.
    pub(super) fn of(handle: &Handle, work: &Work) -> anyhow::Result<Variables> {
        let (arguments, context) = handle.read(|state| {
            let context =
                state.context_of(&work.task).into_iter().map(|(name, value)| (name.to_string(), value));
            (state.arguments_of(&work.task), context.chain(state.labels_for(&work.task)).collect())
        });
        let mut parameters = BTreeMap::new();
        for (name, argument) in arguments {
            let text =
                rscaler_inventory::argument(handle, &name, &argument, |secret| work.output.hide(secret));
            let text = text.with_context(|| format!("parameter `{name}`"))?;
            // The value is validated here, because the value of a stored secret is not known earlier.
            let parameter =
                work.action.parameters.iter().find(|parameter| parameter.name == name && parameter.secret);
            if let Some(parameter) = parameter {
                parameter.accept(&text).map_err(anyhow::Error::msg)?;
            }
            parameters.insert(name, text);
        }
        check_required_results(handle, work, &parameters)?;
        Ok(Variables { parameters, context })
    }

    /// Returns all values as environment variables.
    pub(super) fn environment(&self) -> BTreeMap<String, String> {
        self.parameters.clone().into_iter().chain(self.context.clone()).collect()
    }
}

/// Checks the results that stand in for required parameters without a value. Such a result must be valid for the parameter of its name.
fn check_required_results(
    handle: &Handle,
    work: &Work,
    given: &BTreeMap<String, String>,
) -> anyhow::Result<()> {
    let task = &work.task;
    let unset = Vec::from_iter(
        work.action
            .parameters
            .iter()
            .filter(|parameter| parameter.is_needed() && !given.contains_key(&parameter.name)),
    );
    if unset.is_empty() {
        return Ok(());
    }
    let nodes = if task.node.is_some() {
        Vec::new()
    } else {
        handle.read(|state| state.nodes_of_task(task)).unwrap_or_default()
    };
    for node in nodes.iter().map(Some).chain(nodes.is_empty().then_some(task.node.as_ref())) {
        let mut results = handle.read(|state| state.results_on(task, node)).map_err(anyhow::Error::msg)?;
        for parameter in &unset {
            let Some(result) = results.remove(&parameter.name) else { continue };
            let value = result.map_err(anyhow::Error::msg)?;
            parameter
                .accept(&value)
                .map_err(|why| anyhow!("the result of an earlier step does not fit: {why}"))?;
        }
    }
    Ok(())
}

/// How a task deals with the results of earlier steps. Steps of a form that 0.1.0 had get warnings instead of refusals.
pub(super) struct ResultRules {
    pub(super) is_job: bool,
    /// Whether the step runs even if results are missing. A step that cleans up after a failure does, because results are often missing
    /// then.
    pub(super) runs_without_results: bool,
    /// The defaults of the action's parameters.
    pub(super) defaults: BTreeMap<String, String>,
}

impl ResultRules {
    pub(super) fn of(handle: &Handle, work: &Work) -> ResultRules {
        let task = &work.task;
        let is_job = handle.read(|state| state.job_of(task.run).is_some());
        let when = handle.read(|state| Some(state.run(task.run)?.steps.get(task.step as usize)?.when));
        let parameters = work.action.parameters.iter();
        ResultRules {
            is_job,
            // An unusable result always stops the step. No earlier version of rscaler has run such a step, so its script may have no
            // guard.
            runs_without_results: !is_job
                && matches!(when, Some(When::Failed | When::Always))
                && !handle.read(|state| rscaler_state::has_unusable_result(state, task)),
            defaults: parameters
                .filter_map(|parameter| Some((parameter.name.clone(), parameter.default.clone()?)))
                .collect(),
        }
    }

    /// Builds the warning for a step that runs although the result `name` is missing.
    pub(super) fn warning_of_missing(&self, name: &str, why: &str) -> String {
        if self.defaults.contains_key(name) {
            format!("warning: {why}; this step gets the default of `{name}` instead")
        } else {
            format!("warning: {why}; this step runs without it")
        }
    }

    /// Returns a warning if a result replaces the default of the parameter with the same name. In 0.1.0, the default took precedence.
    pub(super) fn warning_of_replaced(&self, name: &str, result: &str) -> Option<String> {
        self.defaults.get(name).filter(|default| !self.is_job && *default != result)?;
        Some(format!(
            "warning: the result `{name}` of an earlier step replaces the default of that parameter. \
             To keep the default, give it in `with`, or rename the result"
        ))
    }
}

/// The results of earlier steps, for a program that may serve several nodes.
#[derive(Default, Serialize)]
pub(super) struct Results {
    /// The results that have the same value on all of the program's nodes.
    pub(super) values: BTreeMap<String, String>,
    /// For each other result, the reason why it has no common value.
    missing: BTreeMap<String, String>,
    /// The values that those other results have on individual nodes.
    by_node: BTreeMap<String, BTreeMap<Name, String>>,
}

impl Results {
    /// # Errors
    /// An earlier step has printed what can't be passed on.
    pub(super) fn of(handle: &Handle, work: &Work, nodes: &[Name]) -> anyhow::Result<Results> {
        let mut results = Results::default();
        let nodes = nodes.iter().map(Some).chain(nodes.is_empty().then_some(None));
        for node in nodes {
            for (name, result) in
                handle.read(|state| state.results_on(&work.task, node)).map_err(anyhow::Error::msg)?
            {
                let value = match result {
                    Ok(value) => value,
                    Err(why) => {
                        results.missing.insert(name, why);
                        continue;
                    }
                };
                if *results.values.entry(name.clone()).or_insert_with(|| value.clone()) != value {
                    let why = format!(
                        "the result `{name}` differs from host to host, and one process serves them all"
                    );
                    results.missing.entry(name.clone()).or_insert(why);
                }
                results.by_node.entry(name).or_default().extend(node.map(|node| (node.clone(), value)));
            }
        }
        results.missing.retain(|name, _| !is_argument(handle, work, name));
        results.values.retain(|name, _| !results.missing.contains_key(name));
        results.by_node.retain(|name, _| results.missing.contains_key(name));
        let rules = ResultRules::of(handle, work);
        for name in results.values.keys().chain(results.by_node.keys()) {
            // A note is printed, because fabfiles and playbooks got no results in 0.1.0, and only the script knows its own defaults.
            if !rules.is_job && !is_argument(handle, work, name) {
                work.output
                    .note(&format!("the result `{name}` overrides any default of that name in the script"));
            }
        }
        if rules.runs_without_results {
            results.waive_missing(&rules, work);
        }
        Ok(results)
    }

    fn waive_missing(&mut self, rules: &ResultRules, work: &Work) {
        // A playbook can give each node its own value.
        let has_values = |name: &String| work.action.kind.is_playbook() && self.by_node.contains_key(name);
        for (name, why) in self.missing.extract_if(.., |name, _| !has_values(name)) {
            work.output.note(&rules.warning_of_missing(&name, &why));
            self.values.extend(rules.defaults.get(&name).map(|default| (name, default.clone())));
        }
    }
}

fn is_argument(handle: &Handle, work: &Work, name: &str) -> bool {
    handle.read(|state| state.arguments_of(&work.task).contains_key(name))
}
