//! Evaluates an expression over a past time range, as often as a trigger or a counter would have.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_labels::Labels;
use rscaler_model::Timestamp;
use rscaler_promql::{Answer, Options, Query, Samples, Storage, Value};
use rscaler_types::Problem;

use crate::routes::prometheus::{TIMEOUT_MAX, problem};

/// The maximum number of steps in one query.
const STEPS_MAX: i64 = 10_500;
/// At most this many queries use fine steps. With an interval of 10 s, they cover 15 days.
const FINE_QUERIES_MAX: usize = 13;
/// All queries with fine steps together may return at most this many points.
pub(super) const FINE_POINTS_MAX: usize = 1_000_000;

/// The times of the evaluations. Recent ones are one interval apart (fine steps), as far back as raw samples, time and memory allow.
/// Earlier ones use coarse steps.
#[derive(Clone, Copy)]
pub(super) struct Steps {
    pub(super) fine_ms: i64,
    /// The length of a coarse step. It is long enough for one query to cover the whole range.
    pub(super) coarse_ms: i64,
    /// The time of the first fine step.
    pub(super) fine_since: i64,
}

impl Steps {
    pub(super) fn after(self, at: i64) -> i64 {
        if at < self.fine_since { (at + self.coarse_ms).min(self.fine_since) } else { at + self.fine_ms }
    }
}

/// The results of an expression at each step of a time range.
pub(super) struct EvaluatedPast {
    pub(super) steps: Steps,
    pub(super) series: Vec<(Labels, Samples)>,
    pub(super) samples_read: u64,
    /// Before this time, the results are approximate, because evaluations were skipped or rollups were read.
    pub(super) coarse_before: Option<Timestamp>,
}

/// Evaluates an expression over a past time range. The last step is `to`, so that a test shows whether a trigger would fire now. This
/// function blocks the thread.
pub(super) fn evaluate_past(
    storage: &dyn Storage,
    options: &Options,
    expr: &str,
    interval: Duration,
    begin: Timestamp,
    to: Timestamp,
) -> Result<EvaluatedPast, Problem> {
    let query = Query::parse(expr).map_err(problem)?;
    let fine_ms = (interval.as_millis() as i64).max(1);
    let coarse_ms = fine_ms.max((to.0 - begin.0) / STEPS_MAX + 1);
    let evaluate = |from: i64, end: i64, step_ms: i64, options: &Options| {
        query.range(storage, from + (end - from) % step_ms, end, step_ms, options)
    };
    let raw_since = storage.raw_since_ms();
    // Give the fine queries an earlier deadline, so that time remains for the coarse query.
    let deadline = options.deadline.map(|deadline| deadline - TIMEOUT_MAX * 2 / 3);
    let fine_options = Options { deadline, ..options.clone() };
    // The answers are collected newest first.
    let mut answers = Vec::new();
    let mut points = 0;
    let mut end = to.0;
    while coarse_ms > fine_ms && answers.len() < FINE_QUERIES_MAX && end >= begin.0.max(raw_since) {
        let from = (end - (STEPS_MAX - 1) * fine_ms).max(begin.0).max(raw_since);
        // Stop at an error. If the number of steps did not cause it, the coarse query fails too and reports it.
        let Ok(answer) = evaluate(from, end, fine_ms, &fine_options) else { break };
        points += points_of(&answer);
        if points > FINE_POINTS_MAX {
            break;
        }
        answers.push(answer);
        end -= ((end - from) / fine_ms + 1) * fine_ms;
    }
    let has_rest = end >= begin.0;
    if has_rest {
        answers.push(evaluate(begin.0, end, coarse_ms, options).map_err(problem)?);
    }
    let skipped_before = (has_rest && coarse_ms > fine_ms).then_some(end);
    let rolled_up_before = (begin.0 < raw_since).then_some(raw_since);
    Ok(EvaluatedPast {
        steps: Steps { fine_ms, coarse_ms, fine_since: end },
        samples_read: answers.iter().map(|answer| answer.samples_read).sum(),
        series: joined(answers.into_iter().rev()),
        coarse_before: skipped_before.max(rolled_up_before).map(Timestamp),
    })
}

fn points_of(answer: &Answer) -> usize {
    let Value::Matrix(series) = &answer.value else { return 0 };
    series.iter().map(|(_, samples)| samples.times.len()).sum()
}

/// Joins the answers of several queries into whole series. The answers must be ordered by time.
fn joined(answers: impl Iterator<Item = Answer>) -> Vec<(Labels, Samples)> {
    let mut all = BTreeMap::<Labels, Samples>::new();
    for answer in answers {
        let Value::Matrix(series) = answer.value else { continue };
        for (labels, samples) in series {
            let own = all.entry(labels).or_default();
            own.times.extend(samples.times);
            own.values.extend(samples.values);
        }
    }
    all.into_iter().collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_promql::Memory;

    use super::*;

    const DAY_MS: i64 = 86_400_000;
    const NOW_MS: i64 = 100 * DAY_MS;

    fn past(storage: &Memory, expr: &str, days: i64) -> EvaluatedPast {
        let begin = Timestamp(NOW_MS - days * DAY_MS);
        evaluate_past(storage, &Options::default(), expr, Duration::from_secs(15), begin, Timestamp(NOW_MS))
            .unwrap()
    }

    #[test]
    fn a_week_has_each_peak_of_one_interval() {
        let peaks = Vec::from_iter((1..70).rev().map(|at| NOW_MS - at * 8_535_000));
        let mut storage = Memory::default();
        let samples = peaks.iter().flat_map(|at| [(at - 1000, 9.0), (at + 14_000, 1.0)]);
        storage.add(Labels::new([("__name__", "load")]), samples);
        let found = past(&storage, "load > 4", 7);
        assert_eq!(found.series[0].1.times, peaks);
        assert_eq!(found.coarse_before, None);
    }

    #[test]
    fn a_long_range_says_from_when_on_its_steps_are_fine() {
        let found = past(&Memory::default(), "vector(1)", 60);
        let times = &found.series[0].1.times;
        assert!(times.is_sorted_by(|at, next| found.steps.after(*at) == *next));
        assert!(times[0] < NOW_MS - 59 * DAY_MS && times.last() == Some(&NOW_MS));
        assert!((NOW_MS - 30 * DAY_MS..NOW_MS - 15 * DAY_MS).contains(&found.coarse_before.unwrap().0));
    }
}
