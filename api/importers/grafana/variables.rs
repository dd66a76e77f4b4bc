//! Converts the variables of a dashboard.

use std::sync::LazyLock;

use regex_lite::{Captures, Regex};
use rscaler_types::{Dashboard, DashboardVariable};
use serde_json::Value;

use crate::error::Error;
use crate::json::{list, pattern, text};
use crate::notes::Notes;
use crate::{options, queries};

/// A query may have at most this many bytes. The PromQL parser would refuse a longer one anyway.
pub(crate) const QUERY_BYTES_MAX: usize = 128 << 10;
/// The built-in variables that the page knows, after `$__`, each with a usual value.
pub(crate) const BUILT_IN: [(&str, &str); 6] = [
    ("interval", "1m"),
    ("interval_ms", "60000"),
    ("rate_interval", "5m"),
    ("range", "1h"),
    ("range_s", "3600"),
    ("range_ms", "3600000"),
];

/// Matches a reference to a variable in a query.
pub(crate) static REFERENCE: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"\$(\w+)|\$\{(\w+)(?::\w+)?\}|\[\[(\w+)(?::\w+)?\]\]").ok());

/// Returns the variable's name from a match of [`REFERENCE`].
pub(crate) fn referenced<'a>(found: &Captures<'a>) -> &'a str {
    found.iter().skip(1).flatten().next().map_or("", |group| group.as_str())
}

pub(crate) fn convert(source: &Value, notes: &mut Notes) -> Result<Vec<DashboardVariable>, Error> {
    let all = list(&source["templating"]["list"]);
    if all.len() > 64 {
        return Err(Error::TooManyVariables);
    }
    let mut variables: Vec<DashboardVariable> = Vec::new();
    for one in all {
        let Some(variable) = variable(one, list(&source["__inputs"]), notes) else { continue };
        if variable.name.is_empty() || !is_word(&variable.name) {
            notes.add("variables whose names have other characters than letters, digits and `_`");
        } else if variables.iter().any(|other| other.name == variable.name) {
            notes.add("a second variable with the same name");
        } else {
            variables.push(variable);
        }
    }
    Ok(variables)
}

