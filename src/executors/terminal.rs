//! Runs the tasks that belong to people's terminals. The person's own connection does the work. This module only links the connection to
//! its task, so that the output is recorded and cancelling the task ends the terminal.

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use rscaler_command::{Command, Ending, EndingResult, Reply};
use rscaler_handle::{Handle, SubmitError};
use rscaler_model::{Name, Origin, RunId, TerminalAction};
use tokio::sync::{Notify, oneshot};
use tokio::time::{sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use super::{Executor, OutputSink, Work, ending};
use rscaler_lease::Lease;

/// How long the person's connection and its task wait for each other.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);

/// Why a person can't have a terminal now.
#[derive(Debug, thiserror::Error)]
pub enum TerminalError {
    /// This peer has no session, so it can't run a task.
    #[error("this peer has no connection to the others: use another")]
    NoSession,
    /// The terminal's run was not created.
    #[error(transparent)]
    Submit(#[from] SubmitError),
    /// The control plane has answered with something other than a run.
    #[error("an unexpected answer: {0:?}")]
    UnexpectedReply(Box<Reply>),
    /// The run was created, but its task has not started.
    #[error("run {0} did not begin in time")]
    NotStarted(RunId),
}

/// Joins people's terminals with their tasks.
pub struct Terminals {
    handle: Handle,
    lease: Lease,
    waiting: Mutex<HashMap<RunId, oneshot::Sender<Terminal>>>,
    changed: Notify,
}

/// A terminal whose task is running. The task ends when this is dropped.
pub struct Terminal {
    /// Receives the recording of the terminal.
    pub output: OutputSink,
    /// Cancelled when the terminal must end.
    pub cancel: CancellationToken,
    ended: oneshot::Sender<Option<i32>>,
}

impl Terminal {
    /// Ends the task of the terminal.
    pub fn end(self, exit_code: Option<i32>) {
        // An error is ignored, because nobody listens if the task was cancelled.
        let _ = self.ended.send(exit_code);
    }
}

impl Terminals {
    /// Starts tasks in the sessions of `lease`.
    pub fn new(handle: Handle, lease: Lease) -> Terminals {
        Terminals { handle, lease, waiting: Mutex::default(), changed: Notify::new() }
    }

    /// Starts a task for a terminal on `node`, or for a `command` there. Call this before anything runs on the node.
    ///
    /// # Errors
    /// [`TerminalError`].
    pub fn open<'a>(
        &'a self,
        origin: Origin,
        node: &'a Name,
        command: Option<String>,
    ) -> BoxFuture<'a, Result<Terminal, TerminalError>> {
        Box::pin(async move {
            let session = self.lease.session().ok_or(TerminalError::NoSession)?;
            let open =
                Command::OpenTerminal { node: node.clone(), command, peer: self.handle.local(), session };
            let run = match self.handle.submit(origin, open).await? {
                Reply::Run(run) => run,
                other => return Err(TerminalError::UnexpectedReply(Box::new(other))),
            };
            let (send, terminal) = oneshot::channel();
            self.waiting.lock().insert(run, send);
            self.changed.notify_waiters();
            let joined = timeout(JOIN_TIMEOUT, terminal).await;
            self.waiting.lock().remove(&run);
            joined.ok().and_then(Result::ok).ok_or(TerminalError::NotStarted(run))
        })
    }

    /// Returns the sender through which the person who waits for this run gets the terminal.
    async fn person(&self, run: RunId) -> oneshot::Sender<Terminal> {
        loop {
            let changed = self.changed.notified();
            if let Some(person) = self.waiting.lock().remove(&run) {
                return person;
            }
            changed.await;
        }
    }
}

#[async_trait]
impl Executor<TerminalAction> for Terminals {
    async fn execute(&self, _: &TerminalAction, work: &Work) -> Ending {
        let (send, ended) = oneshot::channel();
        let terminal = Terminal { output: work.output.clone(), cancel: work.cancel.clone(), ended: send };
        let joined = timeout(JOIN_TIMEOUT, self.person(work.task.run)).await;
        if joined.is_err() || joined.is_ok_and(|person| person.send(terminal).is_err()) {
            return ending(EndingResult::Failed, None, "the person is not connected to this peer any more");
        }
        // The terminal is closed if this future is dropped, because nobody would record it any more.
        let closing = work.cancel.clone().drop_guard();
        let result = tokio::select! {
            biased;
            // The task succeeds with any exit code, because the code of the last command says nothing about the terminal.
            exit_code = ended => ending(EndingResult::Succeeded, exit_code.ok().flatten(), ""),
            () = work.cancel.cancelled() => ending(EndingResult::Cancelled, None, "it was closed"),
            () = sleep_until(work.deadline) => {
                work.cancel.cancel();
                ending(EndingResult::TimedOut, None, "it was open for too long")
            }
        };
        closing.disarm();
        result
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::sync::Arc;

    use rscaler_model::{Actor, Stream, TaskState};

    use super::super::executors_test::dispatch_with;
    use super::*;
    use rscaler_inventory::testing::{World, name, until};
    use rscaler_test_support::sshd::{Setup, Sshd};

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "needs sshd"]
    async fn a_terminal_is_recorded_and_ends_with_its_task() {
        let world = World::start().await;
        let host = Sshd::start(Setup::default());
        world.add_host("web01", &host).await;
        let terminals = Arc::new(Terminals::new(world.handle.clone(), world.lease.clone()));
        let _dispatching = dispatch_with(&world, Arc::clone(&terminals));
        let node = name("web01");
        let open = || terminals.open(Actor::User(name("ana")).into(), &node, None);
        let first = open().await.unwrap();
        first.output.write(Stream::Recording, b"[0.1, \"o\", \"hello\"]\n");
        first.end(Some(3));
        let state = |id| world.handle.read(|state| state.task(rscaler_model::TaskId(id)).unwrap().clone());
        until("the task has ended", || state(1).state.is_final(), || state(1)).await;
        assert_eq!((state(1).state, state(1).exit_code), (TaskState::Succeeded, Some(3)));
        assert!(state(1).output.head_bytes > 0);

        let second = open().await.unwrap();
        let cancel = Command::CancelRun(RunId(2));
        world.handle.submit(Actor::System, cancel).await.unwrap();
        second.cancel.cancelled().await;
        until("the task has ended", || state(2).state.is_final(), || state(2)).await;
        assert_eq!(state(2).state, TaskState::Cancelled);
    }
}
