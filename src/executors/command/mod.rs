//! Runs a script on a node.
//!
//! ```text
//!  connect -> start, with a marker -> output ... -> exit code -> succeeded | failed
//!     |            |                      \-> connection lost -> connect -> read the marker -> exit code, or unknown
//!     |            \-> refused because of another attempt's marker -> read it -> wait, take over its result, or start
//!     \-> node unreachable or login refused: failed, nothing was started
//! ```
//!
//! A marker is a file on the node that belongs to one attempt ([`crate::ssh::exec::Fence`]). Its name contains the task's id,
//! so that a later attempt by another peer finds out what this one did. [`history`] decides what a marker means, [`resolve`]
//! builds the request for the node.

mod health;
mod history;
mod resolve;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use rscaler_raft::command::{Ending, EndingResult};
use rscaler_raft::handle::Handle;
use rscaler_raft::model::{CommandAction, Name, Stream};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tracing::{debug, info};

use self::history::{History, Next, was_ended};
use super::variables::Variables;
use super::{Executor, Work, ending};
use crate::inventory::Targets;
use crate::ssh::exec::{CommandEnd, Finished, OutputPiece, Request, Running};
use crate::ssh::{Connection, Endpoint, Error, Marked, Pool, Probe, Urgency};

/// How long a script has to end between SIGTERM and SIGKILL.
const GRACE: Duration = Duration::from_secs(4);
/// How long it may take to start the script once the node is connected.
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// If the connection to a running script was lost, how long after the deadline the executor still tries to find out its result.
const SEARCH_OVERTIME: Duration = Duration::from_secs(6);
/// How long it may take to end a script by way of its marker. This is shorter than the time that an executor has to end after
/// it was cancelled.
const END_PATIENCE: Duration = Duration::from_secs(9);
/// The node's own time limit has certainly ended a script this long after the attempt's deadline.
const NODE_OVERTIME: Duration = Duration::from_secs(60);
/// How often the marker is read while its script runs, or while the node can't be reached.
const PROBE_EVERY: Duration = Duration::from_secs(1);
/// How often one attempt may start its script. Each start has its own marker.
const STARTS_MAX: u64 = 8;

const LEFT_IN_BACKGROUND: &str = "warning: a program that the script left in the background dies when it next \
    prints. To keep it, redirect its output: `nohup PROGRAM >/dev/null 2>&1 &`";

pub(super) struct CommandExecutor {
    handle: Handle,
    targets: Arc<Targets>,
    pool: Pool,
}

/// One attempt on one node.
struct ScriptAttempt<'a> {
    executor: &'a CommandExecutor,
    work: &'a Work,
    node: &'a Name,
    /// How to reach the node, as it was when the attempt began.
    first: Arc<Endpoint>,
    request: Request,
    history: History,
}

#[async_trait]
impl Executor<CommandAction> for CommandExecutor {
    async fn execute(&self, action: &CommandAction, work: &Work) -> Ending {
        self.run(action, None, work).await
    }
}

impl CommandExecutor {
    /// Creates an executor that connects to nodes through `pool`.
    pub(super) fn new(handle: Handle, targets: Arc<Targets>, pool: Pool) -> CommandExecutor {
        CommandExecutor { handle, targets, pool }
    }

    pub(super) fn handle(&self) -> &Handle {
        &self.handle
    }

    /// Runs a command. `input` is its standard input, if it is not a part of the action.
    pub(super) async fn run(&self, action: &CommandAction, input: Option<Vec<u8>>, work: &Work) -> Ending {
        match self.prepare(work, action, input) {
            Ok(mut attempt) => attempt.run().await,
            Err(reason) => ending(EndingResult::Failed, None, reason),
        }
    }

