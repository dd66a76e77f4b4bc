//! The rules and stored forms of earlier feature levels. Old logs replay through them, so their results must never change.

mod job;
pub(crate) mod old_forms;
pub mod task_text;
pub mod variable_use;

use crate::level::PUSHED_LABELS;
use crate::{Action, Counter, CounterSource, Spec, ValidationErrors};

/// [`crate::ObjectContent::check`] below [`crate::level::PARSED_SCRIPTS`]. A trigger needs steps or receivers, and a job's webhook must
/// also fill the optional parameters that a script reads.
pub fn check_content(spec: &Spec, errors: &mut ValidationErrors) {
    match spec {
        Spec::Job(job) => job::check(job, errors),
        Spec::Trigger(trigger) => trigger.check_fields(true, errors),
        spec => spec.content().check(errors),
    }
}

impl Counter {
    /// Whether it may have series of a whole cluster at this feature level.
    pub fn has_cluster_series(&self, level: u16) -> bool {
        self.is_read_on_clusters()
            || matches!(self.source, CounterSource::Record(_))
            || self.source == CounterSource::Push && level >= PUSHED_LABELS
    }
}

impl Action {
    /// [`Action::idle_field`] for peers below [`crate::level::FEWER_REFUSALS`], which do not apply `batch` to a playbook.
    pub fn idle_field_of_older_peers(&self) -> Option<(&'static str, &'static str)> {
        self.idle_field_or_failure_limit(self.spread.batch > 0)
    }

    /// [`Action::idle_field`] for peers below [`crate::level::STRICT_ACTIONS`], which do not apply `max_failures` to a playbook.
    pub fn idle_field_of_lenient_peers(&self) -> Option<(&'static str, &'static str)> {
        self.idle_field_or_failure_limit(self.spread.batch > 0 && !self.kind.is_playbook())
    }

    fn idle_field_or_failure_limit(&self, has_batch: bool) -> Option<(&'static str, &'static str)> {
        match self.idle_field_if(has_batch)? {
            (field @ "max_failures", _) if self.kind.is_playbook() => {
                Some((field, "Ansible decides when to stop: write `max_fail_percentage` in the play"))
            }
            other => Some(other),
        }
    }
}
