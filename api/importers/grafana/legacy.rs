//! Rewrites the panels `graph`, `singlestat` and `table-old`, which many published dashboards still have, as their successors.

use serde_json::{Value, json};

use crate::heatmap;
use crate::json::{list, number, text};
use crate::notes::Notes;

/// Returns the type of a panel. Before Grafana 7, the type that is now called `table-old` was called `table`.
pub(crate) fn kind(panel: &Value) -> &str {
    match text(&panel["type"]) {
        "table" if panel["styles"].is_array() && panel["fieldConfig"]["overrides"][0].is_null() => {
            "table-old"
        }
        other => other,
    }
}

/// Rewrites an old panel or a heatmap in the current format. Returns `None` if the panel needs no rewriting.
pub(crate) fn upgrade(old: &Value, notes: &mut Notes) -> Option<Value> {
    let changed = match kind(old) {
        "graph" => graph(old, notes),
        "singlestat" | "grafana-singlestat-panel" => singlestat(old, notes),
        "table-old" => table(old),
        "heatmap" => heatmap::as_graph(old, notes),
        "grafana-piechart-panel" => pie(old),
        _ if old["options"]["fieldOptions"].is_object() && old["options"]["reduceOptions"].is_null() => {
            field_options(old)
        }
        _ => return None,
    };
    let mut new = old.as_object()?.clone();
    new.extend(changed.as_object()?.clone());
    Some(new.into())
}

fn graph(old: &Value, notes: &mut Notes) -> Value {
    notes.add_if(!matches!(text(&old["xaxis"]["mode"]), "" | "time"), "an x-axis that is not the time");
    let axis = &old["yaxes"][0];
    let stacking = match (old["stack"] == true, old["percentage"] == true) {
        (true, true) => "percent",
        (true, false) => "normal",
        (false, _) => "none",
    };
    let lines = list(&old["thresholds"]).iter().map(|line| {
        let color = match text(&line["colorMode"]) {
            "ok" => "green",
            "warning" => "orange",
            _ => "red",
        };
        json!({"value": line["value"], "color": color})
    });
    let steps: Vec<_> = [json!({})].into_iter().chain(lines).collect();
    let colors = old["aliasColors"].as_object().into_iter().flatten();
    let colors = colors.map(|(alias, color)| json!({"alias": alias, "color": color}));
    let overrides = colors.chain(list(&old["seriesOverrides"]).iter().cloned());
    let overrides: Vec<_> = overrides.map(|series| series_override(&series, old)).collect();
    let statistics: Vec<_> = ["min", "max", "avg", "total"]
        .into_iter()
        .filter(|name| shows_statistic(&old["legend"], name))
        .map(calculation)
        .collect();
    let custom = json!({
        "stacking": {"mode": stacking},
        "drawStyle": draw_style(old),
        "scaleDistribution": {"type": if number(&axis["logBase"]) > Some(1.0) { "log" } else { "linear" }},
        "thresholdsStyle": {"mode": if steps.len() > 1 { "line" } else { "off" }},
    });
    let defaults = json!({
        "unit": axis.get("format").unwrap_or(&old["y_formats"][0]),
        "min": axis["min"],
        "max": axis["max"],
        "decimals": old["decimals"],
        "thresholds": {"steps": steps},
        "custom": custom,
    });
    json!({
        "type": "timeseries",
        "options": {"legend": {"calcs": statistics, "showLegend": old["legend"]["show"], "hideZero": old["legend"]["hideZero"]}},
        "fieldConfig": {"defaults": defaults, "overrides": overrides},
    })
}

fn shows_statistic(legend: &Value, name: &str) -> bool {
    legend["values"] == true && legend[name] == true
}

/// An old graph can draw several styles at once. A line with points is still a line.
fn draw_style(old: &Value) -> Option<&'static str> {
    if old["lines"] == true {
        Some("line")
    } else if old["bars"] == true {
        Some("bars")
    } else {
        (old["lines"] == false && old["points"] == true).then_some("points")
    }
}

fn series_override(old: &Value, graph: &Value) -> Value {
    let is_right = number(&old["yaxis"]) == Some(2.0);
    let right = &graph["yaxes"][1];
    let properties = [
        (old["color"].is_string(), "color", json!({"fixedColor": old["color"]})),
        (old["transform"].is_string(), "custom.transform", old["transform"].clone()),
        (draw_style(old).is_some(), "custom.drawStyle", json!(draw_style(old))),
        (old["dashes"] == true, "custom.lineStyle", json!({"fill": "dash"})),
        (old["stack"] == false, "custom.stacking", json!({"mode": "none"})),
        (old["stack"] == true || old["stack"].is_string(), "custom.stacking", json!({"mode": "normal"})),
        (is_right, "custom.axisPlacement", json!("right")),
        (is_right, "unit", right.get("format").unwrap_or(&graph["y_formats"][1]).clone()),
        (is_right, "min", right["min"].clone()),
        (is_right, "max", right["max"].clone()),
    ];
    override_of(&old["alias"], properties)
}

