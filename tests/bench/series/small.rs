//! Row `small`: what a small fleet costs in a day. Three peers watch hosts with a real sshd, as `hosts add --triggers` sets them up,
//! while Prometheus scrapes a real node exporter at as many addresses, and evaluates the same rules.
//!
//! All hosts are this machine. Prometheus scrapes every 15 s, uses no TLS, has no series of programs, and keeps one copy. Peers
//! write a checkpoint and a snapshot every hour, so a run without `--minutes 60` misses these writes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until};

use super::host::node_exporter;
use crate::CommandLine;
use crate::process::{Usage, load_average, term, written_by_thread};
use crate::table::Table;
use crate::traffic::{Meter, Traffic};
use crate::whole::missed;
use rscaler_test_support::hosts::Host;
use rscaler_test_support::plane::{Plane, free_address};
use rscaler_test_support::prometheus::{Api, SCRAPE_MS, Server};

const ROW: &str = "small";
const HOSTS: usize = 20;
/// The cluster and the counter that `hosts add` creates.
const CLUSTER: &str = "default";
const COUNTER: &str = "linux";
/// After this, all connections are open, and the new objects are in the log.
const SETTLING: Duration = Duration::from_secs(60);
/// Every Linux host has about so many series, without those of its devices.
const SERIES_MIN: usize = 70;
/// The series of these metrics come and go.
const PASSING: [&str; 3] = ["node_program_", "node_cgroup_", "node_systemd_unit_"];
const DAY_S: f64 = 86_400.0;

/// Prometheus, and the exporter that it scrapes.
struct Rival {
    prometheus: Server,
    _exporter: Server,
    targets: BTreeSet<String>,
}

/// What was used in the measured time.
struct Measured {
    seconds: f64,
    /// Its end, in seconds since the Unix epoch.
    end: i64,
    meter: Meter,
    peers: Vec<Usage>,
    prometheus: Usage,
    /// The bytes that all peers have written, by the name of the thread.
    threads: BTreeMap<String, u64>,
}

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    if !Meter::is_installed() {
        return table.skipped(ROW, "a small fleet", "needs ss (Debian: iproute2)");
    }
    for count in asked.hosts_or(&[HOSTS]) {
        with(*count, asked, table).await;
    }
}

