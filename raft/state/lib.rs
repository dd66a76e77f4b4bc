//! The replicated state machine. [`State`] is the result of applying the entries of the log in their order.
//!
//! Of our crates it uses `codec`, `command`, `decide`, `model`, `series` and `util`.
//!
//! [`State::apply`] is a pure function of the state and the entry. It reads no clock, no random source and no unordered map;
//! the time comes with commands such as [`Command::Tick`]. An invalid command gets the same [`Rejection`] on every peer.
//! Decisions are made here, too: which triggers fire, which peer collects a node, which peer executes a task.
//!
//! `apply` hands each command to one of the topics:
//!
//! | module | has |
//! | --- | --- |
//! | `objects` | configuration objects and their checks, files, host keys, logins and settings |
//! | `projects` | the versions of projects, and their files |
//! | `samples` | samples and checks, also those of former nodes |
//! | `triggers` | what evaluates them, their firings, and maintenance windows |
//! | `messages` | what people are told, and whether it gets through |
//! | `runs` | runs, their steps and targets, approvals and schedules |
//! | `tasks` | the reports of tasks, and which peer gets them |
//! | `scaling` | clusters with a policy, and their machines |
//! | `peers` | the members of the control plane, their sessions, keys and feature levels |
//! | `history` | what users can look up later |
//! | `clock` | what happens as time passes |
//! | `requests` | the answers to repeated requests |
//! | `notice` | what has changed |
//! | `storage` | tables and rows, for checkpoints and digests |
//! | `import` | the data of an earlier release |

mod apply;
mod clock;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod fuzz;
#[cfg(test)]
mod golden;
mod history;
mod import;
pub mod limits;
mod messages;
mod notice;
mod objects;
mod peers;
mod projects;
mod requests;
mod runs;
mod samples;
mod scaling;
mod storage;
mod tasks;
mod triggers;

#[cfg(test)]
mod apply_test;
#[cfg(test)]
mod clock_test;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod testing;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod workload;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

pub use history::Usage;
pub use import::ImportedGlobals;
pub use import::plan_row;
pub use messages::announcements::{Announcement, Resending};
pub use messages::deliveries::DeliveryTrouble;
pub use notice::Notice;
pub use objects::config::{After, Before, Preview};
use objects::pending_deletions::PendingDeletion;
use requests::Remembered;
pub use runs::schedules::ScheduleProgress;
pub use samples::sample_room::SampleRoom;
pub use scaling::machines::ClusterSize;
pub use scaling::scaling_history::{ACTUAL, DESIRED, SCALING_COUNTER, measure_instance, scaling_place};
pub use storage::digest::{StateDigest, Undigested, digests_differ};
use storage::table::Rows;
pub use storage::table::Table;
pub use storage::views::View;
use storage::views::{GlobalsChanged, Views};

#[cfg(doc)]
use rscaler_command::Command;
use rscaler_command::{Rejection, RejectionKind};
use rscaler_model::{
    Action, Alarm, Assignment, CheckStatus, Clock, Elapsed, Event, EventId, HostPath, JoinToken, KeyInUse,
    Kind, Link, LogPosition, Machine, Name, Object, OutputChunk, Peer, PeerClocks, PeerId, PlanId,
    RecordedKeys, RequestId, Run, RunId, RunOwner, Scaling, SeriesId, Session, Settings, Subject,
    SubjectState, Task, TaskFile, TaskId, Timestamp, TokenHash, Watched,
};
use rscaler_model::{Digest, Piece, ProjectHistory, UsedVersion};
use rscaler_series::{BlockMeta, MakeValue, RowChange, SeriesStore};

/// A peer's session is stalled if it is not renewed for this long.
pub const SESSION_TTL: std::time::Duration = std::time::Duration::from_secs(2);
/// How long a stalled session keeps its running tasks.
pub const STALL_GRACE: std::time::Duration = std::time::Duration::from_secs(40);

