//! Tracks the outcome of each host in a rollout, and decides when failures stop the run.

use std::collections::BTreeSet;

use crate::balancing::drains::was_absent;
use crate::releases::versioned::{broken_by_rollback, is_closing_message, stops_at};
use crate::runs::jobs::placement;
use crate::runs::versioned;
use crate::task_facts::{self, failed_hosts};
use crate::tasks::facts::was_false_before;
use crate::{Notice, State};
use rscaler_model::{
    HostState, Name, OnFailure, Rollout, Run, RunId, StepPart, StepState, Stop, Task, TaskFailure, TaskId,
    TaskState, Timestamp, When,
};

/// What a task has done to one host.
struct Effect {
    node: Name,
    has_succeeded: bool,
    /// When the task began. It is set only if the task may have changed the host.
    changed: Option<Timestamp>,
    is_left_out: bool,
    /// Whether the task was cancelled before it began.
    is_void: bool,
    /// Whether the task is a failed `verify` whose condition was already false before the rollback.
    was_false_before: bool,
}

impl State {
    /// Updates the states of a rollout's hosts from a step that has ended. It is called for every run, and ignores runs without a
    /// rollout.
    pub(in crate::runs) fn note_step_in_rollout(&mut self, id: RunId, index: u32) {
        let Some((run, rollout)) = self.rollout_of(id) else { return };
        let step = &run.steps[index as usize];
        let when = step.when;
        let is_rollback = versioned::repairs(self, step);
        // A check may come after the steps with `when: failed`, which then need a batch of their own.
        let mut earlier = run.steps[..index as usize].iter().filter(|other| other.part != StepPart::Once);
        let is_late = step.is_inner && earlier.any(|other| other.when == When::Failed);
        let is_optional = step.on_failure == OnFailure::Continue;
        let is_cancelled = run.cancel_requested || rollout.stop.is_some();
        let Some(action) = self.plan(&step.plan) else { return };
        let is_work = action.kind.works_on_nodes();
        if step.part == StepPart::Once || !action.kind.content().needs_node() || step.tasks.count == 0 {
            let has_reached_nobody = step.part != StepPart::Once && step.tasks.count == 0;
            if step.has_failed() && when.is_forward() && (!is_optional || has_reached_nobody) {
                let stop = if self.calls_for_rollback(run, step) { Stop::Failure } else { Stop::Refusal };
                self.stop_rollout(id, stop);
                if has_reached_nobody && is_work {
                    self.change_rollout(id, |rollout| {
                        change_batch(rollout, HostState::Running, HostState::Unfinished)
                    });
                }
            }
            return;
        }
        let effects: Vec<Effect> = step.tasks.iter().flat_map(|task| self.effects_of(run, task)).collect();
        for Effect { node, has_succeeded, changed, is_left_out, is_void, was_false_before } in effects {
            let is_optional = is_optional || was_false_before;
            let mut has_failed = false;
            let mut has_broken_good_host = false;
            self.change_rollout(id, |rollout| {
                let Some(host) = rollout.hosts.get_mut(&node) else { return };
                if is_work {
                    host.changed = host.changed.or(changed);
                }
                match host.state {
                    _ if is_left_out => host.state = HostState::LeftOut,
                    HostState::RollbackFailed => {}
                    _ if is_rollback && has_succeeded && is_work => host.state = HostState::RolledBack,
                    _ if has_succeeded || if is_rollback { is_void } else { is_optional } => {}
                    HostState::Running if !is_rollback && !is_cancelled => has_failed = true,
                    HostState::Running if !is_rollback && is_work => host.state = HostState::Unfinished,
                    state if is_rollback || state == HostState::RolledBack => {
                        host.state = HostState::RollbackFailed;
                        has_broken_good_host = rollout.is_rolling_back && !host.has_failed;
                    }
                    _ => {}
                }
            });
            if has_failed && is_late {
                self.fail_host_late(id, &node);
            } else if has_failed {
                self.fail_host(id, &node);
            }
            if has_broken_good_host {
                self.change_rollout(id, give_up_rollback);
            }
        }
    }

