//! Syncs the log. Only one sync runs at a time, and it serves all writes that wait when it begins. If no sync is
//! running, the writing thread starts one. Writes that arrive during a sync are served by a separate thread, because
//! the writer thread of the log, which reports the end of a sync, must not use the log.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};
use raft_log::api::raft_log_writer::RaftLogWriter;

use super::{Completion, Log, Shared};
use crate::engine::priority::raise_priority;
use crate::engine::store::watchdog::Watchdog;
use crate::engine::store::{Error, Fatal};

/// Decides when to sync. Its lock is never held while the log is used. Code that needs both locks takes the log's lock
/// first.
pub(super) struct FlushScheduler {
    queue: Mutex<Queue>,
    wake: Condvar,
    unflushed_bytes: AtomicU64,
    timeout: Duration,
    fatal: Fatal,
}

/// The writes that wait for the next sync.
#[derive(Default)]
struct Queue {
    waiting: Vec<Completion>,
    bytes: u64,
    /// Set if a sync is needed but no write waits for it.
    sync_wanted: bool,
    /// When the running sync began.
    under_way: Option<Instant>,
    /// The longest sync that has ended since [`SyncTimes::take_longest`] was called.
    longest: Duration,
    failed: bool,
    closing: bool,
}

impl Queue {
    fn is_idle(&self) -> bool {
        self.waiting.is_empty() && !self.sync_wanted
    }

    fn take(&mut self, scheduler: &Arc<FlushScheduler>) -> Flushed {
        self.under_way = Some(Instant::now());
        self.sync_wanted = false;
        let waiting = std::mem::take(&mut self.waiting);
        let bytes = std::mem::take(&mut self.bytes);
        Flushed { waiting, bytes, scheduler: Some(Arc::clone(scheduler)), done: None }
    }
}

impl FlushScheduler {
    pub(super) fn new(timeout: Duration, fatal: Fatal) -> Arc<FlushScheduler> {
        let queue = Mutex::default();
        let wake = Condvar::new();
        Arc::new(FlushScheduler { queue, wake, unflushed_bytes: AtomicU64::new(0), timeout, fatal })
    }

    pub(super) fn unflushed_bytes(&self) -> u64 {
        self.unflushed_bytes.load(Ordering::Relaxed)
    }

    /// Requests a sync of the data that was just written to `log`. `done` is called afterwards.
    pub(super) fn sync(self: &Arc<Self>, log: &mut Log, done: Completion, bytes: u64) -> io::Result<()> {
        self.unflushed_bytes.fetch_add(bytes, Ordering::Relaxed);
        let begun = {
            let mut queue = self.queue.lock();
            queue.waiting.push(done);
            queue.bytes += bytes;
            (queue.under_way.is_none() && !queue.failed).then(|| queue.take(self))
        };
        match begun {
            Some(flushed) => log.raft_log.flush(true, Some(flushed)),
            None => Ok(()),
        }
    }

    /// Requests a sync without waiting for it.
    pub(super) fn want_sync(&self) {
        self.queue.lock().sync_wanted = true;
        self.wake.notify_one();
    }

    /// Tells the thread to end after the waiting writes.
    pub(super) fn close(&self) {
        self.queue.lock().closing = true;
        self.wake.notify_one();
    }

    /// Waits for the next batch. Returns `None` if the thread must end.
    fn next(self: &Arc<Self>) -> Option<Flushed> {
        let interval = self.timeout / 8;
        let mut watchdog = Watchdog::new(interval);
        let mut queue = self.queue.lock();
        loop {
            if queue.failed {
                return None;
            }
            match queue.under_way {
                since if watchdog.stuck_for(since, Instant::now()) >= self.timeout => {
                    queue.failed = true;
                    drop(queue);
                    self.fatal.report(format!(
                        "syncing the log: the disk has not answered for {} s",
                        self.timeout.as_secs()
                    ));
                    return None;
                }
                None if !queue.is_idle() => return Some(queue.take(self)),
                None if queue.closing => return None,
                // Wakes up regularly to notice a sync that hangs. A writer begins its own sync without waking this thread.
                _ => drop(self.wake.wait_for(&mut queue, interval)),
            }
        }
    }