    fn prepare<'a>(
        &'a self,
        work: &'a Work,
        action: &CommandAction,
        input: Option<Vec<u8>>,
    ) -> Result<ScriptAttempt<'a>, String> {
        let node = work.task.node.as_ref().ok_or("a command needs a node to run on")?;
        let first = self.targets.endpoint(node).map_err(|error| error.to_string())?;
        let results = self.handle.read(|state| state.results_for(&work.task))?;
        let variables = results.into_iter().chain(Variables::of(&self.handle, work)?.environment()).collect();
        let mut request =
            resolve::request(&self.handle, &self.targets, node, action, variables, &work.output)
                .map_err(|error| error.to_string())?;
        if let Some(input) = input {
            resolve::give_input(&mut request, input);
        }
        let history = History::new(&work.task, &work.action);
        Ok(ScriptAttempt { executor: self, work, node, first, request, history })
    }
}

/// The result of starting the script.
enum Started {
    Running(Running),
    Over(Ending),
    /// Start again: the marker has changed what may be done.
    Again,
}

impl ScriptAttempt<'_> {
    async fn run(&mut self) -> Ending {
        for start in 0..STARTS_MAX {
            let running = match self.start(start).await {
                Started::Running(running) => running,
                Started::Over(ending) => return ending,
                Started::Again => continue,
            };
            let has_volatile_marker = running.has_volatile_marker();
            match self.follow(running).await {
                // Not a note in the output, which programs read.
                Ok(Finished { outcome: CommandEnd::Exited(0), left_processes: true, .. }) => {
                    return ending(EndingResult::Succeeded, Some(0), LEFT_IN_BACKGROUND);
                }
                Ok(finished) => return judge(&finished.outcome, self.work),
                Err(Error::ConnectionLost { detail, .. }) => {
                    info!(node = %self.node, detail, "the connection was lost in the middle of a command");
                    self.work.output.note(&format!("the connection to the node was lost: {detail}"));
                    match self.find_result(start).await {
                        Some(ending) => return ending,
                        None if has_volatile_marker => {
                            let reason = "the connection was lost, and the node, whose disk is full, has no record of the script";
                            return ending(EndingResult::Unknown, None, reason);
                        }
                        None => continue,
                    }
                }
                Err(error) => return ending(EndingResult::Unknown, None, error.to_string()),
            }
        }
        ending(EndingResult::Failed, None, "the connection was lost too often before the script started")
    }

    /// Starts the script, unless another attempt's marker prevents it.
    async fn start(&mut self, start: u64) -> Started {
        let connection = match self.connect().await {
            Ok(connection) => connection,
            Err(ending) => return Started::Over(ending),
        };
        let mut request = self.request.clone();
        request.fence = Some(self.history.fence(start));
        request.timeout = self.work.deadline.saturating_duration_since(Instant::now());
        request.start_within = START_TIMEOUT.min(request.timeout);
        request.grace = GRACE;
        let started = tokio::select! {
            biased;
            () = self.work.cancel.cancelled() => return Started::Over(cancelled()),
            started = connection.exec(request) => started,
        };
        match started {
            Ok(running) => Started::Running(running),
            Err(Error::Fenced { other, state, .. }) => {
                debug!(node = %self.node, other, state, "an earlier attempt's marker stands in the way");
                self.after_fence().await
            }
            Err(Error::ConnectionLost { .. } | Error::Unreachable { .. }) if self.has_time() => {
                sleep(PROBE_EVERY).await;
                Started::Again
            }
            Err(error) => Started::Over(self.not_started(&error)),
        }
    }

    /// Called if a marker of an earlier attempt prevented the start. Decides what to do next.
    async fn after_fence(&mut self) -> Started {
        loop {
            let probe = match self.probe().await {
                Ok(probe) => probe,
                Err(ending) => return Started::Over(ending),
            };
            match self.history.after_fence(probe) {
                Next::Start => return Started::Again,
                Next::Wait => {
                    let runs = probe.epoch();
                    if !self.has_time() {
                        let reason = "an earlier attempt still runs on the node";
                        return Started::Over(ending(EndingResult::TimedOut, None, reason));
                    }
                    tokio::select! {
                        biased;
                        () = self.work.cancel.cancelled() => {
                            let Some(epoch) = runs else { return Started::Over(cancelled()) };
                            return Started::Over(self.end_by_marker(epoch).await);
                        }
                        () = sleep(PROBE_EVERY) => {}
                    }
                }
                Next::Adopt(code) => {
                    self.work.output.note("an earlier attempt had finished; its result is used");
                    return Started::Over(judge(&CommandEnd::Exited(code), self.work));
                }
                Next::GiveUp => {
                    let reason = "an earlier attempt was started, and its result is unknown";
                    return Started::Over(ending(EndingResult::Unknown, None, reason));
                }
            }
        }
    }

    /// Forwards output until the script has ended. Cancels the script if the task is cancelled.
    async fn follow(&self, mut running: Running) -> Result<Finished, Error> {
        let mut is_cancelled = false;
        loop {
            tokio::select! {
                biased;
                () = self.work.cancel.cancelled(), if !is_cancelled => {
                    is_cancelled = true;
                    running.cancel();
                }
                output = running.next() => match output {
                    Some(OutputPiece::Stdout(bytes)) => self.work.output.write(Stream::Stdout, &bytes),
                    Some(OutputPiece::Stderr(bytes)) => self.work.output.write(Stream::Stderr, &bytes),
                    Some(OutputPiece::Gap(bytes)) => self.work.output.gap(bytes),
                    None => return running.wait().await,
                },
            }
        }
    }

    /// Called if the connection was lost while the script ran. Finds out how it ended. `None` if it never started.
    async fn find_result(&self, start: u64) -> Option<Ending> {
        let until = self.work.deadline + SEARCH_OVERTIME;
        let epoch = self.history.epoch(start);
        let mut last = "the node could not be reached again".to_string();
        let mut is_reachable = false;
        while Instant::now() < until {
            let asked = tokio::select! {
                biased;
                () = self.work.cancel.cancelled() => return Some(self.end_lost(epoch, is_reachable).await),
                asked = timeout_at(until, self.ask_marker()) => asked,
            };
            is_reachable = matches!(asked, Ok(Ok(_)));
            match asked {
                Ok(Ok(Probe::Finished { epoch: at, code })) if at == epoch => {
                    if was_ended(code) {
                        let reason =
                            format!("the connection was lost, which ended the script: exit code {code}");
                        return Some(ending(EndingResult::Failed, Some(code), reason));
                    }
                    self.work.output.note("the script finished on the node; output may be missing");
                    return Some(judge(&CommandEnd::Exited(code), self.work));
                }
                Ok(Ok(Probe::NeverStarted)) => return None,
                Ok(Ok(Probe::Running { .. })) => last = "it was still running at its time limit".to_string(),
                Ok(Ok(_)) => {
                    let reason = "the connection was lost, and the node does not know how the script ended";
                    return Some(ending(EndingResult::Unknown, None, reason));
                }
                Ok(Err(error)) => last = error.to_string(),
                Err(_) => break,
            }
            let _ = timeout(PROBE_EVERY, self.work.cancel.cancelled()).await;
        }
        let reason =
            format!("the connection was lost, and it is unknown whether the script finished: {last}");
        Some(ending(EndingResult::Unknown, None, reason))
    }

    /// Ends a script whose connection was lost.
    async fn end_lost(&self, epoch: u64, is_reachable: bool) -> Ending {
        if is_reachable { self.end_by_marker(epoch).await } else { self.end_when_back(epoch) }
    }

    /// Ends the script with this marker on a node that can be reached.
    async fn end_by_marker(&self, epoch: u64) -> Ending {
        let command = self.marked(epoch);
        let endpoint = self.endpoint();
        let ended = self.executor.pool.end(self.node.as_str(), &endpoint, &command);
        match timeout(END_PATIENCE, ended).await {
            Ok(Ok(true)) => {
                ending(EndingResult::Cancelled, None, "it was cancelled, and found and ended by its marker")
            }
            Ok(Ok(false)) => {
                let reason = "it was cancelled, but still runs on the node after SIGKILL";
                ending(EndingResult::Unknown, None, reason)
            }
            _ => self.end_when_back(epoch),
        }
    }

    /// Ends the script as soon as the node can be reached again, without waiting for that.
    fn end_when_back(&self, epoch: u64) -> Ending {
        self.executor.pool.end_when_back(self.node.as_str(), &self.endpoint(), self.marked(epoch));
        let reason = "it was cancelled while the node can't be reached: the script may go on there until the connection \
                      is back, or until its time limit";
        ending(EndingResult::Cancelled, None, reason)
    }

    fn marked(&self, epoch: u64) -> Marked {
        Marked {
            token: self.history.token().to_string(),
            epoch,
            sudo: self.request.sudo.clone(),
            grace: GRACE,
            until: self.work.deadline + NODE_OVERTIME,
        }
    }

    async fn ask_marker(&self) -> Result<Probe, Error> {
        let token = self.history.token();
        self.executor.pool.probe(self.node.as_str(), &self.endpoint(), token).await
    }

    /// Reads the marker, and tries again until it gets an answer.
    async fn probe(&self) -> Result<Probe, Ending> {
        loop {
            match timeout_at(self.work.deadline, self.ask_marker()).await {
                Ok(Ok(probe)) => return Ok(probe),
                Ok(Err(error)) if !self.has_time() => return Err(self.not_started(&error)),
                Ok(Err(_)) => sleep(PROBE_EVERY).await,
                Err(_) => {
                    let reason = "the node did not answer in time what happened to an earlier attempt";
                    return Err(ending(EndingResult::TimedOut, None, reason));
                }
            }
            if self.work.cancel.is_cancelled() {
                return Err(cancelled());
            }
        }
    }

    async fn connect(&self) -> Result<Connection, Ending> {
        let pool = &self.executor.pool;
        let endpoint = self.endpoint();
        let dial = pool.connection(self.node.as_str(), &endpoint, Urgency::Now);
        tokio::select! {
            biased;
            () = self.work.cancel.cancelled() => Err(cancelled()),
            connected = timeout_at(self.work.deadline, dial) => match connected {
                Ok(Ok(connection)) => Ok(connection),
                Ok(Err(error)) => Err(self.not_started(&error)),
                Err(_) => {
                    let reason = "the node could not be reached in time, nothing was started";
                    Err(ending(EndingResult::TimedOut, None, reason))
                }
            },
        }
    }

    /// How to reach the node now. Its profile may have changed since the attempt began.
    fn endpoint(&self) -> Arc<Endpoint> {
        self.executor.targets.endpoint(self.node).unwrap_or_else(|_| Arc::clone(&self.first))
    }

    fn has_time(&self) -> bool {
        Instant::now() < self.work.deadline
    }

    /// The ending for a script that was not started.
    fn not_started(&self, error: &Error) -> Ending {
        if !self.has_time() {
            return ending(EndingResult::TimedOut, None, format!("nothing was started in time: {error}"));
        }
        ending(EndingResult::Failed, None, error.to_string())
    }
}

fn cancelled() -> Ending {
    ending(EndingResult::Cancelled, None, "it was cancelled before the script began")
}

/// Converts the end of a script to the ending of the task. Pure.
fn judge(outcome: &CommandEnd, work: &Work) -> Ending {
    let limit = work.action.timeout;
    match outcome {
        CommandEnd::Exited(0) => ending(EndingResult::Succeeded, Some(0), ""),
        CommandEnd::Exited(code) => ending(EndingResult::Failed, Some(*code), format!("exit code {code}")),
        // If a signal ends only the script, the shell that runs it exits with an exit code.
        CommandEnd::Signalled(signal) => {
            let reason =
                format!("a signal ended the shell around the script, and the script may still run: {signal}");
            ending(EndingResult::Unknown, None, reason)
        }
        CommandEnd::TimedOut => {
            ending(EndingResult::TimedOut, None, format!("it took longer than {limit:?} and was ended"))
        }
        CommandEnd::Cancelled => ending(EndingResult::Cancelled, None, "it was ended on request"),
        CommandEnd::TooMuchOutput => {
            ending(EndingResult::Failed, None, "it printed too much output and was ended")
        }
    }
}
