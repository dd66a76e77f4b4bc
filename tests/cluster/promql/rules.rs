//! Rules of Prometheus are accepted, fire and recover as they would there, and each alert gets its own repair.

use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use rscaler_test_support::hosts::{self, Host};
use rscaler_test_support::plane::{Plane, STARTING, free_address};
use rscaler_test_support::prometheus::Api;
use rscaler_test_support::tools::program;
use rscaler_test_support::wait::until;

const RULES: &str = r#"
groups:
  - name: disks
    interval: 1s
    rules:
      - {record: "disk:used:ratio", expr: used / size, labels: {kind: local}}
      - alert: DiskFull
        expr: 'disk:used:ratio{kind="local", instance!="/tmp"} > 0.9'
        for: 1s
        labels: {severity: page}
        annotations: {summary: '{{ $labels.instance }} is at {{ $value | humanizePercentage }}'}
      - {alert: Many, expr: 'count(ALERTS{alertname="DiskFull", alertstate="firing"}) > 1'}
      - {alert: Typo, expr: usde > 1}
      - {alert: MuchUsed, expr: sum(used) > 100}
"#;

async fn start() -> Plane {
    let plane = Plane::start(1).await;
    plane.apply(&format!(
        "[{{kind: cluster, name: web}}, {{kind: cluster, name: db}},
          {{kind: node, name: web01, cluster: web, hostname: 127.0.0.1}},
          {{kind: node, name: web02, cluster: web, hostname: 127.0.0.2}},
          {{kind: counter, name: used, type: push, clusters: [web]}},
          {{kind: counter, name: size, type: push, clusters: [web]}},
          {{kind: action, name: ops, type: webhook, url: 'http://{}/'}}]",
        free_address()
    ));
    plane
}

/// Imports and applies rules. Returns the report of the import, and the answer of `apply`.
fn import(plane: &Plane, rules: &Path, clusters: &str) -> (String, String) {
    let output = plane.cli(&[
        "import",
        "prometheus-rules",
        rules.to_str().unwrap(),
        "--cluster",
        clusters,
        "--notify",
        "ops",
    ]);
    let report = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{report}");
    (report, plane.apply(&String::from_utf8(output.stdout).unwrap()))
}

/// Waits until exactly these alerts fire, each given as its node and its summary.
async fn has_alerts(plane: &Plane, trigger: &str, expected: &[&str]) {
    until(&format!("{trigger} to fire for {expected:?}"), Duration::from_secs(30), || async {
        let alerts =
            plane.get(&format!("alerts?trigger={trigger}&state=firing")).await.map_err(|error| error.1)?;
        let line = |alert: &Value| {
            format!("{} {}", alert["node"].as_str().unwrap_or("-"), alert["summary"].as_str().unwrap())
        };
        let mut found: Vec<String> = alerts["items"].as_array().unwrap().iter().map(line).collect();
        found.sort();
        if found == expected { Ok(()) } else { Err(alerts) }
    })
    .await;
}

