//! The calls about a cluster's releases. They are not methods of [`Client`], because the package `rscaler-api` would then expose them
//! to other programs.

use rscaler_types::{Name, PromoteRequest, ReleaseEntry, ReleasePlan, RollbackRequest, RunStarted};

use crate::{Call, Client, Error, ITEMS_MAX};

/// The releases of a cluster, newest first.
pub async fn list(client: &Client, cluster: &Name) -> Result<Vec<ReleaseEntry>, Error> {
    client.read_list(Call::get(path(cluster, "")), ITEMS_MAX).await
}

/// Returns what a rollback would do, without starting it.
pub async fn plan_rollback(
    client: &Client,
    cluster: &Name,
    request: &RollbackRequest,
) -> Result<ReleasePlan, Error> {
    client.fetch(Call::post(path(cluster, "/rollback/plan")).json(request)?).await
}

/// Starts a rollback.
pub async fn roll_back(
    client: &Client,
    cluster: &Name,
    request: &RollbackRequest,
) -> Result<RunStarted, Error> {
    client.fetch(Call::post(path(cluster, "/rollback")).json(request)?).await
}

/// Returns what a promotion to `cluster` would do, without starting it.
pub async fn plan_promotion(
    client: &Client,
    cluster: &Name,
    request: &PromoteRequest,
) -> Result<ReleasePlan, Error> {
    client.fetch(Call::post(path(cluster, "/promote/plan")).json(request)?).await
}

/// Starts a promotion to `cluster`.
pub async fn promote(client: &Client, cluster: &Name, request: &PromoteRequest) -> Result<RunStarted, Error> {
    client.fetch(Call::post(path(cluster, "/promote")).json(request)?).await
}

fn path(cluster: &Name, rest: &str) -> String {
    format!("/api/v1/clusters/{cluster}/releases{rest}")
}
