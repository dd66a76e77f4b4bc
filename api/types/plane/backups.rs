use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{DiagnosisFinding, Time};

/// Whether the control plane could be restored.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupStatus {
    /// When the newest good backup was made, by a plan or by hand. Those of plans count only once a key is confirmed.
    pub last: Option<Time>,
    /// All backup plans, by name.
    pub plans: Vec<BackupPlanState>,
    /// Whether this control plane was restored or recovered, and has not been resumed.
    pub paused: bool,
    /// What is wrong with the backups or with the keys for them, and what to do about it.
    pub problems: Vec<DiagnosisFinding>,
    /// The recovery key for which backups are made.
    pub recovery_key: Option<RecoveryKeyState>,
    /// Whether there is a backup, but nobody has confirmed a recovery key or a keyring that opens the newest one.
    #[serde(default)]
    pub needs_key: bool,
    /// Whether a person has confirmed a recovery key or a keyring that opens new backups.
    #[serde(default)]
    pub has_saved_key: bool,
}

/// What the peers know of the recovery key.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct RecoveryKeyState {
    /// Its public half, as `age-keygen -y` prints it.
    pub public_key: String,
    /// When it was made.
    pub created: Time,
    /// Whether a person has shown that they have it.
    pub confirmed: bool,
    /// Whether the peers still hold its secret half. They forget it when it is confirmed.
    #[serde(default)]
    pub held: bool,
}

/// The recovery key that the peers have made.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct HeldRecoveryKey {
    /// The key, which begins with `AGE-SECRET-KEY-1`.
    pub recovery_key: String,
}

/// What the end of a pause would start.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub struct ResumePlan {
    /// A sentence for each kind of work, with the names of its objects.
    pub starts: Vec<String>,
}

/// The recovery key for later backups. The client makes it, and sends only its public half.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewRecoveryKey {
    /// An X25519 recipient of age, which begins with `age1`.
    pub public_key: String,
    /// Whether it may take the place of another recovery key. Earlier backups still need that one.
    #[serde(default)]
    pub replace: bool,
}

/// A recovery key that a person has shown to the client.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SavedRecoveryKey {
    /// The public half, computed from the saved key.
    pub public_key: String,
}

/// What a backup plan has done.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct BackupPlanState {
    /// The name of the plan.
    pub name: String,
    /// Its last good backup.
    pub last: Option<MadeBackup>,
    /// Why its last try failed, unless a good backup has followed.
    pub failure: Option<String>,
    /// Whether a peer is making one now.
    pub running: bool,
    /// When the next one is due.
    pub next: Option<Time>,
}

/// A backup that was stored and read back.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
pub struct MadeBackup {
    /// When it began. It has all that was acknowledged before.
    pub at: Time,
    /// The name of the peer that made it.
    pub peer: String,
    /// The path of its file on that peer, or its address such as `s3://backups/daily.backup`.
    pub location: String,
    /// Its size.
    pub bytes: u64,
}

impl MadeBackup {
    /// Creates the record of a backup that was made.
    pub fn new(at: Time, peer: String, location: String, bytes: u64) -> Self {
        MadeBackup { at, peer, location, bytes }
    }
}

/// Which keys a copy of the keyring has. The keys themselves are not sent.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SavedKeyring {
    /// A hash of each of its newest keys, in hexadecimal.
    pub digests: Vec<String>,
}

impl SavedKeyring {
    /// How many of the newest keys are listed. This includes the key in use, because only a few keys are newer than that
    /// one.
    const KEYS_MAX: usize = 64;

    /// Describes a keyring.
    pub fn of(keyring: &rscaler_model::secrets::Keyring) -> Self {
        let newest = (1..=keyring.newest()).rev().take(Self::KEYS_MAX);
        SavedKeyring { digests: newest.filter_map(|key| keyring.digest(key)).map(hex::encode).collect() }
    }

    /// Whether the keyring has the key with this digest.
    pub fn has(&self, digest: [u8; 32]) -> bool {
        self.digests.contains(&hex::encode(digest))
    }
}
