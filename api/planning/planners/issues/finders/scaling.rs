//! Finds hosts that are out of service, releases that differ, and faults that keep a scaling policy from doing its work.

use std::time::Duration;

use rscaler_command::built_in::BuiltIn;
use rscaler_model::{MachineStage, Name, Purpose, RuleInput, RunId, ScalingFailure, Want};

use crate::clusters::{Reason, ReasonKind};
use crate::issues::{Cause, Hosts, Issue};

/// How long a machine may wait for its provider to make it.
const ORDER_WAIT_MAX: Duration = Duration::from_secs(30);
/// How long a machine may wait in any later stage, such as its boot.
const WAIT_MAX: Duration = Duration::from_secs(180);

pub struct Cluster {
    pub name: Name,
    pub hosts: Vec<Host>,
    pub machines: Vec<Machine>,
    pub service: Service,
    pub policy: Option<Policy>,
}

#[derive(Default)]
pub struct Service {
    /// Whether the cluster itself has balancers or a health check, apart from its policy.
    pub is_own: bool,
    pub serving: u32,
    pub failed_expressions: Vec<(Purpose, String)>,
    pub unmatched_expressions: Vec<UnmatchedExpression>,
    pub balancing_failure: Option<ScalingFailure>,
    pub balancers: Vec<super::balancers::Balancer>,
    /// A host whose load balancers at AWS are not as they should be, with the reason.
    pub attachment_failure: Option<(Name, String)>,
    pub is_all_unhealthy: bool,
    /// The findings of the cluster's planner.
    pub reasons: Vec<Reason>,
    /// A host that the balancers list although it is out of service.
    pub fallback: Option<Name>,
    pub release_splits: Vec<ReleaseSplit>,
    /// For each release job without an open run, the hosts that have joined since its last run.
    pub late_hosts: Vec<(Name, Hosts)>,
    pub unconfirmed_releases: Vec<UnconfirmedRelease>,
}

/// Hosts that may have another release of a job than the recorded one.
#[derive(Clone, Debug)]
pub struct UnconfirmedRelease {
    pub job: Name,
    pub hosts: Hosts,
    pub why: String,
}

pub struct UnmatchedExpression {
    pub purpose: Purpose,
    pub metric: String,
    /// Whether other readings show that the hosts are measured.
    pub is_measured: bool,
}

/// A job whose release differs between hosts, or from the one that new hosts get.
#[derive(Clone, Debug)]
pub struct ReleaseSplit {
    pub job: Name,
    pub installed: Vec<InstalledRelease>,
    pub wanted: Option<RunId>,
}

#[derive(Clone, Debug)]
pub struct InstalledRelease {
    pub run: RunId,
    pub values: String,
    pub is_whole: bool,
    pub hosts: Hosts,
}

/// A host that is out of service, or that the expression `unhealthy` names.
pub struct Host {
    pub name: Name,
    /// Whether the host is set up, not cordoned, and not in a job's present batch.
    pub should_serve: bool,
    pub is_cordoned: bool,
    pub is_in_service: bool,
    pub has_machine: bool,
    pub has_failing_reading: bool,
    pub is_named_unhealthy: bool,
    pub awaits_healthy_reading: bool,
    /// The run and the job that have left the host broken.
    pub stranded_by: Option<(RunId, Name)>,
    pub is_outdated: bool,
    pub release_failure: Option<String>,
}

pub struct Machine {
    pub host: Name,
    pub stage: MachineStage,
    /// How long the machine has been in its stage.
    pub age: Duration,
    pub has_instance: bool,
    /// The failed attempts in this stage.
    pub failures: u32,
    /// Whether it stays because a step of its removal has failed.
    pub is_kept: bool,
    pub is_failing: bool,
    pub is_unreachable: bool,
    pub is_set_up: bool,
    pub should_serve: bool,
    pub is_cordoned: bool,
    pub is_in_service: bool,
    /// Whether the machine's load is unknown, because no sample shows if it is busy.
    pub is_load_unknown: bool,
    /// What the machine waits for, and for how long it has done so.
    pub wait: Option<(String, Duration)>,
}

#[derive(Default)]
pub struct Policy {
    pub is_dry_run: bool,
    /// Whether a person has fixed the size for a time.
    pub is_held: bool,
    pub warm_up: Duration,
    /// The size limits that apply now. A schedule may have set them.
    pub min: u32,
    pub max: u32,
    /// Whether the policy itself has `min: 0`.
    pub allows_zero: bool,
    pub desired: u32,
    /// Counts the hosts that serve, and the machines that are being launched or set up. Those that will be removed do not count.
    pub staying: u32,
    pub has_hosts: bool,
    /// Whether the cluster has hosts that rscaler has not made.
    pub has_static_hosts: bool,
    pub rules: Vec<RuleInput>,
    /// Whether there are rules, and all of them measure only the cluster's own hosts.
    pub measures_only_own_hosts: bool,
    pub launch_failure: Option<ScalingFailure>,
    pub launch_failures_in_row: u32,
    pub silent_host: Option<SilentHost>,
    pub replaces_unreachable: bool,
    pub has_ssh_counter: bool,
}

