use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionContent;
use crate::{Kind, Name, Need, References, Summary, ValidationErrors, Value, stored};

const ARGS_MAX: usize = 32;
const ARG_BYTES_MAX: usize = 64 << 10;

/// Invokes an operation of an MBean. The result is the task's output.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JmxInvokeAction {
    /// The profile of the node's JVM. `None` if the node has only one.
    pub jvm: Option<Name>,
    /// The MBean's object name. Patterns are not allowed.
    pub mbean: String,
    /// The name of the method without arguments or parentheses, such as `gc`.
    pub operation: String,
    /// The arguments as text. Each is converted to the type that the operation takes.
    pub args: Vec<Value>,
    /// The Java types of the arguments. Only needed if several operations have the same name and number of arguments.
    pub signature: Vec<String>,
}

impl ActionContent for JmxInvokeAction {
    fn type_name(&self) -> &'static str {
        "jmx-invoke"
    }

    fn needs(&self) -> BTreeSet<Need> {
        BTreeSet::from([Need::Jvm(self.jvm.clone())])
    }

    fn summarize(&self, summary: &mut Summary) {
        summary.push(&self.operation);
        summary.push("(");
        summary.push_words(&self.args, ", ");
        summary.push(&format!(") of {}", self.mbean));
    }

    fn refer(&self, references: &mut References) {
        if let Some(jvm) = &self.jvm {
            references.add("/jvm", Kind::JvmProfile, jvm);
        }
        for (position, value) in self.args.iter().enumerate() {
            references.value(format!("/args/{position}"), value);
        }
    }

    fn check(&self, _timeout: Duration, errors: &mut ValidationErrors) {
        errors.object_name("/mbean", &self.mbean);
        errors.require(
            !self.mbean.contains(['*', '?']) || self.mbean.contains('"'),
            "/mbean",
            "one MBean: an operation is not invoked on a pattern",
        );
        errors.word("/operation", &self.operation);
        errors.require(self.args.len() <= ARGS_MAX, "/args", "at most 32 arguments");
        for (position, value) in self.args.iter().enumerate() {
            if let Value::Inline(text) = value {
                let pointer = format!("/args/{position}");
                errors.require(text.len() <= ARG_BYTES_MAX, &pointer, "a value takes at most 64 KiB");
            }
        }
        errors.require(
            self.signature.is_empty() || self.signature.len() == self.args.len(),
            "/signature",
            "one type for each argument, or none at all",
        );
        for (position, of) in self.signature.iter().enumerate() {
            errors.word(&format!("/signature/{position}"), of);
        }
    }
}
