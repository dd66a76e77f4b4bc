use std::collections::BTreeSet;

use crate::Name;

/// The capabilities that a peer needs for some work, as named in [`crate::Capabilities::work`].
pub type Needs = BTreeSet<String>;

/// A requirement that an action has on the peer that runs it. The state resolves it to capabilities for each node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Need {
    /// The peer must be able to connect to the node's JVM with this profile; `None` means the node's first JVM. The
    /// profile's transport determines the capabilities.
    Jvm(Option<Name>),
    /// The peer must have this label.
    Label(String),
}
