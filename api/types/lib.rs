//! Request and response bodies, one file per resource, in folders by topic.
//!
//! Configuration objects look the same in YAML files and in JSON bodies: `name`, `labels`, `description` and the fields
//! of their kind, all at the top level ([`Resource`]). Unknown fields are errors. Durations are strings such as `5m`
//! ([`Span`]), timestamps are RFC 3339 ([`Time`]). Some texts may refer to a secret or a file instead:
//! `{secret: NAME}`, `{file: NAME}` ([`Text`]).
#![warn(missing_docs, reason = "the doc comments become the OpenAPI description and the reference")]

pub mod cron;
mod documents;
mod monitoring;
mod objects;
pub mod old_wording;
mod plane;
mod problem;
mod resource_ref;
mod runs;

mod scaling;

pub use documents::accents::lowercase_without_accents;
pub use documents::apply::{Applied, ApplyAnswer, ApplyOptions, Difference};
pub use documents::masks;
pub use documents::read::read;
pub use documents::resource::NAME_PATTERN;
pub use documents::resource::Patch;
pub use documents::resource::{
    Document, Draft, FieldError, Fields, Filter, List, Lookup, Resource, Seal, read_document,
};
pub use documents::scalar::{Credential, InvalidSpan, Span, Text, Time};
pub use documents::similar::did_you_mean;
pub use documents::size::{InvalidSize, Size};
pub use documents::spaces::odd_space_name;
pub use documents::typed::Typed;
pub use documents::unique::UniqueFields;
pub use monitoring::alert::Alert;
pub use monitoring::check::{
    Check, CheckFailure, CheckOutput, ClusterFailure, HostKeys, JvmFault, PluginAlert,
};
pub use monitoring::connection_check::{
    ConnectionQuestion, ConnectionStage, ConnectionStep, ConnectionTest, OfferedHostKey, ReportedStep,
};
pub use monitoring::counter_trial::{CounterQuestion, CounterTrial, TriedSample, TryCounter};
pub use monitoring::delivery::DeliveryIssue;
pub use monitoring::found_jvm::{FoundJvm, FoundJvms, WatchJvm, WatchedJvm};
pub use monitoring::found_service::{FoundService, FoundServices};
pub use monitoring::hold::{FiringHold, Hold, HoldType};
pub use monitoring::host_change::HostChange;
pub use monitoring::incident::{Incident, IncidentEntry, IncidentState};
pub use monitoring::jvm_check::{JvmTest, JvmTestQuestion, PortFault};
pub use monitoring::mbean::{
    JvmAnswer, JvmQuestion, Mbean, MbeanArgument, MbeanAttribute, MbeanOperation, Mbeans,
};
pub use monitoring::node_state::NodeState;
pub use monitoring::pack::{PackEdits, PackObject, PackStanding};
pub use monitoring::promql::{PromqlAnswer, PromqlPoint, PromqlResult, PromqlSeries, PromqlValue};
pub use monitoring::sample::{
    Agg, Pushed, RolledUp, Sample, SampleQuery, SamplesAnswer, SamplesPushed, SeriesInfo, SeriesPoints,
};
pub use monitoring::service_status::{AddedService, ServiceGrant, ServiceState, ServiceStatus};
pub use monitoring::stored_samples::{DeleteSamples, FormerNode, SampleUsage, SamplesDeleted};
pub use monitoring::suggestion::Suggestion;
pub use monitoring::summary::{
    ColumnSet, IncidentCount, IncidentSummary, NodeSummary, SummaryCell, SummaryColumn, SummaryRow,
};
pub use monitoring::trigger_measure::{ConditionSince, MeasureLimit, TriggerMeasure};
pub use monitoring::trigger_state::{
    Acknowledge, Acknowledgement, ExecuteTrigger, Standing, TestFiring, TestTrigger, TriggerFiring,
    TriggerState, TriggerSubject, TriggerTest,
};
pub use objects::action::*;
pub use objects::backup_plan::BackupPlan;
pub use objects::cluster::Cluster;
pub use objects::counter::exporters::{
    LINUX_GROUPS, LinuxCounter, PeersCounter, RemoteWriteCounter, ScrapeCounter, Via, WatchedLog,
};
pub use objects::counter::query::{QueryCounter, QueryScope};
pub use objects::counter::{
    Counter, CounterOptions, CounterSource, JmxCounter, Parse, PushCounter, SshCounter,
};
pub use objects::dashboard::*;
pub use objects::ec2_profile::{Ec2Address, Ec2Disk, Ec2Profile, OneOrMore};
pub use objects::file::sha256_hex;
pub use objects::file::{File, FileVersion};
pub use objects::follow::{AcceptMissing, Follow, FollowState};
pub use objects::group::Group;
pub use objects::health::{health_counter, own_unhealthy};
pub use objects::identity_provider::IdentityProvider;
pub use objects::identity_provider::is_protected;
pub use objects::job::{BatchSize, HostCount, Job, JobOverlap, JobRollback, JobWebhook, NoBatches};
pub use objects::jvm_profile::{JvmProfile, JvmTransport};
pub use objects::machine_profile::MachineProfile;
pub use objects::maintenance_window::{MaintenanceWindow, WindowOpening, WindowPart};
pub use objects::named_server::NamedServer;
pub use objects::node::Node;
pub use objects::parameter::show_arguments;
pub use objects::parameter::{Argument, Arguments, Parameter};
pub use objects::project::{
    Project, ProjectFile, ProjectFiles, ProjectPush, ProjectPushed, ProjectState, ProjectVersion, SyncPolicy,
    UsedProject,
};
pub use objects::remote_store::RemoteStore;
pub use objects::scaling_policy::{Amount, HostMeasure, ScalingPolicy, ScalingRule};
pub use objects::schedule::{
    LastRun, Missed, Overlap, Schedule, SchedulePreview, ScheduleState, ScheduleTimes, TimeZones,
};
pub use objects::secret::{PublicKey, Secret};
pub use objects::ssh_profile::{HostKeyPolicy, SshProfile, is_encrypted_key};
pub use objects::step::{OnFailure, OnRollback, Reboot, RollbackHosts, Step, StepRuns, Sudo, When};
pub use objects::target::{Labels, Selector, StepTarget, Target, target_of};
pub use objects::token::{Expiry, Token};
pub use objects::trigger::conditions::{Aggregate, Condition, Match, NoData, Operator, Per};
pub use objects::trigger::{Escalation, GiveUp, Trigger};
pub use objects::user::User;
pub use plane::backups::{
    BackupPlanState, BackupStatus, HeldRecoveryKey, MadeBackup, NewRecoveryKey, RecoveryKeyState, ResumePlan,
    SavedKeyring, SavedRecoveryKey,
};
pub use plane::event::{AuditLink, Event, EventType, Evidence};
pub use plane::fact::{EventSeverity, Fact};
pub use plane::history::{HistoryEntry, Undo};
pub use plane::issue::Issue;
pub use plane::login::{
    Identity, Login, LoginAnswer, LoginProvider, LoginProviders, NewSession, PasswordChange, ProviderAnswer,
    Redirect, Session,
};
pub use plane::mark::{Mark, MarkType};
pub use plane::peer::*;
pub use plane::reference::Reference;
pub use plane::rights::{GivenRights, Grant, Role};
pub use plane::settings::Settings;
pub use plane::steadiness::{LikelyCause, Steadiness};
pub use plane::usage::{Counts, Usage};
pub use plane::watch::{Change, Changes};
pub use problem::Problem;
pub use resource_ref::ResourceRef;
pub use runs::action_state::ActionState;
pub use runs::fabric_tasks::{FabricArgument, FabricTask, FabricTasks};
pub use runs::job_run::{JobPlan, JobRequest, JobState, LeftOutNode, Narrowing, PlannedStep, WebhookAnswer};
pub use runs::question::{GivenAnswer, ListedTasks, PeerQuestion, Subject, TaskInput};
pub use runs::releases::{
    AutomaticRollback, PromoteRequest, ReleaseEntry, ReleasePlan, ReleaseSource, ReleaseSourceType,
    ReleaseState, RollbackRequest,
};
pub use runs::rollout::{HostState, Rollout, RolloutHost};
pub use runs::run::{
    Approval, Cause, Decision, Invoke, RetryPlan, RetryRequest, Run, RunRequest, RunStarted, RunState,
    RunStep, Selected, SentScript, StepState,
};
pub use runs::run_output::{OutputGroup, RunOutput};
pub use runs::task::{Attempt, Input, Output, OutputChunk, Question, Stream, Task, TaskOutput, TaskState};
pub use runs::task_facts::{TaskCheckpoint, TaskFailure};
pub use runs::terminal::{TerminalEnd, TerminalMessage, TerminalSize};
pub use runs::terminal_session::{TaskFile, TerminalSession};
pub use runs::transcript::Transcript;
pub use runs::wait::{Wait, WaitType};
pub use scaling::ec2_check::{
    Ec2Check, Ec2Checked, Ec2Finding, Ec2Instance, Ec2Instances, Ec2Launch, Ec2Policy, Ec2Running,
};
pub use scaling::reclaim::{Reclaim, Reclaimed};
pub use scaling::service::{Absence, Cordon, HostRelease};
pub use scaling::trials::{CheckMachines, ClusterRelease, PreviewRequest, ScalingPreview};
pub use scaling::{
    ClusterScaling, Desired, Forecast, HostPlacement, Machine, MachineStage, MachineWait, Renewal,
    RenewalRequest, RenewalStep, ReplaceReason, RuleWant, ScalingDecision, ScalingReason, ScalingTest,
    TestScaling, TestedSize,
};

pub use rscaler_model::{Kind, Name};

/// In a response: the log index up to which it reflects the state. In a request: the highest such index that the client
/// has received from any peer.
pub const APPLIED: &str = "x-rscaler-applied";
