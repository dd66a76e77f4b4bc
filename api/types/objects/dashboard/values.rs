//! How a panel shows single values, series and columns.

use std::ops::Not;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{DrawStyle, Reduction};

/// The colour of the values from some value on.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PanelThreshold {
    /// The lowest value with this colour. Empty: all below the other thresholds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<f64>,
    /// `green`, `yellow`, `orange`, `red`, `blue`, `purple`, `gray`, or `"#rrggbb"`.
    pub color: String,
}

impl PanelThreshold {
    /// The colours that have names.
    pub const COLORS: [&str; 7] = ["green", "yellow", "orange", "red", "blue", "purple", "gray"];
}

/// How some series of a panel are drawn. Give `series`, `pattern` or `query`.
#[serde_with::skip_serializing_none]
#[serde_with::apply(String => #[serde(default, skip_serializing_if = "String::is_empty")])]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SeriesStyle {
    /// The series with this name in the legend.
    pub series: String,
    /// The series in whose names this regular expression is found.
    pub pattern: String,
    /// The series of this query, counted from 1.
    pub query: Option<usize>,
    /// Another name for the legend.
    pub name: String,
    /// With `pattern`: replaces what the pattern finds in the name, before other styles apply. `$1` is its first group.
    pub replace: Option<String>,
    /// In a graph: `lines`, `bars` or `points`. Default: as in the panel.
    pub draw: Option<DrawStyle>,
    /// Their colour, as for thresholds.
    pub color: String,
    /// Whether they are drawn below the axis.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub negative: bool,
    /// Whether their line is dashed.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub dashed: bool,
    /// Whether they stay out of the panel's stack.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub unstacked: bool,
    /// Whether they are not drawn.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub hidden: bool,
    /// Whether they have an axis on the right. Series with another unit than the panel's have one anyway.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub right_axis: bool,
    /// The lower end of their own axis, or of their gauges.
    pub min: Option<f64>,
    /// The upper end of their own axis, or of their gauges.
    pub max: Option<f64>,
    /// Their unit. Default: the panel's. `short` is a number without a unit.
    pub unit: String,
    /// How many digits follow the decimal point. Default: as in the panel.
    pub decimals: Option<u8>,
    /// Except for a graph: colours by value. Default: the panel's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub thresholds: Vec<PanelThreshold>,
    /// Except for a graph: words and colours for values. Default: the panel's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mappings: Vec<ValueMapping>,
}

/// A word or a colour for the values from `from` to `to`, both included.
#[serde_with::skip_serializing_none]
#[serde_with::apply(String => #[serde(default, skip_serializing_if = "String::is_empty")])]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ValueMapping {
    /// The lowest value. Empty: no limit.
    pub from: Option<f64>,
    /// The highest value. Empty: no limit.
    pub to: Option<f64>,
    /// In place of `from` and `to`: this text in a table's column of a label, or as the name that a number shows.
    pub equals: String,
    /// The word in place of the value.
    pub text: String,
    /// The colour, as for thresholds.
    pub color: String,
}

/// How a table shows some columns. Give `label`, `query` or `pattern`.
#[serde_with::skip_serializing_none]
#[serde_with::apply(String => #[serde(default, skip_serializing_if = "String::is_empty")])]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct TableColumn {
    /// The column of this label.
    pub label: String,
    /// The values of this query, counted from 1.
    pub query: Option<usize>,
    /// The labels in whose names this regular expression is found, unless another entry names them.
    pub pattern: String,
    /// The heading of the column.
    pub name: String,
    /// Whether the table leaves it out.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub hidden: bool,
    /// Sorts the rows by this column.
    pub sort: Option<SortOrder>,
    /// With the table's `group_by`: how the values of a group's rows become one. Default: `last`.
    pub reduce: Option<Reduction>,
    /// Their unit. Default: the panel's. `short` is a number without a unit.
    pub unit: String,
    /// How many digits follow the decimal point. Default: as in the panel.
    pub decimals: Option<u8>,
    /// Except for a graph: colours by value. Default: the panel's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub thresholds: Vec<PanelThreshold>,
    /// Except for a graph: words and colours for values. Default: the panel's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mappings: Vec<ValueMapping>,
}

/// From the lowest value up, or from the highest down.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "the type describes them")]
pub enum SortOrder {
    Ascending,
    Descending,
}