/// The whole replicated state of the control plane. See the module's documentation for what may change it.
pub struct State {
    globals: Globals,
    globals_changed: GlobalsChanged,
    objects: Table<(Kind, Name), Object>,
    file_versions: Table<(Name, u64), FileVersion>,
    host_keys: Table<Name, RecordedKeys>,
    checks: Table<(Name, Name), CheckStatus>,
    peers: Table<PeerId, Peer>,
    /// Drained peers, which get no new work, and since when.
    drained: Table<PeerId, Timestamp>,
    /// The last committed entry that each peer is known to have on its disk. If a peer comes back with less, its disk was
    /// replaced by an older copy.
    acknowledged: Table<PeerId, LogPosition>,
    join_tokens: Table<[u8; 32], JoinToken>,
    sessions: Table<PeerId, Session>,
    /// Sessions that were not renewed in time. A peer has a row in at most one of the two tables.
    stalled: Table<PeerId, Session>,
    assignments: Table<Name, Assignment>,
    runs: Table<RunId, Run>,
    tasks: Table<TaskId, Task>,
    outputs: Table<(TaskId, u64), OutputChunk>,
    task_files: Table<(TaskId, u64), TaskFile>,
    plans: Table<PlanId, Action>,
    events: Table<EventId, Event>,
    requests: Table<RequestId, Remembered>,
    watched: Table<Name, Watched>,
    tracked: Table<(Name, Subject), SubjectState>,
    alarms: Table<(Name, Option<Name>), Alarm>,
    pending_deletions: Table<(Kind, Name), PendingDeletion>,
    /// Triggers whose watch is built over several entries, each with the part that comes next.
    partly_watched: Table<Name, triggers::watches::NextPart>,
    /// Triggers whose old tracking data still has to be deleted.
    forgetting: Table<Name, triggers::forget::Forgetting>,
    /// Firings whose run waits for room, in the order in which they fired.
    due_runs: Table<EventId, triggers::due::DueRun>,
    /// Machines that the control plane has made, or makes, by the names of their nodes.
    machines: Table<Name, Machine>,
    /// What else is known about these machines.
    machine_facts: Table<Name, rscaler_model::MachineFacts>,
    /// The subnets in which new machines have failed, by cluster.
    failed_subnets: Table<Name, BTreeMap<String, rscaler_model::FailedSubnet>>,
    /// Clusters that have a scaling policy.
    scaling: Table<Name, Scaling>,
    /// How far each schedule has come.
    schedules: Table<Name, ScheduleProgress>,
    /// What the receivers of each trigger know about its alarms.
    alerts: Table<(Name, Option<Name>), messages::alerts::Alert>,
    /// Triggers that have alerts.
    alerting: Table<Name, messages::alerts::Alerting>,
    /// Failed runs that wait for their message, by what started them.
    failures: Table<(Kind, Name), messages::notifications::Failures>,
    /// Actions whose last message was not taken.
    refusals: Table<Name, messages::deliveries::Refusal>,
    /// What Alertmanagers were told, by trigger and incident.
    announcements: Table<(Name, u64), Announcement>,
    /// Nodes that were removed or have moved and still have samples, by name and the number of their departure.
    former_nodes: Table<(Name, u64), rscaler_model::FormerNode>,
    /// Series that wait to be deleted, in parts.
    sample_deletions: Table<u64, Vec<SeriesId>>,
    sample_room: Table<(), SampleRoom>,
    /// The versions of each project.
    projects: Table<Name, ProjectHistory>,
    /// The pieces of each archive that a version or a run uses.
    project_archives: Table<Digest, Vec<Digest>>,
    project_pieces: Table<Digest, Piece>,
    /// The version of each project that a run uses.
    used_versions: Table<(RunId, Name), UsedVersion>,
    series: SeriesStore,

    indexes: Indexes,
    memories: requests::Memories,
    watching: triggers::Watching,
    notices: BTreeSet<Notice>,
    /// How many tasks the current entry has created.
    tasks_made: usize,
    /// How many objects the current entry has changed.
    changes_made: usize,
    views: Views,
}

/// Everything that exists only once: the clock, the settings, the last number given to each kind of row. Stored as one row.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
struct Globals {
    clock: Clock,
    clocks: PeerClocks,
    /// Set when the wall clock was set back: samples may then have a time in the future. This is the next series to check
    /// for them.
    future_samples_from: Option<SeriesId>,
    /// When the wall clock last jumped, forwards or backwards.
    jumped_at: Elapsed,
    /// The term of the last tick.
    tick_term: u64,
    next_peer: u64,
    next_session: u64,
    next_assignment: u64,
    next_run: u64,
    next_task: u64,
    next_event: u64,
    /// The end of the audit trail. It outlives its event, so the chain never begins anew.
    last_link: Link,
    /// When the control plane last began to go through all series and delete old samples.
    expired_at: Elapsed,
    /// The next series to go through; absent if all are done.
    expire_next: Option<SeriesId>,
    /// Since when the control plane has run without a pause, by the wall clock.
    resumed: Timestamp,
    settings: Settings,
    settings_version: u64,
    keys: KeyInUse,
    /// The highest [`Command::level`] of all entries so far. A peer that does not know it can't read the log, so it must not
    /// join.
    feature_level: u16,
}

