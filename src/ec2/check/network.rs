//! Checks where instances are launched, and whether their load balancers reach them there.

use std::collections::BTreeSet;
use std::error::Error;

use aws_sdk_ec2::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_ec2::types::{Filter, Subnet};
use aws_sdk_elasticloadbalancingv2::types::{TargetGroup, TargetGroupIpAddressTypeEnum, TargetTypeEnum};
use rscaler_model::Balancer;

use super::{Finding, FindingText, finding, named};
use crate::Ec2;
use crate::error::{is_forbidden, reason};
use crate::template;
use crate::template::Template;

/// Where instances are launched, as far as the credentials may read it.
#[derive(Default)]
pub(super) struct LaunchSite {
    vpc: Option<String>,
    zones: BTreeSet<String>,
}

impl LaunchSite {
    /// Fails if something is in another VPC than the instances.
    fn in_vpc(&self, vpc: Option<&str>) -> Result<(), String> {
        match self.vpc.as_deref().zip(vpc) {
            Some((ours, its)) if ours != its => {
                Err(format!("it is in {its}, but instances are launched in {ours}"))
            }
            _ => Ok(()),
        }
    }

    /// Fails if a load balancer with these zones would send no requests to some instances.
    fn in_zones(&self, zones: &[&str]) -> Result<(), String> {
        match self.zones.iter().find(|zone| !zones.is_empty() && !zones.contains(&zone.as_str())) {
            Some(zone) => Err(format!(
                "the load balancer does not use {zone}, so instances there never become healthy: enable that zone, or take its \
                 subnet out of the profile"
            )),
            None => Ok(()),
        }
    }
}

impl Ec2 {
    pub(super) async fn check_network(&self, template: Template<'_>) -> Vec<Finding> {
        let mut findings = Vec::new();
        let site = self.check_subnets(template, &mut findings).await;
        for id in &self.profile.security_groups {
            let answer = self.clients.ec2.describe_security_groups().group_ids(id).send().await;
            findings.push(named("security_groups", id, answer, |answer| {
                let group = answer.security_groups().first()?;
                Some(site.in_vpc(group.vpc_id()).map(|()| group.group_name().unwrap_or("exists").to_string()))
            }));
        }
        for name in &self.profile.load_balancers {
            findings.extend(self.check_classic(name, &site).await);
        }
        for arn in &self.profile.target_groups {
            findings.extend(self.check_target_group(arn, &site).await);
        }
        findings
    }

    async fn check_subnets(&self, template: Template<'_>, findings: &mut Vec<Finding>) -> LaunchSite {
        let profile = &self.profile;
        let primary = template::primary(template);
        let mut ids: Vec<&str> = profile.subnets.iter().map(String::as_str).collect();
        if ids.is_empty() {
            ids.extend(primary.and_then(|interface| interface.subnet_id()));
        }
        let mut site = LaunchSite::default();
        // Without subnets, instances go to the default VPC. That is not assumed if the template can't be read, because it may name a
        // subnet.
        if ids.is_empty() && (template.is_some() || profile.launch_template.is_none()) {
            let is_default = Filter::builder().name("default-for-az").values("true").build();
            let answer = self.clients.ec2.describe_subnets().filters(is_default).send().await;
            site.vpc = answer.ok().and_then(|answer| answer.subnets().first()?.vpc_id.clone());
        }
        let asked = template::public_ip(profile, template).unwrap_or(profile.public_ip());
        let asked = asked.or_else(|| primary?.associate_public_ip_address());
        let is_up_to_subnet = profile.public_ip() == Some(true) && asked != Some(true);
        for id in ids {
            let answer = self.clients.ec2.describe_subnets().subnet_ids(id).send().await;
            findings.push(named("subnets", id, answer, |answer| {
                let subnet = answer.subnets().first()?;
                site.vpc = site.vpc.take().or_else(|| subnet.vpc_id.clone());
                site.zones.extend(subnet.availability_zone.clone());
                if is_up_to_subnet && subnet.map_public_ip_on_launch() == Some(false) {
                    let why = "it gives instances no public address, and none can be asked for with this launch template";
                    return Some(Err(why.to_string()));
                }
                Some(site.in_vpc(subnet.vpc_id()).and_then(|()| room(subnet)))
            }));
        }
        site
    }

