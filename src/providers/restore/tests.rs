#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_cloud::{InstanceState, OwnInstance};
use rscaler_command::Command;
use rscaler_command::restore::ProviderAnswer;
use rscaler_model::{
    ActionKind, Cluster, DeployNodeAction, DeployPart, FollowReport, FollowedInventory, InventorySource,
    Kind, MachineProfile, MachineSource, Node, OnExecutorLoss, ScalingPolicy, Spec, Supply, Target, Value,
};
use rscaler_state::ownership::{self, Wait};
use rscaler_state::testing::{Driver, cluster, command, founder, name, node, secs, step};

use super::QueryError;
use super::compare::{Existing, Listings, compare};

fn scripts() -> MachineSource {
    MachineSource::Profile(name("vm"))
}

/// The machine with this number, which the original has called `node`.
fn vm(number: u8, node: &str) -> Existing {
    let own = OwnInstance {
        instance: format!("vm{number}"),
        token: format!("{number:032x}"),
        node: node.to_string(),
        cluster: "web".to_string(),
        served: true,
        started: 0,
        tags: BTreeMap::new(),
    };
    Existing {
        own,
        state: InstanceState::Running { hostname: format!("10.0.0.{number}"), port: None, impaired: None },
    }
}

struct Site {
    driver: Driver,
    source: MachineSource,
}

impl Site {
    /// The cluster `web` has the machines 1 and 2.
    fn new(source: MachineSource) -> Site {
        let mut site = Site { driver: Driver::with_peers(1), source };
        site.driver.fleet(&[]);
        let script = Value::Inline("true".to_string());
        site.put_profile(Supply::Scripts {
            create: script.clone(),
            list: script.clone(),
            delete: script,
            zones: Vec::new(),
            types: Vec::new(),
        });
        let add = command(|action| {
            action.on_executor_loss = OnExecutorLoss::Retry;
            action.kind = ActionKind::DeployNode(DeployNodeAction {
                source: site.source.clone(),
                ssh_profile: name("ops"),
                jvms: Vec::new(),
                labels: BTreeMap::new(),
                steps: Vec::new(),
                part: DeployPart::Launch,
                pool_host: None,
            });
        });
        site.driver.put("add", Spec::Action(Arc::new(add)));
        site.put_policy("web");
        site.restore();
        site.reclaim();
        site.answer(Ok(vec![vm(1, "web-1"), vm(2, "web-2")]));
        site
    }

    fn put_profile(&mut self, supply: Supply) {
        let profile =
            MachineProfile { supply, node: None, sudo: false, env: BTreeMap::new(), timeout: secs(5) };
        self.driver.put("vm", Spec::MachineProfile(Box::new(profile)));
    }

    fn put_policy(&mut self, cluster: &str) {
        let policy = ScalingPolicy {
            cluster: name(cluster),
            min: 0,
            max: 50,
            deploy: name("add"),
            remove: None,
            rules: Vec::new(),
            cooldown_out: secs(60),
            cooldown_in: secs(60),
            warm_up: secs(0),
            replace_unreachable: None,
            dry_run: false,
            balancers: vec![step("tidy", Target::Cluster, |_| ())],
            unhealthy: None,
            unhealthy_for: None,
            busy: None,
            interval: None,
        };
        self.driver.put(cluster, Spec::ScalingPolicy(Box::new(policy)));
    }

    fn restore(&mut self) {
        self.driver.change_outside_log(|state| {
            state.remember_original("old");
            ownership::await_providers(state);
            state.refound(0, founder(1));
        });
    }

    fn reclaim(&mut self) {
        self.driver.apply(Command::ReclaimMachines { forget: false }).unwrap();
    }

    fn forget(&mut self) {
        self.driver.apply(Command::ReclaimMachines { forget: true }).unwrap();
    }

