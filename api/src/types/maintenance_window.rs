use rscaler_raft::model::{self, Kind, Name, Spec, WindowScope};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Document, FieldError, Fields, Filter, Time};

/// A period in which the triggers of a cluster, or those for one node, do not fire.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MaintenanceWindow {
    /// The cluster whose triggers stay silent. Give a cluster or a node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The node whose values make no trigger fire. Give a cluster or a node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// When it begins, such as `2026-02-03T04:05:06Z`.
    pub from: Time,
    /// When it ends; must be after `from`. Triggers can fire again from this time on.
    pub to: Time,
    /// The reason, for others to read.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

impl Document for MaintenanceWindow {
    const KIND: Kind = Kind::MaintenanceWindow;
    const FILTERS: &'static [Filter<model::MaintenanceWindow>] =
        &[("cluster", "Only windows of this cluster or its nodes.", |window, state, wanted| {
            let cluster = match &window.scope {
                WindowScope::Cluster(cluster) => Some(cluster),
                WindowScope::Node(node) => state.node(node).map(|node| &node.cluster),
            };
            cluster.is_some_and(|cluster| cluster.as_str() == wanted)
        })];
    type Content = model::MaintenanceWindow;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let scope = match (self.cluster, self.node) {
            (Some(cluster), None) => WindowScope::Cluster(cluster),
            (None, Some(node)) => WindowScope::Node(node),
            (None, None) => {
                return Err(vec![FieldError::new(
                    "/cluster",
                    "give the `cluster` or the `node` that it silences",
                )]);
            }
            (Some(_), Some(_)) => {
                return Err(vec![FieldError::new("/node", "give `cluster` or `node`, not both")]);
            }
        };
        let window =
            model::MaintenanceWindow { scope, from: self.from.0, to: self.to.0, reason: self.reason };
        Ok(Fields::Ready(Spec::MaintenanceWindow(window)))
    }

    fn show(window: &model::MaintenanceWindow) -> Self {
        let (cluster, node) = match &window.scope {
            WindowScope::Cluster(cluster) => (Some(cluster.clone()), None),
            WindowScope::Node(node) => (None, Some(node.clone())),
        };
        MaintenanceWindow {
            cluster,
            node,
            from: window.from.into(),
            to: window.to.into(),
            reason: window.reason.clone(),
        }
    }
}
