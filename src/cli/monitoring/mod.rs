//! Commands for readings, samples, triggers, alerts, messages and events.

pub(super) mod alerts;
pub(super) mod checks;
pub(super) mod counters;
mod csv;
pub(super) mod events;
pub(super) mod incidents;
pub(super) mod notifications;
mod promql;
pub(super) mod query;
pub(super) mod rules;
pub(super) mod samples;
pub(super) mod triggers;
