//! Finds the selectors that the results of a query depend on. A rule uses them to distinguish a result that has ended from one that was
//! not measured.

use std::collections::BTreeSet;

use rscaler_labels::Matcher;

use crate::Options;
use crate::expr::{Aggregation, At, Expr, Grouping, OverTime, Scalar, SetOp, Shift, Source, Vector};

/// The selectors whose samples a query needs for its results. Selectors under `absent` and after `unless` are not included.
#[derive(Clone, Debug, Default)]
pub struct Inputs {
    /// In the order of the query.
    pub selectors: Vec<Input>,
    /// The selectors under an `@`. They are kept apart, because a fixed time says nothing about missing readings.
    pub pinned: Vec<Input>,
    /// The labels that `group_left` and `group_right` take from the other side.
    pub copied_labels: BTreeSet<String>,
    /// The query sets these labels itself, as `label_replace` and `count_values` do. So they can't identify a result's input series.
    pub made_labels: BTreeSet<String>,
}

/// A selector, and what is done with its samples.
#[derive(Clone, Debug)]
pub struct Input {
    /// The matchers of the selector.
    pub matchers: Vec<Matcher>,
    /// The time after its `@`, if that is a number.
    pub at_ms: Option<i64>,
    /// How far the selector's times are shifted into the past.
    pub offset_ms: i64,
    /// The samples that a selected series needs for a correct result.
    pub need: Need,
    /// Whether the selector is on one side of an `or`, so that it is normal if it finds nothing.
    pub is_alternative: bool,
    /// How much longer the subqueries around the selector keep seeing a sample.
    pub kept_ms: i64,
    /// How much later those subqueries may first see a sample, because they evaluate only at their steps.
    pub late_ms: i64,
    /// The groupings of the joins and aggregations around the selector. A label ties its series to a result only if all of them include
    /// it.
    ties: Vec<Grouping>,
}

impl Input {
    /// Whether a result has this label in common with the series that it has come from, if both have it.
    pub fn is_tied_by(&self, label: &str) -> bool {
        self.ties.iter().all(|grouping| grouping.has(label))
    }

    /// Makes this an input of the series that `outer` selects, by adding the groupings and the offset of `outer`.
    pub fn nest_in(&mut self, outer: &Input) {
        self.ties.extend(outer.ties.iter().cloned());
        self.offset_ms += outer.offset_ms;
    }
}

/// The samples that a series needs for a true result. The numbers are the length of the range, in ms.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Need {
    /// The series needs a current sample.
    Latest,
    /// The series needs one sample in the range.
    One(i64),
    /// The series needs two samples in the range.
    Two(i64),
    /// The series needs samples near both ends of the range. Otherwise a rate is too low.
    Whole(i64),
    /// The series must have no long gap anywhere in the range. Otherwise a sum or a count is too low.
    Unbroken(i64),
}

/// What the enclosing parts of the query impose on all selectors within them. [`Input`] explains the fields.
#[derive(Clone, Default)]
struct Enclosing {
    at: Option<At>,
    offset_ms: i64,
    kept_ms: i64,
    late_ms: i64,
    is_alternative: bool,
    ties: Vec<Grouping>,
}

impl Enclosing {
    fn tied_by(&self, grouping: &Grouping) -> Enclosing {
        Enclosing { ties: self.ties.iter().chain([grouping]).cloned().collect(), ..self.clone() }
    }

    fn earlier(&self, shift: Shift) -> Enclosing {
        if shift.at.is_some() {
            return Enclosing { at: shift.at, offset_ms: shift.offset_ms, kept_ms: 0, ..self.clone() };
        }
        Enclosing { offset_ms: self.offset_ms + shift.offset_ms, ..self.clone() }
    }
}

impl Inputs {
    pub(crate) fn of(expr: &Expr) -> Inputs {
        let mut inputs = Inputs::default();
        match expr {
            Expr::Vector(vector) => inputs.add_vector(vector, &Enclosing::default()),
            Expr::Scalar(scalar) => inputs.add_scalar(scalar, &Enclosing::default()),
            Expr::String(_) | Expr::Matrix(_) => {}
        }
        inputs
    }

    fn add(
        &mut self,
        matchers: &[Matcher],
        need: Need,
        Enclosing { at, offset_ms, kept_ms, late_ms, is_alternative, ties }: Enclosing,
    ) {
        let list = if at.is_some() { &mut self.pinned } else { &mut self.selectors };
        list.push(Input {
            at_ms: if let Some(At::Ms(at_ms)) = at { Some(at_ms) } else { None },
            matchers: matchers.to_vec(),
            offset_ms,
            need,
            is_alternative,
            kept_ms,
            late_ms,
            ties,
        });
    }

    fn add_scalar(&mut self, scalar: &Scalar, enclosing: &Enclosing) {
        match scalar {
            Scalar::Number(_) | Scalar::Time => {}
            Scalar::Of(vector) => self.add_vector(vector, &enclosing.tied_by(&Grouping::Only(Vec::new()))),
            Scalar::Binary(_, left, right) => {
                [left, right].into_iter().for_each(|operand| self.add_scalar(operand, enclosing))
            }
        }
    }

