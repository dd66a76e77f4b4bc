//! Judges whether the control plane could be restored. `status`, `doctor` and the web page all show this one verdict.

use std::time::Duration;

use rscaler_model::{BackupPlan, DAY, Name, Timestamp};
use rscaler_state::{GoodBackup, State};
use rscaler_types::cron::Calendar;
use rscaler_types::{BackupPlanState, BackupStatus, DiagnosisFinding as Finding, MadeBackup};

const CHECK: &str = "backups";
/// A planned backup that is still missing this long after its time is reported.
const LATE: Duration = Duration::from_secs(2 * 3600);
/// Without a plan, the last backup is reported from this number of days.
const DAYS_BY_HAND: u32 = 7;
const ADD_PLAN: &str =
    "add a plan: `echo '{kind: backup-plan, name: daily, every: 1d}' | rscaler apply -f -`";

pub(super) fn of(state: &State) -> BackupStatus {
    let (mut status, keyring) = apart_from_keyring(state);
    status.problems.extend(keyring);
    status
}

/// The status, and by itself what is wrong with the saved keyring.
pub(crate) fn apart_from_keyring(state: &State) -> (BackupStatus, Option<Finding>) {
    let last = state.last_backup();
    let now = state.clock().wall;
    let mut status = BackupStatus::default();
    status.last = last.map(Into::into);
    status.paused = state.is_plane_paused();
    if status.paused {
        let message = "this control plane was restored paused: it reads, runs, sends and backs up nothing";
        let advice = "if it is to replace the original, stop that, and run `rscaler resume`";
        status.problems.push(Finding::warning(CHECK, message, advice));
    }
    for (name, plan) in state.backup_plans() {
        let (shown, problem) = of_plan(state, name, plan);
        status.plans.push(shown);
        status.problems.extend(problem.filter(|_| !status.paused));
    }
    if status.plans.is_empty() && !status.paused {
        status.problems.extend(without_plan(last, now));
    }
    let keyring =
        of_keyring(state.keys().current, state.saved_key()).filter(|_| last.is_some() && !status.paused);
    (status, keyring)
}

fn of_plan(state: &State, name: &Name, plan: &BackupPlan) -> (BackupPlanState, Option<Finding>) {
    let progress = state.backup_progress(name);
    let now = state.clock().wall;
    let due = match &progress.last {
        Some(last) => Calendar::new(&plan.times).ok().and_then(|calendar| calendar.after(last.at).next()),
        None => state.object(rscaler_model::Kind::BackupPlan, name).map(|object| object.meta.updated),
    };
    let warning = progress.last.as_ref().and_then(|last| last.stored.warning.as_ref());
    let problem = if let Some((_, why)) = &progress.failure {
        let advice =
            "fix the cause. The backup is tried again within 5 minutes, or at once if the plan is changed";
        Some(Finding::failed(CHECK, format!("plan `{name}` has failed {why}"), advice))
    } else if due.is_some_and(|due| now.since(due) > LATE) {
        let message = format!("the backup of plan `{name}` is more than 2 hours late");
        Some(Finding::warning(CHECK, message, "unless it is very large, read the log of the leader"))
    } else {
        let advice = "remove the cause, or change the plan";
        warning.map(|warning| Finding::warning(CHECK, format!("plan `{name}`: {warning}"), advice))
    };
    let made =
        |GoodBackup { at, peer, stored }| MadeBackup::new(at.into(), peer, stored.location, stored.bytes);
    let mut shown = BackupPlanState::default();
    shown.name = name.to_string();
    shown.last = progress.last.map(made);
    shown.failure = progress.failure.map(|(_, why)| why);
    shown.running = progress.begun.is_some();
    shown.next = due.map(Into::into);
    (shown, problem)
}

fn without_plan(last: Option<Timestamp>, now: Timestamp) -> Option<Finding> {
    let message = match last.map(|last| now.since(last)) {
        None => "no backup is known, and none is planned".to_string(),
        Some(age) if age > DAY * DAYS_BY_HAND => {
            format!("the last backup is {} days old, and none is planned", age.as_secs() / DAY.as_secs())
        }
        Some(_) => return None,
    };
    Some(Finding::warning(CHECK, message, ADD_PLAN))
}

/// Every copy of the keyring has the first key.
fn of_keyring(in_use: u32, saved: Option<u32>) -> Option<Finding> {
    let advice = "put a new copy of `keyring` from a peer's data directory into your safe, and run \
                  `rscaler backup --confirm-keyring COPY`. Keep the old copy for the old backups";
    match saved {
        _ if saved.unwrap_or(1) >= in_use => None,
        Some(_) => Some(Finding::failed(
            CHECK,
            "the saved keyring does not open new backups: the keys were replaced",
            advice,
        )),
        None => {
            let message =
                "the keys were replaced, so a keyring that was saved before does not open new backups";
            Some(Finding::warning(CHECK, message, advice))
        }
    }
}

#[cfg(test)]
mod tests {
    use rscaler_state::testing::{Driver, backup_plan};
    use rscaler_types::DiagnosisStatus as Status;

    use super::*;

    #[test]
    fn a_keyring_is_reported_once_the_keys_were_replaced() {
        let judged = |(in_use, saved)| of_keyring(in_use, saved).map(|finding| finding.status);
        let found = [(1, None), (2, None), (2, Some(1)), (2, Some(2))].map(judged);
        assert_eq!(found, [None, Some(Status::Warning), Some(Status::Failed), None]);
    }

    #[test]
    fn backups_by_hand_are_enough_for_a_week() {
        let is_reported = |days| without_plan(Some(Timestamp(0)), Timestamp(0) + DAY * days).is_some();
        assert_eq!([7, 8].map(is_reported), [false, true]);
        assert!(without_plan(None, Timestamp(0)).is_some());
    }

    #[test]
    fn a_plan_that_makes_no_backup_is_reported_although_nothing_has_failed() {
        let mut driver = Driver::with_peers(1);
        driver.put("daily", backup_plan("/a"));
        assert_eq!(of(&driver.state).problems, []);
        driver.pass(2 * 3_600_000 + 5_000);
        assert!(of(&driver.state).problems[0].message.contains("late"));
    }
}
