//! Row `promql`: a dashboard for one host, and a sum of rates over many. All products get the same requests of remote write, and
//! finish their background work before they are asked. The figures are the CPU time of the one process that answers.
//!
//! Only VictoriaMetrics has a cache of results, and it is turned off. No answer is compressed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use futures::future::join_all;
use serde_json::{Value, json};

use crate::process::{Usage, checkpoint, load_average, settle};
use crate::rivals::other_stores::Product;
use crate::table::Table;
use crate::{CommandLine, HOUR_MS};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::{Api, Dashboard, SCRAPE_MS, Series, Target, remote_write};

const ROW: &str = "promql";
/// The step in seconds. Grafana chooses it for 24 hours on 1,000 pixels.
const STEP: i64 = 60;
/// The cores of the dashboard's host, and of each other. A core has eight series of CPU time.
const DASHBOARD_CORES: usize = 4;
const FLEET_CORES: usize = 2;
/// Samples are sent in pieces of this time, because Prometheus refuses those that are an hour older than its newest.
const PIECE_MS: i64 = HOUR_MS / 2;
/// A run repeats its queries for at least this long, because CPU time is counted in steps of 10 ms.
const RUN_MIN: Duration = Duration::from_secs(2);

/// A process that answers queries. Without a product, it is our leader.
struct Side<'a> {
    product: Option<Product>,
    api: &'a Api,
    pid: u32,
}

/// The queries of one pass, over the last `hours`.
struct Work {
    name: String,
    targets: Vec<Target>,
    hours: i64,
}

/// What a pass took, and how many series each of its answers had.
struct Run {
    cpu_ms: f64,
    wall_ms: f64,
    series: Vec<usize>,
}

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    let hours = asked.hours as i64;
    let cpu = BTreeSet::from(["node_cpu_seconds_total".to_string()]);
    let mut works = Vec::new();
    let mut metrics = cpu.clone();
    match Dashboard::read() {
        Ok(dashboard) => {
            let mut targets = dashboard.targets(0, STEP);
            targets.retain(|target| !target.is_hidden);
            let name = format!("dashboard, {} queries, {} h", targets.len(), 4 * hours);
            works.push(Work { name, targets, hours: 4 * hours });
            metrics.extend(dashboard.metrics());
        }
        Err(why) => table.skipped(ROW, "dashboard", why),
    }
    let query = "sum by (mode) (rate(node_cpu_seconds_total[5m]))".to_string();
    works.push(Work {
        name: format!("sum of rates, {} hosts, {hours} h", asked.exporters),
        targets: vec![Target { query, is_instant: false, is_hidden: false }],
        hours,
    });

    let plane = Plane::start(3).await;
    plane
        .post("apply", json!([{"kind": "counter", "name": "agents", "type": "remote-write"}]))
        .await
        .unwrap();
    let leader = plane.leader().await;
    let api = Api::of_peer(&plane, leader);
    let mut others = Vec::new();
    for product in if asked.compare { Product::installed(ROW, table) } else { Vec::new() } {
        others.push((product, product.start().await));
    }
    let mut sides: Vec<_> = others
        .iter()
        .map(|(product, server)| Side { product: Some(*product), api: &server.api, pid: server.pid() })
        .collect();
    sides.push(Side { product: None, api: &api, pid: plane.peers[leader].pid().unwrap() });

    // VictoriaMetrics hides the last half minute.
    let end = (jiff::Timestamp::now().as_second() / STEP - 1) * STEP;
    let fleet = (1..asked.exporters).flat_map(|host| Series::of_host(host, FLEET_CORES, &cpu)).collect();
    load(&sides, [(Series::of_host(0, DASHBOARD_CORES, &metrics), 4 * hours), (fleet, hours)], end).await;
    for (product, server) in &others {
        product.compact(server).await;
    }
    let mut pids = plane.pids();
    pids.extend(others.iter().map(|(_, server)| server.pid()));
    // Each step waits for a checkpoint: merging blocks, merging their rollups, and deleting the inputs that the last snapshot has.
    for _ in 0..4 {
        checkpoint(&plane).await;
        settle(&pids).await;
    }

    for work in &works {
        let mut runs: Vec<Vec<Run>> = sides.iter().map(|_| Vec::new()).collect();
        for side in &sides {
            work.pass(side.api, end).await;
        }
        for _ in 0..asked.runs {
            for (side, runs) in sides.iter().zip(&mut runs) {
                runs.push(work.run(side, end).await);
            }
        }
        work.check(&sides, &runs);
        work.show(&sides, &runs, table);
    }
    println!("   load average {}", load_average());
}

