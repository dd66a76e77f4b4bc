//! Finds the variables that steps may lack or get unexpectedly. This code runs under the state's lock, so it does not parse the scripts.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use rscaler_model::{
    ACTION_BYTES_MAX, Action, ActionKind, Arguments, CommandAction, Job, Kind, Name, PARAMETERS_MAX,
    Parameter, STEPS_MAX, Spec, Step, Value, When,
};

use crate::routes::resources::consequences::Future;

/// What may be wrong with a variable, if the script uses it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Hazard {
    /// A saved action gets a parameter of its job that it has not declared.
    SharedParameter,
    /// A saved action does not get a secret of its job, because it has not declared it.
    UndeclaredSecret,
    /// An optional parameter has no value.
    UnsetParameter,
    /// An optional parameter is given as an empty text.
    EmptyParameter,
    /// Outside jobs, a clean-up step runs even if this result of an earlier step is missing.
    MissingResult,
}

/// A hazard for one variable of one step.
pub(super) struct Question {
    pub(super) hazard: Hazard,
    pub(super) variable: String,
    pub(super) script: Script,
    /// Whether the request is refused if the hazard is real. Otherwise it gets a warning.
    pub(super) refuses: bool,
}

/// The script of a step. It shares its text with the state.
#[derive(Clone)]
pub(super) struct Script {
    /// The number of the step, counted from 1.
    pub(super) step: usize,
    /// The name of the saved action that has the script. It is `None` if the script is written in the step.
    pub(super) saved_action: Option<Name>,
    pub(super) file: Option<(Name, Arc<[u8]>)>,
    action: Arc<Action>,
}

impl Script {
    pub(super) fn is_strict(&self) -> bool {
        self.action.script.stops_at_failure()
    }

    /// Returns the text of the script. It is empty if the script is a secret.
    pub(super) fn text(&self) -> Cow<'_, str> {
        match (&self.file, &self.action.kind) {
            (Some((_, content)), _) => rscaler_util::text::decode_lossy(content),
            (None, ActionKind::Command(CommandAction { script: Value::Inline(text), .. })) => text.into(),
            (None, _) => Cow::default(),
        }
    }
}

/// A step that runs a script, and what it gets from the steps before it.
struct ScriptStep<'a> {
    step: &'a Step,
    command: &'a CommandAction,
    script: Script,
    results: Vec<&'a String>,
    secret_results: Vec<&'a String>,
}

impl ScriptStep<'_> {
    fn declared(&self, name: &str) -> Option<&Parameter> {
        self.script.action.parameters.iter().find(|parameter| parameter.name == name)
    }

    fn has_own_value(&self, name: &str) -> bool {
        self.step.options.with.contains_key(name) || self.command.env.contains_key(name)
    }

    fn is_unknown_to_saved_action(&self, name: &str) -> bool {
        self.step.named().is_some() && self.declared(name).is_none() && !self.has_own_value(name)
    }

    fn question(&self, hazard: Hazard, variable: &str) -> Question {
        Question { hazard, variable: variable.to_string(), script: self.script.clone(), refuses: false }
    }
}

fn script_steps<'a>(future: &Future<'a>, steps: &'a [Step]) -> Vec<ScriptStep<'a>> {
    let mut found = Vec::new();
    let mut results = Vec::new();
    let mut secret_results = Vec::new();
    // Limit the number of steps here, because the document has not been validated yet.
    for (step, number) in steps.iter().zip(1..=STEPS_MAX) {
        let action = match (&step.inline, future.spec(Kind::Action, &step.action)) {
            (Some(action), _) | (None, Some(Spec::Action(action))) => action,
            (None, _) => continue,
        };
        if let ActionKind::Command(command) = &action.kind {
            let file = script_file(future, command);
            let script = Script {
                step: number,
                saved_action: step.named().cloned(),
                file,
                action: Arc::clone(action),
            };
            found.push(ScriptStep {
                step,
                command,
                script,
                results: results.clone(),
                secret_results: secret_results.clone(),
            });
        }
        let result = step.options.result.as_ref().or(action.result.as_ref());
        results.extend(result);
        if step.options.has_secret_result {
            secret_results.extend(result);
        }
    }
    found
}

fn script_file(future: &Future<'_>, command: &CommandAction) -> Option<(Name, Arc<[u8]>)> {
    let Value::File(name) = &command.script else { return None };
    let Spec::File(file) = future.spec(Kind::File, name)? else { return None };
    (file.content.len() <= ACTION_BYTES_MAX).then(|| (name.clone(), Arc::clone(&file.content)))
}

/// The values of a job that its saved actions don't declare.
pub(super) fn undeclared_values<'a>(future: &Future<'a>, job: &'a Job) -> Vec<Question> {
    let mut questions = Vec::new();
    for step in script_steps(future, &job.steps) {
        for parameter in job.parameters.iter().take(PARAMETERS_MAX) {
            let name = &parameter.name;
            if step.is_unknown_to_saved_action(name) && !step.results.contains(&name) {
                let hazard =
                    if parameter.secret { Hazard::UndeclaredSecret } else { Hazard::SharedParameter };
                questions.push(step.question(hazard, name));
            }
        }
        let secrets = step.secret_results.iter().filter(|name| step.is_unknown_to_saved_action(name));
        questions.extend(secrets.map(|name| step.question(Hazard::UndeclaredSecret, name)));
    }
    questions
}

/// The parameters that a start with these values leaves empty.
pub(super) fn empty_parameters<'a>(future: &Future<'a>, job: &'a Job, with: &Arguments) -> Vec<Question> {
    let all_results = job.results(|name| future.spec(Kind::Action, name)?.get());
    let mut questions = Vec::new();
    for step in script_steps(future, &job.steps) {
        for Parameter { name, .. } in job.left_empty(with).take(PARAMETERS_MAX) {
            let is_given = with.contains_key(name);
            // A value that is given, even an empty one, wins over the action's default.
            let is_filled =
                step.declared(name).is_some_and(|own| own.required || own.default.is_some() && !is_given);
            if is_filled || step.has_own_value(name) || step.results.contains(&name) {
                continue;
            }
            let hazard = if is_given { Hazard::EmptyParameter } else { Hazard::UnsetParameter };
            let refuses = step.script.is_strict()
                && step.script.file.is_none()
                && (is_given || !all_results.contains(name.as_str()));
            questions.push(Question { refuses, ..step.question(hazard, name) });
        }
    }
    questions
}

/// Finds the results of earlier steps that a clean-up step may have to run without. This applies only to steps outside jobs.
pub(super) fn missing_results<'a>(future: &Future<'a>, steps: &'a [Step]) -> Vec<Question> {
    let mut questions = Vec::new();
    for step in script_steps(future, steps) {
        if !matches!(step.step.options.when, When::Failed | When::Always) {
            continue;
        }
        for name in BTreeSet::from_iter(&step.results) {
            let is_provided_for =
                step.declared(name).is_some_and(|own| own.required || own.default.is_some());
            if !is_provided_for && !step.has_own_value(name) {
                questions.push(step.question(Hazard::MissingResult, name));
            }
        }
    }
    questions
}
