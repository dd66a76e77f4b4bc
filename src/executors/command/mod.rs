//! Runs a script on a node.
//!
//! ```text
//!  connect -> start, with a marker -> output ... -> exit code -> succeeded | failed
//!     |            |                      \-> connection lost -> attach by the marker -> exit code, or unknown
//!     |            \-> another attempt's marker is there -> attach to it and take over its result, or start
//!     \-> node unreachable or login refused: failed, nothing was started
//! ```
//!
//! A marker is a file on the node that belongs to one attempt ([`rscaler_ssh::exec::Fence`]). Its name contains the task's id,
//! so that a later attempt by another peer finds out what this one did. [`history`] decides what a marker means, [`resume`]
//! follows its script, and [`resolve`] builds the request for the node.

mod evidence;
mod health;
mod history;
mod missing;
mod pauses;
mod reboot;
mod resolve;
mod result;
mod resume;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use async_trait::async_trait;
use rscaler_command::{Ending, EndingResult};
use rscaler_handle::Handle;
use rscaler_model::{ActionKind, CommandAction, Name, Stream, TaskCheckpoint, TaskFailure};
use tokio::time::{Instant, sleep, timeout_at};
use tracing::{debug, info};

use self::history::History;
use self::missing::Missing;
use self::result::PendingResult;
use super::output::BACKPRESSURE_BYTES;
use super::variables::{ResultRules, Variables};
use super::{Executor, Work, ending, unreachable};
use crate::preparation::Unfinished;
use rscaler_inventory::Targets;
use rscaler_ssh::exec::{CommandEnd, Finished, NotRoot, OutputPiece, Prepared, Request, Running, Sudo};
use rscaler_ssh::{Connection, Endpoint, Error, Pool, Secret, Urgency};

/// How long a script has to end between SIGTERM and SIGKILL.
const GRACE: Duration = Duration::from_secs(4);
/// How long it may take to start the script once the node is connected.
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// How often the marker is read while its script runs, or while the node can't be reached.
const PROBE_EVERY: Duration = Duration::from_secs(1);
/// If a timer fires this late, the delay is attributed to a stall of this peer, not to the host.
const STALLED_AFTER: Duration = Duration::from_secs(1);
/// How often one attempt may start its script. Each start has its own marker.
const STARTS_MAX: u64 = 8;

const LEFT_IN_BACKGROUND: &str = "a program that the script left in the background dies when it next prints, because nothing on the \
    host may read its output. Redirect that: `nohup PROGRAM >/dev/null 2>&1 &`";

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
    targets: Arc<Targets>,
    /// The name under which the pool keeps the connection to the node. See [`Targets::slot`].
    slot: String,
    /// How to reach the node, as it was when the attempt began.
    first: Arc<Endpoint>,
    request: Request,
    /// If set, the request has sudo with this password only as long as sudo accepts it. See [`evidence`].
    optional_sudo: Option<Secret>,
    history: History,
    warnings: Vec<String>,
    result: Option<PendingResult>,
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
        match self.prepare(work, action, input).await {
            Ok(mut attempt) => {
                let mut ended = attempt.run_with_pauses().await;
                if let Some(result) = &attempt.result {
                    ended = attempt.take_result(result, ended).await;
                }
                if !attempt.warnings.is_empty() && ended.failure == Some(TaskFailure::ExitCode) {
                    // The warnings may explain the exit code, so clients must show the reason.
                    ended.failure = Some(TaskFailure::Other);
                }
                // Warnings go into the reason, not into the output, because the output may be the step's result.
                let reasons: Vec<String> = ended.reason.into_iter().chain(attempt.warnings).collect();
                Ending { reason: (!reasons.is_empty()).then(|| reasons.join("; ")), ..ended }
            }
            Err(error) => Unfinished::Failed(error).ending_of_resumable(&work.task),
        }
    }

    async fn prepare<'a>(
        &'a self,
        work: &'a Work,
        action: &CommandAction,
        input: Option<Vec<u8>>,
    ) -> anyhow::Result<ScriptAttempt<'a>> {
        let node = work.task.node.as_ref().context("a command needs a host to run on")?;
        let targets = self.targets.for_action(&work.action);
        let first = targets.endpoint(node)?;
        let (variables, missing) = self.variables(work)?;
        let mut request = resolve::request(&self.handle, &targets, node, action, variables, work)?;
        let mut warnings = Vec::new();
        let mut optional_sudo = None;
        // The scripts that copy files and run Puppet are our own, and use no results.
        if matches!(work.action.kind, ActionKind::Command(_)) {
            let rules = ResultRules::of(&self.handle, work);
            request.is_strict = work.action.script.stops_at_failure();
            request.sudo.iter_mut().for_each(|sudo| sudo.user.clone_from(&work.action.script.user));
            let given = self.handle.read(|state| state.arguments_of(&work.task));
            let is_given = |name: &str| given.contains_key(name) || action.env.contains_key(name);
            warnings = missing.check_empty(&request, is_given).await?;
            warnings.extend(missing::empty_parameters(&request, &work.action.parameters, &given).await);
            warnings.extend(missing.check(&mut request, &rules).await?);
            let results = request.env.iter().filter(|(name, _)| !is_given(name));
            warnings.extend(results.filter_map(|(name, value)| rules.warning_of_replaced(name, value)));
            optional_sudo = evidence::sudo_password(&targets, node, &request);
        }
        if optional_sudo.is_some() {
            request.sudo = Some(Sudo::root(optional_sudo.clone()));
        }
        request.backpressure_bytes = BACKPRESSURE_BYTES;
        if let Some(input) = input {
            resolve::give_input(&mut request, input);
        }
        let history = History::new(&work.task, &work.action);
        let result = PendingResult::of(work, &history);
        request.hold = result.as_ref().map(|result| result.hold.clone());
        Ok(ScriptAttempt {
            executor: self,
            work,
            node,
            slot: targets.slot(node),
            targets,
            first,
            request,
            optional_sudo,
            history,
            warnings,
            result,
        })
    }

    /// The variables that a script gets from its run, and the results that it lacks.
    fn variables(&self, work: &Work) -> anyhow::Result<(BTreeMap<String, String>, Missing)> {
        let results = self
            .handle
            .read(|state| state.results_on(&work.task, work.task.node.as_ref()))
            .map_err(anyhow::Error::msg)?;
        let (mut variables, missing) = Missing::split(results);
        variables.append(&mut Variables::of(&self.handle, work)?.environment());
        Ok((variables, missing))
    }
}

