//! How the leader commits proposals.
//!
//! Each write to the log wakes all peers and syncs their disks, however small it is. So proposals that are not urgent, such
//! as renewals of sessions and collected samples, wait for the next urgent one and share its write. They are called
//! *unhurried*. At the latest they are written with the next tick of the replicated clock.
//!
//! Proposals enter the log in the order of their arrival. Leases rely on that: a renewal must not overtake a tick that waits.

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::ClientWriteError;
use openraft::raft::WriteOption;
use tokio::sync::{OwnedMutexGuard, oneshot};

use super::convert::to_position;
use super::engine::{Raft, RaftEngine, Unhurried};
use super::wire::Proposed;
use crate::engine::store::{Space, SpaceWatch};
use rscaler_command::payload::Payload;
use rscaler_command::{Change, Command};
use rscaler_model::level;

/// How long an unhurried proposal waits if no tick comes.
const WAIT_MAX: Duration = Duration::from_millis(650);

impl RaftEngine {
    /// Commits one payload now.
    pub(super) async fn commit(&self, payload: Payload) -> Proposed {
        self.commit_all(vec![payload]).await.pop().unwrap_or_else(no_outcome)
    }

    /// Commits a payload together with the next urgent one, so that both share one write to the log.
    pub(super) async fn commit_unhurried(&self, payload: Payload) -> Proposed {
        if !self.leadership.borrow().is_local() {
            return Proposed::NotLeader;
        }
        let (answer, mut answered) = oneshot::channel();
        self.unhurried.lock().await.push((payload, answer));
        let answer = match tokio::time::timeout(WAIT_MAX, &mut answered).await {
            Ok(answer) => answer,
            Err(_) => {
                self.commit_all(Vec::new()).await;
                answered.await
            }
        };
        answer.unwrap_or_else(|_| no_outcome())
    }

    /// Commits the waiting unhurried proposals and then `payloads`, all in one write. Returns a result for each of `payloads`.
    pub(super) async fn commit_all(&self, payloads: Vec<Payload>) -> Vec<Proposed> {
        let mut write_lock = Arc::clone(&self.unhurried).lock_owned().await;
        let waiting = std::mem::take(&mut *write_lock);
        let (mut all, answers): (Vec<_>, Vec<_>) =
            waiting.into_iter().filter(|(_, answer)| !answer.is_closed()).unzip();
        let count = payloads.len();
        all.extend(payloads);
        let no_room = self.refuses_to_commit().map(Proposed::Refused);
        let refused = all.iter().map(|payload| self.refusal_for(payload, no_room.as_ref())).collect();
        let is_alone = answers.is_empty();
        let written = write(self.raft.clone(), write_lock, all, refused, answers);
        if is_alone {
            return written.await;
        }
        // Writes in a task of its own, because the unhurried proposals need their answers even if this caller stops waiting.
        tokio::spawn(written).await.unwrap_or_else(|_| vec![no_outcome(); count])
    }

    /// Returns the refusal if a payload must not be written to the log. `no_room` is the refusal to use while the disks are nearly full.
    fn refusal_for(&self, payload: &Payload, no_room: Option<&Proposed>) -> Option<Proposed> {
        match no_room {
            Some(refusal) if !self.may_use_reserve(payload) => Some(refusal.clone()),
            _ => self.refuse_too_new(payload),
        }
    }

    /// Whether this payload may be committed even though the disks are nearly full.
    fn may_use_reserve(&self, payload: &Payload) -> bool {
        let is_spent = matches!(*self.space.borrow(), Space::Low { free_bytes, .. } if free_bytes < SpaceWatch::START_BYTES);
        !is_spent && payload.decode().is_ok_and(|proposal| helps_to_free_space(&proposal.command))
    }

