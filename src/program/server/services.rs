//! The futures that run as long as the process, with their names.

use std::collections::HashMap;
use std::time::Duration;
use std::{io, thread};

use futures::FutureExt;
use futures::future::BoxFuture;
use rscaler_replication::engine::priority::raise_priority;
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::task::{Id, JoinError, JoinSet};
use tokio::time::{Instant, timeout_at};
use tracing::{debug, warn};

/// Running services. Each has its own signal to end. They are boxed, so that the code that runs one is compiled once.
#[derive(Default)]
pub(super) struct Services {
    running: JoinSet<Result<(), ThreadError>>,
    names: HashMap<Id, &'static str>,
}

/// Why a service that needs its own thread has failed.
#[derive(Debug, thiserror::Error)]
enum ThreadError {
    #[error("no thread: {0}")]
    Spawn(io::Error),
    #[error("no runtime: {0}")]
    Runtime(io::Error),
    #[error("its thread panicked")]
    Panicked,
}

type Ended = Result<(Id, Result<(), ThreadError>), JoinError>;

impl Services {
    fn spawn(&mut self, name: &'static str, service: BoxFuture<'static, Result<(), ThreadError>>) {
        let id = self.running.spawn(service).id();
        self.names.insert(id, name);
    }

    /// Starts a service on the current runtime.
    pub(super) fn start(&mut self, name: &'static str, service: BoxFuture<'static, ()>) {
        self.spawn(name, service.map(Ok).boxed());
    }

    /// Starts a service on its own thread with a higher priority. For services that must act in time, or other peers
    /// would think that this one is down. Other work must not delay them.
    pub(super) fn start_on_own_thread(&mut self, name: &'static str, service: BoxFuture<'static, ()>) {
        let (mut end, ended) = oneshot::channel();
        let spawned = thread::Builder::new().name(name.to_string()).spawn(move || {
            raise_priority();
            let runtime = match Builder::new_current_thread().enable_all().build() {
                Ok(runtime) => runtime,
                Err(error) => {
                    let _ = end.send(Err(ThreadError::Runtime(error)));
                    return;
                }
            };
            runtime.block_on(async {
                tokio::select! {
                    biased;
                    // The receiver was dropped: the service was aborted.
                    () = end.closed() => {}
                    () = service => {}
                }
            });
            let _ = end.send(Ok(()));
        });
        let waiting = async move {
            spawned.map_err(ThreadError::Spawn)?;
            ended.await.unwrap_or(Err(ThreadError::Panicked))
        };
        self.spawn(name, waiting.boxed());
    }

    /// Waits until a service ends unexpectedly, and returns the reason. Cancel safe.
    pub(super) async fn first_end(&mut self) -> String {
        match self.running.join_next_with_id().await {
            Some(ended) => self.remove_ended(ended),
            None => std::future::pending().await,
        }
    }

    /// Forgets a service that has ended, and returns a message with its name and the reason.
    fn remove_ended(&mut self, ended: Ended) -> String {
        let id = ended.as_ref().map_or_else(JoinError::id, |(id, _)| *id);
        let name = self.names.remove(&id).unwrap_or("a service");
        match ended {
            Ok((_, Ok(()))) => format!("{name} ended unexpectedly"),
            Ok((_, Err(reason))) => format!("{name}: {reason}"),
            Err(error) => format!("{name} failed: {error}"),
        }
    }

    /// Waits until the service `name` has ended, for at most `limit`. Returns whether it has.
    pub(super) async fn ended(&mut self, name: &'static str, limit: Duration) -> bool {
        let until = Instant::now() + limit;
        while self.names.values().any(|running| *running == name) {
            match timeout_at(until, self.running.join_next_with_id()).await {
                Ok(Some(ended)) => {
                    let what = self.remove_ended(ended);
                    debug!(what, "while stopping");
                }
                Ok(None) => break,
                Err(_) => {
                    warn!(name, ?limit, "did not end in time");
                    return false;
                }
            }
        }
        true
    }

    /// Aborts the remaining services.
    pub(super) async fn abort(&mut self) {
        if !self.names.is_empty() {
            debug!(left = ?self.names.values(), "dropped");
        }
        self.running.shutdown().await;
        self.names.clear();
    }
}
