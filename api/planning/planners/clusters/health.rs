//! Judges each host by its last readings. The [guard](super::guard) then decides which hosts the balancers get.
//!
//! ```text
//! untried --passes--> healthy --fails--> suspect --for `unhealthy_for`--> unhealthy
//!                        ^----------passes--'                                 |
//!                        '------------passes, and its back-off is over--------'
//! ```
//!
//! A failure lasts from one evaluation to another, and not until now. So judging the same evaluation twice changes nothing.

use std::time::Duration;

use rscaler_command::cluster_changes::ClusterChange;
use rscaler_decide::observed::{Cluster, HealthCheck, Host};
use rscaler_decide::observed_balancers::Balancers;
use rscaler_model::health::{CheckResult, Health, HealthGate, Verdict};
use rscaler_model::{DataStatus, FactCause, FactType, ScalingFailure, Timestamp};
use rscaler_util::backoff;

use super::memory::{Memory, without_memory};
use super::placement::Rule;
use super::{HOSTS_MAX, guard};

/// If a host has served without a fault for this long, its earlier failures are forgotten.
const FAILURES_FORGOTTEN_AFTER: Duration = Duration::from_secs(600);
/// The time that an application gets to start after a cordon or a drain, unless the warm-up is longer.
const START_TIMEOUT: Duration = Duration::from_secs(600);
/// A host stays out for twice `unhealthy_for` after its first relapse, and at least this long. Each further relapse doubles the time.
const BACK_OFF_MIN: Duration = Duration::from_secs(10);
/// The upper limit of that back-off, and of the guard's grace period.
pub(super) const WAIT_MAX: Duration = Duration::from_secs(1800);

/// What the last readings show about a host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Condition {
    Healthy,
    Failing,
    Unknown,
}

/// What this round concludes about a host that is set up.
pub(super) struct Judgement<'a> {
    pub(super) host: &'a Host,
    pub(super) health: Health,
    pub(super) memory: Memory,
    /// Why the host is in the balancers, or not. The guard fills this in.
    pub(super) rule: Rule,
}

impl Judgement<'_> {
    pub(super) fn condition(&self) -> Condition {
        let health = &self.health;
        let is_rejected = self.host.verdict == Verdict::Rejected;
        if health.failing_since.is_some()
            || health.notes.last_check == Some(CheckResult::Failed)
            || is_rejected
        {
            return Condition::Failing;
        }
        let awaits_reading = matches!(
            health.health_gate,
            Some((HealthGate::New | HealthGate::Returning | HealthGate::Silent, _))
        );
        let is_unread = health.notes.last_check == Some(CheckResult::Unreadable) || is_silent(self.host);
        if awaits_reading || is_unread || self.is_dead() { Condition::Unknown } else { Condition::Healthy }
    }

    /// Whether the machine is unreachable or impaired. A mark for that lasts until the machine has recovered.
    pub(super) fn is_dead(&self) -> bool {
        self.health.notes.is_dead || self.host.verdict == Verdict::Dead && !self.host.health.notes.is_dead
    }

    /// Brings the host back into service.
    pub(super) fn admit(&mut self, now: Timestamp) {
        self.health.health_gate = None;
        self.memory.recovered_at = Some(now);
    }
}

/// Judges all hosts that are set up.
pub(super) fn judge(cluster: &Cluster) -> Vec<Judgement<'_>> {
    let can_blame_silence_on_host = can_blame_silence_on_host(cluster);
    // If the provider reports that all machines fail, the report may be wrong, and no other host could take the requests.
    let has_running_host =
        cluster.policy.is_some() && cluster.hosts.iter().any(|host| is_judged(host) && !is_stopped(host));
    let mut judgements = Vec::with_capacity(cluster.hosts.len());
    for host in cluster.hosts.iter().filter(|host| host.is_set_up()) {
        let mut judgement =
            Judgement { host, health: host.health, memory: Memory::of(host), rule: Rule::InService };
        note_silence(cluster, &mut judgement, can_blame_silence_on_host);
        judgement.health.notes.is_dead = is_unreachable_too_long(cluster, &judgement)
            || has_running_host && is_judged(host) && is_stopped(host);
        match &cluster.check {
            Some(check) => apply_check(cluster, check, &mut judgement),
            None => judge_without_check(cluster, &mut judgement),
        }
        judgements.push(judgement);
    }
    guard::decide(cluster, &mut judgements);
    judgements
}

