//! Runs the real planners as the leader does. A plan may be lost, be late, or arrive after a change of leader.

use rand::Rng;
use rscaler_command::Command;
use rscaler_command::plans::{Plan, PlannedChange};
use rscaler_observe::issues::{observe, with_baseline};
use rscaler_planners::issues;
use rscaler_state::plans::next_revision;
use rscaler_state::testing::name;

use crate::Seconds;
use crate::world::World;

/// Alerts wait for minutes, so a longer pause than the leader's changes little, and saves time.
const ISSUES_PAUSE: Seconds = 15;
/// One plan may lead to the next, but not for ever.
const ROUNDS_MAX: usize = 20;

pub(super) struct LatePlan {
    arrives_at: Seconds,
    plan: Plan,
}

impl World {
    pub(crate) fn plan(&mut self) {
        let now = self.site.now;
        let arrived: Vec<_> = self.plane.late_plans.extract_if(.., |late| late.arrives_at <= now).collect();
        for LatePlan { plan, .. } in arrived {
            let is_of_leader = plan.term == self.plane.term;
            assert_eq!(self.plane.apply(Command::Plan(plan)).is_ok(), is_of_leader);
        }
        if now.is_multiple_of(ISSUES_PAUSE) {
            self.plan_issues();
        }
        // The next readings wake it.
        if self.plane.is_planner_idle.get() {
            return;
        }
        for _ in 0..ROUNDS_MAX {
            let changes = self.plane.read(rscaler_observe::clusters::plan);
            self.plane.is_planner_idle.set(changes.is_empty());
            if !self.propose("clusters", changes) {
                return;
            }
        }
        panic!("the planner never rests: {:?}", self.plane.read(rscaler_observe::clusters::plan));
    }

    fn plan_issues(&mut self) {
        // A plan would raise the level, and so end the older decision logic.
        if self.plane.level < rscaler_model::level::PLANS {
            return;
        }
        let handle = &self.plane.handle;
        let round = u64::from(self.site.now / ISSUES_PAUSE);
        let (baseline, found) = with_baseline(handle, || issues::find(&observe(handle)));
        let changes = issues::alerts::plan(&baseline, &found, round);
        self.propose("troubles", changes);
    }

    /// Returns whether a plan was applied.
    fn propose(&mut self, planner: &str, changes: Vec<PlannedChange>) -> bool {
        let term = self.plane.term;
        // A leader waits for the answer to its last plan.
        let is_waiting = self
            .plane
            .late_plans
            .iter()
            .any(|late| late.plan.term == term && late.plan.planner.as_str() == planner);
        if changes.is_empty() || is_waiting {
            return false;
        }
        let planner = name(planner);
        let revision = self.plane.read(|state| next_revision(state, &planner, term)).unwrap();
        let plan = Plan { planner, term, revision, changes };
        if !self.random.random_ratio(self.plane.disturbed_plans_percent, 100) {
            self.plane.apply(Command::Plan(plan)).unwrap();
            return true;
        }
        let is_lost = self.random.random_bool(0.3);
        if !is_lost {
            let arrives_at = self.site.now + self.random.random_range(1..=5);
            self.plane.late_plans.push(LatePlan { arrives_at, plan });
        }
        if self.random.random_bool(0.2) {
            self.plane.change_leader();
        }
        false
    }
}
