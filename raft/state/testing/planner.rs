//! Runs the planners for clusters and deliveries after each entry, as a leader does that never lags.

use rscaler_command::plans::Plan;
use rscaler_command::{Command, Proposal};
use rscaler_model::Actor;

use super::{Driver, name};
use crate::clusters::{observe, planned_clusters};
use crate::plans::next_revision;

const ROUNDS_MAX: usize = 50;

impl Driver {
    /// What the planner would propose now.
    pub fn next_plan(&self) -> Option<Proposal> {
        let observed =
            planned_clusters(&self.state).into_iter().map(|cluster| observe(&self.state, &cluster));
        let mut changes =
            Vec::from_iter(observed.flat_map(|cluster| rscaler_planners::clusters::plan(&cluster).changes));
        let receivers = crate::observe_receivers(&self.state);
        changes.extend(receivers.iter().flat_map(rscaler_planners::deliveries::plan));
        if changes.is_empty() {
            return None;
        }
        changes.truncate(Plan::fitting(&changes));
        let planner = name("clusters");
        let term = self.state.globals.tick_term;
        let revision = next_revision(&self.state, &planner, term)?;
        let command = Command::Plan(Plan { planner, term, revision, changes });
        Some(Proposal { request: None, origin: Actor::System.into(), command })
    }

    pub(super) fn run_planner(&mut self) {
        // Half of all entries are of this kind, and none of them changes a cluster.
        if self.log.last().is_some_and(|entry| matches!(entry.command, Command::RenewSession { .. })) {
            return;
        }
        for _ in 0..ROUNDS_MAX {
            let Some(plan) = self.next_plan() else { return };
            self.commit(plan).unwrap();
        }
        panic!("the planner does not come to rest: {:?}", self.next_plan());
    }
}
