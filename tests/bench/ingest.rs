//! Row B: samples. The requests are prepared beforehand ([`crate::sample_load`]), and sent as fast as they are accepted.

use std::time::Instant;

use serde_json::{Value, json};

use crate::Asked;
use crate::http::Http1;
use crate::process::{Usage, checkpoint, disk_bytes, load_average, settle};
use crate::rivals::other_stores::Product;
use crate::sample_load::{Format, HOSTS, HOUR_MS, Load, Piece, STEP_MS, pieces};
use crate::table::{Table, quantile};
use rscaler_test_support::fleet_data::HOST;
use rscaler_test_support::plane::Plane;

const QUERIES: usize = 30;
/// One further series has samples for this long.
const LONG_MS: i64 = 30 * 24 * HOUR_MS;

/// A control plane that has taken a load.
struct Filled {
    plane: Plane,
    pids: Vec<u32>,
    addr: String,
}

/// What the timed part of a load took.
struct Run {
    usage: Usage,
    seconds: f64,
    samples: f64,
}

pub(crate) async fn measure(asked: &Asked, table: &mut Table) {
    let hours = asked.hours as i64;
    let begin = jiff::Timestamp::now().as_millisecond() - hours * HOUR_MS - STEP_MS;
    let (_, json) = Filled::with(Format::Json, &Load::new(Format::Json, begin, hours)).await;
    table.note("B", "ingest as JSON: CPU per million samples", &[json.usage.cpu * 1e6 / json.samples], "s");

    let mut load = Load::new(Format::RemoteWrite, begin, hours);
    let products = if asked.compare { Product::installed("B", table) } else { Vec::new() };
    let mut others: Vec<_> = products.into_iter().map(|product| (product, Vec::new())).collect();
    let mut runs = Vec::new();
    let mut last = None;
    for run in 1..=asked.runs {
        for (product, runs) in &mut others {
            runs.push(product.run(&load, begin, hours).await);
        }
        if run == asked.runs {
            let end = begin + hours * HOUR_MS;
            load.old.extend(pieces(
                Format::RemoteWrite,
                1,
                HOST.len()..HOST.len() + 1,
                end - LONG_MS..end,
                LONG_MS,
            ));
        }
        let (filled, took) = Filled::with(Format::RemoteWrite, &load).await;
        runs.push(took);
        last = (run == asked.runs).then_some(filled);
    }
    let of = |figure: fn(&Run) -> f64| runs.iter().map(figure).collect::<Vec<_>>();
    table.at_most(
        "B",
        "ingest: CPU per million samples",
        &of(|run| run.usage.cpu * 1e6 / run.samples),
        "s",
        0.9,
    );
    table.note("B", "ingest: samples", &of(|run| run.samples / run.seconds), "/s");
    let written = of(|run| run.usage.written as f64 / run.samples);
    table.at_most("B", "ingest: written to disk by all three", &written, "B a sample", 25.0);
    table.at_most(
        "I",
        "memory of a peer at 10,000 series, after ingest",
        &of(|run| run.usage.rss_mb / 3.0),
        "MB",
        90.0,
    );
    others.iter().for_each(|(product, runs)| product.show(runs, table));

    let Filled { mut plane, pids, addr } = last.unwrap();
    let total = load.samples() as f64;
    drop(load);
    // Each step waits for a checkpoint: merging blocks, merging their rollups, and deleting the inputs that the last snapshot has.
    for _ in 0..4 {
        checkpoint(&plane).await;
        settle(&pids).await;
    }
    table.note("I", "memory of a peer at 10,000 series, settled", &[Usage::of(&pids).rss_mb / 3.0], "MB");
    queries(&plane, &addr, begin, hours, &pids, table).await;
    // A start removes garbage from files by the same rules as a periodic checkpoint.
    for place in 0..plane.peers.len() {
        assert_eq!(plane.peers[place].stop(), Some(0));
        plane.peers[place].restart();
        plane.ready(place).await;
    }
    let of = |part: &str| -> Vec<f64> {
        plane.peers.iter().map(|peer| disk_bytes(&peer.data.join(part)) as f64 / total).collect()
    };
    let rows = of("state");
    let layers = of("layers");
    let blocks = of("blocks");
    let all: Vec<f64> = (0..blocks.len()).map(|peer| rows[peer] + layers[peer] + blocks[peer]).collect();
    table.at_most("B", "disk: data and index, a copy", &all, "B a sample", 1.0);
    table.note("B", "disk: of that the sealed blocks", &blocks, "B a sample");
    table.note("B", "disk: of that names and open samples", &layers, "B a sample");
    table.note("B", "disk: log kept beside", &of("log"), "B a sample");
    table.note("B", "disk: snapshot kept beside", &of("snapshots"), "B a sample");
    println!("   load average {}", load_average());
}

