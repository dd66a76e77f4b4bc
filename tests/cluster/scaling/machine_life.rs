//! The life of machines in two zones of a real EC2 API: how they start, where they go, and when they may be deleted.

use std::net::IpAddr;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use rscaler_test_support::ec2::{Cloud, Faults};
use rscaler_test_support::hosts::{Host, profile, secret};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::sshd::Setup;
use rscaler_test_support::wait::until;

const TIMEOUT: Duration = Duration::from_secs(180);

/// Lets the host answer at the addresses of all instances, until the result is dropped. That also breaks all connections.
async fn boot(host: &Host) -> JoinSet<()> {
    let port = host.port();
    let ip = host.address().parse::<IpAddr>().unwrap();
    let mut listeners = JoinSet::new();
    for address in (8..=9).flat_map(|subnet| (4..20).map(move |last| format!("127.0.{subnet}.{last}"))) {
        let bind =
            || async { TcpListener::bind((address.as_str(), port)).await.map_err(|error| error.to_string()) };
        let listener = until("the address to be free", TIMEOUT, bind).await;
        listeners.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((mut peer, _)) = listener.accept().await {
                connections.spawn(async move {
                    let mut host = TcpStream::connect((ip, port)).await?;
                    tokio::io::copy_bidirectional(&mut peer, &mut host).await
                });
            }
        });
    }
    listeners
}

async fn scaling(plane: &Plane) -> Value {
    plane.get("clusters/web/scaling").await.unwrap_or_else(|(_, error)| error)
}

fn machines(scaling: &Value) -> impl Iterator<Item = &Value> {
    scaling["machines"].as_array().into_iter().flatten()
}

/// Waits until a machine waits for a reason with these words, and returns it.
async fn waiting(plane: &Plane, words: &str) -> Value {
    until(words, TIMEOUT, || async {
        let now = scaling(plane).await;
        let has_words = |machine: &&Value| {
            machine["waiting"]["reason"].as_str().is_some_and(|reason| reason.contains(words))
        };
        let found = machines(&now).find(has_words).cloned();
        found.ok_or(now)
    })
    .await
}

