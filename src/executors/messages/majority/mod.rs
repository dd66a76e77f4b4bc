//! Notifies the default receivers that this peer has lost the majority, and afterwards for how long nothing was watched.
//!
//! This is the one effect without a lease and without the log. Survivors that reach each other send in the order of their ids,
//! and ask each other what has been accepted. A file keeps that across a restart.

#[cfg(test)]
mod majority_test;
mod outage;
mod receivers;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use rscaler_handle::aside::aside;
use rscaler_handle::{Handle, wall_clock};
use rscaler_model::{Capabilities, PeerId};
use rscaler_types::{PeerQuestion, Subject};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use self::outage::GRACE;
pub use self::outage::Outage;
use super::{Refusal, direct};

const FILE: &str = "lost-majority.json";
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const ASK_TIMEOUT: Duration = Duration::from_secs(2);
/// Before it sends, a surviving peer waits this long for each survivor with a lower id, so that usually only one of them sends.
/// This is longer than a round with a slow receiver.
const DELAY_PER_PEER: Duration = Duration::from_secs(40);
const RETRY_PAUSE: Duration = Duration::from_secs(15);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(600);
/// The message about the end is given up after this time.
const CLOSING_MAX: Duration = Duration::from_secs(24 * 3600);

/// Watches whether this peer is part of a working majority. Cheap to clone.
#[derive(Clone)]
pub struct MajorityWatch {
    handle: Handle,
    file: Option<PathBuf>,
    /// The latest outage. It is kept after its end, because other surviving peers may still ask for it.
    last: Arc<Mutex<Option<Outage>>>,
}

/// The state that one round of checks passes to the next.
struct Progress {
    /// The outage that is ongoing, or whose end has not been reported yet.
    current: Option<Outage>,
    lost_at: Option<Instant>,
    changed_at: Instant,
    send_at: Instant,
}

impl Progress {
    fn new(current: Option<Outage>) -> Progress {
        Progress { current, lost_at: None, changed_at: Instant::now(), send_at: Instant::now() }
    }
}

impl MajorityWatch {
    /// Continues an outage that an earlier process has recorded in `data_dir`.
    pub fn new(handle: Handle, data_dir: Option<&Path>) -> MajorityWatch {
        let file = data_dir.map(|dir| dir.join(FILE));
        let last: Option<Outage> =
            file.as_ref().and_then(|file| serde_json::from_slice(&std::fs::read(file).ok()?).ok());
        MajorityWatch { handle, file, last: Arc::new(Mutex::new(last)) }
    }

    /// The answer to [`Subject::Outage`].
    pub fn last_outage(&self) -> Option<Outage> {
        self.last.lock().clone()
    }

