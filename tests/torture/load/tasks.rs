//! Tasks whose effects are counted: a script writes its token to a file on its host when it starts and when it ends.
//!
//! These conditions must hold during all faults:
//!
//! - A task that may not be repeated starts at most once.
//! - A successful task has run to its end.
//! - Two attempts at a task never run at the same time.
//! - A task is only reported as lost if its executor was disturbed or has given up its session by itself.
//! - Every task ends.
//! - If peers only stall, every task runs exactly once, and ends with the exit code of its script.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use super::fleet::Fleet;
use super::{Judged, Stop};
use crate::client::{Answer, Client, Front};
use crate::plane::{Plane, number};
use crate::round::Setup;

/// How soon after the last fault every task must have ended.
const ENDING: Duration = Duration::from_secs(240);
/// How long after a disturbance the peer's tasks may still be reported as lost.
const AFTERMATH_MS: i64 = 15_000;
/// The replicated clock stops while there is no leader. So events after a disturbance may have an earlier time.
const CLOCK_LAG_MS: i64 = 5_000;

/// A peer logs this when it gives up its session.
const SESSION_OVER: &str = "the session is over";

/// The clients that start tasks.
pub(crate) struct Tasks {
    asked: Arc<Mutex<Vec<RequestedRun>>>,
    clients: Vec<JoinHandle<()>>,
}

/// A requested task. If its executor dies, it may be repeated or not.
#[derive(Clone, Debug)]
struct RequestedRun {
    token: String,
    may_repeat: bool,
    /// Some scripts fail, so that a result that was only guessed is found.
    exit_code: u64,
    /// The id of the run, if it was acknowledged.
    run: Option<u64>,
    /// Whether all attempts to start it were certainly unsuccessful.
    never: bool,
}

/// The results of the checks, and some statistics.
#[derive(Clone, Debug, Default)]
pub(crate) struct Effects {
    pub(crate) judged: Judged,
    /// Tasks that ended with the exit code of their script.
    pub(crate) ended_truly: u64,
    pub(crate) lost: u64,
    pub(crate) ended_otherwise: u64,
    /// Lost attempts whose executor was not disturbed: when that was, and why the executor gave up its session.
    pub(crate) undisturbed: Vec<String>,
    /// How many tasks started more than once. All of them may be repeated.
    pub(crate) repeated: u64,
    /// The time from the `kill -9` of an executor to the start of the next attempt. For other faults this can't be measured,
    /// because a peer with a bad connection may lose its session at any time.
    pub(crate) takeovers: Vec<Duration>,
}

const SCRIPT: &str =
    r#"echo "B $1" >> "$RSCALER_DIR/ledger"; sleep $2; echo "E $1" >> "$RSCALER_DIR/ledger"; exit $3"#;

impl Tasks {
    /// Starts `count` clients.
    pub(crate) fn start(front: &Arc<Front>, fleet: &Fleet, count: usize, setup: Setup, stop: &Stop) -> Tasks {
        // A task's timeout runs on during a stall. If every task has to run, it must be longer than the longest stall.
        let timeout = if setup.fault.is_harmless() { "90s" } else { "20s" };
        let asked = Arc::new(Mutex::new(Vec::new()));
        let nodes = fleet.hosts.len();
        let clients = (0..count).map(|number| {
            let client = Client::new(front, number);
            let asked = Arc::clone(&asked);
            let stop = stop.clone();
            let rng = StdRng::seed_from_u64(setup.seed ^ 991 ^ number as u64);
            tokio::spawn(run(client, asked, stop, number, nodes, timeout, rng))
        });
        Tasks { clients: clients.collect(), asked }
    }

