//! Row A, continued: whether a leader stays the leader while other programs use all cores. Row J: the cost of an idle control
//! plane.

use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::Asked;
use crate::process::{Usage, load_average};
use crate::rivals::etcd::Etcd;
use crate::table::Table;
use rscaler_test_support::plane::Plane;

const IDLE: Duration = Duration::from_secs(40);

/// Processes that keep one core busy each, until this is dropped.
struct Busy(Vec<Child>);

impl Busy {
    fn start(count: usize) -> Busy {
        let spin =
            || Command::new("sh").args(["-c", "while :; do :; done"]).stdin(Stdio::null()).spawn().unwrap();
        Busy((0..count).map(|_| spin()).collect())
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        for child in &mut self.0 {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

pub(crate) async fn idle(asked: &Asked, table: &mut Table) {
    let plane = Plane::start(3).await;
    let etcd = if asked.compare && Etcd::is_installed() { Some(Etcd::start().await) } else { None };
    let pids = plane.peers.iter().filter_map(|peer| peer.pid()).chain(etcd.iter().flat_map(Etcd::pids));
    let pids: Vec<u32> = pids.collect();
    let usage = || pids.iter().map(|pid| Usage::of(&[*pid])).collect::<Vec<_>>();
    tokio::time::sleep(Duration::from_secs(10)).await;
    let before = usage();
    tokio::time::sleep(IDLE).await;
    let mut used: Vec<Usage> =
        usage().into_iter().zip(before).map(|(now, before)| now.since(before)).collect();
    let others = used.split_off(plane.peers.len());
    let each = |figure: fn(&Usage) -> f64| used.iter().map(figure).collect::<Vec<_>>();
    if !others.is_empty() {
        let each = |figure: fn(&Usage) -> f64| others.iter().map(figure).collect::<Vec<_>>();
        table.note("J", "etcd: CPU", &each(|it| it.cpu * 100.0 / IDLE.as_secs_f64()), "% of a core");
        table.note("J", "etcd: memory", &each(|it| it.rss_mb), "MB");
    }
    table.at_most(
        "J",
        "an idle peer: CPU",
        &each(|it| it.cpu * 100.0 / IDLE.as_secs_f64()),
        "% of a core",
        1.0,
    );
    table.at_most("J", "an idle peer: memory", &each(|it| it.rss_mb), "MB", 40.0);
    table.note("J", "an idle peer: of that not the program's file", &each(|it| it.anonymous_mb), "MB");
    table.note(
        "J",
        "an idle peer: written a second",
        &each(|it| it.written as f64 / 1e3 / IDLE.as_secs_f64()),
        "kB",
    );
}

pub(crate) async fn measure(asked: &Asked, table: &mut Table) {
    let plane = Plane::start(3).await;
    let cores = std::thread::available_parallelism().map_or(2, usize::from);
    let _busy = Busy::start(cores);
    let from = term(&plane).await;
    let began = Instant::now();
    let time = Duration::from_secs(asked.minutes * 60);
    while began.elapsed() < time {
        tokio::time::sleep(Duration::from_secs(5).min(time)).await;
    }
    let elections = term(&plane).await - from;
    let work = format!("elections in {} min with every core busy", asked.minutes);
    table.at_most("steady", &work, &[elections as f64], "", 0.0);
    println!("   load average {}", load_average());
}

pub(crate) async fn term(plane: &Plane) -> u64 {
    let peers = plane.get("peers").await.unwrap();
    peers["items"].as_array().unwrap().iter().filter_map(|peer| peer["term"].as_u64()).max().unwrap()
}
