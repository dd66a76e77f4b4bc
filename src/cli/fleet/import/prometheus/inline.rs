//! Puts the expressions of recording rules in place of their names.
//!
//! A counter can't stand in for a recording rule, because its samples keep no labels but those of their place.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_promql::{Query, ValueType};

use super::rules::{Files, Rule};

/// The longest query of a counter.
const BYTES_MAX: usize = 64 << 10;
/// How many recording rules may build on each other.
const DEPTH_MAX: usize = 16;
/// The keywords that are followed by names of labels.
const GROUPINGS: [&str; 6] = ["by", "without", "on", "ignoring", "group_left", "group_right"];

/// What the user should know about an expression.
pub(super) type Notes = BTreeSet<String>;

/// The recording rules of all files.
pub(super) struct Records<'a> {
    /// Several rules may record the same name. `None` if one of them could not be read.
    by_name: BTreeMap<&'a str, Option<Vec<&'a Rule>>>,
}

impl<'a> Records<'a> {
    pub(super) fn new(files: &'a Files) -> Records<'a> {
        let mut by_name = BTreeMap::<_, Option<Vec<_>>>::new();
        for rule in files.rules.iter().filter(|rule| !rule.is_alert) {
            by_name.entry(rule.name.as_str()).or_default().get_or_insert_default().push(rule);
        }
        by_name.extend(files.unread_records.iter().map(|name| (name.as_str(), None)));
        Records { by_name }
    }

    /// An expression that gives a vector, needs no recording rule, and may be followed by more text.
    ///
    /// # Errors
    /// Why there is none that has the same meaning.
    pub(super) fn resolve(&self, expr: &str, notes: &mut Notes) -> Result<String, String> {
        self.expand(expr, 0, notes)
    }

    fn expand(&self, expr: &str, depth: usize, notes: &mut Notes) -> Result<String, String> {
        let value_type = Query::parse(expr).map_err(|error| error.to_string())?.value_type();
        let tokens = split(expr);
        let text = |at: usize| tokens.get(at).map_or("", |(_, text)| *text);
        let (mut out, mut copied, mut at) = (String::new(), 0, 0);
        while let Some(&(begin, token)) = tokens.get(at) {
            let after = |from: usize, closing| {
                (from..tokens.len()).find(|at| text(*at) == closing).map_or(tokens.len(), |at| at + 1)
            };
            let inside = |from: usize, end: usize| (from + 1..end - 1).map(text).collect::<Vec<_>>();
            at = if token == "{" {
                self.check_matchers(&inside(at, after(at, "}")), notes)?;
                after(at, "}")
            } else if token == "[" {
                after(at, "]")
            } else if text(at + 1) == "(" {
                if GROUPINGS.contains(&token.to_lowercase().as_str()) { after(at, ")") } else { at + 1 }
            } else if self.by_name.contains_key(token) {
                let end = if text(at + 1) == "{" { after(at, "}") } else { at + 1 };
                let is_range =
                    text(end) == "[" && !inside(end, after(end, "]")).iter().any(|it| it.contains(':'));
                let is_shifted = text(end) == "@" || text(end).eq_ignore_ascii_case("offset");
                let function = (0..at).rev().map(text).find(|it| *it != "(");
                if is_range || is_shifted || function == Some("timestamp") {
                    return Err(format!(
                        "it needs the stored samples of the recording rule `{token}`: write a subquery such as {token}[5m:1m]"
                    ));
                }
                let matchers = inside(at + 1, end);
                self.check_matchers(&matchers, notes)?;
                out += &expr[copied..begin];
                out += &select(self.recorded(token, depth, notes)?, token, &matchers)?;
                copied = tokens[end - 1].0 + text(end - 1).len();
                check_length(&out)?;
                end
            } else {
                check_metric(token, notes)?;
                at + 1
            };
        }
        out += &expr[copied..];
        // A comment lasts to the end of its line.
        if expr.lines().next_back().is_some_and(|line| line.contains('#')) {
            out.push('\n');
        }
        match value_type {
            ValueType::Vector => Ok(out),
            ValueType::Scalar => Ok(format!("vector({out})")),
            _ => Err("its expression gives neither a vector nor a number".to_string()),
        }
    }

    /// The series that the rules of this name would record, in parentheses.
    fn recorded(&self, name: &str, depth: usize, notes: &mut Notes) -> Result<String, String> {
        let rules = self.by_name.get(name).and_then(Option::as_ref);
        let rules =
            rules.ok_or_else(|| format!("it needs the recording rule `{name}`, which can't be read"))?;
        if depth == DEPTH_MAX {
            return Err(format!(
                "the recording rule `{name}` needs itself, or a chain of more than {DEPTH_MAX} others"
            ));
        }
        let mut all = String::new();
        for rule in rules {
            Query::parse(&rule.expr).map_err(|error| format!("the recording rule `{name}`: {error}"))?;
            let mut series = self.expand(&rule.expr, depth + 1, notes)?;
            notes.extend(
                rule.ignored.iter().map(|field| format!("`{field}` of the group of `{name}` is ignored")),
            );
            for (label, value) in &rule.labels {
                let [label, value] = [label.clone(), value.replace('$', "$$")].map(serde_json::Value::from);
                series = format!(r#"label_replace({series}, {label}, {value}, "", "")"#);
                check_length(&series)?;
            }
            all += &format!("{}({series})", if all.is_empty() { "" } else { " or " });
            check_length(&all)?;
        }
        Ok(if rules.len() == 1 { all } else { format!("({all})") })
    }

    fn check_matchers(&self, tokens: &[&str], notes: &mut Notes) -> Result<(), String> {
        for matcher in tokens.split(|token| *token == ",") {
            match matcher {
                [name] | ["__name__", "=", name] => {
                    let name = name.trim_matches(['"', '\'', '`']);
                    if self.by_name.contains_key(name) {
                        return Err(format!(
                            "it names the recording rule `{name}` in braces: write the name before them"
                        ));
                    }
                    check_metric(name, notes)?;
                }
                ["__name__", ..] if !self.by_name.is_empty() => {
                    notes.insert("a pattern for `__name__` finds nothing of recording rules".to_string());
                }
                [label @ ("job" | "instance"), ..] => {
                    notes.insert(format!(
                        "check the matchers on `{label}`, which a counter of type linux or scrape sets by itself"
                    ));
                }
                [label @ ("node" | "cluster"), ..] => {
                    notes.insert(format!(
                        "check the matchers on `{label}`, which is rscaler's own: that of an exporter is `exported_{label}`"
                    ));
                }
                _ => {}
            }
        }
        Ok(())
    }
}

fn check_metric(word: &str, notes: &mut Notes) -> Result<(), String> {
    if matches!(word, "ALERTS" | "ALERTS_FOR_STATE") {
        return Err(format!("rscaler has no series `{word}`; see `depends_on` of triggers"));
    }
    if word.contains(':') && word.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_' || c == ':') {
        notes.insert(format!("`{word}` looks like a recording rule, but is in none of the files"));
    }
    Ok(())
}

fn check_length(query: &str) -> Result<(), String> {
    if query.len() > BYTES_MAX {
        Err("with its recording rules, it is longer than 64 KiB".to_string())
    } else {
        Ok(())
    }
}

/// Keeps the series of an expression that fit the matchers. Only a selector can have matchers, so this joins them with a
/// series that has the wanted label.
fn select(mut series: String, name: &str, matchers: &[&str]) -> Result<String, String> {
    for matcher in matchers.split(|token| *token == ",").filter(|matcher| !matcher.is_empty()) {
        let (label, join, value) = match *matcher {
            [label, "=", value] => (label, "and", value),
            [label, "!", "=", value] => (label, "unless", value),
            _ => ("", "", ""),
        };
        if !label.starts_with(is_in_word) || label == "__name__" || value.contains('$') {
            return Err(format!(
                "it selects from the recording rule `{name}` with `{}`: move that matcher into the recording rule",
                matcher.concat()
            ));
        }
        series =
            format!(r#"({series} {join} on ({label}) label_replace(vector(1), "{label}", {value}, "", ""))"#);
    }
    Ok(series)
}

fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | ':' | '.')
}

/// The words, strings and single symbols of a valid expression, with their offsets.
fn split(expr: &str) -> Vec<(usize, &str)> {
    let (mut tokens, mut chars) = (Vec::new(), expr.char_indices().peekable());
    while let Some((begin, first)) = chars.next() {
        match first {
            '#' => while chars.next_if(|(_, c)| !matches!(c, '\n' | '\r')).is_some() {},
            '"' | '\'' | '`' => {
                while let Some((_, c)) = chars.next().filter(|(_, c)| *c != first) {
                    chars.next_if(|_| c == '\\' && first != '`');
                }
            }
            _ => while chars.next_if(|(_, c)| is_in_word(first) && is_in_word(*c)).is_some() {},
        }
        if first != '#' && !first.is_whitespace() {
            tokens.push((begin, &expr[begin..chars.peek().map_or(expr.len(), |(end, _)| *end)]));
        }
    }
    tokens
}
