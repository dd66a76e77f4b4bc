//! Builds the minimal IAM policy with which a profile works. It does not ask AWS, because the policy is needed before any permission
//! exists.

use std::collections::BTreeSet;

use rscaler_model::{Balancer, Ec2Profile, MachineFacts, Name};
use rscaler_types::Ec2Policy;
use serde_json::{Value, json};

use super::auto_scaling::LIMITS_TAG;
use super::{CONTROL_PLANE, IN_SERVICE, PROFILE};

/// What clusters do through a profile, if they follow a tag or have target groups among their `balancers`.
#[derive(Default)]
pub struct ClusterUse {
    /// The ARNs of the target groups.
    pub target_groups: BTreeSet<String>,
    /// The names of the Auto Scaling groups that their hosts may be in, or `*`.
    pub scaling_groups: BTreeSet<String>,
    /// The instances that rscaler has not launched, if the names of their groups are not known.
    pub instances: Vec<String>,
    /// Whether the profile has no other use: no action launches with it, and it has no machines.
    pub is_only_use: bool,
    /// Hosts whose load balancers could not be changed, each with the reason.
    pub failures: Vec<(Name, String)>,
    /// Whether a cluster follows a tag through the profile.
    pub is_followed: bool,
    /// The keys and values of the followed tags whose instances show their host keys on their consoles.
    pub consoles: BTreeSet<(String, String)>,
    /// For each cluster that follows a tag, how the host keys of its new instances become trusted.
    pub host_keys: Vec<(Name, String)>,
}

/// The load balancers and spot instances that existing machines use, perhaps from earlier versions of the profile. The policy must keep
/// the permissions for them until those machines are gone.
#[derive(Default)]
pub struct InUse {
    balancers: BTreeSet<Balancer>,
    has_spot: bool,
    /// What clusters need from the profile in addition, such as target groups and Auto Scaling groups.
    pub clusters: ClusterUse,
}

impl InUse {
    /// Collects the load balancers and the spot instances that these machines use.
    pub fn of<'a>(machines: impl Iterator<Item = &'a MachineFacts>) -> InUse {
        let mut in_use = InUse::default();
        for facts in machines {
            in_use
                .balancers
                .extend(facts.registered.iter().flatten().map(|registration| registration.balancer.clone()));
            in_use.has_spot |= facts.choice.as_ref().is_some_and(|choice| choice.spot);
        }
        in_use
    }
}

/// The policy for the profile `name`, whose instances are tagged with one of `owners`.
pub fn policy(name: &Name, profile: &Ec2Profile, in_use: &InUse, owners: &[String]) -> Ec2Policy {
    let mut draft = Draft { name, profile, in_use, owners, statements: Vec::new(), notes: Vec::new() };
    draft.reads();
    if in_use.clusters.is_only_use {
        draft.notes.push(
            "The policy allows no launches, because no deploy-node action uses this profile.".to_string(),
        );
        draft.balancers();
    } else {
        draft.launches();
        draft.own_instances();
        draft.balancers();
        draft.roles();
        draft.keys();
    }
    draft.consoles();
    draft.standby();
    Ec2Policy { policy: json!({"Version": "2012-10-17", "Statement": draft.statements}), notes: draft.notes }
}

struct Draft<'a> {
    name: &'a Name,
    profile: &'a Ec2Profile,
    in_use: &'a InUse,
    owners: &'a [String],
    statements: Vec<Value>,
    notes: Vec<String>,
}

