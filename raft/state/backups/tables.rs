//! The table of backups. Only this folder can change it.

use std::sync::Arc;

use rscaler_model::Name;

use super::BackupProgress;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        by_plan: Table<Name, BackupProgress> = Table::new(prefix::BACKUPS),
    }
}

impl Tables {
    pub(crate) fn progress_of(&self, plan: &Name) -> Option<Arc<BackupProgress>> {
        self.by_plan.get(plan).cloned()
    }

    /// Restores the progress of a plan whose deletion is undone. `begun` is cleared, because that backup may have ended since.
    pub(crate) fn put_progress(&mut self, plan: &Name, progress: &BackupProgress) {
        // Another plan of this name may have made backups meanwhile.
        let retention = self.by_plan.get(plan).map_or(&progress.retention, |row| &row.retention).clone();
        self.by_plan.insert(plan.clone(), BackupProgress { begun: None, retention, ..progress.clone() });
    }
}
