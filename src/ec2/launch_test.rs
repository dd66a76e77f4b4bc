//! Tests of what a launch asks for, and of what it makes of the answers.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::{Ec2Address, Ec2DiskOptions, Ec2Profile, MachineChoice};

use super::*;
use crate::testing::{connect, launch, order, profile};
use crate::tests::{full_profile, template};
use rscaler_cloud::Provider;
use rscaler_test_support::ec2::{Cloud, Faults};

/// The parameters of the last launch whose names begin like this, as `REST=VALUE`.
fn sent(cloud: &Cloud, begin: &str) -> Vec<String> {
    let last = cloud.calls().into_iter().rfind(|call| call.action == "ec2:RunInstances").unwrap();
    let parameters = last.parameters.iter();
    parameters.filter_map(|(name, value)| Some(format!("{}={value}", name.strip_prefix(begin)?))).collect()
}

fn in_subnet(node: &str, subnet: &str) -> Order {
    let instance_type = Some("t3.small".to_string());
    let subnet = Some(subnet.to_string());
    let choice = MachineChoice { instance_type, subnet, ..MachineChoice::default() };
    Order { choice, ..order(node) }
}

async fn refusal(ec2: &Ec2, order: &Order) -> String {
    match ec2.launch(order).await {
        Err(ProviderError::Refused(why)) => why,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
#[ignore = "needs moto"]
async fn a_request_has_the_form_that_ec2_accepts() {
    let cloud = Cloud::start().await;
    let plain = full_profile(&cloud).await;
    let subnet = plain.subnets[0].clone();
    let group = plain.security_groups[0].clone();
    let of_interface = |more: &[&str]| {
        let own =
            ["DeviceIndex=0".to_string(), format!("SecurityGroupId.1={group}"), format!("SubnetId={subnet}")];
        let mut all: Vec<String> = more.iter().map(ToString::to_string).chain(own).collect();
        all.sort();
        all
    };

    // A template of an Auto Scaling group keeps what it says about its interface.
    let interface = [
        ("NetworkInterface.1.DeviceIndex", "0"),
        ("NetworkInterface.1.Description", "web"),
        ("NetworkInterface.1.AssociatePublicIpAddress", "false"),
        ("MetadataOptions.HttpPutResponseHopLimit", "2"),
    ];
    let mut changed = template(&cloud, "interface", &interface, &plain).await;
    changed.metadata_tokens = false;
    launch(&connect(&changed).await, "web-1").await;
    assert_eq!(
        sent(&cloud, "NetworkInterface.1."),
        of_interface(&["AssociatePublicIpAddress=false", "Description=web"])
    );
    assert_eq!(sent(&cloud, "MetadataOptions."), ["HttpPutResponseHopLimit=2", "HttpTokens=optional"]);

    // The subnet gives no public address by itself.
    let public = Ec2Profile { address: Ec2Address::PublicIp, ..plain.clone() };
    launch(&connect(&public).await, "web-2").await;
    let expected = of_interface(&["AssociatePublicIpAddress=true", "DeleteOnTermination=true"]);
    assert_eq!(sent(&cloud, "NetworkInterface.1."), expected);

    // With groups at its top, a template allows no interface.
    let mut changed = template(&cloud, "groups", &[("SecurityGroupId.1", &group)], &public).await;
    launch(&connect(&changed).await, "web-3").await;
    assert_eq!(sent(&cloud, "SubnetId"), [format!("={subnet}")]);
    changed.options.public_ip = Some(true);
    let why = refusal(&connect(&changed).await, &in_subnet("web-4", &subnet)).await;
    assert!(why.starts_with("EC2 does not accept `public_ip`"), "{why}");

    // The order decides the market, and the template must not.
    let mut changed = plain.clone();
    let more =
        Ec2DiskOptions { iops: Some(4000), throughput: Some(250), kms_key: Some("alias/web".to_string()) };
    changed.options.disks = BTreeMap::from([("/dev/sdf".to_string(), more)]);
    let mut ec2 = connect(&changed).await;
    ec2.launch(&in_subnet("web-5", &subnet)).await.unwrap();
    assert_eq!(sent(&cloud, "InstanceMarketOptions"), [""; 0]);
    let disk = sent(&cloud, "BlockDeviceMapping.1.Ebs.");
    assert!(
        ["Iops=4000", "KmsKeyId=alias/web", "Throughput=250"]
            .iter()
            .all(|setting| disk.contains(&setting.to_string())),
        "{disk:?}"
    );
    let spot = template(&cloud, "spot", &[("InstanceMarketOptions.MarketType", "spot")], &plain).await;
    let why = refusal(&connect(&spot).await, &in_subnet("web-6", &subnet)).await;
    assert!(why.contains("none can be on demand"), "{why}");

    // The limit holds after the names are filled in.
    ec2.user_data = Some("x".repeat((16 << 10) - 8) + "{{node}}");
    let why = refusal(&ec2, &in_subnet("web-12345", &subnet)).await;
    assert!(why.starts_with("`user_data` has 16385 bytes"), "{why}");
    assert_eq!(cloud.launched(), 4);
}

#[tokio::test]
#[ignore = "needs moto"]
async fn a_launch_reports_when_another_choice_may_work() {
    let cloud = Cloud::start().await;
    let subnets = cloud.loopback_subnets(&["eu-west-1a", "eu-west-1b"]).await;
    let ec2 = connect(&profile(&cloud.url)).await;
    let codes = [
        (500, "UnfulfillableCapacity"),
        (400, "MaxSpotInstanceCountExceeded"),
        (400, "VcpuLimitExceeded"),
        (400, "ReservationCapacityExceeded"),
        (500, "InsufficientVolumeCapacity"),
    ];
    for (code, number) in codes.into_iter().zip(1..) {
        cloud.set(Faults { full: ["t3.small"].into(), full_with: Some(code), ..Faults::default() });
        let result = ec2.launch(&in_subnet(&format!("full-{number}"), &subnets[0])).await;
        assert!(
            matches!(&result, Ok(LaunchResult::NoCapacity { reason }) if reason.contains(code.1)),
            "{result:?}"
        );
        assert_eq!(cloud.requests("RunInstances"), number, "{code:?} is not repeated");
    }

    cloud.set(Faults { dead_zone: Some("eu-west-1a"), ..Faults::default() });
    let dead = in_subnet("web-1", &subnets[0]);
    let alive = in_subnet("web-2", &subnets[1]);
    let (dead, alive) = tokio::join!(ec2.launch(&dead), ec2.launch(&alive));
    assert!(matches!(dead, Err(ProviderError::Unknown(_))), "{dead:?}");
    assert!(matches!(&alive, Ok(LaunchResult::Made(made)) if made.details.ends_with("1b")), "{alive:?}");
}

#[tokio::test]
#[ignore = "needs moto"]
async fn a_role_is_assumed_again_before_it_expires() {
    let cloud = Cloud::start().await;
    cloud.set(Faults { roles_last: Some(Duration::from_secs(30)), ..Faults::default() });
    let mut profile = profile(&cloud.url);
    profile.options.role_arn = Some("arn:aws:iam::123456789012:role/scaler".to_string());
    profile.options.external_id = Some("shop".to_string());
    let ec2 = connect(&profile).await;
    for _ in 0..2 {
        ec2.own_instances().await.unwrap();
    }
    let (assumed, listed): (Vec<_>, Vec<_>) =
        cloud.calls().into_iter().partition(|call| call.action == "sts:AssumeRole");
    assert!(
        assumed.iter().all(|call| call.key == "test" && call.parameters["ExternalId"] == "shop"),
        "{assumed:?}"
    );
    assert!(listed.iter().all(|call| call.key.starts_with("ASIA")), "{listed:?}");
    assert_ne!(listed[0].key, listed[1].key);
}