impl Draft<'_> {
    /// Allows the read actions on all resources of the region, because AWS can't limit them to single resources.
    fn reads(&mut self) {
        let profile = self.profile;
        let has_template = profile.launch_template.is_some();
        let (classic, groups) = self.former_balancers();
        let has_classic = !profile.load_balancers.is_empty() || !classic.is_empty();
        let has_groups = !profile.target_groups.is_empty()
            || !groups.is_empty()
            || !self.in_use.clusters.target_groups.is_empty();
        let has_scaling_groups = !self.in_use.clusters.scaling_groups.is_empty();
        let reads = [
            ("autoscaling:DescribeAutoScalingGroups", has_scaling_groups),
            (
                "autoscaling:DescribeAutoScalingInstances",
                has_scaling_groups || self.in_use.clusters.is_followed,
            ),
            // Some of the EC2 reads are made by a load balancer, on behalf of the caller that registers a target or asks about one.
            ("ec2:DescribeAccountAttributes", has_classic),
            ("ec2:DescribeClassicLinkInstances", has_classic || has_scaling_groups),
            ("ec2:DescribeImages", true),
            ("ec2:DescribeInstances", true),
            ("ec2:DescribeInstanceStatus", true),
            ("ec2:DescribeInternetGateways", has_groups),
            ("ec2:DescribeKeyPairs", has_template || profile.key_name.is_some()),
            ("ec2:DescribeLaunchTemplateVersions", has_template),
            ("ec2:DescribeSecurityGroups", has_classic || !profile.security_groups.is_empty()),
            ("ec2:DescribeSpotInstanceRequests", profile.spot || self.in_use.has_spot),
            ("ec2:DescribeSubnets", true),
            ("ec2:DescribeVpcClassicLink", has_classic),
            ("ec2:DescribeVpcs", has_groups),
            ("elasticloadbalancing:DescribeInstanceHealth", has_classic || has_scaling_groups),
            ("elasticloadbalancing:DescribeLoadBalancers", has_classic || has_groups),
            ("elasticloadbalancing:DescribeTargetGroups", has_groups),
            ("elasticloadbalancing:DescribeTargetHealth", has_groups),
        ];
        let actions: Vec<&str> =
            reads.into_iter().filter_map(|(action, needed)| needed.then_some(action)).collect();
        let in_region = json!({"StringEquals": {"aws:RequestedRegion": profile.region}});
        self.allow("Read", &actions, vec!["*".to_string()], Some(in_region));
    }

    fn launches(&mut self) {
        let profile = self.profile;
        let parameter = profile.image_id.as_deref().and_then(|id| id.strip_prefix("resolve:ssm:"));
        let image = match profile.image_id.as_deref() {
            Some(id) if parameter.is_none() => id,
            _ => "*",
        };
        let mut used = vec![format!("arn:{}:ec2:{}::image/{image}", self.partition(), profile.region)];
        for (kind, ids) in [("subnet", &profile.subnets), ("security-group", &profile.security_groups)] {
            // Without ids, EC2 takes those of the template, or the default ones.
            let ids = ids.iter().map(String::as_str).chain(ids.is_empty().then_some("*"));
            used.extend(ids.map(|id| self.arn("ec2", &format!("{kind}/{id}"))));
        }
        let key = profile.key_name.as_deref().or(profile.launch_template.as_ref().map(|_| "*"));
        used.extend(key.map(|key| self.arn("ec2", &format!("key-pair/{key}"))));
        used.push(self.arn("ec2", "network-interface/*"));
        let mut made = vec![self.arn("ec2", "instance/*"), self.arn("ec2", "volume/*")];
        made.extend(profile.spot.then(|| self.arn("ec2", "spot-instances-request/*")));
        let mut tagged = made.clone();
        if let Some(template) = &profile.launch_template {
            // An ARN can only contain the id of a template, so a template that is given by name needs a wildcard.
            let id = if template.starts_with("lt-") { template.as_str() } else { "*" };
            used.push(self.arn("ec2", &format!("launch-template/{id}")));
            used.push(format!("arn:{}:ec2:{}::snapshot/*", self.partition(), profile.region));
            tagged.push(self.arn("ec2", "network-interface/*"));
            self.notes.push(
                "The launch template was not read. If it has an instance profile, a KMS key, a parameter as its image, a \
                 placement group or further subnets, add the permissions for these."
                    .to_string(),
            );
        }
        self.allow("LaunchWith", &["ec2:RunInstances"], used, None);
        self.allow("LaunchTagged", &["ec2:RunInstances"], made, Some(self.has_tags("aws:RequestTag")));
        let at_launch = json!({"StringEquals": {"ec2:CreateAction": "RunInstances"}});
        self.allow("TagAtLaunch", &["ec2:CreateTags"], tagged, Some(at_launch));
        if let Some(parameter) = parameter {
            // A version or a label may follow the name, after a colon.
            let arn = if parameter.starts_with("arn:") {
                parameter.split(':').take(6).collect::<Vec<_>>().join(":")
            } else {
                let name = parameter.split(':').next().unwrap_or(parameter);
                self.arn("ssm", &format!("parameter/{}", name.trim_start_matches('/')))
            };
            self.allow("LookUpImage", &["ssm:GetParameters"], vec![arn], None);
        }
    }

    fn own_instances(&mut self) {
        let instances = vec![self.arn("ec2", "instance/*")];
        let mut is_own = self.has_tags("aws:ResourceTag");
        let actions = ["ec2:DescribeInstanceAttribute", "ec2:GetConsoleOutput", "ec2:TerminateInstances"];
        self.allow("OwnInstances", &actions, instances.clone(), Some(is_own.clone()));
        is_own["ForAllValues:StringEquals"] = json!({"aws:TagKeys": [IN_SERVICE]});
        self.allow("MarkInService", &["ec2:CreateTags"], instances, Some(is_own));
    }

    fn consoles(&mut self) {
        for (number, (key, value)) in (1..).zip(&self.in_use.clusters.consoles) {
            let has_tag = json!({"StringLike": {format!("aws:ResourceTag/{key}"): value}});
            self.allow(
                &format!("ReadHostKeys{number}"),
                &["ec2:GetConsoleOutput"],
                vec![self.arn("ec2", "instance/*")],
                Some(has_tag),
            );
        }
    }

    fn balancers(&mut self) {
        let actions = ["elasticloadbalancing:DeregisterTargets", "elasticloadbalancing:RegisterTargets"];
        self.allow("TargetGroups", &actions, self.profile.target_groups.clone(), None);
        let of_clusters = self.in_use.clusters.target_groups.iter().cloned().collect();
        self.allow("ClusterTargetGroups", &actions, of_clusters, None);
        let actions = [
            "elasticloadbalancing:DeregisterInstancesFromLoadBalancer",
            "elasticloadbalancing:RegisterInstancesWithLoadBalancer",
        ];
        let classic = self.profile.load_balancers.iter().map(|name| self.classic_arn(name)).collect();
        self.allow("ClassicLoadBalancers", &actions, classic, None);
        let (classic, groups) = self.former_balancers();
        self.allow("FormerTargetGroups", &["elasticloadbalancing:DeregisterTargets"], groups, None);
        self.allow("FormerClassicLoadBalancers", &actions[..1], classic, None);
    }

    fn standby(&mut self) {
        let groups = &self.in_use.clusters.scaling_groups;
        if groups.is_empty() {
            return;
        }
        let arns = groups
            .iter()
            .map(|name| self.arn("autoscaling", &format!("autoScalingGroup:*:autoScalingGroupName/{name}")))
            .collect();
        let actions = [
            "autoscaling:CreateOrUpdateTags",
            "autoscaling:DeleteTags",
            "autoscaling:EnterStandby",
            "autoscaling:ExitStandby",
            "autoscaling:UpdateAutoScalingGroup",
        ];
        // A request without tags meets this condition, too.
        let own_tag = json!({"ForAllValues:StringEquals": {"aws:TagKeys": [LIMITS_TAG]}});
        self.allow("Standby", &actions, arns, Some(own_tag));
        if groups.contains("*") {
            self.notes.push("Standby covers all Auto Scaling groups: put your group's name into `autoScalingGroupName/*`.".to_string());
        }
    }

    /// The ARNs of the classic load balancers and the target groups that are no longer configured, but still have machines registered.
    fn former_balancers(&self) -> (Vec<String>, Vec<String>) {
        let mut classic = Vec::new();
        let mut groups = Vec::new();
        for balancer in &self.in_use.balancers {
            match balancer {
                Balancer::Classic(name) if !self.profile.load_balancers.contains(name) => {
                    classic.push(self.classic_arn(name));
                }
                Balancer::TargetGroup(arn)
                    if !self.profile.target_groups.contains(arn)
                        && !self.in_use.clusters.target_groups.contains(arn) =>
                {
                    groups.push(arn.clone());
                }
                _ => {}
            }
        }
        (classic, groups)
    }

    fn classic_arn(&self, name: &str) -> String {
        self.arn("elasticloadbalancing", &format!("loadbalancer/{name}"))
    }

    fn roles(&mut self) {
        let profile = self.profile;
        let partition = self.partition();
        if let Some(instance_profile) = &profile.instance_profile {
            // Only one role may be passed. With the right to pass any role, the peers could get the permissions of each of them.
            let name = instance_profile.rsplit('/').next().unwrap_or(instance_profile);
            let role = format!("arn:{partition}:iam::*:role/{name}");
            let mut services = vec!["ec2.amazonaws.com"];
            services.extend((partition == "aws-cn").then_some("ec2.amazonaws.com.cn"));
            let to_ec2 = json!({"StringEquals": {"iam:PassedToService": services}});
            self.allow("PassRole", &["iam:PassRole"], vec![role], Some(to_ec2));
            self.notes.push(format!(
                "PassRole assumes that the role in the instance profile is called `{name}`, too. If not, put its ARN there."
            ));
        }
        if profile.spot {
            let role = format!("arn:{partition}:iam::*:role/aws-service-role/spot.amazonaws.com/*");
            let for_spot = json!({"StringEquals": {"iam:AWSServiceName": "spot.amazonaws.com"}});
            self.allow("FirstSpotInstance", &["iam:CreateServiceLinkedRole"], vec![role], Some(for_spot));
        }
        if let Some(role) = &profile.options.role_arn {
            self.notes.push(format!(
                "Attach this policy to {role}. The credentials of the peers only need sts:AssumeRole for that role."
            ));
        }
    }

    fn keys(&mut self) {
        let profile = self.profile;
        let keys: BTreeSet<&str> =
            profile.options.disks.values().filter_map(|disk| disk.kms_key.as_deref()).collect();
        for (key, number) in keys.into_iter().zip(1..) {
            let via_ec2 = format!("ec2.{}.amazonaws.com", profile.region);
            let mut condition = json!({"StringEquals": {"kms:ViaService": via_ec2}});
            // A policy can't name a key by its alias, except in a condition.
            let arn = if let Some(at) = key.find("alias/") {
                condition["ForAnyValue:StringEquals"] = json!({"kms:ResourceAliases": key[at..]});
                self.arn("kms", "key/*")
            } else if key.starts_with("arn:") {
                key.to_string()
            } else {
                self.arn("kms", &format!("key/{key}"))
            };
            let actions =
                ["kms:Decrypt", "kms:DescribeKey", "kms:GenerateDataKeyWithoutPlaintext", "kms:ReEncrypt*"];
            self.allow(&format!("UseKey{number}"), &actions, vec![arn.clone()], Some(condition.clone()));
            condition["Bool"] = json!({"kms:GrantIsForAWSResource": "true"});
            self.allow(&format!("GrantKey{number}"), &["kms:CreateGrant"], vec![arn], Some(condition));
        }
    }

    /// Adds a statement, unless it has no resources.
    fn allow(&mut self, id: &str, actions: &[&str], resources: Vec<String>, condition: Option<Value>) {
        if resources.is_empty() {
            return;
        }
        let mut statement = json!({"Sid": id, "Effect": "Allow", "Action": actions, "Resource": resources});
        if let Some(condition) = condition {
            statement["Condition"] = condition;
        }
        self.statements.push(statement);
    }

    /// The condition that the request or the resource has the tags of this profile's instances.
    fn has_tags(&self, of: &str) -> Value {
        let control_plane = format!("{of}/{CONTROL_PLANE}");
        let profile = format!("{of}/{PROFILE}");
        let owners = if let [only] = self.owners { json!(only) } else { json!(self.owners) };
        json!({"StringEquals": {control_plane: owners, profile: self.name.as_str()}})
    }

    /// Builds an ARN with a wildcard for the account, because the account is not known here, and a shared subnet belongs to another
    /// one.
    fn arn(&self, service: &str, resource: &str) -> String {
        format!("arn:{}:{service}:{}:*:{resource}", self.partition(), self.profile.region)
    }

    fn partition(&self) -> &'static str {
        let partitions = [
            ("cn-", "aws-cn"),
            ("us-gov-", "aws-us-gov"),
            ("eusc-", "aws-eusc"),
            ("us-iso-", "aws-iso"),
            ("us-isob-", "aws-iso-b"),
            ("eu-isoe-", "aws-iso-e"),
            ("us-isof-", "aws-iso-f"),
        ];
        let found = partitions.into_iter().find(|(begin, _)| self.profile.region.starts_with(begin));
        found.map_or("aws", |(_, partition)| partition)
    }
}

#[cfg(test)]
#[path = "policy_test.rs"]
mod tests;
