//! Conditions on one label.

use regex::{Regex, RegexBuilder};

/// A compiled pattern may use at most this many bytes of memory. That is enough for the names of a few thousand hosts.
const PATTERN_BYTES_MAX: usize = 8 << 20;

/// How a [`Matcher`] compares.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MatchOp {
    /// `=`
    Equal,
    /// `!=`
    NotEqual,
    /// `=~`
    Matches,
    /// `!~`
    DoesNotMatch,
}

/// A condition on one label. A label that is absent counts as empty.
#[derive(Clone, Debug)]
pub struct Matcher {
    name: String,
    op: MatchOp,
    value: String,
    regex: Option<Regex>,
}

/// A pattern that can't be compiled.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("not a regular expression: {0}")]
pub struct BadPattern(String);

impl Matcher {
    /// A condition on the label `name`.
    ///
    /// # Errors
    /// If `op` takes a pattern, and `value` is not a valid pattern.
    pub fn new(name: &str, op: MatchOp, value: &str) -> Result<Matcher, BadPattern> {
        let is_pattern = matches!(op, MatchOp::Matches | MatchOp::DoesNotMatch)
            && value.contains(|c| r"\.+*?()|[]{}^$".contains(c));
        let regex = if is_pattern { Some(anchored(value)?) } else { None };
        Ok(Matcher { name: name.to_string(), op, value: value.to_string(), regex })
    }

    /// The condition that a label has exactly this value.
    pub fn equal(name: &str, value: &str) -> Matcher {
        Matcher { name: name.to_string(), op: MatchOp::Equal, value: value.to_string(), regex: None }
    }

    /// The name of the label.
    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn op(&self) -> MatchOp {
        self.op
    }

    /// The value or the pattern.
    pub fn value(&self) -> &str {
        &self.value
    }

    /// Returns the only value that the matcher accepts, if it compares with a plain text and needs no regular expression.
    pub fn exact(&self) -> Option<&str> {
        (self.regex.is_none() && matches!(self.op, MatchOp::Equal | MatchOp::Matches)).then_some(&self.value)
    }

    /// Whether a label with this value meets the condition.
    pub fn matches(&self, value: &str) -> bool {
        let is_equal = self.regex.as_ref().map_or_else(|| self.value == value, |regex| regex.is_match(value));
        is_equal == matches!(self.op, MatchOp::Equal | MatchOp::Matches)
    }
}

/// Compiles a pattern as Prometheus does: it has the syntax of Go, it must match the whole value, and a dot matches a line break
/// too.
///
/// # Errors
/// If the pattern is not a regular expression, or is too large.
pub fn anchored(pattern: &str) -> Result<Regex, BadPattern> {
    compile(pattern, true)
}

/// Compiles a pattern in the syntax of Go that may match anywhere in a text.
///
/// # Errors
/// If the pattern is invalid or too large, as for [`anchored`].
pub fn unanchored(pattern: &str) -> Result<Regex, BadPattern> {
    compile(pattern, false)
}

fn compile(pattern: &str, is_anchored: bool) -> Result<Regex, BadPattern> {
    // The limit grows with the pattern's length, because a short pattern should not need much memory and a query may have many patterns.
    let size_limit = PATTERN_BYTES_MAX.min((1 << 20) + 256 * pattern.len());
    let translated = translate(pattern).map_err(|why| BadPattern(why.to_string()))?;
    let whole = if is_anchored { format!("^(?:{translated})$") } else { translated };
    RegexBuilder::new(&whole).size_limit(size_limit).dot_matches_new_line(is_anchored).build().map_err(
        |error| {
            // Keep only the last line of the error, because the earlier lines show the translated pattern.
            let message = error.to_string();
            BadPattern(message.lines().last().unwrap_or_default().trim_start_matches("error: ").to_string())
        },
    )
}

/// Like [`anchored`], for a text that matches one of several patterns.
///
/// # Errors
/// If one of them is invalid.
pub fn any_of(patterns: &[impl AsRef<str>]) -> Result<Regex, BadPattern> {
    anchored(
        &patterns.iter().map(|pattern| format!("(?:{})", pattern.as_ref())).collect::<Vec<_>>().join("|"),
    )
}

/// Translates a Go pattern for the crate `regex`. It rewrites the constructs that the two interpret differently.
fn translate(pattern: &str) -> Result<String, &'static str> {
    let mut rest = pattern;
    let mut out = String::new();
    let mut depth = 0_usize;
    while let Some(first) = take_char(&mut rest) {
        match first {
            '\\' if take(&mut rest, "Q") => {
                let quoted;
                (quoted, rest) = rest.split_once(r"\E").unwrap_or((rest, ""));
                out += &regex::escape(quoted);
            }
            '\\' => out += &escape(&mut rest)?,
            '[' => class(&mut rest, &mut out)?,
            '{' if !starts_with_counts(rest) => out += r"\{",
            _ => out.push(first),
        }
        // Refuse unbalanced parentheses here, because `a)|(b` would become valid inside the parentheses that anchor the pattern.
        depth = (depth + usize::from(first == '('))
            .checked_sub(usize::from(first == ')'))
            .ok_or("unopened group")?;
    }
    Ok(out)
}

/// Whether a brace before this text starts a repetition. Any other brace is a literal character.
fn starts_with_counts(text: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit();
    let rest = text.trim_start_matches(is_digit);
    text.starts_with(is_digit)
        && rest.strip_prefix(',').unwrap_or(rest).trim_start_matches(is_digit).starts_with('}')
}

