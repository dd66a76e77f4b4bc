//! The steps of an earlier release, and which of them a rollback repeats.

use std::sync::Arc;
use std::time::Duration;

use crate::State;
use crate::planned_step::Planned;
use crate::releases::{HistoryEntry, versioned};
use crate::runs::jobs::placement;
use rscaler_model::{
    Action, ActionKind, Approval, Arguments, Job, Name, OnFailure, OnRollback, Pace, RunStep, SourceKind,
    Spread, StepPart, Target, When, step_title,
};

/// A step of an entry in the history.
pub(super) struct EntryStep {
    planned: Planned,
    approval: Option<Approval>,
    /// Whether a rollback repeats this step.
    is_repeated: bool,
}

impl EntryStep {
    pub(super) fn title(&self) -> String {
        step_title(self.planned.step.action.as_ref(), self.planned.action())
    }

    /// Returns whether a rollback runs this step. A fast rollback skips the steps that only wait.
    pub(super) fn runs(&self, is_fast: bool) -> bool {
        let only_waits = matches!(self.planned.action().kind, ActionKind::Verify(_) | ActionKind::Pause(_));
        self.is_repeated && !(is_fast && only_waits)
    }

    /// Returns the step's target if a rollback skips the step by heuristic: it has no `on_rollback`, and it may install part of the
    /// release.
    pub(super) fn guessed_skip(&self) -> Option<&Target> {
        let kind = &self.planned.action().kind;
        let may_install = self.planned.when().is_forward() && kind.works_on_nodes() && !kind.changes_nodes();
        (may_install && !self.is_repeated && self.planned.step.on_rollback.is_none())
            .then(|| self.planned.target())
    }
}

/// Returns the `on_rollback` setting for a step of an earlier release. If the current job clearly has the same step, its setting
/// overrides the recorded one, so that people can correct the heuristic for existing releases.
pub(crate) fn statement_of(
    state: &State,
    job: &Name,
    title: &str,
    target: &Target,
    recorded: Option<OnRollback>,
) -> Option<OnRollback> {
    let steps = state.job(job).map_or(&[][..], |job| &job.steps);
    let same = steps.iter().filter(|step| {
        (step.target == *target || step.options.target_template.is_some())
            && state.action_of_step(step).is_some_and(|action| step_title(step.named(), action) == title)
    });
    let mut statements = same.map(|step| step.options.on_rollback);
    match statements.next() {
        Some(first) if statements.all(|other| other == first) => first,
        _ => recorded,
    }
}

/// Returns all steps that a history entry of this cluster has stored, without their approvals.
pub(super) fn of_entry(state: &State, cluster: &Name, entry: &HistoryEntry) -> Vec<EntryStep> {
    let mut steps = plan_all(state, entry);
    for planned in &mut steps {
        let title = step_title(planned.step.action.as_ref(), planned.action());
        planned.step.on_rollback =
            statement_of(state, &entry.release.job, &title, planned.target(), planned.step.on_rollback);
    }
    let work = steps.iter().filter(|step| step.when().is_forward() && step.action().kind.works_on_nodes());
    let main = work.max_by_key(|step| {
        (
            step.step.part != StepPart::Once,
            *step.target() == Target::Cluster,
            member_count(state, cluster, step.target()),
        )
    });
    let main_target = main.map_or(Target::Cluster, |step| step.target().clone());
    let mut found = Vec::new();
    for planned in steps {
        let is_repeated = is_repeated(state, cluster, &planned, &main_target);
        found.push(EntryStep { planned, approval: None, is_repeated });
    }
    found
}

/// Gives the steps the job's current approvals. If the approvals have changed since the release, they cannot be matched to the old
/// steps. The function then returns the strictest one, which the caller requires before the first step.
pub(super) fn take_approvals(steps: &mut [EntryStep], job: &Job, entry: &HistoryEntry) -> Option<Approval> {
    let present = job.steps.iter().map(|step| step.options.approval);
    let earlier = entry.steps.iter().map(|(step, _)| step.approval.as_ref().map(|approval| approval.rule));
    if !present.clone().eq(earlier) {
        return present.fold(None, Approval::stricter);
    }
    steps.iter_mut().zip(present).for_each(|(step, approval)| step.approval = approval);
    None
}

/// Returns the steps that run, with the `pending` approval required before them. The approval of a skipped step moves to the next step,
/// because it may be meant to guard the later steps too.
pub(super) fn chosen(
    steps: Vec<EntryStep>,
    kind: SourceKind,
    is_fast: bool,
    mut pending: Option<Approval>,
) -> Vec<Planned> {
    let mut found = Vec::new();
    for step in steps {
        if !step.runs(is_fast) && kind != SourceKind::Promotion {
            pending = Approval::stricter(pending, step.approval);
            continue;
        }
        let mut planned = step.planned.approved_by(step.approval).approved_by(pending);
        if is_fast {
            planned = planned.changed(|action| {
                let spread = Spread { pause: Duration::ZERO, ..action.spread.clone() };
                Some(Action { spread, ..action.clone() })
            });
        }
        // The run goes on if an optional step is rejected, so the next step has to ask again.
        if planned.when().is_forward() && planned.step.on_failure == OnFailure::Stop {
            pending = None;
        }
        found.push(planned);
    }
    found
}

