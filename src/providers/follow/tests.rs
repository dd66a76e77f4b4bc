#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_command::{Change, Command, Expect};
use rscaler_host_lists::followed::{self, Choice};
use rscaler_inventory::testing::{World, name};
use rscaler_model::{
    Actor, Cluster, FollowReport, FollowedInventory, InventorySource, Kind, MaintenanceWindow, Name, Node,
    Spec, SshProfile, WindowScope,
};
use rscaler_test_support::sshd::{KeyKind, Setup, Sshd};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

use super::Round;
use super::compare::{Fleet, compare};
use crate::Providers;

pub(crate) async fn follow_now(world: &World, providers: &Providers, cluster: &str) {
    let cluster = name(cluster);
    let object = world.handle.read(|state| state.object(Kind::Cluster, &cluster).cloned()).unwrap();
    Round { handle: &world.handle, providers, name: &cluster, object: &object }.run().await;
}

/// The cluster `web`, which follows a server.
struct Site {
    world: World,
    providers: Providers,
    inventory: FollowedInventory,
    answer: Arc<Mutex<String>>,
}

impl Site {
    async fn start() -> Site {
        let world = World::start().await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/hosts", listener.local_addr().unwrap());
        let answer: Arc<Mutex<String>> = Arc::default();
        let served = Arc::clone(&answer);
        world.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let mut lines = BufReader::new(stream).lines();
                while lines.next_line().await.unwrap().is_some_and(|line| !line.is_empty()) {}
                let answer = served.lock().clone();
                lines.get_mut().write_all(answer.as_bytes()).await.unwrap();
            }
        });
        let (username, password, token, headers, ca) = Default::default();
        let inventory = FollowedInventory {
            source: InventorySource::Url { url, username, password, token, headers, ca },
            group: None,
            keep_labels: Vec::new(),
            ssh_profile: None,
            interval: Duration::from_secs(60),
            timeout: Duration::from_secs(60),
        };
        let ssh = (Arc::clone(&world.targets), world.pool.clone());
        let providers = Providers::new(world.handle.clone(), "plane".to_string(), ssh, None);
        let site = Site { world, providers, inventory, answer };
        site.save().await;
        site
    }

    async fn save(&self) {
        let inventory = Some(Box::new(self.inventory.clone()));
        self.world.put("web", Spec::Cluster(Cluster { inventory, ..Cluster::default() })).await;
    }

    async fn follow_raw(&self, answer: &str) -> Arc<FollowReport> {
        *self.answer.lock() = answer.to_string();
        follow_now(&self.world, &self.providers, "web").await;
        self.report().unwrap()
    }

    async fn follow(&self, body: &str) -> Arc<FollowReport> {
        self.follow_raw(&format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len())).await
    }

    fn report(&self) -> Option<Arc<FollowReport>> {
        self.world.handle.read(|state| state.follow_report(&name("web")).cloned())
    }

    fn names(&self) -> Vec<String> {
        self.world.handle.read(|state| state.nodes_of(&name("web")).map(Name::to_string).collect())
    }

    fn node(&self, node: &str) -> Node {
        self.world.handle.read(|state| state.node(&name(node)).cloned()).unwrap()
    }

    fn labels(&self, node: &str) -> String {
        let object = self.world.handle.read(|state| state.object(Kind::Node, &name(node)).cloned()).unwrap();
        Vec::from_iter(object.meta.labels.iter().map(|(key, value)| format!("{key}={value}"))).join(" ")
    }

    /// Stores a node as a person would.
    async fn put(&self, node: &str, spec: Node, labels: &str) {
        let labels = labels.split_whitespace().filter_map(|label| label.split_once('='));
        let change = Change::Put {
            name: name(node),
            spec: Spec::Node(spec),
            labels: labels.map(|(key, value)| (key.to_string(), value.to_string())).collect(),
            description: String::new(),
            expect: Expect::Any,
        };
        self.world.handle.submit(Actor::System, Command::Configure(vec![change])).await.unwrap();
    }

    async fn put_ssh_profile(&self, profile: &str, jump: Option<&str>) {
        self.world.put_secret("login", "password").await;
        let spec = SshProfile {
            user: "ops".to_string(),
            port: 22,
            key: None,
            passphrase: None,
            password: Some(rscaler_model::Credential::Secret(name("login"))),
            host_key: rscaler_model::HostKeyPolicy::AcceptNew,
            jump: jump.map(name),
            sudo_password: None,
            options: Default::default(),
        };
        self.world.put(profile, Spec::SshProfile(Box::new(spec))).await;
    }
}