    /// Whether a step has failed in a way that requires the earlier work to be rolled back.
    pub(in crate::runs) fn calls_for_rollback(&self, run: &Run, step: &rscaler_model::RunStep) -> bool {
        super::super::can_be_undone(step) && !is_closing_message(self, run, step)
    }

    fn effects_of(&self, run: &Run, id: TaskId) -> Vec<Effect> {
        let Some(task) = self.task(id) else { return Vec::new() };
        let nodes = match &task.node {
            Some(node) => vec![node.clone()],
            None => run.rollout.iter().flat_map(|_| self.hosts_of_joint_task(run, task)).collect(),
        };
        let failed = failed_hosts(self, task);
        let mut effects = Vec::with_capacity(nodes.len());
        for node in nodes {
            let is_spared = failed.as_ref().is_some_and(|failed| !failed.nodes.contains(&node));
            let is_unreached = !is_spared && failed.as_ref().is_some_and(|failed| failed.were_unreachable);
            let is_missed = self.has_missed(task, &node);
            let began = task.history.iter().find_map(|attempt| attempt.started);
            let may_have_changed =
                began.is_some() && !is_unreached && !is_missed && !self.has_run_nothing(task);
            effects.push(Effect {
                has_succeeded: task.state == TaskState::Succeeded || is_spared,
                changed: if may_have_changed { began } else { None },
                is_left_out: (task.state != TaskState::Succeeded || is_missed)
                    && !is_spared
                    && self.has_left_out(run, task.step, &node),
                is_void: task.state == TaskState::Cancelled && !task.has_begun(),
                was_false_before: was_false_before(self, task),
                node,
            });
        }
        effects
    }

    /// Returns the hosts that a joint task (one task for several hosts) was started for, even if an alert has stopped the run since.
    fn hosts_of_joint_task(&self, run: &Run, task: &Task) -> Vec<Name> {
        if !run.steps[task.step as usize].when.is_forward() {
            return self.batch_hosts(run, task.step);
        }
        let Some(rollout) = &run.rollout else { return Vec::new() };
        let mut nodes = placement::hosts_in_batch(self, run, &run.steps[task.step as usize]);
        nodes.retain(|node| rollout.hosts.get(node).is_some_and(|host| host.state == HostState::Running));
        nodes
    }

    fn has_left_out(&self, run: &Run, step: u32, node: &Name) -> bool {
        run.left_out.iter().any(|left_out| left_out.step == step && left_out.node == *node)
    }

    /// Whether it is certain that a task has changed nothing. This is never certain if the action has a health check:
    /// a task whose check has failed looks the same, although its script has run.
    pub(crate) fn has_run_nothing(&self, task: &Task) -> bool {
        let Some(action) = self.action_of(task.id) else { return false };
        let lacks_input = task_facts::failure(self, task).as_deref() == Some(&TaskFailure::MissingInput);
        (lacks_input || action.kind.content().is_resumable() && action.spread.health.is_none())
            && task.history.iter().all(|attempt| attempt.ran_nothing())
    }

    /// Marks a step as skipped. Hosts that miss a part of the change because of this count as unfinished.
    pub(super) fn pass_over(&mut self, id: RunId, index: u32) {
        let Some((run, _)) = self.rollout_of(id) else { return };
        let step = &run.steps[index as usize];
        let is_missed = step.part != StepPart::Once
            && step.when.is_forward()
            && self.plan(&step.plan).is_some_and(|action| action.kind.works_on_nodes())
            && !self.is_skipped_in_check(run, index);
        let missing = if is_missed { placement::hosts_in_batch(self, run, step) } else { Vec::new() };
        self.stop_asking(id);
        self.runs.held.remove(&id);
        if let Some(run) = self.runs.by_id.get_mut(&id) {
            run.steps[index as usize].state = StepState::Skipped;
        }
        self.change_rollout(id, |rollout| {
            rollout.waits_since = None;
            for node in &missing {
                if let Some(host) =
                    rollout.hosts.get_mut(node).filter(|host| host.state == HostState::Running)
                {
                    host.state = HostState::Unfinished;
                }
            }
        });
    }

