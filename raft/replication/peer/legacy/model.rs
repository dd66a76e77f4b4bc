//! The rows of the first release. Today's type is used if it still reads the same bytes, which the golden files ensure.
//! The order of fields and variants is the format.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;

use rscaler_model::{
    ActionKind, Actor, Aggregate, Attempt, CheckOutput, Condition, Counter, Elapsed, EventId, EventKind,
    Evidence, Executor, FailureKind, File, HostKeyPolicy, JvmTransport, MaintenanceWindow, Matching, Name,
    NoData, OnExecutorLoss, OnFailure, OutputTotals, PeerRole, Per, Retry, Role, RunId, RunState, Scope,
    Secret, StepState, Target, TaskId, TaskState, Timestamp, Value,
};

#[derive(Default, Deserialize)]
pub(super) struct Globals {
    pub(super) elapsed: Elapsed,
    pub(super) wall: Timestamp,
    pub(super) tick_term: u64,
    pub(super) next_peer: u64,
    pub(super) next_session: u64,
    pub(super) next_assignment: u64,
    pub(super) next_run: u64,
    pub(super) next_task: u64,
    pub(super) next_event: u64,
    pub(super) expired_at: Elapsed,
    pub(super) resumed: Timestamp,
    pub(super) settings: Settings,
    _revoked_certificates: BTreeSet<Vec<u8>>,
}

#[derive(Deserialize)]
pub(super) struct Settings {
    pub(super) keep_raw: Duration,
    pub(super) keep_five_minutes: Duration,
    pub(super) keep_hours: Duration,
}

impl Default for Settings {
    fn default() -> Settings {
        let days = |count: u64| Duration::from_secs(count * 24 * 3600);
        Settings { keep_raw: days(15), keep_five_minutes: days(90), keep_hours: days(730) }
    }
}

#[derive(Deserialize)]
pub(super) struct Object {
    pub(super) version: u64,
    pub(super) uid: u64,
    pub(super) created: Timestamp,
    pub(super) updated: Timestamp,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) description: String,
    pub(super) spec: Spec,
}

#[derive(Deserialize)]
pub(super) enum Spec {
    Cluster,
    Node(Node),
    SshProfile(Box<SshProfile>),
    Counter(Arc<Counter>),
    Trigger(Box<Trigger>),
    Action(Box<Action>),
    File(File),
    Secret(Secret),
    User { role: Role, password_hash: String },
    Token { role: Role, sha256: [u8; 32], expires: Option<Timestamp> },
    MaintenanceWindow(MaintenanceWindow),
    JvmProfile(Box<JvmProfile>),
}

#[derive(Deserialize)]
pub(super) struct Node {
    pub(super) cluster: Name,
    pub(super) hostname: String,
    pub(super) port: Option<u16>,
    pub(super) ssh_profile: Option<Name>,
    pub(super) jvms: Vec<Name>,
}

#[derive(Deserialize)]
pub(super) struct SshProfile {
    pub(super) user: String,
    pub(super) port: u16,
    pub(super) key: Option<Value>,
    pub(super) passphrase: Option<Value>,
    pub(super) password: Option<Value>,
    pub(super) host_key: HostKeyPolicy,
    pub(super) jump: Option<Name>,
    pub(super) sudo_password: Option<Value>,
}

#[derive(Deserialize)]
pub(super) struct JvmProfile {
    pub(super) port: Option<u16>,
    pub(super) url: Option<String>,
    pub(super) user: Option<String>,
    pub(super) password: Option<Value>,
    pub(super) tls: bool,
    pub(super) trust_store: Option<Value>,
    pub(super) trust_store_password: Option<Value>,
    pub(super) transport: JvmTransport,
}

#[derive(Deserialize)]
pub(super) struct Trigger {
    pub(super) cluster: Name,
    pub(super) conditions: Vec<Condition>,
    pub(super) matching: Matching,
    pub(super) hold: Duration,
    pub(super) aggregate: Aggregate,
    pub(super) per: Per,
    pub(super) cooldown: Duration,
    pub(super) no_data: NoData,
    pub(super) enabled: bool,
    pub(super) steps: Vec<(Name, Target, OnFailure)>,
}

