//! What request handlers have access to: the control plane, and services that the surrounding peer provides.

use std::num::NonZeroU32;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::Stream;
use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use parking_lot::Mutex;
use rscaler_forward::Forwarder;
use rscaler_handle::Handle;
use rscaler_model::{Credential, Kind, Name, Secret, Spec, Timestamp};
use rscaler_state::State;
use rscaler_types::Problem;
use tokio::sync::{Semaphore, broadcast::error::RecvError};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::changes::Ring;
use crate::failed_logins::LoginFailures;
use crate::guessed_names::GuessedNames;
pub use crate::limits::Limits;
use crate::limits::bodies::Bodies;
use crate::limits::fair::FairSemaphore;
use crate::limits::rates::Limiter;
use crate::limits::response_budget::ResponseBudget;
use crate::limits::streams::Streams;
use crate::lost_samples::LostSamples;
use crate::metrics::Metrics;
use crate::node_access::NodeAccess;
use crate::pushers::Pushers;
use crate::puts::Puts;
use crate::refusals::RefusedRequests;

/// The bytes of a backup.
pub type CopyStream = Pin<Box<dyn Stream<Item = std::io::Result<Bytes>> + Send>>;

/// Creates consistent backups of the control plane.
#[async_trait::async_trait]
pub trait Backup: Send + Sync + 'static {
    /// Starts a backup of the present state.
    ///
    /// # Errors
    /// Why no backup is possible now, as a message for the client.
    async fn begin(&self) -> Result<CopyStream, String>;

    /// Starts a backup of what this peer has, even without a majority.
    ///
    /// # Errors
    /// Like [`Backup::begin`].
    async fn begin_stale(&self) -> Result<CopyStream, String> {
        self.begin().await
    }
}

/// A part of the peer that can be unable to serve requests.
pub trait Readiness: Send + Sync + 'static {
    /// The name of the part, such as `disk`.
    fn layer(&self) -> &'static str;
    /// Why it cannot serve requests; `None` if it can.
    fn problem(&self) -> Option<String>;
}

/// Services that the surrounding peer provides to the API.
pub struct Hooks {
    /// Creates the backups for `GET /api/v1/backup`.
    pub backup: Arc<dyn Backup>,
    /// The parts of the peer that `/readyz` checks.
    pub readiness: Vec<Arc<dyn Readiness>>,
    /// Connects to hosts for `/api/v1/nodes/{name}/ssh` and `/terminal`.
    pub nodes: Arc<dyn NodeAccess>,
}

/// When readiness was last checked, and the layers that were not ready with their reasons.
type Readied = (Instant, Result<(), Vec<(String, String)>>);

/// What request handlers have access to. Cheap to clone.
#[derive(Clone)]
pub struct Context {
    inner: Arc<Inner>,
}

struct Inner {
    handle: Handle,
    hooks: Hooks,
    forwarder: Option<Forwarder>,
    limits: Limits,
    limiter: Limiter,
    metrics: Metrics,
    ring: Arc<Ring>,
    puts: Arc<Puts>,
    streams: Arc<Streams>,
    response_budget: Arc<ResponseBudget>,
    login_failures: LoginFailures,
    refusals: RefusedRequests,
    lost_samples: LostSamples,
    pushers: Pushers,
    guessed_names: GuessedNames,
    hashing: Arc<Semaphore>,
    bodies: Arc<Bodies>,
    parsing: FairSemaphore,
    queries: FairSemaphore,
    warnings_of_agents: DefaultKeyedRateLimiter<String>,
    /// The last result of `/readyz`. It is reused for a short time, so that frequent probes do not each ask the leader.
    ready: Mutex<Option<Readied>>,
    closing: CancellationToken,
}

/// Maximum number of password hashes computed at the same time. Each takes 19 MiB and about 20 ms of a core.
const HASHING_MAX: usize = 2;
/// Maximum number of bodies with many documents that are parsed at the same time. Each may take a core and about 100 MB
/// for a second.
const PARSING_MAX: usize = 2;
/// Limit (Queries): The number of queries that a peer evaluates at once. One user or token may use half of them. Further queries wait.
///
/// Each may take a core and about 100 MB.
const QUERIES_MAX: usize = 4;
/// How long [`Context::wait_for`] waits at most.
const CATCH_UP_MAX: Duration = Duration::from_secs(5);
/// How far the replicated clock can be behind: one step of the clock, and the time to commit it.
const STEP_MAX: Duration = Duration::from_secs(2);

