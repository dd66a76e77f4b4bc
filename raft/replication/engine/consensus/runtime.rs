//! A separate async runtime for Raft.
//!
//! Heartbeats are sent every few milliseconds. On a runtime that is shared with the rest of the program, one slow poll
//! would make the leader look dead. The threads here ask for a higher priority, and work without it if it is not
//! allowed.

use std::io;
use std::time::Duration;

pub(super) use rscaler_handle::aside::aside;
use rscaler_handle::aside::mark_thread_as_urgent;
use tokio::runtime::{Builder, Handle, Runtime};

use crate::engine::priority::raise_priority;

/// One thread is enough. An entry passes through a dozen futures, and waking another thread for each of them would take longer than their
/// work. Slow work is moved off this thread with [`aside`].
const THREADS: usize = 1;
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A runtime that may also be dropped in async code.
pub struct RaftRuntime {
    runtime: Option<Runtime>,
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
            .on_thread_start(|| {
                raise_priority();
                mark_thread_as_urgent();
            })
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
            // This may run in async code, which must not block, so it does not wait for the threads.
            runtime.shutdown_background();
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::mpsc;

    use rscaler_handle::shared_state::SharedState;
    use rscaler_state::State;

    use super::*;

    #[test]
    fn a_future_that_waits_for_the_state_holds_up_no_other() {
        let runtime = RaftRuntime::start().unwrap();
        let shared = SharedState::new(State::default(), 0);
        let (say, said) = mpsc::channel();
        shared.with_state_mut(|_| {
            let (reader, first) = (shared.clone(), say.clone());
            runtime.handle().spawn(async move {
                first.send("reading").unwrap();
                reader.read(|_| ());
            });
            assert_eq!(said.recv_timeout(Duration::from_secs(60)), Ok("reading"));
            runtime.handle().spawn(async move { say.send("heartbeat").unwrap() });
            assert_eq!(said.recv_timeout(Duration::from_secs(60)), Ok("heartbeat"));
        });
    }
}