/// A host without values for a rule.
pub struct SilentHost {
    pub name: Name,
    pub is_in_batch: bool,
    pub has_failing_reading: bool,
}

impl Cluster {
    /// Whether the cluster has a policy, and all its machines have warmed up.
    pub fn is_warm(&self) -> bool {
        self.policy
            .as_ref()
            .is_some_and(|policy| self.machines.iter().all(|machine| machine.age > policy.warm_up))
    }
}

pub fn find(cluster: &Cluster) -> Vec<Issue> {
    let failing = cluster.machines.iter().filter(|machine| machine.is_failing && machine.should_serve);
    let mut causes = Vec::from_iter(
        Hosts::of(failing.map(|machine| &machine.host)).map(|hosts| Cause::MachinesFail { hosts }),
    );
    causes.extend(kept_machines(cluster));
    causes.extend(of_expressions(&cluster.service));
    causes.extend(rule_without_data(cluster));
    causes.extend(of_balancers_and_provider(cluster));
    causes.extend(of_hosts(cluster));
    causes.extend(of_members(&cluster.service));
    if let Some(policy) = &cluster.policy {
        causes.extend(cluster.machines.iter().find_map(overdue_wait));
        causes.extend(of_policy(cluster, policy));
        // Report a stalled removal only if no other fault has an alert, because that fault would be the likely cause.
        if causes.iter().all(|cause| cause.trigger().is_none()) {
            causes.extend(stalled_removal(cluster, policy));
        }
    }
    let issues = causes.iter().map(|cause| Issue {
        trigger: trigger_of(cluster, cause),
        is_inhibited: is_inhibited(cluster, cause, &causes),
        ..Issue::new(cause.clone()).in_cluster(&cluster.name)
    });
    issues.collect()
}

/// The built-in trigger that reports a cause in this cluster. It differs from the table of causes if the cluster has no policy, and
/// is `None` if the fault has no effect, as in a dry run.
fn trigger_of(cluster: &Cluster, cause: &Cause) -> Option<BuiltIn> {
    let default_trigger = cause.trigger()?;
    let Some(policy) = &cluster.policy else {
        return Some(if default_trigger == BuiltIn::ScalingBlocked {
            BuiltIn::OutOfService
        } else {
            default_trigger
        });
    };
    let has_effect = match (cause, default_trigger) {
        (Cause::Stranded { .. } | Cause::MachineKept { .. }, _) | (_, BuiltIn::ReleasesDiffer) => true,
        (_, BuiltIn::OutOfService) => !policy.is_dry_run || cluster.service.is_own,
        // A schedule may empty a cluster each night, and then no host has data.
        (Cause::RuleWithoutData { .. }, _) => !policy.is_dry_run && policy.has_hosts,
        _ => !policy.is_dry_run,
    };
    has_effect.then_some(default_trigger)
}

/// Whether the cause is expected, or follows from another one that has its own alert.
fn is_inhibited(cluster: &Cluster, cause: &Cause, all: &[Cause]) -> bool {
    match cause {
        Cause::RuleAwaitsData { .. } => true,
        Cause::Unhealthy { hosts, .. } | Cause::HealthUnconfirmed { hosts }
            if all.iter().any(|other| explains_absence(other, hosts)) =>
        {
            true
        }
        // If all hosts are unhealthy, the launch of the trial machine has failed for the same reason, so it needs no alert of its own.
        Cause::LaunchFails { .. } => {
            all.iter().any(|other| matches!(other, Cause::AllUnhealthy) && !is_inhibited(cluster, other, all))
        }
        Cause::PolicyExpressionFails { .. } | Cause::PolicyExpressionUnmatched { .. } => {
            all.iter().any(|other| {
                matches!(other, Cause::RuleWithoutData { .. }) && trigger_of(cluster, other).is_some()
            })
        }
        Cause::RuleWithoutData { .. }
        | Cause::AdditionWaits { .. }
        | Cause::DeletionWaits { .. }
        | Cause::DeletionFails { .. } => all.iter().any(|other| matches!(other, Cause::LaunchFails { .. })),
        Cause::HostWithoutValues { .. } | Cause::IdlenessUnknown { .. } => {
            let silent = cluster.policy.as_ref().and_then(|policy| policy.silent_host.as_ref());
            silent.is_some_and(|host| host.has_failing_reading)
        }
        Cause::Unhealthy { .. }
        | Cause::HealthUnconfirmed { .. }
        | Cause::AllUnhealthy
        | Cause::ServesAsFallback { .. }
        | Cause::Outdated { .. } => {
            let mut absent =
                cluster.hosts.iter().filter(|host| host.should_serve && !host.is_in_service).peekable();
            absent.peek().is_some() && absent.all(|host| host.has_failing_reading)
        }
        Cause::MachinesFail { .. } => cluster.machines.iter().any(|machine| machine.is_unreachable),
        _ => false,
    }
}

