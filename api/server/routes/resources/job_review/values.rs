//! Finds the steps of a job that would not get the values which their authors expect.

use rscaler_model::target_template::{self, Variable};
use rscaler_model::{Action, ActionKind, Argument, Job, Step, Value};

use super::Future;
use crate::routes::runs::rollout_warnings::with_any_numbers;

/// A parameter of a job that one of its steps does not get.
pub(super) struct Ignored {
    pub(super) message: String,
    /// Whether the step mentions it, or no other step could use it.
    pub(super) is_needed: bool,
}

/// Playbooks and Fabric scripts get only the parameters that their action declares, unlike shell scripts.
pub(super) fn ignored_parameter<'a>(future: &Future<'a>, job: &'a Job, position: usize) -> Option<Ignored> {
    let name_of_action = job.steps[position].named()?;
    let action = future.stored_action(name_of_action)?;
    let source = tool_source(action)?;
    let results = job.results(|name| future.stored_action(name));
    let others =
        Vec::from_iter(job.steps.iter().filter_map(|step| step.action_in(|name| future.stored_action(name))));
    let ignored = job.parameters.iter().filter_map(|parameter| {
        let name = parameter.name.as_str();
        if declares(action, name) || results.contains(name) {
            return None;
        }
        let is_mentioned = source.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == name);
        let is_for_others = parameter.secret
            || target_template::is_read_by(job, Variable::Parameter(name))
            || others.iter().any(|other| tool_source(other).is_some() && declares(other, name));
        (is_mentioned || !is_for_others).then(|| Ignored {
            message: format!(
                "action `{name_of_action}` ignores the job's parameter `{name}`: add it to the `parameters` of the action"
            ),
            is_needed: is_mentioned || others.iter().all(|other| tool_source(other).is_some()),
        })
    });
    ignored.min_by_key(|ignored| !ignored.is_needed)
}

/// Describes a value in `with` that names a parameter of the job.
pub(super) fn literal_argument(job: &Job, step: &Step) -> Option<String> {
    step.options.with.iter().find_map(|(key, argument)| {
        let Argument::Text(text) = argument else { return None };
        let (range, _) = target_template::variables_in(text)
            .find(|(_, variable)| job.parameters.iter().any(|parameter| *variable == Variable::Parameter(&parameter.name)))?;
        Some(format!(
            "`{key}` would get the text `{}`, because `with` does not replace variables: a step gets the job's values by their names",
            &text[range]
        ))
    })
}

/// Describes a variable in a `verify` that has no value. The step would fail only after a host has been changed.
pub(super) fn unknown_in_verify<'a>(
    future: &Future<'a>,
    job: &'a Job,
    position: usize,
    action: &Action,
) -> Option<String> {
    let ActionKind::Verify(verify) = &action.kind else { return None };
    let earlier = job.steps[..position].iter().filter(|step| !step.options.has_secret_result);
    let results = earlier.filter_map(|step| step.result_in(|name| future.stored_action(name)));
    let parameters = job.parameters.iter().filter(|parameter| !parameter.secret);
    let known = Vec::from_iter(parameters.map(|parameter| &parameter.name).chain(results));
    let value_of = |name: &str| known.iter().any(|variable| *variable == name).then(|| Ok(name.to_string()));
    let mut conditions = verify.expressions().map(|condition| with_any_numbers(condition));
    conditions
        .find_map(|condition| Some(rscaler_promql::with_values(&condition, value_of).err()?.to_string()))
}

/// Returns the text of an action's playbook or Fabric script, or an empty string if the action does not contain that text itself.
/// Returns `None` for other kinds of action.
fn tool_source(action: &Action) -> Option<&str> {
    let playbook = action.kind.playbook().map(|ansible| &ansible.playbook);
    match playbook.or(action.kind.fabric().map(|fabric| &fabric.fabfile))? {
        Value::Inline(text) => Some(text.as_str()),
        _ => Some(""),
    }
}

fn declares(action: &Action, name: &str) -> bool {
    action.parameters.iter().any(|parameter| parameter.name == name)
}
