//! Tracks the resources that unfinished runs use, per owner: the caller or the trigger that started them. No owner may use up the
//! resources that others need.
//!
//! There are three budgets: runs, tasks, and plans, which are scripts and their input. A quarter of each is reserved for
//! triggers, and a quarter for callers. A caller may use no more than it leaves for other callers. So a single caller can
//! use half of what all callers together may have. The same is true for triggers, except that the first run of a trigger may
//! have larger plans.

use std::collections::{BTreeMap, BTreeSet};

use crate::State;
use crate::limits::OPEN_PLANS_BYTES;
use rscaler_command::{Rejection, RejectionKind};
use rscaler_model::{PlanId, RunId, RunOwner};

/// Limit (Runs): The number of all unfinished runs. One user or token may have three eighths of them.
pub(crate) const OPEN_RUNS_MAX: u64 = if cfg!(test) { 1_000 } else { 10_000 };
/// Limit (Runs): The number of all tasks that wait or run. One user or token may have three eighths of them. At the limit, no further
/// run or step begins.
const OPEN_TASKS_MAX: u64 = 200_000;

/// A resource that unfinished runs use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Budget {
    Runs,
    Tasks,
    PlanBytes,
}

impl Budget {
    const EACH: [Budget; 3] = [Budget::Runs, Budget::Tasks, Budget::PlanBytes];

    fn max(self) -> u64 {
        match self {
            Budget::Runs => OPEN_RUNS_MAX,
            Budget::Tasks => OPEN_TASKS_MAX,
            Budget::PlanBytes => OPEN_PLANS_BYTES,
        }
    }

    /// Returns the limit for all triggers together, which is also the limit for all callers together.
    fn group_max(self) -> u64 {
        self.max() / 4 * 3
    }

    fn in_words(self, amount: u64) -> String {
        match self {
            Budget::Runs => format!("{amount} unfinished runs"),
            Budget::Tasks => format!("{amount} tasks that wait or run"),
            Budget::PlanBytes => format!("runs with {} KiB of scripts and input", amount >> 10),
        }
    }
}

/// How much is used of each budget.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
struct Amounts([u64; 3]);

#[derive(Default)]
struct Share {
    held: Amounts,
    /// How many steps of unfinished runs use each plan. A script counts once for each owner.
    plans: BTreeMap<PlanId, u32>,
    /// Runs whose current step will be started by a tick.
    waiting: BTreeSet<RunId>,
}

/// Why an owner can't have more of a budget.
struct UsedUp {
    who: &'static str,
    amount: u64,
    why: &'static str,
}

/// How much each owner uses. Derived from the runs.
#[derive(Default)]
pub(crate) struct Shares {
    owners: BTreeMap<RunOwner, Share>,
    /// The total use of all triggers, and the total use of all callers.
    groups: [Amounts; 2],
}

fn is_caller(owner: &RunOwner) -> bool {
    matches!(owner, RunOwner::Actor(actor) if actor.is_client())
}

impl Shares {
    fn share(&mut self, owner: &RunOwner) -> &mut Share {
        self.owners.entry(owner.clone()).or_default()
    }

    pub(crate) fn add(&mut self, owner: &RunOwner, what: Budget, amount: u64) {
        self.share(owner).held.0[what as usize] += amount;
        self.groups[usize::from(is_caller(owner))].0[what as usize] += amount;
    }

    pub(crate) fn take(&mut self, owner: &RunOwner, what: Budget, amount: u64) {
        self.groups[usize::from(is_caller(owner))].0[what as usize] -= amount;
        let Some(share) = self.owners.get_mut(owner) else { return };
        share.held.0[what as usize] -= amount;
        if share.held == Amounts::default() && share.plans.is_empty() {
            self.owners.remove(owner);
        }
    }

    /// Counts a step of a run that begins.
    pub(crate) fn add_plan(&mut self, owner: &RunOwner, plan: PlanId, bytes: u64) {
        let steps = self.share(owner).plans.entry(plan).or_default();
        *steps += 1;
        if *steps == 1 {
            self.add(owner, Budget::PlanBytes, bytes);
        }
    }

    /// Stops counting a step, because its run has ended.
    pub(crate) fn take_plan(&mut self, owner: &RunOwner, plan: PlanId, bytes: u64) {
        let Some(share) = self.owners.get_mut(owner) else { return };
        let Some(steps) = share.plans.get_mut(&plan) else { return };
        *steps -= 1;
        if *steps == 0 {
            share.plans.remove(&plan);
            self.take(owner, Budget::PlanBytes, bytes);
        }
    }

