//! Checks a profile and the permissions of its credentials without changing anything.

use std::error::Error;

use aws_sdk_ec2::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_ec2::types::{ImageState, Tag};
use aws_sdk_elasticloadbalancingv2::types::TargetTypeEnum;
use rscaler_api::types::Ec2Finding as Finding;
use rscaler_raft::model::Name;

use super::choices::Choice;
use super::error::{failure, reason};
use super::{Ec2, IN_SERVICE};
use crate::providers::{Order, Provider};

/// Stands for an instance if there is none yet.
const NO_INSTANCE: &str = "i-00000000000000000";
/// What EC2 answers if it would have carried out a request.
const ALLOWED: &str = "DryRunOperation";
const UNTRIED: &str = "AWS has no dry run for the permissions";
const FORBIDDEN: [&str; 3] = ["UnauthorizedOperation", "AccessDenied", "AccessDeniedException"];

/// Checks everything that the profile names, and all permissions that can be tried without effect.
pub(crate) async fn check(ec2: &Ec2) -> Vec<Finding> {
    let what = "ec2:DescribeInstances".to_string();
    // Without an answer of EC2, nothing else can be checked, either.
    if let Err(error) = ec2.clients.ec2.describe_instances().dry_run(true).send().await
        && error.code().is_none()
    {
        let region = format!("ec2.{}.amazonaws.com", ec2.profile.region);
        let endpoint = ec2.profile.endpoint_url.as_ref().unwrap_or(&region);
        let detail = format!("{} ({endpoint})", failure("list instances", error));
        return vec![Finding { what, ok: false, detail }];
    }
    let ours = match ec2.own_instances().await {
        Ok(ours) => ours,
        Err(error) => {
            let mut findings = vec![Finding { what, ok: false, detail: error.to_string() }];
            findings.extend(check_all(ec2, NO_INSTANCE).await);
            return findings;
        }
    };
    let detail = format!("{} instances of this control plane in {}", ours.len(), ec2.profile.region);
    let mut findings = vec![Finding { what, ok: true, detail }];
    findings.extend(check_all(ec2, ours.first().map_or(NO_INSTANCE, |ours| &ours.instance)).await);
    findings
}

async fn check_all(ec2: &Ec2, instance: &str) -> Vec<Finding> {
    let mut findings = ec2.check_machine().await;
    findings.extend(ec2.check_network().await);
    findings.extend(ec2.check_balancers().await);
    findings.extend(ec2.check_launches().await);
    findings.extend(ec2.check_instance_permissions(instance).await);
    findings
}

impl Ec2 {
    async fn check_machine(&self) -> Vec<Finding> {
        let (profile, ec2) = (&self.profile, &self.clients.ec2);
        let mut findings = Vec::new();
        if let Some(id) = &profile.image_id {
            let answer = ec2.describe_images().image_ids(id).send().await;
            findings.push(named("image_id", id, answer, |answer| {
                let image = answer.images().first()?;
                let name = image.name().unwrap_or("no name");
                Some(match image.state() {
                    Some(ImageState::Available) | None => Ok(name.to_string()),
                    Some(state) => Err(format!("{name} is {state}")),
                })
            }));
        }
        if let Some(name) = &profile.key_name {
            let answer = ec2.describe_key_pairs().key_names(name).send().await;
            findings.push(named("key_name", name, answer, |answer| {
                answer.key_pairs().first().map(|_| Ok("exists".to_string()))
            }));
        }
        if let Some(template) = &profile.launch_template {
            let request = ec2.describe_launch_template_versions();
            let request = if template.starts_with("lt-") {
                request.launch_template_id(template)
            } else {
                request.launch_template_name(template)
            };
            let version = profile.launch_template_version.as_deref().unwrap_or("$Default");
            let answer = request.versions(version).send().await;
            findings.push(named("launch_template", template, answer, |answer| {
                let version = answer.launch_template_versions().first()?.version_number()?;
                Some(Ok(format!("version {version}")))
            }));
        }
        findings
    }

    async fn check_network(&self) -> Vec<Finding> {
        let ec2 = &self.clients.ec2;
        let mut findings = Vec::new();
        for id in &self.profile.security_groups {
            let answer = ec2.describe_security_groups().group_ids(id).send().await;
            findings.push(named("security_groups", id, answer, |answer| {
                let group = answer.security_groups().first()?;
                Some(Ok(group.group_name().unwrap_or("exists").to_string()))
            }));
        }
        for id in &self.profile.subnets {
            let answer = ec2.describe_subnets().subnet_ids(id).send().await;
            findings.push(named("subnets", id, answer, |answer| {
                let subnet = answer.subnets().first()?;
                let zone = subnet.availability_zone().unwrap_or("no zone");
                Some(match subnet.available_ip_address_count() {
                    Some(0) => Err(format!("{zone}, no free addresses")),
                    count => Ok(format!("{zone}, {} free addresses", count.unwrap_or_default())),
                })
            }));
        }
        findings
    }

