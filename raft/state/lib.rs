//! The replicated state machine. [`State`] is the result of applying the entries of the log in their order.
//!
//! [`State::apply`] is a pure function of the state and the entry. It reads no clock, no random source and no unordered map;
//! the time comes with commands such as [`Command::Tick`]. An invalid command gets the same [`Rejection`] on every peer.
//! Decisions are made here, too: which triggers fire, which peer collects a node, which peer executes a task.
//!
//! `apply` hands each command to one of the *topics*: the modules below. A topic keeps its tables in its `tables.rs`, and only its
//! folder can change them. Other topics read them, and ask for changes, through its methods. All topics share the globals (clock,
//! settings, sequences of ids) and the series store.
//!
//! The table is an order for reading, with the basic modules first. Topics call each other in both directions: a run that ends
//! calls into `releases`, and almost every topic reads the objects.
//!
//! | module | has |
//! | --- | --- |
//! | `storage` | tables and rows, for checkpoints and digests |
//! | `macros` | the macros that declare a topic's tables and versioned rules |
//! | `text` | helpers for stored texts |
//! | `limits` | the budgets of stored data, and the maximum size of commands |
//! | `notice` | what an entry has changed |
//! | `preview` | the objects before and after a change of the configuration |
//! | `planned_step` | a step before its run exists |
//! | `release_source` | whether a run is a rollback or a promotion |
//! | `requests` | the answers to repeated requests |
//! | `history` | events, and how long they and finished runs are kept |
//! | `samples` | samples and checks, also those of former nodes |
//! | `peers` | the members of the control plane, their sessions, keys and feature levels |
//! | `tasks` | the reports of tasks, and which peer gets them |
//! | `host_history` | the runs and events of one host |
//! | `incidents` | the timeline of each firing: its alerts, repairs, messages, and what people did |
//! | `triggers` | what evaluates them, their alerts and runs, the built-in ones, and maintenance windows |
//! | `holds` | what holds back an alert, a run or a task |
//! | `messages` | the messages to people, and whether they are delivered |
//! | `balancing` | which hosts of a cluster serve, cordons, drains, and the load balancers |
//! | `runs` | runs, their steps and targets, jobs, rollouts, approvals and schedules |
//! | `releases` | which release a cluster wants and each host has, rollbacks, promotions, and the queue of jobs |
//! | `scaling` | how many hosts a cluster has, their machines, and the state's side of the planner for clusters |
//! | `identity` | the facts of a machine whose host is renamed or dropped |
//! | `backups` | how far backup plans have come, and the pause after a restore |
//! | `projects` | the versions of projects, and their files |
//! | `follow` | how clusters compare with the inventories and tags that they follow |
//! | `plans` | checks and stores what the leader's planners have decided |
//! | `objects` | configuration objects and their checks, files, host keys, logins and settings. It passes each change on to the topics above |
//! | `frozen` | old forms of rows. A topic has its own `frozen`, with its rules of earlier feature levels |
//! | `clock` | what happens as time passes |
//! | `import` | the data of the first release |
//! | `apply` | the entry point: it hands each command to its topic |

