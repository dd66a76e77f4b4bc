//! Evaluates a query as a condition that every series must meet. PromQL drops the series that fail a comparison, so one series that
//! passes would otherwise hide those that fail.

use std::collections::BTreeSet;

use rscaler_labels::{Labels, NAME};

use crate::column::Grid;
use crate::eval::Evaluator;
use crate::expr::{Expr, OverTime, Range, Selector, SetOp, Shift, Source, Vector};
use crate::{Inputs, Need, Result, bad};

/// Whether a condition holds.
#[derive(Clone, PartialEq, Debug)]
pub enum ConditionResult {
    /// The condition has results, and no series fails it.
    Holds,
    /// This series fails, with its value.
    Fails(Labels, f64),
    /// The condition has no result, or this selector has no current series.
    NoData(Option<String>),
    /// With [`crate::Options::ranges_after_ms`]: a rate has only the first of the two samples that it needs.
    TooEarly,
}

type Values = Vec<(Labels, f64)>;

impl Evaluator<'_> {
    pub(crate) fn judge(&self, expr: &Expr, grid: Grid) -> Result<ConditionResult> {
        // Checks that each required selector has a current series, because a range still has the samples of a series that has ended.
        for input in Inputs::of(expr)
            .selectors
            .into_iter()
            .filter(|input| !input.is_alternative && input.offset_ms == 0)
        {
            let name = input
                .matchers
                .iter()
                .find(|matcher| matcher.name() == NAME)
                .map(|matcher| matcher.value().to_string());
            let selector = Vector::Selector(Selector { matchers: input.matchers, shift: Shift::default() });
            if self.table(&selector, grid)?.drain().next().is_none() {
                return Ok(ConditionResult::NoData(name));
            }
        }
        if self.awaits_second_sample(expr, grid)? {
            return Ok(ConditionResult::TooEarly);
        }
        let (passed, failed) = match expr {
            Expr::Vector(vector) => (self.values(vector, grid)?, self.failures(vector, grid)?),
            Expr::Scalar(scalar) => {
                let all = measured([(Labels::default(), self.scalar(scalar, grid)?[0])]);
                (all.clone(), zeros(all))
            }
            Expr::String(_) | Expr::Matrix(_) => {
                return bad("a condition needs a number, or a value for each series");
            }
        };
        Ok(match failed.into_iter().next() {
            Some((labels, value)) => ConditionResult::Fails(labels, value),
            None if passed.is_empty() => ConditionResult::NoData(None),
            None => ConditionResult::Holds,
        })
    }

    /// Returns whether a rate's range has only one sample so far. Such a rate has no value, so it would wrongly pass beside `or
    /// vector(0)`, and wrongly fail in a comparison with another metric.
    fn awaits_second_sample(&self, expr: &Expr, grid: Grid) -> Result<bool> {
        if self.budget.options.ranges_after_ms.is_none() {
            return Ok(false);
        }
        for input in Inputs::of(expr).selectors.into_iter().filter(|input| input.offset_ms == 0) {
            let (Need::Two(length_ms) | Need::Whole(length_ms)) = input.need else { continue };
            let range = Range { source: Source::Stored(input.matchers), length_ms, shift: Shift::default() };
            let counts = self.values(&Vector::OverTime(OverTime::Count, range, None), grid)?;
            if !counts.is_empty() && counts.iter().all(|(_, count)| *count < 2.0) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn values(&self, vector: &Vector, grid: Grid) -> Result<Values> {
        Ok(measured(self.table(vector, grid)?.drain().map(|(labels, column)| (labels, column[0]))))
    }

    /// Returns the series that fail a part of a condition. If there is no comparison, as in `probe_success`, a series fails if it is zero.
    fn failures(&self, condition: &Vector, grid: Grid) -> Result<Values> {
        let passed = || self.values(condition, grid);
        if let Some(operand) = compared(condition) {
            let earlier =
                if compared(operand).is_some() { self.failures(operand, grid)? } else { Vec::new() };
            return Ok([earlier, without(self.values(operand, grid)?, &passed()?)].concat());
        }
        let Vector::Set(left, op, _, right) = condition else {
            return Ok(if condition.filters() { Vec::new() } else { zeros(passed()?) });
        };
        let of_left = self.failures(left, grid)?;
        Ok(match op {
            SetOp::And => [of_left, self.failures(right, grid)?].concat(),
            SetOp::Unless => [of_left, without(self.values(left, grid)?, &passed()?)].concat(),
            SetOp::Or => {
                let of_right = self.failures(right, grid)?;
                let on_left = without(self.values(left, grid)?, &of_left);
                let on_right = without(self.values(right, grid)?, &of_right);
                let holds = |passed: &Values, failed: &Values| !passed.is_empty() && failed.is_empty();
                if holds(&on_left, &of_left) || holds(&on_right, &of_right) {
                    return Ok(Vec::new());
                }
                [without(of_left, &on_right), without(of_right, &on_left)].concat()
            }
        })
    }
}

/// Returns the operand that a comparison tests. For `errors < 1`, that is `errors`.
fn compared(vector: &Vector) -> Option<&Vector> {
    match vector {
        Vector::WithScalar(operand, operation, _) if operation.is_filter => Some(operand),
        Vector::Join(join) if join.operation.is_filter => Some(&join.many),
        _ => None,
    }
}

/// Drops NaN values, such as the result of `0 / 0`, because they are not measurements.
fn measured(values: impl IntoIterator<Item = (Labels, f64)>) -> Values {
    values.into_iter().filter(|(_, value)| !value.is_nan()).collect()
}

fn zeros(mut values: Values) -> Values {
    values.retain(|(_, value)| *value == 0.0);
    values
}

/// Returns the series of `all` that are not in `others`. If a join has dropped or added labels, only the labels that both sides have
/// are compared.
fn without(mut all: Values, others: &Values) -> Values {
    let (Some((one, _)), Some((other, _))) = (all.first().cloned(), others.first()) else { return all };
    let exact: BTreeSet<Labels> =
        others.iter().map(|(labels, _)| labels.filter(|name| name != NAME)).collect();
    let is_joined = !all.iter().any(|(labels, _)| exact.contains(&labels.filter(|name| name != NAME)));
    let counts =
        |name: &str| name != NAME && (!is_joined || !one.get(name).is_empty() && !other.get(name).is_empty());
    let others: BTreeSet<Labels> = others.iter().map(|(labels, _)| labels.filter(counts)).collect();
    all.retain(|(labels, _)| !others.contains(&labels.filter(counts)));
    all
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_labels::STALE;

    use super::*;
    use crate::memory::Memory;
    use crate::{Options, Query};

    #[test]
    fn ranges_begin_at_the_cutoff_and_rates_keep_their_size() {
        let mut memory = Memory::default();
        for (name, values) in [
            ("fixed", [100.0, 200.0, 300.0, 300.0]),
            ("broken", [100.0, 100.0, 100.0, 120.0]),
            ("gauge", [9.0, 9.0, 1.0, 1.0]),
        ] {
            memory.add(Labels::new([(NAME, name)]), [0, 10_000, 20_000, 30_000].into_iter().zip(values));
        }
        let options = Options { ranges_after_ms: Some(15_000), ..Options::default() };
        for (condition, at_ms, expected) in [
            ("rate(fixed[1m]) == 0", 30_000, ConditionResult::Holds),
            ("round(rate(broken[5m])) < 1", 30_000, ConditionResult::Fails(Labels::default(), 2.0)),
            ("(sum(rate(broken[5m])) or vector(0)) < 1", 25_000, ConditionResult::TooEarly),
            ("max_over_time(gauge[1m]) == 1", 25_000, ConditionResult::Holds),
            ("max_over_time(gauge[1m:1s]) == 1", 25_000, ConditionResult::Holds),
            ("max_over_time(rate(fixed[1m])[1m:1s]) == 0", 30_000, ConditionResult::Holds),
            ("max_over_time(gauge[1m] offset 5s) == 9", 30_000, ConditionResult::Holds),
        ] {
            let verdict = Query::parse(condition).unwrap().judge(&memory, at_ms, &options).unwrap();
            assert_eq!(verdict, expected, "{condition}");
        }
    }

    #[test]
    fn a_condition_holds_if_it_has_current_series_and_none_of_them_fails() {
        let mut memory = Memory::default();
        let series = [
            ("disk", "a", 50.0),
            ("disk", "b", 95.0),
            ("limit", "a", 60.0),
            ("limit", "b", 90.0),
            ("one", "", 1.0),
            ("zero", "", 0.0),
        ];
        for (name, mount, value) in series {
            memory.add(
                Labels::new([(NAME, name), ("mount", mount), ("node", "web01")]),
                [(0, value), (10_000, value)],
            );
        }
        memory.add(Labels::new([(NAME, "gone")]), [(0, 1.0), (5000, 1.0), (10_000, STALE)]);
        let judge = |text: &str| match Query::parse(text)
            .unwrap()
            .judge(&memory, 10_000, &Options::default())
            .unwrap()
        {
            ConditionResult::Holds => "holds".to_string(),
            ConditionResult::Fails(_, value) => format!("fails at {value}"),
            ConditionResult::NoData(selector) => format!("lacks {}", selector.unwrap_or_default()),
            ConditionResult::TooEarly => "too early".to_string(),
        };
        for (expected, conditions) in [
            (
                "holds",
                &[
                    "disk < 99",
                    "99 > disk",
                    "one",
                    "zero == 0",
                    "zero == bool 0",
                    "disk < 99 and on () one == 1",
                    "absent(gone)",
                ][..],
            ),
            (
                "holds",
                &[
                    "zero == 1 or disk < 99",
                    "disk < 90 or limit > 80",
                    "(rate(gone[1m]) or zero) < 1",
                    "disk < on (mount) limit * 2",
                ],
            ),
            (
                "fails at 95",
                &[
                    "disk < 90",
                    "one == 1 and on () disk < 90",
                    "disk < 90 > 10",
                    "disk < limit",
                    "disk < on (mount) limit",
                ],
            ),
            (
                "fails at 95",
                &["disk < 90 or absent(disk)", "disk unless disk > 90", "disk < on () group_left max(limit)"],
            ),
            ("fails at 50", &["60 < disk < 99"]),
            ("fails at 0", &["zero", "zero and one == 1", "disk < bool 90", "scalar(zero)"]),
            ("lacks gone", &["gone < 2", "rate(gone[1m]) < 1"]),
            ("lacks ", &["zero / zero < 1"]),
        ] {
            conditions.iter().for_each(|condition| assert_eq!(judge(condition), expected, "{condition}"));
        }
    }
}
