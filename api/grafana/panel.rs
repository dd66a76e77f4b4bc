//! Converts one panel.

use std::collections::BTreeMap;

use rscaler_types::{Panel, PanelQuery, PanelThreshold, PanelType, Reduction, Span, Stacking};
use serde_json::Value;

use crate::json::{list, number, text};
use crate::notes::Notes;
use crate::{legacy, styles, units, variables};

/// A panel that can't be drawn becomes a text that says why, so that the others keep their places.
pub(crate) fn convert(source: &Value, notes: &mut Notes) -> Panel {
    let (title, description) = (text(&source["title"]).to_string(), text(&source["description"]).to_string());
    notes.enter(format!("panel \"{title}\""));
    let upgraded = legacy::upgrade(source, notes);
    let panel = content(upgraded.as_ref().unwrap_or(source), notes).unwrap_or_else(|why| {
        notes.add(format!("the whole panel: {why}"));
        Panel { kind: PanelType::Text, text: format!("Not imported: {why}."), ..Panel::default() }
    });
    Panel { title, description, ..panel }
}

fn content(source: &Value, notes: &mut Notes) -> Result<Panel, String> {
    let kind = kind(source, notes)?;
    if kind == PanelType::Text {
        let content = text(source["options"].get("content").unwrap_or(&source["content"]));
        notes.add_if(content.contains("</") || content.contains("<img"), "HTML: only Markdown is drawn");
        return Ok(Panel { kind, text: content.to_string(), ..Panel::default() });
    }
    let queries = queries(source, notes)?;
    note_unsupported(source, notes);
    let fields = &source["fieldConfig"]["defaults"];
    let (min, max) = (number(&fields["min"]), number(&fields["max"]));
    let mut panel = Panel {
        kind,
        queries,
        unit: units::convert(text(&fields["unit"]), notes),
        decimals: number(&fields["decimals"]).map(|decimals| (decimals as u8).min(20)),
        min,
        max: max.filter(|max| min.is_none_or(|min| min < *max)),
        texts: texts(fields, notes),
        styles: styles::convert(list(&source["fieldConfig"]["overrides"]), notes),
        ..Panel::default()
    };
    if kind == PanelType::Graph {
        panel.stack = match text(&fields["custom"]["stacking"]["mode"]) {
            "normal" => Some(Stacking::Normal),
            "percent" => Some(Stacking::Percent),
            _ => None,
        };
    } else {
        // The mean of the last seconds is meant as the present value.
        let is_present = text(&source["timeFrom"]).parse().is_ok_and(|Span(range)| range.as_secs() <= 300);
        panel.reduce = reduction(&source["options"]["reduceOptions"], notes).filter(|_| !is_present);
    }
    if shows_thresholds(source, kind) {
        panel.thresholds = thresholds(&fields["thresholds"], &panel, notes);
    }
    Ok(panel)
}

fn kind(source: &Value, notes: &mut Notes) -> Result<PanelType, String> {
    Ok(match text(&source["type"]) {
        "timeseries" => PanelType::Graph,
        "stat" => PanelType::Number,
        "gauge" => PanelType::Gauge,
        "bargauge" => PanelType::Bars,
        "table" | "table-old" => PanelType::Table,
        "text" => PanelType::Text,
        kind @ ("piechart" | "grafana-piechart-panel") => {
            notes.add(format!("the type `{kind}`: it is drawn as bars"));
            PanelType::Bars
        }
        kind @ ("barchart" | "state-timeline" | "status-history") => {
            notes.add(format!("the type `{kind}`: it is drawn as a graph"));
            PanelType::Graph
        }
        _ if source["libraryPanel"].is_object() => {
            return Err("it is in Grafana's library; export the dashboard for another instance".to_string());
        }
        kind => return Err(format!("there are no panels of the type `{kind}`")),
    })
}

