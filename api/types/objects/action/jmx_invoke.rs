use rscaler_model::Name;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Text;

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

impl From<JmxInvokeAction> for rscaler_model::JmxInvokeAction {
    fn from(action: JmxInvokeAction) -> Self {
        let JmxInvokeAction { jvm, mbean, operation, args, signature } = action;
        let args = args.into_iter().map(Into::into).collect();
        rscaler_model::JmxInvokeAction { jvm, mbean, operation, args, signature }
    }
}

impl From<&rscaler_model::JmxInvokeAction> for JmxInvokeAction {
    fn from(action: &rscaler_model::JmxInvokeAction) -> Self {
        let rscaler_model::JmxInvokeAction { jvm, mbean, operation, args, signature } = action.clone();
        let args = args.iter().map(Into::into).collect();
        JmxInvokeAction { jvm, mbean, operation, args, signature }
    }
}
