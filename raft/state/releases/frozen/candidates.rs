//! Whether a run counts as the release of its cluster. It does if it has failed only on nodes that are dead or cordoned.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{
    Actor, FactType, HostState, MachineStage, Name, Run, RunState, RunStep, StepPart, StepState, Target,
    TaskState, When, stored,
};
use serde::{Deserialize, Serialize};

use crate::balancing::host::Backlog;
use crate::history::NewFact;
use crate::releases::Release;
use crate::releases::versions::Got;
use crate::{Notice, State};

/// A run that has failed. It counts once all nodes that it has missed are dead, cordoned or gone.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Candidate {
    pub(crate) release: Release,
    /// Each with whether it was dead or cordoned during the run.
    pub(crate) missed: BTreeMap<Name, bool>,
}

impl State {
    /// Notes what a run that has ended has done to each node, and lets it count if it can.
    pub(super) fn judge_release(&mut self, cluster: &Name, run: &Run, release: Release) {
        let mut outcomes = match &run.rollout {
            Some(rollout) => {
                let first = run
                    .steps
                    .iter()
                    .find(|step| step.part != StepPart::Once && self.is_step_for_members(step));
                self.outcomes_of_rollout(cluster, run, rollout, first.as_slice())
            }
            None => {
                let steps = self.first_run(run).steps.iter();
                let needed = steps.filter(|it| it.when == When::Succeeded && self.is_step_for_members(it));
                self.outcomes(cluster, run, &release.job, &Vec::from_iter(needed))
            }
        };
        let is_narrowed = run.job.as_ref().is_some_and(|job| job.choices.narrows());
        // People release to some hosts first, and then to the others.
        for (_, got) in outcomes
            .iter_mut()
            .filter(|(node, got)| is_narrowed && **got == Got::Nothing && self.has_values_of(node, &release))
        {
            *got = Got::All;
        }
        let undone = self.rolled_back(run);
        // A host that had these values before may have been rolled back further.
        for node in undone.iter().flatten() {
            if self.has_values_of(node, &release) {
                self.note_release(node, &release, false);
            }
        }
        let mut has_changed = run.state == RunState::Succeeded;
        for (node, got) in outcomes
            .iter()
            .filter(|(node, _)| !undone.contains(&Some((*node).clone())) && !undone.contains(&None))
        {
            if matches!(got, Got::All | Got::Part) {
                self.note_release(node, &release, *got == Got::All);
                has_changed = true;
            }
        }
        if !has_changed {
            return;
        }
        let first = self.first_task_on_members(run).and_then(|first| self.task(first)).cloned();
        let missed = outcomes.iter().filter(|(node, got)| {
            **got != Got::All && first.as_ref().is_none_or(|it| self.was_there_for(node, it))
        });
        let missed = missed.map(|(node, got)| (node.clone(), *got == Got::Excused)).collect();
        let is_own =
            |step: &RunStep| matches!(step.target, Target::These(_)) || self.is_step_for_members(step);
        let is_sound = undone.is_empty()
            && run.rollout.iter().all(|rollout| rollout.stop.is_none())
            && run.steps.iter().all(|step| step.state != StepState::Failed || is_own(step));
        let candidate = Candidate { release, missed };
        let is_for_all = !is_narrowed
            || candidate.missed.iter().all(|(node, is_excused)| *is_excused || self.is_out(node));
        if !is_for_all {
            return self.change_candidate(cluster, |it| *it = None);
        }
        // A script may have skipped every host. To count that would take them all out of service.
        let has_missed_all =
            !outcomes.values().any(|got| *got == Got::All) && !self.missed_in(run).is_empty();
        if run.state == RunState::Succeeded && !has_missed_all {
            return self.count_release(cluster, candidate);
        }
        self.change_candidate(cluster, |it| {
            *it = (run.state == RunState::Failed && is_sound).then_some(candidate)
        });
        self.count_candidate(cluster);
    }

    /// The nodes on which the steps that undo a failed run have succeeded. `None` stands for all.
    fn rolled_back(&self, run: &Run) -> BTreeSet<Option<Name>> {
        if let Some(rollout) = &run.rollout {
            let undone = rollout.hosts.iter().filter(|(_, host)| host.state == HostState::RolledBack);
            return undone.map(|(node, _)| Some(node.clone())).collect();
        }
        let undoing = run
            .steps
            .iter()
            .filter(|it| matches!(it.when, When::Failed | When::Cancelled) && self.is_step_for_members(it));
        let tasks = undoing.flat_map(|step| step.tasks.iter()).filter_map(|id| self.task(id));
        tasks.filter(|task| task.state == TaskState::Succeeded).map(|task| task.node.clone()).collect()
    }

    fn change_candidate(&mut self, cluster: &Name, change: impl FnOnce(&mut Option<Candidate>)) {
        let mut row = self.releases.by_cluster.get(cluster).map(|row| (**row).clone()).unwrap_or_default();
        change(&mut row.candidate);
        self.releases.by_cluster.insert(cluster.clone(), row);
    }

