//! Finds the feature level that a dashboard needs. A dashboard is stored as JSON, so its newer fields have no tags from which the level
//! could be derived.

use rscaler_model::level::{DASHBOARDS, TAGS};
use serde_json::Value;

// The fields that peers below the level `TAGS` know.
const DASHBOARD: &str = "title cluster range variables rows panel_count";
const VARIABLE: &str = "name title label of values pattern default multi all all_value hidden";
const ROW: &str = "title collapsed panels";
const PANEL: &str =
    "type title description at queries unit decimals min max stack reduce thresholds texts styles text";
const STYLE: &str = "series pattern name color negative dashed unstacked hidden";

/// The feature level that a peer needs to read this layout.
pub(super) fn of(layout: &str) -> u16 {
    let dashboard: Value = serde_json::from_str(layout).unwrap_or_default();
    let is_old = has_only(&dashboard, DASHBOARD)
        && items(&dashboard, "variables").all(|variable| has_only(variable, VARIABLE))
        && items(&dashboard, "rows").all(is_old_row);
    if is_old { DASHBOARDS } else { TAGS }
}

fn is_old_row(row: &Value) -> bool {
    has_only(row, ROW) && items(row, "panels").all(is_old_panel)
}

fn is_old_panel(panel: &Value) -> bool {
    has_only(panel, PANEL) && items(panel, "styles").all(|style| has_only(style, STYLE))
}

fn has_only(object: &Value, fields: &str) -> bool {
    object
        .as_object()
        .is_some_and(|object| object.keys().all(|key| fields.split(' ').any(|field| field == key)))
}

fn items<'a>(object: &'a Value, field: &str) -> impl Iterator<Item = &'a Value> {
    object[field].as_array().into_iter().flatten()
}
