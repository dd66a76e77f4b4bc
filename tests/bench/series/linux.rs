//! Row `linux`: a counter of that type on many hosts, while Prometheus scrapes the same series from as many exporters.
//!
//! All hosts answer with the newest reading of this machine. The exporters use neither TLS nor compression.

use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use rscaler_linux::{History, Options, Plan};
use serde_json::json;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::light_hosts::LinuxOutput;
use crate::process::{Usage, checkpoint, load_average, metric, term, value_in};
use crate::rivals::other_stores::Product;
use crate::table::Table;
use crate::whole::{define, missed, stored};
use crate::{CommandLine, light_hosts};
use rscaler_test_support::plane::Plane;
use rscaler_test_support::prometheus::{Api, Server};

const ROW: &str = "linux";
const INTERVAL: &str = "15s";

/// A control plane, and with `--compare` a Prometheus, that read the same hosts.
pub(super) struct Race {
    pub(super) plane: Plane,
    /// It reads its rules from `rules.yml` beside the peers.
    pub(super) rival: Option<Server>,
    pub(super) hosts: light_hosts::LightHosts,
    pub(super) _tasks: JoinSet<()>,
}

impl Race {
    pub(super) async fn start(asked: &CommandLine, count: usize, table: &mut Table) -> Race {
        let hosts = light_hosts::start(count).await;
        let mut tasks = JoinSet::new();
        let (expose, exposed) = watch::channel(Arc::default());
        let output = hosts.linux_output.clone();
        tasks.spawn(read_this_machine(output, expose));
        let listener = light_hosts::listen();
        let port = listener.local_addr().unwrap().port();
        tasks.spawn(export(listener, exposed));

        let plane = Plane::start(3).await;
        let counter = json!({"kind": "counter", "name": "linux", "type": "linux", "interval": INTERVAL, "clusters": ["fleet"]});
        define(&plane, count, hosts.port, vec![counter]).await;
        let compares = asked.compare && Product::installed(ROW, table).contains(&Product::Prometheus);
        let rival = if compares { Some(prometheus(&plane, count, port).await) } else { None };
        for api in rival.iter().map(|server| &server.api).chain([&Api::of_peer(&plane, 0)]) {
            api.until_found(&format!("sum(up) == {count}")).await;
        }
        checkpoint(&plane).await;
        Race { plane, rival, hosts, _tasks: tasks }
    }
}

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    let count = asked.hosts[0];
    let Race { plane, rival, hosts, _tasks } = Race::start(asked, count, table).await;
    let compares = rival.is_some();
    let pids = plane.pids();
    let their_pids = Vec::from_iter(rival.as_ref().map(Server::pid));
    let missed_before = missed(&plane).await;
    let term_before = term(&plane).await;
    let read = async || {
        [(Usage::of(&pids), stored(&plane).await), (Usage::of(&their_pids), appended(rival.as_ref()).await)]
    };
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    for _ in 0..asked.runs {
        let before = read().await;
        tokio::time::sleep(Duration::from_secs(asked.minutes * 60) / asked.runs as u32).await;
        for ((runs, before), after) in [&mut ours, &mut theirs].into_iter().zip(before).zip(read().await) {
            runs.push(after.0.since(before.0).cpu * 1e6 / (after.1 - before.1));
        }
    }
    let work = |what: &str| format!("{count} hosts: {what}");
    table.note(ROW, &work("series"), &[metric(&plane, 0, "series").await], "");
    table.note(ROW, &work("CPU of all peers a sample"), &ours, "µs");
    table.note(ROW, &work("memory of a peer"), &[Usage::of(&pids).rss_mb / 3.0], "MB");
    table.at_most(ROW, &work("missed"), &[missed(&plane).await - missed_before], "", 0.0);
    table.at_most(ROW, &work("elections"), &[(term(&plane).await - term_before) as f64], "", 0.0);
    if compares {
        table.note(ROW, &work("CPU of Prometheus a sample"), &theirs, "µs");
        table.note(ROW, &work("memory of Prometheus"), &[Usage::of(&their_pids).rss_mb], "MB");
        let ratios: Vec<f64> = ours.iter().zip(&theirs).map(|(we, they)| we / they).collect();
        table.at_most(ROW, &work("our CPU to that of Prometheus"), &ratios, "×", 1.0);
    }
    println!("   load average {}", load_average());
    hosts.stop().await;
}

/// Publishes each second what the counter's script prints, and the same samples as the answer of an exporter.
pub(super) async fn read_this_machine(output: watch::Sender<LinuxOutput>, expose: watch::Sender<Arc<str>>) {
    let plan = Plan::new(Options::default());
    let mut history = History::default();
    loop {
        let with_processes = printed_by(&plan.script()).await;
        // A history that has just seen the processes asks for the rest.
        plan.read(&with_processes, &mut history, 0).unwrap();
        let usual = printed_by(&plan.next_script(&history, 0)).await;
        let mut text = String::new();
        for (labels, value) in plan.parse(&with_processes).unwrap().samples {
            let others = labels.iter().filter(|(name, _)| *name != "__name__");
            let others: Vec<String> = others.map(|(name, value)| format!("{name}={value:?}")).collect();
            writeln!(text, "{}{{{}}} {value}", labels.name(), others.join(",")).unwrap();
        }
        let head = "HTTP/1.1 200 OK\r\ncontent-type: text/plain; version=0.0.4\r\n";
        expose.send_replace(format!("{head}content-length: {}\r\n\r\n{text}", text.len()).into());
        output.send_replace(LinuxOutput { with_processes, usual });
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

async fn printed_by(script: &str) -> Vec<u8> {
    tokio::process::Command::new("sh").args(["-c", script]).output().await.unwrap().stdout
}

async fn export(listener: TcpListener, exposed: watch::Receiver<Arc<str>>) {
    let mut connections = JoinSet::new();
    while let Ok((socket, _)) = listener.accept().await {
        let mut lines = BufReader::new(socket).lines();
        let exposed = exposed.clone();
        connections.spawn(async move {
            while let Some(line) = lines.next_line().await? {
                if line.is_empty() {
                    let answer = Arc::clone(&exposed.borrow());
                    lines.get_mut().write_all(answer.as_bytes()).await?;
                }
            }
            std::io::Result::Ok(())
        });
    }
}

async fn prometheus(plane: &Plane, count: usize, port: u16) -> Server {
    let targets: Vec<String> =
        (0..count).map(|host| format!("{}:{port}", light_hosts::address(host))).collect();
    let job =
        json!({"job_name": "linux", "scrape_interval": INTERVAL, "static_configs": [{"targets": targets}]});
    let file = plane.path("prometheus.yml");
    std::fs::write(&file, json!({"scrape_configs": [job], "rule_files": ["rules.y*ml"]}).to_string())
        .unwrap();
    let arguments = "--storage.tsdb.path={dir} --web.listen-address={addr} --config.file=";
    Server::start("prometheus", &format!("{arguments}{}", file.display()), "/-/ready").await.unwrap()
}

async fn appended(prometheus: Option<&Server>) -> f64 {
    let Some(server) = prometheus else { return 0.0 };
    let metrics = server.api.get("/metrics", &[]).await.unwrap();
    value_in(&metrics, r#"prometheus_tsdb_head_samples_appended_total{type="float"}"#)
}
