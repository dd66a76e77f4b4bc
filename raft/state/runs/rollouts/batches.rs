//! Chooses the hosts of each batch. They are looked up again for each batch, so a host that joins during the rollout is included, too.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::super::TASKS_MADE_MAX;
use crate::runs::jobs::placement;
use crate::runs::targets::TargetError;
use crate::runs::versioned;
use crate::{Notice, State};
use rscaler_model::holds::StepWait;
use rscaler_model::{HostState, Name, Pace, Rollout, RolloutHost, Run, RunId, StepPart, StepState, Stop};

impl State {
    /// Begins the next batch, or notes that none is left. Returns false if the run has to wait.
    pub(super) fn begin_batch(&mut self, id: RunId) -> bool {
        let Some((run, rollout)) = self.rollout_of(id) else { return false };
        let Some(first) = first_batch_step(run) else { return self.end_batches(id) };
        if run.cancel_requested {
            return self.end_batches(id);
        }
        // An earlier run of the job may still add or remove hosts.
        if let Some(job) = self.earlier_job_of(run) {
            self.hold_run(id, first, StepWait::EarlierRun(job));
            return false;
        }
        let undone = awaiting_rollback(rollout);
        let is_rolling_back = !undone.is_empty();
        let waiting = match self.waiting_hosts(run, rollout, first) {
            _ if is_rolling_back => undone,
            _ if rollout.stop.is_some() => Vec::new(),
            Ok(waiting) => waiting,
            Err(why) => {
                if versioned::hold_batches(self, id, first) {
                    return false;
                }
                self.note_failure(id, first, &why.to_string());
                return self.end_batches(id);
            }
        };
        let (waiting, drained) = if is_rolling_back {
            (waiting, Vec::new())
        } else {
            versioned::split_off_drained(self, run, waiting)
        };
        if waiting.is_empty() {
            if let Some(index) = versioned::approval_without_hosts(self, run) {
                self.ask_for_approval(id, index);
                return false;
            }
            self.leave_out_drained(id, first, drained);
            return self.end_batches(id);
        }
        let total = rollout.hosts.len() + if is_rolling_back { 0 } else { waiting.len() };
        let batch = self.next_batch(
            &rollout.pace,
            waiting,
            (!is_rolling_back && rollout.is_canary(rollout.batches + 1), total),
        );
        if let Some(why) = self.why_batch_waits(run, &batch) {
            self.hold_run(id, run.current, why);
            return false;
        }
        self.tasks_made += 1 + total / 10;
        self.runs.held.remove(&id);
        self.drain_batch(id, &batch);
        let Some(run) = self.runs.by_id.get_mut(&id) else { return false };
        run.steps
            .iter_mut()
            .filter(|step| step.part != StepPart::Once)
            .for_each(|step| step.state = StepState::Waiting);
        self.change_rollout(id, |rollout| {
            if !is_rolling_back {
                rollout.batches += 1;
                rollout.total = total as u32;
                let host = RolloutHost {
                    batch: rollout.batches,
                    changed: None,
                    has_failed: false,
                    state: HostState::Running,
                    was_broken: false,
                };
                rollout.hosts.extend(batch.iter().map(|node| (node.clone(), host)));
            }
            rollout.is_rolling_back = is_rolling_back;
            rollout.batch = batch;
        });
        self.notify(Notice::Run(id));
        true
    }

    /// The hosts whose turn has not come yet. Except in a rollback, they are in the order of their names.
    fn waiting_hosts(&self, run: &Run, rollout: &Rollout, first: u32) -> Result<Vec<Name>, TargetError> {
        let step = &run.steps[first as usize];
        let is_empty_release =
            self.plan(&step.plan).is_some_and(|action| self.lacks_members(run, action, &step.target));
        let mut nodes = match self.nodes_at(&step.target, run) {
            Err(_) if is_empty_release || !rollout.hosts.is_empty() => Vec::new(),
            found => found?,
        };
        nodes.retain(|node| !rollout.hosts.contains_key(node));
        if nodes.len() + rollout.hosts.len() > Rollout::HOSTS_MAX {
            return Err(TargetError::TooManyHosts);
        }
        Ok(self.most_urgent_first(run, nodes))
    }

    /// The hosts of a run that have not had their turn, in the order in which they get it.
    pub fn hosts_to_come(&self, run: &Run) -> Vec<Name> {
        let waiting = run.rollout.as_deref().zip(first_batch_step(run));
        waiting.and_then(|(rollout, first)| self.waiting_hosts(run, rollout, first).ok()).unwrap_or_default()
    }

    /// The batches into which these hosts would be split now.
    pub(in crate::runs) fn batches_of(
        &self,
        pace: &Pace,
        mut hosts: Vec<Name>,
        count_max: usize,
    ) -> Vec<Vec<Name>> {
        let total = hosts.len();
        let mut batches: Vec<Vec<Name>> = Vec::new();
        while !hosts.is_empty() && batches.len() < count_max {
            let batch = self.next_batch(pace, hosts.clone(), (batches.is_empty() && pace.canary > 0, total));
            hosts.retain(|node| batch.binary_search(node).is_err());
            batches.push(batch);
        }
        batches
    }

    fn next_batch(
        &self,
        pace: &Pace,
        mut waiting: Vec<Name>,
        (is_canary, total): (bool, usize),
    ) -> Vec<Name> {
        let size = if is_canary { pace.canary as usize } else { pace.batch_size(total) };
        if pace.drains {
            waiting = versioned::batch_to_drain(self, waiting, size, is_canary);
        }
        waiting.truncate(size);
        waiting.sort();
        waiting
    }

