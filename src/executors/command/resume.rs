//! Follows a script that has lost its connection, whether it still runs or has ended. The script may belong to this attempt or to an
//! earlier one.

use std::time::Duration;

use rscaler_command::{Ending, EndingResult};
use rscaler_model::{Action, ActionKind, Kind, Name, TaskCheckpoint, Timestamp};
use rscaler_state::State;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::history::Next;
use super::{GRACE, PROBE_EVERY, STARTS_MAX, ScriptAttempt, cancelled, judge};
use crate::ending;
use rscaler_lease::awake;
use rscaler_ssh::exec::CommandEnd;
use rscaler_ssh::{Error, Marked, Probe, Urgency};

/// How long after the deadline the executor still tries to find out the result.
const SEARCH_OVERTIME: Duration = Duration::from_secs(6);
/// How long it may take to end a script by way of its marker. This is shorter than the time that an executor has to end after
/// it was cancelled.
const END_TIMEOUT: Duration = Duration::from_secs(9);
/// How long it may take to find a script that is to be ended.
const FIND_TIMEOUT: Duration = Duration::from_secs(5);
/// The node's own time limit has certainly ended a script this long after the attempt's deadline.
const NODE_OVERTIME: Duration = Duration::from_secs(60);
/// How long to read output after the script has ended, if the task's time is over.
const LAST_OUTPUT: Duration = Duration::from_secs(3);
/// For how long a missing marker proves that nothing was started. Markers are kept far longer, but a host may be reinstalled.
const PROOF_MAX: Duration = Duration::from_secs(3600);
/// Up to this many bytes of input are sent together with the script.
const INPUT_AT_ONCE: usize = 32 << 10;
/// The exit code of `timeout`.
const TIMED_OUT: i32 = 124;
const BY_SIGHUP: i32 = 129;
const BY_SIGPIPE: i32 = 141;

