//! A real Prometheus sends its own metrics.

use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::plane::{Plane, free_address};
use rscaler_test_support::tools::program;
use rscaler_test_support::wait::until;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs prometheus"]
async fn prometheus_fills_a_remote_write_counter() {
    let plane = Plane::start(1).await;
    plane.apply(
        "{kind: cluster, name: web}\n---\n{kind: node, name: web01, cluster: web, hostname: 127.0.0.1}\n---\n\
         {kind: counter, name: agents, type: remote-write, keep: [up, go_gc_duration_seconds]}",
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
        let url = format!("http://{}/prometheus/api/v1/series?match[]={{node='web01'}}", plane.peers[0].api);
        let response = reqwest::Client::new().get(url).bearer_auth(&plane.token).send().await.unwrap();
        let found = response.json::<Value>().await.unwrap()["data"].as_array().unwrap().clone();
        let sent: Vec<Value> = found.into_iter().filter(|series| series["job"] == "self").collect();
        if sent.len() == 6 { Ok(sent) } else { Err(sent) }
    })
    .await;
    assert!(series.iter().all(|series| series["instance"] == json!(address)), "{series:?}");
    assert!(series.iter().any(|series| series["__name__"] == "up"), "{series:?}");
    assert!(series.iter().any(|series| series["quantile"] == "0.5"), "{series:?}");
}
