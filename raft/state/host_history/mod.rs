//! Finds what was done on a host, using the runs and events that are still kept. The API adds reboots, and merges repeated runs.
//!
//! `apply` calls [`runs_before`], so changing what that function returns changes a rule of the state machine.

#[cfg(test)]
mod host_history_test;
mod stays;

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_model::{
    ActionKind, Argument, Arguments, Attempt, Cause, DAY, Event, HostRun, HostState, Incident, JobRun, Kind,
    Name, NodeSelector, RolloutHost, Run, RunId, RunState, RunStep, StepPart, Target, Task, TaskId,
    TaskState, Timestamp, short_line, step_title,
};

pub use self::stays::{Stay, Stays};
use crate::State;
use crate::history::subjects::only_cluster;
pub use crate::release_source::is_rollback;
use crate::task_facts::{checkpoint, failed_hosts};

/// An incident keeps at most this many earlier runs, chosen from the last few of each person, schedule or trigger.
const KEPT_RUNS: usize = 10;
const KEPT_RUNS_OF_OWNER: usize = 5;
/// A title names at most `STEPS_NAMED` steps, and at most `VALUES_NAMED` values of a job or an action.
const STEPS_NAMED: usize = 3;
const VALUES_NAMED: usize = 4;
const VALUE_CHARS_MAX: usize = 24;

/// A run that has reached a host, or the hosts of a cluster.
pub struct ReachedRun<'a> {
    pub run: &'a Run,
    /// When the run reached the host or the cluster.
    pub at: Timestamp,
    /// The host that the run has reached. It is `None` if this describes a whole cluster.
    host: Option<&'a Name>,
    /// The run's tasks that have begun on the host or in the cluster, oldest first. There is at least one.
    tasks: Vec<&'a Task>,
}

/// The runs that were at work on a host at `since` or later, newest first. The host need not exist any more.
pub fn runs_on<'a>(state: &'a State, host: &'a Name, since: Timestamp) -> Vec<ReachedRun<'a>> {
    last_runs_on(state, host, since, usize::MAX)
}

/// Returns the runs for a cluster or one of its hosts that were active at `since` or later, newest first.
pub fn runs_in<'a>(state: &'a State, cluster: &Name, since: Timestamp) -> Vec<ReachedRun<'a>> {
    let mut found = Vec::new();
    for run in state.runs_before(None) {
        if only_cluster(run) != Some(cluster) || has_ended_before(run, since) {
            continue;
        }
        let on_hosts = run.steps.iter().filter(|step| acts_on_hosts(state, step));
        let firsts = on_hosts.filter_map(|step| step.all_tasks().next());
        let tasks = firsts.filter_map(|id| state.task(id)).map(|task| &**task);
        found.extend(ReachedRun::new(run, None, tasks.filter(|task| start_of(task).is_some()).collect()));
    }
    found
}

fn acts_on_hosts(state: &State, step: &RunStep) -> bool {
    state.plan(&step.plan).is_some_and(|plan| plan.kind.content().needs_node())
}

/// Returns the releases to a cluster. Each counts from the start of its first task, on whichever host that task ran.
pub fn releases_to<'a>(state: &'a State, cluster: &Name, since: Timestamp) -> Vec<ReachedRun<'a>> {
    let mut found = Vec::new();
    for run in state.runs_before(None) {
        if !has_ended_before(run, since) && state.cluster_released_by(run) == Some(cluster) {
            found.extend(ReachedRun::anywhere(state, run));
        }
    }
    found
}

/// The title of a rollback to the release with this title.
pub fn rollback_title(release: &str) -> String {
    format!("{release} (rollback)")
}

/// The edits of a host, a cluster or a trigger, and all that is recorded of a host's machine. Newest first.
pub fn events_of<'a>(
    state: &'a State,
    kind: Kind,
    name: &Name,
) -> impl Iterator<Item = &'a Arc<Event>> + use<'a> {
    state.history.by_host().events_of(kind, name).filter_map(|id| state.event(id))
}

/// The edits of all maintenance windows, newest first.
pub fn window_edits(state: &State) -> impl Iterator<Item = &Arc<Event>> {
    state.history.by_host().window_edits().filter_map(|id| state.event(id))
}

/// Whether it is certain that a run has failed on a host before it started anything there.
pub fn has_not_started_on(state: &State, run: &Run, host: &Name) -> bool {
    let index = state.history.by_host();
    let of_run = (run.id, TaskId(0))..=(run.id, TaskId(u64::MAX));
    let lists = index.tasks_of(Some(host)).chain(index.tasks_of(None));
    let tasks = lists.flat_map(|tasks| tasks.range(of_run.clone())).filter_map(|(_, id)| state.task(*id));
    let begun = tasks.map(|task| &**task).filter(|task| start_of(task).is_some());
    ReachedRun::new(run, Some(host), begun.collect()).is_some_and(|reached| reached.has_not_started(state))
}

