//! The unit of a query, from the units of its metrics. If the arithmetic makes the unit uncertain, the query has none.

use rscaler_labels::{Matcher, NAME};

use crate::expr::{Aggregation, Estimate, Expr, Operation, OverTime, Scalar, Source, Vector};
use crate::math::Op;
use crate::parse::prepare;

/// The unit of a value that is 1 or 0.
pub const YES_OR_NO: &str = "yes/no";

/// The endings that Prometheus recommends for the names of metrics.
const ENDINGS: [(&str, &str); 6] = [
    ("_bytes", "bytes"),
    ("_seconds", "s"),
    ("_percent", "%"),
    ("_ratio", "ratio"),
    ("_celsius", "°C"),
    ("_hertz", "Hz"),
];

#[derive(Clone, PartialEq)]
enum Unit {
    Unknown,
    Named(String),
    /// A quotient of equal units. It becomes a percentage only if it is multiplied by 100.
    Quotient,
    /// A value that is multiplied by 100, as at the beginning of `100 * a / b`.
    Hundredfold,
}

/// Returns the unit of a query, or an empty string if it is unknown. `declared` returns the unit that a metric declares, if any.
pub fn unit_of(query: &str, declared: &dyn Fn(&str) -> Option<String>) -> String {
    let Ok(Expr::Vector(vector)) = prepare::parse(query) else { return String::new() };
    if let Unit::Named(name) = of_vector(&vector, declared) { name } else { String::new() }
}

impl Unit {
    fn named(name: &str) -> Unit {
        Unit::Named(name.to_string())
    }

    fn is(&self, name: &str) -> bool {
        matches!(self, Unit::Named(own) if own == name)
    }

    fn per_second(self) -> Unit {
        match self {
            Unit::Named(name) if name == "s" => Unit::Quotient,
            Unit::Named(name) => Unit::Named(name + "/s"),
            Unit::Unknown => Unit::named("/s"),
            Unit::Quotient | Unit::Hundredfold => Unit::Unknown,
        }
    }
}

fn of_metric(matchers: &[Matcher], declared: &dyn Fn(&str) -> Option<String>) -> Unit {
    let Some(name) = matchers.iter().find(|matcher| matcher.name() == NAME).map(Matcher::value) else {
        return Unit::Unknown;
    };
    let stem = ["_total", "_sum"].into_iter().find_map(|suffix| name.strip_suffix(suffix)).unwrap_or(name);
    let by_ending = ENDINGS.into_iter().find(|(ending, _)| stem.ends_with(ending));
    declared(name).or(by_ending.map(|(_, unit)| unit.to_string())).map_or(Unit::Unknown, Unit::Named)
}

fn of_vector(vector: &Vector, declared: &dyn Fn(&str) -> Option<String>) -> Unit {
    match vector {
        Vector::Selector(selector) => of_metric(&selector.matchers, declared),
        Vector::OverTime(function, range, _) => {
            let unit = match &range.source {
                Source::Stored(matchers) => of_metric(matchers, declared),
                Source::Subquery { vector, .. } => of_vector(vector, declared),
            };
            over_time(*function, unit)
        }
        Vector::Aggregate(
            inner,
            Aggregation::Sum
            | Aggregation::Avg
            | Aggregation::Min
            | Aggregation::Max
            | Aggregation::First(..),
            _,
        )
        | Vector::Round(inner, _)
        | Vector::Clamp(inner, ..)
        | Vector::Sort(inner, _)
        | Vector::Relabel(inner, ..)
        | Vector::Set(inner, ..) => of_vector(inner, declared),
        Vector::Histogram(buckets, Estimate::Quantile(_)) => of_buckets(buckets),
        Vector::WithScalar(inner, operation, scalar) => {
            with_scalar(of_vector(inner, declared), *operation, scalar)
        }
        Vector::Join(join) if !join.operation.is_mirrored => {
            joined(of_vector(&join.many, declared), join.operation, of_vector(&join.one, declared))
        }
        _ => Unit::Unknown,
    }
}

fn over_time(function: OverTime, unit: Unit) -> Unit {
    match function {
        OverTime::Rate | OverTime::Irate | OverTime::Deriv => unit.per_second(),
        OverTime::Changes | OverTime::Resets | OverTime::Count | OverTime::Present | OverTime::Stdvar => {
            Unit::Unknown
        }
        _ => unit,
    }
}

/// The unit of the bounds of a histogram.
fn of_buckets(buckets: &Vector) -> Unit {
    match buckets {
        Vector::Aggregate(inner, ..) => of_buckets(inner),
        Vector::OverTime(_, range, _) => {
            let Source::Stored(matchers) = &range.source else { return Unit::Unknown };
            let stem = matchers
                .iter()
                .find_map(|matcher| matcher.value().strip_suffix("_bucket"))
                .unwrap_or_default();
            let by_ending = ENDINGS.into_iter().find(|(ending, _)| stem.ends_with(ending));
            by_ending.map_or(Unit::Unknown, |(_, unit)| Unit::named(unit))
        }
        _ => Unit::Unknown,
    }
}

fn with_scalar(unit: Unit, operation: Operation, scalar: &Scalar) -> Unit {
    let is_hundred = matches!(scalar, Scalar::Number(number) if *number == 100.0);
    match operation.op {
        _ if operation.is_filter => unit,
        Op::Sub if matches!(scalar, Scalar::Time) && unit == Unit::Unknown => Unit::named("s"),
        Op::Add | Op::Sub => unit,
        Op::Mul if is_hundred && (unit == Unit::Quotient || unit.is("ratio")) => Unit::named("%"),
        Op::Mul if is_hundred => Unit::Hundredfold,
        _ => Unit::Unknown,
    }
}

fn joined(left: Unit, operation: Operation, right: Unit) -> Unit {
    match operation.op {
        _ if operation.is_filter => left,
        Op::Add | Op::Sub if left == right => left,
        Op::Div if left == Unit::Hundredfold => Unit::named("%"),
        Op::Div if left == right => Unit::Quotient,
        // The mean of a summary: seconds per second, divided by events per second.
        Op::Div if left == Unit::Quotient && right.is("/s") => Unit::named("s"),
        _ => Unit::Unknown,
    }
}
