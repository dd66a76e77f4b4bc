//! Names the public Rust items of `rscaler`, `rscaler-raft` and `rscaler-api` by every path that they have had. It is a test by compiling.
#![allow(unused_imports, deprecated)]

mod program {
    use rscaler::for_tests::{confine, executors, gateway, jvm, python, server, ssh};
    use rscaler::main;
}

mod raft {
    use rscaler_raft::{
        backup, command, consensus, decide, durable, identity, in_memory, level, limits, model, network,
        payload, planted, priority, secrets, series, state, store, work,
    };
}

mod raft_backoff {
    use rscaler_raft::backoff::{pause, varied_pause};
}

mod raft_codec {
    use rscaler_raft::codec::{
        BYTES_MAX, Error, FormatKind, HEADER_BYTES, decode, decode_first, decode_plain, encode, encode_plain,
        fingerprint, open, seal, sha256, size_plain,
    };
}

mod raft_codec_bytes {
    use rscaler_raft::codec::bytes::{deserialize, serialize};
}

mod raft_domain_command {
    use rscaler_raft::domain::command::{
        Activity, Change, Changed, CheckBatch, CheckReport, Collected, Command, DueTimes, Effect, Ending,
        EndingResult, Expect, FILE_CHURN, FailedLogins, FieldError, FilePut, LoginEvent, MachineSeen,
        MachineState, NewVersion, Outcome, Packed, Progress, ProjectChange, Proposal, Refusals, Rejection,
        RejectionKind, RenewalChange, Reply, Resealed, RetryRun, RowSeries, SampleBatch, SampleRow,
        SampleSource, StartRun, StartStep, Stored, TaskReport, What,
    };
}

mod raft_domain_decide_clock {
    use rscaler_raft::domain::decide::clock::{BELIEVED_AFTER, News, SETTLES_AFTER, TOLERANCE, expiry};
}

mod raft_domain_decide_hold {
    use rscaler_raft::domain::decide::hold::{FRESH_INTERVALS, advance, gap, held, is_fresh};
}

mod raft_domain_decide_place {
    use rscaler_raft::domain::decide::place::{Candidate, choose};
}

mod raft_domain_decide_replay {
    use rscaler_raft::domain::decide::replay::{
        FIRINGS_MAX, Stay, Stored, WouldHaveFired, replay, replay_stays,
    };
}

mod raft_domain_decide_rolled {
    use rscaler_raft::domain::decide::rolled::{Kept, replay_kept, replay_kept_stays};
}

mod raft_domain_decide_scale {
    use rscaler_raft::domain::decide::scale::{Held, Reason, Situation, Verdict, bounds, decide};
}

mod raft_domain_decide_scale_replay {
    use rscaler_raft::domain::decide::scale_replay::{DECISIONS_MAX, Past, Replayed, replay};
}

mod raft_domain_decide_spread {
    use rscaler_raft::domain::decide::spread::{Group, moves};
}

mod raft_domain_decide_threshold {
    use rscaler_raft::domain::decide::threshold::{Measure, Verdict, all, judge};
}

mod raft_domain_decide_watch {
    use rscaler_raft::domain::decide::watch::{
        Changes, Environment, FORGET_AFTER, Plan, SKEW_MAX, Sample, TriggerEvent, Unit, Watch,
    };
}

mod raft_domain_level {
    use rscaler_raft::domain::level::{FEATURE_LEVEL, STEADINESS};
}

mod raft_domain_limits {
    use rscaler_raft::domain::limits::{
        ACTION_BYTES_MAX, AUDIT_BYTES, COMMAND_BYTES_MAX, CONFIG_BYTES, DISK_BYTES_MIN, DUE_RUNS_BYTES,
        EVENTS_BYTES, FORMER_NODES_BYTES, LOG_BYTES_KEPT, OPEN_PLANS_BYTES, OUTPUT_BYTES, REQUESTS_BYTES,
        ROW_BYTES_MAX, RUNS_BYTES, STATE_BYTES, STEPS_MAX, TASK_FILES_BYTES, size_text,
    };
}

