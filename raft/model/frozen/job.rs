//! Below [`crate::level::PARSED_SCRIPTS`], `apply` refuses an empty parameter that a script reads. Today the API checks that.

use std::collections::BTreeSet;

use super::variable_use::{Use, use_in};
use crate::object::check_job;
use crate::{ActionKind, Arguments, Job, Parameter, Step, ValidationErrors, Value, check_job_values};

impl Job {
    /// Like [`check_job_values`], but also refuses an empty parameter that a script reads.
    pub fn check_values(&self, with: &Arguments, results: &BTreeSet<&str>, errors: &mut ValidationErrors) {
        check_job_values(self, with, results, errors);
        let has_unknown = with.keys().any(|name| self.parameters.iter().all(|it| it.name != *name));
        if has_unknown {
            return;
        }
        for Parameter { name, .. } in self.left_empty(with) {
            if !with.contains_key(name) && results.contains(name.as_str()) {
                continue;
            }
            if let Some(position) = self.steps.iter().position(|step| needs_value(step, name)) {
                let step = position + 1;
                let detail = format!(
                    "give a value for the parameter `{name}`: step {step} reads it. If it may be empty, write `${{{name}:-}}` there"
                );
                errors.fail(&format!("/with/{name}"), detail);
            }
        }
    }
}

pub(super) fn check(job: &Job, errors: &mut ValidationErrors) {
    let is_needed = |it: &Parameter| {
        it.is_needed() || it.default.is_none() && job.steps.iter().any(|step| needs_value(step, &it.name))
    };
    check_job(job, &is_needed, errors);
}

/// Whether the script that a step holds would stop at a variable without a value.
fn needs_value(step: &Step, name: &str) -> bool {
    let Some(ActionKind::Command(command)) = step.inline.as_ref().map(|action| &action.kind) else {
        return false;
    };
    let Value::Inline(script) = &command.script else { return false };
    !step.options.with.contains_key(name) && use_in(script, name) >= Use::Tested
}
