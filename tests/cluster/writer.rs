//! A client that writes continuously and remembers which writes were acknowledged.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use rscaler_test_support::plane::{Plane, STARTING};
use rscaler_test_support::wait::until;

/// Creates clusters one after the other, using one peer.
pub(crate) struct Writer {
    stop: Arc<AtomicBool>,
    is_slow: Arc<AtomicBool>,
    acknowledged: Arc<AtomicUsize>,
    writing: JoinHandle<Vec<String>>,
}

impl Writer {
    /// Starts to write to the peer at `place`.
    pub(crate) fn start(plane: &Plane, place: usize) -> Writer {
        Writer::start_as(plane, place, "w")
    }

    /// Like [`Writer::start`], with this prefix for the names.
    pub(crate) fn start_as(plane: &Plane, place: usize, prefix: &'static str) -> Writer {
        let stop = Arc::new(AtomicBool::new(false));
        let acknowledged = Arc::new(AtomicUsize::new(0));
        let stopped = Arc::clone(&stop);
        let count = Arc::clone(&acknowledged);
        let api = plane.peers[place].api.clone();
        let token = plane.token.clone();
        let is_slow = Arc::new(AtomicBool::new(false));
        let pauses = Arc::clone(&is_slow);
        let writing = tokio::spawn(async move {
            let http = reqwest::Client::builder().timeout(Duration::from_secs(20)).build().unwrap();
            let mut written = Vec::new();
            let mut number = 0;
            while !stopped.load(Ordering::Relaxed) {
                if pauses.load(Ordering::Relaxed) {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
                let name = format!("{prefix}{number}");
                number += 1;
                let answer = http
                    .post(format!("http://{api}/api/v1/clusters"))
                    .bearer_auth(&token)
                    .header("Idempotency-Key", &name)
                    .json(&json!({"name": name}))
                    .send()
                    .await;
                if answer.is_ok_and(|answer| answer.status().is_success()) {
                    written.push(name);
                    count.fetch_add(1, Ordering::Relaxed);
                }
            }
            written
        });
        Writer { stop, is_slow, acknowledged, writing }
    }

    /// Waits until this many more writes were acknowledged.
    pub(crate) async fn goes_on(&self, more: usize) {
        let before = self.acknowledged.load(Ordering::Relaxed);
        until("writes to go on", STARTING, || async {
            let now = self.acknowledged.load(Ordering::Relaxed);
            if now >= before + more { Ok(()) } else { Err(now - before) }
        })
        .await;
    }

    /// Pauses between writes during a long wait. At full speed, the peers take all the CPU that they can get.
    pub(crate) async fn slowly_during<T>(&self, wait: impl Future<Output = T>) -> T {
        self.is_slow.store(true, Ordering::Relaxed);
        let result = wait.await;
        self.is_slow.store(false, Ordering::Relaxed);
        result
    }

    /// Stops, and returns the acknowledged names.
    pub(crate) async fn stop(self) -> Vec<String> {
        self.stop.store(true, Ordering::Relaxed);
        self.writing.await.unwrap()
    }
}

/// Checks that a peer has all these clusters.
pub(crate) async fn assert_has(plane: &Plane, place: usize, acknowledged: &[String]) {
    let mut seen = std::collections::BTreeSet::new();
    let mut cursor = String::new();
    loop {
        let path = format!("clusters?limit=500&consistency=linearizable{cursor}");
        let page = plane.ask(place, Method::GET, &path, None).await.unwrap();
        seen.extend(
            page["items"].as_array().unwrap().iter().map(|c| c["name"].as_str().unwrap().to_string()),
        );
        match &page["next"] {
            Value::String(next) => cursor = format!("&cursor={next}"),
            _ => break,
        }
    }
    for name in acknowledged {
        assert!(seen.contains(name), "`{name}` was acknowledged and is missing at peer {place}");
    }
}
