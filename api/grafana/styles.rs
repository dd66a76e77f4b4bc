//! Converts overrides, which say how single series are drawn, and colours.

use rscaler_types::{PanelThreshold, SeriesStyle};
use serde_json::Value;

use crate::json::{list, pattern, text};
use crate::notes::Notes;

/// These change neither what is shown nor what it means.
const COSMETIC: [&str; 8] = [
    "fillOpacity",
    "lineWidth",
    "lineInterpolation",
    "gradientMode",
    "showPoints",
    "pointSize",
    "width",
    "align",
];

pub(crate) fn convert(overrides: &[Value], notes: &mut Notes) -> Vec<SeriesStyle> {
    let style = |source: &Value| {
        let plain = matching(&source["matcher"], notes)?;
        let mut style = plain.clone();
        for property in list(&source["properties"]) {
            set(&mut style, text(&property["id"]), &property["value"], notes);
        }
        (style != plain).then_some(style)
    };
    overrides.iter().filter_map(style).collect()
}

fn matching(matcher: &Value, notes: &mut Notes) -> Option<SeriesStyle> {
    let (options, mut style) = (&matcher["options"], SeriesStyle::default());
    match text(&matcher["id"]) {
        "byName" | "byRegexp" if text(options).is_empty() => return None,
        "byName" => style.series = text(options).to_string(),
        "byRegexp" => style.pattern = pattern(text(options)),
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

fn set(style: &mut SeriesStyle, id: &str, value: &Value, notes: &mut Notes) {
    match id.trim_start_matches("custom.") {
        "color" => style.color = color(text(&value["fixedColor"])).unwrap_or_default(),
        "displayName" if !text(value).contains("${__") => style.name = text(value).to_string(),
        "transform" if value == "negative-Y" => style.negative = true,
        "lineStyle" => style.dashed = value["fill"] != "solid",
        // In the group `false`, a series is alone.
        "stacking" if value["mode"] == "none" || value["group"] == false => style.unstacked = true,
        "hideFrom" => style.hidden = value["viz"] == true,
        "unit" | "axisPlacement" => notes.add("a second axis or unit: all series have that of the panel"),
        other => notes.add_if(!COSMETIC.contains(&other), format!("the override `{other}`")),
    }
}

/// Reads `semi-dark-red`, `#f00`, `#ff000080` and `rgba(255, 0, 0, 0.5)`. Shades and opacity are dropped.
pub(crate) fn color(written: &str) -> Option<String> {
    if let Some(digits) = written.strip_prefix('#').filter(|it| it.chars().all(|c| c.is_ascii_hexdigit())) {
        let doubled: String = digits.chars().flat_map(|digit| [digit, digit]).collect();
        return Some(format!("#{}", digits.get(..6).or(doubled.get(..6))?.to_ascii_lowercase()));
    }
    if let Some(parts) = written.strip_prefix("rgb(").or(written.strip_prefix("rgba(")) {
        let mut parts = parts.split([',', ')']).map(|part| part.trim().parse::<u8>().ok());
        return Some(format!("#{:02x}{:02x}{:02x}", parts.next()??, parts.next()??, parts.next()??));
    }
    written.rsplit('-').next().filter(|hue| PanelThreshold::COLORS.contains(hue)).map(String::from)
}
