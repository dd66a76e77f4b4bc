//! A loaded cluster grows and shrinks by itself. Its instances come from a real EC2 API, and each is a host that takes its share
//! of the load.

pub(super) mod aws;
mod balancer_actions;
mod launch;
pub(super) mod machine_life;
pub(super) mod profiles;
mod restored;
mod service;
pub(super) mod spot;
mod story;

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};

use rscaler_test_support::hosts::{Host, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::{KeyKind, Setup};
use rscaler_test_support::wait::until;

use rscaler_test_support::ec2::{Cloud, Faults, values};

/// A new machine has to wait until the packages of Fabric are installed.
const TIMEOUT: Duration = Duration::from_secs(300);

/// In a shell: the address at which the instance was reached.
const HERE: &str = "$(echo $SSH_CONNECTION | cut -d' ' -f3)";

/// The cluster `web`, an EC2 API, and a host that answers at the addresses of all instances. A file for each host that is set up
/// is in its directory `up`, and its file `traffic` is the load of all hosts together.
struct World {
    plane: Plane,
    cloud: Cloud,
    host: Host,
    balancer: String,
}

impl World {
    async fn start(peers: usize) -> World {
        let cloud = Cloud::start().await;
        let subnet = cloud.loopback_subnet().await;
        let balancer = cloud.balancers().await;
        let host = Host::start_as(Setup {
            address: Some("0.0.0.0".to_string()),
            // So its directory `bin` is on the path.
            sh: Some("/bin/dash"),
            ..Setup::default()
        });
        std::fs::create_dir(host.dir().join("up")).unwrap();
        host.write("traffic", "1");
        let plane = Plane::start(peers).await;
        let port = format!("port: {}\nkey: {{secret: key}}", host.port());
        plane.apply(&(secret("key", &host.private_key()) + &profile("ops", &host.user(), &port)));
        plane.apply(&format!(
            r#"
kind: ec2-profile
name: web
region: eu-west-1
image_id: ami-12c6146b
instance_type: [t3.small, t3.large]
subnets: [{subnet}]
load_balancers: [old]
target_groups: ["{balancer}"]
endpoint_url: {}
credentials: '{{"access_key_id": "test", "secret_access_key": "test"}}'
---
kind: cluster
name: web
---
kind: counter
name: load
type: ssh
# Each host has an equal share of the traffic.
script: 'awk -v up="$(ls "$RSCALER_DIR/up" | wc -l)" "{{print \$1 / (up ? up : 1)}}" "$RSCALER_DIR/traffic"'
interval: 1s
clusters: [web]
"#,
            cloud.url
        ));
        World { plane, cloud, host, balancer }
    }

    /// Adds the scaling policy `web` for up to `max` nodes, with these steps for each new node.
    fn scale(&self, max: u32, steps: &[&str], rules: Value) {
        let steps: Vec<Value> = steps.iter().map(|action| json!({ "action": action })).collect();
        for document in [
            json!({"kind": "action", "name": "deploy", "type": "deploy-node", "ec2_profile": "web", "ssh_profile": "ops",
                   "steps": steps}),
            json!({"kind": "action", "name": "close", "type": "command",
                   "script": format!("rm -f \"$RSCALER_DIR/up/{HERE}\"")}),
            json!({"kind": "action", "name": "remove", "type": "remove-node", "steps": [{"action": "close"}]}),
            json!({"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 1, "max": max, "deploy": "deploy",
                   "remove": "remove", "rules": rules, "cooldown_out": "2s", "cooldown_in": "8s", "warm_up": "2s"}),
        ] {
            self.plane.apply(&document.to_string());
        }
    }

    async fn scaling(&self) -> Value {
        self.plane.get("clusters/web/scaling").await.unwrap_or_else(|(_, error)| error)
    }

    /// Waits until this many nodes are in service and nothing changes.
    async fn settled(&self, nodes: u32) -> Value {
        until("the cluster to have the right size", TIMEOUT, || async {
            let now = self.scaling().await;
            let is_calm = now["coming"] == 0 && now["leaving"] == 0 && now["actual"] == nodes;
            if is_calm { Ok(now) } else { Err(now) }
        })
        .await
    }

    /// The ids of all instances that run, and those that the load balancer knows.
    async fn instances(&self) -> (Vec<String>, Vec<String>) {
        let health = [
            ("Action", "DescribeTargetHealth"),
            ("Version", "2015-12-01"),
            ("TargetGroupArn", &self.balancer),
        ];
        let balanced = self.cloud.call("elasticloadbalancing", &health).await;
        let mut running = self.cloud.instances("rscaler:cluster", "web").await;
        let mut balanced = values(&balanced, "Id");
        running.sort();
        balanced.sort();
        (running, balanced)
    }

    /// Checks that the nodes, the running instances and the members of both load balancers are the same.
    async fn assert_consistent(&self, when: &str) {
        let expected = self.expected().await;
        assert_eq!(self.instances().await, (expected.clone(), expected.clone()), "{when}");
        let classic = [("Action", "DescribeLoadBalancers"), ("Version", "2012-06-01")];
        let mut members = values(&self.cloud.call("elasticloadbalancing", &classic).await, "InstanceId");
        members.sort();
        // Unlike AWS, moto lists an instance twice if it was registered twice.
        members.dedup();
        assert_eq!(members, expected, "{when}");
    }

    /// Deploys a node by hand, which must fail and leave nothing behind. Returns what the command has printed.
    async fn fail_to_deploy(&self, action: &str) -> String {
        let launched = self.cloud.launched();
        let ran = self.plane.cli(&["run", "--cluster", "web", "--action", action]);
        assert!(!ran.status.success(), "{ran:?}");
        assert_eq!(self.cloud.launched(), launched + 1, "{ran:?}");
        until("the failed instance to be deleted", TIMEOUT, || async {
            let (running, _) = self.instances().await;
            let nodes = self.plane.get("nodes").await.unwrap()["items"].as_array().unwrap().len();
            if (running.len(), nodes) == (1, 1) { Ok(()) } else { Err((running, nodes)) }
        })
        .await;
        let runs = self.plane.get("runs").await.unwrap();
        let own = runs["items"].as_array().unwrap().iter().find(|run| run["cause"]["type"] != "scaling");
        assert_eq!(own.unwrap()["state"], "failed", "{runs:#}");
        String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap()
    }

    /// The ids that the nodes' machines have.
    async fn expected(&self) -> Vec<String> {
        let now = self.scaling().await;
        let machines = now["machines"].as_array().unwrap().iter();
        let mut ids: Vec<_> =
            machines.map(|machine| machine["instance"].as_str().unwrap().to_string()).collect();
        ids.sort();
        ids
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_loaded_cluster_grows_takes_its_share_and_shrinks() {
    let world = World::start(1).await;
    let checked = world.plane.cli_ok(&["ec2", "check", "web"]);
    assert!(checked.contains("ec2:RunInstances"), "{checked}");
    let directory = world.host.dir().display();
    let manifest = format!("file {{ '{directory}/configured': content => \"by puppet\\n\" }}");
    let fabfile = "
from fabric.api import run
def deploy():
    run('''cat $RSCALER_DIR/configured && touch $RSCALER_DIR/up/HERE''')
"
    .replace("HERE", HERE);
    for action in [
        json!({"kind": "action", "name": "configure", "type": "puppet", "sudo": false, "manifest": manifest, "timeout": "5m"}),
        json!({"kind": "action", "name": "fab", "type": "fabric", "fabfile": fabfile, "tasks": ["deploy"], "timeout": "5m"}),
    ] {
        world.plane.apply(&action.to_string());
    }
    world.scale(
        3,
        &["configure", "fab"],
        json!([{"type": "target", "counter": "load", "value": 2}, {"type": "forecast"}]),
    );
    world.settled(1).await;

    world.host.write("traffic", "5.5");
    let grown = world.settled(3).await;
    assert_eq!(grown["desired"], 3, "{grown:#}");
    let (running, balanced) = world.instances().await;
    assert_eq!((running.len(), &balanced), (3, &running), "{grown:#}");
    let reason = grown["decisions"][0]["reason"].as_str().unwrap();
    assert!(reason.starts_with("average `load` was "), "{grown:#}");
    assert_eq!(grown["decisions"][0]["inputs"][0]["nodes"], 3, "{grown:#}");
    world.assert_consistent("after it has grown").await;

    world.host.write("traffic", "1");
    let shrunk = world.settled(1).await;
    let (running, balanced) = world.instances().await;
    assert_eq!((running.len(), &balanced), (1, &running), "{shrunk:#}");
    assert_eq!(std::fs::read_dir(world.host.dir().join("up")).unwrap().count(), 1, "the others were closed");
    let output = world.plane.cli_ok(&["scale", "explain", "web"]);
    assert!(
        output.contains("with a target for each host of 2;")
            && output.contains(" enough for 8 s")
            && output.contains("avg of load near 2"),
        "{output}"
    );
    let tested = world.plane.cli_ok(&["scale", "test", "web", "--since", "1h"]);
    let real = tested.lines().find(|line| line.starts_with("as it was")).unwrap_or_default();
    assert!(real.contains(['▆', '█']) && tested.contains("with the policy"), "{tested}");
    println!("{output}\n{tested}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_cordoned_instance_leaves_the_load_balancers_of_ec2_and_returns() {
    let world = World::start(1).await;
    world.scale(2, &[], json!([]));
    world.settled(1).await;
    let first = world.expected().await;
    let becomes = async |running: usize, is_listed: bool| {
        until("the target group to follow", TIMEOUT, || async {
            let now = world.instances().await;
            let is_right = now.0.len() == running && now.1.len() == 1 && (now.1 == first) == is_listed;
            if is_right { Ok(()) } else { Err(now) }
        })
        .await;
    };
    world.plane.cli_ok(&["cordon", "web-1", "--reason", "new disk"]);
    becomes(2, false).await;
    let shown = world.plane.cli_ok(&["get", "nodes"]);
    assert!(shown.contains("cordoned"), "{shown}");
    world.plane.cli_ok(&["uncordon", "web-1"]);
    becomes(1, true).await;
    world.settled(1).await;
    world.assert_consistent("after it has returned").await;
}

/// The real cloud-init would configure this machine, so a script gives its answers.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_machine_whose_cloud_init_fails_is_not_set_up_and_is_deleted() {
    use std::os::unix::fs::PermissionsExt;
    let world = World::start(1).await;
    world.scale(2, &[], json!([]));
    world.settled(1).await;
    let program = world.host.dir().join("bin/cloud-init");
    std::fs::write(&program, "#!/bin/sh\nsleep 1\necho 'status: error in scripts-user'\nexit 1\n").unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    let output = world.fail_to_deploy("deploy").await;
    assert!(output.contains("error in scripts-user"), "{output}");
}

/// Kills the peer that works on a machine, and starts it again. Returns false if no peer does.
async fn kill_worker(world: &mut World) -> bool {
    // The peer that answers may lag behind the one that works.
    until("the peer to catch up", TIMEOUT, || world.plane.get("peers?consistency=linearizable")).await;
    let now = world.scaling().await;
    let run = now["machines"].as_array().unwrap().iter().find_map(|machine| machine["run"].as_u64());
    let Some(run) = run else { return false };
    let tasks = world.plane.get(&format!("tasks?run={run}")).await.unwrap();
    let mut tasks = tasks["items"].as_array().unwrap().iter();
    let running = tasks.find(|task| task["finished"].is_null() && task["peer"].is_u64());
    let Some(peer) = running.and_then(|task| task["peer"].as_u64()) else { return false };
    let place = peer as usize - 1;
    world.plane.peers[place].kill();
    world.plane.peers[place].restart();
    world.plane.ready(place).await;
    true
}

/// Kills the working peer at each call to the cloud: before it is carried out, or after that and before the answer arrives.
async fn kill_at_each_call(is_carried_out: bool) {
    const GROWING: [&str; 8] = [
        "DescribeInstances",
        "RunInstances",
        "DescribeInstanceStatus",
        "RegisterInstancesWithLoadBalancer",
        "RegisterTargets",
        "CreateTags",
        "DescribeInstanceHealth",
        "DescribeTargetHealth",
    ];
    const SHRINKING: [&str; 6] = [
        "DeregisterInstancesFromLoadBalancer",
        "DeregisterTargets",
        "DescribeInstanceHealth",
        "DescribeTargetHealth",
        "TerminateInstances",
        "DescribeInstances",
    ];
    let mut world = World::start(3).await;
    world.scale(9, &[], json!([]));
    world.settled(1).await;
    let mut kills = 0;
    for (action, nodes) in GROWING.into_iter().zip(2..).chain(SHRINKING.into_iter().zip((3..9).rev())) {
        // New instances are unknown for a while.
        world.cloud.set(Faults { hidden: Duration::from_secs(1), ..Faults::default() });
        let (arrived, go_on) = world.cloud.stop_at(action, is_carried_out);
        world.plane.cli_ok(&["scale", "web", &nodes.to_string()]);
        tokio::time::timeout(TIMEOUT, arrived).await.unwrap().unwrap();
        kills += usize::from(kill_worker(&mut world).await);
        drop(go_on);
        world.settled(nodes).await;
        world.assert_consistent(&format!("killed at {action}, on the way to {nodes} nodes")).await;
    }
    println!("{kills} peers were killed at work, and {} instances launched", world.cloud.launched());
    assert_eq!(world.cloud.launched(), 1 + GROWING.len());
    // The sweeper makes some of these calls, too, and may be the one that is held up.
    assert!(kills >= GROWING.len() + SHRINKING.len() - 1, "only {kills} peers were killed at work");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn each_decision_leads_to_one_instance_if_peers_die_before_calls_to_the_cloud() {
    kill_at_each_call(false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn each_decision_leads_to_one_instance_if_peers_die_after_calls_to_the_cloud() {
    kill_at_each_call(true).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn each_decision_leads_to_one_instance_if_peers_die_between_stages_and_the_cloud_is_difficult() {
    let mut world = World::start(3).await;
    let waits = json!({"kind": "action", "name": "waits", "type": "command", "timeout": "5m",
                       "script": "until [ -e \"$RSCALER_DIR/go\" ]; do sleep 0.2; done"});
    world.plane.apply(&waits.to_string());
    eprintln!("its peer dies while a machine shows no host keys yet, and while it is set up");
    world.plane.send(Method::PATCH, "ssh-profiles/ops", Some(json!({"host_key": "strict"}))).await.unwrap();
    world.scale(8, &["waits"], json!([]));
    until("the machine to run", TIMEOUT, || async {
        let now = world.scaling().await;
        if now["machines"][0]["stage"] == "started" { Ok(()) } else { Err(now) }
    })
    .await;
    assert!(kill_worker(&mut world).await);
    let key = world.host.host_key(KeyKind::Ed25519);
    world
        .cloud
        .set_console(&format!("-----BEGIN SSH HOST KEY KEYS-----\n{key}\n-----END SSH HOST KEY KEYS-----"));
    until("the machine to be set up", TIMEOUT, || async {
        let tasks = world.plane.get("tasks?action=waits&state=running").await.unwrap();
        if tasks["items"][0].is_object() { Ok(()) } else { Err(world.scaling().await) }
    })
    .await;
    assert!(kill_worker(&mut world).await);
    world.host.write("go", "");
    world.settled(1).await;

    eprintln!("the leader dies while EC2 throttles, lacks capacity, loses answers and forgets what it made");
    let full = ["t3.small"].into();
    let hidden = Duration::from_secs(2);
    world.cloud.set(Faults { throttled: 3, unanswered: 3, full, hidden, ..Faults::default() });
    world.plane.cli_ok(&["scale", "web", "3"]);
    let leader = world.plane.leader().await;
    world.plane.peers[leader].kill();
    world.plane.peers[leader].restart();
    let grown = world.settled(3).await;
    assert!(grown["machines"][2]["details"].as_str().unwrap().starts_with("t3.large"), "{grown:#}");
    world.assert_consistent("after the leader died").await;
    assert_eq!(world.cloud.launched(), 3);

    eprintln!("all machines are renewed");
    let old = world.expected().await;
    let follower = (world.plane.leader().await + 1) % 3;
    let api = format!("http://{}", world.plane.peers[follower].api);
    let output = world.plane.cli_ok(&["--api", &api, "scale", "replace", "web", "--batch", "3"]);
    assert!(output.contains("3 left to replace"), "{output}");
    world.plane.get("peers?consistency=linearizable").await.unwrap();
    assert!(
        world
            .plane
            .cli_ok(&["events", "--by", "token/admin"])
            .contains("renewal of cluster `web` was started")
    );
    world.settled(3).await;
    assert!(world.expected().await.iter().all(|new| !old.contains(new)));
    world.assert_consistent("after the renewal").await;
    assert_eq!(world.cloud.launched(), 6);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn a_lost_instance_is_replaced_and_a_failed_one_leaves_nothing() {
    let world = World::start(1).await;
    let fails =
        json!({"kind": "action", "name": "fails", "type": "command", "script": "echo no disk; exit 3"});
    world.plane.apply(&fails.to_string());
    world.scale(4, &[], json!([]));
    world.settled(1).await;

    eprintln!("a machine that may not join or leave its load balancer");
    world
        .cloud
        .set(Faults { forbidden: ["RegisterTargets", "DeregisterTargets"].into(), ..Faults::default() });
    let output = world.fail_to_deploy("deploy").await;
    assert!(output.contains("not authorized to perform: RegisterTargets"), "{output}");
    world.cloud.set(Faults::default());

    eprintln!("a machine whose step fails, and one that never comes up");
    world.plane.apply(&profile("closed", "ops", "port: 1\nkey: {secret: key}"));
    world.cloud.set_console("Kernel panic - not syncing");
    for (ssh_profile, expected) in [("ops", "no disk"), ("closed", "console: Kernel panic")] {
        let action = json!({"kind": "action", "name": "bad", "type": "deploy-node", "ec2_profile": "web", "timeout": "20s",
                            "ssh_profile": ssh_profile, "steps": [{"action": "fails"}]});
        world.plane.apply(&action.to_string());
        let output = world.fail_to_deploy("bad").await;
        assert!(output.contains(expected), "{output}");
        assert_eq!(output.contains("could not log in yet"), ssh_profile == "closed", "{output}");
    }

    eprintln!("an instance is taken away, as spot instances are");
    let (before, _) = world.instances().await;
    world.cloud.call("ec2", &[("Action", "TerminateInstances"), ("InstanceId.1", &before[0])]).await;
    until("another instance", TIMEOUT, || async {
        let (running, balanced) = world.instances().await;
        if running.len() == 1 && running != before && balanced == running {
            Ok(())
        } else {
            Err((running, balanced))
        }
    })
    .await;
    world.settled(1).await;

    let refused = world.plane.send(Method::DELETE, "ec2-profiles/web", None).await.unwrap_err();
    assert_eq!(refused.0, 409, "{refused:?}");

    eprintln!("an instance of somebody else is imported once");
    let launch = [
        ("Action", "RunInstances"),
        ("ImageId", "ami-12c6146b"),
        ("MinCount", "1"),
        ("MaxCount", "1"),
        ("TagSpecification.1.ResourceType", "instance"),
        ("TagSpecification.1.Tag.1.Key", "role"),
        ("TagSpecification.1.Tag.1.Value", "db"),
    ];
    let instance = values(&world.cloud.call("ec2", &launch).await, "instanceId").remove(0);
    let import = ["nodes", "import", "--ec2", "tag:role=db", "--ssh-profile", "ops"];
    world.plane.cli_ok(&import);
    assert_eq!(world.plane.get(&format!("nodes/{instance}")).await.unwrap()["cluster"], "db");
    assert_eq!(world.plane.cli_json(&import), json!([]));
}
