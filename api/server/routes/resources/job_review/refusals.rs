//! Refuses steps that could mean two things, and names the field that decides it.
//!
//! Only new and changed objects are refused. A stored one has a meaning, which a new host or label must not take from it.

use rscaler_command::{Change, StartJob};
use rscaler_model::{
    Action, ActionKind, Argument, Arguments, HostCount, Job, JobCall, Kind, Name, Pace, SourceKind, Spec,
    Step, StepPart, Target, Value, measures, target_template,
};
use rscaler_state::{ESCAPES_BATCHES, State, StepPreview};
use rscaler_types::{FieldError, Problem};

use super::placement::{PlacedJob, PlacedStep};
use super::{Future, in_step, selectors, stages, values};

const OPEN_ROLLBACK: &str = "a rollback would have to guess whether the step installs the version: add `on_rollback: repeat`, or \
                             `on_rollback: skip` for a migration";
const REBOOTS: &str = "the script ends before its reboot begins, so the next hosts would not wait for it: use a job with `batch` and \
                       the step `{reboot: true}`, which waits until the host is back";

/// The errors of the changes, each with the position of its change.
pub(in crate::routes::resources) fn of_changes(
    state: &State,
    changes: &[Change],
) -> Vec<(usize, FieldError)> {
    let future = Future::after(state, changes);
    let mut errors = Vec::new();
    for (position, change) in changes.iter().enumerate() {
        if let Change::Put { name, spec, .. } = change
            && state.spec(spec.kind(), name) != Some(spec)
        {
            errors.extend(of_object(&future, name, spec).into_iter().map(|error| (position, error)));
        }
    }
    errors
}

/// Refuses a start that would touch another stage, or fail at a `verify` after it has changed a host. A rollback is never refused.
pub(crate) fn check_start(state: &State, start: &StartJob, steps: &[StepPreview]) -> Result<(), Problem> {
    let is_rollback =
        start.choices.source.as_ref().is_some_and(|source| source.kind != SourceKind::Promotion);
    let Some(job) = state.job(&start.job).filter(|_| !is_rollback) else { return Ok(()) };
    let future = Future::after(state, &[]);
    // If a start names only hosts, use the cluster of those hosts.
    let cluster = job.cluster.as_ref().or(start.scope.cluster.as_ref()).or_else(|| {
        let on_cluster = steps.iter().find(|preview| preview.step.target == Target::Cluster)?;
        Some(&state.node(on_cluster.nodes.as_ref().ok()?.first()?)?.cluster)
    });
    for (position, preview) in steps.iter().enumerate().filter(|(_, preview)| !preview.is_skipped) {
        let own =
            cluster.filter(|_| preview.action.kind.works_on_nodes() && preview.step.part == StepPart::Once);
        let of_stage = own
            .and_then(|own| stages::other_stage(&future, own, job.cluster.is_none(), &preview.step.target));
        if let Some(why) = of_stage.or_else(|| text_for_number(preview)) {
            return Err(Problem::field("", in_step(position, &why)));
        }
    }
    Ok(())
}

/// Describes an action that is limited to some hosts at a time, and whose script reboots.
pub(crate) fn rolling_reboot(action: &Action) -> Option<&'static str> {
    ((action.spread.is_rolling() || action.spread.parallelism > 0) && reboots_unwatched(action))
        .then_some(REBOOTS)
}

fn of_object<'a>(future: &'a Future<'a>, name: &'a Name, spec: &'a Spec) -> Vec<FieldError> {
    match spec {
        Spec::Job(job) => of_job(future, job),
        Spec::Action(action) => of_action(future, name, action),
        Spec::Schedule(schedule) => match (&schedule.job, &schedule.cluster) {
            (_, None) => Vec::new(),
            (Some(call), Some(cluster)) => Vec::from_iter(of_call(future, call, cluster)),
            (None, Some(cluster)) => {
                of_own_steps(future, &schedule.steps, Some(cluster), |own| own == cluster)
            }
        },
        Spec::Trigger(trigger) => match &trigger.job {
            Some(call) => {
                Vec::from_iter(trigger.only_cluster().and_then(|cluster| of_call(future, call, cluster)))
            }
            None => of_own_steps(future, &trigger.steps, trigger.only_cluster(), |own| trigger.covers(own)),
        },
        Spec::ScalingPolicy(_) => {
            let actions = spec.references().into_iter().filter(|((kind, _), _)| *kind == Kind::Action);
            let errors = actions.filter_map(|((_, action), pointer)| {
                let (position, why) = of_machine_steps(future, &action)?;
                Some(FieldError::new(
                    pointer,
                    format!("in step {} of action `{action}`, {why}", position + 1),
                ))
            });
            errors.collect()
        }
        _ => Vec::new(),
    }
}

