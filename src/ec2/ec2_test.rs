//! Tests with a real moto server, behind a proxy that makes it as difficult as EC2.

use std::collections::{BTreeMap, BTreeSet};

use aws_sdk_ec2::types::{HttpTokensState, InstanceLifecycleType};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use parking_lot::Mutex;
use rscaler_model::Ec2Disk;

use super::*;
use crate::testing::*;
use rscaler_cloud::targets::{Transition, advance, begin};
use rscaler_test_support::ec2::{Cloud, Faults, values};

/// The SDK asks three times.
const ALL_ANSWERS: u32 = 3;
const MINUTE: Duration = Duration::from_secs(60);

/// Creates everything that a profile can name.
pub(super) async fn full_profile(cloud: &Cloud) -> Ec2Profile {
    let subnet = cloud.loopback_subnet().await;
    let vpc =
        values(&cloud.call("ec2", &[("Action", "DescribeSubnets"), ("SubnetId.1", &subnet)]).await, "vpcId");
    let group = [
        ("Action", "CreateSecurityGroup"),
        ("GroupName", "ssh"),
        ("GroupDescription", "ssh"),
        ("VpcId", &vpc[0]),
    ];
    let group = values(&cloud.call("ec2", &group).await, "groupId").remove(0);
    cloud.call("ec2", &[("Action", "CreateKeyPair"), ("KeyName", "ops")]).await;
    let role =
        [("Action", "CreateInstanceProfile"), ("InstanceProfileName", "web"), ("Version", "2010-05-08")];
    cloud.call("iam", &role).await;
    Ec2Profile {
        key_name: Some("ops".to_string()),
        security_groups: vec![group],
        subnets: vec![subnet],
        instance_profile: Some("web".to_string()),
        disks: vec![Ec2Disk {
            device: "/dev/sdf".to_string(),
            size_gib: 20,
            volume_type: Some("gp3".to_string()),
            encrypted: true,
        }],
        spot: true,
        tags: BTreeMap::from([("team".to_string(), "shop".to_string())]),
        load_balancers: vec!["old".to_string()],
        target_groups: vec![cloud.balancers().await],
        ..profile(&cloud.url)
    }
}

/// Creates a launch template with these fields, and returns the profile with it.
pub(super) async fn template(
    cloud: &Cloud,
    name: &str,
    fields: &[(&str, &str)],
    profile: &Ec2Profile,
) -> Ec2Profile {
    let fields: Vec<_> =
        fields.iter().map(|(field, value)| (format!("LaunchTemplateData.{field}"), *value)).collect();
    let mut parameters = vec![
        ("Action", "CreateLaunchTemplate"),
        ("LaunchTemplateName", name),
        ("LaunchTemplateData.ImageId", IMAGE),
    ];
    parameters.extend(fields.iter().map(|(field, value)| (field.as_str(), *value)));
    cloud.call("ec2", &parameters).await;
    Ec2Profile { launch_template: Some(name.to_string()), ..profile.clone() }
}

#[tokio::test]
#[ignore = "needs moto"]
async fn a_restored_control_plane_sees_the_instances_of_each_of_its_owners() {
    let cloud = Cloud::start().await;
    let profile = profile(&cloud.url);
    let mut ec2 = connect(&profile).await;
    let mut owned = async |owners: &[&str], new: &str| {
        ec2.owners = owners.iter().map(|owner| owner.to_string()).collect();
        launch(&ec2, new).await;
        let all = ec2.own_instances().await.unwrap();
        BTreeSet::from_iter(
            all.iter().map(|instance| format!("{} of {}", instance.node, instance.tags[CONTROL_PLANE])),
        )
    };
    owned(&["old"], "web-1").await;
    assert_eq!(Vec::from_iter(owned(&["new"], "web-2").await), ["web-2 of new"]);
    assert_eq!(
        Vec::from_iter(owned(&["old", "new"], "web-3").await),
        ["web-1 of old", "web-2 of new", "web-3 of old"]
    );
}

