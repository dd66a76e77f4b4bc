//! Row W: the whole product. Many hosts with ten counters each are read every 10 s over SSH.

use std::time::{Duration, Instant};

use russh::keys::PrivateKey;
use russh::keys::ssh_key::LineEnding;
use russh::keys::ssh_key::private::Ed25519Keypair;
use serde_json::{Value, json};

use crate::CommandLine;
use crate::light_hosts::{self, CLOCK, LightHosts};
use crate::process::{Usage, checkpoint, load_average, metrics, term, value_in};
use crate::table::{Table, quantile};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::until;

const COUNTERS: usize = 10;
const INTERVAL: Duration = Duration::from_secs(10);

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    for hosts in &asked.hosts {
        with(*hosts, Duration::from_secs(asked.minutes * 60), table).await;
    }
}

async fn with(count: usize, time: Duration, table: &mut Table) {
    let hosts = light_hosts::start(count).await;
    let plane = Plane::start(3).await;
    let pids = plane.pids();
    define(&plane, count, hosts.port, (0..COUNTERS).map(counter).collect()).await;
    let expected = |time: Duration| (count * COUNTERS) as f64 * time.div_duration_f64(INTERVAL);
    until("all hosts to be read", Duration::from_secs(600), || async {
        let before = stored(&plane).await;
        tokio::time::sleep(INTERVAL).await;
        let share = (stored(&plane).await - before) / expected(INTERVAL);
        if (0.99..1.02).contains(&share) { Ok(()) } else { Err(share) }
    })
    .await;
    // The new configuration is written only once, so it does not count.
    checkpoint(&plane).await;

    let before = (stored(&plane).await, missed(&plane).await, term(&plane).await, Usage::of(&pids));
    let began = Instant::now();
    let mut lags = Vec::new();
    while began.elapsed() < time {
        tokio::time::sleep(Duration::from_secs(1)).await;
        lags.push(lag(&plane, &hosts).await);
        if lags.len() % 400 == 0 {
            let minutes = began.elapsed().as_secs() / 60;
            let memory = Usage::of(&pids).rss_mb / 3.0;
            let missed = missed(&plane).await - before.1;
            let elections = term(&plane).await - before.2;
            println!("   {minutes} min: {memory:.0} MB a peer, {missed} missed, {elections} elections");
        }
    }
    let used = Usage::of(&pids).since(before.3);
    let samples = stored(&plane).await - before.0;
    lags.sort_by(f64::total_cmp);
    let work = |what: &str| format!("{count} hosts: {what}");
    table.at_most("W", &work("CPU of all peers a sample"), &[used.cpu * 1e6 / samples], "µs", 100.0);
    table.at_most("W", &work("memory of a peer"), &[used.rss_mb / 3.0], "MB", 50.0 + count as f64 * 0.06);
    table.at_most(
        "W",
        &work("written to disk by all three"),
        &[used.written as f64 / samples],
        "B a sample",
        40.0,
    );
    table.at_most("W", &work("samples missed"), &[missed(&plane).await - before.1], "", 0.0);
    table.at_most("W", &work("elections"), &[(term(&plane).await - before.2) as f64], "", 0.0);
    table.at_most("W", &work("from a reading to all peers, p95"), &[quantile(&lags, 0.95)], "ms", 500.0);
    let graph = "clusters/fleet/counters/c1/samples?from=-1h&step=1m&across=avg";
    for (what, path) in [
        ("1,000 hosts of the list", "nodes?limit=1000"),
        ("their health", "node-states?limit=1000"),
        ("the cluster's graph", graph),
    ] {
        let times = timed(async || drop(plane.get(path).await.unwrap())).await;
        table.at_most("W", &work(what), &times, "ms", 50.0);
    }
    table.at_most(
        "W",
        &work("rscaler status"),
        &timed(async || drop(plane.cli_ok(&["status"]))).await,
        "ms",
        50.0,
    );
    println!("   load average {}", load_average());
    hosts.stop().await;
}

fn counter(counter: usize) -> Value {
    let script = if counter == 0 { CLOCK.to_string() } else { format!("value {}", counter * 2) };
    json!({"kind": "counter", "name": format!("c{counter}"), "type": "ssh", "script": script, "interval": "10s", "clusters": ["fleet"]})
}

/// Adds `count` light hosts as the nodes of the cluster `fleet`.
pub(crate) async fn define(plane: &Plane, count: usize, port: u16, counters: Vec<Value>) {
    let key =
        PrivateKey::from(Ed25519Keypair::from_seed(&rand::random())).to_openssh(LineEnding::LF).unwrap();
    let mut shared = vec![
        json!({"kind": "cluster", "name": "fleet"}),
        json!({"kind": "ssh-profile", "name": "ops", "user": "ops", "port": port, "key": *key, "host_key": "accept-new"}),
    ];
    shared.extend(counters);
    plane.post("apply", Value::Array(shared)).await.unwrap();
    let node = |host: usize| json!({"kind": "node", "name": format!("h{host}"), "cluster": "fleet", "hostname": light_hosts::address(host), "ssh_profile": "ops"});
    for nodes in (0..count).map(node).collect::<Vec<_>>().chunks(2000) {
        plane.post("apply", json!(nodes)).await.unwrap();
    }
}

/// How long it takes, in ms, until every peer has the sample that is read next.
async fn lag(plane: &Plane, hosts: &LightHosts) -> f64 {
    let mut readings = hosts.last_clock.clone();
    readings.mark_unchanged();
    let _ = tokio::time::timeout(INTERVAL, readings.changed()).await;
    let (host, read) = *readings.borrow();
    let since = || (jiff::Timestamp::now().as_millisecond() - read) as f64;
    for peer in 0..plane.peers.len() {
        while since() < INTERVAL.as_millis() as f64 {
            let series =
                plane.ask(peer, reqwest::Method::GET, &format!("series?node=h{host}&counter=c0"), None).await;
            if series.is_ok_and(|series| series["items"][0]["last"][1].as_f64() >= Some(read as f64)) {
                break;
            }
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
    }
    since()
}

async fn timed(work: impl AsyncFn()) -> Vec<f64> {
    let mut times = Vec::new();
    for _ in 0..5 {
        let began = Instant::now();
        work().await;
        times.push(began.elapsed().as_secs_f64() * 1e3);
    }
    times
}

pub(crate) async fn stored(plane: &Plane) -> f64 {
    sum(plane, &["samples_proposed"]).await - sum(plane, &["samples_refused"]).await
}

pub(crate) async fn missed(plane: &Plane) -> f64 {
    sum(plane, &["checks_failed", "checks_overrun", "checks_shed", "samples_refused", "samples_dropped"])
        .await
}

/// The sum of these counters of the collectors of all peers.
async fn sum(plane: &Plane, names: &[&str]) -> f64 {
    let mut sum = 0.0;
    for place in 0..plane.peers.len() {
        let text = metrics(plane, place).await;
        sum +=
            names.iter().map(|name| value_in(&text, &format!("rscaler_collector_{name}_total"))).sum::<f64>();
    }
    sum
}
