//! Converts one panel.

use rscaler_types::{
    NumberContent, Panel, PanelPosition, PanelType, Reduction, Span, Stacking, ValueMapping,
};
use serde_json::Value;

use crate::json::{list, number, text};
use crate::notes::Notes;
use crate::queries::{self, Target};
use crate::{fields, legacy, styles, table, units};

/// The mean of so few seconds is meant as the present value.
const PRESENT_SECS: u64 = 300;
const RANGE_SECS_MAX: u64 = 3660 * 86_400;

/// A panel that can't be drawn becomes a text that says why, so that the others keep their places.
pub(crate) fn convert(source: &Value, notes: &mut Notes) -> Panel {
    let title = text(&source["title"]).to_string();
    let description = text(&source["description"]).to_string();
    notes.enter_panel(&title);
    let upgraded = legacy::upgrade(source, notes);
    let panel = content(upgraded.as_ref().unwrap_or(source), notes).unwrap_or_else(|why| {
        notes.add(format!("the whole panel: {why}"));
        Panel { kind: PanelType::Text, text: format!("Not imported: {why}."), ..Panel::default() }
    });
    let repeat = text(&source["repeat"]).to_string();
    let per_row = match text(&source["repeatDirection"]) {
        _ if repeat.is_empty() => None,
        "v" => Some(1),
        _ => number(&source["maxPerRow"]).map(|count| (count as u16).clamp(1, PanelPosition::COLUMNS)),
    };
    Panel { title, description, repeat, per_row, ..panel }
}

fn content(source: &Value, notes: &mut Notes) -> Result<Panel, String> {
    let kind = kind(source, notes)?;
    if kind == PanelType::Text {
        let content = text(source["options"].get("content").unwrap_or(&source["content"]));
        notes.add_if(content.contains("</") || content.contains("<img"), "HTML: only Markdown is drawn");
        return Ok(Panel { kind, text: content.to_string(), ..Panel::default() });
    }
    let mut targets = queries::convert(source, notes)?;
    note_unsupported(source, notes);
    let defaults = &source["fieldConfig"]["defaults"];
    let (min, max) = fields::bounds(defaults);
    let mut panel = Panel {
        kind,
        range: range(source, notes),
        unit: units::convert(text(&defaults["unit"]), notes),
        decimals: fields::decimals(defaults),
        min,
        max,
        no_data: fields::no_data(defaults),
        ..Panel::default()
    };
    if shows_thresholds(source, kind) {
        panel.thresholds = fields::thresholds(defaults, notes);
    }
    if kind == PanelType::Graph {
        set_graph_options(source, &mut panel, notes);
    } else {
        set_value_options(source, &mut panel, notes);
    }
    if kind == PanelType::Table {
        table::convert(source, &mut targets, &mut panel, notes);
    } else {
        panel.styles = styles::convert(source, kind, &targets, notes);
        panel.shows = name_series(source, &mut targets, notes).filter(|_| kind == PanelType::Number);
        let transformations = list(&source["transformations"]).iter().filter(|it| it["disabled"] != true);
        transformations.for_each(|it| notes.add_transformation(text(&it["id"])));
    }
    let sums_points = panel.statistics.iter().chain(&panel.reduce).any(|it| *it == Reduction::Sum);
    panel.step = queries::step(source, &targets, sums_points, notes);
    panel.queries = targets.into_iter().map(|it| it.query).collect();
    let reads_range = panel.queries.iter().any(|it| it.expr.contains("__range"));
    if kind != PanelType::Graph
        && !reads_range
        && panel.range.is_some_and(|it| it <= Span::secs(PRESENT_SECS))
    {
        (panel.range, panel.reduce) = (None, None);
    }
    Ok(panel)
}

