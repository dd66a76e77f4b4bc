//! Which host keys belong to which node.
#![allow(clippy::unwrap_used)]

use crate::testing::*;
use rscaler_command::{Command, Outcome, RejectionKind, Reply};
use rscaler_model::*;

fn at(hostname: &str, ssh_profile: &str) -> Spec {
    match node_with("web", Some(ssh_profile)) {
        Spec::Node(node) => Spec::Node(Node { hostname: hostname.to_string(), ..node }),
        other => other,
    }
}

/// `a` and `b` have the same address behind different jump hosts. `a-too` is the same host as `a`.
fn sites() -> Driver {
    let mut driver = Driver::new();
    driver.put("web", Spec::Cluster(Cluster::default()));
    driver.put("outer", profile(None));
    for (jump, address, site) in [("jump-a", "192.0.2.1", "site-a"), ("jump-b", "192.0.2.2", "site-b")] {
        driver.put(jump, at(address, "outer"));
        driver.put(site, profile(Some(jump)));
    }
    for (node, site) in [("a", "site-a"), ("a-too", "site-a"), ("b", "site-b")] {
        driver.put(node, at("10.0.0.5", site));
    }
    driver
}

fn record_at(driver: &mut Driver, node: &str, path: HostPath, key: &str) -> Outcome {
    driver.apply(Command::RecordHostKey { node: name(node), path, key: key.to_string() })
}

fn record(driver: &mut Driver, node: &str, key: &str) -> Vec<String> {
    let path = driver.state.host_path(&name(node)).unwrap();
    match record_at(driver, node, path, key) {
        Ok(Reply::HostKeys(keys)) => keys,
        other => panic!("{other:?}"),
    }
}

fn keys(driver: &Driver, node: &str) -> Vec<String> {
    driver.state.host_keys(&name(node))
}

#[test]
fn the_first_host_key_wins_and_may_be_replaced() {
    let mut driver = sites();
    assert_eq!(record(&mut driver, "a", "k1"), ["k1"]);
    assert_eq!(record(&mut driver, "a", "k2"), ["k1"]);
    driver.apply(Command::SetHostKeys { node: name("a"), keys: Vec::new() }).unwrap();
    assert_eq!(record(&mut driver, "a", "k2"), ["k2"]);
    let path = driver.state.host_path(&name("a")).unwrap();
    assert_eq!(record_at(&mut driver, "nobody", path, "k").unwrap_err().kind, RejectionKind::NotFound);
    driver.try_delete(Kind::Node, "a-too").unwrap();
    driver.try_delete(Kind::Node, "a").unwrap();
    driver.put("a", at("10.0.0.5", "site-a"));
    assert!(keys(&driver, "a").is_empty(), "a new node of an old name is another host");
}

#[test]
fn one_address_behind_two_jump_hosts_is_two_hosts() {
    let mut driver = sites();
    assert_eq!(record(&mut driver, "a", "ka"), ["ka"]);
    assert_eq!(record(&mut driver, "b", "kb"), ["kb"]);
    driver.restart();
    assert_eq!((keys(&driver, "a"), keys(&driver, "b")), (vec!["ka".to_string()], vec!["kb".to_string()]));
    driver.apply(Command::SetHostKeys { node: name("b"), keys: Vec::new() }).unwrap();
    assert_eq!((keys(&driver, "a"), keys(&driver, "b")), (vec!["ka".to_string()], Vec::new()));
}

#[test]
fn two_names_of_one_host_share_its_keys() {
    let mut driver = sites();
    assert_eq!(record(&mut driver, "a", "ka"), ["ka"]);
    assert_eq!(record(&mut driver, "a-too", "other"), ["ka"]);
    driver.apply(Command::SetHostKeys { node: name("a-too"), keys: Vec::new() }).unwrap();
    assert!(keys(&driver, "a").is_empty(), "forgotten by either name");
}

#[test]
fn a_node_that_moves_is_another_host_and_leaves_the_keys_of_others_alone() {
    let mut driver = sites();
    record(&mut driver, "a", "ka");
    record(&mut driver, "b", "kb");
    let old = driver.state.host_path(&name("a")).unwrap();
    driver.put("a", at("10.0.0.5", "site-b"));
    assert_eq!(keys(&driver, "a"), ["kb"], "it is the host that `b` is");
    assert_eq!(record_at(&mut driver, "a", old, "late").unwrap_err().kind, RejectionKind::Conflict);
    // The path of a node changes also if its SSH profile does.
    driver.put("site-b", profile(Some("jump-a")));
    assert_eq!(keys(&driver, "b"), ["ka"]);
    driver.put("a", at("10.0.0.6", "site-a"));
    assert_eq!(record(&mut driver, "a", "k6"), ["k6"]);
    assert_eq!(keys(&driver, "b"), ["ka"], "what `a` held before stays with the host");
    driver.restart();
    assert_eq!((keys(&driver, "a"), keys(&driver, "b")), (vec!["k6".to_string()], vec!["ka".to_string()]));
}

#[test]
fn a_host_is_known_until_its_last_name_is_deleted() {
    let mut driver = sites();
    record(&mut driver, "a", "ka");
    record(&mut driver, "b", "kb");
    driver.try_delete(Kind::Node, "a").unwrap();
    assert_eq!(record(&mut driver, "a-too", "of an impostor"), ["ka"]);
    // If the last node of a host is deleted by the command that creates another one for it, the keys move to the new node.
    let renamed = vec![delete(Kind::Node, "a-too"), put("a-new", at("10.0.0.5", "site-a"))];
    driver.apply(Command::Configure(renamed)).unwrap();
    driver.restart();
    assert_eq!(
        (keys(&driver, "a-new"), keys(&driver, "b")),
        (vec!["ka".to_string()], vec!["kb".to_string()])
    );
    driver.try_delete(Kind::Node, "a-new").unwrap();
    driver.put("a", at("10.0.0.5", "site-a"));
    assert!(keys(&driver, "a").is_empty());
}

#[test]
fn a_host_is_known_when_the_node_that_held_its_keys_moves() {
    let mut driver = sites();
    record(&mut driver, "a", "ka");
    record(&mut driver, "b", "kb");
    // `a-too` becomes the host that `b` was, and `b` the host that `a` was: each gets the keys of another node.
    driver.put("b", at("10.0.0.5", "site-a"));
    driver.put("a-too", at("10.0.0.5", "site-b"));
    driver.put("a", at("10.0.0.6", "site-a"));
    assert_eq!(record(&mut driver, "a", "k6"), ["k6"]);
    for _ in 0..2 {
        assert_eq!(record(&mut driver, "b", "of an impostor"), ["ka"]);
        assert_eq!(record(&mut driver, "a-too", "of an impostor"), ["kb"]);
        assert_eq!(record(&mut driver, "a", "of an impostor"), ["k6"]);
        driver.restart();
    }
}