/// Returns the changes that store the judgements in the state.
pub(super) fn plan(cluster: &Cluster, judgements: &[Judgement<'_>]) -> Vec<ClusterChange> {
    let changed = judgements
        .iter()
        .map(|judgement| changes_of_host(cluster, judgement))
        .filter(|changes| !changes.is_empty());
    let mut planned = Vec::from_iter(changed.take(HOSTS_MAX).flatten());
    // Clear the launch failures if a host recovers after all hosts have failed. The trial machines had the same fault, so their failure
    // says nothing about the next launch.
    let has_failed_launches = cluster.policy.as_ref().is_some_and(|policy| policy.scaling.failures > 0);
    if has_failed_launches && judgements.iter().any(recovers) && are_all_failing(cluster) {
        planned.push(ClusterChange::NoteLaunch(None));
    }
    planned
}

fn recovers(judgement: &Judgement<'_>) -> bool {
    judgement.host.health.failing_since.is_some() && judgement.health.failing_since.is_none()
}

/// Whether a host's readings count towards its health. They don't while a person or a job works on the host.
pub(super) fn is_judged(host: &Host) -> bool {
    host.is_set_up() && !host.orders.is_cordoned && !host.orders.is_worked_on
}

/// Whether several hosts fail and none is known to work. The cause is then probably something that they share, or the check.
pub(super) fn are_all_failing(cluster: &Cluster) -> bool {
    let mut failing = 0;
    for host in cluster.hosts.iter().filter(|host| is_judged(host)) {
        if host.health.failing_since.is_some() || host.verdict == Verdict::Rejected {
            failing += 1;
        } else if host.verdict == Verdict::Healthy {
            return false;
        }
    }
    failing > 1
}

/// Returns whether a machine has not yet passed its cluster's health check after its warm-up.
pub(super) fn is_unproven(cluster: &Cluster, host: &Host) -> bool {
    cluster.check.is_some() && host.machine.is_some() && !host.health.is_proven
}

/// Whether a machine has never had a healthy reading.
pub(super) fn has_never_passed(cluster: &Cluster, host: &Host, memory: Memory) -> bool {
    is_unproven(cluster, host) && memory.recovered_at.is_none()
}

/// Whether the health check has a current reading of a host.
pub(super) fn is_read(host: &Host) -> bool {
    // Only some hosts have a `DataStatus`, which holds the freshness of their readings. Any other host counts as read unless it is silent.
    host.readings.data_status.map_or(!host.readings.is_silent, |status| status.measured().is_some())
}

/// Whether a host answers neither logins, nor the health check, nor other readings of its application.
fn is_silent(host: &Host) -> bool {
    host.readings.is_gone && !is_read(host)
}

/// Whether a host's silence can be blamed on that host: some host answers, or there is only one. If none of several hosts answers, it is
/// probably the control plane that is cut off.
fn can_blame_silence_on_host(cluster: &Cluster) -> bool {
    let hosts = cluster.hosts.iter().filter(|host| host.is_set_up() && !host.orders.is_cordoned);
    hosts.count() == 1 || cluster.hosts.iter().any(|host| host.readings.is_reached)
}

/// Records since when a host has not answered. The time runs only while another host answers, so after a network partition each host gets
/// the full time to answer again.
fn note_silence(cluster: &Cluster, judgement: &mut Judgement<'_>, can_blame_silence_on_host: bool) {
    let host = judgement.host;
    let is_unreachable = host.machine.as_ref().is_some_and(|machine| machine.unreachable.is_some());
    if can_blame_silence_on_host && is_judged(host) && (is_unreachable || is_silent(host)) {
        judgement.memory.silent_since.get_or_insert(cluster.now);
    } else {
        judgement.memory.silent_since = None;
    }
}

/// Whether a machine has been unreachable for `replace_unreachable`, from as many peers as can try.
fn is_unreachable_too_long(cluster: &Cluster, judgement: &Judgement<'_>) -> bool {
    let Some(limit) = cluster.policy.as_ref().and_then(|policy| policy.replace_unreachable) else {
        return false;
    };
    let unreachable_since = judgement.host.machine.as_ref().and_then(|machine| machine.unreachable);
    has_lasted(cluster, judgement.memory.silent_since, limit)
        && has_lasted(cluster, unreachable_since, limit)
        && judgement.host.readings.is_outage_confirmed
}

/// Whether the provider reports that a machine does not work, and no peer reaches it.
pub(super) fn is_stopped(host: &Host) -> bool {
    host.machine.as_ref().is_some_and(|machine| machine.impaired) && !host.readings.is_reached
}

pub(super) fn has_lasted(cluster: &Cluster, since: Option<Timestamp>, length: Duration) -> bool {
    since.is_some_and(|since| cluster.now.since(since) >= length)
}

/// Judges a host in a cluster without a health check: a host that is out of the balancers joins them only if it answers. The hosts
/// of a job are exempt, because the job has just logged in to them.
fn judge_without_check(cluster: &Cluster, judgement: &mut Judgement<'_>) {
    let host = judgement.host;
    let is_held_by_job = host.orders.is_in_batch || host.orders.is_stranded;
    if is_judged(host) && !is_held_by_job && is_silent(host) && judgement.memory.out_since.is_some() {
        judgement.health.health_gate.get_or_insert((HealthGate::Returning, cluster.now));
    } else {
        judgement.health.health_gate = None;
    }
    judgement.health.notes.last_check = None;
}

/// Updates a host's health from the last evaluation of the health check.
fn apply_check(cluster: &Cluster, check: &HealthCheck, judgement: &mut Judgement<'_>) {
    let host = judgement.host;
    let Some(at) = check.evaluated_at.filter(|at| is_evaluation_about(host, *at)) else { return };
    let result = check_result(cluster, check, judgement, at);
    let is_warmed_up = host.machine.as_ref().is_none_or(|machine| at.since(machine.since) >= check.warm_up);
    let health = &mut judgement.health;
    health.notes.last_check = result;
    if result == Some(CheckResult::Passed) {
        health.is_unhealthy = false;
        if health.failing_since.take().is_some() || has_never_passed(cluster, host, judgement.memory) {
            judgement.memory.recovered_at = Some(cluster.now);
        }
        health.is_proven |= is_warmed_up && host.machine.is_some();
        if is_warmed_up || health.is_proven {
            health.notes.last_check = None;
        }
    }
    if !is_judged(host) {
        // Forget the failures, because the person or the job that works on the host may repair it.
        judgement.memory.failures = 0;
        return;
    }
    if result == Some(CheckResult::Failed) && is_warmed_up {
        health.is_unhealthy = at.since(*health.failing_since.get_or_insert(at)) >= check.unhealthy_for;
    }
    if check.is_enforced {
        update_service(cluster, check, judgement, result);
    }
}

/// Whether the evaluation at `at` applies to this host. One from before the host's set-up or return is about another machine of that
/// name, or about another version.
fn is_evaluation_about(host: &Host, at: Timestamp) -> bool {
    let is_early = matches!(host.health.health_gate, Some((HealthGate::New | HealthGate::Returning, since)) if at <= since);
    !is_early && host.machine.as_ref().is_none_or(|machine| machine.since < at)
}

/// Returns the result of the health check for a host, or `None` if nothing indicates that the host should have a series.
fn check_result(
    cluster: &Cluster,
    check: &HealthCheck,
    judgement: &Judgement<'_>,
    at: Timestamp,
) -> Option<CheckResult> {
    let host = judgement.host;
    if host.readings.is_named {
        return Some(CheckResult::Failed);
    }
    host.readings.data_status?;
    if is_read(host) {
        return Some(if is_proof_missing(cluster, host) {
            CheckResult::Unreadable
        } else {
            CheckResult::Passed
        });
    }
    // A missing reading counts as a failure once it is due, so that scaling replaces a machine whose application does not start.
    let is_due = match host.health.health_gate {
        Some((HealthGate::New, _)) => !refuses_login_after_restore(host),
        Some((HealthGate::Returning | HealthGate::Silent, since)) => {
            !host.orders.awaits_job() && at.since(since) >= START_TIMEOUT.max(check.warm_up)
        }
        _ => is_unproven(cluster, host),
    };
    let must_pass = is_due && host.machine.is_some() && !host.readings.is_silent;
    Some(if must_pass { CheckResult::Failed } else { CheckResult::Unreadable })
}

/// Whether a new host only seems to pass, because it lacks the series that the check reads. Its application may not be installed yet. So
/// it joins late, and does not count as serving while that would take the place of all other hosts.
fn is_proof_missing(cluster: &Cluster, host: &Host) -> bool {
    let is_new = matches!(host.health.health_gate, Some((HealthGate::New, _)));
    host.readings.lacks_series && host.health.failing_since.is_none() && (is_new || are_all_failing(cluster))
}

/// Takes a host out of service, or brings it back.
fn update_service(
    cluster: &Cluster,
    check: &HealthCheck,
    judgement: &mut Judgement<'_>,
    result: Option<CheckResult>,
) {
    let host = judgement.host;
    let now = cluster.now;
    let health_gate = judgement.health.health_gate;
    let read_at = host.readings.data_status.and_then(DataStatus::measured);
    match (health_gate, result) {
        (Some((HealthGate::Unhealthy, _)), _)
            if judgement.health.is_unhealthy || is_backing_off(cluster, check, judgement.memory) => {}
        _ if judgement.health.is_unhealthy => {
            judgement.health.health_gate = Some((HealthGate::Unhealthy, now));
            judgement.memory.failures = judgement.memory.failures.saturating_add(1);
        }
        (Some((HealthGate::Returning, since)), _) if read_at <= Some(since) => {}
        (Some(_), Some(CheckResult::Passed)) => judgement.admit(now),
        (Some((HealthGate::New, _)), Some(CheckResult::Unreadable)) if refuses_login_after_restore(host) => {
            judgement.admit(now)
        }
        // The backup is older than the first list, so the restore has put its machines into service without a reading.
        (None, Some(CheckResult::Unreadable))
            if lacks_first_list_after_restore(cluster) && !host.readings.refuses_login =>
        {
            judgement.health.health_gate = Some((HealthGate::New, now));
        }
        (None, _) if is_silent(host) && judgement.memory.out_since.is_some() => {
            judgement.health.health_gate = Some((HealthGate::Returning, now));
        }
        (None | Some((HealthGate::New, _)), Some(CheckResult::Unreadable))
            if is_silent(host) && has_lasted(cluster, judgement.memory.silent_since, check.unhealthy_for) =>
        {
            judgement.health.health_gate = Some((HealthGate::Silent, now));
        }
        // The series of a new host may only begin with its first requests. But a counter that reads the host must have succeeded.
        (Some((HealthGate::New, since)), _)
            if result.map_or(!host.readings.lacks_series, |_| is_read(host))
                && now.since(since) >= check.warm_up.max(check.unhealthy_for)
                && judgement.condition() != Condition::Failing =>
        {
            judgement.admit(now);
        }
        (None, _)
            if judgement.condition() == Condition::Healthy
                && has_lasted(cluster, judgement.memory.recovered_at, FAILURES_FORGOTTEN_AFTER) =>
        {
            judgement.memory = Memory::default();
        }
        _ => {}
    }
}

/// Whether a machine was healthy before a restore, and refuses the logins of the restored control plane. That says nothing about
/// its application: its host key, or the key for the login, may be newer than the backup.
fn refuses_login_after_restore(host: &Host) -> bool {
    host.health.is_proven && host.health.failing_since.is_none() && host.readings.refuses_login
}

fn lacks_first_list_after_restore(cluster: &Cluster) -> bool {
    let Balancers { entries, records, .. } = &cluster.balancers;
    cluster.awaits_provider && !entries.is_empty() && records.is_empty()
}

/// Whether a host that has failed repeatedly must still stay out. A passed check is not enough, because a host that fails only under
/// traffic passes as soon as it is out.
fn is_backing_off(cluster: &Cluster, check: &HealthCheck, memory: Memory) -> bool {
    let pause = backoff::pause(memory.relapses(), (check.unhealthy_for * 2).max(BACK_OFF_MIN), WAIT_MAX);
    memory.relapses() > 0 && memory.out_since.is_some_and(|since| cluster.now.since(since) < pause)
}

/// The changes that store one judgement, and the events that it causes.
fn changes_of_host(cluster: &Cluster, judgement: &Judgement<'_>) -> Vec<ClusterChange> {
    let Judgement { host, memory, .. } = *judgement;
    let name = &host.name;
    let before = &host.health;
    let mut changes = Vec::new();
    let record = memory.encode(&host.record);
    if record != host.record {
        changes.push(ClusterChange::SetRecord(name.clone(), record));
    }
    let after = Health { notes: without_memory(judgement.health.notes), ..judgement.health };
    if after != *before {
        changes.push(ClusterChange::SetHealth(name.clone(), after));
    }
    if after.is_proven && !before.is_proven {
        changes.push(ClusterChange::NoteLaunch(None));
    }
    if after.is_unhealthy && !before.is_unhealthy {
        let is_own = cluster.check.as_ref().is_some_and(|check| check.is_own);
        let cause = if is_own { FactCause::ClusterExpression } else { FactCause::PolicyExpression };
        changes.push(ClusterChange::Record(Some(name.clone()), FactType::HostUnhealthy, Some(cause)));
        if let Some(machine) = &host.machine
            && has_never_passed(cluster, host, memory)
        {
            let reason = format!("`{name}` was never healthy");
            changes
                .push(ClusterChange::NoteLaunch(Some(ScalingFailure { run: Some(machine.made_by), reason })));
        }
    }
    if before.is_unhealthy && !after.is_unhealthy {
        changes.push(ClusterChange::Record(Some(name.clone()), FactType::HostHealthy, None));
    }
    changes
}
