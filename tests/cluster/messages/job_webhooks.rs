//! A real Alertmanager starts a job through its webhook.

use std::process::Stdio;

use serde_json::{Value, json};
use tokio::process::Command;

use rscaler_test_support::plane::{Plane, STARTING, free_address};
use rscaler_test_support::tools::program;
use rscaler_test_support::wait::until;

const JOB: &str = "
{kind: cluster, name: web}
---
{kind: action, name: note, type: pause, parameters: [{name: host}]}
---
kind: job
name: repair
cluster: web
parameters: [{name: host}]
steps: [{action: note}]
webhook: {secret: a-long-secret, match: {alert.labels.severity: page}, with: {host: alert.labels.instance}}
";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, needs alertmanager, mail-server"]
async fn each_alert_starts_one_run_however_often_alertmanager_sends_it() {
    let plane = Plane::start(1).await;
    plane.apply(JOB);
    let url = format!("http://{}/api/v1/jobs/repair/webhook", plane.peers[0].api);
    let hook = json!({"url": url, "http_config": {"authorization": {"credentials": "a-long-secret"}}});
    let route = json!({"receiver": "rscaler", "group_wait": "0s", "group_interval": "200ms", "repeat_interval": "200ms"});
    let config = json!({"route": route, "receivers": [{"name": "rscaler", "webhook_configs": [hook]}]});
    std::fs::write(plane.path("alertmanager.yml"), config.to_string()).unwrap();
    let address = free_address();
    let _alertmanager = Command::new(program("prometheus-alertmanager"))
        .args(["--config.file=alertmanager.yml", "--storage.path=alerts", "--cluster.listen-address="])
        .arg(format!("--web.listen-address={address}"))
        .current_dir(plane.path(""))
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .expect("scripts/test tools installs Alertmanager");

    let fire = async |host: &str, severity: &str| {
        let alerts = json!([{"labels": {"alertname": "down", "instance": host, "severity": severity}}]);
        let post =
            || reqwest::Client::new().post(format!("http://{address}/api/v2/alerts")).json(&alerts).send();
        until("Alertmanager to take an alert", STARTING, || async {
            post().await.map_err(|error| error.to_string())
        })
        .await;
    };
    let notification_count = async || {
        let metrics = reqwest::get(format!("http://{address}/metrics")).await.unwrap().text().await.unwrap();
        let line = metrics
            .lines()
            .find(|line| line.starts_with(r#"alertmanager_notifications_total{integration="webhook""#));
        line.unwrap().rsplit(' ').next().unwrap().parse::<u32>().unwrap()
    };
    for (host, severity) in [("a; reboot", "page"), ("b", "info"), ("c", "page")] {
        fire(host, severity).await;
        let enough = notification_count().await + 4;
        until("the group to be told again", STARTING, || async {
            (notification_count().await >= enough).then_some(()).ok_or(String::new())
        })
        .await;
    }
    let runs = plane.get("runs?job=repair").await.unwrap();
    let hosts: Vec<&Value> =
        runs["items"].as_array().unwrap().iter().map(|run| &run["started_with"]["with"]["host"]).collect();
    assert_eq!(hosts, ["c", "a; reboot"]);
}