mod raft_domain_model {
    use rscaler_raft::domain::model::{
        ACTION_BYTES_MAX, Acknowledgement, Action, ActionContent, ActionKind, Actor, AddNodeAction,
        Aggregate, Alarm, AlarmReport, AnsibleAction, Approval, Argument, Arguments, Assignment, Attempt,
        Balancer, Capabilities, Cause, ChainHash, ChainedFields, CheckOutput, CheckStatus, Choose, Clock,
        Cluster, ClusterSelector, CommandAction, Commit, Condition, CopyAction, Counter, CounterSource,
        Credential, Data, Demand, DeployNodeAction, DeployPart, Detail, Digest, Ec2Address, Ec2Disk,
        Ec2DiskOptions, Ec2Options, Ec2Profile, Elapsed, EmailAction, Escalation, Event, EventId, EventKind,
        EventSource, Evidence, Executor, FabricAction, FailedSubnet, FailureKind, FederatedLogin, File,
        Fingerprint, FollowedTag, FormerNode, GitSource, Grant, Group, Held, HostKeyPolicy, HostPath,
        IdentityProvider, InvalidName, JmxCounter, JmxInvokeAction, JoinToken, JvmProfile, JvmTransport,
        KeyInUse, Kind, KindInfo, LabelCondition, LabelSelector, Link, LogPosition, Machine, MachineChoice,
        MachineFacts, MachineReport, MachineSource, MachineStage, MachineWait, MaintenanceWindow, Matching,
        Meta, Missed, Name, Named, Need, Needs, Neighbour, NoData, Node, NodeSelector, Notification, Notify,
        Object, ObjectContent, Occasion, OnExecutorLoss, OnFailure, Operator, Order, OrderMiss, Origin,
        OutputChunk, OutputTotals, Overlap, Parameter, Parse, PasswordHash, PasswordMark, PauseAction, Peer,
        PeerClock, PeerClocks, PeerId, PeerRole, Per, Phase, Piece, Place, PlanId, Preset, Project,
        ProjectAction, ProjectHistory, ProjectVersion, PuppetAction, Question, RecordedKeys, References,
        Registration, RemoveNodeAction, RemovePart, Renewal, ReplaceReason, RequestId, Retry, RetryOn,
        Revision, Right, Rights, Role, RuleInput, Run, RunId, RunOwner, RunState, RunStep, STEPS_MAX,
        Scaling, ScalingChange, ScalingDecision, ScalingFailure, ScalingMeasure, ScalingPolicy, ScalingRule,
        Schedule, Scope, Sealed, Secret, SeriesId, SeriesKey, ServiceUrl, Session, Settings, SmtpSecurity,
        Spec, Spread, SshCounter, SshOptions, SshProfile, Standing, StartedStep, Status, Step, StepApproval,
        StepOptions, StepState, StepTasks, Stream, Subject, SubjectReport, SubjectState, Summary, SyncPolicy,
        SyncProjectAction, Target, Task, TaskFile, TaskId, TaskState, TerminalAction, Times, Timestamp,
        Token, TokenHash, Tool, Trigger, TriggerReport, UsedVersion, User, ValidationErrors, Value, Want,
        Watched, WebhookAction, When, WindowPart, WindowScope, misleads,
    };
}

mod raft_domain_payload {
    use rscaler_raft::domain::payload::Payload;
}

mod raft_domain_secrets {
    use rscaler_raft::domain::secrets::{
        Error, Keyring, Purpose, SecretBytes, SharedKeyring, random, random_token, sha256,
    };
}

mod raft_domain_series {
    use rscaler_raft::domain::series::{
        Agg, AppendOutcome, At, BLOCK_BYTES_MAX, BLOCK_SAMPLES_MAX, BLOCK_VERSION, Block, BlockId, BlockMeta,
        BlockSource, DELETIONS_MAX, DICTIONARY_PREFIX, DiskUse, Drain, EXPIRE_MAX, Error, Expired, FUTURE_MS,
        HEAD_PREFIX, INFO_PREFIX, Job, KeyRef, LOOKED_AT_MAX, Limits, MEMORY_MAX, MakeValue, MergeJob, Query,
        QueryPlan, QueryResult, QuotaExceeded, Quotas, REFUSALS, ROW_BYTES_MAX, Refusal, Refused, Resolution,
        Retention, Rollup, Row, RowChange, SEAL_SAMPLES, SEAL_SPAN_MS, SERIES_MAX, SILENT_MS, Sample,
        SealJob, Selector, SeriesId, SeriesKey, SeriesStatus, SeriesStore, SetAside, StoreStatus,
        TAIL_SAMPLES, VALUE_MAX, encode, execute, former_place, is_block, split_former,
    };
}

