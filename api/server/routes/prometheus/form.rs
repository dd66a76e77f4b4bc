//! The parameters of Prometheus's API. Unlike ours they may be repeated, and unknown ones are ignored.

use std::fmt::Display;

use warp::http::Method;

use crate::request::{Request, text_of};
use rscaler_types::{Problem, Time};

const BODY_BYTES_MAX: usize = 1 << 20;
const PARAMETERS_MAX: usize = 256;
/// Times are kept within this many ms of the Unix epoch, so that sums of them can't overflow.
const TIME_MAX_MS: f64 = 4e15;

/// The parameters of a request as pairs of name and value. Those of the body come before those of the query string.
pub(super) struct Form(Vec<(String, String)>);

pub(super) fn invalid(key: &str, why: impl Display) -> Problem {
    Problem::malformed(format!("invalid parameter \"{key}\": {why}"))
}

impl Form {
    pub(super) async fn of(request: &mut Request) -> Result<Form, Problem> {
        let body = if request.method == Method::POST {
            request.bytes(BODY_BYTES_MAX).await?
        } else {
            Default::default()
        };
        if !body.is_empty()
            && request.media_type()?.is_none_or(|media| media != "application/x-www-form-urlencoded")
        {
            return Err(Problem::media_type("send the parameters as `application/x-www-form-urlencoded`"));
        }
        Form::parse([&text_of(&body)?, &request.query])
    }

    fn parse(texts: [&str; 2]) -> Result<Form, Problem> {
        let pairs = texts.into_iter().flat_map(|text| form_urlencoded::parse(text.as_bytes()).into_owned());
        let form: Vec<_> = pairs.take(PARAMETERS_MAX + 1).collect();
        if form.len() > PARAMETERS_MAX {
            return Err(Problem::malformed(format!("at most {PARAMETERS_MAX} parameters")));
        }
        Ok(Form(form))
    }

    pub(super) fn all<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(found, _)| found == key).map(|(_, value)| value.as_str())
    }

    /// Returns the first value of a parameter. An empty value counts as absent.
    pub(super) fn text<'a>(&'a self, key: &'a str) -> Option<&'a str> {
        self.all(key).next().filter(|text| !text.is_empty())
    }

    /// Reads a time parameter, in ms since the Unix epoch.
    pub(super) fn time(&self, key: &str) -> Result<Option<i64>, Problem> {
        let Some(text) = self.text(key) else { return Ok(None) };
        let time = match text {
            // Go clients send these for a range without a start or an end.
            _ if text.starts_with("-292273086-") => Some(-TIME_MAX_MS as i64),
            _ if text.starts_with("292277025-") => Some(TIME_MAX_MS as i64),
            _ => in_ms(text).or_else(|| Some(text.parse::<Time>().ok()?.0.0)),
        };
        time.map(Some)
            .ok_or_else(|| invalid(key, "give seconds since the Unix epoch, or \"2026-02-03T04:05:06Z\""))
    }

    /// Reads `start` and `end`. Without them, the range is unlimited.
    pub(super) fn time_range(&self) -> Result<(i64, i64), Problem> {
        Ok((self.time("start")?.unwrap_or(0), self.time("end")?.unwrap_or(TIME_MAX_MS as i64)))
    }

    /// Reads a duration parameter in ms. It must be at least 1 ms.
    pub(super) fn duration(&self, key: &str) -> Result<Option<i64>, Problem> {
        let Some(text) = self.text(key) else { return Ok(None) };
        let ms = in_ms(text).or_else(|| rscaler_promql::parse_duration_ms(text)).filter(|ms| *ms > 0);
        ms.map(Some)
            .ok_or_else(|| invalid(key, "give seconds, or a duration such as \"1m\", of at least 1ms"))
    }

    /// How many items an answer may have.
    pub(super) fn limit(&self) -> Result<usize, Problem> {
        match self.text("limit").map(str::parse::<usize>) {
            None | Some(Ok(0)) => Ok(usize::MAX),
            Some(limit) => limit.map_err(|_| invalid("limit", "give a number; 0 means all")),
        }
    }
}

fn in_ms(seconds: &str) -> Option<i64> {
    let seconds: f64 = seconds.parse().ok().filter(|seconds: &f64| seconds.is_finite())?;
    Some((seconds * 1000.0).round().clamp(-TIME_MAX_MS, TIME_MAX_MS) as i64)
}

/// The name of a label in a path. Clients write one with other characters as `U__a_2e_b` for `a.b`, and `__` for `_`.
pub(super) fn label_name(text: &str) -> String {
    text.strip_prefix("U__").and_then(unescape_label).unwrap_or_else(|| text.to_string())
}

fn unescape_label(mut rest: &str) -> Option<String> {
    let mut name = String::new();
    while let Some((plain, after)) = rest.split_once('_') {
        let (code, after) = after.split_once('_')?;
        name += plain;
        name.push(if code.is_empty() { '_' } else { char::from_u32(u32::from_str_radix(code, 16).ok()?)? });
        rest = after;
    }
    Some(name + rest)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn times_and_durations_are_read_as_clients_send_them() {
        let form =
            Form::parse(["a=1.0015&b=1970-01-01T00%3A00%3A02.5Z&c=&d=1m30s&e=NaN&f=0", "a=9"]).unwrap();
        assert_eq!(["a", "b", "c"].map(|key| form.time(key).unwrap()), [Some(1002), Some(2500), None]);
        assert_eq!(["a", "d"].map(|key| form.duration(key).unwrap()), [Some(1002), Some(90_000)]);
        assert!(form.time("e").is_err() && form.duration("f").is_err());
    }

    #[test]
    fn escaped_names_of_labels_are_read() {
        assert_eq!(["U__a_2e_b__c", "a_2e_b", "U__a_b"].map(label_name), ["a.b_c", "a_2e_b", "U__a_b"]);
    }
}
