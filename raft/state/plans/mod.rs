//! Applies the plans of the leader's planners. This module checks only that a plan is current; the planners own the policy.

#[cfg(test)]
mod plans_test;
mod tables;

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::sync::Arc;

use rscaler_command::plans::{Operation, PeerReport, Plan, Premise};
use rscaler_command::{Outcome, Rejection, Reply};
use rscaler_model::{Alert, Name, PeerId};

pub(super) use self::tables::Tables;
use crate::State;
use crate::messages::unsent;
pub use crate::triggers::built_in::{disk_forecast, last_evaluation};

/// Plan revisions are stored for at most this many planners.
const PLANNERS_MAX: usize = 64;

/// The [`Plan::revision`] of a planner's next plan. `None` while the control plane is isolated, or if the last tick is not of `term`.
/// A leader that has applied its own first tick has also applied all plans of earlier leaders.
pub fn next_revision(state: &State, planner: &Name, term: u64) -> Option<u64> {
    if state.globals.tick_term != term || state.is_plane_isolated() {
        return None;
    }
    Some(state.plans.revisions.get(planner).map_or(0, |revision| **revision))
}

/// Returns the last report of each type that a peer has sent.
pub fn peer_reports(state: &State, peer: PeerId) -> &[PeerReport] {
    state.plans.peer_reports.get(&peer).map(|reports| reports.as_slice()).unwrap_or_default()
}

/// The changes of one trigger's alerts. They are stored together, so that the maintenance windows are looked up only once.
#[derive(Default)]
struct AlertChanges {
    raised: Vec<(u64, Arc<Alert>)>,
    ended: Vec<u64>,
}

impl State {
    /// Applies the changes of a plan whose premises still hold. The reply says for each change whether they held.
    pub(crate) fn apply_plan(&mut self, plan: &Plan) -> Outcome {
        self.check_not_isolated()?;
        if next_revision(self, &plan.planner, plan.term) != Some(plan.revision) {
            return Err(Rejection::stale("another plan or another leader came before this plan"));
        }
        if plan.revision == 0 && self.plans.revisions.len() >= PLANNERS_MAX {
            return Err(State::too_many(format!("there are at most {PLANNERS_MAX} planners")));
        }
        self.plans.revisions.insert(plan.planner.clone(), plan.revision + 1);
        let mut accepted = Vec::new();
        let mut alerts = BTreeMap::<&Name, AlertChanges>::new();
        let mut incidents_touched = 0;
        for change in &plan.changes {
            let is_current = change.premises.iter().all(|premise| holds(self, premise));
            accepted.push(is_current);
            if !is_current {
                continue;
            }
            match &change.operation {
                Operation::RaiseAlert { trigger, id, alert } => {
                    alerts.entry(trigger).or_default().raised.push((*id, Arc::clone(alert)));
                }
                Operation::EndAlert { trigger, id } => alerts.entry(trigger).or_default().ended.push(*id),
                Operation::ChangeCluster(cluster, changes) => crate::clusters::store(self, cluster, changes),
                Operation::Delivery(_) if incidents_touched >= unsent::INCIDENTS_A_PLAN_MAX => {}
                Operation::Delivery(change) => {
                    incidents_touched += unsent::incidents_touched(self, change);
                    unsent::apply(self, change);
                }
                Operation::Balancers(changes) => crate::balancing::balancers::apply(self, changes),
            }
        }
        for (trigger, changes) in alerts {
            self.change_built_in_alerts(trigger, &changes.raised, &changes.ended);
        }
        self.dispatch();
        Ok(Reply::Reports(accepted))
    }

    pub(crate) fn note_peer_report(&mut self, peer: PeerId, report: &PeerReport) -> Outcome {
        if self.peer(peer).is_none() {
            return Err(Rejection::stale("the peer was removed"));
        }
        let mut reports = peer_reports(self, peer).to_vec();
        reports.retain(|old| discriminant(old) != discriminant(report));
        reports.push(report.clone());
        self.plans.peer_reports.insert(peer, reports);
        // Delete the rows of removed peers. Only this command adds rows, so doing it here limits the size of the table.
        let reporters = self.plans.peer_reports.iter().map(|(id, _)| *id);
        let removed: Vec<PeerId> = reporters.filter(|id| self.peer(*id).is_none()).collect();
        for id in removed {
            self.plans.peer_reports.remove(&id);
        }
        Ok(Reply::Done)
    }
}

fn holds(state: &State, premise: &Premise) -> bool {
    match premise {
        Premise::Object { kind, name, uid } => {
            state.object(*kind, name).is_some_and(|object| object.meta.uid == *uid)
        }
        Premise::Cluster(cluster, expected) => crate::clusters::fingerprint(state, cluster) == *expected,
        Premise::Peer(peer) => state.peer(*peer).is_some(),
    }
}
