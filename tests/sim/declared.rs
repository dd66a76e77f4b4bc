//! Three declared peers. They start in any order, crash, are cut off and lose their disks, and must be one control plane.
//!
//! The real code decides what a peer without data does, and admits it. Its requests reach the other process directly, with
//! the delays and cuts of this module. Once a machine has its place, its process is an ordinary [`Host`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, pending, ready};
use parking_lot::Mutex;
use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rscaler_command::Command;
use rscaler_model::level::FEATURE_LEVEL;
use rscaler_model::secrets::join_token::JoinToken;
use rscaler_replication::engine::consensus::Admission;
use rscaler_replication::engine::identity::ControlPlaneId;
use rscaler_replication::engine::network::join;
use rscaler_replication::engine::network::message::{Failure, Join, Joined, PROTOCOLS};
use rscaler_replication::engine::network::server::Service;
use rscaler_replication::peer::declared::{Declaration, Network, Newcomer, Place};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::{oneshot, watch};
use tokio::time::{sleep, timeout};

use super::asking::Asking;
use super::peer::{Host, key};
use super::trace;
use super::world::World;
use crate::simulated::{chance, clock};

const ADDRS: [&str; 3] = ["a:1", "b:1", "c:1"];
/// How long the peers may take to become three voters once nothing fails, in ms.
const WHOLE_MS: u64 = 90_000;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const BINDING: [u8; 32] = [7; 32];

/// Does the work of clients for one millisecond.
pub(crate) type Work<'a> = &'a mut dyn FnMut(&World);

/// The machines of the list, in its order.
pub(crate) struct Declared {
    machines: Vec<Machine>,
    ports: Arc<Mutex<Ports>>,
    chance: StdRng,
    /// How many processes without data were started. Each has its own key.
    starts: u64,
    /// The command with which the first peer admits itself, until it is applied.
    founding: Option<Asking>,
}

struct Machine {
    declaration: Arc<Declaration>,
    /// The peer whose data is on its disk.
    peer: Option<u64>,
    /// Its process, if it runs without data.
    waiting: Option<Waiting>,
}

struct Waiting {
    runtime: Runtime,
    newcomer: Arc<Newcomer>,
    key: u64,
    /// Set once the place is found and saved.
    place: Arc<Mutex<Option<Place>>>,
}

/// Who answers requests to join.
struct Ports {
    /// Keyed by address.
    open: BTreeMap<&'static str, (Handle, Answerer)>,
    /// The addresses from and to which nothing arrives.
    cut: BTreeSet<&'static str>,
    chance: StdRng,
}

#[derive(Clone)]
enum Answerer {
    Empty(Arc<Newcomer>),
    Member(Arc<dyn Admission>),
}

/// The network of one process without data.
struct Caller {
    addr: &'static str,
    key: u64,
    ports: Arc<Mutex<Ports>>,
}

impl Declared {
    /// Starts the peers in a random order, with crashes and cuts, until all three vote.
    pub(crate) fn found(world: &mut World) -> Declared {
        let addrs = ADDRS.map(String::from);
        let machine = |own| Machine {
            declaration: Arc::new(Declaration::new(&addrs, own, "the secret")),
            peer: None,
            waiting: None,
        };
        let ports = Ports {
            open: BTreeMap::new(),
            cut: BTreeSet::new(),
            chance: chance::source(world.seed, "ports"),
        };
        let mut declared = Declared {
            machines: ADDRS.into_iter().map(machine).collect(),
            ports: Arc::new(Mutex::new(ports)),
            chance: chance::source(world.seed, "declared"),
            starts: 0,
            founding: None,
        };
        let idle: Work<'_> = &mut |_| {};
        for machine in declared.shuffled() {
            if !world.hosts.is_empty() {
                world.fail("a control plane was created before all peers had started".to_string());
            }
            let ms = declared.chance.random_range(0..3000);
            declared.pass(world, idle, ms);
            declared.start(world, machine);
        }
        declared.disturb(world, idle);
        declared.become_whole(world, idle);
        declared
    }

    /// Each machine loses its disk, one after the other, while none, one or both of the others are away.
    pub(crate) fn lose_each_disk(&mut self, world: &mut World, work: Work<'_>) {
        for lost in self.shuffled() {
            let away = self.chance.random_range(0..ADDRS.len());
            for other in (1..=away).map(|distance| (lost + distance) % ADDRS.len()) {
                if self.chance.random() { self.kill(world, other) } else { self.cut_off(world, other) }
            }
            self.lose_disk(world, lost);
            self.start(world, lost);
            let ms = if away == 0 { 0 } else { self.chance.random_range(2000..12_000) };
            self.pass(world, work, ms);
            self.disturb(world, work);
            self.become_whole(world, work);
        }
    }

