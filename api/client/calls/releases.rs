//! The releases of clusters.

use rscaler_types::{Name, PromoteRequest, ReleaseEntry, ReleasePlan, RollbackRequest, RunStarted};

use crate::{Call, Client, Error, ITEMS_MAX};

impl Client {
    /// The releases of a cluster, newest first.
    pub async fn releases(&self, cluster: &Name) -> Result<Vec<ReleaseEntry>, Error> {
        self.read_list(Call::get(path(cluster, "")), ITEMS_MAX).await
    }

    /// Returns what a rollback would do, without starting it.
    pub async fn plan_rollback(
        &self,
        cluster: &Name,
        request: &RollbackRequest,
    ) -> Result<ReleasePlan, Error> {
        self.fetch(Call::post(path(cluster, "/rollback/plan")).json(request)?).await
    }

    /// Starts a rollback.
    pub async fn roll_back(&self, cluster: &Name, request: &RollbackRequest) -> Result<RunStarted, Error> {
        self.fetch(Call::post(path(cluster, "/rollback")).json(request)?).await
    }

    /// Returns what a promotion to `cluster` would do, without starting it.
    pub async fn plan_promotion(
        &self,
        cluster: &Name,
        request: &PromoteRequest,
    ) -> Result<ReleasePlan, Error> {
        self.fetch(Call::post(path(cluster, "/promote/plan")).json(request)?).await
    }

    /// Starts a promotion to `cluster`.
    pub async fn promote(&self, cluster: &Name, request: &PromoteRequest) -> Result<RunStarted, Error> {
        self.fetch(Call::post(path(cluster, "/promote")).json(request)?).await
    }
}

fn path(cluster: &Name, rest: &str) -> String {
    format!("/api/v1/clusters/{cluster}/releases{rest}")
}