/// Stored rows can't be loaded.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// A row of the state is damaged or unknown.
    #[error(transparent)]
    Row(#[from] rscaler_codec::Error),
    /// A row of the series store is damaged.
    #[error("samples cannot be restored")]
    Series(#[from] rscaler_series::Error),
}

/// An earlier version of a file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FileVersion {
    /// When this version was written, by the replicated wall clock.
    pub at: Timestamp,
    /// The complete content of that version, not a difference to another one.
    #[serde(with = "rscaler_codec::bytes")]
    pub content: std::sync::Arc<[u8]>,
}

/// Indexes that are derived from the tables. They are rebuilt when a state is loaded, and never stored.
#[derive(Default)]
struct Indexes {
    /// Nodes by cluster.
    nodes: BTreeMap<Name, BTreeSet<Name>>,
    /// The same with the index of the entry that created the node, so that the oldest node comes first.
    nodes_by_age: BTreeMap<Name, BTreeSet<(u64, Name)>>,
    /// Nodes by host name and port. The port is absent if the node leaves it to its SSH profile.
    nodes_at: BTreeMap<(String, Option<u16>), BTreeSet<Name>>,
    former_nodes: samples::former_nodes::ByCluster,
    /// Tokens by hash.
    tokens: BTreeMap<TokenHash, Name>,
    /// Triggers by their cluster.
    triggers_of: BTreeMap<Name, BTreeSet<Name>>,
    /// Triggers by the counters that they read.
    triggers: BTreeMap<Name, BTreeSet<Name>>,
    /// Hosts whose keys are recorded, each with the node that holds the keys.
    known_hosts: BTreeMap<HostPath, Name>,
    /// Tasks that have not ended.
    open_tasks: BTreeSet<TaskId>,
    /// Tasks that wait for a person to answer, with their runs.
    asking: BTreeSet<(RunId, TaskId)>,
    /// Tasks that have left files behind, by owner.
    files: history::kept::Kept<RunOwner, TaskId>,
    /// Tasks that wait for a peer.
    queue: tasks::queue::TaskQueue,
    /// Tasks that wait for their back-off to pass, by when that is.
    waiting_tasks: BTreeSet<(Elapsed, TaskId)>,
    /// Tasks that a peer has, by when the control plane takes them back or ends them itself.
    deadlines: BTreeSet<(Elapsed, TaskId)>,
    /// How many tasks each peer has.
    tasks_by_peer: BTreeMap<PeerId, u32>,
    /// Finished runs, their output and events by owner, to decide what is deleted first.
    history: history::History,
    /// The firing in `due_runs` of each alarm.
    due_runs: BTreeMap<(Name, Option<Name>), EventId>,
    /// All firings in `due_runs` of each trigger, oldest first.
    due_of: BTreeMap<Name, BTreeSet<EventId>>,
    /// Runs that have not ended.
    open_runs: BTreeSet<RunId>,
    /// Runs that are paused.
    paused_runs: BTreeSet<RunId>,
    /// Runs that wait for an approval, by when they stop waiting.
    approvals: BTreeSet<(Elapsed, RunId)>,
    /// Runs that send a message and have not ended.
    messages: BTreeMap<messages::notifications::Line, BTreeSet<RunId>>,
    /// Schedules with times that wait for their runs.
    waiting_schedules: BTreeSet<Name>,
    /// The plan of each action: a hash of its current content.
    actions: BTreeMap<Name, PlanId>,
    /// Earlier versions of files, oldest first.
    old_contents: BTreeSet<(Timestamp, Name, u64)>,
    /// Projects that have earlier versions, by the time of the oldest.
    old_projects: BTreeSet<(Timestamp, Name)>,
    /// Who uses the archives and pieces of projects.
    contents: projects::project_contents::ContentUses,
    /// How much of the budgets for unfinished runs each caller and each trigger uses.
    shares: runs::shares::Shares,
    /// How many steps of runs use each plan.
    plan_uses: runs::plans::PlanUses,
    /// Nodes with a machine, by cluster.
    machines_of: BTreeMap<Name, BTreeSet<Name>>,
    /// Nodes whose machine a run makes or removes.
    machines_in: BTreeMap<RunId, BTreeSet<Name>>,
    /// Nodes whose machine is to be removed by a further run, and from when on.
    removals: BTreeSet<(Elapsed, Name)>,
    /// The scaling policy of each cluster.
    policies: BTreeMap<Name, Name>,
    /// Clusters that are scaled, by the counters that their policies read.
    scaled_by: BTreeMap<Name, BTreeSet<Name>>,
}

