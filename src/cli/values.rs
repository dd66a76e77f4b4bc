//! Reads the values of arguments. An error says what would be right; clap adds the value and the argument.
//!
//! clap prints only the outermost message of an error, and none of its causes. So each error here is one complete message.

use std::num::NonZeroU32;
use std::str::FromStr;

use anyhow::{Context, anyhow, bail, ensure};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use rscaler_model::LabelCondition;
use rscaler_types::{Expiry, Kind, Name, Percent, Span, Stream};

use crate::objects::kind;

/// Parses a value. `expected` describes the valid values for the error message.
fn read<T: FromStr>(text: &str, expected: &str) -> anyhow::Result<T> {
    text.parse().map_err(|_| anyhow!("it takes {expected}"))
}

/// The name of an object.
pub(crate) fn name(text: &str) -> anyhow::Result<Name> {
    read(text, "a name: lower-case letters, digits, `-`, `_` and `.`, such as web-01")
}

/// The name of an object of this kind, as NAME or KIND/NAME.
pub(crate) fn name_of(kind: Kind) -> impl Fn(&str) -> anyhow::Result<Name> + Clone + Send + Sync + 'static {
    move |text| name(without_kind(kind, text)?)
}

/// The name of a host or a pattern of names, with or without `host/`.
pub(crate) fn host_pattern(text: &str) -> anyhow::Result<String> {
    without_kind(Kind::Node, text).map(str::to_string)
}

/// Like `host_pattern`, for `--exclude`. An empty value is refused, because it usually comes from an unset variable in a script.
pub(crate) fn excluded_hosts(text: &str) -> anyhow::Result<String> {
    if text.is_empty() || text.starts_with('!') {
        bail!("it takes the name of a host, or a pattern such as 'web1*'");
    }
    host_pattern(text)
}

fn without_kind(kind: Kind, text: &str) -> anyhow::Result<&str> {
    match text.split_once('/') {
        None => Ok(text),
        Some((word, name)) if kind::of(word) == Some(kind) => Ok(name),
        Some(_) => bail!("it takes NAME or {}/NAME", kind::singular(kind)),
    }
}

/// Removes the noun's prefix from the text if it is there. For the noun `run`, the prefix is `run/` or `runs/`.
pub(crate) fn without_noun<'a>(noun: &str, text: &'a str) -> &'a str {
    let after = text.split_once('/').filter(|(word, _)| word.trim_end_matches('s') == noun);
    after.map_or(text, |(_, rest)| rest)
}

/// Refuses a selector without a condition, because it would select all objects. An unset variable in a script produces such a selector.
pub(crate) fn check_selector(text: &str) -> anyhow::Result<()> {
    let is_empty = text.parse::<rscaler_model::LabelSelector>().is_ok_and(|selector| selector.0.is_empty());
    ensure!(!is_empty, "--label is empty, and would choose all objects: give labels such as app=web");
    Ok(())
}

/// Describes a likely typing mistake in a selector. The selector is still valid, because label values may contain any characters.
pub(crate) fn typo_in_selector(text: &str) -> Option<String> {
    let selector: rscaler_model::LabelSelector = text.parse().ok()?;
    selector.0.iter().find_map(|(key, condition)| typo_in_condition(key, condition))
}

fn typo_in_condition(key: &str, condition: &LabelCondition) -> Option<String> {
    let (LabelCondition::Is(value) | LabelCondition::IsNot(value)) = condition else { return None };
    let advice = if condition.pattern().is_some() {
        return None;
    } else if value.contains('=') && value.contains(' ') {
        "put commas between conditions"
    } else if value.starts_with('~') {
        "a pattern follows `=~` or `!~`, and must be a valid regular expression"
    } else if value.contains(['|', '*']) {
        "a regular expression follows `=~` or `!~`"
    } else {
        return None;
    };
    Some(format!("--label compares `{key}` with the exact text `{value}`: {advice}"))
}

/// Warns of a likely mistake in a selector. It does not fail, because scripts may rely on the command accepting such a selector.
pub(crate) fn warn_of_typo(selector: &str) {
    if let Some(typo) = typo_in_selector(selector) {
        eprintln!("warning: {}", crate::output::printable(&typo));
    }
}

/// A selector that has a condition.
pub(crate) fn selector(text: &str) -> anyhow::Result<rscaler_model::LabelSelector> {
    check_selector(text)?;
    text.parse().map_err(anyhow::Error::msg)
}

