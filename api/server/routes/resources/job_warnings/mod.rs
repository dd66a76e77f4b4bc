//! Warns of jobs and actions that are valid, but would not go from host to host as their authors expect.

mod automatic;
mod placement;
mod runs;
mod selectors;
mod stages;
mod templates;

use std::borrow::Cow;

use rscaler_model::{
    ACTION_BYTES_MAX, Action, ActionKind, Cluster, HostCount, Job, Kind, Name, Pace, ScalingPolicy, Spec,
    Value,
};

pub(super) use self::automatic::of_schedule_or_trigger;
use self::placement::PlacedJob;
pub(crate) use self::placement::of_start;
pub(super) use self::placement::of_unchanged;
pub(crate) use self::runs::{failing_balancer, of_retry, of_run};
use super::consequences::Future;
use crate::routes::runs::rollout_warnings::with_any_numbers;

fn in_step(position: usize, warnings: Vec<String>) -> impl Iterator<Item = String> {
    warnings.into_iter().map(move |warning| format!("in step {}, {warning}", position + 1))
}

/// The warning for an action with `batch`, `canary` or `health` whose script reboots.
fn rolling_reboot(action: &Action) -> Option<String> {
    (action.spread.is_rolling() && reboots_unwatched(action)).then(|| {
        "the script ends before its reboot begins, so all hosts may be down together: \
         use a job with `batch` and the step `{reboot: true}`, which waits until the host is back"
            .to_string()
    })
}

/// Whether the action's script reboots the host and nothing waits for the reboot. A health check that compares boot ids does wait for it.
fn reboots_unwatched(action: &Action) -> bool {
    let waits = matches!(&action.spread.health, Some(Value::Inline(check)) if check.contains("boot_id"));
    action.has_rebooting_script() && !waits
}

impl<'a> Future<'a> {
    /// The warnings for a job that is new or changed.
    pub(super) fn of_job(&self, job: &'a Job, before: Option<&Job>) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.idle_drain(job, before));
        for (position, step) in job.steps.iter().enumerate() {
            let Some(action) = step.action_in(|name| self.stored_action(name)) else { continue };
            let of_step = self.of_step(job, position, &self.with_script(action));
            warnings.extend(in_step(position, of_step));
        }
        warnings
    }

    /// Returns the warnings for an action, including those for its use as a step of unchanged jobs.
    pub(super) fn of_action(&self, name: &Name, action: &'a Action) -> Vec<String> {
        let action = self.with_script(action);
        let mut warnings = Vec::from_iter(rolling_reboot(&action));
        let mut steps = self.all(Kind::Job).filter_map(Spec::get::<Job>).flat_map(|job| &job.steps);
        // Give this warning only if no job uses the action. In a job, it depends on the job's parameters.
        if !steps.any(|step| step.named() == Some(name)) {
            warnings.extend(templates::warning(&action, &[]));
        }
        for (job_name, object) in self.state.objects_of(Kind::Job) {
            let Some(job) = object.spec.get::<Job>() else { continue };
            let Some(position) = job.steps.iter().position(|step| step.named() == Some(name)) else {
                continue;
            };
            if self.spec(Kind::Job, job_name) == Some(&object.spec) {
                let of_step = self.of_step(job, position, &action).into_iter();
                warnings.extend(of_step.map(|warning| format!("in job `{job_name}`, {warning}")));
            }
        }
        warnings
    }

    fn of_step(&self, job: &'a Job, position: usize, action: &Action) -> Vec<String> {
        let reboots = job.pace.is_some() && reboots_unwatched(action);
        let reboot = reboots.then(|| {
            "the script ends before its reboot begins, so the next hosts don't wait for it: \
             use the step `{reboot: true}`, which waits until the host is back"
                .to_string()
        });
        let batches = job.pace.and_then(|pace| second_pace(pace, action));
        let placed = PlacedJob::of(self, job);
        [
            reboot,
            batches,
            self.strict_without_drain(job, action),
            self.unknown_parameter(job, position, action),
            self.template_in_step(job, position, action),
            placed.as_ref().and_then(|placed| placed.guess_of_rollback(position)),
        ]
        .into_iter()
        .flatten()
        .chain(placed.map(|placed| placed.warnings(position)).unwrap_or_default())
        .collect()
    }

    fn strict_without_drain(&self, job: &Job, action: &Action) -> Option<String> {
        let is_strict = matches!(&action.kind, ActionKind::Verify(verify) if verify.is_strict);
        let drains = job.pace.is_some_and(|pace| pace.drains);
        let may_have_balancers = job.cluster.as_ref().is_none_or(|cluster| self.has_balancers(cluster));
        (is_strict && !drains && may_have_balancers).then(|| {
            "a host that does not pass stays in its balancers: `strict` takes it out only with `drain: true`".to_string()
        })
    }

    /// Warns of an unknown parameter in a `verify` step. Without the warning, the step would fail only after a host has been changed.
    fn unknown_parameter(&self, job: &'a Job, position: usize, action: &Action) -> Option<String> {
        let ActionKind::Verify(verify) = &action.kind else { return None };
        let earlier = job.steps[..position].iter().filter(|step| !step.options.has_secret_result);
        let results = earlier.filter_map(|step| step.result_in(|name| self.stored_action(name)));
        let known = Vec::from_iter(
            job.parameters
                .iter()
                .filter(|parameter| !parameter.secret)
                .map(|parameter| &parameter.name)
                .chain(results),
        );
        let value_of =
            |name: &str| known.iter().any(|variable| *variable == name).then(|| Ok(name.to_string()));
        let mut conditions = verify.expressions().map(|condition| with_any_numbers(condition));
        let error =
            conditions.find_map(|condition| rscaler_promql::with_values(&condition, value_of).err())?;
        Some(format!("`verify` will fail: {error}"))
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
    /// when a job begins to drain a cluster.
    fn idle_drain(&self, job: &'a Job, before: Option<&Job>) -> Option<String> {
        let is_new = !before.is_some_and(|before| drains(before) && before.cluster == job.cluster);
        if !drains(job) || !is_new {
            return None;
        }
        let cluster = job.cluster.as_ref()?;
        (!self.has_balancers(cluster)).then(|| {
            format!("cluster `{cluster}` has no `balancers`, so `drain` only holds back alerts: its hosts keep getting requests")
        })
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

/// Warns if an action's `batch` or `canary` conflicts with the batches of its job. The action's settings apply only within one batch of
/// the job, which is harmless in most cases.
fn second_pace(pace: Pace, action: &Action) -> Option<String> {
    let spread = &action.spread;
    if pace.drains && spread.batch > 0 && may_exceed(pace, spread.batch) {
        return Some(format!(
            "the action has `batch: {}`, but all hosts of the job's batch are out of service together: give the job that `batch`",
            spread.batch
        ));
    }
    let first_group = if spread.canary > 0 { spread.canary } else { spread.batch };
    let is_lost = !spread.pause.is_zero() && first_group > 0 && !may_exceed(pace, first_group);
    is_lost.then(|| {
        "the action's `batch_pause` does not hold between the batches of the job: remove it, and add a step that pauses".to_string()
    })
}

/// Whether a batch of the job may have more than `size` hosts.
fn may_exceed(pace: Pace, size: u32) -> bool {
    !matches!(pace.batch, Some(HostCount::Hosts(own)) if own <= size)
}
