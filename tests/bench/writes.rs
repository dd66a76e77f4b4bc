//! Row A: small replicated writes. A write stores 200 random bytes under one of 10,000 keys, and counts when it is
//! acknowledged. There are N clients, each of which waits for its answer, over min(N, 16) connections to the leader.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::CommandLine;
use crate::http::{Http1, Http2};
use crate::process::{Usage, load_average};
use crate::rivals::etcd::{Etcd, etcd_put};
use crate::table::{Table, quantile};
use rscaler_test_support::plane::Plane;

const KEYS: usize = 10_000;
const VALUE_BYTES: usize = 200;
const CONNECTIONS_MAX: usize = 16;
const WARM_UP: Duration = Duration::from_millis(500);
const MEASURED: Duration = Duration::from_secs(6);
/// How many keys are read from each peer after a run, to check them.
const READ_BACK: usize = 50;

/// The interface that is measured.
#[derive(Clone, Copy, PartialEq)]
enum Endpoint {
    /// `POST /puts`: one long request for many writes.
    Puts,
    /// `PUT /files/{name}/content`: one request per write, over HTTP/1.1 if there are enough connections,
    /// otherwise over HTTP/2.
    Requests,
    Etcd,
}

/// A connection for writes.
enum Writer {
    Http1(Http1),
    Http2(Http2),
    Etcd(Http2),
}

impl Writer {
    async fn put(&mut self, key: &str, value: &[u8]) {
        let path = || format!("/api/v1/files/{key}/content");
        let answer = match self {
            Writer::Http1(http) => http.call("PUT", &path(), "", value).await,
            Writer::Http2(http) => http.call("PUT", &path(), "", value.to_vec()).await,
            Writer::Etcd(http) => {
                http.call("POST", "/etcdserverpb.KV/Put", "application/grpc", etcd_put(key, value)).await
            }
        };
        let answer = answer.unwrap();
        assert!(answer.status < 300, "{}: {}", answer.status, String::from_utf8_lossy(&answer.body));
        if matches!(self, Writer::Etcd(_)) {
            assert!(answer.body.len() > 5, "etcd refused a put");
        }
    }
}

/// The result of a run.
#[derive(Default)]
struct Run {
    writes: usize,
    seconds: f64,
    usage: Usage,
    p50_ms: f64,
    p99_ms: f64,
}

impl Run {
    fn cpu_per_100k(&self) -> f64 {
        self.usage.cpu * 1e5 / self.writes as f64
    }
}

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    let aims = HashMap::from([(1, 45.0), (16, 8.0), (64, 4.0), (256, 2.5)]);
    let compare = asked.compare && Etcd::is_installed();
    if asked.compare && !compare {
        table.skipped("A", "etcd", "not installed (Debian: etcd-server)");
    }
    for &clients in &asked.clients {
        let mut ours = Vec::new();
        let mut theirs = Vec::new();
        for _ in 0..asked.runs {
            if compare {
                theirs.push(etcd_run(clients).await);
            }
            ours.push(our_run(Endpoint::Puts, clients).await);
        }
        let of = |runs: &[Run], figure: fn(&Run) -> f64| runs.iter().map(figure).collect::<Vec<f64>>();
        let name = |figure: &str| format!("{clients} clients: {figure}");
        let cpu = of(&ours, Run::cpu_per_100k);
        match aims.get(&clients) {
            Some(aim) => table.at_most("A", &name("CPU per 100,000 writes"), &cpu, "s", *aim),
            None => table.note("A", &name("CPU per 100,000 writes"), &cpu, "s"),
        }
        let p50 = of(&ours, |run| run.p50_ms);
        if clients == 1 {
            table.at_most("A", &name("p50"), &p50, "ms", 0.5);
        } else {
            table.note("A", &name("p50"), &p50, "ms");
        }
        table.note("A", &name("p99"), &of(&ours, |run| run.p99_ms), "ms");
        table.note("A", &name("writes"), &of(&ours, |run| run.writes as f64 / run.seconds), "/s");
        let bytes = of(&ours, |run| run.usage.written as f64 / run.writes as f64);
        table.note("A", &name("written to disk by all three"), &bytes, "B a write");
        table.note("A", &name("memory of all three"), &of(&ours, |run| run.usage.rss_mb), "MB");
        let requests = [our_run(Endpoint::Requests, clients).await];
        table.note("A", &name("a request each: CPU per 100,000"), &of(&requests, Run::cpu_per_100k), "s");
        table.note("A", &name("a request each: p50"), &of(&requests, |run| run.p50_ms), "ms");
        if compare {
            table.note("A", &name("etcd: CPU per 100,000"), &of(&theirs, Run::cpu_per_100k), "s");
            table.note("A", &name("etcd: p50"), &of(&theirs, |run| run.p50_ms), "ms");
            table.note("A", &name("etcd: p99"), &of(&theirs, |run| run.p99_ms), "ms");
            table.note("A", &name("etcd: writes"), &of(&theirs, |run| run.writes as f64 / run.seconds), "/s");
        }
        println!("   load average {}", load_average());
    }
}

