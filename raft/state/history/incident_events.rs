//! Records the opening and the end of an incident, unless a firing, a recovery or a close already names the incident.
//!
//! Those events miss some incidents: a built-in trigger records none, a trigger with `per: trigger` fires once for all hosts, and
//! an incident may open during a cooldown. Each change costs one lookup and at most one event.

use std::collections::BTreeMap;

use rscaler_model::{Actor, Event, EventId, FactCause, FactDetail, FactType, IncidentEnd};

use super::NewFact;
use crate::State;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Transition {
    Opened,
    Ended,
}

#[derive(Default)]
pub(super) struct IncidentEvents {
    /// The stored events that report a transition, by incident. They are remembered because an incident ends a few log entries after its
    /// recovery.
    recorded: BTreeMap<(u64, EventId), Transition>,
    /// The incidents that the current entry has opened (`None`) or ended. Empty between entries.
    changed: Vec<(u64, Option<IncidentEnd>)>,
}

impl IncidentEvents {
    pub(super) fn add(&mut self, event: &Event) {
        if let Some((incident, transition)) = transition_of(event) {
            self.recorded.insert((incident, event.id), transition);
        }
    }

    pub(super) fn remove(&mut self, event: &Event) {
        if let Some((incident, _)) = transition_of(event) {
            self.recorded.remove(&(incident, event.id));
        }
    }

    /// The recorded transitions of an incident after the event `after`, oldest first.
    fn after(&self, incident: u64, after: EventId) -> impl DoubleEndedIterator<Item = Transition> {
        let keys = (incident, EventId(after.0 + 1))..=(incident, EventId(u64::MAX));
        self.recorded.range(keys).map(|(_, transition)| *transition)
    }
}

fn transition_of(event: &Event) -> Option<(u64, Transition)> {
    let fact = event.fact.as_ref()?;
    let transition = match fact.kind {
        FactType::TriggerFired | FactType::IncidentOpened => Transition::Opened,
        FactType::TriggerRecovered | FactType::IncidentEnded => Transition::Ended,
        _ => return None,
    };
    Some((fact.incident?, transition))
}

impl State {
    pub(crate) fn note_incident_opened(&mut self, id: u64) {
        self.history.incident_events.changed.push((id, None));
    }

    pub(crate) fn note_incident_ended(&mut self, id: u64, how: IncidentEnd) {
        self.history.incident_events.changed.push((id, Some(how)));
    }

    /// Records events for the incidents that this log entry has opened or ended. Call it at the end of the entry, after
    /// [`State::link_incidents`]. `last_earlier` is the last event of earlier entries.
    pub(crate) fn record_incident_events(&mut self, last_earlier: EventId) {
        for (id, end) in std::mem::take(&mut self.history.incident_events.changed) {
            if let Some(fact) = missing_fact(self, id, end, last_earlier) {
                self.record(Actor::System, fact);
            }
        }
    }
}

fn missing_fact(state: &State, id: u64, end: Option<IncidentEnd>, last_earlier: EventId) -> Option<NewFact> {
    let incident = state.incident(id)?;
    let events = &state.history.incident_events;
    let fact = match end {
        None if events.after(id, last_earlier).any(|transition| transition == Transition::Opened) => {
            return None;
        }
        None => {
            NewFact::new(FactType::IncidentOpened).with_text(FactDetail::Summary, &incident.alert.summary())
        }
        Some(IncidentEnd::Closed) => return None,
        Some(IncidentEnd::Recovered)
            if events.after(id, EventId(0)).next_back() == Some(Transition::Ended) =>
        {
            return None;
        }
        Some(IncidentEnd::Recovered) => NewFact::new(FactType::IncidentEnded).cause(FactCause::Recovered),
        Some(IncidentEnd::Removed) => NewFact::new(FactType::IncidentEnded).cause(FactCause::Removed),
    };
    Some(
        fact.incident(id)
            .trigger(&incident.trigger)
            .host(&incident.alert.node)
            .cluster(&incident.alert.cluster),
    )
}
