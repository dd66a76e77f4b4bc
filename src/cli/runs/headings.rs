//! The lines above the output of a run: its steps, and in a rollout its batches and rollbacks.

use rscaler_types::{Name, Rollout, Run, Task, When};

use super::hosts;
use super::verdict::reason_of_run;
use crate::output::cell;

/// Remembers which headings have been printed.
#[derive(Default)]
pub(super) struct Headings {
    /// The first task of the last group that got a heading.
    task: u64,
    batch: u32,
    /// The hosts of the last rollback. The list is empty if a single task covered all of them.
    rolled_back: Option<Vec<Name>>,
}

impl Headings {
    /// Returns the headings to print before the output of a group of tasks. Returns `None` if the group needs no headings, already has
    /// them, or has not begun.
    pub(super) fn before(&mut self, run: &Run, group: &[Task]) -> Option<Vec<String>> {
        let first = group.first().filter(|first| first.id > self.task)?;
        if group.iter().all(|task| task.started.is_none()) {
            return None;
        }
        self.task = first.id;
        let mut lines = Vec::new();
        let mut once = "";
        match &run.rollout {
            Some(rollout) if rollout.steps.contains(&first.step) => {
                lines.extend(self.of_batch(run, rollout, group));
                lines.extend(self.of_rollback(run, rollout, group));
            }
            Some(_) => once = ", once",
            None => {}
        }
        if run.steps.len() > 1 {
            let what = cell(&first.title);
            lines.push(format!("step {} of {}{once}: {what}", first.step + 1, run.steps.len()));
        }
        Some(lines).filter(|lines| !lines.is_empty())
    }

    fn of_batch(&mut self, run: &Run, rollout: &Rollout, group: &[Task]) -> Option<String> {
        let number = batch_of(run, rollout, group.first()?)?;
        if number <= self.batch {
            return None;
        }
        self.batch = number;
        let nodes = rollout.hosts.iter().filter(|host| host.batch == number).map(|host| &host.node);
        Some(format!("batch {number}: {}", hosts::some_of(nodes)))
    }

    fn of_rollback(&mut self, run: &Run, rollout: &Rollout, group: &[Task]) -> Option<String> {
        let step = run.steps.get(group.first()?.step as usize)?;
        if !step.repairs {
            return None;
        }
        let nodes: Vec<Name> = group.iter().filter_map(|task| task.node.clone()).collect();
        let before = self.rolled_back.replace(nodes.clone());
        if before.as_ref() == Some(&nodes) {
            return None;
        }
        let place = if nodes.is_empty() { String::new() } else { format!(" {}", hosts::some_of(&nodes)) };
        let reason = if before.is_none() && run.reason != rollout.waits { reason_of_run(run) } else { None };
        Some(format!("rolling back{place}{}", reason.map(|why| format!(": {why}")).unwrap_or_default()))
    }
}

/// Returns the batch of a task's host. If the task has several hosts or none, the batch is known only if its step had one task in each
/// batch.
fn batch_of(run: &Run, rollout: &Rollout, task: &Task) -> Option<u32> {
    if let Some(node) = &task.node {
        return Some(rollout.hosts.iter().find(|host| host.node == *node)?.batch);
    }
    let step = run.steps.get(task.step as usize)?;
    // The other steps also run in the batches that only roll back, which have no number.
    let is_forward = matches!(step.when, When::Succeeded | When::Firing);
    let place = step.tasks.iter().position(|id| *id == task.id)?;
    (is_forward && step.tasks.len() == rollout.batches as usize).then_some(place as u32 + 1)
}

#[cfg(test)]
pub(super) mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::{Value, json};

    use super::*;
    use crate::runs::follow::groups;

    /// A failed rollout, whose steps are a migration, an installation and a rollback.
    pub(in crate::runs) fn rollout() -> Run {
        let step = |when| {
            json!({"type": "command", "title": "", "summary": "", "on_failure": "stop", "when": when, "state": "succeeded", "tasks": [],
                   "ended": 0, "failed": 0, "not_begun": 0})
        };
        let host = |node, batch, state, failed| json!({"node": node, "batch": batch, "state": state, "failed": failed});
        serde_json::from_value(json!({
            "id": 1, "state": "failed", "cause": {"type": "person"}, "current": 2, "asking": 0, "cancel_requested": false,
            "paused": false, "created": "2026-01-01T00:00:00Z", "reason": "`install` failed on `c`",
            "steps": [step("succeeded"), step("succeeded"), step("failed")],
            "rollout": {
                "steps": [1, 2], "batches": 2, "batch": [], "rolling_back": false, "stopped": true, "total": 4, "done": 0, "failed": 1,
                "hosts": [host("a", 1, "rollback-failed", false), host("b", 2, "rolled-back", false), host("c", 2, "rolled-back", true)],
                "to_come": ["d"],
            },
        }))
        .unwrap()
    }

    /// A task that has succeeded.
    pub(in crate::runs) fn task(id: u64, step: u32, node: Value) -> Task {
        let at = "2026-01-01T00:00:00Z";
        let summary = ["migrate", "install", "undo"][step as usize];
        serde_json::from_value(json!({
            "id": id, "run": 1, "step": step, "node": node, "type": "command", "title": summary, "summary": summary, "state": "succeeded",
            "attempt": 1, "cancel_requested": false, "awaiting_input": false, "history": [], "created": at, "started": at, "finished": at,
            "output": {"kept": 0, "cut": 0, "missed": 0},
        }))
        .unwrap()
    }

    fn headings(tasks: &[(u32, Option<&str>)]) -> Vec<String> {
        let tasks = Vec::from_iter((1..).zip(tasks).map(|(id, (step, node))| task(id, *step, json!(node))));
        let mut run = rollout();
        run.steps[2].repairs = true;
        tasks.iter().for_each(|task| run.steps[task.step as usize].tasks.push(task.id));
        let mut headings = Headings::default();
        // A follower sees a task more than once.
        groups(&run, &tasks)
            .chain(groups(&run, &tasks))
            .filter_map(|group| headings.before(&run, group))
            .flatten()
            .collect()
    }

    #[test]
    fn each_batch_and_each_rollback_is_announced_once() {
        let tasks = [
            (0, Some("db")),
            (1, Some("a")),
            (1, Some("b")),
            (1, Some("c")),
            (2, Some("b")),
            (2, Some("c")),
            (2, Some("a")),
        ];
        let expected = [
            "step 1 of 3, once: migrate",
            "batch 1: a",
            "step 2 of 3: install",
            "batch 2: b, c",
            "step 2 of 3: install",
            "rolling back b, c: `install` failed on `c`",
            "step 3 of 3: undo",
            "rolling back a",
            "step 3 of 3: undo",
        ];
        assert_eq!(headings(&tasks), expected);
    }

    #[test]
    fn a_playbook_has_one_task_for_each_batch() {
        let expected = ["batch 1: a", "step 2 of 3: install", "batch 2: b, c", "step 2 of 3: install"];
        assert_eq!(headings(&[(1, None), (1, None)]), expected);
        assert_eq!(headings(&[(1, None)]), ["step 2 of 3: install"], "it may be of either batch");
    }
}
