//! Commands for readings, samples, triggers, alerts, messages and events.

pub(super) mod alerts;
pub(super) mod checks;
pub(super) mod counters;
pub(super) mod events;
pub(super) mod incidents;
pub(super) mod notifications;
pub(super) mod promql;
pub(super) mod query;
pub(super) mod rules;
pub(super) mod samples;
pub(super) mod triggers;
