//! Commands for backups.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use rscaler_model::{Executor, Name, Timestamp, level, stored};

/// A change of what the state knows about backups.
#[stored(variants = 4, fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BackupChange {
    /// A peer begins the next backup of a plan. The command is refused while another session works on that backup.
    Begin {
        /// The plan that is due.
        plan: Name,
        /// The peer's session.
        maker: Executor,
        /// When the last good backup began, as far as the peer knows. The command is refused if there is a newer good backup.
        after: Option<Timestamp>,
    },
    /// Reports that the backup is stored and was read back, or that it has failed. The command is refused unless `maker` began the backup.
    End {
        /// The plan of the backup.
        plan: Name,
        /// The session that began the backup.
        maker: Executor,
        /// The backup, or why there is none.
        result: Result<StoredBackup, String>,
    },
    /// A client has written a whole backup.
    Downloaded,
    /// A person has proved that they have a copy of the keyring that contains the key with this number.
    KeyringSaved(u32),
    /// Later backups are made for this recovery key.
    #[since(level::RECOVERY_KEY, fields = 2)]
    SetRecoveryKey {
        /// The public half of the recovery key, an X25519 key.
        public: [u8; 32],
        /// Whether this key may replace an existing recovery key.
        may_replace: bool,
    },
    /// A person has proved that they have the recovery key with this public half. The command is refused if backups are made for another
    /// key.
    #[since(level::RECOVERY_KEY)]
    RecoveryKeySaved([u8; 32]),
    /// Sets the expiry of the backup in progress, before it is written. Refused unless `maker` has begun that backup.
    #[since(level::BACKUP_EXPIRY, fields = 3)]
    Retain {
        /// The plan of the backup.
        plan: Name,
        /// The session that began the backup.
        maker: Executor,
        /// Replaces the plan's retention, so it covers the older backups, too.
        retention: BackupRetention,
    },
    /// Sets the first recovery key, and keeps its secret half until a person confirms it. Refused if there is another key.
    #[since(level::HELD_KEYS, fields = 2)]
    HoldRecoveryKey {
        /// The public half.
        public: [u8; 32],
        /// The secret half as text, sealed for `rscaler_state::RecoveryKey::PATH`.
        secret: rscaler_model::Sealed,
    },
}

/// Says how long the backups of a plan are kept. It is stored in the state, so that a destination contains only backups.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct BackupRetention {
    /// When backups expire, by the time in their names. A backup without an entry has the expiry of the next entry.
    pub expiries: BTreeMap<Timestamp, Timestamp>,
    /// The start times of the backups that were not read back. If such a backup has left a file, that file does not count towards `keep`.
    pub unverified: BTreeSet<Timestamp>,
}

impl BackupRetention {
    /// Limit (Backup plans): The number of backups whose expiry time one plan remembers. A backup whose time is forgotten expires late,
    /// with the next backup.
    ///
    /// It applies to `expiries` and to `unverified`, and is twice the largest `keep` that a plan may have.
    pub const ENTRIES_MAX: usize = 2000;
}

/// A backup that was written to its destination.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StoredBackup {
    /// The path of its file, or its address such as `s3://backups/daily.backup`.
    pub location: String,
    /// The size of the backup.
    pub bytes: u64,
    /// Why fewer or more older backups are left than the plan says.
    pub warning: Option<String>,
}