    /// The founder and another peer lose their disks. They must wait, both while the third is away and when it is back.
    pub(crate) fn lose_majority(&mut self, world: &mut World) {
        let idle: Work<'_> = &mut |_| {};
        self.kill(world, 2);
        for lost in [0, 1] {
            self.lose_disk(world, lost);
            self.start(world, lost);
        }
        self.pass(world, idle, 8000);
        self.start(world, 2);
        self.pass(world, idle, 12_000);
        if self.machines[..2].iter().any(|machine| machine.peer.is_some()) {
            world.fail("a peer was admitted without a majority".to_string());
        }
    }

    fn shuffled(&mut self) -> [usize; 3] {
        let mut order = [0, 1, 2];
        order.shuffle(&mut self.chance);
        order
    }

    /// Causes a few short faults, in the seconds in which peers find their places.
    fn disturb(&mut self, world: &mut World, work: Work<'_>) {
        for _ in 0..self.chance.random_range(0..6) {
            self.end_all_faults(world);
            let ms = self.chance.random_range(0..1200);
            self.pass(world, work, ms);
            let any = self.chance.random_range(0..ADDRS.len());
            if self.chance.random_bool(0.7) {
                self.kill(world, any)
            } else {
                self.cut_off(world, any)
            }
            let ms = self.chance.random_range(0..500);
            self.pass(world, work, ms);
        }
    }

    /// Ends all cuts, and starts all machines.
    fn end_all_faults(&mut self, world: &mut World) {
        world.net.heal();
        self.ports.lock().cut.clear();
        (0..ADDRS.len()).for_each(|machine| self.start(world, machine));
    }

    /// Waits until the peers of the three machines are the only members, all vote, and all know that.
    fn become_whole(&mut self, world: &mut World, work: Work<'_>) {
        self.end_all_faults(world);
        let deadline = clock::now() + WHOLE_MS;
        while world.problem.is_none() {
            self.pass(world, work, 100);
            let mut wanted: Vec<_> =
                self.machines.iter().filter_map(|machine| Some((machine.peer?, true))).collect();
            wanted.sort_unstable();
            if wanted.len() == ADDRS.len() && world.members() == wanted {
                // The leader's last change of membership must reach the others before the next disk is lost.
                return self.pass(world, work, 1000);
            }
            if clock::now() > deadline {
                world.fail(format!(
                    "the machines have the peers {wanted:?}, and the members are {:?}",
                    world.members()
                ));
            }
        }
    }

    fn pass(&mut self, world: &mut World, work: Work<'_>, ms: u64) {
        for _ in 0..ms {
            if world.problem.is_some() {
                return;
            }
            self.open_ports(world);
            (0..ADDRS.len()).for_each(|machine| self.step_waiting(world, machine));
            match self.founding.as_mut().and_then(|asking| asking.step(world, &mut self.chance)) {
                None => {}
                Some(Ok(_)) => self.founding = None,
                Some(Err(why)) => world.fail(format!("the first peer was not admitted: {why}")),
            }
            work(world);
            world.step();
        }
    }

    fn open_ports(&self, world: &World) {
        let answerer = |machine: &Machine| {
            if let Some(waiting) = &machine.waiting {
                return Some((
                    waiting.runtime.handle().clone(),
                    Answerer::Empty(Arc::clone(&waiting.newcomer)),
                ));
            }
            let host = &world.hosts[&machine.peer?];
            let inside = host.inside()?;
            let admission = Arc::clone(&machine.declaration).admission(
                Arc::clone(&inside.consensus),
                Arc::clone(&inside.replica),
                Arc::clone(&world.common.keyring),
                ControlPlaneId(1),
            );
            Some((host.process.as_ref()?.runtime(), Answerer::Member(admission)))
        };
        let open = ADDRS
            .into_iter()
            .zip(&self.machines)
            .filter_map(|(addr, machine)| Some((addr, answerer(machine)?)));
        self.ports.lock().open = open.collect();
    }

    /// Runs a process without data for one millisecond. If it has found its place, it becomes that peer.
    fn step_waiting(&mut self, world: &mut World, machine: usize) {
        let Some(waiting) = &self.machines[machine].waiting else { return };
        waiting.runtime.block_on(async { sleep(Duration::from_millis(1)).await });
        let Some(place) = waiting.place.lock().take() else { return };
        let addr = ADDRS[machine];
        let peer = match &place {
            Place::Joined(joined) => joined.peer.0,
            Place::First if world.hosts.is_empty() => {
                let admit = Command::AdmitPeer {
                    token: None,
                    name: addr.to_string(),
                    peer_addr: addr.to_string(),
                    api_url: "http://simulated:1".to_string(),
                    key: key(waiting.key),
                    feature_level: FEATURE_LEVEL,
                };
                self.founding = Some(Asking::new(admit, &mut self.chance));
                1
            }
            Place::First => return world.fail(format!("{addr} creates a second control plane")),
        };
        if world.hosts.contains_key(&peer) {
            return world.fail(format!("{addr} has no data, and got the number of peer {peer}"));
        }
        trace::text_event(&format!("{addr} is peer {peer}"));
        self.kill(world, machine);
        let mut host = Host::new(peer, world.seed);
        host.is_first = matches!(place, Place::First);
        world.hosts.insert(peer, host);
        world.net.move_peer(peer, addr.to_string());
        self.machines[machine].peer = Some(peer);
        world.start(peer);
    }