impl Filled {
    async fn with(format: Format, load: &Load) -> (Filled, Run) {
        let plane = Plane::start(3).await;
        let pids = plane.pids();
        define(&plane).await;
        let addr = plane.peers[plane.leader().await].api.clone();
        let path = if format == Format::Json { "/api/v1/samples" } else { "/prometheus/api/v1/write" };
        let send = async |pieces: &[Piece]| {
            for piece in pieces {
                let accepted = |answer: &Vec<u8>| {
                    serde_json::from_slice::<Value>(answer).unwrap()["accepted"].as_u64().unwrap()
                };
                let answers = piece.send(&addr, &plane.token, path).await;
                assert_eq!(
                    answers.iter().map(accepted).sum::<u64>(),
                    piece.samples as u64,
                    "every sample is taken"
                );
            }
        };
        send(&load.old).await;
        let before = Usage::of(&pids);
        let began = Instant::now();
        send(&load.timed).await;
        let samples = load.timed.iter().map(|piece| piece.samples as f64).sum();
        let run =
            Run { usage: Usage::of(&pids).since(before), seconds: began.elapsed().as_secs_f64(), samples };
        (Filled { plane, pids, addr }, run)
    }
}

async fn define(plane: &Plane) {
    let mut documents = vec![json!({"kind": "cluster", "name": "fleet"})];
    for c in 0..=HOST.len() {
        let name = format!("c{c:02}");
        documents.push(json!({"kind": "counter", "name": name, "type": "push", "interval": "10s", "clusters": ["fleet"]}));
    }
    for host in 0..HOSTS {
        let name = format!("h{host:03}");
        documents.push(json!({"kind": "node", "name": name, "cluster": "fleet", "hostname": "127.0.0.1"}));
    }
    plane.post("apply", Value::Array(documents)).await.unwrap();
    plane.cli_ok(&["settings", "set", "keep_raw=31d"]);
}

async fn queries(plane: &Plane, addr: &str, begin: i64, hours: i64, pids: &[u32], table: &mut Table) {
    let mut http = Http1::connect(addr, &plane.token).await.unwrap();
    let first = begin - 3 * hours * HOUR_MS;
    let end = begin + hours * HOUR_MS;
    let mut ask =
        async |name: &str, paths: &[String], points_min: usize, table: &mut Table, aim: Option<f64>| {
            let before = Usage::of(pids);
            let mut times = Vec::new();
            for round in paths.chunks(paths.len() / QUERIES) {
                let began = Instant::now();
                for path in round {
                    let answer = http.call("GET", path, "", &[]).await.unwrap();
                    assert_eq!(answer.status, 200, "{}", String::from_utf8_lossy(&answer.body));
                    let answer: Value = serde_json::from_slice(&answer.body).unwrap();
                    let points = answer["series"][0]["points"].as_array().map_or(0, Vec::len);
                    assert!(points >= points_min, "{path}: {points} points");
                }
                times.push(began.elapsed().as_secs_f64() * 1e3);
            }
            let cpu = Usage::of(pids).since(before).cpu * 1e3 / QUERIES as f64;
            times.sort_by(f64::total_cmp);
            let work = format!("query {name}: CPU");
            match aim {
                Some(aim) => table.at_most("B", &work, &[cpu], "ms", aim),
                None => table.note("B", &work, &[cpu], "ms"),
            }
            table.note("B", &format!("query {name}: p50"), &[quantile(&times, 0.5)], "ms");
            table.note("B", &format!("query {name}: p99"), &[quantile(&times, 0.99)], "ms");
        };
    // Each query is shifted by a second, so that no answer can come from a cache.
    let one: Vec<String> = (0..QUERIES as i64)
        .map(|q| {
            let from = first + q * 1000;
            let to = end + q * 1000;
            format!("/api/v1/nodes/h{q:03}/counters/c00/samples?from={from}&to={to}&step=1m")
        })
        .collect();
    ask("of one series, all its time", &one, (4 * hours * 60 - 2) as usize, table, None).await;
    let many: Vec<String> = (0..QUERIES as i64)
        .flat_map(|q| {
            ["c00", "c10"].map(|counter| {
                let from = begin + q * 1000;
                let to = end + q * 1000;
                format!("/api/v1/clusters/fleet/counters/{counter}/samples?from={from}&to={to}&step=60s&across=avg")
            })
        })
        .collect();
    ask("of 1,000 series", &many, (hours * 60 - 2) as usize, table, Some(10.0)).await;
    let long: Vec<String> = (0..QUERIES as i64)
        .map(|q| {
            let from = end - LONG_MS + q * 1000;
            let to = end + q * 1000;
            format!("/api/v1/nodes/h000/counters/c{}/samples?from={from}&to={to}&step=1h", HOST.len())
        })
        .collect();
    ask("of one series, 30 days", &long, 718, table, Some(5.0)).await;
}
