use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::fields::same_fields;

/// Fetches the git repository of a project. It runs on no host. The action's `timeout` is 5m by default.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SyncProjectAction {
    /// The name of a project with a `repository`.
    #[schema(value_type = String)]
    pub project: Name,
}

impl super::LongTexts for SyncProjectAction {}

same_fields! {
    SyncProjectAction { project }
}
