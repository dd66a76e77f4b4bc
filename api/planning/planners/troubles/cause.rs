//! The table of all causes.

use std::time::Duration;

use rscaler_command::built_in::BuiltIn;
use rscaler_command::plans::{MachineFault, SampleLoss};
use rscaler_model::balancers::BalancerId;
use rscaler_model::{FailureKind, MachineSource, Name, Purpose, RunId, ScalingFailure};
use rscaler_types::{DiagnosisStatus, PackObject};

use super::finders::scaling::{ReleaseSplit, UnconfirmedRelease};
use crate::clusters::Reason;

/// Declares [`Cause`]. Each row has a variant, its check, its status, its released code, and the trigger that reports it, if any.
macro_rules! causes {
    ($($(#[$doc:meta])* $variant:ident $({ $($field:ident: $type:ty),+ })? => $check:ident, $status:ident, $code:literal $(, $trigger:ident)?;)+) => {
        /// Why something is in the list of troubles. A field `why` quotes an error for people, and no rule reads it.
        #[derive(Clone, Debug)]
        pub enum Cause {
            $($(#[$doc])* $variant $({ $($field: $type),+ })?,)+
        }

        impl Cause {
            /// Each [`Cause::reason`] that this version knows.
            pub(super) const REASONS: &[&str] = &[$(stringify!($variant)),+];

            fn row(&self) -> Row {
                match self {
                    $(Cause::$variant { .. } => Row {
                        reason: stringify!($variant),
                        check: Check::$check,
                        status: DiagnosisStatus::$status,
                        code: $code,
                        trigger: causes!(@trigger $($trigger)?),
                    },)+
                }
            }
        }
    };
    (@trigger) => { None };
    (@trigger $trigger:ident) => { Some(BuiltIn::$trigger) };
}

// Alerts store the name of their variant, and a leader never ends an alert with an unknown one. So don't rename or remove a
// variant that has a trigger.
causes! {
    /// `code` is the code of the failure, or the state of a Nagios plugin.
    ReadingFails { code: String, kind: Option<FailureKind>, why: String, is_critical: bool } => Readings, Warning, "", CheckFails;
    /// One server of a pack is down, or can't be read.
    ServerFails { server: String, why: String, has_grant: bool } => Readings, Warning, "incomplete", CheckFails;
    ServerUnfollowed { pack: Name, server: String, why: super::finders::objects::Unfollowed } => Readings, Warning, "server-unread", NeedsCare;
    ClusterReadingFails { why: String, is_critical: bool } => Readings, Warning, "cluster", CheckFails;
    /// A minority of the peers gets these HTTP statuses from a probed site.
    SiteFailsForSome { site: String, statuses: Vec<(String, u16)> } => Readings, Warning, "minority-error", NeedsCare;
    /// A query counter fails, and the trigger `reader` depends on it.
    QueryFails { why: String, reader: Name } => Readings, Warning, "cluster", RuleFails;
    SamplesLost { loss: SampleLoss } => Readings, Warning, "remote-write", SamplesLost;
    LogMissing { log: String, file: String } => Readings, Warning, "log-missing";
    UnitMissing { unit: String } => Readings, Warning, "unit-missing";
    CertificateEnds { site: String, days_left: f64 } => Certificates, Warning, "certificate", CertificateEnds;

    ReceiverFails { failing_for: Duration, why: String, run: Option<RunId>, waiting: u32 } => Receivers, Failed, "refused", ReceiverFails;
    NoRoute { incident: u64 } => Receivers, Warning, "no-route", AlertUntold;
    LastMessageFailed { run: RunId, why: Option<String> } => Receivers, Failed, "";
    LastMessageDelivered { ago: Duration } => Receivers, Ok, "";
    NoRecentMessage => Receivers, Warning, "";
    NoReceivers => Receivers, Ok, "";
    NoDefaultReceiver => Receivers, Skipped, "";
    NoHeartbeat => Receivers, Skipped, "no-heartbeat";
    SilentTriggers { triggers: Vec<Name> } => Receivers, Warning, "";
    RouteLooksLikePattern { receiver: Name, route: String } => Receivers, Warning, "";

    ExpressionFails { why: String } => Triggers, Warning, "fails", RuleFails;
    RecordingFails { why: String } => Triggers, Warning, "fails", RuleFails;
    PartialRange { why: String } => Triggers, Warning, "partial", NeedsCare;
    /// A trigger was edited while it fired, and matches no series since. Only an expression has a `selector`.
    UnmatchedSinceEdit { selector: Option<String> } => Triggers, Warning, "blind", NeedsCare;
    UnmatchedTriggers { triggers: Vec<Name> } => Triggers, Warning, "";
    HostsWithheld { hosts: Vec<Name> } => Triggers, Warning, "host-withheld";
    ClusterUnwatched => Triggers, Warning, "unwatched";

    LaunchFails { failure: ScalingFailure } => Scaling, Warning, "launch", ScalingFails;
    RuleWithoutData { position: usize, rule: String, is_empty: bool } => Scaling, Warning, "no-data", ScalingFails;
    /// A scaling rule has no data yet, which is expected because all hosts are still warming up.
    RuleAwaitsData { position: usize, rule: String } => Scaling, Skipped, "no-data", ScalingFails;
    MachinesFail { hosts: Hosts } => Scaling, Warning, "hosts", ScalingBlocked;
    PolicyExpressionFails { purpose: Purpose, why: String } => Scaling, Warning, "expression", ScalingBlocked;
    PolicyExpressionUnmatched { purpose: Purpose, metric: String } => Scaling, Warning, "expression", ScalingBlocked;
    ProviderFails { why: String } => Scaling, Warning, "provider", ScalingBlocked;
    AdditionWaits { host: Name, why: String } => Scaling, Warning, "waiting", ScalingBlocked;
    DeletionWaits { host: Name, why: String } => Scaling, Warning, "waiting", ScalingBlocked;
    DeletionFails { host: Name, why: String } => Scaling, Warning, "waiting", ScalingBlocked;
    RemovalStalls { hosts: Hosts } => Scaling, Warning, "waiting", ScalingBlocked;
    HostWithoutValues { host: Name } => Scaling, Warning, "silent", ScalingBlocked;
    IdlenessUnknown { host: Name } => Scaling, Warning, "silent", ScalingBlocked;
    AtMaximum { wanted: u32, max: u32 } => Scaling, Warning, "at-maximum", ScalingBlocked;
    /// `failure` describes the failure of the first balancer in the list.
    BalancersFail { balancers: Vec<BalancerId>, failure: ScalingFailure } => Scaling, Warning, "balancers", OutOfService;
    /// A run for these balancers is slow. That needs no alert, because the run fails at its timeout.
    BalancersLag { balancers: Vec<BalancerId>, run: RunId } => Scaling, Warning, "balancers-lag";
    BalancersDiffer { balancers: Vec<BalancerId> } => Scaling, Warning, "balancers", OutOfService;
    AttachmentFails { host: Name, why: String } => Scaling, Warning, "balancers", OutOfService;
    Stranded { hosts: Hosts, run: RunId, job: Name } => Scaling, Warning, "stranded", OutOfService;
    /// `is_kept` is true if the cluster has a scaling policy, but rscaler did not launch the first host, and so won't replace it.
    Unhealthy { hosts: Hosts, is_kept: bool } => Scaling, Warning, "unhealthy", OutOfService;
    HealthUnconfirmed { hosts: Hosts } => Scaling, Warning, "unhealthy", OutOfService;
    AllUnhealthy => Scaling, Warning, "unhealthy", OutOfService;
    /// The cluster's planner reports a condition that may last until a person acts.
    Unsettled { reason: Reason } => Scaling, Warning, "unhealthy", OutOfService;
    ServesAsFallback { host: Name } => Scaling, Warning, "unhealthy", OutOfService;
    Outdated { hosts: Hosts, why: Option<String> } => Scaling, Warning, "outdated", OutOfService;
    ReleasesDiffer { split: ReleaseSplit } => Scaling, Warning, "release", ReleasesDiffer;
    JoinedAfterRelease { hosts: Hosts, job: Name } => Scaling, Warning, "release", ReleasesDiffer;
    ReleaseUnconfirmed { release: UnconfirmedRelease } => Scaling, Warning, "release", ReleasesDiffer;
    Disowned { hosts: Vec<Name> } => Scaling, Warning, "disowned", NeedsCare;
    /// `provider` is `None` for an inventory or a tag, whose failures are troubles of their own.
    AwaitsProvider { provider: Option<MachineSource> } => Scaling, Warning, "restored";
    ProviderUnanswered { provider: MachineSource, why: String } => Scaling, Warning, "restored", NeedsCare;
    HostsUnconfirmed => Scaling, Warning, "restored", NeedsCare;
    /// `limit` is "minimum" or "maximum", and `size` is its original value.
    LimitNotRestored { group: String, limit: &'static str, size: u32, why: String } => Scaling, Warning, "size-limit", NeedsCare;
    AwaitsFirstReadings => Scaling, Warning, "restored";
    ReachabilityUnmeasured => Scaling, Warning, "";
    CannotGrowFromZero => Scaling, Warning, "";

    Paused => Backups, Warning, "paused";
    NoBackup => Backups, Warning, "";
    BackupFails { plan: Name, why: String } => Backups, Failed, "backup", BackupOld;
    BackupLate { plan: Name, age: Duration } => Backups, Warning, "backup", BackupOld;
    BackupWarns { plan: Name, why: String } => Backups, Warning, "backup", BackupOld;
    ManualBackupOld { age: Duration } => Backups, Warning, "backup", BackupOld;
    BackupPredatesKey => Backups, Warning, "keyring", NeedsCare;
    KeyringOutdated { has_recovery_key: bool } => Backups, Failed, "keyring", NeedsCare;
    NoConfirmedKey { has_recovery_key: bool } => Backups, Warning, "keyring", NeedsCare;

    PeerLost { working: usize, all: usize } => Peers, Failed, "peers", PeerLost;
    /// The check, status and code come from `fault`, not from this row.
    PeerUnwell { fault: MachineFault } => Peers, Warning, "", PeerUnwell;
    PeerCutOff { targets: Vec<Name> } => Peers, Warning, "cut-off", NeedsCare;
    ClockWrong { ahead_ms: i64 } => Clocks, Failed, "clock", NeedsCare;
    DiskFills { left: Duration } => Disks, Warning, "disks", DiskFills;
    ConfigurationFull { bytes: u64, bytes_max: u64 } => Disks, Warning, "configuration", NeedsCare;
    /// Repeats the warning that a change of the settings has returned.
    DeletionPending { warning: String } => Disks, Warning, "";

    ScheduleBlocked { run: RunId } => Schedules, Warning, "overlap", NeedsCare;
    /// Only a viewer of all clusters may read `full_why`.
    InventoryFails { why: String, full_why: String } => Inventories, Warning, "inventory-fails", NeedsCare;
    InventoryRefused { why: String, full_why: String } => Inventories, Warning, "inventory-refused", NeedsCare;
    InventoryShrinks { missing: Vec<Name>, why: String } => Inventories, Warning, "inventory-shrinks", NeedsCare;
    InventoryEmpty { why: String } => Inventories, Warning, "inventory-empty";
    PackOutdated { comparison: Box<PackObject> } => Packs, Warning, "pack-outdated";
    /// In this variant and the next, `warning` is the text that the API returned when the script was saved.
    DefaultOverridden { warning: String, advice: String } => Scripts, Warning, "default-overridden";
    ResultMissing { warning: String, advice: String } => Scripts, Warning, "result-missing";
}

struct Row {
    reason: &'static str,
    check: Check,
    status: DiagnosisStatus,
    code: &'static str,
    trigger: Option<BuiltIn>,
}

impl Cause {
    /// The name of the variant.
    pub fn reason(&self) -> &'static str {
        self.row().reason
    }

    pub fn check(&self) -> Check {
        self.row().check
    }

    /// Returns the value of the field `check` in the API.
    pub fn check_name(&self) -> &str {
        match self {
            Cause::PeerUnwell { fault } => &fault.check,
            _ => self.check().as_str(),
        }
    }

    pub fn status(&self) -> DiagnosisStatus {
        match self {
            Cause::PeerUnwell { fault } if fault.is_critical => DiagnosisStatus::Failed,
            _ => self.row().status,
        }
    }

    /// The field `cause` in the API. Causes with the same code, trigger and place share one alert.
    pub fn code(&self) -> &str {
        match self {
            Cause::ReadingFails { code, .. } => code,
            Cause::PeerUnwell { fault } => &fault.check,
            _ => self.row().code,
        }
    }

    pub(super) fn trigger(&self) -> Option<BuiltIn> {
        self.row().trigger
    }

    /// Whether the alert has the severity `critical` instead of `warning`.
    pub(super) fn is_critical(&self) -> bool {
        match self {
            Cause::ReadingFails { is_critical, .. } | Cause::ClusterReadingFails { is_critical, .. } => {
                *is_critical
            }
            // These causes must stay warnings, because the severity is part of their alerts' ids, and people's routes match it.
            Cause::ReceiverFails { .. } | Cause::BackupFails { .. } => false,
            _ => self.status() == DiagnosisStatus::Failed,
        }
    }
}

/// A check of `rscaler doctor`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Check {
    Readings,
    Certificates,
    Receivers,
    Triggers,
    Scaling,
    Backups,
    Peers,
    Clocks,
    Disks,
    Schedules,
    Inventories,
    Packs,
    Scripts,
}

impl Check {
    fn as_str(self) -> &'static str {
        match self {
            Check::Readings => "checks",
            Check::Certificates => "certificates",
            Check::Receivers => "receivers",
            Check::Triggers => "triggers",
            Check::Scaling => "scaling",
            Check::Backups => "backups",
            Check::Peers => "peers",
            Check::Clocks => "clocks",
            Check::Disks => "disks",
            Check::Schedules => "schedules",
            Check::Inventories => "inventories",
            Check::Packs => "packs",
            Check::Scripts => "scripts",
        }
    }
}

/// A shortened list of hosts: the first name, and the number of other hosts.
#[derive(Clone, Debug)]
pub struct Hosts {
    pub first: Name,
    pub more: usize,
}

impl Hosts {
    pub fn of<'a>(names: impl IntoIterator<Item = &'a Name>) -> Option<Hosts> {
        let mut names = names.into_iter();
        Some(Hosts { first: names.next()?.clone(), more: names.count() })
    }
}
