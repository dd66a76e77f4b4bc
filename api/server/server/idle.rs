//! Keeps track of idle connections. If there are too many connections, the one that has been idle for the longest time
//! is closed. So idle connections never keep new clients out.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::{Buf, Bytes};
use hyper::body::{Body, Frame, SizeHint};
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::limits::rates::network;
use crate::limits::response_budget::Charge;

/// The idle connections, ordered by when they became idle. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct Idle(Arc<Mutex<IdleConnections>>);

#[derive(Default)]
struct IdleConnections {
    next: u64,
    connections: BTreeMap<u64, (IpAddr, CancellationToken)>,
}

impl Idle {
    /// Adds a new connection. It is idle until the head of its first request has arrived.
    pub(super) fn enter(&self, address: IpAddr) -> Arc<ConnectionActivity> {
        let cut = CancellationToken::new();
        let whose = network(address);
        let place = self.insert(whose, cut.clone());
        let work = Mutex::new(ActivityState { requests: 0, since: Instant::now(), place });
        Arc::new(ConnectionActivity { idle: self.clone(), whose, cut, work })
    }

    /// Closes the connection that has been idle for the longest time. Returns whether there was one.
    pub(super) fn cut_one(&self) -> bool {
        let longest = self.0.lock().connections.pop_first();
        longest.is_some_and(|(_, (_, cut))| {
            cut.cancel();
            true
        })
    }

    /// Closes the longest idle connection of one address. This searches all idle connections, so call it only if the address has too many.
    pub(super) fn cut_one_of(&self, address: IpAddr) -> bool {
        let mut waiting = self.0.lock();
        let wanted = network(address);
        let longest = waiting.connections.iter().find(|(_, (whose, _))| *whose == wanted);
        let Some(place) = longest.map(|(place, _)| *place) else { return false };
        waiting.connections.remove(&place).is_some_and(|(_, cut)| {
            cut.cancel();
            true
        })
    }

    fn insert(&self, whose: IpAddr, cut: CancellationToken) -> u64 {
        let mut waiting = self.0.lock();
        let place = waiting.next;
        waiting.next += 1;
        waiting.connections.insert(place, (whose, cut));
        place
    }

    fn remove(&self, place: u64) {
        self.0.lock().connections.remove(&place);
    }
}

/// Tracks whether one open connection is busy or idle.
pub(super) struct ConnectionActivity {
    idle: Idle,
    whose: IpAddr,
    cut: CancellationToken,
    work: Mutex<ActivityState>,
}

struct ActivityState {
    /// The number of requests whose answers have not been read completely.
    requests: usize,
    /// When the connection became idle.
    since: Instant,
    /// The key of the connection among the idle ones, if it is idle.
    place: u64,
}

impl ConnectionActivity {
    /// Starts a request. It ends when the returned value is dropped.
    pub(super) fn begin(self: &Arc<Self>) -> Busy {
        let mut work = self.work.lock();
        work.requests += 1;
        if work.requests == 1 {
            self.idle.remove(work.place);
        }
        Busy(Arc::clone(self))
    }

    /// Completes when the connection must be closed: to make room for others, or because it has been idle for
    /// `longest`.
    pub(super) async fn over(&self, longest: Duration) {
        loop {
            let until = {
                let work = self.work.lock();
                let begin = if work.requests == 0 { work.since } else { Instant::now() };
                begin + longest
            };
            if until <= Instant::now() {
                return;
            }
            tokio::select! {
                biased;
                () = self.cut.cancelled() => return,
                () = tokio::time::sleep_until(until) => {}
            }
        }
    }
}

impl Drop for ConnectionActivity {
    fn drop(&mut self) {
        self.idle.remove(self.work.get_mut().place);
    }
}

/// A request that has not ended.
pub(super) struct Busy(Arc<ConnectionActivity>);

impl Drop for Busy {
    fn drop(&mut self) {
        let activity = &self.0;
        let mut work = activity.work.lock();
        work.requests -= 1;
        if work.requests == 0 {
            work.since = Instant::now();
            work.place = activity.idle.insert(activity.whose, activity.cut.clone());
        }
    }
}

/// Counted answers are passed on in pieces of this size. So the rest stays in this buffer, where it is counted, and not
/// in those of hyper.
const PIECE_BYTES: usize = 64 << 10;

/// The body of an answer. The request ends when the client has read all of it.
pub(super) struct TrackedBody<B> {
    body: B,
    /// The part that was read from `body`, but not passed on yet.
    rest: Bytes,
    charge: Option<Arc<Charge>>,
    _busy: Busy,
}

impl<B> TrackedBody<B> {
    pub(super) fn new(body: B, busy: Busy, charge: Option<Arc<Charge>>) -> TrackedBody<B> {
        TrackedBody { body, rest: Bytes::new(), charge, _busy: busy }
    }
}

impl<B: Body<Data = Bytes> + Unpin> Body for TrackedBody<B> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        if self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(cx)) {
                Some(Ok(frame)) if self.charge.is_some() => match frame.into_data() {
                    Ok(data) => self.rest = data,
                    Err(frame) => return Poll::Ready(Some(Ok(frame))),
                },
                other => return Poll::Ready(other),
            }
        }
        // Copy the piece, because a slice would keep the whole original buffer in memory.
        let piece = Bytes::copy_from_slice(&self.rest[..self.rest.len().min(PIECE_BYTES)]);
        self.rest.advance(piece.len());
        if self.rest.is_empty() {
            self.rest = Bytes::new();
        }
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let mut hint = self.body.size_hint();
        let rest = self.rest.len() as u64;
        match hint.exact() {
            Some(exact) => SizeHint::with_exact(exact + rest),
            None => {
                hint.set_lower(hint.lower() + rest);
                hint
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONGEST: Duration = Duration::from_secs(60);
    const HERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);
    const THERE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));

    #[tokio::test(start_paused = true)]
    async fn an_address_makes_room_for_itself() {
        let idle = Idle::default();
        let here = idle.enter(HERE);
        let there = idle.enter(THERE);
        assert!(idle.cut_one_of(THERE) && !idle.cut_one_of(THERE));
        assert!(there.cut.is_cancelled() && !here.cut.is_cancelled());
    }

    #[tokio::test(start_paused = true)]
    async fn the_connection_that_is_idle_for_longest_makes_room() {
        let idle = Idle::default();
        let first = idle.enter(HERE);
        let second = idle.enter(HERE);
        let third = idle.enter(HERE);
        drop(first.begin());
        let busy = second.begin();
        assert!(idle.cut_one());
        third.over(LONGEST).await;
        assert!(!first.cut.is_cancelled() && !second.cut.is_cancelled());
        assert!(idle.cut_one());
        assert!(first.cut.is_cancelled());
        assert!(!idle.cut_one(), "what is busy is not cut");
        drop(busy);
        drop(second);
        assert!(!idle.cut_one(), "what is gone is not cut");
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_is_over_once_it_has_been_idle_for_long() {
        let idle = Idle::default();
        let connection = idle.enter(HERE);
        let busy = connection.begin();
        assert!(tokio::time::timeout(LONGEST * 5, connection.over(LONGEST)).await.is_err());
        drop(busy);
        let begun = Instant::now();
        connection.over(LONGEST).await;
        assert!(begun.elapsed() >= LONGEST);
    }
}