async fn push(plane: &Plane, disks: &[(&str, &str, i32, i32)]) {
    let samples = disks.iter().flat_map(|(node, disk, used, size)| {
        [("used", used), ("size", size)]
            .map(|(counter, v)| json!({"counter": counter, "node": node, "instance": disk, "v": v}))
    });
    assert_eq!(
        plane.post("samples", json!({"samples": samples.collect::<Value>()})).await.unwrap()["dropped"],
        0
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn imported_rules_record_fire_for_each_series_and_recover() {
    let plane = start().await;
    let file = plane.path("rules.yml");
    let api = Api::of_peer(&plane, 0);
    std::fs::write(&file, RULES).unwrap();
    let (report, _) = import(&plane, &file, "web");
    assert!(report.contains("have no series now (size, usde, used)"), "{report}");
    let (_, again) = import(&plane, &file, "web");
    assert_eq!(again.matches("unchanged").count(), 5, "{again}");

    push(
        &plane,
        &[
            ("web01", "/", 95, 0),
            ("web01", "/var", 93, 100),
            ("web02", "/", 10, 100),
            ("web02", "/tmp", 9, 9),
        ],
    )
    .await;
    has_alerts(&plane, "disk-full-page.web", &["web01 / is at +Inf%", "web01 /var is at 93%"]).await;
    has_alerts(&plane, "much-used.web", &["- the value is 207"]).await;
    has_alerts(&plane, "many.web", &["- the value is 2"]).await;
    api.until_found(r#"disk:used:ratio{node="web02", cluster="web", instance="/", kind="local"} == 0.1"#)
        .await;
    let rules: Value = serde_json::from_str(&api.get("/api/v1/rules", &[]).await.unwrap()).unwrap();
    let rules = &rules["data"]["groups"][0]["rules"];
    assert_eq!(
        (&rules[0]["type"], &rules[1]["name"], &rules[1]["state"]),
        (&json!("recording"), &json!("DiskFull"), &json!("firing"))
    );
    assert!(plane.cli_ok(&["alerts", "-l", "severity=page"]).contains("/var is at 93%"));
    assert!(plane.cli_ok(&["trigger", "show", "typo.web"]).contains("`usde`"));

    // The first share is NaN now.
    push(&plane, &[("web01", "/", 0, 0), ("web01", "/var", 97, 100)]).await;
    has_alerts(&plane, "disk-full-page.web", &["web01 /var is at 97%"]).await;
    has_alerts(&plane, "many.web", &[]).await;
    api.until_found(r#"count(ALERTS{alertname="DiskFull"}) == 1"#).await;

    plane
        .send(
            reqwest::Method::PATCH,
            "triggers/disk-full-page.web",
            Some(json!({"expr": "used", "limit": 3})),
        )
        .await
        .unwrap();
    let why = "- trigger disk-full-page.web finds no alerts, because its expression fails: it has 4 results, and may have 3: aggregate them";
    has_alerts(&plane, "rscaler.rule-fails", &[why]).await;
    has_alerts(&plane, "disk-full-page.web", &["web01 /var is at 97%"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn each_alert_is_repaired_once_and_one_at_a_time_whichever_peer_dies() {
    let host = Host::start();
    let mut plane = Plane::start(3).await;
    let log = host.dir().join("repairs");
    let script = format!(
        r#"echo "$RSCALER_LABEL_instance $RSCALER_VALUE" >> {0}; sleep 0.3; echo done >> {0}"#,
        log.display()
    );
    let documents = [
        "kind: cluster\nname: web\n".to_string(),
        hosts::secret("key", &host.private_key()),
        hosts::profile("ops", &host.user(), "key: {secret: key}"),
        hosts::node("web01", &host, "ops"),
    ];
    plane.apply(&documents.concat());
    let pushed = |name| json!({"kind": "counter", "name": name, "type": "push", "clusters": ["web"]});
    let trigger = json!({"kind": "trigger", "name": "full", "expr": "used > 90", "interval": "1s", "for": "2s", "at_once": 1,
        "steps": [{"action": "tidy", "target": "firing-node"}], "annotations": {"summary": "{{ $labels.instance }}"}});
    let tidy = json!({"kind": "action", "name": "tidy", "type": "command", "script": script});
    plane.apply(&json!([pushed("used"), pushed("size"), tidy, trigger]).to_string());
    let disks = ["/a", "/b;$(x)", "/c", "/d"];
    for (position, disk) in disks.into_iter().enumerate() {
        push(&plane, &[("web01", disk, 91 + position as i32, 100)]).await;
        if position == 0 {
            continue;
        }
        // Each peer dies once while an alert is pending, so the one that evaluates does too.
        let pending = || async {
            plane
                .get("alerts?trigger=full")
                .await
                .ok()
                .filter(|alerts| alerts["items"][position].is_object())
                .ok_or(())
        };
        until("the alert to begin", STARTING, pending).await;
        plane.peers[position - 1].kill();
        until("the repairs to end", STARTING, || async {
            let runs = plane.get("runs?trigger=full").await.map_err(|error| error.1)?;
            let ended = runs["items"].as_array().unwrap().iter().filter(|run| run["finished"].is_string());
            if ended.count() == position + 1 { Ok(()) } else { Err(runs) }
        })
        .await;
        plane.peers[position - 1].restart();
        plane.ready(position - 1).await;
    }
    has_alerts(&plane, "full", &["web01 /a", "web01 /b;$(x)", "web01 /c", "web01 /d"]).await;
    let repairs = host.read("repairs").unwrap();
    let mut lines: Vec<&str> = repairs.lines().collect();
    assert!(lines.iter().skip(1).step_by(2).all(|line| *line == "done"), "{repairs}");
    lines.retain(|line| *line != "done");
    lines.sort_unstable();
    assert_eq!(lines, ["/a 91", "/b;$(x) 92", "/c 93", "/d 94"]);
}

#[test]
#[ignore = "slow, needs prometheus"]
fn promtool_fills_in_templates_as_the_cases_say_and_both_run_the_same_test_file() {
    let cases = include_str!("../../../api/queries/rules/template/cases.txt")
        .lines()
        .map(|line| line.split_once(" => ").unwrap());
    let side = |is_template: bool| -> Value {
        cases
            .clone()
            .enumerate()
            .map(|(at, (template, text))| (format!("case{at}"), if is_template { template } else { text }))
            .collect()
    };
    let series = |mount: &str, value: &str| json!({"series": format!(r#"disk{{instance="web01.example.com:9100", mount="{mount}"}}"#), "values": value});
    let alert = json!({"exp_labels": {"instance": "web01.example.com:9100", "mount": "/var"}, "exp_annotations": side(false)});
    let test = json!({"interval": "1m", "input_series": [series("/var", "1234.5678"), series("/", "7")],
        "external_labels": {"site": "eu"}, "external_url": "https://example.com/ops",
        "alert_rule_test": [{"eval_time": "0s", "alertname": "A", "exp_alerts": [alert]}]});
    let rules = json!({"groups": [{"name": "g", "rules": [{"alert": "A", "expr": "disk > 7", "annotations": side(true)}]}]});
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("rules.yml"), rules.to_string()).unwrap();
    std::fs::write(
        dir.path().join("test.yml"),
        json!({"rule_files": ["rules.yml"], "tests": [test]}).to_string(),
    )
    .unwrap();
    let ours = (rscaler_test_support::plane::binary().to_path_buf(), &["trigger", "test", "-f"][..]);
    for (program, arguments) in [ours, (program("promtool"), &["test", "rules"])] {
        let output = std::process::Command::new(program)
            .args(arguments)
            .arg("test.yml")
            .current_dir(&dir)
            .output()
            .unwrap();
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn all_public_rules_are_converted_accepted_and_evaluated() {
    let Some(data) = std::env::var_os("RSCALER_TEST_PROMETHEUS_DATA") else {
        return println!("skipped: RSCALER_TEST_PROMETHEUS_DATA is not set");
    };
    let plane = start().await;
    let (report, applied) = import(&plane, &Path::new(&data).join("rules"), "web,db");
    assert!(!report.contains("Left out"), "{report}");
    assert_eq!(applied.matches("trigger/").count(), 47);
    until("all rules to be evaluated", STARTING, || async {
        let rules = Api::of_peer(&plane, 0).get("/api/v1/rules", &[]).await?;
        if rules.matches(r#""health":"ok""#).count() == 47 { Ok(()) } else { Err(rules) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_alert_outlasts_the_silence_of_its_target_and_ends_with_its_node() {
    let plane = start().await;
    plane.apply(
        "[{kind: counter, name: up, type: push, clusters: [web]},
          {kind: trigger, name: down, expr: up == 0, for: 1h, interval: 1h},
          {kind: trigger, name: full, expr: 'used > 90 and up == 1', interval: 1s, depends_on: [down], annotations: {summary: full}},
          {kind: trigger, name: was, expr: 'max_over_time(used[1h]) > 90', interval: 1s, annotations: {summary: was}}]",
    );
    let up = async |node, v| {
        plane
            .post("samples", json!({"samples": [{"counter": "up", "node": node, "instance": "app", "v": v}]}))
            .await
            .unwrap()
    };
    push(&plane, &[("web01", "app", 95, 100), ("web02", "app", 95, 100)]).await;
    let _ = (up("web01", 1).await, up("web02", 1).await);
    has_alerts(&plane, "full", &["web01 full", "web02 full"]).await;
    up("web01", 0).await;
    push(&plane, &[("web02", "app", 5, 100)]).await;
    has_alerts(&plane, "full", &["web01 full"]).await;
    plane.cli_ok(&["delete", "node", "web02", "--yes"]);
    has_alerts(&plane, "was", &["web01 was"]).await;
}
