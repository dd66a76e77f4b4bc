//! Keeps one connection for each node.
//!
//! ```text
//!            requested                 logged in
//!   absent ------------> dialling ------------------> ready
//!     ^                     | failed                    | lost, idle, closed, or the
//!     |                     v                           | endpoint changed and nobody uses it
//!     +--- expired ---- backing off <-------------------+ (backs off only if it lived a short time)
//! ```
//!
//! sshd reads the state of an account only at the login. So a connection on which the node refuses work is *stale*, and is
//! replaced after a pause that grows while the new ones are no better.

use std::collections::HashMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use rscaler_util::backoff::{pause, varied_pause};
use rscaler_util::erased::Erased;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, debug};

use super::connection::{Connection, Inner};
use super::dial::Dialer;
use super::endpoint::{Endpoint, Identity};
use super::error::Error;
use super::exec::{self, Request, Running, probe::Probe};
use super::host_keys::HostKeys;
use super::options::Options;
use super::reap::reap;
use super::shell::refusals::Refusals;
use super::shell::{CheckLimits, CheckOutput};
use super::state::{Marked, Orphans};
use rscaler_lease::awake::timeout;

/// The maximum number of jump hosts in a row.
const JUMPS_MAX: usize = 8;
/// A connection that lived shorter than this counts as a failed dial. Otherwise a server that closes each connection would be
/// dialled without pause.
const SHORT_LIFE: Duration = Duration::from_secs(5);

/// How long a released connection stays open without being used. Its checks are killed meanwhile, and its node may come back.
const RELEASED_IDLE: Duration = Duration::from_secs(30);

/// The longest pause between logins to a node that has no POSIX shell but runs its checks, such as a router.
const PLAIN_RELOGIN_MAX: Duration = Duration::from_secs(10 * 60);

/// Whether a dial can wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Urgency {
    /// After a failed dial, return its error until the backoff is over. For work that is repeated anyway, such as counters.
    Background,
    /// Dial now, even after a failure. For work that somebody waits for, such as commands.
    Now,
}

/// All connections of this peer. Cheap to clone.
// The inner `Arc` is for the futures that the pool spawns.
#[derive(Clone)]
pub struct Pool(Erased<Arc<Shared>>);

struct Shared {
    dialer: Arc<Dialer>,
    slots: Mutex<HashMap<Key, Slot>>,
    refusals: Refusals,
    shut_down: CancellationToken,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Key {
    /// A node, by the name that the caller gives it.
    Node(String),
    /// A jump host. All nodes behind it share it.
    Jump(Identity),
}

type DialResult = Option<Result<Arc<Inner>, Error>>;

struct Slot {
    identity: Identity,
    /// The endpoint of `identity`. If the same `Arc` is passed again, its identity need not be computed again.
    endpoint: Arc<Endpoint>,
    ready: Option<(Arc<Inner>, Instant)>,
    dialling: Option<Dialling>,
    failures: u32,
    /// After a failure: when to dial again, and the error.
    last_failure: Option<(Instant, Error)>,
    /// How many stale connections were replaced in a row.
    relogins: u32,
    /// Connections that were replaced, and are still in use.
    previous: Vec<Arc<Inner>>,
    orphans: Arc<Orphans>,
    /// Whether this peer no longer reads counters on the node. See [`Pool::release`].
    is_released: bool,
}

/// A dial that is about to start.
struct Dial {
    key: Key,
    identity: Identity,
    endpoint: Arc<Endpoint>,
    orphans: Arc<Orphans>,
    urgency: Urgency,
    depth: usize,
    cancel: CancellationToken,
}

/// A dial that is running.
struct Dialling {
    result: watch::Receiver<DialResult>,
    cancel: CancellationToken,
}

impl Slot {
    fn new(endpoint: &Arc<Endpoint>) -> Self {
        Self {
            identity: endpoint.identity(),
            endpoint: Arc::clone(endpoint),
            ready: None,
            dialling: None,
            failures: 0,
            last_failure: None,
            relogins: 0,
            previous: Vec::new(),
            orphans: Arc::default(),
            is_released: false,
        }
    }

    /// Whether the slot belongs to this endpoint.
    fn is_for(&mut self, endpoint: &Arc<Endpoint>) -> bool {
        if Arc::ptr_eq(&self.endpoint, endpoint) {
            return true;
        }
        let is_same = self.identity == endpoint.identity();
        if is_same {
            self.endpoint = Arc::clone(endpoint);
        }
        is_same
    }

