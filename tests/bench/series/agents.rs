//! Row `agents`: remote write as Prometheus sends it, with an exporter's labels on each sample, as fast as it is taken.

use std::time::Duration;

use super::fleet::{Fleet, Receiver, watch};
use crate::Asked;
use crate::process::{Usage, load_average};
use crate::rivals::other_stores::Product;
use crate::table::Table;
use rscaler_test_support::ec2::Cloud;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;

const ROW: &str = "agents";
const SERIES: usize = 40_000;
/// Three hours, in which each series is sealed once.
const ROUNDS: i64 = 720;
/// Background work that the last requests have left counts for this long.
const AFTERMATH: Duration = Duration::from_secs(3);

pub(crate) async fn measure(asked: &Asked, table: &mut Table) {
    let fleet = || Fleet::new(asked.series.unwrap_or(SERIES), ROUNDS + 4);
    if let Err(why) = fleet() {
        return table.skipped(ROW, "remote write", why);
    }
    let rival = Product::VictoriaMetrics;
    let compares = asked.compare && Product::installed(ROW, table).contains(&rival);
    let cloud = Cloud::start().await;
    let mut theirs = Vec::new();
    let mut ours = Vec::new();
    for _ in 0..asked.runs {
        if compares {
            let server = rival.start().await;
            let to = Receiver { addr: server.addr.clone(), token: String::new(), path: "/api/v1/write" };
            theirs.push(run(fleet().unwrap(), &to, &server.api, &[server.pid()]).await);
        }
        let plane = Plane::start(3).await;
        let fleet = fleet().unwrap();
        fleet.define(&plane).await;
        watch(&plane, &cloud.url);
        ours.push(
            run(fleet, &Receiver::leader_of(&plane).await, &Api::of_peer(&plane, 0), &plane.pids()).await,
        );
    }
    table.note(ROW, "CPU of all peers a sample", &ours, "µs");
    if compares {
        table.note(ROW, "CPU of VictoriaMetrics a sample", &theirs, "µs");
        let ratios: Vec<f64> = ours.iter().zip(&theirs).map(|(we, they)| we / they).collect();
        table.at_most(ROW, "our CPU to that of VictoriaMetrics", &ratios, "×", 1.6);
    }
    println!("   load average {}", load_average());
}

/// Returns the CPU time for a sample in µs. The round that creates the series does not count.
async fn run(mut fleet: Fleet, to: &Receiver, api: &Api, pids: &[u32]) -> f64 {
    fleet.backfill(to, 0..1, 1).await;
    let before = Usage::of(pids);
    fleet.backfill(to, 1..ROUNDS + 1, 1).await;
    tokio::time::sleep(AFTERMATH).await;
    let used = Usage::of(pids).since(before);
    api.until_found(&format!("min(count_over_time(node_load1[1d])) == {}", ROUNDS + 1)).await;
    used.cpu * 1e6 / (fleet.series() as f64 * ROUNDS as f64)
}
