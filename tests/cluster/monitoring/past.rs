//! The samples of a removed node stay, on all peers and in backups, until their limit or a person deletes them.

use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::plane::{Plane, http_client};
use rscaler_test_support::wait::until;

const TIMEOUT: Duration = Duration::from_secs(60);
const FLEET: &str = "
{kind: cluster, name: web}
---
{kind: node, name: web01, cluster: web, hostname: 127.0.0.1}
---
{kind: counter, name: noise, type: push, clusters: [web]}
";
/// One every 10 s. With all their digits they take about 150 kB.
const SAMPLES: i64 = 20_000;

/// The values that a peer has of the cluster's only series.
async fn stored(plane: &Plane, place: usize) -> Vec<Value> {
    let path = "clusters/web/counters/noise/samples?from=-7d&consistency=linearizable";
    let answer = plane.ask(place, reqwest::Method::GET, path, None).await.unwrap();
    answer["series"][0]["points"].as_array().cloned().unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_samples_of_a_removed_node_stay_until_the_limit_or_a_person_deletes_them() {
    let mut plane = Plane::start(2).await;
    plane.apply(FLEET);
    // This also makes sure that the log has reached the level at which samples stay.
    plane.cli_ok(&["settings", "set", "keep_bytes=1 GB"]);
    let now = jiff::Timestamp::now().as_millisecond();
    let sample = |at: i64| json!({"counter": "noise", "node": "web01", "t": now - at * 10_000, "v": (at as f64).sin()});
    let samples: Vec<Value> = (1..=SAMPLES).rev().map(sample).collect();
    for some in samples.chunks(2000) {
        assert_eq!(plane.post("samples", json!({"samples": some})).await.unwrap()["dropped"], 0);
    }
    plane.cli_ok(&["delete", "node", "web01", "--yes"]);
    let all = stored(&plane, 0).await;
    assert_eq!(all.len() as i64, SAMPLES);
    let table = plane.cli_ok(&["query", "noise", "--node", "web01", "--since", "2h", "--until", "1h"]);
    assert!(table.starts_with("noise web01 (in web until "), "{table}");

    plane.cli_ok(&["settings", "set", "keep_bytes=100kB", "--now"]);
    until("the limit to cut", TIMEOUT, || async {
        let usage = plane.get("samples/usage").await.unwrap();
        let fits = usage["cut_before"].is_string() && usage["bytes"].as_u64() <= Some(100_000);
        if fits { Ok(()) } else { Err(usage.to_string()) }
    })
    .await;
    assert!(plane.cli_ok(&["status"]).contains("`keep_bytes` shortens the retention"));
    plane.cli_ok(&["settings", "set", "keep_bytes="]);
    let kept = stored(&plane, 0).await;
    assert!(all.ends_with(&kept) && (2_000..all.len()).contains(&kept.len()), "{}", kept.len());

    plane.peers[1].kill();
    plane.peers[1].restart();
    plane.ready(1).await;
    plane.ready(0).await;
    assert!(stored(&plane, 1).await == kept);
    let file = plane.path("backup");
    plane.cli_ok(&["backup", file.to_str().unwrap()]);
    let restored = Plane::restore(&plane, &file).await;
    assert!(stored(&restored, 0).await == kept);

    let delete = ["samples", "delete", "--cluster", "web", "--former", "--yes"];
    assert!(!restored.cli(&delete[..5]).status.success(), "nobody can be asked");
    assert_eq!(restored.cli_json(&["samples", "former"])[0]["name"], "web01");
    assert_eq!(restored.cli_ok(&delete).trim(), "1 series of 1 former host deleted");
    assert!(stored(&restored, 0).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn promql_reads_rollups_once_the_samples_are_gone() {
    let plane = Plane::start(1).await;
    plane.apply(FLEET);
    // A counter that gains 2 in each second, and was reset three times. It ended a day ago.
    let end = jiff::Timestamp::now().as_millisecond() - 86_400_000;
    let sample = |at: i64| json!({"counter": "noise", "node": "web01", "t": end - (3999 - at) * 10_000, "v": at % 1000 * 20 + 20});
    for some in (0..4000).map(sample).collect::<Vec<_>>().chunks(2000) {
        assert_eq!(plane.post("samples", json!({"samples": some})).await.unwrap()["dropped"], 0);
    }
    plane.cli_ok(&["settings", "set", "keep_raw=1h", "--now"]);
    let client = http_client().build().unwrap();
    let ask = async |query: &str| {
        let request = client.get(plane.peers[0].url() + "/prometheus/api/v1/query").bearer_auth(&plane.token);
        let request = request.query(&[("query", query), ("time", &(end / 1000).to_string())]);
        request.send().await.unwrap().json::<Value>().await.unwrap()
    };
    until("the samples to be gone", TIMEOUT, || async {
        // Rollups wait for a checkpoint, which an idle peer seldom makes by itself.
        plane.cli_command(&["backup", "-"]).current_dir(plane.path("")).output().unwrap();
        let answer = ask("noise[9h]").await;
        if answer["data"]["result"] == json!([]) && answer["warnings"].is_array() {
            Ok(())
        } else {
            Err(answer["warnings"].clone())
        }
    })
    .await;
    let answer = ask("round(rate(noise[9h]), 0.01)").await;
    assert_eq!(
        (&answer["data"]["result"][0]["value"][1], &answer["warnings"]),
        (&json!("2"), &Value::Null),
        "{answer}"
    );
}
