//! The titles and units of measures. Those of shipped formulas are known: the packs' triggers, the named measures, and the
//! graphs of the packs' dashboards. They are recognised by their text, so a copy with another limit or name keeps its title.

use std::sync::LazyLock;

use rscaler_documents::packs;
use rscaler_labels::NAME;
use rscaler_model::measures;
use rscaler_promql::Error;
use rscaler_promql::outline::{self, Measure, Shape, YES_OR_NO};
use serde_json::Value;

/// A placeholder that matches any range in a known formula. No real range is this long.
const ANY_WINDOW: &str = "99y";
const TITLE_CHARS_MAX: usize = 100;

static KNOWN: LazyLock<Vec<Known>> =
    LazyLock::new(|| of_triggers().chain(of_names()).chain(of_dashboards()).collect());

pub(super) struct Heading {
    pub(super) title: String,
    pub(super) unit: String,
    pub(super) named: bool,
}

struct Known {
    shape: Shape,
    title: String,
    unit: String,
}

/// Returns the title and the unit of a measure. `declared_unit` gives the unit of a metric that is a counter.
pub(super) fn heading_of(
    measure: &Measure,
    declared_unit: &dyn Fn(&str) -> Option<String>,
) -> Result<Heading, Error> {
    if measure.is_presence {
        return Ok(Heading {
            title: "The condition holds".to_string(),
            unit: YES_OR_NO.to_string(),
            named: false,
        });
    }
    for shape in Shape::all_of(&measure.expr)? {
        let fitting = KNOWN.iter().rev().filter(|known| known.fits(&shape));
        if let Some(known) = fitting.max_by_key(|known| known.shape.matchers.len()) {
            return Ok(Heading {
                title: shortened(known.title_for(&shape)),
                unit: known.unit.clone(),
                named: true,
            });
        }
    }
    let title = shortened(metrics_in(&measure.expr)?);
    Ok(Heading { title, unit: outline::unit_of(&measure.expr, declared_unit), named: false })
}

impl Known {
    fn new(formula: &str, title: &str, unit: &str) -> Option<Known> {
        let shape = Shape::all_of(formula).ok()?.into_iter().next()?;
        Some(Known { shape, title: title.to_string(), unit: unit.to_string() })
    }

    fn fits(&self, shape: &Shape) -> bool {
        let windows_fit = if self.shape.windows.contains(ANY_WINDOW) {
            shape.windows.len() == self.shape.windows.len()
        } else {
            shape.windows == self.shape.windows
        };
        self.shape.skeleton == shape.skeleton && windows_fit && self.shape.matchers.is_subset(&shape.matchers)
    }

    /// Returns the title with the selector and range that this use of the formula has, such as `CPU (web01) over 5m`.
    fn title_for(&self, shape: &Shape) -> String {
        let added = shape.matchers.difference(&self.shape.matchers).filter(|(.., value)| !value.is_empty());
        let added = added
            .map(|(_, op, value)| if op.starts_with('!') { format!("not {value}") } else { value.clone() });
        let added = Vec::from_iter(added);
        let mut title = self.title.clone();
        if !added.is_empty() {
            title += &format!(" ({})", added.join(", "));
        }
        if let Some(window) = shape.windows.difference(&self.shape.windows).next() {
            title += &format!(" over {window}");
        }
        title
    }
}

fn of_triggers() -> impl Iterator<Item = Known> {
    packs::shipped().flat_map(|pack| pack.members()).flat_map(|member| {
        let measures = outline::measures(text_of(&member.document["expr"])).unwrap_or_default();
        let described = measures.into_iter().zip(&member.measures);
        described.filter_map(|(measure, heading)| Known::new(&measure.expr, &heading.title, &heading.unit))
    })
}

fn of_names() -> impl Iterator<Item = Known> {
    measures::titled().filter_map(|measure| {
        Known::new(&measures::expand(&format!("${}", measure.name), ANY_WINDOW), measure.title, measure.unit)
    })
}

fn of_dashboards() -> impl Iterator<Item = Known> {
    let documents = packs::ALL.iter().flat_map(|pack| pack.members()).map(|member| &member.document);
    documents.flat_map(|dashboard| {
        let panels = items_of(&dashboard["rows"]).iter().flat_map(|row| items_of(&row["panels"]));
        let graphs = panels.filter(|panel| panel["type"] == "graph");
        graphs.flat_map(move |graph| of_graph(text_of(&dashboard["title"]), graph))
    })
}

fn of_graph(dashboard: &str, graph: &Value) -> Vec<Known> {
    let queries = items_of(&graph["queries"]);
    let mut known = Vec::new();
    for query in queries {
        let mut title = format!("{dashboard}: {}", text_of(&graph["title"]));
        if queries.len() > 1 {
            let words = text_of(&query["legend"]).split(' ').filter(|word| !word.contains("{{"));
            title += &format!(" ({})", Vec::from_iter(words).join(" "));
        }
        let formula =
            text_of(&query["expr"]).replace(r#"node=~"$node""#, "").replace("$__rate_interval", ANY_WINDOW);
        known.extend(Known::new(&formula, &title, text_of(&graph["unit"])));
    }
    known
}

fn text_of(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items_of(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The title of a formula that is not known.
fn metrics_in(expr: &str) -> Result<String, Error> {
    let selectors = rscaler_promql::selectors(expr)?;
    let mut names: Vec<&str> = Vec::new();
    for name in selectors
        .iter()
        .flatten()
        .filter(|matcher| matcher.name() == NAME)
        .filter_map(|matcher| matcher.exact())
    {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    Ok(match names[..] {
        [] => "Value".to_string(),
        [only] => only.to_string(),
        [first, second] => format!("Computed from {first} and {second}"),
        [first, ..] => format!("Computed from {first} and {} other metrics", names.len() - 1),
    })
}

fn shortened(title: String) -> String {
    match title.char_indices().nth(TITLE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &title[..end]),
        None => title,
    }
}
