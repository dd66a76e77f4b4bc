mod host_count;

use std::collections::BTreeMap;

use rscaler_model::{CheckAction, JobCall, JobChecks, Kind, Name, Overlap, Pace, Spec, Target};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use self::host_count::{BatchSize, HostCount, NoBatches};
use crate::{
    Arguments, Credential, Document, FieldError, Fields, Filter, OneOrMore, Parameter, Span, Step, StepRuns,
    show_arguments,
};

/// A release without `batch` changes one host first, and then this share at a time.
const RELEASE_BATCH: rscaler_model::HostCount = rscaler_model::HostCount::Percent(25);
const NEEDS_BATCHES: &str = "this is for a job that goes host by host: add `batch`, such as `batch: 1`";

/// Steps with parameters, such as those of a release. A person, a program, a webhook, a trigger or a schedule starts them.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Job {
    /// The cluster that the targets `cluster` and `last-node` refer to. Empty: it is chosen at each start.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The values to ask for at the start. All scripts get them, and so do other actions with a parameter of the same name. A saved
    /// action gets a secret value only through such a parameter.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parameters: Vec<Parameter>,
    /// Makes the job a rollout: this many hosts run all steps before the next batch begins. A step with a target of its own runs once,
    /// before or after the batches, unless it has `runs: in-batches`. Default: `25%` for a release, and otherwise `none`.
    pub batch: Option<BatchSize>,
    /// The size of a first batch, in which no host may fail. Default: 1 for a release without `batch`.
    pub canary: Option<u32>,
    /// With `batch`: the job stops once more hosts than this have failed. Default: 0, so the first failure stops it.
    pub max_failures: Option<HostCount>,
    /// With `batch`: hosts are out of service while steps work on them, and their alerts wait. They serve again before a `verify`.
    /// Default: `true` for a release.
    pub drain: Option<bool>,
    /// With `batch`: a changed host must pass the cluster's health check, and each of its probes, exporters, JVMs and servers that
    /// worked before its batch. Default: `true` for a release.
    pub checks: Option<bool>,
    /// The checks that are left out: the name of a counter, or `PACK:SERVER` for a server or a JVM. `*` stands for any text.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skip_checks: Vec<String>,
    /// How long a changed host may take to pass its checks. Default: 2m.
    pub check_timeout: Option<Span>,
    /// With `batch`: the job stops and rolls back if any alert begins on a host that it has changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stop_on_alert: bool,
    /// What runs, one step after the other: 1 to 64.
    pub steps: Vec<Step>,
    /// If an earlier run has not ended, a new one waits (`queue`), is refused (`skip`), or begins at once (`allow`). With
    /// `queue-by-cluster`, it waits only for runs in its own cluster. A release always waits for its cluster's other releases.
    /// Default: `queue-by-cluster` for a release, and otherwise `queue`.
    pub overlap: Option<JobOverlap>,
    /// The refs that a start may choose for its projects, such as `v*`. An empty list: none. Absent: all for operators, but only the
    /// project's own under a grant for the job.
    pub refs: Option<Vec<String>>,
    /// The receivers (email or webhook actions) to notify when a step waits for approval, or a run started by the webhook fails.
    /// Absent: the default receivers from the settings. An empty list: nobody is notified.
    #[schema(value_type = Option<Vec<String>>)]
    pub notify: Option<Vec<Name>>,
    /// Lets GitHub, GitLab, Alertmanager or any program with a secret start the job, at `/api/v1/jobs/NAME/webhook`.
    pub webhook: Option<JobWebhook>,
    /// Makes the job a release: the cluster remembers the job's last successful run. Before a new machine serves, it gets
    /// that run's steps for the cluster, with the same values.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub release: bool,
    /// Lets a release keep its stored files and pushed projects as they were when it was started. Otherwise it keeps each from its first use.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pin_files: bool,
    /// Another job with `release`. A new host gets that job's release before this one, whichever has run last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub after: Option<Name>,
    /// With `previous`, the hosts that a failed release has changed get the cluster's previous release again. With `none`, they don't.
    /// Default: `previous`.
    pub rollback: Option<JobRollback>,
    /// With `release`: the parameters that belong to a cluster, such as the name of its stage. A promotion does not carry them.
    /// A cluster keeps its present value, unless a start gives another.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub per_cluster: Vec<String>,
}

