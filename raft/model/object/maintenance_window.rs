use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent};
use crate::level::{FIRST, WINDOW_PARTS};
use crate::{KIB, LabelSelector, Name, References, Timestamp, ValidationErrors};

/// A period in which triggers do not fire, and remind nobody of what has fired before.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct MaintenanceWindow {
    /// What it silences.
    pub scope: WindowScope,
    /// Start, inclusive.
    pub from: Timestamp,
    /// End, exclusive. Must be after `from`.
    pub to: Timestamp,
    /// The reason, for other users.
    pub reason: String,
    /// If set, triggers do fire, and the window holds back only this.
    pub only: Option<WindowPart>,
}

/// One of the two things that follow when a trigger fires.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WindowPart {
    /// What its receivers are told.
    Messages,
    /// The run of its steps.
    Steps,
}

/// What a [`MaintenanceWindow`] applies to.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WindowScope {
    /// All triggers of a cluster.
    Cluster(Name),
    /// One node. Its values still count for triggers on the whole cluster.
    Node(Name),
    /// One trigger.
    Trigger(Name),
    /// The nodes with these labels, each as with [`WindowScope::Node`].
    Labels(LabelSelector),
}

/// A window as it is stored. One without `only` has the bytes that all releases read.
#[derive(Serialize, Deserialize)]
struct Stored {
    scope: StoredScope,
    from: Timestamp,
    to: Timestamp,
    reason: String,
}

#[derive(Serialize, Deserialize)]
enum StoredScope {
    Cluster(Name),
    Node(Name),
    Trigger(Name),
    Labels(LabelSelector),
    Only(WindowScope, WindowPart),
}

impl From<MaintenanceWindow> for Stored {
    fn from(MaintenanceWindow { scope, from, to, reason, only }: MaintenanceWindow) -> Stored {
        let scope = match (scope, only) {
            (scope, Some(part)) => StoredScope::Only(scope, part),
            (WindowScope::Cluster(name), None) => StoredScope::Cluster(name),
            (WindowScope::Node(name), None) => StoredScope::Node(name),
            (WindowScope::Trigger(name), None) => StoredScope::Trigger(name),
            (WindowScope::Labels(labels), None) => StoredScope::Labels(labels),
        };
        Stored { scope, from, to, reason }
    }
}

impl From<Stored> for MaintenanceWindow {
    fn from(Stored { scope, from, to, reason }: Stored) -> MaintenanceWindow {
        let (scope, only) = match scope {
            StoredScope::Cluster(name) => (WindowScope::Cluster(name), None),
            StoredScope::Node(name) => (WindowScope::Node(name), None),
            StoredScope::Trigger(name) => (WindowScope::Trigger(name), None),
            StoredScope::Labels(labels) => (WindowScope::Labels(labels), None),
            StoredScope::Only(scope, part) => (scope, Some(part)),
        };
        MaintenanceWindow { scope, from, to, reason, only }
    }
}

impl MaintenanceWindow {
    /// The feature level that a peer must support to read it.
    pub fn level(&self) -> u16 {
        if self.only.is_some() { WINDOW_PARTS } else { FIRST }
    }
}

impl ObjectContent for MaintenanceWindow {
    fn info() -> KindInfo {
        KindInfo {
            names: &["maintenance-window", "maintenance-windows", "mw"],
            level: FIRST,
            bytes_max: 2 * KIB,
            refers: true,
        }
    }

    fn refer(&self, references: &mut References) {
        match &self.scope {
            WindowScope::Cluster(cluster) => references.add("/cluster", Kind::Cluster, cluster),
            WindowScope::Node(node) => references.add("/node", Kind::Node, node),
            WindowScope::Trigger(trigger) => references.add("/trigger", Kind::Trigger, trigger),
            WindowScope::Labels(_) => {}
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        errors.require(self.from < self.to, "/to", "it must be after `from`");
        let is_all = matches!(&self.scope, WindowScope::Labels(labels) if labels.0.is_empty());
        errors.require(!is_all, "/node_labels", "give at least one condition, such as `zone=b`");
        errors.require(self.reason.len() <= 1024, "/reason", "at most 1024 bytes");
    }
}
