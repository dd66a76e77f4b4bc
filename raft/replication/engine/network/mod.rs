//! Connections between peers: authentication, framing, and how a new peer joins. This module knows nothing of Raft; the
//! requests of Raft are defined in [`crate::engine::consensus`]. See `DESIGN.md`, "Between peers".

pub mod acknowledged;
pub mod certificate;
pub mod client;
pub mod frame;
pub mod join;
pub mod known_peers;
pub mod links;
pub mod message;
pub mod server;
pub mod tls;

#[cfg(test)]
mod tests;