fn of_job<'a>(future: &'a Future<'a>, job: &'a Job) -> Vec<FieldError> {
    let Some(placed) = PlacedJob::of(future, job, None, &Arguments::new()) else { return Vec::new() };
    let mut errors = Vec::new();
    for (position, step) in placed.steps.iter().enumerate() {
        let found = [
            ("/target", other_clusters(future, &placed, step).or_else(|| literal_label(&placed, step))),
            ("/runs", placed.escapes_batches(step).then(|| ESCAPES_BATCHES.to_string())),
            ("/on_rollback", placed.leaves_rollback_open(step).then(|| OPEN_ROLLBACK.to_string())),
            ("/with", values::literal_argument(job, step.written)),
            ("/verify", values::unknown_in_verify(future, job, position, step.action)),
            ("", misfit(future, &placed, position)),
        ];
        errors.extend(
            found
                .into_iter()
                .filter_map(|(field, why)| Some(FieldError::new(format!("/steps/{position}{field}"), why?))),
        );
    }
    errors
}

fn of_action<'a>(future: &'a Future<'a>, name: &'a Name, action: &'a Action) -> Vec<FieldError> {
    let mut errors = Vec::from_iter(
        rolling_reboot(&future.with_script(action)).map(|why| FieldError::new("/script", why)),
    );
    errors.extend(
        of_machine_steps(future, name)
            .map(|(position, why)| FieldError::new(format!("/steps/{position}/target"), why)),
    );
    for (job_name, job, position) in future.unchanged_jobs_with(name) {
        let why = PlacedJob::of(future, job, None, &Arguments::new())
            .and_then(|placed| misfit(future, &placed, position));
        errors.extend(why.map(|why| FieldError::new("", format!("in job `{job_name}`, {why}"))));
    }
    errors
}

/// Checks the steps of a schedule or a trigger. `only` is their cluster if they have just one.
fn of_own_steps<'a>(
    future: &Future<'a>,
    steps: &'a [Step],
    only: Option<&'a Name>,
    is_own: impl Fn(&Name) -> bool,
) -> Vec<FieldError> {
    let errors = steps.iter().enumerate().filter_map(|(position, step)| {
        let changes_hosts = step.action_in(|name| future.stored_action(name))?.kind.works_on_nodes();
        let why = selectors::ambiguity(future, &step.target, &is_own)
            .or_else(|| stages::other_stage(future, only.filter(|_| changes_hosts)?, false, &step.target))?;
        Some(FieldError::new(format!("/steps/{position}/target"), why))
    });
    errors.collect()
}

/// Checks a job that gets its cluster from a schedule or a trigger.
fn of_call<'a>(future: &'a Future<'a>, call: &JobCall, cluster: &'a Name) -> Option<FieldError> {
    let job = future.spec(Kind::Job, &call.name)?.get::<Job>().filter(|job| job.cluster.is_none())?;
    let placed = PlacedJob::of(future, job, Some(cluster), &call.with)?;
    let mut found = placed
        .steps
        .iter()
        .zip(1..)
        .filter_map(|(step, number)| Some((number, other_clusters(future, &placed, step)?)));
    let (number, why) = found.next()?;
    Some(FieldError::new("/job", format!("in step {number} of job `{}`, {why}", call.name)))
}

