//! Replaces all machines of a cluster, some at a time, because a person has asked for it.

use super::State;
use crate::command::{Outcome, Rejection, RenewalChange, Reply};
use crate::model::{Actor, EventKind, MachineStage, Name, Renewal, ReplaceReason};

impl State {
    /// Continues the renewal of a cluster once the last machines have been replaced.
    pub(super) fn renew_some(&mut self, cluster: &Name) {
        let Some(renewal) = self.scaling.get(cluster).and_then(|row| row.renewal) else { return };
        let size = self.size_of(cluster);
        if renewal.paused || size.replaced + size.coming + size.leaving > 0 {
            return;
        }
        let old = self.machines_of(cluster);
        let old = old.filter(|(node, machine)| renewal.means(machine) && !self.is_protected(node));
        let mut old: Vec<_> = old.map(|(node, machine)| (machine.created, node.clone())).collect();
        old.sort();
        if old.is_empty() {
            self.change_scaling(cluster, |row| row.renewal = None);
            let message = format!("all machines of cluster `{cluster}` are renewed");
            self.record(Actor::System, EventKind::Scaled(cluster.clone()), message);
        }
        for (_, node) in old.into_iter().take(renewal.batch as usize) {
            self.replace(&node, ReplaceReason::Renewed, "is renewed");
        }
    }

    pub(super) fn change_renewal(&mut self, cluster: &Name, change: RenewalChange) -> Outcome {
        self.acting_policy(cluster)?;
        let now = self.globals.clock.wall;
        let current = self.scaling.get(cluster).and_then(|row| row.renewal);
        let renewal = match (change, current) {
            (RenewalChange::Start { batch }, _) => {
                Some(Renewal { before: now, undoes: None, batch: batch.max(1), paused: false })
            }
            (_, None) => {
                return Err(Rejection::conflict(format!(
                    "the machines of cluster `{cluster}` are not being renewed"
                )));
            }
            (RenewalChange::Pause, Some(renewal)) => Some(Renewal { paused: true, ..renewal }),
            (RenewalChange::Resume, Some(renewal)) => Some(Renewal { paused: false, ..renewal }),
            (RenewalChange::Cancel, Some(_)) => None,
            (RenewalChange::Undo, Some(renewal)) => {
                // With machines that were reserved at this very time.
                let before = now + Duration::from_millis(1);
                Some(Renewal { before, undoes: Some(renewal.before), paused: false, ..renewal })
            }
        };
        self.change_scaling(cluster, |row| row.renewal = renewal);
        if matches!(change, RenewalChange::Cancel | RenewalChange::Undo) {
            let marked = self.machines_of(cluster).filter(|(_, machine)| {
                machine.replace == Some(ReplaceReason::Renewed) && machine.stage == MachineStage::InService
            });
            for node in marked.map(|(node, _)| node.clone()).collect::<Vec<_>>() {
                self.change_machine(&node, |machine| machine.replace = None);
            }
        }
        self.scale(cluster);
        self.dispatch();
        Ok(Reply::Done)
    }
}
