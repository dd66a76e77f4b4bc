//! Runs one entry of a test file's `tests`.

use std::collections::BTreeMap;

use anyhow::{Context, anyhow, bail, ensure};
use rscaler_labels::Labels;
use rscaler_promql::{Query, expand_values, parse_selector};
use rscaler_rules::Rule;
use serde_json::Value;

use super::file::{self, duration, list, other_fields, text, texts};
use super::replay::Replay;

const TEST_FIELDS: [&str; 8] = [
    "name",
    "interval",
    "start_timestamp",
    "input_series",
    "alert_rule_test",
    "promql_expr_test",
    "external_labels",
    "external_url",
];
const EVALUATIONS_MAX: i64 = 1_000_000;
const SAMPLES_MAX: usize = 10_000_000;
/// The tolerance for comparing values. Sums may differ slightly, because Prometheus may add in another order.
const TOLERANCE: f64 = 1e-12;

/// The result of one check of a test.
pub(super) struct CheckResult {
    /// The JSON pointer of the check within its test.
    pub(super) pointer: String,
    /// The error says why the check has failed.
    pub(super) outcome: anyhow::Result<()>,
}

/// An entry of `alert_rule_test` or `promql_expr_test`.
struct TimedCheck<'a> {
    /// The JSON pointer of the check within its test.
    pointer: String,
    /// The `eval_time` of the check, which counts from the start of the test.
    after_ms: i64,
    fields: &'a Value,
}

/// # Errors
/// The test can't be read, or a rule fails.
pub(super) fn run(
    test: &Value,
    rules: &[(Rule, file::Rule)],
    interval_ms: i64,
) -> anyhow::Result<Vec<CheckResult>> {
    only_fields(test, &TEST_FIELDS)?;
    let start_ms = start_ms(test)?;
    let mut replay = Replay::new(rules, interval_ms);
    replay.external_labels = texts(test, "external_labels")?;
    replay.external_url = text(test, "external_url")?.unwrap_or_default();
    let of_alerts = timed(test, "alert_rule_test")?;
    let of_expressions = timed(test, "promql_expr_test")?;
    let last =
        of_alerts.iter().chain(&of_expressions).map(|check| check.after_ms / interval_ms).max().unwrap_or(0);
    ensure!(
        last <= EVALUATIONS_MAX,
        "it needs {last} evaluations, but the limit is {EVALUATIONS_MAX}: choose a longer `evaluation_interval`"
    );
    let spacing_ms =
        duration(test, "interval")?.map_or(interval_ms, |interval| interval.0.as_millis() as i64).max(1);
    // Returns how many values of a series have arrived by a step. As in promtool, no query sees later ones.
    let values_arrived = |step: i64| (step * interval_ms / spacing_ms + 1) as usize;
    let input = input(test, values_arrived(last).min(SAMPLES_MAX + 1))?;
    let mut results = Vec::new();
    for step in 0..=last {
        let first = if step == 0 { 0 } else { values_arrived(step - 1) };
        for (labels, values) in &input {
            let new = values.iter().enumerate().take(values_arrived(step)).skip(first);
            replay.storage.add(
                labels.clone(),
                new.filter_map(|(at, value)| Some((start_ms + at as i64 * spacing_ms, (*value)?))),
            );
        }
        replay.step(start_ms + step * interval_ms)?;
        for check in of_alerts.iter().filter(|check| check.after_ms / interval_ms == step) {
            let outcome = check_alerts(&replay, check.fields);
            results.push(CheckResult { pointer: check.pointer.clone(), outcome });
        }
    }
    for check in of_expressions {
        let outcome = check_expression(&replay, check.fields, start_ms + check.after_ms);
        results.push(CheckResult { pointer: check.pointer, outcome });
    }
    Ok(results)
}

fn only_fields(object: &Value, known: &[&str]) -> anyhow::Result<()> {
    if let Some(unknown) = other_fields(object, known).first() {
        bail!("`{unknown}` is not a field here; the fields are {}", known.join(", "));
    }
    Ok(())
}

fn items<'a>(object: &'a Value, field: &str) -> anyhow::Result<&'a [Value]> {
    list(&object[field]).with_context(|| format!("`{field}` must be a list"))
}

fn start_ms(test: &Value) -> anyhow::Result<i64> {
    let Some(start) = text(test, "start_timestamp")? else { return Ok(0) };
    let time = start
        .parse()
        .ok()
        .and_then(|seconds| jiff::Timestamp::from_second(seconds).ok())
        .or(start.parse().ok())
        .context("`start_timestamp` must be Unix seconds, or a time such as 2026-02-03T04:05:06Z")?;
    Ok(time.as_millisecond())
}

/// Returns the first `most` values of each input series. If a series is given twice, the last one is used.
fn input(test: &Value, most: usize) -> anyhow::Result<BTreeMap<Labels, Vec<Option<f64>>>> {
    let mut all = BTreeMap::new();
    let mut count = 0;
    for series in items(test, "input_series")? {
        only_fields(series, &["series", "values"])?;
        let mut values = Vec::new();
        for word in text(series, "values")?.unwrap_or_default().split_whitespace() {
            let why = if word.contains("{{") {
                "native histograms are not supported"
            } else {
                "write values such as `1 2+3x10 _x5 stale`"
            };
            values.extend(
                expand_values(word, most - values.len()).with_context(|| format!("`{word}`: {why}"))?,
            );
            ensure!(count + values.len() <= SAMPLES_MAX, "a test may have at most {SAMPLES_MAX} samples");
        }
        count += values.len();
        all.insert(series_labels(&text(series, "series")?.unwrap_or_default())?, values);
    }
    Ok(all)
}

