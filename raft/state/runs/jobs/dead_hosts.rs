//! A release goes on without a host that does not answer its first step. The host catches up when it is back.
//!
//! A task that finds a host dead usually fails. But a Fabric script may succeed without it. The task's checkpoint then names the hosts
//! that it has *missed*.

use std::collections::BTreeSet;

use crate::balancing::drains::was_absent;
use crate::releases::versioned::passes_over_failure;
use crate::runs::versioned;
use crate::task_facts::{failed_hosts, missed_hosts};
use crate::{Absence, State};
use rscaler_model::{LeftOut, LeftOutFor, MachineStage, Name, Run, RunId, StepPart, Task, TaskId, TaskState};

impl State {
    /// Whether a task has succeeded without reaching this host. The first task of its step is checked too, because that task may have
    /// done the work for all of them.
    pub fn has_missed(&self, task: &Task, node: &Name) -> bool {
        let step = self.run(task.run).and_then(|run| run.steps.get(task.step as usize));
        let first = step.and_then(|step| self.task(step.tasks.first));
        task.state == TaskState::Succeeded
            && (missed_hosts(self, task).contains(&node.as_str())
                || first.is_some_and(|first| missed_hosts(self, first).contains(&node.as_str())))
    }

    /// Returns the hosts that a task of this run has missed although it succeeded.
    pub fn missed_in(&self, run: &Run) -> BTreeSet<&str> {
        let steps = run.steps.iter().filter(|step| step.when.is_forward() && self.is_step_for_members(step));
        let tasks = steps.flat_map(|step| step.all_tasks()).filter_map(|id| self.task(id));
        tasks.flat_map(|task| missed_hosts(self, task)).collect()
    }

    /// Whether a task belongs to a release whose installation the cluster tracks per host.
    pub fn is_of_release(&self, task: &Task) -> bool {
        self.has_rotation() && self.run(task.run).is_some_and(|run| self.cluster_released_by(run).is_some())
    }

    /// Whether a task belongs to a catch-up run, which installs the cluster's existing release on a single host.
    pub fn is_of_catch_up(&self, task: &Task) -> bool {
        self.is_catch_up(task.run) && self.job_of(task.run).is_some()
    }

    /// If a task installs a release that had left its node out, returns the other nodes of the cluster. The list is empty for a new node.
    pub fn nodes_ahead_of(&self, task: &Task) -> Vec<Name> {
        match &task.node {
            Some(node) if self.is_of_catch_up(task) => {
                self.nodes_ahead_in_release(task.run, node).unwrap_or_default()
            }
            _ => Vec::new(),
        }
    }

    /// The other nodes of the cluster, if the release that `run` installs on `node` has left that node out.
    fn nodes_ahead_in_release(&self, run: RunId, node: &Name) -> Option<Vec<Name>> {
        let cluster = &self.node(node)?.cluster;
        let job = &self.job_of(run)?.name;
        let release = self.releases_of(cluster).iter().find(|release| release.job == *job)?;
        let is_outdated = self.absences(node).iter().any(|absence| matches!(absence, Absence::Outdated(_)));
        let was_left_out = is_outdated && self.joined(node)? <= release.at;
        was_left_out.then(|| self.nodes_of(cluster).filter(|other| *other != node).cloned().collect())
    }

    /// Excludes the hosts that a task has found dead from the later steps, unless the task has also failed for other reasons. Returns
    /// whether it has excluded them.
    pub(in crate::runs) fn leave_out_dead_hosts(&mut self, id: TaskId) -> bool {
        let Some(task) = self.task(id) else { return false };
        let dead = self.dead_hosts_of(task).or_else(|| self.absent_hosts_failing(task));
        let Some(nodes) = dead.or_else(|| self.excusable_missed_by(task)) else {
            return false;
        };
        let run = task.run;
        let step = task.step;
        let left_out = |node| LeftOut {
            step,
            node,
            stage: MachineStage::InService,
            reason: Some(LeftOutFor::Unreachable),
        };
        let left_out: Vec<LeftOut> = nodes.into_iter().map(left_out).collect();
        // A host stays out of later steps only if it is in the run's `left_out` list, and that list has a maximum length.
        let has_room = self
            .run(run)
            .is_some_and(|run| run.left_out.len() + left_out.len() <= crate::runs::targets::LEFT_OUT_MAX);
        if has_room {
            versioned::note_left_out(self, run, left_out);
        }
        has_room
    }

    /// Whether a release continues without this node if the task does not reach it.
    pub fn excuses_if_dead(&self, task: &Task, node: &Name) -> bool {
        if !self.has_rotation() {
            return false;
        }
        let Some(run) = self.run(task.run) else { return false };
        let Some(cluster) = self.cluster_released_by(run) else { return false };
        let step = run.steps.get(task.step as usize);
        step.is_some_and(|step| step.when.is_forward() && self.is_step_for_members(step))
            && self.node(node).is_some_and(|host| host.cluster == *cluster)
            // A host that an earlier step may have changed is not excused, because the release itself may have broken it.
            && !self.has_worked_on(run, task.step, node)
    }

