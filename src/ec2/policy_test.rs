use std::collections::BTreeMap;
use std::path::Path;

use regex::Regex;
use rscaler_model::{Ec2DiskOptions, MachineChoice, Registration};
use wildmatch::WildMatch;

use super::*;
use crate::testing::{connect, launch, profile};
use crate::tests::{full_profile, template};
use crate::{check, tags};
use rscaler_cloud::targets::{Transition, advance, begin};
use rscaler_cloud::{Provider, ProviderError};
use rscaler_test_support::ec2::{Cloud, Faults};

/// What EC2 does in the caller's name during a launch, and what load balancers do. AWS lists the latter on the page "Elastic Load
/// Balancing API permissions".
const ON_OUR_BEHALF: [&str; 13] = [
    "ec2:DescribeAccountAttributes",
    "ec2:DescribeClassicLinkInstances",
    "ec2:DescribeInternetGateways",
    "ec2:DescribeVpcClassicLink",
    "ec2:DescribeVpcs",
    "iam:CreateServiceLinkedRole",
    "iam:PassRole",
    "kms:CreateGrant",
    "kms:Decrypt",
    "kms:DescribeKey",
    "kms:GenerateDataKeyWithoutPlaintext",
    "kms:ReEncrypt*",
    "ssm:GetParameters",
];

type Texts = BTreeMap<String, String>;

fn statements(profile: &Ec2Profile) -> Vec<Value> {
    let printed =
        policy(&Name::new("web-ec2").unwrap(), profile, &InUse::default(), &["plane-1".to_string()]);
    printed.policy["Statement"].as_array().unwrap().clone()
}

/// A value of a policy, which is one text or a list.
fn texts(value: &Value) -> Vec<&str> {
    value.as_str().map_or_else(|| value.as_array().unwrap().iter().flat_map(texts).collect(), |one| vec![one])
}

fn actions(profile: &Ec2Profile) -> BTreeSet<String> {
    statements(profile).iter().flat_map(|statement| texts(&statement["Action"])).map(String::from).collect()
}

/// Adds the actions of all calls of the SDK in the product's files under `dir`.
fn add_calls(dir: &Path, calls: &mut BTreeSet<String>) {
    let call = Regex::new(r"clients\s*\.(ec2|classic|groups)\b(?:\s*\.(\w+)\(\))?").unwrap();
    for path in std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        if path.ends_with("testing") || path.to_string_lossy().ends_with("_test.rs") {
            continue;
        }
        if path.is_dir() {
            add_calls(&path, calls);
            continue;
        }
        for found in call.captures_iter(&std::fs::read_to_string(&path).unwrap()) {
            let method = found.get(2).filter(|method| method.as_str() != "clone");
            let method = method
                .unwrap_or_else(|| panic!("{path:?}: write `clients.SERVICE.action()`, so that it is found"));
            let words = method.as_str().split('_').map(|word| word[..1].to_uppercase() + &word[1..]);
            let service = if &found[1] == "ec2" { "ec2" } else { "elasticloadbalancing" };
            calls.insert(format!("{service}:{}", words.collect::<String>()));
        }
    }
}

fn with_everything() -> Ec2Profile {
    let mut profile = Ec2Profile {
        region: "cn-north-1".to_string(),
        image_id: Some("resolve:ssm:/golden/web:3".to_string()),
        launch_template: Some("web".to_string()),
        security_groups: vec!["sg-1".to_string()],
        instance_profile: Some("arn:aws-cn:iam::123456789012:instance-profile/app".to_string()),
        spot: true,
        load_balancers: vec!["old".to_string()],
        target_groups: vec!["arn:group".to_string()],
        ..profile("")
    };
    let disk = Ec2DiskOptions { kms_key: Some("alias/web".to_string()), ..Ec2DiskOptions::default() };
    profile.options.disks.insert("/dev/sdf".to_string(), disk);
    profile
}

#[test]
fn the_policy_has_the_actions_in_the_code_and_no_others() {
    let mut calls: BTreeSet<String> = ON_OUR_BEHALF.map(String::from).into();
    add_calls(Path::new(env!("CARGO_MANIFEST_DIR")), &mut calls);
    assert_eq!(actions(&with_everything()), calls);
    let least = actions(&profile(""));
    assert!(least.iter().all(|action| action.starts_with("ec2:") && !action.contains("Spot")), "{least:?}");
}

