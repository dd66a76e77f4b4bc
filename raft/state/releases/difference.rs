//! The difference between the releases that a cluster wants, and those that its hosts have.
//!
//! A host's *baseline*, `Application::release`, is a release number: the host need not install any release up to that number. So neither a
//! new label nor a later, failed release makes a host install an old one.

use std::collections::BTreeSet;

use rscaler_model::{Actor, FactType, Name, When};

use super::{Release, ReleaseStatus, history};
use crate::balancing::host::{Backlog, Unconfirmed};
use crate::history::NewFact;
use crate::{Notice, State};

/// The wanted releases in the order in which a host gets them.
pub fn install_order<'a>(state: &'a State, cluster: &Name) -> Vec<&'a Release> {
    let jobs = in_order(state, state.releases_of(cluster).iter().map(|release| &release.job));
    jobs.into_iter().filter_map(|job| history::wanted(state, cluster, job)).collect()
}

/// Returns the jobs whose install order would change if `job` ran again. A new host now gets their releases after that of `job`, but would
/// then get them before it.
pub fn reordered_jobs<'a>(state: &'a State, cluster: &Name, job: &'a Name) -> Vec<&'a Name> {
    let others = state.releases_of(cluster).iter().map(|release| &release.job).filter(|other| *other != job);
    let future = in_order(state, others.chain([job]));
    let ahead: Vec<&Name> = future.into_iter().take_while(|other| *other != job).collect();
    let present = install_order(state, cluster).into_iter().map(|release| &release.job);
    present.skip_while(|other| *other != job).filter(|other| ahead.contains(other)).collect()
}

/// Keeps the order of `jobs`, except that a job named in another job's `after` is moved in front of that job.
fn in_order<'a>(state: &'a State, jobs: impl Iterator<Item = &'a Name>) -> Vec<&'a Name> {
    let mut order = Vec::new();
    for job in jobs {
        let place = order.len();
        let mut next = Some(job);
        while let Some(job) = next.filter(|job| !order.contains(job)) {
            order.insert(place, job);
            next = state.job(job).and_then(|job| job.after.as_ref());
        }
    }
    order
}

/// The releases that a host has yet to get, in their order.
pub(super) fn missing<'a>(state: &'a State, cluster: &Name, host: &Name) -> Vec<&'a Release> {
    let baseline = state.application(host).release;
    if !is_kept_current(state, host) || baseline >= newest_number(state, cluster) {
        return Vec::new();
    }
    let mut releases = install_order(state, cluster);
    releases.retain(|release| {
        release.number > baseline && !state.has_whole(host, release) && is_for(state, release, host)
    });
    releases
}

/// Whether a host gets missing releases automatically. A host with a machine always does. A host that a person has added may already be
/// serving, so it does only while it is out of service for a missed release.
pub(super) fn is_kept_current(state: &State, host: &Name) -> bool {
    state.machine(host).is_some() || state.balancing.host(host).backlog.is_some()
}

pub(super) fn newest_number(state: &State, cluster: &Name) -> u64 {
    state.releases_of(cluster).last().map_or(0, |release| release.number)
}

/// Raises the baseline of a host that has all wanted releases.
pub(super) fn settle(state: &mut State, cluster: &Name, host: &Name) {
    if is_kept_current(state, host) && missing(state, cluster, host).is_empty() {
        let newest = newest_number(state, cluster);
        state.change_application(host, |application| application.release = newest);
    }
}

pub(super) fn is_for(state: &State, release: &Release, host: &Name) -> bool {
    release.steps.iter().any(|step| step.when == When::Succeeded && state.chooser(&step.target)(host))
}

/// Whether a host proves that a release works: it has the whole release, is in service, and does not fail its health check.
pub(super) fn works_with(state: &State, host: &Name, release: &Release) -> bool {
    state.has_whole(host, release)
        && state.is_in_service(host)
        && state.application(host).failing_since.is_none()
}

/// Returns the hosts that were in the cluster when the run of a release ended, and don't have the release.
pub(super) fn lacking(state: &State, cluster: &Name, release: &Release) -> BTreeSet<Name> {
    let hosts = state.nodes_of(cluster).filter(|host| {
        let since = state.machine(host).map(|machine| machine.since).or_else(|| state.joined(host));
        state.is_set_up(host)
            && since <= Some(release.at)
            && !state.has_whole(host, release)
            && is_for(state, release, host)
    });
    hosts.cloned().collect()
}

/// Makes an incomplete release the wanted one of its job, after the planner has accepted it.
pub(crate) fn accept_incomplete(state: &mut State, cluster: &Name, number: u64) {
    if let Some(entry) =
        history::entry(state, cluster, number).filter(|entry| entry.status == ReleaseStatus::Incomplete)
    {
        let outdated = lacking(state, cluster, &entry.release);
        accept(state, cluster, number, &outdated);
        state.forget_needless_pins();
    }
}

/// Makes the release with this number the wanted one of its job. The `outdated` hosts stay out of service until they have it.
pub(super) fn accept(state: &mut State, cluster: &Name, number: u64, outdated: &BTreeSet<Name>) {
    let Some(entry) = state.releases.history.get_mut(&(cluster.clone(), number)) else { return };
    entry.status = ReleaseStatus::Accepted;
    let release = entry.release.clone();
    if let Some(row) = state.releases.by_cluster.get_mut(cluster) {
        row.last.retain(|earlier| earlier.job != release.job);
        row.last.push(release.clone());
        row.last.sort_by_key(|release| release.number);
    }
    demand(state, cluster, &release, outdated);
    let fact = NewFact::new(FactType::ReleaseAdded).cluster(cluster).job(&release.job).run(release.run);
    state.record(Actor::System, fact);
    state.notify(Notice::Scaling(cluster.clone()));
}

/// Lets the hosts that lack a wanted release catch up with it.
pub(super) fn demand(state: &mut State, cluster: &Name, release: &Release, outdated: &BTreeSet<Name>) {
    for host in Vec::from_iter(state.nodes_of(cluster).cloned()) {
        let has = state.releases_on(&host).get(&release.job);
        // Drop the host's record if the release is not for it, or if the record is from a backup. This release is newer than anything that
        // the host can have got since the backup.
        if !is_for(state, release, &host)
            || has.is_some_and(|installed| installed.unconfirmed == Some(Unconfirmed::Restored))
        {
            state.balancing.change_host(&host, |row| _ = row.releases.remove(&release.job));
        }
        if outdated.contains(&host) {
            hold_out(state, &host, release.number);
        } else if is_kept_current(state, &host) {
            state.change_application(&host, |application| {
                application.release = application.release.min(release.number - 1)
            });
        }
        if state.is_set_up(&host) {
            settle(state, cluster, &host);
        }
    }
}

/// Takes a host out of service until it has the release with this number.
pub(crate) fn hold_out(state: &mut State, host: &Name, number: u64) {
    let baseline = if is_kept_current(state, host) { state.application(host).release } else { u64::MAX };
    state.change_application(host, |application| application.release = baseline.min(number - 1));
    mark_outdated(state, host);
}

pub(super) fn needs_drain(state: &State, cluster: &Name, release: &Release) -> bool {
    history::entry(state, cluster, release.number)
        .and_then(|entry| entry.pace)
        .is_some_and(|pace| pace.drains)
}

/// Takes a host out of service until it has the releases that it lacks.
pub(super) fn mark_outdated(state: &mut State, host: &Name) {
    state.change_service_row(host, |row| row.backlog = Some(Backlog::default()));
}
