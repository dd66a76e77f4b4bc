//! Row `history`: the memory of a series that has had a sample every 15 s for 15 days.
//!
//! All peers hold the same, so one is enough. It is started anew before each measurement: its caches have a fixed size, and
//! would count as a part of the series.

use super::fleet::{Fleet, Receiver};
use crate::Asked;
use crate::process::{Usage, checkpoint, disk_bytes, metric, settle};
use crate::table::Table;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;

const ROW: &str = "history";
const SERIES: usize = 10_000;
/// Just short of 15 days. Then the heads are at their fullest, and 11 blocks wait to be merged.
const ROUNDS: i64 = 15 * 24 * 240 - 360;

pub(crate) async fn measure(asked: &Asked, table: &mut Table) {
    let mut fleet = match Fleet::new(asked.series.unwrap_or(SERIES), ROUNDS) {
        Ok(fleet) => fleet,
        Err(why) => return table.skipped(ROW, "15 days", why),
    };
    let mut plane = Plane::start(1).await;
    plane.cli_ok(&["settings", "set", "keep_raw=16d"]);
    fleet.define(&plane).await;
    let empty = bytes_after_start(&mut plane).await;
    fleet.backfill(&Receiver::leader_of(&plane).await, 0..ROUNDS, 500).await;
    // As many steps as in row B.
    for _ in 0..4 {
        checkpoint(&plane).await;
        settle(&plane.pids()).await;
    }
    table.note(
        ROW,
        "memory of the peer before it is started anew",
        &[Usage::of(&plane.pids()).anonymous_mb],
        "MB",
    );
    let full = bytes_after_start(&mut plane).await;
    let series = fleet.series() as f64;
    table.at_most(ROW, "memory of a series", &[(full - empty) / series], "B", 1800.0);
    table.note(ROW, "blocks of a series", &[metric(&plane, 0, "series_blocks").await / series], "");
    for name in ["series_head_bytes", "series_index_bytes", "storage_catalog_bytes"] {
        table.note(ROW, &format!("of that rscaler_{name}"), &[metric(&plane, 0, name).await / series], "B");
    }
    let disk = disk_bytes(&plane.peers[0].data.join("blocks")) as f64;
    table.note(ROW, "disk: the sealed blocks", &[disk / series / ROUNDS as f64], "B a sample");
    Api::of_peer(&plane, 0).until_found(&format!("min(count_over_time(node_load1[16d])) == {ROUNDS}")).await;
}

async fn bytes_after_start(plane: &mut Plane) -> f64 {
    assert_eq!(plane.peers[0].stop(), Some(0));
    plane.peers[0].restart();
    plane.ready(0).await;
    settle(&plane.pids()).await;
    Usage::of(&plane.pids()).anonymous_mb * 1024.0 * 1024.0
}
