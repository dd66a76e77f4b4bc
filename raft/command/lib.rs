//! All commands that change the replicated state. Each entry of the Raft log holds one [`Proposal`]; applying it yields an
//! [`Outcome`]. New variants are only ever appended, because their order is the stored format (`raft/DESIGN.md`).

mod audit;
mod backups;
pub mod built_in;
pub mod cluster_changes;
mod objects;
pub mod opinions;
mod outcome;
mod packed;
pub mod payload;
pub mod plans;
mod projects;
mod readings;
mod reports;
pub mod restore;
mod rules;
mod runs;
mod scaling;
mod submit_error;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod testing;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use self::audit::{Activity, FailedLogins, LoginEvent, Refusals};
pub use self::backups::{BackupChange, BackupRetention, StoredBackup};
pub use self::objects::{Change, Expect, FILE_CHURN, FilePut, Resealed};
pub use self::outcome::{Changed, Effect, FieldError, Outcome, Rejection, RejectionKind, Reply, Stored};
pub use self::packed::Packed;
pub use self::packed::Readings;
pub use self::projects::{NewVersion, ProjectChange};
pub use self::readings::{CheckBatch, CheckReport, Collected, SampleBatch, SampleSource, UNMEASURED};
pub use self::reports::{Ending, EndingResult, Progress, TaskReport};
pub use self::rules::{Evaluation, RuleHealth};
pub use self::runs::{Delivery, DueTimes, RetryRun, StartJob, StartRun, StartStep, What};
pub use self::scaling::{Attachment, MachineSeen, MachineState, PolicyReadings, RenewalChange};
pub use self::submit_error::{EngineError, SubmitError};
use rscaler_model::{
    Capabilities, Fingerprint, HostPath, Leveled, LogPosition, Name, Origin, PeerId, PeerRole, RequestId,
    RunId, Sealed, Settings, TaskId, Timestamp, level, stored,
};
use rscaler_series::SeriesId;
pub use rscaler_series::encoding::rows::{RowSeries, SampleRow};

/// A command with its origin, as stored in the log.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Proposal {
    /// Deduplicates retries: a retry gets the outcome of the first try. `None` if applying the command twice does no harm.
    pub request: Option<RequestId>,
    /// Who sent the command, and from which address.
    pub origin: Origin,
    /// The change to make.
    pub command: Command,
}