    fn dead_hosts_of(&self, task: &Task) -> Option<Vec<Name>> {
        let run = self.run(task.run)?;
        let failed = failed_hosts(self, task).filter(|failed| failed.were_unreachable)?;
        if !failed.nodes.iter().all(|node| self.excuses_if_dead(task, node)) {
            return None;
        }
        let has_reached_others = task.node.is_some() || self.has_others(run, task.step, &failed.nodes);
        has_reached_others.then(|| failed.nodes.to_vec())
    }

    /// Returns the hosts on which a task has failed, if the failure is tolerated: all of them were out of service before the release,
    /// or the run is a rollback that skips such failures. Steps in batches have their own rule and return `None`.
    fn absent_hosts_failing(&self, task: &Task) -> Option<Vec<Name>> {
        let step = self.run(task.run)?.steps.get(task.step as usize)?;
        let has_failed = matches!(task.state, TaskState::Failed | TaskState::TimedOut | TaskState::Lost);
        if !has_failed
            || step.part != StepPart::Once
            || !step.when.is_forward()
            || !self.is_step_for_members(step)
        {
            return None;
        }
        let nodes = match &task.node {
            Some(node) => vec![node.clone()],
            None => failed_hosts(self, task)?.nodes.to_vec(),
        };
        let run = self.run(task.run)?;
        let is_tolerated =
            nodes.iter().all(|node| was_absent(self, run.id, node)) || passes_over_failure(self, run, step);
        (!nodes.is_empty() && is_tolerated && self.has_others(run, task.step, &nodes)).then_some(nodes)
    }

    /// Returns the hosts that a task has missed and that the release may continue without. Returns `None` if no other host would
    /// remain, because the later steps would then succeed without running anywhere.
    fn excusable_missed_by(&self, task: &Task) -> Option<Vec<Name>> {
        let run = self.run(task.run)?;
        let missed = missed_hosts(self, task).into_iter().filter_map(|name| Name::new(name).ok());
        let nodes: Vec<Name> = missed.filter(|node| self.excuses_if_dead(task, node)).collect();
        (!nodes.is_empty() && self.has_others(run, task.step, &nodes)).then_some(nodes)
    }

    /// Whether the step at `index` may have other hosts besides `nodes`.
    fn has_others(&self, run: &Run, index: u32, nodes: &[Name]) -> bool {
        if run.rollout.is_some() {
            return true;
        }
        let all = self.nodes_at(&run.steps[index as usize].target, run);
        all.is_ok_and(|all| all.iter().any(|node| !nodes.contains(node)))
    }

    /// Whether a step before `index` may have changed a node.
    pub(crate) fn has_worked_on(&self, run: &Run, index: u32, node: &Name) -> bool {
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

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use crate::balancing::service_test::hosts;
    use crate::scaling::application_test::{only, start_release, work};
    use crate::scaling::scaling_test::open;
    use crate::testing::*;
    use rscaler_command::{Ending, EndingResult, Progress};
    use rscaler_model::*;

    /// The hosts `a` and `b`, and a release of two steps.
    fn plane(batch: Option<HostCount>) -> Driver {
        let mut driver = hosts(&["a", "b"]);
        let mut release = driver.state.job(&name("release")).unwrap().clone();
        release.steps = vec![step("install", Target::Cluster, |_| ()); 2];
        release.pace = batch.map(|batch| Pace {
            batch: Some(batch),
            canary: 0,
            max_failures: HostCount::Hosts(0),
            drains: false,
            stops_on_alert: false,
        });
        driver.put("release", job(|job| *job = release));
        driver
    }

    /// Lets the open tasks on these nodes succeed without them.
    fn miss(driver: &mut Driver, nodes: &[&str]) {
        for (task, ..) in open(driver) {
            let Some(node) = driver.task(task).node.clone().filter(|node| nodes.contains(&node.as_str()))
            else {
                continue;
            };
            let ending = Ending {
                result: EndingResult::Succeeded,
                exit_code: Some(0),
                reason: None,
                added_node: None,
                failure: None,
            };
            driver.begin(task);
            driver.report(task, Progress::Checkpoint(TaskCheckpoint::Missed(vec![node])));
            driver.report(task, Progress::Finished(ending));
        }
    }

    #[test]
    fn a_release_succeeds_without_a_host_that_a_task_has_missed_and_the_host_catches_up() {
        for batch in [None, Some(HostCount::Hosts(1))] {
            let mut driver = plane(batch);
            let run = start_release(&mut driver, "2");
            work(&mut driver, "b: install");
            miss(&mut driver, &["b"]);
            work(&mut driver, "b: install");
            assert_eq!(driver.run_state(run), RunState::Succeeded);
            assert_eq!(driver.state.releases_of(&name("web"))[0].run, run);
            assert!(
                driver.state.releases_on(&name("b")).is_empty() && !driver.state.is_in_service(&name("b"))
            );
            assert_eq!(only(&work(&mut driver, "nothing"), "install"), ["b: install 2"; 2]);
        }
    }

    #[test]
    fn a_release_that_has_missed_every_host_takes_none_out_of_service() {
        let mut driver = plane(None);
        let run = start_release(&mut driver, "2");
        for _ in 0..2 {
            work(&mut driver, "install");
            miss(&mut driver, &["a", "b"]);
        }
        assert_eq!(driver.run_state(run), RunState::Succeeded);
        assert!(driver.state.releases_of(&name("web")).is_empty());
        assert_eq!(driver.state.members_of(&name("web")).len(), 2);
    }
}
