//! Incidents. An incident begins with a trigger's first alert on a host or a check, and is final once the end of its last alert has been
//! reported. It keeps its own timeline, because runs, tasks and events are deleted much sooner.

mod evidence;
mod frozen;
mod people;
mod runs;
mod tables;
mod versioned;

#[cfg(test)]
mod incidents_test;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) use runs::repair_at_work;
pub(super) use tables::Tables;

use crate::limits::INCIDENTS_BYTES;
use crate::text::{DETAIL_BYTES_MAX, shorten};
use crate::triggers::versioned::criterion_to_keep;
use crate::{Notice, State};
use rscaler_model::{
    Alert, DAY, EntryKind, Fact, Incident, IncidentEnd, IncidentEntry, Name, Paging, Silence, Timestamp,
};

/// Limit (History and configuration): The number of days that an incident is kept after its end.
const KEPT_DAYS: u32 = 90;
/// One tick deletes at most this many incidents.
const EXPIRED_MAX: usize = if cfg!(test) { 8 } else { 1_000 };

/// What an incident is about. A host keeps its incident if it moves to another cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Place {
    Plane,
    Cluster(Name),
    Node(Name),
}

impl Place {
    pub(crate) fn of(node: Option<&Name>, cluster: Option<&Name>) -> Place {
        node.cloned().map(Place::Node).or(cluster.cloned().map(Place::Cluster)).unwrap_or(Place::Plane)
    }

    fn of_alert(alert: &Alert) -> Place {
        Place::of(alert.node.as_ref(), alert.cluster.as_ref())
    }
}

/// The labels that distinguish the check, server or site of an alert from the others at its place. Empty if it has none.
fn check_of(alert: &Alert) -> String {
    if let Some(counter) = alert.labels.get("counter") {
        return with_server(alert, counter);
    }
    let instance = alert.label("instance");
    if instance.is_empty() || alert.node.as_ref().is_some_and(|node| node.as_str() == instance) {
        return with_server(alert, alert.label("job"));
    }
    format!("{} {instance}", alert.label("job"))
}

fn with_server(alert: &Alert, check: &str) -> String {
    match server_of(alert) {
        Some(server) => format!("{check} {server}"),
        None => check.to_string(),
    }
}

/// The key of an incident among the current ones.
fn key_of(incident: &Incident) -> (Name, Place, String) {
    let check = if incident.is_of_check { check_of(&incident.alert) } else { String::new() };
    (incident.trigger.clone(), Place::of_alert(&incident.alert), check)
}

/// Incidents that have ended before this time may have been deleted.
pub fn incidents_kept_since(state: &State) -> Timestamp {
    let by_age = state.clock().wall - DAY * KEPT_DAYS;
    // If the table is nearly full, assume that incidents were deleted early. After such a deletion it stays nearly full until the rest
    // expire.
    let is_full = state.incidents.by_id.bytes() > INCIDENTS_BYTES / 20 * 19;
    match state.incidents.past.first() {
        Some((oldest, _)) if is_full => by_age.max(*oldest),
        _ => by_age,
    }
}

impl State {
    /// The incident with this number, if it is still kept.
    pub fn incident(&self, id: u64) -> Option<&Arc<Incident>> {
        self.incidents.by_id.get(&id)
    }

    /// The incidents that are not final, by trigger. Some of them have just ended.
    pub fn current_incidents(&self) -> impl Iterator<Item = (u64, &Arc<Incident>)> {
        self.incidents.current.values().filter_map(|id| Some((*id, self.incident(*id)?)))
    }

