//! Finds the faults that would prevent a restore of the control plane.

use std::time::Duration;

use rscaler_model::{DAY, Name, Times, Timestamp};
use rscaler_types::cron::Calendar;

use crate::issues::{Cause, Issue};

/// A planned backup is late if it is still missing this long after its time.
const LATE: Duration = Duration::from_secs(2 * 3600);
/// Without a backup plan, a backup is too old after this many days. This gives a weekly backup a margin of one day.
const MANUAL_DAYS_MAX: u32 = 8;

#[derive(Default)]
pub struct Backups {
    /// Whether the control plane is paused after a restore or a recovery.
    pub is_paused: bool,
    /// Whether that pause follows a restore, so that it does not even watch.
    pub is_isolated: bool,
    /// The last backup that was stored, planned or not.
    pub last: Option<Timestamp>,
    /// The last backup that a client has stored. The client got the key with it.
    pub downloaded: Option<Timestamp>,
    /// Whether the peers still hold the recovery key.
    pub holds_key: bool,
    pub plans: Vec<BackupPlan>,
    pub recovery_key: Option<RecoveryKey>,
    /// The number of the key that seals secrets.
    pub key_in_use: u32,
    /// The newest key in a confirmed copy of the keyring.
    pub saved_key: Option<u32>,
}

pub struct BackupPlan {
    pub name: Name,
    pub times: Times,
    pub edited: Timestamp,
    /// The plan's last good backup.
    pub last: Option<Timestamp>,
    pub warning: Option<String>,
    pub failure: Option<String>,
}

pub struct RecoveryKey {
    pub is_confirmed: bool,
    /// Whether a backup was made since the key was created.
    pub has_backup: bool,
}

impl Backups {
    /// Whether a person has confirmed a keyring with the key in use.
    pub fn has_keyring(&self) -> bool {
        self.saved_key.is_some_and(|saved| saved >= self.key_in_use)
    }

    /// Whether a person has confirmed a key that opens new backups. Until then, those of plans don't count as good.
    pub fn has_saved_key(&self) -> bool {
        self.has_keyring() || self.recovery_key.as_ref().is_some_and(|key| key.is_confirmed)
    }

    /// The last backup that could be restored if the peers were lost.
    pub fn last_good(&self) -> Option<Timestamp> {
        if self.has_saved_key() { self.last } else { self.downloaded }
    }
}

impl BackupPlan {
    /// When the next backup is due. The first one is due at once.
    pub fn due(&self) -> Option<Timestamp> {
        match self.last {
            Some(last) => Calendar::new(&self.times).ok()?.after(last).next(),
            None => Some(self.edited),
        }
    }
}

pub fn find(backups: &Backups, now: Timestamp) -> Vec<Issue> {
    if backups.is_paused {
        return vec![Issue::new(if backups.is_isolated {
            Cause::Paused
        } else {
            Cause::PausedAfterRecovery
        })];
    }
    let mut causes: Vec<Cause> = backups.plans.iter().filter_map(|plan| of_plan(plan, now)).collect();
    if backups.plans.is_empty() {
        match backups.last.map(|last| now.since(last)) {
            None => causes.push(Cause::NoBackup),
            Some(age) if age >= DAY * MANUAL_DAYS_MAX => causes.push(Cause::ManualBackupOld { age }),
            Some(_) => {}
        }
    }
    causes.extend(missing_key(backups));
    causes.into_iter().map(Issue::new).collect()
}

fn of_plan(observed: &BackupPlan, now: Timestamp) -> Option<Cause> {
    let plan = observed.name.clone();
    if let Some(why) = observed.failure.clone() {
        return Some(Cause::BackupFails { plan, why });
    }
    if observed.due().is_some_and(|due| now.since(due) > LATE) {
        return Some(Cause::BackupLate { plan, age: now.since(observed.last.unwrap_or(observed.edited)) });
    }
    observed.warning.clone().map(|why| Cause::BackupWarns { plan, why })
}

/// One confirmed key is enough to open backups: the recovery key, or a keyring with the key that is in use.
pub fn missing_key(backups: &Backups) -> Option<Cause> {
    if backups.is_paused || backups.last.is_none() || backups.has_keyring() {
        return None;
    }
    let has_recovery_key = backups.recovery_key.is_some();
    match backups.recovery_key {
        Some(RecoveryKey { is_confirmed: true, has_backup: true }) => None,
        Some(RecoveryKey { is_confirmed: true, .. }) => Some(Cause::BackupPredatesKey),
        _ if backups.holds_key && backups.saved_key.is_none() => Some(Cause::KeyNotSaved),
        _ if backups.saved_key.is_some() => Some(Cause::KeyringOutdated { has_recovery_key }),
        _ => Some(Cause::NoConfirmedKey { has_recovery_key }),
    }
}
