//! Observes the peers. Each peer writes its local faults to the Raft log, so that the leader's planner can read them.

use std::time::Duration;

use rscaler_command::Command;
use rscaler_command::plans::PeerReport;
use rscaler_handle::Handle;
use rscaler_model::{Actor, PeerId};
use rscaler_planners::issues::finders::peers::{DiskForecast, FAULTS_MAX, Peer};
use rscaler_state::{State, plans};
use tracing::debug;

use super::old_alerts;

const SUBMIT_TIMEOUT: Duration = Duration::from_secs(10);
/// With this limit, a report of [`FAULTS_MAX`] faults stays below [`PeerReport::BYTES_MAX`].
const TEXT_BYTES_MAX: usize = 1000;

pub(super) fn observe(state: &State) -> Vec<Peer> {
    let peers = state.peers().map(|(id, peer)| Peer {
        name: peer.name.clone(),
        has_session: state.session(id).is_some(),
        is_drained: state.is_drained(id),
        clock_ahead_ms: state.clock_error(id),
        disk: plans::disk_forecast(state, id).map(|(reported, full)| DiskForecast { reported, full }),
        reports: reports_of(state, id),
        unreached: crate::opinions::unreached(state, id),
    });
    peers.collect()
}

/// The peer's latest reports, one for each variant of [`PeerReport`].
fn reports_of(state: &State, peer: PeerId) -> Vec<PeerReport> {
    let mut reports = plans::peer_reports(state, peer).to_vec();
    old_alerts::add_missing_reports(state, peer, &mut reports);
    reports
}

/// Enters this peer's report into the log, unless the state has it already. Call it regularly: a failure is not retried.
pub async fn report(handle: &Handle, mut report: PeerReport) {
    shorten(&mut report);
    let peer = handle.local();
    if handle.read(|state| reports_of(state, peer).contains(&report)) {
        return;
    }
    let command = Command::NotePeer { peer, report };
    if let Err(error) = handle.submit_within(SUBMIT_TIMEOUT, None, Actor::Peer(peer), command).await {
        debug!(%error, "this peer could not report its faults");
    }
}

fn shorten(report: &mut PeerReport) {
    let texts: Vec<&mut String> = match report {
        PeerReport::Machine(faults) => {
            faults.truncate(FAULTS_MAX);
            faults.iter_mut().flat_map(|fault| [&mut fault.message, &mut fault.advice]).collect()
        }
        PeerReport::LostSamples(losses) => {
            losses.truncate(FAULTS_MAX);
            losses.iter_mut().map(|loss| &mut loss.why).collect()
        }
        PeerReport::SamplesFill(_) => Vec::new(),
    };
    for text in texts {
        text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
    }
}
