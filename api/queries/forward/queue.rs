//! The requests that wait for one store, oldest first.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use parking_lot::Mutex;
use rscaler_model::RemoteStore;
use tokio::sync::Notify;

use crate::batch::{Batch, Lane};
use crate::spool::{Journal, Spool, SpoolPlace, Spooled};

/// Limit (Remote stores): The size of the compressed samples that a peer queues for one remote store, in memory and on disk. At the limit, the oldest samples
/// are dropped.
pub(crate) const BYTES_MAX: usize = if cfg!(test) { 256 << 10 } else { 256 << 20 };
/// A request is complete with this many bytes before compression, which are about 7,000 samples.
const REQUEST_BYTES: usize = 1 << 20;

pub(crate) struct Queue {
    /// The store's current configuration. If its address is corrected, the waiting requests go to the new address.
    pub(crate) store: Mutex<Arc<RemoteStore>>,
    /// Wakes the sender when a request is complete.
    pub(crate) filled: Notify,
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Open {
    bytes: Vec<u8>,
    samples: u64,
    journal: Option<Journal>,
    /// How many of the bytes were offered to the journal.
    journalled: usize,
}

#[derive(Default)]
struct Inner {
    /// The requests that are being filled, keyed by counter, lane, and whether their samples have the expected time.
    open: BTreeMap<(Arc<str>, Lane, bool), Open>,
    requests: VecDeque<Request>,
    status: Status,
    spool: Option<Spool>,
}

pub(crate) struct Request {
    pub(crate) body: Bytes,
    samples: u64,
    file: Option<Spooled>,
}

/// Statistics of a queue since the peer started.
#[derive(Clone, Default)]
pub(crate) struct Status {
    pub(crate) sent: u64,
    pub(crate) waiting: u64,
    pub(crate) overflowed: u64,
    pub(crate) refused: u64,
    pub(crate) invalid: u64,
    pub(crate) retries: u64,
    /// The compressed size of the complete requests that wait, and of the one that is being sent.
    pub(crate) bytes: usize,
    /// Why the last request has failed, if it has.
    pub(crate) failure: Option<String>,
    /// Why the newest samples have no copy on disk, if they have none.
    pub(crate) spool_failure: Option<String>,
    /// When and why samples were last dropped.
    pub(crate) loss: Option<(Instant, String)>,
}

impl Queue {
    pub(crate) fn new(store: Arc<RemoteStore>) -> Queue {
        Queue { store: Mutex::new(store), filled: Notify::new(), inner: Mutex::default() }
    }

    /// Gives the queue a copy on disk, and fills it with what an earlier process has left there.
    pub(crate) fn spooled(mut self, place: &SpoolPlace, store: &str) -> Queue {
        let (spool, left) = Spool::open(place, store);
        let inner = self.inner.get_mut();
        inner.spool = Some(spool);
        for left in left {
            inner.status.waiting += left.samples;
            inner.status.bytes += left.body.len();
            inner.requests.push_back(Request {
                body: left.body.into(),
                samples: left.samples,
                file: Some(left.file),
            });
        }
        self
    }

    /// Queues samples. When this returns, they are also in the spool.
    pub(crate) fn push(&self, counter: &Arc<str>, batch: &Batch) {
        let mut inner = self.inner.lock();
        if batch.invalid > 0 {
            inner.status.invalid += batch.invalid;
            inner.note_loss(
                "samples were over 5 minutes ahead, or had labels with one name once they are escaped",
            );
        }
        for series in &batch.series {
            inner.status.waiting += series.samples;
            let open = inner.open.entry((Arc::clone(counter), batch.lane, series.is_timely)).or_default();
            open.bytes.extend_from_slice(&batch.bytes[series.whole.clone()]);
            open.samples += series.samples;
            if open.bytes.len() >= REQUEST_BYTES {
                inner.seal(|own, lane| own == &**counter && lane == batch.lane);
                self.filled.notify_one();
            }
        }
        for is_timely in [true, false] {
            inner.journal(&(Arc::clone(counter), batch.lane, is_timely));
        }
    }

    /// Completes the requests that are being filled, even if they have only a few samples.
    pub(crate) fn seal(&self) {
        self.inner.lock().seal(|_, _| true);
    }

    /// How many complete requests wait.
    pub(crate) fn complete(&self) -> usize {
        self.inner.lock().requests.len()
    }

    /// The oldest complete request. Its samples count as waiting until it is [settled](Queue::settle).
    pub(crate) fn pop(&self) -> Option<Request> {
        self.inner.lock().requests.pop_front()
    }

    pub(crate) fn note_retry(&self, why: String) {
        let status = &mut self.inner.lock().status;
        (status.retries, status.failure) = (status.retries + 1, Some(why));
    }

    pub(crate) fn settle(&self, request: &Request, refusal: Option<String>) {
        let mut inner = self.inner.lock();
        inner.release(request);
        if let Some(why) = &refusal {
            inner.status.refused += request.samples;
            inner.note_loss(why);
        } else {
            inner.status.sent += request.samples;
        }
        inner.status.failure = refusal;
    }

    /// Drops the request that is being sent, because the queue is full and it is the oldest.
    pub(crate) fn overflow(&self, request: &Request) {
        self.inner.lock().overflow(request);
    }