    fn start(&mut self, world: &mut World, machine: usize) {
        let own = &mut self.machines[machine];
        if let Some(peer) = own.peer {
            return world.start(peer);
        }
        if own.waiting.is_some() {
            return;
        }
        trace::text_event(&format!("start {} without data", ADDRS[machine]));
        self.starts += 1;
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        let newcomer = Arc::new(Newcomer::new(Arc::clone(&own.declaration)));
        let caller = Caller { addr: ADDRS[machine], key: self.starts, ports: Arc::clone(&self.ports) };
        let place = Arc::new(Mutex::new(None));
        let saving = Duration::from_millis(self.chance.random_range(0..400));
        let finder = Arc::clone(&newcomer);
        let slot = Arc::clone(&place);
        runtime.spawn(async move {
            let found = finder.find_place(&caller, &watch::Sender::new(String::new())).await;
            // A crash in this time leaves a peer that is admitted, and a disk that does not know it.
            sleep(saving).await;
            *slot.lock() = Some(found);
        });
        own.waiting = Some(Waiting { runtime, newcomer, key: self.starts, place });
    }

    fn kill(&mut self, world: &mut World, machine: usize) {
        self.ports.lock().open.remove(ADDRS[machine]);
        let own = &mut self.machines[machine];
        if let Some(waiting) = own.waiting.take() {
            waiting.runtime.shutdown_background();
        }
        if let Some(peer) = own.peer {
            world.kill(peer, self.chance.random());
        }
    }

    fn cut_off(&self, world: &World, machine: usize) {
        trace::text_event(&format!("{} is cut off", ADDRS[machine]));
        self.ports.lock().cut.insert(ADDRS[machine]);
        let Some(peer) = self.machines[machine].peer else { return };
        for other in world.hosts.keys() {
            world.net.cut(peer, *other);
            world.net.cut(*other, peer);
        }
    }

    fn lose_disk(&mut self, world: &mut World, machine: usize) {
        trace::text_event(&format!("{} loses its disk", ADDRS[machine]));
        self.kill(world, machine);
        if let Some(host) = self.machines[machine].peer.take().and_then(|peer| world.hosts.get_mut(&peer)) {
            host.is_gone = true;
        }
    }
}

impl Caller {
    /// The time of one message. It never arrives if one of the two machines is cut off.
    async fn travel(&self, to: &str) {
        let (is_cut, ms) = {
            let mut ports = self.ports.lock();
            (ports.cut.contains(to) || ports.cut.contains(self.addr), ports.chance.random_range(1..60))
        };
        if is_cut { pending().await } else { sleep(Duration::from_millis(ms)).await }
    }

    /// Has the process at `addr` answer a request on its own runtime.
    async fn call<T: Send + 'static>(
        &self,
        addr: &str,
        serve: impl FnOnce(Answerer) -> BoxFuture<'static, Result<T, Failure>>,
    ) -> Result<T, join::Error> {
        let called = async {
            self.travel(addr).await;
            let (runtime, answerer) = self.ports.lock().open.get(addr).cloned()?;
            let (sender, receiver) = oneshot::channel();
            runtime.spawn(serve(answerer).map(move |answer| drop(sender.send(answer))));
            let answer = receiver.await.ok()?;
            self.travel(addr).await;
            Some(answer)
        };
        match timeout(ANSWER_TIMEOUT, called).await.ok().flatten() {
            Some(answer) => answer.map_err(|failure| join::Error::Failed { addr: addr.to_string(), failure }),
            None => Err(join::Error::Broken { addr: addr.to_string(), source: None }),
        }
    }
}

impl Network for Caller {
    fn challenge<'a>(
        &'a self,
        addr: &'a str,
        token: &'a JoinToken,
    ) -> BoxFuture<'a, Result<(), join::Error>> {
        let hash = token.hash();
        let proof = self.call(addr, move |answerer| match answerer {
            Answerer::Empty(newcomer) => ready(newcomer.prove_empty(&hash, &BINDING)).boxed(),
            Answerer::Member(admission) => admission.prove(hash, BINDING),
        });
        async move {
            let is_proved = token.is_proved(&BINDING, &proof.await?);
            if is_proved { Ok(()) } else { Err(join::Error::Impostor { addr: addr.to_string() }) }
        }
        .boxed()
    }

    fn join<'a>(&'a self, addr: &'a str, token: &'a JoinToken) -> BoxFuture<'a, Result<Joined, join::Error>> {
        let join = Join {
            protocols: PROTOCOLS,
            feature_level: FEATURE_LEVEL,
            secret: token.secret().clone(),
            key: key(self.key),
            name: self.addr.to_string(),
            peer_addr: self.addr.to_string(),
            api_url: "http://simulated:1".to_string(),
        };
        let joined = self.call(addr, move |answerer| match answerer {
            Answerer::Empty(newcomer) => newcomer.join(join),
            Answerer::Member(admission) => admission.admit(join),
        });
        joined.boxed()
    }
}