    /// Marks the running hosts of a batch as done or unverified. It is called when the steps of the batch have ended.
    pub(super) fn finish_hosts(&mut self, id: RunId) {
        let Some((run, rollout)) = self.rollout_of(id) else { return };
        // A host that has missed one of its steps, such as a `verify`, counts as changed but not as done.
        let has_missed_step = (0..).zip(&run.steps).any(|(index, step)| {
            was_cut_from_batch(run, rollout, step) && !self.is_skipped_in_check(run, index)
        });
        let state = if has_missed_step { HostState::Unverified } else { HostState::Done };
        let is_rolling_back = rollout.is_rolling_back;
        let unrepaired = versioned::unrepaired(self);
        if rollout.waits_since.is_some() {
            return;
        }
        let steps = run
            .steps
            .iter()
            .filter(|step| step.part != StepPart::Once && step.when.is_forward() && step.failed > 0);
        let effects = steps.flat_map(|step| step.tasks.iter()).flat_map(|task| self.effects_of(run, task));
        // These hosts failed a step and continued only because of `on_failure: continue`, so they count as unverified.
        let flawed: Vec<Name> =
            effects.filter(|effect| !effect.has_succeeded).map(|effect| effect.node).collect();
        self.change_rollout(id, |rollout| {
            for node in flawed {
                let host = rollout.hosts.get_mut(&node).filter(|host| host.state == HostState::Running);
                host.into_iter().for_each(|host| host.state = HostState::Unverified);
            }
            change_batch(rollout, HostState::Running, state);
            if is_rolling_back {
                // No step has repaired these hosts. Change their state, so that they do not wait for another rollback batch.
                change_batch(rollout, HostState::AwaitsRollback, unrepaired);
            }
        });
    }

    /// Counts a host as failed, and stops the run if too many hosts have now failed.
    pub(super) fn fail_host(&mut self, id: RunId, node: &Name) {
        let mut is_too_many = false;
        let was_absent = was_absent(self, id, node);
        self.change_rollout(id, |rollout| {
            let Some(host) = rollout.hosts.get_mut(node).filter(|host| !host.has_failed) else { return };
            host.has_failed = true;
            host.state = HostState::Failed;
            if was_absent {
                return;
            }
            let batch = host.batch;
            let is_canary = rollout.is_canary(batch);
            rollout.failures += 1;
            is_too_many =
                is_canary || rollout.failures as usize > rollout.pace.max_failures.of(rollout.total as usize);
        });
        self.drain_failed(id, node);
        if is_too_many && self.run(id).is_some_and(|run| stops_at(self, run, node)) {
            self.stop_rollout(id, Stop::Failure);
        }
    }

    /// Fails a host whose steps have already ended. If the run has rollback steps, the host is rolled back in a later batch.
    pub(super) fn fail_host_late(&mut self, id: RunId, node: &Name) {
        self.fail_host(id, node);
        let has_rollback = self.run(id).is_some_and(|run| has_rollback(run, |part| part != StepPart::Once));
        self.change_rollout(id, |rollout| {
            if let Some(host) =
                rollout.hosts.get_mut(node).filter(|host| has_rollback && host.changed.is_some())
            {
                host.state = HostState::AwaitsRollback;
                rollout.is_over = false;
            }
        });
    }

    /// Stops a rollout, so that no further host gets the change. After a failure, a full rollback also queues the hosts that were
    /// already changed.
    pub(super) fn stop_rollout(&mut self, id: RunId, stop: Stop) {
        let is_full = stop == Stop::Failure
            && self.run(id).is_some_and(|run| has_rollback(run, |part| part == StepPart::FullRollback));
        self.change_rollout(id, |rollout| {
            if rollout.stop.is_some() {
                return;
            }
            rollout.stop = Some(stop);
            if !is_full {
                return;
            }
            for host in rollout.hosts.values_mut() {
                if matches!(host.state, HostState::Done | HostState::Unverified) && host.changed.is_some() {
                    host.state = HostState::AwaitsRollback;
                    rollout.is_over = false;
                }
            }
        });
        self.notify(Notice::Run(id));
    }

