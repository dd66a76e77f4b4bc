//! The table of backups. Only this folder can change it.

use rscaler_model::Name;

use super::BackupProgress;
use crate::storage::prefix;
use crate::storage::table::Table;
use crate::storage::topic::tables;

tables! {
    stored {
        by_plan: Table<Name, BackupProgress> = Table::new(prefix::BACKUPS),
    }
}
