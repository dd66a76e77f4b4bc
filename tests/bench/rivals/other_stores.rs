//! The other products of the rows `promql` and `linux`: one process with one copy of the data, which takes the same requests of remote write.

use std::process::Command;
use std::time::Duration;

use serde_json::Value;

use crate::HOUR_MS;
use crate::table::Table;
use rscaler_test_support::prometheus::Server;
use rscaler_test_support::wait::until;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Product {
    VictoriaMetrics,
    Prometheus,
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
}
