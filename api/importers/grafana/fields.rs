//! Reads what Grafana calls the configuration of a field: how the values of a panel, a series or a column are written and coloured.

use rscaler_types::{DrawStyle, PanelThreshold, ValueMapping};
use serde_json::Value;

use crate::json::{list, number, text};
use crate::notes::Notes;
use crate::units;

/// Sets the properties of an override in `fields`, which has the shape of a panel's `fieldConfig.defaults`.
pub(crate) fn apply(fields: &mut Value, properties: &Value, notes: &mut Notes) {
    for property in list(properties) {
        let id = text(&property["id"]);
        notes.add_if(id == "links" && !list(&property["value"]).is_empty(), "links");
        let mut place = &mut *fields;
        for name in id.splitn(3, '.') {
            if !place.is_object() {
                *place = serde_json::json!({});
            }
            place = &mut place[name];
        }
        *place = property["value"].clone();
    }
}

pub(crate) fn draw_style(custom: &Value) -> Option<DrawStyle> {
    match text(&custom["drawStyle"]) {
        "line" => Some(DrawStyle::Lines),
        "bars" => Some(DrawStyle::Bars),
        "points" => Some(DrawStyle::Points),
        _ => None,
    }
}

pub(crate) fn decimals(fields: &Value) -> Option<u8> {
    number(&fields["decimals"]).map(|decimals| (decimals as u8).min(20))
}

/// The minimum, and the maximum if it is above the minimum.
pub(crate) fn bounds(fields: &Value) -> (Option<f64>, Option<f64>) {
    let min = number(&fields["min"]);
    (min, number(&fields["max"]).filter(|max| min.is_none_or(|min| min < *max)))
}

/// Returns the unit of a series or a column. It is empty if the override gives none, so that the panel's unit applies.
pub(crate) fn own_unit(fields: &Value, notes: &mut Notes) -> String {
    let given = text(&fields["unit"]);
    let unit = units::convert(given, notes);
    if unit.is_empty() && !given.is_empty() { "short".to_string() } else { unit }
}

/// Returns the display mode of a table's cells, or an empty text if `fields` does not set one.
pub(crate) fn cell_mode(fields: &Value) -> &str {
    let custom = &fields["custom"];
    text(custom["cellOptions"].get("type").unwrap_or(&custom["displayMode"]))
}

/// The colours of a bar that is full at `whole`. A continuous scale becomes three steps.
pub(crate) fn colors_of_bar(fields: &Value, whole: f64, notes: &mut Notes) -> Vec<PanelThreshold> {
    let colors: &[&str] = match text(&fields["color"]["mode"]) {
        "" | "thresholds" if !list(&fields["thresholds"]["steps"]).is_empty() => {
            return thresholds(fields, notes);
        }
        "continuous-GrYlRd" => &["green", "yellow", "red"],
        "continuous-RdYlGr" => &["red", "yellow", "green"],
        _ => &["blue"],
    };
    let starts = [None, Some(whole * 0.4), Some(whole * 0.75)];
    colors.iter().zip(starts).map(|(color, from)| PanelThreshold { from, color: (*color).into() }).collect()
}

/// Whether the cells of a table are coloured.
pub(crate) fn colors_cells(fields: &Value) -> bool {
    let mode = cell_mode(fields);
    let follows_thresholds = matches!(text(&fields["color"]["mode"]), "" | "thresholds");
    follows_thresholds && (mode.contains("color") || mode.contains("gauge"))
}

pub(crate) fn thresholds(fields: &Value, notes: &mut Notes) -> Vec<PanelThreshold> {
    let source = &fields["thresholds"];
    let mut start = 0.0;
    let mut length = None;
    if source["mode"] == "percentage" {
        let (min, max) = bounds(fields);
        let Some(max) = max.or(units::whole(text(&fields["unit"]))) else {
            notes.add("thresholds in percent, because there is no maximum");
            return Vec::new();
        };
        start = min.unwrap_or(0.0);
        length = Some(max - start);
    }
    let mut thresholds = Vec::new();
    for (position, step) in list(&source["steps"]).iter().enumerate() {
        let from = match number(&step["value"]) {
            // The first step is the base, whatever its value is.
            _ if position == 0 => None,
            Some(value) => Some(length.map_or(value, |length| start + length * value / 100.0)),
            None => continue,
        };
        let color = color(text(&step["color"])).unwrap_or_else(|| "gray".into());
        thresholds.push(PanelThreshold { from, color });
    }
    thresholds
}

