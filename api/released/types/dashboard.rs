//! Dashboards as they were released.

use std::collections::BTreeMap;
use std::ops::Not;

use rscaler_types::{
    FieldError, Fields, Kind, Name, PanelPosition, PanelQuery, PanelThreshold, PanelType, Reduction, Span,
    Stacking, read,
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Dashboard {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range: Option<Span>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variables: Vec<DashboardVariable>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<DashboardRow>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(read_only)]
    pub panel_count: Option<usize>,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DashboardVariable {
    pub name: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub label: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub of: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub pattern: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub default: Vec<String>,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub multi: bool,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub all: bool,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub all_value: String,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub hidden: bool,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DashboardRow {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub collapsed: bool,
    pub panels: Vec<Panel>,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Panel {
    #[serde(rename = "type")]
    pub kind: PanelType,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub description: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<PanelPosition>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub queries: Vec<PanelQuery>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub unit: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decimals: Option<u8>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stack: Option<Stacking>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reduce: Option<Reduction>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub thresholds: Vec<PanelThreshold>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub texts: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub styles: Vec<SeriesStyle>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SeriesStyle {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub series: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub pattern: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub color: String,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub negative: bool,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub dashed: bool,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub unstacked: bool,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub hidden: bool,
}

impl Panel {
    pub const QUERIES_MAX: usize = rscaler_types::Panel::QUERIES_MAX;
}

impl Dashboard {
    pub const PANELS_MAX: usize = rscaler_types::Dashboard::PANELS_MAX;

    /// # Errors
    /// What is wrong, with a JSON pointer to each field.
    pub fn check(&self) -> Result<(), Vec<FieldError>> {
        self.with_later_fields()?.check()
    }

    fn with_later_fields(&self) -> Result<rscaler_types::Dashboard, Vec<FieldError>> {
        read(json!(self)).map_err(|error| vec![error])
    }

    /// A dashboard with later fields becomes a text panel with its JSON, so that nothing is lost if a program saves it again.
    fn from_later(dashboard: rscaler_types::Dashboard) -> Dashboard {
        let document = json!(dashboard);
        Dashboard::deserialize(&document).unwrap_or_else(|why| {
            let text = format!("This program can't read the dashboard: {why}\n\n    {document}");
            let panels = vec![Panel { kind: PanelType::Text, text, ..Panel::default() }];
            let rows = vec![DashboardRow { panels, ..DashboardRow::default() }];
            Dashboard { cluster: dashboard.cluster, rows, ..Dashboard::default() }
        })
    }
}

impl rscaler_types::Document for Dashboard {
    const KIND: Kind = Kind::Dashboard;
    type Content = rscaler_model::Dashboard;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        self.with_later_fields()?.convert()
    }

    fn show(stored: &rscaler_model::Dashboard) -> Self {
        Self::from_later(rscaler_types::Dashboard::show(stored))
    }

    fn summarize(stored: &rscaler_model::Dashboard) -> Self {
        let summary = rscaler_types::Dashboard::summarize(stored);
        let panel_count = summary.panel_count;
        Dashboard { rows: Vec::new(), panel_count, ..Self::from_later(summary) }
    }
}
