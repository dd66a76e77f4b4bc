//! Tests of the manual's promises about rights and secrets. `tests/promises/rights.txt` says which test keeps which promise.

mod audit;
mod changes;
mod masks;
mod roles;
mod runs;
mod secrets;
mod terminals;
mod visibility;

use serde_json::json;

use crate::support::{Fixture, start};

/// A server with the seed's cluster `web`, and the cluster `db` with the host `db01`.
async fn with_two_clusters() -> Fixture {
    let fixture = start().await;
    fixture.seed().await;
    fixture
        .apply("[{kind: cluster, name: db}, {kind: node, name: db01, cluster: db, hostname: db01.invalid, ssh_profile: ops}]")
        .await;
    fixture
}

/// Creates a token that has this role only for the cluster `web`.
async fn token_for_web(fixture: &Fixture, role: &str) -> String {
    fixture.token(&format!("{role}-of-web"), json!({"grants": [{"role": role, "clusters": ["web"]}]})).await
}

/// Creates a token that has only the grant to start this job.
async fn token_for_job(fixture: &Fixture, job: &str) -> String {
    fixture.token(&format!("starts-{job}"), json!({"grants": [{"role": "operator", "jobs": [job]}]})).await
}