impl ScriptAttempt<'_> {
    /// Finds out what an earlier attempt has done. `None` if this one may start the script.
    pub(super) async fn resume(&mut self) -> Option<Ending> {
        let probe = match self.wait_for_end(None).await {
            Ok(probe) => probe,
            Err(ending) => return Some(ending),
        };
        if probe == Probe::NeverStarted && !self.history.may_repeat() && !self.trusts_missing_marker() {
            let reason = "an earlier attempt may have been started, but the host has no record of it";
            return Some(ending(EndingResult::Unknown, None, reason));
        }
        match self.history.after_fence(probe) {
            Next::Start => None,
            Next::Adopt(code) => {
                self.work.output.note("an earlier attempt has run the script; its result is used");
                Some(self.adopt(code))
            }
            Next::Wait | Next::GiveUp => {
                let reason = "an earlier attempt was started, and the host does not know how it ended";
                Some(ending(EndingResult::Unknown, None, reason))
            }
        }
    }

    /// Called if the connection was lost while the script ran. Finds out how it ended. `None` if it has done nothing.
    pub(super) async fn find_result(&self, epoch: u64) -> Option<Ending> {
        match self.wait_for_end(Some(epoch)).await {
            Ok(Probe::NeverStarted) => None,
            Ok(Probe::Finished { code, .. }) if self.history.lacked_input(code) => None,
            Ok(Probe::Finished { epoch: at, code }) if at == epoch => {
                self.work.output.note("the script finished on the host; output may be missing");
                Some(self.adopt(code))
            }
            Ok(_) => {
                let reason = "the connection was lost, and the host does not know how the script ended";
                Some(ending(EndingResult::Unknown, None, reason))
            }
            Err(ending) => Some(ending),
        }
    }

    /// The ending for an exit code from a marker.
    fn adopt(&self, code: i32) -> Ending {
        match code {
            // The exit code is reported, so that a later attempt knows that this attempt is over.
            TIMED_OUT if self.is_overdue() => {
                Ending { exit_code: Some(code), ..judge(&CommandEnd::TimedOut, self.work) }
            }
            0 if self.may_lack_input() => {
                let reason = "the connection was lost, so the script may have got only a part of its input; its exit code was 0";
                ending(EndingResult::Unknown, Some(0), reason)
            }
            BY_SIGHUP | BY_SIGPIPE => {
                let reason = format!("the connection was lost, which ended the script: exit code {code}");
                ending(EndingResult::Failed, Some(code), reason)
            }
            _ => judge(&CommandEnd::Exited(code), self.work),
        }
    }

    /// Whether the script may have received only part of its input. A script can't distinguish a lost connection from the end of its
    /// input, except for those that copy files and run Puppet, which check it.
    fn may_lack_input(&self) -> bool {
        matches!(self.work.action.kind, ActionKind::Command(_)) && self.request.stdin.len() > INPUT_AT_ONCE
    }

    /// Whether the time limit has passed for the script: of this attempt, or of the lost one that it follows.
    fn is_overdue(&self) -> bool {
        let began = self.work.task.lost_attempt().and_then(|lost| lost.started);
        let now = self.executor.handle.read(|state| state.clock().wall);
        !self.has_time() || began.is_some_and(|at| now.since(at) >= self.work.action.timeout)
    }

    /// Whether a missing marker on the node proves that a lost attempt has started nothing.
    fn trusts_missing_marker(&self) -> bool {
        let task = &self.work.task;
        let Some(began) = task.history.iter().find_map(|attempt| attempt.started) else { return true };
        let is_proof = self.executor.handle.read(|state| {
            state.clock().wall.since(began) < PROOF_MAX
                && has_same_login(state, self.node, &self.work.action, began)
        });
        task.lost_attempt().is_none()
            || is_proof && self.work.checkpoint != Some(TaskCheckpoint::VolatileMarker)
    }

    /// Forwards the output of a script of this task until none runs, and returns what the markers say then. `runs` is the marker
    /// of the script, if it is known. The error is how the task ends if it is cancelled, or out of time.
    async fn wait_for_end(&self, mut runs: Option<u64>) -> Result<Probe, Ending> {
        let mut is_reachable = false;
        let mut last = "the host could not be reached".to_string();
        let tries_until = Instant::now() + SEARCH_OVERTIME;
        let searching = async {
            loop {
                let mut answer = self.ask_marker().await;
                is_reachable = answer.is_ok();
                if let Ok(Probe::Running { epoch, .. } | Probe::Finished { epoch, .. }) = answer {
                    runs = Some(epoch);
                    answer = self.attach(epoch).await;
                    is_reachable = answer.is_ok();
                }
                match answer {
                    Ok(probe) => return Some(probe),
                    Err(error) => last = error.to_string(),
                }
                if self.has_time() && self.is_overdue() && Instant::now() > tries_until {
                    return None;
                }
                sleep(PROBE_EVERY).await;
            }
        };
        let is_cancelled = tokio::select! {
            biased;
            probe = searching => match probe {
                Some(probe) => return Ok(probe),
                None => false,
            },
            () = self.work.cancel.cancelled() => true,
            () = awake::sleep_until(self.work.deadline + SEARCH_OVERTIME) => false,
        };
        if is_cancelled && runs.is_none() {
            runs = timeout(FIND_TIMEOUT, self.ask_marker()).await.ok().and_then(|probe| {
                is_reachable = probe.is_ok();
                probe.ok()?.epoch()
            });
        }
        Err(match runs {
            Some(epoch) if is_cancelled && is_reachable => self.end_by_marker(epoch).await,
            None if is_cancelled && is_reachable => cancelled(),
            _ if is_cancelled => self.end_when_back(runs.unwrap_or_else(|| self.history.epoch(STARTS_MAX))),
            Some(epoch) if is_reachable => {
                self.end_when_back(epoch);
                ending(EndingResult::TimedOut, None, "it was still running at its time limit")
            }
            _ => {
                // A second loss counts as a timeout. If it counted as lost, an action that may be repeated would wait for this node again
                // and again.
                let is_repeated = self.history.may_repeat() && self.work.task.lost_attempt().is_some();
                let result = if is_repeated { EndingResult::TimedOut } else { EndingResult::Unknown };
                let reason =
                    format!("the connection was lost, and it is unknown whether the script finished: {last}");
                ending(result, None, reason)
            }
        })
    }

    /// Forwards the output of the script with this marker, and returns what the markers say when it has ended.
    async fn attach(&self, epoch: u64) -> Result<Probe, Error> {
        self.note_gap();
        let ended = CancellationToken::new();
        let mut output = std::pin::pin!(self.forward_output(epoch, &ended));
        let mut has_all = false;
        loop {
            // The end of the output is usually the end of the script, so the marker is read at once then.
            if has_all {
                sleep(PROBE_EVERY).await;
            } else {
                has_all = timeout(PROBE_EVERY, &mut output).await.is_ok();
            }
            let mut asking = std::pin::pin!(self.ask_marker());
            let probe = loop {
                tokio::select! {
                    biased;
                    probe = &mut asking => break probe?,
                    () = &mut output, if !has_all => has_all = true,
                }
            };
            if !matches!(probe, Probe::Running { .. }) {
                if !has_all {
                    ended.cancel();
                    let _ = timeout_at(self.work.deadline.max(Instant::now() + LAST_OUTPUT), output).await;
                }
                return Ok(probe);
            }
        }
    }

    /// Returns at the end of the output. A script whose output is not read would soon wait, so this connects again if necessary.
    /// Once the script has `ended`, it does not wait for a program in the background that keeps the output open.
    async fn forward_output(&self, epoch: u64, ended: &CancellationToken) {
        loop {
            let forwarded = async {
                let endpoint = self.endpoint();
                let connection = self.executor.pool.connection(&self.slot, &endpoint, Urgency::Now).await?;
                let left = self.work.deadline.saturating_duration_since(Instant::now()) + SEARCH_OVERTIME;
                let mut running = connection.attach(self.history.token(), epoch, left).await?;
                while let Some(Some(piece)) = ended.run_until_cancelled(running.next()).await {
                    self.print(piece);
                }
                running.wind_down();
                while let Some(piece) = running.next().await {
                    self.print(piece);
                }
                running.wait().await
            };
            match forwarded.await {
                Ok(_) => return,
                Err(_) if ended.is_cancelled() => return,
                Err(error) => debug!(node = %self.node, %error, "the output of a command can't be read"),
            }
            sleep(PROBE_EVERY).await;
        }
    }

    /// Ends the script with this marker on a node that can be reached.
    async fn end_by_marker(&self, epoch: u64) -> Ending {
        let command = self.marked(epoch);
        let endpoint = self.endpoint();
        let ended = self.executor.pool.end(&self.slot, &endpoint, &command);
        match timeout(END_TIMEOUT, ended).await {
            Ok(Ok(true)) => {
                ending(EndingResult::Cancelled, None, "it was cancelled, and its process was found and ended")
            }
            Ok(Ok(false)) => {
                let reason = "it was cancelled, but still runs on the host after SIGKILL";
                ending(EndingResult::Unknown, None, reason)
            }
            _ => self.end_when_back(epoch),
        }
    }

    /// Ends the script as soon as the node can be reached, without waiting for that.
    fn end_when_back(&self, epoch: u64) -> Ending {
        self.executor.pool.end_when_back(&self.slot, &self.endpoint(), self.marked(epoch));
        let reason = "it was cancelled while the host can't be reached: the script may go on there until the connection \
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
        self.executor.pool.probe(&self.slot, &self.endpoint(), token).await
    }
}

