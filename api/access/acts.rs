//! Decides which steps a caller may start if the caller is an operator of only some hosts.

use rscaler_command::{StartRun, What};
use rscaler_model::{
    Action, Argument, Arguments, Cause, Credential, Kind, Name, NodeSelector, ObjectContent, Place,
    References, Right, Run, Schedule, Step, Target,
};
use rscaler_state::State;

use super::OPERATE;
use crate::caller::Caller;
use crate::places::{PRESENT, Site};
use crate::{jobs, places};
use rscaler_types::Problem;
use rscaler_types::ResourceRef;

impl Caller {
    /// Refuses a run with a step that the caller may not start.
    pub fn may_start(&self, state: &State, start: &StartRun) -> Result<(), Problem> {
        if self.has(OPERATE) {
            // Check only inline actions. An admin has approved the stored ones by saving them.
            return start.steps.iter().try_for_each(|step| match &step.what {
                What::Inline(action) => self.may_use(state, OPERATE, action),
                What::Named(_) => Ok(()),
            });
        }
        let site = Site::new(state, &start.scope, PRESENT);
        for step in &start.steps {
            let action = match &step.what {
                What::Inline(action) => {
                    self.may_name_files(state, action)?;
                    &**action
                }
                What::Named(name) => {
                    state.action(name).ok_or_else(|| Problem::not_found(Kind::Action, name))?
                }
            };
            if let Target::These(nodes) = &step.target {
                for node in nodes {
                    self.need_for(state, OPERATE, &ResourceRef::Object(Kind::Node, node.clone()))?;
                }
            }
            let all =
                if action.kind.changes_nodes() { " for the whole cluster" } else { " for all these hosts" };
            self.need_at(OPERATE, &site.places(Some(action), &step.target), all)?;
            self.may_use(state, OPERATE, action)?;
        }
        Ok(())
    }

    /// Refuses to repeat a run that the caller may not start now. The new run acts on the hosts that have the old names today.
    pub fn may_repeat(&self, state: &State, run: &Run) -> Result<(), Problem> {
        if self.has(OPERATE) {
            return Ok(());
        }
        self.may_repeat_steps(state, run)?;
        if self.without_jobs().may_repeat_steps(state, run).is_ok() {
            return Ok(());
        }
        jobs::check_earlier_run(state, run)
    }

    fn may_repeat_steps(&self, state: &State, run: &Run) -> Result<(), Problem> {
        self.need_at(
            OPERATE,
            &places::of_run(state, run, PRESENT),
            " for all hosts that the new run would act on",
        )?;
        // Secrets need no check for runs that were started automatically: an admin has set those steps up, and these hosts get the secrets
        // at each run anyway.
        let is_by_hand = matches!(run.cause, Cause::Person(_) | Cause::ExecuteSchedule { .. });
        let is_granted = state.job_of(run.id).is_some_and(|job| {
            self.is_granted(state, &job.name) || jobs::may_repeat_in_cluster(self, state, &job.name, run)
        });
        if !is_by_hand || is_granted {
            return Ok(());
        }
        for step in &run.steps {
            state.plan(&step.plan).map_or(Ok(()), |action| self.may_use(state, OPERATE, action))?;
            self.may_pass(state, &step.with)?;
        }
        Ok(())
    }

    /// Refuses to run a trigger's steps by hand on hosts or clusters that the caller may not operate.
    pub fn may_execute(&self, state: &State, trigger: &Name) -> Result<(), Problem> {
        let Some(trigger) = state.trigger(trigger).filter(|trigger| trigger.has_steps()) else {
            return Ok(());
        };
        let places = places::of_trigger_steps(state, trigger);
        self.need_at(OPERATE, &places, " for all hosts that the steps of this trigger act on")
    }

    /// Refuses to run a schedule by hand if its steps get secrets that the caller has no right to. The schedule may be disabled, so its
    /// hosts might otherwise never get these secrets.
    pub fn may_run_schedule(&self, state: &State, name: &Name) -> Result<(), Problem> {
        let schedule = state.spec(Kind::Schedule, name).and_then(|spec| spec.get::<Schedule>());
        let Some(schedule) = schedule else { return Ok(()) };
        if self.has(OPERATE) {
            return Ok(());
        }
        self.may_use_steps(state, OPERATE, state.steps_behind(&schedule.steps, schedule.job.as_ref()))?;
        schedule.job.as_ref().map_or(Ok(()), |call| self.may_pass(state, &call.with))
    }