mod raft_domain_state {
    use rscaler_raft::domain::state::{
        ACTUAL, After, Announcement, Before, ClusterSize, DESIRED, DeliveryTrouble, FileVersion, LoadError,
        Notice, Preview, Resending, SCALING_COUNTER, SESSION_TTL, STALL_GRACE, SampleRoom, ScheduleProgress,
        State, StateDigest, Table, Undigested, Usage, View, digests_differ, measure_instance, scaling_place,
    };
}

mod raft_engine {
    use rscaler_raft::engine::{Answerer, Engine, EngineError, Leadership, Member};
}

mod raft_engine_backup {
    use rscaler_raft::engine::backup::{Error, Piece, Reader, pieces};
}

mod raft_engine_consensus {
    use rscaler_raft::engine::consensus::{
        Admission, Answer, Applier, Comparison, Digest, Error, LogStore, PeerAddress, PeerService,
        RaftEngine, RaftParts, RaftRuntime, ReceiveError, SnapshotBuilder, Snapshots, Timers, TypeConfig,
        Upkeep, UpkeepConfig, raft_config, snapshot_of,
    };
}

mod raft_engine_durable {
    use rscaler_raft::engine::durable::{rename, write};
}

mod raft_engine_identity {
    use rscaler_raft::engine::identity::{
        ControlPlaneId, DataDir, Error, Identity, Origin, create_private_dir, is_taken,
    };
}

mod raft_engine_network_acknowledged {
    use rscaler_raft::engine::network::acknowledged::{AcknowledgedAt, Acknowledgements, Logs};
}

mod raft_engine_network_certificate {
    use rscaler_raft::engine::network::certificate::{
        Error, PeerCertificate, fingerprint, generate_key, self_signed, subject,
    };
}

mod raft_engine_network_client {
    use rscaler_raft::engine::network::client::{
        CallError, Connected, Dialer, HUNG_UP, Lane, Link, Pending, Stream, Wire,
    };
}

mod raft_engine_network_frame {
    use rscaler_raft::engine::network::frame::{
        BODY_BYTES_MAX, Bounds, Error, FRAME_BYTES_MAX, Frame, GROUP, HEADER_BYTES, Kind, read, write,
    };
}

mod raft_engine_network_join {
    use rscaler_raft::engine::network::join::{
        Applicant, Error, InvalidToken, JoinToken, TOKEN_LIFE_MAX, hash_secret, join, prove,
    };
}

mod raft_engine_network_known_peers {
    use rscaler_raft::engine::network::known_peers::{Keys, KnownPeers, Standing};
}

mod raft_engine_network_links {
    use rscaler_raft::engine::network::links::Links;
}

mod raft_engine_network_message {
    use rscaler_raft::engine::network::message::{
        AskKeys, AskPeers, Blob, Challenge, Failure, FailureCode, Hello, Join, Joined, PROTOCOLS, Ping, Pong,
        Request, Welcome, common_protocol, decode, encode,
    };
}

mod raft_engine_network_server {
    use rscaler_raft::engine::network::server::{Incoming, Limits, Server, Service, serve};
}

mod raft_engine_network_tls {
    use rscaler_raft::engine::network::tls::{
        Error, JOIN_PROTOCOL, PEER_PROTOCOL, Tls, binding, join_config,
    };
}

mod raft_engine_priority {
    use rscaler_raft::engine::priority::raise_priority;
}

