//! Tests of the HTTP API: a real server and client, with the real state machine of one peer.
#![allow(clippy::unwrap_used)]

mod access;
mod agents;
mod apply;
mod client;
mod consensus;
mod dashboards;
mod description;
mod documents;
mod history;
mod limits;
mod mistakes;
mod nodes;
mod packs;
mod past;
mod peers;
mod previews;
mod promql;
mod resources;
mod run_search;
mod runs;
mod samples;
mod streams;
mod support;
mod terminals;
mod tls;
mod triggers;
mod watch;
