//! Plans: actions as they were when runs began. The row of a run has only the ids of its plans, so it stays small, and a
//! script that many runs share is stored once. A plan is deleted with the last run that uses it.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::versioned;
use crate::State;
use crate::planned_step::Planned;
use rscaler_command::Rejection;
use rscaler_model::{
    Action, Arguments, JobCall, JobChoices, Kind, Name, OnFailure, PlanId, Revision, Run, RunId, RunOwner,
    RunState, RunStep, Scope, ScriptOptions, Spec, Step, StepPart, Target, step_title,
};

/// How many steps use each plan. Derived from the runs.
#[derive(Default)]
pub(crate) struct PlanUses(BTreeMap<PlanId, Uses>);

#[derive(Default)]
struct Uses {
    bytes: u64,
    /// How many steps use it.
    steps: u32,
}

impl PlanUses {
    /// Counts a step that uses a plan. Returns whether it is the first.
    fn add(&mut self, plan: PlanId, action: &Action) -> bool {
        let uses = self.0.entry(plan).or_default();
        if uses.steps == 0 {
            uses.bytes = rscaler_codec::size_plain(action) as u64;
        }
        uses.steps += 1;
        uses.steps == 1
    }

    /// Stops counting a step. Returns whether it was the last one that used the plan.
    fn remove(&mut self, plan: PlanId) -> bool {
        let Some(uses) = self.0.get_mut(&plan) else { return false };
        uses.steps -= 1;
        let is_last = uses.steps == 0;
        if is_last {
            self.0.remove(&plan);
        }
        is_last
    }

    pub(crate) fn bytes(&self, plan: PlanId) -> u64 {
        self.0.get(&plan).map_or(0, |uses| uses.bytes)
    }
}

/// A message lists at most this many steps of a run.
const STEPS_LISTED: usize = 3;
/// A message lists at most this many nodes of a step.
const NODES_LISTED: usize = 3;

/// Describes the target of a run's steps, if all have the same.
pub(crate) fn common_target(steps: &[Planned], scope: &Scope) -> Option<String> {
    let mut places = steps.iter().map(|planned| place(&planned.step.target, scope));
    let first = places.next().flatten();
    first.filter(|first| places.all(|place| place.as_ref() == Some(first)))
}

/// Describes the first actions of a run.
pub(crate) fn summary(steps: &[Planned]) -> String {
    let what = steps.iter().take(STEPS_LISTED).map(|Planned { step, action, .. }| match &step.action {
        Some(name) => format!("`{name}` ({})", action.summary()),
        None => format!("`{}`", action.summary()),
    });
    let what = what.collect::<Vec<_>>().join(", ");
    let more = match steps.len().saturating_sub(STEPS_LISTED) {
        0 => String::new(),
        more => format!(", and {more} more"),
    };
    format!("{what}{more}")
}

/// Returns the record of the steps and their actions that the audit trail keeps.
pub(crate) fn in_full(steps: &[Planned]) -> Option<Revision> {
    Revision::of_steps(steps.iter().map(|Planned { step, action, .. }| (step, action)))
}

/// The first nodes by name, and how many more there are.
fn in_a_row(nodes: &[Name]) -> String {
    let listed: Vec<String> = nodes.iter().take(NODES_LISTED).map(|node| format!("`{node}`")).collect();
    let more = match nodes.len().saturating_sub(NODES_LISTED) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    format!("nodes {}{more}", listed.join(", "))
}

fn place(target: &Target, scope: &Scope) -> Option<String> {
    match target {
        Target::Cluster => Some(format!("cluster `{}`", scope.cluster.as_ref()?)),
        Target::Node | Target::FiringNode => Some(format!("node `{}`", scope.node.as_ref()?)),
        Target::Named(node) => Some(format!("node `{node}`")),
        Target::LastNode => Some(format!("the last node of cluster `{}`", scope.cluster.as_ref()?)),
        Target::These(nodes) => Some(in_a_row(nodes)),
        Target::Selected(selector) => Some(selector.to_string()),
        Target::OtherNodes => Some(format!("the other nodes of cluster `{}`", scope.cluster.as_ref()?)),
        Target::Script => Some("the hosts that its script chooses".to_string()),
        Target::Nowhere | Target::Job => None,
    }
}

impl State {
    /// A step with the current version of the action with this name.
    pub(crate) fn plan_named(
        &self,
        name: &Name,
        target: &Target,
        on_failure: OnFailure,
    ) -> Result<Planned, Rejection> {
        match (self.objects.plans_of_actions().get(name), self.spec(Kind::Action, name)) {
            (Some(plan), Some(Spec::Action(action))) => {
                Ok(Planned::new(Some(name.clone()), (*plan, action), target, on_failure))
            }
            _ => Err(Rejection::not_found("action", name)),
        }
    }

    /// Steps with the current versions of their actions, and of the job that they name.
    pub(crate) fn plan_steps(
        &self,
        steps: &[Step],
        call: Option<&JobCall>,
    ) -> Result<Vec<Planned>, Rejection> {
        match call {
            Some(call) => self.plan_job(&call.name, &call.with, &JobChoices::default()),
            None => {
                let planned = steps.iter().map(|step| self.plan_step(step)).collect::<Result<_, _>>()?;
                Ok(super::jobs::values::share(planned, &[], &Arguments::new()))
            }
        }
    }

