//! Row `index`: small answers from many series. Half of these are of one metric. The figures are the CPU time of the one process
//! that answers.

use std::collections::BTreeSet;

use futures::future::join_all;
use serde_json::Value;

use crate::Asked;
use crate::process::{cpu_ms_of, load_average, settle};
use crate::rivals::other_stores::Product;
use crate::table::Table;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::{Api, SCRAPE_MS, Series, remote_write};

const ROW: &str = "index";
const SERIES: usize = 200_000;
/// A host then has 40 series of CPU time, and gets as many other metrics.
const CORES: usize = 5;
const OTHER_METRICS: usize = 40;

pub(crate) async fn measure(asked: &Asked, table: &mut Table) {
    let plane = Plane::start(1).await;
    plane.apply("{kind: counter, name: agents, type: remote-write}");
    let mut others = Vec::new();
    for product in if asked.compare { Product::installed(ROW, table) } else { Vec::new() } {
        others.push((product, product.start().await));
    }
    let own = Api::of_peer(&plane, 0);
    let mut sides = vec![("rscaler".to_string(), &own, plane.pids()[0])];
    sides.extend(others.iter().map(|(product, server)| (format!("{product:?}"), &server.api, server.pid())));

    let mut metrics = BTreeSet::from(["node_cpu_seconds_total".to_string()]);
    metrics.extend((0..OTHER_METRICS).map(|number| format!("node_memory_kind{number}_bytes")));
    let hosts = asked.series.unwrap_or(SERIES) / (2 * OTHER_METRICS);
    let mut all: Vec<_> = (0..hosts).flat_map(|host| Series::of_host(host, CORES, &metrics)).collect();
    // VictoriaMetrics hides the last half minute.
    let end = jiff::Timestamp::now().as_second() - 60;
    let bodies = remote_write(&mut all, |series| vec![series.scrape(end * 1000 - 2 * SCRAPE_MS)]);
    join_all(sides.iter().map(|(_, api, _)| api.write(&bodies))).await;
    for (product, server) in &others {
        product.compact(server).await;
    }
    settle(&sides.iter().map(|(.., pid)| *pid).collect::<Vec<_>>()).await;

    let range = [("start", (end - 3600).to_string()), ("end", end.to_string())];
    let selector = [
        ("query", r#"node_cpu_seconds_total{instance="h0007:9100"}"#.to_string()),
        ("time", end.to_string()),
    ];
    for (work, path, parameters, expected) in [
        ("40 series by a label", "/api/v1/query", &selector, 8 * CORES),
        ("names of metrics", "/api/v1/label/__name__/values", &range, metrics.len()),
        ("values of a label", "/api/v1/label/mode/values", &range, 8),
    ] {
        let mut runs = vec![Vec::new(); sides.len()];
        for _ in 0..asked.runs {
            for ((name, api, pid), runs) in sides.iter().zip(&mut runs) {
                let ask = async || {
                    assert_eq!(count(&api.get(path, parameters).await.unwrap()), expected, "{name}: {work}")
                };
                runs.push(cpu_ms_of(*pid, ask).await);
            }
        }
        for ((name, ..), runs) in sides.iter().zip(&runs) {
            table.note(ROW, &format!("{work}: CPU of {name}"), runs, "ms");
        }
        let best = |run: usize| runs[1..].iter().map(|theirs| theirs[run]).reduce(f64::min);
        let ratios: Vec<_> = (0..asked.runs).filter_map(|run| Some(runs[0][run] / best(run)?)).collect();
        if !ratios.is_empty() {
            table.at_most(ROW, &format!("{work}: our CPU to that of the better one"), &ratios, "×", 1.5);
        }
    }
    println!("   {} series, load average {}", all.len(), load_average());
}

fn count(answer: &str) -> usize {
    let data = &serde_json::from_str::<Value>(answer).unwrap()["data"];
    data.as_array().or(data["result"].as_array()).unwrap().len()
}
