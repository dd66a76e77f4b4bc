//! Jobs: named steps with parameters, which a person, a webhook, a trigger or a schedule starts.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wildmatch::WildMatch;

use super::action::is_free_variable;
use super::{Action, ActionContent, JobChecks, Kind, KindInfo, ObjectContent, Overlap};
use crate::level::JOBS;
use crate::{
    Argument, Arguments, Credential, KIB, Name, OnRollback, Pace, Parameter, References, Step, Target,
    ValidationErrors, When, stored, target_template,
};

/// Limit (Jobs): The size of one job, including its inline scripts.
const JOB_BYTES_MAX: usize = 128 * KIB;
/// Limit (Jobs): The number of entries in a job's `refs`, and in each list of its `webhook`.
const PARTS_MAX: usize = 32;
/// Limit (Jobs): The length of one entry in a job's `refs`, or in a list of its `webhook`.
const PART_BYTES_MAX: usize = 255;

/// A named sequence of steps with parameters.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Job {
    /// The cluster that targets such as [`Target::Cluster`] refer to. `None` if each start names it.
    pub cluster: Option<Name>,
    /// The job's parameters. Each is passed to all scripts, and to the other actions that have a parameter of the same name.
    pub parameters: Vec<Parameter>,
    /// The steps, in the order in which they run. There are 1 to 64.
    pub steps: Vec<Step>,
    /// What happens if an earlier run has not ended.
    pub overlap: Overlap,
    /// A run may only be started with a Git ref that matches one of these patterns. `None` allows all refs.
    pub refs: Option<Vec<String>>,
    /// The actions that send notifications about its approvals, and about failed runs of its webhook. `None` uses those of the
    /// settings.
    pub notify: Option<Vec<Name>>,
    /// The webhook through which other programs can start the job without a token, if the job has one.
    pub webhook: Option<JobWebhook>,
    /// Whether a cluster remembers its last successful run, and repeats that for new machines.
    #[since(crate::level::SCALING)]
    pub is_release: bool,
    /// Whether a release keeps using the versions of stored files and pushed projects that were current when it began.
    #[since(crate::level::ROTATION)]
    pub pins_files: bool,
    /// If set, the job runs on its hosts in batches, with these settings.
    #[since(crate::level::ROLLOUTS)]
    pub pace: Option<Pace>,
    /// Whether a run waits only for the runs in its own cluster. Only with [`Overlap::Queue`].
    #[since(crate::level::PLANS)]
    pub queues_by_cluster: bool,
    /// Whether a failed release is followed by a run that installs the previous one again.
    #[since(crate::level::PLANS)]
    pub rolls_back: bool,
    /// A host gets the release of the named job before it gets the release of this job.
    #[since(crate::level::PLANS)]
    pub after: Option<Name>,
    /// The parameters for which each cluster keeps the value of its wanted release, unless a start gives another.
    #[since(crate::level::RECORDS)]
    pub per_cluster: Vec<String>,
    /// Whether each changed host must work as well as before.
    #[since(crate::level::SAFE_RELEASES)]
    pub checks: JobChecks,
}

/// Which requests of other programs start a job, and with which values. A *path* names a field of a request's body.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JobWebhook {
    /// The secret that a sender must know. A webhook without a secret is refused.
    pub secret: Option<Credential>,
    /// The event that GitHub or GitLab names in a header must match one of these patterns. If the list is empty, all events are accepted.
    pub events: Vec<String>,
    /// Maps paths to patterns. The value at each path must match one of its patterns.
    pub conditions: BTreeMap<String, Vec<String>>,
    /// Maps each parameter to the path of the field that has its value.
    pub with: BTreeMap<String, String>,
    /// The path of the field that has the Git ref.
    pub reference: Option<String>,
}

/// Whether one of the patterns, in which `*` and `?` stand for any text and any character, matches the whole text.
pub fn matches_any(patterns: &[String], text: &str) -> bool {
    patterns.iter().any(|pattern| WildMatch::new(pattern).matches(text))
}

impl Job {
    /// Limit (Runs): The number of unfinished runs of one job with `overlap: queue`.
    pub const WAITING_MAX: usize = 100;

    /// Returns the value of each parameter: the one in `with`, or else its default.
    pub fn values(&self, with: &Arguments) -> Arguments {
        self.parameters
            .iter()
            .filter_map(|parameter| Some((parameter.name.clone(), value_or_default(parameter, with)?)))
            .collect()
    }

    /// The variables that its steps fill with their results. `find` looks up an action.
    pub fn results<'a>(&'a self, find: impl Fn(&Name) -> Option<&'a Action>) -> BTreeSet<&'a str> {
        self.steps.iter().filter_map(|step| step.result_in(&find)).map(String::as_str).collect()
    }

