//! How long the leader takes to observe and plan a large cluster. It needs no peers.

use std::time::Instant;

use rscaler_state::workload::shrinking_cluster;

use crate::CommandLine;
use crate::table::Table;

const MACHINES: usize = 5000;
const AIM_MS: f64 = 50.0;

pub(crate) fn measure(asked: &CommandLine, table: &mut Table) {
    let state = shrinking_cluster(MACHINES);
    let mut times = Vec::new();
    for _ in 0..asked.runs {
        let began = Instant::now();
        let changes = rscaler_observe::clusters::plan(&state);
        times.push(began.elapsed().as_secs_f64() * 1e3);
        assert!(!changes.is_empty(), "the cluster shrinks");
    }
    table.at_most("plan", "observe and plan 5,000 machines that shrink by half", &times, "ms", AIM_MS);
}
