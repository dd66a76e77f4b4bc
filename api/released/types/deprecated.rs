//! Types that newer ones have replaced.
#![allow(deprecated)]

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The field `type` of the three oldest types of actions.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[deprecated(note = "use `ActionKind`, which has all types with their fields")]
pub enum ActionType {
    /// Runs a script on a host.
    Command,
    /// Waits.
    Pause,
    /// Calls an operation of an MBean.
    JmxInvoke,
}

/// The field `type` of a counter.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
#[deprecated(note = "use `CounterSource`, which has the types with their fields")]
pub enum CounterType {
    /// A script on the host prints the values.
    Ssh,
    /// Clients send the values.
    Push,
    /// The values are an attribute of an MBean.
    Jmx,
}
