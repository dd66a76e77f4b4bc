//! The tables and indexes of objects. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{HostPath, Kind, Name, Object, PlanId, RecordedKeys, Sealed, Timestamp, TokenHash};

use super::config_size::OBJECT_BYTES;
use super::dependent_rows::Kept;
use super::pending_deletions::PendingDeletion;
use crate::FileVersion;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        by_name: Table<(Kind, Name), Object> = Table::sized(prefix::OBJECTS, OBJECT_BYTES),
        file_versions: Table<(Name, u64), FileVersion> = Table::sized(prefix::FILE_VERSIONS, 320),
        host_keys: Table<Name, RecordedKeys> = Table::new(prefix::HOST_KEYS),
        pending_deletions: Table<(Kind, Name), PendingDeletion> = Table::new(prefix::PENDING_DELETIONS),
        /// The objects and related data that are kept for an undo, in the order of the changes that removed them.
        kept: Table<u64, Kept> = Table::sized(prefix::DEPENDENT_ROWS, OBJECT_BYTES),
    }
    derived {
        /// Nodes by cluster.
        nodes: BTreeMap<Name, BTreeSet<Name>>,
        /// Hosts by cluster, oldest first. Each has the index of the log entry that created it.
        nodes_by_age: BTreeMap<Name, BTreeSet<(u64, Name)>>,
        /// Nodes by host name and port. The port is absent if the node leaves it to its SSH profile.
        nodes_at: BTreeMap<(String, Option<u16>), BTreeSet<Name>>,
        /// The rows of `kept`, by their objects.
        kept_by_name: BTreeSet<(Kind, Name, u64)>,
        /// Tokens by hash.
        tokens: BTreeMap<TokenHash, Name>,
        /// Triggers by their cluster.
        triggers_of: BTreeMap<Name, BTreeSet<Name>>,
        /// Triggers by the counters that they read.
        triggers_reading: BTreeMap<Name, BTreeSet<Name>>,
        /// Hosts whose keys are recorded, each with the node that holds the keys.
        known_hosts: BTreeMap<HostPath, Name>,
        /// The plan of each action: a hash of its current content.
        plans_of_actions: BTreeMap<Name, PlanId>,
        /// Earlier versions of files, oldest first.
        old_contents: BTreeSet<(Timestamp, Name, u64)>,
    }
}

impl Tables {
    pub(crate) fn by_name(&self) -> &Table<(Kind, Name), Object> {
        &self.by_name
    }

    pub(crate) fn file_versions(&self) -> &Table<(Name, u64), FileVersion> {
        &self.file_versions
    }

    pub(crate) fn pending_deletions(&self) -> &Table<(Kind, Name), PendingDeletion> {
        &self.pending_deletions
    }

    pub(crate) fn nodes(&self) -> &BTreeMap<Name, BTreeSet<Name>> {
        &self.nodes
    }

    pub(crate) fn triggers_of(&self) -> &BTreeMap<Name, BTreeSet<Name>> {
        &self.triggers_of
    }

    pub(crate) fn triggers_reading(&self) -> &BTreeMap<Name, BTreeSet<Name>> {
        &self.triggers_reading
    }

    pub(crate) fn plans_of_actions(&self) -> &BTreeMap<Name, PlanId> {
        &self.plans_of_actions
    }

    /// Replaces the sealed values of an object, in the order of [`rscaler_model::Spec::sealed`]. Its version stays.
    pub(crate) fn replace_sealed(&mut self, key: &(Kind, Name), values: impl IntoIterator<Item = Sealed>) {
        let Some(object) = self.by_name.get_mut(key) else { return };
        object.spec.sealed_mut().into_iter().zip(values).for_each(|(sealed, value)| *sealed = value);
    }

    /// Measures objects and earlier versions of files: see [`Table::settle`].
    pub(crate) fn settle(&mut self) -> u64 {
        self.by_name.settle() + self.file_versions.settle()
    }
}
