//! Series go to a real VictoriaMetrics and a real Prometheus, also through an outage, and only some stay with the peers.

use std::time::Duration;

use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::{Api, Series, Server, remote_write};
use rscaler_test_support::wait::until;
use serde_json::{Value, json};

use crate::first_path::nodes;

const LIMIT: Duration = Duration::from_secs(60);
const COUNTERS: &str = "---
{kind: counter, name: linux, type: linux, interval: 1s, clusters: [web]}
---
{kind: counter, name: agents, type: remote-write}
---
{kind: counter, name: busy, type: query, query: 'sum by (node) (node_load5)', clusters: [web]}
---
{kind: trigger, name: small, expr: 'node_memory_MemTotal_bytes < 1', clusters: [web]}
---
{kind: counter, name: early, type: record, metric: early, expr: 'node_boot_time_seconds < 1'}
---
{kind: machine-profile, name: spare, pool: [127.0.0.1]}
---
{kind: action, name: add, type: deploy-node, machine_profile: spare, ssh_profile: ops}
---
{kind: scaling-policy, name: web, cluster: web, min: 1, max: 1, deploy: add, dry_run: true, busy: 'node_time_seconds < 1'}
";

fn store(name: &str, server: &Server) -> String {
    let url = format!("http://{}/api/v1/write", server.addr);
    format!(
        "---\n{{kind: remote-store, name: {name}, url: '{url}', counters: [linux, agents], keep: [node_load1]}}\n"
    )
}

fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}

async fn results(api: &Api, query: &str, at: i64) -> Value {
    serde_json::from_str::<Value>(&api.instant(query, at).await.unwrap()).unwrap()["data"]["result"].take()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs prometheus, victoria-metrics"]
async fn other_stores_get_every_series_and_the_peers_keep_what_they_need() {
    let Some((mut victoria, prometheus)) = Server::victoria_metrics().await.zip(Server::prometheus().await)
    else {
        return println!("skipped: VictoriaMetrics or Prometheus is not installed");
    };
    let mut hosts = [Host::start()];
    let plane = Plane::start(1).await;
    let own = Api::of_peer(&plane, 0);
    plane.apply(
        &(nodes(&hosts) + COUNTERS + &store("victoria", &victoria) + &store("prometheus", &prometheus)),
    );
    let mut sent = Series::of_host(7, 1, &["node_forks_total".to_string()].into());
    own.write(&remote_write(&mut sent, |_| vec![(now() * 1000, 42.0)])).await;
    for api in [&victoria.api, &prometheus.api] {
        api.until_found(r#"node_cpu_seconds_total{node="web00", cluster="web", job="linux", mode="idle"}"#)
            .await;
        api.until_found(r#"node_forks_total{node=""} == 42"#).await;
    }
    own.until_found("up == 1").await;
    let kept =
        own.get("/api/v1/label/__name__/values", &[("match[]", r#"{job=~".+"}"#.to_string())]).await.unwrap();
    assert_eq!(
        serde_json::from_str::<Value>(&kept).unwrap()["data"],
        json!([
            "node_boot_time_seconds",
            "node_load1",
            "node_load5",
            "node_memory_MemTotal_bytes",
            "node_time_seconds",
            "up"
        ])
    );

    // While one store is down, the doctor says so, and the other one and the peers go on.
    victoria.stop().await;
    let stopped = now();
    until("the doctor's finding", LIMIT, || async {
        let output = String::from_utf8(plane.cli(&["doctor"]).stdout).unwrap();
        if output.lines().any(|line| line.starts_with("FAILED") && line.contains("victoria: ")) {
            Ok(())
        } else {
            Err(output)
        }
    })
    .await;
    for api in [&own, &prometheus.api] {
        api.until_found(&format!("timestamp(up) > {}", stopped + 5)).await;
    }
    victoria.restart().await;
    let query = "count_over_time(node_load15[5m])";
    let at = stopped + 4;
    let all = results(&prometheus.api, query, at).await[0]["value"][1].take();
    until("the samples of the outage", LIMIT, || async {
        let found = results(&victoria.api, query, at).await;
        if all.is_string() && found[0]["value"][1] == all {
            Ok(())
        } else {
            Err(format!("{found}, not {all}"))
        }
    })
    .await;

    // Without stale markers, the series of a dead host would seem to go on for five minutes.
    hosts[0].cut_off();
    prometheus.api.until_found("up == 0 unless on (node) node_load15").await;
    plane.apply("{kind: counter, name: peers, type: peers, interval: 1s}");
    own.until_found(
        "rscaler_forward_retries_total > 0 and on () sum(rscaler_forward_samples_dropped_total) == 0",
    )
    .await;
}
