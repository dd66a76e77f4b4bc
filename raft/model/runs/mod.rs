//! Runs, their steps and their tasks.

pub(super) mod host_run;
pub(super) mod job_run;
pub(super) mod needs;
pub(crate) mod pace;
pub(super) mod parameter;
pub(crate) mod rollout;
pub(super) mod run;
pub(super) mod run_alerts;
pub(super) mod step;
pub(super) mod summary;
pub mod target_template;
pub(super) mod task;
pub(super) mod task_facts;
pub(super) mod title;
