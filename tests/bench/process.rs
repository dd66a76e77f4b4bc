//! The resources that processes have used, according to the operating system.

use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, Instant};

use crate::http::Http1;
use rscaler_test_support::plane::Plane;
use rscaler_test_support::wait::until;

/// Linux always uses this unit in `/proc`, whatever its internal clock.
const TICKS_PER_SECOND: f64 = 100.0;

/// The resources that some processes have used so far.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Usage {
    /// User and system time in seconds, including child processes that have ended.
    pub(crate) cpu: f64,
    /// Bytes written to the disk.
    pub(crate) written: u64,
    /// The resident memory of all processes, in MB.
    pub(crate) rss_mb: f64,
    /// The part of it that is not mapped from files.
    pub(crate) anonymous_mb: f64,
    /// The most resident memory that each has had.
    pub(crate) peak_mb: f64,
}

impl Usage {
    /// The current values for these processes.
    pub(crate) fn of(pids: &[u32]) -> Usage {
        pids.iter().fold(Usage::default(), |sum, pid| Usage {
            cpu: sum.cpu + cpu(*pid),
            written: sum.written + field(&format!("/proc/{pid}/io"), "write_bytes:"),
            rss_mb: sum.rss_mb + field(&format!("/proc/{pid}/status"), "VmRSS:") as f64 / 1024.0,
            peak_mb: sum.peak_mb + field(&format!("/proc/{pid}/status"), "VmHWM:") as f64 / 1024.0,
            anonymous_mb: sum.anonymous_mb
                + field(&format!("/proc/{pid}/status"), "RssAnon:") as f64 / 1024.0,
        })
    }

    /// The difference to `before`. The memory is the current value.
    pub(crate) fn since(self, before: Usage) -> Usage {
        Usage { cpu: self.cpu - before.cpu, written: self.written.saturating_sub(before.written), ..self }
    }
}

fn cpu(pid: u32) -> f64 {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // The second field is the process's name in parentheses, which may contain spaces.
    let after = stat.rsplit_once(')').map_or("", |(_, after)| after);
    let ticks: u64 =
        after.split_whitespace().skip(11).take(4).filter_map(|text| text.parse::<u64>().ok()).sum();
    ticks as f64 / TICKS_PER_SECOND
}

fn field(path: &str, name: &str) -> u64 {
    let text = fs::read_to_string(path).unwrap_or_default();
    let line = text.lines().find_map(|line| line.strip_prefix(name));
    line.and_then(|rest| rest.split_whitespace().next()).and_then(|word| word.parse().ok()).unwrap_or(0)
}

/// The bytes that the running threads of these processes have written to the disk, by the names of the threads.
pub(crate) fn written_by_thread(pids: &[u32]) -> BTreeMap<String, u64> {
    let mut written = BTreeMap::new();
    for thread in pids.iter().flat_map(|pid| fs::read_dir(format!("/proc/{pid}/task")).unwrap().flatten()) {
        let name = fs::read_to_string(thread.path().join("comm")).unwrap_or_default();
        let bytes = field(thread.path().join("io").to_str().unwrap(), "write_bytes:");
        *written.entry(name.trim().to_string()).or_default() += bytes;
    }
    written
}

/// The load averages of the machine.
pub(crate) fn load_average() -> String {
    let text = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    text.split_whitespace().take(3).collect::<Vec<_>>().join(" ")
}

/// The disk space that the files below a directory use.
pub(crate) fn disk_bytes(path: &std::path::Path) -> u64 {
    use std::os::unix::fs::MetadataExt;
    let Ok(entries) = fs::read_dir(path) else { return 0 };
    entries
        .flatten()
        .map(|entry| match entry.metadata() {
            Ok(meta) if meta.is_dir() => disk_bytes(&entry.path()),
            Ok(meta) => meta.blocks() * 512,
            Err(_) => 0,
        })
        .sum()
}

/// How long peers may take to finish their background work: to seal blocks of samples, write a checkpoint and copy files.
const SETTLED_MAX: Duration = Duration::from_secs(180);
/// In five seconds, the heartbeats and ticks of three peers need less CPU time than this.
const IDLE_CPU: f64 = 0.5;

/// Makes each peer write a checkpoint and a snapshot, which it otherwise does at least every hour. A backup begins with them.
pub(crate) async fn checkpoint(plane: &Plane) {
    let http = reqwest::Client::new();
    for peer in &plane.peers {
        let backup = http.get(format!("http://{}/api/v1/backup", peer.api)).bearer_auth(&plane.token);
        backup.send().await.unwrap().error_for_status().unwrap();
    }
}

/// Waits until the peers have finished their background work: they have used little CPU time for some seconds.
pub(crate) async fn settle(pids: &[u32]) {
    let last = std::cell::Cell::new(f64::INFINITY);
    let began = Instant::now();
    until("the peers to settle", SETTLED_MAX * 2, || async {
        let before = Usage::of(pids);
        tokio::time::sleep(Duration::from_secs(5)).await;
        last.set(Usage::of(pids).since(before).cpu);
        if last.get() < IDLE_CPU || began.elapsed() > SETTLED_MAX { Ok(()) } else { Err(last.get()) }
    })
    .await;
}

/// What a peer shows at `/metrics`.
pub(crate) async fn metrics(plane: &Plane, place: usize) -> String {
    let mut http = Http1::connect(&plane.peers[place].api, &plane.token).await.unwrap();
    String::from_utf8(http.call("GET", "/metrics", "", &[]).await.unwrap().body).unwrap()
}

/// The value of `rscaler_NAME` at a peer.
pub(crate) async fn metric(plane: &Plane, place: usize, name: &str) -> f64 {
    value_in(&metrics(plane, place).await, &format!("rscaler_{name}"))
}

/// The value of a series in Prometheus's text format.
pub(crate) fn value_in(metrics: &str, series: &str) -> f64 {
    let value = metrics.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
    value.unwrap_or_else(|| panic!("there is no {series}")).parse().unwrap()
}

/// The highest Raft term of the peers. Each election raises it.
pub(crate) async fn term(plane: &Plane) -> u64 {
    let peers = plane.get("peers").await.unwrap();
    peers["items"].as_array().unwrap().iter().filter_map(|peer| peer["term"].as_u64()).max().unwrap()
}