#[derive(Deserialize)]
pub(super) struct Action {
    pub(super) kind: ActionKind,
    pub(super) timeout: Duration,
    pub(super) retry: Retry,
    pub(super) on_executor_loss: OnExecutorLoss,
    pub(super) parallelism: u32,
    pub(super) batch: u32,
    pub(super) max_failures_percent: u8,
}

#[derive(Deserialize)]
pub(super) struct CheckStatus {
    pub(super) last: Timestamp,
    pub(super) failure: Option<(FailureKind, String)>,
    pub(super) failures_in_row: u32,
    pub(super) failures_total: u64,
    pub(super) output: Option<CheckOutput>,
}

#[derive(Deserialize)]
pub(super) struct Peer {
    pub(super) name: String,
    pub(super) peer_addr: String,
    pub(super) api_url: String,
    pub(super) role: PeerRole,
    _certificate_serial: Vec<u8>,
    pub(super) joined: Timestamp,
}

#[derive(Deserialize)]
pub(super) struct JoinToken {
    pub(super) expires: Elapsed,
    pub(super) role: PeerRole,
}

#[derive(Deserialize)]
pub(super) struct Run {
    pub(super) id: RunId,
    pub(super) cause: Cause,
    pub(super) scope: Scope,
    pub(super) steps: Vec<RunStep>,
    pub(super) current: u32,
    pub(super) state: RunState,
    pub(super) reason: Option<String>,
    pub(super) cancel_requested: bool,
    pub(super) retry_of: Option<RunId>,
    pub(super) created: Timestamp,
    pub(super) finished: Option<Timestamp>,
}

#[derive(Deserialize)]
pub(super) enum Cause {
    Person(Actor),
    Trigger { trigger: Name, evidence: Vec<Evidence> },
    Execute { trigger: Name, actor: Actor },
}

#[derive(Deserialize)]
pub(super) struct RunStep {
    pub(super) action: Option<Name>,
    pub(super) plan: Action,
    pub(super) target: Target,
    pub(super) on_failure: OnFailure,
    pub(super) state: StepState,
    /// The tasks of the step, which have consecutive ids.
    pub(super) tasks: Vec<TaskId>,
    pub(super) released: u32,
    pub(super) ended: u32,
    pub(super) failed: u32,
}

#[derive(Deserialize)]
pub(super) struct Task {
    pub(super) id: TaskId,
    pub(super) run: RunId,
    pub(super) step: u32,
    pub(super) node: Option<Name>,
    pub(super) state: TaskState,
    pub(super) executor: Option<Executor>,
    pub(super) attempt: u32,
    pub(super) tries: u32,
    pub(super) losses: u32,
    pub(super) not_before: Elapsed,
    pub(super) deadline: Option<Elapsed>,
    pub(super) cancel_requested: bool,
    /// Not used, because no action of that release asked for input.
    _awaiting_input: bool,
    pub(super) exit_code: Option<i32>,
    pub(super) reason: Option<String>,
    pub(super) history: Vec<Attempt>,
    pub(super) output: OutputTotals,
    pub(super) created: Timestamp,
    pub(super) started: Option<Timestamp>,
    pub(super) finished: Option<Timestamp>,
}

#[derive(Deserialize)]
pub(super) struct Event {
    pub(super) id: EventId,
    pub(super) at: Timestamp,
    pub(super) actor: Actor,
    pub(super) kind: EventKind,
    pub(super) message: String,
}

#[derive(Deserialize)]
pub(super) struct Watched {
    pub(super) from: Timestamp,
    pub(super) clock: Timestamp,
    pub(super) open: bool,
    pub(super) not_before: Timestamp,
}

#[derive(Deserialize)]
pub(super) struct Tracked {
    pub(super) phase: Phase,
    pub(super) seen: Option<Timestamp>,
}

#[derive(Deserialize)]
pub(super) enum Phase {
    Ok,
    /// `since` already accounts for the gaps without data, because the first release moved it forward by each gap.
    Pending {
        since: Timestamp,
    },
    Firing {
        held_since: Timestamp,
        since: Timestamp,
    },
    Recovering {
        held_since: Timestamp,
        since: Timestamp,
        from: Timestamp,
    },
}
