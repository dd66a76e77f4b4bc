use rscaler_model::{Ec2Address, Ec2Profile};

use super::*;
use crate::NODE;
use crate::testing::{connect, launch, profile};
use crate::tests::{full_profile, template};
use rscaler_test_support::ec2::{Cloud, Faults, values};

/// The findings that are not in order, as `WHAT: DETAIL`.
async fn wrong(profile: &Ec2Profile) -> Vec<String> {
    let findings = check(&connect(profile).await).await.into_iter();
    findings.filter(|found| !found.ok).map(|found| format!("{}: {}", found.what, found.detail)).collect()
}

/// Asserts that each text is part of one finding, and that nothing else is wrong.
async fn assert_wrong(profile: &Ec2Profile, expected: &[&str]) {
    let wrong = wrong(profile).await;
    let fits =
        wrong.len() == expected.len() && wrong.iter().zip(expected).all(|(found, part)| found.contains(part));
    assert!(fits, "expected {expected:?}, found {wrong:#?}");
}

async fn target_group(cloud: &Cloud, name: &str, vpc: &str) -> String {
    let group = [
        ("Action", "CreateTargetGroup"),
        ("Version", "2015-12-01"),
        ("Name", name),
        ("Protocol", "HTTP"),
        ("Port", "80"),
        ("TargetType", "ip"),
        ("VpcId", vpc),
    ];
    values(&cloud.call("elasticloadbalancing", &group).await, "TargetGroupArn").remove(0)
}

#[tokio::test]
#[ignore = "needs moto"]
async fn a_check_is_red_for_what_would_make_a_deployment_fail() {
    let cloud = Cloud::start().await;
    let good = full_profile(&cloud).await;
    let described =
        cloud.call("ec2", &[("Action", "DescribeSubnets"), ("SubnetId.1", &good.subnets[0])]).await;
    let vpc = values(&described, "vpcId").remove(0);
    let zone = values(&described, "availabilityZone").remove(0);

    // A parameter as the image, and targets of type `ip`, are in order once a load balancer uses the group.
    let mut changed = good.clone();
    changed.image_id = Some("resolve:ssm:/aws/service/debian/release/12/latest/amd64".to_string());
    changed.target_groups = vec![target_group(&cloud, "addresses", &vpc).await];
    assert_wrong(&changed, &["no load balancer uses it"]).await;
    cloud.listen("addresses", &good.subnets, &changed.target_groups[0]).await;
    assert_wrong(&changed, &[]).await;

    // The second subnet is in a zone without the load balancers, and the third in another VPC.
    let other_zone = if zone == "eu-west-1a" { "eu-west-1b" } else { "eu-west-1a" };
    let second = [
        ("Action", "CreateSubnet"),
        ("VpcId", &vpc),
        ("CidrBlock", "127.0.9.0/24"),
        ("AvailabilityZone", other_zone),
    ];
    let mut changed = good.clone();
    changed.subnets.extend(values(&cloud.call("ec2", &second).await, "subnetId"));
    changed.subnets.extend(cloud.loopback_subnets(&[&zone]).await);
    let unused = format!("does not use {other_zone}");
    assert_wrong(&changed, &[&format!("but instances are launched in {vpc}"), &unused, &unused]).await;
    let launches = cloud.calls().into_iter().filter(|call| call.action == "ec2:RunInstances");
    let tried: Vec<String> = launches.map(|call| call.parameters["SubnetId"].clone()).collect();
    assert!(tried.ends_with(&changed.subnets), "{tried:?}");
    changed.subnets.drain(..2);
    assert_wrong(&changed, &["security_groups", "load_balancers", "target_groups"]).await;

    let mut small =
        Ec2Profile { subnets: good.subnets.clone(), disks: good.disks.clone(), ..profile(&cloud.url) };
    small.instance_types.truncate(1);
    let mut changed = small.clone();
    changed.disks[0].device = "/dev/xvda".to_string();
    assert_wrong(&changed, &["the root disk of the image is /dev/sda1"]).await;
    let mut changed = small.clone();
    changed.disks[0].volume_type = Some("io2".to_string());
    assert_wrong(&changed, &["needs `iops`", "InvalidParameterCombination"]).await;

    small.address = Ec2Address::PublicIp;
    let templates = [
        ("protected", ("DisableApiTermination", "true"), "has termination protection"),
        (
            "persistent",
            ("InstanceMarketOptions.SpotOptions.SpotInstanceType", "persistent"),
            "persistent spot requests",
        ),
        ("fixed", ("NetworkInterface.1.PrivateIpAddress", "127.0.8.9"), "only one instance can have"),
        (
            "private",
            ("SecurityGroupId.1", good.security_groups[0].as_str()),
            "gives instances no public address",
        ),
    ];
    for (name, field, expected) in templates {
        assert_wrong(&template(&cloud, name, &[field], &small).await, &[expected]).await;
    }
    assert_eq!(cloud.launched(), 0);
}

#[tokio::test]
#[ignore = "needs moto"]
async fn a_check_never_names_an_instance_that_is_in_use() {
    let cloud = Cloud::start().await;
    let profile = profile(&cloud.url);
    let ec2 = connect(&profile).await;
    let live = launch(&ec2, "web-1").await.instance;

    let careless = ["DescribeInstances", "RunInstances", "CreateTags", "TerminateInstances"];
    for ignored in [&careless[..], &careless[2..]] {
        cloud.set(Faults { ignores_dry_run: ignored.iter().copied().collect(), ..Faults::default() });
        assert_wrong(&profile, &[]).await;
        assert_eq!(cloud.launched(), 1, "{ignored:?}");
    }

    // Without an instance, a policy that depends on tags can't be distinguished from a missing permission.
    cloud.set(Faults { forbidden: ["TerminateInstances"].into(), ..Faults::default() });
    assert_wrong(&profile, &["ec2:TerminateInstances"]).await;
    let by_tags = Faults {
        forbidden: ["CreateTags", "GetConsoleOutput", "TerminateInstances"].into(),
        ..Faults::default()
    };
    cloud.set(by_tags.clone());
    assert_wrong(&profile, &[]).await;
    cloud.set(Faults::default());
    ec2.terminate(&launch(&ec2, "web-2").await.instance).await.unwrap();
    cloud.set(by_tags);
    assert_wrong(&profile, &["ec2:CreateTags", "ec2:GetConsoleOutput", "ec2:TerminateInstances"]).await;

    let named: Vec<_> = cloud
        .calls()
        .into_iter()
        .filter(|call| call.parameters.values().any(|parameter| *parameter == live))
        .collect();
    assert!(named.is_empty(), "{named:?}");
    assert_eq!(cloud.instances(NODE, "web-1").await, [live]);
}
