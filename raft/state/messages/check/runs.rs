//! Whether a mute or an alert covers the failure of a run.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::{
    Cause, Incident, Name, Run, RunId, Silence, StepState, TaskFailure, TaskState, Timestamp,
};

use super::Check;
use crate::messages::causes::{self, HOLD_MAX};
use crate::{State, task_facts};

/// If a run has more tasks than this, they are not searched for causes, and the run's failure is sent.
const TASKS_MAX: usize = 10_000;

/// Says whether the failure of a run is sent to one receiver. If the decisions for its hosts differ, the greatest applies.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::messages) enum SendDecision {
    /// The failure is not sent, because it is muted or the receiver gets an alert that explains it.
    Drop,
    /// The failure waits, because an alert that explains it is about to fire.
    Wait,
    Send,
}

/// The incidents that report a failure of SSH, by the hosts that it affects.
pub(super) struct HostOutages<'a>(BTreeMap<&'a Name, Vec<&'a Incident>>);

impl<'a> HostOutages<'a> {
    /// Collects the current incidents and those that ended recently, because an ended outage still explains the runs that failed during it.
    fn new(state: &'a State) -> HostOutages<'a> {
        let ended = state.incidents_ended_since(state.clock().wall - HOLD_MAX);
        let mut by_host = BTreeMap::<_, Vec<&Incident>>::new();
        for (_, incident) in state.current_incidents().chain(ended) {
            for host in causes::hosts_reported_by(state, incident) {
                by_host.entry(host).or_default().push(incident);
            }
        }
        HostOutages(by_host)
    }

    /// The incidents of a host or of its failing jump hosts that had not ended at this time.
    fn explaining(&self, state: &State, host: &Name, at: Timestamp) -> Vec<&'a Incident> {
        let path = causes::failing_path(state, host);
        let mut found: Vec<&Incident> = path.flat_map(|hop| self.0.get(hop)).flatten().copied().collect();
        found.retain(|incident| incident.end.is_none_or(|(ended, _)| ended >= at));
        found
    }
}

impl Check<'_> {
    /// Decides whether the failure of a run is sent to a receiver, or whether a mute or another alert covers it.
    pub(in crate::messages) fn send_decision(&self, receiver: &Name, run: Option<RunId>) -> SendDecision {
        let Some(run) = run.and_then(|id| self.state.run(id)) else { return SendDecision::Send };
        if self.is_repair_silenced(run) {
            return SendDecision::Drop;
        }
        let failed = run.finished.unwrap_or(run.created);
        let hosts = unreached_hosts(self.state, run).unwrap_or_default();
        hosts
            .iter()
            .map(|host| self.send_decision_for_host(receiver, host, failed))
            .max()
            .unwrap_or(SendDecision::Send)
    }

    /// Whether the failure of a repair is silenced because its alert is. A drain does not count, because a repair that drains its own host
    /// must still report its failure.
    pub(in crate::messages) fn is_repair_silenced(&self, run: &Run) -> bool {
        let (Cause::Trigger { trigger, .. }, Some(alert)) = (&run.cause, self.state.alert_of_run(run.id))
        else {
            return false;
        };
        let incident = self.state.incident_of_alert(trigger, alert).and_then(|id| self.state.incident(id));
        let silence = self.silence_of(trigger, alert, incident.map(|incident| &**incident));
        !matches!(silence, None | Some(Silence::Drain(_)))
    }

    fn send_decision_for_host(&self, receiver: &Name, host: &Name, failed: Timestamp) -> SendDecision {
        let state = self.state;
        let incidents = self.outages.get_or_init(|| HostOutages::new(state)).explaining(state, host, failed);
        if incidents.iter().any(|incident| causes::is_sent_to(state, incident, receiver)) {
            return SendDecision::Drop;
        }
        let is_pending = incidents.is_empty() && state.reachability(host).ssh_fault.is_some();
        if is_pending && state.clock().wall.since(failed) < HOLD_MAX {
            SendDecision::Wait
        } else {
            SendDecision::Send
        }
    }
}

/// The hosts that a run could not reach. `None` if it has also failed for another reason.
pub(in crate::messages) fn unreached_hosts(state: &State, run: &Run) -> Option<BTreeSet<Name>> {
    let mut hosts = BTreeSet::new();
    let mut searched = 0..TASKS_MAX;
    for step in run.steps.iter().filter(|step| !step.is_evidence) {
        let has_failed_tasks = step.failed + step.past.failed > 0;
        match (has_failed_tasks, step.state) {
            (true, _) => {}
            (false, StepState::Failed) => return None,
            (false, _) => continue,
        }
        for id in step.all_tasks() {
            searched.next()?;
            let task = state.task(id)?;
            if let TaskState::Failed | TaskState::TimedOut | TaskState::Lost = task.state {
                let TaskFailure::Unreachable(unreached) = &*task_facts::failure(state, task)? else {
                    return None;
                };
                hosts.extend(unreached.iter().cloned());
            }
        }
    }
    Some(hosts)
}
