//! With a strict `verify`, a changed host serves only while that step checks it, or after it has passed the check. The steps of
//! [`super::checks`] count as strict, too.

use std::collections::BTreeSet;

use crate::State;
use crate::runs::jobs::placement::hosts_in_batch;
use crate::tasks::facts::was_false_before;
use rscaler_model::{HostState, Name, OnFailure, Run, RunStep, StepPart, TaskId, TaskState};

impl State {
    /// Drains the host of a strict `verify` task that has failed or was cancelled. The host must not keep serving while the rest of its
    /// batch is being verified.
    pub(in crate::runs) fn drain_if_unverified(&mut self, task: TaskId) {
        let Some(task) = self.task(task) else { return };
        let Some(run) = self.run(task.run) else { return };
        if self.is_strict_verify(&run.steps[task.step as usize])
            && !was_false_before(self, task)
            && let Some(host) = task.node.clone()
        {
            let id = run.id;
            self.drain_failed(id, &host);
        }
    }

    /// The hosts of the present batch that were changed, and stopped before they had passed each strict `verify`.
    pub(super) fn unverified_hosts(&self, run: &Run) -> BTreeSet<Name> {
        let mut unverified = BTreeSet::new();
        let Some(rollout) = &run.rollout else { return unverified };
        // A batch that rolls back has no unverified hosts, because they were verified in an earlier batch.
        if rollout.is_rolling_back || !self.drains(run) {
            return unverified;
        }
        for step in run.steps.iter().filter(|step| self.is_strict_verify(step)) {
            let tasks = step.tasks.iter().filter_map(|task| self.task(task));
            let passed: BTreeSet<&Name> = tasks
                .filter(|task| task.state == TaskState::Succeeded || was_false_before(self, task))
                .filter_map(|task| task.node.as_ref())
                .collect();
            unverified
                .extend(hosts_in_batch(self, run, step).into_iter().filter(|host| !passed.contains(host)));
        }
        unverified.retain(|name| {
            rollout.hosts.get(name).is_some_and(|host| {
                host.changed.is_some() && matches!(host.state, HostState::Unfinished | HostState::Unverified)
            })
        });
        unverified
    }

    pub(super) fn is_strict_verify(&self, step: &RunStep) -> bool {
        self.plan(&step.plan).is_some_and(|action| action.kind.must_be_passed())
            && step.part != StepPart::Once
            && step.when.is_forward()
            && step.on_failure == OnFailure::Stop
    }
}
