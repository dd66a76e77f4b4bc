//! Distinguishes a stalled peer from one that works on a slow request. The operating system of a stalled peer still accepts
//! connections.

use std::time::Duration;

use futures::future::join_all;

use super::Client;

/// How long to wait for an answer before asking whether the peer runs, and how long it has to reply.
const WAIT: Duration = Duration::from_secs(2);

impl Client {
    /// Returns once the peer at `endpoint` does not answer `/healthz` while another one does. Cancel safe.
    pub(super) async fn wait_until_stalled(&self, endpoint: &str) {
        let others = || self.endpoints.iter().filter(|other| *other != endpoint);
        loop {
            tokio::time::sleep(WAIT).await;
            if others().next().is_some()
                && self.health(endpoint).await.is_err_and(|error| error.is_timeout())
                && join_all(others().map(|other| self.health(other))).await.iter().any(Result::is_ok)
            {
                return;
            }
        }
    }

    async fn health(&self, endpoint: &str) -> reqwest::Result<()> {
        self.http.get(format!("{endpoint}/healthz")).timeout(WAIT).send().await?.error_for_status().map(drop)
    }
}
