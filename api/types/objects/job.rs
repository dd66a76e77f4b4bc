use std::collections::BTreeMap;

use rscaler_model::{JobCall, Kind, Name, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    Arguments, Credential, Document, FieldError, Fields, Filter, OneOrMore, Overlap, Parameter, Step,
    show_arguments,
};

/// Steps with parameters, such as those of a release. A person, a program, a webhook, a trigger or a schedule starts them.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Job {
    /// The cluster that the targets `cluster` and `last-node` refer to. Empty: each start names it.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The values that it asks for. Each reaches the steps whose action has a parameter of the same name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parameters: Vec<Parameter>,
    /// The actions that run, one after the other: 1 to 64.
    pub steps: Vec<Step>,
    /// If an earlier run has not ended, a new one waits (`queue`, the default), is refused (`skip`), or begins at once (`allow`).
    #[serde(default = "queue")]
    #[schema(default = "queue")]
    pub overlap: Overlap,
    /// The refs that a start may choose for its projects, such as `v*`. Absent: all. An empty list: none.
    pub refs: Option<Vec<String>>,
    /// Actions of type email or webhook that send a message when a step waits for approval, and when a run of its webhook fails.
    /// Absent: the default receivers from the settings. An empty list: nobody is notified.
    #[schema(value_type = Option<Vec<String>>)]
    pub notify: Option<Vec<Name>>,
    /// Lets GitHub, GitLab, Alertmanager or any program that knows a secret start it, at `/api/v1/jobs/NAME/webhook`.
    pub webhook: Option<JobWebhook>,
    /// Makes the job a release: the cluster remembers the job's last successful run. Before a new machine serves, it gets
    /// that run's steps for the cluster, with the same values.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub release: bool,
    /// Lets a release keep its stored files and pushed projects as they were when it began. Otherwise new hosts get their current versions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pin_files: bool,
}

fn queue() -> Overlap {
    Overlap::Queue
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
        let Job { cluster, parameters, steps, overlap, refs, notify, webhook, release, pin_files } = self;
        let steps = Step::convert_all(steps)?;
        let overlap = overlap.into();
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
        };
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
        Job {
            cluster: job.cluster.clone(),
            parameters: job.parameters.iter().map(Into::into).collect(),
            steps: Step::show_all(&job.steps),
            overlap: job.overlap.into(),
            refs: job.refs.clone(),
            notify: job.notify.clone(),
            webhook,
            release: job.is_release,
            pin_files: job.pins_files,
        }
    }
}

/// The fields `job` and `with` of a trigger or a schedule.
pub(super) fn show_call(call: Option<&JobCall>) -> (Option<Name>, Arguments) {
    call.map(|call| (Some(call.name.clone()), show_arguments(&call.with))).unwrap_or_default()
}

/// The reverse of [`show_call`], for a document with these steps.
pub(super) fn convert_call(
    job: Option<Name>,
    with: Arguments,
    steps: &[rscaler_model::Step],
) -> Result<Option<JobCall>, Vec<FieldError>> {
    let wrong = |pointer, detail| Err(vec![FieldError::new(pointer, detail)]);
    match job {
        None if with.is_empty() => Ok(None),
        None => wrong("/with", "this goes with `job`; each step has a `with` of its own"),
        Some(_) if !steps.is_empty() => wrong("/job", "give `job` or `steps`, not both"),
        Some(name) => {
            let with = with.into_iter().map(|(name, argument)| (name, argument.into())).collect();
            Ok(Some(JobCall { name, with }))
        }
    }
}
