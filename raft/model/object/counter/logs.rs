//! The logs whose matching lines a counter of type `linux` counts.

use serde::{Deserialize, Serialize};

use super::options::is_unit;
use crate::{Name, ValidationErrors, stored};

/// Limit (Services and JVMs): The number of logs that one counter watches.
const LOGS_MAX: usize = 20;
/// Limit (Services and JVMs): The length of a pattern that is searched for in a log.
const PATTERN_BYTES_MAX: usize = 512;

/// A log, and which of its lines are counted. Without `file` and `unit`, it is the whole journal.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct WatchedLog {
    /// The label `log` of its series.
    pub name: String,
    /// The path of a file.
    pub file: Option<String>,
    /// The systemd unit whose journal is read.
    pub unit: Option<String>,
    /// The pattern for `grep -E` that selects the lines to count. It may begin with `(?i)`, which stands for the option `-i`.
    pub pattern: String,
}

impl WatchedLog {
    /// Returns an error message if some implementations of `grep -E` would misread the pattern. Like
    /// [`super::filter::MetricFilter::mistakes`], this is checked before a counter is proposed.
    pub fn mistake(&self) -> Option<String> {
        let pattern = self.pattern.strip_prefix("(?i)").unwrap_or(&self.pattern);
        if self.pattern.len() > PATTERN_BYTES_MAX {
            return None;
        }
        match for_regex(pattern) {
            Ok(translated) => regex::Regex::new(&translated).err().map(|error| {
                let error = error.to_string();
                let reason = error.lines().last().unwrap_or_default().trim_start_matches("error: ");
                format!("this is not a regular expression: {reason}")
            }),
            Err(why) => Some(why.to_string()),
        }
    }
}

/// Translates the pattern for the crate `regex`. The error names the syntax that `grep -E` does not support.
fn for_regex(pattern: &str) -> Result<String, &'static str> {
    let mut translated = String::new();
    let mut rest = pattern;
    // Treat the start of the pattern like the position after a `|`.
    let mut previous = '|';
    while let Some(first) = rest.chars().next() {
        let length = match (previous, first) {
            (_, '\\') => match rest[1..].chars().next() {
                Some(next) if r"\.[]{}()*+?^$|/-wWsSbB".contains(next) => 2,
                _ => {
                    return Err(
                        r"`grep -E` does not know this escape: write `[0-9]` for `\d`, and `\\` for `\`",
                    );
                }
            },
            (_, '[') => bracket_length(rest)?,
            ('(', '?') => return Err("`grep -E` does not know `(?`: only `(?i)` at the start is allowed"),
            ('*' | '+' | '?' | '}', '?' | '+' | '*') => {
                return Err("`grep -E` has no lazy or possessive repetition");
            }
            ('|' | '(', '|' | ')') => return Err("an empty alternative would match every line"),
            (_, '{') if !is_small_repetition(rest) => {
                return Err(r"write a repetition as `{2}` or `{2,5}`, up to 255, and a brace as `\{`");
            }
            _ => first.len_utf8(),
        };
        translated += if first == '[' { check_ranges(&rest[..length])? } else { &rest[..length] };
        previous = first;
        rest = &rest[length..];
    }
    if previous == '|' {
        return Err("an empty pattern or alternative would match every line");
    }
    Ok(translated)
}

/// The length of the `[...]` with which `text` begins.
fn bracket_length(text: &str) -> Result<usize, &'static str> {
    let rest = text[1..].strip_prefix('^').unwrap_or(&text[1..]);
    let mut rest = rest.strip_prefix(']').unwrap_or(rest);
    loop {
        let classes = "alnum alpha blank cntrl digit graph lower print punct space upper xdigit";
        rest = match rest.as_bytes() {
            [] => return Err(r"a `[` is not closed: write a bracket as `\[`"),
            [b']', ..] => return Ok(text.len() - rest.len() + 1),
            [b'[', b':' | b'.' | b'=', ..] => {
                match rest.strip_prefix("[:").and_then(|inside| inside.split_once(":]")) {
                    Some((class, after)) if classes.split(' ').any(|known| known == class) => after,
                    _ => return Err("there is no such class: write one such as `[[:digit:]]`"),
                }
            }
            [b'\\' | 128.., ..] => return Err(r"`[...]` may hold only ASCII characters, and no `\`"),
            _ => &rest[1..],
        };
    }
}