    /// The incidents of one trigger that are not final.
    pub fn current_incidents_of(
        &self,
        trigger: &Name,
    ) -> impl Iterator<Item = (u64, &Arc<Incident>)> + use<'_> {
        let trigger = trigger.clone();
        let own = self.incidents.current.range((trigger.clone(), Place::Plane, String::new())..);
        own.take_while(move |((of, ..), _)| *of == trigger)
            .filter_map(|(_, id)| Some((*id, self.incident(*id)?)))
    }

    /// The final incidents that have ended at `from` or later.
    pub fn incidents_ended_since(&self, from: Timestamp) -> impl Iterator<Item = (u64, &Arc<Incident>)> {
        self.incidents.past.range((from, 0)..).filter_map(|(_, id)| Some((*id, self.incident(*id)?)))
    }

    /// The number of the incident that an alert of a trigger belongs to while it fires.
    pub fn incident_of_alert(&self, trigger: &Name, alert: &Alert) -> Option<u64> {
        self.incident_among(trigger, Place::of_alert(alert), alert)
    }

    /// Returns the incident of the alert's check at this place, or else the place's shared incident.
    pub(crate) fn incident_among(&self, trigger: &Name, place: Place, alert: &Alert) -> Option<u64> {
        let mut key = (trigger.clone(), place, check_of(alert));
        if let Some(id) = self.incidents.current.get(&key) {
            return Some(*id);
        }
        key.2.clear();
        self.incidents.current.get(&key).copied()
    }

    /// The shared incident of a place, or else its only one.
    pub(crate) fn incident_at(&self, trigger: &Name, place: Place) -> Option<u64> {
        let later = self.incidents.current.range((trigger.clone(), place.clone(), String::new())..);
        let mut own = later.take_while(|((of, at, _), _)| of == trigger && *at == place);
        let ((.., check), id) = own.next()?;
        (check.is_empty() || own.next().is_none()).then_some(*id)
    }

    /// Like [`State::incident_at`], for the host or the cluster that an event is about.
    pub(crate) fn incident_at_place_of(&self, trigger: &Name, fact: &Fact) -> Option<u64> {
        self.incident_at(trigger, Place::of(fact.host.as_ref(), fact.cluster.as_ref()))
    }

    /// Adds an alert that has fired to its incident. If the alert has no incident, this opens the shared incident of its place.
    pub(crate) fn join_incident(
        &mut self,
        trigger: &Name,
        alert: &Alert,
        began: Timestamp,
        fired: Timestamp,
    ) -> u64 {
        let Some(id) = self.incident_of_alert(trigger, alert) else {
            return self.open_incident(self.new_incident(trigger, alert, began, fired), alert);
        };
        if self.incident(id).is_none_or(|incident| incident.end.is_some()) {
            self.note_incident_opened(id);
        }
        self.note_firing(id, alert, fired);
        id
    }

    /// Adds an alert that has fired to the incident of its check. Opens a new incident unless the main alert of the current incident is
    /// for this check.
    pub(crate) fn join_incident_of_check(
        &mut self,
        trigger: &Name,
        alert: &Alert,
        began: Timestamp,
        fired: Timestamp,
    ) -> u64 {
        let check = check_of(alert);
        let current = self.incident_of_alert(trigger, alert).and_then(|id| self.incident(id));
        if check.is_empty() || current.is_some_and(|incident| check_of(&incident.alert) == check) {
            return self.join_incident(trigger, alert, began, fired);
        }
        let incident = Incident { is_of_check: true, ..self.new_incident(trigger, alert, began, fired) };
        self.open_incident(incident, alert)
    }

    fn open_incident(&mut self, mut incident: Incident, alert: &Alert) -> u64 {
        if let Some(criterion) = criterion_to_keep(self, &incident.trigger)
            && self.has_room_for_entries()
        {
            incident.criterion = Some(criterion);
        }
        if self.has_room_for_entries() {
            incident.earlier_runs = versioned::runs_before(self, &incident);
        }
        let id = self.incidents.by_id.iter().next_back().map_or(1, |(last, _)| last + 1);
        let fired = incident.fired;
        self.incidents.current.insert(key_of(&incident), id);
        self.incidents.by_id.insert(id, incident);
        self.note_incident_opened(id);
        self.note_firing(id, alert, fired);
        id
    }

    fn note_firing(&mut self, id: u64, alert: &Alert, fired: Timestamp) {
        let summary = shorten(&alert.summary(), DETAIL_BYTES_MAX);
        self.change_incident(id, |incident| incident.end = None);
        self.add_entry(id, IncidentEntry::new(fired, EntryKind::Fired, summary));
    }

    fn new_incident(&self, trigger: &Name, alert: &Alert, began: Timestamp, fired: Timestamp) -> Incident {
        let releases = alert.cluster.iter().flat_map(|cluster| self.releases_of(cluster));
        let entries = releases
            .filter(|release| fired.since(release.at) < DAY)
            .map(|release| release.as_entry())
            .collect();
        Incident {
            trigger: trigger.clone(),
            alert: abridged(alert),
            began,
            fired,
            end: None,
            is_final: false,
            acknowledged: None,
            paging: None,
            entries,
            left_out: 0,
            is_of_check: false,
            earlier_runs: Vec::new(),
            criterion: None,
            silence: None,
        }
    }

    fn change_incident(&mut self, id: u64, change: impl FnOnce(&mut Incident)) {
        let Some(incident) = self.incidents.by_id.get_mut(&id) else { return };
        change(incident);
        let trigger = incident.trigger.clone();
        self.notify(Notice::Trigger(trigger));
    }

    /// Whether timelines may still grow. They need a limit, because open incidents are never deleted.
    fn has_room_for_entries(&mut self) -> bool {
        self.incidents.by_id.settle() <= 2 * INCIDENTS_BYTES
    }

    pub(crate) fn add_entry(&mut self, id: u64, entry: IncidentEntry) {
        if !self.has_room_for_entries() {
            return self
                .change_incident(id, |incident| incident.left_out = incident.left_out.saturating_add(1));
        }
        if let Some(run) = entry.run
            && entry.outcome.is_none()
        {
            self.incidents.awaiting.entry(run).or_default().insert(id);
        }
        // The time of an evaluation may be a little ahead of the replicated clock.
        self.change_incident(id, |incident| {
            incident.add(IncidentEntry { at: entry.at.max(incident.fired), ..entry })
        });
    }

    /// Adds a line to an incident, unless that is its last note already.
    pub(crate) fn note_in_incident(&mut self, id: u64, text: &str) {
        let text = shorten(text, DETAIL_BYTES_MAX);
        let last = self.incident(id).and_then(|incident| incident.entries_of(EntryKind::Note).next_back());
        if last.is_none_or(|last| last.text != text) {
            self.add_entry(id, IncidentEntry::new(self.globals.clock.wall, EntryKind::Note, text));
        }
    }

    /// Makes `heading` the main alert of an open incident, if it is given. Also moves the incident if its host has changed clusters.
    pub(crate) fn follow_alert(&mut self, id: u64, heading: Option<&Alert>) {
        let Some(own) = self.incident(id).map(|incident| &incident.alert) else { return };
        let moved = own
            .node
            .as_ref()
            .and_then(|node| self.node(node))
            .map(|node| &node.cluster)
            .filter(|cluster| own.cluster.as_ref() != Some(cluster));
        if heading.is_some() || moved.is_some() {
            let mut alert = heading.map_or_else(|| own.clone(), abridged);
            if let Some(cluster) = moved {
                alert.labels.entry("cluster".to_string()).and_modify(|label| *label = cluster.to_string());
                alert.cluster = Some(cluster.clone());
            }
            self.change_incident(id, |incident| incident.alert = alert);
        }
    }

    /// Gives incidents the new names of their hosts. If a host has an incident of the same trigger already, that one continues.
    pub(crate) fn move_incidents(&mut self, hosts: &BTreeMap<u64, Name>) {
        self.incidents.current.retain(|_, id| !hosts.contains_key(id));
        for (&id, host) in hosts {
            self.change_incident(id, |incident| set_host(&mut incident.alert, host));
            let Some(place) = self.incident(id).map(|incident| key_of(incident)) else { continue };
            self.note_in_incident(id, &format!("its host is now called `{host}`"));
            let other = self.incidents.current.get(&place).copied();
            if other.is_some() {
                self.end_incident(id, self.globals.clock.wall, IncidentEnd::Removed, true);
            }
            self.incidents.current.insert(place, other.unwrap_or(id));
        }
    }

    pub(crate) fn set_paging(&mut self, id: u64, paging: Paging) {
        self.change_incident(id, |incident| incident.paging = Some(paging));
    }

    pub(crate) fn set_silence(&mut self, id: u64, silence: Option<Silence>) {
        self.change_incident(id, |incident| incident.silence = silence);
    }

    /// Records that no alert of an incident fires any more. The incident becomes final if `is_reported` says that its end was reported.
    pub(crate) fn end_incident(&mut self, id: u64, at: Timestamp, how: IncidentEnd, is_reported: bool) {
        let Some(incident) = self.incident(id).map(Arc::clone) else { return };
        let at = at.max(incident.fired);
        if incident.end.is_none() {
            self.change_incident(id, |incident| incident.end = Some((at, how)));
            self.note_incident_ended(id, how);
            if how == IncidentEnd::Removed {
                let text = "its trigger, counter or host was changed or removed";
                self.add_entry(id, IncidentEntry::new(at, EntryKind::Removed, text));
            }
        }
        if is_reported {
            self.change_incident(id, |incident| incident.is_final = true);
            self.incidents.current.remove(&key_of(&incident));
            self.incidents.past.insert((incident.end.map_or(at, |(at, _)| at), id));
        }
    }

    /// Deletes the incidents that are too old, or for which there is no room. The newest stays, so that no number is used twice.
    pub(crate) fn expire_incidents(&mut self) {
        let newest = self.incidents.by_id.iter().next_back().map(|(id, _)| *id);
        for _ in 0..EXPIRED_MAX {
            let Some(&(ended, id)) = self.incidents.past.iter().find(|(_, id)| Some(*id) != newest) else {
                return;
            };
            let is_old = self.globals.clock.expiry.since(ended) > DAY * KEPT_DAYS;
            if !is_old && self.incidents.by_id.settle() <= INCIDENTS_BYTES {
                return;
            }
            self.incidents.past.remove(&(ended, id));
            self.incidents.by_id.remove(&id);
        }
    }

    pub(crate) fn index_incidents(&mut self) {
        self.incidents.by_id.settle();
        for (id, incident) in self.incidents.by_id.iter() {
            match incident.end {
                Some((ended, _)) if incident.is_final => _ = self.incidents.past.insert((ended, *id)),
                _ => _ = self.incidents.current.insert(key_of(incident), *id),
            }
            for run in
                incident.entries.iter().filter(|entry| entry.outcome.is_none()).filter_map(|entry| entry.run)
            {
                self.incidents.awaiting.entry(run).or_default().insert(*id);
            }
        }
        self.index_repairs();
    }
}

