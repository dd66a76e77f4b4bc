//! Tries permissions with reads and dry runs. No request names an instance that still exists, so that nothing is lost even if
//! an API carries out a dry run.

use std::error::Error;

use aws_sdk_ec2::error::{ProvideErrorMetadata, SdkError};
use aws_sdk_ec2::types::{Filter, Instance, InstanceStateName, Tag};
use rscaler_model::{Balancer, Ec2Profile, MachineChoice, Name};
use rscaler_planners::target_groups::called;

use super::{ALLOWED, Finding, finding};
use crate::balancers::{UNKNOWN_TARGET, member, target};
use crate::error::{failure, is_forbidden, reason};
use crate::template::Template;
use crate::{Ec2, IN_SERVICE, PROFILE, tag_filter};
use rscaler_cloud::Order;

/// An instance id that does not exist. Checks use it if there is no recently terminated instance to try a request on.
pub(super) const NO_INSTANCE: &str = "i-00000000000000000";
const LAUNCH: &str = "ec2:RunInstances";
/// The smallest page that EC2 allows.
const FEW: i32 = 5;

impl Ec2 {
    /// Asks for instances without launching them. That also checks whether the profile's values fit together.
    pub(super) async fn check_launches(&self, template: Template<'_>, has_dry_runs: bool) -> Vec<Finding> {
        let name = Name::new("rscaler-check").expect("letters and a dash are a name");
        let mut findings = Vec::new();
        for (number, choice) in choices(&self.profile).into_iter().enumerate() {
            let node = name.clone();
            let cluster = name.clone();
            let token = format!("check+{number}");
            let order = Order { node, cluster, token, choice, is_repeated: false };
            let mut found = match self.request(&order, template) {
                Err(error) => finding(LAUNCH, Err(error.to_string())),
                Ok(_) if !has_dry_runs => {
                    finding(LAUNCH, Ok("not checked: this API has no dry runs".to_string()))
                }
                Ok(request) => match request.dry_run(true).send().await {
                    Ok(answer) => {
                        let id = answer.instances().first().and_then(|instance| instance.instance_id());
                        let id = id.unwrap_or("an instance");
                        let why = format!(
                            "this API carries out dry runs: it has launched {id}, which belongs to no host"
                        );
                        findings.push(finding(LAUNCH, Err(why)));
                        break;
                    }
                    refusal => permission(LAUNCH, refusal),
                },
            };
            found.detail = format!("{}: {}", order.choice, found.detail);
            findings.push(found);
        }
        findings
    }

    /// Checks the permissions for the reads that monitor running machines.
    pub(super) async fn check_reads(&self) -> Vec<Finding> {
        let status = self.clients.ec2.describe_instance_status().max_results(FEW).send().await;
        let mut findings = vec![permission("ec2:DescribeInstanceStatus", status)];
        if self.profile.spot {
            let notices = self.clients.ec2.describe_spot_instance_requests().max_results(FEW).send().await;
            findings.push(permission("ec2:DescribeSpotInstanceRequests", notices));
        }
        findings
    }

    /// Checks the permissions that a policy may tie to the tags of an instance. It can use a terminated instance, which keeps its tags for
    /// about an hour.
    pub(super) async fn check_instance_permissions(&self) -> Vec<Finding> {
        let terminated = self.terminated_instance().await;
        let instance = terminated.as_deref().unwrap_or(NO_INSTANCE);
        let tag = Tag::builder().key(IN_SERVICE).value("true").build();
        let tagged = self.clients.ec2.create_tags().resources(instance).tags(tag).dry_run(true).send().await;
        let console = self.clients.ec2.get_console_output().instance_id(instance).dry_run(true).send().await;
        let ended = self.clients.ec2.terminate_instances().instance_ids(instance).dry_run(true).send().await;
        // The policy of `rscaler ec2 policy` refuses all three for an instance without its tags, so three refusals suggest such a
        // policy.
        let is_tied_to_tags = tagged.as_ref().is_err_and(is_forbidden)
            && console.as_ref().is_err_and(is_forbidden)
            && ended.as_ref().is_err_and(is_forbidden);
        let mut findings = vec![
            permission("ec2:CreateTags", tagged),
            permission("ec2:GetConsoleOutput", console),
            permission("ec2:TerminateInstances", ended),
        ];
        for found in findings.iter_mut().filter(|found| !found.ok && terminated.is_none()) {
            if is_tied_to_tags {
                found.ok = true;
                found.detail =
                    "not checked: the policy seems to depend on tags. Check again within an hour after a host was removed"
                        .to_string();
            } else {
                found.detail +=
                    ". This was tried without an instance: a policy that depends on tags refuses that, too";
            }
        }
        findings
    }

