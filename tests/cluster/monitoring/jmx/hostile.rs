//! A JVM whose answers take forever to read, or do harm when they are read, affects only its own samples.

use super::*;
use rscaler_test_support::jvms::{JmxAccess, Jvm};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn a_jvm_that_sends_what_is_dangerous_to_read_disturbs_no_other() {
    let good = Jvm::start();
    let (hostile, trap) = Jvm::start_beside(&JmxAccess::default(), "trap");
    let plane = Plane::start(1).await;
    let mut yaml =
        web("web01", "good") + &profile("good", good.port, "") + &profile("hostile", hostile.port, "");
    yaml += "---\n{kind: cluster, name: grim}\n---\n{kind: node, name: grim01, cluster: grim, hostname: 127.0.0.1, jvms: [hostile]}\n";
    yaml += &counter("heap", "java.lang:type=Memory", "HeapMemoryUsage", "key: used\n");
    plane.apply(&yaml);
    value(&plane, "heap").await;
    let peer = plane.peers[0].pid().unwrap();
    let child = child_of(peer).unwrap();

    let attributes = [
        // A hundred collections, each of which contains the next two twice. Hashing them would never end.
        ("sets", "Sets", "it is no number but a java.util.HashSet"),
        ("maps", "Maps", "it is no number but a java.util.HashMap"),
        ("queue", "Queue", "it holds a java.util.PriorityQueue"),
        ("own", "Own", "it holds a Fixture$Own"),
        // Long texts that are sent once and used thousands of times. Comparing them would take minutes.
        ("descriptors", "Descriptors", "it is no number but a [Ljava.lang.Object;"),
        ("infos", "Infos", "it is no number but a [Ljavax.management.MBeanAttributeInfo;"),
        ("types", "Types", "it is no number but a [Ljavax.management.openmbean.OpenType;"),
        ("names", "Names", "a name of more than 2048 characters"),
        // The JDK starts a thread that connects to each agent that it reads.
        ("agents", "Agents", "it holds a javax.management.remote.rmi.RMIServerImpl_Stub"),
    ];
    for (name, attribute, _) in attributes {
        let mbean = if attribute == "Own" { "fixture:type=Odd" } else { "fixture:type=Hostile" };
        plane.apply(&counter(name, mbean, attribute, "").replace("[web]", "[grim]"));
    }
    for (name, _, expected) in attributes {
        until(&format!("{name}: {expected}"), TIMEOUT, || async {
            let check = check(&plane, "grim01", name).await;
            let detail = check["failure"]["detail"].as_str().unwrap_or_default();
            if detail.contains(expected) { Ok(()) } else { Err(check) }
        })
        .await;
    }
    // The answers of a registry are checked in the same way as those of an agent.
    plane.apply(
        &(profile("trap", trap, "")
            + "---\n{kind: node, name: grim02, cluster: grim, hostname: 127.0.0.1, jvms: [trap]}\n"),
    );
    until("the trap to be told", TIMEOUT, || async {
        let check = check(&plane, "grim02", "sets").await;
        let detail = check["failure"]["detail"].as_str().unwrap_or_default();
        if detail.contains("no JMX agent: it holds a Fixture$Stranger") { Ok(()) } else { Err(check) }
    })
    .await;
    // Converted to text, this nested list would have more words than there are atoms in the universe.
    let shown = plane.cli_ok(&["jmx", "browse", "grim01/hostile", "fixture:type=Hostile"]);
    assert!(shown.contains("Laughs"), "{shown}");
    let shown = plane.cli_ok(&["jmx", "browse", "grim01/hostile", "fixture:type=Described"]);
    assert!(shown.contains("fixture:type=Described"), "{shown}");
    fresh(&plane, "heap").await;
    assert_eq!(child_of(peer), Some(child), "it had no reason to be started again");
}
