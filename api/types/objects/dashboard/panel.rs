use std::collections::BTreeMap;
use std::ops::Not;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{PanelThreshold, SeriesStyle, TableColumn, ValueMapping};
use crate::Span;

/// One graph, number, gauge, table or text of a dashboard.
#[serde_with::skip_serializing_none]
#[serde_with::apply(Vec => #[serde(default, skip_serializing_if = "Vec::is_empty")])]
#[serde_with::apply(String => #[serde(default, skip_serializing_if = "String::is_empty")])]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Panel {
    /// How it shows its results.
    #[serde(rename = "type")]
    pub kind: PanelType,
    /// Its heading.
    pub title: String,
    /// An explanation beside the heading.
    pub description: String,
    /// Its place and size. Default: the next free place.
    pub at: Option<PanelPosition>,
    /// The name of a variable. The panel is drawn once for each chosen value.
    pub repeat: String,
    /// With `repeat`: how many copies share the width of the row, 1 to 24. With 1, they keep their place and width. Default: 4.
    pub per_row: Option<u16>,
    /// The panel's own time range, while the dashboard's range ends now. Default: the dashboard's range.
    pub range: Option<Span>,
    /// Moves its time range so far into the past.
    pub shift: Option<Span>,
    /// The shortest time between two points, and so the least `$__interval`.
    pub step: Option<Span>,
    /// What it shows: at most 64 queries.
    pub queries: Vec<PanelQuery>,
    /// The unit of the values, such as `bytes`, `bits/s`, `s` or `%`. `ratio` shows 0.5 as 50 %, and `date` a Unix time.
    pub unit: String,
    /// How many digits follow the decimal point: at most 20.
    pub decimals: Option<u8>,
    /// The lower end of the axis or the gauge.
    pub min: Option<f64>,
    /// The upper end of the axis or the gauge.
    pub max: Option<f64>,
    /// For a graph: draws the series on top of each other.
    pub stack: Option<Stacking>,
    /// For a graph: how it draws its series. Default: `lines`. With `lines`, a number has a trend line behind its value.
    pub draw: Option<DrawStyle>,
    /// For a graph: whether its left axis is logarithmic. Values of 0 and below are then drawn at the lower end.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub log_axis: bool,
    /// For a graph: which series its legend names. Default: all.
    pub legend: Option<LegendContent>,
    /// For a graph: what the legend shows for each series, beside the value.
    pub statistics: Vec<Reduction>,
    /// Except for a graph: which value of the time range stands for a series. Default: `last`.
    pub reduce: Option<Reduction>,
    /// Colours by value. A graph draws them as lines.
    pub thresholds: Vec<PanelThreshold>,
    /// Words in place of values, such as `{"0": down, "1": up}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub texts: BTreeMap<String, String>,
    /// Words and colours for ranges of values. The first matching entry applies.
    pub mappings: Vec<ValueMapping>,
    /// What it shows if there is no series. Default: No data.
    pub no_data: String,
    /// For a number: shows the name of each series, such as the legend `{{version}}`. Default: the value.
    pub shows: Option<NumberContent>,
    /// For a table: the order, headings and units of its columns. Other labels come first, and other queries last.
    pub columns: Vec<TableColumn>,
    /// For a table: series share a row if they agree in these labels. Default: in all labels that both have.
    pub join: Vec<String>,
    /// For a table: rows that agree in these labels become one row. A column's `reduce` says how its values are combined.
    pub group_by: Vec<String>,
    /// How single series are drawn. Later entries win.
    pub styles: Vec<SeriesStyle>,
    /// For the type `text`: Markdown, without HTML.
    pub text: String,
}

impl Panel {
    /// Limit (Dashboards): The number of queries of one panel.
    pub const QUERIES_MAX: usize = 64;
}

/// A `graph` over time; a `number`, `gauge`, one of the `bars` or a row of a `table` for each series; or `text`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "the type describes them")]
pub enum PanelType {
    #[default]
    Graph,
    Number,
    Gauge,
    Bars,
    Table,
    Text,
}

/// Series are stacked by their values (`normal`), or by their shares of the sum (`percent`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "the type describes them")]
pub enum Stacking {
    Normal,
    Percent,
}

/// `lines`, `bars` or `points` above a time axis; or `states`: a strip for each series, in the colours of its values.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "the type describes them")]
pub enum DrawStyle {
    Lines,
    Bars,
    Points,
    States,
}

/// The legend is `hidden`, or names only the series that are `non-zero` at some time of the range.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "the type describes them")]
pub enum LegendContent {
    Hidden,
    NonZero,
}

/// The `name` of a series in place of its value, or `both`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "the type describes them")]
pub enum NumberContent {
    Name,
    Both,
}

/// How the points of a series become one value.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "the names say it all")]
pub enum Reduction {
    Last,
    First,
    Min,
    Max,
    Mean,
    Sum,
}

/// A place in the grid of a row, which has 24 columns and lines of 38 pixels.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PanelPosition {
    /// The first column, counted from 0.
    pub x: u16,
    /// The first line, counted from 0.
    pub y: u16,
    /// The width in columns.
    pub w: u16,
    /// The height in lines: at most 100.
    pub h: u16,
}

impl PanelPosition {
    /// The width of the grid.
    pub const COLUMNS: u16 = 24;
    /// A panel may be at most this high.
    pub const HEIGHT_MAX: u16 = 100;
}

/// A query of a panel.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PanelQuery {
    /// PromQL. It may use variables, `$__rate_interval`, `$__interval` and `$__range`.
    pub expr: String,
    /// The name of each series, with labels in double braces: `{{node}} {{device}}`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub legend: String,
    /// Whether it is evaluated only at the end of the time range.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub instant: bool,
}
