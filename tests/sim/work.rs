//! The work of a peer besides consensus: its session, the leader's loops, and tasks. The executions of tasks are recorded
//! in a ledger.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use rscaler::for_tests::server::{Session, SessionOptions, lead};
use rscaler_command::{Ending, EndingResult};
use rscaler_executors::{Dispatcher, Executor, PauseExecutor, Work};
use rscaler_handle::Handle;
use rscaler_lease::lease_by;
use rscaler_metrics::Metrics;
use rscaler_model::{ActionKind, Capabilities, TaskId};
use rscaler_scheduler::WallClock;
use tokio_util::sync::CancellationToken;

use super::trace;
use crate::simulated::clock;

const TASKS_MAX: u32 = 16;
/// The time between two steps of a task, in ms.
const STEP_MS: u64 = 70;

/// The true result of a task. Some fail, so that a result that was only guessed is found.
pub(crate) fn true_ending(task: TaskId) -> Ending {
    if task.0.is_multiple_of(7) {
        ending(EndingResult::Failed, Some(3))
    } else {
        ending(EndingResult::Succeeded, Some(0))
    }
}

fn ending(result: EndingResult, exit_code: Option<i32>) -> Ending {
    Ending { result, exit_code, reason: None, added_node: None, failure: None }
}

/// The signals that stop the futures in a process.
pub(crate) struct Stops {
    pub(crate) drain: CancellationToken,
    pub(crate) stop: CancellationToken,
}

/// Starts the session, the leader's loops and the executors, as a peer does.
pub(crate) fn start(handle: &Handle, ledger: &Arc<Ledger>) -> Stops {
    let stops = Stops { drain: CancellationToken::new(), stop: CancellationToken::new() };
    let (keeper, lease) = lease_by(clock::moment);
    let options = SessionOptions {
        renew_every: Duration::from_millis(400),
        election_timeout: rscaler_replication::engine::consensus::Timers::default().election_timeout(),
        capabilities: Capabilities {
            work: [Capabilities::SSH, Capabilities::PYTHON].map(str::to_string).into(),
            tasks_max: TASKS_MAX,
            version: "0".to_string(),
        },
        api_url: "http://simulated:1".to_string(),
    };
    let wall: WallClock = clock::wall;
    let session = Session::new(handle.clone(), options, keeper, wall);
    tokio::spawn(session.run(stops.drain.clone(), stops.stop.clone()));
    tokio::spawn(lead(handle.clone(), wall, stops.stop.clone()));
    tokio::spawn(rscaler_scheduler::planning::run(handle.clone()));
    let simulated = Arc::new(SimExecutor { peer: handle.local().0, ledger: Arc::clone(ledger) });
    let bounds = rscaler_executors::Options { tasks_max: TASKS_MAX, ..Default::default() };
    let metrics = Arc::new(Metrics::default());
    let dispatcher = Dispatcher::new(handle.clone(), lease, simulated, &bounds, metrics);
    tokio::spawn(dispatcher.run(stops.drain.clone(), stops.stop.clone()));
    stops
}

/// Records every execution of every task on all peers.
#[derive(Default)]
pub(crate) struct Ledger {
    entries: Mutex<BTreeMap<TaskId, Vec<Execution>>>,
    /// When each command ends on its node, whatever happens to the peer that started it.
    markers: Mutex<BTreeMap<TaskId, u64>>,
    problems: Mutex<Vec<String>>,
    /// Until when a peer is frozen. The tasks that it had started continue meanwhile, because it only notices afterwards that
    /// it should have stopped them.
    frozen: Mutex<BTreeMap<u64, u64>>,
}

/// How long after a freeze a peer may take to notice that its lease is over, in ms.
const NOTICE_MS: u64 = 150;

/// One execution of a task.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Execution {
    pub(crate) peer: u64,
    pub(crate) session: u64,
    pub(crate) attempt: u32,
    /// Whether it only follows a command that an earlier attempt has started.
    pub(crate) is_attached: bool,
    /// When it last did something.
    pub(crate) acted: u64,
    /// When it ended, by itself or with its process.
    pub(crate) ended: Option<u64>,
    pub(crate) is_done: bool,
}

impl Ledger {
    /// Records that a peer is frozen until this time.
    pub(crate) fn freeze(&self, peer: u64, until: u64) {
        self.frozen.lock().entry(peer).and_modify(|known| *known = until.max(*known)).or_insert(until);
    }