    /// Closes all connections and cancels a running dial.
    fn close(&mut self) {
        self.ready.take().into_iter().for_each(|(inner, _)| inner.close());
        self.previous.drain(..).for_each(|inner| inner.close());
        self.cancel_dial();
    }

    /// Cancels a running dial. Callers that wait for it try again.
    fn cancel_dial(&mut self) {
        if let Some(dialling) = self.dialling.take() {
            dialling.cancel.cancel();
        }
    }

    /// Changes the endpoint. Work that runs on the old connection can finish.
    fn change(&mut self, endpoint: &Arc<Endpoint>) {
        self.cancel_dial();
        self.retire();
        // The orphaned processes are kept, because they run on the node whichever endpoint is used to reach it.
        let previous = std::mem::take(&mut self.previous);
        let orphans = Arc::clone(&self.orphans);
        *self = Slot { previous, orphans, ..Slot::new(endpoint) };
    }

    /// Takes the connection out of use. Work that runs on it can finish.
    fn retire(&mut self) {
        if let Some((inner, _)) = self.ready.take() {
            inner.close_when_unused();
            self.previous.push(inner);
        }
    }

    /// Retires a stale connection if its login was long enough ago.
    fn retire_if_stale(&mut self, urgency: Urgency, options: &Options) {
        let Some((inner, since)) = &self.ready else { return };
        if !inner.dialled.is_stale.load(Ordering::SeqCst) {
            return;
        }
        let min = options.backoff_min * 2;
        let max = if inner.runs_plain_checks.load(Ordering::SeqCst) {
            PLAIN_RELOGIN_MAX
        } else {
            options.backoff_max
        };
        let relogins = self.relogins.saturating_add(1);
        let age = since.elapsed();
        let wait = if urgency == Urgency::Now { min } else { pause(relogins, min, max) };
        if age >= wait {
            // Reset the count if the connection lasted much longer than the longest pause, because it then worked at first.
            self.relogins = if age > max * 2 { 0 } else { relogins };
            self.retire();
        }
    }

    fn failed(&mut self, error: Error, options: &Options) {
        self.failures = self.failures.saturating_add(1);
        let wait = varied_pause(self.failures, options.backoff_min, options.backoff_max);
        self.last_failure = Some((Instant::now() + wait, error));
    }

    /// Removes the connection if it has ended.
    fn drop_if_dead(&mut self, options: &Options) {
        if let Some((inner, since)) = &self.ready
            && !inner.is_usable()
        {
            let inner = inner.clone();
            let lived = since.elapsed();
            self.ready = None;
            inner.close();
            if lived < SHORT_LIFE {
                self.failed(inner.unreachable("the connection ended right after the login"), options);
            }
        }
    }
}

impl Pool {
    /// Creates an empty pool. The caller must run [`Pool::maintain`], and call [`Pool::shutdown`] at the end.
    pub fn new(options: Options, host_keys: Arc<dyn HostKeys>) -> Self {
        Self(Erased::new(Arc::new(Shared {
            dialer: Arc::new(Dialer::new(options, host_keys)),
            slots: Mutex::default(),
            refusals: Refusals::default(),
            shut_down: CancellationToken::new(),
        })))
    }

