//! Examines the scripts that changes of objects affect, also in the steps of objects that stay as they are.

use std::collections::BTreeMap;

use rscaler_command::Change;
use rscaler_handle::Handle;
use rscaler_model::{Action, ActionKind, Arguments, Counter, CounterSource, Job, Kind, Name, Spec, Value};
use rscaler_state::State;
use rscaler_types::{FieldError, Problem};

use super::findings::Examiner;
use super::hazards::{self, Question};
use super::{KINDS_WITH_STEPS, is_standing, of_steps};
use crate::routes::resources::consequences::Future;

/// Errors and warnings, each with the position of its change.
#[derive(Default)]
pub(crate) struct Report {
    pub(crate) errors: Vec<(usize, FieldError)>,
    pub(crate) warnings: Vec<(usize, String)>,
}

/// # Errors
/// An object that is not among the changes could no longer start its job.
pub(crate) async fn check_changes(handle: &Handle, changes: &[Change]) -> Result<Report, Problem> {
    let examiner = Examiner::start();
    let errors = handle.read(|state| encoding_errors(state, changes));
    let mut report = Report { errors, ..Report::default() };
    for Affected { question, kind, name, called_job, cause } in handle.read(|state| affected(state, changes))
    {
        let Some(finding) = examiner.answer(&question).await else { continue };
        let is_own = cause.kind == kind && *cause.name == name;
        if finding.is_refusal {
            let pointer = if kind == Kind::Job {
                "/webhook/with".to_string()
            } else {
                format!("/with/{}", question.variable)
            };
            if !is_own {
                return Err(Problem::conflict(format!(
                    "{kind} `{name}` could no longer run: {pointer}: {finding}. Change it in the same apply"
                )));
            }
            report.errors.push((cause.position, FieldError::new(pointer, finding.to_string())));
        } else {
            let owner = if is_own { String::new() } else { format!("in {kind} `{name}`, ") };
            let job = called_job.map(|job| format!("in job `{job}`, ")).unwrap_or_default();
            report
                .warnings
                .push((cause.position, format!("{} `{}`: {owner}{job}{finding}", cause.kind, cause.name)));
        }
    }
    Ok(report)
}

/// Finds the actions and counters among `changes` whose script is a file that can't be decoded.
fn encoding_errors(state: &State, changes: &[Change]) -> Vec<(usize, FieldError)> {
    let future = Future::after(state, changes);
    let mut errors = Vec::new();
    for (position, change) in changes.iter().enumerate() {
        if let Change::Put { spec, .. } = change
            && let Some(Value::File(name)) = script_of(spec)
            && let Some(Spec::File(file)) = future.spec(Kind::File, name)
            && let Err(error) = rscaler_util::text::decode(&file.content)
        {
            errors.push((position, FieldError::new("/script", format!("file `{name}`: {error}"))));
        }
    }
    errors
}

fn script_of(spec: &Spec) -> Option<&Value> {
    if let Some(ActionKind::Command(command)) = spec.get::<Action>().map(|action| &action.kind) {
        return Some(&command.script);
    }
    match &spec.get::<Counter>()?.source {
        CounterSource::Ssh(ssh) => Some(&ssh.script),
        _ => None,
    }
}

/// A script check that is to be made for the object `kind`/`name`.
struct Affected<'a> {
    question: Question,
    kind: Kind,
    name: Name,
    /// The job that has the step, if the object only calls it.
    called_job: Option<Name>,
    cause: Put<'a>,
}

#[derive(Clone, Copy)]
struct Put<'a> {
    position: usize,
    kind: Kind,
    name: &'a Name,
    is_changed: bool,
}

fn affected<'a>(state: &State, changes: &'a [Change]) -> Vec<Affected<'a>> {
    let puts = relevant_puts(state, changes);
    let mut affected = Vec::new();
    if puts.is_empty() {
        return affected;
    }
    let future = Future::after(state, changes);
    for (name, spec) in KINDS_WITH_STEPS.into_iter().flat_map(|kind| future.named(kind)) {
        let kind = spec.kind();
        let called_job = spec.steps().1.map(|call| &call.name);
        for question in of_steps(&future, spec).into_iter().chain(of_starts(&future, spec)) {
            let sources = [
                (kind, Some(name)),
                (Kind::Job, called_job),
                (Kind::Action, question.script.saved_action.as_ref()),
                (Kind::File, question.script.file.as_ref().map(|(name, _)| name)),
            ];
            let causes = sources.into_iter().filter_map(|(kind, name)| puts.get(&(kind, name?.clone())));
            let Some(&cause) = causes.min_by_key(|put| !put.is_changed) else { continue };
            // Report standing hazards for unchanged objects too, so that the first `apply` after an upgrade names what now behaves
            // differently.
            if cause.is_changed || is_standing(question.hazard) {
                affected.push(Affected {
                    question,
                    kind,
                    name: name.clone(),
                    called_job: called_job.cloned(),
                    cause,
                });
            }
        }
    }
    affected
}

fn relevant_puts<'a>(state: &State, changes: &'a [Change]) -> BTreeMap<(Kind, Name), Put<'a>> {
    let mut puts = BTreeMap::new();
    for (position, change) in changes.iter().enumerate() {
        let Change::Put { name, spec, .. } = change else { continue };
        let kind = spec.kind();
        if KINDS_WITH_STEPS.contains(&kind) || matches!(kind, Kind::Action | Kind::File) {
            let is_changed = state.spec(kind, name) != Some(spec);
            puts.insert((kind, name.clone()), Put { position, kind, name, is_changed });
        }
    }
    puts
}

/// Finds the parameters that future starts will leave empty. Webhooks, triggers and schedules can't ask a person for the values.
fn of_starts<'a>(future: &Future<'a>, spec: &'a Spec) -> Vec<Question> {
    if let Some(call) = spec.steps().1 {
        let job = future.spec(Kind::Job, &call.name).and_then(Spec::get::<Job>);
        return job.map(|job| hazards::empty_parameters(future, job, &call.with)).unwrap_or_default();
    }
    let Spec::Job(job) = spec else { return Vec::new() };
    let mut questions = hazards::empty_parameters(future, job, &Arguments::new());
    questions.retain(|question| {
        let webhook_lacks_it =
            job.webhook.as_ref().is_some_and(|webhook| !webhook.with.contains_key(&question.variable));
        // Always check a lenient script here, because no start would be refused for it.
        webhook_lacks_it || !question.script.is_strict()
    });
    questions
}
