//! The tables and indexes of the answers to requests. Only this folder can change them.

use rscaler_model::RequestId;

use super::Memories;
use super::Remembered;
use crate::storage::prefix;
use crate::storage::table::Table;
use crate::storage::topic::tables;

tables! {
    stored {
        by_id: Table<RequestId, Remembered> = Table::new(prefix::REQUESTS),
    }
    derived {
        memories: Memories,
    }
}

impl Tables {
    pub(crate) fn by_id(&self) -> &Table<RequestId, Remembered> {
        &self.by_id
    }
}