    /// Permissions to change load balancers can't be tried without effect.
    async fn check_balancers(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for name in &self.profile.load_balancers {
            let answer =
                self.clients.classic.describe_instance_health().load_balancer_name(name).send().await;
            findings.extend(lacking("elasticloadbalancing:DescribeInstanceHealth", &answer));
            findings.push(named("load_balancers", name, answer, |answer| {
                let untried = "RegisterInstancesWithLoadBalancer and DeregisterInstancesFromLoadBalancer";
                Some(Ok(format!("{} instances; {UNTRIED} {untried}", answer.instance_states().len())))
            }));
        }
        for arn in &self.profile.target_groups {
            let health = self.clients.groups.describe_target_health().target_group_arn(arn).send().await;
            findings.extend(lacking("elasticloadbalancing:DescribeTargetHealth", &health));
            let answer = self.clients.groups.describe_target_groups().target_group_arns(arn).send().await;
            findings.push(named("target_groups", arn, answer, |answer| {
                let group = answer.target_groups().first()?;
                Some(match group.target_type() {
                    Some(TargetTypeEnum::Instance) | None => {
                        Ok(format!("exists; {UNTRIED} RegisterTargets and DeregisterTargets"))
                    }
                    Some(other) => Err(format!("its targets are of type `{other}`, not `instance`")),
                })
            }));
        }
        findings
    }

    /// Asks for an instance of each type, without launching it. That also checks whether the profile's values fit together.
    async fn check_launches(&self) -> Vec<Finding> {
        let name = Name::new("rscaler-check").expect("letters and a dash are a name");
        let mut findings = Vec::new();
        for tried in 0..self.profile.instance_types.len().max(1) {
            let token = format!("check+{tried}");
            let order = Order { node: name.clone(), cluster: name.clone(), token, number: 0 };
            let choice = Choice::of(&self.profile, &order);
            let answer = self.request(&order, &choice).dry_run(true).send().await;
            let mut finding = permission("ec2:RunInstances", answer);
            finding.detail = format!("{choice}: {}", finding.detail);
            findings.push(finding);
        }
        findings
    }

    async fn check_instance_permissions(&self, instance: &str) -> Vec<Finding> {
        let ec2 = &self.clients.ec2;
        let tag = Tag::builder().key(IN_SERVICE).value("true").build();
        let tagged = ec2.create_tags().resources(instance).tags(tag).dry_run(true).send().await;
        let status = ec2.describe_instance_status().instance_ids(instance).dry_run(true).send().await;
        let console = ec2.get_console_output().instance_id(instance).dry_run(true).send().await;
        let terminated = ec2.terminate_instances().instance_ids(instance).dry_run(true).send().await;
        let mut findings = vec![
            permission("ec2:CreateTags", tagged),
            permission("ec2:DescribeInstanceStatus", status),
            permission("ec2:GetConsoleOutput", console),
            permission("ec2:TerminateInstances", terminated),
        ];
        if instance == NO_INSTANCE {
            for finding in findings.iter_mut().filter(|finding| !finding.ok) {
                finding.detail +=
                    ". This was tried without an instance: a policy that depends on tags refuses that, too";
            }
        }
        findings
    }
}

/// Judges the answer to a question about something that the profile names. `judge` returns `None` if it is not in the answer.
fn named<T, E>(
    field: &str,
    value: &str,
    answer: Result<T, SdkError<E>>,
    judge: impl FnOnce(&T) -> Option<Result<String, String>>,
) -> Finding
where
    E: ProvideErrorMetadata + Error + 'static,
{
    let (ok, detail) = match answer {
        Ok(answer) => match judge(&answer) {
            Some(Ok(detail)) => (true, detail),
            Some(Err(detail)) => (false, detail),
            None => (false, "does not exist in this region".to_string()),
        },
        // Only this check needs the permission. Launches work without it.
        Err(error) if is_forbidden(&error) => (true, format!("not checked: {}", reason(&error))),
        Err(error) if error.code().is_some() => (false, reason(&error)),
        Err(error) => (false, failure("describe it", error).to_string()),
    };
    Finding { what: format!("{field} {value}"), ok, detail }
}

/// Judges the answer to a request that was only a rehearsal.
fn permission<T, E>(action: &str, answer: Result<T, SdkError<E>>) -> Finding
where
    E: ProvideErrorMetadata + Error + 'static,
{
    let allowed = || Finding { what: action.to_string(), ok: true, detail: "allowed".to_string() };
    let Err(error) = answer else { return allowed() };
    let code = error.code().unwrap_or_default();
    // EC2 checks permissions before it looks for the instance.
    if code == ALLOWED || code.starts_with("InvalidInstanceID") {
        return allowed();
    }
    let what = if is_forbidden(&error) { missing_action(&error).unwrap_or(action) } else { action };
    Finding { what: what.to_string(), ok: false, detail: reason(&error) }
}

/// A finding if a request that every deployment makes was forbidden.
fn lacking<T, E>(action: &str, answer: &Result<T, SdkError<E>>) -> Option<Finding>
where
    E: ProvideErrorMetadata + Error + 'static,
{
    let error = answer.as_ref().err().filter(|error| is_forbidden(*error))?;
    Some(Finding { what: action.to_string(), ok: false, detail: reason(error) })
}

fn is_forbidden(error: &impl ProvideErrorMetadata) -> bool {
    error.code().is_some_and(|code| FORBIDDEN.contains(&code))
}

/// The permission that is missing. A launch needs several, such as `iam:PassRole`, and the message names the right one.
fn missing_action(error: &impl ProvideErrorMetadata) -> Option<&str> {
    let (_, after) = error.message()?.split_once("is not authorized to perform: ")?;
    after.split_whitespace().next()
}
