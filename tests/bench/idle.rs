//! Row J: the cost of an idle control plane.

use std::time::Duration;

use crate::CommandLine;
use crate::process::Usage;
use crate::rivals::etcd::Etcd;
use crate::table::Table;
use rscaler_test_support::plane::Plane;

const IDLE: Duration = Duration::from_secs(40);

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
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
        table.note("J", "etcd: CPU", &each(|usage| usage.cpu * 100.0 / IDLE.as_secs_f64()), "% of a core");
        table.note("J", "etcd: memory", &each(|usage| usage.rss_mb), "MB");
    }
    table.at_most(
        "J",
        "an idle peer: CPU",
        &each(|usage| usage.cpu * 100.0 / IDLE.as_secs_f64()),
        "% of a core",
        1.0,
    );
    table.at_most("J", "an idle peer: memory", &each(|usage| usage.rss_mb), "MB", 40.0);
    table.note("J", "an idle peer: of that not the program's file", &each(|usage| usage.anonymous_mb), "MB");
    table.note(
        "J",
        "an idle peer: written a second",
        &each(|usage| usage.written as f64 / 1e3 / IDLE.as_secs_f64()),
        "kB",
    );
}
