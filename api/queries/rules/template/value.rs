//! The values in a template, and how Go prints and compares them.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;

use jiff::Timestamp;
use rscaler_labels::Labels;

use super::error::ExpandError;
use super::{format, humanize};

#[derive(Clone, Debug)]
pub(super) enum Value {
    Nil,
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(Rc<str>),
    /// A set of labels. Looking up a missing label gives an empty text.
    Labels(Labels),
    /// One result of `query`, with the fields `Labels` and `Value`.
    Sample(Labels, f64),
    Samples(Rc<[(Labels, f64)]>),
    /// The fields of the alert, or the result of `args`. That function limits how deeply maps nest, which bounds the work of printing
    /// one.
    Map(Rc<BTreeMap<String, Value>>),
    Time(Timestamp),
    /// A duration in seconds.
    Duration(f64),
}

impl<T: Into<Rc<str>>> From<T> for Value {
    fn from(text: T) -> Value {
        Value::Text(text.into())
    }
}

impl Value {
    pub(super) fn is_true(&self) -> bool {
        match self {
            Value::Nil => false,
            Value::Bool(flag) => *flag,
            Value::Int(number) => *number != 0,
            Value::Float(number) | Value::Duration(number) => *number != 0.0,
            Value::Sample(..) | Value::Time(_) => true,
            other => other.len().is_ok_and(|len| len > 0),
        }
    }

