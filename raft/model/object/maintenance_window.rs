use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent};
use crate::level::{FIRST, WINDOW_PARTS};
use crate::{KIB, LabelSelector, Leveled, Name, References, Timestamp, ValidationErrors, old_forms, stored};

/// A period in which triggers do not fire, and remind nobody of what has fired before.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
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
    #[since(WINDOW_PARTS, within = scope as old_forms::ScopeAndPart)]
    pub only: Option<WindowPart>,
}

/// One of the two things that follow when a trigger fires.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WindowPart {
    /// What its receivers are told.
    Messages,
    /// The run of its steps.
    Steps,
}

/// What a [`MaintenanceWindow`] applies to.
#[stored(variants = 4)]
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

impl MaintenanceWindow {
    /// The feature level that a peer must support to read it.
    pub fn level(&self) -> u16 {
        self.feature_level()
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
