//! Decides which balancers get the list of members, and when.
//!
//! A balancer always gets the whole list, one run at a time, until a run with the present list has succeeded. So no change can
//! get lost, and none has to be undone. No balancer waits for another.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_command::plans::{Operation, PlannedChange, Premise};
use rscaler_decide::observed::{Cluster, Host};
use rscaler_decide::observed_balancers::{Balancers, Entry, Handover};
use rscaler_model::balancers::{
    BalancerChange, BalancerChanges, BalancerHost, BalancerId, BalancerRecord, Baseline, PHASE_PARAMETER,
    RepeatedFailure, TellReason,
};
use rscaler_model::{ActionKind, Name, Target};
use rscaler_util::backoff;

/// The pause before a run is repeated with the same list. It doubles each time.
const PAUSE: Duration = Duration::from_secs(5);
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(120);
/// The longest pause between corrections of a list. Another program may keep overwriting it, and each correction reloads the balancer.
const CORRECTION_PAUSE_MAX: Duration = Duration::from_secs(900);
/// A reading counts only if it began this long after the last run, because the peers' clocks differ a little.
const READING_MARGIN: Duration = Duration::from_secs(2);
/// A boot time that changes by at most this much is not a reboot. Linux derives it from the clock, so it moves when the clock is
/// adjusted.
const BOOT_TOLERANCE_MS: u64 = 5000;
/// The most concurrent drain runs of one balancer. More would use up the host's SSH sessions, and so delay the next list.
const DRAIN_RUNS_MAX: usize = 2;

/// Returns `None` if each balancer has the present list, or has an open run.
pub fn plan(cluster: &Cluster) -> Option<PlannedChange> {
    let observed = &cluster.balancers;
    // Plan nothing while a run of the earlier rscaler version is open, because it could overwrite a newer list.
    if observed.entries.is_empty()
        || observed.handover == Some(Handover::Running)
        || are_hosts_unknown(cluster)
    {
        return None;
    }
    let wanted = group_entries(observed);
    let mut obsolete: Vec<&BalancerRecord> = observed.records.iter().map(|record| &**record).collect();
    obsolete.retain(|record| wanted.iter().all(|balancer| balancer.id != record.id));

    let mut changes = Vec::new();
    let mut is_any_waiting = false;
    for balancer in &wanted {
        if let Some(record) = observed.records.iter().find(|record| record.id == balancer.id) {
            let own = [plan_list(cluster, balancer, record), plan_drain(cluster, balancer, record)];
            changes.extend(own.into_iter().flatten().map(|change| (balancer.id.clone(), change)));
        } else if obsolete.iter().any(|old| old.run.is_some() && may_overlap(&old.id, &balancer.id)) {
            is_any_waiting = true;
        } else {
            changes.push((balancer.id.clone(), plan_first_list(observed, balancer)));
        }
    }
    // Forget obsolete records only once the balancers that replace them have records. Until then, an obsolete record protects the hosts
    // that it lists.
    if !is_any_waiting {
        obsolete.retain(|old| old.run.is_none());
        changes.extend(obsolete.iter().map(|old| (old.id.clone(), BalancerChange::Forget)));
    }
    if changes.is_empty() {
        return None;
    }
    let changes = BalancerChanges { cluster: cluster.name.clone(), version: observed.version, changes };
    // `apply` sends the members that the cluster has at that time. The premise ensures that these are the ones that the guard has
    // checked.
    let premises = vec![Premise::Cluster(cluster.name.clone(), cluster.fingerprint)];
    Some(PlannedChange { premises, operation: Operation::Balancers(changes) })
}

/// Whether rscaler does not yet know the cluster's hosts, or which machines they are. A balancer may already serve, so it keeps its list.
fn are_hosts_unknown(cluster: &Cluster) -> bool {
    let observed = &cluster.balancers;
    let has_none = !cluster.hosts.iter().any(Host::is_set_up)
        || observed.inventory.is_some_and(|inventory| !inventory.was_read);
    observed.awaits_renamed_hosts || has_none && observed.records.is_empty()
}

/// One balancer: the entries of the cluster's `balancers` that run together, keyed by their positions.
struct Balancer<'a> {
    id: BalancerId,
    entries: BTreeMap<u32, &'a Entry>,
}

impl Balancer<'_> {
    /// Returns whether this balancer includes `host`, which is a target host of one of its entries.
    fn covers(&self, host: &Name) -> bool {
        match &self.id {
            BalancerId::Host(own) => own == host,
            BalancerId::Target(_) | BalancerId::All => true,
        }
    }

    /// Returns the positions of the entries that can wait for old requests to finish in a second run.
    fn phased(&self) -> Vec<u32> {
        // There is no second run if an entry produces a result, because that run would lack the results of the first.
        if self.entries.values().any(|entry| entry.action.result.is_some()) {
            return Vec::new();
        }
        self.entries.iter().filter(|(_, entry)| has_phases(entry)).map(|(position, _)| *position).collect()
    }

    fn send_list(&self, baseline: Baseline, reason: TellReason) -> BalancerChange {
        let entries = self.entries.keys().copied().collect();
        BalancerChange::Tell { entries, phased: self.phased(), baseline, reason }
    }
}

