//! Lets a grouping by `instance` match series that have all their labels.
//!
//! In Prometheus, `a / count by (job, instance) (b)` matches because `a` has no further labels. Here the series of a host also
//! have `node` and `cluster`, so the grouping must keep them. A query with variables can't be parsed, so its tokens are read.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex_lite::Regex;

use crate::variables::QUERY_BYTES_MAX;

pub(crate) const HOST_LABELS: [&str; 2] = ["node", "cluster"];
/// The functions and aggregations whose results have only the labels in their `by` clause.
const REDUCERS: [&str; 13] = [
    "sum",
    "avg",
    "count",
    "min",
    "max",
    "group",
    "stddev",
    "stdvar",
    "quantile",
    "count_values",
    "scalar",
    "absent",
    "absent_over_time",
];
const KEYWORDS: [&str; 10] =
    ["and", "or", "unless", "bool", "offset", "atan2", "inf", "nan", "group_left", "group_right"];

static TOKEN: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let text = r#""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|\$\{[^}]*\}"#;
    let skipped = r"#[^\n]*|\[[^\]]*\]|\$\w+|\d[\w.]*";
    let clause = r"(?P<clause>by|without|on|ignoring|group_left|group_right)\s*\((?P<labels>[^()]*)\)";
    let other = r"(?P<other>[a-z_:][\w:]*|[()])";
    Regex::new(&format!(r"(?i){text}|{skipped}|(?P<matchers>\{{(?:{text}|[^}}])*\}})|{clause}|{other}")).ok()
});

#[derive(Clone, Copy)]
enum Token<'a> {
    Word(&'a str),
    Matchers,
    /// A clause such as `by (job)`. The number is the offset in the query at which its labels begin.
    Clause(&'a str, &'a str, usize),
    Open,
    Close,
}

/// Describes the operands between one pair of parentheses.
#[derive(Default)]
struct Operands<'a> {
    /// The function or aggregation before the parentheses, and its clause.
    function: &'a str,
    clause: Option<Token<'a>>,
    /// Whether an operand has all labels of its series.
    has_whole: bool,
    /// Whether `on` names the labels to match.
    has_on: bool,
    /// The label lists of the `by` clauses that decide the labels of the other operands, keyed by their offset in the query.
    groupings: BTreeMap<usize, &'a str>,
}

/// Adds `node` and `cluster` to the groupings that need them. Other groupings stay, so that tables get no further columns.
pub(crate) fn with_host_labels(expr: &str) -> String {
    let mut widened = expr.to_string();
    for (at, labels) in matched_groupings(tokens(expr)).into_iter().rev() {
        let missing = HOST_LABELS.iter().filter(|label| !names(labels, label));
        widened.insert_str(at, &missing.flat_map(|label| [*label, ", "]).collect::<String>());
    }
    widened
}

fn names(labels: &str, label: &str) -> bool {
    labels.split(',').any(|name| name.trim() == label)
}

fn is_among(word: &str, words: &[&str]) -> bool {
    words.iter().any(|candidate| candidate.eq_ignore_ascii_case(word))
}

fn tokens(expr: &str) -> Vec<Token<'_>> {
    if expr.len() > QUERY_BYTES_MAX {
        return Vec::new();
    }
    let Some(token) = TOKEN.as_ref() else { return Vec::new() };
    let tokens = token.captures_iter(expr).filter_map(|found| {
        if let (Some(clause), Some(labels)) = (found.name("clause"), found.name("labels")) {
            return Some(Token::Clause(clause.as_str(), labels.as_str(), labels.start()));
        }
        match found.name("other").map(|other| other.as_str()) {
            Some("(") => Some(Token::Open),
            Some(")") => Some(Token::Close),
            Some(word) if is_among(word, &KEYWORDS) => None,
            Some(word) => Some(Token::Word(word)),
            None => found.name("matchers").map(|_| Token::Matchers),
        }
    });
    tokens.collect()
}

/// Finds the groupings by `instance` whose results are matched with series that still have all their labels.
fn matched_groupings(tokens: Vec<Token<'_>>) -> BTreeMap<usize, &str> {
    let mut tokens = tokens.into_iter().chain([Token::Close]).peekable();
    let mut matched = BTreeMap::new();
    let mut outer = Vec::new();
    let mut level = Operands::default();
    while let Some(token) = tokens.next() {
        match token {
            Token::Word(function) => {
                let clause = tokens.next_if(is_grouping);
                if tokens.next_if(|token| matches!(token, Token::Open)).is_some() {
                    let inner = Operands { function, clause, ..Operands::default() };
                    outer.push(std::mem::replace(&mut level, inner));
                } else {
                    level.has_whole = true;
                }
            }
            Token::Matchers => level.has_whole = true,
            Token::Clause(word, ..) => level.has_on |= is_among(word, &["on"]),
            Token::Open => outer.push(std::mem::take(&mut level)),
            Token::Close => {
                let mut inner = std::mem::replace(&mut level, outer.pop().unwrap_or_default());
                if inner.has_on {
                    inner.has_whole = false;
                    inner.groupings.clear();
                } else if inner.has_whole {
                    matched.append(&mut inner.groupings);
                }
                let reduces = is_among(inner.function, &REDUCERS);
                match inner.clause.or_else(|| tokens.next_if(is_grouping)) {
                    Some(Token::Clause(word, labels, at)) if reduces && is_among(word, &["by"]) => {
                        if names(labels, "instance") {
                            level.groupings.extend(inner.groupings.into_iter().chain([(at, labels)]));
                        }
                    }
                    None if reduces => {}
                    _ => {
                        level.has_whole |= inner.has_whole;
                        level.groupings.extend(inner.groupings);
                    }
                }
            }
        }
    }
    matched
}

fn is_grouping(token: &Token<'_>) -> bool {
    matches!(token, Token::Clause(word, ..) if is_among(word, &["by", "without"]))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `§` is where the labels belong.
    #[test]
    fn only_groupings_that_meet_whole_series_get_the_labels_of_hosts() {
        for marked in [
            r#"a{instance=~"$server:.*"} / count by(§job, instance)(count by(§job, instance, cpu)(b{c="})"}))"#,
            "100 * (sum(rate(a[$__rate_interval])) BY (§instance, job) / rate(b[5m] offset 1h))",
            "max by (instance) (a > 2 * count by (§instance, job) (b))",
            "sum without (cpu) (a) / ignoring (mode) group_left sum by (§instance, job) (b)",
            "sum by (instance) (a) / sum by (instance) (b) * $factor > bool 1e3",
            "a / on (instance) group_left () count by (instance) (b)",
            "sum by (instance) (a) / scalar(b) or vector(0)",
            "a / sum by (job) (sum by (job, instance) (b))",
            r#"label_replace(sum by (instance) (a), "b", "$1", "c", "(.*)")"#,
            ")) sum by (instance) ((",
        ] {
            assert_eq!(with_host_labels(&marked.replace('§', "")), marked.replace('§', "node, cluster, "));
        }
        let partly = with_host_labels("a / sum by (cluster, instance) (b)");
        assert_eq!(partly, "a / sum by (node, cluster, instance) (b)");
    }
}