/// The result of starting the script.
enum Started {
    Ready(Box<Prepared>),
    Over(Ending),
    /// Start again: the marker has changed what may be done.
    Again,
}

/// A running script. If the attempt is dropped, the script is ended, unless another attempt follows it from now on.
struct Followed<'a> {
    running: Running,
    attempt: &'a ScriptAttempt<'a>,
}

impl Drop for Followed<'_> {
    fn drop(&mut self) {
        let ScriptAttempt { executor, work, .. } = self.attempt;
        let is_resumed = executor.handle.read(|state| {
            let has_session =
                work.task.executor.is_some_and(|ours| state.has_session(ours.peer, ours.session));
            !has_session || work.permit.is_over()
        });
        if is_resumed {
            self.running.detach();
        }
    }
}

impl ScriptAttempt<'_> {
    async fn run(&mut self) -> Ending {
        if self.work.task.lost_attempt().is_some()
            && let Some(ending) = self.resume().await
        {
            return ending;
        }
        for start in 0..STARTS_MAX {
            let prepared = match self.start(start).await {
                Started::Ready(prepared) => prepared,
                Started::Over(ending) => return ending,
                Started::Again => continue,
            };
            let has_volatile_marker = prepared.has_volatile_marker();
            match self.follow(prepared.run()).await {
                Ok(Finished { outcome: CommandEnd::Exited(0), breaks_pipe: true, .. }) => {
                    return ending(EndingResult::Failed, Some(0), LEFT_IN_BACKGROUND);
                }
                // Its result is unknown, so that no retry starts a second copy beside these processes.
                Ok(Finished { survivors, .. }) if !survivors.is_empty() => {
                    let reason = format!(
                        "it was told to end, but these processes still run: {}",
                        survivors.join(", ")
                    );
                    return ending(EndingResult::Unknown, None, reason);
                }
                Ok(finished) => return judge(&finished.outcome, self.work),
                Err(Error::ConnectionLost { detail, .. }) => {
                    info!(node = %self.node, detail, "the connection was lost in the middle of a command");
                    self.work.output.note(&format!("the connection to the host was lost: {detail}"));
                    match self.find_result(self.history.epoch(start)).await {
                        Some(ending) => return ending,
                        None if has_volatile_marker => {
                            let reason = "the connection was lost, and the host, whose disk is full, has no record of the script";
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

    /// Prepares the start of the script, unless another attempt's marker prevents it.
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
        let prepare = async {
            let prepared = match self.optional_sudo.clone() {
                Some(password) => connection.prepare_unattended(request, password).await?,
                None => connection.prepare(request).await.map_err(NotRoot::Failed)?,
            };
            Ok::<_, NotRoot>(self.permit(prepared).await)
        };
        let started = tokio::select! {
            biased;
            () = self.work.cancel.cancelled() => return Started::Over(cancelled()),
            started = prepare => started,
        };
        match started {
            Ok(prepared) => Started::Ready(Box::new(prepared)),
            Err(NotRoot::Refused(why)) => {
                self.warnings.push(format!("warning: it has not run as root: {why}"));
                self.optional_sudo = None;
                self.request.sudo = None;
                Started::Again
            }
            Err(NotRoot::Failed(Error::Fenced { other, state, .. })) => {
                debug!(node = %self.node, other, state, "the host has the marker of another attempt, so the script was not started");
                self.resume().await.map_or(Started::Again, Started::Over)
            }
            Err(NotRoot::Failed(Error::ConnectionLost { .. } | Error::Unreachable { .. }))
                if self.has_time() =>
            {
                sleep(PROBE_EVERY).await;
                Started::Again
            }
            Err(NotRoot::Failed(error)) => Started::Over(self.not_started(&error)),
        }
    }

    /// Waits until the script may be sent. If that never becomes true, this does not return, and the attempt will soon be dropped.
    async fn permit(&self, prepared: Prepared) -> Prepared {
        let is_recorded = !prepared.has_volatile_marker()
            || self.work.reports.reached(TaskCheckpoint::VolatileMarker).await;
        if !is_recorded || !self.forget_result().await || !self.work.may_act().await {
            std::future::pending::<()>().await;
        }
        prepared
    }

    /// Forwards output until the script has ended. Cancels the script if the task is cancelled.
    async fn follow(&self, running: Running) -> Result<Finished, Error> {
        let mut followed = Followed { running, attempt: self };
        let running = &mut followed.running;
        let mut is_cancelled = false;
        loop {
            tokio::select! {
                biased;
                () = self.work.cancel.cancelled(), if !is_cancelled => {
                    is_cancelled = true;
                    running.cancel();
                }
                output = async { self.work.output.room().await; running.next().await } => match output {
                    Some(piece) => self.print(piece),
                    None => break,
                },
            }
        }
        let finished = running.end().await?;
        if !finished.has_all_output {
            self.note_gap();
            self.work.output.note("the script has ended, but the end of its output may be missing");
        }
        Ok(finished)
    }

    /// Records that some output may have been missed.
    fn note_gap(&self) {
        self.result.iter().for_each(PendingResult::note_gap);
    }

    fn print(&self, piece: OutputPiece) {
        if let Some(result) = &self.result {
            result.add(&piece);
            if result.is_secret() {
                return;
            }
        }
        match piece {
            OutputPiece::Stdout(bytes) => self.work.output.write(Stream::Stdout, &bytes),
            OutputPiece::Stderr(bytes) => self.work.output.write(Stream::Stderr, &bytes),
            OutputPiece::Gap(bytes) => self.work.output.gap(bytes),
        }
    }

    async fn connect(&self) -> Result<Connection, Ending> {
        let pool = &self.executor.pool;
        let endpoint = self.endpoint();
        let dial = pool.connection(&self.slot, &endpoint, Urgency::Now);
        tokio::select! {
            biased;
            () = self.work.cancel.cancelled() => Err(cancelled()),
            connected = timeout_at(self.work.deadline, dial) => match connected {
                Ok(Ok(connection)) => Ok(connection),
                Ok(Err(error)) => Err(self.not_started(&error)),
                Err(_) => {
                    let reason = if self.work.deadline.elapsed() > STALLED_AFTER {
                        "it timed out while its peer was stalled; nothing was started"
                    } else {
                        "the host could not be reached in time, nothing was started"
                    };
                    Err(ending(EndingResult::TimedOut, None, reason))
                }
            },
        }
    }

    /// How to reach the node now. Its profile may have changed since the attempt began.
    fn endpoint(&self) -> Arc<Endpoint> {
        self.targets.endpoint(self.node).unwrap_or_else(|_| Arc::clone(&self.first))
    }

    fn has_time(&self) -> bool {
        Instant::now() < self.work.deadline
    }

    /// The ending for a script that was not started.
    fn not_started(&self, error: &Error) -> Ending {
        if !self.has_time() {
            return ending(EndingResult::TimedOut, None, format!("nothing was started in time: {error}"));
        }
        match error {
            Error::Unreachable { .. } => unreachable(self.node, error.to_string()),
            _ => ending(EndingResult::Failed, None, error.to_string()),
        }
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
        CommandEnd::Exited(code) => Ending {
            failure: Some(TaskFailure::ExitCode),
            ..ending(EndingResult::Failed, Some(*code), format!("exit code {code}"))
        },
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
