//! Lets topics that come earlier in the import order call the rules of releases. The rules are methods here, because those topics may not
//! import this one.

use rscaler_model::{Name, Run, RunStep};

use super::versioned;
use crate::State;

impl State {
    /// Called before each step of a run. A release records its conflicts, its absent hosts and its files here.
    pub(crate) fn before_release_step(&mut self, run: &Run, step: &RunStep) {
        versioned::before_step(self, run, step);
    }

    /// See [`super::tolerance::is_closing_message`].
    pub(crate) fn is_closing_message(&self, run: &Run, step: &RunStep) -> bool {
        versioned::is_closing_message(self, run, step)
    }

    /// See [`super::rollbacks::stops_at`].
    pub(crate) fn stops_at(&self, run: &Run, failed: &Name) -> bool {
        versioned::stops_at(self, run, failed)
    }

    /// See [`super::rollbacks::broken_host`].
    pub(crate) fn broken_by_rollback(&self, run: &Run) -> Option<Name> {
        versioned::broken_by_rollback(self, run)
    }

    /// See [`super::rollbacks::passes_over_failure`].
    pub(crate) fn passes_over_failure(&self, run: &Run, step: &RunStep) -> bool {
        versioned::passes_over_failure(self, run, step)
    }

    /// Removes a host that has left a cluster from the data about its releases. Only earlier feature levels store such data.
    pub(crate) fn forget_in_releases(&mut self, cluster: &Name, host: &Name) {
        versioned::host_left(self, cluster, host);
    }

    /// Called after a restore. Marks the installed releases as unconfirmed, because they may have changed since the backup.
    pub(crate) fn unconfirm_restored_releases(&mut self, founder_level: u16) {
        versioned::after_restore(self, founder_level);
    }
}
