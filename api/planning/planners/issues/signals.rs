//! Infers from the inputs of an expression whether its alerts report a failing check or a probe.

use rscaler_labels::NAME;
use rscaler_model::{Counter, CounterSource, Name, Parse, Signal};
use rscaler_promql::{Input, Inputs, Need};

/// The metrics in which a peer stores whether a reading has worked.
const STATUS_METRICS: [&str; 3] = ["up", "probe_success", "rscaler_check_failure"];
/// Expressions use this metric only to select counters, so it is ignored as an input.
const COUNTER_INFO: &str = "rscaler_counter_info";
/// An input that looks further back than this does not show the current status, because it may still match an earlier outage.
const LOOKBACK_MS_MAX: i64 = 900_000;

/// The signal of all alerts of an expression. `counter` looks up a stored counter.
pub fn of<'a>(inputs: &Inputs, counter: impl Fn(&Name) -> Option<&'a Counter>) -> Option<Signal> {
    let measured =
        Vec::from_iter(inputs.selectors.iter().filter(|input| exact_value(input, NAME) != COUNTER_INFO));
    let first = of_input(measured.first()?, &counter);
    let has_own_labels =
        !["job", "instance", "node"].into_iter().any(|label| inputs.made_labels.contains(label));
    if first.is_some() && has_own_labels && measured.iter().all(|input| of_input(input, &counter) == first) {
        return first;
    }
    measured.iter().any(|input| exact_value(input, NAME).starts_with("probe_")).then_some(Signal::Probe)
}

/// Returns the signal of one input, or `None` if the input does not read the current status of checks.
fn of_input<'a>(input: &Input, counter: &impl Fn(&Name) -> Option<&'a Counter>) -> Option<Signal> {
    let range_ms = match input.need {
        Need::Latest => 0,
        Need::One(ms) | Need::Two(ms) | Need::Whole(ms) | Need::Unbroken(ms) => ms,
    };
    if range_ms + input.kept_ms + input.offset_ms > LOOKBACK_MS_MAX {
        return None;
    }
    let metric = exact_value(input, NAME);
    if STATUS_METRICS.contains(&metric) {
        return Some(Signal::Check(Name::new(exact_value(input, "job")).ok()));
    }
    let name = Name::new(metric).ok()?;
    let is_plugin = matches!(&counter(&name)?.source, CounterSource::Ssh(ssh) if ssh.parse == Parse::Nagios);
    is_plugin.then_some(Signal::Check(Some(name)))
}

/// The only value that a selector allows for a label. Empty if it allows several.
fn exact_value<'a>(input: &'a Input, label: &str) -> &'a str {
    input
        .matchers
        .iter()
        .filter(|matcher| matcher.name() == label)
        .find_map(|matcher| matcher.exact())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn only_the_present_status_of_a_check_shows_its_failure() {
        for (expr, expected) in [
            ("max by (instance) (probe_success) == 0", Some(Signal::Check(None))),
            ("up == 0 and on (job) rscaler_counter_info{type='jvm'}", Some(Signal::Check(None))),
            (
                "max by (node) (max_over_time(up{job='app'}[5m])) == 0",
                Some(Signal::Check(Name::new("app").ok())),
            ),
            ("avg_over_time(probe_success[1d]) < 0.99", Some(Signal::Probe)),
            ("probe_duration_seconds > 2", Some(Signal::Probe)),
            ("queue > 9 and on (node) up", None),
            ("queue > 9 unless on (node) probe_success", None),
            ("label_replace(up, 'job', 'raid', '', '') == 0", None),
        ] {
            let inputs = rscaler_promql::Query::parse(expr).unwrap().inputs();
            assert_eq!(of(&inputs, |_| None), expected, "{expr}");
        }
    }
}