/// Returns the earlier runs that a new incident records. Repeated runs and runs that could not start are left out.
pub(crate) fn runs_before(state: &State, incident: &Incident) -> Vec<HostRun> {
    let Some(host) = &incident.alert.node else { return Vec::new() };
    let mut kept: Vec<HostRun> = Vec::new();
    let mut seen = BTreeSet::new();
    for reached in last_runs_on(state, host, incident.began - DAY, KEPT_RUNS_OF_OWNER) {
        if reached.has_not_started(state) {
            continue;
        }
        let mut run = reached.describe(state);
        if is_rollback(reached.run) {
            run.title = rollback_title(&run.title);
        }
        if seen.insert((run.by.clone(), run.title.clone(), run.state, reached.fingerprint())) {
            kept.push(run);
        }
        if kept.len() == KEPT_RUNS {
            break;
        }
    }
    kept
}

/// Like `runs_on`, but looks only at the last `of_each` runs of each owner.
fn last_runs_on<'a>(
    state: &'a State,
    host: &'a Name,
    since: Timestamp,
    of_each: usize,
) -> Vec<ReachedRun<'a>> {
    let index = state.history.by_host();
    let stays = LazyCell::new(|| Stays::of(state, host));
    let mut by_run: BTreeMap<RunId, Vec<&Task>> = BTreeMap::new();
    for tasks in index.tasks_of(Some(host)).chain(index.tasks_of(None)) {
        let mut runs = 0;
        let mut previous = None;
        for &(id, task) in tasks.iter().rev() {
            runs += usize::from(previous.replace(id) != Some(id));
            if runs > of_each {
                break;
            }
            let Some(run) = state.run(id).filter(|run| !has_ended_before(run, since)) else { continue };
            let Some(task) = state.task(task).filter(|task| start_of(task).is_some()) else { continue };
            if task.node.is_some() || was_target(state, run, task, host, stays.at(task.created)) {
                by_run.entry(id).or_default().push(task);
            }
        }
    }
    let reached =
        by_run.into_iter().filter_map(|(id, tasks)| ReachedRun::new(state.run(id)?, Some(host), tasks));
    let mut found: Vec<ReachedRun> = reached.collect();
    found.sort_by_key(|reached| Reverse((reached.at, reached.run.id)));
    found
}

fn has_ended_before(run: &Run, since: Timestamp) -> bool {
    run.finished.is_some_and(|finished| finished < since)
}

/// When a task first tried to act. `None` while it waits, and if it was cancelled before that.
fn start_of(task: &Task) -> Option<Timestamp> {
    let started = task.history.iter().find_map(|attempt| attempt.started).or(task.started);
    if task.state == TaskState::Cancelled { started } else { started.or(task.finished) }
}

/// Returns whether a task that acts on all hosts of its step has acted on this host. The task stores no list of hosts, so the step's
/// target decides.
fn was_target(state: &State, run: &Run, task: &Task, host: &Name, stay: Option<&Stay<'_>>) -> bool {
    let Some(step) = run.steps.get(task.step as usize) else { return false };
    if run.rollout.is_some() && step.part != StepPart::Once {
        return in_rollout(run, host).is_some_and(|progress| progress.changed.is_some());
    }
    if run.left_out.iter().any(|skipped| skipped.step == task.step && skipped.node == *host) {
        return false;
    }
    let is_in_cluster = stay.is_some_and(|stay| run.scope.cluster.as_ref() == Some(stay.cluster));
    let fits = match &step.target {
        Target::Named(named) => named == host,
        Target::Node | Target::FiringNode => run.scope.node.as_ref() == Some(host),
        Target::These(hosts) => hosts.contains(host),
        Target::Cluster => is_in_cluster,
        Target::OtherNodes => is_in_cluster && run.scope.node.as_ref() != Some(host),
        Target::Selected(selector) => is_selected(selector, host, stay),
        Target::LastNode => {
            is_in_cluster && stay.and_then(|stay| state.newest_node_of(stay.cluster)) == Some(host)
        }
        Target::Script | Target::Nowhere | Target::Job => false,
    };
    match run.job.as_ref().filter(|job| job.choices.narrows()) {
        Some(job) if step.target.is_many() && is_in_cluster => {
            fits && is_selected(&job.choices.hosts, host, stay)
        }
        Some(job) => fits && !job.choices.hosts.excludes(host),
        None => fits,
    }
}

/// Whether a selector matches a host, by the cluster and the labels that it had during `stay`.
fn is_selected(selector: &NodeSelector, host: &Name, stay: Option<&Stay<'_>>) -> bool {
    let Some(stay) = stay else { return false };
    selector.cluster.as_ref().is_none_or(|wanted| wanted == stay.cluster)
        && selector.labels.matches(stay.labels)
        && selector.name_filter()(host)
}

