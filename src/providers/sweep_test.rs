//! Tests of the sweep against the fake of EC2.

#![allow(clippy::unwrap_used)]

use futures::future::join_all;
use rscaler_model::{Balancer, Registration};

use super::*;
use rscaler_cloud::targets::{Transition, observe};
use rscaler_ec2::testing::{connect, launch, profile};
use rscaler_handle::wall_clock;
use rscaler_inventory::testing::{World, name};
use rscaler_test_support::ec2::{Cloud, Faults};

fn sweeper(world: &World) -> Sweeper {
    let providers = Providers::new(
        world.handle.clone(),
        "plane-1".to_string(),
        (std::sync::Arc::clone(&world.targets), world.pool.clone()),
        None,
    );
    Sweeper::new(world.handle.clone(), Arc::new(providers))
}

fn source() -> MachineSource {
    MachineSource::Ec2(name("web-ec2"))
}

fn serving(instance: &str, is_silent: bool) -> Serving {
    Serving {
        last_failure: String::new(),
        node: name(instance),
        stored: StoredMachine::default(),
        is_reached: !is_silent,
        is_silent,
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs moto"]
async fn only_own_old_orphans_that_never_served_are_deleted_and_what_ec2_finds_is_reported() {
    let world = World::start().await;
    let cloud = Cloud::start().await;
    let ec2 = connect(&profile(&cloud.url)).await;
    let unused = launch(&ec2, "unused").await.instance;
    let served = launch(&ec2, "served").await.instance;
    ec2.enter_service(&served).await.unwrap();
    let foreign = launch(&ec2, "foreign").await.instance;
    let tag = [
        ("Action", "CreateTags"),
        ("ResourceId.1", &foreign),
        ("Tag.1.Key", "rscaler:control-plane"),
        ("Tag.1.Value", "other"),
    ];
    cloud.call("ec2", &tag).await;
    let mut sweeper = sweeper(&world);
    let source = source();

    let own = ec2.own_instances().await.unwrap();
    assert_eq!(orphans(&own, [(None, Some("unused")), (Some(&*served), None)].into_iter()).len(), 0);
    assert_eq!(orphans(&own, [(Some("i-twin"), Some("unused"))].into_iter()).len(), 2);
    assert_eq!(sweeper.compare(&source, &ec2, wall_clock()).await, [], "they are too young");
    let later = wall_clock() + Duration::from_secs(3600);
    let seen = sweeper.compare(&source, &ec2, later).await;
    assert_eq!(seen.iter().map(|seen| &seen.instance).collect::<Vec<_>>(), [&unused, &served]);
    assert_eq!(cloud.instances("rscaler:cluster", "web").await, [served.clone(), foreign]);
    assert_eq!(sweeper.compare(&source, &ec2, later).await, [], "each is reported once");

    let event = |code: &str, text: &str| {
        format!("<eventsSet><item><code>{code}</code><description>{text}</description></item></eventsSet>")
    };
    let disks = || "<attachedEbsStatus><status>impaired</status></attachedEbsStatus>".to_string();
    let watched = [Watched { instance: served.clone(), zone: String::new(), registered: None }];
    let mut serving = [serving(&served, false)];
    for (action, status, expected) in [
        ("StopInstances", String::new(), None),
        ("StopInstances", String::new(), Some(MachineState::Impaired)),
        ("StartInstances", String::new(), Some(MachineState::Recovered)),
        ("StartInstances", event("system-reboot", "maintenance"), None),
        ("StartInstances", event("instance-stop", "[Completed] degraded hardware"), None),
        ("StartInstances", event("instance-retirement", "degraded hardware"), Some(MachineState::Retiring)),
        ("StartInstances", disks(), None),
        ("StartInstances", disks(), Some(MachineState::Impaired)),
        ("TerminateInstances", String::new(), Some(MachineState::Gone)),
    ] {
        cloud.call("ec2", &[("Action", action), ("InstanceId.1", &served)]).await;
        cloud.set(Faults { status: [(served.clone(), status.clone())].into(), ..Faults::default() });
        let seen = sweeper.judge(&source, &serving, &watched, &ec2.survey(&watched).await, later);
        assert_eq!(seen.first().map(|seen| seen.state), expected, "{action} {status}");
        serving[0].stored.is_impaired = expected == Some(MachineState::Impaired);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs moto"]
async fn two_thousand_machines_need_few_requests_and_a_failed_zone_hides_only_its_own() {
    let world = World::start().await;
    let cloud = Cloud::start().await;
    let mut profile = profile(&cloud.url);
    profile.options.replace_unhealthy = Some(PERIOD);
    let ec2 = connect(&profile).await;
    let watch = |(instance, zone): (String, String)| {
        let balancer = Balancer::TargetGroup("arn:targetgroup/web/1".to_string());
        Watched {
            registered: Some(vec![Registration { balancer, target: instance.clone() }]),
            instance,
            zone,
        }
    };
    let watched: Vec<Watched> = cloud.crowd(2000).into_iter().map(watch).collect();
    cloud.set(Faults { buckets: true, ..Faults::default() });
    let requests = || {
        ["DescribeInstances", "DescribeInstanceStatus", "DescribeTargetHealth"]
            .map(|action| cloud.requests(action))
    };

    let survey = ec2.survey(&watched).await;
    assert_eq!(survey.own.as_ref().map(Vec::len), Ok(2000));
    let is_running =
        |machine_status: &MachineStatus| matches!(machine_status.state, InstanceState::Running { .. });
    assert_eq!(
        survey
            .machine_statuses
            .values()
            .flatten()
            .filter(|machine_status| is_running(machine_status))
            .count(),
        2000
    );
    assert_eq!(requests(), [20, 21, 1]);

    // As many runs as may be at work ask at once. The first few may get requests of their own.
    let ec2 = &ec2;
    let runs = watched[..50].iter().map(|Watched { instance, registered, .. }| async move {
        let leaving = Transition::leaving(&name("web-1"), instance, registered.as_ref().unwrap());
        let (state, seen) = tokio::join!(ec2.describe(instance), observe(ec2, &leaving));
        assert!(matches!(state, Ok(InstanceState::Running { .. })));
        assert!(matches!(leaving.why_unfinished(&seen.unwrap()), Ok(Some(_))));
    });
    join_all(runs).await;
    let [instances, _, health] = requests();
    assert!(instances <= 25 && health <= 6, "{:?}", requests());
    assert!(cloud.calls().iter().all(|call| !call.is_throttled));

    let watched: Vec<Watched> = cloud.crowd(9).into_iter().map(watch).collect();
    cloud.set(Faults { dead_zone: Some("eu-west-1a"), ..Faults::default() });
    let mut survey = ec2.survey(&watched).await;
    assert!(survey.own.is_err());
    assert_eq!(survey.machine_statuses.values().flatten().count(), 6);
    // The first three do not answer, but only the first is in that zone. Without the list, the third can't count as gone.
    let serving: Vec<Serving> =
        watched.iter().enumerate().map(|(at, machine)| serving(&machine.instance, at < 3)).collect();
    survey
        .machine_statuses
        .insert(watched[2].instance.clone(), Ok(MachineStatus::of(InstanceState::Missing)));
    let mut sweeper = sweeper(&world);
    let mut judge = |survey: &Survey| {
        let seen = sweeper.judge(&source(), &serving, &watched, survey, wall_clock());
        seen.into_iter().map(|seen| (seen.instance, seen.state)).collect::<Vec<_>>()
    };
    assert_eq!(judge(&survey), []);
    assert_eq!(judge(&survey), [(watched[0].instance.clone(), MachineState::Impaired)]);
    survey.own = Ok(Vec::new());
    assert!(judge(&survey).contains(&(watched[2].instance.clone(), MachineState::Gone)));

    // Throttling can hit the requests for one zone only, and is no sign of an outage.
    cloud.set(Faults { throttled_about: Some(watched[0].instance.clone()), ..Faults::default() });
    let survey = ec2.survey(&watched).await;
    assert_eq!(survey.machine_statuses.values().flatten().count(), 6);
    assert_eq!([judge(&survey), judge(&survey)], [[], []]);
}