/// Whether the host's login is unchanged since `since`. With another address or user, the marker would be looked for in the wrong
/// place.
fn has_same_login(state: &State, node: &Name, action: &Action, since: Timestamp) -> bool {
    let is_unchanged =
        |kind, name| state.object(kind, name).is_some_and(|object| object.meta.updated <= since);
    let Some(profile) = state.node(node).and_then(|node| node.ssh_profile.as_ref()) else { return false };
    is_unchanged(Kind::Node, node)
        && is_unchanged(Kind::SshProfile, profile)
        && action.ssh_profile.iter().all(|own| is_unchanged(Kind::SshProfile, own))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::{Spec, SshProfile};
    use rscaler_state::testing::{Driver, cluster, command, name, node_with, profile};

    use super::*;

    #[test]
    fn a_missing_marker_proves_nothing_after_a_change_of_the_actions_own_profile() {
        let mut driver = Driver::with_peers(1);
        driver.put("web", cluster());
        driver.put("login", profile(None));
        driver.put("deployer", profile(None));
        driver.put("web01", node_with("web", Some("login")));
        let began = driver.state.clock().wall;
        let as_deployer = command(|action| action.ssh_profile = Some(name("deployer")));
        assert!(has_same_login(&driver.state, &name("web01"), &as_deployer, began));

        driver.pass(1000);
        let changed =
            SshProfile { user: "other".to_string(), ..profile(None).get::<SshProfile>().unwrap().clone() };
        driver.put("deployer", Spec::SshProfile(Box::new(changed)));
        assert!(!has_same_login(&driver.state, &name("web01"), &as_deployer, began));
        assert!(has_same_login(&driver.state, &name("web01"), &command(|_| ()), began));
    }
}
