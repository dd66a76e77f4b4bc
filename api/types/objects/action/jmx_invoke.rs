use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Text;
use crate::documents::fields::same_fields;

/// Calls an operation of an MBean.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct JmxInvokeAction {
    /// The JVM, by its JVM profile. It can be left out if the host has only one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub jvm: Option<Name>,
    /// The object name of the MBean, such as `java.lang:type=Memory`.
    #[schema(example = "java.lang:type=Memory")]
    pub mbean: String,
    /// The operation to call, such as `gc`.
    #[schema(example = "gc")]
    pub operation: String,
    /// The arguments, in order. Each is converted to the Java type that the operation takes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<Text>,
    /// The types of the arguments, such as `int` or `java.lang.String`. Needed only if the MBean has several operations of this name with
    /// the same number of arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signature: Vec<String>,
}

impl super::LongTexts for JmxInvokeAction {
    fn texts(&mut self) -> Vec<&mut Text> {
        self.args.iter_mut().collect()
    }
}

same_fields! {
    JmxInvokeAction { jvm, mbean, operation, args: Vec<Text>, signature }
}
