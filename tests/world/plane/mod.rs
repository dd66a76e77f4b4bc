//! The control plane: the real state machine on one peer, and the edge that connects it to the site.
//!
//! The planners, the evaluation of PromQL and the sweep of the provider are the real ones. Collectors and executors are
//! simulated, because the real ones need SSH.

mod collectors;
mod documents;
mod executors;
pub(crate) mod log;
mod planners;
mod provider;
mod verified_jobs;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_command::{Command, Outcome, Reply};
use rscaler_handle::Handle;
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::{Capabilities, Name, Peer, PeerId, Timestamp};
use rscaler_state::testing::{BEGIN, founder, name};
use rscaler_state::{State, ownership};

use self::executors::Executors;
use self::log::Log;
use self::planners::LatePlan;
use self::provider::Sweep;
use crate::Seconds;

/// The interval of readings and evaluations.
pub(crate) const INTERVAL: Seconds = 5;

pub(crate) fn web() -> Name {
    name("web")
}

pub(crate) fn wall(now: Seconds) -> Timestamp {
    Timestamp((BEGIN + i64::from(now)) * 1000)
}

#[derive(Clone, Default)]
pub(crate) struct Backup {
    rows: BTreeMap<Vec<u8>, Vec<u8>>,
    index: u64,
}

pub(crate) struct Plane {
    pub(crate) lost_readings_percent: u32,
    pub(crate) disturbed_plans_percent: u32,
    log: Arc<Log>,
    handle: Handle,
    level: u16,
    peer: PeerId,
    session: u64,
    term: u64,
    /// The state hands out only the rows that have changed since the last backup.
    last_backup: Backup,
    late_plans: Vec<LatePlan>,
    /// Whether only time has passed since the planner of clusters last found nothing to do.
    is_planner_idle: Cell<bool>,
    executors: Executors,
    sweep: Sweep,
}

impl Plane {
    pub(crate) fn found(level: u16) -> Plane {
        let log = Log::new(State::new(), 0, PeerId(1));
        let Peer { name, peer_addr, api_url, key, .. } = founder(1);
        log.apply(Command::Tick { term: 1, first: true, delta_ms: 0, wall: wall(0) }).unwrap();
        log.apply(Command::UseLevel(level)).unwrap();
        log.apply(Command::AdmitPeer { token: None, name, peer_addr, api_url, key, feature_level: level })
            .unwrap();
        Plane::start(log, level, 0)
    }

    fn start(log: Arc<Log>, level: u16, now: Seconds) -> Plane {
        let handle = log.handle();
        let peer = handle.local();
        let work = ["ssh".to_string(), Capabilities::DEMO.to_string()].into();
        let capabilities = Capabilities { work, tasks_max: 64, version: "0".to_string() };
        let open = Command::OpenSession {
            peer,
            boot: 1,
            capabilities,
            api_url: founder(1).api_url,
            wall: wall(now),
        };
        let Ok(Reply::Session { epoch, .. }) = log.apply(open) else { panic!("the peer gets no session") };
        Plane {
            lost_readings_percent: 0,
            disturbed_plans_percent: 0,
            sweep: Sweep::start(&handle, id_of(peer)),
            log,
            handle,
            level,
            peer,
            session: epoch,
            term: 1,
            last_backup: Backup::default(),
            late_plans: Vec::new(),
            is_planner_idle: Cell::new(false),
            executors: Executors::default(),
        }
    }

    pub(crate) fn apply(&self, command: Command) -> Outcome {
        if !matches!(command, Command::Tick { .. } | Command::RenewSession { .. }) {
            self.is_planner_idle.set(false);
        }
        self.log.apply(command)
    }

    pub(crate) fn read<T>(&self, read_state: impl FnOnce(&State) -> T) -> T {
        self.handle.read(read_state)
    }

    pub(crate) fn tick(&self, now: Seconds) {
        self.apply(Command::RenewSession { peer: self.peer, epoch: self.session, wall: wall(now - 1) })
            .unwrap();
        self.apply(Command::Tick { term: self.term, first: false, delta_ms: 1000, wall: wall(now) }).unwrap();
    }

    pub(crate) fn change_leader(&mut self) {
        self.term += 1;
        let wall = self.read(|state| state.clock().wall);
        self.apply(Command::Tick { term: self.term, first: true, delta_ms: 0, wall }).unwrap();
    }

    pub(crate) fn upgrade(&mut self) {
        self.level = FEATURE_LEVEL;
        let peer_addr = founder(1).peer_addr;
        self.apply(Command::AnnouncePeer { peer: self.peer, peer_addr, feature_level: self.level }).unwrap();
        self.apply(Command::UseLevel(self.level)).unwrap();
    }

    pub(crate) fn is_at_todays_level(&self) -> bool {
        self.level == FEATURE_LEVEL
    }

    pub(crate) fn back_up(&mut self) -> Backup {
        for change in self.log.state.with_state_mut(State::drain).rows {
            match change.value {
                Some(encode) => self.last_backup.rows.insert(change.key, encode()),
                None => self.last_backup.rows.remove(&change.key),
            };
        }
        self.last_backup.index = self.handle.applied();
        self.last_backup.clone()
    }

    /// Replaces the control plane with a paused one, as `rscaler restore` does. Running tasks end without an effect.
    pub(crate) fn restore(&mut self, backup: Backup, now: Seconds) {
        let mut state = State::load(backup.rows.clone(), [], backup.index).unwrap();
        state.remember_original(&id_of(self.peer));
        ownership::await_providers(&mut state);
        let peer =
            state.refound(backup.index, Peer { joined: wall(now), feature_level: self.level, ..founder(1) });
        state.pause_plane();
        *self = Plane::start(Log::new(state, backup.index, peer), self.level, now);
        self.last_backup = backup;
    }

    pub(crate) fn host_at(&self, address: &str) -> Option<Name> {
        self.read(|state| {
            state.nodes_of(&web()).find(|node| state.node(node).unwrap().hostname == address).cloned()
        })
    }

    /// What people are told: the trigger and the summary of each open incident.
    pub(crate) fn open_incidents(&self) -> Vec<String> {
        self.read(|state| {
            let open = state
                .current_incidents()
                .map(|(_, incident)| incident)
                .filter(|incident| incident.end.is_none());
            let of_site =
                open.filter(|incident| incident.alert.cluster.is_some() || incident.alert.node.is_some());
            of_site
                .map(|incident| format!("{}: {}", incident.trigger, incident.alert.annotations["summary"]))
                .collect()
        })
    }
}

/// The id of the control plane that this peer has founded.
fn id_of(founder: PeerId) -> String {
    format!("plane-{founder}")
}
