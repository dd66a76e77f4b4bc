//! Issues during an upgrade from a release without plans. Its peers know only [`Command::Evaluated`]: `apply` raises the alerts
//! of the core triggers, each peer those about itself, and the leader the rest.

use std::collections::BTreeMap;
use std::sync::Arc;

use rscaler_command::built_in::BuiltIn;
use rscaler_command::plans::{MachineFault, Operation, PeerReport, PlannedChange, SampleLoss};
use rscaler_command::{Command, Evaluation, RuleHealth};
use rscaler_model::{Alert, Kind, PeerId, Severity, level};
use rscaler_planners::issues::finders::peers::Peer;
use rscaler_planners::issues::{Observed, alerts, find};
use rscaler_state::State;

use super::{baseline_without_objects, stored_alerts};

/// Whether some peer may not know plans yet.
pub fn is_needed(state: &State) -> bool {
    state.level_in_log() < level::PLANS
}

/// The leader's part of a plan, in commands that older peers know.
pub fn plan_as_evaluations(state: &State, mut changes: Vec<PlannedChange>) -> Vec<Command> {
    changes.retain(|change| {
        let (Operation::RaiseAlert { trigger, .. } | Operation::EndAlert { trigger, .. }) = &change.operation
        else {
            return false;
        };
        match BuiltIn::named(trigger) {
            // The leader only ends the alerts of removed peers.
            Some(BuiltIn::SamplesLost | BuiltIn::PeerUnwell) => {
                matches!(change.operation, Operation::EndAlert { .. })
            }
            other => other.is_some_and(|it| !it.is_core()),
        }
    });
    evaluations(state, changes)
}

/// The commands with which a peer changes the alerts about itself.
pub(super) fn report_as_evaluations(state: &State, peer: PeerId, report: PeerReport) -> Vec<Command> {
    if state.is_plane_paused() {
        return Vec::new();
    }
    let Some(name) = state.peer(peer).map(|it| it.name.clone()) else { return Vec::new() };
    let trigger = match report {
        PeerReport::Machine(_) => BuiltIn::PeerUnwell,
        PeerReport::LostSamples(_) => BuiltIn::SamplesLost,
    };
    let mut baseline = baseline_without_objects(state, &[trigger]);
    for stored in baseline.alerts.values_mut() {
        stored.retain(|_, it| it.alert.label("peer") == name);
    }
    let peers = vec![Peer { name, has_session: true, reports: vec![report], ..Peer::default() }];
    let found = find(&Observed { peers, ..Observed::default() });
    evaluations(state, alerts::plan(&baseline, &found, 0))
}

fn evaluations(state: &State, changes: Vec<PlannedChange>) -> Vec<Command> {
    let mut by_trigger = BTreeMap::new();
    for change in changes {
        let (Operation::RaiseAlert { trigger, .. } | Operation::EndAlert { trigger, .. }) = &change.operation
        else {
            continue;
        };
        let evaluation = by_trigger.entry(trigger.clone()).or_insert_with(|| Evaluation {
            rule: (Kind::Trigger, trigger.clone()),
            version: (0, 0),
            at: state.clock().wall,
            health: RuleHealth::Ok,
            present: Vec::new(),
            absent: Vec::new(),
        });
        match change.operation {
            // For older peers, one good reading ends an alert.
            Operation::RaiseAlert { id, alert, .. } if alert.passing_since.is_some() => {
                evaluation.absent.push(id)
            }
            Operation::RaiseAlert { id, mut alert, .. } => {
                let annotations = &mut Arc::make_mut(&mut alert).annotations;
                annotations.remove(alerts::REASON);
                annotations.remove(rscaler_command::built_in::CAUSED_BY_HOST);
                evaluation.present.push((id, alert));
            }
            Operation::EndAlert { id, .. } => evaluation.absent.push(id),
            _ => {}
        }
    }
    by_trigger
        .into_values()
        .flat_map(Evaluation::into_parts)
        .map(|part| Command::Evaluated(vec![part]))
        .collect()
}

/// Rebuilds the reports that a peer has not stored yet from its alerts. Otherwise the planner would end these alerts after an
/// upgrade.
pub(super) fn add_missing_reports(state: &State, peer: PeerId, reports: &mut Vec<PeerReport>) {
    let Some(peer) = state.peer(peer) else { return };
    if !reports.iter().any(|it| matches!(it, PeerReport::Machine(_))) {
        reports.push(PeerReport::Machine(read_alerts(state, BuiltIn::PeerUnwell, &peer.name, machine_fault)));
    }
    if !reports.iter().any(|it| matches!(it, PeerReport::LostSamples(_))) {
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
    for stored in stored_alerts(state, trigger).values().filter(|it| it.alert.label("peer") == peer) {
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