#[test]
fn what_a_profile_names_becomes_an_arn() {
    let statements = statements(&with_everything());
    let of = |id: &str| statements.iter().find(|statement| statement["Sid"] == id).unwrap();
    assert_eq!(of("LookUpImage")["Resource"], json!(["arn:aws-cn:ssm:cn-north-1:*:parameter/golden/web"]));
    assert_eq!(of("PassRole")["Resource"], json!(["arn:aws-cn:iam::*:role/app"]));
    assert_eq!(
        of("GrantKey1")["Condition"]["ForAnyValue:StringEquals"],
        json!({"kms:ResourceAliases": "alias/web"})
    );
    assert_eq!(texts(&of("LaunchWith")["Resource"])[0], "arn:aws-cn:ec2:cn-north-1::image/*");
}

#[test]
fn machines_can_still_leave_what_their_profile_no_longer_names() {
    let balancers = [Balancer::Classic("old".to_string()), Balancer::TargetGroup("arn:group".to_string())];
    let facts = MachineFacts {
        registered: Some(
            balancers.map(|balancer| Registration { balancer, target: "i-1".to_string() }).into(),
        ),
        choice: Some(MachineChoice { spot: true, ..MachineChoice::default() }),
        ..MachineFacts::default()
    };
    let in_use = InUse::of([&facts].into_iter());
    let printed = policy(&Name::new("web-ec2").unwrap(), &profile(""), &in_use, &["plane-1".to_string()]);
    let context = Texts::from([("aws:RequestedRegion".to_string(), "eu-west-1".to_string())]);
    let classic = "arn:aws:elasticloadbalancing:eu-west-1:123456789012:loadbalancer/old";
    for (action, resource, expected) in [
        ("elasticloadbalancing:DeregisterTargets", "arn:group", true),
        ("elasticloadbalancing:DescribeTargetHealth", "*", true),
        ("elasticloadbalancing:RegisterTargets", "arn:group", false),
        ("elasticloadbalancing:DeregisterInstancesFromLoadBalancer", classic, true),
        ("elasticloadbalancing:DescribeInstanceHealth", "*", true),
        ("elasticloadbalancing:RegisterInstancesWithLoadBalancer", classic, false),
        ("ec2:DescribeSpotInstanceRequests", "*", true),
    ] {
        let statements = printed.policy["Statement"].as_array().unwrap();
        assert_eq!(allows(statements, action, resource, &context), expected, "{action}");
    }
}

/// Decides as IAM does, for the operators that the policy uses.
fn allows(statements: &[Value], action: &str, resource: &str, context: &Texts) -> bool {
    statements.iter().any(|statement| {
        let mut conditions = statement["Condition"].as_object().into_iter().flatten();
        texts(&statement["Action"]).contains(&action)
            && texts(&statement["Resource"]).iter().any(|pattern| WildMatch::new(pattern).matches(resource))
            && conditions.all(|(operator, keys)| {
                keys.as_object().unwrap().iter().all(|(key, wanted)| {
                    let wanted = texts(wanted);
                    let given = context.get(key);
                    match operator.as_str() {
                        "StringEquals" => given.is_some_and(|given| wanted.contains(&given.as_str())),
                        "ForAllValues:StringEquals" => {
                            given.is_none_or(|given| given.split(',').all(|one| wanted.contains(&one)))
                        }
                        other => panic!("{other}"),
                    }
                })
            })
    })
}