/// Waits until nothing changes with so many nodes. Returns how many are in each of the two zones.
async fn settled(plane: &Plane, nodes: u32) -> [usize; 2] {
    let now = until("the cluster to have the right size", TIMEOUT, || async {
        let now = scaling(plane).await;
        let is_calm = now["in_flight"] == 0 && now["actual"] == nodes && now["renewal"].is_null();
        if is_calm { Ok(now) } else { Err(now) }
    })
    .await;
    ["eu-west-1a", "eu-west-1b"].map(|zone| {
        machines(&now).filter(|machine| machine["details"].as_str().unwrap().contains(zone)).count()
    })
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs moto, venv, puppet, clients"]
async fn machines_are_spread_over_zones_say_what_they_wait_for_and_are_drained_to_the_end() {
    let cloud = Cloud::start().await;
    let subnets = cloud.loopback_subnets(&["eu-west-1a", "eu-west-1b"]).await;
    let group = cloud.balancers().await;
    // With its own shell, the host has its directory `bin` on the path.
    let host = Host::start_as(Setup { sh: Some("/bin/dash"), ..Setup::default() });
    let program = host.dir().join("bin/cloud-init");
    let status = "[ -e \"$RSCALER_DIR/booted\" ] && echo 'status: done' || echo 'status: running'";
    std::fs::write(&program, format!("#!/bin/sh\n{status}\n")).unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    let plane = Plane::start(1).await;
    let port = format!("port: {}\nkey: {{secret: key}}", host.port());
    plane.apply(&(secret("key", &host.private_key()) + &profile("ops", &host.user(), &port)));
    cloud.set(Faults { given_up: 1, ..Faults::default() });
    for document in [
        json!({"kind": "ec2-profile", "name": "web", "region": "eu-west-1", "image_id": "ami-12c6146b",
               "instance_type": ["t3.small", "t3.large"], "subnets": subnets, "target_groups": [group],
               "endpoint_url": cloud.url, "credentials": r#"{"access_key_id": "test", "secret_access_key": "test"}"#}),
        json!({"kind": "cluster", "name": "web"}),
        json!({"kind": "action", "name": "deploy", "type": "deploy-node", "ec2_profile": "web", "ssh_profile": "ops"}),
        json!({"kind": "action", "name": "save", "type": "command", "script": "echo logs >> \"$RSCALER_DIR/saved\""}),
        json!({"kind": "action", "name": "remove", "type": "remove-node", "steps": [{"action": "save"}]}),
        json!({"kind": "scaling-policy", "name": "web", "cluster": "web", "min": 1, "max": 6, "deploy": "deploy",
               "remove": "remove", "rules": [], "warm_up": "0s"}),
    ] {
        plane.apply(&document.to_string());
    }

    eprintln!("EC2 takes the first instance back, and the second one boots twice");
    let first = waiting(&plane, "refuses connections").await;
    assert_eq!((first["details"].as_str(), cloud.launched()), (Some("t3.large, eu-west-1a"), 2));
    let output = plane.cli_ok(&["scale", "explain", "web"]);
    assert!(
        output.contains("web-1 waits (for ") && output.contains(&format!("port {} of 127.0.8.", host.port())),
        "{output}"
    );
    let network = boot(&host).await;
    waiting(&plane, "cloud-init has not finished").await;
    drop(network);
    waiting(&plane, "refuses connections").await;
    host.write("booted", "");
    let _network = boot(&host).await;
    assert_eq!((settled(&plane, 1).await, cloud.launched()), ([1, 0], 2));
    std::fs::remove_file(program).unwrap();

    eprintln!("all machines are replaced");
    plane.cli_ok(&["scale", "web", "4"]);
    assert_eq!(settled(&plane, 4).await, [2, 2]);
    plane.cli_ok(&["scale", "replace", "web"]);
    assert_eq!((settled(&plane, 4).await, cloud.launched()), ([2, 2], 9));

    eprintln!("a machine drains from a target group that its profile no longer has");
    plane.send(Method::PATCH, "ec2-profiles/web", Some(json!({"target_groups": []}))).await.unwrap();
    cloud.set(Faults { forbidden: ["DeregisterTargets"].into(), ..Faults::default() });
    let deleted = cloud.requests("TerminateInstances");
    plane.cli_ok(&["scale", "web", "3"]);
    waiting(&plane, "may still get requests, so it is not deleted").await;
    cloud.set(Faults { stale: 1, draining: u32::MAX, ..Faults::default() });
    let draining = waiting(&plane, "target group new waits until connections end").await;
    assert!(!draining.to_string().contains("not authorized"), "{draining}");
    assert_eq!(cloud.requests("TerminateInstances"), deleted);
    cloud.set(Faults::default());
    assert_eq!(settled(&plane, 3).await, [1, 2]);
    let saved = std::fs::read_to_string(host.dir().join("saved")).unwrap();
    assert_eq!(saved.lines().count(), 5, "the steps have run on each machine that has left");

    eprintln!("an instance with termination protection stays in its target group");
    let now = scaling(&plane).await;
    let kept =
        machines(&now).find(|machine| machine["details"].as_str().unwrap().contains("eu-west-1b")).unwrap();
    let node = kept["node"].as_str().unwrap();
    let instance = kept["instance"].as_str().unwrap();
    let protect = [
        ("Action", "ModifyInstanceAttribute"),
        ("InstanceId", instance),
        ("DisableApiTermination.Value", "true"),
    ];
    cloud.call("ec2", &protect).await;
    let deregistered = cloud.requests("DeregisterTargets");
    let ran = plane.cli(&["run", "--node", node, "--action", "remove"]);
    assert!(format!("{ran:?}").contains("has termination protection"), "{ran:?}");
    assert_eq!((settled(&plane, 3).await, cloud.requests("DeregisterTargets")), ([1, 2], deregistered));
    assert_eq!(plane.get(&format!("nodes/{node}")).await.unwrap()["labels"]["protected"], "true");

    eprintln!("the emptier zone is down");
    cloud.set(Faults { dead_zone: Some("eu-west-1a"), ..Faults::default() });
    plane.cli_ok(&["scale", "web", "4"]);
    assert_eq!(settled(&plane, 4).await, [1, 3]);
    let output = plane.cli_ok(&["scale", "explain", "web"]);
    assert!(output.contains(&format!("New machines avoid {}", subnets[0])), "{output}");
    let lost = scaling(&plane).await;
    let lost =
        machines(&lost).find(|machine| machine["details"].as_str().unwrap().contains("eu-west-1a")).unwrap();
    plane.cli_ok(&["run", "--node", lost["node"].as_str().unwrap(), "--action", "remove"]);
    assert_eq!(settled(&plane, 3).await, [0, 3], "although EC2 can't show that it is gone");
}
