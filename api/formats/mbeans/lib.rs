//! Turns the values of MBeans into the metrics of Prometheus's JMX exporter. No I/O.
//!
//! [`builtin`] has what every JVM and Tomcat yield, and [`Rules`] what a counter adds. Each makes a [`Request`], and reads its
//! [`Answer`].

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

/// What to read of a JVM.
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
    /// The name or the pattern.
    pub pattern: String,
    /// The attributes to read, or all if the list is empty. It is not an error if an MBean lacks one.
    pub attributes: Vec<String>,
}

/// A JVM's response to a request.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Answer {
    /// Each MBean once, with the first selection that matches it.
    pub mbeans: Vec<Mbean>,
    /// How many threads are deadlocked: in all, and on monitors alone.
    pub deadlocked: Option<[u32; 2]>,
    /// How many threads are in each state that occurs.
    pub states: BTreeMap<String, u32>,
    /// The first reason why a part is missing.
    pub problem: Option<String>,
}

/// The values of one MBean.
#[derive(Clone, PartialEq, Debug)]
pub struct Mbean {
    /// The index of its [`Selection`].
    pub selection: usize,
    /// The MBean's name, with its keys in the order in which it was registered.
    pub name: String,
    /// Composite and tabular data is taken apart. Lists are left out.
    pub values: Vec<Value>,
}

/// A plain attribute, or a plain part of one.
#[derive(Clone, PartialEq, Debug)]
pub struct Value {
    /// The names and values of the index of each table that it is in.
    pub row: Vec<(String, String)>,
    /// The attribute and the parts that it is in, from the outside in.
    pub path: Vec<String>,
    /// Its own name.
    pub name: String,
    /// The value as Java prints it. A date is a number of seconds.
    pub text: String,
    /// What the text stands for.
    pub kind: ValueKind,
}

/// The type of a [`Value`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ValueKind {
    /// Any number.
    Number,
    /// `true` or `false`.
    Flag,
    /// Any other text, also one of digits.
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
    /// Why some are missing.
    pub problem: Option<String>,
}
