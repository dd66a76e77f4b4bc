//! Defines how a job runs in batches: one batch of hosts completes all steps before the next batch begins.

use serde::{Deserialize, Serialize};

use crate::{Action, ActionKind, RunStep, Step, Target, ValidationErrors, When, stored};

/// A number of hosts, or a share of all.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum HostCount {
    /// A fixed number of hosts.
    Hosts(u32),
    /// A percentage of all hosts, rounded down.
    Percent(u8),
}

impl HostCount {
    /// Returns the number of hosts that this stands for, if there are `total` hosts.
    pub fn of(self, total: usize) -> usize {
        match self {
            HostCount::Hosts(count) => count as usize,
            HostCount::Percent(percent) => total * usize::from(percent) / 100,
        }
    }
}

/// The settings of a job that runs on its hosts in batches.
#[stored(fields = 5)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Pace {
    /// The size of a batch. `None` if all hosts after the canaries are one batch.
    pub batch: Option<HostCount>,
    /// The size of the first batch, in which no host may fail. With 0, there is no special first batch.
    pub canary: u32,
    /// The job stops once more hosts than this have failed.
    pub max_failures: HostCount,
    /// Whether hosts are out of service while a step works on them.
    pub drains: bool,
    /// Whether the job stops if an alert begins on a host that it has changed.
    pub stops_on_alert: bool,
}

/// How often a step of a run is carried out.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum StepPart {
    /// The step runs once, on all hosts of its target.
    #[default]
    Once,
    /// The step runs once for each batch.
    Batch,
    /// The step is a rollback that runs batch by batch on all hosts that the run has changed.
    FullRollback,
}

/// How often the author of a step wants it to run.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum StepRuns {
    /// Before or after the batches, on all hosts of its target together.
    Once,
    /// In each batch, on those of its hosts that the target includes.
    InBatches,
}

impl Pace {
    /// The size of a batch among `total` hosts, after the canaries.
    pub fn batch_size(&self, total: usize) -> usize {
        self.batch.map_or(total, |batch| batch.of(total)).max(1)
    }

    pub(crate) fn check(&self, errors: &mut ValidationErrors) {
        let is_none = matches!(self.batch, Some(HostCount::Hosts(0) | HostCount::Percent(0)));
        errors.require(!is_none, "/batch", "give 1 or more hosts, or a share such as `25%`");
        errors.require(self.batch.is_some() || self.canary > 0, "/canary", "give 1 or more hosts");
        let detail = "all hosts after the canaries would be out of service at once: give `batch`";
        errors.require(self.batch.is_some() || !self.drains, "/drain", detail);
    }

    /// Whether a step that runs once would change all its hosts together, although its author has not asked for that.
    pub fn may_be_escaped_by(&self, step: &Step, action: &Action) -> bool {
        let has_own_pace = action.spread.batch > 0 || action.spread.parallelism == 1;
        action.kind.works_on_nodes() && step.options.runs.is_none() && (self.drains || !has_own_pace)
    }

    /// The positions of the steps after which a changed host is checked, in ascending order: those after which it may serve again, or
    /// is verified.
    pub fn checked_after(&self, steps: &[(&RunStep, &Action)]) -> Vec<usize> {
        let usual = steps.iter().enumerate();
        let usual = Vec::from_iter(
            usual.filter(|(_, (step, _))| step.part == StepPart::Batch && !step.when.is_after_trouble()),
        );
        let last_change = usual
            .iter()
            .rposition(|(_, (step, action))| step.when.is_forward() && action.kind.works_on_nodes());
        let mut positions = Vec::new();
        let mut is_changed = false;
        for (at, (position, (_, action))) in usual.iter().enumerate() {
            is_changed |= action.kind.works_on_nodes();
            let is_due = usual.get(at + 1).is_none_or(|(_, (_, next))| {
                matches!(next.kind, ActionKind::Verify(_)) && (self.drains || last_change <= Some(at))
            });
            if is_changed && is_due {
                positions.push(*position);
                is_changed = false;
            }
        }
        positions
    }

