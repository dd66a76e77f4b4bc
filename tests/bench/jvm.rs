//! Row `jvm`: what a counter of that type costs the peers, their children with Java, and the JVM that it reads.

use std::collections::HashMap;
use std::fmt::Write as _;
use std::fs;
use std::time::Duration;

use rscaler_jvm::WORKER_COMMAND;

use crate::CommandLine;
use crate::process::{Usage, metric};
use crate::table::Table;
use rscaler_test_support::jvms::{JmxAccess, Jvm};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::Api;

/// The time for the peers' Java to warm up.
const WARM_UP: Duration = Duration::from_secs(15);

/// The counter reads 100 JMX agents every 15 s. They are in one JVM, so that they fit on the machine.
pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    const JVMS: usize = 100;
    let (jvm, ports) = Jvm::start_many(&JmxAccess::default(), JVMS);
    let plane = Plane::start(3).await;
    let mut yaml = "{kind: cluster, name: web}\n---\n{kind: counter, name: jvm, type: jvm, interval: 15s, clusters: [web]}\n".to_string();
    for port in ports {
        let node =
            format!("{{kind: node, name: n{port}, cluster: web, hostname: 127.0.0.1, jvms: [p{port}]}}");
        write!(yaml, "---\n{{kind: jvm-profile, name: p{port}, port: {port}}}\n---\n{node}\n").unwrap();
    }
    plane.apply(&yaml);
    let api = Api::of_peer(&plane, 0);
    api.until_found(&format!("sum(up) == {JVMS}")).await;
    tokio::time::sleep(WARM_UP * 2).await;
    let peers = plane.pids();
    let seconds = asked.minutes * 60;
    let groups = [
        ("the peers", peers.clone()),
        ("their children with Java", workers(&peers)),
        ("the watched JVM", vec![jvm.pid()]),
    ];
    let before = groups.each_ref().map(|(_, pids)| Usage::of(pids));
    tokio::time::sleep(Duration::from_secs(seconds)).await;
    let readings = JVMS as f64 * seconds as f64 / 15.0;
    for ((who, pids), before) in groups.iter().zip(before) {
        let used = Usage::of(pids).since(before);
        table.note("jvm", &format!("CPU of {who} a reading"), &[used.cpu * 1e3 / readings], "ms");
        table.note("jvm", &format!("memory of each of {who}"), &[used.rss_mb / pids.len() as f64], "MB");
    }
    api.until_found(&format!("sum(min_over_time(up[{seconds}s])) == {JVMS}")).await;
    table.note("jvm", "series of a JVM", &[metric(&plane, 0, "series").await / JVMS as f64], "");
}

/// The child processes that these peers have started for Java, sorted by id.
fn workers(peers: &[u32]) -> Vec<u32> {
    let pids = fs::read_dir("/proc").unwrap().flatten();
    let pids = pids.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    let parents: HashMap<u32, u32> = pids
        .filter_map(|pid| {
            let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
            let parent = stat.rsplit_once(')')?.1.split_whitespace().nth(1)?.parse().ok()?;
            Some((pid, parent))
        })
        .collect();
    let is_worker = |pid: u32| {
        let words = fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        words.split('\0').any(|word| word == WORKER_COMMAND)
    };
    let of_peers = parents.iter().filter(|(_, parent)| peers.contains(parent)).map(|(pid, _)| *pid);
    let mut found: Vec<u32> = of_peers.filter(|pid| is_worker(*pid)).collect();
    found.sort_unstable();
    found
}
