//! Counts the disturbances in the records of all peers, and finds the likely cause of each. Pure.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::PeerId;

use super::record::{Cause, Incident, IncidentKind, KEPT_MS, Record};

/// This many unplanned elections cause a warning. A single delay can cause two.
const ELECTIONS_WARNED: usize = 3;
/// This many separate outages, in which a peer had no lease or lost its session, cause a warning.
const OUTAGES_WARNED: usize = 2;
/// A single outage of this length causes a warning, because the peer gives up its running tasks at about this time.
const OUTAGE_MS_WARNED: i64 = 35_000;
/// A warning ends after this long without a disturbance.
const CALM_MS: i64 = 600_000;
/// The times of two peers may be off by this much.
const SLACK_MS: i64 = 500;
/// A cause precedes its effect by at most this time, which is a little longer than a lease.
const LEAD_MS: i64 = 2500;
/// A peer notices only after this time that the others do not answer.
const CUT_NOTICED_MS: i64 = 3500;
/// A delay of this length explains a disturbance, whatever else has happened.
const DECISIVE_MS: i64 = 1000;
/// A symptom at the disturbed peer counts this many times as much as one at another peer.
const OWN_WEIGHT: i64 = 3;
/// If a peer's process starts this soon after a disturbance, the disturbance is attributed to a crash of the previous process.
const RESTART_MS: i64 = 10_000;
/// The session of a peer that has died ends within this time.
const SESSION_END_MS: i64 = 60_000;
/// A majority of the peers is expected to start within this time after the first one. If no session is known to have opened in that time,
/// the event for it is assumed to be too old to be seen.
const STARTING_MS: i64 = 600_000;
/// After a control plane has started, the sessions of its former processes end within this time.
const SETTLING_MS: i64 = 5000;

/// What is known about a member of the control plane.
#[derive(Debug, Default)]
pub(super) struct PeerHistory {
    pub name: String,
    /// The peer's newest record.
    pub record: Option<Record>,
    /// Whether the peer failed to answer the last request for its record.
    pub is_silent: bool,
    /// When its sessions were lost.
    pub sessions_lost: Vec<i64>,
    /// When it opened or resumed a session.
    pub sessions_opened: Vec<i64>,
}

pub(super) type Peers = BTreeMap<PeerId, PeerHistory>;

#[derive(Debug, Default)]
pub(super) struct DisturbanceSummary {
    pub is_unsteady: bool,
    pub elections: usize,
    pub leases_expired: usize,
    pub sessions_lost: usize,
    pub last: Option<i64>,
    /// The likely causes. The one that explains the most disturbances comes first, and `Unknown` comes last.
    pub causes: Vec<(Cause, CauseSummary)>,
}

/// Sums up the disturbances that have the same likely cause.
#[derive(PartialEq, Eq, Debug, Default)]
pub(super) struct CauseSummary {
    pub peers: BTreeSet<PeerId>,
    /// The number of these disturbances.
    pub explains: usize,
    /// The worst measurement.
    pub ms: i64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Election,
    LeaseExpired,
    SessionLost,
}

/// Something that happened to `peer`. For an election, that is the former leader.
#[derive(Clone, Copy, Debug)]
struct Disturbance {
    kind: Kind,
    peer: PeerId,
    from: i64,
    to: i64,
}

pub(super) fn judge(peers: &Peers, now: i64) -> DisturbanceSummary {
    let all = disturbances(peers, now);
    let mut causes: BTreeMap<Cause, CauseSummary> = BTreeMap::new();
    for disturbance in &all {
        let (cause, peer, ms) = explain(peers, disturbance);
        let summary = causes.entry(cause).or_default();
        summary.peers.insert(peer);
        summary.explains += 1;
        summary.ms = summary.ms.max(ms);
    }
    let mut causes: Vec<_> = causes.into_iter().collect();
    causes.sort_by_key(|(cause, summary)| (*cause == Cause::Unknown, std::cmp::Reverse(summary.explains)));
    let count = |kind| all.iter().filter(|one| one.kind == kind).count();
    let last = all.iter().map(|one| one.to).max();
    let repeats = count(Kind::Election) >= ELECTIONS_WARNED || outages(&all) >= OUTAGES_WARNED;
    let is_severe = all.iter().any(|one| one.to - one.from >= OUTAGE_MS_WARNED);
    DisturbanceSummary {
        is_unsteady: (repeats || is_severe) && last.is_some_and(|last| now - last < CALM_MS),
        elections: count(Kind::Election),
        leases_expired: count(Kind::LeaseExpired),
        sessions_lost: count(Kind::SessionLost),
        last,
        causes,
    }
}

impl PeerHistory {
    fn incidents(&self) -> impl Iterator<Item = &Incident> {
        self.record.iter().flat_map(|record| &record.incidents)
    }

    /// The symptoms that overlap the time from `from` to `to`.
    fn symptoms(&self, from: i64, to: i64) -> impl Iterator<Item = (Cause, &Incident, i64)> {
        let within = self.incidents().filter(move |incident| incident.to >= from && incident.from <= to);
        within.filter_map(|incident| match incident.what {
            IncidentKind::Symptom { cause, ms } => Some((cause, incident, ms)),
            _ => None,
        })
    }