/// The first byte of the keys of each table's rows. They are part of the stored format: never reuse one. The series store
/// has `d`, `h` and `i`.
mod prefix {
    pub(super) const GLOBALS: u8 = b'g';
    pub(super) const OBJECTS: u8 = b'O';
    pub(super) const FILE_VERSIONS: u8 = b'F';
    pub(super) const HOST_KEYS: u8 = b'K';
    pub(super) const CHECKS: u8 = b'C';
    pub(super) const PEERS: u8 = b'P';
    pub(super) const JOIN_TOKENS: u8 = b'J';
    pub(super) const SESSIONS: u8 = b'S';
    pub(super) const ASSIGNMENTS: u8 = b'A';
    pub(super) const RUNS: u8 = b'R';
    pub(super) const TASKS: u8 = b'T';
    pub(super) const OUTPUTS: u8 = b'U';
    pub(super) const EVENTS: u8 = b'E';
    pub(super) const REQUESTS: u8 = b'Q';
    pub(super) const WATCHED: u8 = b'G';
    pub(super) const TRACKED: u8 = b'V';
    pub(super) const ALARMS: u8 = b'B';
    pub(super) const DRAINED: u8 = b'W';
    pub(super) const PLANS: u8 = b'L';
    pub(super) const PENDING_DELETIONS: u8 = b'X';
    pub(super) const DUE_RUNS: u8 = b'D';
    pub(super) const PARTLY_WATCHED: u8 = b'M';
    pub(super) const FORGETTING: u8 = b'N';
    pub(super) const ACKNOWLEDGED: u8 = b'H';
    pub(super) const TASK_FILES: u8 = b'Y';
    pub(super) const MACHINES: u8 = b'Z';
    pub(super) const MACHINE_FACTS: u8 = b'm';
    pub(super) const FAILED_SUBNETS: u8 = b'n';
    pub(super) const SCALING: u8 = b'a';
    pub(super) const SCHEDULES: u8 = b'b';
    pub(super) const ALERTS: u8 = b'c';
    pub(super) const ALERTING: u8 = b'e';
    pub(super) const FAILURES: u8 = b'f';
    pub(super) const STALLED: u8 = b'k';
    pub(super) const REFUSALS: u8 = b'p';
    pub(super) const ANNOUNCEMENTS: u8 = b'q';
    pub(super) const FORMER_NODES: u8 = b't';
    pub(super) const SAMPLE_DELETIONS: u8 = b'u';
    pub(super) const SAMPLE_ROOM: u8 = b'v';
    pub(super) const PROJECTS: u8 = b'w';
    pub(super) const PROJECT_ARCHIVES: u8 = b'x';
    pub(super) const PROJECT_PIECES: u8 = b'y';
    pub(super) const USED_VERSIONS: u8 = b'z';
}

/// Whether a row is a measurement: the name or the open samples of a series, or the result of a check. These are stored apart from the
/// other rows, so the answer for a key is part of the format.
pub fn is_measurement(key: &[u8]) -> bool {
    matches!(
        key.first(),
        Some(&(prefix::CHECKS | rscaler_series::DICTIONARY_PREFIX | rscaler_series::HEAD_PREFIX))
    )
}

