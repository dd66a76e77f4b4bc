//! Talks to JVMs over JMX, using a child process that embeds a JVM.
//!
//! ```text
//!  collectors, executors, API ---> [jvms]: one queue for each JVM ---> [java] ===pipe===> [worker]: the child ---> RMI ---> a JVM
//!                                     |        one request for all that waits                 embeds Java
//!                                     +---> [jolokia]: HTTP, without Java
//!                                     +---> [hsperfdata]: a file over SSH, without JMX
//! ```
//!
//! Java runs in a child process, which is the same program started again. If the child crashes, hangs or runs out of memory,
//! only its current requests fail, and the next request starts a new child. The Java part (`java/`) is as small as possible: it
//! contains only the JDK's and our own classes, connects only to the addresses in profiles, and accepts only answers of limited
//! size. Time is limited in three places: Java limits connections and answers, a watchdog in the child closes the connections
//! of requests that take too long, and the caller stops waiting whatever the child does.

mod address;
mod embed;
mod error;
mod find;
mod frame;
mod hsperfdata;
mod identify;
mod java;
mod jolokia;
mod jvms;
mod shop;
mod target;
mod thread_dump;
mod trust;
mod tunnel;
mod wire;
mod work;
mod worker;

pub use address::{Address, Agent, Route, SshHost};
pub use error::Fault;
pub use error::FaultKind;
pub use find::JavaChoice;
pub use find::libjvm;
pub use identify::Identity;
pub use java::{Options, java};
pub use java::{ProbeError, probe};
pub use jvms::Jvms;
pub use jvms::Readings;
pub use shop::run as run_shop;
pub use trust::{TrustStoreError, TrustStores};
pub use wire::Invocation;
pub use wire::MbeanList;
pub use worker::run as run_worker;

/// The hidden command that runs this program as the child.
pub const WORKER_COMMAND: &str = "jvm-worker";
/// The hidden command that runs this program as the JVM that the demo monitors.
pub const SHOP_COMMAND: &str = "jvm-shop";
