//! A control plane and its environment: hosts, the network between them, and time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rand::rngs::StdRng;
use rscaler_command::{Command, Reply};
use rscaler_handle::{EngineError, Handle, SubmitError};
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::secrets::{Keyring, SharedKeyring};
use rscaler_model::{Actor, Elapsed, PeerRole, RequestId};
use rscaler_replication::engine::consensus::UpkeepConfig;

use super::checks::Checks;
use super::peer::{Common, Host, addr, join_token, key};
use super::{trace, work};
use crate::simulated::net::Net;
use crate::simulated::{chance, clock};

/// How long it may take to create the control plane and to join it, in simulated ms.
const TIMEOUT_MS: u64 = 30_000;

/// The simulated world.
pub(crate) struct World {
    pub(crate) seed: u64,
    pub(crate) net: Arc<Net>,
    pub(crate) common: Arc<Common>,
    pub(crate) hosts: BTreeMap<u64, Host>,
    pub(crate) checks: Checks,
    /// The first violation.
    pub(crate) problem: Option<String>,
    pub(crate) chance: StdRng,
    /// How much time has passed on the fastest clock, in thousandths of a millisecond.
    fastest: u64,
}

/// The configuration of the peers.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Setup {
    pub(crate) voters: u64,
    pub(crate) log_entries_kept: u64,
    /// The number of entries after which a snapshot is created, but at most one per second.
    pub(crate) snapshot_entries: u64,
}

impl Default for Setup {
    fn default() -> Setup {
        Setup { voters: 3, log_entries_kept: 100, snapshot_entries: 150 }
    }
}

impl World {
    /// A world without peers. The thread must already have its seed.
    pub(crate) fn new(seed: u64, setup: Setup) -> World {
        clock::set_now(0);
        let net = Net::new(seed);
        let keyring = Keyring::generate().expect("there are random bytes");
        let upkeep = UpkeepConfig {
            checkpoint_every: Duration::from_secs(2),
            checkpoint_bytes: 64 << 10,
            snapshot_bytes: 256 << 10,
            snapshot_every: Duration::from_secs(1),
            snapshot_entries_min: setup.snapshot_entries,
            digest_every: 20,
        };
        let common = Arc::new(Common {
            net: Arc::clone(&net),
            keyring: SharedKeyring::new(keyring),
            upkeep,
            log_entries_kept: setup.log_entries_kept,
            ledger: Arc::default(),
        });
        World {
            seed,
            net,
            common,
            hosts: BTreeMap::new(),
            checks: Checks::default(),
            problem: None,
            chance: chance::source(seed, "world"),
            fastest: 0,
        }
    }

    /// A world with a control plane, whose peers have joined with tokens.
    pub(crate) fn found(seed: u64, setup: Setup) -> World {
        let mut world = World::new(seed, setup);
        let mut first = Host::new(1, seed);
        first.is_first = true;
        first.start(&world.common);
        world.hosts.insert(1, first);
        let admit = Command::AdmitPeer {
            token: None,
            name: "p1".to_string(),
            peer_addr: addr(1),
            api_url: "http://simulated:1".to_string(),
            key: key(1),
            feature_level: FEATURE_LEVEL,
        };
        world.submit(1, admit);
        for _ in 1..setup.voters {
            world.join(1, PeerRole::Voter);
        }
        world.until("all vote", TIMEOUT_MS, |world| world.voters().len() as u64 == setup.voters);
        trace::text_event("founded");
        world
    }

    /// Admits a peer through `via`, and starts it.
    pub(crate) fn join(&mut self, via: u64, role: PeerRole) -> Option<u64> {
        use rand::Rng;
        let hash: [u8; 32] = self.chance.random();
        let name = format!("p{}", self.hosts.len() + 1);
        self.submit(via, join_token(hash, role))?;
        // The address is needed before the peer is admitted, and depends on its id. Ids are assigned in order.
        let next = self.hosts.keys().next_back().copied().unwrap_or(0) + 1;
        let admit = Command::AdmitPeer {
            token: Some(hash),
            name,
            peer_addr: addr(next),
            api_url: "http://simulated:1".to_string(),
            key: key(next),
            feature_level: FEATURE_LEVEL,
        };
        let Some(Reply::Peer(peer)) = self.submit(via, admit) else { return None };
        assert_eq!(peer.0, next, "numbers are given in order");
        let mut host = Host::new(peer.0, self.seed);
        host.seeds = self.hosts.keys().copied().collect();
        host.start(&self.common);
        trace::text_event(&format!("peer {peer} joins"));
        self.hosts.insert(peer.0, host);
        Some(peer.0)
    }

    /// Submits a command through a peer until it answers. `None` if the command is refused or the time is over.
    pub(crate) fn submit(&mut self, via: u64, command: Command) -> Option<Reply> {
        use rand::RngCore;
        let request =
            RequestId(u128::from(self.chance.next_u64()) << 64 | u128::from(self.chance.next_u64()));
        let deadline = clock::now() + TIMEOUT_MS;
        while clock::now() < deadline && self.problem.is_none() {
            let command = command.clone();
            let answer = self.ask(via, move |handle| async move {
                handle.submit_once(request, Actor::System, command).await
            });
            match answer {
                Some(Ok(reply)) => return Some(reply),
                Some(Err(SubmitError::Rejected(rejection))) => {
                    trace::text_event(&format!("refused: {rejection}"));
                    return None;
                }
                Some(Err(SubmitError::Engine(EngineError::Refused(_)))) | None => return None,
                Some(Err(SubmitError::Engine(_))) => {}
            }
        }
        None
    }

