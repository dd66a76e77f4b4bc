//! Row `host`: the CPU time that this machine takes for the script of `linux`, and for a scrape of a node exporter with the same
//! collectors. Neither counts its transport: SSH, or TLS.

use std::process::{Command, Stdio};

use crate::Asked;
use crate::process::Usage;
use crate::table::Table;
use rscaler_test_support::prometheus::Server;

const ROW: &str = "host";
const READINGS: u32 = 200;

pub(crate) async fn measure(asked: &Asked, table: &mut Table) {
    let script = rscaler_linux::script(&[]);
    let names =
        rscaler_linux::DEFAULT_GROUPS.iter().map(|name| if *name == "memory" { "meminfo" } else { name });
    let collectors: String = names.map(|name| format!(" --collector.{name}")).collect();
    let arguments = format!(
        "--web.listen-address={{addr}} --web.disable-exporter-metrics --collector.disable-defaults{collectors}"
    );
    let exporter = Server::start("prometheus-node-exporter", &arguments, "/metrics").await;
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    for _ in 0..asked.runs {
        let before = ms_of_children();
        for _ in 0..READINGS {
            assert!(
                Command::new("sh").args(["-c", &script]).stdout(Stdio::null()).status().unwrap().success()
            );
        }
        ours.push((ms_of_children() - before) / f64::from(READINGS));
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

/// The CPU time of all processes that have been waited for, and of theirs.
fn ms_of_children() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
    let ticks = stat.rsplit_once(") ").unwrap().1.split(' ').skip(13).take(2);
    ticks.map(|ticks| ticks.parse::<f64>().unwrap() * 10.0).sum()
}
