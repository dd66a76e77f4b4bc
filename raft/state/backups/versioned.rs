//! The rules for backups that depend on the feature level. [`super::frozen`] has their earlier versions.

use super::BackupProgress;
use crate::State;
use rscaler_model::{BackupPlan, Cause, Name};

crate::versioned_rules! {
    fn count_failure(state: &State, progress: &mut BackupProgress) = super::count_failure;
    fn keep_earlier_plan(state: &mut State, name: &Name, before: &BackupPlan, after: &BackupPlan)
        = super::keep_earlier_plan;
    fn runs_during_pause(state: &State, cause: &Cause) -> bool = super::pause::runs_during_pause;
}