fn in_rollout<'a>(run: &'a Run, host: &Name) -> Option<&'a RolloutHost> {
    run.rollout.as_ref()?.hosts.get(host)
}

impl<'a> ReachedRun<'a> {
    fn new(run: &'a Run, host: Option<&'a Name>, mut tasks: Vec<&'a Task>) -> Option<ReachedRun<'a>> {
        tasks.sort_by_key(|task| task.id);
        let first = tasks.first()?;
        // Prefer the time that the rollout recorded for this host, because its first playbook may have been for another batch.
        let at = match host.and_then(|host| in_rollout(run, host)?.changed) {
            Some(changed) if first.node.is_none() => changed,
            _ => start_of(first)?,
        };
        Some(ReachedRun { run, at, host, tasks })
    }

    /// Describes a run regardless of host. Returns `None` until one of its tasks has begun.
    pub fn anywhere(state: &'a State, run: &'a Run) -> Option<ReachedRun<'a>> {
        let tasks = run.steps.iter().filter_map(|step| first_begun_task(state, step));
        ReachedRun::new(run, None, tasks.collect())
    }

    /// Returns a hash that is equal for runs that did the same work on the host. Titles are too short for this comparison.
    ///
    /// Evidence steps are left out, because they change nothing. Secrets are left out, because the end of a run erases them.
    pub fn fingerprint(&self) -> [u8; 32] {
        let steps = self.steps().filter(|step| !step.is_evidence);
        let steps = Vec::from_iter(steps.map(|step| (step.plan, texts_of(&step.with))));
        let job = self.run.job.as_ref().map(|job| (texts_of(&job.with), &job.choices.reference));
        rscaler_codec::fingerprint(&(steps, job))
    }

    /// Returns each step that has begun on the host or in the cluster, once.
    fn steps(&self) -> impl Iterator<Item = &'a RunStep> + use<'a> {
        let run = self.run;
        let indexes = BTreeSet::from_iter(self.tasks.iter().map(|task| task.step as usize));
        indexes.into_iter().filter_map(move |index| run.steps.get(index))
    }

    /// Returns the first task that began on the host or in the cluster. A user who may see this task may also know of the run.
    pub fn first_task(&self) -> TaskId {
        self.tasks[0].id
    }

    /// Whether the run certainly failed before it started anything on the host. Never true for a cluster.
    pub fn has_not_started(&self, state: &State) -> bool {
        self.host.is_some_and(|host| self.tasks.iter().all(|task| has_failed_to_start(state, task, host)))
    }

    /// Describes what the run did on the host or in the cluster, and who started it.
    pub fn describe(&self, state: &State) -> HostRun {
        let state_here = self.host.map_or(self.run.state, |host| self.state_on(state, host));
        let job = self.run.job.as_deref();
        let mut title = job.map_or_else(|| self.titles_of_steps(state), title_of_job);
        // Add the schedule or trigger to the title, because the author field names the person who started the run.
        if let Cause::ExecuteSchedule { schedule: owner, .. } | Cause::Execute { trigger: owner, .. } =
            &self.run.cause
        {
            title = format!("{owner}: {title}");
        }
        HostRun {
            run: self.run.id,
            at: self.at,
            by: author_of(&self.run.cause),
            title,
            is_release: job.is_some_and(|job| {
                !job.choices.check && state.job(&job.name).is_some_and(|job| job.is_release)
            }),
            state: state_here,
            has_failed_elsewhere: self.run.state == RunState::Failed && state_here != RunState::Failed,
        }
    }

    fn state_on(&self, state: &State, host: &Name) -> RunState {
        let turn = in_rollout(self.run, host);
        let mut is_cancelled = turn.is_some_and(|turn| turn.state == HostState::Unfinished);
        for task in &self.tasks {
            let is_evidence = self.run.steps.get(task.step as usize).is_some_and(|step| step.is_evidence);
            // Skip evidence. In a rollout, also skip tasks for all hosts, because the rollout records which of its playbooks were for this
            // host.
            if is_evidence || task.node.is_none() && turn.is_some() {
                continue;
            }
            if has_failed_on(state, task, host) {
                return RunState::Failed;
            }
            is_cancelled |= task.state == TaskState::Cancelled;
        }
        match turn {
            Some(turn) if turn.has_failed => RunState::Failed,
            Some(turn) if turn.state == HostState::Done => RunState::Succeeded,
            _ if self.run.state == RunState::Running => RunState::Running,
            _ if is_cancelled || self.run.state == RunState::Cancelled => RunState::Cancelled,
            _ => RunState::Succeeded,
        }
    }