/// Sends the samples of each group of series, for its hours before `end`.
async fn load(sides: &[Side<'_>], mut groups: [(Vec<Series>, i64); 2], end: i64) {
    let began = Instant::now();
    let mut samples = 0;
    let begin = |hours: i64| end * 1000 - hours * HOUR_MS;
    let first = groups.iter().map(|(_, hours)| begin(*hours)).min().unwrap();
    for from in (first..end * 1000).step_by(PIECE_MS as usize) {
        let scrapes = (from..from + PIECE_MS).step_by(SCRAPE_MS as usize);
        for (all, _) in groups.iter_mut().filter(|(_, hours)| from >= begin(*hours)) {
            let bodies = remote_write(all, |series| scrapes.clone().map(|at| series.scrape(at)).collect());
            // Each request has its own series, so two connections keep their order.
            let (left, right) = bodies.split_at(bodies.len() / 2);
            join_all(sides.iter().flat_map(|side| [side.api.write(left), side.api.write(right)])).await;
            samples += all.len() * scrapes.clone().count();
        }
    }
    let series: usize = groups.iter().map(|(all, _)| all.len()).sum();
    println!("   {series} series, {samples} samples, loaded in {:.0?}", began.elapsed());
}

impl Work {
    /// Sends each query once, one after the other.
    async fn pass(&self, api: &Api, end: i64) -> Vec<String> {
        let mut answers = Vec::new();
        for Target { query, is_instant, .. } in &self.targets {
            let answer = if *is_instant {
                api.instant(query, end).await
            } else {
                api.range(query, end - self.hours * 3600, end, STEP).await
            };
            answers.push(answer.unwrap_or_else(|why| panic!("{query}: {why}")));
        }
        answers
    }

    async fn run(&self, side: &Side<'_>, end: i64) -> Run {
        let before = Usage::of(&[side.pid]);
        let began = Instant::now();
        let mut passes = 0.0;
        let mut answers = Vec::new();
        while began.elapsed() < RUN_MIN {
            answers = self.pass(side.api, end).await;
            passes += 1.0;
        }
        let cpu = Usage::of(&[side.pid]).since(before).cpu;
        let wall = began.elapsed().as_secs_f64();
        let count = |answer: &String| {
            let answer: Value = serde_json::from_str(answer).unwrap();
            let all = answer["data"]["result"].as_array().unwrap();
            // A rate has no value at the first step.
            let is_whole = |values: &Vec<Value>| values.len() as i64 >= self.hours * 3600 / STEP - 1;
            all.iter().filter(|series| series["values"].as_array().is_none_or(is_whole)).count()
        };
        let series = answers.iter().map(count).collect();
        Run { cpu_ms: cpu * 1e3 / passes, wall_ms: wall * 1e3 / passes, series }
    }

    /// Each answer of each run must have as many whole series as ours, and at least one.
    fn check(&self, sides: &[Side<'_>], runs: &[Vec<Run>]) {
        let ours = &runs[runs.len() - 1][0].series;
        for (side, runs) in sides.iter().zip(runs) {
            for run in runs {
                for ((target, count), ours) in self.targets.iter().zip(&run.series).zip(ours) {
                    let name = side.name();
                    let query = &target.query;
                    assert!(count == ours && *count > 0, "{query}: {count} series in {name}, {ours} in ours");
                }
            }
        }
        println!("   {}: {} series in each pass", self.name, ours.iter().sum::<usize>());
    }

    fn show(&self, sides: &[Side<'_>], runs: &[Vec<Run>], table: &mut Table) {
        let ours = &runs[runs.len() - 1];
        for (side, runs) in sides.iter().zip(runs) {
            let of = |figure: fn(&Run) -> f64| runs.iter().map(figure).collect::<Vec<_>>();
            table.note(ROW, &format!("{}: CPU of {}", self.name, side.name()), &of(|run| run.cpu_ms), "ms");
            table.note(ROW, &format!("{}: time of {}", self.name, side.name()), &of(|run| run.wall_ms), "ms");
        }
        for (side, theirs) in sides.iter().zip(runs) {
            let aim = match side.product {
                Some(Product::Prometheus) => 0.5,
                Some(Product::VictoriaMetrics) => 1.0,
                None => continue,
            };
            let ratios: Vec<_> = ours.iter().zip(theirs).map(|(we, they)| we.cpu_ms / they.cpu_ms).collect();
            table.at_most(
                ROW,
                &format!("{}: our CPU to that of {}", self.name, side.name()),
                &ratios,
                "×",
                aim,
            );
        }
    }
}

impl Side<'_> {
    fn name(&self) -> String {
        self.product.map_or("rscaler".to_string(), |product| format!("{product:?}"))
    }
}
