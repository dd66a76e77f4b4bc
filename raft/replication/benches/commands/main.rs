//! Finds the slowest commands: applies every command in its most expensive form, by default with 10,000 nodes and 100
//! counters on each.
//!
//! `cargo bench -p rscaler-replication --features bench --bench commands [-- NODES COUNTERS]`. While an entry is applied, all
//! others wait, and if that takes as long as an election, the leader loses its lease. So no command should take more
//! than 50 ms.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_state::workload::{Fleet, apply_all};
use rscaler_util::work::count_rows;

/// The allocator of the rscaler binary.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

const SHOWN: usize = 25;
const AIM: Duration = Duration::from_millis(50);

#[derive(Default)]
struct Seen {
    times: u32,
    all: Duration,
    slowest: Duration,
    rows: u64,
}

/// The CPU time of this thread. Unlike the elapsed time, it is valid even if the machine is busy.
fn cpu_time() -> Duration {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    Duration::new(now.tv_sec.unsigned_abs(), u32::try_from(now.tv_nsec).unwrap_or_default())
}

fn main() {
    let mut numbers = std::env::args().skip(1).filter_map(|argument| argument.parse().ok());
    let fleet = Fleet { nodes: numbers.next().unwrap_or(10_000), counters: numbers.next().unwrap_or(100) };
    println!("{} nodes x {} counters, a trigger for each counter", fleet.nodes, fleet.counters);
    let mut seen: BTreeMap<String, Seen> = BTreeMap::new();
    apply_all(fleet, &mut |what, _, apply| {
        let begin = cpu_time();
        let ((), rows) = count_rows(apply);
        let took = cpu_time() - begin;
        let seen = seen.entry(what.to_string()).or_default();
        seen.times += 1;
        seen.all += took;
        if took > seen.slowest {
            (seen.slowest, seen.rows) = (took, rows);
        }
    });
    let mut seen: Vec<_> = seen.into_iter().collect();
    seen.sort_by_key(|(_, seen)| std::cmp::Reverse(seen.slowest));
    println!("{:60} {:>10} {:>10} {:>8} {:>10}", "command", "CPU ms, max", "mean", "times", "rows");
    for (what, seen) in seen.iter().take(SHOWN) {
        let ms = |time: Duration| time.as_secs_f64() * 1e3;
        let mean = ms(seen.all) / f64::from(seen.times);
        println!("{what:60} {:10.2} {mean:10.2} {:8} {:10}", ms(seen.slowest), seen.times, seen.rows);
    }
    let over = seen.iter().filter(|(_, seen)| seen.slowest > AIM).count();
    println!("{over} of {} take more than {} ms", seen.len(), AIM.as_millis());
}
