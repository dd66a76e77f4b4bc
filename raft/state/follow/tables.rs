//! The table of reports on clusters that follow a tag or an inventory. Only this folder can change it.

use rscaler_model::{FollowReport, Name};

use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        reports: Table<Name, FollowReport> = Table::new(prefix::FOLLOW_REPORTS),
    }
}