    /// Returns the connection to `node`. Dials if there is none, or if the existing one belongs to another endpoint. Concurrent
    /// callers share one dial. Takes at most the `dial_timeout` of the options. Cancel safe: the dial continues for the next
    /// caller. If another caller passes a new endpoint during the dial, all callers get the connection to the new endpoint.
    /// With [`Urgency::Now`] it also waits until the key of a new host can be recorded, which may take longer.
    ///
    /// # Errors
    /// All but [`Error::ConnectionLost`] and [`Error::Fenced`]; nothing was started.
    pub fn connection<'a>(
        &'a self,
        node: &'a str,
        endpoint: &'a Arc<Endpoint>,
        urgency: Urgency,
    ) -> BoxFuture<'a, Result<Connection, Error>> {
        Box::pin(async move {
            let connect = || Shared::connection(&self.0, Key::Node(node.to_owned()), endpoint, urgency, 0);
            if urgency == Urgency::Now { self.0.dialer.once_recorded(connect).await } else { connect().await }
        })
    }

    /// Calls [`Connection::run_check`] on the connection of `node`.
    pub async fn run_check(
        &self,
        node: &str,
        endpoint: &Arc<Endpoint>,
        script: &str,
        limit: Duration,
        limits: CheckLimits,
    ) -> Result<CheckOutput, Error> {
        self.connection(node, endpoint, Urgency::Background).await?.run_check(script, limit, limits).await
    }

    /// Calls [`Connection::exec`] on the connection of `node`.
    pub async fn exec(
        &self,
        node: &str,
        endpoint: &Arc<Endpoint>,
        request: Request,
    ) -> Result<Running, Error> {
        self.connection(node, endpoint, Urgency::Now).await?.exec(request).await
    }

    /// [`Connection::probe`] on the connection of `node`. A broken connection may only be noticed when it is used. The probe
    /// changes nothing, so it is then repeated on a new one.
    pub async fn probe(&self, node: &str, endpoint: &Arc<Endpoint>, token: &str) -> Result<Probe, Error> {
        match self.connection(node, endpoint, Urgency::Now).await?.probe(token).await {
            Err(Error::Unreachable { .. } | Error::ConnectionLost { .. }) => {
                self.connection(node, endpoint, Urgency::Now).await?.probe(token).await
            }
            answer => answer,
        }
    }

    /// Ends a command whose original connection was lost, using the current one. Returns whether the command has ended. After
    /// connecting, this takes slightly longer than the command's grace at most.
    ///
    /// # Errors
    /// Like [`Pool::connection`] and [`Pool::probe`]. The state of the command is then unknown.
    pub fn end<'a>(
        &'a self,
        node: &'a str,
        endpoint: &'a Arc<Endpoint>,
        command: &'a Marked,
    ) -> BoxFuture<'a, Result<bool, Error>> {
        Box::pin(async move {
            exec::end(&self.connection(node, endpoint, Urgency::Now).await?.inner, command).await
        })
    }

    /// Ends a command whose connection was lost as soon as there is a new connection to the node. [`Pool::maintain`] dials
    /// until then. Does not wait.
    pub fn end_when_back(&self, node: &str, endpoint: &Arc<Endpoint>, command: Marked) {
        let mut slots = self.0.slots.lock();
        let slot = slots.entry(Key::Node(node.to_owned())).or_insert_with(|| Slot::new(endpoint));
        slot.orphans.add_command(command);
        if let Some((inner, _)) = &slot.ready
            && inner.is_usable()
        {
            reap(inner);
        }
    }

    pub(super) fn dialer(&self) -> Result<&Arc<Dialer>, Error> {
        if self.0.shut_down.is_cancelled() { Err(Error::ShutDown) } else { Ok(&self.0.dialer) }
    }

    /// Closes the connection of `node` and forgets everything about it, including its backoff. Call this if the node was
    /// deleted or assigned to another peer. Running work on the node fails with [`Error::ConnectionLost`].
    pub fn close(&self, node: &str) {
        if let Some(mut slot) = self.0.slots.lock().remove(&Key::Node(node.to_owned())) {
            slot.close();
        }
    }

    /// The logins and uses of sudo that nodes have refused to checks. They outlast connections.
    pub fn refusals(&self) -> &Refusals {
        &self.0.refusals
    }

    /// Lets the next work on `node` log in anew, without a backoff. Running work keeps its connection.
    pub fn reconnect(&self, node: &str) {
        self.refusals().forget(node);
        if let Some(slot) = self.0.slots.lock().get_mut(&Key::Node(node.to_owned())) {
            let endpoint = Arc::clone(&slot.endpoint);
            let is_released = slot.is_released;
            slot.change(&endpoint);
            slot.orphans.hung_logins.forget();
            slot.is_released = is_released;
        }
    }

    /// Tells the pool that this peer no longer reads counters on `node`. Unless it reads them again, the connection is closed soon
    /// after its last use.
    pub fn release(&self, node: &str) {
        if let Some(slot) = self.0.slots.lock().get_mut(&Key::Node(node.to_owned())) {
            slot.is_released = true;
        }
    }

    /// The hop that a dial of `endpoint` waits for: the outermost jump host that is still being dialled, or else the host itself.
    pub fn awaited_hop<'a>(&self, endpoint: &'a Endpoint) -> &'a Endpoint {
        let jumps = std::iter::successors(endpoint.jump.as_deref(), |hop| hop.jump.as_deref());
        let mut awaited = endpoint;
        for jump in jumps {
            let key = Key::Jump(jump.identity());
            if self.0.slots.lock().get(&key).is_some_and(|slot| slot.dialling.is_some()) {
                awaited = jump;
            }
        }
        awaited
    }

    /// The number of open connections, including those to jump hosts.
    pub fn open_connections(&self) -> usize {
        let slots = self.0.slots.lock();
        slots.values().filter(|slot| slot.ready.as_ref().is_some_and(|(inner, _)| inner.is_usable())).count()
    }

    /// Closes idle connections, removes dead ones, and dials nodes on which a command must be ended, until the pool is shut down.
    pub fn maintain(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let options = &self.0.dialer.options;
            let mut tick =
                interval((options.idle_close / 10).clamp(Duration::from_millis(100), Duration::from_secs(5)));
            tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
            loop {
                tokio::select! {
                    biased;
                    () = self.0.shut_down.cancelled() => return,
                    _ = tick.tick() => {
                        self.0.sweep();
                        self.0.dial_for_orphans();
                    }
                }
            }
        })
    }

    /// Closes all connections and waits for them, at most 5 seconds. From now on all calls fail with [`Error::ShutDown`].
    pub async fn shutdown(&self) {
        self.0.shut_down.cancel();
        let slots: Vec<Slot> = self.0.slots.lock().drain().map(|(_, slot)| slot).collect();
        let mut ending = Vec::new();
        for mut slot in slots {
            ending.extend(slot.ready.iter().map(|(inner, _)| inner).chain(&slot.previous).cloned());
            slot.close();
        }
        let all_ended = async {
            while ending.iter().any(|inner| !inner.is_ended()) {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        if timeout(Duration::from_secs(5), all_ended).await.is_err() {
            debug!("some ssh connections did not end in time");
        }
    }
}

/// How often a caller tries again if its connection was closed before it could be used.
const RETRIES_MAX: u32 = 3;

impl Shared {
    fn connection<'a>(
        this: &'a Arc<Self>,
        key: Key,
        endpoint: &'a Arc<Endpoint>,
        urgency: Urgency,
        depth: usize,
    ) -> Pin<Box<dyn Future<Output = Result<Connection, Error>> + Send + 'a>> {
        Box::pin(async move {
            let mut endpoint = Arc::clone(endpoint);
            let mut retries = 0;
            loop {
                let mut result = match this.find_or_dial(&key, &endpoint, urgency, depth)? {
                    Lookup::Ready(connection) => return Ok(connection),
                    Lookup::Dialling(result) => result,
                };
                if let Ok(answered) = result.wait_for(Option::is_some).await
                    && let Some(dialled) = &*answered
                {
                    match dialled {
                        Ok(inner) if !inner.is_usable() && retries < RETRIES_MAX => retries += 1,
                        _ => return dialled.as_ref().map(Connection::from_inner).map_err(Clone::clone),
                    }
                }
                // The dial was cancelled: either the node has a new endpoint, or its connection was closed.
                if let Some(slot) = this.slots.lock().get(&key) {
                    endpoint = Arc::clone(&slot.endpoint);
                }
            }
        })
    }

    /// Returns the connection for `key` or the running dial. Starts a dial if there is neither.
    fn find_or_dial(
        self: &Arc<Self>,
        key: &Key,
        endpoint: &Arc<Endpoint>,
        urgency: Urgency,
        depth: usize,
    ) -> Result<Lookup, Error> {
        if self.shut_down.is_cancelled() {
            return Err(Error::ShutDown);
        }
        if depth > JUMPS_MAX {
            return Err(Error::Invalid(format!("more than {JUMPS_MAX} jump hosts in a row")));
        }
        let mut slots = self.slots.lock();
        let slot = slots.entry(key.clone()).or_insert_with(|| Slot::new(endpoint));
        if !slot.is_for(endpoint) {
            slot.change(endpoint);
        }
        slot.is_released &= urgency != Urgency::Background;
        slot.drop_if_dead(&self.dialer.options);
        slot.retire_if_stale(urgency, &self.dialer.options);
        if let Some((inner, _)) = &slot.ready {
            return Ok(Lookup::Ready(Connection::from_inner(inner)));
        }
        if let Some(dialling) = &slot.dialling {
            return Ok(Lookup::Dialling(dialling.result.clone()));
        }
        if let Some((until, error)) = &slot.last_failure
            && urgency == Urgency::Background
            && Instant::now() < *until
        {
            return Err(error.clone());
        }
        let (send, result) = watch::channel(None);
        let cancel = self.shut_down.child_token();
        slot.dialling = Some(Dialling { result: result.clone(), cancel: cancel.clone() });
        let dial = Dial {
            key: key.clone(),
            identity: slot.identity,
            endpoint: endpoint.clone(),
            orphans: slot.orphans.clone(),
            urgency,
            depth,
            cancel,
        };
        let this = self.clone();
        tokio::spawn(async move { this.dial(dial, send).await }.in_current_span());
        Ok(Lookup::Dialling(result))
    }

    async fn dial(self: Arc<Self>, dial: Dial, send: watch::Sender<DialResult>) {
        let limit = self.dialer.options.dial_timeout;
        let endpoint = &dial.endpoint;
        let dialled = tokio::select! {
            biased;
            () = dial.cancel.cancelled() => return,
            dialled = timeout(limit, self.reach(&dial)) => dialled.unwrap_or_else(|_| {
                let what = "connecting, with the wait for its turn (nothing was started)".to_owned();
                Err(Error::Timeout { host: endpoint.address(), what, after: limit })
            }),
        };
        if let Err(error) = &dialled {
            debug!(host = %endpoint.address(), %error, "dial failed");
        }
        {
            let mut slots = self.slots.lock();
            // The slot may have been closed or got another endpoint during the dial. This connection must not be used then.
            match slots.get_mut(&dial.key) {
                Some(slot) if slot.identity == dial.identity && !dial.cancel.is_cancelled() => {
                    slot.dialling = None;
                    match &dialled {
                        Ok(inner) => {
                            slot.ready = Some((inner.clone(), Instant::now()));
                            slot.failures = 0;
                            slot.last_failure = None;
                        }
                        Err(error) => slot.failed(error.clone(), &self.dialer.options),
                    }
                }
                _ => {
                    if let Ok(inner) = &dialled {
                        inner.close();
                    }
                    return;
                }
            }
        }
        if let Ok(inner) = &dialled {
            reap(inner);
        }
        let _ = send.send(Some(dialled));
    }

    async fn reach(self: &Arc<Self>, dial: &Dial) -> Result<Arc<Inner>, Error> {
        let endpoint = &dial.endpoint;
        let via = match &endpoint.jump {
            Some(jump) => {
                let key = Key::Jump(jump.identity());
                Some(Self::connection(self, key, jump, dial.urgency, dial.depth + 1).await?)
            }
            None => None,
        };
        let dialled = self.dialer.dial(endpoint, via.as_ref().map(Connection::dialled)).await?;
        Ok(Inner::new(endpoint.clone(), self.dialer.clone(), dialled, via, dial.orphans.clone()))
    }

    /// Dials the hosts that have orphaned commands. Otherwise this peer might never connect to them again, because another peer may
    /// read their counters.
    fn dial_for_orphans(self: &Arc<Self>) {
        let waiting: Vec<(Key, Arc<Endpoint>)> = (self.slots.lock().iter())
            .filter(|(_, slot)| slot.ready.is_none() && slot.orphans.has_commands())
            .map(|(key, slot)| (key.clone(), Arc::clone(&slot.endpoint)))
            .collect();
        for (key, endpoint) in waiting {
            // A dial that succeeds ends the orphans. After one that fails, the backoff decides when to try again.
            let _ = self.find_or_dial(&key, &endpoint, Urgency::Background, 0);
        }
    }

    fn sweep(&self) {
        let options = &self.dialer.options;
        self.slots.lock().retain(|_, slot| {
            slot.drop_if_dead(options);
            slot.previous.retain(|inner| !inner.is_ended());
            if let Some((inner, _)) = &slot.ready {
                inner.shells.close_spare();
                inner.spare.close_old();
                reap(inner);
                let idle_max =
                    if slot.is_released { RELEASED_IDLE.min(options.idle_close) } else { options.idle_close };
                if inner.idle_for() < idle_max {
                    return true;
                }
                // Close only this connection: commands may still run on those in `previous`.
                inner.close();
                slot.ready = None;
            }
            let is_backing_off = slot
                .last_failure
                .as_ref()
                .is_some_and(|(until, _)| Instant::now() < *until + options.backoff_max);
            slot.dialling.is_some()
                || is_backing_off
                || !slot.previous.is_empty()
                || slot.orphans.has_commands()
        });
    }
}

enum Lookup {
    Ready(Connection),
    Dialling(watch::Receiver<DialResult>),
}

#[cfg(test)]
#[path = "pool_test.rs"]
mod tests;
