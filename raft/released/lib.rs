//! The Rust items that releases have offered as `rscaler-raft`, under all their paths. The program does not use this crate.

pub mod codec;
pub mod command;
#[doc(hidden)]
pub mod convert;
pub mod decide;
pub mod handle;
pub mod model;
mod replication;
pub mod series;
pub mod state;
mod util;

pub mod domain {
    pub use crate::{command, decide, level, limits, model, payload, secrets, series, state};
}

pub mod engine {
    pub use crate::handle::{Answerer, Engine, EngineError, Leadership, Member};
    pub use crate::replication::{backup, consensus, identity, network, priority, store};
    pub use crate::util::durable;
}

pub mod testing {
    #[cfg(feature = "fuzz")]
    pub use rscaler_replication::testing::fuzz;

    pub use crate::handle::in_memory;
    pub use crate::util::{planted, work};
}

pub use command::payload;
pub use engine::{backup, consensus, durable, identity, network, priority, store};
pub use handle::shared_state;
pub use model::{level, secrets};
pub use replication::peer;
pub use state::limits;
pub use testing::*;
pub use util::backoff;
