//! Which release each node has, and what a run has done to each.

use std::collections::{BTreeMap, BTreeSet};

use super::{Release, is_for_members};
use crate::balancing::host::HostRelease;
use crate::task_facts::failed_hosts;
use crate::text::shorten;
use crate::{Notice, State};
use rscaler_model::{
    Arguments, HostState, MachineStage, Name, PlanId, Rollout, Run, RunStep, Target, Task, TaskState,
};

const VALUES_BYTES_MAX: usize = 200;
/// At most this many runs of a chain of retries are examined.
const RETRIES_MAX: usize = 32;

/// What a run has done to a node that its steps choose.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Got {
    All,
    Part,
    /// No step has begun on the node.
    Nothing,
    /// The node could not be reached, or was left out.
    Excused,
}

/// Identifies a step, both in a run and in its retries.
type StepKey<'a> = (Option<&'a Name>, &'a Arguments, Option<PlanId>);

fn key_of(step: &RunStep) -> StepKey<'_> {
    (step.action.as_ref(), &step.with, step.action.is_none().then_some(step.plan))
}

impl State {
    /// The releases that are installed on a host, by the name of the job. The map is empty if no release has reached the host.
    pub fn releases_on(&self, node: &Name) -> &BTreeMap<Name, HostRelease> {
        &self.balancing.host(node).releases
    }

