//! The tables and indexes of incidents. Only this folder can change them.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{Incident, Name, RunId};

use super::Place;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        by_id: Table<u64, Incident> = Table::sized(prefix::INCIDENTS, 512),
    }
    derived {
        /// The incidents that are not final, by trigger, place and check. The check is empty for the shared incident of a place.
        current: BTreeMap<(Name, Place, String), u64>,
        /// The final incidents, in the order in which they expire.
        past: BTreeSet<(rscaler_model::Timestamp, u64)>,
        /// The incidents that wait for the outcome of a run.
        awaiting: BTreeMap<RunId, BTreeSet<u64>>,
        /// The open runs of triggers, by their node.
        repairs: BTreeSet<(Name, RunId)>,
    }
}