    fn answer(&mut self, list: Result<Vec<Existing>, QueryError>) {
        let asked = self.driver.state.clock().wall;
        let listings = Listings { asked, lists: [(self.source.clone(), list)].into() };
        for _ in 0..10 {
            let Some(comparison) = compare(&self.driver.state, &self.source, &listings) else { return };
            let answer = ProviderAnswer { source: self.source.clone(), comparison };
            self.driver.apply(Command::NoteProvider(answer)).unwrap();
        }
        panic!("the comparison does not end: {:?}", self.wait());
    }

    fn wait(&self) -> Option<Wait<'_>> {
        ownership::wait_of(&self.driver.state, &name("web"))
    }

    fn hosts(&self, cluster: &str) -> Vec<String> {
        let state = &self.driver.state;
        state
            .nodes_of(&name(cluster))
            .map(|host| format!("{host} {}", state.node(host).unwrap().hostname))
            .collect()
    }

    fn owned(&self) -> usize {
        self.driver.state.machines().count()
    }
}

#[test]
fn the_hosts_are_the_living_machines_whatever_a_person_decides_and_when() {
    for (steps, owned) in
        [("ask", 0), ("reclaim ask", 3), ("ask reclaim ask", 3), ("forget ask", 0), ("ask forget", 0)]
    {
        let mut site = Site::new(scripts());
        site.restore();
        for step in steps.split(' ') {
            match step {
                "reclaim" => site.reclaim(),
                "forget" => site.forget(),
                _ => {
                    site.driver.restart();
                    assert_eq!(site.wait(), Some(Wait::Provider(&scripts(), None)), "{steps}");
                    let moved = Existing { state: vm(9, "").state, ..vm(2, "web-2") };
                    site.answer(Ok(vec![moved, vm(3, "web-1"), vm(4, "")]));
                }
            }
        }
        assert_eq!(site.hosts("web"), ["web-1 10.0.0.3", "web-2 10.0.0.9", "web-3 10.0.0.4"], "{steps}");
        assert_eq!((site.wait(), site.owned()), (None, owned), "{steps}");
        let state = &site.driver.state;
        assert_eq!(state.scaling(&name("web")).unwrap().desired, 3, "{steps}");
        assert_eq!(state.disowned_machines().count(), if steps == "ask" { 3 } else { 0 }, "{steps}");
    }
}

#[test]
fn a_copy_follows_the_original_but_brings_no_deleted_host_back() {
    let mut site = Site::new(scripts());
    site.restore();
    site.answer(Ok(vec![vm(1, "web-1"), vm(2, "web-2")]));
    site.driver.try_delete(Kind::Node, "web-1").unwrap();
    let grown: Vec<Existing> = (1..=30).map(|number| vm(number, "")).collect();
    site.answer(Ok(grown.clone()));
    assert_eq!((site.hosts("web").len(), site.owned()), (29, 0));
    site.reclaim();
    site.answer(Ok(grown));
    assert_eq!((site.hosts("web").len(), site.owned()), (29, 29));
}

#[test]
fn a_reused_address_has_no_old_key_and_an_instance_that_never_served_gets_no_host() {
    let mut site = Site::new(MachineSource::Demo);
    site.driver.apply(Command::SetHostKeys { node: name("web-1"), keys: vec!["old".to_string()] }).unwrap();
    site.restore();
    let mut unfinished = vm(4, "web-2");
    unfinished.own.served = false;
    site.answer(Ok(vec![Existing { state: vm(1, "").state, ..vm(3, "web-1") }, unfinished]));
    assert_eq!(site.hosts("web"), ["web-1 10.0.0.1"]);
    assert_eq!(site.driver.state.host_keys(&name("web-1")), [""; 0]);
}

