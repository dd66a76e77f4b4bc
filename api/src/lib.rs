//! The HTTP API of rscaler, and a typed client for it.
//!
//! Request handlers read the replicated state or submit commands to it. They never run anything on hosts, and they make
//! no decisions. What they have access to is in [`context`]. The request and response bodies in [`types`] are separate
//! from the replicated types, so that each can change without the other. Start reading at `routes`, which lists every
//! endpoint. A request goes from `server` to `routes::endpoint` (authentication, role, consistency) and from there to
//! its handler.

pub mod client;
pub mod context;
pub mod cron;
pub mod documents;
pub mod error;
#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub mod fuzz;
pub mod metrics;
pub mod node_access;
pub mod openapi;
pub mod project_archive;
pub mod server;
pub mod types;

mod access;
mod auth;
mod bodies;
mod changes;
mod failed_logins;
mod fair;
mod oidc;
mod puts;
mod query;
mod refusals;
mod request;
mod routes;
mod shared;
mod streams;
mod untaken;

pub use access::may_operate;
pub use context::Context;
pub use error::Problem;
#[allow(deprecated)]
pub use routes::hash_password;
