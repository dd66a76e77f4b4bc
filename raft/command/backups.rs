//! Commands for backups.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use rscaler_model::{Executor, Name, Timestamp, level, stored};

/// A change of what the state knows about backups.
#[stored(variants = 4, fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BackupChange {
    /// A peer takes on the next backup of a plan. Refused while another session works on it.
    Begin {
        /// The plan that is due.
        plan: Name,
        /// The peer's session.
        maker: Executor,
        /// When the last good backup began, as the peer knows it. Refused if there is a newer one.
        after: Option<Timestamp>,
    },
    /// The backup is stored and was read back, or it has failed. Refused unless `maker` has begun it.
    End {
        /// The plan of the backup.
        plan: Name,
        /// The session that has begun it.
        maker: Executor,
        /// The backup, or why there is none.
        result: Result<StoredBackup, String>,
    },
    /// A client has written a whole backup.
    Downloaded,
    /// A person has shown a copy of the keyring that has the key of this number.
    KeyringSaved(u32),
    /// Later backups are made for this recovery key.
    #[since(level::RECOVERY_KEY, fields = 2)]
    SetRecoveryKey {
        /// Its public half, an X25519 key.
        public: [u8; 32],
        /// Whether it may take the place of another one.
        may_replace: bool,
    },
    /// A person has shown the recovery key with this public half. Refused if backups are made for another one.
    #[since(level::RECOVERY_KEY)]
    RecoveryKeySaved([u8; 32]),
    /// Sets the expiry of the backup in progress, before it is written. Refused unless `maker` has begun that backup.
    #[since(level::BACKUP_EXPIRY, fields = 3)]
    Retain {
        /// The plan of the backup.
        plan: Name,
        /// The session that has begun it.
        maker: Executor,
        /// Replaces the plan's retention, so it covers the older backups, too.
        retention: BackupRetention,
    },
}

/// How long the backups of a plan stay. It is in the state, so that a destination holds nothing but backups.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct BackupRetention {
    /// When backups expire, by the time in their names. A backup without an entry has the expiry of the next entry.
    pub expiries: BTreeMap<Timestamp, Timestamp>,
    /// When the backups began that were not read back. If they have left a file, it does not count towards `keep`.
    pub unverified: BTreeSet<Timestamp>,
}

impl BackupRetention {
    /// `expiries` and `unverified` may each have at most this many entries. This is twice the largest `keep` that a plan may have.
    pub const ENTRIES_MAX: usize = 2000;
}

/// A backup that was written to its destination.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StoredBackup {
    /// The path of its file, or its address such as `s3://backups/daily.backup`.
    pub location: String,
    /// Its size.
    pub bytes: u64,
    /// Why fewer or more older backups are left than the plan says.
    pub warning: Option<String>,
}