    /// Returns why the peer has no record of this time, if that absence may have caused a disturbance.
    fn absence(&self, at: i64) -> Option<Cause> {
        if self.is_silent && self.record.as_ref().is_none_or(|record| record.until <= at + SLACK_MS) {
            return Some(Cause::Silent);
        }
        // A process that is restarted at once may already run before the other peers notice that the previous one has ended.
        let started = self.record.as_ref()?.starts().filter(|started| *started > at - LEAD_MS).min()?;
        let was_lost =
            self.sessions_lost.iter().any(|lost| (at - SLACK_MS..at + SESSION_END_MS).contains(lost));
        let has_lived = self.sessions_opened.iter().any(|opened| (at..started - SLACK_MS).contains(opened))
            || self.symptoms(at, at).any(|(_, _, ms)| ms >= DECISIVE_MS);
        (!has_lived && (was_lost || (at..at + RESTART_MS).contains(&started))).then_some(Cause::Crash)
    }
}

/// The time from which lost sessions count as disturbances: shortly after the control plane has started. Peers that are all stopped at
/// once can't close their sessions, even if the stop is orderly. A single peer always can, so all its losses count.
pub(super) fn losses_count_from(peers: &Peers) -> i64 {
    if peers.len() == 1 {
        return i64::MIN;
    }
    let started = peers.values().filter_map(|known| known.record.as_ref()).flat_map(Record::starts).min();
    let Some(started) = started else { return i64::MAX };
    let starting = started - LEAD_MS..started + STARTING_MS;
    let opened = peers.values().flat_map(|known| &known.sessions_opened).filter(|at| starting.contains(at));
    opened.min().map_or(started, |first| started.max(*first)) + SETTLING_MS
}

/// The disturbances of the last hour, in the order of their beginnings. Peers that were removed since are left out.
fn disturbances(peers: &Peers, now: i64) -> Vec<Disturbance> {
    let mut all = Vec::new();
    let mut elections: BTreeMap<u64, Disturbance> = BTreeMap::new();
    let mut planned = BTreeSet::new();
    let counted_from = losses_count_from(peers);
    for (peer, known) in peers {
        for &at in known.sessions_lost.iter().filter(|at| **at >= counted_from) {
            all.push(Disturbance { kind: Kind::SessionLost, peer: *peer, from: at, to: at });
        }
        for &Incident { from, to, what } in known.incidents() {
            match what {
                IncidentKind::LeaseExpired => {
                    all.push(Disturbance { kind: Kind::LeaseExpired, peer: *peer, from, to })
                }
                // The election counts as planned if any peer says so, because a peer that was away has not heard of the handover.
                IncidentKind::Election { term, is_planned: true, .. } => {
                    planned.insert(term);
                }
                IncidentKind::Election { term, former, .. } => {
                    if elections.get(&term).is_none_or(|first| from < first.from) {
                        elections.insert(term, Disturbance { kind: Kind::Election, peer: former, from, to });
                    }
                }
                IncidentKind::Symptom { .. } | IncidentKind::Started | IncidentKind::Unknown => {}
            }
        }
    }
    all.extend(
        elections.into_iter().filter(|(term, _)| !planned.contains(term)).map(|(_, election)| election),
    );
    all.retain(|one| now - one.to < KEPT_MS && peers.contains_key(&one.peer));
    all.sort_by_key(|one| one.from);
    all
}

/// The number of separate times in which some peer had no lease or lost its session.
fn outages(all: &[Disturbance]) -> usize {
    let mut count = 0;
    let mut end = i64::MIN;
    for one in all.iter().filter(|one| one.kind != Kind::Election) {
        count += usize::from(one.from - SLACK_MS > end);
        end = end.max(one.to);
    }
    count
}

/// Returns the likely cause of a disturbance, the peer at which the cause occurred, and the value that was measured there.
fn explain(peers: &Peers, disturbance: &Disturbance) -> (Cause, PeerId, i64) {
    let &Disturbance { kind, peer, from, to } = disturbance;
    let Some(own) = peers.get(&peer) else { return (Cause::Unknown, peer, 0) };
    // An expired lease is never blamed on a crash or on silence: only the peer itself records it, so it was running.
    if kind != Kind::LeaseExpired
        && let Some(cause) = own.absence(from)
    {
        return (cause, peer, 0);
    }
    let delays = peers.iter().flat_map(|(id, known)| {
        known.symptoms(from - LEAD_MS, to + SLACK_MS).map(|(cause, _, ms)| (cause, *id, ms))
    });
    let worst = delays
        .filter(|(cause, ..)| *cause != Cause::Network)
        .max_by_key(|(_, id, ms)| if *id == peer { ms * OWN_WEIGHT } else { *ms });
    if let Some(decisive) = worst.filter(|(.., ms)| *ms >= DECISIVE_MS) {
        return decisive;
    }
    let cuts =
        own.symptoms(from - SLACK_MS, to + CUT_NOTICED_MS).filter(|(cause, ..)| *cause == Cause::Network);
    if let Some(ms) = cuts.map(|(_, cut, _)| cut.to - cut.from).max() {
        // Don't blame the network if the other peers were not running.
        let mut others = peers.iter().filter(|(id, _)| **id != peer);
        let absent = others.find_map(|(id, known)| Some((known.absence(from)?, *id, 0)));
        return absent.unwrap_or((Cause::Network, peer, ms));
    }
    // A session that ends because the next one is opened belonged to an earlier process.
    let is_replaced = kind == Kind::SessionLost && own.sessions_opened.contains(&from);
    worst.unwrap_or((if is_replaced { Cause::Crash } else { Cause::Unknown }, peer, 0))
}

#[cfg(test)]
#[path = "judge_test.rs"]
mod tests;
