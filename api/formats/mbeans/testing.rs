//! Short ways to write MBeans and metrics.
#![allow(clippy::unwrap_used)]

use crate::{Mbean, Metrics, Value, ValueKind};

/// `values` is like `Count=1 Usage.used=2`.
pub(crate) fn mbean(selection: usize, name: &str, values: &str) -> Mbean {
    let value = |pair: &str| {
        let (path, text) = pair.split_once('=').unwrap();
        let mut path: Vec<_> = path.split('.').map(String::from).collect();
        let kind = match text {
            "true" | "false" => ValueKind::Flag,
            _ if text.parse::<f64>().is_ok() => ValueKind::Number,
            _ => ValueKind::Text,
        };
        Value { row: Vec::new(), name: path.pop().unwrap(), path, text: text.to_string(), kind }
    };
    Mbean { selection, name: name.to_string(), values: values.split(' ').map(value).collect() }
}

pub(crate) fn shown(metrics: &Metrics) -> Vec<String> {
    metrics.samples.iter().map(|(labels, value)| format!("{labels} {value}")).collect()
}