/// Checks a `[...]`, and returns a placeholder to use for it. The original can't be used, because `regex` has operators inside
/// brackets that `grep` does not have.
fn check_ranges(bracket: &str) -> Result<&'static str, &'static str> {
    let inner = &bracket[1..bracket.len() - 1];
    let inner = inner.strip_prefix('^').unwrap_or(inner);
    if inner.len() > 2 && inner.starts_with(':') && inner.ends_with(':') {
        return Err("a class needs two pairs of brackets, as in `[[:digit:]]`");
    }
    let runs_backwards = inner.as_bytes().windows(3).any(|range| range[1] == b'-' && range[0] > range[2]);
    if runs_backwards {
        return Err("a range in `[...]` runs backwards: put a `-` that is meant as such at the end");
    }
    Ok(".")
}

fn is_small_repetition(text: &str) -> bool {
    let Some((counts, _)) = text[1..].split_once('}') else { return false };
    let (least, most) = counts.split_once(',').unwrap_or((counts, ""));
    least.parse::<u8>().is_ok() && (most.is_empty() || most.parse::<u8>().is_ok())
}

pub(super) fn check_logs(errors: &mut ValidationErrors, logs: &[WatchedLog]) {
    errors.require(logs.len() <= LOGS_MAX, "/logs", "at most 20");
    for (position, log) in logs.iter().enumerate().take(LOGS_MAX) {
        let pointer = |field: &str| format!("/logs/{position}/{field}");
        if let Err(why) = Name::new(&log.name) {
            errors.fail(&pointer("name"), why.to_string());
        }
        let is_unique = logs[..position].iter().all(|earlier| earlier.name != log.name);
        errors.require(is_unique, &pointer("name"), "an earlier log has this name");
        if let Some(file) = &log.file {
            errors.word(&pointer("file"), file);
            let is_path = file.starts_with('/') && !file.ends_with('/') && !file.contains('*');
            errors.require(is_path, &pointer("file"), "the path of one file, such as `/var/log/app.log`");
        }
        if let Some(unit) = &log.unit {
            errors.require(
                is_unit(unit),
                &pointer("unit"),
                "a unit such as `nginx`, or a pattern such as `worker@*`",
            );
            errors.require(log.file.is_none(), &pointer("unit"), "give this or `file`");
        }
        let fits = log.pattern.len() <= PATTERN_BYTES_MAX && !log.pattern.contains(char::is_control);
        errors.require(fits, &pointer("match"), "at most 512 bytes without control characters");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(pattern: &str) -> WatchedLog {
        WatchedLog { name: "app".to_string(), file: None, unit: None, pattern: pattern.to_string() }
    }

    #[test]
    fn a_pattern_is_refused_if_grep_would_read_it_differently() {
        let right =
            ["ERROR|FATAL", "(?i)oom", r#"" 5[0-9]{2} "#, r"\[error\]\s+(a|b)?$", "[]a[:digit:][-]", r"é\|"];
        for pattern in right {
            assert_eq!(log(pattern).mistake(), None, "{pattern}");
        }
        let wrong =
            r"|a a| (a|) (a a) *a \d+ a\ [a [\w] [é] [z-a] [:digit:] [[:x:]] a+? (?:a) a{300} a{3,2} a{ (?i)";
        for pattern in wrong.split(' ').chain([""]) {
            assert!(log(pattern).mistake().is_some(), "{pattern}");
        }
    }

    #[test]
    fn a_log_has_its_own_name_and_one_source() {
        let both =
            WatchedLog { file: Some("app.log".to_string()), unit: Some("app".to_string()), ..log("a") };
        let mut errors = ValidationErrors::default();
        check_logs(&mut errors, &[log("a"), both]);
        let pointers: Vec<_> = errors.found.iter().map(|(pointer, _)| pointer.as_str()).collect();
        assert_eq!(pointers, ["/logs/1/name", "/logs/1/file", "/logs/1/unit"]);
    }
}
