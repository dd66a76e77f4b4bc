//! Row B for the other products: one process with one copy of the data, which takes the same requests of remote write.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::process::{Usage, disk_bytes};
use crate::sample_load::{HOUR_MS, Load};
use crate::table::Table;
use rscaler_test_support::plane::free_address;
use rscaler_test_support::wait::until;

const QUERIES: i64 = 30;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Product {
    VictoriaMetrics,
    Prometheus,
}

/// The figures of one run.
pub(crate) struct Run {
    cpu_per_million: f64,
    rss_mb: f64,
    disk_bytes: f64,
    query_cpu_ms: f64,
}

impl Product {
    /// Those that are installed. The table names the others.
    pub(crate) fn installed(table: &mut Table) -> Vec<Product> {
        let mut all = vec![Product::VictoriaMetrics, Product::Prometheus];
        all.retain(|product| {
            let is_there = Command::new(product.program()).arg("--version").output().is_ok();
            if !is_there {
                table.skipped(
                    "B",
                    &format!("{product:?}"),
                    &format!("not installed (Debian: {})", product.program()),
                );
            }
            is_there
        });
        all
    }

    fn program(self) -> &'static str {
        match self {
            Product::VictoriaMetrics => "victoria-metrics",
            Product::Prometheus => "prometheus",
        }
    }

    pub(crate) async fn run(self, load: &Load, begin: i64, hours: i64) -> Run {
        let (dir, addr) = (tempfile::tempdir().unwrap(), free_address());
        let data = dir.path().display();
        let arguments = match self {
            Product::VictoriaMetrics => {
                format!("-storageDataPath={data} -httpListenAddr={addr} -search.disableCache")
            }
            Product::Prometheus => format!(
                "--storage.tsdb.path={data} --web.listen-address={addr} --config.file=/dev/null --web.enable-remote-write-receiver"
            ),
        };
        let mut command = tokio::process::Command::new(self.program());
        let process =
            command.args(arguments.split(' ')).stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();
        let pids = [process.id().unwrap()];
        let get = async |path: &str| {
            reqwest::get(format!("http://{addr}{path}")).await?.error_for_status()?.text().await
        };
        let ready = if self == Product::Prometheus { "/-/ready" } else { "/health" };
        until("it to be ready", Duration::from_secs(60), || get(ready)).await;
        for piece in &load.old {
            piece.send(&addr, "", "/api/v1/write").await;
        }
        let before = Usage::of(&pids);
        for piece in &load.timed {
            piece.send(&addr, "", "/api/v1/write").await;
        }
        let used = Usage::of(&pids).since(before);
        // Prometheus writes its blocks within a minute.
        let began = Instant::now();
        if self == Product::VictoriaMetrics {
            get("/internal/force_flush").await.unwrap();
            get("/internal/force_merge").await.unwrap();
        }
        tokio::time::sleep_until(
            (began + Duration::from_secs(if self == Product::Prometheus { 75 } else { 15 })).into(),
        )
        .await;

        let before = Usage::of(&pids);
        for query in 0..QUERIES {
            for counter in ["c00", "c10"] {
                let (from, to) = (begin / 1000 + query, (begin + hours * HOUR_MS) / 1000 + query);
                let path = format!(
                    "/api/v1/query_range?query=avg(avg_over_time({counter}[1m]))&start={from}&end={to}&step=60"
                );
                let answer: Value = serde_json::from_str(&get(&path).await.unwrap()).unwrap();
                let points = answer["data"]["result"][0]["values"].as_array().map_or(0, Vec::len);
                assert!(points as i64 >= hours * 60 - 2, "{path}: {points} points");
            }
        }
        let logs = disk_bytes(&dir.path().join("wal"));
        Run {
            query_cpu_ms: Usage::of(&pids).since(before).cpu * 1e3 / QUERIES as f64,
            cpu_per_million: used.cpu * 1e6
                / load.timed.iter().map(|piece| piece.samples as f64).sum::<f64>(),
            rss_mb: used.rss_mb,
            disk_bytes: (disk_bytes(dir.path()) - logs) as f64 / load.samples() as f64,
        }
    }

    pub(crate) fn show(self, runs: &[Run], table: &mut Table) {
        let mut note = |what: &str, figure: fn(&Run) -> f64, unit| {
            table.note("B", &format!("{self:?}: {what}"), &runs.iter().map(figure).collect::<Vec<_>>(), unit);
        };
        note("CPU per million samples", |run| run.cpu_per_million, "s");
        note("memory after ingest", |run| run.rss_mb, "MB");
        note("disk, without its log", |run| run.disk_bytes, "B a sample");
        note("query of 1,000 series: CPU", |run| run.query_cpu_ms, "ms");
    }
}
