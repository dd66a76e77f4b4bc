//! Recognises rollbacks and promotions: the runs that install an earlier release again.

use crate::State;
use rscaler_model::{Run, SourceKind};

/// Why a run installs an earlier release. `None` for all other runs.
pub fn kind_of(run: &Run) -> Option<SourceKind> {
    Some(run.job.as_ref()?.choices.source.as_ref()?.kind)
}

/// Returns whether a run goes back to an earlier release, either at a person's request or automatically.
pub fn is_rollback(run: &Run) -> bool {
    kind_of(run).is_some_and(|kind| kind != SourceKind::Promotion)
}

/// The failed release that a run undoes, if it is an automatic rollback.
pub(crate) fn failed_release<'a>(state: &'a State, run: &Run) -> Option<&'a Run> {
    let SourceKind::AutomaticRollback(failed) = kind_of(run)? else { return None };
    state.run(failed).map(|run| &**run)
}
