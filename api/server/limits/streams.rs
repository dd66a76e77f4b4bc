//! Limits the open streams: watches, followed outputs, backups, puts and terminals. A stream ends when its caller loses the required
//! rights.
//!
//! ```text
//!   request, authenticated --> open --> [open stream] --> its own end
//!                               |            |
//!                     429, 503  v            +--> token deleted or expired, password changed, role taken away: at once
//! ```
//!
//! All streams of a caller count together, whichever login, browser tab or ticket opened them. Each caller has a limit, and the
//! last places are reserved for admins, so that other users cannot lock them out.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_handle::Handle;
use tokio::sync::{oneshot, watch};
use tokio_util::sync::CancellationToken;

use super::Limits;
use rscaler_access::{ADMINISTER, Permit};
use rscaler_types::Problem;

/// How often tokens are checked for having expired. Changes of tokens and users are checked at once.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// One in this many stream slots is reserved for admins.
const ADMINS_SHARE: usize = 8;

/// The streams that are open at this peer.
pub(crate) struct Streams {
    all_max: usize,
    of_one_max: usize,
    open: Mutex<Open>,
}

#[derive(Default)]
struct Open {
    next: u64,
    streams: BTreeMap<u64, Stream>,
}

struct Stream {
    permit: Permit,
    end: oneshot::Sender<Problem>,
}

/// An open stream. It counts until this is dropped.
pub(crate) struct Held {
    streams: Arc<Streams>,
    id: u64,
}

impl Drop for Held {
    fn drop(&mut self) {
        self.streams.open.lock().streams.remove(&self.id);
    }
}

impl Streams {
    /// At most half of the connections may be streams, so that other requests always get one.
    pub(crate) fn new(limits: &Limits) -> Streams {
        Streams {
            all_max: limits.streams_max.min(limits.connections_max / 2).max(1),
            of_one_max: limits.streams_per_caller_max.max(1),
            open: Mutex::default(),
        }
    }

    /// Opens a stream. The receiver gets the reason if the stream must end early.
    ///
    /// # Errors
    /// 429 if the caller has too many open streams, 503 if this peer has.
    pub(crate) fn open(
        self: &Arc<Self>,
        permit: Permit,
    ) -> Result<(Held, oneshot::Receiver<Problem>), Problem> {
        let mut open = self.open.lock();
        let caller = &permit.caller;
        let own = open.streams.values().filter(|other| other.permit.caller.actor == caller.actor).count();
        if own >= self.of_one_max {
            return Err(Problem::too_many_streams(format!(
                "{} has {own} streams open at this peer, as many as one caller may have: close some first. Streams are \
                 watches, followed outputs, backups, puts and terminals",
                caller.actor
            )));
        }
        let for_admins = if caller.has(ADMINISTER) { 0 } else { self.all_max / ADMINS_SHARE };
        if open.streams.len() >= self.all_max - for_admins {
            return Err(Problem::unavailable(
                "too many streams are open at this peer: ask another, or try again",
            ));
        }
        let (end, ended) = oneshot::channel();
        let id = open.next;
        open.next += 1;
        open.streams.insert(id, Stream { permit, end });
        Ok((Held { streams: Arc::clone(self), id }, ended))
    }

    /// Ends streams whose token no longer works or has lost the required role, until `closing` is cancelled.
    /// `credentials` signals changes of tokens and users.
    pub(crate) async fn run(
        &self,
        handle: &Handle,
        mut credentials: watch::Receiver<u64>,
        closing: &CancellationToken,
    ) {
        loop {
            tokio::select! {
                biased;
                () = closing.cancelled() => return,
                Ok(()) = credentials.changed() => {}
                () = tokio::time::sleep(CHECK_INTERVAL) => {}
            }
            self.review(handle);
        }
    }

    fn review(&self, handle: &Handle) {
        // Copy the permits, so that the two locks are never held at the same time.
        let permits: Vec<(u64, Permit)> = {
            let open = self.open.lock();
            open.streams.iter().map(|(id, stream)| (*id, stream.permit.clone())).collect()
        };
        if permits.is_empty() {
            return;
        }
        let refused: Vec<(u64, Problem)> = handle.read(|state| {
            permits.iter().filter_map(|(id, permit)| Some((*id, permit.check_again(state).err()?))).collect()
        });
        let mut open = self.open.lock();
        for (id, why) in refused {
            if let Some(stream) = open.streams.remove(&id) {
                tracing::info!(caller = %stream.permit.caller.actor, %why, "a stream is ended");
                // The stream may have ended in the meantime.
                let _ = stream.end.send(why);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_model::{Actor, Name};

    use rscaler_model::Role;

    use super::*;
    use rscaler_access::caller::Caller;
    use rscaler_access::{On, VIEW};

    fn permit(user: &str, role: Role) -> Permit {
        let name = Name::new(user).unwrap();
        Permit {
            caller: Caller::for_tests(Actor::User(name.clone()), role, name),
            right: VIEW,
            on: On::Everything,
            parameter: String::new(),
        }
    }

    #[test]
    fn nobody_takes_more_than_a_share_and_admins_find_room() {
        let limits = Limits { streams_max: 16, streams_per_caller_max: 6, ..Limits::default() };
        let streams = Arc::new(Streams::new(&limits));
        let open = |user: &str, role| streams.open(permit(user, role)).map(|(held, _)| held);
        let mut held = Vec::new();
        let mut fill = |user: &str, role| loop {
            match open(user, role) {
                Ok(one) => held.push(one),
                Err(problem) => return (held.len(), problem.status, problem.detail),
            }
        };
        let (open_now, status, detail) = fill("ada", Role::Viewer);
        assert_eq!((open_now, status), (6, 429));
        assert!(detail.contains("ada has 6 streams") && detail.contains("close some"), "{detail}");
        assert_eq!(fill("bob", Role::Operator).0, 12);
        let (open_now, status, _) = fill("eve", Role::Viewer);
        assert_eq!((open_now, status), (14, 503), "the last two are for admins");
        assert_eq!(fill("root", Role::Admin).0, 16);

        held.remove(0);
        assert_eq!(open("ada", Role::Viewer).err().map(|problem| problem.status), Some(503));
        held.truncate(3);
        assert!(open("eve", Role::Viewer).is_ok());
        drop(held);
        assert!(streams.open.lock().streams.is_empty());
    }

    #[test]
    fn streams_leave_connections_for_other_requests() {
        let limits = Limits { connections_max: 16, ..Limits::default() };
        assert_eq!(Streams::new(&limits).all_max, 8);
    }
}
