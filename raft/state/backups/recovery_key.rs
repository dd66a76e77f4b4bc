//! The recovery key. Each backup carries the keyring, encrypted for it. The peers hold its secret half only until a
//! person confirms that it is saved.

use serde::{Deserialize, Serialize};

use crate::State;
use crate::history::NewFact;
use rscaler_command::Rejection;
use rscaler_model::{FactType, Name, Origin, Timestamp, stored};

/// What the peers know of the recovery key.
#[stored(fields = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RecoveryKey {
    /// The public half of the recovery key, an X25519 key.
    pub public: [u8; 32],
    /// When it was set.
    pub created: Timestamp,
    /// Whether a person has proved that they have the secret half.
    pub is_confirmed: bool,
    /// Whether a good backup was made with this recovery key.
    pub has_backup: bool,
}

impl RecoveryKey {
    /// The path for which the secret half is sealed.
    pub const PATH: &str = "recovery-key";
}

impl State {
    /// The secret half of the recovery key, if the peers have made it and nobody has confirmed it yet.
    pub fn held_recovery_key(&self) -> Option<&rscaler_model::Sealed> {
        self.globals.held_recovery_key.as_ref()
    }

    /// The key for which backups are made.
    pub fn recovery_key(&self) -> Option<&RecoveryKey> {
        self.globals.recovery_key.as_ref()
    }

    /// Marks the recovery key as confirmed if it is the key that was used for the restore. This happens after [`State::refound`], and
    /// before the first entry.
    pub fn restored_with_recovery_key(&mut self, public: &[u8; 32]) {
        if let Some(key) = self.globals.recovery_key.as_mut().filter(|key| key.public == *public) {
            key.is_confirmed = true;
            self.globals.held_recovery_key = None;
            self.globals_changed.set();
        }
    }

    pub(super) fn check_no_other_recovery_key(&self, public: &[u8; 32]) -> Result<(), Rejection> {
        if self.recovery_key().is_none_or(|key| key.public == *public) {
            return Ok(());
        }
        let message = "there is a recovery key already. If it is lost, make another one with \
                       `rscaler recovery-key create --replace`";
        Err(Rejection::conflict(message.to_string()))
    }

    pub(super) fn set_recovery_key(&mut self, origin: &Origin, public: [u8; 32]) {
        let kind = match self.recovery_key() {
            Some(key) if key.public == public => return,
            Some(_) => FactType::RecoveryKeyReplaced,
            None => FactType::RecoveryKeyCreated,
        };
        let created = self.globals.clock.wall;
        self.globals.held_recovery_key = None;
        self.globals.recovery_key =
            Some(RecoveryKey { public, created, is_confirmed: false, has_backup: false });
        self.globals_changed.set();
        // No existing backup can be decrypted with the new key, so each plan makes a backup now.
        let plans: Vec<Name> = self.backups.by_plan.iter().map(|(name, _)| name.clone()).collect();
        for plan in plans {
            if let Some(progress) = self.backups.by_plan.get_mut(&plan) {
                progress.is_untried = true;
            }
        }
        self.record(origin.clone(), NewFact::new(kind));
    }

    pub(super) fn confirm_recovery_key(
        &mut self,
        origin: &Origin,
        public: &[u8; 32],
    ) -> Result<(), Rejection> {
        let Some(key) = &mut self.globals.recovery_key else {
            let message =
                "this control plane has no recovery key: make one with `rscaler recovery-key create`";
            return Err(Rejection::conflict(message.to_string()));
        };
        if key.public != *public {
            let message = "new backups are made for another recovery key: this one was replaced, or belongs to another control plane";
            return Err(Rejection::conflict(message.to_string()));
        }
        key.is_confirmed = true;
        self.globals.held_recovery_key = None;
        self.globals_changed.set();
        self.record(origin.clone(), NewFact::new(FactType::RecoveryKeyConfirmed));
        Ok(())
    }

    pub(super) fn recovery_key_has_backup(&mut self) {
        if let Some(key) = &mut self.globals.recovery_key {
            key.has_backup = true;
            self.globals_changed.set();
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use crate::testing::{Driver, backup_plan, founder, name};
    use rscaler_command::{BackupChange, Command, StoredBackup};
    use rscaler_model::{Executor, PeerId};

    fn change(driver: &mut Driver, change: BackupChange) -> bool {
        driver.apply(Command::Backup(change)).is_ok()
    }

    fn set(key: u8, may_replace: bool) -> BackupChange {
        BackupChange::SetRecoveryKey { public: [key; 32], may_replace }
    }

    fn is_confirmed(driver: &Driver) -> bool {
        driver.state.recovery_key().unwrap().is_confirmed
    }

    #[test]
    fn a_key_is_replaced_only_on_request_and_then_needs_a_confirmation_of_its_own() {
        let mut driver = Driver::with_peers(1);
        assert!(!change(&mut driver, BackupChange::RecoveryKeySaved([1; 32])));
        assert!(change(&mut driver, set(1, false)));
        assert!(change(&mut driver, BackupChange::RecoveryKeySaved([1; 32])));
        assert!(change(&mut driver, set(1, false)), "a request may be repeated");
        assert!(!change(&mut driver, set(2, false)));
        driver.restart();
        assert!(is_confirmed(&driver));

        assert!(change(&mut driver, set(2, true)));
        assert!(!change(&mut driver, BackupChange::RecoveryKeySaved([1; 32])));
        assert!(!is_confirmed(&driver));
    }

    #[test]
    fn a_backup_that_began_before_the_key_does_not_count_for_it() {
        let mut driver = Driver::with_peers(1);
        driver.put("daily", backup_plan("/a"));
        let maker = Executor { peer: PeerId(1), session: driver.alive[&PeerId(1)] };
        for began_before in [true, false] {
            let after = driver.state.last_backup();
            assert!(change(&mut driver, BackupChange::Begin { plan: name("daily"), maker, after }));
            assert!(change(&mut driver, set(1, false)));
            let result = Ok(StoredBackup { location: "/a/1".to_string(), bytes: 9, warning: None });
            assert!(change(&mut driver, BackupChange::End { plan: name("daily"), maker, result }));
            assert_eq!(driver.state.recovery_key().unwrap().has_backup, !began_before);
            assert_eq!(driver.state.backup_progress(&name("daily")).is_untried, began_before);
        }
    }

    #[test]
    fn after_a_restore_a_key_is_confirmed_only_if_it_has_opened_the_backup() {
        let mut driver = Driver::with_peers(1);
        assert!(change(&mut driver, set(1, false)));
        assert!(change(&mut driver, BackupChange::RecoveryKeySaved([1; 32])));
        driver.state.refound(driver.index, founder(1));
        driver.state.restored_with_recovery_key(&[2; 32]);
        assert!(!is_confirmed(&driver));
        driver.state.restored_with_recovery_key(&[1; 32]);
        assert!(is_confirmed(&driver));
    }
}