    /// Stops each rollout with `stops_on_alert` if an alert has fired on a host that it changed. Also stops each rollback that has
    /// broken a host.
    pub(crate) fn stop_rollouts_at_alerts(&mut self) {
        for id in self.runs.rollouts.clone() {
            let Some((run, rollout)) = self.rollout_of(id) else { continue };
            let Some((reason, node)) = self.reason_to_stop_rollout(run, rollout) else { continue };
            let has_steps_left =
                rollout.hosts.get(&node).is_some_and(|host| host.state == HostState::Running);
            let current = run.current;
            self.runs.set_reason(id, &reason);
            if has_steps_left {
                self.change_rollout(id, |rollout| {
                    rollout.hosts.entry(node).and_modify(|host| host.has_failed = true);
                    rollout.failures += 1;
                });
            } else {
                self.fail_host_late(id, &node);
            }
            self.stop_rollout(id, Stop::Failure);
            self.stop_waiting_step(id, current);
        }
    }

    /// Returns a description of the alert or failed health check that stops a rollout, and the affected host.
    fn reason_to_stop_rollout(&self, run: &Run, rollout: &Rollout) -> Option<(String, Name)> {
        let is_watched = rollout.pace.stops_on_alert && rollout.stop.is_none() && !run.cancel_requested;
        if is_watched && let Some((trigger, node)) = self.first_alert_in(rollout) {
            return Some((format!("alert `{trigger}` has begun on `{node}`"), node));
        }
        let node = broken_by_rollback(self, run)?;
        Some((format!("`{node}` fails its health check since the rollback"), node))
    }

    fn first_alert_in(&self, rollout: &Rollout) -> Option<(Name, Name)> {
        let changed: BTreeSet<&Name> = rollout
            .hosts
            .iter()
            .filter(|(_, host)| host.changed.is_some() && !host.has_failed && !host.was_broken)
            .map(|(node, _)| node)
            .collect();
        let mut open =
            self.current_incidents().map(|(_, incident)| incident).filter(|incident| incident.end.is_none());
        open.find_map(|incident| {
            let node = incident.alert.node.as_ref().filter(|node| changed.contains(node))?;
            (Some(incident.fired) >= rollout.hosts.get(node)?.changed)
                .then(|| (incident.trigger.clone(), node.clone()))
        })
    }

    /// Ends a step that is only waiting for an approval, a time or a condition. A step that works on a host continues until it ends.
    fn stop_waiting_step(&mut self, id: RunId, index: u32) {
        let Some(step) = self.run(id).map(|run| &run.steps[index as usize]) else { return };
        let only_waits = step.when.is_forward()
            && self
                .plan(&step.plan)
                .is_some_and(|action| matches!(action.kind.as_str(), "verify" | "check" | "pause"));
        match step.state {
            StepState::NeedsApproval => self.continue_rollout(id),
            StepState::Running if only_waits => step.tasks.iter().for_each(|task| self.request_cancel(task)),
            _ => {}
        }
    }
}

fn has_rollback(run: &Run, is_of: fn(StepPart) -> bool) -> bool {
    run.steps.iter().any(|step| step.when == When::Failed && is_of(step.part))
}

fn change_batch(rollout: &mut Rollout, from: HostState, to: HostState) {
    for node in &rollout.batch {
        if let Some(host) = rollout.hosts.get_mut(node).filter(|host| host.state == from) {
            host.state = to;
        }
    }
}

/// Cancels the pending rollback of hosts that have not failed. It is called after the rollback has broken a good host, because it would
/// break the others too.
fn give_up_rollback(rollout: &mut Rollout) {
    let waiting = rollout.hosts.iter_mut().filter(|(node, host)| {
        host.state == HostState::AwaitsRollback && !host.has_failed && !rollout.batch.contains(node)
    });
    waiting.for_each(|(_, host)| host.state = HostState::Done);
}

/// Whether a forward step of the present batch was refused, skipped or cancelled, in a run that is cancelled or stopped.
fn was_cut_from_batch(run: &Run, rollout: &Rollout, step: &rscaler_model::RunStep) -> bool {
    let was_refused = step.state == StepState::Failed && step.tasks.count == 0;
    let was_cut = (was_refused || matches!(step.state, StepState::Cancelled | StepState::Skipped))
        && (run.cancel_requested || rollout.stop.is_some());
    step.part != StepPart::Once && step.when.is_forward() && was_cut
}
