//! Clients that read, write and compare-and-set configuration on any peer, and remember the answers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{Rng, RngCore};
use rscaler_command::{Change, Command, Expect, Rejection, RejectionKind};
use rscaler_handle::{EngineError, Handle, SubmitError};
use rscaler_model::{Actor, Cluster, Kind, RequestId, Spec};
use rscaler_state::State;

use super::objects::name;
use super::trace;
use super::world::World;
use crate::simulated::{chance, clock};
use rscaler_test_support::check::linear;
use rscaler_test_support::check::linear::{Operation, Verdict};
use rscaler_test_support::check::register::{Answer, Ask, Register};

const REGISTERS: u64 = 4;
/// After this many operations a register is replaced by a new one, because checking long histories is expensive.
const OPERATIONS_MAX: usize = 40;
const TIMEOUT: Duration = Duration::from_secs(3);

/// The result of an operation.
enum OperationResult {
    Done(Ask, Answer),
    /// It certainly had no effect.
    Nothing,
    /// It may have had an effect. Contains the operation.
    Unknown(Ask),
}

type Slot = Arc<Mutex<Option<OperationResult>>>;

enum OperationTarget {
    Register(String),
    Element(String),
}

struct PendingOperation {
    what: OperationTarget,
    op: Ask,
    begun: u64,
    host: u64,
    starts: u64,
    answer: Slot,
}

/// All clients.
pub(crate) struct Clients {
    chance: StdRng,
    pending: Vec<PendingOperation>,
    clients_max: usize,
    histories: BTreeMap<String, Vec<Operation<Ask, Answer>>>,
    next_value: u64,
    next_element: u64,
    /// Elements whose addition was acknowledged, and elements that were certainly not added.
    pub(crate) added: BTreeSet<String>,
    pub(crate) not_added: BTreeSet<String>,
    pub(crate) unknown: u64,
    pub(crate) done: u64,
}

/// The value of a register, which is stored in an object's description, and the object's version.
fn value_of(state: &State, register: &str) -> (Option<u64>, Option<u64>) {
    let object = state.object(Kind::Cluster, &name(register));
    let value = object.and_then(|object| object.meta.description.parse().ok());
    (value, object.map(|object| object.meta.version))
}

fn put(object: &str, description: String, expect: Expect) -> Command {
    Command::Configure(vec![Change::Put {
        name: name(object),
        spec: Spec::Cluster(Cluster::default()),
        labels: BTreeMap::new(),
        description,
        expect,
    }])
}

async fn act(handle: Handle, what: String, op: Ask, request: RequestId) -> OperationResult {
    let (command, op) = match op {
        Ask::Read => {
            return match handle.linearize().await {
                Ok(_) => OperationResult::Done(
                    Ask::Read,
                    Answer::Holds(handle.read(|state| value_of(state, &what).0).unwrap_or(0)),
                ),
                Err(_) => OperationResult::Nothing,
            };
        }
        Ask::Write(value) => (put(&what, value.to_string(), Expect::Any), op),
        Ask::Set(_, to) => {
            // This peer's state may be old. Then the version is old, too, and the write will be refused.
            let (from, version) = handle.read(|state| value_of(state, &what));
            let expect = version.map_or(Expect::Absent, Expect::Version);
            (put(&what, to.to_string(), expect), Ask::Set(from.unwrap_or(0), to))
        }
    };
    let actor = Actor::User(name("sim"));
    let done = |ret| OperationResult::Done(op, ret);
    match handle.submit_within(TIMEOUT, Some(request), actor, command).await {
        Ok(_) => done(Answer::Done),
        Err(SubmitError::Rejected(Rejection {
            kind: RejectionKind::VersionMoved | RejectionKind::Conflict,
            ..
        })) => done(Answer::Moved),
        Err(
            SubmitError::Rejected(_)
            | SubmitError::Engine(EngineError::Unavailable(_) | EngineError::Refused(_)),
        ) => OperationResult::Nothing,
        Err(SubmitError::Engine(EngineError::Unknown(_))) => OperationResult::Unknown(op),
    }
}

impl Clients {
    pub(crate) fn new(seed: u64, clients_max: usize) -> Clients {
        Clients {
            chance: chance::source(seed, "clients"),
            pending: Vec::new(),
            clients_max,
            histories: BTreeMap::new(),
            next_value: 1,
            next_element: 1,
            added: BTreeSet::new(),
            not_added: BTreeSet::new(),
            unknown: 0,
            done: 0,
        }
    }

    /// Collects answers and starts new operations.
    pub(crate) fn step(&mut self, world: &World) {
        self.collect(world);
        while self.pending.len() < self.clients_max {
            // Don't start all at once.
            if self.chance.random_ratio(9, 10) {
                return;
            }
            let up: Vec<u64> = world.hosts.values().filter(|h| h.inside().is_some()).map(|h| h.id).collect();
            if up.is_empty() {
                return;
            }
            let host = up[self.chance.random_range(0..up.len())];
            self.begin(world, host);
        }
    }