    fn add_vector(&mut self, vector: &Vector, enclosing: &Enclosing) {
        match vector {
            Vector::Selector(selector) | Vector::SampleTimes(selector) => {
                self.add(&selector.matchers, Need::Latest, enclosing.earlier(selector.shift));
            }
            Vector::OverTime(function, range, _) => {
                let enclosing = enclosing.earlier(range.shift);
                match &range.source {
                    Source::Stored(matchers) => {
                        self.add(matchers, need(*function, range.length_ms), enclosing)
                    }
                    Source::Subquery { vector, step_ms } => {
                        let kept_ms = enclosing.kept_ms + range.length_ms;
                        let late_ms =
                            enclosing.late_ms + step_ms.unwrap_or(Options::default().subquery_step_ms);
                        self.add_vector(vector, &Enclosing { kept_ms, late_ms, ..enclosing });
                    }
                }
            }
            Vector::Absent(..) => {}
            Vector::Of(scalar) => self.add_scalar(scalar, enclosing),
            Vector::WithScalar(inner, _, scalar) => {
                self.add_vector(inner, enclosing);
                self.add_scalar(scalar, enclosing);
            }
            Vector::Join(join) => {
                self.copied_labels.extend(join.copied.iter().flatten().cloned());
                self.add_vector(&join.many, enclosing);
                self.add_vector(&join.one, &enclosing.tied_by(&join.matching));
            }
            Vector::Set(left, SetOp::Unless, ..) => self.add_vector(left, enclosing),
            Vector::Set(left, SetOp::And, matching, right) => {
                self.add_vector(left, enclosing);
                self.add_vector(right, &enclosing.tied_by(matching));
            }
            Vector::Set(left, SetOp::Or, _, right) => {
                let enclosing = Enclosing { is_alternative: true, ..enclosing.clone() };
                [left, right].into_iter().for_each(|operand| self.add_vector(operand, &enclosing));
            }
            Vector::Relabel(inner, label, _)
            | Vector::Aggregate(inner, Aggregation::CountValues(label), _) => {
                self.made_labels.insert(label.clone());
                self.add_vector(inner, enclosing);
            }
            Vector::StepTimes(inner)
            | Vector::Map(inner, _)
            | Vector::Round(inner, _)
            | Vector::Clamp(inner, ..)
            | Vector::Aggregate(inner, Aggregation::First(..), _)
            | Vector::Histogram(inner, _)
            | Vector::Sort(inner, _) => self.add_vector(inner, enclosing),
            Vector::Aggregate(inner, _, grouping) => self.add_vector(inner, &enclosing.tied_by(grouping)),
        }
    }
}

fn need(function: OverTime, length_ms: i64) -> Need {
    use OverTime as F;
    match function {
        F::Rate | F::Increase | F::Delta => Need::Whole(length_ms),
        F::Irate | F::Idelta | F::Deriv | F::PredictLinear => Need::Two(length_ms),
        F::Sum | F::Count | F::Changes | F::Resets => Need::Unbroken(length_ms),
        _ => Need::One(length_ms),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::Query;

    #[test]
    fn a_pinned_selector_ignores_the_offsets_around_it() {
        let query = "max_over_time((a @ 7 + b)[1m:] offset 1s) + rate(c[1m] @ end() offset 2s)";
        let inputs = Query::parse(query).unwrap().inputs();
        let pinned = Vec::from_iter(inputs.pinned.iter().map(|pin| (pin.at_ms, pin.offset_ms)));
        assert_eq!(pinned, [(Some(7000), 0), (None, 2000)]);
        assert_eq!(inputs.selectors.len(), 1);
    }

    #[test]
    fn the_other_side_of_a_join_is_tied_only_by_what_it_is_joined_on() {
        let inputs = Query::parse("max_over_time(a[1m:]) > 1 and on (node) b > scalar(c)").unwrap().inputs();
        let found = inputs
            .selectors
            .iter()
            .map(|input| (input.is_tied_by("node"), input.is_tied_by("job"), input.kept_ms));
        assert_eq!(found.collect::<Vec<_>>(), [(true, true, 60_000), (true, false, 0), (false, false, 0)]);
        assert_eq!(Query::parse("max_over_time(a[1m:2s])").unwrap().inputs().selectors[0].late_ms, 2000);
    }

    #[test]
    fn the_inputs_are_what_a_result_cannot_do_without() {
        let query = "label_replace(rate(a[1m]) / b offset 2s, 'to', '', '', '') > scalar(c) unless d or absent(e) or deriv(f[5m])";
        let inputs = Query::parse(query).unwrap().inputs();
        let found =
            inputs.selectors.iter().map(|input| (input.matchers[0].value(), input.need, input.offset_ms));
        let expected = [
            ("a", Need::Whole(60_000), 0),
            ("b", Need::Latest, 2000),
            ("c", Need::Latest, 0),
            ("f", Need::Two(300_000), 0),
        ];
        assert_eq!(found.collect::<Vec<_>>(), expected);
        assert_eq!(inputs.made_labels, ["to".to_string()].into());
    }
}