    /// The optional parameters without a default, for which `with` has no value or an empty one.
    pub fn left_empty<'a>(&'a self, with: &'a Arguments) -> impl Iterator<Item = &'a Parameter> {
        let optional =
            self.parameters.iter().filter(|parameter| !parameter.required && parameter.default.is_none());
        optional.filter(move |parameter| with.get(&parameter.name).is_none_or(is_empty_text))
    }

    /// Returns the job's steps, with the job's values filled in for the parameters of their actions. A value that a step sets itself is
    /// kept. `find` looks up an action by its name.
    pub fn steps_with<'a>(&self, with: &Arguments, find: impl Fn(&Name) -> Option<&'a Action>) -> Vec<Step> {
        let values = self.values(with);
        let mut steps = self.steps.clone();
        for step in &mut steps {
            let asked =
                step.named().and_then(&find).into_iter().flat_map(|action| action.all_parameters(&find));
            for (name, value) in asked.filter_map(|parameter| values.get_key_value(&parameter.name)) {
                step.options.with.entry(name.clone()).or_insert_with(|| value.clone());
            }
        }
        steps
    }

    /// Whether the job would mean something else if an earlier release had stored it. Its `checks` then tell the two apart.
    pub fn depends_on_defaults(&self) -> bool {
        let may_escape = |step: &Step| {
            step.options.runs.is_none() && step.target.is_many() && step.target != Target::Cluster
        };
        self.is_release || self.pace.is_some() && self.steps.iter().any(may_escape)
    }

    /// The credentials, in the order of [`ObjectContent::credentials`].
    pub fn credentials_mut(&mut self) -> Vec<&mut Option<Credential>> {
        self.webhook.iter_mut().map(|webhook| &mut webhook.secret).collect()
    }
}

/// The value that `with` gives to a parameter, or else its default.
fn value_or_default(parameter: &Parameter, with: &Arguments) -> Option<Argument> {
    with.get(&parameter.name).cloned().or_else(|| parameter.default.clone().map(Argument::Text))
}

fn is_empty_text(argument: &Argument) -> bool {
    matches!(argument, Argument::Text(text) if text.is_empty())
}

/// Validates the values with which a job is started. A parameter that is listed in `results` needs no value, because a step produces it.
pub fn check_job_values(
    job: &Job,
    with: &Arguments,
    results: &BTreeSet<&str>,
    errors: &mut ValidationErrors,
) {
    let mut parameters = Vec::from_iter(&job.parameters);
    if let Some(name) = with.keys().find(|name| parameters.iter().all(|parameter| parameter.name != **name)) {
        return errors.fail(&format!("/with/{name}"), Parameter::unknown_to(Kind::Job, &parameters, name));
    }
    parameters
        .retain(|parameter| with.contains_key(&parameter.name) || !results.contains(parameter.name.as_str()));
    Parameter::check_arguments(&parameters, with, "/with", errors);
}

/// A job that a trigger or a schedule runs.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JobCall {
    /// The name of the job.
    pub name: Name,
    /// Values for its parameters.
    pub with: Arguments,
}

impl JobCall {
    pub(super) fn refer(&self, references: &mut References) {
        references.add("/job", Kind::Job, &self.name);
        Step::refer_beside_action("", &Target::Nowhere, &self.with, references);
    }
}

impl ObjectContent for Job {
    fn info() -> KindInfo {
        KindInfo { names: &["job", "jobs"], level: JOBS, bytes_max: JOB_BYTES_MAX, refers: true }
    }

    fn credentials(&self) -> Vec<(&'static str, Option<&Credential>)> {
        vec![("webhook/secret", self.webhook.as_ref().and_then(|webhook| webhook.secret.as_ref()))]
    }

    fn refer(&self, references: &mut References) {
        if let Some(cluster) = &self.cluster {
            references.add("/cluster", Kind::Cluster, cluster);
        }
        if let Some(job) = &self.after {
            references.add("/after", Kind::Job, job);
        }
        Step::refer_all(&self.steps, references);
        references.add_all("/notify", Kind::Action, self.notify.as_deref().unwrap_or_default());
    }

    fn check(&self, errors: &mut ValidationErrors) {
        check_job(self, &Parameter::is_needed, errors);
    }
}

