//! Defines in which order and how fast a step runs on its nodes.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::ActionKind;
use crate::{ValidationErrors, Value, stored};

/// Limit (Jobs): The length of a `batch_pause`.
const PAUSE_MAX: Duration = Duration::from_secs(12 * 3600);

/// How the tasks of a step are spread over time. They form groups: first the canaries, then the batches. A group starts when
/// the one before it has ended.
#[stored(fields = 7)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Spread {
    /// At most this many tasks of the step run at once. With 0, only the limits of peers and nodes apply.
    pub parallelism: u32,
    /// The size of a batch. With 0, all tasks after the canaries are one batch.
    pub batch: u32,
    /// The step starts no more tasks once more than this percentage of them has failed. With 0 it stops at the first
    /// failure.
    pub max_failures_percent: u8,
    /// The size of the first group. If one of its tasks fails, no other begins.
    pub canary: u32,
    /// The time between two groups.
    pub pause: Duration,
    /// Which nodes come first.
    pub order: Order,
    /// A script that is run on a node after the action, until it succeeds. If it doesn't in time, the task fails.
    pub health: Option<Value>,
}

/// The order of the nodes of a step.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Order {
    /// Nodes are sorted by this label first, and then by name. Nodes without the label come last.
    pub label: Option<String>,
    /// Whether the order is descending.
    pub is_reversed: bool,
}

impl Default for Spread {
    fn default() -> Self {
        Spread {
            parallelism: 0,
            batch: 0,
            max_failures_percent: 100,
            canary: 0,
            pause: Duration::ZERO,
            order: Order::default(),
            health: None,
        }
    }
}

impl Spread {
    /// The position after the last task of the group that has the task at `position`.
    pub fn end_of_group(&self, position: u32) -> u32 {
        match (position.checked_sub(self.canary), self.batch) {
            (None, _) => self.canary,
            (Some(_), 0) => u32::MAX,
            (Some(after), batch) => (position - after % batch).saturating_add(batch),
        }
    }

    /// Returns whether a step must stop because of its failures. The step has `total` tasks, of which `released` were allowed to start.
    /// `unbegun` counts the `failed` tasks that were cancelled before they began.
    pub fn gives_up(&self, failed: u32, unbegun: u32, released: u32, total: u32) -> bool {
        // With a health check and no limit on failures, a failed host still stops the step. Otherwise the check would have no
        // effect.
        let stops_at_unhealthy = self.health.is_some() && self.max_failures_percent == 100;
        released <= self.canary && failed > 0
            || stops_at_unhealthy && failed > unbegun
            || u64::from(failed) * 100 > u64::from(self.max_failures_percent) * u64::from(total)
    }

    pub(super) fn check(&self, kind: &ActionKind, errors: &mut ValidationErrors) {
        errors.require(self.max_failures_percent <= 100, "/max_failures", "a share from 0 to 100 percent");
        errors.duration("/batch_pause", self.pause, Duration::ZERO, PAUSE_MAX);
        let has_groups = self.batch > 0 || self.canary > 0;
        errors.require(self.pause.is_zero() || has_groups, "/batch_pause", "this needs `batch` or `canary`");
        let is_key = self.order.label.iter().all(|label| (1..=63).contains(&label.len()));
        errors.require(is_key, "/order", "`name` or the key of a label, after `-` to reverse it");
        let is_by_node = kind.content().needs_node() && !kind.content().is_joint() && !kind.changes_nodes();
        let detail = "this type of action does not go from host to host; in a playbook, use `serial`";
        errors.require(is_by_node || self.canary == 0, "/canary", detail);
        if let Some(health) = &self.health {
            errors.require(is_by_node, "/health", detail);
            errors.script("/health", health);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn canaries_come_first_and_batches_after_them() {
        let ends = |canary, batch| {
            [0, 1, 2, 3, 4].map(|at| Spread { canary, batch, ..Spread::default() }.end_of_group(at))
        };
        assert_eq!(ends(0, 2), [2, 2, 4, 4, 6]);
        assert_eq!(ends(1, 3), [1, 4, 4, 4, 7]);
        assert_eq!(ends(2, 0), [2, 2, u32::MAX, u32::MAX, u32::MAX]);
    }
}
