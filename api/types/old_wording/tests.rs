use super::*;
use crate::PortFault;

#[test]
fn a_node_is_a_host_except_in_names_keywords_and_quotes() {
    for (stored, shown) in [
        ("node `node` has no nodes", "host `node` has no hosts"),
        ("`web` goes from 2 to 1 nodes: idle", "`web` goes from 2 to 1 host: idle"),
        ("`a: \"b\"` needs the node's name", "`a: \"b\"` needs the host's name"),
    ] {
        assert_eq!(in_host_words(stored), shown);
    }
    for kept in [
        "the node-1 a node.js /usr/bin/node \"on a node here\" `run the node now",
        "one of cluster, node, last-node",
        "/node: the node exporter",
    ] {
        assert_eq!(in_host_words(kept), kept);
    }
}

#[test]
fn a_reason_keeps_the_output_of_a_script() {
    assert_eq!(reason("step 1: cluster `node` has no nodes"), "step 1: cluster `node` has no hosts");
    assert_eq!(reason("`put the node into service` failed"), "`put the host into service` failed");
    assert_eq!(reason("node `a`: there is no node `b`"), "host `a`: there is no node `b`");
    assert_eq!(
        reason("step 2 waits for the end of maintenance window `x`"),
        "step 2 waits for the end of mute `x`"
    );
}

#[test]
fn the_text_of_users_is_never_reworded() {
    for kept in [
        "exit code 1: the node `rabbit@a` sees no nodes",
        "exit code 1: there is no node `rabbit@a` in maintenance window `x`",
        "exit code 1: step 2: `put the node into service` failed",
        "`echo there are no nodes left: put the node into service` failed on `node`",
        "`page` was not delivered: cluster `a` has no nodes",
    ] {
        assert_eq!(reason(kept), kept);
    }
    let started = "`echo take the node out of service`";
    assert_eq!(steps(started), started);
    let provider = "`node-1`: the node has lost 2 nodes";
    assert_eq!(scaling_reason(provider), provider);
    assert_eq!(message("node `a: b` was noted: the node is fine"), "host `a: b` was noted: the node is fine");
}

#[test]
fn a_scaling_reason_begins_with_the_value() {
    let stored = "fewer were enough for 30 s: avg of `load` is 0.33, and the target for each node is 2; \
                  it needed up to 3 in that time";
    let shown = "average `load` was 0.33, with a target for each host of 2; 3 were enough for 30 s";
    assert_eq!(scaling_reason(stored), shown);
}

#[test]
fn a_comparison_is_rounded_only_if_it_stays_true() {
    for (stored, shown) in [
        ("wait is 22.51234 ms, > 22; run 3", "wait 22.51 ms is above 22 ms; run 3"),
        ("load is 2.00001, > 2", "load 2.00001 is above 2"),
        (
            "up is 0, == 0 and free `/a is 1, > 2 ` is -1, < 0",
            "up is 0 and free `/a is 1, > 2 ` -1 is below 0",
        ),
        ("the queue is long, > 2", "the queue is long, > 2"),
    ] {
        assert_eq!(comparison(stored), shown);
    }
}

#[test]
fn each_jvm_of_a_reading_has_its_own_fault() {
    let faults = jvm_faults("jvm `kafka`: no such MBean; a; jvm `tomcat` does not answer: h:1: refused");
    let faults = Vec::from_iter(
        faults.iter().map(|fault| (fault.jvm.as_str(), fault.unreachable, fault.reason.as_str())),
    );
    assert_eq!(faults, [("kafka", false, "no such MBean; a"), ("tomcat", true, "h:1: refused")]);
    assert_eq!(jvm_faults("exit code 1: jvm `a`: b"), []);
}

#[test]
fn only_a_failure_at_the_port_of_a_jvm_blames_that_port() {
    for (detail, fault) in [
        ("h:9010: Connection refused", Some(PortFault::Closed)),
        ("h:9010: java.io.EOFException", Some(PortFault::NotJmx)),
        ("h:41000: Connection refused", None),
        ("127.0.0.1:9010: SSH has failed: h:22: connection refused", None),
    ] {
        assert_eq!(port_fault(detail, 9010), fault, "{detail}");
    }
}
