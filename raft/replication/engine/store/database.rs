//! The thread that owns the stored rows and blocks. Every write and every long read is a job in its bounded queue. So
//! jobs never run at the same time, and the async runtime never waits for the disk. Between jobs the thread deletes
//! unneeded data, slowly, because mass deletes are expensive in sled. On a volume with simulated time there is no
//! thread: jobs run in place.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use super::block_cache::BlockCache;
use super::checkpoint::Rows;
use super::compaction::{Compacted, Garbage};
use super::deletions::{Deletions, Pins};
use super::layers::Layers;
use super::segments::{Catalog, Segments};
use super::volume::{Jobs, Volume};
use super::watchdog::Watchdog;
use super::{Error, Fatal, StoreConfig};

/// The maximum number of waiting jobs.
const JOBS_MAX: usize = 16;
/// How often unneeded data is deleted, and how many keys at a time: 5,000 a second.
const SWEEP_EVERY: Duration = Duration::from_millis(100);
pub(super) const SWEEP_KEYS_MAX: usize = 500;

type Job = Box<dyn FnOnce(&mut Worker) + Send>;

/// A handle to the thread. When the last one is dropped, the thread finishes the waiting jobs and ends.
pub(crate) struct Database {
    shared: Arc<Shared>,
    thread: Option<std::thread::JoinHandle<()>>,
    watchdog: Mutex<Watchdog>,
}

struct Shared {
    queue: Mutex<Queue>,
    wake: Condvar,
    slots: Arc<Semaphore>,
    here: Option<Here>,
    catalog: Arc<Catalog>,
    cached: Arc<BlockCache>,
    pins: Arc<Pins>,
    pulse: Arc<Pulse>,
    fatal: Fatal,
}

/// Runs jobs on the calling thread instead of on the storage thread.
struct Here {
    worker: Mutex<Worker>,
    lag: Arc<dyn Fn() -> Duration + Send + Sync>,
}

/// When the current job last made progress. `None` between jobs.
#[derive(Default)]
pub(super) struct Pulse(Mutex<Option<Instant>>);

impl Pulse {
    pub(super) fn beat(&self) {
        *self.0.lock() = Some(Instant::now());
    }

    fn rest(&self) {
        *self.0.lock() = None;
    }
}

#[derive(Default)]
struct Queue {
    jobs: VecDeque<(Job, Option<OwnedSemaphorePermit>)>,
    closing: bool,
}

/// The data that jobs work on.
pub(crate) struct Worker {
    pub(super) rows: Rows,
    pub(super) blocks: Segments,
    pub(super) cached: Arc<BlockCache>,
    pub(super) deletions: Deletions,
    pub(super) pins: Arc<Pins>,
    pub(super) volume: Arc<dyn Volume>,
    of_rows: Compacted,
    /// No segment or layer is rewritten while there are fewer bytes of garbage than this.
    spare_bytes: u64,
    pulse: Arc<Pulse>,
}

/// A reserved place in the queue for one job.
pub(crate) struct Slot {
    shared: Arc<Shared>,
    permit: OwnedSemaphorePermit,
}

impl Database {
    pub(super) fn start(worker: Worker, fatal: Fatal) -> Result<Database, Error> {
        let catalog = Arc::clone(worker.blocks.catalog());
        let pins = Arc::clone(&worker.pins);
        let cached = Arc::clone(&worker.cached);
        let pulse = Arc::clone(&worker.pulse);
        let jobs = worker.volume.jobs();
        let (here, on_thread) = match jobs {
            Jobs::Threads => (None, Some(worker)),
            Jobs::Here(lag) => (Some(Here { worker: Mutex::new(worker), lag }), None),
        };
        let shared = Arc::new(Shared {
            queue: Mutex::default(),
            wake: Condvar::new(),
            slots: Arc::new(Semaphore::new(JOBS_MAX)),
            here,
            catalog,
            cached,
            pins,
            pulse,
            fatal,
        });
        let thread = match on_thread {
            Some(worker) => {
                let shared = Arc::clone(&shared);
                let spawned =
                    std::thread::Builder::new().name("storage".to_string()).spawn(move || shared.run(worker));
                Some(spawned.map_err(|error| Error::io("starting the storage thread", error))?)
            }
            None => None,
        };
        Ok(Database { shared, thread, watchdog: Mutex::new(Watchdog::new(Duration::from_secs(1))) })
    }

    /// Waits for room for a job.
    ///
    /// # Errors
    /// [`Error::Closed`].
    pub(crate) async fn reserve(&self) -> Result<Slot, Error> {
        let permit = Arc::clone(&self.shared.slots).acquire_owned().await.map_err(|_| Error::Closed)?;
        Ok(Slot { shared: Arc::clone(&self.shared), permit })
    }

