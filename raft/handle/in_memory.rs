//! A control plane with a single peer in memory. It has the real state machine, but no disk and no network. For tests of
//! other packages and for experiments.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::Handle;
use crate::shared_state::SharedState;
use crate::wall_clock;
use crate::{Engine, EngineError, Leadership, Member};
use rscaler_command::payload::Payload;
use rscaler_command::{Command, Outcome, Proposal, Reply};
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::secrets::{Keyring, SharedKeyring};
use rscaler_model::{Actor, Capabilities, Fingerprint, PeerId, Timestamp};
use rscaler_series::{BlockId, BlockSource};
use rscaler_state::State;

/// An [`Engine`] that applies each proposal at once.
pub struct InMemoryEngine {
    replica: Arc<SharedState>,
    next: Mutex<u64>,
    leadership: watch::Sender<Leadership>,
}

/// A block source without blocks, because the samples stay in memory.
struct NoBlocks;

impl BlockSource for NoBlocks {
    fn get(&self, _: &BlockId) -> Result<Option<Arc<[u8]>>, rscaler_series::Error> {
        Ok(None)
    }
}

impl InMemoryEngine {
    /// Starts a control plane at today's feature level. Its peer 1 leads and has a session that takes work.
    pub async fn start() -> Handle {
        let handle = InMemoryEngine::start_at_first_level().await;
        let raise = Command::UseLevel(FEATURE_LEVEL);
        handle.submit(Actor::System, raise).await.expect("its only peer knows today's level");
        handle
    }

    /// Starts a control plane at the first feature level, so it follows the rules of the oldest logs until a command raises the level.
    /// Tests use it to store data as an earlier release did.
    pub async fn start_at_first_level() -> Handle {
        let replica = SharedState::new(State::new(), 0);
        let local = PeerId(1);
        let leadership = watch::Sender::new(Leadership { local, leader: Some(local), term: 1 });
        let keyring = Keyring::generate().expect("the system has random bytes");
        let engine =
            Arc::new(InMemoryEngine { replica: Arc::clone(&replica), next: Mutex::new(1), leadership });
        let handle = Handle::new(replica, engine, Arc::new(NoBlocks), SharedKeyring::new(keyring));
        let admit = Command::AdmitPeer {
            token: None,
            name: "solo".to_string(),
            peer_addr: "127.0.0.1:0".to_string(),
            api_url: "http://127.0.0.1:0".to_string(),
            key: Fingerprint([1; 32]),
            feature_level: FEATURE_LEVEL,
        };
        let work = ["ssh".to_string()].into();
        let open = Command::OpenSession {
            peer: local,
            boot: 1,
            capabilities: Capabilities { work, tasks_max: 64, version: "0".to_string() },
            api_url: "http://127.0.0.1:0".to_string(),
            wall: wall_clock(),
        };
        for command in [admit, open] {
            handle.submit(Actor::System, command).await.expect("a new state admits its first peer");
        }
        handle
    }

    /// Sets the wall clock to `wall`, as if the control plane had been stopped until then. Its peer opens a new session.
    ///
    /// # Errors
    /// Those of [`Handle::submit`].
    pub async fn set_clock(handle: &Handle, wall: Timestamp) -> Result<(), crate::SubmitError> {
        let Some((peer, session)) =
            handle.read(|state| state.sessions().next().map(|(peer, session)| (peer, Arc::clone(session))))
        else {
            return Ok(());
        };
        let open = Command::OpenSession {
            peer,
            boot: session.boot + 1,
            capabilities: session.capabilities.clone(),
            api_url: "http://127.0.0.1:0".to_string(),
            wall,
        };
        handle.submit(Actor::System, open).await?;
        let tick = Command::Tick { term: 1, first: false, delta_ms: 0, wall };
        handle.submit(Actor::System, tick).await?;
        Ok(())
    }

    /// Advances the clock by `delta`, and renews the peer's session meanwhile.
    ///
    /// # Errors
    /// Those of [`Handle::submit`].
    pub async fn advance(handle: &Handle, delta: Duration) -> Result<(), crate::SubmitError> {
        let mut left = u64::try_from(delta.as_millis()).unwrap_or(u64::MAX);
        while left > 0 {
            let step = left.min(1000);
            left -= step;
            let wall = handle.read(|state| state.clock().wall.0) + i64::try_from(step).unwrap_or(0);
            let delta_ms = u32::try_from(step).unwrap_or(1000);
            let tick = Command::Tick { term: 1, first: false, delta_ms, wall: Timestamp(wall) };
            if let Some((peer, epoch, wall)) = handle.read(|state| {
                state.sessions().next().map(|(peer, session)| (peer, session.epoch, state.clock().wall))
            }) {
                let renew = Command::RenewSession { peer, epoch, wall };
                let renewal = handle.submit(Actor::System, renew).await?;
                debug_assert!(matches!(renewal, Reply::Session { .. }));
            }
            handle.submit(Actor::System, tick).await?;
        }
        Ok(())
    }
}

#[async_trait::async_trait]
impl Engine for InMemoryEngine {
    async fn propose(&self, payload: Payload, _: Instant) -> Result<Outcome, EngineError> {
        let proposal: Proposal = payload.decode().map_err(|error| EngineError::Refused(error.to_string()))?;
        let mut next = self.next.lock();
        let index = *next;
        *next += 1;
        let outcome = self.replica.apply(&[(index, proposal)]).pop();
        outcome.ok_or_else(|| EngineError::Unavailable("nothing was applied".to_string()))
    }

    async fn read_index(&self, _: Instant) -> Result<u64, EngineError> {
        Ok(self.replica.applied())
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.subscribe()
    }

    async fn members(&self) -> Vec<Member> {
        let applied = Some(self.replica.applied());
        vec![Member {
            peer: PeerId(1),
            addr: "127.0.0.1:0".to_string(),
            voter: true,
            is_counted: true,
            answers: true,
            last_log: applied,
            applied,
            refuses: None,
        }]
    }

    async fn transfer_leader(&self, to: PeerId, _: Instant) -> Result<(), EngineError> {
        Err(EngineError::Refused(format!("there is no other peer {to}")))
    }
}
