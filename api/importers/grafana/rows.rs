//! Groups the panels into rows, and gives them their places.

use std::borrow::Cow;

use rscaler_types::{Dashboard, DashboardRow, Panel, PanelPosition};
use serde_json::Value;

use crate::error::Error;
use crate::json::{list, number, text};
use crate::notes::Notes;
use crate::panel;

const COLUMNS: u16 = PanelPosition::COLUMNS;
/// The height of a line of the grid with its gap.
const LINE_PIXELS: f64 = 38.0;

/// A row as Grafana has it, with its panels.
type Group<'a> = (&'a Value, Vec<(PanelPosition, &'a Value)>);

pub(crate) fn convert(source: &Value, notes: &mut Notes) -> Result<Vec<DashboardRow>, Error> {
    let mut groups = of_grid(list(&source["panels"]));
    groups.extend(list(&source["rows"]).iter().map(of_spans));
    groups.retain(|(row, _)| row["repeatRowId"].is_null());
    if groups.iter().map(|(_, panels)| panels.len().max(1)).sum::<usize>() > Dashboard::PANELS_MAX {
        return Err(Error::TooManyPanels);
    }
    // Each use of a library panel or of shared queries is a copy, so a small file could give a huge dashboard.
    let mut bytes = 0;
    let mut rows = Vec::new();
    let all: Vec<_> = groups.iter().flat_map(|(_, panels)| panels).map(|(_, panel)| *panel).collect();
    for (row, found) in groups {
        let title =
            if row["showTitle"] == false && row["collapse"] != true { "" } else { text(&row["title"]) };
        let repeat = text(&row["repeat"]).to_string();
        let top = found.iter().map(|(at, _)| at.y).min().unwrap_or(0);
        let mut panels = Vec::new();
        for (at, found) in found {
            let found = with_shared_queries(from_library(source, found), &all);
            bytes += found.to_string().len();
            if bytes > crate::BYTES_MAX {
                return Err(Error::PanelsTooLarge);
            }
            panels.push(Panel {
                at: Some(PanelPosition { y: at.y - top, ..at }),
                ..panel::convert(&found, notes)
            });
        }
        let collapsed = row["collapsed"] == true || row["collapse"] == true;
        rows.push(DashboardRow { title: title.to_string(), collapsed, repeat, panels });
    }
    Ok(rows)
}

/// Groups the panels by row. A collapsed row contains its panels. The panels of an expanded row are those below it in the grid.
fn of_grid(panels: &[Value]) -> Vec<Group<'_>> {
    let mut groups: Vec<Group<'_>> = Vec::new();
    for (at, panel) in placed(panels) {
        match groups.last_mut() {
            _ if panel["type"] == "row" => groups.push((panel, placed(list(&panel["panels"])))),
            Some((row, panels)) if row["collapsed"] != true => panels.push((at, panel)),
            _ => groups.push((&Value::Null, vec![(at, panel)])),
        }
    }
    groups
}

/// Returns the panels and their positions from top to bottom, without the copies that Grafana has made of repeated panels.
fn placed(panels: &[Value]) -> Vec<(PanelPosition, &Value)> {
    let originals = panels.iter().filter(|panel| panel["repeatPanelId"].is_null());
    let mut all: Vec<_> = originals.map(|panel| (position(&panel["gridPos"]), panel)).collect();
    all.sort_by_key(|(at, _)| (at.y, at.x));
    all
}

fn position(grid: &Value) -> PanelPosition {
    let w = whole_number(&grid["w"], 12).clamp(1, COLUMNS);
    let h = whole_number(&grid["h"], 8).clamp(1, PanelPosition::HEIGHT_MAX);
    PanelPosition { x: whole_number(&grid["x"], 0).min(COLUMNS - w), y: whole_number(&grid["y"], 0), w, h }
}

fn whole_number(value: &Value, default: u16) -> u16 {
    number(value).map_or(default, |number| number.round() as u16)
}

/// Places the panels of a row from before Grafana 5 on the grid. Such a row has a height in pixels, and its panels have widths in
/// twelfths.
fn of_spans(row: &Value) -> Group<'_> {
    let pixels = number(&row["height"]).or_else(|| text(&row["height"]).trim_end_matches("px").parse().ok());
    let h = ((pixels.unwrap_or(250.0) / LINE_PIXELS).ceil() as u16).clamp(3, PanelPosition::HEIGHT_MAX);
    let mut x = 0;
    let mut y = 0_u16;
    let mut panels = Vec::new();
    for panel in list(&row["panels"]).iter().filter(|panel| panel["repeatPanelId"].is_null()) {
        let w = ((number(&panel["span"]).unwrap_or(4.0) * 2.0) as u16).clamp(1, COLUMNS);
        if x + w > COLUMNS {
            (x, y) = (0, y.saturating_add(h));
        }
        panels.push((PanelPosition { x, y, w, h }, panel));
        x += w;
    }
    (row, panels)
}

/// Returns the library panel that `panel` refers to if the export contains it, and otherwise `panel`. An export for another Grafana
/// instance contains the library panels that it uses.
fn from_library<'a>(source: &'a Value, panel: &'a Value) -> &'a Value {
    let model = &source["__elements"][text(&panel["libraryPanel"]["uid"])]["model"];
    if model.is_object() { model } else { panel }
}

/// If the panel shows the results of another panel (the data source "Dashboard"), copies that panel's queries into it.
fn with_shared_queries<'a>(panel: &'a Value, all: &[&Value]) -> Cow<'a, Value> {
    let id = &panel["targets"][0]["panelId"];
    let Some(other) = all.iter().find(|other| id.is_number() && other["id"] == *id) else {
        return Cow::Borrowed(panel);
    };
    let mut panel = panel.clone();
    for field in ["targets", "datasource", "interval"] {
        panel[field] = other[field].clone();
    }
    Cow::Owned(panel)
}
