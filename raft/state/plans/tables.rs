//! The tables of plans. Only this folder can change them.

use rscaler_command::plans::PeerReport;
use rscaler_model::{Name, PeerId};

use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        /// How many plans of each planner were applied.
        revisions: Table<Name, u64> = Table::new(prefix::PLAN_REVISIONS),
        /// The last report of each type that each peer has sent.
        peer_reports: Table<PeerId, Vec<PeerReport>> = Table::new(prefix::PEER_REPORTS),
    }
}