impl Context {
    /// Creates the context of one peer.
    pub fn new(handle: Handle, hooks: Hooks, limits: Limits) -> Context {
        Context::forwarding(handle, hooks, limits, None, Pushers::default())
    }

    /// Like [`Context::new`]. If there is a forwarder, the samples that agents send are also forwarded to remote stores.
    pub fn forwarding(
        handle: Handle,
        hooks: Hooks,
        limits: Limits,
        forwarder: Option<Forwarder>,
        pushers: Pushers,
    ) -> Context {
        let ring = Arc::new(Ring::new(handle.applied()));
        Context {
            inner: Arc::new(Inner {
                handle,
                hooks,
                forwarder,
                limiter: Limiter::new(&limits),
                metrics: Metrics::new(),
                ring,
                puts: Arc::default(),
                streams: Arc::new(Streams::new(&limits)),
                response_budget: Arc::new(ResponseBudget::new(&limits)),
                login_failures: LoginFailures::default(),
                refusals: RefusedRequests::default(),
                lost_samples: LostSamples::default(),
                pushers,
                guessed_names: GuessedNames::default(),
                hashing: Arc::new(Semaphore::new(HASHING_MAX)),
                bodies: Bodies::new(limits.bodies_bytes_max),
                parsing: FairSemaphore::new(PARSING_MAX, PARSING_MAX / 2),
                queries: FairSemaphore::new(QUERIES_MAX, QUERIES_MAX / 2),
                warnings_of_agents: RateLimiter::keyed(Quota::per_minute(NonZeroU32::MIN)),
                ready: Mutex::new(None),
                closing: CancellationToken::new(),
                limits,
            }),
        }
    }

    /// Reads the replicated state and submits commands to it.
    pub fn handle(&self) -> &Handle {
        &self.inner.handle
    }

    /// The metrics that `/metrics` returns. The peer adds its own.
    pub fn metrics(&self) -> &Metrics {
        &self.inner.metrics
    }

    /// The text of the credential in a field of an object, without the line end that a file may have given it.
    pub(crate) fn open_credential(
        &self,
        state: &State,
        (kind, name, field): (Kind, &Name, &str),
        credential: &Credential,
    ) -> Result<String, Problem> {
        let (path, sealed) = match credential {
            Credential::Sealed(sealed) => (Spec::credential_path(kind, name, field), sealed),
            Credential::Secret(secret) => {
                let stored = state.spec(Kind::Secret, secret).and_then(Spec::get::<Secret>);
                (
                    Secret::path(secret),
                    &stored.ok_or_else(|| Problem::not_found(Kind::Secret, secret))?.sealed,
                )
            }
        };
        let opened =
            self.handle().keyring().open(&path, sealed).map_err(|error| Problem::internal(&error))?;
        Ok(rscaler_util::text::decode_lossy(&opened).trim().to_string())
    }

    pub(crate) fn forwarder(&self) -> Option<&Forwarder> {
        self.inner.forwarder.as_ref()
    }

    pub(crate) fn hooks(&self) -> &Hooks {
        &self.inner.hooks
    }

    pub(crate) fn limits(&self) -> &Limits {
        &self.inner.limits
    }

    pub(crate) fn limiter(&self) -> &Limiter {
        &self.inner.limiter
    }

    pub(crate) fn ring(&self) -> &Arc<Ring> {
        &self.inner.ring
    }

    pub(crate) fn puts(&self) -> &Arc<Puts> {
        &self.inner.puts
    }

    pub(crate) fn streams(&self) -> &Arc<Streams> {
        &self.inner.streams
    }

    pub(crate) fn response_budget(&self) -> &Arc<ResponseBudget> {
        &self.inner.response_budget
    }

