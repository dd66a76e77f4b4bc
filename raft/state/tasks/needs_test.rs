//! Which peers get the work of a node that asks for certain labels.
#![allow(clippy::unwrap_used)]

use crate::testing::*;
use rscaler_command::EndingResult;
use rscaler_model::*;

fn node_in(zone: &str) -> Spec {
    match node("web") {
        Spec::Node(node) => Spec::Node(Node { peer_labels: [zone.to_string()].into(), ..node }),
        other => other,
    }
}

fn open_in(driver: &mut Driver, peer: u64, zone: &str) {
    let work = ["ssh".to_string(), zone.to_string()].into();
    driver.open_with(peer, 77, Capabilities { work, tasks_max: 64, version: "0".to_string() });
}

#[test]
fn a_node_is_read_and_gets_its_commands_from_peers_with_its_labels() {
    let mut driver = Driver::with_peers(3);
    driver.fleet(&[]);
    open_in(&mut driver, 2, "zone=eu-1");
    open_in(&mut driver, 3, "zone=us-1");
    for (node, zone, peer) in [("a", "zone=eu-1", 2), ("b", "zone=us-1", 3), ("c", "zone=eu-1", 2)] {
        driver.put(node, node_in(zone));
        assert_eq!(driver.state.assignment(&name(node)).unwrap().peer, PeerId(peer), "{node}");
    }
    driver.run_on_web(command(|_| ()));
    let peers: Vec<_> = (1..=3).map(|task| driver.task(task).executor.unwrap().peer.0).collect();
    assert_eq!(peers, [2, 3, 2]);
    for task in 1..=3 {
        driver.carry_out(task, EndingResult::Succeeded);
    }
    driver.put("a", node("web"));
    // With other labels it moves to another peer.
    driver.put("a", node_in("zone=us-1"));
    assert_eq!(driver.state.assignment(&name("a")).unwrap().peer, PeerId(3));
    driver.restart();
}

#[test]
fn an_action_runs_only_on_peers_with_its_labels() {
    let mut driver = Driver::with_peers(3);
    driver.fleet(&["web01"]);
    open_in(&mut driver, 2, "zone=eu-1");
    open_in(&mut driver, 3, "zone=us-1");
    for (task, zone, peer) in [(1, "zone=us-1", 3), (2, "zone=eu-1", 2)] {
        driver.run_on_web(command(|action| action.peer_labels = [zone.to_string()].into()));
        assert_eq!(driver.task(task).executor.unwrap().peer, PeerId(peer), "{zone}");
    }
    driver.put("web01", node_in("zone=eu-1"));
    driver.run_on_web(command(|action| action.peer_labels = ["zone=us-1".to_string()].into()));
    let why = driver.state.why_queued(TaskId(3)).unwrap();
    assert!(why.contains("has the label"), "no peer has both labels: {why}");
}

#[test]
fn a_playbook_runs_on_a_peer_with_the_labels_of_all_its_nodes() {
    let mut driver = Driver::with_peers(3);
    driver.fleet(&["a"]);
    for (peer, zone) in [(2, "zone=eu-1"), (3, "zone=us-1")] {
        let work = ["ssh", Capabilities::PYTHON, zone].map(String::from).into();
        driver.open_with(peer, 77, Capabilities { work, tasks_max: 64, version: "0".to_string() });
    }
    let playbook = || {
        command(|action| {
            action.kind = ActionKind::Ansible(AnsibleAction {
                playbook: Value::Inline("- hosts: all".to_string()),
                files: Vec::new(),
                variables: Default::default(),
                tags: Vec::new(),
                skip_tags: Vec::new(),
                check: false,
                diff: false,
                vault_password: None,
                network: false,
                extra_vars: None,
            });
        })
    };
    let peer = |driver: &Driver, task: u64| driver.task(task).executor.map(|executor| executor.peer.0);
    for (task, zone, expected) in [(1, "zone=us-1", 3), (2, "zone=eu-1", 2)] {
        driver.put("b", node_in(zone));
        driver.run_on_web(playbook());
        assert_eq!(peer(&driver, task), Some(expected), "{zone}");
    }
    driver.put("a", node_in("zone=us-1"));
    driver.run_on_web(playbook());
    let why = driver.state.why_queued(TaskId(3)).unwrap();
    assert!(why.ends_with("has the label `python=3`, `zone=eu-1`, `zone=us-1`"), "{why}");
    // A task that any peer can do does not wait behind it.
    driver.run_on_web(pause(secs(1)));
    assert!(peer(&driver, 4).is_some());
    driver.restart();
    driver.put("b", node_in("zone=us-1"));
    assert_eq!(peer(&driver, 3), Some(3), "its nodes have changed");
    driver.carry_out(3, EndingResult::Succeeded);
    driver.restart();
}

#[test]
fn a_task_says_why_it_waits() {
    let mut driver = Driver::with_peers(1);
    driver.fleet(&["web01"]);
    let why = |driver: &Driver, task: u64| driver.state.why_queued(TaskId(task)).unwrap_or_default();
    for _ in 0..4 {
        driver.run_on_web(command(|_| ()));
    }
    assert_eq!(why(&driver, 3), "", "it has a peer");
    assert!(
        why(&driver, 4).starts_with("`web01` has as many tasks as it may have at once"),
        "{}",
        why(&driver, 4)
    );

    let mut driver = Driver::with_peers(1);
    driver.fleet(&[]);
    let work = ["ssh".to_string(), "zone=eu-1".to_string()].into();
    driver.open_with(1, 77, Capabilities { work, tasks_max: 1, version: "0".to_string() });
    for node in ["a", "b"] {
        driver.put(node, node_in("zone=eu-1"));
    }
    driver.run_on_web(command(|_| ()));
    assert_eq!(why(&driver, 2), "all peers that can do it have as many tasks as they take at once");
    driver.run_on_web(command(|action| action.spread.parallelism = 1));
    assert!(why(&driver, 4).contains("other tasks of its step come first"), "{}", why(&driver, 4));
    driver.put("a", node_in("zone=us-1"));
    driver.run_on_web(command(|_| ()));
    assert_eq!(why(&driver, 5), "no peer that takes work has the label `zone=us-1`");
    assert!(driver.state.assignment(&name("a")).is_none(), "who can't reach it does not try");
}
