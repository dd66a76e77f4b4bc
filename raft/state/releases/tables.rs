//! The tables of releases. Only this folder can change them. The releases that a host has installed are in its [`crate::balancing::host::Host`].

use rscaler_model::{Name, RunId};

use super::deleted::DeletedRelease;
use super::pins::Pins;
use super::{HistoryEntry, Releases};
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        /// The releases that each cluster wants.
        by_cluster: Table<Name, Releases> = Table::new(prefix::RELEASES),
        /// Past releases, by cluster and release number.
        history: Table<(Name, u64), HistoryEntry> = Table::sized(prefix::RELEASE_HISTORY, 256),
        /// The pinned and recorded inputs of each open or remembered release, by its run.
        pins: Table<RunId, Pins> = Table::new(prefix::PINS),
        /// Releases that an undo may bring back, by their runs.
        deleted: Table<RunId, DeletedRelease> = Table::sized(prefix::DELETED_RELEASES, 256),
    }
}

impl Tables {
    pub(crate) fn by_cluster(&self) -> &Table<Name, Releases> {
        &self.by_cluster
    }

    /// How many releases a cluster has had.
    pub(crate) fn count_of(&self, cluster: &Name) -> u64 {
        self.by_cluster.get(cluster).map_or(0, |row| row.count)
    }

    /// Lets a cluster whose deletion is undone continue its release numbers.
    pub(crate) fn restore_count(&mut self, cluster: &Name, count: u64) {
        self.by_cluster.insert(cluster.clone(), Releases { count, ..Releases::default() });
    }

    pub(crate) fn forget_cluster(&mut self, cluster: &Name) {
        self.by_cluster.remove(cluster);
    }
}
