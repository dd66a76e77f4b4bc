use rscaler_model::{Kind, Name, Spec, WindowScope};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::documents::variants::same_variants;
use crate::{Document, FieldError, Fields, Filter, Labels, Time};

/// A period in which triggers do not fire, and send no reminders of what has fired before. With `only` they fire, and
/// either their messages or their steps are held back.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MaintenanceWindow {
    /// The cluster whose triggers stay silent. Give one of `cluster`, `node`, `trigger` and `node_labels`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The node whose values make no trigger fire.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub node: Option<Name>,
    /// The trigger that stays silent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub trigger: Option<Name>,
    /// The values of the nodes with these labels make no trigger fire.
    #[serde(default, skip_serializing_if = "Labels::is_empty")]
    #[schema(value_type = String, example = "zone=b", required = false)]
    pub node_labels: Labels,
    /// When it begins, such as `2026-02-03T04:05:06Z`.
    pub from: Time,
    /// When it ends; must be after `from`. Triggers can fire again from this time on.
    pub to: Time,
    /// The reason, for others to read.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// Holds back only `messages`, so that steps still run, or only `steps`, so that receivers are still told. Empty: both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only: Option<WindowPart>,
}

/// What follows when a trigger fires: `messages` to its receivers, and its `steps`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum WindowPart {
    /// What its receivers are told.
    Messages,
    /// The run of its steps.
    Steps,
}

same_variants! {
    WindowPart { Messages, Steps }
}

impl Document for MaintenanceWindow {
    const KIND: Kind = Kind::MaintenanceWindow;
    const FILTERS: &'static [Filter<rscaler_model::MaintenanceWindow>] = &[(
        "cluster",
        "Only windows of this cluster, its nodes or its triggers, and those for labels.",
        |window, state, wanted| {
            let cluster = match &window.scope {
                WindowScope::Cluster(cluster) => Some(cluster),
                WindowScope::Node(node) => state.node(node).map(|node| &node.cluster),
                WindowScope::Trigger(trigger) => state.trigger(trigger).map(|trigger| &trigger.cluster),
                WindowScope::Labels(_) => return true,
            };
            cluster.is_some_and(|cluster| cluster.as_str() == wanted)
        },
    )];
    type Content = rscaler_model::MaintenanceWindow;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        let labels = Some(self.node_labels).filter(|labels| !labels.is_empty());
        let scopes = [
            ("/cluster", self.cluster.map(WindowScope::Cluster)),
            ("/node", self.node.map(WindowScope::Node)),
            ("/trigger", self.trigger.map(WindowScope::Trigger)),
            ("/node_labels", labels.map(|labels| WindowScope::Labels(labels.0))),
        ];
        let mut given = scopes.into_iter().filter_map(|(field, scope)| Some((field, scope?)));
        let scope = match (given.next(), given.next()) {
            (Some((_, scope)), None) => scope,
            (_, second) => {
                let detail = "give one of `cluster`, `node`, `trigger` and `node_labels`";
                return Err(vec![FieldError::new(second.map_or("/cluster", |(field, _)| field), detail)]);
            }
        };
        let (from, to, only) = (self.from.0, self.to.0, self.only.map(Into::into));
        let window = rscaler_model::MaintenanceWindow { scope, from, to, reason: self.reason, only };
        Ok(Fields::Ready(Spec::MaintenanceWindow(window)))
    }

    fn show(window: &rscaler_model::MaintenanceWindow) -> Self {
        let mut shown = MaintenanceWindow {
            cluster: None,
            node: None,
            trigger: None,
            node_labels: Labels::default(),
            from: window.from.into(),
            to: window.to.into(),
            reason: window.reason.clone(),
            only: window.only.map(Into::into),
        };
        match window.scope.clone() {
            WindowScope::Cluster(cluster) => shown.cluster = Some(cluster),
            WindowScope::Node(node) => shown.node = Some(node),
            WindowScope::Trigger(trigger) => shown.trigger = Some(trigger),
            WindowScope::Labels(labels) => shown.node_labels = Labels(labels),
        }
        shown
    }
}