fn explains_absence(cause: &Cause, absent: &Hosts) -> bool {
    match cause {
        Cause::Unsettled { reason: Reason { kind: ReasonKind::Relapsed, hosts } } => {
            hosts.first == absent.first && hosts.more >= absent.more
        }
        Cause::Unsettled { reason } => reason.kind != ReasonKind::BalancerCordoned,
        Cause::AllUnhealthy => true,
        _ => false,
    }
}

fn kept_machines(cluster: &Cluster) -> Option<Cause> {
    let kept = cluster.machines.iter().filter(|machine| machine.is_kept);
    let (why, _) = kept.clone().next()?.wait.clone()?;
    Some(Cause::MachineKept { hosts: Hosts::of(kept.map(|machine| &machine.host))?, why })
}

fn of_expressions(service: &Service) -> Vec<Cause> {
    let mut causes = Vec::new();
    for (purpose, why) in &service.failed_expressions {
        causes.push(Cause::PolicyExpressionFails { purpose: *purpose, why: why.clone() });
    }
    for UnmatchedExpression { purpose, metric, is_measured } in &service.unmatched_expressions {
        // `busy` or `unhealthy` is not reported if the hosts are measured, because its series may exist only while there is work or a
        // fault.
        if service.serving > 0 && (matches!(purpose, Purpose::Rule(_)) || !is_measured) {
            causes.push(Cause::PolicyExpressionUnmatched { purpose: *purpose, metric: metric.clone() });
        }
    }
    causes
}

fn rule_without_data(cluster: &Cluster) -> Option<Cause> {
    let policy = cluster.policy.as_ref()?;
    let position = policy.rules.iter().position(|rule| rule.want == Want::NoData)?;
    let rule = policy.rules[position].rule.clone();
    let has_warm_host =
        policy.has_static_hosts || cluster.machines.iter().any(|machine| machine.age > policy.warm_up);
    if has_warm_host || cluster.machines.is_empty() {
        let is_empty = policy.staying == 0 && policy.min == 0;
        return Some(Cause::RuleWithoutData { position, rule, is_empty });
    }
    Some(Cause::RuleAwaitsData { position, rule })
}

fn of_balancers_and_provider(cluster: &Cluster) -> impl Iterator<Item = Cause> {
    let balancers =
        super::balancers::find(&cluster.service.balancers, cluster.service.balancing_failure.as_ref());
    let attachment =
        cluster.service.attachment_failure.clone().map(|(host, why)| Cause::AttachmentFails { host, why });
    // A machine that is set up waits only if its provider can't be asked about it.
    let wait =
        cluster.machines.iter().filter(|machine| machine.is_set_up).find_map(|machine| machine.wait.clone());
    balancers.into_iter().chain(attachment).chain(wait.map(|(why, _)| Cause::ProviderFails { why }))
}

/// The first matching host, and a summary of all matching hosts.
fn first_and_all_matching<'a>(hosts: &[&'a Host], matches: fn(&Host) -> bool) -> Option<(&'a Host, Hosts)> {
    let mut selected = hosts.iter().copied().filter(|host| matches(host));
    let first = selected.next()?;
    Some((first, Hosts { first: first.name.clone(), more: selected.count() }))
}

/// Finds the hosts that are unintentionally out of service.
fn of_hosts(cluster: &Cluster) -> Vec<Cause> {
    let mut causes = Vec::new();
    let mut candidates: Vec<&Host> = cluster.hosts.iter().filter(|host| !host.is_cordoned).collect();
    // A host stays stranded during the run that repairs it.
    if let Some((first, hosts)) = first_and_all_matching(&candidates, |host| host.stranded_by.is_some())
        && let Some((run, job)) = first.stranded_by.clone()
    {
        causes.push(Cause::Stranded { hosts, run, job });
    }
    candidates.retain(|host| host.should_serve && host.stranded_by.is_none());
    if let Some((first, hosts)) = first_and_all_matching(&candidates, |host| host.is_named_unhealthy) {
        causes.push(Cause::Unhealthy { hosts, is_kept: !first.has_machine && cluster.policy.is_some() });
    }
    if let Some((_, hosts)) =
        first_and_all_matching(&candidates, |host| host.awaits_healthy_reading && !host.is_named_unhealthy)
    {
        causes.push(Cause::HealthUnconfirmed { hosts });
    }
    if let Some((first, hosts)) = first_and_all_matching(&candidates, |host| host.is_outdated) {
        causes.push(Cause::Outdated { hosts, why: first.release_failure.clone() });
    }
    causes
}

