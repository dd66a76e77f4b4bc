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
        /// Why something is in the list of issues. A field `why` quotes an error for people, and no rule reads it.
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
//
// The manual shows the first paragraph of each doc comment to users, in `docs/reference/doctor.md` and `triggers.md`.
causes! {
    /// A reading or a probe of a host fails, or a Nagios plugin reports a problem.
    ///
    /// `code` is the code of the failure, or the state of a Nagios plugin.
    ReadingFails { code: String, kind: Option<FailureKind>, why: String, is_critical: bool } => Readings, Warning, "", CheckFails;
    /// A server of a pack is down, or can't be read.
    ServerFails { server: String, why: String, has_grant: bool } => Readings, Warning, "incomplete", CheckFails;
    /// No host reads a server that a cluster lists in its field `services`.
    ServerUnfollowed { pack: Name, server: String, why: super::finders::objects::Unfollowed } => Readings, Warning, "server-unread", NeedsCare;
    /// A reading fails that is taken once for a whole cluster, such as the probe of a site.
    ClusterReadingFails { why: String, is_critical: bool } => Readings, Warning, "cluster", CheckFails;
    /// A probed site answers a minority of the peers with errors.
    ///
    /// `statuses` has the HTTP status that each of these peers gets.
    SiteFailsForSome { site: String, statuses: Vec<(String, u16)> } => Readings, Warning, "minority-error", NeedsCare;
    /// A counter of type `query` fails, and a trigger depends on it.
    ///
    /// `reader` is that trigger.
    QueryFails { why: String, reader: Name } => Readings, Warning, "cluster", RuleFails;
    /// A peer repeatedly refuses samples that an agent sends by remote write, or no counter covers its hosts. Or the agent sends the
    /// metric of a `push` counter, and no counter stores it, or a trigger still reads the silent `push` counter.
    SamplesLost { loss: SampleLoss } => Readings, Warning, "remote-write", SamplesLost;
    /// A `linux` counter names a log file that exists on no host.
    LogMissing { log: String, file: String } => Readings, Warning, "log-missing";
    /// A `linux` counter names a systemd unit that exists on no host.
    UnitMissing { unit: String } => Readings, Warning, "unit-missing";
    /// The certificate of a probed site expires within 14 days.
    CertificateEnds { site: String, days_left: f64 } => Certificates, Warning, "certificate", CertificateEnds;

    /// Notifications to a receiver don't get through, or no peer can send to it.
    ReceiverFails { failing_for: Duration, why: String, run: Option<RunId>, waiting: u32 } => Receivers, Failed, "refused", ReceiverFails;
    /// An alert above the severity `info` matches no receiver's route. Give a trigger `notify: []` if it is meant to be silent.
    NoRoute { incident: u64 } => Receivers, Warning, "no-route", AlertUntold;
    /// The last mail or webhook call to a receiver has failed.
    LastMessageFailed { run: RunId, why: Option<String> } => Receivers, Failed, "";
    /// A receiver has accepted its last message.
    LastMessageDelivered { ago: Duration } => Receivers, Ok, "";
    /// No recent message proves that a receiver works. Send one with `rscaler actions test NAME`.
    NoRecentMessage => Receivers, Warning, "";
    /// There are no receivers.
    NoReceivers => Receivers, Ok, "";
    /// There are receivers, but none is a default receiver, so the built-in triggers notify nobody.
    NoDefaultReceiver => Receivers, Skipped, "";
    /// There is no heartbeat, so nobody is notified if all peers stop.
    NoHeartbeat => Receivers, Skipped, "no-heartbeat";
    /// A trigger has no `notify`, and there is no default receiver.
    SilentTriggers { triggers: Vec<Name> } => Receivers, Warning, "";
    /// A receiver's route compares a label with an exact text that looks like a regular expression.
    RouteLooksLikePattern { receiver: Name, route: String } => Receivers, Warning, "";

    /// The expression of a trigger fails.
    ExpressionFails { why: String } => Triggers, Warning, "fails", RuleFails;
    /// The expression of a counter of type `record` fails.
    RecordingFails { why: String } => Triggers, Warning, "fails", RuleFails;
    /// The expression of a trigger needs raw samples that are older than those kept.
    PartialRange { why: String } => Triggers, Warning, "partial", NeedsCare;
    /// A trigger was edited while it fired, and has matched no series since.
    ///
    /// Only an expression has a `selector`.
    UnmatchedSinceEdit { selector: Option<String> } => Triggers, Warning, "blind", NeedsCare;
    /// The expression of a trigger matches no stored series.
    UnmatchedTriggers { triggers: Vec<Name> } => Triggers, Warning, "";
    /// An alert names a host, but depends on series of another cluster, so no step runs on that host.
    HostsWithheld { hosts: Vec<Name> } => Triggers, Warning, "host-withheld";
    /// A monitored cluster has no trigger.
    ClusterUnwatched => Triggers, Warning, "unwatched";

    /// A cluster lacks hosts, and the launch or the set-up of its newest machine has failed.
    LaunchFails { failure: ScalingFailure } => Scaling, Warning, "launch", ScalingFails;
    /// A scaling rule has no data, and the cause is not the warm-up of new hosts.
    RuleWithoutData { position: usize, rule: String, is_empty: bool } => Scaling, Warning, "no-data", ScalingFails;
    /// A scaling rule has no data yet, which is expected because all hosts are still warming up.
    RuleAwaitsData { position: usize, rule: String } => Scaling, Skipped, "no-data", ScalingFails;
    /// A machine that should serve can't be reached, or its provider reports it as impaired.
    MachinesFail { hosts: Hosts } => Scaling, Warning, "hosts", ScalingBlocked;
    /// The PromQL expression of a scaling rule, of `busy` or of `unhealthy` fails.
    PolicyExpressionFails { purpose: Purpose, why: String } => Scaling, Warning, "expression", ScalingBlocked;
    /// The PromQL expression of a scaling rule, of `busy` or of `unhealthy` finds no series in its cluster.
    PolicyExpressionUnmatched { purpose: Purpose, metric: String } => Scaling, Warning, "expression", ScalingBlocked;
    /// rscaler can't ask the provider whether a cluster's machines still exist.
    ProviderFails { why: String } => Scaling, Warning, "provider", ScalingBlocked;
    /// Adding a host makes no progress, for example because the pool of machines is exhausted.
    AdditionWaits { host: Name, why: String } => Scaling, Warning, "waiting", ScalingBlocked;
    /// A host that is being removed is not deleted, because no sample shows that it is idle.
    DeletionWaits { host: Name, why: String } => Scaling, Warning, "waiting", ScalingBlocked;
    /// Deleting a host's machine fails.
    DeletionFails { host: Name, why: String } => Scaling, Warning, "waiting", ScalingBlocked;
    /// A machine was not deleted, because a step of its removal has failed.
    MachineKept { hosts: Hosts, why: String } => Scaling, Warning, "waiting", OutOfService;
    /// The removal of a host waits for other hosts to work, and no new host is coming.
    RemovalStalls { hosts: Hosts } => Scaling, Warning, "waiting", ScalingBlocked;
    /// A cluster does not shrink, because one of its hosts has no values for a scaling rule.
    HostWithoutValues { host: Name } => Scaling, Warning, "silent", ScalingBlocked;
    /// A cluster should shrink, but no sample shows whether one of its hosts is idle.
    IdlenessUnknown { host: Name } => Scaling, Warning, "silent", ScalingBlocked;
    /// The scaling rules want more hosts than `max` allows.
    AtMaximum { wanted: u32, max: u32 } => Scaling, Warning, "at-maximum", ScalingBlocked;
    /// The update of a load balancer's list of members has failed.
    ///
    /// `failure` describes the failure of the first balancer in the list.
    BalancersFail { balancers: Vec<BalancerId>, failure: ScalingFailure } => Scaling, Warning, "balancers", OutOfService;
    /// The update of a load balancer's list of members has been running for 10 seconds or more.
    ///
    /// That needs no alert, because the run fails at its timeout.
    BalancersLag { balancers: Vec<BalancerId>, run: RunId } => Scaling, Warning, "balancers-lag";
    /// A load balancer has reported other members again, after rscaler had corrected its list.
    BalancersDiffer { balancers: Vec<BalancerId> } => Scaling, Warning, "balancers", OutOfService;
    /// A host can't join or leave its load balancers at AWS.
    AttachmentFails { host: Name, why: String } => Scaling, Warning, "balancers", OutOfService;
    /// A failed run has left a host out of service.
    Stranded { hosts: Hosts, run: RunId, job: Name } => Scaling, Warning, "stranded", OutOfService;
    /// A host fails its cluster's health check.
    ///
    /// `is_kept` is true if the cluster has a scaling policy, but rscaler did not launch the first host, and so won't replace it.
    Unhealthy { hosts: Hosts, is_kept: bool } => Scaling, Warning, "unhealthy", OutOfService;
    /// A host stays out of service until a reading shows that it is healthy.
    HealthUnconfirmed { hosts: Hosts } => Scaling, Warning, "unhealthy", OutOfService;
    /// All hosts of a cluster fail its health check, so they stay in the load balancers.
    AllUnhealthy => Scaling, Warning, "unhealthy", OutOfService;
    /// A cluster can't recover without a person, for example because it is overloaded, or because a host fails again whenever it serves.
    Unsettled { reason: Reason } => Scaling, Warning, "unhealthy", OutOfService;
    /// Too few hosts are known to be healthy, so the load balancers get a host that is out of service.
    ServesAsFallback { host: Name } => Scaling, Warning, "unhealthy", OutOfService;
    /// The last release has not reached a host, so that host does not serve.
    Outdated { hosts: Hosts, why: Option<String> } => Scaling, Warning, "outdated", OutOfService;
    /// The hosts of a cluster have different releases, or another one than new hosts get.
    ReleasesDiffer { split: ReleaseSplit } => Scaling, Warning, "release", ReleasesDiffer;
    /// A host has joined its cluster after the last run of a release job, and may lack that release.
    JoinedAfterRelease { hosts: Hosts, job: Name } => Scaling, Warning, "release", ReleasesDiffer;
    /// rscaler can't confirm which version of a release a host has.
    ReleaseUnconfirmed { release: UnconfirmedRelease } => Scaling, Warning, "release", ReleasesDiffer;
    /// After a restore, you have not reclaimed the machines of the control plane that was backed up.
    Disowned { hosts: Vec<Name> } => Scaling, Warning, "disowned", NeedsCare;
    /// After a restore, a cluster waits until its provider or its inventory has listed its machines.
    ///
    /// `provider` is `None` for an inventory or a tag, whose failures are issues of their own.
    AwaitsProvider { provider: Option<MachineSource> } => Scaling, Warning, "restored";
    /// After a restore, the provider of a cluster fails to list its machines.
    ProviderUnanswered { provider: MachineSource, why: String } => Scaling, Warning, "restored", NeedsCare;
    /// After a restore, a cluster waits until you confirm its hosts with `rscaler resume`.
    HostsUnconfirmed => Scaling, Warning, "restored", NeedsCare;
    /// rscaler can't set the minimum or maximum size of an Auto Scaling group back to its original value.
    ///
    /// `limit` is "minimum" or "maximum", and `size` is its original value.
    LimitNotRestored { group: String, limit: &'static str, size: u32, why: String } => Scaling, Warning, "size-limit", NeedsCare;
    /// After a restore, a cluster waits for new readings of its hosts.
    AwaitsFirstReadings => Scaling, Warning, "restored";
    /// A scaling policy has `replace_unreachable`, which has no effect until the cluster has a counter of type `ssh`.
    ReachabilityUnmeasured => Scaling, Warning, "";
    /// A scaling policy has `min: 0`, but its rules measure only the cluster's own hosts. Once the cluster is empty, it can't grow again.
    CannotGrowFromZero => Scaling, Warning, "";

    /// The control plane was restored, and has not been resumed.
    Paused => Backups, Warning, "paused";
    /// The control plane was recovered from one peer, and has not been resumed.
    PausedAfterRecovery => Backups, Warning, "paused", NeedsCare;
    /// There is no backup, and no backup plan.
    NoBackup => Backups, Warning, "";
    /// The last backup of a plan has failed.
    BackupFails { plan: Name, why: String } => Backups, Failed, "backup", BackupOld;
    /// The backup of a plan is more than 2 hours late.
    BackupLate { plan: Name, age: Duration } => Backups, Warning, "backup", BackupOld;
    /// Earlier backups of a plan are missing, can't be deleted, or were deleted early to make room.
    BackupWarns { plan: Name, why: String } => Backups, Warning, "backup", BackupOld;
    /// There is no backup plan, and the last backup is at least 8 days old.
    ManualBackupOld { age: Duration } => Backups, Warning, "backup", BackupOld;
    /// The newest backup was made before the recovery key, so that key can't decrypt it.
    BackupPredatesKey => Backups, Warning, "keyring", NeedsCare;
    /// Your saved keyring can't decrypt new backups, because the keys were replaced, and no recovery key is confirmed.
    KeyringOutdated { has_recovery_key: bool } => Backups, Failed, "keyring", NeedsCare;
    /// Only the peers have the recovery key, so their backups would be lost with them.
    KeyNotSaved => Backups, Warning, "keyring", NeedsCare;
    /// Nobody has confirmed a recovery key, or a copy of the keyring, that can decrypt the backups.
    NoConfirmedKey { has_recovery_key: bool } => Backups, Warning, "keyring", NeedsCare;

    /// A peer that is not drained does not answer.
    PeerLost { working: usize, all: usize } => Peers, Failed, "peers", PeerLost;
    /// The peer's disk is full, a certificate that you gave it is unusable or expires within 30 days, or it has trouble forwarding samples.
    /// Or the peers stall repeatedly, or differ from the setting `peers`.
    ///
    /// The check, status and code come from `fault`, not from this row.
    PeerUnwell { fault: MachineFault } => Peers, Warning, "", PeerUnwell;
    /// A peer can't reach hosts or probed sites that other peers reach.
    PeerCutOff { targets: Vec<Name> } => Peers, Warning, "cut-off", NeedsCare;
    /// A peer's clock differs by more than 5 seconds from the time on which most peers agree.
    ClockWrong { ahead_ms: i64 } => Clocks, Failed, "clock", NeedsCare;
    /// At the rate of the last days, a peer's disk will be full within a week.
    DiskFills { left: Duration } => Disks, Warning, "disks", DiskFills;
    /// The samples take over 80 % of their default share of the disks, so the oldest will be deleted before their time.
    SamplesFill => Disks, Warning, "samples", DiskFills;
    /// The configuration uses more than 90 % of its size limit.
    ConfigurationFull { bytes: u64, bytes_max: u64 } => Disks, Warning, "configuration", NeedsCare;
    /// Samples will soon be deleted, because a retention time or `keep_bytes` was lowered.
    ///
    /// Repeats the warning that a change of the settings has returned.
    DeletionPending { warning: String } => Disks, Warning, "";

    /// A schedule misses its times, because an earlier run has not ended.
    ScheduleBlocked { run: RunId } => Schedules, Warning, "overlap", NeedsCare;
    /// A schedule has skipped its last run, which would have been over an hour late.
    ScheduleTooLate => Schedules, Warning, "late", NeedsCare;
    /// The inventory or EC2 tag that a cluster follows can't be read.
    ///
    /// Only a viewer of all clusters may read `full_why`.
    InventoryFails { why: String, full_why: String } => Inventories, Warning, "inventory-fails", NeedsCare;
    /// rscaler can't update a host to match the inventory or EC2 tag that its cluster follows.
    InventoryRefused { why: String, full_why: String } => Inventories, Warning, "inventory-refused", NeedsCare;
    /// The inventory or EC2 tag that a cluster follows has shrunk suspiciously, so rscaler keeps the missing hosts.
    InventoryShrinks { missing: Vec<Name>, why: String } => Inventories, Warning, "inventory-shrinks", NeedsCare;
    /// The inventory or EC2 tag that a cluster follows lists no hosts.
    InventoryEmpty { why: String } => Inventories, Warning, "inventory-empty";
    /// A pack has an update that your counter, trigger or dashboard lacks.
    PackOutdated { comparison: Box<PackObject> } => Packs, Warning, "pack-outdated";
    /// A job's parameter overrides a default in an action's script, such as `${dir:-/tmp}`.
    ///
    /// In this variant and the next, `warning` is the text that the API returned when the script was saved.
    DefaultOverridden { warning: String, advice: String } => Scripts, Warning, "default-overridden";
    /// A clean-up step reads a result that would be missing after a failure.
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
