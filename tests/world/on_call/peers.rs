//! Three peers with one state machine, the real planners, and the real evaluation of triggers.

use std::sync::Arc;

use rscaler_command::plans::{Plan, PlannedChange};
use rscaler_command::{Command, Reply};
use rscaler_handle::Handle;
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::{Capabilities, Fingerprint, PeerId, PeerRole};
use rscaler_observe::issues::{observe, with_baseline};
use rscaler_planners::issues;
use rscaler_state::State;
use rscaler_state::plans::next_revision;
use rscaler_state::testing::{join_token, name};
use tokio::runtime::{Builder, Runtime};

use crate::Seconds;
use crate::plane::log::Log;
use crate::plane::wall;

pub(super) const PEERS: &[PeerId] = &[PeerId(1), PeerId(2), PeerId(3)];
const TERM: u64 = 1;

pub(super) struct Peers {
    log: Arc<Log>,
    handle: Handle,
    runtime: Runtime,
}

impl Peers {
    pub(super) fn found() -> Peers {
        let log = Log::new(State::new(), 0, PEERS[0]);
        let runtime = Builder::new_current_thread().enable_time().build().unwrap();
        let peers = Peers { handle: log.handle(), log, runtime };
        peers.apply(Command::Tick { term: TERM, first: true, delta_ms: 0, wall: wall(0) });
        peers.apply(Command::UseLevel(FEATURE_LEVEL));
        PEERS.iter().for_each(|peer| peers.admit(*peer));
        peers
    }

    fn admit(&self, peer: PeerId) {
        let number = peer.0 as u8;
        let token = (peer != PEERS[0]).then_some([number; 32]);
        if let Some(hash) = token {
            self.apply(join_token(hash, 60_000, PeerRole::Voter));
        }
        let api_url = format!("http://127.0.0.{number}:2");
        self.apply(Command::AdmitPeer {
            token,
            name: format!("p{number}"),
            peer_addr: format!("127.0.0.{number}:1"),
            api_url: api_url.clone(),
            key: Fingerprint([number; 32]),
            feature_level: FEATURE_LEVEL,
        });
        let capabilities =
            Capabilities { work: ["ssh".to_string()].into(), tasks_max: 64, version: "0".to_string() };
        self.apply(Command::OpenSession { peer, boot: 1, capabilities, api_url, wall: wall(0) });
    }

    pub(super) fn apply(&self, command: Command) -> Reply {
        self.log.apply(command).unwrap()
    }

    pub(super) fn read<T>(&self, read_state: impl FnOnce(&State) -> T) -> T {
        self.handle.read(read_state)
    }

    pub(super) fn tick(&self, now: Seconds) {
        for &peer in PEERS {
            let epoch = self.read(|state| state.session(peer).unwrap().epoch);
            self.apply(Command::RenewSession { peer, epoch, wall: wall(now - 1) });
        }
        self.apply(Command::Tick { term: TERM, first: false, delta_ms: 1000, wall: wall(now) });
    }

    pub(super) fn evaluate(&self, now: Seconds) {
        self.runtime.block_on(rscaler_collectors::evaluate_rules(
            self.handle.clone(),
            Arc::default(),
            wall(now),
        ));
    }

    pub(super) fn plan_issues(&self, round: u64) {
        let (baseline, found) = with_baseline(&self.handle, || issues::find(&observe(&self.handle)));
        self.plan("troubles", issues::alerts::plan(&baseline, &found, round));
    }

    pub(super) fn plan(&self, planner: &str, changes: Vec<PlannedChange>) {
        if changes.is_empty() {
            return;
        }
        let planner = name(planner);
        let revision = self.read(|state| next_revision(state, &planner, TERM)).unwrap();
        self.apply(Command::Plan(Plan { planner, term: TERM, revision, changes }));
    }
}