mod raft_engine_store {
    use rscaler_raft::engine::store::{
        Applied, BlockInfo, BlockInfos, BlockKey, Blocks, Changes, Damage, Error, ExportedPart, Failure,
        Fatal, Incoming, Log, Manifest, MembershipRecord, NewBlock, Opened, PendingSnapshot, RowSource,
        Section, SectionKind, SnapshotHandle, Space, SpaceWatch, Store, StoreConfig, StoredMembership,
        Wanted, damaged_states, enough_bytes, is_disk_full, make_room,
    };
}

mod raft_engine_store_volume {
    use rscaler_raft::engine::store::volume::{
        Batch, Bytes, Database, Entries, Entry, File, Jobs, Mode, System, Tree, Volume,
    };
}

mod raft_engine_store_wal {
    use rscaler_raft::engine::store::wal::{
        Completion, Expected, Record, SyncTimes, Vote, Wal, WalConfig, WalState,
    };
}

mod raft_handle {
    use rscaler_raft::handle::{
        Answerer, Engine, EngineError, Handle, Leadership, Member, PATIENCE, SubmitError, TIMEOUT,
    };
}

mod raft_peer {
    use rscaler_raft::peer::{
        Backups, Error, Peer, PeerConfig, Stopped, Survivor, read_keyring, recover, restore, survey,
        wall_clock,
    };
}

mod raft_shared_state {
    use rscaler_raft::shared_state::{Committed, SharedState};
}

mod raft_testing_in_memory {
    use rscaler_raft::testing::in_memory::InMemoryEngine;
}

mod raft_testing_planted {
    use rscaler_raft::testing::planted::{Bug, plant};
}

mod raft_testing_work {
    use rscaler_raft::testing::work::count_rows;
}

mod api {
    use rscaler_api::{Context, Problem, hash_password, may_operate};
}

mod api_client {
    use rscaler_api::client::{
        Builder, ByteStream, CheckFilter, Client, Error, EventFilter, FollowedOutput, ITEMS_MAX, Listing,
        RunFilter, TaskFilter, Trust, WatchEvent, WatchStream, Written, fingerprint_text, parse_fingerprint,
    };
}

mod api_client_json {
    use rscaler_api::client::json::{Body, path};
}

mod api_context {
    use rscaler_api::context::{Backup, Context, CopyStream, Hooks, Limits, Readiness};
}

mod api_cron {
    use rscaler_api::cron::{Calendar, Cron};
}

mod api_documents {
    use rscaler_api::documents::{
        Error, Event, Events, Node, Position, Style, Token, decode, parse, parse_flag,
    };
}

mod api_error {
    use rscaler_api::error::Problem;
}

mod api_metrics {
    use rscaler_api::metrics::Metrics;
}

mod api_node_access {
    use rscaler_api::node_access::{Duplex, NodeAccess, NodeSession, NotConnected, TerminalInput, Visitor};
}

mod api_openapi {
    use rscaler_api::openapi::describe;
}

mod api_project_archive {
    use rscaler_api::project_archive::{
        BYTES_MAX, ENTRIES_MAX, Entry, EntryKind, check_size, links_to_outside, read, totals,
    };
}

mod api_server {
    use rscaler_api::server::{
        Authority, Certificate, Issuer, Server, TlsError, answer_not_ready, server_config,
    };
}