fn is_word(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Whether a query is a metric, perhaps with matchers. Grafana offers its series, and a pattern takes a label from each.
fn is_selector(query: &str) -> bool {
    let metric = match query.split_once('{') {
        Some((metric, _)) if query.ends_with('}') => metric,
        _ => query,
    };
    !query.is_empty() && metric.trim().split(':').all(is_word)
}

fn variable(source: &Value, inputs: &[Value], notes: &mut Notes) -> Option<DashboardVariable> {
    let mut variable = DashboardVariable {
        name: text(&source["name"]).to_string(),
        title: text(&source["label"]).to_string(),
        multi: source["multi"] == true,
        all: source["includeAll"] == true,
        all_value: text(&source["allValue"]).to_string(),
        hidden: source["hide"] == 2,
        ..DashboardVariable::default()
    };
    notes.enter(format!("variable `{}`", variable.name));
    let query = text(source["query"].get("query").unwrap_or(&source["query"])).trim();
    let current = &source["current"]["value"];
    let mut chosen: Vec<&str> = list(current).iter().chain([current]).filter_map(Value::as_str).collect();
    match text(&source["type"]) {
        // A variable that chooses a data source is dropped, because rscaler has only one data source.
        "datasource" => return None,
        "query" => {
            // The values that were chosen at the export name the author's own hosts, so they are dropped.
            chosen.retain(|value| *value == "$__all" && variable.all);
            let regex = text(&source["regex"]);
            variable.pattern = if regex.is_empty() { String::new() } else { pattern(regex) };
            if let Some((of, label)) = label_values(query) {
                variable.of = of.to_string();
                variable.label = label.to_string();
            } else if let Some(expr) = argument_of("query_result", query) {
                note_unknown(expr, notes);
                variable.query = expr.to_string();
            } else if regex.is_empty()
                && let Some(names) = argument_of("metrics", query)
            {
                variable.label = "__name__".to_string();
                variable.pattern = format!("^(?<value>.*(?:{names}).*)$");
            } else if is_selector(query) && !regex.is_empty() {
                variable.query = query.to_string();
            } else {
                variable.pattern.clear();
                notes.add(format!("the query `{query}`: type the value, or give the variable a `label`"));
                variable.multi = false;
                variable.all = false;
                variable.hidden = false;
                chosen.clear();
            }
        }
        "custom" | "interval" => {
            variable.values = choices(query);
            if source["auto"] == true {
                variable.values.insert(0, "$__rate_interval".to_string());
            }
            chosen.retain(|value| !value.starts_with("$__auto"));
        }
        kind @ ("constant" | "textbox") => {
            // An export for another instance has the values of constants in `__inputs`.
            let input = inputs.iter().find(|input| query == format!("${{{}}}", text(&input["name"])));
            chosen = vec![input.map_or(query, |input| text(&input["value"]))];
            variable.hidden |= kind == "constant";
        }
        other => {
            notes.add(format!("variables of the type `{other}`"));
            return None;
        }
    }
    options::note_unknown("variable", "", source, notes);
    let chosen = chosen.into_iter().filter(|value| !value.is_empty()).map(String::from);
    variable.default = chosen.take(if variable.multi { usize::MAX } else { 1 }).collect();
    Some(variable)
}

/// Clears `repeat` on rows and panels if its variable does not exist, such as a dropped data source variable. They are then drawn once,
/// as in Grafana.
pub(crate) fn forget_unknown_repeats(dashboard: &mut Dashboard) {
    let variables = &dashboard.variables;
    for row in &mut dashboard.rows {
        clear_if_unknown(&mut row.repeat, variables);
        for panel in &mut row.panels {
            clear_if_unknown(&mut panel.repeat, variables);
        }
    }
}

fn clear_if_unknown(repeat: &mut String, variables: &[DashboardVariable]) {
    if !variables.iter().any(|variable| variable.name == *repeat) {
        repeat.clear();
    }
}

/// A variable that may have several values becomes a regular expression, so `=` must become `=~`.
pub(crate) fn match_several(dashboard: &mut Dashboard) {
    let several = dashboard.variables.iter().filter(|variable| variable.multi || variable.all);
    for name in Vec::from_iter(several.map(|variable| variable.name.clone())) {
        let compared = format!(r#"([^!=])=\s*(["'](?:\${name}|\$\{{{name}\}}|\[\[{name}\]\])["'])"#);
        let Ok(compared) = Regex::new(&compared) else { continue };
        for expr in queries::all_mut(dashboard).filter(|expr| expr.contains(&name)) {
            *expr = compared.replace_all(expr, "$1=~$2").into_owned();
        }
    }
}

/// The selector and the label of `label_values(SELECTOR, LABEL)` or `label_values(LABEL)`.
fn label_values(query: &str) -> Option<(&str, &str)> {
    let inner = argument_of("label_values", query)?;
    let (of, label) = inner.rsplit_once(',').unwrap_or(("", inner));
    let of = if of.replace(' ', "") == "{}" { "" } else { of.trim() };
    Some((of, label.trim())).filter(|(_, label)| !label.is_empty())
}

/// Returns the text between the parentheses of `FUNCTION(...)`.
fn argument_of<'a>(function: &str, query: &'a str) -> Option<&'a str> {
    let inner = query.strip_prefix(function)?.trim_start().strip_prefix('(')?.strip_suffix(')')?;
    Some(inner.trim()).filter(|argument| !argument.is_empty())
}

/// Parses the values of a list such as `a, b\,c, Title : d`.
fn choices(query: &str) -> Vec<String> {
    query.replace("\\,", "\0").split(',').map(value_of_choice).filter(|value| !value.is_empty()).collect()
}

fn value_of_choice(item: &str) -> String {
    item.rsplit(" : ").next().unwrap_or(item).trim().replace('\0', ",")
}

/// Notes the built-in variables of Grafana in a query that the page does not know.
pub(crate) fn note_unknown(expr: &str, notes: &mut Notes) {
    for rest in expr.split('$').skip(1).filter_map(|rest| rest.trim_start_matches('{').strip_prefix("__")) {
        let name = rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next().unwrap_or_default();
        let is_known = BUILT_IN.iter().any(|(known, _)| *known == name);
        notes.add_if(!is_known, format!("the variable `$__{name}`: replace it in the query"));
    }
}
