//! Reads values that may be missing, or of another type in another version of Grafana.

use serde_json::Value;

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Reads a finite number. It also accepts a string, because old panels store their numbers as strings.
pub(crate) fn number(value: &Value) -> Option<f64> {
    value.as_f64().or_else(|| text(value).trim().parse().ok()).filter(|number: &f64| number.is_finite())
}

/// Converts a pattern of Grafana to a regular expression. A pattern between slashes may match anywhere in a text. A pattern without
/// them must match the whole text.
pub(crate) fn pattern(written: &str) -> String {
    match written.strip_prefix('/').and_then(|rest| rest.rsplit_once('/')) {
        Some((pattern, flags)) if flags.contains('i') => format!("(?i){pattern}"),
        Some(("", _)) => ".*".to_string(),
        Some((pattern, _)) => pattern.to_string(),
        None => format!("^{written}$"),
    }
}
