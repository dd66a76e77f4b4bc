//! Installs the wanted releases on the hosts that lack them: new machines, hosts that a person has added, and hosts that a release
//! has missed.

use std::time::Duration;

use rscaler_command::cluster_changes::ClusterChange;
use rscaler_decide::observed::{Cluster, Host};
use rscaler_decide::observed_releases::{FailedInstall, LaggingHost, RekeyedHost};
use rscaler_model::health::Verdict;
use rscaler_util::backoff;

use super::guard;
use super::health::{Judgement, is_judged};

/// The pause before an installation is retried. It doubles each time, up to a limit that is lower if the host did not answer.
const PAUSE: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(900);
const UNREACHABLE_PAUSE_MAX: Duration = Duration::from_secs(120);
/// A boot time that changes by at most this much is not a reboot, because a correction of the host's clock also moves it.
const BOOT_DRIFT_SECONDS_MAX: u64 = 30;

pub(super) fn plan(cluster: &Cluster, judgements: &[Judgement<'_>]) -> Vec<ClusterChange> {
    let releases = &cluster.releases;
    let identified = identify_machines(cluster);
    if !identified.is_empty() {
        return identified;
    }
    // A release that has failed on some hosts is accepted if only dead or excluded hosts lack it. It must have a healthy host, because
    // otherwise the release itself may have broken the others.
    let complete = releases.incomplete.iter().find(|release| {
        release.has_healthy_host && !release.is_lacking_on_live_host && !release.is_rolled_back
    });
    if let Some(release) = complete
        && !releases.has_open_run
    {
        return vec![ClusterChange::AcceptRelease(release.number)];
    }
    let hosts: Vec<(&LaggingHost, &Host)> =
        releases.hosts.iter().filter_map(|lagging| Some((lagging, cluster.host(&lagging.name)?))).collect();
    let may_drain = may_drain(cluster, &hosts);
    // Of the hosts that are already set up, only one installs at a time, so that the others keep serving.
    let mut is_busy = releases.has_open_run
        || hosts.iter().any(|(lagging_host, host)| lagging_host.is_installing && host.is_set_up());
    let mut changes = Vec::new();
    for (lagging_host, host) in
        hosts.into_iter().filter(|(lagging_host, host)| !lagging_host.is_installing && !host.is_leaving())
    {
        let name = host.name.clone();
        match (lagging_host.failure, lagging_host.next) {
            // A new machine is not handled here, because the failed installation already fails its set-up.
            (Some(failure), _) if host.is_set_up() => {
                changes.push(after_failure(cluster, host, lagging_host, failure))
            }
            (None, None) if lagging_host.is_outdated => changes.push(ClusterChange::Readmit(name)),
            (None, Some(number)) if host.is_coming() && lagging_host.is_ready_for_service => {
                changes.push(ClusterChange::Install(name, number));
            }
            (None, Some(number))
                if host.is_set_up() && !is_busy && !must_wait(cluster, host, lagging_host) =>
            {
                let begins_drain = lagging_host.needs_drain && !lagging_host.is_outdated;
                let is_ready = if begins_drain {
                    may_drain && guard::may_drain(cluster, judgements, &name)
                } else {
                    !lagging_host.must_leave_first
                };
                if is_ready {
                    is_busy = true;
                    changes.push(ClusterChange::Install(name, number));
                }
            }
            _ => {}
        }
    }
    changes.truncate(ClusterChange::RUNS_MAX);
    changes
}

/// Decides, for each host with new SSH keys, whether the keys were rotated or the machine was rebuilt.
fn identify_machines(cluster: &Cluster) -> Vec<ClusterChange> {
    // A rotation with a reboot looks like a rebuild, and must not take a whole cluster out of service.
    // A cordoned or silent host may stay outdated for days, so no host waits for it.
    let mut is_busy = cluster.releases.hosts.iter().any(|lagging_host| {
        lagging_host.is_outdated
            && !lagging_host.is_silent
            && cluster.host(&lagging_host.name).is_some_and(|host| !host.orders.is_cordoned)
    });
    let mut changes = Vec::new();
    for host in &cluster.releases.rekeyed {
        match is_rebuilt(host) {
            Some(false) => changes.push(ClusterChange::ConfirmMachine(host.name.clone())),
            Some(true) if !host.is_in_service || host.has_other_member && !is_busy => {
                changes.push(ClusterChange::NoteRebuild(host.name.clone()));
                is_busy = true;
            }
            _ => {}
        }
    }
    changes.truncate(super::HOSTS_MAX);
    changes
}

/// Whether a host with new SSH keys was rebuilt. `None` if that is not known; the host then stays as it is, with unconfirmed releases.
fn is_rebuilt(host: &RekeyedHost) -> Option<bool> {
    let Some(before) = host.before else {
        // An open SSH connection survives a rotation, but not a rebuild. So a failed reading indicates a rebuild. A successful one proves
        // nothing, because the new keys may have been trusted in advance.
        return (!host.was_reached || host.is_unhealthy).then_some(true);
    };
    let after = host.after?;
    let has_booted = after.boot_time_seconds.abs_diff(before.boot_time_seconds) > BOOT_DRIFT_SECONDS_MAX;
    Some(has_booted || after.sent_bytes < before.sent_bytes)
}

/// Whether a serving host may be drained for a release. The previously drained host, and the batch of any job, must be back first.
fn may_drain(cluster: &Cluster, lagging: &[(&LaggingHost, &Host)]) -> bool {
    let is_one_out = lagging.iter().any(|(lagging_host, host)| {
        lagging_host.is_outdated && host.is_set_up() && !must_wait(cluster, host, lagging_host)
    });
    let is_one_returning = cluster.hosts.iter().any(|host| {
        host.verdict == Verdict::Returning
            && is_judged(host)
            && !host.orders.awaits_job()
            && !host.readings.is_silent
    });
    let has_batch = cluster.hosts.iter().any(|host| host.orders.is_in_batch);
    !(cluster.awaits_provider || is_one_out || is_one_returning || has_batch)
}

fn must_wait(cluster: &Cluster, host: &Host, lagging_host: &LaggingHost) -> bool {
    host.mark().is_some()
        || host.orders.is_cordoned
        || host.orders.is_in_batch
        || lagging_host.is_in_release
        || lagging_host.may_be_ahead
        || lagging_host.is_silent
        || lagging_host.not_before > cluster.elapsed
}

/// Decides whether a failed installation is retried and when, and whether the machine is replaced.
fn after_failure(
    cluster: &Cluster,
    host: &Host,
    lagging_host: &LaggingHost,
    failure: FailedInstall,
) -> ClusterChange {
    let pause = if failure.serves_until_retry {
        // Use the longest pause, because each further attempt drains the host again.
        PAUSE_MAX
    } else {
        backoff::pause(
            failure.count,
            PAUSE,
            if failure.was_unreachable { UNREACHABLE_PAUSE_MAX } else { PAUSE_MAX },
        )
    };
    // A stranded machine is kept, too, because a person may want to examine it.
    let is_kept = host.machine.is_none()
        || host.orders.is_protected
        || host.orders.is_cordoned
        || lagging_host.is_stranded;
    ClusterChange::FailInstall {
        host: host.name.clone(),
        // A host that still serves is not retried, because another attempt would probably fail again and keep the other hosts waiting.
        retry_at: (lagging_host.is_outdated || failure.was_unreachable).then_some(cluster.elapsed + pause),
        replaces: cluster.policy.is_some() && !is_kept && !failure.was_unreachable && host.mark().is_none(),
    }
}
