//! Turns the values of MBeans into the metrics of Prometheus's JMX exporter. This crate does no I/O.
//!
//! [`builtin`] has the standard metrics of every JVM and of Tomcat. [`Rules`] has the metrics that a counter's own rules add. Each of the
//! two builds a [`Request`], and converts its [`Answer`].

pub mod builtin;
mod name;
mod pattern;
mod rules;
#[cfg(test)]
mod testing;

use std::collections::BTreeMap;

use rscaler_labels::{Labels, Metadata};

pub use name::{ObjectName, unquoted};
pub use rules::Rules;

/// Says which values to read from a JVM.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Request {
    /// The MBeans and their attributes.
    pub selections: Vec<Selection>,
    /// Names or patterns of MBeans that are left out.
    pub excluded: Vec<String>,
    /// Whether to look for deadlocks.
    pub finds_deadlocks: bool,
    /// Whether to count the threads in each state.
    pub counts_states: bool,
}

/// Attributes of the MBeans that match a name or a pattern.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Selection {
    /// The name of an MBean, or a pattern that matches several names.
    pub pattern: String,
    /// The attributes to read, or all if the list is empty. It is not an error if an MBean lacks one.
    pub attributes: Vec<String>,
}

/// A JVM's response to a request.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Answer {
    /// Each MBean is listed once, with the first selection that matches it.
    pub mbeans: Vec<Mbean>,
    /// The number of all deadlocked threads, and the number of those that are deadlocked on monitors alone.
    pub deadlocked: Option<[u32; 2]>,
    /// How many threads are in each state that occurs.
    pub states: BTreeMap<String, u32>,
    /// If parts of the answer are missing, this is the reason for the first of them.
    pub problem: Option<String>,
}

/// The values of one MBean.
#[derive(Clone, PartialEq, Debug)]
pub struct Mbean {
    /// The index of its [`Selection`].
    pub selection: usize,
    /// The MBean's name, with its keys in the order in which it was registered.
    pub name: String,
    /// Composite and tabular attributes are split into single values. Lists are left out.
    pub values: Vec<Value>,
}

/// An attribute with a single value, or a single value within a composite or tabular attribute.
#[derive(Clone, PartialEq, Debug)]
pub struct Value {
    /// The index columns, as names and values, of each table row that contains this value.
    pub row: Vec<(String, String)>,
    /// The names of the attribute and of the parts that contain this value, the outermost first.
    pub path: Vec<String>,
    /// The name of the value itself, without `path`.
    pub name: String,
    /// The value as Java prints it. A date is a number of seconds.
    pub text: String,
    /// Says whether `text` is a number, a boolean or other text.
    pub kind: ValueKind,
}

/// The type of a [`Value`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ValueKind {
    /// Any number.
    Number,
    /// `true` or `false`.
    Flag,
    /// Any other text, even if it consists of digits.
    Text,
}

impl Value {
    fn number(&self) -> Option<f64> {
        match self.kind {
            ValueKind::Number => self.text.parse().ok(),
            ValueKind::Flag => Some(f64::from(self.text == "true")),
            ValueKind::Text => None,
        }
    }
}

/// The metrics of an [`Answer`].
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Metrics {
    /// The labels include the name of the metric.
    pub samples: Vec<(Labels, f64)>,
    /// What the metrics measure.
    pub metadata: Vec<Metadata>,
    /// If some metrics are missing, this is the reason.
    pub problem: Option<String>,
}