impl Job {
    fn pace(&self) -> Result<Option<Pace>, FieldError> {
        let (batch, canary) = match self.batch {
            Some(BatchSize::Count(count)) => (Some(count.into()), self.canary),
            None if self.release => (Some(RELEASE_BATCH), self.canary.or(Some(1))),
            Some(BatchSize::None(_)) | None => (None, self.canary),
        };
        if batch.is_some() || canary.is_some() {
            return Ok(Some(Pace {
                batch,
                canary: canary.unwrap_or(0),
                max_failures: self.max_failures.unwrap_or(HostCount::Hosts(0)).into(),
                drains: self.drain.unwrap_or(self.release && batch.is_some()),
                stops_on_alert: self.stop_on_alert,
            }));
        }
        let fields = [
            ("max_failures", self.max_failures.is_some()),
            ("drain", self.drain == Some(true)),
            ("checks", self.checks == Some(true)),
            ("stop_on_alert", self.stop_on_alert),
        ];
        let of_job = fields.into_iter().find(|(_, is_given)| *is_given).map(|(field, _)| format!("/{field}"));
        let of_step = self.steps.iter().enumerate().find_map(|(position, step)| match step {
            Step { hosts: Some(_), .. } => Some(format!("/steps/{position}/hosts")),
            Step { repairs: true, .. } => Some(format!("/steps/{position}/repairs")),
            Step { runs: Some(StepRuns::InBatches), .. } => Some(format!("/steps/{position}/runs")),
            _ => None,
        });
        of_job.or(of_step).map_or(Ok(None), |pointer| Err(FieldError::new(pointer, NEEDS_BATCHES)))
    }

    fn check_action(&self, pace: Option<Pace>) -> Result<Option<CheckAction>, FieldError> {
        if self.checks.unwrap_or(self.release && pace.is_some()) {
            let timeout = self.check_timeout.map_or(CheckAction::default().timeout, Into::into);
            return Ok(Some(CheckAction { skipped: self.skip_checks.clone(), timeout }));
        }
        let fields = [
            ("/skip_checks", !self.skip_checks.is_empty()),
            ("/check_timeout", self.check_timeout.is_some()),
        ];
        let given = fields.into_iter().find(|(_, is_given)| *is_given);
        given.map_or(Ok(None), |(field, _)| {
            Err(FieldError::new(field, "this is for a job with `batch` and `checks: true`"))
        })
    }
}

/// Whether a step without a target runs on the hosts of its job.
fn defaults_to_cluster(step: &rscaler_model::Step, pace: Option<Pace>) -> bool {
    pace.is_some() || step.inline.is_some()
}

/// What a new run of a job does if an earlier one has not ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum JobOverlap {
    /// It is refused.
    Skip,
    /// It waits for the earlier runs of the job, in any cluster.
    Queue,
    /// It begins at once.
    Allow,
    /// It waits for the earlier runs of the job in its cluster.
    QueueByCluster,
}

/// What a release does by itself if it fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum JobRollback {
    /// It installs the previous release on the hosts that it has changed.
    Previous,
    /// It leaves them as they are. This is for steps that can't install an earlier version.
    None,
}

/// Which requests start a job, and with which values. A field of the body is named by its path, such as `repository.name`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct JobWebhook {
    /// The secret that the sender must present: the text itself, or `{secret: NAME}`.
    secret: Credential,
    /// Only these events of GitHub or GitLab, such as `push` or `Tag Push Hook`. Empty: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    events: Vec<String>,
    /// Only requests in which each of these fields has one of its values. `*` stands for any text.
    #[serde(default, rename = "match", skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(example = json!({"ref": "refs/tags/v*"}))]
    conditions: BTreeMap<String, OneOrMore>,
    /// For each parameter, the field that has its value.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(example = json!({"version": "ref_name"}))]
    with: BTreeMap<String, String>,
    /// The field that has the branch, tag or commit for the job's projects.
    #[serde(default, rename = "ref", skip_serializing_if = "Option::is_none")]
    reference: Option<String>,
}