/// Returns the job's current batch settings. If the job no longer has any, but a step runs on only part of each batch, the entry's
/// settings are used: without batches, that step would reach all hosts of its target, in any cluster.
pub(super) fn pace(job: &Job, entry: &HistoryEntry) -> Option<Pace> {
    let mut steps = entry.steps.iter().map(|(step, _)| step);
    let needs_batches = placement::batch_target(steps.clone())
        .is_some_and(|hosts| steps.any(|step| placement::takes_part_of_batch(step, hosts)));
    if needs_batches { job.pace.or(entry.pace) } else { job.pace }
}

/// Puts the steps into batches, or takes them out, if the job has gained or lost `batch` since the release.
pub(super) fn at_pace(steps: Vec<Planned>, pace: Option<Pace>) -> Vec<Planned> {
    let had_batches = steps.iter().any(|planned| planned.step.part != StepPart::Once);
    if had_batches == pace.is_some() {
        return steps;
    }
    let preparations = steps.iter().take_while(|planned| !planned.action().kind.content().needs_node());
    let once = if had_batches { steps.len() } else { preparations.count() };
    let numbered = steps.into_iter().enumerate();
    numbered
        .map(|(index, planned)| {
            planned.in_rollout(if index < once { StepPart::Once } else { StepPart::Batch })
        })
        .collect()
}

/// Whether the cluster, or the common target of their steps, forms the batches. Otherwise a step could miss some of its hosts.
pub(super) fn fit_one_batch(planned: &[Planned]) -> bool {
    let mut steps = planned.iter().map(Planned::run_step).filter(|step| step.when.is_forward());
    placement::batch_target(steps.clone()).is_none_or(|hosts| {
        *hosts == Target::Cluster || !steps.any(|step| placement::takes_part_of_batch(step, hosts))
    })
}

/// Replaces the values that a step got from its job. The step's own values stay.
pub(super) fn with_values(mut planned: Planned, old: &Arguments, new: &Arguments) -> Planned {
    let action = Arc::clone(planned.action());
    let with = &mut planned.step.with;
    let names: Vec<String> =
        with.keys().chain(action.parameters.iter().map(|parameter| &parameter.name)).cloned().collect();
    for name in names {
        if with.get(&name) != old.get(&name) {
            continue;
        }
        match new.get(&name) {
            Some(value) => with.insert(name, value.clone()),
            None => with.remove(&name),
        };
    }
    planned
}

pub(super) fn plan_all(state: &State, entry: &HistoryEntry) -> Vec<Planned> {
    let for_new_hosts = &entry.release.steps;
    let mut steps = Vec::new();
    for (step, action) in &entry.steps {
        // The run may have chosen tags. Hosts with another version need the whole playbook, as new hosts do.
        let whole = for_new_hosts
            .iter()
            .find(|candidate| candidate.action.kind.is_playbook() && candidate.name == step.action);
        let mut planned = Planned::like(step, action);
        versioned::widen_as_job(state, &entry.release.job, &mut planned);
        if let Some(whole) = whole {
            planned =
                planned.changed(|action| Some(Action { kind: whole.action.kind.clone(), ..action.clone() }));
        }
        steps.push(planned);
    }
    if steps.is_empty() {
        for step in for_new_hosts {
            let mut planned =
                Planned::inline(&step.action, &step.target, step.on_failure).with(step.with.clone());
            planned.step.action.clone_from(&step.name);
            planned.step.when = step.when;
            planned.step.on_rollback = step.on_rollback;
            steps.push(planned);
        }
    }
    steps
}

/// Opens a recorded selector to all clusters if the job has done that since, as the upgrade does with those that reach other clusters.
pub(in crate::releases) fn widen_as_job(state: &State, job: &Name, planned: &mut Planned) {
    let RunStep { target, target_template, .. } = &mut planned.step;
    for present in state.job(job).into_iter().flat_map(|job| &job.steps) {
        if present.is_widened_from(target, target_template.as_deref()) {
            (*target, *target_template) = (present.target.clone(), present.options.target_template.clone());
        }
    }
}

/// Whether a rollback repeats this step. `main_target` is the target of the step that installs the release.
fn is_repeated(state: &State, cluster: &Name, planned: &Planned, main_target: &Target) -> bool {
    let action = planned.action();
    // A rollback never runs undo steps, which would bring back the bad version, or steps that add or remove hosts.
    if matches!(planned.when(), When::Failed | When::Cancelled) || action.kind.changes_nodes() {
        return false;
    }
    if let Some(statement) = planned.step.on_rollback {
        return statement == OnRollback::Repeat;
    }
    // By default, steps in batches are repeated. So are steps with a secret result, because it is not stored and later steps need it.
    if planned.step.part != StepPart::Once || action.script.has_secret_result {
        return true;
    }
    if !action.kind.content().needs_node() {
        return matches!(action.kind, ActionKind::Pause(_));
    }
    match planned.target() {
        Target::Cluster => true,
        Target::Selected(selector) if selector.names.is_empty() && selector.labels.0.is_empty() => {
            selector.cluster.as_ref() == Some(cluster)
        }
        // A step that selects a single host, such as the primary, is assumed to act for the whole cluster. It is repeated only if it
        // has the main target.
        target => target == main_target || member_count(state, cluster, target) > 1,
    }
}

/// How many hosts of the cluster a selector chooses.
fn member_count(state: &State, cluster: &Name, target: &Target) -> usize {
    let Target::Selected(selector) = target else { return 0 };
    state.select_among(selector, |host| state.node(host).is_some_and(|node| node.cluster == *cluster)).len()
}