    /// Waits until all clients and tasks have ended, and checks the results. At this time, all peers agree. If it
    /// `is_strict`, no task may be lost or repeated.
    pub(crate) async fn judge(self, plane: &Plane, fleet: &Fleet, is_strict: bool) -> Effects {
        for client in self.clients {
            client.await.unwrap();
        }
        let asked = std::mem::take(&mut *self.asked.lock());
        let mut effects = Effects::default();
        effects.judged.operations = asked.len() as u64;
        let tasks = ended_tasks(plane, &asked, &mut effects.judged).await;
        let places = places_by_id(plane).await;
        let mut ledger: BTreeMap<String, String> = BTreeMap::new();
        for line in fleet.lines("ledger") {
            if let Some((what, token)) = line.split_once(' ') {
                ledger.entry(token.to_string()).or_default().push_str(what);
            }
        }
        for one in &asked {
            let marks = ledger.remove(&one.token).unwrap_or_default();
            let task = one.run.and_then(|run| tasks.get(&run));
            if let Some(wrong) = judge(one, task, &marks, is_strict) {
                let task = task.map(Value::to_string).unwrap_or_default();
                effects.judged.violations.push(format!("{}: {wrong}; ledger {marks}; {task}", one.token));
            }
            effects.repeated += u64::from(marks.matches('B').count() > 1);
            if one.run.is_none() && !one.never {
                effects.judged.unknown += 1;
            }
            let Some(task) = task else { continue };
            match task["state"].as_str() {
                _ if one.has_true_result(task) => effects.ended_truly += 1,
                Some("lost") => effects.lost += 1,
                _ => effects.ended_otherwise += 1,
            }
            effects.check_lost_attempts(plane, &places, task);
        }
        if !ledger.is_empty() {
            effects.judged.violations.push(format!("effects that nobody asked for: {ledger:?}"));
        }
        effects
    }
}

impl RequestedRun {
    fn has_true_result(&self, task: &Value) -> bool {
        task["state"] == (if self.exit_code == 0 { "succeeded" } else { "failed" })
            && task["exit_code"] == self.exit_code
    }
}

/// Checks one task. `marks` contains the starts and ends that its scripts have recorded, in order.
fn judge(asked: &RequestedRun, task: Option<&Value>, marks: &str, is_strict: bool) -> Option<String> {
    let begun = marks.matches('B').count();
    let ended = marks.matches('E').count();
    if asked.never && begun > 0 {
        return Some("it was said not to have happened, and did".to_string());
    }
    if begun > 1 && (is_strict || !asked.may_repeat) {
        return Some(format!("it began {begun} times and may not be repeated"));
    }
    // A script that was killed has recorded its start but not its end. If two ran at the same time, one of them would end
    // after the other.
    if marks.contains("EE") || marks.starts_with('E') {
        return Some("two attempts ran at a time".to_string());
    }
    let task = task?;
    let is_true = asked.has_true_result(task);
    if is_true && ended == 0 {
        return Some("it has its result and did not run to its end".to_string());
    }
    if !is_true && (is_strict || task["state"] == "succeeded") {
        return Some(format!("it did not end with the exit code {} of its script", asked.exit_code));
    }
    None
}

impl Effects {
    /// For each lost attempt: checks whether its executor was disturbed, and measures how long it took until the next attempt.
    fn check_lost_attempts(&mut self, plane: &Plane, places: &BTreeMap<u64, usize>, task: &Value) {
        let mut attempts = task["history"].as_array().cloned().unwrap_or_default();
        let of = |attempt: &Value| {
            let at = |field: &str| attempt[field].as_str()?.parse::<jiff::Timestamp>().ok();
            Some((number(&attempt["peer"])?, at("started"), at("finished")?))
        };
        let last_started = task["started"].as_str().and_then(|at| at.parse::<jiff::Timestamp>().ok());
        // The current attempt follows those in the history.
        attempts.push(json!({"state": "", "peer": 0, "started": last_started.map(|at| at.to_string()), "finished": "1970-01-01T00:00:00Z"}));
        for pair in attempts.windows(2) {
            if pair[0]["state"] != "lost" {
                continue;
            }
            let Some((peer, started, finished)) = of(&pair[0]) else { continue };
            let finished = finished.as_millisecond();
            let place = places.get(&peer);
            let disturbed = plane.disturbed.iter().filter(|(disturbed, from, to)| {
                Some(disturbed) == place
                    && *from <= finished + CLOCK_LAG_MS
                    && finished <= to.saturating_add(AFTERMATH_MS)
            });
            if disturbed.count() == 0 {
                // On a busy machine a peer may renew its session too late. Then its log says so.
                let log = place.map(|place| plane.peers[*place].whole_log()).unwrap_or_default();
                let over: Vec<&str> = log.lines().filter(|line| line.contains(SESSION_OVER)).collect();
                if over.is_empty() {
                    self.judged.violations.push(format!("lost without cause: peer {peer}, {task}"));
                }
                let since = plane.disturbed.iter().map(|(_, from, _)| finished - from).filter(|ms| *ms >= 0);
                self.undisturbed.push(format!(
                    "peer {peer} lost attempt {} of task {}, finished {}, {} ms after another was disturbed: {}",
                    pair[0]["attempt"],
                    task["id"],
                    pair[0]["finished"],
                    since.min().unwrap_or(-1),
                    over.join(" | "),
                ));
                continue;
            }
            // The kill that ended the attempt must have happened after its start.
            let begun = started.map_or(i64::MAX, |at| at.as_millisecond());
            let killed = plane.killed.iter().filter(|(killed, at)| {
                Some(killed) == place && begun <= *at && *at <= finished + CLOCK_LAG_MS
            });
            let Some(since) = killed.map(|(_, at)| *at).max() else { continue };
            if let Some((_, Some(next), _)) = of(&pair[1])
                && let Ok(took) = u64::try_from(next.as_millisecond() - since)
            {
                self.takeovers.push(Duration::from_millis(took));
            }
        }
    }
}

