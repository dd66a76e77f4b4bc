//! The released items of the server's context.

use rscaler_raft::convert::wraps;
use rscaler_raft::handle::Handle;
use rscaler_server::context as current;

pub use rscaler_server::context::{Backup, CopyStream, Hooks, Limits, Readiness};

#[derive(Clone)]
pub struct Context(current::Context, Handle);

wraps!(Context: current::Context);

impl Context {
    pub fn new(handle: Handle, hooks: Hooks, limits: Limits) -> Context {
        Context::forwarding(handle, hooks, limits, None)
    }

    pub fn forwarding(
        handle: Handle,
        hooks: Hooks,
        limits: Limits,
        forwarder: Option<rscaler_forward::Forwarder>,
    ) -> Context {
        Context(current::Context::forwarding((*handle).clone(), hooks, limits, forwarder), handle)
    }

    pub fn handle(&self) -> &Handle {
        &self.1
    }
}

impl From<Context> for current::Context {
    fn from(context: Context) -> current::Context {
        context.0
    }
}
