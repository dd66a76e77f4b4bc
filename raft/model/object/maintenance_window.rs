use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Kind, KindInfo, ObjectContent, Times};
use crate::level::{ALERTS, FIRST, WINDOW_PARTS};
use crate::{DAY, KIB, LabelSelector, Name, References, Timestamp, ValidationErrors, old_forms, stored};

/// A period in which triggers do not fire, and send no reminders about earlier firings.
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
    /// If set, triggers still fire, and the window holds back only their messages or only their steps.
    #[since(WINDOW_PARTS, within = scope as old_forms::ScopeAndPart)]
    pub only: Option<WindowPart>,
    /// If set, it is open only at these times between `from` and `to`.
    #[since(ALERTS, old_form)]
    pub recurrence: Option<Recurrence>,
}

/// One of the two things that follow when a trigger fires.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WindowPart {
    /// The notifications to the trigger's receivers.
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
    /// The nodes with these labels. Each is treated as [`WindowScope::Node`] treats one node.
    Labels(LabelSelector),
    /// The alerts with these labels. The labels of an alert's node count as labels of the alert.
    #[since(ALERTS)]
    Alerts(LabelSelector),
}

/// Defines when a recurring window opens. The leader writes the next opening to the log, because peers may have different rules for time
/// zones.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Recurrence {
    /// When it opens.
    pub times: Times,
    /// How long it then stays open (`for`).
    pub length: Duration,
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
            WindowScope::Labels(_) | WindowScope::Alerts(_) => {}
        }
    }

    fn check(&self, errors: &mut ValidationErrors) {
        errors.require(self.from < self.to, "/to", "it must be after `from`");
        let is_all = matches!(&self.scope, WindowScope::Labels(labels) if labels.0.is_empty());
        errors.require(!is_all, "/node_labels", "give at least one condition, such as `zone=b`");
        let is_all = matches!(&self.scope, WindowScope::Alerts(labels) if labels.0.is_empty());
        errors.require(!is_all, "/alert_labels", "give at least one condition, such as `mountpoint=/var`");
        errors.require(self.reason.len() <= 1024, "/reason", "at most 1024 bytes");
        if let Some(recurrence) = &self.recurrence {
            errors.duration("/for", recurrence.length, Duration::from_secs(1), DAY * 31);
        }
    }
}
