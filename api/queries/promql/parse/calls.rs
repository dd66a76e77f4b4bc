//! The functions of PromQL, by name.

use std::f64::consts::PI;

use jiff::civil::DateTime;
use promql_parser::parser as ast;
use rscaler_labels::{Labels, MatchOp, Matcher, NAME, anchored};

use super::lower::{Lowering, label_name};
use crate::expr::{Estimate, Expr, NewValue, Order, OverTime, Range, Scalar, Source, Vector};
use crate::{Error, Result, bad, experimental};

impl Lowering<'_> {
    pub(crate) fn call(&self, call: &ast::Call) -> Result<Expr> {
        if call.func.experimental {
            return experimental(&format!("the function {}()", call.func.name));
        }
        let mut arguments = Vec::new();
        for argument in &call.args.args {
            arguments.push(self.expr(argument)?);
        }
        self.function(call.func.name, arguments)
    }

    fn function(&self, name: &str, arguments: Vec<Expr>) -> Result<Expr> {
        let count = arguments.len();
        let mut arguments = arguments.into_iter();
        let mut next =
            || arguments.next().ok_or_else(|| Error::BadQuery(format!("{name}() lacks an argument")));
        let vector = match name {
            "pi" => return Ok(Expr::Scalar(Scalar::Number(PI))),
            "time" => return Ok(Expr::Scalar(Scalar::Time)),
            "scalar" => return Ok(Expr::Scalar(Scalar::Of(next()?.vector()?))),
            "vector" => Vector::Of(next()?.scalar()?),
            "timestamp" => match *next()?.vector()? {
                Vector::Selector(selector) => Vector::SampleTimes(selector),
                other => Vector::StepTimes(Box::new(other)),
            },
            "round" if count == 1 => Vector::Round(next()?.vector()?, Scalar::Number(1.0)),
            "round" => Vector::Round(next()?.vector()?, next()?.scalar()?),
            "clamp" => Vector::Clamp(next()?.vector()?, next()?.scalar()?, next()?.scalar()?),
            "clamp_min" => Vector::Clamp(next()?.vector()?, next()?.scalar()?, Scalar::Number(f64::INFINITY)),
            "clamp_max" => {
                Vector::Clamp(next()?.vector()?, Scalar::Number(f64::NEG_INFINITY), next()?.scalar()?)
            }
            "sort" => Vector::Sort(next()?.vector()?, Order::Ascending),
            "sort_desc" => Vector::Sort(next()?.vector()?, Order::Descending),
            "absent" => absent(next()?.vector()?),
            "absent_over_time" => absent_over_time(next()?.range()?),
            "predict_linear" => {
                Vector::OverTime(OverTime::PredictLinear, next()?.range()?, Some(next()?.scalar()?))
            }
            "quantile_over_time" => {
                let share = next()?.scalar()?;
                Vector::OverTime(OverTime::Quantile, next()?.range()?, Some(share))
            }
            "histogram_quantile" => {
                let estimate = Estimate::Quantile(next()?.scalar()?);
                Vector::Histogram(next()?.vector()?, estimate)
            }
            "histogram_fraction" => {
                let estimate = Estimate::Fraction(next()?.scalar()?, next()?.scalar()?);
                Vector::Histogram(next()?.vector()?, estimate)
            }
            "histogram_avg" | "histogram_count" | "histogram_sum" | "histogram_stddev"
            | "histogram_stdvar" => {
                return bad(format!(
                    "{name}() needs native histograms, which are not supported; use the series that end in _bucket, _sum and _count"
                ));
            }
            "label_replace" => {
                let vector = next()?.vector()?;
                let target = label_name(next()?.string()?)?;
                let template = next()?.string()?;
                let source = next()?.string()?;
                self.admit_pattern()?;
                let pattern = anchored(&next()?.string()?)
                    .map_err(|why| Error::BadQuery(format!("label_replace(): {why}")))?;
                Vector::Relabel(vector, target, NewValue::Replace { source, pattern, template })
            }
            "label_join" => {
                let vector = next()?.vector()?;
                let target = label_name(next()?.string()?)?;
                let separator = next()?.string()?;
                let sources = (3..count).map(|_| label_name(next()?.string()?)).collect::<Result<_>>()?;
                Vector::Relabel(vector, target, NewValue::Join { sources, separator })
            }
            _ => match (of_range(name), of_value(name)) {
                (Some(function), _) => Vector::OverTime(function, next()?.range()?, None),
                (_, Some(function)) if count == 0 => {
                    Vector::Map(Box::new(Vector::Of(Scalar::Time)), function)
                }
                (_, Some(function)) => Vector::Map(next()?.vector()?, function),
                _ => return bad(format!("the function {name}() is not supported")),
            },
        };
        Ok(vector.into())
    }
}

