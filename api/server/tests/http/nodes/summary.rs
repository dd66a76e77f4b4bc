//! The table that sums up each host.

use std::ops::Range;

use reqwest::Method;
use rscaler_command::Command;
use rscaler_model::{Actor, Timestamp};
use rscaler_types::Time;
use serde_json::{Value, json};

use crate::agents::write_series;
use crate::support::{ADMIN, Fixture, start};

const MINUTE: i64 = 60_000;
const FLEET: &str = "[{kind: cluster, name: web}, {kind: cluster, name: db},
    {kind: node, name: web01, cluster: web, hostname: 127.0.0.1}, {kind: node, name: web02, cluster: web, hostname: 127.0.0.2},
    {kind: node, name: db01, cluster: db, hostname: 127.0.0.3}, {kind: counter, name: agents, type: remote-write}]";

/// A fleet, and the control plane's time. On a busy machine, that is seconds behind the machine's.
async fn fleet() -> (Fixture, i64) {
    let fixture = start().await;
    fixture.apply(FLEET).await;
    let now = fixture.handle.read(|state| state.clock().wall.0);
    (fixture, now)
}

/// Sends a sample a minute. The minutes count from `zero`.
async fn send(fixture: &Fixture, labels: &[(&str, &str)], zero: i64, parts: &[(Range<i64>, f64)]) {
    let samples = parts
        .iter()
        .flat_map(|(minutes, value)| minutes.clone().map(|minute| (zero + minute * MINUTE, *value)));
    let answer = write_series(fixture, labels, &Vec::from_iter(samples)).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
}

async fn tick(fixture: &Fixture, delta_ms: u16) {
    let wall = Timestamp(fixture.handle.read(|state| state.clock().wall.0) + i64::from(delta_ms));
    let tick = Command::Tick { term: 1, first: false, delta_ms: delta_ms.into(), wall };
    fixture.handle.submit(Actor::System, tick).await.unwrap();
}

async fn rows(fixture: &Fixture, token: &str, query: &str) -> Vec<Value> {
    let answer = fixture.send_as(token, Method::GET, &format!("node-summary?{query}"), Value::Null).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    answer.json()["rows"].as_array().unwrap().clone()
}

/// The name of each host, and the texts of these cells.
fn texts(rows: &[Value], columns: &[&str]) -> Vec<String> {
    let line = |row: &Value| {
        let cells = columns.iter().map(|column| row["cells"][column]["text"].as_str().unwrap_or("-"));
        format!("{}: {}", row["node"].as_str().unwrap(), Vec::from_iter(cells).join(", "))
    };
    rows.iter().map(line).collect()
}

#[tokio::test]
async fn maintenance_and_unmeasured_time_are_neither_up_nor_down_and_removed_hosts_count() {
    let (fixture, now) = fleet().await;
    let zero = now - 200 * MINUTE;
    let at = |minute: i64| Time(Timestamp(zero + minute * MINUTE));
    let up = |node| [("__name__", "up"), ("job", "node"), ("node", node)];
    send(&fixture, &up("web01"), zero, &[(0..40, 1.0), (40..60, 0.0), (60..100, 1.0), (110..120, 1.0)]).await;
    send(&fixture, &up("web02"), zero, &[(90..120, 1.0)]).await;
    send(&fixture, &[("__name__", "system_load1"), ("host", "db01")], zero, &[(0..60, 0.0)]).await;
    for (name, window) in [
        ("upgrade", json!({"node": "web01", "from": at(40), "to": at(50)})),
        ("quiet", json!({"cluster": "web", "only": "messages", "from": at(0), "to": at(120)})),
        ("only-critical", json!({"alert_labels": "severity!=critical", "from": at(0), "to": at(120)})),
        ("one-disk", json!({"alert_labels": "mountpoint=/", "from": at(0), "to": at(120)})),
    ] {
        assert_eq!(fixture.put(&format!("/api/v1/maintenance-windows/{name}"), window).await.status, 201);
    }
    assert!(fixture.send(Method::DELETE, "/api/v1/nodes/web02", Value::Null).await.status < 300);
    // The series of a removed host are renamed at the next tick.
    tick(&fixture, 0).await;

    let period = format!("from={}&to={}", at(0).0.0, at(120).0.0);
    let all = rows(&fixture, ADMIN, &period).await;
    assert_eq!(
        texts(&all, &["availability", "down", "maintenance", "unmeasured"]),
        ["db01: 100.000%, 0, 0, 1h", "web01: 90.000%, 10m, 10m, 10m", "web02: 100.000%, 0, 0, 0"]
    );
    assert!(all[2]["removed"].is_string() && all[0]["cells"]["availability"]["note"].is_string());
    assert!(all[2]["cells"]["availability"]["note"].as_str().unwrap().ends_with("watched for only 30m"));

    let team = fixture.token("team", json!({"grants": [{"role": "viewer", "clusters": ["db"]}]})).await;
    assert_eq!(texts(&rows(&fixture, &team, &period).await, &["down"]), ["db01: 0"]);
    assert!(rows(&fixture, &team, "cluster=web&columns=availability,disks,system,updates").await.is_empty());
    for wrong in ["columns=kernels", "from=now", "from=-1h&to=-2h"] {
        assert_eq!(fixture.get(&format!("/api/v1/node-summary?{wrong}")).await.status, 400, "{wrong}");
    }
}