mod api_types {
    use rscaler_api::types::{
        Acknowledge, Acknowledgement, Action, ActionKind, ActionOptions, ActionType, AddNodeAction, Agg,
        Aggregate, Amount, AnsibleAction, Applied, ApplyAnswer, ApplyOptions, Approval, Argument, Arguments,
        Attempt, AuditLink, Cause, Change, Changes, Check, CheckFailure, CheckOutput, Choose, Cluster,
        ClusterScaling, CommandAction, Condition, ConnectionQuestion, ConnectionStage, ConnectionStep,
        ConnectionTest, CopyAction, Counter, CounterOptions, CounterSource, CounterType, Counts, Credential,
        Decision, DeleteSamples, DeliveryTrouble, DeployNodeAction, Desired, Diagnosis, DiagnosisFinding,
        DiagnosisStatus, Difference, Document, Draft, Ec2Address, Ec2Check, Ec2Checked, Ec2Disk, Ec2Finding,
        Ec2Instance, Ec2Instances, Ec2Policy, Ec2Profile, Ec2Running, EmailAction, Escalation, Event,
        EventType, Evidence, ExecuteTrigger, ExecutorLoss, Expiry, FabricAction, FabricArgument, FabricTask,
        FabricTasks, FieldError, Fields, File, FileVersion, Filter, Forecast, FormerNode, GivenAnswer,
        GivenRights, Grant, Group, HostKeyPolicy, HostKeys, Identity, IdentityProvider, Input, InvalidSize,
        InvalidSpan, Invoke, IssuedToken, JmxCounter, JmxInvokeAction, JoinToken, JvmAnswer, JvmProfile,
        JvmQuestion, JvmTransport, Kind, Labels, LastRun, LikelyCause, List, ListedTasks, Login, LoginAnswer,
        LoginProvider, LoginProviders, Machine, MachineStage, MachineWait, MaintenanceWindow, Match, Mbean,
        MbeanArgument, MbeanAttribute, MbeanOperation, Mbeans, Missed, Name, NewLeader, NewSession, NoData,
        Node, NodeState, NodeStep, OnFailure, OneOrMore, Operator, Output, OutputChunk, OutputGroup, Overlap,
        Parameter, Parse, PasswordChange, PauseAction, Peer, PeerQuestion, PeerRole, Per, Percent,
        PluginAlert, Preset, Project, ProjectFile, ProjectFiles, ProjectPush, ProjectPushed, ProjectState,
        ProjectVersion, Provider, ProviderAnswer, PuppetAction, PushCounter, Pushed, Question, Redirect,
        RemoveNodeAction, Renewal, RenewalRequest, RenewalStep, ReplaceReason, Resource, Retry, RetryOn,
        RetryRequest, Role, RolledUp, RuleWant, Run, RunOutput, RunRequest, RunStarted, RunState, RunStep,
        Sample, SampleQuery, SampleUsage, SamplesAnswer, SamplesDeleted, SamplesPushed, ScalingDecision,
        ScalingPolicy, ScalingRule, ScalingTest, Schedule, ScheduleState, Seal, Secret, Selected, Selector,
        SeriesInfo, SeriesPoints, Session, Settings, Size, SmtpSecurity, Span, SshCounter, SshProfile,
        Standing, Steadiness, Step, StepState, Stream, Subject, SyncPolicy, SyncProjectAction, Target, Task,
        TaskFile, TaskInput, TaskOutput, TaskState, TerminalAction, TerminalEnd, TerminalMessage,
        TerminalSession, TerminalSize, TestAction, TestFiring, TestScaling, TestTrigger, TestedSize, Text,
        Time, Token, Transcript, Trigger, TriggerFiring, TriggerState, TriggerSubject, TriggerTest, Typed,
        UniqueFields, Usage, UsedProject, User, WebhookAction, When, WindowPart, read_document,
    };
}

/// A macro declares these types, so `signatures.rs` does not see them.
mod kinds {
    use std::fmt::Debug;
    use std::hash::Hash;

    use rscaler_raft::model::{Kind, KindInfo, Spec};
    use serde::Serialize;
    use serde::de::DeserializeOwned;

    const fn is_data<T: Clone + PartialEq + Debug + Serialize + DeserializeOwned>() {}
    const fn is_key<T: Copy + Ord + Hash>() {}

    const _: [(); 3] = [is_data::<Spec>(), is_data::<Kind>(), is_key::<Kind>()];
    const _: &[Kind] = &Kind::ALL;
    const _: fn(Kind) -> KindInfo = Kind::info;
}

/// A macro declares these conversions, so the comparison with `rust.txt` can't see them.
const _: () = {
    fn converts_both_ways<A: From<B>, B: From<A>>() {}
    let _ = converts_both_ways::<rscaler_api::types::Match, rscaler_raft::model::Matching>;
    let _ = converts_both_ways::<rscaler_api::types::NoData, rscaler_raft::model::NoData>;
    let _ = converts_both_ways::<rscaler_api::types::Parse, rscaler_raft::model::Parse>;
};