#[tokio::test]
#[ignore = "needs moto"]
async fn an_instance_is_as_its_profile_says_until_its_end() {
    let cloud = Cloud::start().await;
    let profile = full_profile(&cloud).await;
    let ec2 = connect(&profile).await;
    let wrong: Vec<_> = check(&ec2).await.into_iter().filter(|finding| !finding.ok).collect();
    assert_eq!(wrong, []);
    let needed = [
        "DescribeInstanceHealth",
        "RegisterInstancesWithLoadBalancer",
        "DeregisterInstancesFromLoadBalancer",
        "DescribeTargetHealth",
    ];
    cloud.set(Faults { forbidden: needed.into(), ..Faults::default() });
    let wrong: Vec<_> = check(&ec2).await.into_iter().filter(|f| !f.ok).map(|f| f.what).collect();
    assert_eq!(wrong, needed.map(|action| format!("elasticloadbalancing:{action}")));
    cloud.set(Faults::default());

    let launched = launch(&ec2, "web-7").await;
    assert!(launched.details.starts_with("t3.small, eu-west-1"), "{launched:?}");
    assert_eq!(ec2.find("web-7").await, Ok(Some(launched.clone())));
    assert_eq!(ec2.find("web-8").await, Ok(None));
    let id = launched.instance.as_str();

    let instance = ec2.list(Vec::new()).await.unwrap().remove(0);
    assert_eq!(instance.image_id(), Some(IMAGE));
    assert_eq!(instance.key_name(), Some("ops"));
    assert_eq!(instance.security_groups()[0].group_id(), Some(profile.security_groups[0].as_str()));
    assert_eq!(instance.instance_lifecycle(), Some(&InstanceLifecycleType::Spot));
    assert_eq!(instance.metadata_options().unwrap().http_tokens(), Some(&HttpTokensState::Required));
    assert!(instance.iam_instance_profile().unwrap().arn().unwrap().ends_with("/web"));
    let attribute = [("Action", "DescribeInstanceAttribute"), ("InstanceId", id), ("Attribute", "userData")];
    let user_data = values(&cloud.call("ec2", &attribute).await, "value").remove(0);
    assert_eq!(BASE64_STANDARD.decode(user_data).unwrap(), b"node=web-7 cluster=web");
    let volumes =
        [("Action", "DescribeVolumes"), ("Filter.1.Name", "tag:rscaler:node"), ("Filter.1.Value.1", "web-7")];
    let sizes = values(&cloud.call("ec2", &volumes).await, "size");
    assert!(sizes.contains(&"20".to_string()), "{sizes:?}");

    let running = InstanceState::Running { hostname: "127.0.8.4".to_string(), port: None, impaired: None };
    assert_eq!(ec2.describe(id).await, Ok(running));
    assert!(ec2.console(id).await.unwrap().unwrap().contains("Linux version"));

    let at = ec2.registrations(id, &[]).await.unwrap();
    let joining = Transition::joining(&name("web-7"), id, &at);
    let leaving = Transition::leaving(&name("web-7"), id, &at);
    assert!(advance(&ec2, &joining).await.unwrap().unwrap().starts_with("load balancer old: "));
    for _ in 0..2 {
        begin(&ec2, &joining).await.unwrap();
        assert_eq!(advance(&ec2, &joining).await, Ok(None));
    }
    let ours = ec2.own_instances().await.unwrap().remove(0);
    assert_eq!((ours.token.as_str(), ours.node.as_str(), ours.cluster.as_str()), ("web-7", "web-7", "web"));
    assert!(ours.served && ours.started > 0);
    assert_eq!((&*ours.tags["Name"], &*ours.tags["team"]), ("web-7", "shop"));
    for _ in 0..2 {
        begin(&ec2, &leaving).await.unwrap();
        assert_eq!(advance(&ec2, &leaving).await, Ok(None));
    }
    assert!(advance(&ec2, &joining).await.unwrap().is_some());

    for _ in 0..2 {
        ec2.terminate(id).await.unwrap();
    }
    assert!(matches!(ec2.describe(id).await, Ok(InstanceState::Gone(_))));
    assert_eq!(ec2.own_instances().await, Ok(Vec::new()));
    assert_eq!(launch(&ec2, "web-7").await, launched, "a repeated order makes no new instance");
}