mod apply;
mod backups;
mod balancing;
mod clock;
mod follow;
mod frozen;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod fuzz;
#[cfg(test)]
mod golden;
mod history;
pub mod holds;
pub mod host_history;
pub mod identity;
mod import;
mod incidents;
pub mod limits;
mod macros;
mod messages;
mod notice;
mod objects;
mod peers;
mod planned_step;
pub mod plans;
mod preview;
mod projects;
mod release_source;
pub mod releases;
mod requests;
mod runs;
mod samples;
mod scaling;
mod storage;
mod tasks;
mod text;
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
#[cfg(test)]
mod workload_test;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use backups::{BackupProgress, EarlierPlan, GoodBackup, RecoveryKey};
pub use balancing::Absence;
pub use balancing::balancers::records as balancer_records;
pub use balancing::drains::was_absent;
pub use balancing::host::HostRelease;
pub use balancing::target_groups;
pub use balancing::traffic;
use frozen::old_forms;
pub use history::Usage;
pub use history::logged::last_logged_event;
pub use history::old_events::OldEvents;
pub use import::ImportedGlobals;
pub use import::plan_row;
pub use incidents::incidents_kept_since;
pub use messages::announcements::{AnnouncedAlert, Announcement, Resending};
pub use messages::causes;
pub use messages::check::{has_accepted, is_muted_by_name, why_not_notified};
pub use messages::deliveries::DeliveryIssue;
pub use messages::observed::observe_receivers;
pub use messages::schedules::KEY as SCHEDULE_KEY;
pub use messages::undelivered::{has_stuck_message, messages_given_up, messages_waiting};
pub use notice::Notice;
use objects::deletion_delay::DeletionDelay;
pub use objects::deletion_delay::KeepLimits;
pub use peers::opinions;
pub use peers::pace::only_monitors;
pub use preview::After;
pub use preview::Before;
pub use preview::Preview;
pub use releases::Release;
pub use releases::queue as job_queue;
pub use releases::reuse as release_reuse;
pub use runs::jobs::StepPreview;
pub use runs::jobs::placement::{ESCAPES_BATCHES, batch_target_of};
pub use runs::results::{RESULT_BYTES_MAX, RESULT_FILE, StepResult, has_unusable_result, result_text};
pub use runs::retries::{retry_refusal, retry_steps};
pub use runs::rollouts::drain::WAIT_MAX as RETURN_WAIT_MAX;
pub use runs::schedules::ScheduleProgress;
pub use samples::cluster_readings::SCALING_COUNTER;
pub use samples::markers::is_marked_unmeasured;
pub use samples::may_have_cluster_series;
pub use samples::reachability::{Login, Reachability};
pub use samples::sample_deletions::{counters_with_deleted_series, last_deletion, last_deletions};
pub use samples::sample_room::SampleRoom;
pub use samples::servers;
pub use scaling::machines::ClusterSize;
pub use scaling::ownership;
pub use scaling::planning as clusters;
pub use scaling::readings::Expressions;
pub use scaling::removals::removal as default_removal;
pub use scaling::scaling_history::{ACTUAL, DESIRED, measure_instance, recorded_measure, scaling_place};
pub use scaling::situation::fold as fold_values;
pub use storage::digest::{StateDigest, Undigested, digests_differ};
use storage::prefix;
use storage::table::Rows;
pub use storage::table::Table;
pub use storage::views::View;
use storage::views::{GlobalsChanged, Views};
pub use tasks::facts as task_facts;
pub use triggers::alerts::ActiveAlert;
pub use triggers::criteria::criterion_of;
pub use triggers::evaluations::RuleProgress;
pub use triggers::listing::ALERTS_LISTED_MAX;
pub use triggers::missing_samples::{Missing, why_missing};

#[cfg(doc)]
use rscaler_command::Command;
use rscaler_command::{Rejection, RejectionKind};
use rscaler_model::{
    Clock, Elapsed, KeyInUse, Link, PeerClocks, SeriesId, Settings, Timestamp, level, stored,
};
use rscaler_series::{BlockMeta, MakeValue, RowChange, SeriesStore};

/// A peer's session is stalled if it is not renewed for this long.
pub const SESSION_TTL: std::time::Duration = std::time::Duration::from_secs(2);
/// How long a stalled session keeps its running tasks, unless the setting `stall_grace` says otherwise.
pub const STALL_GRACE: std::time::Duration = std::time::Duration::from_secs(40);