async fn with(count: usize, asked: &CommandLine, table: &mut Table) {
    let hosts: Vec<Host> = (0..count).map(|_| Host::start()).collect();
    let plane = Plane::start(3).await;
    add(&plane, &hosts);
    let rival = if asked.compare { Rival::start(&plane, &hosts).await } else { None };
    if asked.compare && rival.is_none() {
        table.skipped(ROW, "Prometheus", "not installed (Debian: prometheus, prometheus-node-exporter)");
    }
    for api in rival.iter().map(|rival| &rival.prometheus.api).chain([&Api::of_peer(&plane, 0)]) {
        api.until_found(&format!(r#"sum(up{{job="{COUNTER}"}}) == {count}"#)).await;
    }
    sleep(SETTLING).await;

    let missed_before = missed(&plane).await;
    let term_before = term(&plane).await;
    let measured = Measured::during(asked.minutes * 60, &plane, rival.as_ref()).await;
    let work = |what: &str| format!("{count} hosts: {what}");
    table.at_most(ROW, &work("missed"), &[missed(&plane).await - missed_before], "", 0.0);
    table.at_most(ROW, &work("elections"), &[(term(&plane).await - term_before) as f64], "", 0.0);

    let interval = plane.get(&format!("counters/{COUNTER}")).await.unwrap()["interval"].clone();
    let interval = interval.as_str().unwrap().parse::<jiff::SignedDuration>().unwrap().as_secs_f64();
    // The last readings have reached all peers after this.
    sleep(Duration::from_secs_f64(interval)).await;
    let mut stored = Vec::new();
    for (number, host) in hosts.iter().enumerate() {
        let api = Api::of_peer(&plane, number % plane.peers.len());
        stored.push(Stored::of(&api, host, interval, &measured).await);
    }
    Stored::show(&stored, interval, &work, table);

    let sshds = hosts.iter().map(|host| format!("{}:{}", host.address(), host.port())).collect();
    let of_host = measured.show_host(&sshds, interval, &work, table);
    let ports = plane.peers.iter().map(|peer| peer.peer_addr.clone()).collect();
    let Traffic { received, sent } = measured.meter.traffic(&ports);
    table.note(ROW, &work("traffic between the peers"), &[measured.a_day(received + sent)], "MB a day");
    let closed = measured.meter.closed(&ports) as f64;
    table.at_most(ROW, &work("closed connections of peers, not fully counted"), &[closed], "", 0.0);
    let of_peers = |figure: &dyn Fn(&Usage) -> f64| Vec::from_iter(measured.peers.iter().map(figure));
    let written = of_peers(&|used| measured.a_day(used.written));
    let remark = if asked.minutes < 60 { ", without checkpoints" } else { "" };
    table.note(ROW, &work(&format!("a peer's writes to disk{remark}")), &written, "MB a day");
    for (thread, bytes) in measured.threads.iter().filter(|(_, bytes)| **bytes > 0) {
        let mean = measured.a_day(*bytes) / measured.peers.len() as f64;
        table.note(ROW, &work(&format!("of that by the thread `{thread}`")), &[mean], "MB a day");
    }
    let cpu: f64 = of_peers(&|used| measured.percent(used)).iter().sum();
    table.note(ROW, &work("CPU of the three peers"), &[cpu], "% of a core");
    let memory = of_peers(&|used| used.anonymous_mb);
    table.note(ROW, &work("own memory of a peer"), &memory, "MB");
    table.note(ROW, &work("resident memory of a peer"), &of_peers(&|used| used.rss_mb), "MB");

    if let Some(rival) = &rival {
        rival.check_rules().await;
        let theirs = |what: &str| work(&format!("Prometheus: {what}"));
        let their_interval = SCRAPE_MS as f64 / 1000.0;
        let mut stored = Vec::new();
        for host in &hosts {
            stored.push(Stored::of(&rival.prometheus.api, host, their_interval, &measured).await);
        }
        Stored::show(&stored, their_interval, &theirs, table);
        let of_target = measured.show_host(&rival.targets, their_interval, &theirs, table);
        let used = &measured.prometheus;
        table.note(ROW, &theirs("writes to disk"), &[measured.a_day(used.written)], "MB a day");
        table.note(ROW, &theirs("CPU"), &[measured.percent(used)], "% of a core");
        table.note(ROW, &theirs("own memory"), &[used.anonymous_mb], "MB");
        table.note(ROW, &theirs("resident memory"), &[used.rss_mb], "MB");
        let beside = |what: &str| work(&format!("{what}, to that of Prometheus"));
        let ratios = |ours: &[f64], theirs: f64| Vec::from_iter(ours.iter().map(|figure| figure / theirs));
        table.at_most(ROW, &beside("traffic of a host"), &[of_host / of_target], "×", 1.0);
        let of_reading = of_host * interval / (of_target * their_interval);
        table.note(ROW, &beside("traffic of a reading"), &[of_reading], "×");
        table.note(ROW, &beside("a peer's writing"), &ratios(&written, measured.a_day(used.written)), "×");
        table.note(ROW, &beside("CPU of the three peers"), &[cpu / measured.percent(used)], "×");
        table.note(ROW, &beside("own memory of a peer"), &ratios(&memory, used.anonymous_mb), "×");
    }
    println!("   load average {}", load_average());
}

/// Each host gets its address as its name.
fn add(plane: &Plane, hosts: &[Host]) {
    let key = plane.path("key");
    std::fs::write(&key, hosts[0].private_key()).unwrap();
    let login = |host: &Host| format!("{}@{}:{}", host.user(), host.address(), host.port());
    let logins: Vec<String> = hosts.iter().map(login).collect();
    let mut arguments = vec!["hosts", "add", "--triggers", "--yes", "--identity", key.to_str().unwrap()];
    arguments.extend(logins.iter().map(String::as_str));
    plane.cli_ok(&arguments);
}

/// What a store has of a host in the measured time.
struct Stored {
    series: usize,
    /// The gaps between readings, and the samples that series lack although their host was read.
    missing: usize,
}

impl Stored {
    async fn of(api: &Api, host: &Host, interval: f64, measured: &Measured) -> Stored {
        let node = host.address();
        let query = format!(r#"{{job="{COUNTER}",node="{node}"}}[{}s]"#, measured.seconds as i64);
        let answer: Value = serde_json::from_str(&api.instant(&query, measured.end).await.unwrap()).unwrap();
        let all = answer["data"]["result"].as_array().unwrap();
        let name = |series: &Value| series["metric"]["__name__"].as_str().unwrap().to_string();
        let times = |series: &Value| -> Vec<f64> {
            series["values"].as_array().unwrap().iter().map(|sample| sample[0].as_f64().unwrap()).collect()
        };
        let readings = times(all.iter().find(|series| name(series) == "up").unwrap());
        let end = measured.end as f64;
        let moments = [&[end - measured.seconds], &readings[..], &[end]].concat();
        let gaps = moments.windows(2).filter(|pair| pair[1] - pair[0] > interval * 1.5).count();
        let lasts =
            |name: &str| name.starts_with("node_") && !PASSING.iter().any(|prefix| name.starts_with(prefix));
        let lasting: Vec<&Value> = all.iter().filter(|series| lasts(&name(series))).collect();
        assert!(lasting.len() >= SERIES_MIN, "{node} has {} series", lasting.len());
        let lacking: usize =
            lasting.iter().map(|series| readings.len().saturating_sub(times(series).len())).sum();
        Stored { series: all.len(), missing: gaps + lacking }
    }

    fn show(all: &[Stored], interval: f64, work: &dyn Fn(&str) -> String, table: &mut Table) {
        let series = Vec::from_iter(all.iter().map(|stored| stored.series as f64));
        table.note(ROW, &work(&format!("series of a host, read every {interval} s")), &series, "");
        let missing: usize = all.iter().map(|stored| stored.missing).sum();
        table.at_most(ROW, &work("missing readings and samples"), &[missing as f64], "", 0.0);
    }
}

impl Measured {
    async fn during(seconds: u64, plane: &Plane, rival: Option<&Rival>) -> Measured {
        let pids = plane.pids();
        let their_pids = Vec::from_iter(rival.map(|rival| rival.prometheus.pid()));
        let of_peers = || Vec::from_iter(pids.iter().map(|pid| Usage::of(&[*pid])));
        let peers_before = of_peers();
        let prometheus_before = Usage::of(&their_pids);
        let threads_before = written_by_thread(&pids);
        let began = Instant::now();
        let mut meter = Meter::new();
        for second in 1..=seconds {
            sleep_until(began + Duration::from_secs(second)).await;
            meter.sample_sockets();
        }
        let mut threads = written_by_thread(&pids);
        for (name, bytes) in &mut threads {
            *bytes = bytes.saturating_sub(threads_before.get(name).copied().unwrap_or(0));
        }
        Measured {
            seconds: seconds as f64,
            end: jiff::Timestamp::now().as_second(),
            meter,
            peers: of_peers().into_iter().zip(peers_before).map(|(now, before)| now.since(before)).collect(),
            prometheus: Usage::of(&their_pids).since(prometheus_before),
            threads,
        }
    }

    /// Scales bytes to MB a day.
    fn a_day(&self, bytes: u64) -> f64 {
        bytes as f64 / 1e6 * DAY_S / self.seconds
    }

    fn percent(&self, used: &Usage) -> f64 {
        used.cpu * 100.0 / self.seconds
    }

    /// Adds the mean traffic of the servers at these addresses. Returns that of both directions, in MB a day.
    fn show_host(
        &self,
        servers: &BTreeSet<String>,
        interval: f64,
        work: &dyn Fn(&str) -> String,
        table: &mut Table,
    ) -> f64 {
        let Traffic { received, sent } = self.meter.traffic(servers);
        let mean = |bytes| self.a_day(bytes) / servers.len() as f64;
        let both = mean(received + sent);
        table.note(ROW, &work("traffic to a host"), &[mean(received)], "MB a day");
        table.note(ROW, &work("traffic from a host"), &[mean(sent)], "MB a day");
        table.note(ROW, &work("traffic of a host"), &[both], "MB a day");
        table.note(ROW, &work("traffic of a reading"), &[both * 1e3 * interval / DAY_S], "kB");
        let closed = self.meter.closed(servers) as f64;
        table.at_most(ROW, &work("closed connections to hosts, not fully counted"), &[closed], "", 0.0);
        both
    }
}

impl Rival {
    /// `None` if a program is not installed.
    async fn start(plane: &Plane, hosts: &[Host]) -> Option<Rival> {
        let free = free_address();
        let (_, port) = free.rsplit_once(':').unwrap();
        let target = |host: &Host| format!("{}:{port}", host.address());
        let counter = plane.get(&format!("counters/{COUNTER}")).await.unwrap();
        let groups = counter["collect"].as_array().into_iter().flatten();
        let groups = groups.map(|group| format!(" --collector.{}", group.as_str().unwrap()));
        let addresses = hosts.iter().map(|host| format!(" --web.listen-address={}", target(host)));
        let exporter = node_exporter(&groups.chain(addresses).collect::<String>()).await?;

        let labelled = |host: &Host| json!({"targets": [target(host)], "labels": {"node": host.address(), "cluster": CLUSTER}});
        let job =
            json!({"job_name": COUNTER, "static_configs": hosts.iter().map(labelled).collect::<Value>()});
        let every = format!("{SCRAPE_MS}ms");
        let global = json!({"scrape_interval": every, "evaluation_interval": every});
        let config = json!({"global": global, "scrape_configs": [job], "rule_files": ["rules.yml"]});
        std::fs::write(plane.path("rules.yml"), rules(plane).await.to_string()).unwrap();
        let file = plane.path("prometheus.yml");
        std::fs::write(&file, config.to_string()).unwrap();
        let arguments = "--storage.tsdb.path={dir} --web.listen-address={addr} --config.file=";
        let arguments = format!("{arguments}{}", file.display());
        let prometheus = Server::start("prometheus", &arguments, "/-/ready").await?;
        Some(Rival { prometheus, _exporter: exporter, targets: hosts.iter().map(target).collect() })
    }

    async fn check_rules(&self) {
        let answer = self.prometheus.api.get("/api/v1/rules", &[]).await.unwrap();
        let answer: Value = serde_json::from_str(&answer).unwrap();
        let groups = answer["data"]["groups"].as_array().unwrap();
        assert!(groups.len() > 1, "Prometheus has no alerting rules: {answer}");
        for group in groups {
            assert_ne!(group["rules"][0]["health"], "err", "{group}");
        }
    }
}

/// The offered triggers as a file of rules for Prometheus.
async fn rules(plane: &Plane) -> Value {
    // The expressions find the hosts of the counter by this series, which only rscaler has by itself.
    let labels = json!({"job": COUNTER, "type": "linux"});
    let info = json!({"record": "rscaler_counter_info", "expr": "vector(1)", "labels": labels});
    let mut groups = vec![json!({"name": "info", "rules": [info]})];
    let triggers = plane.get("triggers?limit=1000").await.unwrap();
    for trigger in triggers["items"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|trigger| trigger["labels"]["suggestion"].is_string())
    {
        let rule = json!({"alert": trigger["name"], "expr": trigger["expr"], "for": trigger["for"]});
        groups.push(json!({"name": trigger["name"], "interval": trigger["interval"], "rules": [rule]}));
    }
    json!({"groups": groups})
}