    /// Whether a peer has noticed the current time.
    fn is_awake(&self, peer: u64) -> bool {
        self.frozen.lock().get(&peer).is_none_or(|until| clock::now() > until + NOTICE_MS)
    }

    fn begin(&self, task: TaskId, peer: u64, session: u64, attempt: u32) -> usize {
        let now = clock::now();
        let is_attached = self.markers.lock().contains_key(&task);
        let mut entries = self.entries.lock();
        let executions = entries.entry(task).or_default();
        if let Some(other) =
            executions.iter().find(|other| other.ended.is_none() && self.is_awake(other.peer))
        {
            self.problems.lock().push(format!(
                "task {task}: attempt {attempt} begins on peer {peer} at {now} while another goes on: {other:?}"
            ));
        }
        if let Some(same) = executions.iter().find(|other| other.attempt >= attempt) {
            self.problems.lock().push(format!(
                "task {task}: attempt {attempt} begins on peer {peer} at {now} after {same:?}"
            ));
        }
        trace::text_event(&format!("task {task} attempt {attempt} begins on {peer}"));
        executions.push(Execution {
            peer,
            session,
            attempt,
            is_attached,
            acted: now,
            ended: None,
            is_done: false,
        });
        executions.len() - 1
    }

    fn act(&self, task: TaskId, nth: usize) {
        let now = clock::now();
        let mut entries = self.entries.lock();
        let Some(executions) = entries.get_mut(&task) else { return };
        let is_last = nth + 1 == executions.len();
        if !is_last && self.is_awake(executions[nth].peer) {
            let problem = format!(
                "task {task}: attempt {} acts at {now} after {executions:?}",
                executions[nth].attempt
            );
            self.problems.lock().push(problem);
        }
        executions[nth].acted = now;
    }

    fn end(&self, task: TaskId, nth: usize, is_done: bool) {
        if let Some(execution) = self.entries.lock().get_mut(&task).and_then(|all| all.get_mut(nth)) {
            execution.ended = Some(clock::now());
            execution.is_done = is_done;
        }
    }

    /// All executions of a task.
    pub(crate) fn of(&self, task: TaskId) -> Vec<Execution> {
        self.entries.lock().get(&task).cloned().unwrap_or_default()
    }

    /// The violations that were found.
    pub(crate) fn problems(&self) -> Vec<String> {
        self.problems.lock().clone()
    }

    /// The number of executions.
    pub(crate) fn count(&self) -> usize {
        self.entries.lock().values().map(Vec::len).sum()
    }
}

struct SimExecutor {
    peer: u64,
    ledger: Arc<Ledger>,
}

struct RunningTask<'a> {
    ledger: &'a Ledger,
    task: TaskId,
    nth: usize,
    is_done: bool,
}

impl Drop for RunningTask<'_> {
    fn drop(&mut self) {
        self.ledger.end(self.task, self.nth, self.is_done);
    }
}

#[async_trait]
impl Executor<ActionKind> for SimExecutor {
    async fn execute(&self, action: &ActionKind, work: &Work) -> Ending {
        if let ActionKind::Pause(pause) = action {
            return PauseExecutor.execute(pause, work).await;
        }
        if !work.may_act().await {
            return ending(EndingResult::HandedBack, None);
        }
        let task = work.task.id;
        let session = work.task.executor.map_or(0, |executor| executor.session);
        let nth = self.ledger.begin(task, self.peer, session, work.task.attempt);
        let mut going = RunningTask { ledger: &self.ledger, task, nth, is_done: false };
        // The duration depends only on the task, not on the peer.
        let steps = 1 + task.0 % 23;
        if let ActionKind::Command(_) = action {
            let ends = *self.ledger.markers.lock().entry(task).or_insert(clock::now() + steps * STEP_MS);
            while clock::now() < ends {
                tokio::time::sleep(Duration::from_millis(STEP_MS)).await;
            }
        } else {
            for step in 1..=steps {
                tokio::time::sleep(Duration::from_millis(STEP_MS)).await;
                // Now and then the script opens another channel to its node.
                if step.is_multiple_of(5) && !work.may_act().await {
                    return ending(EndingResult::Unknown, None);
                }
                self.ledger.act(task, nth);
            }
        }
        going.is_done = true;
        true_ending(task)
    }
}
