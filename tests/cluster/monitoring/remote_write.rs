//! A real Prometheus sends its own metrics.

use std::process::Stdio;
use std::time::Duration;

use serde_json::json;

use rscaler_test_support::plane::{Plane, free_address};
use rscaler_test_support::tools::program;
use rscaler_test_support::wait::until;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs prometheus"]
async fn prometheus_fills_the_push_counters_that_have_the_names_of_its_metrics() {
    let plane = Plane::start(1).await;
    plane.apply(
        "{kind: cluster, name: web}\n---\n{kind: node, name: web01, cluster: web, hostname: 127.0.0.1}\n---\n\
         {kind: counter, name: up, type: push, clusters: [web]}\n---\n\
         {kind: counter, name: go_gc_duration_seconds, type: push, clusters: [web]}",
    );
    let address = free_address();
    let file = plane.path("prometheus.yaml");
    let config = json!({
        "scrape_configs": [{"job_name": "self", "scrape_interval": "1s", "static_configs": [{"targets": [address]}]}],
        "remote_write": [{
            "url": format!("http://{}/prometheus/api/v1/write", plane.peers[0].api),
            "authorization": {"credentials": plane.token},
            "queue_config": {"batch_send_deadline": "1s"},
        }],
    });
    std::fs::write(&file, config.to_string()).unwrap();
    let _prometheus = tokio::process::Command::new(program("prometheus"))
        .arg(format!("--config.file={}", file.display()))
        .arg(format!("--storage.tsdb.path={}", plane.path("prometheus").display()))
        .arg(format!("--web.listen-address={address}"))
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .expect("scripts/test tools installs Prometheus");
    let series = until("the series to arrive", Duration::from_secs(90), || async {
        let found = plane.get("series?node=web01").await.unwrap()["items"].as_array().unwrap().clone();
        if found.len() == 6 { Ok(found) } else { Err(found) }
    })
    .await;
    let up = series.iter().find(|series| series["counter"] == "up").unwrap();
    let labels = format!(r#"job="self",port="{}""#, address.rsplit_once(':').unwrap().1);
    assert_eq!((&up["instance"], &up["last"][1]), (&json!(format!("{{{labels}}}")), &json!(1.0)));
    assert!(
        series.iter().any(|series| series["instance"] == format!(r#"{{{labels},quantile="0.5"}}"#)),
        "{series:?}"
    );
}
