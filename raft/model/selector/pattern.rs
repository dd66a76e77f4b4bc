//! The conditions `key=~pattern` and `key!~pattern`, as in PromQL.
//!
//! Programs match on [`LabelCondition`], so it can't get further variants. A pattern is its value after [`MARK`], with which no
//! other value can begin.

use std::cell::RefCell;
use std::collections::BTreeMap;

use regex::Regex;

use super::{LabelCondition, LabelSelector};

const MARK: &str = "=~";
/// How many compiled patterns a thread keeps. A route is tried on thousands of alerts in a row.
const COMPILED_MAX: usize = 256;

thread_local! {
    static COMPILED: RefCell<BTreeMap<String, Option<Regex>>> = const { RefCell::new(BTreeMap::new()) };
}

impl LabelSelector {
    /// The same with each `key=~text` as the exact text `~text`, which is what it meant before there were patterns.
    #[must_use]
    pub fn without_patterns(mut self) -> LabelSelector {
        for (_, condition) in &mut self.0 {
            if let LabelCondition::Is(value) = condition
                && value.starts_with(MARK)
            {
                value.remove(0);
            }
        }
        self
    }

    /// The first key that is compared with an exact text that begins with `~`, and that text. A pattern may have been meant.
    pub fn seeming_pattern(&self) -> Option<(&str, &str)> {
        self.0.iter().find_map(|(key, condition)| match condition {
            LabelCondition::Is(value) if value.starts_with('~') => Some((key.as_str(), value.as_str())),
            _ => None,
        })
    }
}

impl LabelCondition {
    /// The regular expression, if it has one.
    pub fn pattern(&self) -> Option<&str> {
        match self {
            LabelCondition::Is(value) | LabelCondition::IsNot(value) => value.strip_prefix(MARK),
            LabelCondition::Present | LabelCondition::Absent => None,
        }
    }
}

/// Whether the whole value matches. Earlier releases read `home=~ops` as the value `~ops`, which still counts.
pub(super) fn matches(pattern: &str, value: &str) -> bool {
    COMPILED.with_borrow_mut(|compiled| {
        if !compiled.contains_key(pattern) {
            if compiled.len() >= COMPILED_MAX {
                compiled.clear();
            }
            compiled.insert(pattern.to_string(), rscaler_labels::anchored(pattern).ok());
        }
        value.strip_prefix('~') == Some(pattern)
            || compiled[pattern].as_ref().is_some_and(|regex| regex.is_match(value))
    })
}

/// The conditions of a selector. A pattern in quotes may have commas.
pub(super) fn parts(text: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let mut before = ' ';
    text.split(move |c| {
        is_quoted ^= c == '"' && (is_quoted || before == '~');
        before = c;
        c == ',' && !is_quoted
    })
}

/// `None` if the condition has no pattern.
pub(super) fn parse(part: &str) -> Option<Result<(String, LabelCondition), String>> {
    let (key, rest) = part.split_at(part.find(['=', '!'])?);
    let key = key.trim();
    if key.is_empty() || key.contains(' ') {
        return None;
    }
    let pattern = rest[1..].strip_prefix('~')?.trim();
    let quoted = pattern.strip_prefix('"').and_then(|unquoted| unquoted.strip_suffix('"'));
    let pattern = quoted.unwrap_or(pattern);
    if let Err(why) = rscaler_labels::anchored(pattern) {
        // Earlier releases took this as an exact text, so it stays one.
        if quoted.is_none() && rest.starts_with('=') {
            return None;
        }
        return Some(Err(format!(
            "the pattern for `{key}` is wrong: {why}. Put it in quotes if it has commas, or write `{key}==~…` for an exact text"
        )));
    }
    let value = format!("{MARK}{pattern}");
    let condition =
        if rest.starts_with('=') { LabelCondition::Is(value) } else { LabelCondition::IsNot(value) };
    Some(Ok((key.to_string(), condition)))
}

/// The condition as people write it, if it has a pattern.
pub(super) fn text(key: &str, condition: &LabelCondition) -> Option<String> {
    let pattern = condition.pattern()?;
    let operator = if matches!(condition, LabelCondition::Is(_)) { "=~" } else { "!~" };
    let quote = if pattern.contains(',') || pattern.trim() != pattern { "\"" } else { "" };
    Some(format!("{key}{operator}{quote}{pattern}{quote}"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::LabelSelector;
    use crate::Leveled;
    use crate::level::{FIRST, INCIDENTS};

    fn chooses(selector: &str, severity: &str) -> bool {
        let labels = (!severity.is_empty()).then(|| ("severity".to_string(), severity.to_string()));
        selector.parse::<LabelSelector>().unwrap().matches(&labels.into_iter().collect())
    }

    #[test]
    fn a_pattern_matches_the_whole_value() {
        for (severity, expected) in [("critical", true), ("page", true), ("pager", false), ("", false)] {
            assert_eq!(chooses("severity=~critical|page", severity), expected, "{severity}");
            assert_eq!(chooses(r#"severity =~ "critical|page""#, severity), expected, "{severity}");
            assert_eq!(chooses("severity!~critical|page", severity), !expected, "{severity}");
        }
        assert!(chooses("severity=~ops", "~ops") && !chooses("severity==~ops", "ops"));
    }

    #[test]
    fn a_selector_is_written_as_it_is_read() {
        for (text, level) in [(r#"node=~"web\d{1,3}",zone!~a|b"#, INCIDENTS), ("home==~ops,a=b", FIRST)] {
            let selector: LabelSelector = text.parse().unwrap();
            assert_eq!((selector.to_string().as_str(), selector.feature_level()), (text, level));
        }
    }

    #[test]
    fn a_wrong_pattern_is_refused_unless_earlier_releases_took_it_as_a_text() {
        for wrong in [r#"node=~"web(""#, "node!~web("] {
            assert!(wrong.parse::<LabelSelector>().unwrap_err().contains("the pattern for `node` is wrong"));
        }
        assert_eq!("node=~web(".parse::<LabelSelector>().unwrap().seeming_pattern(), Some(("node", "~web(")));
        assert_eq!("a=~b".parse::<LabelSelector>().unwrap().without_patterns().to_string(), "a==~b");
    }
}
