//! Row `rules`: the same alerting rules here and in Prometheus, over the hosts of row `linux`. What the rules cost is the CPU time
//! with them, less that without them. Then each host gets ten alerts at once.

use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use super::linux::Race;
use crate::CommandLine;
use crate::process::{Usage, load_average, metric, term};
use crate::table::Table;
use rscaler_test_support::plane::{Plane, free_address};
use rscaler_test_support::prometheus::{Api, Server};

const ROW: &str = "rules";
const RULES: usize = 500;
const ALERTS_A_HOST: usize = 10;

/// What rules for hosts usually compute. None reaches its threshold.
const EXPRESSIONS: [&str; 10] = [
    "node_load5",
    "1 - up",
    "100 * (1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes)",
    r#"100 * node_filesystem_avail_bytes{fstype!="tmpfs"} / node_filesystem_size_bytes{fstype!="tmpfs"}"#,
    r#"100 * (1 - avg by (instance) (rate(node_cpu_seconds_total{mode="idle"}[5m])))"#,
    "rate(node_network_receive_errs_total[2m]) / rate(node_network_receive_packets_total[2m])",
    "node_filefd_allocated / node_filefd_maximum",
    "avg_over_time(node_procs_blocked[5m])",
    r#"node_load1 / on (instance) count by (instance) (node_cpu_seconds_total{mode="idle"})"#,
    "changes(node_boot_time_seconds[5m])",
];

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    let count = asked.exporters;
    let Race { plane, rival, hosts, _tasks } = Race::start(asked, count, table).await;
    let pids = plane.pids();
    let their_pids = Vec::from_iter(rival.as_ref().map(Server::pid));
    // Whole intervals, so that each rule is evaluated equally often.
    let period = Duration::from_secs((asked.minutes * 4 / (asked.runs as u64 + 1)).max(1) * 15);
    // The percent of a core that both take, and the entries that the log gets each minute.
    let cost = async || {
        let before =
            (Usage::of(&pids), Usage::of(&their_pids), metric(&plane, 0, "raft_applied_index").await);
        tokio::time::sleep(period).await;
        let entries = (metric(&plane, 0, "raft_applied_index").await - before.2) * 60.0;
        [
            Usage::of(&pids).since(before.0).cpu * 100.0,
            Usage::of(&their_pids).since(before.1).cpu * 100.0,
            entries,
        ]
        .map(|total| total / period.as_secs_f64())
    };
    let without = cost().await;
    add_rules(&plane, rival.as_ref());
    tokio::time::sleep(Duration::from_secs(20)).await;
    let mut runs = Vec::new();
    for _ in 0..asked.runs {
        runs.push(cost().await);
    }
    let states = plane.get("trigger-states?limit=1000").await.unwrap();
    assert!(states["items"].as_array().unwrap().iter().all(|trigger| trigger["state"] == "ok"), "{states}");
    let more = |at: usize| runs.iter().map(|with| with[at] - without[at]).collect::<Vec<f64>>();
    let work = |what: &str| format!("{RULES} rules, {count} hosts: {what}");
    table.note(ROW, &work("CPU of all peers for the rules"), &more(0), "% of a core");
    table.note(ROW, &work("more entries in the log"), &more(2), "a minute");
    if rival.is_some() {
        table.note(ROW, &work("CPU of Prometheus for the rules"), &more(1), "% of a core");
        let ratios: Vec<f64> = more(0).iter().zip(more(1)).map(|(we, they)| we / they).collect();
        table.at_most(ROW, &work("our CPU to that of Prometheus"), &ratios, "×", 1.0);
        table.at_most(
            ROW,
            &work("the same, with collecting"),
            &runs.iter().map(|run| run[0] / run[1]).collect::<Vec<_>>(),
            "×",
            1.0,
        );
    }
    drop(rival);
    storm(&plane, count, table).await;
    println!("   load average {}", load_average());
    hosts.stop().await;
}

fn add_rules(plane: &Plane, rival: Option<&Server>) {
    let rule = |number: usize| {
        let expr = format!("{} > {}", EXPRESSIONS[number % EXPRESSIONS.len()], 1000 + number);
        json!({"alert": format!("Rule{number}"), "expr": expr, "for": "5m", "annotations": {"summary": "it is {{ $value }}"}})
    };
    let group = |first: usize| json!({"name": format!("g{first}"), "interval": "15s", "rules": (first..first + 10).map(rule).collect::<Value>()});
    let file = plane.path("rules.yml");
    std::fs::write(
        &file,
        json!({"groups": (0..RULES).step_by(10).map(group).collect::<Value>()}).to_string(),
    )
    .unwrap();
    plane.apply(&plane.cli_ok(&["import", "prometheus-rules", file.to_str().unwrap()]));
    if let Some(rival) = rival {
        kill_process(Pid::from_raw(rival.pid() as i32).unwrap(), Signal::HUP).unwrap();
    }
}

async fn storm(plane: &Plane, hosts: usize, table: &mut Table) {
    let api = Api::of_peer(plane, 0);
    let count = hosts * ALERTS_A_HOST;
    let before = term(plane).await;
    let each = (0..ALERTS_A_HOST).map(|number| format!(r#"label_replace(up, "disk", "{number}", "", "")"#));
    let trigger = |expr: String| {
        json!({"kind": "trigger", "name": "storm", "expr": expr, "notify": ["tell"], "group_wait": "5s",
            "annotations": {"summary": "disk {{ $labels.disk }} is at {{ $value }}"}})
    };
    plane.apply(&json!({"kind": "action", "name": "tell", "type": "webhook", "url": format!("http://{}", free_address())}).to_string());
    let began = Instant::now();
    plane.apply(&trigger(each.collect::<Vec<_>>().join(" or ")).to_string());
    api.until_found(&format!(r#"count(ALERTS{{alertstate="firing"}}) == {count}"#)).await;
    let took = began.elapsed().as_secs_f64();
    tokio::time::sleep(Duration::from_secs(20)).await;
    plane.apply(&trigger("up < 0".to_string()).to_string());
    api.until_found("absent(ALERTS)").await;
    tokio::time::sleep(Duration::from_secs(10)).await;
    table.note(
        ROW,
        &format!("{count} alerts at once: from saving their trigger until all fire"),
        &[took],
        "s",
    );
    table.at_most(
        ROW,
        &format!("{count} alerts begin and end: elections"),
        &[(term(plane).await - before) as f64],
        "",
        0.0,
    );
}