/// Returns the firing alert that should become the incident's main alert: a more severe one, or the most severe one if the current main
/// alert has ended or become less severe.
pub(crate) fn next_heading<'a>(state: &State, id: u64, firing: &[&'a Alert]) -> Option<&'a Alert> {
    let own = &state.incident(id)?.alert;
    // The first comparison is cheaper, and mostly enough.
    let still_fires = firing.iter().any(|alert| alert.labels == own.labels)
        || firing.iter().any(|alert| {
            alert.severity() >= own.severity()
                && check_of(alert) == check_of(own)
                && alert.own_labels() == own.own_labels()
        });
    if still_fires { worse_alert(state, id, firing) } else { worst(firing) }
}

/// The worst firing alert, if it is worse than the one that heads the incident.
pub(crate) fn worse_alert<'a>(state: &State, id: u64, firing: &[&'a Alert]) -> Option<&'a Alert> {
    let severity = state.incident(id)?.alert.severity();
    worst(firing).filter(|alert| alert.severity() > severity)
}

fn worst<'a>(alerts: &[&'a Alert]) -> Option<&'a Alert> {
    alerts.iter().copied().max_by_key(|alert| alert.severity())
}

/// Returns a copy of an alert whose only annotation is a short summary.
fn abridged(alert: &Alert) -> Alert {
    let mut short = alert.clone();
    short.annotations = [("summary".to_string(), shorten(&alert.summary(), DETAIL_BYTES_MAX))].into();
    short
}

/// The server of a pack that an alert is about.
pub(crate) fn server_of(alert: &Alert) -> Option<&String> {
    // For HAProxy, the label `server` names a member of a backend.
    alert.labels.get("config").or(alert.labels.get("server"))
}

/// Replaces the name of an alert's host, also in its labels.
pub(crate) fn set_host(alert: &mut Alert, host: &Name) {
    let Some(old) = alert.node.replace(host.clone()) else { return };
    for label in ["node", "instance"] {
        if alert.label(label) == old.as_str() {
            alert.labels.insert(label.to_string(), host.to_string());
        }
    }
}