#[test]
fn a_machine_of_a_shared_profile_needs_a_name_or_a_host() {
    let mut site = Site::new(scripts());
    site.driver.put("api", cluster());
    site.put_policy("api");
    site.restore();
    site.reclaim();
    let mut foreign = vm(5, "");
    foreign.own.token = "other".to_string();
    let list = vec![vm(1, "web-1"), vm(3, "api-7"), vm(4, ""), foreign];
    site.answer(Ok(list.clone()));
    assert!(matches!(site.wait(), Some(Wait::Provider(_, Some(why))) if why.contains("10.0.0.4")));
    let added =
        Node { hostname: "10.0.0.4".to_string(), port: None, ..node("api").get::<Node>().unwrap().clone() };
    site.driver.put("extra", Spec::Node(added));
    site.answer(Ok(list));
    assert_eq!(site.hosts("api"), ["api-7 10.0.0.3", "extra 10.0.0.4"]);
    assert_eq!((site.wait(), site.owned()), (None, 3));
}

#[test]
fn a_failing_provider_is_still_asked_after_a_person_has_ended_the_wait() {
    let mut site = Site::new(scripts());
    site.restore();
    site.driver.apply(Command::Resume).unwrap();
    site.answer(Err(rscaler_cloud::ProviderError::Busy("exit code 1".to_string()).into()));
    assert_eq!(site.wait(), Some(Wait::Provider(&scripts(), Some("exit code 1"))));
    site.driver.apply(Command::Resume).unwrap();
    assert_eq!((site.wait(), site.hosts("web").len()), (None, 2));
    site.reclaim();
    site.answer(Err(rscaler_cloud::ProviderError::Busy("exit code 1".to_string()).into()));
    assert_eq!((site.wait(), site.owned()), (None, 2));
    site.answer(Ok(vec![vm(1, "web-1"), vm(2, "web-2"), vm(3, "web-3")]));
    assert_eq!((site.wait(), site.owned()), (None, 3));
}

#[test]
fn after_a_recovery_unknown_machines_become_hosts_but_are_not_taken() {
    let mut site = Site::new(scripts());
    site.driver.go_on_alone(1).unwrap();
    assert!(site.wait().is_some());
    site.answer(Ok(vec![vm(2, "web-2"), vm(3, "web-3")]));
    assert_eq!(site.hosts("web"), ["web-2 10.0.0.2", "web-3 10.0.0.3"]);
    assert_eq!((site.wait(), site.owned()), (None, 1));
}

#[test]
fn a_following_cluster_waits_for_a_reading_that_is_neither_failed_nor_suspect() {
    let mut site = Site::new(scripts());
    let (username, password, token, headers, ca) = Default::default();
    let inventory = FollowedInventory {
        source: InventorySource::Url {
            url: "http://127.0.0.1/hosts".to_string(),
            username,
            password,
            token,
            headers,
            ca,
        },
        group: None,
        keep_labels: Vec::new(),
        ssh_profile: None,
        interval: secs(60),
        timeout: secs(60),
    };
    site.driver
        .put("web", Spec::Cluster(Cluster { inventory: Some(Box::new(inventory)), ..Cluster::default() }));
    site.restore();
    site.answer(Ok(vec![vm(1, "web-1")]));
    let meta = site.driver.state.object(Kind::Cluster, &name("web")).unwrap().meta.clone();
    let failed = FollowReport { failure: Some("503".to_string()), ..FollowReport::default() };
    let suspect = FollowReport {
        doubt: Some("it shrinks".to_string()),
        missing: [name("old")].into(),
        ..FollowReport::default()
    };
    for report in [failed.clone(), suspect, FollowReport::default()] {
        assert_eq!(site.wait(), Some(Wait::Inventory));
        let note = Command::NoteFollow {
            cluster: name("web"),
            version: (meta.uid, meta.version),
            report: Box::new(report),
        };
        site.driver.apply(note).unwrap();
    }
    assert_eq!(site.wait(), None);

    site.restore();
    site.reclaim();
    site.answer(Ok(vec![vm(1, "web-1")]));
    let version = (meta.uid, meta.version);
    site.driver
        .apply(Command::NoteFollow { cluster: name("web"), version, report: Box::new(failed) })
        .unwrap();
    assert_eq!(ownership::unconfirmed_clusters(&site.driver.state), [name("web")]);
    site.driver.apply(Command::Resume).unwrap();
    assert_eq!((site.wait(), site.owned()), (None, 1));
}

