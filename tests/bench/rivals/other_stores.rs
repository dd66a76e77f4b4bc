//! The other products of the rows B and `promql`: one process with one copy of the data, which takes the same requests of remote write.

use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::process::{Usage, disk_bytes};
use crate::sample_load::{HOUR_MS, Load};
use crate::table::Table;
use rscaler_test_support::prometheus::Server;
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
    pub(crate) fn installed(row: &'static str, table: &mut Table) -> Vec<Product> {
        let mut all = vec![Product::VictoriaMetrics, Product::Prometheus];
        all.retain(|product| {
            let is_there = Command::new(product.program()).arg("--version").output().is_ok();
            if !is_there {
                table.skipped(
                    row,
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

    /// Starts it without a cache of results.
    pub(crate) async fn start(self) -> Server {
        let server = match self {
            Product::VictoriaMetrics => {
                let arguments = "-storageDataPath={dir} -httpListenAddr={addr} -search.disableCache";
                Server::start(self.program(), arguments, "/health").await
            }
            Product::Prometheus => Server::prometheus().await,
        };
        server.unwrap()
    }

    /// Brings the samples into the form in which they are kept. Merging may go on afterwards.
    pub(crate) async fn compact(self, server: &Server) {
        if self == Product::VictoriaMetrics {
            server.api.get("/internal/force_flush", &[]).await.unwrap();
            server.api.get("/internal/force_merge", &[]).await.unwrap();
            return;
        }
        // Prometheus does it by itself, for all but its last three hours.
        until("Prometheus to write its blocks", Duration::from_secs(180), || async {
            let status = server.api.get("/api/v1/status/tsdb", &[]).await.unwrap();
            let status: Value = serde_json::from_str(&status).unwrap();
            let time = |key: &str| status["data"]["headStats"][key].as_i64().unwrap();
            let head_ms = time("maxTime") - time("minTime");
            if head_ms <= 3 * HOUR_MS { Ok(()) } else { Err(head_ms) }
        })
        .await;
    }

    pub(crate) async fn run(self, load: &Load, begin: i64, hours: i64) -> Run {
        let server = self.start().await;
        let dir = &server.dir;
        let addr = &server.addr;
        let pids = [server.pid()];
        for piece in &load.old {
            piece.send(addr, "", "/api/v1/write").await;
        }
        let before = Usage::of(&pids);
        for piece in &load.timed {
            piece.send(addr, "", "/api/v1/write").await;
        }
        let used = Usage::of(&pids).since(before);
        // Prometheus writes its blocks within a minute.
        let began = Instant::now();
        self.compact(&server).await;
        tokio::time::sleep_until(
            (began + Duration::from_secs(if self == Product::Prometheus { 75 } else { 15 })).into(),
        )
        .await;

        let before = Usage::of(&pids);
        for query in 0..QUERIES {
            for counter in ["c00", "c10"] {
                let from = begin / 1000 + query;
                let to = (begin + hours * HOUR_MS) / 1000 + query;
                let path = format!(
                    "/api/v1/query_range?query=avg(avg_over_time({counter}[1m]))&start={from}&end={to}&step=60"
                );
                let answer: Value = serde_json::from_str(&server.api.get(&path, &[]).await.unwrap()).unwrap();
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
