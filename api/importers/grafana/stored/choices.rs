//! Finds the values that the variables have when the page opens the dashboard. It follows `lib/dashboards/variables.ts`, but
//! prefers series that have not ended.

use std::collections::{BTreeMap, BTreeSet};

use regex_lite::{Captures, Regex, RegexBuilder};
use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_promql::{Query, Value, parse_selector};
use rscaler_types::{Dashboard, DashboardVariable};

use super::{Store, jobs};
use crate::variables::{BUILT_IN, QUERY_BYTES_MAX, REFERENCE, referenced};

/// At most this many metrics are used to decide which value of a variable fits the dashboard.
const VOTERS_MAX: usize = 100;
/// The characters that have a special meaning in a regular expression.
const ESCAPED: &str = r".+*?()|[]{}^$";

#[derive(Default)]
struct Choice {
    /// The text that replaces the variable in a query. It is `None` if the variable's values can't be looked up.
    text: Option<String>,
    is_empty: bool,
    better_default: Option<String>,
}

/// The series whose label values are the options of a variable.
#[derive(Clone, Copy, PartialEq)]
enum Among {
    /// The series that the page uses, which include series that have ended.
    Recent,
    /// The series that have not ended, if there are any.
    Present,
}

pub(super) struct Choices(BTreeMap<String, Choice>);

impl Choices {
    pub(super) fn at_opening(dashboard: &Dashboard, store: &dyn Store) -> Choices {
        let voters = Vec::from_iter(jobs::metrics(dashboard).into_iter().take(VOTERS_MAX));
        let mut choices = Choices(BTreeMap::new());
        let mut open = Vec::from_iter(&dashboard.variables);
        while !open.is_empty() {
            let next = open.iter().position(|variable| !depends_on_any(variable, &open)).unwrap_or(0);
            let variable = open.remove(next);
            // Grafana lets a variable refer to itself. It has no value yet, so the reference matches any value.
            choices
                .0
                .insert(variable.name.clone(), Choice { text: Some(".*".to_string()), ..Choice::default() });
            let choice = choices.choose(variable, &voters, store).unwrap_or_default();
            choices.0.insert(variable.name.clone(), choice);
        }
        choices
    }

    pub(super) fn better_default(&self, name: &str) -> Option<String> {
        self.0.get(name)?.better_default.clone()
    }

    /// Returns the variables in a query that have no options.
    pub(super) fn empty_in(&self, expr: &str) -> Vec<String> {
        names_in(expr)
            .into_iter()
            .filter(|name| self.0.get(name).is_some_and(|choice| choice.is_empty))
            .collect()
    }

    /// The query with the values of its variables. `None` if a value is not known, or the query gets too long.
    pub(super) fn expand(&self, expr: &str) -> Option<String> {
        let mut is_known = true;
        let mut bytes = expr.len();
        let substitute = |found: &Captures<'_>| {
            let name = referenced(found);
            let text = match self.0.get(name) {
                Some(choice) => choice.text.as_deref().filter(|text| bytes + text.len() <= QUERY_BYTES_MAX),
                None => Some(built_in(name).unwrap_or(&found[0])),
            };
            is_known &= text.is_some();
            bytes += text.map_or(0, str::len);
            text.unwrap_or_default().to_string()
        };
        let expanded = REFERENCE.as_ref()?.replace_all(expr, substitute).into_owned();
        is_known.then_some(expanded)
    }

    fn choose(&self, variable: &DashboardVariable, voters: &[String], store: &dyn Store) -> Option<Choice> {
        if variable.label.is_empty() && variable.query.is_empty() && variable.values.is_empty() {
            return Some(Choice { text: Some(written(variable, &variable.default)), ..Choice::default() });
        }
        let options = self.options(variable, Among::Present, store)?;
        let is_empty = options.is_empty();
        let mut chosen =
            Vec::from_iter(variable.default.iter().filter(|value| options.contains(value)).cloned());
        let mut better_default = None;
        if chosen.is_empty() && variable.all {
            chosen = options;
            if !variable.all_value.is_empty() {
                return Some(Choice { text: Some(variable.all_value.clone()), ..Choice::default() });
            }
        } else if chosen.is_empty() {
            better_default = self.better_than_first(variable, &options, voters, store);
            chosen.extend(better_default.clone().or(options.into_iter().next()));
        }
        Some(Choice { text: Some(written(variable, &chosen)), is_empty, better_default })
    }

    /// Finds a better default for a variable such as `label_values(job)`, which offers the jobs of all exporters. Returns the value in
    /// `present` that has the most metrics of the dashboard, if the first value that the page offers has less than half as many.
    fn better_than_first(
        &self,
        variable: &DashboardVariable,
        present: &[String],
        voters: &[String],
        store: &dyn Store,
    ) -> Option<String> {
        if variable.label.is_empty() || !variable.default.is_empty() {
            return None;
        }
        let offered = self.options(variable, Among::Recent, store).filter(|options| options.len() > 1)?;
        let mut votes = Vec::new();
        for metric in voters {
            votes.push(store.label_values(&[Matcher::equal(NAME, metric)], &variable.label)?);
        }
        let count = |option: &&String| votes.iter().filter(|values| values.contains(*option)).count();
        let best = present.iter().rev().max_by_key(count)?;
        (2 * count(&offered.first()?) < count(&best)).then(|| best.clone())
    }

    fn options(&self, variable: &DashboardVariable, among: Among, store: &dyn Store) -> Option<Vec<String>> {
        let found = if !variable.query.is_empty() {
            let query = Query::parse(&self.expand(&variable.query)?);
            match query.and_then(|query| store.evaluate(&query)).ok()? {
                Value::Vector(at, series) => {
                    series.iter().map(|(labels, value)| line(labels, *value, at)).collect()
                }
                Value::Scalar(at, value) => vec![format!("{value} {at}")],
                _ => return None,
            }
        } else if variable.label.is_empty() {
            return Some(variable.values.clone());
        } else {
            let of = self.expand(&variable.of)?;
            let matchers = if of.is_empty() { Vec::new() } else { parse_selector(&of).ok()? };
            let present =
                if among == Among::Present { present_values(&of, &variable.label, store) } else { None };
            Vec::from_iter(present.or_else(|| store.label_values(&matchers, &variable.label))?)
        };
        // If the pattern does not compile, all label values are tried. It may still be valid in the browser, which also knows `(?!a)`.
        let pattern = RegexBuilder::new(&self.expand(&variable.pattern)?).size_limit(1 << 16).build();
        let Ok(pattern) = pattern else { return variable.query.is_empty().then_some(found) };
        let mut options = Vec::from_iter(found.iter().filter_map(|value| captured(&pattern, value)));
        options.sort();
        options.dedup();
        Some(options)
    }
}