#[tokio::test]
#[ignore = "needs moto"]
async fn a_launch_template_can_replace_the_fields_of_a_profile() {
    let cloud = Cloud::start().await;
    let template = [
        ("Action", "CreateLaunchTemplate"),
        ("LaunchTemplateName", "web"),
        ("LaunchTemplateData.ImageId", IMAGE),
        ("LaunchTemplateData.InstanceType", "c5.large"),
    ];
    let id = values(&cloud.call("ec2", &template).await, "launchTemplateId").remove(0);
    for (node, template) in [("web-1", id.as_str()), ("web-2", "web")] {
        let mut profile = profile(&cloud.url);
        profile.launch_template = Some(template.to_string());
        (profile.image_id, profile.instance_types) = (None, Vec::new());
        let ec2 = connect(&profile).await;
        let findings = check(&ec2).await;
        let finding = findings.iter().find(|finding| finding.what.starts_with("launch_template")).unwrap();
        assert_eq!((finding.ok, finding.detail.as_str()), (true, "version 1"));
        let launched = launch(&ec2, node).await;
        assert!(launched.details.starts_with("c5.large"), "{launched:?}");
    }
}

/// The instance of an order that needs no second choice.
/// Orders as a peer does that only knows the token in the log. Gives up if all choices were tried.
async fn attempt(
    profile: &Ec2Profile,
    node: &str,
    stored: &Mutex<String>,
) -> Result<LaunchResult, ProviderError> {
    let ec2 = connect(profile).await;
    loop {
        let token = stored.lock().clone();
        let tried = token.matches('+').count();
        let result =
            ec2.launch(&Order { token: token.clone(), choice: choice(profile, tried), ..order(node) }).await;
        let Ok(LaunchResult::NoCapacity { .. }) = &result else { return result };
        *stored.lock() = token + "+";
        if (tried + 1).is_multiple_of(profile.instance_types.len()) {
            return result;
        }
    }
}

