//! The AWS target groups among a cluster's balancers, and the changes at AWS that rscaler has yet to undo.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{KIB, Machine, Name, Registration, ValidationErrors, level, stored};

/// A cluster may have at most this many target groups.
const GROUPS_MAX: usize = 16;

/// An entry of a cluster's `balancers` that names a target group.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TargetGroup {
    /// Identifies the target group.
    pub arn: String,
    /// The profile with the credentials for hosts that rscaler has not launched. With `None`, the cluster's own profile is used.
    pub ec2_profile: Option<Name>,
    /// The entry's index in the document, which has steps and target groups in one list.
    pub position: u32,
}

/// Converts a JSON pointer into `steps` to a pointer into `balancers`. The index may grow, because `balancers` also lists target groups.
pub fn pointer_in_balancers(groups: &[TargetGroup], pointer: &str) -> String {
    let index = pointer.strip_prefix("/steps/").and_then(|rest| rest.split('/').next()?.parse::<u32>().ok());
    let Some(index) = index else { return pointer.replacen("/steps", "/balancers", 1) };
    let position = groups.iter().fold(index, |at, group| at + u32::from(group.position <= at));
    pointer.replacen(&format!("/steps/{index}"), &format!("/balancers/{position}"), 1)
}

pub(crate) fn check(groups: &[TargetGroup], errors: &mut ValidationErrors) {
    errors.require(groups.len() <= GROUPS_MAX, "/balancers", "at most 16 target groups");
    let mut seen = BTreeSet::new();
    for group in groups.iter().take(GROUPS_MAX) {
        let pointer = format!("/balancers/{}/target_group", group.position);
        errors.require(
            is_target_group_arn(&group.arn),
            &pointer,
            "give an ARN, such as `arn:aws:elasticloadbalancing:REGION:ACCOUNT:targetgroup/NAME/ID`",
        );
        errors.require(seen.insert(&group.arn), &pointer, "an earlier entry names this target group");
        errors.require(
            group.ec2_profile == groups[0].ec2_profile,
            &format!("/balancers/{}/ec2_profile", group.position),
            "all target groups of a cluster need the same `ec2_profile`",
        );
    }
}

fn is_target_group_arn(text: &str) -> bool {
    let parts: Vec<&str> = text.split(':').collect();
    let ["arn", _, "elasticloadbalancing", _, _, resource] = parts[..] else { return false };
    // Allow only plain characters, because the ARN is inserted into the IAM policy, where `*` and `?` are wildcards.
    let is_plain =
        text.chars().all(|character| character.is_ascii_alphanumeric() || ":/-_".contains(character));
    is_plain && resource.starts_with("targetgroup/") && text.len() <= Machine::TEXT_BYTES_MAX
}

/// The changes that rscaler has made at AWS through one EC2 profile to take hosts out of service. Each change is stored before AWS is
/// called, so that any later leader can undo it.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Withdrawals {
    /// How often this row has changed. A write that is based on an earlier revision is refused.
    pub revision: u64,
    /// How each instance was taken out of service, by the id of the instance.
    pub instances: BTreeMap<String, Withdrawal>,
    /// The lowered minimum sizes, by the name of the Auto Scaling group.
    pub minimums: BTreeMap<String, MovedLimit>,
    /// The raised maximum sizes, by the name of the Auto Scaling group.
    pub maximums: BTreeMap<String, MovedLimit>,
    /// The targets that are addresses, by the id of the instance. AWS keeps such a target when its instance ends.
    pub addresses: BTreeMap<String, BTreeSet<(Registration, Option<u16>)>>,
    /// Why the last round has failed, if it left a size limit of an Auto Scaling group changed.
    pub limit_failure: Option<String>,
    /// Past facts that AWS can't report. This stays empty until all peers support the field.
    #[since(level::GROUP_HISTORY)]
    pub history: GroupHistory,
}

impl Withdrawals {
    /// The command that stores this row may have at most this many bytes when it is encoded.
    pub const BYTES_MAX: usize = 512 * KIB;
    /// The command that stores this row may also store the registrations of at most this many machines.
    pub const MACHINES_MAX: usize = 50;
}

/// Facts about the past that can't be read from AWS.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct GroupHistory {
    /// What each instance has belonged to, by the id of the instance. An entry is deleted together with its host.
    pub affiliations: BTreeMap<String, Affiliation>,
    /// The instances that an Auto Scaling group had when rscaler deregistered the first of them for its health, by the name of the
    /// group. An entry is deleted when the group has recovered.
    pub replaceable: BTreeMap<String, BTreeSet<String>>,
}

/// What an instance has belonged to since it became a host.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Affiliation {
    /// Whether it was seen in an Auto Scaling group.
    pub had_group: bool,
    /// Whether it was seen with the tag that its cluster follows.
    pub had_tag: bool,
}

/// How one instance was taken out of service.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Withdrawal {
    /// The Auto Scaling group in which rscaler has put it in standby.
    pub standby_in: Option<String>,
    /// The registrations that the instance had in target groups.
    pub targets: BTreeSet<WithdrawnTarget>,
    /// The desired capacity that the group gets back if the instance ends in standby.
    pub owed_capacity: u32,
    /// Whether rscaler has asked for the standby, and no read has shown it yet.
    #[since(level::KEPT_MACHINES)]
    pub awaits_standby: bool,
}

/// One registration to restore.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct WithdrawnTarget {
    /// The target group, and the target's id.
    pub registration: Registration,
    /// The port of the target. `None` stands for the target group's own port.
    pub port: Option<u16>,
    /// The attributes of the target, as AWS has reported them.
    pub attributes: TargetAttributes,
}

/// What AWS needs to register some targets, besides their id and port.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct TargetAttributes {
    /// Required for an address outside the target group's VPC.
    pub availability_zone: Option<String>,
    /// Required if the target group's protocol is QUIC.
    pub quic_server_id: Option<String>,
}

/// A size limit of an Auto Scaling group that rscaler has changed. If the current limit is not between these two values, somebody else has
/// changed it since.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MovedLimit {
    /// The value to restore.
    pub original: u32,
    /// Of all values that rscaler has asked for, this one is furthest from `original`.
    pub furthest: u32,
}
