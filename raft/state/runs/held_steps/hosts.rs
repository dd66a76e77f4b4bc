//! A mute or a cordon holds back a trigger's step on the host that the step would touch, whichever host the alert names.
//!
//! The step leaves such hosts out. If it has no other host, it waits.

use std::sync::Arc;

use rscaler_model::holds::{StepWait, TriggerHold};
use rscaler_model::{Cause, Kind, LeftOut, Name, Run, RunId, RunStep, StepState, Target, WindowPart};

use crate::State;
use crate::triggers::windows::{OpenWindows, WindowTarget};

/// Returns the mute or cordon that keeps the run's current step off a host. Always `None` unless a trigger started the run.
pub(in crate::runs) fn hold_on_host(state: &State, id: RunId, host: &Name) -> Option<TriggerHold> {
    let run = state.run(id)?;
    let Cause::Trigger { trigger, .. } = &run.cause else { return None };
    if !state.cordon_holds_steps(host) {
        state.objects_of(Kind::MaintenanceWindow).next()?;
    }
    if present_step(run).is_some_and(|step| state.cleans_up(run, step)) {
        return None;
    }
    // A mute can select alerts by their labels. So check the run's alert as if it had fired on this host.
    let mut alert = state.alert_of_run(id).cloned().unwrap_or_default();
    alert.node = Some(host.clone());
    alert.cluster = Some(state.node(host)?.cluster.clone());
    let hold = OpenWindows::new(state).of_part(WindowPart::Steps, WindowTarget::of_alert(trigger, &alert))?;
    (hold != TriggerHold::Drain).then_some(hold)
}

/// Returns the step that runs or is about to begin. Returns `None` while the hosts of the next batch are being chosen.
fn present_step(run: &Run) -> Option<&RunStep> {
    if run.rollout.as_ref().is_some_and(|rollout| rollout.batch.is_empty() && !rollout.is_over) {
        return None;
    }
    let open = [StepState::Waiting, StepState::NeedsApproval, StepState::Running];
    run.steps.iter().find(|step| open.contains(&step.state))
}

/// Called if the batch step at `index` has no hosts. If they are all muted or cordoned, holds the run until its alert resolves.
pub(in crate::runs) fn hold_batches(state: &mut State, id: RunId, index: u32) -> bool {
    let Some(run) = state.run(id).map(Arc::clone) else { return false };
    let Some(wait) = wait_of_step(state, &run, index, &run.steps[index as usize].target) else {
        return false;
    };
    let alarm = run.cause.trigger().zip(run.alerts.as_ref());
    if alarm.is_some_and(|(trigger, alerts)| state.is_raised(trigger, &alerts.unit))
        || state.has_run_acted(&run)
    {
        state.hold_repair(&run, index, wait);
    } else {
        state.drop_repair(&run, "its alert has ended before its turn came");
    }
    true
}

/// Adds a note to the incident of a trigger's run about the hosts that a step left out because of a mute or a cordon. The run's earlier
/// steps may already have run on those hosts.
pub(in crate::runs) fn note_left_out(state: &mut State, id: RunId, left_out: &[LeftOut]) {
    let mut held = left_out.iter().filter(|host| hold_on_host(state, id, &host.node).is_some());
    let Some(LeftOut { step, node, .. }) = held.next() else { return };
    let others = match held.count() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    let note = format!(
        "step {} of its repair has left out `{node}`{others}, because of a mute or a cordon",
        step + 1
    );
    if let Some(incident) = state.run(id).and_then(|run| state.incident_of_run(run)) {
        state.note_in_incident(incident, &note);
    }
}

/// Returns why the step at `index` waits for a muted or cordoned host of its `target`. It waits if it can't leave that host out, or has no
/// other host.
pub(super) fn wait_of_step(state: &State, run: &Run, index: u32, target: &Target) -> Option<StepWait> {
    let step = Some(&run.steps[index as usize]).filter(|step| !state.cleans_up(run, step))?;
    let action = state.plan(&step.plan).filter(|action| action.kind.content().needs_node())?;
    // An action that adds or removes hosts chooses its own host, unless the target names one.
    if action.kind.changes_nodes() && !matches!(target, Target::Named(_)) {
        return None;
    }
    let hosts = state.nodes_at(target, run).unwrap_or_else(|_| {
        state.left_out_of(action, target, run, index).into_iter().map(|left_out| left_out.node).collect()
    });
    hosts
        .into_iter()
        .find_map(|host| hold_on_host(state, run.id, &host).map(|hold| StepWait::HostHeld(host, hold)))
}