    /// Plans steps like `plan_steps`, for a schedule or a trigger. Its job also gets the `per_cluster` values of the cluster in
    /// `scope`.
    pub(crate) fn plan_steps_in(
        &self,
        scope: &Scope,
        steps: &[Step],
        call: Option<&JobCall>,
    ) -> Result<Vec<Planned>, Rejection> {
        let mut call = call.cloned();
        if let Some(JobCall { name, with }) = &mut call {
            self.add_values_of_cluster(name, scope, with);
        }
        self.plan_steps(steps, call.as_ref())
    }

    pub(super) fn plan_step(
        &self,
        Step { action, target, on_failure, options, inline }: &Step,
    ) -> Result<Planned, Rejection> {
        let mut planned = match inline {
            Some(action) => Planned::inline(action, target, *on_failure),
            None => self.plan_named(action, target, *on_failure)?,
        };
        if *target == Target::Nowhere && versioned::why_needs_target(self, &planned.action).is_none() {
            planned = planned.at(Target::Script);
        }
        let mut planned = planned.with(options.with.clone()).approved_by(options.approval);
        planned.step.when = options.when;
        planned.step.target_template.clone_from(&options.target_template);
        planned.step.is_evidence = options.is_evidence;
        planned.step.on_rollback = options.on_rollback;
        planned.step.repairs = options.repairs;
        let timeout = options.timeout.or(options.is_evidence.then_some(Step::EVIDENCE_TIMEOUT));
        if timeout.is_none() && options.retry.is_none() && options.result.is_none() {
            return Ok(planned);
        }
        Ok(planned.changed(|action| {
            let timeout = timeout.unwrap_or(action.timeout).max(action.kind.content().timeout_min());
            let retry = options.retry.as_ref().unwrap_or(&action.retry).clone();
            let result = options.result.clone().or(action.result.clone());
            let script =
                ScriptOptions { has_secret_result: options.has_secret_result, ..action.script.clone() };
            Some(Action { timeout, retry, result, script, ..action.clone() })
        }))
    }

    /// Plans a step of an earlier run again, with the same version of its action.
    pub(crate) fn plan_again(&self, step: &RunStep) -> Option<Planned> {
        let planned = Planned::like(step, self.plan(&step.plan)?);
        Some(planned.approved_by(step.approval.as_ref().map(|old| old.rule)))
    }

    /// Stores the plan of a step that a run of `owner` gets. The plan is kept as long as the run.
    pub(crate) fn use_plan(&mut self, owner: &RunOwner, planned: Planned) -> RunStep {
        let (step, action) = planned.into_parts();
        let uses = &mut self.runs.plan_uses;
        if uses.add(step.plan, &action) {
            self.runs.plans.insert_shared(step.plan, action);
        }
        self.runs.shares.add_plan(owner, step.plan, uses.bytes(step.plan));
        step
    }

    /// The size of a new run's plans, without those that an unfinished run of `owner` uses already.
    pub(crate) fn new_plan_bytes(&self, owner: &RunOwner, steps: &[Planned]) -> u64 {
        let new_steps = steps.iter().filter(|planned| !self.runs.shares.has_plan(owner, &planned.step.plan));
        let new: BTreeMap<PlanId, &Action> =
            new_steps.map(|planned| (planned.step.plan, &*planned.action)).collect();
        new.values().map(|action| rscaler_codec::size_plain(*action) as u64).sum()
    }

    /// Stops counting the plans of a finished run against its owner's share.
    pub(crate) fn close_plans(&mut self, id: RunId) {
        let Some(run) = self.runs.by_id.get(&id) else { return };
        for step in &run.steps {
            let bytes = self.runs.plan_uses.bytes(step.plan);
            self.runs.shares.take_plan(&run.cause.owner(), step.plan, bytes);
        }
    }

    /// Deletes the plans of a deleted run, unless other runs use them.
    pub(crate) fn release_plans(&mut self, run: &Run) {
        for step in &run.steps {
            if self.runs.plan_uses.remove(step.plan) {
                self.runs.plans.remove(&step.plan);
            }
        }
    }

    pub(crate) fn index_plans(&mut self) {
        for (_, run) in self.runs.by_id.iter() {
            for step in &run.steps {
                let Some(action) = self.runs.plans.get(&step.plan) else { continue };
                self.runs.plan_uses.add(step.plan, action);
                if run.state == RunState::Running {
                    let bytes = self.runs.plan_uses.bytes(step.plan);
                    self.runs.shares.add_plan(&run.cause.owner(), step.plan, bytes);
                }
            }
        }
    }

    /// Returns a step's display title: the name of its action, or else a summary of the action. Returns `None` for an unnamed inner
    /// step.
    pub(crate) fn title_of(&self, step: &RunStep) -> Option<String> {
        step.action.as_ref().map(Name::to_string).or_else(|| versioned::inline_title(self, step))
    }

    /// The action with this id, as a run's step carries it out.
    pub fn plan(&self, id: &PlanId) -> Option<&Arc<Action>> {
        self.runs.plans.get(id)
    }
}

/// Returns the title of a step with an inline action. Returns `None` for a part of an action that adds or removes a host.
pub(super) fn inline_title(state: &State, step: &RunStep) -> Option<String> {
    let is_part = step.is_inner && step.part == StepPart::Once;
    if is_part { None } else { state.plan(&step.plan).map(|action| step_title(None, action)) }
}