/// Checks the steps with which scaling policies add or remove a machine.
fn of_machine_steps(future: &Future<'_>, action: &Name) -> Option<(usize, String)> {
    let steps = future.stored_action(action)?.kind.machine_steps();
    let clusters = future.clusters_scaled_with(action);
    let mut found =
        steps.iter().enumerate().filter(|_| !clusters.is_empty()).filter_map(|(position, step)| {
            Some((
                position,
                selectors::ambiguity(future, step.target.as_ref()?, |own| clusters.contains(&own))?,
            ))
        });
    found.next()
}

fn other_clusters<'a>(future: &Future<'a>, placed: &PlacedJob<'a>, step: &PlacedStep<'_>) -> Option<String> {
    let own = placed.cluster.filter(|_| placed.chooses_hosts(step))?;
    // A job that is written for any cluster means the hosts of each run's own, provided that it has some.
    let is_chosen =
        placed.job.cluster.is_none() && placed.job.steps.iter().any(target_template::needs_cluster);
    if (!is_chosen || placed.hosts(&step.target).is_empty())
        && let Some(why) = selectors::ambiguity(future, &step.target, |cluster| cluster == own)
    {
        return Some(why);
    }
    step.action.kind.works_on_nodes().then(|| stages::other_stage(future, own, is_chosen, &step.target))?
}

/// Describes a variable in the labels of a target that stays text, unless a host has that very text.
fn literal_label(placed: &PlacedJob<'_>, step: &PlacedStep<'_>) -> Option<String> {
    let Target::Selected(selector) = &step.written.target else { return None };
    let labels = selector.labels.to_string();
    let (range, _) = target_template::variables_in(&labels).next()?;
    placed.hosts(&step.target).is_empty().then(|| {
        format!(
            "`{}` is not replaced: for a variable, add `expand_labels: true`, and write it after `=` or `!=`",
            &labels[range]
        )
    })
}

/// Describes why the action of a step does not fit its job.
fn misfit<'a>(future: &Future<'a>, placed: &PlacedJob<'a>, position: usize) -> Option<String> {
    let step = &placed.steps[position];
    if let Some(pace) = placed.job.pace.filter(|_| step.part != StepPart::Once) {
        if reboots_unwatched(&future.with_script(step.action)) {
            return Some(REBOOTS.to_string());
        }
        if let Some(why) = second_pace(pace, step.action) {
            return Some(why);
        }
    }
    values::ignored_parameter(future, placed.job, position)
        .filter(|ignored| ignored.is_needed)
        .map(|ignored| ignored.message)
}

/// Whether the action's script reboots the host and nothing waits for the reboot. A health check that compares boot ids does wait for it.
fn reboots_unwatched(action: &Action) -> bool {
    let waits = matches!(&action.spread.health, Some(Value::Inline(check)) if check.contains("boot_id"));
    action.has_rebooting_script() && !waits
}

/// Describes a conflict between an action's `batch` or `canary` and the batches of its job. The action's settings apply only within one
/// batch of the job, which is harmless in most cases.
fn second_pace(pace: Pace, action: &Action) -> Option<String> {
    let spread = &action.spread;
    let may_exceed = |size: u32| !matches!(pace.batch, Some(HostCount::Hosts(own)) if own <= size);
    if pace.drains && spread.batch > 0 && may_exceed(spread.batch) {
        return Some(format!(
            "the action has `batch: {}`, but all hosts of the job's batch would be out of service together: give the job that `batch`",
            spread.batch
        ));
    }
    let first_group = if spread.canary > 0 { spread.canary } else { spread.batch };
    let is_lost = !spread.pause.is_zero() && first_group > 0 && !may_exceed(first_group);
    is_lost.then(|| {
        "the action's `batch_pause` would not hold between the batches of the job: remove it, and add a step that pauses".to_string()
    })
}

/// Describes a value that a `verify` needs as a number, but that is none.
fn text_for_number(preview: &StepPreview) -> Option<String> {
    let ActionKind::Verify(verify) = &preview.action.kind else { return None };
    let value_of = |name: &str| match preview.step.with.get(name)? {
        Argument::Text(text) => Some(text.clone()),
        Argument::Hidden(_) | Argument::Erased => None,
    };
    let why = verify
        .expressions()
        .find_map(|text| measures::with_numbers(&measures::in_condition(text), value_of).err())?;
    Some(format!("`verify` would fail: {why}"))
}
