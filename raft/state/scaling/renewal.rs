//! Replaces all machines of a cluster, some at a time, because a person has asked for it.

use super::situation::Source;
use super::versioned;
use crate::State;
use crate::history::NewFact;
use rscaler_command::{Outcome, Rejection, RenewalChange, Reply};
use rscaler_model::{Elapsed, FactType, MachineStage, Name, Origin, Renewal, ReplaceReason, RunId};

const ORIGINAL: &str = "the control plane that was backed up. If that no longer runs, take its machines back with `rscaler machines reclaim`";

impl State {
    /// The machines that the renewal of a cluster has still to replace, oldest first.
    pub fn left_to_renew(&self, cluster: &Name) -> Vec<&Name> {
        let Some(renewal) = self.scaling.clusters.get(cluster).and_then(|row| row.renewal) else {
            return Vec::new();
        };
        let old = self.machines_of(cluster).filter(|(node, machine)| {
            renewal.means(machine) && machine.stage != MachineStage::Leaving && !self.is_exempt(node)
        });
        let mut old: Vec<_> = old.collect();
        old.sort_by_key(|(_, machine)| machine.made_by);
        old.into_iter().map(|(node, _)| node).collect()
    }

    /// The health gate of a renewal: a new machine that has not served for the policy's `warm_up` yet, that fails, or that has no
    /// samples for a rule. While there is one, no old machine is removed.
    pub fn renewal_waits_for(&self, cluster: &Name) -> Option<&Name> {
        let renewal = self.scaling.clusters.get(cluster)?.renewal?;
        let (_, policy) = self.policy_of(cluster)?;
        let mut new = self.machines_of(cluster).filter(|(node, machine)| {
            machine.made_by >= renewal.before
                && machine.stage == MachineStage::InService
                && self.cordon(node).is_none()
        });
        // Ignore a counter that no old machine has, such as one that is pushed for another node. Its absence says nothing about the new
        // machines.
        let old = self.left_to_renew(cluster);
        let readings = self.fresh_readings(cluster);
        let rules = policy.rules.iter().enumerate();
        let mut measures: Vec<_> = rules
            .filter_map(|(at, rule)| {
                rule.measure().map(|measure| (measure, Source::of(at, measure, readings)))
            })
            .collect();
        measures.retain(|(measure, source)| old.iter().any(|node| self.has_series(measure, *source, node)));
        let unproven = new.find(|(node, _)| {
            !self.is_warm(node, policy)
                || !versioned::is_proven(self, cluster, node)
                || measures.iter().any(|(measure, source)| self.value_on(measure, *source, node).is_none())
        });
        unproven.map(|(node, _)| node)
    }

    /// Replaces one machine at a person's request. No rate limit applies, because the person has chosen the machine.
    pub(crate) fn replace_by_hand(&mut self, origin: &Origin, node: &Name) -> Outcome {
        let cluster = self.node(node).ok_or_else(|| Rejection::not_found("host", node))?.cluster.clone();
        if self.machine(node).is_some_and(|machine| machine.is_kept()) {
            self.change_facts(node, |facts| facts.is_kept = false);
            self.change_machine(node, |machine| machine.not_before = Default::default());
            self.set_waiting(node, None);
            return self.force_removal(origin, node);
        }
        self.acting_policy(&cluster)?;
        let why = match self.machine(node) {
            None if self.disowned_machine(node).is_some() => {
                return Err(Rejection::conflict(format!(
                    "the machine of host `{node}` belongs to {ORIGINAL}"
                )));
            }
            None => "has no machine that rscaler has made",
            Some(_) if self.cordon(node).is_some() => "is cordoned",
            Some(machine)
                if machine.stage == MachineStage::Leaving
                    && self.has_rotation()
                    && self.lacks_sign_of_work(&cluster, node) =>
            {
                return self.force_removal(origin, node);
            }
            Some(machine) if machine.stage != MachineStage::InService => "is not in service",
            Some(_) if self.is_protected(node) => "has the label `protected: \"true\"`",
            Some(_) => {
                self.change_machine(node, |machine| machine.replace = Some(ReplaceReason::Requested));
                self.change_scaling(&cluster, |row| row.not_before = Elapsed(0));
                self.record(origin.clone(), NewFact::new(FactType::ReplacementRequested).host(node));
                self.scale(&cluster);
                self.dispatch();
                return Ok(Reply::Done);
            }
        };
        Err(Rejection::conflict(format!("host `{node}` {why}")))
    }

    /// Lets a leaving machine be deleted, although no sample shows that it is idle.
    fn force_removal(&mut self, origin: &Origin, node: &Name) -> Outcome {
        self.balancing.change_host(node, |host| host.leaving.is_idle = true);
        self.record(origin.clone(), NewFact::new(FactType::RemovalForced).host(node));
        Ok(Reply::Done)
    }

    pub(crate) fn change_renewal(
        &mut self,
        origin: &Origin,
        cluster: &Name,
        change: RenewalChange,
    ) -> Outcome {
        self.acting_policy(cluster)?;
        let newest = self.machines_of(cluster).map(|(_, machine)| machine.made_by.0).max();
        let before = RunId(newest.unwrap_or_default() + 1);
        let current = self.scaling.clusters.get(cluster).and_then(|row| row.renewal);
        let renewal = match (change, current) {
            (RenewalChange::Start { .. }, Some(_)) => {
                return Err(Rejection::conflict(format!(
                    "the machines of cluster `{cluster}` are being renewed already: cancel that first"
                )));
            }
            (RenewalChange::Start { .. }, None)
                if newest.is_none() && !self.disowned_nodes_of(cluster).is_empty() =>
            {
                return Err(Rejection::conflict(format!(
                    "the machines of cluster `{cluster}` belong to {ORIGINAL}"
                )));
            }
            (RenewalChange::Start { batch }, None) => {
                Some(Renewal { before, undoes: None, batch: batch.max(1), paused: false })
            }
            (_, None) => {
                return Err(Rejection::conflict(format!(
                    "the machines of cluster `{cluster}` are not being renewed"
                )));
            }
            (RenewalChange::Pause, Some(renewal)) => Some(Renewal { paused: true, ..renewal }),
            (RenewalChange::Resume, Some(renewal)) => Some(Renewal { paused: false, ..renewal }),
            (RenewalChange::Cancel, Some(_)) => None,
            // A second request must not replace the machines that the first one has made.
            (RenewalChange::Undo, Some(renewal)) if renewal.undoes.is_some() => return Ok(Reply::Done),
            (RenewalChange::Undo, Some(renewal)) => {
                Some(Renewal { before, undoes: Some(renewal.before), paused: false, ..renewal })
            }
        };
        self.change_scaling(cluster, |row| row.renewal = renewal);
        let kind = match change {
            RenewalChange::Start { .. } => FactType::RenewalStarted,
            RenewalChange::Pause => FactType::RenewalPaused,
            RenewalChange::Resume => FactType::RenewalResumed,
            RenewalChange::Cancel => FactType::RenewalCancelled,
            RenewalChange::Undo => FactType::RenewalUndoStarted,
        };
        self.record(origin.clone(), NewFact::new(kind).cluster(cluster));
        if matches!(change, RenewalChange::Cancel | RenewalChange::Undo) {
            let marked = self.machines_of(cluster).filter(|(_, machine)| {
                machine.replace == Some(ReplaceReason::Renewed) && machine.stage == MachineStage::InService
            });
            let marked: Vec<Name> = marked.map(|(node, _)| node.clone()).collect();
            self.cancel_replacement(cluster, &marked);
        }
        self.scale(cluster);
        self.dispatch();
        Ok(Reply::Done)
    }
}
