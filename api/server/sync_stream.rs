//! Makes streams `Sync`, which warp requires of bodies.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures::Stream;
use parking_lot::Mutex;

/// A stream in a mutex. The mutex is never locked, because streams are only polled through `&mut`.
pub(crate) struct SyncStream<S>(Mutex<S>);

impl<S> SyncStream<S> {
    pub(crate) fn new(stream: S) -> SyncStream<S> {
        SyncStream(Mutex::new(stream))
    }
}

impl<S: Stream + Unpin> Stream for SyncStream<S> {
    type Item = S::Item;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<S::Item>> {
        Pin::new(self.0.get_mut()).poll_next(cx)
    }
}
