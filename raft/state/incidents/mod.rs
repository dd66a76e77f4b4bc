//! Incidents. One begins with the first alert of a trigger on a host, and is final once the end of the last has been told. What
//! happens in between is written into it, because runs, tasks and events are forgotten much sooner.

mod evidence;
mod people;
mod runs;
mod tables;

#[cfg(test)]
mod incidents_test;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) use runs::repair_at_work;
pub(super) use tables::Tables;

use crate::limits::INCIDENTS_BYTES;
use crate::messages::detached;
use crate::tasks::shorten;
use crate::triggers::firing::DETAIL_BYTES_MAX;
use crate::{Notice, State};
use rscaler_model::{Alert, DAY, EntryKind, Incident, IncidentEnd, IncidentEntry, Name, Paging, Timestamp};

/// How many days an incident is kept after its end.
const KEPT_DAYS: u32 = 90;
/// The most incidents that one tick deletes.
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

impl State {
    /// The incident with this number, if it is still kept.
    pub fn incident(&self, id: u64) -> Option<&Arc<Incident>> {
        self.incidents.by_id.get(&id)
    }

    /// The incidents that are not final, by trigger. Some of them have just ended.
    pub fn current_incidents(&self) -> impl Iterator<Item = (u64, &Arc<Incident>)> {
        self.incidents.current.values().filter_map(|id| Some((*id, self.incident(*id)?)))
    }

    /// The same for one trigger.
    pub fn current_incidents_of(
        &self,
        trigger: &Name,
    ) -> impl Iterator<Item = (u64, &Arc<Incident>)> + use<'_> {
        let trigger = trigger.clone();
        let own = self.incidents.current.range((trigger.clone(), Place::Plane)..);
        own.take_while(move |((of, _), _)| *of == trigger)
            .filter_map(|(_, id)| Some((*id, self.incident(*id)?)))
    }

    /// The final incidents that have ended at `from` or later.
    pub fn incidents_ended_since(&self, from: Timestamp) -> impl Iterator<Item = (u64, &Arc<Incident>)> {
        self.incidents.past.range((from, 0)..).filter_map(|(_, id)| Some((*id, self.incident(*id)?)))
    }

    /// The number of the incident that an alert of a trigger belongs to while it fires.
    pub fn incident_of_alert(&self, trigger: &Name, alert: &Alert) -> Option<u64> {
        self.incident_at(trigger, Place::of_alert(alert))
    }

    pub(crate) fn incident_at(&self, trigger: &Name, place: Place) -> Option<u64> {
        self.incidents.current.get(&(trigger.clone(), place)).copied()
    }

    /// Adds an alert that has fired to the incident of its place, which may begin with it.
    pub(crate) fn join_incident(
        &mut self,
        trigger: &Name,
        alert: &Alert,
        began: Timestamp,
        fired: Timestamp,
    ) -> u64 {
        let summary = shorten(&alert.summary(), DETAIL_BYTES_MAX);
        let current = self.incident_of_alert(trigger, alert);
        let was_open = current.and_then(|id| self.incident(id)).is_some_and(|it| it.end.is_none());
        let id = match current {
            Some(id) => id,
            None => self.open_incident(trigger, alert, began, fired),
        };
        if !was_open {
            self.note_incident_opened(id);
        }
        self.change_incident(id, |incident| incident.end = None);
        self.add_entry(id, IncidentEntry::new(fired, EntryKind::Fired, summary));
        id
    }

    fn open_incident(&mut self, trigger: &Name, alert: &Alert, began: Timestamp, fired: Timestamp) -> u64 {
        let id = self.incidents.by_id.iter().next_back().map_or(1, |(last, _)| last + 1);
        let releases = alert.cluster.iter().flat_map(|cluster| self.releases_of(cluster));
        let entries = releases.filter(|it| fired.since(it.at) < DAY).map(|it| it.as_entry()).collect();
        let incident = Incident {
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
        };
        self.incidents.current.insert((trigger.clone(), Place::of_alert(alert)), id);
        self.incidents.by_id.insert(id, incident);
        id
    }

    fn change_incident(&mut self, id: u64, change: impl FnOnce(&mut Incident)) {
        let Some(incident) = self.incidents.by_id.get_mut(&id) else { return };
        change(incident);
        let trigger = incident.trigger.clone();
        self.notify(Notice::Trigger(trigger));
    }

    /// Open incidents are never deleted, so their stories have to stop growing.
    fn has_room_for_entries(&mut self) -> bool {
        self.incidents.by_id.settle() <= 2 * INCIDENTS_BYTES
    }

    pub(crate) fn add_entry(&mut self, id: u64, entry: IncidentEntry) {
        if !self.has_room_for_entries() {
            return self
                .change_incident(id, |incident| incident.left_out = incident.left_out.saturating_add(1));
        }
        if let Some(run) = entry.run.filter(|_| entry.outcome.is_none()) {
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
        let last = self.incident(id).and_then(|it| it.entries_of(EntryKind::Note).next_back());
        if last.is_none_or(|last| last.text != text) {
            self.add_entry(id, IncidentEntry::new(self.globals.clock.wall, EntryKind::Note, text));
        }
    }

    /// Keeps an open incident with its worst alert, and in the cluster of its host.
    pub(crate) fn follow_alert(&mut self, id: u64, worst: Option<&Alert>) {
        let Some(own) = self.incident(id).map(|it| &it.alert) else { return };
        let worse = worst.filter(|it| it.severity() > own.severity());
        let moved = own
            .node
            .as_ref()
            .and_then(|node| self.node(node))
            .map(|it| &it.cluster)
            .filter(|it| own.cluster.as_ref() != Some(it));
        if worse.is_some() || moved.is_some() {
            let mut alert = worse.map_or_else(|| own.clone(), abridged);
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
            let Some(trigger) = self.incident(id).map(|it| it.trigger.clone()) else { continue };
            self.change_incident(id, |incident| detached::set_host(&mut incident.alert, host));
            self.note_in_incident(id, &format!("its host is now called `{host}`"));
            let place = (trigger, Place::Node(host.clone()));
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

    /// Notes that no alert of an incident fires any more. It is final once that `is_told`.
    pub(crate) fn end_incident(&mut self, id: u64, at: Timestamp, how: IncidentEnd, is_told: bool) {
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
        if is_told {
            self.change_incident(id, |incident| incident.is_final = true);
            self.incidents.current.remove(&(incident.trigger.clone(), Place::of_alert(&incident.alert)));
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
            match incident.end.filter(|_| incident.is_final) {
                Some((ended, _)) => _ = self.incidents.past.insert((ended, *id)),
                None => {
                    _ = self
                        .incidents
                        .current
                        .insert((incident.trigger.clone(), Place::of_alert(&incident.alert)), *id)
                }
            }
            for run in incident.entries.iter().filter(|it| it.outcome.is_none()).filter_map(|it| it.run) {
                self.incidents.awaiting.entry(run).or_default().insert(*id);
            }
        }
        self.index_repairs();
    }
}

/// An alert with no annotation but a short summary.
fn abridged(alert: &Alert) -> Alert {
    let mut short = alert.clone();
    short.annotations = [("summary".to_string(), shorten(&alert.summary(), DETAIL_BYTES_MAX))].into();
    short
}