    /// Which of these steps run in each batch. Each comes with its action.
    ///
    /// # Errors
    /// The position of a step that has no clear place, and why.
    pub fn parts(steps: &[(&Step, &Action)]) -> Result<Vec<StepPart>, (usize, &'static str)> {
        let work = steps.iter().filter(|(step, action)| is_work(step, action));
        let hosts = hosts_of(work.map(|(step, _)| *step))?;
        let is_rolling =
            |(step, action): &(&Step, &Action)| is_work(step, action) && is_in_batches(step, hosts);
        let first = steps.iter().position(is_rolling).unwrap_or(0);
        let last = steps.iter().rposition(is_rolling).unwrap_or(0);
        let mut parts: Vec<StepPart> = Vec::new();
        for (position, (step, action)) in steps.iter().enumerate() {
            let is_on_hosts = needs_node(action) && is_in_batches(step, hosts);
            let is_between = (first..=last).contains(&position);
            let follows_batch = parts.last().is_some_and(|part| *part != StepPart::Once);
            parts.push(match &action.kind {
                kind if kind.changes_nodes() => {
                    return Err((position, "a job in batches adds and removes no hosts: do that in another job, or write `batch: none`"));
                }
                _ if is_on_hosts && step.options.is_full_rollback => StepPart::FullRollback,
                _ if is_on_hosts => StepPart::Batch,
                _ if step.options.is_full_rollback => {
                    return Err((position, "`hosts: changed` is for a step on the hosts of the batches"));
                }
                _ if step.options.runs == Some(StepRuns::InBatches) => StepPart::Batch,
                _ if step.options.runs == Some(StepRuns::Once) => {
                    if is_between && step.options.when.is_forward() {
                        return Err((position, "put a step with `runs: once` before or after the steps of the batches"));
                    }
                    StepPart::Once
                }
                _ if is_between && is_work(step, action) => {
                    return Err((
                        position,
                        "a step with a target of its own runs once: put it before or after the steps of the batches",
                    ));
                }
                ActionKind::Pause(_) if follows_batch => StepPart::Batch,
                _ if is_between && !needs_node(action) && step.options.when != When::Failed => StepPart::Batch,
                _ => StepPart::Once,
            });
        }
        Ok(parts)
    }
}

/// Returns whether a step does the run's normal work on hosts, as opposed to undoing it or cleaning up.
fn is_work(step: &Step, action: &Action) -> bool {
    needs_node(action) && step.options.when.is_forward()
}

fn needs_node(action: &Action) -> bool {
    action.kind.content().needs_node()
}

fn is_in_batches(step: &Step, hosts: &Step) -> bool {
    match step.options.runs {
        Some(runs) => runs == StepRuns::InBatches,
        None => has_same_target(step, hosts),
    }
}

fn has_same_target(one: &Step, other: &Step) -> bool {
    one.target == other.target && one.options.target_template == other.options.target_template
}

/// Returns a step whose hosts are divided into the batches. Its target is the cluster, or else the target that all steps in the batches
/// share.
fn hosts_of<'a>(steps: impl Iterator<Item = &'a Step>) -> Result<&'a Step, (usize, &'static str)> {
    let mut steps: Vec<&Step> = steps.filter(|step| step.options.runs != Some(StepRuns::Once)).collect();
    if let Some(step) = steps.iter().find(|step| step.target == Target::Cluster) {
        return Ok(step);
    }
    let mut why =
        "no step would go batch by batch: leave out the target of those that should, or write `batch: none`";
    if steps.iter().any(|step| step.options.runs.is_some()) {
        steps.retain(|step| step.options.runs.is_some());
        why = "the steps with `runs: in-batches` have different targets: add a step without a target, so that the cluster forms the batches";
    }
    let common = steps.first().filter(|first| steps.iter().all(|other| has_same_target(first, other)));
    common.copied().ok_or((0, why))
}
