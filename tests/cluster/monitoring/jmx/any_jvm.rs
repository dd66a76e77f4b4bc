//! JVMs that have no port, whose port is published under another number, or whose Jolokia is reached through SSH.

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};

use super::*;
use rscaler_test_support::hosts::{Host, node, secret};
use rscaler_test_support::jvms::{JmxAccess, Jvm};
use rscaler_test_support::prometheus::Api;

const COUNTER: &str =
    "---\n{kind: counter, name: jvm, type: jvm, interval: 1s, timeout: 20s, clusters: [web]}\n";

/// The host `web01` with these JVMs, and the counter `jvm`.
fn fleet(host: &Host, jvms: &str) -> String {
    let login = format!(
        "kind: ssh-profile\nname: ops\nuser: {}\nkey: {{secret: key}}\nhost_key: accept-new\n---\n{{kind: cluster, name: web}}\n",
        host.user()
    );
    login
        + &secret("key", &host.private_key())
        + &node("web01", host, "ops")
        + &format!("jvms: [{jvms}]\n")
        + COUNTER
}

fn dump(jvm: &str) -> String {
    format!(
        "---\n{{kind: action, name: {jvm}, type: jmx-invoke, jvm: {jvm}, mbean: 'rscaler:type=Threads', operation: dump}}\n"
    )
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn the_hsperfdata_file_agrees_with_jmx_until_the_jvm_dies() {
    let jvm = Jvm::start();
    let jolokia = Jvm::jolokia();
    let host = Host::start();
    let plane = Plane::start(1).await;
    // The JVMs of other tests have the same class, but not this argument.
    let process = format!("*.rmi.port={}", jvm.port);
    let mut yaml = fleet(&host, "file, rmi, jolokia");
    yaml += &format!("---\n{{kind: jvm-profile, name: file, transport: hsperfdata, process: '{process}'}}\n");
    yaml += &profile("rmi", jvm.port, "transport: rmi-over-ssh\n");
    yaml += &profile("jolokia", jolokia.port, "transport: jolokia-over-ssh\n");
    yaml += &counter("heap", "java.lang:type=Memory", "HeapMemoryUsage", "key: used\n");
    plane.apply(&(yaml + &dump("file") + &dump("rmi") + &dump("jolokia")));

    let api = Api::of_peer(&plane, 0);
    api.until_found(r#"count(up{job="jvm"} == 1) == 3"#).await;
    for (selector, count) in [
        (r#"jvm_memory_max_bytes{area="heap","#, 1),
        (r#"jvm_memory_committed_bytes{area="heap","#, 1),
        (r#"jvm_memory_pool_max_bytes{pool=~"Eden Space|Survivor Space|Tenured Gen","#, 3),
        (r#"jvm_memory_pool_used_bytes{pool="Tenured Gen","#, 1),
        ("jvm_gc_collection_seconds_count{", 2),
        ("jvm_gc_collection_seconds_sum{", 2),
        ("jvm_threads_peak{", 1),
        ("jvm_classes_currently_loaded{", 1),
        ("process_start_time_seconds{", 1),
        ("process_max_fds{", 1),
    ] {
        let of = |jvm: &str| format!("{selector} jvm='{jvm}'}}");
        api.until_found(&format!(
            "count({} == ignoring (jvm, instance) {}) == {count}",
            of("file"),
            of("rmi")
        ))
        .await;
    }

    // What needs JMX passes over the JVM without it, or says why it can't.
    until("the other JVMs to be read", TIMEOUT, || async {
        let check = check(&plane, "web01", "heap").await;
        let is_whole = check["ok"] == json!(true) && check["warning"].is_null();
        if is_whole && series(&plane, "heap").await.len() == 2 { Ok(()) } else { Err(check) }
    })
    .await;
    let browsed = plane.cli(&["jmx", "browse", "web01/file"]);
    assert!(String::from_utf8_lossy(&browsed.stderr).contains("this JVM has no JMX"), "{browsed:?}");
    for action in ["file", "rmi", "jolokia"] {
        let threads = plane.cli_ok(&["run", "--node", "web01", "--action", action]);
        assert!(
            threads.contains(" Java threads: ") && threads.contains("\"Finalizer\""),
            "{action}: {threads}"
        );
    }

    // A JVM that is killed leaves its file behind.
    jvm.kill();
    api.until_found(r#"up{instance="web01/file"} == 0 unless on () jvm_threads_current{jvm="file"}"#).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn a_port_may_be_published_under_another_number() {
    let jvm = Jvm::start_as(&JmxAccess { hostname: Some("127.0.0.3".to_string()), ..JmxAccess::default() });
    let host = Host::start();
    let plane = Plane::start(1).await;
    // As with a container, the port that the JVM reports is closed at this address, and at the one that it reports.
    let published = TcpListener::bind("127.0.0.2:0").await.unwrap();
    let url = format!("service:jmx:rmi:///jndi/rmi://{}/jmxrmi", published.local_addr().unwrap());
    let port = jvm.port;
    tokio::spawn(async move {
        while let Ok((mut outer, _)) = published.accept().await {
            let mut inner = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
            tokio::spawn(async move { copy_bidirectional(&mut outer, &mut inner).await });
        }
    });
    let mut yaml = fleet(&host, "rmi, rmi-over-ssh");
    for transport in ["rmi", "rmi-over-ssh"] {
        yaml +=
            &format!("---\n{{kind: jvm-profile, name: {transport}, transport: {transport}, url: '{url}'}}\n");
    }
    plane.apply(&yaml);
    Api::of_peer(&plane, 0).until_found("count(jvm_threads_current) == 2").await;
}
