//! Chooses metrics by their names.

use regex::Regex;
use rscaler_labels::any_of;
use serde::{Deserialize, Serialize};

use super::compiled::Compiled;
use super::options::{LinuxOptions, ScrapeOptions};
use super::relabel::Relabelling;
use crate::level::SERVICES;
use crate::{ValidationErrors, stored};

const PATTERNS_MAX: usize = 256;
const BYTES_MAX: usize = 16 << 10;

/// Selects metrics by regular expressions, each of which must match a whole name.
///
/// It also holds the settings that were added to its counter later, because their stored bytes are part of it.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct MetricFilter {
    keep: Vec<String>,
    drop: Vec<String>,
    #[since(SERVICES)]
    relabelling: Relabelling,
    #[since(SERVICES)]
    pub(super) linux: Box<LinuxOptions>,
    #[since(SERVICES)]
    pub(super) scrape: Box<ScrapeOptions>,
    #[serde(skip)]
    compiled: Compiled<[Option<Regex>; 2]>,
}

impl MetricFilter {
    /// Accepts a metric that matches one of `keep`, or any if that is empty, unless it matches one of `drop`.
    pub fn new(keep: Vec<String>, drop: Vec<String>) -> MetricFilter {
        MetricFilter { keep, drop, ..MetricFilter::default() }
    }

    /// Returns the filter with these relabelling rules, which apply to the series that it accepts.
    #[must_use]
    pub fn with_relabelling(self, relabelling: Relabelling) -> MetricFilter {
        MetricFilter { relabelling, ..self }
    }

    /// Returns the relabelling rules, which apply to the series that the filter accepts.
    pub fn relabelling(&self) -> &Relabelling {
        &self.relabelling
    }

    /// The patterns `keep` and `drop`.
    pub fn patterns(&self) -> (&[String], &[String]) {
        (&self.keep, &self.drop)
    }

    /// Whether a metric is stored. The first call compiles the patterns.
    pub fn accepts(&self, metric: &str) -> bool {
        let [keep, drop] = self.compiled.get(|| [compile(&self.keep), compile(&self.drop)]);
        keep.as_ref().is_none_or(|keep| keep.is_match(metric))
            && !drop.as_ref().is_some_and(|drop| drop.is_match(metric))
    }

    /// Returns the compile errors of the patterns, each with its field (`/keep` or `/drop`). The errors may differ between versions of the
    /// regex library, so they are checked before a counter is proposed, and not when it is applied.
    pub fn mistakes(&self) -> Vec<(&'static str, String)> {
        let both =
            [("/keep", &self.keep), ("/drop", &self.drop)].into_iter().filter(|(_, patterns)| fits(patterns));
        both.filter_map(|(pointer, patterns)| Some((pointer, any_of(patterns).err()?.to_string()))).collect()
    }

    pub(crate) fn check(&self, errors: &mut ValidationErrors) {
        check_patterns(errors, "/keep", &self.keep, is_wildcard);
        check_patterns(errors, "/drop", &self.drop, is_wildcard);
        self.relabelling.check(errors);
    }
}

/// One regular expression for all patterns. `None` if there are no patterns, or if they don't compile.
fn compile(patterns: &[String]) -> Option<Regex> {
    if patterns.is_empty() { None } else { any_of(patterns).ok() }
}

pub(super) fn check_patterns(
    errors: &mut ValidationErrors,
    pointer: &str,
    patterns: &[String],
    is_wildcard: fn(&str) -> bool,
) {
    if !fits(patterns) {
        return errors.fail(pointer, "at most 256 patterns, and 16 KiB in all");
    }
    for (position, pattern) in patterns.iter().enumerate().filter(|(_, pattern)| is_wildcard(pattern)) {
        let meant = pattern.replace('*', ".*");
        errors
            .fail(&format!("{pointer}/{position}"), format!("this is a regular expression: write `{meant}`"));
    }
}

pub(super) fn fits(patterns: &[String]) -> bool {
    patterns.len() <= PATTERNS_MAX && patterns.iter().map(String::len).sum::<usize>() <= BYTES_MAX
}

/// Returns whether the pattern looks like a shell wildcard such as `node_*`. As a regular expression, that matches no metric.
fn is_wildcard(pattern: &str) -> bool {
    pattern.contains('*') && pattern.chars().all(|c| c.is_ascii_alphanumeric() || "_:*".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(keep: &[&str], drop: &[&str]) -> MetricFilter {
        let own = |patterns: &[&str]| patterns.iter().map(ToString::to_string).collect();
        MetricFilter::new(own(keep), own(drop))
    }

    #[test]
    fn drop_wins_over_keep_and_patterns_match_whole_names() {
        let names = ["node_load1", "node_cpu", "go_node_x", "up", "upper"];
        assert_eq!(names.map(|name| filter(&[], &[]).accepts(name)), [true; 5]);
        let some = filter(&["node_.*", "up"], &[".*cpu"]);
        assert_eq!(names.map(|name| some.accepts(name)), [true, false, false, true, false]);
    }

    #[test]
    fn a_wildcard_is_refused_with_what_it_means() {
        let mut errors = ValidationErrors::default();
        filter(&["node_.*", "go_*"], &[]).check(&mut errors);
        assert_eq!(
            errors.found[0],
            ("/keep/1".to_string(), "this is a regular expression: write `go_.*`".to_string())
        );
        assert_eq!(filter(&["a"], &["("]).mistakes()[0].0, "/drop");
    }
}
