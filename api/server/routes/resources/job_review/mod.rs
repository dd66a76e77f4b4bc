//! Reviews jobs and other objects with steps against the hosts and actions around them. What could mean two things gets one of the
//! [`refusals`]. This module has the warnings, which are for what may well be intended.

mod placement;
pub(crate) mod refusals;
mod runs;
mod selectors;
mod stages;
mod templates;
pub(super) mod upgrade;
mod values;

use std::borrow::Cow;

use rscaler_model::{
    ACTION_BYTES_MAX, Action, ActionKind, Cluster, Job, Kind, Name, ScalingPolicy, Spec, Step, Value,
};

pub(crate) use self::runs::{failing_balancer, of_retry, of_run, of_start};
use super::consequences::Future;

fn in_step(position: usize, warning: &str) -> String {
    format!("in step {}, {warning}", position + 1)
}

impl<'a> Future<'a> {
    /// The warnings for a job that is new or changed.
    pub(super) fn of_job(&self, job: &'a Job, before: Option<&Job>) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.idle_drain(job, before));
        for (position, step) in job.steps.iter().enumerate() {
            let Some(action) = self.action_of(step) else { continue };
            warnings.extend(self.of_step(job, position, &action).map(|warning| in_step(position, &warning)));
        }
        warnings
    }

    /// The warnings for the own steps of a schedule or a trigger.
    pub(super) fn of_own_steps(&self, steps: &'a [Step]) -> Vec<String> {
        let warnings = steps.iter().enumerate().filter_map(|(position, step)| {
            Some(in_step(position, &templates::warning(self.action_of(step)?.as_ref(), &[])?))
        });
        warnings.collect()
    }

    /// Returns the warnings for an action, including those for its use as a step of unchanged jobs.
    pub(super) fn of_action(&self, name: &Name, action: &'a Action) -> Vec<String> {
        let action = self.with_script(action);
        let mut warnings = Vec::new();
        let mut steps = self.all(Kind::Job).filter_map(Spec::get::<Job>).flat_map(|job| &job.steps);
        // Give this warning only if no job uses the action. In a job, it depends on the job's parameters.
        if !steps.any(|step| step.named() == Some(name)) {
            warnings.extend(templates::warning(&action, &[]));
        }
        for (job_name, job, position) in self.unchanged_jobs_with(name) {
            warnings.extend(
                self.of_step(job, position, &action).map(|warning| format!("in job `{job_name}`, {warning}")),
            );
        }
        warnings
    }

    /// The jobs that stay as they are and use an action, each with the position of the first such step.
    fn unchanged_jobs_with(&self, action: &Name) -> Vec<(&'a Name, &'a Job, usize)> {
        let jobs = self.state.objects_of(Kind::Job).filter_map(|(name, object)| {
            let job = object.spec.get::<Job>()?;
            let position = job.steps.iter().position(|step| step.named() == Some(action))?;
            (self.spec(Kind::Job, name) == Some(&object.spec)).then_some((name, job, position))
        });
        jobs.collect()
    }

    fn of_step(
        &self,
        job: &'a Job,
        position: usize,
        action: &Action,
    ) -> impl Iterator<Item = String> + use<> {
        let ignored = values::ignored_parameter(self, job, position).filter(|ignored| !ignored.is_needed);
        self.template_in_step(job, position, action).into_iter().chain(ignored.map(|ignored| ignored.message))
    }

    fn template_in_step(&self, job: &'a Job, position: usize, action: &Action) -> Option<String> {
        let mut names = Vec::from_iter(job.parameters.iter().map(|parameter| &parameter.name));
        for step in &job.steps[..position] {
            names.extend(step.result_in(|name| self.stored_action(name)));
        }
        templates::warning(action, &names)
    }

    fn stored_action(&self, name: &Name) -> Option<&'a Action> {
        self.spec(Kind::Action, name)?.get()
    }

    fn action_of(&self, step: &'a Step) -> Option<Cow<'a, Action>> {
        Some(self.with_script(step.action_in(|name| self.stored_action(name))?))
    }

    /// The action with the text of its script, if that is in a file.
    fn with_script(&self, action: &'a Action) -> Cow<'a, Action> {
        let mut action = Cow::Borrowed(action);
        if let ActionKind::Command(command) = &action.kind
            && let Value::File(name) = &command.script
            && let Some(Spec::File(file)) = self.spec(Kind::File, name)
            && file.content.len() <= ACTION_BYTES_MAX
            && let ActionKind::Command(command) = &mut action.to_mut().kind
        {
            command.script = Value::Inline(rscaler_util::text::decode_lossy(&file.content).into_owned());
        }
        action
    }

    /// Warns of `drain` in a cluster without balancers. A job may use it just to hold back alerts, so the warning is given only
    /// when a job begins to drain a cluster. A release drains without being asked.
    fn idle_drain(&self, job: &'a Job, before: Option<&Job>) -> Option<String> {
        let is_new = !before.is_some_and(|before| drains(before) && before.cluster == job.cluster);
        if !drains(job) || !is_new || job.is_release {
            return None;
        }
        let cluster = job.cluster.as_ref()?;
        (!self.has_balancers(cluster)).then(|| {
            format!("cluster `{cluster}` has no `balancers`, so `drain` only holds back alerts: its hosts keep getting requests")
        })
    }

    /// The clusters whose scaling policies use an action.
    fn clusters_scaled_with(&self, action: &Name) -> Vec<&'a Name> {
        let users = self.all(Kind::ScalingPolicy).filter(|policy| {
            policy.references().iter().any(|((kind, name), _)| *kind == Kind::Action && name == action)
        });
        users.filter_map(Spec::get::<ScalingPolicy>).map(|policy| &policy.cluster).collect()
    }

    fn has_balancers(&self, cluster: &Name) -> bool {
        let own = self.spec(Kind::Cluster, cluster).and_then(Spec::get::<Cluster>);
        let mut policies = self.all(Kind::ScalingPolicy).filter_map(Spec::get::<ScalingPolicy>);
        let policy = policies.find(|policy| policy.cluster == *cluster);
        own.is_some_and(|own| !own.balancers.is_empty() || !own.target_groups.is_empty())
            || policy
                .is_some_and(|policy| !policy.balancers.is_empty() || self.registers_machines(&policy.deploy))
    }

    /// Whether the machines of a `deploy-node` action join load balancers of their provider.
    fn registers_machines(&self, deploy: &Name) -> bool {
        let references = self.spec(Kind::Action, deploy).map(Spec::references).unwrap_or_default();
        references.iter().any(|((kind, name), _)| match self.spec(*kind, name) {
            Some(Spec::Ec2Profile(profile)) => {
                !profile.load_balancers.is_empty() || !profile.target_groups.is_empty()
            }
            _ => false,
        })
    }
}

fn drains(job: &Job) -> bool {
    job.pace.is_some_and(|pace| pace.drains)
}