    pub(crate) fn status(&self) -> Status {
        self.inner.lock().status.clone()
    }
}

impl Inner {
    /// Appends the new bytes of an open request to its file.
    fn journal(&mut self, key: &(Arc<str>, Lane, bool)) {
        let (Some(spool), Some(open)) = (&mut self.spool, self.open.get_mut(key)) else { return };
        let new = &open.bytes[std::mem::replace(&mut open.journalled, open.bytes.len())..];
        let written = match &mut open.journal {
            Some(journal) => journal.append(new),
            None => spool.begin().and_then(|journal| open.journal.insert(journal).append(&open.bytes)),
        };
        if written.is_err() {
            // A file with a gap can't be read, so the next samples begin a new one.
            open.journal.take().into_iter().for_each(|journal| journal.close().delete());
        }
        self.status.spool_failure = written.err().map(|error| error.to_string());
    }

    fn seal(&mut self, is_meant: impl Fn(&str, Lane) -> bool) {
        for (_, open) in self.open.extract_if(.., |(counter, lane, _), _| is_meant(counter, *lane)) {
            let body = snap::raw::Encoder::new().compress_vec(&open.bytes).expect("Snappy takes up to 4 GiB");
            self.status.bytes += body.len();
            // The body is copied, because the vector's capacity is for the worst case and may be many times its length.
            let body = Bytes::copy_from_slice(&body);
            let stored = self.spool.as_mut().map(|spool| spool.store(&body, open.samples)).transpose();
            self.status.spool_failure = stored.as_ref().err().map(ToString::to_string);
            open.journal.into_iter().for_each(|journal| journal.close().delete());
            self.requests.push_back(Request { body, samples: open.samples, file: stored.ok().flatten() });
        }
        while self.status.bytes > BYTES_MAX
            && let Some(oldest) = self.requests.pop_front()
        {
            self.overflow(&oldest);
        }
    }

    fn overflow(&mut self, request: &Request) {
        self.release(request);
        self.status.overflowed += request.samples;
        self.note_loss("the queue was full");
    }

    fn release(&mut self, request: &Request) {
        request.file.iter().for_each(Spooled::delete);
        self.status.waiting -= request.samples;
        self.status.bytes -= request.body.len();
    }

    fn note_loss(&mut self, why: &str) {
        self.status.loss = Some((Instant::now(), why.to_string()));
    }
}

#[cfg(test)]
pub(crate) mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    pub(crate) fn store(url: &str) -> RemoteStore {
        let (counters, keep, tenant, username, password, token, ca) = Default::default();
        RemoteStore { url: url.to_string(), counters, keep, tenant, username, password, token, ca }
    }

    #[test]
    fn samples_with_odd_times_can_not_take_others_with_them() {
        const HOUR: i64 = 3_600_000;
        let queue = Queue::new(store("").into());
        let mut batch = Batch::of(&["a", "b"], 3 * HOUR);
        batch.add(crate::Source::default(), "old", [(0, 1.0)]);
        batch.add(crate::Source::default(), "ahead", [(5 * HOUR, 1.0)]);
        queue.push(&"linux".into(), &batch);
        queue.seal();
        let requests: Vec<_> = std::iter::from_fn(|| queue.pop()).map(|request| request.samples).collect();
        assert_eq!((requests, queue.status().invalid), (vec![1, 2], 1));
    }

    #[test]
    fn clients_can_not_take_readings_or_each_other_with_them() {
        let queue = Queue::new(store("").into());
        let of = |count| Batch::of(&["m"; 3][..count], 5);
        for batch in [of(1).sent_by("token/a"), of(2).sent_by("token/b"), of(3), of(3)] {
            queue.push(&"linux".into(), &batch);
        }
        queue.seal();
        let mut requests: Vec<_> =
            std::iter::from_fn(|| queue.pop()).map(|request| request.samples).collect();
        requests.sort_unstable();
        assert_eq!(requests, [1, 2, 6]);
    }

    #[test]
    fn no_counter_shares_a_request_with_another() {
        let queue = Queue::new(store("").into());
        ["linux", "shop", "linux"]
            .into_iter()
            .for_each(|counter| queue.push(&counter.into(), &Batch::of(&["m"], 5)));
        queue.seal();
        assert_eq!(
            std::iter::from_fn(|| queue.pop()).map(|request| request.samples).collect::<Vec<_>>(),
            [2, 1]
        );
    }

    #[test]
    fn a_full_queue_drops_its_oldest_samples_and_counts_them() {
        let queue = Queue::new(store("").into());
        let metric = "m".repeat(200);
        (0..50_000).for_each(|at| queue.push(&"linux".into(), &Batch::of(&[&metric], at)));
        queue.seal();
        let status = queue.status();
        assert!(status.bytes <= BYTES_MAX && status.overflowed > 0 && status.loss.is_some());
        assert_eq!(status.waiting + status.overflowed, 50_000);
        let plain = |request: Request| snap::raw::Decoder::new().decompress_vec(&request.body).unwrap();
        let newest = (status.overflowed as i64..50_000).flat_map(|at| Batch::of(&[&metric], at).bytes);
        assert!(std::iter::from_fn(|| queue.pop()).flat_map(plain).eq(newest));
    }
}
