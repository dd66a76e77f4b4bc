//! The document of a dashboard. It is stored as JSON, so its fields are a stored format, and each new field needs a feature
//! level. The server must refuse a new field with `State::check_level` until all peers know it.

mod check;
mod import;
mod panel;
mod values;

use std::ops::Not;

use rscaler_model::{Kind, Name, Spec};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use self::import::{GrafanaImport, JobOffer, LeftOut};
pub use self::panel::{
    DrawStyle, LegendContent, NumberContent, Panel, PanelPosition, PanelQuery, PanelType, Reduction, Stacking,
};
pub use self::values::{PanelThreshold, SeriesStyle, SortOrder, TableColumn, ValueMapping};
use crate::{Document, FieldError, Fields, Span};

/// Graphs, numbers and tables of PromQL queries, with one time range.
#[serde_with::skip_serializing_none]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Dashboard {
    /// Its heading. Default: its name.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// Only users with a role for this cluster see the dashboard, and its admins may change it. Empty: all users. Queries read only
    /// what the user's role allows.
    #[schema(value_type = Option<String>)]
    pub cluster: Option<Name>,
    /// The time range when the dashboard opens. Default: 1h.
    pub range: Option<Span>,
    /// Choices above the panels, at most 32. Queries and titles use them as `$NAME`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variables: Vec<DashboardVariable>,
    /// Groups of panels, from top to bottom: at most 100, with 1,000 panels in all. Lists of dashboards leave them out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<DashboardRow>,
    /// Only in lists, in the place of `rows`. A document that has it is refused, because it would delete the panels.
    #[schema(read_only)]
    pub panel_count: Option<usize>,
}

/// A selector above a dashboard. Without `label`, `query` and `values`, it is a text field.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DashboardVariable {
    /// What follows the `$` in queries: letters, digits and `_`.
    pub name: String,
    /// The title on the page. Default: its name.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// Offers the values of this label, such as `node`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub label: String,
    /// With `label`: only among the series of this selector, such as `up{cluster="$cluster"}`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub of: String,
    /// Offers the results of this PromQL query at the end of the time range: their values of `label`, or without `label`, lines such as
    /// `up{job="web"} 1 1798635600000`, from which `pattern` takes a part.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub query: String,
    /// Offers these values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
    /// Only values in which this regular expression is found. If it has a group, that is the value.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub pattern: String,
    /// What is chosen at first; `$__all` means all. Default: the first value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub default: Vec<String>,
    /// Whether several values can be chosen. Queries must then use `=~`.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub multi: bool,
    /// Whether to offer "All". Queries must then use `=~`.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub all: bool,
    /// What "All" stands for, such as `.*`. Default: each of its values.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub all_value: String,
    /// Whether the page leaves it out, as for a constant.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub hidden: bool,
}

/// A group of panels.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DashboardRow {
    /// The heading above its panels.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// Whether it is folded when the dashboard is opened. Folded panels run no queries.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub collapsed: bool,
    /// The name of a variable. The row is drawn once for each chosen value.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub repeat: String,
    /// Its graphs, numbers, tables and texts.
    pub panels: Vec<Panel>,
}

impl Document for Dashboard {
    const KIND: Kind = Kind::Dashboard;
    type Content = rscaler_model::Dashboard;

    fn convert(mut self) -> Result<Fields, Vec<FieldError>> {
        if self.panel_count.is_some() {
            let detail = "this is an item of a list, which has no `rows`: read the dashboard by its name, and change that";
            return Err(vec![FieldError::new("/panel_count", detail)]);
        }
        self.check()?;
        let cluster = self.cluster.take();
        let layout =
            serde_json::to_string(&self).map_err(|why| vec![FieldError::new("", why.to_string())])?;
        Ok(Fields::Ready(Spec::Dashboard(rscaler_model::Dashboard { cluster, layout }.into())))
    }

    fn show(stored: &rscaler_model::Dashboard) -> Self {
        let shown =
            serde_json::from_str(&stored.layout).unwrap_or_else(|why| unreadable(&stored.layout, &why));
        Dashboard { cluster: stored.cluster.clone(), ..shown }
    }

    fn summarize(stored: &rscaler_model::Dashboard) -> Self {
        let whole = Self::show(stored);
        let panel_count = Some(whole.rows.iter().map(|row| row.panels.len()).sum());
        Dashboard { rows: Vec::new(), panel_count, ..whole }
    }
}

/// Builds the dashboard that is shown if the stored JSON can't be read. It contains the stored text, so that nothing is
/// lost if a user saves it.
fn unreadable(layout: &str, why: &serde_json::Error) -> Dashboard {
    let text = format!("This peer can't read the dashboard: {why}\n\n    {layout}");
    let panels = vec![Panel { kind: PanelType::Text, text, ..Panel::default() }];
    Dashboard { rows: vec![DashboardRow { panels, ..DashboardRow::default() }], ..Dashboard::default() }
}
