//! Tests with load balancers that answer as AWS documents it.

#![allow(clippy::unwrap_used)]

use super::*;
use crate::testing::{connect, launch, name, profile};
use rscaler_cloud::survey::{Health, Watched};
use rscaler_cloud::targets::{Transition, advance, begin};
use rscaler_cloud::{InstanceState, Provider};
use rscaler_test_support::ec2::{Cloud, Faults, values};

#[tokio::test]
#[ignore = "needs moto"]
async fn each_kind_of_load_balancer_is_believed_only_when_it_has_decided() {
    let cloud = Cloud::start().await;
    let mut profile = profile(&cloud.url);
    profile.load_balancers = vec!["old".to_string()];
    profile.target_groups = vec![cloud.balancers().await, cloud.group_of_addresses().await];
    profile.options.replace_unhealthy = Some(std::time::Duration::from_secs(60));
    let ec2 = connect(&profile).await;
    let id = launch(&ec2, "web-1").await.instance;
    let Ok(InstanceState::Running { hostname, .. }) = ec2.describe(&id).await else {
        panic!("it does not run")
    };
    let all = ec2.registrations(&id, &[]).await.unwrap();
    assert_eq!(
        all.iter().map(|registration| &registration.target).collect::<Vec<_>>(),
        [&id, &id, &hostname]
    );

    let host = name("web-1");
    for registration in &all {
        let at = std::slice::from_ref(registration);
        let joining = Transition::joining(&host, &id, at);
        let leaving = Transition::leaving(&host, &id, at);
        let slow = Faults { stale: 1, unavailable: 1, draining: 1, ..Faults::default() };
        cloud.set(slow.clone());
        begin(&ec2, &joining).await.unwrap();
        let mut waits = 0;
        while advance(&ec2, &joining).await.unwrap().is_some() {
            waits += 1;
            assert!(waits <= 2, "{at:?}");
        }
        assert_eq!(waits, 2, "{at:?}");

        cloud.set(Faults { not_in_use: true, ..Faults::default() });
        let ended = advance(&ec2, &joining).await;
        assert!(
            matches!(&ended, Err(ProviderError::Refused(why)) if why.contains("Availability Zone")),
            "{ended:?}"
        );

        cloud.set(Faults { unhealthy: [registration.target.clone()].into(), ..Faults::default() });
        let watched = Watched { instance: id.clone(), zone: String::new(), registered: Some(at.to_vec()) };
        let health = ec2.survey(&[watched]).await.machine_statuses.remove(&id).unwrap().unwrap().health;
        assert!(
            matches!(&health, Health::Bad(why) if why.starts_with(&called(&registration.balancer))),
            "{health:?}"
        );

        cloud.set(slow);
        begin(&ec2, &leaving).await.unwrap();
        for expected in ["still lists it", "has not let it go yet", "waits until connections end"] {
            let why = advance(&ec2, &leaving).await.unwrap().unwrap_or_default();
            assert!(why.contains(expected), "{at:?}: {why}");
        }
        assert_eq!(advance(&ec2, &leaving).await, Ok(None), "{at:?}");
    }

    cloud.set(Faults { forbidden: ["DeregisterInstancesFromLoadBalancer"].into(), ..Faults::default() });
    begin(&ec2, &Transition::joining(&host, &id, &all)).await.unwrap();
    let leaving = Transition::leaving(&host, &id, &all);
    begin(&ec2, &leaving).await.unwrap();
    assert!(matches!(advance(&ec2, &leaving).await, Err(ProviderError::Refused(_))));
    let leaving = Transition::leaving(&host, &id, &all[1..]);
    assert_eq!(advance(&ec2, &leaving).await, Ok(None), "one refusal does not keep it in the others");

    cloud.set(Faults { draining: u32::MAX, ..Faults::default() });
    let leaving = Transition::leaving(&host, &id, &all[1..2]);
    assert!(advance(&ec2, &leaving).await.unwrap().is_some());
    let delete = [
        ("Action", "DeleteTargetGroup"),
        ("Version", "2015-12-01"),
        ("TargetGroupArn", &profile.target_groups[0]),
    ];
    cloud.call("elasticloadbalancing", &delete).await;
    assert_eq!(ec2.deregister(&all[1], None).await, Ok(()));
    assert_eq!(advance(&ec2, &leaving).await, Ok(None), "a deleted group holds nothing");

    // Instances that EC2 does not know, or can't tell about, do not spoil the request that others share with them.
    let subnet = cloud.loopback_subnets(&["eu-west-1c"]).await.remove(0);
    let other = [
        ("Action", "RunInstances"),
        ("ImageId", "ami-12c6146b"),
        ("MinCount", "1"),
        ("MaxCount", "1"),
        ("SubnetId", &subnet),
    ];
    let other = values(&cloud.call("ec2", &other).await, "instanceId").remove(0);
    cloud.set(Faults { dead_zone: Some("eu-west-1c"), ..Faults::default() });
    ec2.describe(&id).await.unwrap();
    let seen = tokio::join!(ec2.describe(&id), ec2.describe("i-0123456789abcdef0"), ec2.describe(&other));
    assert!(
        matches!(seen, (Ok(InstanceState::Running { .. }), Ok(InstanceState::Starting), Err(_))),
        "{seen:?}"
    );
}
