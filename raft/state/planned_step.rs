//! A step before its run exists. Topics that begin runs build these steps, and `runs` stores them.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_model::{
    Action, Approval, Arguments, JobRun, Name, OnFailure, PastBatches, PlanId, RunStep, StepApproval,
    StepPart, StepState, StepTasks, Target, When,
};

/// A step of a run that is about to be created, with its action.
pub(crate) struct Planned {
    pub(crate) step: RunStep,
    pub(crate) action: Arc<Action>,
    job: Option<Arc<JobRun>>,
    /// The step results, copied from an earlier run, that the new run starts with.
    results: BTreeMap<String, String>,
}

impl Planned {
    pub(crate) fn new(
        name: Option<Name>,
        (plan, action): (PlanId, &Arc<Action>),
        target: &Target,
        on_failure: OnFailure,
    ) -> Planned {
        let step = RunStep {
            action: name,
            plan,
            target: target.clone(),
            on_failure,
            state: StepState::Waiting,
            tasks: StepTasks::default(),
            released: 0,
            ended: 0,
            failed: 0,
            unbegun: 0,
            is_inner: false,
            with: Arguments::new(),
            when: When::Succeeded,
            approval: None,
            part: StepPart::Once,
            past: PastBatches::default(),
            excused: 0,
            is_evidence: false,
            target_template: None,
            on_rollback: None,
            has_recorded_result: false,
            repairs: false,
        };
        Planned { step, action: Arc::clone(action), job: None, results: BTreeMap::new() }
    }

    /// Builds a copy of a step of an earlier run, without its approval. `action` is the action whose id the step has.
    pub(crate) fn like(step: &RunStep, action: &Arc<Action>) -> Planned {
        let mut planned =
            Planned::new(step.action.clone(), (step.plan, action), &step.target, step.on_failure);
        planned.step.when = step.when;
        planned.step.part = step.part;
        planned.step.on_rollback = step.on_rollback;
        planned.step.has_recorded_result = step.has_recorded_result;
        planned.step.repairs = step.repairs;
        planned.step.target_template.clone_from(&step.target_template);
        planned.with(step.with.clone())
    }

    pub(crate) fn action(&self) -> &Arc<Action> {
        &self.action
    }

    pub(crate) fn target(&self) -> &Target {
        &self.step.target
    }

    pub(crate) fn arguments(&self) -> &Arguments {
        &self.step.with
    }

    pub(crate) fn when(&self) -> When {
        self.step.when
    }

    pub(crate) fn run_step(&self) -> &RunStep {
        &self.step
    }

    /// Returns this step as the given `part` of a rollout.
    pub(crate) fn in_rollout(mut self, part: StepPart) -> Planned {
        self.step.part = part;
        if self.action.kind.content().needs_node() { self } else { self.at(Target::Nowhere) }
    }

    /// Returns the job to which this step belongs.
    pub(crate) fn job(&self) -> Option<&Arc<JobRun>> {
        self.job.as_ref()
    }

    pub(crate) fn of_job(self, job: Option<&Arc<JobRun>>) -> Planned {
        Planned { job: job.cloned(), ..self }
    }

    pub(crate) fn into_parts(self) -> (RunStep, Arc<Action>) {
        (self.step, self.action)
    }

    /// Replaces the step's action by the one that `change` returns. If `change` returns `None`, the step stays as it is.
    pub(crate) fn changed(mut self, change: impl FnOnce(&Action) -> Option<Action>) -> Planned {
        if let Some(action) = change(&self.action) {
            (self.step.plan, self.action) = (PlanId::of(&action), Arc::new(action));
        }
        self
    }

    /// Gives the step's action its [`Action::careful_spread`], unless the step's target is `Target::Script`.
    pub(crate) fn careful(self) -> Planned {
        if self.step.target == Target::Script {
            return self;
        }
        self.changed(|action| action.careful_spread().map(|spread| Action { spread, ..action.clone() }))
    }

    pub(crate) fn with(mut self, arguments: Arguments) -> Planned {
        self.step.with = arguments;
        self
    }

    /// Adds these values to the step. They replace existing values with the same names.
    pub(crate) fn also_with(mut self, arguments: &Arguments) -> Planned {
        self.step.with.extend(arguments.clone());
        self
    }

    pub(crate) fn with_results(self, results: &BTreeMap<String, String>) -> Planned {
        Planned { results: results.clone(), ..self }
    }

    pub(crate) fn results(&self) -> &BTreeMap<String, String> {
        &self.results
    }

    pub(crate) fn plan(&self) -> PlanId {
        self.step.plan
    }

    pub(crate) fn at(mut self, target: Target) -> Planned {
        self.step.target = target;
        self.step.target_template = None;
        self
    }

    /// Makes the step also wait for this approval.
    pub(crate) fn approved_by(mut self, rule: Option<Approval>) -> Planned {
        let own = self.step.approval.as_ref().map(|approval| approval.rule);
        let rule = Approval::stricter(rule, own);
        self.step.approval = rule.map(|rule| StepApproval { rule, deadline: None, decision: None });
        self
    }

    /// Builds a step that does a part of this step's work. Only the first part asks for approval.
    pub(crate) fn part(&self, action: Arc<Action>, target: &Target, is_inner: bool) -> Planned {
        let step = RunStep { plan: PlanId::of(&action), target: target.clone(), ..self.step.clone() };
        let planned = Planned { step, action, job: None, results: BTreeMap::new() };
        if is_inner { planned.inside(self) } else { planned }
    }

    /// Makes this step a part of `outer`, from which it takes the values for its parameters.
    pub(crate) fn inside(mut self, outer: &Planned) -> Planned {
        let mut arguments = outer.step.with.clone();
        arguments.retain(|name, _| self.action.parameters.iter().any(|parameter| parameter.name == *name));
        (self.step.is_inner, self.step.approval) = (true, None);
        self.with(arguments)
    }

    /// A step whose action is part of the request.
    pub(crate) fn inline(action: &Arc<Action>, target: &Target, on_failure: OnFailure) -> Planned {
        Planned::new(None, (PlanId::of(action), action), target, on_failure)
    }
}