async fn our_run(door: Endpoint, clients: usize) -> Run {
    let plane = Plane::start(3).await;
    let leader = plane.leader().await;
    let pids = plane.pids();
    let (run, written) = load(door, &plane.peers[leader].api, &plane.token, clients, &pids).await;
    for peer in &plane.peers {
        let mut http = Http1::connect(&peer.api, &plane.token).await.unwrap();
        for (key, value) in written.iter().take(READ_BACK) {
            let path = format!("/api/v1/files/{key}/content?consistency=linearizable");
            let answer = http.call("GET", &path, "", &[]).await.unwrap();
            assert_eq!((answer.status, &answer.body), (200, value), "{key} on {}", peer.name);
        }
    }
    run
}

/// The last acknowledged value of each key. Each client has its own keys.
pub(crate) type Written = HashMap<String, Vec<u8>>;

/// Generates the writes of one client.
pub(crate) struct Source {
    keys: std::ops::Range<usize>,
    random: rand::rngs::SmallRng,
}

impl Source {
    fn new(client: usize, clients: usize) -> Source {
        use rand::SeedableRng;
        let own = KEYS / clients;
        let random = rand::rngs::SmallRng::seed_from_u64(client as u64);
        Source { keys: client * own..(client + 1) * own, random }
    }

    pub(crate) fn next(&mut self) -> (String, Vec<u8>) {
        use rand::Rng;
        let key = format!("key-{:05}", self.random.random_range(self.keys.clone()));
        let mut value = vec![0; VALUE_BYTES];
        self.random.fill(&mut value[..]);
        (key, value)
    }
}

/// Runs the load once.
async fn load(door: Endpoint, addr: &str, token: &str, clients: usize, pids: &[u32]) -> (Run, Written) {
    let warm = Arc::new(AtomicBool::new(false));
    let stop = Arc::new(AtomicBool::new(false));
    let connections = clients.min(CONNECTIONS_MAX);
    let mut tasks = Vec::new();
    for connection in 0..connections {
        let sources = (connection..clients).step_by(connections).map(|client| Source::new(client, clients));
        let warm = Arc::clone(&warm);
        let stop = Arc::clone(&stop);
        if door == Endpoint::Puts {
            let addr = addr.to_string();
            let token = token.to_string();
            let sources = sources.collect();
            tasks.push(tokio::spawn(async move {
                crate::stream::write(addr, token, sources, &warm, &stop).await.unwrap()
            }));
            continue;
        }
        let shared = match door {
            Endpoint::Requests if clients <= CONNECTIONS_MAX => None,
            _ => Some(Http2::connect(addr, token).await.unwrap()),
        };
        for source in sources {
            let writer = match &shared {
                None => Writer::Http1(Http1::connect(addr, token).await.unwrap()),
                Some(http) if door == Endpoint::Etcd => Writer::Etcd(http.clone()),
                Some(http) => Writer::Http2(http.clone()),
            };
            tasks.push(tokio::spawn(write(writer, source, Arc::clone(&warm), Arc::clone(&stop))));
        }
    }
    tokio::time::sleep(WARM_UP).await;
    let before = Usage::of(pids);
    let began = Instant::now();
    warm.store(true, Ordering::Relaxed);
    tokio::time::sleep(MEASURED).await;
    stop.store(true, Ordering::Relaxed);
    let usage = Usage::of(pids).since(before);
    let seconds = began.elapsed().as_secs_f64();
    let mut latencies = Vec::new();
    let mut written = Written::new();
    for task in tasks {
        let (mine, acknowledged) = task.await.unwrap();
        latencies.extend(mine);
        written.extend(acknowledged);
    }
    latencies.sort_by(f64::total_cmp);
    let run = Run {
        writes: latencies.len(),
        seconds,
        usage,
        p50_ms: quantile(&latencies, 0.5),
        p99_ms: quantile(&latencies, 0.99),
    };
    (run, written)
}

async fn write(
    mut writer: Writer,
    mut source: Source,
    warm: Arc<AtomicBool>,
    stop: Arc<AtomicBool>,
) -> (Vec<f64>, Written) {
    let mut latencies = Vec::new();
    let mut written = Written::new();
    while !stop.load(Ordering::Relaxed) {
        let (key, value) = source.next();
        let counts = warm.load(Ordering::Relaxed);
        let began = Instant::now();
        writer.put(&key, &value).await;
        if counts && !stop.load(Ordering::Relaxed) {
            latencies.push(began.elapsed().as_secs_f64() * 1e3);
        }
        written.insert(key, value);
    }
    (latencies, written)
}

async fn etcd_run(clients: usize) -> Run {
    let etcd = Etcd::start().await;
    load(Endpoint::Etcd, &etcd.leader().await, "", clients, &etcd.pids()).await.0
}
