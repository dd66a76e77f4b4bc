//! The conditions `key=~pattern` and `key!~pattern`, as in PromQL.
//!
//! A pattern is stored as the value of a [`LabelCondition`], and begins with [`MARK`]. No other value can begin with that mark.

use std::cell::RefCell;
use std::collections::BTreeMap;

use regex::Regex;

use super::{LabelCondition, LabelSelector};

const MARK: &str = "=~";
/// A thread caches at most this many compiled patterns. The cache is needed because a route is matched against thousands of alerts in a
/// row.
const COMPILED_MAX: usize = 256;

thread_local! {
    static COMPILED: RefCell<BTreeMap<String, Option<Regex>>> = const { RefCell::new(BTreeMap::new()) };
}

impl LabelSelector {
    /// Returns the selector with each `key=~text` changed to a comparison with the exact text `~text`. That was its meaning before
    /// patterns were added.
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

    /// Returns the first key and value for which the selector compares with an exact text that begins with `~`. The user may have meant a
    /// pattern.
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

/// Returns whether the pattern matches the whole value. `home=~ops` also matches the value `~ops`, because earlier releases read it that
/// way.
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

/// Splits a selector into its conditions. Commas inside a quoted pattern do not split it.
pub(super) fn parts(text: &str) -> impl Iterator<Item = &str> {
    let mut is_quoted = false;
    let mut before = ' ';
    text.split(move |c| {
        is_quoted ^= c == '"' && (is_quoted || before == '~');
        before = c;
        c == ',' && !is_quoted
    })
}

/// Parses a condition with a pattern. Returns `None` if the condition has no pattern.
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
        // An invalid pattern without quotes is read as an exact text, as earlier releases did.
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