fn has_phases(entry: &Entry) -> bool {
    entry.action.parameters.iter().any(|parameter| parameter.name == PHASE_PARAMETER)
        && !entry.step.options.with.contains_key(PHASE_PARAMETER)
        && entry.step.options.when.is_forward()
}

/// Groups the entries into balancers that can be updated independently of each other.
fn group_entries(observed: &Balancers) -> Vec<Balancer<'_>> {
    let entries = (0..).zip(&observed.entries);
    if has_dependent_targets(&observed.entries) {
        return vec![Balancer { id: BalancerId::All, entries: entries.collect() }];
    }
    let mut balancers: Vec<Balancer<'_>> = Vec::new();
    let mut ids = Vec::new();
    for (position, entry) in entries {
        // A pause gives the entry before it time to take effect, so it belongs to the same runs.
        if ids.is_empty() || !is_pause(entry) {
            ids = ids_of(observed, &entry.step.target);
        }
        for id in &ids {
            if let Some(balancer) = balancers.iter_mut().find(|balancer| balancer.id == *id) {
                balancer.entries.insert(position, entry);
            } else {
                balancers.push(Balancer { id: id.clone(), entries: [(position, entry)].into() });
            }
        }
    }
    balancers
}

fn is_pause(entry: &Entry) -> bool {
    matches!(entry.action.kind, ActionKind::Pause(_))
}

/// Whether an entry may use the result of an entry with another target, or reacts to its outcome.
fn has_dependent_targets(entries: &[Entry]) -> bool {
    for (position, entry) in entries.iter().enumerate().skip(1) {
        let (own, others): (Vec<&Entry>, Vec<&Entry>) =
            entries[..position].iter().partition(|earlier| earlier.step.target == entry.step.target);
        if own.is_empty() && !entry.step.options.when.is_forward() {
            return true;
        }
        let mut results = others.iter().filter(|earlier| earlier.action.result.is_some());
        if results.any(|other| {
            own.iter().chain([&entry]).all(|own_entry| own_entry.action.result != other.action.result)
        }) {
            return true;
        }
    }
    false
}

/// Returns one balancer id for each host of a target, unless an entry needs all these hosts in one step.
fn ids_of(observed: &Balancers, target: &Target) -> Vec<BalancerId> {
    if let Target::Named(host) = target {
        return vec![BalancerId::Host(host.clone())];
    }
    let entries: Vec<&Entry> = observed.entries.iter().filter(|entry| entry.step.target == *target).collect();
    let hosts: Vec<&Name> = entries.iter().take(1).flat_map(|entry| entry.hosts.keys()).collect();
    let are_watched = hosts.iter().all(|host| observed.hosts.contains_key(*host));
    if hosts.is_empty() || !are_watched || !entries.into_iter().all(treats_hosts_separately) {
        return vec![BalancerId::Target(target.clone())];
    }
    hosts.into_iter().cloned().map(BalancerId::Host).collect()
}

fn treats_hosts_separately(entry: &Entry) -> bool {
    let action = &entry.action;
    let content = action.kind.content();
    let spread = &action.spread;
    let is_limited = (1..entry.hosts.len()).contains(&(spread.parallelism as usize));
    let is_paced = is_limited || spread.batch > 0 || spread.canary > 0;
    is_pause(entry) || content.needs_node() && !content.is_joint() && !action.is_one_fab() && !is_paced
}

fn may_overlap(one: &BalancerId, other: &BalancerId) -> bool {
    !matches!((one, other), (BalancerId::Host(_), BalancerId::Host(_)))
}

/// The change for a balancer that has no record yet. It gets the list, unless an earlier version of rscaler has already sent it.
fn plan_first_list(observed: &Balancers, balancer: &Balancer<'_>) -> BalancerChange {
    let baseline = present_baseline(observed, balancer, &Baseline::default());
    if observed.handover == Some(Handover::Current) {
        return BalancerChange::Note(baseline);
    }
    balancer.send_list(baseline, TellReason::New)
}

