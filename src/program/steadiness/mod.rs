//! Notices repeated elections, expired leases and lost sessions, and finds their likely cause.
//!
//! Each peer watches itself ([`watch`]), and keeps a [`record`] in memory. Any peer can gather the records of all peers and [`judge`]
//! them. The records are not replicated, because this must work while nothing can be committed, and no decision depends on them. Only lost
//! sessions come from the replicated events.

mod judge;
mod kernel;
mod record;
mod watch;
mod words;

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;
use rscaler_handle::Handle;
use rscaler_model::{Event, EventId, EventKind, PeerId, Timestamp};
use rscaler_replication::engine::store::wal::SyncTimes;
use rscaler_types::{PeerQuestion, Steadiness, Subject, Time};
use tokio::time::sleep;
use tracing::{info, warn};

use self::judge::{PeerHistory, Peers};
use self::record::{Cause, KEPT_MS, Record, millis, now_ms};
use rscaler_handle::wall_clock;
use rscaler_metrics::Metrics;

/// How often the records are gathered for the metrics, if nobody asks.
const GATHER_EVERY: Duration = Duration::from_secs(5);
/// How long a result is reused.
const FRESH_MS: i64 = 500;
/// How long another peer may take to send its record. The times in a later answer would be too inexact.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(700);

/// Records the incidents of this peer, and evaluates the records of all peers.
pub(crate) struct Observer {
    handle: Handle,
    metrics: Arc<Metrics>,
    /// How long the log's syncs have taken. It is `None` in tests without a log.
    syncs: Option<SyncTimes>,
    record: Mutex<Record>,
    /// This lock is held while the other peers are asked, so that concurrent callers cause only one round of requests.
    gathered: tokio::sync::Mutex<GatheredRecords>,
    steadiness: Mutex<Steadiness>,
}

#[derive(Default)]
struct GatheredRecords {
    at: Option<i64>,
    peers: Peers,
    /// The newest lost session that the metrics have counted.
    counted: EventId,
}

impl Observer {
    pub(crate) fn new(handle: Handle, metrics: Arc<Metrics>, syncs: Option<SyncTimes>) -> Arc<Observer> {
        let record = Mutex::new(Record::new(now_ms()));
        let gathered = tokio::sync::Mutex::default();
        Arc::new(Observer { handle, metrics, syncs, record, gathered, steadiness: Mutex::default() })
    }

    /// What this peer has noticed.
    pub(crate) fn record(&self) -> Record {
        Record { until: now_ms(), ..self.record.lock().clone() }
    }

    /// For each cause, whether the last result was a warning that names it.
    pub(crate) fn warned_causes(&self) -> [(&'static str, bool); Cause::ALL.len()] {
        let steadiness = self.steadiness.lock();
        let is_named =
            |name| steadiness.unsteady && steadiness.causes.iter().any(|likely| likely.cause == name);
        Cause::ALL.map(|cause| (cause.name(), is_named(cause.name())))
    }

    /// Keeps the metrics up to date. Never returns.
    pub(crate) async fn judge_regularly(&self) {
        loop {
            sleep(GATHER_EVERY).await;
            self.judge().await;
        }
    }

    /// Asks all peers for their records, and judges them.
    pub(crate) async fn judge(&self) -> Steadiness {
        let mut gathered = self.gathered.lock().await;
        if gathered.at.is_some_and(|at| now_ms() - at < FRESH_MS) {
            return self.steadiness.lock().clone();
        }
        self.gather_records(&mut gathered.peers).await;
        self.read_sessions(&mut gathered);
        let now = now_ms();
        let wall = wall_clock().0;
        gathered.at = Some(now);
        let summary = judge::judge(&gathered.peers, now);
        let last = summary.last.map(|last| Time(Timestamp(wall - (now - last))));
        let steadiness = Steadiness { last, ..words::describe(&summary, &gathered.peers) };
        self.metrics.unsteady.set(u64::from(steadiness.unsteady));
        let before = std::mem::replace(&mut *self.steadiness.lock(), steadiness.clone());
        if steadiness.unsteady && !before.unsteady {
            let cause = steadiness.causes.first().map(|likely| likely.message.as_str());
            warn!(what = steadiness.message, cause, "the control plane is unsteady");
        } else if before.unsteady && !steadiness.unsteady {
            info!("the control plane is steady again");
        }
        steadiness
    }

    async fn gather_records(&self, peers: &mut Peers) {
        let members: Vec<(PeerId, String)> =
            self.handle.read(|state| state.peers().map(|(id, peer)| (id, peer.name.clone())).collect());
        let answers = join_all(members.iter().map(|(id, ..)| self.record_of(*id))).await;
        let mut before = std::mem::take(peers);
        for ((id, name), mut record) in members.into_iter().zip(answers) {
            let earlier = before.remove(&id).and_then(|known| known.record);
            if let (Some(record), Some(earlier)) = (&mut record, &earlier) {
                record.continue_from(earlier);
            }
            let is_silent = record.is_none();
            peers.insert(
                id,
                PeerHistory { name, record: record.or(earlier), is_silent, ..PeerHistory::default() },
            );
        }
    }

    async fn record_of(&self, peer: PeerId) -> Option<Record> {
        if peer == self.handle.local() {
            return Some(self.record());
        }
        let question = PeerQuestion { version: PeerQuestion::VERSION, about: Subject::Incidents };
        let sent = now_ms();
        let answer = self.handle.ask(peer, serde_json::to_vec(&question).ok()?, ANSWER_TIMEOUT).await.ok()?;
        let received = now_ms();
        let mut record: Record = serde_json::from_slice(&answer).ok()?;
        record.shift_to(sent.midpoint(received));
        // Discard a late answer, whose times would be inexact. This peer itself may have been suspended while it waited.
        (received - sent <= millis(ANSWER_TIMEOUT) * 2).then_some(record)
    }

    fn read_sessions(&self, gathered: &mut GatheredRecords) {
        let now = now_ms();
        let started = self.record.lock().since;
        let has_leader = self.handle.leadership().borrow().leader.is_some();
        let mut lost = Vec::new();
        self.handle.read(|state| {
            // Events have the time of the replicated clock, which stands still without a leader.
            let wall = if has_leader { state.clock().wall } else { wall_clock() };
            for event in state.events_before(None).take(Event::KEPT_MAX) {
                let at = now - millis(wall.since(event.at));
                if now - at >= KEPT_MS {
                    break;
                }
                let (EventKind::PeerLost(peer) | EventKind::PeerStarted(peer)) = event.kind else { continue };
                let Some(known) = gathered.peers.get_mut(&peer) else { continue };
                if matches!(event.kind, EventKind::PeerLost(_)) {
                    known.sessions_lost.push(at);
                    lost.push((event.id, at));
                } else {
                    known.sessions_opened.push(at);
                }
            }
        });
        let started = started.max(judge::losses_count_from(&gathered.peers));
        let new = lost.iter().filter(|(id, at)| *id > gathered.counted && *at >= started);
        self.metrics.sessions_lost.inc_by(new.count() as u64);
        gathered.counted = lost.iter().map(|(id, _)| *id).fold(gathered.counted, Ord::max);
    }
}
