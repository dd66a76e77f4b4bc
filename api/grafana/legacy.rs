//! Rewrites the panels `graph` and `singlestat`, which many published dashboards still have, as their successors.

use serde_json::{Value, json};

use crate::json::{list, number, text};
use crate::notes::Notes;

/// `None` if it is of another type.
pub(crate) fn upgrade(old: &Value, notes: &mut Notes) -> Option<Value> {
    let changed = match text(&old["type"]) {
        "graph" => graph(old, notes),
        "singlestat" | "grafana-singlestat-panel" => singlestat(old, notes),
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
    let colors = colors.map(|(alias, color)| series_override(&json!({"alias": alias, "color": color})));
    let overrides: Vec<_> = colors.chain(list(&old["seriesOverrides"]).iter().map(series_override)).collect();
    let custom = json!({
        "stacking": {"mode": stacking},
        "drawStyle": if old["lines"] == false { "bars" } else { "line" },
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
    json!({"type": "timeseries", "fieldConfig": {"defaults": defaults, "overrides": overrides}})
}

fn series_override(old: &Value) -> Value {
    let properties = [
        (old["color"].is_string(), "color", json!({"fixedColor": old["color"]})),
        (old["transform"].is_string(), "custom.transform", old["transform"].clone()),
        (old["dashes"] == true, "custom.lineStyle", json!({"fill": "dash"})),
        (old["stack"] == false, "custom.stacking", json!({"mode": "none"})),
        (old["stack"] == true || old["stack"].is_string(), "custom.stacking", json!({"mode": "normal"})),
        (old["yaxis"] == 2, "custom.axisPlacement", json!("right")),
    ];
    let given = properties.into_iter().filter(|(is_given, ..)| *is_given);
    let properties: Vec<_> = given.map(|(_, id, value)| json!({"id": id, "value": value})).collect();
    let by = if text(&old["alias"]).starts_with('/') { "byRegexp" } else { "byName" };
    json!({"matcher": {"id": by, "options": old["alias"]}, "properties": properties})
}

fn singlestat(old: &Value, notes: &mut Notes) -> Value {
    let has_affix = !text(&old["prefix"]).is_empty() || !text(&old["postfix"]).is_empty();
    notes.add_if(has_affix, "the text before and after the value");
    let is_gauge = old["gauge"]["show"] == true;
    let gauge = if is_gauge { &old["gauge"] } else { &Value::Null };
    let limits = text(&old["thresholds"]);
    let is_colored =
        !limits.is_empty() && (is_gauge || old["colorValue"] == true || old["colorBackground"] == true);
    let steps = [""].into_iter().chain(limits.split(',')).zip(list(&old["colors"]));
    let steps: Vec<_> = steps.map(|(value, color)| json!({"value": value, "color": color})).collect();
    let calculation = match text(&old["valueName"]) {
        "" | "avg" => "mean",
        "current" => "last",
        "total" => "sum",
        other => other,
    };
    let defaults = json!({
        "unit": old["format"],
        "decimals": old["decimals"],
        "min": gauge["minValue"],
        "max": gauge["maxValue"],
        "thresholds": {"steps": steps},
        "mappings": if old["mappingType"] == 2 { json!([{"type": "range"}]) } else { old["valueMaps"].clone() },
    });
    json!({
        "type": if is_gauge { "gauge" } else { "stat" },
        "options": {"reduceOptions": {"calcs": [calculation], "fields": old["tableColumn"]}, "colorMode": if is_colored { "value" } else { "none" }},
        "fieldConfig": {"defaults": defaults},
    })
}