/// Returns the group `value`, or else the first group, or else the whole value. Returns `None` if the pattern does not match.
fn captured(pattern: &Regex, value: &str) -> Option<String> {
    let groups = pattern.captures(value)?;
    Some(groups.name("value").or(groups.get(1)).map_or(value, |group| group.as_str()).to_string())
}

/// Whether the variable refers to another one that has no value yet.
fn depends_on_any(variable: &DashboardVariable, open: &[&DashboardVariable]) -> bool {
    let parents = names_in(&format!("{} {} {}", variable.of, variable.query, variable.pattern));
    open.iter().any(|other| other.name != variable.name && parents.contains(&other.name))
}

/// Returns the values of a label among the series that have not ended. Ended series are skipped, because all panels would seem empty if
/// a removed host were chosen.
fn present_values(selector: &str, label: &str, store: &dyn Store) -> Option<BTreeSet<String>> {
    let query = Query::parse(&format!("group by ({label}) ({selector})")).ok()?;
    let Value::Vector(_, series) = store.evaluate(&query).ok()? else { return None };
    let values =
        series.iter().map(|(labels, _)| labels.get(label).to_string()).filter(|value| !value.is_empty());
    Some(BTreeSet::from_iter(values)).filter(|values| !values.is_empty())
}

/// A series as Grafana's `query_result` writes it.
fn line(labels: &Labels, value: f64, at: i64) -> String {
    let pairs =
        labels.iter().filter(|(name, _)| *name != NAME).map(|(name, text)| format!("{name}=\"{text}\""));
    format!("{}{{{}}} {value} {at}", labels.name(), Vec::from_iter(pairs).join(","))
}

/// Formats the values for use between the quotes of a matcher.
fn written(variable: &DashboardVariable, values: &[String]) -> String {
    let is_pattern = variable.multi || variable.all;
    let joined = Vec::from_iter(values.iter().map(|value| escaped(value, is_pattern))).join("|");
    if values.len() > 1 { format!("({joined})") } else { joined }
}

fn escaped(value: &str, is_pattern: bool) -> String {
    if let Some(window) = value.strip_prefix('$').and_then(built_in) {
        return window.to_string();
    }
    value
        .chars()
        .flat_map(|c| std::iter::repeat_n('\\', backslashes_before(c, is_pattern)).chain([c]))
        .collect()
}

fn backslashes_before(c: char, is_pattern: bool) -> usize {
    match c {
        '\\' if is_pattern => 3,
        '\\' | '"' => 1,
        _ if is_pattern && ESCAPED.contains(c) => 2,
        _ => 0,
    }
}

fn built_in(name: &str) -> Option<&'static str> {
    let name = name.strip_prefix("__")?;
    BUILT_IN.iter().find(|(known, _)| *known == name).map(|(_, value)| *value)
}

fn names_in(text: &str) -> Vec<String> {
    let references = REFERENCE.iter().flat_map(|regex| regex.captures_iter(text));
    references.map(|found| referenced(&found).to_string()).collect()
}