    pub(crate) fn login_failures(&self) -> &LoginFailures {
        &self.inner.login_failures
    }

    pub(crate) fn pushers(&self) -> &Pushers {
        &self.inner.pushers
    }

    pub(crate) fn lost_samples(&self) -> &LostSamples {
        &self.inner.lost_samples
    }

    pub(crate) fn guessed_names(&self) -> &GuessedNames {
        &self.inner.guessed_names
    }

    pub(crate) fn refusals(&self) -> &RefusedRequests {
        &self.inner.refusals
    }

    pub(crate) fn hashing(&self) -> &Arc<Semaphore> {
        &self.inner.hashing
    }

    pub(crate) fn bodies(&self) -> &Arc<Bodies> {
        &self.inner.bodies
    }

    pub(crate) fn parsing(&self) -> &FairSemaphore {
        &self.inner.parsing
    }

    /// Whether a warning about this sender's samples may be logged now. One is allowed each minute.
    pub(crate) fn may_warn_of_agent(&self, sender: String) -> bool {
        let warnings = &self.inner.warnings_of_agents;
        warnings.check_key(&sender).inspect(|()| warnings.retain_recent()).is_ok()
    }

    pub(crate) fn queries(&self) -> &FairSemaphore {
        &self.inner.queries
    }

    /// Cancelled when the server shuts down; ends streams and background loops.
    pub(crate) fn closing(&self) -> &CancellationToken {
        &self.inner.closing
    }

    pub(crate) fn ready_cache(&self) -> &Mutex<Option<Readied>> {
        &self.inner.ready
    }

    /// Returns the time of the replicated clock, or this machine's time if the replicated clock has not ticked yet.
    pub(crate) fn now(&self) -> Timestamp {
        let replicated = self.inner.handle.read(|state| state.clock().wall);
        if replicated.0 > 0 { replicated } else { Timestamp(jiff::Timestamp::now().as_millisecond()) }
    }

    /// The present time to the millisecond. The replicated clock moves in steps of up to a third of a second, so all
    /// events within a step would seem to happen at the same time.
    pub(crate) fn now_exactly(&self) -> Timestamp {
        let replicated = self.now();
        let latest = self.now_at_latest();
        if latest.since(replicated) <= STEP_MAX { latest } else { replicated }
    }

    /// The latest time that it can be now. The replicated clock stands still while the control plane cannot commit, so
    /// the clock of this machine counts if it is later. If that clock was ahead of the others when they were last
    /// compared, the difference is subtracted.
    pub(crate) fn now_at_latest(&self) -> Timestamp {
        let handle = &self.inner.handle;
        let ahead = handle.read(|state| state.clock_error(handle.local())).unwrap_or(0).max(0);
        let shown = jiff::Timestamp::now().as_millisecond().saturating_sub(ahead);
        self.now().max(Timestamp(shown))
    }

    /// Whether something that expires at `ends` has expired. Without a leader the replicated clock stands still; then
    /// the clock of this machine decides.
    pub(crate) fn is_over(&self, ends: Option<Timestamp>) -> bool {
        let is_led = self.inner.handle.leadership().borrow().leader.is_some();
        ends.is_some_and(|ends| ends <= if is_led { self.now() } else { self.now_at_latest() })
    }

    /// Waits until `find` returns a value. This peer may lag behind the leader, so what a request has just changed may
    /// not be visible yet. Returns `None` if it takes more than a few seconds.
    pub(crate) async fn wait_for<T>(&self, find: impl Fn(&State) -> Option<T>) -> Option<T> {
        let handle = &self.inner.handle;
        if let Some(seen) = handle.read(&find) {
            return Some(seen);
        }
        let mut committed = handle.subscribe();
        let deadline = Instant::now() + CATCH_UP_MAX;
        loop {
            if let Some(seen) = handle.read(&find) {
                return Some(seen);
            }
            match tokio::time::timeout_at(deadline, committed.recv()).await {
                Ok(Ok(_) | Err(RecvError::Lagged(_))) => {}
                Ok(Err(RecvError::Closed)) | Err(_) => return None,
            }
        }
    }
}