    /// Whether no operation is running.
    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    /// Collects answers.
    pub(crate) fn collect(&mut self, world: &World) {
        let pending = std::mem::take(&mut self.pending);
        for one in pending {
            let op_result = one.answer.lock().take();
            let lives = world
                .hosts
                .get(&one.host)
                .is_some_and(|host| host.starts == one.starts && host.process.is_some());
            match op_result {
                Some(op_result) => self.note(one, op_result),
                None if lives => self.pending.push(one),
                None => {
                    // The peer is gone, so the result is unknown. For a compare-and-set even the expected value is unknown: it
                    // counts as a write that may have happened.
                    let op = match one.op {
                        Ask::Set(_, to) => Ask::Write(to),
                        op => op,
                    };
                    self.note(one, OperationResult::Unknown(op));
                }
            }
        }
    }

    fn begin(&mut self, world: &World, id: u64) {
        let host = &world.hosts[&id];
        let (Some(inside), Some(process)) = (host.inside(), &host.process) else { return };
        let (what, text, op) = if self.chance.random_ratio(1, 3) {
            let element = format!("e{}", self.next_element);
            self.next_element += 1;
            (OperationTarget::Element(element.clone()), element, Ask::Set(0, 1))
        } else {
            let mut register = format!("r{}", self.chance.random_range(0..REGISTERS));
            while self.histories.get(&register).is_some_and(|all| all.len() >= OPERATIONS_MAX) {
                register.push('x');
            }
            let value = self.next_value;
            self.next_value += 1;
            let op = match self.chance.random_range(0..3) {
                0 => Ask::Read,
                1 => Ask::Write(value),
                _ => Ask::Set(0, value),
            };
            self.histories.entry(register.clone()).or_default();
            (OperationTarget::Register(register.clone()), register, op)
        };
        let request =
            RequestId(u128::from(self.chance.next_u64()) << 64 | u128::from(self.chance.next_u64()));
        let answer: Slot = Arc::default();
        let slot = Arc::clone(&answer);
        let future = act(inside.handle.clone(), text, op, request);
        process.spawn(async move {
            let op_result = future.await;
            *slot.lock() = Some(op_result);
        });
        self.pending.push(PendingOperation {
            what,
            op,
            begun: clock::now(),
            host: id,
            starts: host.starts,
            answer,
        });
    }

    fn note(&mut self, pending: PendingOperation, op_result: OperationResult) {
        let now = clock::now();
        match &op_result {
            OperationResult::Done(op, ret) => {
                self.done += 1;
                trace::text_event(&format!("{op:?} {ret:?}"));
            }
            OperationResult::Nothing => trace::text_event("nothing"),
            OperationResult::Unknown(op) => {
                self.unknown += 1;
                trace::text_event(&format!("{op:?} unknown"));
            }
        }
        match (pending.what, op_result) {
            (OperationTarget::Register(register), op_result) => {
                let operation = match op_result {
                    OperationResult::Nothing => return,
                    OperationResult::Done(op, ret) => {
                        Operation { input: op, called: pending.begun, returned: Some((now, ret)) }
                    }
                    OperationResult::Unknown(op) => {
                        Operation { input: op, called: pending.begun, returned: None }
                    }
                };
                self.histories.entry(register).or_default().push(operation);
            }
            (OperationTarget::Element(element), OperationResult::Done(_, Answer::Done)) => {
                self.added.insert(element);
            }
            // The write expects that the element does not exist yet. A refusal means that this request did not add it.
            (OperationTarget::Element(element), OperationResult::Done(..) | OperationResult::Nothing) => {
                self.not_added.insert(element);
            }
            (OperationTarget::Element(_), OperationResult::Unknown(_)) => {}
        }
    }

    /// Checks all answers against the final state of the peers.
    pub(crate) fn verdict(&self, world: &World) -> Result<(), String> {
        for (register, operations) in &self.histories {
            let verdict = linear::check::<Register>(operations);
            if verdict != Verdict::Linearizable {
                return Err(format!("the history of {register} is not linearizable: {verdict:?}"));
            }
        }
        for host in world.hosts.values() {
            let Some(inside) = host.inside() else { continue };
            let has = |element: &String| {
                inside.handle.read(|state| state.object(Kind::Cluster, &name(element)).is_some())
            };
            if let Some(lost) = self.added.iter().find(|element| !has(element)) {
                return Err(format!("peer {} lacks {lost}, which was acknowledged", host.id));
            }
            if let Some(found) = self.not_added.iter().find(|element| has(element)) {
                return Err(format!("peer {} has {found}, of which was said that nothing happened", host.id));
            }
        }
        Ok(())
    }
}