fn series_labels(text: &str) -> anyhow::Result<Labels> {
    if text.chars().all(|character| character.is_whitespace() || "{}".contains(character)) {
        return Ok(Labels::default());
    }
    let matchers = parse_selector(text).map_err(|error| anyhow!("`{text}`: {error}"))?;
    let pairs: Option<Vec<_>> =
        matchers.iter().map(|matcher| Some((matcher.name(), matcher.exact()?))).collect();
    pairs.map(Labels::new).with_context(|| format!("`{text}`: the labels of a series are written with `=`"))
}

/// Reads the list of checks in a field of a test.
fn timed<'a>(test: &'a Value, field: &str) -> anyhow::Result<Vec<TimedCheck<'a>>> {
    let mut checks = Vec::new();
    for (position, check) in items(test, field)?.iter().enumerate() {
        let after_ms = duration(check, "eval_time")?.unwrap_or_default().0.as_millis() as i64;
        checks.push(TimedCheck { pointer: format!("/{field}/{position}"), after_ms, fields: check });
    }
    Ok(checks)
}

fn check_alerts(replay: &Replay<'_>, check: &Value) -> anyhow::Result<()> {
    only_fields(check, &["eval_time", "alertname", "exp_alerts"])?;
    let name = text(check, "alertname")?.context("this check needs `alertname`")?;
    let mut expected = items(check, "exp_alerts")?
        .iter()
        .map(|alert| expected_alert(alert, &name))
        .collect::<anyhow::Result<Vec<_>>>()?;
    // As in promtool, an alert that does not exist does not fire.
    let mut found = match replay.firing(&name) {
        None if !expected.is_empty() => bail!("{name}: no rule has this name"),
        found => found.unwrap_or_default(),
    };
    expected.sort();
    found.sort();
    if expected == found {
        return Ok(());
    }
    Err(mismatch(&name, check, alert_lines(&expected), alert_lines(&found)))
}

/// Reads the labels and the annotations of an entry of `exp_alerts`.
fn expected_alert(alert: &Value, name: &str) -> anyhow::Result<(Labels, Labels)> {
    only_fields(alert, &["exp_labels", "exp_annotations"])?;
    Ok((
        as_labels(texts(alert, "exp_labels")?).with("alertname", name),
        as_labels(texts(alert, "exp_annotations")?),
    ))
}

fn as_labels(map: BTreeMap<String, String>) -> Labels {
    Labels::new(map.iter().map(|(name, value)| (name.as_str(), value.as_str())))
}

fn alert_lines(alerts: &[(Labels, Labels)]) -> Vec<String> {
    alerts.iter().map(|(labels, annotations)| format!("{labels} {annotations}")).collect()
}

fn check_expression(replay: &Replay<'_>, check: &Value, at_ms: i64) -> anyhow::Result<()> {
    only_fields(check, &["eval_time", "expr", "exp_samples"])?;
    let expr = text(check, "expr")?.context("this check needs `expr`")?;
    let mut expected = items(check, "exp_samples")?
        .iter()
        .map(expected_sample)
        .collect::<anyhow::Result<Vec<(Labels, f64)>>>()?;
    let answer = Query::parse(&expr).and_then(|query| query.instant(&replay.storage, at_ms, &replay.options));
    let mut found = match answer.map_err(|error| anyhow!("{expr}: {error}"))?.value {
        rscaler_promql::Value::Vector(_, found) => found,
        rscaler_promql::Value::Scalar(_, value) => vec![(Labels::default(), value)],
        _ => bail!("{expr}: it gives neither a number nor a value for each series"),
    };
    expected.sort_by(|one, other| one.0.cmp(&other.0));
    found.sort_by(|one, other| one.0.cmp(&other.0));
    if expected.len() == found.len()
        && expected.iter().zip(&found).all(|(a, b)| a.0 == b.0 && is_near(a.1, b.1))
    {
        return Ok(());
    }
    Err(mismatch(&expr, check, sample_lines(&expected), sample_lines(&found)))
}

fn expected_sample(sample: &Value) -> anyhow::Result<(Labels, f64)> {
    only_fields(sample, &["labels", "value"])?;
    let value = text(sample, "value")?.unwrap_or("0".to_string()).replace('_', "");
    // YAML writes `.inf` and `.nan`.
    let number = value
        .parse()
        .or(value.replacen('.', "", 1).parse())
        .map_err(|_| anyhow!("`{value}` is not a number"))?;
    Ok((series_labels(&text(sample, "labels")?.unwrap_or_default())?, number))
}

fn is_near(a: f64, b: f64) -> bool {
    a == b || a.is_nan() && b.is_nan() || (a - b).abs() <= TOLERANCE * a.abs().min(b.abs())
}

fn sample_lines(samples: &[(Labels, f64)]) -> Vec<String> {
    samples.iter().map(|(labels, value)| format!("{labels} {value}")).collect()
}

/// Builds the error for a check whose result differs from the expected one.
fn mismatch(what: &str, check: &Value, expected: Vec<String>, found: Vec<String>) -> anyhow::Error {
    anyhow!(
        "{} at {}\nexpected: {}\nfound:    {}",
        what.trim(),
        check["eval_time"].as_str().unwrap_or("0"),
        lines_or_nothing(expected),
        lines_or_nothing(found)
    )
}

fn lines_or_nothing(lines: Vec<String>) -> String {
    if lines.is_empty() { "nothing".to_string() } else { lines.join("\n          ") }
}
