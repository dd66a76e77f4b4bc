//! The table that is emptied once all peers know tags.

use rscaler_model::{MachineFacts, Name, Settings};

use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        /// By the name of the machine's node.
        machine_facts: Table<Name, MachineFacts> = Table::new(prefix::MACHINE_FACTS),
    }
    derived {
        /// All settings, in whichever rows they are stored.
        settings: Settings,
    }
}

impl Tables {
    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }
}