#[tokio::test]
async fn a_deleted_window_counts_for_the_time_in_which_it_was_in_force() {
    let (fixture, now) = fleet().await;
    let path = "/api/v1/maintenance-windows/upgrade";
    let [from, to] = [now - 60 * MINUTE, now + 60 * MINUTE].map(|ms| Time(Timestamp(ms)));
    assert_eq!(fixture.put(path, json!({"node": "web01", "from": from, "to": to})).await.status, 201);
    tick(&fixture, 1000).await;
    assert!(fixture.send(Method::DELETE, path, Value::Null).await.status < 300);
    let all = rows(&fixture, ADMIN, "cluster=web").await;
    let seconds =
        Vec::from_iter(all.iter().map(|row| row["cells"]["maintenance"]["number"].as_f64().unwrap()));
    assert!((1.0..600.0).contains(&seconds[0]) && seconds[1] == 0.0, "{seconds:?}");
}

#[tokio::test]
async fn a_mute_that_begins_now_does_not_count_for_the_minute_before() {
    let (fixture, _) = fleet().await;
    let stored = fixture.handle.read(|state| state.clock().wall.0);
    let up = [("__name__", "up"), ("job", "node"), ("node", "web01")];
    send(&fixture, &up, stored - 10 * MINUTE, &[(0..10, 0.0)]).await;
    let [from, to] = [stored - MINUTE, stored + 60 * MINUTE].map(|ms| Time(Timestamp(ms)));
    let window = json!({"node": "web01", "from": from, "to": to});
    assert_eq!(fixture.put("/api/v1/maintenance-windows/now", window).await.status, 201);
    let all = rows(&fixture, ADMIN, &format!("cluster=web&from={}&to={stored}", stored - 10 * MINUTE)).await;
    assert_eq!(texts(&all[..1], &["maintenance"]), ["web01: 0"]);
}

#[tokio::test]
async fn a_dead_host_keeps_its_last_facts() {
    let (fixture, now) = fleet().await;
    let zero = now - 600 * MINUTE;
    let stale = f64::from_bits(0x7ff0_0000_0000_0002);
    let kernel = |release| [("__name__", "node_uname_info"), ("node", "web01"), ("release", release)];
    send(&fixture, &kernel("6.9.0"), zero, &[(0..10, 1.0), (10..11, stale)]).await;
    send(&fixture, &kernel("6.1.0"), zero, &[(10..20, 1.0), (20..21, stale)]).await;
    let memory = [("__name__", "node_memory_MemTotal_bytes"), ("node", "web01")];
    send(&fixture, &memory, zero, &[(0..20, f64::from(1 << 30)), (20..21, stale)]).await;
    let all = rows(&fixture, ADMIN, "columns=system&cluster=web").await;
    assert_eq!(texts(&all, &["kernel", "ram"]), ["web01: 6.1.0, 1.0 GiB", "web02: , -"]);
    assert!(all.iter().all(|row| row["cells"]["kernel"]["note"].is_string()));
}

#[tokio::test]
async fn a_dead_host_keeps_its_last_disks_with_their_age() {
    let (fixture, now) = fleet().await;
    let stale = f64::from_bits(0x7ff0_0000_0000_0002);
    // The counter `linux` ends the series of a dead host. An agent only falls silent.
    for (node, markers) in [("web01", 20..21), ("web02", 0..0)] {
        for (metric, bytes) in [("avail", 100.0), ("free", 100.0), ("size", 1000.0)] {
            let metric = format!("node_filesystem_{metric}_bytes");
            let labels = [("__name__", metric.as_str()), ("node", node), ("mountpoint", "/var")];
            send(&fixture, &labels, now - 3019 * MINUTE, &[(0..20, bytes), (markers.clone(), stale)]).await;
        }
    }
    let all = rows(&fixture, ADMIN, "columns=disks&cluster=web").await;
    assert_eq!(texts(&all, &["mount-point", "used"]), ["web01: /var, 90%", "web02: /var, 90%"]);
    assert!(all.iter().all(|row| row["cells"]["used"]["note"] == "not read for 2d 2h"), "{all:?}");
}

#[tokio::test]
async fn the_disk_that_is_full_first_is_named_and_too_short_a_history_is_unknown() {
    let (fixture, now) = fleet().await;
    for (node, mount_point, hours, free_now, hourly) in [
        ("web01", "/", 120, 100.0, 0.0),
        ("web01", "/var", 120, 480.0, 1.0),
        ("web02", "/", 5, 480.0, 1.0),
        ("db01", "/", 1, 1.0, 0.0),
    ] {
        let labels = |metric| [("__name__", metric), ("node", node), ("mountpoint", mount_point)];
        let free =
            (0..hours).rev().map(|ago| (now - 1000 - ago * 60 * MINUTE, free_now + ago as f64 * hourly));
        write_series(&fixture, &labels("node_filesystem_avail_bytes"), &Vec::from_iter(free)).await;
        write_series(&fixture, &labels("node_filesystem_free_bytes"), &[(now - 1000, free_now)]).await;
        write_series(&fixture, &labels("node_filesystem_size_bytes"), &[(now - 1000, 1000.0)]).await;
    }
    assert_eq!(
        texts(&rows(&fixture, ADMIN, "columns=disks").await, &["days-until-full", "mount-point", "used"]),
        ["db01: 0.0, /, 100%", "web01: 20, /var, 52%", "web02: unknown, /, 52%"]
    );
}