fn of_members(service: &Service) -> Vec<Cause> {
    let mut causes =
        Vec::from_iter(service.release_splits.iter().cloned().map(|split| Cause::ReleasesDiffer { split }));
    causes.extend(
        service.late_hosts.iter().cloned().map(|(job, hosts)| Cause::JoinedAfterRelease { hosts, job }),
    );
    causes.extend(
        service.unconfirmed_releases.iter().cloned().map(|release| Cause::ReleaseUnconfirmed { release }),
    );
    let lasting = service.reasons.iter().filter(|reason| reason.kind.needs_person());
    if service.is_all_unhealthy || lasting.clone().any(|reason| reason.kind == ReasonKind::AllUnhealthy) {
        causes.push(Cause::AllUnhealthy);
    } else if lasting.clone().next().is_some() {
        causes.extend(lasting.cloned().map(|reason| Cause::Unsettled { reason }));
    } else if let Some(host) = service.fallback.clone() {
        causes.push(Cause::ServesAsFallback { host });
    }
    causes
}

/// Finds a removal that waits for better hosts, although no machine is on its way or warming up.
fn stalled_removal(cluster: &Cluster, policy: &Policy) -> Option<Cause> {
    let start_up_time = policy.warm_up.saturating_add(WAIT_MAX);
    if cluster
        .machines
        .iter()
        .any(|machine| machine.stage < MachineStage::InService || machine.age < start_up_time)
    {
        return None;
    }
    let mut reasons = cluster.service.reasons.iter();
    let reason = reasons
        .find(|reason| matches!(reason.kind, ReasonKind::AwaitsSuccessor | ReasonKind::KeptForWorse))?;
    Some(Cause::RemovalStalls { hosts: reason.hosts.clone() })
}

fn overdue_wait(machine: &Machine) -> Option<Cause> {
    let (why, waited) = machine.wait.clone()?;
    let host = machine.host.clone();
    match machine.stage {
        MachineStage::InService => None,
        MachineStage::Leaving if machine.is_kept => None,
        MachineStage::Leaving if machine.failures > 0 => Some(Cause::DeletionFails { host, why }),
        MachineStage::Leaving => {
            // Use the machine's age, because `waited` starts again with each new reason, such as one failed evaluation.
            let is_stuck = machine.age >= WAIT_MAX && machine.is_load_unknown && !machine.is_cordoned;
            is_stuck.then_some(Cause::DeletionWaits { host, why })
        }
        _ => {
            let limit = if machine.has_instance { WAIT_MAX } else { ORDER_WAIT_MAX };
            (waited >= limit).then_some(Cause::AdditionWaits { host, why })
        }
    }
}

/// Whether the cluster has the hosts that it wants, and all of them have warmed up and work.
fn is_complete(cluster: &Cluster, policy: &Policy) -> bool {
    cluster.service.serving >= policy.desired
        && cluster.is_warm()
        && !cluster.hosts.iter().any(|host| host.should_serve)
}

fn of_policy(cluster: &Cluster, policy: &Policy) -> Vec<Cause> {
    let mut causes = Vec::new();
    let wanted = policy.rules.iter().filter_map(|rule| rule.want.nodes()).max();
    let would_shrink = wanted.is_some_and(|wanted| wanted < policy.desired) && policy.min < policy.desired;
    if would_shrink && let Some(silent) = policy.silent_host.as_ref().filter(|host| !host.is_in_batch) {
        causes.push(Cause::HostWithoutValues { host: silent.name.clone() });
    }
    let is_too_large = would_shrink || cluster.service.serving > policy.desired;
    if is_too_large
        && let Some(machine) =
            cluster.machines.iter().find(|machine| machine.is_in_service && machine.is_load_unknown)
    {
        causes.push(Cause::IdlenessUnknown { host: machine.host.clone() });
    }
    if policy.replaces_unreachable && !policy.has_ssh_counter {
        causes.push(Cause::ReachabilityUnmeasured);
    }
    if policy.allows_zero && policy.staying > 0 && policy.measures_only_own_hosts {
        causes.push(Cause::CannotGrowFromZero);
    }
    // After repeated launch failures, a machine that is still starting does not show that launches work again.
    let lacks_hosts =
        policy.staying < policy.desired || policy.launch_failures_in_row > 1 && !is_complete(cluster, policy);
    if lacks_hosts && let Some(failure) = policy.launch_failure.clone() {
        causes.push(Cause::LaunchFails { failure });
    }
    if !policy.is_dry_run
        && !policy.is_held
        && let Some(wanted) = wanted.filter(|wanted| *wanted > policy.max)
    {
        causes.push(Cause::AtMaximum { wanted, max: policy.max });
    }
    causes
}