fn queries(source: &Value, notes: &mut Notes) -> Result<Vec<PanelQuery>, String> {
    let mut queries = Vec::new();
    for target in list(&source["targets"]) {
        let expr = text(&target["expr"]).trim();
        let store =
            [target, source].map(|it| text(&it["datasource"]["type"])).into_iter().find(|it| !it.is_empty());
        if target["hide"] == true {
            notes.add("queries that are switched off");
        } else if let Some(store) = store.filter(|store| !speaks_promql(store)) {
            notes.add(format!("queries of the data source `{store}`"));
        } else if expr.is_empty() {
            notes.add("queries without PromQL");
        } else if queries.len() == Panel::QUERIES_MAX {
            notes.add("the queries after the first 64");
        } else {
            variables::note_unknown(expr, notes);
            notes.add_if(
                target["format"] == "heatmap",
                "the format `heatmap`: each bucket includes the lower ones",
            );
            let legend = Some(text(&target["legendFormat"])).filter(|legend| *legend != "__auto");
            let instant = target["instant"] == true && target["range"] != true;
            queries.push(PanelQuery {
                expr: with_window(
                    expr,
                    [target, source].iter().any(|it| !text(&it["interval"]).is_empty()),
                    notes,
                ),
                legend: legend.unwrap_or_default().into(),
                instant,
            });
        }
    }
    if queries.is_empty() { Err("it has no query in PromQL".to_string()) } else { Ok(queries) }
}

/// Without its minimum step, `$__interval` may be too short for a rate.
fn with_window(expr: &str, has_minimum: bool, notes: &mut Notes) -> String {
    let wider =
        expr.replace("[${__interval}]", "[$__interval]").replace("[$__interval]", "[$__rate_interval]");
    notes.add_if(has_minimum && wider != expr, "`[$__interval]` with a minimum: it is `[$__rate_interval]`");
    if has_minimum { wider } else { expr.to_string() }
}

/// `datasource` is the type of a panel whose queries have several.
fn speaks_promql(store: &str) -> bool {
    store == "datasource"
        || store.contains("prometheus")
        || store.contains("victoriametrics") && !store.contains("logs")
}

pub(crate) fn note_repeat(source: &Value, notes: &mut Notes) {
    let variable = text(&source["repeat"]);
    notes.add_if(
        !variable.is_empty(),
        format!("a copy for each value of `${variable}`: there is one for all chosen values"),
    );
}

fn note_unsupported(source: &Value, notes: &mut Notes) {
    note_repeat(source, notes);
    for transformation in list(&source["transformations"]).iter().filter(|it| it["disabled"] != true) {
        notes.add(format!(
            "the transformation `{}`: the results are shown as they come",
            text(&transformation["id"])
        ));
    }
    let (fields, has) = (&source["fieldConfig"]["defaults"], |value: &Value| !text(value).is_empty());
    let has_interval = list(&source["targets"]).iter().chain([source]).any(|it| has(&it["interval"]));
    notes.add_if(has_interval, "the minimum step: it follows the time range and the counters");
    notes.add_if(
        has(&source["timeFrom"]) || has(&source["timeShift"]),
        "a time range of its own: it has the dashboard's",
    );
    notes.add_if(!list(&source["links"]).is_empty() || !list(&fields["links"]).is_empty(), "links");
    notes.add_if(source["alert"].is_object(), "the alert: make it a trigger with \"Alert on this\"");
    notes.add_if(has(&fields["displayName"]), "the display name: series have the names of their legends");
    notes.add_if(
        source["options"]["textMode"] == "name",
        "the name in place of the value: the value is shown",
    );
    notes.add_if(!list(&source["styles"]).is_empty(), "the names and units of columns");
    notes.add_if(
        text(&fields["custom"]["scaleDistribution"]["type"]).contains("log"),
        "the logarithmic axis: it is linear",
    );
    notes.add_if(
        matches!(text(&fields["custom"]["drawStyle"]), "bars" | "points"),
        "bars or points: lines are drawn",
    );
    notes.add_if(!list(&source["options"]["legend"]["calcs"]).is_empty(), "statistics in the legend");
}