/// Sends the list if that is due, or else records a changed baseline. Does nothing while a run is open.
fn plan_list(cluster: &Cluster, balancer: &Balancer<'_>, record: &BalancerRecord) -> Option<BalancerChange> {
    if record.run.is_some() {
        return None;
    }
    let mut baseline = present_baseline(&cluster.balancers, balancer, &record.baseline);
    if let Some(reason) = reason_to_send_list(cluster, record, &baseline) {
        return Some(balancer.send_list(baseline, reason));
    }
    match readings_match(balancer, record) {
        Some(true) => {
            baseline.has_matched |= !record.sent.is_empty();
            baseline.corrections = 0;
        }
        Some(false) if is_correction_due(cluster, record) => {
            baseline.corrections = baseline.corrections.saturating_add(1);
            return Some(balancer.send_list(baseline, TellReason::Differs));
        }
        Some(false) | None => {}
    }
    (baseline != record.baseline).then_some(BalancerChange::Note(baseline))
}

/// Describes the balancer's configuration and hosts as they are now. A difference from the stored baseline may require a new list.
fn present_baseline(observed: &Balancers, balancer: &Balancer<'_>, before: &Baseline) -> Baseline {
    let mut digests: Vec<&[u8]> = Vec::new();
    let mut hosts = BTreeMap::new();
    for entry in balancer.entries.values() {
        digests.push(&entry.content);
        for (name, identity) in entry.hosts.iter().filter(|(name, _)| balancer.covers(name)) {
            digests.push(identity);
            let Some(mut host) = observed.hosts.get(name).copied() else { continue };
            if let Some(known) = before.hosts.get(name)
                && !has_rebooted(known, &host)
            {
                host.booted = known.booted.or(host.booted);
            }
            hosts.insert(name.clone(), host);
        }
    }
    let configuration = Some(rscaler_codec::sha256(&digests));
    if configuration != before.configuration {
        return Baseline { configuration, hosts, ..Baseline::default() };
    }
    Baseline { hosts, ..*before }
}

fn has_rebooted(before: &BalancerHost, now: &BalancerHost) -> bool {
    before.booted.zip(now.booted).is_some_and(|(before, now)| before.0.abs_diff(now.0) > BOOT_TOLERANCE_MS)
}

fn reason_to_send_list(cluster: &Cluster, record: &BalancerRecord, present: &Baseline) -> Option<TellReason> {
    if record.baseline.configuration.is_none() {
        return Some(TellReason::Restored);
    }
    if record.baseline.configuration != present.configuration {
        return Some(TellReason::Changed);
    }
    for (name, now) in &present.hosts {
        let Some(before) = record.baseline.hosts.get(name) else { continue };
        // A first key is no change unless the last run failed, because the successful run may itself have recorded that key.
        if before.keys != now.keys && (before.keys.is_some() || record.failure.is_some()) {
            return Some(TellReason::Changed);
        }
        if has_rebooted(before, now) || before.is_unreachable && !now.is_unreachable {
            return Some(TellReason::Returned);
        }
    }
    if record.sent != cluster.balancers.members {
        return Some(TellReason::Members);
    }
    is_retry_due(cluster, record.failure.as_ref()?).then_some(TellReason::Retry)
}

fn is_retry_due(cluster: &Cluster, failure: &RepeatedFailure) -> bool {
    cluster.elapsed.since(failure.at) >= backoff::pause(failure.count, PAUSE, RETRY_PAUSE_MAX)
}

/// Whether the balancer reports the list that it has accepted. `None` if that is not known.
fn readings_match(balancer: &Balancer<'_>, record: &BalancerRecord) -> Option<bool> {
    if record.failure.is_some() {
        return None;
    }
    let mut has_reading = false;
    let mut are_all_fresh = true;
    let readings = balancer.entries.values().flat_map(|entry| &entry.readings);
    for (_, reading) in readings.filter(|(host, _)| balancer.covers(host)) {
        has_reading = true;
        if reading.at < record.since + READING_MARGIN {
            are_all_fresh = false;
        } else if !reading.servers.iter().map(String::as_str).eq(record.sent.keys().map(Name::as_str)) {
            return Some(false);
        }
    }
    (has_reading && are_all_fresh).then_some(true)
}

/// Whether to resend the list to a balancer that reports another one. If it has never matched, it is corrected only once, because its
/// action may name the servers differently.
fn is_correction_due(cluster: &Cluster, record: &BalancerRecord) -> bool {
    let Baseline { has_matched, corrections, .. } = record.baseline;
    let pause = backoff::pause(corrections, PAUSE, CORRECTION_PAUSE_MAX);
    corrections == 0 || has_matched && cluster.now.since(record.since) >= pause
}

/// Starts a run that waits for the old requests of hosts that have left the list, if one is needed and allowed.
fn plan_drain(cluster: &Cluster, balancer: &Balancer<'_>, record: &BalancerRecord) -> Option<BalancerChange> {
    let is_needed = record.draining.values().any(Option::is_none);
    let may_begin = record.drain_runs.len() < DRAIN_RUNS_MAX
        && record.drain_failure.as_ref().is_none_or(|failure| is_retry_due(cluster, failure));
    let entries = balancer.phased();
    (is_needed && may_begin && !entries.is_empty()).then_some(BalancerChange::Drain(entries))
}
