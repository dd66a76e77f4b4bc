//! The released items of `rscaler-handle`.

pub use rscaler_handle::{
    Answerer, Engine, EngineError, Handle, Leadership, Member, PATIENCE, SubmitError, TIMEOUT, wall_clock,
};

pub mod in_memory {
    pub use rscaler_handle::in_memory::InMemoryEngine;
}

pub mod shared_state {
    pub use rscaler_handle::shared_state::{Committed, SharedState};
}