    /// Returns the refusal if some peer could not read this payload. Called before the payload is in the log.
    ///
    /// Peers that are older than the previous release are left behind: the level of that release is turned on without them, and they
    /// do not count for a level that the log already has. Its proposer checks that a majority remains.
    fn refuse_too_new(&self, payload: &Payload) -> Option<Proposed> {
        let level = match payload.level() {
            Ok(level::FIRST) => return None,
            Ok(level) => level,
            Err(error) => return Some(Proposed::Refused(error.to_string())),
        };
        if level <= self.replica.read(|state| state.level_in_log()) {
            return None;
        }
        // A new leader may not yet have applied the upgrade of a peer, or other earlier proposals. The metrics are read before the state,
        // so that the state is at least as new as the metrics.
        let is_up_to_date = {
            let metrics = self.raft.metrics();
            let metrics = metrics.borrow_watched();
            metrics.last_applied.is_some_and(|applied| to_position(applied).term == metrics.current_term)
        };
        let refusal = self.replica.read(|state| state.check_level(level)).err()?;
        if let Ok(Command::UseLevel(level::PREVIOUS_RELEASE)) =
            payload.decode().map(|proposal| proposal.command)
        {
            return None;
        }
        Some(if is_up_to_date { Proposed::Applied(Err(refusal)) } else { Proposed::NotLeader })
    }
}

/// Writes the payloads that are not `refused`. The first results are sent to `answers`, one to each channel. The remaining results are
/// returned.
async fn write(
    raft: Raft,
    write_lock: OwnedMutexGuard<Unhurried>,
    payloads: Vec<Payload>,
    refused: Vec<Option<Proposed>>,
    answers: Vec<oneshot::Sender<Proposed>>,
) -> Vec<Proposed> {
    let taken = payloads.into_iter().zip(&refused).filter(|(_, refused)| refused.is_none());
    let taken: Vec<Payload> = taken.map(|(payload, _)| payload).collect();
    let written = if taken.is_empty() {
        Ok(stream::empty().boxed())
    } else {
        raft.client_write_many(taken, WriteOption::default()).await
    };
    drop(write_lock);
    let mut written = written.unwrap_or_else(|error| stream::once(async { Err(error) }).boxed()).fuse();
    let mut answers = answers.into_iter();
    let mut own = Vec::new();
    for refused in refused {
        let result = match refused {
            Some(refused) => refused,
            None => match written.next().await {
                Some(Ok(Ok(written))) => written.response.0.map_or_else(no_outcome, Proposed::Applied),
                Some(Ok(Err(ClientWriteError::ForwardToLeader(_)))) => Proposed::NotLeader,
                Some(Ok(Err(ClientWriteError::LogEntryDiscarded(_)))) => {
                    Proposed::Unknown("the leader changed".to_string())
                }
                Some(Ok(Err(error))) => Proposed::Refused(error.to_string()),
                Some(Err(error)) => Proposed::Unknown(format!("the leader is stopping: {error}")),
                None => no_outcome(),
            },
        };
        match answers.next() {
            Some(answer) => drop(answer.send(result)),
            None => own.push(result),
        }
    }
    own
}

fn no_outcome() -> Proposed {
    Proposed::Unknown("the outcome of the entry is not known".to_string())
}

/// Whether a command is accepted even if the disks are nearly full. That is so if it frees space, or if an operator needs
/// it in order to free space.
fn helps_to_free_space(command: &Command) -> bool {
    match command {
        Command::Configure(changes) => changes.iter().all(|change| match change {
            Change::Put { spec, .. } => spec.kind().is_of_access(),
            Change::Delete { .. } => true,
        }),
        Command::PutSettings { .. }
        | Command::ChangeSettings { .. }
        | Command::ChangeSettingsAndLimit { .. }
        | Command::EndDeletionDelay
        | Command::DeleteSamples { .. }
        | Command::CutSamples { .. }
        | Command::FreeSpace { .. }
        | Command::ChangeLogins { .. }
        // These two commands may use the reserve, because a control plane whose disks filled up under an older version needs them
        // before it can use `FreeSpace`.
        | Command::AnnouncePeer { .. }
        | Command::UseLevel(_) => true,
        _ => false,
    }
}