#[tokio::test]
#[ignore = "needs moto"]
async fn an_order_leads_to_exactly_one_instance() {
    let cloud = Cloud::start().await;
    let profile = profile(&cloud.url);
    let none = Faults::default;
    let full = |types: &[&'static str]| Faults { full: types.iter().copied().collect(), ..none() };
    let hidden = || Faults { hidden: MINUTE, ..none() };
    // What goes wrong during the first attempt, and during the second; and the type of the instance in the end.
    let cases = [
        ("throttled", Faults { throttled: ALL_ANSWERS, ..none() }, none(), "t3.small"),
        ("one-lost-answer", Faults { unanswered: 1, ..hidden() }, hidden(), "t3.small"),
        ("late-answer", Faults { unanswered: 1, silent: true, ..hidden() }, hidden(), "t3.small"),
        ("no-answer", Faults { unanswered: ALL_ANSWERS, ..hidden() }, hidden(), "t3.small"),
        ("first-type-full", full(&["t3.small"]), none(), "t3.large"),
        ("all-types-full", full(&["t3.small", "t3.large"]), none(), "t3.small"),
        (
            "no-answer-for-the-second-type-and-then-the-first-has-capacity",
            Faults { unanswered: ALL_ANSWERS, hidden: MINUTE, ..full(&["t3.small"]) },
            hidden(),
            "t3.large",
        ),
    ];
    for (node, first, second, instance_type) in cases {
        let stored = Mutex::new(node.to_string());
        cloud.set(first);
        let before = cloud.requests("RunInstances");
        let result = attempt(&profile, node, &stored).await;
        if node == "all-types-full" {
            assert!(matches!(result, Ok(LaunchResult::NoCapacity { .. })), "{result:?}");
            assert_eq!(cloud.requests("RunInstances") - before, 2, "once for each type");
        }
        cloud.set(second);
        // Two peers may believe at the same time that it is their task.
        let (one, other) = tokio::join!(attempt(&profile, node, &stored), attempt(&profile, node, &stored));
        assert_eq!(one, other, "{node}");
        let Ok(LaunchResult::Made(launched)) = one else { panic!("{node}: {one:?}") };
        assert!(launched.details.starts_with(instance_type), "{node}: {launched:?}");
        assert_eq!(cloud.instances(NODE, node).await, [launched.instance], "{node}");
    }
}

#[tokio::test]
#[ignore = "needs moto"]
async fn a_profile_may_change_while_an_order_is_repeated() {
    let cloud = Cloud::start().await;
    let mut profile = profile(&cloud.url);
    let stored = Mutex::new("web-1".to_string());
    cloud.set(Faults { unanswered: ALL_ANSWERS, hidden: MINUTE, ..Faults::default() });
    let unknown = attempt(&profile, "web-1", &stored).await;
    assert!(matches!(unknown, Err(ProviderError::Unknown(_))), "{unknown:?}");
    profile.tags.insert("team".to_string(), "shop".to_string());
    let unknown = attempt(&profile, "web-1", &stored).await;
    assert!(matches!(unknown, Err(ProviderError::Busy(_))), "{unknown:?}");
    cloud.set(Faults::default());
    let launched = launch(&connect(&profile).await, "web-1").await;
    assert_eq!(cloud.instances(NODE, "web-1").await, std::slice::from_ref(&launched.instance));

    // EC2 does not know it for a while. That is no reason to believe that it is deleted.
    cloud.set(Faults { hidden: MINUTE, ..Faults::default() });
    let ec2 = connect(&profile).await;
    assert_eq!(ec2.describe(&launched.instance).await, Ok(InstanceState::Starting));
    let refused = ec2.terminate(&launched.instance).await;
    assert!(matches!(refused, Err(ProviderError::Busy(_))), "{refused:?}");
}

#[tokio::test]
#[ignore = "needs moto"]
async fn a_check_names_what_is_missing() {
    let cloud = Cloud::start().await;
    let forbidden = BTreeSet::from(["RunInstances", "CreateTags", "DescribeImages"]);
    cloud.set(Faults { forbidden, ..Faults::default() });
    let mut profile = profile(&cloud.url);
    profile.instance_types.truncate(1);
    profile.key_name = Some("lost".to_string());
    profile.subnets = vec!["subnet-0123456789abcdef0".to_string()];
    profile.load_balancers = vec!["lost".to_string()];
    let ec2 = connect(&profile).await;
    let findings = check(&ec2).await;
    println!("{findings:#?}");
    let wrong: Vec<&str> = findings.iter().filter(|f| !f.ok).map(|f| f.what.as_str()).collect();
    let expected = [
        "key_name lost",
        "subnets subnet-0123456789abcdef0",
        "load_balancers lost",
        "ec2:RunInstances",
        "ec2:CreateTags",
    ];
    assert_eq!(wrong, expected);
    let launch = findings.iter().find(|finding| finding.what == "ec2:RunInstances").unwrap();
    assert!(
        launch.detail.ends_with("allows the ec2:RunInstances action. (UnauthorizedOperation)"),
        "{launch:?}"
    );
    let error = ec2.launch(&order("web-1")).await.unwrap_err();
    assert!(matches!(&error, ProviderError::Refused(text) if text.contains("ec2:RunInstances")), "{error:?}");

    profile.endpoint_url = Some("http://127.0.0.1:1".to_string());
    let findings = check(&connect(&profile).await).await;
    println!("{findings:#?}");
    assert_eq!(findings.len(), 1);
    assert!(findings[0].detail.contains("Connection refused"));
}