pub(crate) fn mappings(fields: &Value, notes: &mut Notes) -> Vec<ValueMapping> {
    let mut all = Vec::new();
    for source in list(&fields["mappings"]) {
        let options = &source["options"];
        match text(&source["type"]) {
            "value" => {
                for (value, result) in options.as_object().into_iter().flatten() {
                    all.push(value_mapping(value, result));
                }
            }
            "range" => {
                all.push(range_mapping(number(&options["from"]), number(&options["to"]), &options["result"]))
            }
            // The function `no_data` converts the mapping for missing values.
            "special" if matches!(text(&options["match"]), "null" | "null+nan") => {}
            // Before Grafana 8, the type was a number.
            "" if source["type"] == 2 => {
                all.push(range_mapping(number(&source["from"]), number(&source["to"]), source))
            }
            "" if source["value"].is_number() => {
                all.push(value_mapping(&source["value"].to_string(), source))
            }
            "" if source["value"] == "null" => {}
            "" => all.push(value_mapping(text(&source["value"]), source)),
            other => notes.add(format!("words for values of the type `{other}`")),
        }
    }
    for (value, word) in ["0", "1"].into_iter().zip(units::words(text(&fields["unit"]))) {
        all.push(ValueMapping { text: (*word).to_string(), ..value_mapping(value, &Value::Null) });
    }
    all.retain(|mapping| mapping.from.or(mapping.to).is_some() || !mapping.equals.is_empty());
    all.retain(|mapping| mapping.from.zip(mapping.to).is_none_or(|(from, to)| from <= to));
    all.retain(|mapping| !mapping.text.is_empty() || !mapping.color.is_empty());
    all
}

fn value_mapping(value: &str, result: &Value) -> ValueMapping {
    match value.trim().parse().ok().filter(|number: &f64| number.is_finite()) {
        Some(number) => range_mapping(Some(number), Some(number), result),
        None => ValueMapping { equals: value.to_string(), ..range_mapping(None, None, result) },
    }
}

fn range_mapping(from: Option<f64>, to: Option<f64>, result: &Value) -> ValueMapping {
    ValueMapping {
        from,
        to,
        equals: String::new(),
        text: text(&result["text"]).to_string(),
        color: color(text(&result["color"])).unwrap_or_default(),
    }
}

/// Returns the text to show in place of a missing value, if it differs in meaning from "No data".
pub(crate) fn no_data(fields: &Value) -> String {
    let mapped = list(&fields["mappings"]).iter().map(|mapping| match text(&mapping["options"]["match"]) {
        "null" | "null+nan" => &mapping["options"]["result"]["text"],
        _ if mapping["value"] == "null" || mapping["from"] == "null" => &mapping["text"],
        _ => &Value::Null,
    });
    let mut words = mapped.chain([&fields["noValue"]]).map(text);
    words.find(|word| !matches!(*word, "" | "-" | "N/A" | "n/a")).unwrap_or_default().to_string()
}

/// Reads `semi-dark-red`, `#f00`, `#ff000080` and `rgba(255, 0, 0, 0.5)`. Shades and opacity are dropped.
pub(crate) fn color(written: &str) -> Option<String> {
    if let Some(digits) =
        written.strip_prefix('#').filter(|digits| digits.chars().all(|c| c.is_ascii_hexdigit()))
    {
        let doubled: String = digits.chars().flat_map(|digit| [digit, digit]).collect();
        return Some(format!("#{}", digits.get(..6).or(doubled.get(..6))?.to_ascii_lowercase()));
    }
    if let Some(parts) = written.strip_prefix("rgb(").or(written.strip_prefix("rgba(")) {
        let mut parts = parts.split([',', ')']).map(|part| part.trim().parse::<u8>().ok());
        return Some(format!("#{:02x}{:02x}{:02x}", parts.next()??, parts.next()??, parts.next()??));
    }
    written.rsplit('-').next().filter(|hue| PanelThreshold::COLORS.contains(hue)).map(String::from)
}