/// The actor of an event.
pub(crate) fn actor(text: &str) -> anyhow::Result<String> {
    let is_actor =
        text == "system" || ["user/", "token/", "oidc/", "peer/"].iter().any(|kind| text.starts_with(kind));
    ensure!(is_actor, "it takes user/NAME, token/NAME, oidc/PROVIDER/NAME, peer/ID or system");
    Ok(text.to_string())
}

pub(crate) fn duration(text: &str) -> anyhow::Result<Span> {
    read(text, "a duration such as 90s, 5m, 1h30m or 7d")
}

/// A time, or a duration from now on.
pub(crate) fn expiry(text: &str) -> anyhow::Result<Expiry> {
    read(text, "a duration such as 90d, or a time such as 2026-02-03T04:05:06Z")
}

/// Parses a time, or a duration that means that long ago. A date means the start of that day in this machine's time zone.
pub(crate) fn past(text: &str) -> anyhow::Result<Expiry> {
    let midnight = Date::strptime("%Y-%m-%d", text).and_then(|date| date.to_zoned(TimeZone::system()));
    let text = midnight.map_or_else(|_| text.to_string(), |midnight| midnight.timestamp().to_string());
    read(
        &text,
        "a duration such as 90s, 5m, 1h30m or 7d, or a time such as 2026-02-03T04:05:06Z or 2026-02-03",
    )
}

/// A number that is not 0.
pub(crate) fn count(text: &str) -> anyhow::Result<u32> {
    read(text, "a number from 1 on").map(NonZeroU32::get)
}

/// A number of hosts, where 0 stands for all.
pub(crate) fn limit(text: &str) -> anyhow::Result<u32> {
    read(text, "a number of hosts, or 0 for no limit")
}

/// The number of a run, a task or a session, as `7` or `run/7`.
pub(crate) fn number_of(
    noun: &'static str,
) -> impl Fn(&str) -> anyhow::Result<u64> + Clone + Send + Sync + 'static {
    move |text| {
        read(without_noun(noun, text), &format!("the number of a {noun}, as `rscaler {noun}s list` shows it"))
    }
}

/// A stream of a task's output.
pub(crate) fn stream(text: &str) -> anyhow::Result<Stream> {
    serde_json::from_value(text.into()).ok().context("it takes stdout, stderr, note or results")
}

/// A percentage. It needs its sign, because a bare number reads as a count.
pub(crate) fn percentage(text: &str) -> anyhow::Result<Percent> {
    let number = text.strip_suffix('%');
    let share = read(number.unwrap_or(text).trim_end(), "a percentage such as 25%")?;
    ensure!(share <= 100, "it takes a percentage, at most 100%");
    ensure!(
        number.is_some(),
        "it takes a share of the hosts, not their number: if you mean {share}%, add the sign"
    );
    Ok(Percent(share))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_is_its_midnight_here() {
        let midnight = Date::constant(2026, 2, 3)
            .to_zoned(TimeZone::system())
            .map(|midnight| midnight.timestamp().to_string());
        assert_eq!(
            past("2026-02-03").expect("it is a date"),
            past(&midnight.unwrap_or_default()).expect("it is a time")
        );
        assert!(past("2026-02-03T04:05").is_err(), "its hours must not be dropped");
    }

    #[test]
    fn a_missing_comma_and_a_pattern_are_likely_typos() {
        for (selector, message_part) in [("a!=1 b=2", "commas"), ("a!=1|2", "`!~`"), ("b,a!=~1", "`!~`")] {
            assert!(
                typo_in_selector(selector).is_some_and(|advice| advice.contains(message_part)),
                "{selector}"
            );
        }
        assert_eq!(typo_in_selector("team=web shop, a != 1,!old,b=~1|2"), None);
    }

    #[test]
    fn the_error_for_each_value_says_what_would_be_right() {
        for (refused, message_part) in [
            (name("Web 01").err(), "such as web-01"),
            (actor("ada").err(), "user/NAME"),
            (duration("1month").err(), "such as 90s, 5m, 1h30m or 7d"),
            (expiry("soon").err(), "such as 90d, or a time"),
            (count("0").err(), "from 1 on"),
            (count("many").err(), "from 1 on"),
            (number_of("run")("task/7").err(), "runs list"),
            (name_of(Kind::Node)("job/web01").err(), "host/NAME"),
            (percentage("150%").err(), "at most 100%"),
            (percentage("some").err(), "such as 25%"),
            (percentage("25").err(), "if you mean 25%"),
            (percentage("0").err(), "if you mean 0%"),
        ] {
            assert!(
                refused.as_ref().is_some_and(|refused| refused.to_string().contains(message_part)),
                "{message_part}: {refused:?}"
            );
        }
    }
}
