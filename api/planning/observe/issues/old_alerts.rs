//! Reads a peer's faults from its alerts. Releases before 0.4.0 stored only the alerts, and no reports.

use rscaler_command::built_in::BuiltIn;
use rscaler_command::plans::{MachineFault, PeerReport, SampleLoss};
use rscaler_model::{Alert, PeerId, Severity};
use rscaler_state::State;

use super::stored_alerts;

/// Rebuilds the reports that a peer has not stored yet from its alerts. Otherwise the planner would end these alerts after an
/// upgrade.
pub(super) fn add_missing_reports(state: &State, peer: PeerId, reports: &mut Vec<PeerReport>) {
    let Some(peer) = state.peer(peer) else { return };
    if !reports.iter().any(|report| matches!(report, PeerReport::Machine(_))) {
        reports.push(PeerReport::Machine(read_alerts(state, BuiltIn::PeerUnwell, &peer.name, machine_fault)));
    }
    if !reports.iter().any(|report| matches!(report, PeerReport::LostSamples(_))) {
        reports.push(PeerReport::LostSamples(read_alerts(
            state,
            BuiltIn::SamplesLost,
            &peer.name,
            sample_loss,
        )));
    }
}

/// Passes each alert about a peer to `parse`, with its summary after the peer's name.
fn read_alerts<T>(state: &State, trigger: BuiltIn, peer: &str, parse: fn(&Alert, &str) -> T) -> Vec<T> {
    let prefix = format!("peer {peer}: ");
    let mut faults = Vec::new();
    for stored in stored_alerts(state, trigger).values().filter(|stored| stored.alert.label("peer") == peer) {
        let summary = stored.alert.summary();
        faults.push(parse(&stored.alert, summary.strip_prefix(&prefix).unwrap_or(&summary)));
    }
    faults
}

fn machine_fault(alert: &Alert, message: &str) -> MachineFault {
    MachineFault {
        check: alert.label("cause").to_string(),
        is_critical: alert.severity() == Severity::Critical,
        message: message.to_string(),
        advice: alert.annotations.get("description").cloned().unwrap_or_default(),
    }
}

fn sample_loss(alert: &Alert, message: &str) -> SampleLoss {
    SampleLoss {
        sender: alert.label("instance").to_string(),
        why: message.split_once(" sends by remote write: ").map_or(message, |(_, why)| why).to_string(),
        is_unwanted: message.starts_with("nothing is stored"),
    }
}
