//! Tests of whole control planes: real peer processes, real hosts with a real sshd, the HTTP API and the CLI. These tests never
//! read a peer's private state.
#![allow(clippy::unwrap_used)]

mod cli;
mod demo;
mod first_path;
mod manual;
mod messages;
mod monitoring;
mod peers;
mod promql;
mod releases;
mod runs;
mod scaling;
mod schedules;
mod terminals;
mod tools;
mod ui;
mod writer;