    /// A node has left its cluster, and another one may get its name.
    pub(super) fn forget_missed(&mut self, cluster: &Name, node: &Name) {
        if self
            .releases
            .by_cluster
            .get(cluster)
            .and_then(|row| row.candidate.as_ref())
            .is_some_and(|it| it.missed.contains_key(node))
        {
            self.change_candidate(cluster, |it| it.iter_mut().for_each(|it| _ = it.missed.remove(node)));
        }
    }

    pub(super) fn count_candidates(&mut self) {
        let clusters = self.releases.by_cluster.iter().filter(|(_, row)| row.candidate.is_some());
        for cluster in clusters.map(|(cluster, _)| cluster.clone()).collect::<Vec<_>>() {
            self.count_candidate(&cluster);
        }
    }

    fn count_candidate(&mut self, cluster: &Name) {
        let Some(candidate) = self.releases.by_cluster.get(cluster).and_then(|row| row.candidate.as_ref())
        else {
            return;
        };
        // The release itself may be what kills the nodes.
        let works_with_it = |node: &Name| {
            self.has_whole(node, &candidate.release)
                && self.is_in_service(node)
                && self.application(node).failing_since.is_none()
        };
        if candidate.missed.iter().all(|(node, is_excused)| *is_excused || self.is_out(node))
            && self.nodes_of(cluster).any(works_with_it)
            && self.open_releases(cluster).next().is_none()
        {
            self.count_release(cluster, candidate.clone());
            self.forget_needless_pins();
        }
    }

    fn count_release(&mut self, cluster: &Name, Candidate { release, missed }: Candidate) {
        let others = self.releases_of(cluster).iter().filter(|it| it.job != release.job);
        let newest_other = others.map(|it| it.number).max().unwrap_or(0);
        let number = self.add_release(cluster, release.clone());
        self.change_candidate(cluster, |it| _ = it.take_if(|it| it.release.job == release.job));
        for node in self.nodes_of(cluster).filter(|node| self.is_set_up(node)).cloned().collect::<Vec<_>>() {
            let is_counted = self.machine(&node).is_some() || self.balancing.host(&node).backlog.is_some();
            let is_chosen =
                release.steps.iter().any(|it| it.when == When::Succeeded && self.chooser(&it.target)(&node));
            if !is_chosen {
                self.balancing.change_host(&node, |host| _ = host.releases.remove(&release.job));
            }
            if missed.contains_key(&node) {
                if !is_counted {
                    self.change_application(&node, |it| it.release = number - 1);
                }
                self.change_service_row(&node, |host| host.backlog = Some(Backlog::default()));
            } else if is_counted
                && (!is_chosen || self.has_whole(&node, &release))
                && self.application(&node).release >= newest_other
            {
                self.change_application(&node, |it| it.release = number);
            }
        }
    }

    /// Makes a release the one that new machines get. Returns its number.
    fn add_release(&mut self, cluster: &Name, release: Release) -> u64 {
        let fact = NewFact::new(FactType::ReleaseAdded).cluster(cluster).job(&release.job).run(release.run);
        let mut releases =
            self.releases.by_cluster.get(cluster).map(|row| (**row).clone()).unwrap_or_default();
        let number = releases.count + 1;
        releases.last.retain(|earlier| earlier.job != release.job);
        releases.count = number;
        releases.last.push(Release { number, ..release });
        self.releases.by_cluster.insert(cluster.clone(), releases);
        self.record(Actor::System, fact);
        self.notify(Notice::Scaling(cluster.clone()));
        number
    }

    pub(super) fn count_for_older_peers(&mut self, cluster: &Name, run: &Run, release: Release) {
        let began = self.first_task_on_members(run);
        let newest = self.releases_of(cluster).last().map_or(0, |release| release.number);
        let served = self.machines_of(cluster).filter(|(node, machine)| {
            let application = self.application(node);
            let was_left_out =
                [run, self.first_run(run)].iter().any(|run| run.left_out.iter().any(|it| it.node == **node));
            let was_target =
                began.is_some_and(|first| application.serves_after < Some(first)) && !was_left_out;
            machine.stage == MachineStage::InService && was_target && application.release >= newest
        });
        let served: Vec<Name> = served.map(|(node, _)| node.clone()).collect();
        let number = self.add_release(cluster, release);
        for node in served {
            self.change_application(&node, |application| application.release = number);
        }
    }

    /// A job is no release any more.
    pub(super) fn forget_candidates(&mut self, job: &Name) {
        let is_of_job = |it: &Candidate| it.release.job == *job;
        let clusters =
            self.releases.by_cluster.iter().filter(|(_, row)| row.candidate.as_ref().is_some_and(is_of_job));
        for cluster in clusters.map(|(cluster, _)| cluster.clone()).collect::<Vec<_>>() {
            self.change_candidate(&cluster, |it| *it = None);
        }
    }
}