/// The whole replicated state of the control plane. See the module's documentation for what may change it.
#[derive(Default)]
pub struct State {
    globals: Globals,
    globals_changed: GlobalsChanged,
    objects: objects::Tables,
    projects: projects::Tables,
    samples: samples::Tables,
    triggers: triggers::Tables,
    messages: messages::Tables,
    incidents: incidents::Tables,
    runs: runs::Tables,
    tasks: tasks::Tables,
    balancing: balancing::Tables,
    releases: releases::Tables,
    scaling: scaling::Tables,
    follow: follow::Tables,
    identity: identity::Tables,
    plans: plans::Tables,
    peers: peers::Tables,
    backups: backups::Tables,
    history: history::Tables,
    requests: requests::Tables,
    old_forms: old_forms::Tables,
    series: SeriesStore,

    notices: BTreeSet<Notice>,
    /// How many tasks the current entry has created.
    tasks_made: usize,
    /// How many objects the current entry has changed.
    changes_made: usize,
    views: Views,
}

/// Everything that exists only once: the clock, the settings, the last number given to each kind of row. Stored as one row.
#[stored(fields = 19)]
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
struct Globals {
    clock: Clock,
    clocks: PeerClocks,
    /// The next series to check for samples with a time in the future. It is set when the wall clock was set back.
    future_samples_from: Option<SeriesId>,
    /// When the wall clock last jumped, forwards or backwards.
    jumped_at: Elapsed,
    /// The term of the last tick.
    tick_term: u64,
    /// Despite their names, this field and the next five hold the last id that was given out.
    next_peer: u64,
    next_session: u64,
    next_assignment: u64,
    next_run: u64,
    next_task: u64,
    next_event: u64,
    /// The last link in the chain of the audit trail. It is kept after its event is deleted, so the chain never restarts.
    last_link: Link,
    /// When the control plane last began to go through all series and delete old samples.
    expired_at: Elapsed,
    /// The next series in which old samples are deleted. It is `None` if all series are done.
    expire_next: Option<SeriesId>,
    /// Since when the control plane has run without a pause, by the wall clock.
    resumed: Timestamp,
    /// Read the settings with [`State::settings`], because below the level [`level::TAGS`] one of them is stored in another row.
    settings: Settings,
    settings_version: u64,
    keys: KeyInUse,
    /// The highest [`Command::level`] of all entries so far. A peer that does not know it can't read the log, so it must not
    /// join.
    feature_level: u16,
    #[since(level::SLIPS)]
    deletion_delay: Option<DeletionDelay>,
    /// When a client last wrote a whole backup.
    #[since(level::BACKUPS)]
    backup_downloaded: Option<Timestamp>,
    #[since(level::BACKUPS)]
    saved_key: Option<u32>,
    #[since(level::BACKUPS)]
    is_paused: bool,
    /// When the log reached [`level::SERVICES`]. Counters that are older keep the defaults that they had.
    #[since(level::SERVICES)]
    services_since: Option<Timestamp>,
    #[since(level::RECOVERY_KEY)]
    recovery_key: Option<RecoveryKey>,
    #[since(level::FACTS)]
    last_logged_event: Option<rscaler_model::EventId>,
    #[since(level::FACTS)]
    messages_given_up: u64,
    /// The secret half of `recovery_key`, until a person confirms that it is saved.
    #[since(level::HELD_KEYS)]
    held_recovery_key: Option<rscaler_model::Sealed>,
    /// During the pause after a recovery: the last run that began before it.
    #[since(level::WORKING_PAUSE)]
    recovered_after: Option<rscaler_model::RunId>,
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
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FileVersion {
    /// When this version was written, by the replicated wall clock.
    pub at: Timestamp,
    /// The complete content of that version, not a difference to another one.
    #[serde(with = "rscaler_codec::bytes")]
    pub content: std::sync::Arc<[u8]>,
}

/// Whether a row is a measurement: the name or the open samples of a series, or the result of a check. Measurements are stored
/// separately from the other rows, so changing the result of this function for a key changes the storage format.
pub fn is_measurement(key: &[u8]) -> bool {
    matches!(
        key.first(),
        Some(&(prefix::CHECKS | rscaler_series::DICTIONARY_PREFIX | rscaler_series::HEAD_PREFIX))
    )
}

/// All tables of a state. The macro names every field of [`State`], either as a topic or as something else, so a new field does
/// not compile until it is added here.
macro_rules! all_tables {
    ($state:expr, $rows:ident) => {
        all_tables!($state, $rows;
            objects projects samples triggers messages incidents runs tasks balancing releases scaling
            follow identity plans peers backups history requests old_forms;
            globals globals_changed series notices tasks_made changes_made views)
    };
    ($state:expr, $rows:ident; $($topic:ident)*; $($other:ident)*) => {{
        let State { $($topic,)* $($other: _,)* } = $state;
        std::iter::empty()$(.chain($topic.$rows()))*
    }};
}

impl State {
    /// The state before the first entry.
    pub fn new() -> State {
        State::default()
    }