    /// Refuses to run a job whose steps get secrets that the caller has no right to. A grant that names the job allows it, because an admin
    /// has then approved its steps.
    pub fn may_run_job(&self, state: &State, name: &Name) -> Result<(), Problem> {
        let Some(job) = state.job(name) else { return Ok(()) };
        if self.has(OPERATE) || self.is_granted(state, name) {
            return Ok(());
        }
        self.may_use_steps(state, OPERATE, &job.steps)
    }

    pub(super) fn is_granted(&self, state: &State, job: &Name) -> bool {
        let grants = self.grants.iter().filter(|grant| !grant.jobs.is_empty()).cloned().collect();
        Caller { grants, ..self.clone() }.has_for(
            state,
            OPERATE,
            &ResourceRef::Object(Kind::Job, job.clone()),
        )
    }

    /// Checks that the caller may use the secrets and profiles of these steps.
    pub(super) fn may_use_steps(&self, state: &State, role: Right, steps: &[Step]) -> Result<(), Problem> {
        for step in steps {
            state.action_of_step(step).map_or(Ok(()), |action| self.may_use(state, role, action))?;
            self.may_pass(state, &step.options.with)?;
        }
        Ok(())
    }

    /// Whether the caller is an operator of every node that a selector can choose, whichever labels change meanwhile.
    pub fn operates_all(&self, state: &State, selector: &NodeSelector) -> bool {
        let cluster = selector.cluster.as_ref().map(|cluster| places::of_cluster(state, cluster.as_str()));
        self.has_at(OPERATE, &cluster.unwrap_or_default().selected(&selector.labels))
    }

    /// Refuses a caller who lacks the right `secrets` for this secret. The right is needed because a script can print the secrets that it
    /// gets, and a request can send them anywhere.
    pub fn may_give(&self, state: &State, secret: &Name) -> Result<(), Problem> {
        if self.has_for(state, Right::Secrets, &ResourceRef::Object(Kind::Secret, secret.clone())) {
            return Ok(());
        }
        let lack = self.lacks(Right::Secrets, " for that secret");
        Err(Problem::forbidden(format!("this would hand out secret `{secret}`: {}", lack.detail)))
    }

    pub(super) fn may_pass(&self, state: &State, arguments: &Arguments) -> Result<(), Problem> {
        arguments.values().try_for_each(|argument| match argument {
            Argument::Hidden(Credential::Secret(secret)) => self.may_give(state, secret),
            _ => Ok(()),
        })
    }

    /// Checks the secrets, files and profiles of an action, because the operator of a node can read all that is sent there. The secrets
    /// of a message go only to its receiver.
    pub(super) fn may_use(&self, state: &State, role: Right, action: &Action) -> Result<(), Problem> {
        let inner = action.kind.content().inner_steps().iter().filter_map(|step| state.action(&step.action));
        let mut references = References::default();
        for action in inner.chain([action]).filter(|action| !action.kind.content().is_message()) {
            self.may_get_files(state, action)?;
            action.refer(&mut references);
        }
        references
            .found
            .into_iter()
            .try_for_each(|((kind, name), _)| self.may_log_in_with(state, role, kind, name))
    }

    /// Checks that the caller may use a secret or a profile. Otherwise the caller could point a host at any machine that accepts the
    /// profile, or at one that captures its password.
    pub(super) fn may_log_in_with(
        &self,
        state: &State,
        role: Right,
        kind: Kind,
        name: Name,
    ) -> Result<(), Problem> {
        match kind {
            Kind::Secret => self.may_give(state, &name),
            Kind::SshProfile | Kind::JvmProfile | Kind::Ec2Profile | Kind::MachineProfile => {
                let about = ResourceRef::Object(kind, name);
                if self.has_for(state, role, &about) {
                    return Ok(());
                }
                let what =
                    format!(" for {about} (a profile belongs to the cluster that its label `cluster` names)");
                Err(self.lacks(role, &what))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn need_at(&self, right: Right, places: &[Place<'_>], what: &str) -> Result<(), Problem> {
        if self.has_in_every(right, places) { Ok(()) } else { Err(self.lacks(right, what)) }
    }
}
