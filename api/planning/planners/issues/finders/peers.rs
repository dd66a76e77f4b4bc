//! Finds lost peers, wrong clocks, filling disks, and the faults that peers report about themselves.

use std::time::Duration;

use rscaler_command::built_in::BuiltIn;
use rscaler_command::plans::PeerReport;
use rscaler_model::{Name, Timestamp};

use crate::issues::{Cause, Issue};

/// One report of a peer has at most this many faults.
pub const FAULTS_MAX: usize = 200;
/// A peer repeats the forecast for its disk each day, so an older one no longer holds.
const FORECAST_AGE_MAX: Duration = Duration::from_secs(25 * 3600);

#[derive(Default)]
pub struct Peer {
    pub name: String,
    pub has_session: bool,
    pub is_drained: bool,
    /// How far the peer's clock is ahead of the control plane's. It is `None` if the two agree.
    pub clock_ahead_ms: Option<i64>,
    pub disk: Option<DiskForecast>,
    pub reports: Vec<PeerReport>,
    /// The hosts, and the counters of sites, that other peers read because this one can't reach them.
    pub unreached: Vec<Name>,
}

pub struct DiskForecast {
    pub reported: Timestamp,
    pub full: Timestamp,
}

pub fn find(peers: &[Peer], now: Timestamp) -> Vec<Issue> {
    let working = peers.iter().filter(|peer| peer.has_session).count();
    let mut issues = Vec::new();
    for peer in peers {
        if !peer.has_session && !peer.is_drained {
            issues.push(of_peer(peer, Cause::PeerLost { working, all: peers.len() }));
        }
        if let Some(ahead_ms) = peer.clock_ahead_ms {
            issues.push(of_peer(peer, Cause::ClockWrong { ahead_ms }));
        }
        if let Some(disk) = peer.disk.as_ref().filter(|disk| now.since(disk.reported) < FORECAST_AGE_MAX) {
            issues.push(of_peer(peer, Cause::DiskFills { left: disk.full.since(now) }));
        }
        if !peer.unreached.is_empty() {
            let cause = Cause::PeerCutOff { targets: peer.unreached.clone() };
            issues.push(Issue { is_inhibited: !peer.has_session, ..of_peer(peer, cause) });
        }
        for cause in peer.reports.iter().flat_map(reported_causes) {
            // A lost peer can neither confirm nor withdraw its last report.
            issues.push(Issue { is_inhibited: !peer.has_session, ..of_peer(peer, cause) });
        }
    }
    issues
}

/// If a report may have been truncated at [`FAULTS_MAX`], returns the built-in trigger for its faults.
pub(crate) fn incomplete(report: &PeerReport) -> Option<BuiltIn> {
    match report {
        PeerReport::Machine(faults) if faults.len() >= FAULTS_MAX => Some(BuiltIn::PeerUnwell),
        PeerReport::LostSamples(losses) if losses.len() >= FAULTS_MAX => Some(BuiltIn::SamplesLost),
        _ => None,
    }
}

fn of_peer(peer: &Peer, cause: Cause) -> Issue {
    Issue { peer: Some(peer.name.clone()), ..Issue::new(cause) }
}

fn reported_causes(report: &PeerReport) -> Vec<Cause> {
    match report.clone() {
        PeerReport::Machine(faults) => faults.into_iter().map(|fault| Cause::PeerUnwell { fault }).collect(),
        PeerReport::LostSamples(losses) => {
            losses.into_iter().map(|loss| Cause::SamplesLost { loss }).collect()
        }
        PeerReport::SamplesFill(since) => since.map(|_| Cause::SamplesFill).into_iter().collect(),
    }
}
