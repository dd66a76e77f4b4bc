//! A JVM for the demo to monitor, if there is Java.

use std::net::TcpListener;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use super::seed::CLUSTER;
use rscaler_jvm::{JavaChoice, SHOP_COMMAND, libjvm};

/// The name of the JVM's profile.
pub(super) const PROFILE: &str = "shop";
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// A running JVM. It ends when this is dropped.
pub(super) struct DemoJvm {
    _process: Child,
    /// The port of its JMX agent.
    pub(super) port: u16,
}

impl DemoJvm {
    /// Starts a JVM. `None` if there is no working Java.
    pub(super) async fn start(program: &Path) -> Option<DemoJvm> {
        let libjvm = libjvm(&JavaChoice::Any)?;
        let port = TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).ok()?.port();
        let mut process = Command::new(program)
            .arg(SHOP_COMMAND)
            .arg(libjvm)
            .arg(port.to_string())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .ok()?;
        let mut lines = BufReader::new(process.stdout.take()?).lines();
        match timeout(START_TIMEOUT, lines.next_line()).await {
            Ok(Ok(Some(line))) if line == "READY" => Some(DemoJvm { _process: process, port }),
            _ => None,
        }
    }

    /// The fields of its profile that differ after each start.
    pub(super) fn moved(&self) -> Value {
        json!({"port": self.port})
    }

    /// Its profile, counters and action as documents.
    pub(super) fn documents(&self) -> Vec<Value> {
        let shop = "demo:type=Shop";
        vec![
            json!({
                "kind": "jvm-profile", "name": PROFILE, "port": self.port,
                "description": "A JVM that the demo runs, without a password: its agent listens on loopback only",
            }),
            json!({"kind": "counter", "name": "jvm", "type": "jvm", "interval": "5s", "clusters": [CLUSTER]}),
            jmx_counter("orders", shop, "Orders", json!({"rate": true, "unit": "/s"})),
            jmx_counter("orders_waiting", shop, "Waiting", json!({"unit": "orders"})),
            json!({
                "kind": "action", "name": "rush", "type": "jmx-invoke", "jvm": PROFILE, "mbean": shop, "operation": "rush",
                "args": ["10"], "description": "Ten times as many orders for the demo's JVM",
            }),
        ]
    }
}

fn jmx_counter(name: &str, mbean: &str, attribute: &str, more: Value) -> Value {
    let mut document = json!({
        "kind": "counter", "name": name, "type": "jmx", "mbean": mbean, "attribute": attribute,
        "interval": "5s", "clusters": [CLUSTER],
    });
    for (key, value) in more.as_object().into_iter().flatten() {
        document[key] = value.clone();
    }
    document
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[tokio::test]
    async fn its_documents_are_of_the_api() {
        let process = Command::new("true").spawn().unwrap();
        for document in (DemoJvm { _process: process, port: 1 }).documents() {
            let read = match document["kind"].as_str().unwrap() {
                "jvm-profile" => {
                    rscaler_types::read_document::<rscaler_types::JvmProfile>(document.clone()).map(|_| ())
                }
                "counter" => {
                    rscaler_types::read_document::<rscaler_types::Counter>(document.clone()).map(|_| ())
                }
                _ => rscaler_types::read_document::<rscaler_types::Action>(document.clone()).map(|_| ()),
            };
            assert_eq!(read, Ok(()), "{document}");
        }
    }
}