    /// Notes that a run's current step has to be started by a later tick.
    pub(crate) fn wait(&mut self, owner: &RunOwner, run: RunId) {
        self.share(owner).waiting.insert(run);
    }

    /// Notes that a run no longer waits. Returns whether it did.
    pub(crate) fn stop_waiting(&mut self, owner: &RunOwner, run: RunId) -> bool {
        self.owners.get_mut(owner).is_some_and(|share| share.waiting.remove(&run))
    }

    /// The oldest waiting run of each owner that has room for tasks.
    pub(crate) fn startable(&self) -> impl Iterator<Item = (RunId, &RunOwner)> {
        self.owners.keys().filter_map(|owner| Some((self.startable_of(owner)?, owner)))
    }

    /// Returns the oldest waiting run of one owner, if that owner has room for tasks.
    pub(crate) fn startable_of(&self, owner: &RunOwner) -> Option<RunId> {
        let oldest = *self.owners.get(owner)?.waiting.first()?;
        self.has_room_for_tasks(owner).then_some(oldest)
    }

    pub(crate) fn has_plan(&self, owner: &RunOwner, plan: &PlanId) -> bool {
        self.owners.get(owner).is_some_and(|share| share.plans.contains_key(plan))
    }

    /// Checks that `owner` may start another run. `plan_bytes` is the size of its plans, without those that the owner's
    /// unfinished runs use already.
    ///
    /// # Errors
    /// [`RejectionKind::TooMany`] says whose share is full, and what to do. [`RejectionKind::Invalid`] if no share is ever
    /// large enough.
    pub(crate) fn check_run(&self, owner: &RunOwner, plan_bytes: u64) -> Result<(), Rejection> {
        let group_max = Budget::PlanBytes.group_max();
        let alone_max = if is_caller(owner) { group_max / 2 } else { group_max };
        if plan_bytes > alone_max {
            let message = format!("what a run does takes at most {} KiB in all", alone_max >> 10);
            let message =
                format!("{message}: put large texts into files, and name them with `{{file: NAME}}`");
            return Err(Rejection::new(RejectionKind::Invalid, message));
        }
        for what in Budget::EACH {
            let more = if what == Budget::PlanBytes { plan_bytes } else { 1 };
            if let Some(UsedUp { who, amount, why }) = self.full(owner, what, more) {
                let amount = what.in_words(amount);
                return Err(State::too_many(format!(
                    "{who} {amount}, {why}: wait until some have ended, or cancel some"
                )));
            }
        }
        Ok(())
    }

    /// How many runs of an owner have not ended.
    pub(crate) fn open_runs(&self, owner: &RunOwner) -> u64 {
        self.owners.get(owner).map_or(0, |share| share.held.0[Budget::Runs as usize])
    }

    /// Whether a step may begin. If there is room for one task, it may create one for each of its targets.
    pub(crate) fn has_room_for_tasks(&self, owner: &RunOwner) -> bool {
        self.full(owner, Budget::Tasks, 1).is_none()
    }

    /// Why `owner` can't have `more` of a budget; `None` if it can.
    fn full(&self, owner: &RunOwner, what: Budget, more: u64) -> Option<UsedUp> {
        let [triggers, callers] = self.groups.map(|held| held.0[what as usize]);
        let own = self.owners.get(owner).map_or(0, |share| share.held.0[what as usize]);
        let together = if is_caller(owner) { callers } else { triggers };
        let left = what.group_max().saturating_sub(together + more);
        // The first run of a trigger may take more than the trigger's share, if it fits what all triggers may have. So even
        // the largest run can begin.
        let fits = if what == Budget::PlanBytes && own == 0 && !is_caller(owner) {
            together + more <= what.group_max()
        } else {
            own + more <= left
        };
        let (who, amount, why) = if more == 0 {
            return None;
        } else if !fits {
            match (is_caller(owner), own) {
                (true, 0) => ("all callers together have", callers, "and the rest is reserved for triggers"),
                (true, _) => ("you have", own, "the most that one caller may have now"),
                (false, 0) => {
                    ("all triggers together have", triggers, "and the rest is reserved for callers")
                }
                (false, _) => ("this trigger has", own, "the most that one trigger may have now"),
            }
        } else if triggers + callers + more > what.max() {
            ("there are", triggers + callers, "the most that there may be")
        } else {
            return None;
        };
        Some(UsedUp { who, amount, why })
    }
}