    /// Runs a request on a peer and waits for the answer. `None` if its process ends first, or does not answer.
    pub(crate) fn ask<T, F>(&mut self, host: u64, ask: impl FnOnce(Handle) -> F) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let deadline = clock::now() + TIMEOUT_MS;
        while self.hosts.get(&host)?.inside().is_none() {
            if clock::now() >= deadline || self.problem.is_some() {
                return None;
            }
            self.step();
        }
        let host = self.hosts.get(&host)?;
        let future = ask(host.inside()?.handle.clone());
        let answer = Arc::new(Mutex::new(None));
        let slot = Arc::clone(&answer);
        host.process.as_ref()?.spawn(async move {
            let value = future.await;
            *slot.lock() = Some(value);
        });
        while clock::now() < deadline && self.problem.is_none() {
            self.step();
            if let Some(value) = answer.lock().take() {
                return Some(value);
            }
            if Arc::strong_count(&answer) == 1 {
                return None;
            }
        }
        None
    }

    /// Simulates one millisecond for all.
    pub(crate) fn step(&mut self) {
        clock::set_now(clock::now() + 1);
        self.net.deliver();
        let rates = self.hosts.values().filter_map(|host| host.process.as_ref().map(|process| process.rate));
        self.fastest += rates.max().unwrap_or(1000);
        for host in self.hosts.values_mut() {
            if let Some(process) = &mut host.process {
                process.step(clock::now(), host.wall_error_ms);
            }
        }
        self.inspect();
    }

    /// Waits until `holds` returns true. Records a violation if that takes too long.
    pub(crate) fn until(&mut self, what: &str, ms_max: u64, holds: impl Fn(&World) -> bool) {
        for _ in 0..ms_max {
            if self.problem.is_some() || holds(self) {
                return;
            }
            self.step();
        }
        let seen: Vec<String> = self.hosts.values().map(describe_host).collect();
        self.fail(format!("not within {ms_max} ms: {what}; {}", seen.join("; ")));
    }

    /// Records a violation, if it is the first.
    pub(crate) fn fail(&mut self, problem: String) {
        if self.problem.is_none() {
            trace::text_event(&problem);
            self.problem = Some(format!("at {} ms: {problem}", clock::now()));
        }
    }

    fn inspect(&mut self) {
        let mut found = Vec::new();
        for host in self.hosts.values() {
            if let Err(problem) = self.checks.inspect(host) {
                found.push(problem);
            }
        }
        for inside in self.hosts.values().filter_map(Host::inside) {
            let elapsed = inside.replica.read(|state| state.clock().elapsed.since(Elapsed::default()));
            if elapsed > Duration::from_micros(self.fastest) {
                let now = clock::now();
                found.push(format!("the replicated clock is at {elapsed:?}, and only {now} ms have passed"));
            }
        }
        found.extend(self.common.ledger.problems().into_iter().take(1));
        for problem in found {
            self.fail(problem);
        }
    }

    /// The members and whether they are voters, according to the leader. Empty if there is no leader.
    pub(crate) fn members(&self) -> Vec<(u64, bool)> {
        let inside = self.leader().and_then(|leader| self.hosts[&leader].inside());
        let members = inside.map(|inside| futures::executor::block_on(inside.handle.members()));
        members.unwrap_or_default().into_iter().map(|member| (member.peer.0, member.voter)).collect()
    }

    /// The voters, according to the leader.
    pub(crate) fn voters(&self) -> Vec<u64> {
        self.members().into_iter().filter(|(_, votes)| *votes).map(|(id, _)| id).collect()
    }

    /// The leader with the highest term.
    pub(crate) fn leader(&self) -> Option<u64> {
        let led = self.hosts.values().filter(|host| host.is_running()).filter_map(|host| {
            let leadership = *host.inside()?.handle.leadership().borrow();
            leadership.is_local().then_some((leadership.term, host.id))
        });
        led.max().map(|(_, id)| id)
    }

    /// Starts the process of a host.
    pub(crate) fn start(&mut self, host: u64) {
        let common = Arc::clone(&self.common);
        // A real peer saves the addresses of the others while it runs.
        let known: Vec<u64> =
            self.hosts.values().filter(|h| !h.is_gone && h.id != host).map(|h| h.id).collect();
        if let Some(host) = self.hosts.get_mut(&host)
            && host.process.is_none()
            && !host.is_gone
        {
            trace::text_event(&format!("start {}", host.id));
            host.seeds = known;
            host.start(&common);
        }
    }

    /// Ends the process of a host at once.
    pub(crate) fn kill(&mut self, host: u64, is_power_loss: bool) {
        if let Some(host) = self.hosts.get_mut(&host)
            && host.process.is_some()
        {
            trace::text_event(&format!("kill {} {is_power_loss}", host.id));
            host.kill(&self.net, is_power_loss);
        }
    }

    /// Freezes the process of a host until this time, like SIGSTOP.
    pub(crate) fn freeze(&mut self, host: u64, until: u64) {
        if let Some(process) = self.hosts.get_mut(&host).and_then(|host| host.process.as_mut()) {
            process.stop_until(until, clock::now());
            self.common.ledger.freeze(host, until);
        }
    }

    /// The record of all executions of tasks.
    pub(crate) fn ledger(&self) -> &work::Ledger {
        &self.common.ledger
    }
}

fn describe_host(host: &Host) -> String {
    let Some(process) = &host.process else { return format!("peer {} is down", host.id) };
    if let Some(why) = &*process.refused.lock() {
        return format!("peer {} does not start: {why}", host.id);
    }
    let Some(inside) = process.inside.get() else { return format!("peer {} starts", host.id) };
    let leadership = *inside.handle.leadership().borrow();
    format!(
        "peer {}: leader {:?} in term {}, applied {}, {:?}",
        host.id,
        leadership.leader.map(|leader| leader.0),
        leadership.term,
        inside.replica.applied(),
        process.fatal.reason()
    )
}
