//! Handles followers: tasks whose work is done by the first task of their step, as when one `fab` runs a script for all hosts.
//!
//! A follower waits without a peer, so that it uses no capacity that the first task needs. It succeeds only if the first task does.

use crate::{Notice, State, task_facts};
use rscaler_model::{Task, TaskCheckpoint, TaskId, TaskState};

impl State {
    /// If `task` is a follower, returns the task that it waits for.
    pub(crate) fn followed_by(&self, task: &Task) -> Option<TaskId> {
        if task.state != TaskState::Queued || task_facts::checkpoint(self, task)? != TaskCheckpoint::Following
        {
            return None;
        }
        self.first_of_step(task)
    }

    /// Makes a task whose attempt has ended wait for the first task of its step.
    pub(crate) fn follow(&mut self, id: TaskId) {
        let Some(task) = self.tasks.by_id.get_mut(&id) else { return };
        task.state = TaskState::Queued;
        self.set_task_checkpoint(id, TaskCheckpoint::Following);
        match self.tasks.by_id.get(&id).and_then(|task| self.followed_by(task)) {
            Some(first) if first != id => {
                self.notify(Notice::Task(id));
                self.end_like(id, first);
            }
            _ => self.end_task(id, TaskState::Failed),
        }
    }

    /// Ends the tasks that wait for `ended`.
    pub(crate) fn end_followers(&mut self, ended: TaskId) {
        let step = self
            .tasks
            .by_id
            .get(&ended)
            .and_then(|task| self.runs.by_id().get(&task.run)?.steps.get(task.step as usize));
        let Some(step) = step.filter(|step| step.tasks.first == ended) else { return };
        let followers: Vec<TaskId> = step.tasks.iter().filter(|id| self.is_follower(*id)).collect();
        for id in followers {
            self.end_like(id, ended);
        }
    }

    fn is_follower(&self, id: TaskId) -> bool {
        self.tasks.by_id.get(&id).is_some_and(|task| self.followed_by(task).is_some())
    }

    fn first_of_step(&self, task: &Task) -> Option<TaskId> {
        Some(self.runs.by_id().get(&task.run)?.steps.get(task.step as usize)?.tasks.first)
    }

    /// Ends a task with the result of the task `first`, if `first` has a result.
    fn end_like(&mut self, id: TaskId, first: TaskId) {
        let Some(first) = self.tasks.by_id.get(&first).filter(|first| first.state.is_final()) else {
            return;
        };
        let state = match first.state {
            TaskState::Succeeded | TaskState::Cancelled => first.state,
            _ => TaskState::Failed,
        };
        let reason = (state != TaskState::Succeeded).then(|| {
            format!("the script ran for all hosts in task {}, which did not succeed: it may not have reached this one", first.id)
        });
        let exit_code = first.exit_code;
        if let Some(task) = self.tasks.by_id.get_mut(&id) {
            task.exit_code = exit_code;
            task.reason = reason;
        }
        self.set_task_stage(id, None);
        self.end_task(id, state);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use crate::testing::*;
    use rscaler_command::EndingResult;
    use rscaler_model::TaskState::{Assigned, Failed, Queued, Succeeded};
    use rscaler_model::*;

    #[test]
    fn a_task_that_follows_waits_without_a_peer_and_ends_as_the_first_one_does() {
        for (result, state) in [(EndingResult::Succeeded, Succeeded), (EndingResult::TimedOut, Failed)] {
            let mut driver = Driver::with_peers(1);
            let work = [Capabilities::SSH, Capabilities::PYTHON].map(String::from).into();
            driver.open_with(1, 2, Capabilities { work, tasks_max: 2, version: String::new() });
            driver.fleet(&["web01", "web02", "web03"]);
            let fabfile = Value::Inline("import fabric".to_string());
            let tasks = vec!["deploy".to_string()];
            let fabric = FabricAction { fabfile, tasks, files: Vec::new(), network: false, fab: None };
            let run = driver.run_on_web(command(|action| action.kind = ActionKind::Fabric(fabric)));
            assert_eq!(driver.task_states(), [Assigned, Assigned, Queued], "the peer has room for two");

            driver.carry_out(2, EndingResult::Follows);
            driver.restart();
            driver.pass(1000);
            assert_eq!(driver.task_states(), [Assigned, Queued, Assigned]);
            assert!(driver.state.why_queued(TaskId(2)).unwrap().contains("in task 1"));

            driver.carry_out(1, result);
            assert_eq!(driver.task(2).state, state);
            driver.carry_out(3, EndingResult::Follows);
            assert_eq!(driver.task(3).state, state, "it comes after the first one has ended");
            assert_ne!(driver.run_state(run), RunState::Running);
        }
    }
}
