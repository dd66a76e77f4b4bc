//! Completes the facts of events that were stored without one, from the hosts, runs and incidents that are still kept.
//!
//! The result changes as the state forgets things, so it is only for readers. `apply` must not use it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;
use std::time::Duration;

use rscaler_model::{
    EntryKind, Event, EventKind, Fact, FactDetail, FactType, Incident, Kind, Name, Revision, RunId, Spec,
    Timestamp, facts,
};

use super::subjects;
use crate::State;

/// An incident's time may be this far ahead of the replicated clock of its first event, because it is the time of a sample or an
/// evaluation.
const CLOCK_LEAD_MAX: Duration = Duration::from_secs(60);

/// Adds facts to events that were stored without one. Use one instance per request: it indexes the incidents when the first old event needs
/// them.
#[derive(Default)]
pub struct OldEvents {
    incidents: OnceLock<IncidentIndex>,
}

impl OldEvents {
    /// Returns the event, with a fact added if it has none. The caller must still redact it for a viewer.
    pub fn complete<'a>(&self, state: &State, event: &'a Event) -> Cow<'a, Event> {
        if event.fact.is_some() {
            return Cow::Borrowed(event);
        }
        let mut fact = facts::of(event).into_owned();
        let run = subjects::add_run(state, &event.kind, &mut fact);
        if fact.cluster.is_none() {
            let of_host = fact.host.as_ref().and_then(|host| cluster_of_host(state, host, event));
            fact.cluster = of_host.or(run.and_then(subjects::only_cluster)).cloned();
        }
        if fact.trigger.is_some() || fact.run.is_some() {
            let index = self.incidents.get_or_init(|| IncidentIndex::build(state));
            let ids = index.find(state, event.at, &fact);
            add_incidents(state, ids, &mut fact);
        }
        if fact.cluster.is_none() {
            fact.cluster =
                fact.trigger.as_ref().and_then(|name| cluster_of_trigger(state, name, event)).cloned();
        }
        Cow::Owned(Event { fact: Some(Box::new(fact)), ..event.clone() })
    }
}

/// The object that the event has created, changed or deleted.
fn revised_spec(event: &Event) -> Option<&Spec> {
    let Some(Revision::Object(before, after)) = &event.revision else { return None };
    after.as_ref().or(before.as_ref()).map(|object| &object.spec)
}

/// Returns the cluster of a host at the time of the event. The host may have moved since, or a later host may have its name.
fn cluster_of_host<'a>(state: &'a State, host: &Name, event: &'a Event) -> Option<&'a Name> {
    if let Some(Spec::Node(node)) = revised_spec(event) {
        return Some(&node.cluster);
    }
    for former in state.former_nodes_named(host) {
        // The edit that moves a host belongs to the new cluster.
        let is_move = former.left == event.at && matches!(event.kind, EventKind::Updated(..));
        if (former.joined..=former.left).contains(&event.at) && !is_move {
            return Some(&former.cluster);
        }
    }
    if state.object(Kind::Node, host).is_some_and(|object| object.meta.created <= event.at) {
        return state.node(host).map(|node| &node.cluster);
    }
    state.machine(host).map(|machine| &machine.cluster)
}

fn cluster_of_trigger<'a>(state: &'a State, name: &Name, event: &'a Event) -> Option<&'a Name> {
    if let Some(trigger) = revised_spec(event).and_then(Spec::get::<rscaler_model::Trigger>) {
        return trigger.only_cluster();
    }
    // A later edit may have moved the trigger.
    if state.object(Kind::Trigger, name)?.meta.updated > event.at {
        return None;
    }
    state.trigger(name)?.only_cluster()
}

fn add_incidents(state: &State, ids: Vec<u64>, fact: &mut Fact) {
    let incidents = ids.iter().filter_map(|id| state.incident(*id));
    let mut clusters = BTreeSet::from_iter(incidents.map(|incident| incident.alert.cluster.clone()));
    if fact.cluster.is_none() && clusters.len() == 1 {
        fact.cluster = clusters.pop_first().flatten();
    }
    if matches!(fact.kind, FactType::TriggerAcknowledged | FactType::IncidentsAcknowledged) {
        fact.details.push(FactDetail::Incidents(ids));
        facts::truncate(fact);
    } else if let [only] = ids[..] {
        fact.incident = Some(only);
    }
}

