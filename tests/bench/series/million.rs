//! Row `million`: a million series through their first seal.
//!
//! They are sealed one after the other between their 361st and their 720th sample, which is an hour and a half. The first minutes
//! of that time come at the pace of agents. The rounds before and after them come as fast as they are taken.

use std::time::{Duration, Instant};

use super::fleet::{Fleet, Receiver, watch};
use crate::Asked;
use crate::process::{Usage, load_average, metric, settle};
use crate::steady::term;
use crate::table::{Table, quantile};
use rscaler_test_support::ec2::Cloud;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;

const ROW: &str = "million";
const SERIES: usize = 1_000_000;
const FIRST_SEAL: i64 = 360;
const ROUNDS: i64 = 720;
/// With a million series this makes 70,000 samples a second.
const ROUND: Duration = Duration::from_millis(14_250);
const BACKFILLED_AT_ONCE: usize = 40;

pub(crate) async fn measure(asked: &Asked, table: &mut Table) {
    let mut fleet = match Fleet::new(asked.series.unwrap_or(SERIES), ROUNDS) {
        Ok(fleet) => fleet,
        Err(why) => return table.skipped(ROW, "the first seal", why),
    };
    let cloud = Cloud::start().await;
    let mut plane = Plane::start(3).await;
    fleet.define(&plane).await;
    watch(&plane, &cloud.url);
    let pids = plane.pids();
    let to = Receiver::leader_of(&plane).await;
    let first_term = term(&plane).await;
    fleet.send(&to, 0..1, ROUND).await;
    fleet.backfill(&to, 1..FIRST_SEAL, BACKFILLED_AT_ONCE).await;

    let paced = FIRST_SEAL..ROUNDS.min(FIRST_SEAL + asked.minutes as i64 * 4);
    let before = Usage::of(&pids);
    let term_before = term(&plane).await;
    let began = Instant::now();
    let mut took = Vec::new();
    for round in paced.clone() {
        took.extend(fleet.send(&to, round..round + 1, ROUND).await);
    }
    let used = Usage::of(&pids).since(before);
    let samples = (fleet.series() * paced.clone().count()) as f64;
    took.sort_by(f64::total_cmp);
    table.at_least(ROW, "at pace: samples", &[samples / began.elapsed().as_secs_f64()], "/s", 70_000.0);
    table.at_most(ROW, "at pace: elections", &[(term(&plane).await - term_before) as f64], "", 0.0);
    table.note(ROW, "at pace: CPU of all peers a sample", &[used.cpu * 1e6 / samples], "µs");
    table.note(ROW, "at pace: memory of a peer", &[used.rss_mb / 3.0], "MB");
    table.note(ROW, "at pace: a request, p99", &[quantile(&took, 0.99)], "ms");
    table.note(ROW, "at pace: the longest request", &[quantile(&took, 1.0)], "ms");

    fleet.backfill(&to, paced.end..ROUNDS, BACKFILLED_AT_ONCE).await;
    settle(&pids).await;
    let peak = pids.iter().map(|pid| Usage::of(&[*pid]).peak_mb).fold(0.0, f64::max);
    let written = Usage::of(&pids).written as f64 / (fleet.series() as f64 * ROUNDS as f64);
    table.at_most(ROW, "whole run: elections", &[(term(&plane).await - first_term) as f64], "", 0.0);
    table.at_most(ROW, "whole run: samples refused", &[metric(&plane, 0, "samples_refused").await], "", 0.0);
    table.at_most(ROW, "whole run: the most memory of a peer", &[peak], "MB", 2000.0);
    table.note(ROW, "whole run: written to disk by all three", &[written], "B a sample");

    let follower = (plane.leader().await + 1) % 3;
    assert!(
        metric(&plane, follower, "series_blocks").await >= fleet.series() as f64,
        "each series is sealed"
    );
    plane.peers[follower].kill();
    let began = Instant::now();
    plane.peers[follower].restart();
    plane.ready(follower).await;
    table.note(ROW, "start after kill -9, to ready", &[began.elapsed().as_secs_f64()], "s");
    table.note(ROW, "start: the most memory", &[Usage::of(&[plane.pids()[follower]]).peak_mb], "MB");
    let is_whole = format!("min(count_over_time(node_load1[1d])) == {ROUNDS}");
    Api::of_peer(&plane, follower).until_found(&is_whole).await;
    println!("   {} series, load average {}", fleet.series(), load_average());
}