#[test]
fn a_machine_follows_each_listed_address_until_a_person_gives_it_one() {
    let mut site = Site::new(scripts());
    for (given, listed, expected) in [
        ("10.0.0.1", "a.example", "a.example"),
        ("a.example", "b.example", "b.example"),
        ("own.example", "c.example", "own.example"),
    ] {
        let present = site.driver.state.node(&name("web-1")).unwrap().clone();
        site.driver
            .put("web-1", Spec::Node(Node { hostname: given.to_string(), port: Some(2222), ..present }));
        site.restore();
        site.reclaim();
        let state = InstanceState::Running { hostname: listed.to_string(), port: None, impaired: None };
        site.answer(Ok(vec![Existing { state, ..vm(1, "web-1") }]));
        assert_eq!(site.hosts("web"), [format!("web-1 {expected}")]);
    }
}

#[cfg(all(feature = "aws", feature = "testing"))]
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs moto"]
async fn an_instance_exists_without_its_tag_or_its_address() {
    use rscaler_cloud::Provider;
    use rscaler_ec2::testing::{connect, launch, profile};

    let cloud = rscaler_test_support::ec2::Cloud::start().await;
    let ec2 = connect(&profile(&cloud.url)).await;
    let untagged = launch(&ec2, "untagged").await.instance;
    let deleted = launch(&ec2, "deleted").await.instance;
    let mut known = ec2.own_instances().await.unwrap();
    ec2.terminate(&deleted).await.unwrap();
    cloud
        .call(
            "ec2",
            &[("Action", "DeleteTags"), ("ResourceId.1", &untagged), ("Tag.1.Key", "rscaler:profile")],
        )
        .await;
    assert_eq!(ec2.own_instances().await.unwrap(), []);
    let subnet = cloud.loopback_subnet().await;
    let private = [
        ("Action", "RunInstances"),
        ("ImageId", "ami-12c6146b"),
        ("MinCount", "1"),
        ("MaxCount", "1"),
        ("SubnetId", &subnet),
    ];
    let private =
        rscaler_test_support::ec2::values(&cloud.call("ec2", &private).await, "instanceId").remove(0);
    known.push(OwnInstance { instance: private.clone(), ..vm(1, "").own });

    let address = rscaler_model::Ec2Address::PublicDns;
    let ec2 = connect(&rscaler_model::Ec2Profile { address, ..profile(&cloud.url) }).await;
    assert!(ec2.describe(&private).await.is_err());
    let existing = super::describe_all(&ec2, &MachineSource::Ec2(name("aws")), known).await.unwrap();
    assert_eq!(
        Vec::from_iter(existing.into_iter().map(|existing| existing.own.instance)),
        [untagged, private]
    );
}

#[cfg(all(feature = "aws", feature = "testing"))]
#[tokio::test(flavor = "multi_thread")]
async fn a_found_machine_is_unfinished_unless_its_target_is_healthy() {
    use rscaler_ec2::testing::{connect, profile};
    use rscaler_test_support::ec2::ScalingGroup;

    let group = ScalingGroup::start(&["i-1"]).await;
    let ec2 = connect(&profile(&group.url)).await;
    let groups = [ScalingGroup::TARGET_GROUP.to_string()];
    for state in ["healthy", "unhealthy", "draining"] {
        group.state().targets.insert("i-1".to_string(), (state, 0));
        let is_unfinished = super::is_unfinished(&ec2, &name("web-1"), "i-1", &groups).await;
        assert_eq!(is_unfinished, Ok(state != "healthy"), "{state}");
    }
}