    /// Runs on each peer until `stop`. Without a majority, the state may lack this peer's `capabilities`.
    pub fn run(self, capabilities: Capabilities, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            stop.run_until_cancelled(self.watch(&capabilities)).await;
        })
    }

    async fn watch(&self, capabilities: &Capabilities) {
        let mut progress = Progress::new(self.last_outage());
        loop {
            self.update_outage(&mut progress).await;
            self.send_due(&mut progress, capabilities).await;
        }
    }

    /// Notes the beginning or the end of an outage.
    async fn update_outage(&self, progress: &mut Progress) {
        let began = Instant::now();
        let has_majority = self.has_majority().await;
        progress.lost_at = if has_majority { None } else { progress.lost_at.or(Some(began)) };
        let open = progress.current.clone().filter(|outage| outage.ended.is_none());
        let changed = match open {
            Some(outage) if has_majority => {
                // The replicated wall clock catches up only when most peers have reported theirs.
                sleep(CHECK_INTERVAL).await;
                Some(Outage { ended: Some(self.handle.read(|state| state.clock())), ..outage })
            }
            None if progress.lost_at.is_some_and(|at| at.elapsed() >= GRACE) => {
                Some(Outage { began: self.handle.read(|state| state.clock()), ..Outage::default() })
            }
            _ => None,
        };
        if let Some(outage) = changed {
            self.store(&outage);
            *progress = Progress::new(Some(outage));
        }
    }

    async fn send_due(&self, progress: &mut Progress, capabilities: &Capabilities) {
        let Some(outage) = &mut progress.current else { return };
        let all_notified = self.handle.read(|state| receivers::due(state, outage, capabilities)).is_empty();
        let waited = progress.changed_at.elapsed();
        if outage.ended.is_some() && (all_notified || waited > CLOSING_MAX) {
            progress.current = None;
            self.delete_file();
        } else if !all_notified && Instant::now() >= progress.send_at {
            let pause = self.notify(outage, capabilities, waited).await;
            self.store(outage);
            progress.send_at = Instant::now() + pause;
        }
    }

    /// Checks for a majority, which takes at least [`CHECK_INTERVAL`]. Newly applied entries prove one, except at the end of an outage: a
    /// peer that replays its log applies entries too.
    async fn has_majority(&self) -> bool {
        let applied = self.handle.applied();
        sleep(CHECK_INTERVAL).await;
        let is_in_outage = self.last_outage().is_some_and(|outage| outage.ended.is_none());
        !is_in_outage && self.handle.applied() > applied || self.handle.linearize().await.is_ok()
    }

    /// Sends the outage's message unless this peer still has to wait for survivors with lower ids. Returns the pause before the next call.
    async fn notify(&self, outage: &mut Outage, capabilities: &Capabilities, waited: Duration) -> Duration {
        let local = self.handle.local();
        let peers: Vec<(PeerId, String)> =
            self.handle.read(|state| state.peers().map(|(id, peer)| (id, peer.name.clone())).collect());
        let questions: Vec<_> = peers.iter().map(|(id, _)| self.ask(*id)).collect();
        let answers = join_all(questions).await;
        let mut own_name = local.to_string();
        let mut silent = Vec::new();
        let mut delay = Duration::ZERO;
        for ((id, name), answer) in peers.into_iter().zip(answers) {
            match answer {
                _ if id == local => own_name = name,
                Err(()) => silent.push(name),
                Ok(other) => {
                    let is_involved = other.is_some_and(|other| outage.merge(&other));
                    // While the outage lasts, wait even for a survivor that has not reported it, because that peer may notice the loss a
                    // moment later.
                    if id < local && (is_involved || outage.ended.is_none()) {
                        delay += DELAY_PER_PEER;
                    }
                }
            }
        }
        if waited < delay {
            return Duration::ZERO;
        }
        let message = outage.message(&own_name, &silent, wall_clock());
        let receivers = self.handle.read(|state| receivers::due(state, outage, capabilities));
        let attempts: Vec<_> =
            receivers.iter().map(|receiver| direct::send(&self.handle, receiver, message.clone())).collect();
        let results = join_all(attempts).await;
        let mut pause = RETRY_PAUSE;
        for (receiver, result) in receivers.into_iter().zip(results) {
            match result.clone().map_err(Refusal::into_reason) {
                Ok(()) => info!(%receiver, status = message.status, "a message about the majority was sent"),
                Err(reason) => warn!(%receiver, %reason, "a message about the majority could not be sent"),
            }
            match result {
                Ok(()) | Err(Refusal::Permanent(_)) => outage.note_notified(receiver),
                Err(Refusal::Busy(_, asked)) => pause = pause.max(asked),
                Err(Refusal::Temporary(_)) => {}
            }
        }
        pause.min(RETRY_PAUSE_MAX)
    }

    async fn ask(&self, peer: PeerId) -> Result<Option<Outage>, ()> {
        let question = PeerQuestion { version: PeerQuestion::VERSION, about: Subject::Outage };
        let question = serde_json::to_vec(&question).map_err(drop)?;
        let answer = self.handle.ask(peer, question, ASK_TIMEOUT).await.map_err(drop)?;
        serde_json::from_slice(&answer).map_err(drop)
    }

    /// A full disk must not prevent the message, so an error is only logged.
    fn store(&self, outage: &Outage) {
        let before = self.last.lock().replace(outage.clone());
        if before.as_ref() != Some(outage)
            && let Some(file) = &self.file
            && let Ok(bytes) = serde_json::to_vec(outage)
            && let Err(error) = aside(|| rscaler_util::durable::write(file, &bytes))
        {
            warn!(%error, "the loss of the majority could not be recorded");
        }
    }

    fn delete_file(&self) {
        if let Some(file) = &self.file {
            // An error is ignored. If the file stays, the next start finds that nothing is left to send.
            let _ = std::fs::remove_file(file);
        }
    }
}