    /// Load balancers have no dry runs, but AWS refuses to register an instance that does not exist. If another API accepts it,
    /// the second call undoes that.
    pub(super) async fn check_registration(&self, balancer: &Balancer) -> [Finding; 2] {
        let resource = called(balancer);
        match balancer {
            Balancer::Classic(name) => {
                let register =
                    self.clients.classic.register_instances_with_load_balancer().load_balancer_name(name);
                let registered = register.instances(member(NO_INSTANCE)).send().await;
                let deregister =
                    self.clients.classic.deregister_instances_from_load_balancer().load_balancer_name(name);
                let deregistered = deregister.instances(member(NO_INSTANCE)).send().await;
                [
                    probed("elasticloadbalancing:RegisterInstancesWithLoadBalancer", &resource, registered),
                    probed(
                        "elasticloadbalancing:DeregisterInstancesFromLoadBalancer",
                        &resource,
                        deregistered,
                    ),
                ]
            }
            Balancer::TargetGroup(arn) => {
                let register = self.clients.groups.register_targets().target_group_arn(arn);
                let registered = register.targets(target(NO_INSTANCE, None)).send().await;
                let deregister = self.clients.groups.deregister_targets().target_group_arn(arn);
                let deregistered = deregister.targets(target(NO_INSTANCE, None)).send().await;
                [
                    probed("elasticloadbalancing:RegisterTargets", &resource, registered),
                    probed("elasticloadbalancing:DeregisterTargets", &resource, deregistered),
                ]
            }
        }
    }

    async fn terminated_instance(&self) -> Option<String> {
        let has_ended = Filter::builder().name("instance-state-name").values("terminated").build();
        let listed = self.list(vec![has_ended, tag_filter(PROFILE, self.name.as_str())]).await.ok()?;
        // The state is checked again here, because an API that ignores dry runs may ignore filters too.
        listed.into_iter().find(is_terminated)?.instance_id
    }
}

fn is_terminated(instance: &Instance) -> bool {
    instance.state().and_then(|state| state.name()) == Some(&InstanceStateName::Terminated)
}

/// Returns the fewest launch choices that cover each type, each subnet and each market. Trying all combinations would use up the account's
/// rate limit.
fn choices(profile: &Ec2Profile) -> Vec<MachineChoice> {
    let has_both_markets =
        profile.spot && (profile.options.on_demand_base > 0 || profile.options.on_demand_fallback);
    let markets = if has_both_markets { vec![true, false] } else { vec![profile.spot] };
    let count = profile.instance_types.len().max(profile.subnets.len()).max(markets.len());
    let mut choices = Vec::new();
    for number in 0..count {
        choices.push(MachineChoice {
            instance_type: profile.instance_types.iter().cycle().nth(number).cloned(),
            subnet: profile.subnets.iter().cycle().nth(number).cloned(),
            zone: None,
            spot: markets[number % markets.len()],
        });
    }
    choices
}

/// Judges the answer to a read or a dry run.
pub(super) fn permission<T, E>(action: &str, answer: Result<T, SdkError<E>>) -> Finding
where
    E: ProvideErrorMetadata + Error + 'static,
{
    let Err(error) = answer else { return finding(action, Ok("allowed".to_string())) };
    match error.code() {
        Some(ALLOWED) => finding(action, Ok("allowed".to_string())),
        // AWS does not say whether it looks for the instance before or after it checks the permission.
        Some(code) if code.starts_with("InvalidInstanceID") || code == "IncorrectInstanceState" => finding(
            action,
            Ok("not checked: AWS can check this only on a real instance, and rscaler does not risk one that is in use".to_string()),
        ),
        Some(_) if is_forbidden(&error) => {
            finding(missing_action(&error).unwrap_or(action), Err(reason(&error)))
        }
        Some(_) => finding(action, Err(reason(&error))),
        None => finding(action, Err(failure("try it", error).to_string())),
    }
}

/// Judges the answer to a real request that can change nothing.
pub(super) fn probed<T, E>(action: &str, resource: &str, answer: Result<T, SdkError<E>>) -> Finding
where
    E: ProvideErrorMetadata + Error + 'static,
{
    let Err(error) = answer else { return finding(action, Ok(format!("{resource}: allowed"))) };
    let verdict = match error.code() {
        Some(_) if is_forbidden(&error) => Err(format!("{resource}: {}", reason(&error))),
        // AWS does not say whether it looks at the parameters before or after it checks the permission.
        Some(code) if code == "ValidationError" || UNKNOWN_TARGET.contains(&code) => {
            Ok(format!("{resource}: not denied, but only a real change proves it"))
        }
        _ => Ok(format!("{resource}: not checked: {}", failure("try it", error))),
    };
    finding(action, verdict)
}

/// The permission that is missing. A launch needs several, such as `iam:PassRole`, and the message names the right one.
fn missing_action(error: &impl ProvideErrorMetadata) -> Option<&str> {
    let (_, after) = error.message()?.split_once("is not authorized to perform: ")?;
    after.split_whitespace().next()
}