fn reduction(options: &Value, notes: &mut Notes) -> Option<Reduction> {
    let is_chosen = !matches!(text(&options["fields"]), "" | "/.*/" | "/^Value$/" | "Value");
    notes.add_if(is_chosen, "the choice of a field: the values of all series are shown");
    match text(&options["calcs"][0]) {
        "" | "last" | "lastNotNull" => None,
        "first" | "firstNotNull" => Some(Reduction::First),
        "min" => Some(Reduction::Min),
        "max" => Some(Reduction::Max),
        "mean" => Some(Reduction::Mean),
        "sum" => Some(Reduction::Sum),
        other => {
            notes.add(format!("the calculation `{other}`: the last value is shown"));
            None
        }
    }
}

/// Nearly every panel has Grafana's default "red from 80", whether it shows that or not.
fn shows_thresholds(source: &Value, kind: PanelType) -> bool {
    let fields = &source["fieldConfig"]["defaults"];
    let custom = &fields["custom"];
    match kind {
        PanelType::Graph => !matches!(text(&custom["thresholdsStyle"]["mode"]), "" | "off"),
        PanelType::Table => [&custom["cellOptions"]["type"], &custom["displayMode"]]
            .iter()
            .any(|it| text(it).contains("color")),
        _ => {
            source["options"]["colorMode"] != "none"
                && matches!(text(&fields["color"]["mode"]), "" | "thresholds")
        }
    }
}

fn thresholds(source: &Value, panel: &Panel, notes: &mut Notes) -> Vec<PanelThreshold> {
    let (mut start, mut length) = (0.0, None);
    if source["mode"] == "percentage" {
        let Some(max) = panel.max.or(units::whole(&panel.unit)) else {
            notes.add("thresholds in percent, because there is no maximum");
            return Vec::new();
        };
        start = panel.min.unwrap_or(0.0);
        length = Some(max - start);
    }
    let step = |(position, step): (usize, &Value)| {
        // The first step is the base, whatever its value is.
        let from = if position == 0 { None } else { Some(number(&step["value"])?) };
        let from = from.map(|from| length.map_or(from, |length| start + length * from / 100.0));
        Some(PanelThreshold {
            from,
            color: styles::color(text(&step["color"])).unwrap_or_else(|| "gray".into()),
        })
    };
    list(&source["steps"]).iter().enumerate().filter_map(step).collect()
}

fn texts(fields: &Value, notes: &mut Notes) -> BTreeMap<String, String> {
    note_missing(&fields["noValue"], notes);
    let mut all = units::words(text(&fields["unit"]));
    let mut add = |value: Option<f64>, word: &Value| {
        all.extend(
            value.filter(|_| !text(word).is_empty()).map(|value| (value.to_string(), text(word).to_string())),
        );
    };
    for mapping in list(&fields["mappings"]) {
        match (text(&mapping["type"]), mapping["options"].as_object()) {
            ("value", Some(options)) => {
                for (value, result) in options {
                    add(value.parse().ok(), &result["text"]);
                    notes.add_if(
                        result["color"].is_string(),
                        "colours for single values: the thresholds decide",
                    );
                }
            }
            ("special", _) => note_missing(&mapping["options"]["result"]["text"], notes),
            ("", _) if mapping["value"] == "null" => note_missing(&mapping["text"], notes),
            ("", _) if mapping["type"] != 2 => add(number(&mapping["value"]), &mapping["text"]),
            _ => notes.add("words for ranges of values: the numbers are shown"),
        }
    }
    all
}

fn note_missing(word: &Value, notes: &mut Notes) {
    let says_more = !matches!(text(word), "" | "-" | "N/A" | "n/a");
    notes.add_if(says_more, format!("{word} in place of a missing value: it shows that there is no data"));
}
