use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::documents::read::read_present;

/// A page of the MBeans of a JVM, sorted by name.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Mbeans {
    /// At most `limit` MBeans.
    pub items: Vec<Mbean>,
    /// How many MBeans match in total.
    pub matched: u64,
    /// Pass this as `cursor` to get the next page; `null` on the last page.
    pub next: Option<String>,
}

/// A managed bean: an object that a JVM exposes through JMX.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct Mbean {
    /// The object name, such as `java.lang:type=Memory`.
    pub name: String,
    /// The part of the object name before the colon.
    pub domain: String,
    /// The Java class of the MBean.
    pub class: String,
    /// The description that the MBean gives of itself.
    pub description: String,
    /// The attributes, in the order in which the MBean lists them.
    pub attributes: Vec<MbeanAttribute>,
    /// The operations, in the order in which the MBean lists them.
    pub operations: Vec<MbeanOperation>,
}

/// An attribute of an MBean.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct MbeanAttribute {
    /// The name by which a counter refers to the attribute, such as `HeapMemoryUsage`.
    pub name: String,
    /// The Java type, such as `long` or `javax.management.openmbean.CompositeData`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The description that the MBean gives of the attribute.
    pub description: String,
    /// Whether it can be read.
    pub readable: bool,
    /// Whether it can be set.
    pub writable: bool,
    /// The present value. Composite and tabular data are shown as objects; join their keys with dots to get the `key`
    /// of a counter.
    #[serde(default, deserialize_with = "read_present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Value>,
    /// Why the value could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// An operation of an MBean.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct MbeanOperation {
    /// The name by which the operation is invoked, such as `gc`.
    pub name: String,
    /// The Java type of the result.
    pub returns: String,
    /// The description that the MBean gives of the operation.
    pub description: String,
    /// The arguments, in order.
    pub arguments: Vec<MbeanArgument>,
}

/// An argument of an operation.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct MbeanArgument {
    /// The name of the argument.
    pub name: String,
    /// The Java type of the argument.
    #[serde(rename = "type")]
    pub kind: String,
}

/// A request from one peer to another that is connected to the JVM: list MBeans. Sent as JSON; fields may be added,
/// never removed or changed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JvmQuestion {
    /// The name of the host.
    pub node: String,
    /// The name of the JVM profile.
    pub jvm: String,
    /// The object name to look for, which may be a pattern.
    pub pattern: String,
    /// The maximum number of MBeans to return.
    pub limit: u32,
    /// Return only MBeans whose names sort after this one.
    pub after: String,
    /// Whether to read the values of the attributes.
    pub values: bool,
    /// How long it may take, in ms.
    pub limit_ms: u32,
}

/// The answer to [`JvmQuestion`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JvmAnswer {
    /// The MBeans that were found.
    Mbeans(Mbeans),
    /// Why the MBeans could not be listed.
    Fault {
        /// `unreachable`, `authentication`, `missing`, `timed-out`, `too-large`, `invalid`, `no-java`, or another word
        /// that a newer peer may send.
        kind: String,
        /// A message for people.
        text: String,
    },
}
