pub(super) mod ec2_check;
pub(super) mod reclaim;
pub(super) mod service;
pub(super) mod trials;

use std::collections::BTreeMap;

use rscaler_model::{MachineSource, Name, Timestamp, Want};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::documents::variants::same_variants;
use super::{Absence, ClusterRelease, Span, Time};

/// How many hosts a cluster has and should have, and why.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ClusterScaling {
    /// The name of the cluster that this status describes.
    #[schema(value_type = String)]
    pub cluster: Name,
    /// The name of the cluster's scaling policy; absent if it has none.
    #[schema(value_type = Option<String>)]
    pub policy: Option<Name>,
    /// How many hosts it should have. Absent without a policy.
    pub desired: Option<u32>,
    /// How many hosts should get requests: those in service, and those that the load balancers keep although they are not.
    pub actual: u32,
    /// Its present minimum number of hosts.
    pub min: Option<u32>,
    /// Its present maximum number of hosts.
    pub max: Option<u32>,
    /// How many hosts are being added.
    pub coming: u32,
    /// How many hosts are being removed.
    pub leaving: u32,
    /// How many hosts are being added or removed.
    pub in_flight: u32,
    /// What it does now and why, in a sentence.
    pub explanation: String,
    /// When the cooldown ends.
    pub cooldown_until: Option<Time>,
    /// The run that should have made a missing host, if it failed.
    pub failed_run: Option<u64>,
    /// What each rule wants, in the order of the policy.
    pub rules: Vec<RuleWant>,
    /// How many hosts it will probably need in each of the next 24 hours, going by the last three weeks.
    pub forecast: Vec<Forecast>,
    /// Whether all machines are being replaced.
    pub renewal: Option<Renewal>,
    /// Whether the policy only records what it would do.
    pub dry_run: bool,
    /// The last decisions, newest first.
    pub decisions: Vec<ScalingDecision>,
    /// The machines that rscaler has made or makes for it, by the names of their hosts.
    pub machines: Vec<Machine>,
    /// Its last release, which new machines get before they serve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<ClusterRelease>,
    /// The last releases of other jobs, oldest first. New machines get these before that one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_releases: Vec<ClusterRelease>,
    /// What keeps the policy from doing its work, each in a sentence. The `explanation` has them, too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// Those of the leaving machines that have never served: they have failed on their way, or their orders were withdrawn.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub given_up: Vec<Name>,
    /// Until when the number of hosts that a person has set holds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held_until: Option<Time>,
    /// The hosts that are set up but out of service, each with its reasons; at most 100.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(value_type = BTreeMap<String, Vec<Absence>>)]
    pub out_of_service: BTreeMap<Name, Vec<Absence>>,
    /// After a restore, the hosts whose machines belong to the control plane that was backed up, until they are reclaimed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub disowned: Vec<Name>,
    /// Why the cluster is not as it should be, or why rscaler holds back. `explanation` has the same in sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<ScalingReason>,
    /// If the cluster has load balancers: whether each host is in them, and why. At most 1,000 hosts, the unusual ones first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<HostPlacement>,
}

/// Whether a host is in its cluster's load balancers, and why.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct HostPlacement {
    /// The host's name.
    #[schema(value_type = String)]
    pub host: Name,
    /// `healthy`, `failing`, `unknown`, or `not checked` if the cluster has no health check.
    pub health: String,
    /// Whether the load balancers may send it requests now.
    pub in_balancer: bool,
    /// The rule that has decided: `in-service`, `too-few-serve`, `leaves-later`, `last-serving` or `last-resort` for a host that
    /// belongs in the load balancers, and otherwise `cordoned`, `stopped`, `outdated`, `drained`, `stranded`, `awaits-reading`,
    /// `failing`, `on-trial`, `silent`, `relapsed` or `changing`. Later versions may add others.
    pub rule: String,
    /// The rule in words.
    pub detail: String,
}

/// A finding of the planner for clusters.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ScalingReason {
    /// `all-unhealthy`, `overloaded`, `failing`, `untried`, `most-unreadable`, `unreadable`, `relapsed`, `replacement-deferred`, `machine-limit`, `pool-full`,
    /// `awaits-successor`, `kept-for-worse`, `list-kept` or `balancer-cordoned`. Later versions may add others.
    pub reason: String,
    /// The first host that it applies to.
    #[schema(value_type = String)]
    pub host: Name,
    /// How many hosts it applies to.
    pub count: u32,
    /// Whether hosts that count towards the cluster's size are not known to work. `rscaler wait` goes on waiting then.
    pub degraded: bool,
    /// The reason as a sentence.
    pub detail: String,
}