fn node(cluster: &str, hostname: &str) -> Node {
    let hostname = hostname.to_string();
    let peer_labels = BTreeSet::new();
    Node { cluster: name(cluster), hostname, port: None, ssh_profile: None, jvms: Vec::new(), peer_labels }
}

#[tokio::test(flavor = "multi_thread")]
async fn hosts_come_change_and_go_and_keep_the_labels_of_people() {
    let site = Site::start().await;
    let report = site.follow("[a]\nweb1 ansible_host=127.0.0.1 env=test rack=7\nweb2\nweb3\n").await;
    assert_eq!((report.listed, site.names().len()), (Some(3), 3));
    assert_eq!(site.labels("web1"), "env=test group.a=true inventory-host=web1 rack=7");
    site.put("web1", site.node("web1"), &format!("{} canary=yes", site.labels("web1"))).await;

    let next = "[b]\nweb1 ansible_host=127.0.0.2 ansible_port=2222 env=prod\nweb2\nWeb_4.Example\n";
    site.follow(next).await;
    assert_eq!(site.names(), ["web1", "web2", "web_4.example"]);
    assert_eq!(site.labels("web1"), "canary=yes env=prod group.b=true inventory-host=web1");
    assert_eq!(site.node("web1"), Node { port: Some(2222), ..node("web", "127.0.0.2") });

    let settled = site.follow(next).await;
    assert!(Arc::ptr_eq(&settled, &site.follow(next).await), "the same answer is not noted again");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_empty_or_much_shorter_answer_deletes_nothing() {
    let site = Site::start().await;
    site.follow("web[1:9]").await;
    for (answer, why) in [
        ("HTTP/1.1 500 Oops\r\n\r\n", "status 500"),
        ("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\nweb[1:8]", "no complete answer"),
        ("HTTP/1.1 200 OK\r\n\r\n<html>", "HTML"),
    ] {
        let report = site.follow_raw(answer).await;
        assert!(report.failure.as_ref().unwrap().contains(why), "{report:?}");
        assert_eq!((site.names().len(), report.missing.len(), report.listed), (9, 0, Some(9)), "{why}");
    }
    for (body, why, missing) in [
        ("[]", "no host", 9),
        ("web[1:5]", "from 9 hosts to 5", 4),
        ("db[1:9]", "none of the 9", 9),
        ("[all]\nweb[1:8]\nweb9 env='a", "can't be read", 1),
    ] {
        for _ in 0..2 {
            let report = site.follow(body).await;
            assert!(report.doubt.as_ref().unwrap().contains(why), "{report:?}");
            assert_eq!((site.names().len(), report.missing.len()), (9, missing), "{why}");
        }
    }
    let report = site.follow("[all]\nweb[1:8]\nweb9 ansible_connection=winrm").await;
    assert_eq!((site.names().len(), &report.doubt), (9, &None), "it is still listed");

    site.follow("[all]\nweb1 ansible_host=127.0.0.9\nnew1").await;
    assert_eq!((site.names().len(), site.node("web1").hostname.as_str()), (10, "web1"), "it only adds");

    let report = site.follow("web[1:7]").await;
    assert_eq!((site.names().len(), &report.doubt, &report.failure), (7, &None, &None));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_inventory_that_shrinks_in_quick_steps_is_suspect_until_a_person_accepts_it() {
    let site = Site::start().await;
    site.follow("web[1:9]").await;
    site.follow("web[1:7]").await;
    site.follow_raw("HTTP/1.1 500 Oops\r\n\r\n").await;
    let report = site.follow("web[1:5]").await;
    assert_eq!((report.doubt.as_deref(), site.names().len()), (Some("it has shrunk from 9 hosts to 5"), 7));

    let delete = |name: &Name| Change::Delete { kind: Kind::Node, name: name.clone(), expect: Expect::Any };
    let prune = Command::Configure(report.missing.iter().map(delete).collect());
    site.world.handle.submit(Actor::System, prune).await.unwrap();
    assert_eq!(site.follow("web[1:5]").await.doubt, None);
    assert_eq!((site.follow("web[1:4]").await.doubt.as_deref(), site.names().len()), (None, 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_launched_machine_is_no_host_of_the_inventory_for_as_long_as_that_lists_it() {
    let site = Site::start().await;
    let handle = &site.world.handle;
    let body = "[all]\nweb[1:3]\ni-7 ansible_host=127.0.0.7";
    site.follow(body).await;
    site.put("web-1", node("web", "127.0.0.7"), "").await;
    let fleet = handle.read(|state| Fleet::of(state, &name("web"))).with_machine(name("web-1"));
    let choice = Choice { group: None, labels: Vec::new(), has_jump_host: false };
    let answer = followed::read(body.as_bytes(), &choice).unwrap();
    let plan = compare(&fleet, &site.inventory, &answer, &site.report().unwrap());
    let scale_in = Change::Delete { kind: Kind::Node, name: name("web-1"), expect: Expect::Any };
    let deletions = Command::Configure([plan.deletions, vec![scale_in]].concat());
    let meta = handle.read(|state| state.object(Kind::Cluster, &name("web")).unwrap().meta.clone());
    let report = Box::new(plan.report);
    let note = Command::NoteFollow { cluster: name("web"), version: (meta.uid, meta.version), report };
    for command in [deletions, note] {
        handle.submit(Actor::System, command).await.unwrap();
    }

    site.follow_raw("HTTP/1.1 500 Oops\r\n\r\n").await;
    site.follow("[]").await;
    let remarks = site.follow(body).await.remarks.concat();
    assert_eq!(site.names(), ["web1", "web2", "web3"]);
    assert!(remarks.contains("scaling has launched"), "{remarks}");
    site.follow("web[1:3]").await;
    site.follow(body).await;
    assert_eq!(site.names()[0], "i-7", "its name and its address are free again");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_hosts_of_people_stay_theirs_until_they_hand_them_over() {
    let site = Site::start().await;
    site.world.put("db", Spec::Cluster(Cluster::default())).await;
    site.put("mine", node("web", "127.0.0.1"), "").await;
    site.put("unlisted", node("web", "127.0.0.9"), "").await;
    site.put("db1", node("db", "127.0.0.2"), "").await;
    site.put("web3", node("db", "127.0.0.8"), "").await;
    let body =
        "[all]\nweb1 ansible_host=127.0.0.1 env=a\nweb2 ansible_host=127.0.0.2\nweb3 ansible_host=127.0.0.3";
    let remarks = site.follow(body).await.remarks.join("\n");
    assert_eq!(site.names(), ["mine", "unlisted", "web3-2"]);
    assert!(remarks.contains("web1: it was added by hand"), "{remarks}");
    assert!(remarks.contains("web2: it is a host of another cluster"), "{remarks}");

    site.put("mine", site.node("mine"), "inventory-host=true").await;
    site.follow(&body.replace("env=a", "ansible_port=none")).await;
    assert_eq!(site.names(), ["mine", "unlisted", "web3-2"], "the entry that can't be used may be this host");
    site.follow(body).await;
    assert_eq!(site.labels("mine"), "env=a inventory-host=web1");
    assert_eq!(site.names(), ["mine", "unlisted", "web3-2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_host_that_is_in_use_stays_and_keeps_no_other_from_going() {
    let mut site = Site::start().await;
    site.put_ssh_profile("ops", None).await;
    site.put_ssh_profile("deploy", None).await;
    site.put_ssh_profile("own", None).await;
    site.inventory.ssh_profile = Some(name("ops"));
    site.save().await;
    site.follow("web[1:9]").await;
    site.put_ssh_profile("behind", Some("web8")).await;
    let report = site.follow("web[1:6]").await;
    assert_eq!(site.names()[5..], ["web6", "web8"]);
    assert!(report.refused.concat().contains("`web8` is in use by ssh-profile `behind`"), "{report:?}");

    site.put("web2", Node { ssh_profile: Some(name("own")), ..site.node("web2") }, "inventory-host=web2")
        .await;
    site.inventory.ssh_profile = Some(name("deploy"));
    site.save().await;
    assert_eq!(site.report().unwrap().listed, None, "what was found before an edit no longer holds");
    site.follow("web[1:6]").await;
    assert_eq!(
        ["web1", "web2"].map(|host| site.node(host).ssh_profile),
        [Some(name("deploy")), Some(name("own"))]
    );

    site.world.put("web", Spec::Cluster(Cluster::default())).await;
    assert_eq!((site.report(), site.names().len()), (None, 7));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_host_that_is_listed_again_is_the_same_one_but_its_machine_may_be_new() {
    let site = Site::start().await;
    let handle = &site.world.handle;
    let web3 = name("web3");
    let uid = || handle.read(|state| state.object(Kind::Node, &web3).unwrap().meta.uid);
    site.follow("[all]\nweb[1:2]\nweb3 rack=7").await;
    site.put_ssh_profile("own", None).await;
    let edited = Node { ssh_profile: Some(name("own")), ..site.node("web3") };
    site.put("web3", edited.clone(), &format!("{} canary=yes", site.labels("web3"))).await;
    let cordon = Command::Cordon { node: web3.clone(), reason: "new disk".to_string(), length: None };
    let keys = Command::SetHostKeys { node: web3.clone(), keys: vec!["old".to_string()] };
    for command in [cordon, keys] {
        handle.submit(Actor::System, command).await.unwrap();
    }
    let first = uid();
    for _ in 0..2 {
        site.follow("web[1:2]").await;
    }
    assert_eq!(site.names(), ["web1", "web2"]);

    site.follow("web[1:3]").await;
    assert!(handle.read(|state| state.cordon(&web3).is_some()), "it must not serve yet");
    assert_eq!(site.node("web3"), edited);
    assert_eq!((uid(), site.labels("web3").as_str()), (first, "canary=yes inventory-host=web3"));
    assert_eq!(handle.read(|state| state.host_keys(&web3)), [""; 0]);

    site.follow("web[1:2]").await;
    let inventory = Some(Box::new(site.inventory.clone()));
    site.world.put("db", Spec::Cluster(Cluster { inventory, ..Cluster::default() })).await;
    *site.answer.lock() = "HTTP/1.1 200 OK\r\n\r\nweb3".to_string();
    follow_now(&site.world, &site.providers, "db").await;
    assert_eq!(site.node("web3").cluster, name("db"));
    assert!(handle.read(|state| state.cordon(&web3).is_some()), "a host that moves stays cordoned");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cordon_follows_its_address_through_renames() {
    let site = Site::start().await;
    let handle = &site.world.handle;
    for (names, expected, cordoned) in [
        ("a b c d e", "a b c d e", "a"),
        ("f g h i j", "f g h i j", "f"),
        ("g f h i j", "f g h i j", "g"),
        ("b a h i j", "a b h i j", "b"),
        // This answer is suspect.
        ("k a", "a b h i j", "b"),
    ] {
        let lines = names.split(' ').zip(1..).map(|(host, at)| format!("{host} ansible_host=127.0.0.{at}"));
        site.follow(&format!("[all]\n{}", Vec::from_iter(lines).join("\n"))).await;
        if cordoned == "a" {
            let cordon = Command::Cordon { node: name("a"), reason: String::new(), length: None };
            handle.submit(Actor::System, cordon).await.unwrap();
        }
        let mut hosts = site.names();
        assert_eq!(hosts.join(" "), expected);
        hosts.retain(|host| handle.read(|state| state.cordon(&name(host)).is_some()));
        assert_eq!(hosts, [cordoned], "{names}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn under_strict_a_returning_host_is_trusted_only_with_its_old_key() {
    let mut site = Site::start().await;
    let servers = [Sshd::start(Setup::default()), Sshd::start(Setup::default())];
    site.put_ssh_profile("ops", None).await;
    let handle = site.world.handle.clone();
    let mut profile = handle.read(|state| state.ssh_profile(&name("ops")).cloned()).unwrap();
    profile.host_key = rscaler_model::HostKeyPolicy::Strict;
    site.world.put("ops", Spec::SshProfile(Box::new(profile))).await;
    site.inventory.ssh_profile = Some(name("ops"));
    site.save().await;
    let with =
        |sshd: &Sshd| format!("[all]\nweb[1:2]\nweb3 ansible_host={} ansible_port={}", sshd.host, sshd.port);
    site.follow(&with(&servers[0])).await;
    let keys = vec![servers[0].host_key(KeyKind::Ed25519)];
    handle
        .submit(Actor::System, Command::SetHostKeys { node: name("web3"), keys: keys.clone() })
        .await
        .unwrap();
    for (server, trusted) in servers.iter().zip([keys, Vec::new()]) {
        site.follow("web[1:2]").await;
        site.follow(&with(server)).await;
        super::probes::probe(&handle, &site.providers, name("web3")).await;
        assert!(!handle.read(|state| rscaler_state::identity::awaits_key(state, &name("web3"))));
        assert_eq!(handle.read(|state| state.host_keys(&name("web3"))), trusted);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs sshd"]
async fn the_key_of_a_new_machine_at_an_old_address_is_checked_without_any_counter() {
    let site = Site::start().await;
    let old_machine = Sshd::start(Setup::default());
    let new_machine = Sshd::start(Setup::default());
    site.put_ssh_profile("ops", None).await;
    let address = Node {
        port: Some(new_machine.port),
        ssh_profile: Some(name("ops")),
        ..node("web", &new_machine.host)
    };
    site.put("web3", address.clone(), "").await;
    let handle = &site.world.handle;
    let keys = vec![old_machine.host_key(KeyKind::Ed25519)];
    handle.submit(Actor::System, Command::SetHostKeys { node: name("web3"), keys }).await.unwrap();

    let replacement = vec![
        Change::Delete { kind: Kind::Node, name: name("web3"), expect: Expect::Any },
        rscaler_state::testing::put("web4", Spec::Node(address)),
    ];
    handle.submit(Actor::User(name("ada")), Command::Configure(replacement)).await.unwrap();
    let recorded = || handle.read(|state| state.host_keys(&name("web4")));
    let is_new_key = || recorded() == [new_machine.host_key(KeyKind::Ed25519)];
    tokio::select! {
        () = super::probes::run(handle, &site.providers) => unreachable!("it probes for ever"),
        () = rscaler_inventory::testing::until("the new key is recorded", is_new_key, recorded) => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mute_goes_and_returns_with_its_host() {
    let mut site = Site::start().await;
    site.put_ssh_profile("ops", None).await;
    site.inventory.ssh_profile = Some(name("ops"));
    site.save().await;
    let handle = &site.world.handle;
    site.follow("web[1:9]").await;
    let now = handle.read(|state| state.clock().wall);
    for host in ["web8", "web9"] {
        let window = MaintenanceWindow {
            scope: WindowScope::Node(name(host)),
            from: now,
            to: now + Duration::from_secs(3600),
            reason: String::new(),
            only: None,
            recurrence: None,
        };
        site.world.put(&format!("mute-{host}"), Spec::MaintenanceWindow(window)).await;
    }
    site.put_ssh_profile("behind", Some("web8")).await;
    let mutes = || {
        handle.read(|state| Vec::from_iter(state.maintenance_windows().map(|(window, _)| window.to_string())))
    };
    site.follow("web[1:7]").await;
    assert_eq!(site.names()[7..], ["web8"]);
    assert_eq!(mutes(), ["mute-web8"], "a host that must stay keeps its mute");
    site.follow("web[1:9]").await;
    assert_eq!(mutes(), ["mute-web8", "mute-web9"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rename_waits_until_the_batch_of_its_host_has_ended() {
    use rscaler_model::{HostCount, Pace, Target};
    use rscaler_state::testing::{Driver, job, start_job, step};

    let mut inventory = Site::start().await.inventory;
    inventory.ssh_profile = Some(name("ops"));
    let follow = |driver: &mut Driver, first: &str, second: &str| {
        let text = format!("[all]\n{first} ansible_host=127.0.0.1\n{second} ansible_host=127.0.0.2");
        let choice = Choice { group: None, labels: Vec::new(), has_jump_host: false };
        let answer = followed::read(text.as_bytes(), &choice).unwrap();
        let fleet = Fleet::of(&driver.state, &name("web"));
        driver
            .configure(compare(&fleet, &inventory, &answer, &FollowReport::default()).others.concat())
            .unwrap();
        Vec::from_iter(driver.state.nodes_of(&name("web")).map(Name::to_string))
    };
    let mut driver = Driver::with_peers(1);
    driver.fleet(&[]);
    follow(&mut driver, "a", "b");
    let balancers = vec![step("tidy", Target::Cluster, |_| ())];
    driver.put("web", Spec::Cluster(Cluster { balancers, ..Cluster::default() }));
    let pace = Pace {
        batch: Some(HostCount::Hosts(1)),
        canary: 0,
        max_failures: HostCount::Hosts(0),
        drains: true,
        stops_on_alert: false,
    };
    driver.put(
        "patch",
        job(|job| {
            job.steps = vec![step("tidy", Target::Cluster, |_| ())];
            job.pace = Some(pace);
        }),
    );
    driver.apply(start_job("patch", |_| ())).unwrap();
    let run = driver.state.turn_of(&name("a")).unwrap();
    assert_eq!(follow(&mut driver, "c", "d"), ["a", "d"]);
    driver.apply(Command::CancelRun(run)).unwrap();
    driver.pass(1000);
    assert_eq!(follow(&mut driver, "c", "d"), ["c", "d"]);
}