    fn why_batch_waits(&self, run: &Run, batch: &[Name]) -> Option<StepWait> {
        if run.is_paused {
            return Some(StepWait::Paused);
        }
        if self.tasks_made >= TASKS_MADE_MAX {
            return Some(StepWait::Throttled);
        }
        if !self.drains(run) {
            return None;
        }
        // A release stops further catch-ups and waits only for one that runs, and a rollback must not wait.
        if self.cluster_released_by(run).is_none()
            && run.rollout.as_ref()?.stop.is_none()
            && let Some(host) = self.drained_for_catch_up(batch.first()?)
        {
            return Some(StepWait::HostCatchingUp(host.clone()));
        }
        let (other, node) = versioned::conflict_before_batch(self, run, batch)?;
        Some(StepWait::OtherDrain(other, node))
    }

    /// Marks the rollout as having no more batches. Returns true, so that the later steps begin, unless the run has no rollout.
    fn end_batches(&mut self, id: RunId) -> bool {
        let Some((run, rollout)) = self.rollout_of(id) else { return false };
        let stopped_before_batches = rollout.batches == 0 && rollout.stop.is_some();
        let first = if stopped_before_batches { None } else { first_batch_step(run) };
        let step = first.map(|first| (first, &run.steps[first as usize]));
        let mut left_out = step
            .and_then(|(first, step)| {
                Some(self.left_out_of(self.plan(&step.plan)?, &step.target, run, first))
            })
            .unwrap_or_default();
        left_out.retain(|new| {
            !rollout.hosts.contains_key(&new.node) && run.left_out.iter().all(|old| old.node != new.node)
        });
        // The rollout fails if no host has answered, because the control plane itself is then probably cut off from the network.
        let is_cut_off = rollout.hosts.values().all(|host| host.state == HostState::LeftOut)
            && run.steps.iter().any(|step| step.past.failed > 0);
        versioned::note_left_out(self, id, left_out);
        self.runs.held.remove(&id);
        self.change_rollout(id, |rollout| {
            rollout.is_over = true;
            rollout.stop = rollout.stop.or(is_cut_off.then_some(Stop::Failure));
            for host in rollout.hosts.values_mut().filter(|host| host.state == HostState::AwaitsRollback) {
                host.state = if host.has_failed { HostState::Failed } else { HostState::Done };
            }
        });
        true
    }

    /// Ends the present batch once its hosts are back in service. Returns false if the run has to wait for that.
    pub(super) fn end_batch(&mut self, id: RunId) -> bool {
        self.finish_hosts(id);
        if self.waits_for_return(id) {
            return false;
        }
        self.undrain_batch(id);
        self.runs.held.remove(&id);
        let Some(run) = self.runs.by_id.get_mut(&id) else { return false };
        run.steps.iter_mut().filter(|step| step.part != StepPart::Once).for_each(|step| step.end_batch());
        self.change_rollout(id, |rollout| {
            rollout.batch.clear();
            rollout.waits_since = None;
        });
        self.notify(Notice::Run(id));
        true
    }

    /// Creates the rollout of a new run. If it continues an earlier run, the hosts that are done there start as done.
    pub(in crate::runs) fn new_rollout(&self, pace: Pace, continued: Option<RunId>) -> Box<Rollout> {
        let earlier = continued.and_then(|id| self.rollout_of(id)).into_iter();
        let done = earlier.flat_map(|(run, rollout)| {
            rollout.hosts.iter().filter(|(node, host)| self.is_still_done(run, node, host))
        });
        let mut hosts = BTreeMap::new();
        for (node, host) in done {
            let changed = versioned::change_kept_by_retry(self, host);
            let kept = RolloutHost {
                batch: 0,
                changed,
                has_failed: false,
                state: HostState::Done,
                was_broken: false,
            };
            hosts.insert(node.clone(), kept);
        }
        Box::new(Rollout { hosts, ..Rollout::new(pace) })
    }

    /// Whether a host that was done in the earlier run still counts as done. Since then, another host may have taken its name, or a
    /// later release may have changed it.
    fn is_still_done(&self, run: &Run, node: &Name, host: &RolloutHost) -> bool {
        let is_same =
            self.joined(node).is_some_and(|joined| host.changed.is_none_or(|changed| joined <= changed));
        let has = run.job.as_ref().and_then(|job| self.releases_on(node).get(&job.name));
        host.state == HostState::Done && is_same && has.is_none_or(|has| has.run <= run.id && has.is_whole)
    }

    /// Removes a node that has left its cluster from the open rollouts, because another node may get its name.
    pub(crate) fn forget_in_rollouts(&mut self, node: &Name) {
        let with_node =
            self.runs.rollouts.iter().filter(|id| {
                self.rollout_of(**id).is_some_and(|(_, rollout)| rollout.hosts.contains_key(node))
            });
        for id in with_node.copied().collect::<Vec<_>>() {
            self.change_rollout(id, |rollout| _ = rollout.hosts.remove(node));
        }
    }
}

/// Returns the index of the first batch step whose target defines the hosts of the batches.
pub(super) fn first_batch_step(run: &Run) -> Option<u32> {
    let hosts = placement::batch_target(&run.steps)?;
    let index = run.steps.iter().position(|step| step.part != StepPart::Once && step.target == *hosts)?;
    Some(index as u32)
}

/// Returns the hosts that wait for their rollback: failed hosts first, then the most recently changed ones.
fn awaiting_rollback(rollout: &Rollout) -> Vec<Name> {
    let mut hosts: Vec<_> =
        rollout.hosts.iter().filter(|(_, host)| host.state == HostState::AwaitsRollback).collect();
    hosts.sort_by_key(|(_, host)| Reverse((host.has_failed, host.batch)));
    hosts.into_iter().map(|(node, _)| node.clone()).collect()
}