/// What a rule of a scaling policy wants.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct RuleWant {
    /// The rule in a few words, such as `avg of load1 near 2`.
    pub rule: String,
    /// How many hosts it wants. Absent if it has no opinion or no data.
    pub nodes: Option<u32>,
    /// How many hosts it recommends, if it only gives advice.
    pub advice: Option<u32>,
    /// The value that it has measured for the cluster.
    pub value: Option<f64>,
    /// Whether it has no data. The cluster does not shrink then.
    pub no_data: bool,
}

/// The replacement of all machines of a cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Renewal {
    /// How many machines it has still to replace.
    pub left: u32,
    /// Whether it undoes another renewal.
    pub undoing: bool,
    /// A new host that is warming up or fails. No old machine is removed until it works.
    #[schema(value_type = Option<String>)]
    pub waits_for: Option<Name>,
    /// How many at once.
    pub batch: u32,
    /// Whether it is paused.
    pub paused: bool,
}

/// A decision about the number of a cluster's hosts.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ScalingDecision {
    /// When it was made.
    pub at: Time,
    /// The number of hosts before.
    pub from: u32,
    /// The number of hosts from then on.
    pub to: u32,
    /// Why the number of hosts was changed, as text for people.
    pub reason: String,
    /// What each rule measured and wanted at that time. Empty if a person or a schedule has decided.
    pub inputs: Vec<RuleWant>,
    /// Whether the policy only recorded it.
    pub dry_run: bool,
}

/// A machine that rscaler has made for a host.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Machine {
    /// The name of the machine's host. The name is reserved before the host exists.
    #[schema(value_type = String)]
    pub node: Name,
    /// The stage that the machine has reached, from `reserved` to `leaving`.
    pub stage: MachineStage,
    /// When the machine entered this stage.
    pub since: Time,
    /// When its place in the cluster was reserved.
    pub created: Time,
    /// The EC2 profile with which it was launched. Absent for other machines.
    #[schema(value_type = Option<String>)]
    pub ec2_profile: Option<Name>,
    /// The provider's id, such as `i-0123456789abcdef0`.
    pub instance: Option<String>,
    /// Its kind and place, such as `t3.small, eu-west-1a`.
    pub details: String,
    /// The run that makes or removes it.
    pub run: Option<u64>,
    /// Why another machine is to take its place: `unreachable`, `impaired`, `renewed`, `surplus`, `unhealthy`,
    /// `interrupted`, `requested` or `outdated`.
    pub replaced_because: Option<ReplaceReason>,
    /// What it waits for while it comes or leaves.
    #[serde(default)]
    pub waiting: Option<MachineWait>,
}

/// What a machine waits for.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct MachineWait {
    /// The reason as text for people, such as `port 22 refuses connections`.
    pub reason: String,
    /// Since when it waits for this reason.
    pub since: Time,
}

/// How far a machine has come: its place is `reserved`, the provider was asked (`requested`), it has `started`, a peer can log in
/// (`reachable`), it is set up (`configured`), `in-service`, or `leaving`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MachineStage {
    /// Its name and its place in the cluster are reserved.
    Reserved,
    /// The provider was asked to make it.
    Requested,
    /// The machine runs and has an address, but no peer has logged in yet.
    Started,
    /// A peer has logged in.
    Reachable,
    /// It is set up.
    Configured,
    /// It takes part in the work of its cluster.
    InService,
    /// It is being removed.
    Leaving,
}

/// Why a machine is replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ReplaceReason {
    /// No peer has reached its host for a while.
    Unreachable,
    /// The provider reports that it does not work.
    Impaired,
    /// All machines of the cluster are renewed.
    Renewed,
    /// It was made to replace another machine, which stays after all.
    Surplus,
    /// A load balancer or the policy finds it unhealthy, or EC2 is going to retire it.
    Unhealthy,
    /// It is a spot instance that EC2 takes back.
    Interrupted,
    /// A person has asked for it.
    Requested,
    /// It could not get a release of its cluster.
    Outdated,
}

same_variants! {
    MachineStage { Reserved, Requested, Started, Reachable, Configured, InService, Leaving }
    ReplaceReason { Unreachable, Impaired, Renewed, Surplus, Unhealthy, Interrupted, Requested, Outdated }
}

