//! Starts of jobs, and what their runs show.

use rscaler_model::{JobChoices, JobRun, LeftOutFor, MachineStage, Name, NodeSelector};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Argument, Arguments, Labels, LastRun, Target, When, show_arguments};

/// What the start of a job chooses.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct JobRequest {
    /// Values for the parameters of the job.
    #[serde(skip_serializing_if = "Arguments::is_empty")]
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// The cluster, for a job that has none of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The host for steps with the target `node`, `firing-node` or `other-nodes`. Without such a step, it is like one of `nodes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// Only these hosts: at most 32 names, which may contain `*` and `?`. One that begins with `!` leaves hosts out. A step that names
    /// its host, or whose hosts are in another cluster, uses only these exclusions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// Only hosts with these labels, such as `zone=a,role!=canary`.
    #[serde(skip_serializing_if = "Labels::is_empty")]
    #[schema(value_type = String)]
    pub labels: Labels,
    /// The branch, tag or commit of the projects that come from git. It counts only for this run.
    #[serde(rename = "ref", skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// Playbooks run only tasks with one of these tags, in place of the tags of their actions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// Playbooks also skip tasks with one of these tags.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skip_tags: Vec<String>,
    /// Playbooks only show what would change, and all other steps are skipped.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub check: bool,
}

impl JobRequest {
    /// Returns the hosts, ref, tags and check mode that the request has chosen.
    pub fn choices(&self) -> JobChoices {
        let JobRequest { reference, tags, skip_tags, check, nodes, labels, .. } = self.clone();
        let hosts = NodeSelector { cluster: None, names: nodes, labels: labels.0 };
        JobChoices { reference, tags, skip_tags, check, hosts, ..JobChoices::default() }
    }
}

/// The hosts to which a start has narrowed its run.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Narrowing {
    /// Names and patterns. Those that begin with `!` leave hosts out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// Conditions on their labels.
    #[serde(skip_serializing_if = "Labels::is_empty")]
    #[schema(value_type = String)]
    pub labels: Labels,
}

impl Narrowing {
    pub(super) fn of(choices: &JobChoices) -> Option<Narrowing> {
        let NodeSelector { names, labels, .. } = &choices.hosts;
        choices.narrows().then(|| Narrowing { nodes: names.clone(), labels: Labels(labels.clone()) })
    }
}

/// What a job would do if it were started now.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct JobPlan {
    /// Its steps, in order.
    pub steps: Vec<PlannedStep>,
    /// The runs of the job that have not ended. In a queue by cluster: the runs of any job that it would wait for.
    pub open_runs: Vec<u64>,
    /// In a rollout: the hosts of its first 100 batches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<Vec<String>>)]
    pub batches: Vec<Vec<Name>>,
    /// In a rollout: the indexes of the steps that run in each batch. The others run once.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub batch_steps: Vec<u32>,
    /// What is probably not meant, although the job can start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// A step of a plan.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct PlannedStep {
    /// The name of its action; absent if the step holds its script, or has `verify` or `reboot`.
    #[schema(value_type = Option<String>)]
    pub action: Option<Name>,
    /// What people call it: the name of its action, the comment with which its script begins, or a short first line.
    pub title: String,
    /// What the action does, in one line.
    pub summary: String,
    /// Where it runs. Absent if it needs no host, or if its script chooses.
    pub target: Option<Target>,
    /// Whether its script chooses the hosts.
    pub script_chooses: bool,
    /// On how many hosts it would run.
    pub count: usize,
    /// The first 1000 of them, in their order.
    #[schema(value_type = Vec<String>)]
    pub nodes: Vec<Name>,
    /// The hosts of its target on which it would not run.
    pub left_out: Vec<LeftOutNode>,
    /// The values that it gets.
    #[schema(value_type = BTreeMap<String, Argument>)]
    pub with: Arguments,
    /// After which results of the earlier steps it runs.
    pub when: When,
    /// Whether the step waits for a person's approval.
    pub approve: bool,
    /// Whether check mode skips it, or the start leaves out all its hosts.
    pub skipped: bool,
    /// Why it would fail, with the hosts as they are now.
    pub problem: Option<String>,
}

/// A host that fits the target of a step, and on which the step does not run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct LeftOutNode {
    /// The index of the step, counted from 0.
    pub step: u32,
    /// The name of the host.
    #[schema(value_type = String)]
    pub node: Name,
    /// Why it is left out.
    pub reason: String,
}

impl From<&rscaler_model::LeftOut> for LeftOutNode {
    fn from(left_out: &rscaler_model::LeftOut) -> LeftOutNode {
        let reason = match left_out.stage {
            _ if left_out.reason == Some(LeftOutFor::Cordoned) => "it is cordoned",
            _ if left_out.reason == Some(LeftOutFor::Muted) => "it is muted",
            _ if left_out.reason == Some(LeftOutFor::Unreachable) => {
                "it does not answer or is unhealthy, and gets this release before it serves again"
            }
            _ if left_out.reason == Some(LeftOutFor::OtherCluster) => {
                "it is not in the cluster that the start has chosen"
            }
            MachineStage::Leaving => "it is being removed",
            MachineStage::InService => {
                "it is being replaced, another run has drained it, or it came into service after this release had begun"
            }
            _ => "it is still being set up",
        };
        LeftOutNode { step: left_out.step, node: left_out.node.clone(), reason: reason.to_string() }
    }
}

/// What a job is doing, and what it did last.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct JobState {
    /// The name of the job.
    #[schema(value_type = String)]
    pub name: Name,
    /// Its runs that have not ended, oldest first.
    pub open_runs: Vec<u64>,
    /// Its newest run, if that is still kept.
    pub last_run: Option<LastRun>,
    /// The `outcome` of that run, if it has one. For an automatic rollback, that of the failed release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<String>,
    /// The title of each of its steps.
    pub step_titles: Vec<String>,
}

impl JobState {
    /// Creates the state of a job, without an `outcome`.
    pub fn new(
        name: Name,
        open_runs: Vec<u64>,
        last_run: Option<LastRun>,
        step_titles: Vec<String>,
    ) -> JobState {
        JobState { name, open_runs, last_run, outcome: None, step_titles }
    }
}

/// What has become of a request to the webhook of a job.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct WebhookAnswer {
    /// The runs that it has started.
    pub runs: Vec<u64>,
    /// The runs that an earlier delivery of the same request has started.
    pub repeated: Vec<u64>,
    /// Why it has started no run, or none for some of its alerts.
    pub ignored: Vec<String>,
}

impl From<&JobRun> for JobRequest {
    fn from(job: &JobRun) -> JobRequest {
        let JobChoices { reference, tags, skip_tags, check, .. } = job.choices.clone();
        JobRequest {
            with: show_arguments(&job.with),
            cluster: None,
            node: None,
            // A run shows its hosts and labels in its `Narrowing` instead.
            nodes: Vec::new(),
            labels: Labels::default(),
            reference,
            tags,
            skip_tags,
            check,
        }
    }
}