    /// Runs a job and waits for it. Once the job is queued, it runs even if the caller stops waiting. Every failure is
    /// reported as fatal, because a job writes changes that the state will not report again, or data that the state
    /// already relies on.
    ///
    /// # Errors
    /// The errors of the job, and [`Error::Closed`].
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut Worker) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.reserve().await?.start(job).await.unwrap_or(Err(Error::Closed))
    }

    /// Like [`Database::run`], for threads that may block.
    ///
    /// # Errors
    /// The errors of the job, and [`Error::Closed`].
    pub(crate) fn run_blocking<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut Worker) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let mut replied = self.shared.push(None, job);
        if self.shared.here.is_some() {
            self.shared.run_queued();
            return replied.try_recv().unwrap_or(Err(Error::Closed));
        }
        replied.blocking_recv().unwrap_or(Err(Error::Closed))
    }

    /// Whether jobs run on the calling thread instead of on the storage thread.
    pub(crate) fn is_in_place(&self) -> bool {
        self.shared.here.is_some()
    }

    /// Runs blocking work outside the async runtime. If there is no storage thread, the work runs on the calling thread.
    ///
    /// # Errors
    /// If the work panics or the runtime ends.
    pub(crate) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, tokio::task::JoinError> {
        match &self.shared.here {
            None => tokio::task::spawn_blocking(work).await,
            Some(here) => {
                tokio::time::sleep((here.lag)()).await;
                Ok(work())
            }
        }
    }

    /// Queues a job without waiting for it.
    pub(crate) fn spawn(&self, job: impl FnOnce(&mut Worker) -> Result<(), Error> + Send + 'static) {
        drop(self.shared.push(None, job));
    }

    /// Returns the catalog, which reads blocks on the calling thread. That thread must be allowed to block.
    pub(super) fn catalog(&self) -> &Catalog {
        &self.shared.catalog
    }

    pub(super) fn cached(&self) -> &BlockCache {
        &self.shared.cached
    }

    /// The blocks that must not be deleted.
    pub(super) fn pins(&self) -> &Arc<Pins> {
        &self.shared.pins
    }

    /// For how long the current job has made no progress. Must be called every second.
    pub(crate) fn stuck_for(&self) -> Duration {
        self.watchdog.lock().stuck_for(*self.shared.pulse.0.lock(), Instant::now())
    }

    pub(crate) fn fatal(&self) -> &Fatal {
        &self.shared.fatal
    }
}

impl Slot {
    /// Queues the job. It runs even if the result is not awaited.
    pub(crate) fn start<T: Send + 'static>(
        self,
        job: impl FnOnce(&mut Worker) -> Result<T, Error> + Send + 'static,
    ) -> oneshot::Receiver<Result<T, Error>> {
        self.shared.push(Some(self.permit), job)
    }
}

impl Shared {
    fn push<T: Send + 'static>(
        self: &Arc<Self>,
        permit: Option<OwnedSemaphorePermit>,
        job: impl FnOnce(&mut Worker) -> Result<T, Error> + Send + 'static,
    ) -> oneshot::Receiver<Result<T, Error>> {
        let (reply, replied) = oneshot::channel();
        let fatal = self.fatal.clone();
        let job: Job = Box::new(move |worker| {
            let result = match fatal.reason() {
                Some(_) => Err(Error::Closed),
                None => caught(|| job(worker)),
            };
            if let Err(error) = &result
                && !matches!(error, Error::Closed)
            {
                fatal.report_error(error);
            }
            // The caller may have stopped waiting.
            drop(reply.send(result));
        });
        self.push_boxed(permit, job);
        replied
    }

    /// This function is not generic, so that it is compiled once and not for each job.
    fn push_boxed(self: &Arc<Self>, permit: Option<OwnedSemaphorePermit>, job: Job) {
        let mut queue = self.queue.lock();
        if !queue.closing {
            queue.jobs.push_back((job, permit));
            self.wake.notify_one();
        }
        drop(queue);
        if let Some(here) = &self.here
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            let shared = Arc::clone(self);
            let lag = (here.lag)();
            runtime.spawn(async move {
                tokio::time::sleep(lag).await;
                shared.run_queued();
            });
        }
    }

    /// Runs all waiting jobs on the calling thread.
    fn run_queued(&self) {
        let Some(here) = &self.here else { return };
        // A job must not start another job on the calling thread, because it would wait for this lock, which it holds itself. No existing
        // job does that.
        let mut worker = here.worker.lock();
        loop {
            let Some((job, permit)) = self.queue.lock().jobs.pop_front() else { break };
            drop(permit);
            job(&mut worker);
        }
        if self.fatal.reason().is_none()
            && worker.wants_sweep()
            && let Err(error) = caught(|| worker.sweep())
        {
            self.fatal.report_error(&error);
        }
    }

    fn run(&self, mut worker: Worker) {
        let mut swept = Instant::now();
        loop {
            let job = {
                let mut queue = self.queue.lock();
                loop {
                    if let Some((job, permit)) = queue.jobs.pop_front() {
                        drop(permit);
                        break Some(job);
                    }
                    if queue.closing {
                        return;
                    }
                    if !worker.wants_sweep() {
                        self.wake.wait(&mut queue);
                    } else if self.wake.wait_until(&mut queue, swept + SWEEP_EVERY).timed_out() {
                        break None;
                    }
                }
            };
            self.pulse.beat();
            let result = match job {
                Some(job) => {
                    job(&mut worker);
                    Ok(())
                }
                None if self.fatal.reason().is_some() => Ok(()),
                None => caught(|| worker.sweep()),
            };
            if let Err(error) = result {
                self.fatal.report_error(&error);
            }
            self.pulse.rest();
            if swept.elapsed() >= SWEEP_EVERY {
                swept = Instant::now();
            }
        }
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        self.shared.queue.lock().closing = true;
        self.shared.slots.close();
        self.shared.wake.notify_one();
        self.shared.run_queued();
        // Waits for the thread to end, except in two cases. If a job held the last handle, this code runs on that very thread. And after a
        // failure, sled may never return from its last flush.
        if let Some(thread) = self.thread.take()
            && thread.thread().id() != std::thread::current().id()
            && self.shared.fatal.reason().is_none()
        {
            // The thread reports its own failures.
            let _ = thread.join();
        }
    }
}

