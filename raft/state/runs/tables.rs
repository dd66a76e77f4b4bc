//! The tables and indexes of runs. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_model::{Action, Elapsed, Name, PlanId, Run, RunAlerts, RunId};

use super::deliveries::Taken;
use super::frozen::old_form::RunExtras;
use super::held_steps::Slots;
use super::plans::PlanUses;
use super::schedules::ScheduleProgress;
use super::shares::{Budget, Shares};
use crate::holds::frozen::Hold;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        by_id: Table<RunId, Run> = Table::sized(prefix::RUNS, 640),
        plans: Table<PlanId, Action> = Table::sized(prefix::PLANS, 640),
        /// How far each schedule has come.
        schedules: Table<Name, ScheduleProgress> = Table::new(prefix::SCHEDULES),
        alerts: Table<RunId, RunAlerts> = Table::sized(prefix::RUN_ALERTS, 64),
        /// The runs whose next step is held back.
        held: Table<RunId, Hold> = Table::new(prefix::HELD_RUNS),
        extras: Table<RunId, RunExtras> = Table::sized(prefix::RUN_EXTRAS, 64),
        /// The requests that the webhook of each job has taken, oldest first.
        deliveries: Table<Name, Vec<Taken>> = Table::new(prefix::DELIVERIES),
    }
    derived {
        /// Runs that have not ended.
        open: BTreeSet<RunId>,
        /// The runs of triggers that are in a step with a limit on its tasks.
        limited: BTreeMap<Slots, BTreeSet<RunId>>,
        /// The runs of each job that have not ended.
        open_of_jobs: BTreeMap<Name, BTreeSet<RunId>>,
        /// The runs that go host by host and have not ended.
        rollouts: BTreeSet<RunId>,
        /// Runs that are paused.
        paused: BTreeSet<RunId>,
        /// Runs that wait for an approval, by when they stop waiting.
        approvals: BTreeSet<(Elapsed, RunId)>,
        /// Schedules with times that wait for their runs.
        waiting_schedules: BTreeSet<Name>,
        /// How much of the budgets for unfinished runs each caller and each trigger uses.
        shares: Shares,
        /// How many steps of runs use each plan.
        plan_uses: PlanUses,
    }
}

impl Tables {
    pub(crate) fn by_id(&self) -> &Table<RunId, Run> {
        &self.by_id
    }

    pub(crate) fn plans(&self) -> &Table<PlanId, Action> {
        &self.plans
    }

    pub(crate) fn open(&self) -> &BTreeSet<RunId> {
        &self.open
    }

    pub(crate) fn open_of_jobs(&self) -> &BTreeMap<Name, BTreeSet<RunId>> {
        &self.open_of_jobs
    }

    pub(crate) fn shares(&self) -> &Shares {
        &self.shares
    }

    pub(crate) fn plan_uses(&self) -> &PlanUses {
        &self.plan_uses
    }

    pub(crate) fn deliveries_of(&self, job: &Name) -> Option<Arc<Vec<Taken>>> {
        self.deliveries.get(job).cloned()
    }

    pub(crate) fn put_deliveries(&mut self, job: &Name, all: Arc<Vec<Taken>>) {
        self.deliveries.insert_shared(job.clone(), all);
    }

    /// Restores a schedule's reference to its last run, so that the next run does not overlap with it.
    pub(crate) fn put_last_run(&mut self, schedule: &Name, run: RunId) {
        if let Some(progress) = self.schedules.get_mut(schedule) {
            progress.run = Some(run);
        }
    }

    /// Stores the reason why a run is about to end.
    pub(crate) fn set_reason(&mut self, id: RunId, reason: &str) {
        if let Some(run) = self.by_id.get_mut(&id) {
            run.reason = Some(reason.to_string());
        }
    }

    /// Deletes a run that has ended.
    pub(crate) fn forget(&mut self, id: RunId) -> Option<Arc<Run>> {
        self.alerts.remove(&id);
        self.extras.remove(&id);
        self.by_id.remove(&id)
    }

    /// Counts an unfinished task of the run against its owner's share.
    pub(crate) fn count_task(&mut self, id: RunId) {
        if let Some(run) = self.by_id.get(&id) {
            self.shares.add(&run.cause.owner(), Budget::Tasks, 1);
        }
    }

    /// Stops counting a finished task against the share of its run's owner.
    pub(crate) fn release_task(&mut self, id: RunId) {
        if let Some(run) = self.by_id.get(&id) {
            self.shares.take(&run.cause.owner(), Budget::Tasks, 1);
        }
    }

    /// Lets tests fill a budget without creating runs.
    #[cfg(test)]
    pub(crate) fn shares_mut(&mut self) -> &mut Shares {
        &mut self.shares
    }

    /// Measures runs and their plans: see [`Table::settle`].
    pub(crate) fn settle(&mut self) -> u64 {
        self.by_id.settle() + self.plans.settle() + self.alerts.settle() + self.extras.settle()
    }
}
