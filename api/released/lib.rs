//! The Rust items that releases have offered as `rscaler-api`, under all their paths. The program does not use this crate.
#![allow(deprecated, reason = "it re-exports deprecated items")]

pub mod client;
pub mod context;
mod convert;
pub mod documents;
pub mod project_archive;
pub mod types;

pub mod error {
    pub use rscaler_types::Problem;
}

pub mod metrics {
    pub use rscaler_server::metrics::Metrics;
}

pub mod node_access {
    pub use rscaler_server::node_access::{
        Duplex, NodeAccess, NodeSession, NotConnected, TerminalInput, Visitor,
    };
}

pub mod openapi {
    pub use rscaler_server::openapi::describe;
}

pub mod server {
    pub use rscaler_server::server::{
        Authority, Certificate, Issuer, Server, TlsError, TrustedProxies, answer_not_ready, server_config,
    };
}

pub use context::Context;
pub use rscaler_access::may_operate;
#[cfg(feature = "fuzz")]
pub use rscaler_server::fuzz;
pub use rscaler_server::hash_password;
pub use types::{Problem, cron};
