//! The table that is emptied once all peers know tags.

use rscaler_model::{MachineFacts, Name};

use crate::storage::prefix;
use crate::storage::table::Table;
use crate::storage::topic::tables;

tables! {
    stored {
        /// By the name of the machine's node.
        machine_facts: Table<Name, MachineFacts> = Table::new(prefix::MACHINE_FACTS),
    }
}
