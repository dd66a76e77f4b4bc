//! Java's regular expressions, and its texts with `$1`.
//!
//! Source: the documentation of `java.util.regex.Pattern` and of `Matcher.appendReplacement`.

use fancy_regex::{Captures, Regex, RegexBuilder};

const COMPILED_BYTES_MAX: usize = 1 << 20;
/// Limits backtracking. This is enough to match a pattern with a lookahead and several `.*` against the longest name of an MBean.
const BACKTRACKS_MAX: usize = 200_000;

/// What is wrong with a pattern, or with a text that refers to its groups.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PatternError {
    #[error("this regular expression is wrong, or not supported: {0}")]
    InvalidRegex(fancy_regex::Error),
    #[error("a backslash at the end escapes nothing")]
    TrailingBackslash,
    #[error(r"write `$1` for a group, and `\$` for a dollar")]
    DollarWithoutGroup,
    #[error("the pattern has no group named `{name}`")]
    UnknownGroupName { name: String },
    #[error("the pattern has no group {number}")]
    UnknownGroupNumber { number: usize },
}

/// Compiles a pattern that may match anywhere in a line. If it matches in several places, the last one is used, as in the JMX exporter.
pub(crate) fn compile(pattern: &str) -> Result<Regex, PatternError> {
    RegexBuilder::new(&format!("^.*(?:{}).*$", translate(pattern)))
        .delegate_size_limit(COMPILED_BYTES_MAX)
        .backtrack_limit(BACKTRACKS_MAX)
        .build()
        .map_err(PatternError::InvalidRegex)
}

/// Rewrites the parts of a Java pattern that the crate `regex` would read differently.
fn translate(pattern: &str) -> String {
    let mut out = String::new();
    let mut chars = pattern.chars();
    while let Some(c) = chars.next() {
        if c != '\\' {
            out.push(c);
            continue;
        }
        match chars.next() {
            // In Java, these character classes match only ASCII.
            Some('w') => out += "[0-9A-Za-z_]",
            Some('W') => out += "[^0-9A-Za-z_]",
            Some('d') => out += "[0-9]",
            Some('D') => out += "[^0-9]",
            Some('s') => out += r"[\t-\r ]",
            Some('S') => out += r"[^\t-\r ]",
            Some('h') => out += r"[\t ]",
            // Java reads `\<` and `\>` as literal characters, but the crate `regex` reads them as word boundaries.
            Some(bracket @ ('<' | '>')) => out.push(bracket),
            Some('Q') => {
                let (quoted, rest) = chars.as_str().split_once(r"\E").unwrap_or((chars.as_str(), ""));
                out += &fancy_regex::escape(quoted);
                chars = rest.chars();
            }
            other => out.extend([c].into_iter().chain(other)),
        }
    }
    out
}

/// A text in which groups of a pattern are replaced.
#[derive(Debug)]
pub(crate) struct Template(Vec<Piece>);

#[derive(Debug)]
enum Piece {
    Char(char),
    Group(usize),
}

impl Template {
    /// Parses a replacement text. `$12` means group 12 if the pattern has that group, and otherwise group 1 followed by the digit 2.
    pub(crate) fn new(text: &str, pattern: &Regex) -> Result<Template, PatternError> {
        let mut pieces = Vec::new();
        let mut chars = text.chars().peekable();
        while let Some(c) = chars.next() {
            pieces.push(match c {
                '\\' => Piece::Char(chars.next().ok_or(PatternError::TrailingBackslash)?),
                '$' if chars.next_if_eq(&'{').is_some() => {
                    let name: String = chars.by_ref().take_while(|c| *c != '}').collect();
                    let group = pattern.capture_names().position(|group_name| group_name == Some(&name));
                    Piece::Group(group.ok_or(PatternError::UnknownGroupName { name })?)
                }
                '$' => {
                    let mut group = chars.next().and_then(digit).ok_or(PatternError::DollarWithoutGroup)?;
                    if group >= pattern.captures_len() {
                        return Err(PatternError::UnknownGroupNumber { number: group });
                    }
                    while let Some(longer) =
                        chars.peek().copied().and_then(digit).map(|digit| group * 10 + digit)
                        && longer < pattern.captures_len()
                    {
                        group = longer;
                        chars.next();
                    }
                    Piece::Group(group)
                }
                c => Piece::Char(c),
            });
        }
        Ok(Template(pieces))
    }

    pub(crate) fn fill(&self, groups: &Captures<'_, str>) -> String {
        let mut text = String::new();
        // Stops after 8 KiB, because a series with a longer text cannot be stored anyway.
        for piece in &self.0 {
            match piece {
                _ if text.len() > 8 << 10 => break,
                Piece::Char(c) => text.push(*c),
                Piece::Group(group) => text.extend(groups.get(*group).map(|found| found.as_str())),
            }
        }
        text
    }
}

fn digit(c: char) -> Option<usize> {
    c.to_digit(10).map(|digit| digit as usize)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn patterns_and_texts_are_read_as_in_java() {
        for (pattern, text, template, expected) in [
            (r"(\d+)th", "a 99th", "0.$1", Some("0.9")),
            (r">(\d+)th", ">99th", "0.$10", Some("0.990")),
            (r"\<name=\Q(a)\E\>(?<it>[\w-]+)", "<name=(a)>b-cé", r"${it}\$", Some("b-c$")),
            (r#"type=\"((?!scope)\S*)\"(x)?"#, r#"type="a""#, "$1$2", Some("a")),
            (r#"type=\"((?!scope)\S*)\""#, r#"type="scope""#, "$1", None),
            (r"=([-a-z+&@#/%?=~_|!:.,;]*+)>", "a=/b,c>", "$1", Some("/b,c")),
        ] {
            let regex = compile(pattern).unwrap();
            let filled = regex
                .captures(text)
                .unwrap()
                .map(|groups| Template::new(template, &regex).unwrap().fill(&groups));
            assert_eq!(filled.as_deref(), expected, "{pattern}");
        }
    }
}
