//! Writes each event to the log of the leader's process, at least once.
//!
//! ```text
//!   events in the state --> batch --> log lines --> Command::EventsLogged --> where the next leader continues
//! ```
//!
//! The position is committed after the lines are written. So a leader that crashes loses no event, but its successor may repeat
//! the last ones, with the same ids.

mod line;
#[cfg(test)]
mod tests;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use rscaler_command::Command;
use rscaler_handle::shared_state::Committed;
use rscaler_handle::{Handle, wall_clock};
use rscaler_model::{Actor, Event, EventId, Timestamp};
use rscaler_state::{Notice, State, last_logged_event};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, warn};

/// The `tracing` target of event lines. Don't rename it, because users' log filters refer to it.
const TARGET: &str = "rscaler::events";
/// At most this many events are read under one lock of the state.
const BATCH_MAX: usize = 200;
/// The pause after each batch, in which other threads can write their lines.
const BATCH_PAUSE: Duration = Duration::from_millis(5);
/// If no position is stored, as in the data of 0.3.0, a new leader logs events up to this age. That covers an election.
const LOOK_BACK: Duration = Duration::from_secs(60);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Logs events whenever this peer leads, until `stop`.
pub async fn run(handle: Handle, stop: CancellationToken) {
    EventLog::new(handle, Arc::new(line::write)).run(stop).await;
}

type WriteLine = Arc<dyn Fn(&Event) + Send + Sync>;

struct EventLog {
    handle: Handle,
    write_line: WriteLine,
    /// The newest event that this peer or an earlier leader has logged.
    position: watch::Sender<EventId>,
}

impl EventLog {
    fn new(handle: Handle, write_line: WriteLine) -> EventLog {
        EventLog { handle, write_line, position: watch::Sender::new(EventId(0)) }
    }

    async fn run(self, stop: CancellationToken) {
        tokio::join!(self.log_while_leading(&stop), stop.run_until_cancelled(self.commit_positions()));
        self.commit_position().await;
    }

    async fn log_while_leading(&self, stop: &CancellationToken) {
        let mut leadership = self.handle.leadership();
        while !stop.is_cancelled() {
            let leads = leadership.borrow_and_update().is_local();
            let changed = async {
                // The channel closes with the engine, and the peer then stops.
                if let Some(Err(_)) = stop.run_until_cancelled(leadership.changed()).await {
                    stop.cancelled().await;
                }
            };
            if leads {
                self.log_until(changed).await;
            } else {
                changed.await;
            }
        }
    }

    /// Logs events until `end`. It stops only between batches, so that the position includes each line that was written.
    async fn log_until(&self, end: impl Future<Output = ()>) {
        let mut end = pin!(end);
        tokio::select! {
            biased;
            () = &mut end => return,
            () = self.load_position() => {}
        }
        loop {
            tokio::select! {
                biased;
                () = &mut end => return,
                batch = self.next_batch() => self.write(batch).await,
            }
            sleep(BATCH_PAUSE).await;
        }
    }

    async fn load_position(&self) {
        // A new leader may not have applied its predecessor's last position yet.
        while self.handle.linearize().await.is_err() {
            sleep(RETRY_PAUSE).await;
        }
        let start = self.handle.read(|state| start_position(state, wall_clock()));
        self.position.send_modify(|position| *position = start.max(*position));
    }

    /// Waits for events after the position. Cancel safe.
    async fn next_batch(&self) -> Vec<Arc<Event>> {
        let position = *self.position.borrow();
        let mut commits = self.handle.subscribe();
        loop {
            let batch: Vec<_> =
                self.handle.read(|state| state.events_after(position).take(BATCH_MAX).cloned().collect());
            if !batch.is_empty() {
                return batch;
            }
            while commits.recv().await.is_ok_and(|committed| !has_events(&committed)) {}
        }
    }

    async fn write(&self, batch: Vec<Arc<Event>>) {
        let Some(last) = batch.last().map(|event| event.id) else { return };
        let after = self.position.borrow().0;
        let write_line = Arc::clone(&self.write_line);
        // Write on a blocking thread, because a write to stderr blocks while its reader is slow.
        let writing = spawn_blocking(move || {
            let missing = last.0 - after - batch.len() as u64;
            if missing > 0 {
                warn!(target: TARGET, missing, after, "events were deleted before they could be logged");
            }
            for event in &batch {
                write_line(event);
            }
        });
        if let Err(error) = writing.await {
            error!(target: TARGET, after, %error, "a batch of events could not be logged");
        }
        self.position.send_replace(last);
    }

    async fn commit_positions(&self) {
        let mut position = self.position.subscribe();
        position.mark_changed();
        while position.changed().await.is_ok() {
            while !self.commit_position().await {
                sleep(RETRY_PAUSE).await;
            }
        }
    }

    /// Commits the position of the last logged event. Returns whether the state has that position now.
    async fn commit_position(&self) -> bool {
        let position = *self.position.borrow();
        if position <= self.handle.read(last_logged_event).unwrap_or_default() {
            return true;
        }
        let command = Command::EventsLogged(position);
        let answer = self.handle.submit_unhurried(COMMIT_TIMEOUT, Actor::System, command).await;
        if let Err(error) = &answer {
            debug!(event = position.0, %error, "the last logged event is not recorded yet");
        }
        answer.is_ok()
    }
}

/// The event after which a new leader continues.
fn start_position(state: &State, now: Timestamp) -> EventId {
    if let Some(stored) = last_logged_event(state) {
        return stored;
    }
    let newest_old = state.events_before(None).find(|event| now.since(event.at) > LOOK_BACK);
    newest_old.map_or(EventId(0), |event| event.id)
}

fn has_events(committed: &Committed) -> bool {
    committed.notices.iter().any(|notice| matches!(notice, Notice::Event(_) | Notice::Everything))
}