fn of_range(name: &str) -> Option<OverTime> {
    Some(match name {
        "rate" => OverTime::Rate,
        "increase" => OverTime::Increase,
        "delta" => OverTime::Delta,
        "irate" => OverTime::Irate,
        "idelta" => OverTime::Idelta,
        "deriv" => OverTime::Deriv,
        "changes" => OverTime::Changes,
        "resets" => OverTime::Resets,
        "sum_over_time" => OverTime::Sum,
        "avg_over_time" => OverTime::Avg,
        "min_over_time" => OverTime::Min,
        "max_over_time" => OverTime::Max,
        "count_over_time" => OverTime::Count,
        "stddev_over_time" => OverTime::Stddev,
        "stdvar_over_time" => OverTime::Stdvar,
        "first_over_time" => OverTime::First,
        "last_over_time" => OverTime::Last,
        "present_over_time" => OverTime::Present,
        _ => return None,
    })
}

fn of_value(name: &str) -> Option<fn(f64) -> f64> {
    Some(match name {
        "abs" => f64::abs,
        "ceil" => f64::ceil,
        "floor" => f64::floor,
        "exp" => f64::exp,
        "sqrt" => f64::sqrt,
        "ln" => f64::ln,
        "log2" => f64::log2,
        "log10" => f64::log10,
        "sin" => f64::sin,
        "cos" => f64::cos,
        "tan" => f64::tan,
        "asin" => f64::asin,
        "acos" => f64::acos,
        "atan" => f64::atan,
        "sinh" => f64::sinh,
        "cosh" => f64::cosh,
        "tanh" => f64::tanh,
        // Use `libm`, because `f64::asinh` calls `hypot`, which would make the program depend on glibc 2.35.
        "asinh" => libm::asinh,
        "acosh" => f64::acosh,
        "atanh" => f64::atanh,
        "rad" => |value| value * PI / 180.0,
        "deg" => |value| value * 180.0 / PI,
        "sgn" => |value| if value == 0.0 { value } else { value.signum() },
        "minute" => |value| calendar(value, |time| time.minute().into()),
        "hour" => |value| calendar(value, |time| time.hour().into()),
        "day_of_week" => |value| calendar(value, |time| time.weekday().to_sunday_zero_offset().into()),
        "day_of_month" => |value| calendar(value, |time| time.day().into()),
        "day_of_year" => |value| calendar(value, DateTime::day_of_year),
        "days_in_month" => |value| calendar(value, |time| time.days_in_month().into()),
        "month" => |value| calendar(value, |time| time.month().into()),
        "year" => |value| calendar(value, DateTime::year),
        _ => return None,
    })
}

/// A part of the date in UTC. It is NaN beyond the year 9999.
fn calendar(seconds: f64, part: fn(DateTime) -> i16) -> f64 {
    match jiff::Timestamp::from_second(seconds as i64) {
        Ok(time) if !seconds.is_nan() => part(jiff::tz::Offset::UTC.to_datetime(time)).into(),
        _ => f64::NAN,
    }
}

fn absent(vector: Box<Vector>) -> Vector {
    let labels = if let Vector::Selector(selector) = &*vector {
        implied(&selector.matchers)
    } else {
        Labels::default()
    };
    Vector::Absent(vector, labels)
}

fn absent_over_time(range: Range) -> Vector {
    let labels =
        if let Source::Stored(matchers) = &range.source { implied(matchers) } else { Labels::default() };
    Vector::Absent(Box::new(Vector::OverTime(OverTime::Present, range, None)), labels)
}

/// Returns the labels that a missing series would have, from the equality matchers. A later matcher on the same label removes that label
/// again.
fn implied(matchers: &[Matcher]) -> Labels {
    let mut named = std::collections::BTreeSet::from([NAME]);
    Labels::new(matchers.iter().map(|matcher| {
        let is_known = matcher.op() == MatchOp::Equal && named.insert(matcher.name());
        (matcher.name(), if is_known { matcher.value() } else { "" })
    }))
}
