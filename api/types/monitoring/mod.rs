//! What is known about nodes: their readings, their samples, and what fires.

pub(super) mod alert;
pub(super) mod check;
pub(super) mod connection_check;
pub(super) mod counter_trial;
pub(super) mod delivery;
pub(super) mod found_jvm;
pub(super) mod found_service;
pub(super) mod hold;
pub(super) mod host_change;
pub(super) mod incident;
pub(super) mod jvm_check;
pub(super) mod mbean;
pub(super) mod node_state;
pub(super) mod pack;
pub(super) mod promql;
pub(super) mod sample;
pub(super) mod service_status;
pub(super) mod stored_samples;
pub(super) mod suggestion;
pub(super) mod summary;
pub(super) mod trigger_measure;
pub(super) mod trigger_state;