    fn notify(&mut self, notice: Notice) {
        self.notices.insert(notice);
    }

    /// Returns and clears the notices about what has changed since the last call.
    pub fn take_notices(&mut self) -> BTreeSet<Notice> {
        std::mem::take(&mut self.notices)
    }

    fn tables(&self) -> impl Iterator<Item = &dyn Rows> {
        all_tables!(self, rows)
    }

    fn tables_mut(&mut self) -> impl Iterator<Item = &mut dyn Rows> {
        all_tables!(self, rows_mut)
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
        State::load_erased(&mut rows.into_iter(), &mut blocks.into_iter(), applied)
    }

    /// Does the work of `load`. It is not generic, so that it is compiled once and not in each crate that loads a state.
    fn load_erased(
        rows: &mut dyn Iterator<Item = (Vec<u8>, Vec<u8>)>,
        blocks: &mut dyn Iterator<Item = BlockMeta>,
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
        state.join_old_forms();
        state.follow_series_rules();
        state.build_indexes();
        Ok(state)
    }

    fn load_row(&mut self, key: &[u8], value: &[u8]) -> Result<(), rscaler_codec::Error> {
        let (table, rest) = key.split_first().ok_or_else(|| rscaler_codec::Error::corrupt("row key"))?;
        if *table == prefix::GLOBALS {
            self.globals = rscaler_codec::decode_plain(value)?;
            return Ok(());
        }
        match self.tables_mut().find(|rows| rows.prefix() == *table) {
            Some(rows) => rows.load(rest, value),
            None => Err(rscaler_codec::Error::Corrupt {
                what: "checkpoint".to_string(),
                detail: format!("it has a table `{}` that this version does not know", table.escape_ascii()),
            }),
        }
    }

    fn build_indexes(&mut self) {
        let objects: Vec<_> =
            self.objects.by_name().iter().map(|(key, row)| (key.clone(), row.clone())).collect();
        for ((_, name), object) in &objects {
            self.index_object(name, object);
        }
        self.index_old_contents();
        self.index_former_nodes();
        self.samples.index_checks();
        self.index_host_keys();
        self.index_runs();
        self.index_projects();
        self.index_dependent_rows();
        self.identity.build_index();
        self.index_task_files();
        self.index_due_runs();
        self.index_incidents();
        self.triggers.settle_results();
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
        let series = self.series.hashes().collect();
        let samples = self.series.global_hash();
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
        self.tables().find(|rows| rows.prefix() == *table)?.value(rest)
    }

    /// Settings of the whole control plane.
    pub fn settings(&self) -> &Settings {
        self.old_forms.settings()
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

    /// The series store, for the work of the storage, such as checkpoints and the jobs that write blocks. Only [`State::apply`] may
    /// change its samples.
    pub fn series_mut(&mut self) -> &mut SeriesStore {
        &mut self.series
    }

    fn too_many(message: String) -> Rejection {
        Rejection::new(RejectionKind::TooMany, message)
    }
}
