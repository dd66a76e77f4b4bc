//! The types and causes of facts. `docs/reference/event-types.md` describes them.
//!
//! The order of the variants is the stored format, and their names are part of the API: only append.

use serde::{Deserialize, Serialize};

use crate::level::{FACTS, HELD_KEYS, HOST_IDENTITY, KEPT_SECRETS};
use crate::stored;

/// What happened.
#[stored(variants = 120)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FactType {
    /// An event of an early release whose message does not show what happened.
    #[default]
    Other,
    // Configuration
    ObjectCreated,
    ObjectUpdated,
    ObjectDeleted,
    ProjectVersionAdded,
    SettingsChanged,
    DeletionDelayEnded,
    // Access
    LoggedIn,
    LoginContinued,
    LoggedOut,
    LoginFailed,
    RequestRefused,
    // Triggers and incidents
    TriggerFired,
    TriggerSilenced,
    TriggerRecovered,
    TriggerAcknowledged,
    IncidentAcknowledged,
    IncidentsAcknowledged,
    IncidentClosed,
    NotificationDropped,
    // Runs
    RunStarted,
    TerminalOpened,
    RunSucceeded,
    RunFailed,
    RunCancelled,
    RunCancelRequested,
    RunPaused,
    RunResumed,
    StepNeedsApproval,
    StepApproved,
    StepRejected,
    StepSkipped,
    StepHeld,
    TaskLost,
    TaskCancelRequested,
    TaskAnswered,
    ScheduleSkipped,
    // Hosts
    HostKeyRecorded,
    HostKeySet,
    HostKeyForgotten,
    HostUnreachable,
    HostReachable,
    HostInService,
    HostCordoned,
    HostUncordoned,
    HostStranded,
    HostUnstranded,
    HostUnhealthy,
    HostHealthy,
    HostOutdated,
    HostProtected,
    // Machines
    ReplacementRequested,
    ReplacementStarted,
    ReplacementCancelled,
    MachineRenewing,
    MachineOrderWithdrawn,
    MachineImpaired,
    MachineRecovered,
    MachineUnhealthy,
    MachineHealthy,
    MachineInterrupted,
    MachineMoved,
    MachineOrphaned,
    MachineGone,
    MachineDeleted,
    RemovalForced,
    RemovalStepsSkipped,
    // Clusters
    ClusterScaled,
    ClusterWouldScale,
    ClusterGrowthFailed,
    ClusterSizeRequested,
    ClusterSizeExpired,
    ExpressionFailed,
    SubnetAvoided,
    ReleaseAdded,
    ReleaseRestored,
    ReleaseRemoved,
    RenewalStarted,
    RenewalPaused,
    RenewalResumed,
    RenewalCancelled,
    RenewalFinished,
    RenewalUndoStarted,
    RenewalUndone,
    // Counters and samples
    CounterTried,
    ClusterReadingFailed,
    ClusterReadingRecovered,
    SamplesDeleted,
    SamplesTrimmed,
    SeriesEvicted,
    // Peers
    JoinTokenCreated,
    PeerJoined,
    PeerRenamed,
    PeerPromoted,
    PeerDemoted,
    PeerDrained,
    PeerUndrained,
    PeerRemoved,
    PeerStarted,
    PeerStalled,
    PeerRecovered,
    PeerLost,
    LeaderTransferRequested,
    PeerDiskFilling,
    PeerDiskRecovered,
    PeerClockAhead,
    PeerClockBehind,
    PeerClockRecovered,
    ClockSetBack,
    // Keys and backups
    KeyRotationStarted,
    KeyRotated,
    KeyringConfirmed,
    RecoveryKeyCreated,
    RecoveryKeyReplaced,
    RecoveryKeyConfirmed,
    BackupRequested,
    BackupRestored,
    PlaneResumed,
    MachinesReclaimed,
    MachinesAbandoned,
    #[since(FACTS)]
    IncidentOpened,
    #[since(FACTS)]
    IncidentEnded,
    #[since(FACTS)]
    HostDrained,
    #[since(FACTS)]
    HostUndrained,
    #[since(HOST_IDENTITY)]
    HostReplaced,
    #[since(KEPT_SECRETS)]
    SecretErased,
    #[since(HELD_KEYS)]
    RecoveryKeyFetched,
}

/// Why it happened. For a firing: why the trigger started no run.
#[stored(variants = 34)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FactCause {
    NoSteps,
    AlreadyRepaired,
    Window,
    Cordon,
    Drain,
    NoRoom,
    Refused,
    AlertEnded,
    NoHostInService,
    HostsLeftOut,
    EarlierRun,
    Parallelism,
    Expired,
    ClusterExpression,
    PolicyExpression,
    Unhealthy,
    Impaired,
    Unreachable,
    Outdated,
    ActionChanged,
    SecretsErased,
    /// The event is of an early release, and its message has no known form. Or its fact lacks a field, which is a bug.
    Unknown,
    Paused,
    Throttled,
    OtherBatch,
    LeavingBalancers,
    JoiningBalancers,
    HealthCheck,
    SettingUp,
    CatchingUp,
    Release,
    Cordoned,
    Busy,
    MaybeBusy,
    #[since(FACTS)]
    Recovered,
    #[since(FACTS)]
    Removed,
}