    fn over(&self, bytes: u64, failed: bool) {
        self.unflushed_bytes.fetch_sub(bytes, Ordering::Relaxed);
        let mut queue = self.queue.lock();
        let took = queue.under_way.take().map_or(Duration::ZERO, |since| since.elapsed());
        queue.longest = queue.longest.max(took);
        queue.failed |= failed;
        if queue.failed || queue.closing || !queue.is_idle() {
            self.wake.notify_one();
        }
    }
}

/// Reports how long the syncs of a log take. It does not keep the log open.
pub struct SyncTimes(pub(super) Arc<FlushScheduler>);

impl SyncTimes {
    /// The longest sync since the last call. One that is still running counts with its time so far.
    pub fn take_longest(&self) -> Duration {
        let mut queue = self.0.queue.lock();
        let running = queue.under_way.map_or(Duration::ZERO, |since| since.elapsed());
        std::mem::take(&mut queue.longest).max(running)
    }
}

/// The callback of a sync. The log's writer thread calls it, and it informs all writes that waited. If it is dropped
/// without being called, it fails them, so that no caller waits for ever.
pub(super) struct Flushed {
    waiting: Vec<Completion>,
    bytes: u64,
    scheduler: Option<Arc<FlushScheduler>>,
    done: Option<SyncSender<io::Result<()>>>,
}

impl Flushed {
    /// Creates a callback for a single caller, which waits for the result right away. This is used while the log is being opened, before
    /// there is a [`FlushScheduler`].
    pub(super) fn begin() -> (Flushed, Receiver<io::Result<()>>) {
        let (done, over) = sync_channel(1);
        (Flushed { waiting: Vec::new(), bytes: 0, scheduler: None, done: Some(done) }, over)
    }

    fn complete(&mut self, result: &io::Result<()>) {
        let scheduler = self.scheduler.take();
        // Report a failure before the waiting callers are informed.
        if let (Err(error), Some(scheduler)) = (result, &scheduler) {
            scheduler.fatal.report_io("syncing the log", error);
        }
        for done in self.waiting.drain(..) {
            done(copy_of(result));
        }
        if let Some(scheduler) = scheduler {
            scheduler.over(self.bytes, result.is_err());
        }
        if let Some(done) = self.done.take() {
            // The caller may have stopped waiting.
            let _ = done.try_send(copy_of(result));
        }
    }
}

/// Copies the kind and the text of an error, since `io::Error` can't be cloned.
fn copy_of(result: &io::Result<()>) -> io::Result<()> {
    match result {
        Ok(()) => Ok(()),
        Err(error) => Err(io::Error::new(error.kind(), error.to_string())),
    }
}

impl raft_log::Callback for Flushed {
    fn send(mut self, result: io::Result<()>) {
        self.complete(&result);
    }
}

impl Drop for Flushed {
    fn drop(&mut self) {
        if self.scheduler.is_some() || self.done.is_some() {
            self.complete(&Err(io::Error::other("the log's writer has stopped")));
        }
    }
}

pub(super) fn spawn(shared: Arc<Shared>) -> Result<std::thread::JoinHandle<()>, Error> {
    std::thread::Builder::new()
        .name("wal-flush".to_string())
        .spawn(move || run(&shared))
        .map_err(|error| Error::io("starting the log's flusher", error))
}

/// Starts syncs for writes that arrived during another sync, until the log is closed and no write waits, or a sync
/// fails.
fn run(shared: &Shared) {
    // Raises the priority, because entries have to wait for this thread before they are committed.
    raise_priority();
    while let Some(flushed) = shared.scheduler.next() {
        let begun = shared.log.write().raft_log.flush(true, Some(flushed));
        if let Err(error) = begun {
            shared.scheduler.fatal.report_io("syncing the log", &error);
            shared.scheduler.queue.lock().failed = true;
        }
    }
    // Fail the writes that arrived after a failure. The log's lock makes sure that all later writes are refused.
    let _log = shared.log.write();
    let mut queue = shared.scheduler.queue.lock();
    let rest = std::mem::take(&mut queue.waiting);
    drop(queue);
    for done in rest {
        done(Err(io::Error::other("the log has stopped")));
    }
}
