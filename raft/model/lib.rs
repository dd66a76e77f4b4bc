//! The data model of the replicated state.
//!
//! Users write configuration objects ([`Spec`]); `rscaler_state::State` creates runs, tasks, sessions, assignments and
//! events. Nothing here does I/O or reads a clock. Nearly all types are stored and sent, so their variants and fields are
//! the format: `raft/DESIGN.md` says how to change it.

// This alias is needed because the code that `#[stored]` generates refers to this crate by its name.
extern crate self as rscaler_model;

mod alert;
mod audit;
mod check;
mod event;
pub mod facts;
mod former_node;
pub mod frozen;
pub mod holds;
mod host_keys;
mod ids;
mod incident;
pub mod level;
pub mod measures;
mod name;
mod notification;
mod object;
pub mod pack_labels;
mod peer;
mod project_version;
mod references;
mod rights;
mod runs;
mod scaling;
mod sealed;
pub mod secrets;
mod selector;
mod service_url;
mod settings;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod testing;
mod time;
mod trigger_state;
mod validation_errors;
mod value;
pub mod wall_clock;

pub use alert::{ALERT_NAME, Alert, Severity, Signal, alerts_counter, key_for, rounded, trigger_of_counter};
pub use audit::{ChainHash, ChainedFields, Link, Revision, StartedStep};
pub use check::{CheckFacts, CheckOutput, CheckStatus, FailureKind};
pub use event::{Actor, Event, EventKind, EventSource, Evidence, Origin};
pub use facts::{Fact, FactCause, FactDetail, FactType};
pub use former_node::FormerNode;
use frozen::old_forms;
pub use host_keys::{HostPath, RecordedKeys};
pub use ids::{EventId, LogPosition, PeerId, RequestId, RunId, TaskId};
pub use incident::{
    Criterion, CriterionTest, EntryKind, Incident, IncidentEnd, IncidentEntry, Paging, Silence,
};
pub use level::leveled::Leveled;
pub use name::{InvalidName, Name};
pub use notification::{Acknowledgement, Detail, Escalation, Named, Notification, Notify, Occasion, Status};
pub use object::*;
pub use peer::{
    Assignment, Capabilities, Fingerprint, JoinToken, KeyInUse, Neighbour, Peer, PeerRole, Session,
};
pub use project_version::{Commit, Digest, Piece, ProjectHistory, ProjectVersion, UsedVersion};
pub use references::References;
pub use rights::{Grant, Place, Right, Rights, Role};
pub use rscaler_series::{SeriesId, SeriesKey, cluster_of_place, cluster_place};
pub use rscaler_stored::stored;
pub use runs::host_run::HostRun;
pub use runs::job_run::{JobChoices, JobRun, OwnTags, ReleaseSource, SourceKind};
pub use runs::needs::{Need, Needs};
pub use runs::pace::{HostCount, Pace, StepPart, StepRuns};
pub use runs::parameter::{Argument, Arguments, PARAMETERS_MAX, Parameter};
pub use runs::rollout::{HostState, PastBatches, Rollout, RolloutHost, Stop};
pub use runs::run::{
    Cause, LeftOut, LeftOutFor, PlanId, ReleaseConflict, Run, RunOwner, RunState, RunStep, Scope,
    StepApproval, StepState, StepTasks,
};
pub use runs::run_alerts::{RunAlert, RunAlerts};
pub use runs::step::{Approval, OnFailure, OnRollback, STEPS_MAX, Step, StepOptions, Target, When};
pub use runs::summary::{Summary, misleads};
pub use runs::target_template;
pub use runs::task::{
    Attempt, Executor, OutputChunk, OutputTotals, Question, Stream, Task, TaskFile, TaskState,
};
pub use runs::task_facts::{TaskCheckpoint, TaskFailure};
pub use runs::title::{short_line, step_title};
pub use scaling::balancers;
pub use scaling::demand::Demand;
pub use scaling::health;
pub use scaling::load::{Load, LoadReading};
pub use scaling::machine::{Application, Machine, MachineReport, MachineSource, MachineStage, ReplaceReason};
pub use scaling::machine_facts::{
    Balancer, FailedSubnet, MachineChoice, MachineFacts, MachineWait, OrderMiss, Registration,
};
pub use scaling::service::{Cordon, DataStatus, Service};
pub use scaling::target_groups;
pub use scaling::{Renewal, RuleInput, Scaling, ScalingDecision, ScalingFailure, Want};
pub use sealed::Sealed;
pub use selector::{LabelCondition, LabelSelector, NodeSelector};
pub use service_url::ServiceUrl;
pub use settings::Settings;
pub use time::DAY;
pub use time::{Clock, Elapsed, PeerClock, PeerClocks, Timestamp};
pub use trigger_state::{
    Alarm, AlarmReport, Data, Held, Phase, Standing, Subject, SubjectReport, SubjectState, TriggerReport,
    Watched,
};
pub use validation_errors::ValidationErrors;
pub use value::{Credential, Value};
