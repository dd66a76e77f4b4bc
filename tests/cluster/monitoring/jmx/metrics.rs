//! Counters of type `jvm`.

use super::*;
use rscaler_test_support::jvms::{JmxAccess, Jvm};
use rscaler_test_support::prometheus::Api;

const COUNTER: &str =
    "---\nkind: counter\nname: jvm\ntype: jvm\ninterval: 1s\ntimeout: 20s\nclusters: [web]\n";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn rmi_and_jolokia_yield_the_exporters_metrics_and_a_dead_jvm_only_loses_its_own() {
    let rmi = Jvm::start_as(&JmxAccess::default());
    let jolokia = Jvm::jolokia();
    let plane = Plane::start(1).await;
    let rules = r#"
lowercaseOutputName: true
whitelistObjectNames: ["samples:*", "sloppy:*"]
rules:
  - {pattern: 'samples<type=(\w+)><>(Long|Date|Borrowed|Orders): ', name: $1_$2, type: COUNTER}
  - {pattern: 'samples<type=Samples><>Byte', name: jvm_threads_peak, labels: {of: rules}}
  - {pattern: 'sloppy<type=((?!NO_)\w+)><>Count', name: sloppy, labels: {mistake: $1}, valueFactor: 2}
"#;
    let profiles = profile("rmi", rmi.port, "") + &profile("jolokia", jolokia.port, "transport: jolokia\n");
    plane.apply(&(web("web01", "rmi, jolokia") + &profiles + COUNTER + rules));
    let api = Api::of_peer(&plane, 0);
    for query in [
        r#"up{job="jvm", instance=~"web01/(rmi|jolokia)"} == 1"#,
        r#"jvm_memory_used_bytes{area="heap"} > 1e5"#,
        r#"jvm_memory_pool_used_bytes{pool="Metaspace"} > 1e5"#,
        "max by (jvm) (jvm_gc_collection_seconds_count)",
        "jvm_threads_deadlocked == 0",
        r#"jvm_threads_state{state="RUNNABLE"} > 0"#,
        r#"jvm_runtime_info{version=~"[0-9].*", runtime=~".*Runtime.*"}"#,
        "time() - process_start_time_seconds < 3600",
        "process_cpu_seconds_total > 0.01 < 3600",
        "samples_long_total == 2^40",
        "abs(samples_date_total - 1700000000) < 1",
        r#"sloppy{mistake="NULL_LIST"} == 42"#,
        "shop_orders_total == 5",
        "shop_borrowed_total == 0 and count_over_time(shop_borrowed_total[5m]) > 1",
        "sum by (jvm) (jvm_threads_peak) == -3",
    ] {
        api.until_found(&format!("count({query}) == 2")).await;
    }
    rmi.kill();
    api.until_found(r#"up{instance="web01/rmi"} == 0 unless on () jvm_threads_current{jvm="rmi"}"#).await;
    api.until_found(r#"jvm_threads_current{jvm="jolokia"}"#).await;
    until("the dead JVM to be named", TIMEOUT, || async {
        let failing = plane.cli_ok(&["checks", "--failing"]);
        if failing.contains("jvm `rmi`") { Ok(()) } else { Err(failing) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs java"]
async fn a_tomcat_needs_one_line() {
    let (tomcat, http) = Jvm::tomcat();
    let plane = Plane::start(1).await;
    plane.apply(&(web("web01", "tomcat") + &profile("tomcat", tomcat.port, "") + COUNTER));
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    until("Tomcat to answer", TIMEOUT * 2, || client.get(format!("http://127.0.0.1:{http}/none")).send())
        .await;
    let api = Api::of_peer(&plane, 0);
    for query in [
        &format!(r#"tomcat_errorcount_total{{port="{http}", jvm="tomcat"}} > 0"#),
        "tomcat_requestcount_total > 0",
        "tomcat_threadpool_maxthreads == 200",
        r#"tomcat_session_activesessions{context="/", host="localhost"} == 0"#,
        r#"tomcat_connections_max{pool="jdbc/shop"} == 7"#,
        r#"jvm_buffer_pool_capacity_bytes{pool="direct"}"#,
        "jvm_compilation_time_seconds_total * jvm_classes_loaded_total * process_open_fds / process_max_fds > 0",
        "jvm_memory_objects_pending_finalization",
    ] {
        api.until_found(query).await;
    }
    let suggested = plane.get("suggestions?cluster=web").await.unwrap();
    let of = |id: &str| {
        suggested["items"]
            .as_array()
            .unwrap()
            .iter()
            .find(|suggestion| suggestion["id"] == id)
            .unwrap()
            .clone()
    };
    assert_eq!(of("jvm")["present"], true);
    plane.apply(&of("jvm-down")["documents"].to_string().replace("15s", "1s"));
    tomcat.kill();
    api.until_found(r#"ALERTS{alertname="jvm-down"}"#).await;
}