    /// The name of its type in Go.
    pub(super) fn type_name(&self) -> &'static str {
        match self {
            Value::Nil => "nil",
            Value::Bool(_) => "bool",
            Value::Int(_) => "int",
            Value::Float(_) => "float64",
            Value::Text(_) => "string",
            Value::Labels(_) | Value::Map(_) => "map",
            Value::Sample(..) => "sample",
            Value::Samples(_) => "queryResult",
            Value::Time(_) => "time.Time",
            Value::Duration(_) => "time.Duration",
        }
    }

    pub(super) fn len(&self) -> Result<usize, ExpandError> {
        match self {
            Value::Text(text) => Ok(text.len()),
            Value::Labels(labels) => Ok(labels.iter().count()),
            Value::Samples(samples) => Ok(samples.len()),
            Value::Map(map) => Ok(map.len()),
            other => Err(other.wrong_type("list")),
        }
    }

    pub(super) fn text(&self) -> Result<&str, ExpandError> {
        if let Value::Text(text) = self { Ok(text) } else { Err(self.wrong_type("text")) }
    }

    /// Returns the value as a number. A text is parsed.
    pub(super) fn number(&self) -> Result<f64, ExpandError> {
        match self {
            Value::Int(number) => Ok(*number as f64),
            Value::Float(number) | Value::Duration(number) => Ok(*number),
            Value::Text(text) => text.parse().map_err(|_| ExpandError::InvalidNumber(text.to_string())),
            other => Err(other.wrong_type("number")),
        }
    }

    pub(super) fn wrong_type(&self, expected: &'static str) -> ExpandError {
        ExpandError::WrongType { found: self.type_name(), expected }
    }

    /// A field, or what a method returns for these arguments.
    pub(super) fn field(&self, name: &str, arguments: &[Value]) -> Result<Value, ExpandError> {
        Ok(match (self, name, arguments) {
            (Value::Labels(labels), _, []) => labels.get(name).into(),
            (Value::Map(map), _, []) => map.get(name).cloned().unwrap_or(Value::Nil),
            (Value::Sample(labels, _), "Labels", []) => Value::Labels(labels.clone()),
            (Value::Sample(_, value), "Value", []) => Value::Float(*value),
            (Value::Time(time), "Format", [layout]) => humanize::time_as(*time, layout.text()?).into(),
            (Value::Time(time), "Unix", []) => Value::Int(time.as_second()),
            (Value::Time(time), "UnixMilli", []) => Value::Int(time.as_millisecond()),
            // `Local` is treated as UTC, because all peers must produce the same text, whatever their time zones are.
            (Value::Time(_), "UTC" | "Local", []) => self.clone(),
            (Value::Time(time), "Year" | "Day" | "Hour" | "Minute" | "Second", []) => {
                let time = time.to_zoned(jiff::tz::TimeZone::UTC);
                let parts = [
                    ("Day", time.day()),
                    ("Hour", time.hour()),
                    ("Minute", time.minute()),
                    ("Second", time.second()),
                ];
                Value::Int(
                    parts
                        .iter()
                        .find(|(part, _)| *part == name)
                        .map_or(time.year().into(), |(_, number)| (*number).into()),
                )
            }
            (Value::Time(time), "Add", [by]) => {
                let seconds = if let Value::Int(nanos) = by { *nanos as f64 / 1e9 } else { by.number()? };
                Value::Time(humanize::to_time(time.as_duration().as_secs_f64() + seconds)?)
            }
            (Value::Time(_) | Value::Duration(_), "String", []) => self.to_string().into(),
            (Value::Duration(seconds), "Seconds", []) => Value::Float(*seconds),
            (Value::Duration(seconds), "Minutes", []) => Value::Float(seconds / 60.0),
            (Value::Duration(seconds), "Hours", []) => Value::Float(seconds / 3600.0),
            _ => {
                return Err(ExpandError::UnknownField {
                    type_name: self.type_name(),
                    field: name.to_string(),
                });
            }
        })
    }

    /// The keys and values that `range` goes through.
    pub(super) fn entries(&self) -> Result<Box<dyn Iterator<Item = (Value, Value)> + '_>, ExpandError> {
        Ok(match self {
            Value::Nil => Box::new(std::iter::empty()),
            Value::Int(count) => Box::new((0..*count).map(|index| (Value::Int(index), Value::Int(index)))),
            Value::Labels(labels) => Box::new(labels.iter().map(|(name, value)| (name.into(), value.into()))),
            Value::Map(map) => {
                Box::new(map.iter().map(|(name, value)| (name.as_str().into(), value.clone())))
            }
            Value::Samples(samples) => Box::new(
                (0..)
                    .zip(samples.iter())
                    .map(|(at, sample)| (Value::Int(at), Value::Sample(sample.0.clone(), sample.1))),
            ),
            other => return Err(other.wrong_type("list")),
        })
    }

    /// Compares two values. Returns `None` if one is NaN, or if only one is nil. Unlike in Go, a float can be compared with an integer.
    pub(super) fn compare(&self, other: &Value) -> Result<Option<Ordering>, ExpandError> {
        match (self, other) {
            (Value::Text(one), Value::Text(other)) => Ok(Some(one.cmp(other))),
            (Value::Bool(one), Value::Bool(other)) => Ok(Some(one.cmp(other))),
            (Value::Nil, Value::Nil) => Ok(Some(Ordering::Equal)),
            (Value::Nil, _) | (_, Value::Nil) => Ok(None),
            (Value::Int(_) | Value::Float(_), Value::Int(_) | Value::Float(_)) => {
                Ok(self.number()?.partial_cmp(&other.number()?))
            }
            _ => Err(ExpandError::NotComparable(self.type_name(), other.type_name())),
        }
    }
}

/// Formats the value like Go's `%v`.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Nil => f.write_str("<nil>"),
            Value::Bool(flag) => flag.fmt(f),
            Value::Int(number) => number.fmt(f),
            Value::Float(number) => f.write_str(&format::general(*number, None)),
            Value::Text(text) => f.write_str(text),
            Value::Sample(labels, value) => {
                write!(f, "{{{} {}}}", Value::Labels(labels.clone()), Value::Float(*value))
            }
            Value::Time(time) => f.write_str(&humanize::time(*time)),
            Value::Duration(seconds) => f.write_str(&humanize::go_duration(*seconds)),
            Value::Labels(_) | Value::Map(_) | Value::Samples(_) => {
                let is_map = !matches!(self, Value::Samples(_));
                f.write_str(if is_map { "map[" } else { "[" })?;
                for (position, (key, value)) in self.entries().into_iter().flatten().enumerate() {
                    f.write_str(if position == 0 { "" } else { " " })?;
                    if is_map { write!(f, "{key}:{value}")? } else { value.fmt(f)? }
                }
                f.write_str("]")
            }
        }
    }
}