fn kind(source: &Value, notes: &mut Notes) -> Result<PanelType, String> {
    Ok(match text(&source["type"]) {
        "timeseries" => PanelType::Graph,
        "stat" => PanelType::Number,
        "gauge" => PanelType::Gauge,
        "bargauge" => PanelType::Bars,
        "table" => PanelType::Table,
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

fn range(source: &Value, notes: &mut Notes) -> Option<Span> {
    let written = text(&source["timeFrom"]);
    // For Grafana, `M` is a month.
    let range = written.trim_start_matches("now-").parse().ok().filter(|_| !written.ends_with('M'));
    let range = range.map(|it: Span| it.clamp(Span::secs(10), Span::secs(RANGE_SECS_MAX)));
    notes.add_if(
        range.is_none() && !written.is_empty() || !text(&source["timeShift"]).is_empty(),
        "a time range of its own: it has the dashboard's",
    );
    range
}

fn set_graph_options(source: &Value, panel: &mut Panel, notes: &mut Notes) {
    panel.stack = match text(&source["fieldConfig"]["defaults"]["custom"]["stacking"]["mode"]) {
        "normal" => Some(Stacking::Normal),
        "percent" => Some(Stacking::Percent),
        _ => None,
    };
    let legend = &source["options"]["legend"];
    let is_shown = legend["showLegend"] != false && legend["displayMode"] != "hidden";
    for name in list(&legend["calcs"]).iter().map(text).filter(|_| is_shown) {
        match reduction(name) {
            // Every legend has the last value.
            Some(Reduction::Last) => {}
            Some(statistic) if panel.statistics.contains(&statistic) => {}
            Some(statistic) => panel.statistics.push(statistic),
            None => notes.add(format!("the statistic `{name}` in the legend")),
        }
    }
}

fn set_value_options(source: &Value, panel: &mut Panel, notes: &mut Notes) {
    let reduce = list(&source["transformations"]).iter().find(|it| it["id"] == "reduce");
    let calculations =
        reduce.map_or(&source["options"]["reduceOptions"]["calcs"], |it| &it["options"]["reducers"]);
    let name = text(&calculations[0]);
    notes.add_if(reduction(name).is_none(), format!("the calculation `{name}`: the last value is shown"));
    notes.add_if(list(calculations).len() > 1, "further calculations: only the first is shown");
    panel.reduce = reduction(name).filter(|it| *it != Reduction::Last);

    let mappings = fields::mappings(&source["fieldConfig"]["defaults"], notes);
    let is_word = |it: &ValueMapping| it.from == it.to && it.color.is_empty();
    if mappings.iter().all(is_word) {
        // The first mapping of a value counts.
        panel.texts =
            mappings.into_iter().rev().filter_map(|it| Some((it.from?.to_string(), it.text))).collect();
    } else {
        panel.mappings = mappings;
    }
}

fn reduction(name: &str) -> Option<Reduction> {
    Some(match name {
        "" | "last" | "lastNotNull" => Reduction::Last,
        "first" | "firstNotNull" => Reduction::First,
        "min" => Reduction::Min,
        "max" => Reduction::Max,
        "mean" => Reduction::Mean,
        "sum" => Reduction::Sum,
        _ => return None,
    })
}

/// Turns the display name, or the label that is chosen as the field to show, into legends. Returns what a number shows.
fn name_series(source: &Value, targets: &mut [Target], notes: &mut Notes) -> Option<NumberContent> {
    let name = text(&source["fieldConfig"]["defaults"]["displayName"]);
    match legend_of(name) {
        Some(legend) if legend.is_empty() => {}
        Some(legend) => targets.iter_mut().for_each(|it| it.query.legend.clone_from(&legend)),
        None => notes.add("the display name: series have the names of their legends"),
    }
    let field = text(&source["options"]["reduceOptions"]["fields"]);
    let label = field.trim_matches(['/', '^', '$', '(', ')']);
    let splits_labels = list(&source["transformations"]).iter().any(|it| it["id"] == "labelsToFields");
    let has_labels = splits_labels || targets.iter().all(|it| it.is_table);
    let is_label = label != "Time" && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    match label {
        "" | ".*" | "Value" => {}
        _ if has_labels && is_label => {
            targets.iter_mut().for_each(|it| it.query.legend = format!("{{{{{label}}}}}"));
            return Some(NumberContent::Name);
        }
        _ => notes.add("the choice of a field: the values of all series are shown"),
    }
    match text(&source["options"]["textMode"]) {
        "name" => Some(NumberContent::Name),
        "value_and_name" => Some(NumberContent::Both),
        _ => None,
    }
}

/// Rewrites `${__field.labels.job}` as `{{job}}`. `None` if the name has other variables of fields.
fn legend_of(name: &str) -> Option<String> {
    let mut parts = name.split("${__field.labels.");
    let mut legend = parts.next()?.to_string();
    for part in parts {
        let (label, rest) = part.split_once('}')?;
        legend += &format!("{{{{{label}}}}}{rest}");
    }
    Some(legend).filter(|it| !it.contains("${__"))
}

fn note_unsupported(source: &Value, notes: &mut Notes) {
    let fields = &source["fieldConfig"]["defaults"];
    notes.add_if(!list(&source["links"]).is_empty() || !list(&fields["links"]).is_empty(), "links");
    notes.add_if(source["alert"].is_object(), "the alert: make it a trigger with \"Alert on this\"");
    notes.add_if(
        text(&fields["custom"]["scaleDistribution"]["type"]).contains("log"),
        "the logarithmic axis: it is linear",
    );
    notes.add_if(
        matches!(text(&fields["custom"]["drawStyle"]), "bars" | "points"),
        "bars or points: lines are drawn",
    );
}

/// Nearly every panel has Grafana's default "red from 80", whether it shows that or not.
fn shows_thresholds(source: &Value, kind: PanelType) -> bool {
    let defaults = &source["fieldConfig"]["defaults"];
    match kind {
        PanelType::Graph => !matches!(text(&defaults["custom"]["thresholdsStyle"]["mode"]), "" | "off"),
        PanelType::Table => fields::colors_cells(defaults),
        _ => {
            source["options"]["colorMode"] != "none"
                && !text(&source["type"]).contains("piechart")
                && matches!(text(&defaults["color"]["mode"]), "" | "thresholds")
        }
    }
}
