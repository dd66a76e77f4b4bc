//! Converts one panel.

use rscaler_types::{
    DrawStyle, LegendContent, NumberContent, Panel, PanelPosition, PanelType, Reduction, Span, Stacking,
    ValueMapping,
};
use serde_json::Value;

use crate::error::PanelError;
use crate::json::{list, number, text};
use crate::notes::Notes;
use crate::queries::{self, Target};
use crate::{fields, legacy, options, styles, table, units};

/// A panel other than a graph whose own time range is at most this long is taken to show the current value.
const PRESENT_SECS: u64 = 300;
const RANGE_SECS_MAX: u64 = 3660 * 86_400;

/// A panel that can't be drawn becomes a text that says why, so that the others keep their places.
pub(crate) fn convert(source: &Value, notes: &mut Notes) -> Panel {
    let title = text(&source["title"]).to_string();
    let description = text(&source["description"]).to_string();
    notes.enter_panel(&title);
    let upgraded = legacy::upgrade(source, notes);
    let converted = content(upgraded.as_ref().unwrap_or(source), notes);
    if converted.is_ok() {
        options::note_unknown_of_panel(legacy::kind(source), source, notes);
    }
    let panel = converted.unwrap_or_else(|why| {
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

fn content(source: &Value, notes: &mut Notes) -> Result<Panel, PanelError> {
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
        range: span(&source["timeFrom"], "time range", notes),
        shift: span(&source["timeShift"], "time shift", notes),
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
        let shows = name_series(source, &mut targets, notes);
        if kind == PanelType::Number {
            panel.shows = shows;
        }
        for transformation in list(&source["transformations"])
            .iter()
            .filter(|transformation| transformation["disabled"] != true)
        {
            match text(&transformation["id"]) {
                "renameByRegex" => panel.styles.extend(styles::renaming(&transformation["options"])),
                "reduce" if kind != PanelType::Graph => {}
                other => notes.add_transformation(other),
            }
        }
    }
    // Grafana draws a sparkline unless it is switched off or there is only one point. A panel that shows a name gets none.
    if source["type"] == "stat"
        && source["options"]["graphMode"] != "none"
        && panel.shows != Some(NumberContent::Name)
        && targets.iter().any(|target| !target.query.instant && !target.is_table)
    {
        panel.draw = Some(DrawStyle::Lines);
    }
    let sums_points =
        panel.statistics.iter().chain(&panel.reduce).any(|reduction| *reduction == Reduction::Sum);
    panel.step = queries::step(source, &targets, sums_points, notes);
    panel.queries = targets.into_iter().map(|target| target.query).collect();
    let reads_range = panel.queries.iter().any(|query| query.expr.contains("__range"));
    if kind != PanelType::Graph
        && !reads_range
        && panel.range.is_some_and(|range| range <= Span::secs(PRESENT_SECS))
    {
        panel.range = None;
        panel.reduce = None;
    }
    Ok(panel)
}

fn kind(source: &Value, notes: &mut Notes) -> Result<PanelType, PanelError> {
    Ok(match text(&source["type"]) {
        "timeseries" => PanelType::Graph,
        "stat" => PanelType::Number,
        "gauge" => PanelType::Gauge,
        "bargauge" => PanelType::Bars,
        "table" => PanelType::Table,
        "text" => PanelType::Text,
        "state-timeline" | "status-history" => PanelType::Graph,
        // Results without times have no place on a time axis.
        "barchart" if list(&source["targets"]).iter().all(is_snapshot) => PanelType::Bars,
        "barchart" => PanelType::Graph,
        kind @ ("piechart" | "grafana-piechart-panel" | "marcusolsson-treemap-panel") => {
            notes.add(format!("the type `{kind}`: it is drawn as bars"));
            PanelType::Bars
        }
        kind @ "grafana-polystat-panel" => {
            notes.add(format!("the type `{kind}`: it is drawn as numbers, without their colours and unit"));
            PanelType::Number
        }
        _ if source["libraryPanel"].is_object() => return Err(PanelError::InLibrary),
        kind => return Err(PanelError::UnknownType { kind: kind.to_string() }),
    })
}

/// Parses the duration of a panel's own time range, or of its time shift.
fn span(written: &Value, what: &str, notes: &mut Notes) -> Option<Span> {
    let written = text(written);
    // For Grafana, `M` is a month.
    let span = if written.ends_with('M') { None } else { written.trim_start_matches("now-").parse().ok() };
    let span = span.map(|span: Span| span.clamp(Span::secs(10), Span::secs(RANGE_SECS_MAX)));
    notes.add_if(
        span.is_none() && !written.is_empty(),
        format!("the {what} `{written}`: the dashboard's time range is shown"),
    );
    span
}

fn is_snapshot(target: &Value) -> bool {
    target["format"] == "table" || target["instant"] == true && target["range"] != true
}

fn set_graph_options(source: &Value, panel: &mut Panel, notes: &mut Notes) {
    let custom = &source["fieldConfig"]["defaults"]["custom"];
    panel.draw = match text(&source["type"]) {
        _ if shows_states(source) => Some(DrawStyle::States),
        "barchart" => Some(DrawStyle::Bars),
        _ => fields::draw_style(custom).filter(|style| *style != DrawStyle::Lines),
    };
    if shows_states(source) {
        return set_mappings(source, panel, notes);
    }
    panel.log_axis = custom["scaleDistribution"]["type"] == "log";
    notes.add_if(custom["scaleDistribution"]["type"] == "symlog", "the axis `symlog`: it is linear");
    panel.stack = match text(source["options"].get("stacking").unwrap_or(&custom["stacking"]["mode"])) {
        "normal" => Some(Stacking::Normal),
        "percent" => Some(Stacking::Percent),
        _ => None,
    };
    let legend = &source["options"]["legend"];
    if legend["showLegend"] == false || legend["displayMode"] == "hidden" {
        panel.legend = Some(LegendContent::Hidden);
        return;
    }
    panel.legend = (legend["hideZero"] == true).then_some(LegendContent::NonZero);
    for name in list(&legend["calcs"]).iter().map(text) {
        match reduction(name) {
            // The last value needs no entry, because every legend shows it.
            Some(Reduction::Last) => {}
            Some(statistic) if panel.statistics.contains(&statistic) => {}
            Some(statistic) => panel.statistics.push(statistic),
            None => notes.add(format!("the statistic `{name}` in the legend")),
        }
    }
}

fn set_value_options(source: &Value, panel: &mut Panel, notes: &mut Notes) {
    let reduce =
        list(&source["transformations"]).iter().find(|transformation| transformation["id"] == "reduce");
    let calculations = reduce.map_or(&source["options"]["reduceOptions"]["calcs"], |transformation| {
        &transformation["options"]["reducers"]
    });
    let name = text(&calculations[0]);
    notes.add_if(reduction(name).is_none(), format!("the calculation `{name}`: the last value is shown"));
    notes.add_if(list(calculations).len() > 1, "further calculations: only the first is shown");
    let shows_each_point = source["options"]["reduceOptions"]["values"] == true;
    let has_points = !list(&source["targets"]).iter().all(|target| target["instant"] == true);
    notes.add_if(shows_each_point && has_points, "all values of a series: one value stands for each series");
    panel.reduce = reduction(name).filter(|reduction| *reduction != Reduction::Last);
    set_mappings(source, panel, notes);
}

fn shows_states(source: &Value) -> bool {
    matches!(text(&source["type"]), "state-timeline" | "status-history")
}

fn set_mappings(source: &Value, panel: &mut Panel, notes: &mut Notes) {
    let mappings = fields::mappings(&source["fieldConfig"]["defaults"], notes);
    if mappings.iter().all(is_plain_text) {
        // The order is reversed so that the first mapping of a value overwrites later ones.
        panel.texts = mappings
            .into_iter()
            .rev()
            .filter_map(|mapping| Some((mapping.from?.to_string(), mapping.text)))
            .collect();
    } else {
        panel.mappings = mappings;
    }
}

/// Whether the mapping only gives a text to a single number.
fn is_plain_text(mapping: &ValueMapping) -> bool {
    mapping.from.is_some() && mapping.from == mapping.to && mapping.color.is_empty()
}

pub(crate) fn reduction(name: &str) -> Option<Reduction> {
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

/// Sets the legends from the display name, or from the label that is chosen as the field to show. Returns whether a number panel shows the
/// name of a series, or both name and value.
fn name_series(source: &Value, targets: &mut [Target], notes: &mut Notes) -> Option<NumberContent> {
    let name = text(&source["fieldConfig"]["defaults"]["displayName"]);
    match legend_of(name) {
        Some(legend) if legend.is_empty() => {}
        Some(legend) => targets.iter_mut().for_each(|target| target.query.legend.clone_from(&legend)),
        None => notes.add("the display name: series have the names of their legends"),
    }
    let field = text(&source["options"]["reduceOptions"]["fields"]);
    let label = field.trim_matches(['/', '^', '$', '(', ')']);
    let splits_labels = list(&source["transformations"])
        .iter()
        .any(|transformation| transformation["id"] == "labelsToFields");
    let has_labels = splits_labels || targets.iter().all(|target| target.is_table);
    let is_label = label != "Time" && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    match label {
        "" | ".*" | "Value" => {}
        _ if has_labels && is_label => {
            targets.iter_mut().for_each(|target| target.query.legend = format!("{{{{{label}}}}}"));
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
    Some(legend).filter(|legend| !legend.contains("${__"))
}

fn note_unsupported(source: &Value, notes: &mut Notes) {
    let fields = &source["fieldConfig"]["defaults"];
    notes.add_if(!list(&source["links"]).is_empty() || !list(&fields["links"]).is_empty(), "links");
    notes.add_if(source["alert"].is_object(), "the alert: make it a trigger with \"Alert on this\"");
}

/// Returns whether Grafana displays the panel's thresholds. Nearly every panel has the default "red from 80", even if it is not shown.
fn shows_thresholds(source: &Value, kind: PanelType) -> bool {
    let defaults = &source["fieldConfig"]["defaults"];
    match kind {
        PanelType::Graph if !shows_states(source) => {
            !matches!(text(&defaults["custom"]["thresholdsStyle"]["mode"]), "" | "off")
        }
        PanelType::Table => fields::colors_cells(defaults),
        _ => {
            source["options"]["colorMode"] != "none"
                && matches!(
                    text(&source["type"]),
                    "stat" | "gauge" | "bargauge" | "state-timeline" | "status-history"
                )
                && matches!(text(&defaults["color"]["mode"]), "" | "thresholds")
        }
    }
}
