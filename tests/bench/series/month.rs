//! Row `month`: the tables that sum up a fleet, over a month of generated history.
//!
//! The number of rollups does not depend on the number of their samples. So only the last day has a sample every 10 s, as with the
//! counter `linux`. Each host was down for half an hour, and has a filling disk beside one with a nightly backup.

use std::time::Instant;

use serde_json::{Value, json};

use crate::process::{Usage, checkpoint, load_average, settle};
use crate::table::Table;
use crate::{CommandLine, HOUR_MS};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::{Api, Series, remote_write};

const ROW: &str = "month";
const DAYS: i64 = 31;
const DAY_MS: i64 = 24 * HOUR_MS;
const OLD_INTERVAL_MS: usize = 300_000;
const INTERVAL_MS: usize = 10_000;
const OUTAGE_MS: i64 = HOUR_MS / 2;
const DISKS: [&str; 2] = ["/", "/backup"];
const DAYS_UNTIL_FULL: f64 = 20.0;
const GB: f64 = 1e9;

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    let hosts: Vec<String> = (0..asked.hosts[0]).map(|number| format!("h{number:05}")).collect();
    let plane = Plane::start(1).await;
    define(&plane, &hosts).await;
    let api = Api::of_peer(&plane, 0);
    let end = jiff::Timestamp::now().as_millisecond() / HOUR_MS * HOUR_MS;
    plane.cli_ok(&["settings", "set", "keep_raw=40d"]);
    for days_ago in (1..=DAYS).rev() {
        let from = end - days_ago * DAY_MS;
        let times = (from..from + DAY_MS).step_by(if days_ago == 1 { INTERVAL_MS } else { OLD_INTERVAL_MS });
        write_history(&api, &hosts, end, &Vec::from_iter(times)).await;
        println!("   {} days are left", days_ago - 1);
    }
    plane.cli_ok(&["settings", "set", "--now", "keep_raw=15d"]);
    // Each step waits for a checkpoint: merging blocks, merging their rollups, and deleting the inputs that the last snapshot has.
    for _ in 0..4 {
        checkpoint(&plane).await;
        settle(&plane.pids()).await;
    }

    let month = format!("availability&from={}&to={end}", end - 30 * DAY_MS);
    for (columns, cell, expected) in [
        (month.as_str(), "down", OUTAGE_MS as f64 / 1000.0),
        ("disks", "days-until-full", DAYS_UNTIL_FULL),
        ("system", "ram", 16.0 * GB),
    ] {
        write_present(&api, &hosts, end).await;
        let mut wall = Vec::new();
        let mut cpu = Vec::new();
        for _ in 0..asked.runs {
            let before = Usage::of(&plane.pids());
            let began = Instant::now();
            let answer = plane.get(&format!("node-summary?columns={columns}")).await.unwrap();
            wall.push(began.elapsed().as_secs_f64());
            cpu.push(Usage::of(&plane.pids()).since(before).cpu);
            let rows = answer["rows"].as_array().unwrap();
            assert_eq!(rows.len(), hosts.len());
            for row in rows {
                let found = row["cells"][cell]["number"].as_f64().unwrap_or_default();
                assert!((found / expected - 1.0).abs() < 0.1, "{row}");
            }
        }
        let work = format!("{} of {} hosts", columns.split('&').next().unwrap(), hosts.len());
        table.at_most(ROW, &work, &wall, "s", 2.0);
        table.note(ROW, &format!("{work}: CPU"), &cpu, "s");
    }
    println!("   load average {}", load_average());
}

async fn define(plane: &Plane, hosts: &[String]) {
    plane.apply(
        "[{kind: cluster, name: fleet}, {kind: counter, name: agents, type: remote-write},
          {kind: maintenance-window, name: nightly, cluster: fleet, from: 2020-01-01T00:00:00Z, cron: 0 2 * * *, time_zone: UTC, for: 20m}]",
    );
    for some in hosts.chunks(2000) {
        let node = |name| json!({"kind": "node", "name": name, "cluster": "fleet", "hostname": "127.0.0.1"});
        plane.post("apply", some.iter().map(node).collect::<Value>()).await.unwrap();
    }
}

fn series(metric: &str, host: &str, label: (&str, &str)) -> Series {
    Series::with_labels(vec![("__name__", metric), ("node", host), label])
}

fn free_bytes(disk: &str, end: i64, at: i64) -> f64 {
    let days_ago = (end - at) as f64 / DAY_MS as f64;
    let noise = (at / 1000 * 7919 % 251 * 4096) as f64;
    let gigabytes = match disk {
        "/" => DAYS_UNTIL_FULL + days_ago,
        _ if at % DAY_MS < HOUR_MS => 10.0,
        _ => 50.0,
    };
    (gigabytes * GB / 4096.0).floor() * 4096.0 + noise
}

async fn write_history(api: &Api, hosts: &[String], end: i64, times: &[i64]) {
    for (first, some) in (0..).step_by(100).zip(hosts.chunks(100)) {
        let mut up: Vec<Series> = some.iter().map(|host| series("up", host, ("job", "node"))).collect();
        let mut numbers = first..;
        let bodies = remote_write(&mut up, |_| {
            // At noon, so that it is not in the maintenance window.
            let begins = (end / DAY_MS - 2 - numbers.next().unwrap_or(0_i64) % 27) * DAY_MS + 12 * HOUR_MS;
            times.iter().map(|at| (*at, f64::from(!(begins..begins + OUTAGE_MS).contains(at)))).collect()
        });
        api.write(&bodies).await;
        for disk in DISKS {
            let of_host = |host: &String| series("node_filesystem_avail_bytes", host, ("mountpoint", disk));
            let samples: Vec<_> = times.iter().map(|at| (*at, free_bytes(disk, end, *at))).collect();
            api.write(&remote_write(&mut Vec::from_iter(some.iter().map(of_host)), |_| samples.clone()))
                .await;
        }
    }
}

/// The reading that makes the disks count, with the facts of each host.
async fn write_present(api: &Api, hosts: &[String], end: i64) {
    let now = jiff::Timestamp::now().as_millisecond();
    let mut reading = vec![
        ("node_uname_info", ("release", "6.1.0-18-amd64"), 1.0),
        ("node_os_info", ("pretty_name", "Debian 12"), 1.0),
        ("node_cpu_seconds_total", ("mode", "idle"), 1.0),
        ("node_memory_MemTotal_bytes", ("job", "node"), 16.0 * GB),
        ("node_boot_time_seconds", ("job", "node"), (end / 1000) as f64),
    ];
    for disk in DISKS {
        reading.push(("node_filesystem_size_bytes", ("mountpoint", disk), 100.0 * GB));
        for metric in ["node_filesystem_avail_bytes", "node_filesystem_free_bytes"] {
            reading.push((metric, ("mountpoint", disk), free_bytes(disk, end, now)));
        }
    }
    for (metric, label, value) in reading {
        let mut all: Vec<Series> = hosts.iter().map(|host| series(metric, host, label)).collect();
        api.write(&remote_write(&mut all, |_| vec![(now, value)])).await;
    }
}
