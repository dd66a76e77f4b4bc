//! Runs the steps of a trigger because a person asks for it.

use super::versioned;
use crate::State;
use rscaler_command::{FieldError, Outcome, Rejection, RejectionKind, Reply};
use rscaler_model::{
    ActionKind, Cause, Kind, Name, Origin, RunAlerts, Scope, Spec, Step, Target, Trigger, Value,
};

impl State {
    pub(crate) fn execute_trigger(&mut self, origin: &Origin, name: &Name, node: Option<&Name>) -> Outcome {
        let Some(trigger) = self.spec(Kind::Trigger, name).and_then(Spec::get::<Trigger>) else {
            return Err(Rejection::not_found("trigger", name));
        };
        if !trigger.has_steps() {
            return Err(Rejection::conflict(format!("trigger `{name}` has no steps")));
        }
        match node {
            Some(node) => self.check_is_watched(node, trigger)?,
            None => self.check_needs_no_node(self.steps_behind(&trigger.steps, trigger.job.as_ref()))?,
        }
        let scope =
            self.checked_scope(Scope { cluster: trigger.only_cluster().cloned(), node: node.cloned() })?;
        let steps = self.plan_steps_in(&scope, &trigger.steps, trigger.job.as_ref())?;
        let alerts = versioned::alerts_by_hand(self, name, trigger, node)?;
        let cause = Cause::Execute { trigger: name.clone(), origin: origin.clone() };
        let run = self.create_run_for(alerts, cause, scope, steps, None)?;
        self.dispatch();
        Ok(Reply::Run(run))
    }

    /// Whether a step's inline script reads an alert label (`RSCALER_LABEL_*`). If that variable were empty, the script might act on
    /// the wrong files.
    fn reads_labels(&self, step: &Step) -> bool {
        let Some(action) = self.action_of_step(step) else { return false };
        matches!(&action.kind, ActionKind::Command(command) if matches!(&command.script, Value::Inline(text) if text.contains("RSCALER_LABEL_")))
    }

    /// Refuses steps that act on the run's host. It is called if the request names no host.
    fn check_needs_no_node(&self, steps: &[Step]) -> Result<(), Rejection> {
        let Some(position) = steps.iter().position(|step| self.step_acts_on_run_node(step)) else {
            return Ok(());
        };
        let target = match steps[position].target {
            Target::Node => "node",
            Target::OtherNodes => "other-nodes",
            _ => "firing-node",
        };
        Err(wrong_node(format!("`{target}` needs a host: step {} acts there", position + 1)))
    }

    fn step_acts_on_run_node(&self, step: &Step) -> bool {
        step.target.needs_run_node()
            && self.action_of_step(step).is_some_and(|action| action.kind.content().needs_node())
    }

    /// Refuses a host whose cluster the trigger does not watch.
    fn check_is_watched(&self, name: &Name, trigger: &Trigger) -> Result<(), Rejection> {
        let Some(node) = self.node(name).filter(|node| !trigger.covers(&node.cluster)) else { return Ok(()) };
        let watched: Vec<_> = trigger.clusters().flatten().map(Name::as_str).collect();
        let watched = watched.join("`, `");
        Err(wrong_node(format!("`{name}` belongs to cluster `{}`, not to `{watched}`", node.cluster)))
    }
}

fn wrong_node(detail: String) -> Rejection {
    let message = format!("/node: {detail}");
    let fields = vec![FieldError { document: 0, pointer: "/node".to_string(), detail }];
    Rejection { kind: RejectionKind::Invalid, message, fields }
}

/// Returns the trigger's first alert that fires on the host, so that the steps get its labels. If no alert fires, it refuses steps that
/// read labels.
pub(super) fn alerts_by_hand(
    state: &State,
    name: &Name,
    trigger: &Trigger,
    node: Option<&Name>,
) -> Result<Option<RunAlerts>, Rejection> {
    let firing = state
        .phases_of(name)
        .find(|(subject, phase)| phase.is_active() && state.node_of_subject(subject).as_ref() == node);
    if let Some(alert) = firing.and_then(|(subject, _)| state.alert_of(name, subject)) {
        return Ok(Some(RunAlerts::of_repair(None, Some(alert))));
    }
    let steps = state.steps_behind(&trigger.steps, trigger.job.as_ref());
    if steps.iter().any(|step| state.reads_labels(step)) {
        let place = node.map(|node| format!(" on `{node}`")).unwrap_or(" without a host".to_string());
        return Err(Rejection::conflict(format!(
            "its steps need the labels of an alert, and none of `{name}` fires{place}"
        )));
    }
    Ok(None)
}
