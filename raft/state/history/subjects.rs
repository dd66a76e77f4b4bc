//! Adds to a fact what the state knows about its subjects, such as the cluster of its host or the incident of its run.

use std::sync::Arc;

use rscaler_model::{Event, EventId, EventKind, Fact, Name, Run, Target};

use crate::State;

pub(super) fn complete(state: &State, kind: &EventKind, fact: &mut Fact) {
    let run = add_run(state, kind, fact);
    if fact.cluster.is_none() {
        let of_host = fact.host.as_ref().and_then(|host| cluster_of(state, host));
        let of_run = run.and_then(only_cluster);
        let of_trigger = fact.trigger.as_ref().and_then(|name| state.trigger(name)?.only_cluster());
        fact.cluster = of_host.or(of_run).or(of_trigger).cloned();
    }
    if fact.incident.is_none() {
        fact.incident = incident_of(state, kind, fact);
    }
}

/// Adds the fields that follow from the fact's task or run. Returns the run, if the event is about the run itself.
pub(super) fn add_run<'a>(state: &'a State, kind: &EventKind, fact: &mut Fact) -> Option<&'a Run> {
    if let Some(task) = fact.task.and_then(|id| state.task(id)) {
        fact.host = task.node.clone();
        fact.run = Some(task.run);
    }
    let run = run_of(state, kind);
    if let Some(run) = run {
        fact.host = fact.host.take().or_else(|| only_host(run).cloned());
        fact.trigger = run.cause.trigger().cloned();
    }
    if fact.job.is_none() {
        fact.job = fact.run.and_then(|id| Some(state.job_of(id)?.name.clone()));
    }
    run
}

/// The run whose start, change or end an event records.
fn run_of<'a>(state: &'a State, kind: &EventKind) -> Option<&'a Run> {
    match kind {
        EventKind::RunStarted(id)
        | EventKind::RunChanged(id)
        | EventKind::RunFinished(id)
        | EventKind::TerminalOpened(_, id) => state.run(*id).map(|run| &**run),
        _ => None,
    }
}

/// Returns the target of a run's steps, if all steps have the same target.
fn only_target(run: &Run) -> Option<&Target> {
    let first = &run.steps.first()?.target;
    run.steps.iter().all(|step| step.target == *first).then_some(first)
}

fn only_host(run: &Run) -> Option<&Name> {
    run.scope.node.as_ref().or_else(|| match only_target(run)? {
        Target::Named(host) => Some(host),
        Target::These(hosts) if hosts.len() == 1 => hosts.first(),
        _ => None,
    })
}

pub(crate) fn only_cluster(run: &Run) -> Option<&Name> {
    run.scope.cluster.as_ref().or_else(|| match only_target(run)? {
        Target::Selected(selector) => selector.cluster.as_ref(),
        _ => None,
    })
}

/// Returns the cluster of a host, or else that of its machine, because a machine that is still being ordered has no host yet.
fn cluster_of<'a>(state: &'a State, host: &Name) -> Option<&'a Name> {
    state.node(host).map(|node| &node.cluster).or_else(|| Some(&state.machine(host)?.cluster))
}

fn incident_of(state: &State, kind: &EventKind, fact: &Fact) -> Option<u64> {
    if let Some(run) = run_of(state, kind) {
        return state.incident_of_run(run);
    }
    let (EventKind::TriggerFired { trigger, .. } | EventKind::TriggerRecovered(trigger)) = kind else {
        return None;
    };
    let at_place = state.incident_at_place_of(trigger, fact);
    if at_place.is_some() || fact.host.is_some() || matches!(kind, EventKind::TriggerFired { .. }) {
        return at_place;
    }
    // A trigger that recovers as a whole names no host. So the incident is known only if the trigger has exactly one.
    let mut current = state.current_incidents_of(trigger);
    let (first, _) = current.next()?;
    current.next().is_none().then_some(first)
}

impl State {
    /// Links each event after `last_earlier` to its incident. This is called at the end of each log entry, because an entry records a
    /// firing and its run before it opens their incident.
    pub(crate) fn link_incidents(&mut self, last_earlier: EventId) {
        let events: Vec<Arc<Event>> = self.events_after(last_earlier).cloned().collect();
        for event in events {
            let Some(fact) = event.fact.as_deref().filter(|fact| fact.incident.is_none()) else { continue };
            let Some(incident) = incident_of(self, &event.kind, fact) else { continue };
            let fact = Fact { incident: Some(incident), ..fact.clone() };
            let linked = Event { fact: Some(Box::new(fact)), ..Event::clone(&event) };
            self.release_event(&event);
            self.keep_event(&linked);
            self.history.events.insert(linked.id, linked);
        }
    }
}
