//! The tables and indexes of the history. Only this folder can change them.

use rscaler_model::{Event, EventId};

use super::Retention;
use super::host_index::HostIndex;
use super::incident_events::IncidentEvents;
use crate::macros::tables::tables;
use crate::storage::prefix;
use crate::storage::table::Table;

tables! {
    stored {
        events: Table<EventId, Event> = Table::new(prefix::EVENTS),
        /// Maps the last event of each request that changed several objects to its first event.
        batches: Table<EventId, EventId> = Table::new(prefix::BATCHES),
    }
    derived {
        /// Finished runs, their output and events by owner, to decide what is deleted first.
        retention: Retention,
        incident_events: IncidentEvents,
        by_host: HostIndex,
    }
}

impl Tables {
    pub(crate) fn by_host(&self) -> &HostIndex {
        &self.by_host
    }
}