async fn places_by_id(plane: &Plane) -> BTreeMap<u64, usize> {
    let peers = plane.ask_any(Method::GET, "peers", None).await.unwrap_or_default();
    let items = peers["items"].as_array().cloned().unwrap_or_default();
    let place = |peer: &Value| plane.peers.iter().position(|known| peer["name"] == *known.name.as_str());
    let present = items.iter().filter_map(|peer| Some((number(&peer["id"])?, place(peer)?)));
    // Removed peers are only known from the histories of their tasks.
    present.chain(plane.removed.iter().copied()).collect()
}

/// The task of each run, after it has ended.
async fn ended_tasks(plane: &Plane, asked: &[RequestedRun], judged: &mut Judged) -> BTreeMap<u64, Value> {
    let began = Instant::now();
    let mut tasks = BTreeMap::new();
    for run in asked.iter().filter_map(|asked| asked.run) {
        loop {
            let found = plane.ask_any(Method::GET, &format!("tasks?run={run}"), None).await;
            let task = found.and_then(|found| found["items"].as_array()?.first().cloned());
            let state = task.as_ref().and_then(|task| task["state"].as_str());
            if state.is_some_and(|state| !["queued", "assigned", "running"].contains(&state)) {
                tasks.insert(run, task.unwrap_or_default());
                break;
            }
            if began.elapsed() > ENDING {
                judged.violations.push(format!("run {run} did not end: {task:?}"));
                break;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
    tasks
}

async fn run(
    mut client: Client,
    asked: Arc<Mutex<Vec<RequestedRun>>>,
    stop: Stop,
    client_number: usize,
    nodes: usize,
    timeout: &str,
    mut rng: StdRng,
) {
    let mut count = 0;
    while !stop.is_asked() {
        count += 1;
        let token = format!("t{client_number}-{count}");
        let may_repeat = rng.random_bool(0.5);
        let exit_code: u64 = if rng.random_ratio(1, 7) { 3 } else { 0 };
        // Some outlast a lease.
        let tenths = if rng.random_ratio(1, 8) { rng.random_range(20..80) } else { rng.random_range(1..9) };
        let args = json!([token, format!("{}.{}", tenths / 10, tenths % 10), exit_code.to_string()]);
        let mut one = RequestedRun { token: token.clone(), may_repeat, exit_code, run: None, never: true };
        let body = if may_repeat {
            let action = json!({
                "type": "command", "script": SCRIPT, "args": args, "timeout": timeout, "on_executor_loss": "retry",
            });
            // The action is the same for each attempt to create it, so it can be repeated.
            for _ in 0..20 {
                let put = client.send(Method::PUT, &format!("actions/{token}"), Some(&action), &[]).await;
                if matches!(put, Answer::Done(_)) {
                    break;
                }
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            json!({"action": token})
        } else {
            json!({"command": SCRIPT, "args": args, "timeout": timeout})
        };
        let path = format!("nodes/n{}/run", rng.random_range(0..nodes));
        for _ in 0..4 {
            let key = [("Idempotency-Key", token.as_str())];
            match client.send(Method::POST, &path, Some(&body), &key).await {
                Answer::Done(answer) => {
                    one.run = answer["run"].as_u64();
                    one.never = false;
                    break;
                }
                Answer::Nothing(_) => {}
                Answer::Unknown(_) | Answer::Refused(..) => one.never = false,
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        asked.lock().push(one);
        tokio::time::sleep(Duration::from_millis(rng.random_range(150..500))).await;
    }
}
