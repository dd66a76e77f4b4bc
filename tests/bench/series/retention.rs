//! Row `retention`: memory, disk and the time of a restart of a peer whose raw retention is full, with the counter `linux`.
//!
//! All peers hold the same, so one is enough. It reads all hosts, of which each of three peers would read a third. It begins at
//! the moment at which all series are about to be merged; `--minutes 150` includes all these merges, and the deletion of their inputs.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::linux::read_this_machine;
use super::past::{self, Past, SUMMED_DAYS};
use crate::process::{Usage, checkpoint, disk_bytes, load_average, metric};
use crate::table::Table;
use crate::whole::{define, missed};
use crate::{CommandLine, light_hosts};
use rscaler_test_support::plane::{Peer, Plane, http_client};
use rscaler_test_support::prometheus::{Api, SCRAPE_MS};
use rscaler_test_support::wait::until;

const ROW: &str = "retention";
const HOSTS: [usize; 3] = [20, 200, 2000];
const COUNTER: &str = "linux";
/// The metric whose past is checked after each start.
const METRIC: &str = "node_memory_MemAvailable_bytes";
const INTERVAL: Duration = Duration::from_millis(SCRAPE_MS as u64);
const WAIT_TIMEOUT: Duration = Duration::from_secs(1800);
const MB: f64 = 1024.0 * 1024.0;

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    for count in asked.hosts_or(&HOSTS) {
        with(*count, Duration::from_secs(asked.minutes * 60), table).await;
    }
}

async fn with(count: usize, time: Duration, table: &mut Table) {
    let work = |what: &str| format!("{count} hosts: {what}");
    let hosts = light_hosts::start(count).await;
    let mut tasks = JoinSet::new();
    tasks.spawn(read_this_machine(hosts.linux_output.clone(), watch::Sender::default()));
    let mut plane = Plane::start(1).await;
    let counter = json!({"kind": "counter", "name": COUNTER, "type": "linux", "interval": format!("{SCRAPE_MS}ms"), "clusters": ["fleet"]});
    define(&plane, count, hosts.port, vec![counter]).await;
    until_all_are_read(&plane, count).await;
    assert_eq!(plane.peers[0].stop(), Some(0));

    let began = Instant::now();
    let past = match past::generate(&plane.peers[0].data, COUNTER, METRIC).await {
        Ok(past) => past,
        Err(why) => return table.skipped(ROW, &work("a full retention"), &why),
    };
    println!("   {} samples were generated in {:.0?}", past.samples, began.elapsed());
    table.note(ROW, &work("series"), &[past.series as f64], "");
    start(&mut plane, &past).await;
    until_all_are_read(&plane, count).await;

    let missed_before = missed(&plane).await;
    let (own, resident) = most_memory(&plane, time).await;
    table.note(ROW, &work("own memory of the peer, at most"), &[own], "MB");
    table.at_most(ROW, &work("resident memory of the peer, at most"), &[resident], "MB", 1024.0);
    table.note(ROW, &work("own memory at the end"), &[Usage::of(&plane.pids()).anonymous_mb], "MB");
    for name in ["series_head_bytes", "series_index_bytes", "storage_catalog_bytes"] {
        let megabytes = metric(&plane, 0, name).await / MB;
        table.note(ROW, &work(&format!("of that rscaler_{name}")), &[megabytes], "MB");
    }
    let blocks = metric(&plane, 0, "series_blocks").await;
    table.note(ROW, &work("blocks of a series"), &[blocks / past.series as f64], "");
    table.at_most(ROW, &work("missed"), &[missed(&plane).await - missed_before], "", 0.0);
    let disk = disk_bytes(&plane.peers[0].data) as f64;
    table.note(ROW, &work("disk"), &[disk / 1e9], "GB");
    table.note(ROW, &work("disk, with the rollups"), &[disk / past.samples as f64], "B a sample");

    let ends: [fn(&mut Peer); 2] = [|peer| assert_eq!(peer.stop(), Some(0)), Peer::kill];
    for (cause, end) in ["a stop", "a crash"].into_iter().zip(ends) {
        // Some readings are then only in the log.
        sleep(2 * INTERVAL).await;
        end(&mut plane.peers[0]);
        let took = start(&mut plane, &past).await;
        table.note(ROW, &work(&format!("a start after {cause}, until a query is answered")), &[took], "s");
        let peak = Usage::of(&plane.pids()).peak_mb;
        table.at_most(ROW, &work("resident memory in that start, at most"), &[peak], "MB", 1024.0);
    }
    let old = format!("count(count_over_time({METRIC}{{copy=''}}[1m] offset {SUMMED_DAYS}d))");
    assert_eq!(number(&plane, &old, past.end).await, Ok(count as f64));
    println!("   load average {}", load_average());
    hosts.stop().await;
}

/// Waits until each host has a reading from after this call.
async fn until_all_are_read(plane: &Plane, count: usize) {
    let since = jiff::Timestamp::now().as_second();
    let query = format!("count(timestamp({METRIC}{{copy=''}}) > {since})");
    until("all hosts to be read", WAIT_TIMEOUT, || async {
        sleep(Duration::from_secs(2)).await;
        let read = number(plane, &query, jiff::Timestamp::now().as_second()).await;
        if read == Ok(count as f64) { Ok(()) } else { Err(read) }
    })
    .await;
}

/// Starts the peer. Returns the seconds until it is ready, and has added up the past of a host correctly.
async fn start(plane: &mut Plane, past: &Past) -> f64 {
    let http = http_client().build().unwrap();
    let began = Instant::now();
    plane.peers[0].restart();
    plane.peers[0].ready(&http, WAIT_TIMEOUT).await.unwrap();
    let (host, expected) = past.sums.last_key_value().unwrap();
    let query = format!("sum_over_time({METRIC}{{node='{host}',copy=''}}[{SUMMED_DAYS}d])");
    // The values are whole numbers, and their sum is exact.
    assert_eq!(number(plane, &query, past.end).await, Ok(*expected));
    began.elapsed().as_secs_f64()
}

/// The most own and resident memory in MB, while the peer collects for some time, and then writes a checkpoint and a snapshot.
async fn most_memory(plane: &Plane, time: Duration) -> (f64, f64) {
    let mut own = 0_f64;
    let mut resident = 0_f64;
    let watch = async {
        loop {
            let used = Usage::of(&plane.pids());
            own = own.max(used.anonymous_mb);
            resident = resident.max(used.rss_mb);
            sleep(Duration::from_millis(100)).await;
        }
    };
    let run = async {
        sleep(time).await;
        checkpoint(plane).await;
        sleep(INTERVAL).await;
    };
    tokio::select! {
        () = run => {}
        () = watch => {}
    }
    (own, resident)
}

/// The value of a query with one result.
async fn number(plane: &Plane, query: &str, at: i64) -> Result<f64, String> {
    let answer = Api::of_peer(plane, 0).instant(query, at).await?;
    let parsed: Value = serde_json::from_str(&answer).unwrap();
    parsed["data"]["result"][0]["value"][1].as_str().and_then(|text| text.parse().ok()).ok_or(answer)
}