/// All tables of a state, borrowed in the way in which the state is given. The macro names every field of [`State`], either
/// as a table or as something else, so a new field does not compile until it is added here.
macro_rules! tables {
    ($state:expr) => {
        tables!($state;
            objects file_versions host_keys checks peers join_tokens sessions assignments runs tasks outputs events requests watched
            tracked alarms drained plans pending_deletions due_runs partly_watched
            forgetting acknowledged task_files machines scaling schedules alerts alerting failures stalled
            former_nodes sample_deletions sample_room refusals announcements machine_facts failed_subnets
            projects project_archives project_pieces used_versions;
            globals globals_changed series indexes memories watching notices tasks_made changes_made views)
    };
    ($state:expr; $($table:ident)*; $($other:ident)*) => {{
        let State { $($table,)* $($other: _,)* } = $state;
        [$($table),*]
    }};
}

impl Default for State {
    fn default() -> Self {
        State::new()
    }
}

impl State {
    /// The state before the first entry.
    pub fn new() -> State {
        State {
            globals: Globals::default(),
            globals_changed: GlobalsChanged::NEW,
            objects: Table::sized(prefix::OBJECTS, objects::config_size::OBJECT_BYTES),
            file_versions: Table::sized(prefix::FILE_VERSIONS, 320),
            host_keys: Table::new(prefix::HOST_KEYS),
            checks: Table::new(prefix::CHECKS),
            peers: Table::new(prefix::PEERS),
            drained: Table::new(prefix::DRAINED),
            acknowledged: Table::new(prefix::ACKNOWLEDGED),
            join_tokens: Table::new(prefix::JOIN_TOKENS),
            sessions: Table::new(prefix::SESSIONS),
            stalled: Table::new(prefix::STALLED),
            assignments: Table::new(prefix::ASSIGNMENTS),
            runs: Table::sized(prefix::RUNS, 640),
            tasks: Table::sized(prefix::TASKS, 640),
            outputs: Table::sized(prefix::OUTPUTS, 128),
            task_files: Table::sized(prefix::TASK_FILES, 128),
            plans: Table::sized(prefix::PLANS, 640),
            events: Table::new(prefix::EVENTS),
            requests: Table::new(prefix::REQUESTS),
            watched: Table::new(prefix::WATCHED),
            tracked: Table::new(prefix::TRACKED),
            alarms: Table::new(prefix::ALARMS),
            pending_deletions: Table::new(prefix::PENDING_DELETIONS),
            partly_watched: Table::new(prefix::PARTLY_WATCHED),
            forgetting: Table::new(prefix::FORGETTING),
            due_runs: Table::sized(prefix::DUE_RUNS, 320),
            machines: Table::new(prefix::MACHINES),
            machine_facts: Table::new(prefix::MACHINE_FACTS),
            failed_subnets: Table::new(prefix::FAILED_SUBNETS),
            scaling: Table::new(prefix::SCALING),
            schedules: Table::new(prefix::SCHEDULES),
            alerts: Table::new(prefix::ALERTS),
            alerting: Table::new(prefix::ALERTING),
            failures: Table::new(prefix::FAILURES),
            refusals: Table::new(prefix::REFUSALS),
            announcements: Table::new(prefix::ANNOUNCEMENTS),
            former_nodes: Table::sized(prefix::FORMER_NODES, 256),
            sample_deletions: Table::new(prefix::SAMPLE_DELETIONS),
            sample_room: Table::new(prefix::SAMPLE_ROOM),
            projects: Table::sized(prefix::PROJECTS, projects::project_contents::ROW_BYTES),
            project_archives: Table::sized(prefix::PROJECT_ARCHIVES, projects::project_contents::ROW_BYTES),
            project_pieces: Table::sized(prefix::PROJECT_PIECES, projects::project_contents::ROW_BYTES),
            used_versions: Table::new(prefix::USED_VERSIONS),
            series: SeriesStore::new(),
            indexes: Indexes::default(),
            memories: requests::Memories::default(),
            watching: triggers::Watching::default(),
            notices: BTreeSet::new(),
            tasks_made: 0,
            changes_made: 0,
            views: Views::default(),
        }
    }

    fn notify(&mut self, notice: Notice) {
        self.notices.insert(notice);
    }

    /// What changed since the last call.
    pub fn take_notices(&mut self) -> BTreeSet<Notice> {
        std::mem::take(&mut self.notices)
    }

    fn tables(&self) -> [&dyn Rows; 42] {
        tables!(self)
    }

    fn tables_mut(&mut self) -> [&mut dyn Rows; 42] {
        tables!(self)
    }

