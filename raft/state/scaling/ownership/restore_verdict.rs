//! Decides from new readings whether a restored cluster may continue with the hosts of the backup. This is needed because no provider lists
//! the hosts of a pool or those that people add, and because a provider or an inventory may fail.

use rscaler_decide::observed::RestoreVerdict;
use rscaler_decide::observed_balancers::Balancers;
use rscaler_model::{Name, Timestamp};

use super::first_verdicts;
use super::inquiries::{Wait, unanswerable_wait};
use crate::State;
use crate::balancing::{balancers, verdict};

/// Judges from new readings whether a cluster can continue although its provider does not answer.
pub(crate) fn restore_verdict_of(state: &State, cluster: &Name) -> RestoreVerdict {
    let Some(wait) = unanswerable_wait(state, cluster) else { return RestoreVerdict::Insufficient };
    let has_provider = wait != Wait::Confirmation;
    let lost_at = state.owners().inquiries.lost_at;
    let has_check = state.acts_on_health(cluster);
    if has_check && !first_verdicts::do_members_pass(state, cluster, lost_at) {
        return RestoreVerdict::Insufficient;
    }
    let members = state.members_of(cluster);
    let is_read = has_check || members.iter().all(|host| state.checks_of(host).next().is_some());
    let working = members.iter().filter(|host| works(state, host, lost_at)).count();
    let expected = state.nodes_of(cluster).filter(|host| !verdict::is_out_by_order(state, host)).count();
    // If fewer than half of the hosts work, other hosts have probably replaced them since the backup.
    if working * 2 < expected {
        return RestoreVerdict::Insufficient;
    }
    let observed = balancers::observe(state, cluster, state.addresses_of(cluster));
    // The cluster has no balancer that gets a member list. A target group gets none, so it keeps the hosts that the backup lacks.
    if observed.entries.is_empty() {
        return if is_read { RestoreVerdict::Complete } else { RestoreVerdict::Insufficient };
    }
    let do_hosts_work = if has_provider {
        // Every member must be read and work, because the provider may have given a listed name to another machine.
        is_read && working == members.len()
    } else {
        working == members.len() || !is_list_resent(state, cluster)
    };
    match do_balancers_agree(state, cluster, &observed, lost_at) {
        Some(true) if do_hosts_work => RestoreVerdict::Complete,
        None if do_hosts_work && !has_provider => RestoreVerdict::HostsWork,
        _ => RestoreVerdict::Insufficient,
    }
}

/// Returns whether a cluster that has no provider to ask sends its member list as soon as its wait ends. A cluster with a policy but no
/// health check does not, because a host that the policy has returned to its pool still answers logins. The balancer then keeps its list
/// until the next change.
pub(super) fn is_list_resent(state: &State, cluster: &Name) -> bool {
    (state.acts_on_health(cluster) || state.policy_of(cluster).is_none())
        && !state.members_of(cluster).is_empty()
}

/// Whether a host has been read successfully since the restore. This is also true for a host that no counter reads.
fn works(state: &State, host: &Name, lost_at: Timestamp) -> bool {
    let mut checks = state.checks_of(host).map(|(_, check)| check).peekable();
    checks.peek().is_none() || checks.any(|check| check.last > lost_at && check.failures_in_row == 0)
}

/// Returns whether sending the member list would drop no unknown server, and add no unchecked host. Returns `None` if no balancer reports
/// its servers by host names.
fn do_balancers_agree(
    state: &State,
    cluster: &Name,
    observed: &Balancers,
    lost_at: Timestamp,
) -> Option<bool> {
    let prefix = format!("{cluster}-");
    let has_matched = observed.records.iter().any(|record| record.baseline.has_matched);
    let mut agree = None;
    for reading in observed.entries.iter().flat_map(|entry| entry.readings.values()) {
        let servers = &reading.servers;
        let known = state.nodes_of(cluster).filter(|host| servers.contains(host.as_str())).count();
        if !has_matched && known == 0 && servers.iter().any(|server| !server.starts_with(&prefix)) {
            continue;
        }
        let adds_hosts = observed.members.keys().any(|host| !servers.contains(host.as_str()));
        if reading.at <= lost_at || known < servers.len() || adds_hosts && !state.acts_on_health(cluster) {
            return Some(false);
        }
        agree = Some(true);
    }
    agree
}
