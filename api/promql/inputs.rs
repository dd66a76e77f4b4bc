//! What the results of a query depend on. With that, a rule can tell a result that has ended from one that was not measured.

use std::collections::BTreeSet;

use rscaler_labels::Matcher;

use crate::expr::{Aggregation, Expr, OverTime, Scalar, Selector, SetOp, Source, Vector};

/// The selectors without whose samples a query loses results. Those under `absent` and after `unless` are none of them.
#[derive(Clone, Debug, Default)]
pub struct Inputs {
    /// In the order of the query.
    pub selectors: Vec<Input>,
    /// The labels that the query sets itself, so that they say nothing about the series behind a result.
    pub made_labels: BTreeSet<String>,
}

/// A selector, and what is done with its samples.
#[derive(Clone, Debug)]
pub struct Input {
    /// What it selects.
    pub matchers: Vec<Matcher>,
    /// How far in the past it looks.
    pub offset_ms: i64,
    /// What a series must have to count.
    pub need: Need,
    /// Whether it is one side of an `or`, and so may well find nothing.
    pub is_alternative: bool,
}

/// The samples that a series needs for a true result. The numbers are the length of the range, in ms.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Need {
    /// A current one.
    Latest,
    /// One in the range.
    One(i64),
    /// Two in the range.
    Two(i64),
    /// Samples near both ends of the range. Otherwise a rate is too low.
    Whole(i64),
}

/// What holds for all selectors below a part of the query.
#[derive(Clone, Copy, Default)]
struct Around {
    offset_ms: i64,
    is_alternative: bool,
}

impl Inputs {
    pub(crate) fn of(expr: &Expr) -> Inputs {
        let mut inputs = Inputs::default();
        match expr {
            Expr::Vector(vector) => inputs.add_vector(vector, Around::default()),
            Expr::Scalar(scalar) => inputs.add_scalar(scalar, Around::default()),
            Expr::String(_) | Expr::Matrix(_) => {}
        }
        inputs
    }

    fn add(&mut self, matchers: &[Matcher], need: Need, Around { offset_ms, is_alternative }: Around) {
        self.selectors.push(Input { matchers: matchers.to_vec(), offset_ms, need, is_alternative });
    }

    fn add_scalar(&mut self, scalar: &Scalar, around: Around) {
        match scalar {
            Scalar::Number(_) | Scalar::Time => {}
            Scalar::Of(vector) => self.add_vector(vector, around),
            Scalar::Binary(_, left, right) => {
                [left, right].into_iter().for_each(|it| self.add_scalar(it, around))
            }
        }
    }

    fn add_vector(&mut self, vector: &Vector, around: Around) {
        match vector {
            // A selector for a fixed time always sees the same.
            Vector::Selector(Selector { shift, .. }) | Vector::SampleTimes(Selector { shift, .. })
                if shift.at.is_some() => {}
            Vector::OverTime(_, range, _) if range.shift.at.is_some() => {}
            Vector::Selector(selector) | Vector::SampleTimes(selector) => {
                let offset_ms = around.offset_ms + selector.shift.offset_ms;
                self.add(&selector.matchers, Need::Latest, Around { offset_ms, ..around });
            }
            Vector::OverTime(function, range, _) => {
                let around = Around { offset_ms: around.offset_ms + range.shift.offset_ms, ..around };
                match &range.source {
                    Source::Stored(matchers) => self.add(matchers, need(*function, range.length_ms), around),
                    Source::Subquery { vector, .. } => self.add_vector(vector, around),
                }
            }
            Vector::Absent(..) => {}
            Vector::Of(scalar) => self.add_scalar(scalar, around),
            Vector::WithScalar(inner, _, scalar) => {
                self.add_vector(inner, around);
                self.add_scalar(scalar, around);
            }
            Vector::Join(join) => {
                [&join.many, &join.one].into_iter().for_each(|it| self.add_vector(it, around))
            }
            Vector::Set(left, SetOp::Unless, ..) => self.add_vector(left, around),
            Vector::Set(left, op, _, right) => {
                let around = Around { is_alternative: around.is_alternative || *op == SetOp::Or, ..around };
                [left, right].into_iter().for_each(|it| self.add_vector(it, around));
            }
            Vector::Relabel(inner, label, _)
            | Vector::Aggregate(inner, Aggregation::CountValues(label), _) => {
                self.made_labels.insert(label.clone());
                self.add_vector(inner, around);
            }
            Vector::StepTimes(inner)
            | Vector::Map(inner, _)
            | Vector::Round(inner, _)
            | Vector::Clamp(inner, ..)
            | Vector::Aggregate(inner, ..)
            | Vector::Histogram(inner, _)
            | Vector::Sort(inner, _) => self.add_vector(inner, around),
        }
    }
}

fn need(function: OverTime, length_ms: i64) -> Need {
    use OverTime as F;
    match function {
        F::Rate | F::Increase | F::Delta => Need::Whole(length_ms),
        F::Irate | F::Idelta | F::Deriv | F::PredictLinear => Need::Two(length_ms),
        _ => Need::One(length_ms),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::Query;

    #[test]
    fn the_inputs_are_what_a_result_cannot_do_without() {
        let query = "label_replace(rate(a[1m]) / b offset 2s, 'to', '', '', '') > scalar(c) unless d or absent(e) or deriv(f[5m])";
        let inputs = Query::parse(query).unwrap().inputs();
        let found = inputs.selectors.iter().map(|it| (it.matchers[0].value(), it.need, it.offset_ms));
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
