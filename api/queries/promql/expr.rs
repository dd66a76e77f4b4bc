//! The tree of a type-checked query. Each type of PromQL has its own Rust type, so the evaluator never gets an operand of the wrong type.

use regex::Regex;
use rscaler_labels::{Labels, Matcher};

use crate::math::Op;

/// A time may be at most this many ms before or after 1970. So a sum of such times and of all durations of a query can't overflow.
pub(crate) const TIME_MS_MAX: i64 = 1 << 60;

#[derive(Debug)]
pub(crate) enum Expr {
    Scalar(Scalar),
    String(String),
    Vector(Box<Vector>),
    Matrix(Range),
}

#[derive(Debug)]
pub(crate) enum Scalar {
    Number(f64),
    Time,
    Of(Box<Vector>),
    Binary(Op, Box<Scalar>, Box<Scalar>),
}

#[derive(Debug)]
pub(crate) enum Vector {
    Selector(Selector),
    /// `timestamp` of a selector: the times of the samples.
    SampleTimes(Selector),
    /// `timestamp` of anything else: the times of the steps.
    StepTimes(Box<Vector>),
    Of(Scalar),
    Map(Box<Vector>, fn(f64) -> f64),
    Round(Box<Vector>, Scalar),
    Clamp(Box<Vector>, Scalar, Scalar),
    WithScalar(Box<Vector>, Operation, Scalar),
    Join(Join),
    Set(Box<Vector>, SetOp, Grouping, Box<Vector>),
    /// The scalar is the parameter of the functions that have one.
    OverTime(OverTime, Range, Option<Scalar>),
    Aggregate(Box<Vector>, Aggregation, Grouping),
    Histogram(Box<Vector>, Estimate),
    Absent(Box<Vector>, Labels),
    Sort(Box<Vector>, Order),
    /// Sets the label of this name.
    Relabel(Box<Vector>, String, NewValue),
}

impl Vector {
    pub(crate) fn filters(&self) -> bool {
        match self {
            Vector::Selector(_) | Vector::SampleTimes(_) | Vector::Of(_) => false,
            Vector::Absent(..) | Vector::Set(_, SetOp::And | SetOp::Unless, ..) => true,
            Vector::Set(left, SetOp::Or, _, right) => left.filters() && right.filters(),
            Vector::WithScalar(inner, operation, _) => operation.is_filter || inner.filters(),
            Vector::Join(join) => join.operation.is_filter || join.many.filters() || join.one.filters(),
            Vector::OverTime(_, range, _) => {
                matches!(&range.source, Source::Subquery { vector, .. } if vector.filters())
            }
            Vector::StepTimes(inner)
            | Vector::Map(inner, _)
            | Vector::Round(inner, _)
            | Vector::Clamp(inner, ..)
            | Vector::Aggregate(inner, ..)
            | Vector::Histogram(inner, _)
            | Vector::Sort(inner, _)
            | Vector::Relabel(inner, ..) => inner.filters(),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Selector {
    pub matchers: Vec<Matcher>,
    pub shift: Shift,
}

/// The modifiers `@` and `offset`.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(crate) struct Shift {
    pub at: Option<At>,
    pub offset_ms: i64,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum At {
    Start,
    End,
    Ms(i64),
}

#[derive(Debug)]
pub(crate) struct Range {
    pub source: Source,
    pub length_ms: i64,
    pub shift: Shift,
}

#[derive(Debug)]
pub(crate) enum Source {
    Stored(Vec<Matcher>),
    Subquery { vector: Box<Vector>, step_ms: Option<i64> },
}

/// An operator between a column and another operand.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Operation {
    pub op: Op,
    /// Whether it is a comparison without `bool`.
    pub is_filter: bool,
    /// Whether the column is the right operand.
    pub is_mirrored: bool,
}

/// Arithmetic or a comparison between two vectors.
#[derive(Debug)]
pub(crate) struct Join {
    /// The side that gives its labels to the result: the left one, except with `group_right`.
    pub many: Box<Vector>,
    pub one: Box<Vector>,
    pub operation: Operation,
    /// The labels that must be equal.
    pub matching: Grouping,
    /// The labels of `many` that stay.
    pub kept: Grouping,
    /// With `group_left` or `group_right`, the labels that are taken from `one`.
    pub copied: Option<Vec<String>>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum SetOp {
    And,
    Or,
    Unless,
}

/// Selects the labels by which series are grouped or matched.
#[derive(Clone, Debug)]
pub(crate) enum Grouping {
    Only(Vec<String>),
    Except(Vec<String>),
}

impl Grouping {
    pub(crate) const ALL: &Grouping = &Grouping::Except(Vec::new());

    pub(crate) fn has(&self, name: &str) -> bool {
        match self {
            Grouping::Only(names) => names.iter().any(|listed| listed == name),
            Grouping::Except(names) => names.iter().all(|listed| listed != name),
        }
    }

    pub(crate) fn apply(&self, labels: &Labels) -> Labels {
        labels.filter(|name| self.has(name))
    }

    pub(crate) fn without(mut self, name: &str) -> Grouping {
        match &mut self {
            Grouping::Only(names) => names.retain(|listed| listed != name),
            Grouping::Except(names) => names.push(name.to_string()),
        }
        self
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum OverTime {
    Rate,
    Increase,
    Delta,
    Irate,
    Idelta,
    Deriv,
    PredictLinear,
    Changes,
    Resets,
    Sum,
    Avg,
    Min,
    Max,
    Count,
    Stddev,
    Stdvar,
    Quantile,
    First,
    Last,
    Present,
}

#[derive(Debug)]
pub(crate) enum Aggregation {
    Sum,
    Avg,
    Min,
    Max,
    Count,
    Group,
    Stddev,
    Stdvar,
    Quantile(Scalar),
    /// `topk` and `bottomk`.
    First(Scalar, Order),
    CountValues(String),
}

#[derive(Debug)]
pub(crate) enum Estimate {
    Quantile(Scalar),
    Fraction(Scalar, Scalar),
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Order {
    Ascending,
    Descending,
}

#[derive(Debug)]
pub(crate) enum NewValue {
    Replace { source: String, pattern: Regex, template: String },
    Join { sources: Vec<String>, separator: String },
}
