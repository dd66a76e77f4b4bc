//! Checks that this peer's state is the same as the leader's.
//!
//! After a fixed number of entries, the changes to the state are passed to a separate thread, which updates a digest of the state. The
//! leader proposes its digest. Each peer compares it with its own digest of the same entry as soon as it has both. Until the next digest,
//! a peer also keeps a hash of each row, so that two peers with different states can find the rows that differ.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::engine::store::Error;
use rscaler_state::{StateDigest, Undigested, digests_differ};

/// How many digests are kept for comparison.
const DIGESTS_MAX: usize = 8;
/// How many digests may wait to be computed. If there are more, applying entries waits.
const JOBS_MAX: usize = 4;

/// The digest of the state after an entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Digest {
    /// The log index of the last entry that the digest covers.
    pub index: u64,
    /// [`rscaler_state::State::digest`] right after this entry.
    pub digest: [u8; 32],
}

/// Computes digests and compares them.
pub(crate) struct Comparer {
    /// The queue of the thread that computes digests. It is `None` if digests are computed on the calling thread.
    jobs: Option<SyncSender<Job>>,
    comparison: Arc<Comparison>,
}

/// The digests and row hashes. Shared with the code that proposes digests and the code that reports differences.
pub struct Comparison {
    rows: Mutex<DigestAt>,
    known: Mutex<KnownDigests>,
    newest: watch::Sender<Option<Digest>>,
    differs: watch::Sender<Option<u64>>,
}

#[derive(Default)]
struct DigestAt {
    /// The entry to which the hashes of the rows belong.
    index: u64,
    state: StateDigest,
}

#[derive(Default)]
struct KnownDigests {
    ours: VecDeque<Digest>,
    theirs: VecDeque<Digest>,
}

/// Reads the changes. Returns `None` if the state was replaced in the meantime.
pub(crate) type ReadUndigested = Box<dyn FnOnce() -> Option<Undigested> + Send>;

enum Job {
    /// Discards all earlier digests, and starts again from a state that was just loaded.
    Begin(ReadUndigested),
    Digest(u64, ReadUndigested),
}

impl Comparer {
    /// Starts to compute digests from a state that was just loaded. If `in_place` is true, they are computed on the calling thread.
    pub(crate) fn start(state: Option<ReadUndigested>, in_place: bool) -> Result<Comparer, Error> {
        let comparison = Arc::new(Comparison {
            rows: Mutex::default(),
            known: Mutex::default(),
            newest: watch::Sender::new(None),
            differs: watch::Sender::new(None),
        });
        let mut comparer = Comparer { jobs: None, comparison };
        if !in_place {
            let (jobs, queued) = sync_channel(JOBS_MAX);
            let shared = Arc::clone(&comparer.comparison);
            std::thread::Builder::new()
                .name("digest".to_string())
                .spawn(move || shared.run(queued))
                .map_err(|error| Error::io("starting the thread that digests the state", error))?;
            comparer.jobs = Some(jobs);
        }
        comparer.begin(state);
        Ok(comparer)
    }

    pub(crate) fn comparison(&self) -> &Arc<Comparison> {
        &self.comparison
    }

    /// Discards all earlier digests, and starts again from `state`.
    pub(crate) fn begin(&self, state: Option<ReadUndigested>) {
        self.push(state.map(Job::Begin));
    }

    /// Requests a digest after the entry at `index`. `changed` reads the changes since the last call.
    pub(crate) fn digest(&self, index: u64, changed: Option<ReadUndigested>) {
        self.push(changed.map(|changed| Job::Digest(index, changed)));
    }

    fn push(&self, job: Option<Job>) {
        let Some(job) = job else { return };
        match &self.jobs {
            // The thread ends only when `self` is dropped.
            Some(jobs) => drop(jobs.send(job)),
            None => self.comparison.take(job),
        }
    }

    /// Compares the leader's digest with this peer's digest of the same entry, as soon as that one is available. After a restart, this
    /// peer may never compute a digest of that entry.
    pub(crate) fn verify(&self, theirs: Digest) {
        self.comparison.note(theirs, |known| &mut known.theirs);
    }
}

impl Comparison {
    fn run(&self, jobs: Receiver<Job>) {
        for job in jobs {
            self.take(job);
        }
    }

    fn take(&self, job: Job) {
        match job {
            Job::Begin(read) => {
                let Some(state) = read() else { return };
                let mut kept = self.rows.lock();
                *kept = DigestAt::default();
                kept.state.absorb(state);
                *self.known.lock() = KnownDigests::default();
            }
            Job::Digest(index, read) => {
                let Some(changed) = read() else { return };
                let digest = {
                    let mut kept = self.rows.lock();
                    kept.state.absorb(changed);
                    kept.index = index;
                    Digest { index, digest: kept.state.finish() }
                };
                self.note(digest, |known| &mut known.ours);
                self.newest.send_replace(Some(digest));
            }
        }
    }

    fn note(&self, digest: Digest, side: impl Fn(&mut KnownDigests) -> &mut VecDeque<Digest>) {
        let mut known = self.known.lock();
        let kept = side(&mut known);
        kept.push_back(digest);
        if kept.len() > DIGESTS_MAX {
            kept.pop_front();
        }
        let find = |all: &VecDeque<Digest>| all.iter().find(|one| one.index == digest.index).copied();
        if let (Some(ours), Some(theirs)) = (find(&known.ours), find(&known.theirs))
            && digests_differ(&ours.digest, &theirs.digest)
        {
            self.differs.send_replace(Some(digest.index));
        }
    }

    /// The newest digest of the state, for the leader to propose ([`rscaler_command::Command::VerifyDigest`]).
    pub fn newest(&self) -> watch::Receiver<Option<Digest>> {
        self.newest.subscribe()
    }

    /// Reports the index of the entry after which this peer's state differed from the leader's. The value is `None` until a difference is
    /// found.
    pub fn differs(&self) -> watch::Receiver<Option<u64>> {
        self.differs.subscribe()
    }

    /// Returns keys and hashes of at most `max` rows after the key `after`, as they were at `index`. `None` if these
    /// hashes are no longer available.
    pub(crate) fn rows(&self, index: u64, after: &[u8], max: usize) -> Option<Vec<(Vec<u8>, u128)>> {
        let kept = self.rows.lock();
        (kept.index == index).then(|| kept.state.page(after, max))
    }
}
