//! Checks whether the scripts of steps get the values that they expect: when objects are saved, when a job starts, and for `doctor`.
//!
//! [`hazards`] reads the state and asks questions. [`findings`] answers them with the shell parser, after the lock is released.

mod changes;
mod findings;
mod hazards;

use rscaler_command::StartJob;
use rscaler_handle::Handle;
use rscaler_model::{Kind, Name, Spec};
use rscaler_state::State;
use rscaler_types::{FieldError, Problem};

pub(super) use self::changes::check_changes;
use self::findings::{Examiner, Finding};
pub(crate) use self::hazards::Hazard;
use self::hazards::Question;
use super::consequences::Future;

const KINDS_WITH_STEPS: [Kind; 5] =
    [Kind::Job, Kind::Trigger, Kind::Schedule, Kind::Cluster, Kind::ScalingPolicy];

/// Returns the warnings for the start of a job.
///
/// # Errors
/// A strict script needs a parameter that the start leaves empty.
pub(crate) async fn check_start(handle: &Handle, start: &StartJob) -> Result<Vec<String>, Problem> {
    let examiner = Examiner::start();
    let mut warnings = Vec::new();
    let mut errors: Vec<FieldError> = Vec::new();
    for question in handle.read(|state| of_start(state, start)) {
        let Some(finding) = examiner.answer(&question).await else { continue };
        let pointer = format!("/with/{}", question.variable);
        if !finding.is_refusal {
            warnings.push(finding.to_string());
        } else if errors.iter().all(|error| error.pointer != pointer) {
            errors.push(FieldError::new(pointer, finding.to_string()));
        }
    }
    let Some(first) = errors.first() else { return Ok(warnings) };
    let detail = first.detail.clone();
    Err(Problem { detail, ..Problem::invalid(errors) })
}

/// The advice for all saved objects with steps.
pub(crate) async fn standing_advice(handle: &Handle) -> Vec<(Kind, Name, Finding)> {
    let examiner = Examiner::start();
    let mut advice = Vec::new();
    for kind in KINDS_WITH_STEPS {
        for (name, question) in handle.read(|state| of_saved(state, kind)) {
            advice.extend(examiner.answer(&question).await.map(|finding| (kind, name, finding)));
        }
    }
    advice
}

/// Whether a hazard is reported for as long as it exists, even if the object is unchanged. With these hazards, a script silently behaves
/// differently than in 0.2.0.
fn is_standing(hazard: Hazard) -> bool {
    matches!(hazard, Hazard::SharedParameter | Hazard::MissingResult)
}

fn of_start(state: &State, start: &StartJob) -> Vec<Question> {
    // Skip the check in check mode, which runs no script, and for an earlier release, whose scripts have already run with its values.
    if start.choices.check || start.choices.source.is_some() {
        return Vec::new();
    }
    let Some(job) = state.job(&start.job) else { return Vec::new() };
    let present = Future::after(state, &[]);
    let values = job.values(&start.with);
    let mut questions = hazards::undeclared_values(&present, job);
    questions.retain(|question| {
        question.hazard == Hazard::SharedParameter && values.contains_key(&question.variable)
    });
    questions.extend(hazards::empty_parameters(&present, job, &start.with));
    questions
}

fn of_saved(state: &State, kind: Kind) -> Vec<(Name, Question)> {
    let present = Future::after(state, &[]);
    let mut questions = Vec::new();
    for (name, object) in state.objects_of(kind) {
        let standing =
            of_steps(&present, &object.spec).into_iter().filter(|question| is_standing(question.hazard));
        questions.extend(standing.map(|question| (name.clone(), question)));
    }
    questions
}

/// The questions about an object's own steps that don't depend on the values of a start.
fn of_steps<'a>(future: &Future<'a>, spec: &'a Spec) -> Vec<Question> {
    match spec {
        Spec::Job(job) => hazards::undeclared_values(future, job),
        _ => hazards::missing_results(future, spec.steps().0),
    }
}
