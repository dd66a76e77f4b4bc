//! Converts values from Jolokia to numbers.

use serde_json::{Map, Value};

use super::{ERROR, fault};
use crate::error::{Fault, FaultKind};
use crate::wire::Wanted;

/// The value of an attribute, or of a part of it, as a number.
pub(super) fn pick(values: &Value, wanted: &Wanted) -> Result<f64, Fault> {
    let value = values
        .as_object()
        .map_or(Some(values), |values: &Map<String, Value>| values.get(&wanted.attribute))
        .ok_or_else(|| missing(format!("there is no attribute `{}`", wanted.attribute)))?;
    if let Some(error) = error_in(value) {
        return Err(Fault::new(error.kind, format!("`{}`: {error}", wanted.attribute)));
    }
    let (_, part) = follow(value, &wanted.key)
        .ok_or_else(|| missing(format!("`{}` has no key `{}`", wanted.attribute, wanted.key)))?;
    error_in(part).map_or_else(|| number(part), Err)
}

fn missing(message: String) -> Fault {
    Fault::new(FaultKind::Missing, message)
}

/// Returns the error that Jolokia has put in place of a value. It is a string before version 2.4.2, and an object since then.
pub(super) fn error_in(value: &Value) -> Option<Fault> {
    if value[".error"] == true {
        let fault = fault(value);
        // An IllegalArgumentException here comes from the getter, so it does not mean that the request was invalid.
        return Some(if fault.kind == FaultKind::Invalid {
            Fault { kind: FaultKind::Threw, ..fault }
        } else {
            fault
        });
    }
    let error = value.as_str()?.strip_prefix(ERROR)?;
    let kind = if error.contains("AttributeNotFoundException") || error.contains("No such attribute") {
        FaultKind::Missing
    } else if error.contains("java.lang.SecurityException") {
        FaultKind::Authentication
    } else {
        FaultKind::Threw
    };
    Some(Fault::new(kind, error))
}

/// Jolokia shows a `Date` as text, often without its milliseconds, and an `AtomicLong` as the results of all its getters. If
/// `key` selects such a value, this returns the path to it, and the last part of the path to its number.
pub(super) fn exact_path<'k>(value: &Value, key: &'k str) -> Option<(Vec<&'k str>, &'static str)> {
    let (path, part) = follow(value, key)?;
    match part {
        Value::String(text) if text.parse::<jiff::Timestamp>().is_ok() => Some((path, "time")),
        Value::Object(getters)
            if ["plain", "opaque", "acquire"].iter().all(|name| getters.contains_key(*name)) =>
        {
            Some((path, "plain"))
        }
        _ => None,
    }
}

/// Finds the part with this key, and the names that lead to it. If a name itself contains dots, the longest match is used.
/// Commas separate the parts of a table's index, which Jolokia shows as nested maps.
fn follow<'v, 'k>(value: &'v Value, key: &'k str) -> Option<(Vec<&'k str>, &'v Value)> {
    if key.is_empty() {
        return Some((Vec::new(), value));
    }
    let ends = key.rmatch_indices(['.', ',']).map(|(at, _)| at);
    std::iter::once(key.len()).chain(ends).find_map(|end| {
        let name = &key[..end];
        let inner = match value {
            Value::Array(items) => name.parse::<usize>().ok().and_then(|at| items.get(at)),
            other => other.get(name),
        };
        let (mut path, part) = follow(inner?, key.get(end + 1..).unwrap_or_default())?;
        path.insert(0, name);
        Some((path, part))
    })
}

/// Converts a value to a number in the same way as `Values.number` in Java.
fn number(value: &Value) -> Result<f64, Fault> {
    match value {
        Value::Number(number) => Ok(number.as_f64().unwrap_or(f64::NAN)),
        Value::Bool(flag) => Ok(f64::from(u8::from(*flag))),
        Value::String(text) => match text.trim() {
            "true" => Ok(1.0),
            "false" => Ok(0.0),
            // The result is checked, because `parse` also accepts `inf` and `nan`.
            text => match text.parse::<f64>() {
                Ok(number) if number.is_finite() => Ok(number),
                _ => Err(not_a_number(format!("it is no number but text: \"{text}\""))),
            },
        },
        Value::Null => Err(not_a_number("it is null, NaN or infinite")),
        // This is how Jolokia 1 shows a BigInteger.
        Value::Object(parts) if parts.len() == 1 && parts.contains_key("bigint") => number(&parts["bigint"]),
        Value::Array(_) => Err(not_a_number("it is no number but a list")),
        Value::Object(parts) => {
            let keys: Vec<&str> = parts.keys().take(20).map(String::as_str).collect();
            Err(not_a_number(format!("it is no number but has parts: name one of {}", keys.join(", "))))
        }
    }
}

fn not_a_number(message: impl AsRef<str>) -> Fault {
    Fault::new(FaultKind::NotANumber, message)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use serde_json::json;

    use super::*;

    fn wanted(attribute: &str, key: &str) -> Wanted {
        Wanted { attribute: attribute.into(), key: key.into() }
    }

    #[test]
    fn values_are_found_by_attribute_and_key() {
        let values = json!({"Usage": {"used": 5, "a.b": {"c": "7"}}, "Verbose": true, "Bad": "ERROR: it broke", "List": [1, 2],
            "Gone": {".error": true, "error_type": "javax.management.AttributeNotFoundException", "error": "no Gone"},
            "Thrown": {".error": true, "error_type": "java.lang.IllegalArgumentException", "error": null}});
        for (attribute, key, value) in
            [("Usage", "used", 5.0), ("Usage", "a.b.c", 7.0), ("Verbose", "", 1.0), ("List", "1", 2.0)]
        {
            assert_eq!(pick(&values, &wanted(attribute, key)), Ok(value), "{attribute} {key}");
        }
        for (attribute, key, kind) in [
            ("Usage", "", FaultKind::NotANumber),
            ("Usage", "max", FaultKind::Missing),
            ("None", "", FaultKind::Missing),
            ("Bad", "", FaultKind::Threw),
            ("Gone", "used", FaultKind::Missing),
            ("Thrown", "", FaultKind::Threw),
        ] {
            assert_eq!(pick(&values, &wanted(attribute, key)).unwrap_err().kind, kind, "{attribute} {key}");
        }
    }
}
