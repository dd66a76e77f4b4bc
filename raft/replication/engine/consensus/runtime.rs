//! A separate async runtime for Raft.
//!
//! Heartbeats are sent every few milliseconds. On a runtime that is shared with the rest of the program, one slow poll
//! would make the leader look dead. The threads here ask for a higher priority, and work without it if it is not
//! allowed.

use std::io;
use std::time::Duration;

use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};

use crate::engine::priority::raise_priority;

/// One thread is enough. An entry passes through a dozen futures, and waking another thread for each would cost more
/// than their work. Slow work goes through [`aside`].
const THREADS: usize = 1;
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A runtime that may also be dropped in async code.
pub struct RaftRuntime {
    runtime: Option<Runtime>,
}

/// Runs slow work, while other threads take over the remaining futures of this one.
pub(super) fn aside<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        _ => work(),
    }
}

impl RaftRuntime {
    /// Starts the threads.
    ///
    /// # Errors
    /// I/O errors of the operating system.
    pub fn start() -> io::Result<RaftRuntime> {
        crate::engine::wakeups::align();
        let runtime = Builder::new_multi_thread()
            .worker_threads(THREADS)
            .thread_name("raft")
            .enable_all()
            .on_thread_start(raise_priority)
            .build()?;
        Ok(RaftRuntime { runtime: Some(runtime) })
    }

    /// A handle to spawn futures on this runtime.
    pub fn handle(&self) -> Handle {
        self.runtime.as_ref().expect("it is taken only by stop and drop").handle().clone()
    }

    /// Cancels all remaining futures, and waits for the threads.
    pub async fn stop(mut self) {
        if let Some(runtime) = self.runtime.take() {
            let stopped = tokio::task::spawn_blocking(move || runtime.shutdown_timeout(STOP_TIMEOUT));
            let _ = stopped.await;
        }
    }
}

impl Drop for RaftRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            // Async code must not wait for the threads.
            runtime.shutdown_background();
        }
    }
}