    async fn check_classic(&self, name: &str, site: &LaunchSite) -> Vec<Finding> {
        let health = self.clients.classic.describe_instance_health().load_balancer_name(name).send().await;
        let lacking = lacking("elasticloadbalancing:DescribeInstanceHealth", &health);
        let described = self.clients.classic.describe_load_balancers().load_balancer_names(name).send().await;
        let found = named("load_balancers", name, health, |health| {
            let balancer =
                described.as_ref().ok().and_then(|answer| answer.load_balancer_descriptions().first());
            let fits = balancer.map_or(Ok(()), |balancer| {
                let zones: Vec<&str> = balancer.availability_zones().iter().map(String::as_str).collect();
                site.in_vpc(balancer.vpc_id()).and_then(|()| site.in_zones(&zones))
            });
            Some(fits.map(|()| format!("{} instances", health.instance_states().len())))
        });
        let rights = self.check_registration(&Balancer::Classic(name.to_string())).await;
        lacking.into_iter().chain([found]).chain(rights).collect()
    }

    pub(super) async fn check_target_group(&self, arn: &str, site: &LaunchSite) -> Vec<Finding> {
        let health = self.clients.groups.describe_target_health().target_group_arn(arn).send().await;
        let lacking = lacking("elasticloadbalancing:DescribeTargetHealth", &health);
        let answer = self.clients.groups.describe_target_groups().target_group_arns(arn).send().await;
        let answer = answer.map(|answer| answer.target_groups().first().cloned());
        let balancers = answer.as_ref().ok().and_then(Option::as_ref).map(TargetGroup::load_balancer_arns);
        let zones = self.zones_of(balancers.unwrap_or_default()).await;
        let zones: Vec<&str> = zones.iter().map(String::as_str).collect();
        let found =
            named("target_groups", arn, answer, |group| Some(judge_target_group(&group?, &zones, site)));
        let rights = self.check_registration(&Balancer::TargetGroup(arn.to_string())).await;
        lacking.into_iter().chain([found]).chain(rights).collect()
    }

    /// The zones that these load balancers use; none if that can't be read.
    async fn zones_of(&self, balancers: &[String]) -> Vec<String> {
        if balancers.is_empty() {
            return Vec::new();
        }
        let request = self.clients.groups.describe_load_balancers();
        let Ok(answer) = request.set_load_balancer_arns(Some(balancers.to_vec())).send().await else {
            return Vec::new();
        };
        let zones = answer.load_balancers().iter().flat_map(|balancer| balancer.availability_zones());
        zones.filter_map(|zone| zone.zone_name.clone()).collect()
    }
}

fn room(subnet: &Subnet) -> FindingText {
    let zone = subnet.availability_zone().unwrap_or("no zone");
    match subnet.available_ip_address_count() {
        Some(0) => Err(format!("{zone}, no free addresses")),
        count => Ok(format!("{zone}, {} free addresses", count.unwrap_or_default())),
    }
}

fn judge_target_group(group: &TargetGroup, zones: &[&str], site: &LaunchSite) -> FindingText {
    let kind = group.target_type().unwrap_or(&TargetTypeEnum::Instance);
    if !matches!(kind, TargetTypeEnum::Instance | TargetTypeEnum::Ip) {
        return Err(format!("its targets are of type `{kind}`, not `instance` or `ip`"));
    }
    if *kind == TargetTypeEnum::Ip && group.ip_address_type() == Some(&TargetGroupIpAddressTypeEnum::Ipv6) {
        return Err("its targets are IPv6 addresses, but instances are registered with their IPv4 address"
            .to_string());
    }
    site.in_vpc(group.vpc_id())?;
    if group.load_balancer_arns().is_empty() {
        return Err(
            "no load balancer uses it, so its targets never become healthy: add it to a listener".to_string()
        );
    }
    site.in_zones(zones)?;
    Ok(format!("targets of type `{kind}`"))
}

/// Returns a finding if `answer` shows that the credentials lack the permission for a request that every deployment makes.
fn lacking<T, E>(action: &str, answer: &Result<T, SdkError<E>>) -> Option<Finding>
where
    E: ProvideErrorMetadata + Error + 'static,
{
    let error = answer.as_ref().err().filter(|error| is_forbidden(*error))?;
    Some(finding(action, Err(reason(error))))
}