    /// Joins the titles of the steps. Evidence steps and steps that are parts of other steps are named only if nothing else has run.
    fn titles_of_steps(&self, state: &State) -> String {
        let mut steps: Vec<&RunStep> = self.steps().collect();
        let is_main = |step: &&RunStep| !step.is_evidence && !step.is_inner;
        if steps.iter().any(is_main) {
            steps.retain(is_main);
        }
        let mut titles: Vec<String> = steps.iter().filter_map(|step| title_of_step(state, step)).collect();
        titles.dedup();
        if titles.len() > STEPS_NAMED {
            titles.truncate(STEPS_NAMED);
            titles.push("…".to_string());
        }
        titles.join(", ")
    }
}

fn has_failed_on(state: &State, task: &Task, host: &Name) -> bool {
    match task.state {
        TaskState::Failed => failed_hosts(state, task).is_none_or(|failed| failed.nodes.contains(host)),
        TaskState::TimedOut | TaskState::Lost => true,
        _ => state.has_missed(task, host),
    }
}

fn has_failed_to_start(state: &State, task: &Task, host: &Name) -> bool {
    let Some(failed) = failed_hosts(state, task) else { return state.has_missed(task, host) };
    if failed.were_unreachable {
        // An earlier attempt may have reached the host.
        return failed.nodes.contains(host) && task.history.iter().all(Attempt::ran_nothing);
    }
    // Check this explicitly, because the failure does not show that nothing ran. A refused login or host key has no failure type of its
    // own, and a script that was ended for too much output has no exit code either.
    let has_run_nothing = state.has_run_nothing(task) || is_unrequested_reboot(state, task);
    task.node.is_some() && task.output.next == 0 && has_run_nothing
}

/// Whether a task is a reboot that has not sent its request. A reboot stores its checkpoint before it asks the host for anything.
fn is_unrequested_reboot(state: &State, task: &Task) -> bool {
    let is_reboot =
        state.action_of(task.id).is_some_and(|action| matches!(action.kind, ActionKind::Reboot(_)));
    is_reboot && checkpoint(state, task).is_none()
}

/// Returns the title of a step, such as `service stop nginx`.
fn title_of_step(state: &State, step: &RunStep) -> Option<String> {
    let mut words = vec![step_title(step.action.as_ref(), state.plan(&step.plan)?)];
    if step.action.is_some() && !step.is_evidence {
        words.extend(named_values(&step.with));
    }
    Some(words.join(" "))
}

/// The values that are not secret, with the names of their parameters.
fn texts_of(with: &Arguments) -> Vec<(&str, &str)> {
    let texts = with.iter().filter_map(|(name, value)| match value {
        Argument::Text(text) if !text.is_empty() => Some((name.as_str(), text.as_str())),
        _ => None,
    });
    texts.collect()
}

/// Returns the values for a title, in the order of their names. If there are too many, versions are the last to be left out.
pub(super) fn named_values(with: &Arguments) -> Vec<String> {
    let mut texts = texts_of(with);
    let has_more = texts.len() > VALUES_NAMED;
    texts.sort_by_key(|(name, _)| !name.to_ascii_lowercase().contains("version"));
    texts.truncate(VALUES_NAMED);
    texts.sort_unstable();
    let mut words = Vec::from_iter(texts.into_iter().map(|(_, text)| short_value(text)));
    if has_more {
        words.push("…".to_string());
    }
    words
}

/// Shortens a long value by cutting out its middle, because the name of an image or an archive ends with its version.
fn short_value(text: &str) -> String {
    if text.chars().nth(VALUE_CHARS_MAX).is_none() {
        return short_line(text, VALUE_CHARS_MAX);
    }
    let half = VALUE_CHARS_MAX / 2;
    let end = text.char_indices().nth_back(half - 1).map_or(text, |(at, _)| &text[at..]);
    short_line(text, half) + short_line(end, half).as_str()
}

/// Returns the title of a job's run, such as `ship 1.4.2`.
fn title_of_job(job: &JobRun) -> String {
    let mut words = vec![job.name.to_string()];
    words.extend(named_values(&job.with));
    words.extend(job.choices.reference.iter().map(|reference| format!("at {}", short_value(reference))));
    if job.choices.check {
        words.push("(check)".to_string());
    }
    words.join(" ")
}

fn author_of(cause: &Cause) -> String {
    match cause {
        Cause::Trigger { trigger, .. } => format!("trigger/{trigger}"),
        Cause::Schedule { schedule, .. } => format!("schedule/{schedule}"),
        Cause::Webhook { job, .. } => format!("webhook/{job}"),
        Cause::Scaling { cluster, .. } => format!("scaling/{cluster}"),
        other => other.origin().actor.to_string(),
    }
}

fn first_begun_task<'a>(state: &'a State, step: &RunStep) -> Option<&'a Task> {
    let tasks = step.all_tasks().filter_map(|id| state.task(id));
    tasks.map(|task| &**task).find(|task| start_of(task).is_some())
}