/// Validates a job. Its webhook must give a value to each parameter for which `is_needed` returns true.
pub(crate) fn check_job(job: &Job, is_needed: &dyn Fn(&Parameter) -> bool, errors: &mut ValidationErrors) {
    errors.require(!job.steps.is_empty(), "/steps", "give 1 to 64 steps");
    let names_job = job.steps.first().is_some_and(|step| step.target == Target::Job);
    errors.require(!names_job, "/steps", "a job can't name another job");
    Step::check_all(&job.steps, errors);
    for (position, step) in job.steps.iter().enumerate() {
        if let Some(template) = &step.options.target_template {
            target_template::check(template, job, &format!("/steps/{position}/target"), errors);
        }
    }
    Parameter::check_all(&job.parameters, is_free_variable, errors);
    let has_step_for_members = job.steps.iter().any(|step| is_for_members(step, job));
    let detail = "a new host would get nothing: give a step the target `cluster`";
    errors.require(!job.is_release || has_step_for_members, "/release", detail);
    let detail = "of two releases at once, the older one could end last: write `queue` or `skip`";
    errors.require(!job.is_release || job.overlap != Overlap::Allow, "/overlap", detail);
    errors.require(job.is_release || !job.pins_files, "/pin_files", "this is for a job with `release: true`");
    errors.require(job.is_release || !job.rolls_back, "/rollback", "this is for a job with `release: true`");
    errors.require(job.is_release || job.after.is_none(), "/after", "this is for a job with `release: true`");
    check_release_options(job, errors);
    job.pace.iter().for_each(|pace| pace.check(errors));
    job.checks.action().iter().for_each(|action| action.check(action.timeout, errors));
    check_texts(job.refs.iter().flatten(), "/refs", errors);
    if let Some(webhook) = &job.webhook {
        webhook.check(job, is_needed, errors);
    }
}

/// Whether a step runs on hosts of the job's cluster, so that it can also run on a new host.
fn is_for_members(step: &Step, job: &Job) -> bool {
    step.target == Target::Cluster || matches!(step.target, Target::Selected(_)) && job.cluster.is_some()
}

fn check_release_options(job: &Job, errors: &mut ValidationErrors) {
    let only_for_releases = "this is for a job with `release: true`";
    errors.require(job.is_release || job.per_cluster.is_empty(), "/per_cluster", only_for_releases);
    if let Some(name) =
        job.per_cluster.iter().find(|name| job.parameters.iter().all(|own| own.name != **name))
    {
        errors.fail("/per_cluster", format!("the job has no parameter `{name}`"));
    }
    for (position, step) in job.steps.iter().enumerate() {
        let Some(on_rollback) = step.options.on_rollback else { continue };
        let pointer = format!("/steps/{position}/on_rollback");
        errors.require(job.is_release, &pointer, only_for_releases);
        let undoes = matches!(step.options.when, When::Failed | When::Cancelled);
        let detail = "a rollback never runs a step with `when: failed` or `when: cancelled`";
        errors.require(!undoes || on_rollback == OnRollback::Skip, &pointer, detail);
    }
}

impl JobWebhook {
    fn check(&self, job: &Job, is_needed: &dyn Fn(&Parameter) -> bool, errors: &mut ValidationErrors) {
        errors.require(self.secret.is_some(), "/webhook/secret", "a webhook needs a secret");
        check_texts(self.events.iter(), "/webhook/events", errors);
        check_texts(self.conditions.keys(), "/webhook/match", errors);
        for patterns in self.conditions.values() {
            errors.require(!patterns.is_empty(), "/webhook/match", "give each field a value");
            check_texts(patterns.iter(), "/webhook/match", errors);
        }
        check_texts(self.with.values(), "/webhook/with", errors);
        check_texts(self.reference.iter(), "/webhook/ref", errors);
        for name in self
            .with
            .keys()
            .filter(|name| job.parameters.iter().all(|parameter| parameter.name != **name))
            .take(1)
        {
            errors.fail("/webhook/with", format!("the job has no parameter `{name}`"));
        }
        let results = job.results(|_| None);
        let needed = job
            .parameters
            .iter()
            .filter(|parameter| is_needed(parameter) && !results.contains(parameter.name.as_str()));
        for missing in needed.filter(|parameter| !self.with.contains_key(&parameter.name)) {
            errors.fail("/webhook/with", format!("name the field that has the value for `{}`", missing.name));
        }
        if let Some(position) = job.steps.iter().position(|step| needs_target_from_start(step, job)) {
            let detail =
                "a webhook names no host and no cluster: give the job a `cluster`, or name the hosts here";
            errors.fail(&format!("/steps/{position}/target"), detail);
        }
    }
}

/// Whether a step needs a host or a cluster that the start of the run must name.
fn needs_target_from_start(step: &Step, job: &Job) -> bool {
    step.target.needs_run_node() || target_template::needs_cluster(step) && job.cluster.is_none()
}

pub(super) fn check_texts<'a>(
    texts: impl Iterator<Item = &'a String>,
    pointer: &str,
    errors: &mut ValidationErrors,
) {
    let fit =
        texts.enumerate().all(|(at, text)| at < PARTS_MAX && (1..=PART_BYTES_MAX).contains(&text.len()));
    errors.require(fit, pointer, "at most 32 texts of 1 to 255 bytes");
}
