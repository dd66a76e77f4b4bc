//! The HTTP API of rscaler.
//!
//! Request handlers read the replicated state or submit commands to it. They never run anything on hosts, and they make
//! no decisions. What they have access to is in [`context`]. The request and response bodies of `rscaler-types` are separate
//! from the replicated types, so that each can change without the other. Start reading at `routes`, which lists every
//! endpoint. A request goes from `server` to `routes::endpoint` (authentication, role, consistency) and from there to
//! its handler.

pub mod context;
#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub mod fuzz;
pub mod metrics;
pub mod node_access;
pub mod server;

mod absence_reasons;
mod auth;
mod blocking;
mod changes;
mod failed_logins;
mod guessed_names;
mod limits;
mod lost_samples;
mod oidc;
mod proxy;
mod pushers;
mod puts;
mod query;
mod refusals;
mod request;
mod routes;
mod sample_usage;
mod sync_stream;
mod upgrade;

pub use routes::plane::issues::report::report_findings;

pub use context::Context;
pub use pushers::Pushers;
pub use routes::fleet::scaling_explanation::explain_scaling;
pub use routes::hash_password;
pub use routes::openapi;
pub use routes::plane::public_key::{InvalidPublicKey, PublicKey};
