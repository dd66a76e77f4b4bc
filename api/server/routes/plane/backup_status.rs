//! Judges whether the control plane could be restored. `status`, `doctor` and the web page all show this one verdict.

use std::time::Duration;

use rscaler_age::Recipient;
use rscaler_model::{BackupPlan, DAY, Name, Timestamp};
use rscaler_state::{GoodBackup, RecoveryKey, State};
use rscaler_types::cron::Calendar;
use rscaler_types::{
    BackupPlanState, BackupStatus, DiagnosisFinding as Finding, MadeBackup, RecoveryKeyState,
};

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

/// The status, and by itself what is wrong with the keys that open backups.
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
    status.recovery_key = state.recovery_key().map(|key| RecoveryKeyState {
        public_key: Recipient(key.public).to_string(),
        created: key.created.into(),
        confirmed: key.is_confirmed,
    });
    let keyring = of_keys(state.recovery_key(), state.keys().current, state.saved_key());
    let keyring = keyring.filter(|_| last.is_some() && !status.paused);
    status.needs_key = keyring.is_some();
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
        let advice = "fix the cause. The backup is tried again by the plan's next time, or at once if the plan is changed";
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

/// One confirmed key is enough: the recovery key, or a keyring with the key that is in use.
fn of_keys(recovery: Option<&RecoveryKey>, in_use: u32, saved: Option<u32>) -> Option<Finding> {
    if saved.is_some_and(|saved| saved >= in_use) {
        return None;
    }
    let advice = match recovery {
        Some(RecoveryKey { is_confirmed: true, has_backup: true, .. }) => return None,
        Some(RecoveryKey { is_confirmed: true, .. }) => {
            let message = "the recovery key does not open the newest backup, which was made before it";
            return Some(Finding::warning(
                CHECK,
                message,
                "plans make another one at once; without a plan, run `rscaler backup FILE`",
            ));
        }
        Some(_) => {
            "run `rscaler recovery-key confirm`, and paste your saved key. If it is lost: `rscaler recovery-key create --replace`"
        }
        None => {
            "make a key with `rscaler recovery-key create`, or confirm a copy of a peer's file `keyring` with \
             `rscaler backup --confirm-keyring COPY`"
        }
    };
    Some(match saved {
        Some(_) => Finding::failed(
            CHECK,
            "the saved keyring does not open new backups: the keys were replaced",
            advice,
        ),
        None => {
            let message = "a backup can't be restored without a recovery key or a keyring, and nobody has confirmed one";
            Finding::warning(CHECK, message, advice)
        }
    })
}

#[cfg(test)]
mod tests {
    use rscaler_state::testing::{Driver, backup_plan};
    use rscaler_types::DiagnosisStatus as Status;

    use super::*;

    #[test]
    fn it_is_a_problem_unless_a_confirmed_key_opens_the_newest_backup() {
        let key = |is_confirmed, has_backup| {
            Some(RecoveryKey { public: [7; 32], created: Timestamp(0), is_confirmed, has_backup })
        };
        for (what, recovery, saved, expected) in [
            ("nothing is confirmed", None, None, Some(Status::Warning)),
            ("an outdated keyring", None, Some(1), Some(Status::Failed)),
            ("a current keyring", None, Some(2), None),
            ("an unconfirmed key", key(false, true), None, Some(Status::Warning)),
            ("an unconfirmed key and a current keyring", key(false, true), Some(2), None),
            ("a key that is newer than the backup", key(true, false), None, Some(Status::Warning)),
            ("a confirmed key and an outdated keyring", key(true, true), Some(1), None),
        ] {
            assert_eq!(of_keys(recovery.as_ref(), 2, saved).map(|it| it.status), expected, "{what}");
        }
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