/// A change of the replicated state.
#[stored(variants = 43, fields = 69)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Advances the replicated clock. The leader proposes it at least once a second. Sessions, tasks and other deadlines
    /// expire only when a tick is applied.
    Tick {
        /// The term in which the proposer leads. A tick is refused if one of a later term was applied before it: the new
        /// leader has already counted that time.
        term: u64,
        /// Whether this is the leader's first tick since its election. Every session then gets its full lifetime again,
        /// because renewals may have been lost with the old leader.
        first: bool,
        /// Monotonic time since the leader's previous tick, in ms; 0 for its first tick. More than 2,000 counts as 2,000.
        delta_ms: u32,
        /// The leader's wall clock. It is used if it agrees with the clocks of the other peers; see
        /// [`rscaler_model::wall_clock`].
        wall: Timestamp,
    },
    /// Creates, changes and deletes configuration objects, all or nothing.
    Configure(Vec<Change>),
    /// Adds samples from one source.
    Samples(SampleBatch),
    /// Reports how readings of counters went; see [`CheckReport`].
    Checks(CheckBatch),
    /// Opens a session for a peer, which is then given work.
    OpenSession {
        /// The peer that asks for work.
        peer: PeerId,
        /// Identifies the session. The upper half is a random number that the peer's process chose when it started, the
        /// lower half one that it chose for this session.
        boot: u128,
        /// What the peer can do.
        capabilities: Capabilities,
        /// URL of its API. It may change when the peer is restarted.
        api_url: String,
        /// The peer's wall clock; see [`rscaler_model::wall_clock`].
        wall: Timestamp,
    },
    /// Renews a peer's session, so that it does not expire.
    RenewSession {
        /// The owner of the session.
        peer: PeerId,
        /// The epoch from [`Reply::Session`].
        epoch: u64,
        /// The peer's wall clock.
        wall: Timestamp,
    },
    /// Ends a peer's session, or stops new work for it, because the peer is shutting down.
    CloseSession {
        /// The owner of the session.
        peer: PeerId,
        /// The epoch from [`Reply::Session`].
        epoch: u64,
        /// If true, the peer gets no new work but finishes what it has. If false, the session ends and its work goes to
        /// other peers.
        draining: bool,
    },
    /// Starts a run of the given steps. The reply is [`Reply::Run`].
    StartRun(StartRun),
    /// Starts a run of a trigger's steps, as if it had fired.
    ExecuteTrigger {
        /// The trigger whose steps are run.
        trigger: Name,
        /// The node for steps with targets such as [`rscaler_model::Target::FiringNode`].
        node: Option<Name>,
    },
    /// Cancels a run and its tasks.
    CancelRun(RunId),
    /// Cancels a single task instead of its whole run.
    CancelTask(TaskId),
    /// Starts a new run with the steps of a finished one.
    RetryRun(RetryRun),
    /// Reports from executors. Each one is accepted or refused by itself; a refused one changes nothing.
    TaskReports(Vec<TaskReport>),
    /// Records a host's key when it is seen for the first time. If a key was recorded before, that one stays and is
    /// returned.
    RecordHostKey {
        /// A node on this host.
        node: Name,
        /// The path on which the key was seen. The command is refused if the node is reached by another path by now.
        path: HostPath,
        /// The public key in OpenSSH's format, without a comment.
        key: String,
    },
    /// Replaces the recorded keys of a node's host; an empty list deletes them.
    SetHostKeys {
        /// A node on the host whose keys are replaced.
        node: Name,
        /// Public keys in OpenSSH's format, without comments; at most 8.
        keys: Vec<String>,
    },
    /// Creates a join token, with which one new peer may join.
    CreateJoinToken {
        /// The token's [`rscaler_model::secrets::join_token::JoinToken::hash`]. The token itself is not in the log.
        hash: [u8; 32],
        /// How long the token is valid, in ms. It may be at most an hour.
        ttl_ms: u32,
        /// The role of the peer that joins with it.
        role: PeerRole,
        /// Proves to the joining peer that this control plane made the token; see `rscaler_replication::engine::network::join`.
        proof: Sealed,
    },
    /// Admits a new peer: uses up its join token and assigns its id. A repetition with the same token, key and name returns
    /// the same id.
    AdmitPeer {
        /// The token's hash. `None` for the first peer, which bootstraps the control plane.
        token: Option<[u8; 32]>,
        /// The peer's name, chosen by its operator.
        name: String,
        /// `host:port` at which other peers reach it.
        peer_addr: String,
        /// URL at which clients reach its API.
        api_url: String,
        /// Fingerprint of the key with which the peer authenticates from now on.
        key: Fingerprint,
        /// The feature level that it supports ([`rscaler_model::level`]).
        feature_level: u16,
    },
    /// Changes a peer's role. The leader then changes the Raft membership to match.
    SetPeerRole {
        /// The peer to promote or demote.
        peer: PeerId,
        /// The role that the peer should have from now on.
        role: PeerRole,
    },
    /// Removes a peer for good. The leader then removes it from the Raft membership.
    RemovePeer(PeerId),
    /// Replaces the settings of the control plane, like [`Command::PutSettings`], but only those that every version of a peer knows.
    ChangeSettings {
        /// The new settings, all of them.
        settings: Settings,
        /// The version that the present settings must have (`rscaler_state::State::settings_version`); `None` accepts any.
        version: Option<u64>,
    },
    /// Lets every peer compare its state with the leader's.
    VerifyDigest {
        /// Index of the entry after which the leader computed the digest.
        index: u64,
        /// The leader's `rscaler_state::State::digest`.
        digest: [u8; 32],
    },
    /// Updates a peer that was restarted with another address or feature level. The leader then updates its address in the
    /// Raft membership.
    AnnouncePeer {
        /// The peer that was restarted.
        peer: PeerId,
        /// `host:port` at which other peers reach it now.
        peer_addr: String,
        /// The feature level that it supports now ([`rscaler_model::level`]).
        feature_level: u16,
    },
    /// Replaces the contents of files; see [`FilePut`]. Each one is accepted or refused by itself.
    PutFiles(Vec<FilePut>),
    /// Stops giving new work to a peer, or resumes it.
    DrainPeer {
        /// The peer to drain or resume.
        peer: PeerId,
        /// True to stop new work, false to resume it.
        drain: bool,
    },
    /// Replaces the key with which secrets are sealed. Does nothing if a replacement is in progress.
    RotateKeys,
    /// Reports that a peer has written a key of the keyring to its disk.
    HoldKey {
        /// The peer that has stored the key.
        peer: PeerId,
        /// The key's number in the keyring.
        key: u32,
        /// The key's [`rscaler_model::secrets::Keyring::digest`]. If several peers made a key for the same number, the first report
        /// decides which key it is.
        digest: [u8; 32],
    },
    /// Replaces sealed values by the same values, sealed with another key. Objects that have changed in the meantime are
    /// skipped.
    Reseal(Vec<Resealed>),
    /// Lets the last surviving peer continue alone (`rscaler recover`). It is followed by the removal of all other
    /// peers. A new key is requested, because they may know all existing ones, and the times that their clocks showed
    /// are forgotten.
    GoOnAlone {
        /// The highest key number in the survivor's keyring ([`rscaler_model::secrets::Keyring::newest`]). The state may not know of it yet;
        /// the new key gets a higher one.
        newest_key: u32,
        /// What the survivor's wall clock shows.
        wall: Timestamp,
    },
    /// Changes the tokens of a user who logs in or out, as [`Command::Configure`] does, but records one event for the login
    /// instead of one for each token.
    ChangeLogins {
        /// Selects the event that is recorded.
        event: LoginEvent,
        /// Changes of tokens; others are refused.
        changes: Vec<Change>,
    },
    /// Records logins that failed at a peer; at most [`FailedLogins::PLACES_MAX`] items.
    RecordFailedLogins(Vec<FailedLogins>),
    /// Records the last committed entry that each of these peers has on its disk, as far as the leader knows.
    RecordAcknowledged(Vec<(PeerId, LogPosition)>),
    /// Starts a run for a person who opens a terminal or copies files. Its task belongs to the peer that the person is
    /// connected to.
    OpenTerminal {
        /// The node that the person connects to.
        node: Name,
        /// What the person wants to run there. `None` is a shell.
        command: Option<String>,
        /// The peer that the person is connected to.
        peer: PeerId,
        /// The epoch of that peer's session.
        session: u64,
    },
    /// Changes how many nodes a cluster should have. Its scaling policy may change that again.
    SetDesired {
        /// The cluster to resize. It must have a scaling policy.
        cluster: Name,
        /// The desired total, within the policy's current `min` and `max`.
        nodes: u32,
    },
    /// Starts to replace all machines of a cluster, a few at a time, or changes a renewal that is in progress.
    Renew {
        /// The cluster whose machines are replaced.
        cluster: Name,
        /// Starts, pauses, resumes, cancels or undoes the renewal.
        change: RenewalChange,
    },
    /// Applies a schedule of a scaling policy whose time has come. Only the leader proposes it.
    ScheduleScaling {
        /// The cluster that the policy scales.
        cluster: Name,
        /// The version of the policy for which the time was computed.
        version: u64,
        /// Index of the rule.
        rule: u8,
        /// The scheduled time that has come.
        at: Timestamp,
    },
    /// Reports what providers say about machines in service; at most [`MachineSeen::MACHINES_MAX`].
    SeeMachines(Vec<MachineSeen>),
    /// Approves or rejects the step that a run waits at. The proposer has checked the role.
    DecideStep {
        /// The run that waits.
        run: RunId,
        /// The index of the step, so that a late decision does not count for the next one.
        step: u32,
        /// True approves the step, and false rejects it.
        approved: bool,
    },
    /// Pauses or resumes a run. Peers get no tasks of a paused run.
    PauseRun {
        /// A run that has not ended.
        run: RunId,
        /// True pauses the run, and false resumes it.
        paused: bool,
    },
    /// Starts the runs of schedules whose times have come. Only the leader proposes it. Times that were applied before are ignored.
    RunSchedules(Vec<DueTimes>),
    /// Records that a person is handling what a trigger has reported. The trigger then sends no reminders until something else
    /// fires.
    Acknowledge {
        /// A trigger that has sent a message, and still fires.
        trigger: Name,
        /// A note for other people who look at the trigger.
        note: String,
    },
    /// Records requests that a peer has refused; at most [`Refusals::ITEMS_MAX`] items.
    RecordRefusals(Vec<Refusals>),
    /// Records an event, and changes nothing else.
    RecordActivity(Activity),
    /// Like [`Command::Samples`] and [`Command::Checks`] for each of many nodes. The samples of a node that another peer collects by
    /// now count as dropped.
    ///
    /// This variant has the first feature level, but the earliest versions of that level can't decode it. So it is only proposed
    /// in packed form.
    Collected(Collected),
    /// [`Command::Samples`] or [`Command::Collected`], compressed.
    #[since(level::COMPACT)]
    Packed(Packed),
    /// Deletes series with all their samples. If there are more than about a thousand, the next ticks delete the rest.
    #[since(level::PAST, fields = 2)]
    DeleteSamples {
        /// The series that the proposer has found, and for which it has checked the role. Unknown ones are ignored.
        series: Vec<SeriesId>,
        /// Describes the requested series for the audit trail, such as ``of node `web01` ``.
        what: String,
    },
    /// Like [`Command::ChangeSettings`], and also sets the limit on the disk space of samples.
    #[since(level::PAST, fields = 3)]
    ChangeSettingsAndLimit {
        /// The new settings, all of them.
        settings: Settings,
        /// The new `rscaler_state::SampleRoom::keep_bytes`.
        keep_bytes: Option<u64>,
        /// The version that the present settings must have, as in [`Command::ChangeSettings`]. `None` accepts any version.
        version: Option<u64>,
    },
    /// Deletes the oldest samples, so that the others fit into their limit. Only the leader proposes it.
    #[since(level::PAST, fields = 2)]
    CutSamples {
        /// The samples before this time are deleted, but never those of the last hour.
        before: Timestamp,
        /// The limit for which `before` was computed. The command is refused if the limit has changed since.
        keep_bytes: u64,
    },
    /// Activates the changes that this feature level makes to the behavior of older commands. It is proposed once all
    /// peers support the level, or a majority for the level of the previous release.
    #[since(*_0)]
    UseLevel(u16),
    /// Changes the files of a project, or which of them a run uses.
    #[since(level::PROJECTS)]
    Project(ProjectChange),
    /// Reports that re-sending alerts to an Alertmanager has begun to fail, or works again. Other results are not written to the
    /// log.
    #[since(level::DELIVERIES, fields = 2)]
    Resent {
        /// The action that sends the alerts.
        action: Name,
        /// Why sending has failed, or `None` if it works again. At most 1 KiB is kept.
        failure: Option<String>,
    },
    /// Stores what an exporter says about metrics that have no description yet.
    #[since(level::LABELS, fields = 2)]
    DescribeMetrics {
        /// The counter that stores their series.
        counter: Name,
        /// The descriptions. One command may have at most [`rscaler_model::MetricMetadata::AT_ONCE_MAX`].
        metrics: Vec<rscaler_model::MetricMetadata>,
    },
    /// A counter that is read once for a cluster has begun to fail, or works again. Other results are not in the log.
    #[since(level::LABELS, fields = 3)]
    ClusterReading {
        /// The counter that was read.
        counter: Name,
        /// The cluster for which it was read.
        cluster: Name,
        /// Why the reading has failed, or what was wrong with a part of it. At most 512 bytes are kept.
        failure: Option<String>,
    },
    /// Runs the steps of a schedule now. Its scheduled times do not change.
    #[since(level::SCHEDULES_BY_HAND)]
    ExecuteSchedule(Name),
    /// Replaces all settings of the control plane.
    #[since(level::TAGS, fields = 2)]
    PutSettings {
        /// The new settings.
        settings: Box<Settings>,
        /// The version that the present settings must have, as in [`Command::ChangeSettings`]. `None` accepts any version.
        version: Option<u64>,
    },
    /// Lets a shorter retention or a lower `keep_bytes` begin now, instead of an hour after it was set.
    #[since(level::SLIPS)]
    EndDeletionDelay,
    /// Deletes expired samples as a tick would, but leaves the clock alone. The leader proposes it while its ticks are refused.
    #[since(level::FULL_DISKS, fields = 1)]
    FreeSpace {
        /// The time since the previous `FreeSpace`, in ms. It counts towards the delay before a shorter retention takes effect.
        delta_ms: u32,
    },
    /// Records what happens to backups.
    #[since(level::BACKUPS)]
    Backup(BackupChange),
    /// Resumes a control plane that was restored in the paused state.
    #[since(level::BACKUPS)]
    Resume,
    /// Reports the changes in the results of rules. Each evaluation is accepted or ignored by itself.
    #[since(level::ALERTS)]
    Evaluated(Vec<Evaluation>),
    /// Sets the current or next opening period of a recurring maintenance window. Only the leader proposes it.
    #[since(level::ALERTS, fields = 4)]
    PlanWindow {
        /// The name of the window.
        window: Name,
        /// The uid and the version of the window for which the times were computed.
        version: (u64, u64),
        /// When the window opens.
        from: Timestamp,
        /// When the window closes.
        to: Timestamp,
    },
    /// Starts a run of a job. The reply is [`Reply::Run`] or [`Reply::Repeated`].
    #[since(level::JOBS)]
    StartJob(Box<StartJob>),
    /// A peer has evaluated the expressions of a scaling policy.
    #[since(level::SCALING)]
    ReadPolicy(Box<PolicyReadings>),
    /// Replaces the machine of this node by a new one.
    #[since(level::SCALING)]
    ReplaceNode(Name),
    /// Records that a person is handling these incidents.
    #[since(level::INCIDENTS, fields = 2)]
    AcknowledgeIncidents {
        /// The ids of the incidents. Incidents that have ended are skipped.
        ids: Vec<u64>,
        /// A note for other people who look at the incidents.
        note: String,
    },
    /// Closes an incident and ends its alerts, although no data shows a recovery.
    #[since(level::INCIDENTS, fields = 2)]
    CloseIncident {
        /// The number of the incident.
        id: u64,
        /// A note for other people who look at the incident.
        note: String,
    },
    /// Takes a node out of service, or changes its cordon.
    #[since(level::ROTATION, fields = 3)]
    Cordon {
        /// The name of the node.
        node: Name,
        /// Tells other people why the node is cordoned.
        reason: String,
        /// After this time the cordon ends by itself.
        length: Option<Duration>,
    },
    /// Ends the cordon of this node, if it has one.
    #[since(level::ROTATION)]
    Uncordon(Name),
    /// Sets a cluster's desired number of nodes like [`Command::SetDesired`], and keeps rules and schedules from changing it for a time.
    #[since(level::ROTATION, fields = 3)]
    HoldDesired {
        /// The name of the cluster.
        cluster: Name,
        /// How many nodes the cluster should have.
        nodes: u32,
        /// How long the number is held.
        length: Duration,
    },
    /// The leader changes, or has changed, a machine's registration with the load balancers of its provider.
    #[since(level::ROTATION, fields = 3)]
    NoteAttachment {
        /// The name of the machine's node.
        node: Name,
        /// The provider's id of the machine. The note is refused if the node now has another machine.
        instance: String,
        /// The present state of the registration.
        attachment: Attachment,
    },
    /// The leader has compared a cluster with the tag or the inventory that it follows.
    #[since(level::INVENTORIES, fields = 3)]
    NoteFollow {
        /// The name of the cluster.
        cluster: Name,
        /// The cluster's uid and version. The note is refused if the cluster has changed since.
        version: (u64, u64),
        /// The result of the comparison.
        report: Box<rscaler_model::FollowReport>,
    },
    /// Like [`Command::Configure`], but a restored object also gets back the data that belonged to it, if that data is still
    /// kept.
    #[since(level::BELONGINGS, fields = 2)]
    Undo {
        /// The changes that reverse earlier ones.
        changes: Vec<Change>,
        /// For each change that restores an earlier version of an object, the [`rscaler_model::Meta::uid`] of that object.
        uids: Vec<Option<u64>>,
    },
    /// Lets a restored control plane take back the machines of the one that was backed up.
    #[since(level::BELONGINGS, fields = 1)]
    ReclaimMachines {
        /// If true, the control plane gives up these machines permanently instead of taking them back.
        forget: bool,
    },
    /// Gives a peer another name.
    #[since(level::BELONGINGS, fields = 2)]
    RenamePeer {
        /// The peer to rename.
        peer: PeerId,
        /// The new name, which no other peer may have.
        name: Name,
    },
    /// The leader has written all events up to this one to the log of its process.
    #[since(level::FACTS)]
    EventsLogged(rscaler_model::EventId),
    /// Stores what a planner of the leader has decided. [`Reply::Reports`] says for each change whether its premises held.
    #[since(level::PLANS)]
    Plan(plans::Plan),
    /// Stores what a peer has observed about itself, for the planners.
    #[since(level::PLANS, fields = 2)]
    NotePeer {
        /// The peer that reports.
        peer: PeerId,
        /// Its present faults of one kind.
        report: plans::PeerReport,
    },
    /// Like [`Command::RecordActivity`], for an activity in a cluster.
    #[since(level::FACTS, fields = 3)]
    RecordActivityAt {
        /// The activity to record.
        activity: Activity,
        /// The cluster that the event is about.
        cluster: Name,
        /// The host, unless the activity is for the whole cluster.
        node: Option<Name>,
    },
    /// Stores what a provider has reported to a restored control plane about its machines.
    #[since(level::PLANS)]
    NoteProvider(restore::ProviderAnswer),
    /// Stores what the leader is about to change at AWS, or that it has undone a change.
    #[since(level::PLANS, fields = 3)]
    NoteWithdrawals {
        /// The EC2 profile.
        profile: Name,
        /// The profile's new row, with the revision that it is based on.
        withdrawals: Box<rscaler_model::target_groups::Withdrawals>,
        /// Further registrations of machines in service.
        registrations: BTreeMap<Name, Vec<rscaler_model::Registration>>,
    },
    /// Reports the key of a host that may be a machine which had another name or address, or was dropped by an inventory. The
    /// key is trusted only if it was that machine's. [`Reply::HostKeys`] has the keys that are recorded afterwards.
    #[since(level::FACTS, fields = 3)]
    IdentifyHost {
        /// The name of the host.
        node: Name,
        /// The address at which the key was shown.
        path: HostPath,
        /// The key in OpenSSH's format, without a comment.
        key: String,
    },
    /// Stores or withdraws second opinions: the results of a peer's attempts to reach hosts or sites whose readings fail. If the peer is
    /// cut off from hosts, they move to other peers.
    #[since(level::PLANS, fields = 2)]
    NoteOpinions {
        /// The peer that has made the attempts.
        peer: PeerId,
        /// The result for each route, or `None` to withdraw it. One command may have at most [`opinions::AT_ONCE_MAX`].
        opinions: Vec<(opinions::Route, Option<opinions::Opinion>)>,
    },
    /// Like [`Command::StartRun`], with files that are kept only until that run ends.
    #[since(level::SENT_FILES, fields = 2)]
    StartRunWithFiles {
        /// The run. Its actions name the project of `files`.
        start: StartRun,
        /// The files, without a commit. Their project need not exist, and is not used if it does.
        files: NewVersion,
    },
    /// Erases the earlier values of this secret that are kept for an undo. Its present value stays.
    #[since(level::KEPT_SECRETS)]
    EraseSecret(Name),
    /// Pauses a control plane that was recovered from one peer. It watches and notifies, but acts only for people.
    #[since(level::WORKING_PAUSE)]
    Pause,
}

impl Command {
    /// The feature level that a peer must support to apply this command.
    pub fn level(&self) -> u16 {
        self.feature_level()
    }
}