#[derive(Clone, Copy)]
struct Period {
    incident: u64,
    from: Timestamp,
    to: Timestamp,
}

#[derive(Default)]
struct IncidentIndex {
    /// The periods of incidents by trigger and host, oldest first.
    by_host: BTreeMap<(Name, Option<Name>), Vec<Period>>,
    by_run: BTreeMap<RunId, BTreeSet<u64>>,
    /// The incidents of a trigger that recovered or were acknowledged at one time.
    by_entry: BTreeMap<(Name, EntryKind, Timestamp), BTreeSet<u64>>,
}

impl IncidentIndex {
    fn build(state: &State) -> IncidentIndex {
        let mut index = IncidentIndex::default();
        for (id, incident) in
            state.incidents_ended_since(Timestamp(i64::MIN)).chain(state.current_incidents())
        {
            index.add(id, incident);
        }
        index
    }

    fn add(&mut self, id: u64, incident: &Incident) {
        let to = incident.end.map_or(Timestamp(i64::MAX), |(ended, _)| ended);
        let period = Period { incident: id, from: incident.fired - CLOCK_LEAD_MAX, to };
        self.by_host.entry((incident.trigger.clone(), incident.alert.node.clone())).or_default().push(period);
        for entry in &incident.entries {
            match (entry.kind, entry.run) {
                (EntryKind::Repair | EntryKind::Evidence | EntryKind::Message, Some(run)) => {
                    self.by_run.entry(run).or_default().insert(id);
                }
                (EntryKind::Recovered | EntryKind::Acknowledged, _) => {
                    self.by_entry
                        .entry((incident.trigger.clone(), entry.kind, entry.at))
                        .or_default()
                        .insert(id);
                }
                _ => {}
            }
        }
    }

    /// The incidents of a fact that was recorded `at` this time.
    fn find(&self, state: &State, at: Timestamp, fact: &Fact) -> Vec<u64> {
        if let Some(id) = fact.incident {
            return vec![id];
        }
        if let Some(ids) = fact.run.and_then(|run| self.by_run.get(&run)) {
            return ids.iter().copied().collect();
        }
        let Some(trigger) = &fact.trigger else { return Vec::new() };
        let periods = self.by_host.get(&(trigger.clone(), fact.host.clone())).into_iter().flatten();
        let open =
            periods.filter(|period| (period.from..=period.to).contains(&at)).map(|period| period.incident);
        match fact.kind {
            FactType::TriggerFired | FactType::TriggerRecovered if fact.host.is_some() => {
                open.take(1).collect()
            }
            FactType::TriggerFired => fired_nearest(state, open, at),
            FactType::TriggerRecovered => self.with_entry(trigger, EntryKind::Recovered, at),
            FactType::TriggerAcknowledged | FactType::IncidentsAcknowledged => {
                self.with_entry(trigger, EntryKind::Acknowledged, at)
            }
            _ => Vec::new(),
        }
    }

    fn with_entry(&self, trigger: &Name, kind: EntryKind, at: Timestamp) -> Vec<u64> {
        self.by_entry.get(&(trigger.clone(), kind, at)).into_iter().flatten().copied().collect()
    }
}

/// The incidents whose firing is nearest to `at`. The message of a cluster's firing does not name the cluster.
fn fired_nearest(state: &State, ids: impl Iterator<Item = u64>, at: Timestamp) -> Vec<u64> {
    let mut by_distance = BTreeMap::<u64, Vec<u64>>::new();
    for id in ids {
        let firings =
            state.incident(id).into_iter().flat_map(|incident| incident.entries_of(EntryKind::Fired));
        if let Some(distance) = firings.map(|entry| entry.at.0.abs_diff(at.0)).min() {
            by_distance.entry(distance).or_default().push(id);
        }
    }
    by_distance.into_values().next().unwrap_or_default()
}
