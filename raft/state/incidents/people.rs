//! What people do with incidents: they acknowledge them, or close them.

use crate::State;
use crate::history::NewFact;
use rscaler_command::{Outcome, Rejection, RejectionKind, Reply};
use rscaler_model::{
    Acknowledgement, Alert, EntryKind, FactDetail, FactType, Incident, IncidentEnd, IncidentEntry, Name,
    Origin,
};

const NOTE_BYTES_MAX: usize = 1024;

impl State {
    /// Acknowledges all open incidents of a trigger.
    pub(crate) fn acknowledge(&mut self, origin: &Origin, name: &Name, note: &str) -> Outcome {
        check_note(note)?;
        let open: Vec<u64> = self
            .current_incidents_of(name)
            .filter(|(_, incident)| incident.end.is_none())
            .map(|(id, _)| id)
            .collect();
        let acknowledgement = self.acknowledgement_by(origin, note);
        if !self.acknowledge_conversation(name, acknowledgement.clone()) && open.is_empty() {
            return Err(match self.trigger(name) {
                Some(_) => Rejection::conflict(format!(
                    "trigger `{name}` has sent no message about anything that still fires"
                )),
                None => Rejection::not_found("trigger", name),
            });
        }
        open.iter().for_each(|id| self.set_acknowledged(*id, acknowledgement.clone()));
        let fact =
            NewFact::new(FactType::TriggerAcknowledged).trigger(name).with(FactDetail::Incidents(open));
        self.record(origin.clone(), fact.with_text(FactDetail::Note, note));
        Ok(Reply::Done)
    }

    /// Acknowledges the open incidents among `ids`, which must all belong to one trigger.
    pub(crate) fn acknowledge_incidents(&mut self, origin: &Origin, ids: &[u64], note: &str) -> Outcome {
        check_note(note)?;
        if ids.len() > Alert::PER_TRIGGER_MAX {
            return Err(State::too_many(format!("at most {} incidents at once", Alert::PER_TRIGGER_MAX)));
        }
        let open: Vec<u64> = ids.iter().copied().filter(|id| self.open_one(*id).is_ok()).collect();
        let id = open.first().or(ids.first()).copied().unwrap_or_default();
        let first = self.open_one(id)?;
        let fact = match open.len() {
            1 => incident_fact(FactType::IncidentAcknowledged, id, first),
            count => NewFact::new(FactType::IncidentsAcknowledged)
                .trigger(&first.trigger)
                .with(FactDetail::Count(count as u64))
                .with(FactDetail::Incidents(open.clone())),
        };
        let acknowledgement = self.acknowledgement_by(origin, note);
        open.iter().for_each(|id| self.set_acknowledged(*id, acknowledgement.clone()));
        self.record(origin.clone(), fact.with_text(FactDetail::Note, note));
        Ok(Reply::Done)
    }

    pub(crate) fn close_incident(&mut self, origin: &Origin, id: u64, note: &str) -> Outcome {
        check_note(note)?;
        let incident = self.open_one(id)?;
        let trigger = incident.trigger.clone();
        let fact = incident_fact(FactType::IncidentClosed, id, incident);
        if self.trigger(&trigger).is_some_and(|spec| spec.enabled) && self.working_watch(&trigger).is_none() {
            return Err(Rejection::conflict(format!(
                "trigger `{trigger}` has just been changed: try again in a moment"
            )));
        }
        let now = self.globals.clock.wall;
        self.end_incident(id, now, IncidentEnd::Closed, false);
        let text = format!("closed by {}{}", origin.actor, remark(note));
        self.add_entry(id, IncidentEntry::new(now, EntryKind::Closed, text));
        self.record(origin.clone(), fact.with_text(FactDetail::Note, note));
        self.close_alerts(&trigger, id);
        self.dispatch();
        Ok(Reply::Done)
    }

    fn open_one(&self, id: u64) -> Result<&Incident, Rejection> {
        let incident = self.incident(id).ok_or_else(|| Rejection::not_found("incident", id))?;
        if incident.end.is_some() {
            Err(Rejection::conflict(format!("incident {id} is over")))
        } else {
            Ok(incident)
        }
    }

    fn acknowledgement_by(&self, origin: &Origin, note: &str) -> Acknowledgement {
        Acknowledgement { by: origin.actor.clone(), at: self.globals.clock.wall, note: note.to_string() }
    }

    pub(crate) fn set_acknowledged(&mut self, id: u64, acknowledgement: Acknowledgement) {
        let text = format!("acknowledged by {}{}", acknowledgement.by, remark(&acknowledgement.note));
        self.add_entry(id, IncidentEntry::new(acknowledgement.at, EntryKind::Acknowledged, text));
        self.change_incident(id, |incident| incident.acknowledged = Some(acknowledgement));
    }

    /// Clears the acknowledgement of an incident. Called when another alert has fired, because the person who acknowledged did not know of
    /// it.
    pub(crate) fn withdraw_acknowledgement(&mut self, id: u64) {
        self.change_incident(id, |incident| incident.acknowledged = None);
        self.note_in_incident(id, "a further alert has fired, so it is no longer acknowledged");
    }
}

fn check_note(note: &str) -> Result<(), Rejection> {
    if note.len() > NOTE_BYTES_MAX {
        return Err(Rejection::new(RejectionKind::Invalid, "a note takes at most 1024 bytes"));
    }
    Ok(())
}

fn remark(note: &str) -> String {
    if note.is_empty() { String::new() } else { format!(": {note}") }
}

fn incident_fact(kind: FactType, id: u64, incident: &Incident) -> NewFact {
    NewFact::new(kind)
        .incident(id)
        .trigger(&incident.trigger)
        .host(&incident.alert.node)
        .cluster(&incident.alert.cluster)
}
