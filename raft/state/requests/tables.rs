//! The tables and indexes of the answers to requests. Only this folder can change them.

use rscaler_model::RequestId;

use super::{CachedOutcome, DedupIndex};
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        by_id: Table<RequestId, CachedOutcome> = Table::new(prefix::REQUESTS),
    }
    derived {
        dedup: DedupIndex,
    }
}

impl Tables {
    pub(crate) fn by_id(&self) -> &Table<RequestId, CachedOutcome> {
        &self.by_id
    }
}
