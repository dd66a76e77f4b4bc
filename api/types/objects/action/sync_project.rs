use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Fetches the git repository of a project. It runs on no host. The action's `timeout` is 5m by default.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SyncProjectAction {
    /// The name of a project with a `repository`.
    #[schema(value_type = String)]
    pub project: Name,
}

impl super::LongTexts for SyncProjectAction {}

impl From<SyncProjectAction> for rscaler_model::SyncProjectAction {
    fn from(action: SyncProjectAction) -> Self {
        rscaler_model::SyncProjectAction { project: action.project }
    }
}

impl From<&rscaler_model::SyncProjectAction> for SyncProjectAction {
    fn from(action: &rscaler_model::SyncProjectAction) -> Self {
        SyncProjectAction { project: action.project.clone() }
    }
}