/// Builds the override for a name or a `/pattern/`. Each item of `properties` has whether the property is set, its id and its value.
fn override_of(name: &Value, properties: impl IntoIterator<Item = (bool, &'static str, Value)>) -> Value {
    let given = properties.into_iter().filter(|(is_given, ..)| *is_given);
    let properties: Vec<_> = given.map(|(_, id, value)| json!({"id": id, "value": value})).collect();
    let by = if text(name).starts_with('/') { "byRegexp" } else { "byName" };
    json!({"matcher": {"id": by, "options": name}, "properties": properties})
}

fn singlestat(old: &Value, notes: &mut Notes) -> Value {
    let postfix = text(&old["postfix"]).trim();
    let is_unit = !postfix.is_empty() && matches!(text(&old["format"]), "" | "none" | "short");
    let loses_text = !text(&old["prefix"]).is_empty() || !postfix.is_empty() && !is_unit;
    notes.add_if(loses_text, "the text before or after the value");
    let is_gauge = old["gauge"]["show"] == true;
    let gauge = if is_gauge { &old["gauge"] } else { &Value::Null };
    let limits = text(&old["thresholds"]);
    let is_colored =
        !limits.is_empty() && (is_gauge || old["colorValue"] == true || old["colorBackground"] == true);
    let steps = [""].into_iter().chain(limits.split(',')).zip(list(&old["colors"]));
    let steps: Vec<_> = steps.map(|(value, color)| json!({"value": value, "color": color})).collect();
    let defaults = json!({
        "unit": if is_unit { json!(format!("suffix:{postfix}")) } else { old["format"].clone() },
        "decimals": old["decimals"],
        "min": gauge["minValue"],
        "max": gauge["maxValue"],
        "thresholds": {"steps": steps},
        "mappings": mappings(old),
    });
    json!({
        "type": if is_gauge { "gauge" } else { "stat" },
        "options": {
            "reduceOptions": {"calcs": [calculation(text(&old["valueName"]))], "fields": old["tableColumn"]},
            "colorMode": if is_colored { "value" } else { "none" },
            "graphMode": if old["sparkline"]["show"] == true { "area" } else { "none" },
            "textMode": if old["valueName"] == "name" { "name" } else { "auto" },
        },
        "fieldConfig": {"defaults": defaults},
    })
}

/// In Grafana 6, numbers and gauges had their unit, limits and calculation in `fieldOptions`.
fn field_options(old: &Value) -> Value {
    let given = &old["options"]["fieldOptions"];
    let thresholds = field_option(old, "thresholds");
    let defaults = json!({
        "unit": field_option(old, "unit"),
        "decimals": field_option(old, "decimals"),
        "min": field_option(old, "min"),
        "max": field_option(old, "max"),
        "mappings": field_option(old, "mappings"),
        "thresholds": if thresholds.is_array() { json!({"steps": thresholds}) } else { thresholds.clone() },
    });
    let overrides = old["fieldConfig"].get("overrides").unwrap_or(&given["overrides"]);
    json!({
        "options": {
            "reduceOptions": {"calcs": given["calcs"]},
            "colorMode": old["options"]["colorMode"],
            "graphMode": old["options"]["graphMode"],
            "textMode": old["options"]["textMode"],
        },
        "fieldConfig": {"defaults": defaults, "overrides": overrides},
    })
}

/// Finds an option in any of the places in which versions of Grafana have kept it.
fn field_option<'a>(old: &'a Value, name: &str) -> &'a Value {
    let given = &old["options"]["fieldOptions"];
    let places = [&old["fieldConfig"]["defaults"], &given["defaults"], given];
    places.into_iter().find_map(|place| place.get(name)).unwrap_or(&Value::Null)
}

fn pie(old: &Value) -> Value {
    let options =
        json!({"reduceOptions": {"calcs": [calculation(old["valueName"].as_str().unwrap_or("current"))]}});
    json!({"options": options, "fieldConfig": {"defaults": {"unit": old["format"], "decimals": old["decimals"]}}})
}

fn table(old: &Value) -> Value {
    // The order is reversed, because the first matching style wins in an old table, and the last matching override wins in a new one.
    let overrides: Vec<_> = list(&old["styles"]).iter().rev().map(column_override).collect();
    let is_reduced = old["transform"] == "timeseries_aggregations";
    let columns = if is_reduced { list(&old["columns"]) } else { &[] };
    let calculations: Vec<_> = columns.iter().map(|column| calculation(text(&column["value"]))).collect();
    let options = json!({"reduceOptions": {"calcs": calculations}});
    json!({"type": "table", "options": options, "fieldConfig": {"overrides": overrides}})
}

fn column_override(style: &Value) -> Value {
    let limits = [&Value::Null].into_iter().chain(list(&style["thresholds"]));
    let steps =
        limits.zip(list(&style["colors"])).map(|(value, color)| json!({"value": value, "color": color}));
    let is_colored = style["colorMode"].is_string() && !list(&style["thresholds"]).is_empty();
    let unit = if style["type"] == "date" { json!("dateTimeAsIso") } else { style["unit"].clone() };
    let properties = [
        (true, "custom.hidden", json!(style["type"] == "hidden")),
        (true, "displayName", style["alias"].clone()),
        (true, "unit", unit),
        (true, "decimals", style["decimals"].clone()),
        (style["type"] == "string", "mappings", mappings(style)),
        (is_colored, "custom.displayMode", json!("color-text")),
        (is_colored, "thresholds", json!({"steps": steps.collect::<Vec<_>>()})),
    ];
    override_of(&style["pattern"], properties)
}

fn mappings(old: &Value) -> Value {
    if old["mappingType"] == 2 {
        list(&old["rangeMaps"]).iter().map(range_mapping).collect()
    } else {
        old["valueMaps"].clone()
    }
}

fn range_mapping(mapping: &Value) -> Value {
    json!({"type": 2, "from": mapping["from"], "to": mapping["to"], "text": mapping["text"]})
}

/// Converts the old name of a calculation to its current name.
fn calculation(old: &str) -> &str {
    match old {
        "" | "avg" => "mean",
        "current" | "name" => "last",
        "total" => "sum",
        other => other,
    }
}