impl Document for Job {
    const KIND: Kind = Kind::Job;
    const FILTERS: &'static [Filter<rscaler_model::Job>] =
        &[("cluster", "Only jobs of this cluster.", |job, _, name| {
            job.cluster.as_ref().is_some_and(|cluster| cluster.as_str() == name)
        })];
    type Content = rscaler_model::Job;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let pace = self.pace().map_err(|error| vec![error])?;
        let check = self.check_action(pace).map_err(|error| vec![error])?;
        let Job { cluster, parameters, mut steps, refs, notify, webhook, release, pin_files, .. } = self;
        for step in steps.iter_mut().filter(|step| release && step.verify.is_some()) {
            step.strict.get_or_insert(true);
        }
        let mut steps = Step::convert_each(steps, &parameters)?;
        for step in &mut steps {
            if step.target == Target::Nowhere && defaults_to_cluster(step, pace) {
                step.target = Target::Cluster;
            }
            let result = step.options.result.as_ref();
            step.options.has_secret_result |=
                parameters.iter().any(|parameter| parameter.secret && Some(&parameter.name) == result);
        }
        let overlap =
            self.overlap.unwrap_or(if release { JobOverlap::QueueByCluster } else { JobOverlap::Queue });
        let queues_by_cluster = overlap == JobOverlap::QueueByCluster;
        let overlap = match overlap {
            JobOverlap::Skip => Overlap::Skip,
            JobOverlap::Queue | JobOverlap::QueueByCluster => Overlap::Queue,
            JobOverlap::Allow => Overlap::Allow,
        };
        let parameters = parameters.into_iter().map(Into::into).collect();
        let mut job = rscaler_model::Job {
            cluster,
            parameters,
            steps,
            overlap,
            refs,
            notify,
            webhook: None,
            is_release: release,
            pins_files: pin_files,
            after: self.after,
            per_cluster: self.per_cluster,
            queues_by_cluster,
            rolls_back: self.rollback.map_or(release, |rollback| rollback == JobRollback::Previous),
            pace,
            checks: JobChecks::Unstated,
        };
        match check {
            Some(action) => job.checks = JobChecks::On(action),
            None if job.depends_on_defaults() => job.checks = JobChecks::Off,
            None => {}
        }
        let Some(JobWebhook { secret, events, conditions, with, reference }) = webhook else {
            return Ok(Fields::Ready(Spec::Job(Box::new(job))));
        };
        if matches!(&secret, Credential::Text(text) if text.trim().is_empty()) {
            return Err(vec![FieldError::new(
                "/webhook/secret",
                "with an empty secret, anybody could start the job",
            )]);
        }
        Ok(Fields::Credentials(Box::new(move |seal| {
            let secret = seal("webhook/secret", Some(secret))?;
            let conditions = conditions.into_iter().map(|(path, patterns)| (path, patterns.0)).collect();
            job.webhook = Some(rscaler_model::JobWebhook { secret, events, conditions, with, reference });
            Ok(Spec::Job(Box::new(job)))
        })))
    }

    fn show(job: &rscaler_model::Job) -> Self {
        let webhook = job.webhook.clone().map(|webhook| JobWebhook {
            secret: webhook.secret.as_ref().map_or(Credential::Set, Into::into),
            events: webhook.events,
            conditions: webhook
                .conditions
                .into_iter()
                .map(|(path, patterns)| (path, OneOrMore(patterns)))
                .collect(),
            with: webhook.with,
            reference: webhook.reference,
        });
        let pace = job.pace;
        let batch = pace.and_then(|pace| pace.batch).map(|count| BatchSize::Count(count.into()));
        let check = job.checks.action();
        // A release shows each of these fields that applies to it, because they have other defaults than in other jobs.
        let flag = |is_set: bool, applies: bool| (is_set || job.is_release && applies).then_some(is_set);
        Job {
            cluster: job.cluster.clone(),
            batch: batch.or(job.is_release.then_some(BatchSize::None(NoBatches::None))),
            canary: pace.map(|pace| pace.canary).filter(|hosts| *hosts > 0),
            max_failures: pace
                .map(|pace| pace.max_failures.into())
                .filter(|count| *count != HostCount::Hosts(0)),
            drain: flag(pace.is_some_and(|pace| pace.drains), batch.is_some()),
            checks: flag(check.is_some(), pace.is_some()),
            skip_checks: check.map(|check| check.skipped.clone()).unwrap_or_default(),
            check_timeout: check
                .map(|check| check.timeout)
                .filter(|timeout| *timeout != CheckAction::default().timeout)
                .map(Into::into),
            stop_on_alert: pace.is_some_and(|pace| pace.stops_on_alert),
            parameters: job.parameters.iter().map(Into::into).collect(),
            steps: job.steps.iter().map(|step| show_step(step, job)).collect(),
            overlap: Some(match job.overlap {
                Overlap::Skip => JobOverlap::Skip,
                Overlap::Queue if job.queues_by_cluster => JobOverlap::QueueByCluster,
                Overlap::Queue => JobOverlap::Queue,
                Overlap::Allow => JobOverlap::Allow,
            }),
            refs: job.refs.clone(),
            notify: job.notify.clone(),
            webhook,
            release: job.is_release,
            pin_files: job.pins_files,
            after: job.after.clone(),
            per_cluster: job.per_cluster.clone(),
            rollback: job.is_release.then_some(if job.rolls_back {
                JobRollback::Previous
            } else {
                JobRollback::None
            }),
        }
    }
}

fn show_step(step: &rscaler_model::Step, job: &rscaler_model::Job) -> Step {
    // A release shows the target of an action with any `batch`, so a change of that field doesn't seem to change its steps.
    let pace = job.pace.filter(|_| !job.is_release);
    let is_default = step.target == Target::Cluster && defaults_to_cluster(step, pace);
    let mut shown = Step::from(step);
    if job.is_release && shown.verify.is_some() {
        shown.strict.get_or_insert(false);
    }
    if is_default { Step { target: None, ..shown } } else { shown }
}

/// The fields `job` and `with` of a trigger or a schedule.
pub(super) fn show_call(call: Option<&JobCall>) -> (Option<Name>, Arguments) {
    call.map(|call| (Some(call.name.clone()), show_arguments(&call.with))).unwrap_or_default()
}

/// Converts the fields `job` and `with` of a document that has these steps. This is the reverse of [`show_call`].
pub(super) fn convert_call(
    job: Option<Name>,
    with: Arguments,
    steps: &[rscaler_model::Step],
) -> Result<Option<JobCall>, Vec<FieldError>> {
    match job {
        None if with.is_empty() => Ok(None),
        None => {
            Err(vec![FieldError::new("/with", "this goes with `job`; each step has a `with` of its own")])
        }
        Some(_) if !steps.is_empty() => Err(vec![FieldError::new("/job", "give `job` or `steps`, not both")]),
        Some(name) => {
            let with = with.into_iter().map(|(name, argument)| (name, argument.into())).collect();
            Ok(Some(JobCall { name, with }))
        }
    }
}
