//! The tables of machines that have lost their hosts. Only this folder can change them.

use std::collections::BTreeSet;

use rscaler_model::Name;

use super::{Arrival, Departure, Lookup};
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        /// The departures by their numbers, oldest first.
        departures: Table<u64, Departure> = Table::sized(prefix::DEPARTURES, 1024),
        /// The hosts that wait for their key check, by name.
        arrivals: Table<Name, Arrival> = Table::new(prefix::ARRIVALS),
    }
    derived {
        index: BTreeSet<(Lookup, u64)>,
    }
}