/// Turns a panic into an error, because sled panics on unexpected conditions. As after any other failure, the worker is not used
/// afterwards.
fn caught<T>(work: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or_default();
        Err(Error::io("the storage thread panicked", std::io::Error::other(text.to_string())))
    })
}

impl Worker {
    /// Opens the rows and the blocks, or creates them. Checks every row and the list of blocks.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if the blocks are older than the rows, or if sled reports damage; [`Error::Io`].
    pub(super) fn open(volume: &Arc<dyn Volume>, config: &StoreConfig) -> Result<Worker, Error> {
        let of_rows =
            Compacted::open(volume, config.rows_dir(), config.rows_cache_bytes, config.garbage_bytes)?;
        let mut rows = Rows::open(&of_rows.db, Layers::open(volume, config.layers_dir())?)?;
        rows.recover()?;
        let blocks = Segments::open(volume, config.blocks_dir())?;
        let puts = blocks.puts;
        if puts < rows.puts() {
            return Err(Error::corrupt(
                "the list of blocks",
                format!("it ends with put {puts}, and {} were made before the checkpoint", rows.puts()),
            ));
        }
        Ok(Worker {
            rows,
            blocks,
            cached: Arc::new(BlockCache::new(config.read_cache_bytes)),
            deletions: Deletions::default(),
            pins: Arc::default(),
            pulse: Arc::default(),
            volume: Arc::clone(volume),
            of_rows,
            spare_bytes: config.garbage_bytes / 8,
        })
    }

    /// Reports progress of the current job. A job without progress for a long time counts as a failed disk.
    pub(super) fn pulse(&self) {
        self.pulse.beat();
    }

    /// Returns a handle to report progress while the worker is borrowed.
    pub(super) fn pulse_handle(&self) -> Arc<Pulse> {
        Arc::clone(&self.pulse)
    }

    pub(super) fn sync_blocks(&mut self) -> Result<(), Error> {
        self.pulse();
        self.blocks.sync()
    }

    fn wants_sweep(&self) -> bool {
        self.rows.has_stale() || self.deletions.has_ready(&self.pins)
    }

    /// Deletes some of the unneeded data.
    pub(super) fn sweep(&mut self) -> Result<(), Error> {
        let deleted = self.rows.sweep(SWEEP_KEYS_MAX)?;
        self.delete_blocks(SWEEP_KEYS_MAX.saturating_sub(deleted));
        Ok(())
    }

    /// Deletes up to `max` unneeded blocks that no snapshot has. The next sync makes that durable.
    pub(super) fn delete_blocks(&mut self, max: usize) {
        for key in self.deletions.take_ready(&self.pins, max) {
            self.pulse();
            self.blocks.remove(&key);
            self.cached.remove(&key);
        }
    }

    /// Copies rows and blocks with much garbage to smaller files.
    ///
    /// # Errors
    /// [`Error`]. A database may then be closed, and the peer must stop.
    pub(super) fn compact_if_due(&mut self, garbage: Garbage) -> Result<(), Error> {
        let rows = &mut self.rows;
        let pulse = &self.pulse;
        if self.of_rows.is_due(garbage, || rows.live_bytes(|| pulse.beat()))? {
            rows.copy_to(&self.of_rows.begin_copy()?, || pulse.beat())?;
            self.of_rows.replace(|empty| rows.swap_database(empty))?;
            rows.use_copy(&self.of_rows.db)?;
            self.of_rows.clean_up()?;
        }
        let spare = self.spare_bytes;
        rows.merge_layers_if_due(garbage, spare, || pulse.beat())?;
        // Segments may have only an eighth of the garbage that is allowed for rows. This costs little, because segments are rewritten one
        // by one, beginning with the one that has the largest share of garbage.
        self.blocks.compact(|live| garbage.bytes_max(live) / 8 + spare, || pulse.beat())
    }
}