    /// Loads the state that was stored after the entry at index `applied`. `blocks` are all blocks that are stored.
    ///
    /// # Errors
    /// [`LoadError`] if a row is damaged, or belongs to a table that this version does not know.
    pub fn load(
        rows: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>,
        blocks: impl IntoIterator<Item = BlockMeta>,
        applied: u64,
    ) -> Result<State, LoadError> {
        let mut state = State::new();
        let mut of_series = Vec::new();
        for (key, value) in rows {
            match key.first() {
                Some(
                    &(rscaler_series::DICTIONARY_PREFIX
                    | rscaler_series::HEAD_PREFIX
                    | rscaler_series::INFO_PREFIX),
                ) => {
                    of_series.push((key, value));
                }
                _ => state.load_row(&key, &value)?,
            }
        }
        state.series = SeriesStore::load(of_series, blocks, applied)?;
        state.globals_changed = GlobalsChanged::LOADED;
        state.rebuild_indexes();
        Ok(state)
    }

    fn load_row(&mut self, key: &[u8], value: &[u8]) -> Result<(), rscaler_codec::Error> {
        let (table, rest) = key.split_first().ok_or_else(|| rscaler_codec::Error::corrupt("row key"))?;
        if *table == prefix::GLOBALS {
            self.globals = rscaler_codec::decode_plain(value)?;
            return Ok(());
        }
        match self.tables_mut().into_iter().find(|rows| rows.prefix() == *table) {
            Some(rows) => rows.load(rest, value),
            None => Err(rscaler_codec::Error::Corrupt {
                what: "checkpoint".to_string(),
                detail: format!("it has a table `{}` that this version does not know", table.escape_ascii()),
            }),
        }
    }

    fn rebuild_indexes(&mut self) {
        self.indexes = Indexes::default();
        let objects: Vec<_> = self.objects.iter().map(|(key, row)| (key.clone(), row.clone())).collect();
        for ((_, name), object) in &objects {
            self.index_object(name, object);
        }
        self.index_old_contents();
        self.index_former_nodes();
        self.index_host_keys();
        self.index_runs();
        self.index_projects();
        self.index_task_files();
        self.index_due_runs();
        self.index_machines();
        self.index_policies();
        self.index_schedules();
        self.index_requests();
        self.measure_history();
        self.rebuild_watches();
    }

    /// A digest of the whole logical state, equal on peers that have applied the same entries. It has to encode every row. A
    /// [`StateDigest`] that is kept up to date with [`State::undigested`] gives the same result for less work.
    pub fn digest(&self) -> [u8; 32] {
        let value = |value: Vec<u8>| Some(Box::new(move || value) as MakeValue);
        let globals = rscaler_codec::encode_plain(&self.globals);
        let mut rows = vec![RowChange { key: vec![prefix::GLOBALS], value: value(globals) }];
        for table in self.tables() {
            table.each(&mut |key, row| rows.push(RowChange { key, value: value(row) }));
        }
        let (series, samples) = (self.series.hashes().collect(), self.series.global_hash());
        let mut digest = StateDigest::default();
        digest.absorb(Undigested { rows, series, samples });
        digest.finish()
    }

    /// The encoded value of the row with this key, which begins with the table's prefix byte.
    pub fn row(&self, key: &[u8]) -> Option<Vec<u8>> {
        let (table, rest) = key.split_first()?;
        if *table == prefix::GLOBALS {
            return Some(rscaler_codec::encode_plain(&self.globals));
        }
        self.tables().into_iter().find(|rows| rows.prefix() == *table)?.value(rest)
    }

    /// Settings of the whole control plane.
    pub fn settings(&self) -> &Settings {
        &self.globals.settings
    }

    /// The version of the settings: 0 at first, and one more after each change.
    pub fn settings_version(&self) -> u64 {
        self.globals.settings_version
    }

    /// The replicated time after the last applied entry. Does not read the clock of this machine.
    pub fn clock(&self) -> Clock {
        self.globals.clock
    }

    /// The series store, which holds all samples.
    pub fn series(&self) -> &SeriesStore {
        &self.series
    }

    /// The series store, to confirm blocks that are stored. Nothing else outside [`State::apply`] may change it.
    pub fn series_mut(&mut self) -> &mut SeriesStore {
        &mut self.series
    }

    fn too_many(message: String) -> Rejection {
        Rejection::new(RejectionKind::TooMany, message)
    }
}
