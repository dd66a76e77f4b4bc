//! Makes sure that a task installs what its release means, before it touches a host.

use rscaler_command::{Ending, EndingResult};
use rscaler_handle::Handle;
use rscaler_model::{Name, SourceKind, TaskFailure};
use rscaler_state::{State, releases};

use crate::projects::ProjectExecutor;
use crate::{Work, ending};

/// Fetches the projects of a release, whichever step needs them, and refuses inputs that differ from those of an earlier release.
///
/// # Errors
/// How the task ends.
pub(crate) async fn provide(handle: &Handle, projects: &ProjectExecutor, work: &Work) -> Result<(), Ending> {
    if !work.action.kind.works_on_nodes() || work.task.lost_attempt().is_some() {
        return Ok(());
    }
    if let Some(why) = handle.read(|state| changed_input(state, work)) {
        return Err(as_missing_input(ending(EndingResult::Failed, None, why)));
    }
    for project in handle.read(|state| projects_to_fetch(state, work)).unwrap_or_default() {
        projects.version(&project, work).await.map_err(as_missing_input)?;
    }
    Ok(())
}

pub(super) fn as_missing_input(ended: Ending) -> Ending {
    if ended.result == EndingResult::Failed {
        Ending { failure: Some(TaskFailure::MissingInput), ..ended }
    } else {
        ended
    }
}

fn projects_to_fetch(state: &State, work: &Work) -> Option<Vec<Name>> {
    let run = state.run(work.task.run)?;
    state.cluster_released_by(run)?;
    let mut projects = state.projects_of(run.id);
    // A step that cleans up after a failed fetch must not fail for the same reason.
    let is_forward = run.steps.get(work.task.step as usize)?.when.is_forward();
    projects.retain(|project| {
        is_forward
            && state.project(project).is_some_and(|project| project.git.is_some())
            && !state.is_synced_by(run.id, project)
    });
    Some(projects)
}

/// Describes a file or a project that has changed since the release which a rollback or a catch-up installs, and that has no record.
fn changed_input(state: &State, work: &Work) -> Option<String> {
    let run = state.run(work.task.run)?;
    let (job, cluster) = run.job.as_ref().zip(run.scope.cluster.as_ref())?;
    let number = match &job.choices.source {
        Some(source) if source.kind != SourceKind::Promotion => source.number,
        None if state.is_of_catch_up(&work.task) => releases::wanted(state, cluster, &job.name)?.number,
        _ => return None,
    };
    let entry = releases::entry(state, cluster, number)?;
    let changed = releases::changed_inputs(state, cluster, &entry, std::iter::once(&*work.action), true);
    let (kind, name) = changed.first()?;
    Some(format!(
        "{kind} `{name}` has changed since release {number}, which has no record of it: run job `{}`",
        job.name
    ))
}