/// Translates the escape sequence after a backslash. In Go, Perl classes such as `\d` and word boundaries match only ASCII.
fn escape(rest: &mut &str) -> Result<String, &'static str> {
    let first = take_char(rest).ok_or("a backslash at the end")?;
    let not = if first.is_ascii_uppercase() { "^" } else { "" };
    Ok(match first {
        'd' | 'D' => format!("[{not}0-9]"),
        'w' | 'W' => format!("[{not}0-9A-Za-z_]"),
        's' | 'S' => format!(r"[{not}\t\n\f\r ]"),
        'b' | 'B' => format!(r"(?-u:\{first})"),
        '<' | '>' => first.to_string(),
        'p' | 'P' | 'x' if take(rest, "{") => {
            let first =
                if first != 'x' && take(rest, "^") { if first == 'p' { 'P' } else { 'p' } } else { first };
            let name;
            (name, *rest) = rest.split_once('}').ok_or("an unclosed brace after a backslash")?;
            format!(r"\{first}{{{name}}}")
        }
        'p' | 'P' | 'x' => {
            let length = if first == 'x' { 2 } else { 1 };
            ['\\', first].into_iter().chain(std::iter::from_fn(|| take_char(rest)).take(length)).collect()
        }
        '0'..='7' if first == '0' || rest.starts_with(|c: char| c.is_digit(8)) => {
            let digits;
            (digits, *rest) = rest.split_at(rest.chars().take(2).take_while(|c| c.is_digit(8)).count());
            format!(r"\x{{{:x}}}", u32::from_str_radix(&format!("{first}{digits}"), 8).unwrap_or_default())
        }
        _ => format!(r"\{first}"),
    })
}

/// Translates the character class after an opening bracket. In Go, classes don't nest and have no operators such as `&&`.
fn class(rest: &mut &str, out: &mut String) -> Result<(), &'static str> {
    let member = |rest: &mut &str| match take_char(rest).ok_or("unclosed character class")? {
        '\\' => escape(rest),
        other => Ok(regex::escape(&other.to_string())),
    };
    *out += if take(rest, "^") { "[^" } else { "[" };
    loop {
        let name = rest
            .strip_prefix("[:")
            .map(|class| class.trim_start_matches(|c: char| c == '^' || c.is_ascii_lowercase()));
        if let Some(after) = name.and_then(|after_name| after_name.strip_prefix(":]")) {
            *out += &rest[..rest.len() - after.len()];
            *rest = after;
        } else {
            let low = member(rest)?;
            *out += &low;
            let is_char = !["[", r"\p", r"\P"].iter().any(|start| low.starts_with(start));
            if is_char && !rest.starts_with("-]") && take(rest, "-") {
                *out += &format!("-{}", member(rest)?);
            }
        }
        if take(rest, "]") {
            out.push(']');
            return Ok(());
        }
    }
}

fn take(rest: &mut &str, start: &str) -> bool {
    rest.strip_prefix(start).map(|after| *rest = after).is_some()
}

fn take_char(rest: &mut &str) -> Option<char> {
    let first = rest.chars().next()?;
    *rest = &rest[first.len_utf8()..];
    Some(first)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_pattern_matches_the_whole_value() {
        let matcher = Matcher::new("job", MatchOp::Matches, "a.|b").unwrap();
        assert_eq!(
            ["a\n", "b", "ab ", "bb", ""].map(|text| matcher.matches(text)),
            [true, true, false, false, false]
        );
        assert!(Matcher::new("job", MatchOp::DoesNotMatch, "a").unwrap().matches(""));
        assert!(Matcher::new("job", MatchOp::Matches, "a)|(b").is_err());
    }

    #[test]
    fn a_pattern_has_the_syntax_of_go() {
        for (pattern, accepted, refused) in [
            (r"\d\w\s", "1_ ", "١é\u{a0}"),
            (r"\D\W\S", "١é\u{a0}", "1_ "),
            (r"a\b.\B.", "aéé", "abc"),
            (r"/{id}/a{,2}b{2}c{1,}", "/{id}/a{,2}bbc", "/{id}/abbc"),
            (r"\Q(a.\E+\Q)", "(a..)", "(ab)"),
            (r"[\w-.]+[^\d]", "a-.x", "a-.1"),
            (r"[]a&&[~~)]+[+--][a-]", "]&[~),-", "b,-"),
            (r"[[:upper:]\x41-\x{43}]\pL\p{^Greek}", "Zéa", "Zéα"),
            (r"\<\101\0\>", "<A\0>", "A\0"),
            (r"(?i)(?P<x>a)\)", "A)", "a"),
        ] {
            let regex = anchored(pattern).unwrap();
            assert!(regex.is_match(accepted) && !regex.is_match(refused), "{pattern}");
        }
        for pattern in ["\\", "[a", "[", "(a", r"\p{L", r"(a)\1", "[z-a]", r"\pL{1000}"] {
            assert!(anchored(pattern).is_err(), "{pattern}");
        }
    }

    #[test]
    fn the_names_of_thousands_of_hosts_fit_a_pattern() {
        let names: Vec<_> = (0..3000).map(|number| format!(r"host-{number}\.example:9100")).collect();
        assert!(anchored(&format!("({})", names.join("|"))).unwrap().is_match("host-2999.example:9100"));
    }

    #[test]
    fn a_pattern_without_special_characters_is_exact() {
        let exact = |op, value| Matcher::new("job", op, value).unwrap().exact().map(String::from);
        assert_eq!(exact(MatchOp::Matches, "web-1"), Some("web-1".to_string()));
        assert_eq!(exact(MatchOp::Matches, "web.1"), None);
        assert_eq!(exact(MatchOp::NotEqual, "web"), None);
    }
}