impl Machine {
    /// Converts a machine from its replicated form.
    pub fn new(node: &Name, machine: &rscaler_model::Machine) -> Machine {
        Machine {
            node: node.clone(),
            stage: machine.stage.into(),
            since: machine.since.into(),
            created: machine.created.into(),
            ec2_profile: match &machine.source {
                MachineSource::Ec2(profile) => Some(profile.clone()),
                MachineSource::Demo | MachineSource::Profile(_) => None,
            },
            instance: machine.instance.clone(),
            details: machine.details.clone(),
            run: machine.run.map(|run| run.0),
            replaced_because: machine.replace.map(Into::into),
            waiting: None,
        }
    }
}

impl From<&rscaler_model::ScalingDecision> for ScalingDecision {
    fn from(decision: &rscaler_model::ScalingDecision) -> Self {
        let rscaler_model::ScalingDecision { at, from, to, reason, inputs, dry_run } = decision.clone();
        ScalingDecision {
            at: at.into(),
            from,
            to,
            reason: crate::old_wording::scaling_reason(&reason),
            inputs: inputs.into_iter().map(Into::into).collect(),
            dry_run,
        }
    }
}

impl From<rscaler_model::RuleInput> for RuleWant {
    fn from(rscaler_model::RuleInput { rule, value, want }: rscaler_model::RuleInput) -> RuleWant {
        let advice = if let Want::Advice(nodes) = want { Some(nodes) } else { None };
        RuleWant { rule, nodes: want.nodes(), advice, value, no_data: want == Want::NoData }
    }
}

/// How many hosts a cluster should have.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Desired {
    /// The number of hosts. Rules of the scaling policy may change it again.
    pub desired: u32,
    /// For this time, neither rules nor schedules change it: at most 366d.
    #[serde(default, rename = "for", skip_serializing_if = "Option::is_none")]
    pub hold: Option<Span>,
}

/// How all machines of a cluster are replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RenewalRequest {
    /// `start`, `pause`, `resume`, `cancel` or `undo`.
    #[serde(default)]
    pub change: RenewalStep,
    /// How many machines are replaced at once.
    #[serde(default = "one")]
    #[schema(default = 1)]
    pub batch: u32,
}

fn one() -> u32 {
    1
}

/// What to do with the renewal of a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RenewalStep {
    /// Begin to replace all machines.
    #[default]
    Start,
    /// Remove no further old machine.
    Pause,
    /// Continue a paused renewal.
    Resume,
    /// End it. Machines that are not replaced yet stay.
    Cancel,
    /// End it, and replace the machines that it has made. Restore what they are made from first, such as the image of the EC2 profile.
    Undo,
}

/// A request to find out what a scaling policy would have done.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct TestScaling {
    /// How far back to look, at most 366d. Default: 1d.
    pub since: Option<Span>,
}

/// What a scaling policy would have done.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ScalingTest {
    /// The name of the scaling policy that was tested.
    #[schema(value_type = String)]
    pub policy: Name,
    /// The time of the first sample that was used.
    pub from: Time,
    /// The end of the tested time range.
    pub to: Time,
    /// How many hours its hosts would have run, altogether.
    pub node_hours: f64,
    /// How many hours the hosts that there were have run, altogether.
    pub real_node_hours: f64,
    /// How many hosts there would have been and how many there were, oldest first; at most 360 times.
    pub sizes: Vec<TestedSize>,
    /// What it would have decided, oldest first; at most 1000.
    pub decisions: Vec<ScalingDecision>,
    /// For each of the next 24 hours, the hosts that were needed in the same hour of earlier weeks. Empty if less than six
    /// days were tested.
    pub forecast: Vec<Forecast>,
    /// For how many minutes the policy's hosts would have been above a target. `null` if it has no rule of type `target`.
    #[serde(default)]
    pub minutes_above_target: Option<f64>,
    /// The same for the hosts that there were.
    #[serde(default)]
    pub real_minutes_above_target: Option<f64>,
}

/// The most hosts from a time until the next one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct TestedSize {
    /// When this part of the tested time begins.
    pub at: Time,
    /// How many the policy would have had.
    pub nodes: u32,
    /// How many the cluster had.
    pub real_nodes: u32,
}

/// How many hosts a cluster will probably need in an hour.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Forecast {
    /// The start of the hour.
    pub at: Time,
    /// The number of hosts.
    pub nodes: u32,
}

impl Forecast {
    /// The forecast for the 24 hours after this one.
    pub fn next_day(demand: &rscaler_model::Demand, now: Timestamp) -> Vec<Forecast> {
        let hour = std::time::Duration::from_secs(3600);
        demand
            .forecast(now + hour, now + hour * 24)
            .map(|(at, nodes)| Forecast { at: at.into(), nodes })
            .collect()
    }
}