/// What IAM is asked for a request that is about instances with the tags `of_instance`: pairs of an action and a resource, and
/// the keys for conditions.
fn questions(action: &str, asked: &Texts, of_instance: &Texts) -> (Vec<(String, String)>, Texts) {
    let arn =
        |service: &str, resource: String| format!("arn:aws:{service}:eu-west-1:123456789012:{resource}");
    let mut context = Texts::from([("aws:RequestedRegion".to_string(), "eu-west-1".to_string())]);
    context.extend(of_instance.iter().map(|(key, value)| (format!("aws:ResourceTag/{key}"), value.clone())));
    let mut resources = Vec::new();
    let mut more = Vec::new();
    let mut keys = Vec::new();
    for (name, value) in asked {
        let last = name.rsplit('.').find(|part| part.parse::<u32>().is_err()).unwrap();
        let kind = match last {
            "Key" => {
                context.insert(
                    format!("aws:RequestTag/{value}"),
                    asked[&name.replace(".Key", ".Value")].clone(),
                );
                keys.push(value.as_str());
                continue;
            }
            "ResourceType" => {
                resources.push(arn("ec2", format!("{value}/new")));
                more.push(("ec2:CreateTags".to_string(), arn("ec2", format!("{value}/new"))));
                continue;
            }
            "ImageId" => {
                resources.push(format!("arn:aws:ec2:eu-west-1::image/{value}"));
                continue;
            }
            "TargetGroupArn" => {
                resources.push(value.clone());
                continue;
            }
            "LoadBalancerName" => {
                resources.push(arn("elasticloadbalancing", format!("loadbalancer/{value}")));
                continue;
            }
            "InstanceId" | "ResourceId" if action.starts_with("ec2:") => "instance",
            "SubnetId" => "subnet",
            "SecurityGroupId" => "security-group",
            "KeyName" => "key-pair",
            "LaunchTemplateId" | "LaunchTemplateName" => "launch-template",
            _ => continue,
        };
        resources.push(arn("ec2", format!("{kind}/{value}")));
    }
    context.insert("aws:TagKeys".to_string(), keys.join(","));
    if action == "ec2:RunInstances" {
        resources.push(arn("ec2", "network-interface/new".to_string()));
        context.insert("ec2:CreateAction".to_string(), "RunInstances".to_string());
    }
    if action.contains(":Describe") && action != "ec2:DescribeInstanceAttribute" {
        resources = vec!["*".to_string()];
    }
    assert!(!resources.is_empty(), "{action} {asked:?}");
    (resources.into_iter().map(|resource| (action.to_string(), resource)).chain(more).collect(), context)
}

#[tokio::test]
#[ignore = "needs moto"]
async fn the_policy_allows_the_life_of_an_own_instance_and_nothing_with_others() {
    let cloud = Cloud::start().await;
    let profile =
        template(&cloud, "web", &[("NetworkInterface.1.DeviceIndex", "0")], &full_profile(&cloud).await)
            .await;
    let ec2 = connect(&profile).await;
    let id = launch(&ec2, "web-1").await.instance;
    let own = tags(&ec2.list(Vec::new()).await.unwrap()[0]);
    let at = ec2.registrations(&id, &[]).await.unwrap();
    let host = Name::new("web-1").unwrap();
    let joining = Transition::joining(&host, &id, &at);
    let leaving = Transition::leaving(&host, &id, &at);
    ec2.describe(&id).await.unwrap();
    ec2.console(&id).await.unwrap();
    begin(&ec2, &joining).await.unwrap();
    advance(&ec2, &joining).await.unwrap();
    ec2.is_protected(&id).await;
    begin(&ec2, &leaving).await.unwrap();
    advance(&ec2, &leaving).await.unwrap();
    ec2.terminate(&id).await.unwrap();
    check(&ec2).await;

    let statements = statements(&profile);
    let mut foreign = own.clone();
    foreign.insert(CONTROL_PLANE.to_string(), "plane-2".to_string());
    for call in cloud.calls() {
        let is_allowed = |of_instance| {
            let (questions, context) = questions(&call.action, &call.parameters, of_instance);
            questions.iter().all(|(action, resource)| allows(&statements, action, resource, &context))
        };
        assert!(is_allowed(&own), "{call:#?}");
        if ["ec2:TerminateInstances", "ec2:CreateTags", "ec2:GetConsoleOutput"]
            .contains(&call.action.as_str())
        {
            assert!(!is_allowed(&foreign), "{call:#?}");
        }
    }
    let unused: Vec<String> = (actions(&profile).into_iter())
        .filter(|action| !ON_OUR_BEHALF.contains(&action.as_str()))
        .filter(|action| cloud.calls().iter().all(|call| call.action != *action))
        .collect();
    assert_eq!(unused, [""; 0]);

    // An instance that EC2 does not know has no tags, so the policy refuses it. That is not a missing permission.
    cloud.set(Faults { forbidden: ["TerminateInstances"].into(), ..Faults::default() });
    let unknown = ec2.terminate("i-0123456789abcdef0").await;
    assert!(matches!(unknown, Err(ProviderError::Busy(_))), "{unknown:?}");
    let known = ec2.terminate(&launch(&ec2, "web-2").await.instance).await;
    assert!(matches!(known, Err(ProviderError::Refused(_))), "{known:?}");
}
