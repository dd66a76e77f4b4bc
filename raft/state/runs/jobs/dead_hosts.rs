//! A release goes on without a host that does not answer its first step. The host catches up when it is back.

use crate::State;
use rscaler_model::{LeftOut, LeftOutFor, MachineStage, Name, Run, Task, TaskId};

impl State {
    /// Leaves the hosts of a failed task out of the later steps, if it has only found them dead. Returns whether it has.
    pub(in crate::runs) fn leave_out_dead_hosts(&mut self, id: TaskId) -> bool {
        let Some(task) = self.task(id) else { return false };
        let Some(nodes) = self.dead_hosts_of(task) else { return false };
        let run = task.run;
        let step = task.step;
        let left_out = |node| LeftOut {
            step,
            node,
            stage: MachineStage::InService,
            reason: Some(LeftOutFor::Unreachable),
        };
        let left_out: Vec<LeftOut> = nodes.into_iter().map(left_out).collect();
        // Only a host that the run can name stays out of its later steps.
        let has_room = self
            .run(run)
            .is_some_and(|run| run.left_out.len() + left_out.len() <= crate::runs::targets::LEFT_OUT_MAX);
        if has_room {
            self.note_left_out(run, left_out);
        }
        has_room
    }

    /// Whether the release of a task goes on without this node, if the task does not reach it.
    pub fn excuses_if_dead(&self, task: &Task, node: &Name) -> bool {
        let Some(run) = self.run(task.run).filter(|_| self.has_rotation()) else { return false };
        let Some(cluster) = self.cluster_released_by(run) else { return false };
        let step = run.steps.get(task.step as usize);
        step.is_some_and(|step| step.when.is_forward() && self.is_step_for_members(step))
            && self.node(node).is_some_and(|it| it.cluster == *cluster)
            // Otherwise it may be the release itself that kills its hosts.
            && !self.has_worked_on(run, task.step, node)
    }

    fn dead_hosts_of(&self, task: &Task) -> Option<Vec<Name>> {
        let run = self.run(task.run)?;
        let step = run.steps.get(task.step as usize)?;
        let failed = task.failed_nodes().filter(|failed| failed.were_unreachable)?;
        let has_reached_others = || {
            task.node.is_some()
                || run.rollout.is_some()
                || self
                    .nodes_at(&step.target, run)
                    .is_ok_and(|all| all.iter().any(|it| !failed.nodes.contains(it)))
        };
        let are_excused = failed.nodes.iter().all(|node| self.excuses_if_dead(task, node));
        (are_excused && has_reached_others()).then_some(failed.nodes)
    }

    /// Whether a step before `index` may have changed a node.
    fn has_worked_on(&self, run: &Run, index: u32, node: &Name) -> bool {
        if let Some(rollout) = &run.rollout {
            return rollout.hosts.get(node).is_some_and(|host| host.changed.is_some());
        }
        let mut earlier = run.steps[..index as usize].iter();
        earlier.any(|step| {
            self.task_on(step, Some(node)).is_some()
                || self.is_step_for_members(step) && self.task_on(step, None).is_some()
        })
    }
}
