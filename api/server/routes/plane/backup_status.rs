//! The state of the backups, with their issues.

use rscaler_planners::issues::Issue;
use rscaler_planners::issues::finders::backups::{self, BackupPlan};
use rscaler_planners::issues::wording::{self, Audience};
use rscaler_state::{GoodBackup, State};
use rscaler_types::{BackupPlanState, BackupStatus, DiagnosisFinding, MadeBackup, RecoveryKeyState};

use super::public_key::PublicKey;

pub(super) fn of(state: &State) -> BackupStatus {
    let observed = rscaler_observe::issues::backups::observe(state);
    BackupStatus {
        last: observed.last_good().map(Into::into),
        paused: observed.is_paused,
        plans: observed.plans.iter().map(|plan| of_plan(state, plan)).collect(),
        problems: backups::find(&observed, state.clock().wall).iter().map(finding).collect(),
        has_saved_key: observed.has_saved_key(),
        needs_key: backups::missing_key(&observed).is_some(),
        recovery_key: state.recovery_key().map(|key| RecoveryKeyState {
            public_key: PublicKey(key.public).to_string(),
            created: key.created.into(),
            confirmed: key.is_confirmed,
            held: observed.holds_key,
        }),
    }
}

fn of_plan(state: &State, plan: &BackupPlan) -> BackupPlanState {
    let progress = state.backup_progress(&plan.name);
    BackupPlanState {
        name: plan.name.to_string(),
        last: progress.last.map(|GoodBackup { at, peer, stored }| {
            MadeBackup::new(at.into(), peer, stored.location, stored.bytes)
        }),
        failure: plan.failure.clone(),
        running: progress.begun.is_some(),
        next: plan.due().map(Into::into),
    }
}

fn finding(issue: &Issue) -> DiagnosisFinding {
    DiagnosisFinding {
        check: issue.cause.check_name().to_string(),
        status: issue.cause.status(),
        peer: None,
        message: wording::message(issue, Audience::Global),
        advice: Some(wording::advice(issue)),
    }
}

#[cfg(test)]
mod tests {
    use rscaler_state::testing::{Driver, backup_plan};

    use super::*;

    #[test]
    fn a_plan_that_makes_no_backup_is_reported_although_nothing_has_failed() {
        let mut driver = Driver::with_peers(1);
        driver.put("daily", backup_plan("/a"));
        assert_eq!(of(&driver.state).problems, []);
        driver.pass(2 * 3_600_000 + 5_000);
        assert!(of(&driver.state).problems[0].message.contains("late"));
    }
}
