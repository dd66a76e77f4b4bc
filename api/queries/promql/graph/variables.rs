//! Grafana's variables for the step of a graph and the window of its rates.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::{Input, Query, Result};

/// Matches the variables, and the functions whose results grow with their window. Strings and comments match as a whole, so that
/// nothing inside them is replaced.
static PARTS: LazyLock<Regex> = LazyLock::new(|| {
    let skipped = r#""(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#.*"#;
    let total = r"\b(?<total>increase|delta|sum_over_time|count_over_time|changes|resets)\s*\(";
    let names = "rate_interval|interval_ms|interval";
    let variable =
        format!(r"(?<before>\[\s*|offset\s+)?\$(?:__(?<plain>{names})\b|\{{__(?<braced>{names})\}})");
    Regex::new(&format!("{skipped}|{total}|{variable}")).expect("the pattern is constant")
});

/// The values of the variables, in ms.
#[derive(Clone, Copy)]
pub(super) struct Values {
    pub step_ms: i64,
    pub window_ms: i64,
}

/// A query that may have variables.
pub(super) struct Template<'a> {
    text: &'a str,
}

impl<'a> Template<'a> {
    pub(super) fn new(text: &'a str) -> Template<'a> {
        Template { text }
    }

    pub(super) fn has_rate_window(&self) -> bool {
        PARTS.captures_iter(self.text).any(|part| variable(&part) == Some("rate_interval"))
    }

    pub(super) fn query(&self, step_ms: i64, window_ms: i64) -> Result<Query> {
        let values = Values { step_ms, window_ms };
        self.filled(values, values)
    }

    /// Returns the query with the shorter windows of `near`. It keeps the windows of `far` if the result grows with the window, as an
    /// `increase` does.
    pub(super) fn zoomed_in(&self, far: Values, near: Values) -> Result<Query> {
        let grows = PARTS.captures_iter(self.text).any(|part| {
            let is_factor = variable(&part).is_some() && part.name("before").is_none();
            is_factor || part.name("total").is_some()
        });
        self.filled(far, if grows { far } else { near })
    }

    /// All selectors.
    pub(super) fn inputs(&self) -> Result<Vec<Input>> {
        self.inputs_with(60_000)
    }

    /// The selectors whose windows change with the variables.
    pub(super) fn windowed(&self) -> Result<Vec<Input>> {
        if !self.text.contains('$') {
            return Ok(Vec::new());
        }
        let pairs = self.inputs_with(60_000)?.into_iter().zip(self.inputs_with(120_000)?);
        let changed = pairs.filter(|(short, long)| short.need != long.need || short.kept_ms != long.kept_ms);
        Ok(changed.map(|(short, _)| short).collect())
    }

    fn inputs_with(&self, value_ms: i64) -> Result<Vec<Input>> {
        let inputs = self.query(value_ms, value_ms)?.inputs();
        Ok([inputs.selectors, inputs.pinned].concat())
    }

    /// Replaces the variables and parses the query. A variable at the start of a range gets its value from `of_ranges`, and any other from
    /// `usual`. `$__interval_ms` always gets its value from `usual`.
    fn filled(&self, usual: Values, of_ranges: Values) -> Result<Query> {
        Query::parse(&PARTS.replace_all(self.text, |part: &Captures| {
            let before = part.name("before").map_or("", |before| before.as_str());
            let values = if before.starts_with('[') { of_ranges } else { usual };
            match variable(part) {
                Some("rate_interval") => format!("{before}{}ms", values.window_ms),
                Some("interval") => format!("{before}{}ms", values.step_ms),
                Some(_) => format!("{before}{}", usual.step_ms),
                None => part[0].to_string(),
            }
        }))
    }
}

fn variable<'t>(part: &Captures<'t>) -> Option<&'t str> {
    part.name("plain").or(part.name("braced")).map(|name| name.as_str())
}