    /// Groups the members of a cluster by their installed release, for each job whose wanted release is not on all of them.
    pub fn differing_releases<'a>(
        &'a self,
        cluster: &'a Name,
    ) -> BTreeMap<&'a Name, Vec<(&'a HostRelease, Vec<&'a Name>)>> {
        let mut found = BTreeMap::<_, Vec<(&HostRelease, Vec<&Name>)>>::new();
        let has_any =
            self.releases.by_cluster.contains(cluster) && self.open_releases(cluster).next().is_none();
        for node in if has_any { self.members_of(cluster) } else { BTreeSet::new() } {
            for (job, has) in self.releases_on(node).iter().filter(|(_, has)| has.unconfirmed.is_none()) {
                let groups = found.entry(job).or_default();
                match groups.iter_mut().find(|(other, _)| *other == has) {
                    Some((_, nodes)) => nodes.push(node),
                    None => groups.push((has, vec![node])),
                }
            }
        }
        found.retain(|job, groups| {
            let wanted = self
                .releases_of(cluster)
                .iter()
                .find(|release| release.job == **job)
                .map(|release| release.run);
            groups.iter().any(|(has, _)| !has.is_whole || Some(has.run) != wanted)
        });
        found
    }

    /// The members that a person has added after a release, and that its steps would choose. Without balancers, they don't get it by themselves.
    pub fn late_members<'a>(&'a self, cluster: &'a Name, release: &Release) -> Vec<&'a Name> {
        let mut late: Vec<&Name> =
            self.nodes_of(cluster).filter(|node| self.is_late_member(node, release)).collect();
        if !late.is_empty() {
            let choosers: Vec<_> = release.steps.iter().map(|step| self.chooser(&step.target)).collect();
            late.retain(|node| self.has_rotation() && choosers.iter().any(|is_chosen| is_chosen(node)));
        }
        late
    }

    fn is_late_member(&self, node: &Name, release: &Release) -> bool {
        self.machine(node).is_none()
            && !self.releases_on(node).contains_key(&release.job)
            && (self.joined(node).is_some_and(|joined| joined > release.at)
                || super::installed::is_rebuilt(self, node))
            && self.is_in_service(node)
    }

    pub(super) fn has_values_of(&self, node: &Name, release: &Release) -> bool {
        let has = self.releases_on(node).get(&release.job);
        has.is_some_and(|has| {
            has.is_whole
                && has.unconfirmed.is_none()
                && !has.values.is_empty()
                && has.values == release.values().trim_start()
        })
    }

    pub(crate) fn is_step_for_members(&self, step: &RunStep) -> bool {
        !step.is_inner && self.plan(&step.plan).is_some_and(|action| is_for_members(action, &step.target))
    }

    /// Whether a node was set up before a task began.
    pub(super) fn was_there_for(&self, node: &Name, task: &Task) -> bool {
        match self.machine(node) {
            Some(machine) => machine.application.serves_after < Some(task.id),
            None => self.joined(node).is_some_and(|joined| joined <= task.created),
        }
    }

    /// Like [`State::outcomes`], for a run that is a rollout.
    pub(super) fn outcomes_of_rollout(
        &self,
        cluster: &Name,
        run: &Run,
        rollout: &Rollout,
        steps: &[&RunStep],
    ) -> BTreeMap<Name, Got> {
        let choosers: Vec<_> = steps.iter().map(|step| self.chooser(&step.target)).collect();
        let missed = self.missed_in(run);
        let mut outcomes = BTreeMap::new();
        for node in self.nodes_of(cluster) {
            if !self.is_set_up(node) || !choosers.iter().any(|is_chosen| is_chosen(node)) {
                continue;
            }
            let got = match rollout.hosts.get(node) {
                Some(host) if host.state == HostState::Done && !missed.contains(node.as_str()) => Got::All,
                Some(host) if host.changed.is_some() => Got::Part,
                _ if self.is_left_out_or_cordoned(run, node) => Got::Excused,
                _ => Got::Nothing,
            };
            outcomes.insert(node.clone(), got);
        }
        outcomes
    }

    /// Returns the outcome on each node that is set up, for a run together with the earlier runs that it retries.
    pub(super) fn outcomes(
        &self,
        cluster: &Name,
        run: &Run,
        job: &Name,
        needed: &[&RunStep],
    ) -> BTreeMap<Name, Got> {
        let line = std::iter::successors(Some(run), |run| self.run(run.retry_of?).map(|run| &**run));
        let line: Vec<&Run> = line.take(RETRIES_MAX).collect();
        let mut found = BTreeMap::<&Name, Vec<Got>>::new();
        for step in needed {
            // The newest try of each node counts.
            let tries = line.iter().rev().flat_map(|run| {
                run.steps
                    .iter()
                    .filter(|attempt| key_of(attempt) == key_of(step))
                    .map(move |attempt| (run, attempt))
            });
            let tasks = tries.flat_map(|(run, step)| {
                step.tasks.iter().filter_map(move |id| Some((*run, &**self.task(id)?)))
            });
            let tasks: BTreeMap<_, _> = tasks.map(|(run, task)| (task.node.as_ref(), (run, task))).collect();
            let is_chosen = self.chooser(&step.target);
            for node in self.nodes_of(cluster).filter(|node| self.is_set_up(node) && is_chosen(node)) {
                let joint = tasks.get(&None).filter(|(run, task)| {
                    let is_in = self.start_filter(run, &step.target)(node);
                    is_in && !self.is_left_out_or_cordoned(run, node) && self.was_there_for(node, task)
                });
                let task = tasks.get(&Some(node)).or(joint).map(|(_, task)| (task, failed_hosts(self, task)));
                let got = match task {
                    Some((task, _)) if self.has_missed(task, node) => Got::Excused,
                    Some((task, _)) if task.state == TaskState::Succeeded => Got::All,
                    Some((_, Some(failed))) if !failed.nodes.contains(node) => Got::All,
                    Some((_, Some(failed))) if failed.were_unreachable => Got::Excused,
                    Some((task, _)) if task.has_begun() => Got::Part,
                    _ if line.iter().any(|run| self.is_left_out_or_cordoned(run, node)) => Got::Excused,
                    _ => Got::Nothing,
                };
                found.entry(node).or_default().push(got);
            }
        }
        let mut outcomes = BTreeMap::new();
        for (node, steps) in found {
            let has_caught_up = self.releases_on(node).get(job).is_some_and(|installed| {
                installed.is_whole && line.iter().any(|run| run.id == installed.run)
            });
            outcomes.insert(node.clone(), outcome_of_steps(&steps, has_caught_up));
        }
        outcomes
    }

    fn is_left_out_or_cordoned(&self, run: &Run, node: &Name) -> bool {
        run.left_out.iter().any(|left_out| left_out.node == *node) || self.cordon(node).is_some()
    }

    /// Returns a predicate that says whether a step with this target applies to a member of the cluster.
    pub(super) fn chooser<'a>(&'a self, target: &'a Target) -> impl Fn(&Name) -> bool + use<'a> {
        let filter =
            if let Target::Selected(selector) = target { Some(self.host_filter(selector)) } else { None };
        move |node| filter.as_ref().is_none_or(|matches| matches(node))
    }

    pub(super) fn note_release(&mut self, node: &Name, release: &Release, is_whole: bool) {
        if self.has_rotation() && self.node(node).is_some() {
            let has = HostRelease {
                run: release.run,
                values: shorten(release.values().trim_start(), VALUES_BYTES_MAX),
                is_whole,
                unconfirmed: None,
            };
            self.balancing.change_host(node, |host| _ = host.releases.insert(release.job.clone(), has));
            if is_whole {
                self.end_stranding_by(node, &release.job);
                super::key_changes::end_after_release(self, node, release.run);
            }
            self.notify(Notice::Machine(node.clone()));
        }
    }

    /// Removes a job's release from the records of all hosts, because the job was deleted or is no longer a release.
    pub(super) fn forget_versions(&mut self, job: &Name) {
        super::versioned::job_left(self, job);
        let nodes = self.balancing.hosts().iter().filter(|(_, host)| host.releases.contains_key(job));
        for node in nodes.map(|(node, _)| node.clone()).collect::<Vec<_>>() {
            self.balancing.change_host(&node, |host| _ = host.releases.remove(job));
        }
    }

    /// Whether a node is dead or cordoned.
    pub(super) fn is_out(&self, node: &Name) -> bool {
        let is_dead = self
            .machine(node)
            .is_some_and(|machine| machine.is_failing() || machine.stage == MachineStage::Leaving);
        is_dead
            || self.reachability(node).is_silent()
            || self.is_unhealthy(node)
            || self.cordon(node).is_some()
    }

    pub(crate) fn has_whole(&self, node: &Name, release: &Release) -> bool {
        self.releases_on(node)
            .get(&release.job)
            .is_some_and(|installed| installed.run == release.run && installed.is_whole)
    }
}

/// Combines the outcomes of the steps on one node into the outcome of the run.
fn outcome_of_steps(steps: &[Got], has_caught_up: bool) -> Got {
    if steps.iter().all(|outcome| *outcome == Got::All) || has_caught_up && !steps.contains(&Got::Part) {
        Got::All
    } else if steps.contains(&Got::All) || steps.contains(&Got::Part) {
        Got::Part
    } else if steps.contains(&Got::Excused) {
        Got::Excused
    } else {
        Got::Nothing
    }
}
