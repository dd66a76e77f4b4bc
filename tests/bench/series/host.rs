//! Row `host`: the CPU time that a host takes for the scripts of `linux`, and for a scrape of a node exporter with the same
//! collectors. Neither counts its transport: SSH, or TLS. As root, it also boots a systemd with 60 services and 300 processes.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use rscaler_linux::{History, Options, Plan};

use crate::CommandLine;
use crate::process::Usage;
use crate::table::Table;
use rscaler_test_support::prometheus::Server;

const ROW: &str = "host";
/// An hour, within which each inactive unit is asked about once.
const READINGS: u32 = 240;
const INTERVAL_MS: i64 = 15_000;
const SYSTEMD: &str = "/lib/systemd/systemd";

pub(crate) async fn measure(asked: &CommandLine, table: &mut Table) {
    this_machine(asked, table).await;
    if fs::metadata("/proc/self").unwrap().uid() == 0 && Path::new(SYSTEMD).exists() {
        booted_host(asked, table).await;
    } else {
        table.skipped(ROW, "a host with 60 units", "needs root and systemd");
    }
}

/// Starts a node exporter with the collectors that `linux` has by default. Each of the further arguments begins with a space.
pub(super) async fn node_exporter(further: &str) -> Option<Server> {
    let names = rscaler_linux::DEFAULT_GROUPS.iter().filter(|name| !["cgroups", "programs"].contains(name));
    let names = names.map(|name| if *name == "memory" { "meminfo" } else { name });
    let collectors: String = names.map(|name| format!(" --collector.{name}")).collect();
    let arguments = format!(
        "--web.listen-address={{addr}} --web.disable-exporter-metrics --collector.disable-defaults{collectors}{further}"
    );
    Server::start("prometheus-node-exporter", &arguments, "/metrics").await
}

async fn this_machine(asked: &CommandLine, table: &mut Table) {
    let exporter = node_exporter("").await;
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    for _ in 0..asked.runs {
        ours.push(read(&["sh"], Vec::new()).ms);
        let Some(exporter) = &exporter else { continue };
        let before = Usage::of(&[exporter.pid()]);
        for _ in 0..READINGS {
            exporter.api.get("/metrics", &[]).await.unwrap();
        }
        theirs.push(Usage::of(&[exporter.pid()]).since(before).cpu * 1e3 / f64::from(READINGS));
    }
    table.note(ROW, "CPU for a reading of `linux`", &ours, "ms");
    let Some(exporter) = exporter else { return table.skipped(ROW, "node exporter", "not installed") };
    table.note(ROW, "CPU for a scrape of the exporter", &theirs, "ms");
    table.note(ROW, "memory of the exporter", &[Usage::of(&[exporter.pid()]).rss_mb], "MB");
}

async fn booted_host(asked: &CommandLine, table: &mut Table) {
    let root = tempfile::tempdir().unwrap();
    let units = root.path().join("etc/systemd/system");
    fs::create_dir_all(units.join("multi-user.target.wants")).unwrap();
    let running = "ExecStart=/bin/sh -c 'sleep 1d & sleep 1d & sleep 1d & sleep 1d & wait'";
    // Hosts also have services that are done.
    for (number, text) in
        [running; 60].into_iter().chain(["Type=oneshot\nExecStart=/bin/true"; 40]).enumerate()
    {
        let name = format!("s{number}.service");
        fs::write(units.join(&name), format!("[Service]\n{text}\n[Install]\nWantedBy=multi-user.target\n"))
            .unwrap();
        symlink(format!("../{name}"), units.join("multi-user.target.wants").join(name)).unwrap();
    }
    let mut boot = Command::new("sh");
    boot.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/src/linux/units/boot.sh")).arg(root.path());
    let mut boot = boot.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let parent = BufReader::new(boot.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    let deadline = Instant::now() + Duration::from_secs(60);
    let init = loop {
        assert!(Instant::now() < deadline, "systemd has not booted");
        tokio::time::sleep(Duration::from_secs(1)).await;
        let init = fs::read_to_string(format!("/proc/{parent}/task/{parent}/children")).unwrap();
        let mut ask = Command::new("nsenter");
        ask.args(["-a", "-t", init.trim(), "systemctl", "-q", "is-active", "multi-user.target"]);
        if ask.status().unwrap().success() {
            break init.trim().to_string();
        }
    };
    let shell = ["nsenter", "-a", "-t", &init, "sh"];
    let pids = [init.parse().unwrap()];
    let mut ms = [Vec::new(), Vec::new()];
    let mut series = [0; 2];
    for _ in 0..asked.runs {
        let entering = ms_of_empty(&shell) - ms_of_empty(&["sh"]);
        for (at, without) in [Vec::new(), vec!["cgroups", "programs", "systemd"]].into_iter().enumerate() {
            let before = Usage::of(&pids);
            let cost = read(&shell, without);
            let of_systemd = Usage::of(&pids).since(before).cpu * 1e3 / f64::from(READINGS);
            ms[at].push(cost.ms - entering + of_systemd);
            series[at] = cost.series;
        }
    }
    table.at_most(ROW, "60 units, 300 processes: CPU for a reading", &ms[0], "ms", 25.0);
    table.note(ROW, "the same without units, cgroups and programs", &ms[1], "ms");
    table.at_most(ROW, "series of these three groups", &[(series[0] - series[1]) as f64], "", 100.0);
    drop(boot.stdin.take());
    boot.wait().unwrap();
}

/// The mean CPU time of a reading, and the most series that one has had.
struct Cost {
    ms: f64,
    series: usize,
}

fn read(shell: &[&str], without: Vec<&'static str>) -> Cost {
    let plan = Plan::new(Options { without, ..Options::default() });
    let mut history = History::default();
    let mut series = 0;
    let before = ms_of_children();
    for now_ms in (0..READINGS).map(|reading| i64::from(reading) * INTERVAL_MS) {
        let printed = run(shell, &plan.next_script(&history, now_ms));
        series = series.max(plan.read(&printed, &mut history, now_ms).unwrap().samples.len());
    }
    Cost { ms: (ms_of_children() - before) / f64::from(READINGS), series }
}

fn ms_of_empty(shell: &[&str]) -> f64 {
    let before = ms_of_children();
    (0..READINGS).for_each(|_| drop(run(shell, ":")));
    (ms_of_children() - before) / f64::from(READINGS)
}

fn run(shell: &[&str], script: &str) -> Vec<u8> {
    let output = Command::new(shell[0]).args(&shell[1..]).args(["-c", script]).output().unwrap();
    assert!(output.status.success());
    output.stdout
}

/// The CPU time of all processes that have been waited for, and of theirs.
fn ms_of_children() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
    let ticks = stat.rsplit_once(") ").unwrap().1.split(' ').skip(13).take(2);
    ticks.map(|ticks| ticks.parse::<f64>().unwrap() * 10.0).sum()
}
