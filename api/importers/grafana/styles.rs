//! Converts overrides, which say how single series are drawn.

use rscaler_types::{PanelType, SeriesStyle};
use serde_json::{Value, json};

use crate::fields;
use crate::json::{list, pattern, text};
use crate::notes::Notes;
use crate::queries::Target;

pub(crate) fn convert(
    source: &Value,
    kind: PanelType,
    targets: &[Target],
    notes: &mut Notes,
) -> Vec<SeriesStyle> {
    let overrides =
        list(&source["fieldConfig"]["overrides"]).iter().filter(|rule| !is_stale_click(rule, targets));
    let mut styles = Vec::new();
    for source in overrides {
        let mut given = json!({});
        fields::apply(&mut given, &source["properties"], notes);
        let style = style(&given, kind, notes);
        if style != SeriesStyle::default() {
            styles.extend(matching(style, &source["matcher"], targets, notes));
        }
    }
    styles
}

/// The style for the transformation `renameByRegex`.
pub(crate) fn renaming(options: &Value) -> Option<SeriesStyle> {
    let regex = Some(text(&options["regex"])).filter(|regex| !regex.is_empty())?;
    let replace = Some(text(&options["renamePattern"]).to_string());
    Some(SeriesStyle { pattern: pattern(regex), replace, ..SeriesStyle::default() })
}

/// Grafana saves an author's click on the legend as an override that hides all other series. If it names series of the author's
/// own hosts, it would hide everything here.
fn is_stale_click(source: &Value, targets: &[Target]) -> bool {
    source["__systemRef"].is_string()
        && !list(&source["matcher"]["options"]["names"]).iter().all(|name| is_legend(text(name), targets))
}

fn is_legend(name: &str, targets: &[Target]) -> bool {
    targets.iter().any(|target| target.query.legend == name)
}

fn style(given: &Value, kind: PanelType, notes: &mut Notes) -> SeriesStyle {
    let custom = &given["custom"];
    let (min, max) = fields::bounds(given);
    let name = text(&given["displayName"]);
    notes.add_if(
        name.contains("${__"),
        "a display name with variables: series have the names of their legends",
    );
    let has_values = kind != PanelType::Graph;
    SeriesStyle {
        name: if name.contains("${__") { String::new() } else { name.to_string() },
        color: fields::color(text(&given["color"]["fixedColor"])).unwrap_or_default(),
        draw: if has_values { None } else { fields::draw_style(custom) },
        negative: custom["transform"] == "negative-Y",
        dashed: custom["lineStyle"].is_object() && custom["lineStyle"]["fill"] != "solid",
        // Grafana does not stack a series whose stacking group is `false`.
        unstacked: custom["stacking"]["mode"] == "none" || custom["stacking"]["group"] == false,
        hidden: custom["hideFrom"]["viz"] == true,
        right_axis: custom["axisPlacement"] == "right",
        min,
        max,
        unit: fields::own_unit(given, notes),
        decimals: fields::decimals(given),
        thresholds: if has_values { fields::thresholds(given, notes) } else { Vec::new() },
        mappings: if has_values { fields::mappings(given, notes) } else { Vec::new() },
        ..SeriesStyle::default()
    }
}

/// Returns the style for the series that a matcher selects, or `None` if no series can match.
fn matching(
    mut style: SeriesStyle,
    matcher: &Value,
    targets: &[Target],
    notes: &mut Notes,
) -> Option<SeriesStyle> {
    let options = &matcher["options"];
    match text(&matcher["id"]) {
        "byName" | "byRegexp" if text(options).is_empty() => return None,
        "byName" => {
            match targets.iter().position(|target| target.value_name == text(options) && target.is_table) {
                Some(position) => style.query = Some(position + 1),
                None => style.series = text(options).to_string(),
            }
        }
        "byRegexp" => style.pattern = pattern(text(options)),
        "byFrameRefID" => {
            style.query = Some(targets.iter().position(|target| target.id == text(options))? + 1)
        }
        "byType" if options == "number" => style.pattern = ".*".to_string(),
        "byType" => return None,
        "byNames" => {
            let names: Vec<_> =
                list(&options["names"]).iter().map(|name| regex_lite::escape(text(name))).collect();
            let any = format!("(?:{})$", names.join("|"));
            style.pattern =
                if options["mode"] == "exclude" { format!("^(?!{any})") } else { format!("^{any}") };
        }
        other => {
            notes.add(format!("overrides that choose their series with `{other}`"));
            return None;
        }
    }
    Some(style)
}
