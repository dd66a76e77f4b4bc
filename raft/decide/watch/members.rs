//! Adds nodes and series to a watch that exists, and removes them. The result is the same as that of building the watch
//! again.

use std::collections::BTreeSet;
use std::ops::Bound;

use super::{Member, Mode, Subject, Timestamp, Touched, TriggerEvent, Watch, WatchedNode, bits, to_u8};
use crate::hold;
use rscaler_model::{Name, NoData, SeriesId};

impl Watch {
    /// Whether the watch reads this series.
    pub fn reads(&self, id: SeriesId) -> bool {
        self.members.contains_key(&id)
    }

    /// Adds a node of the cluster, or notes that it was changed at `since`. Returns whether it is new. The caller then adds
    /// its series.
    pub fn put_node(&mut self, node: &Name, since: Timestamp) -> bool {
        if let Touched::Some(touched) = &mut self.touched {
            touched.insert(node.clone());
        }
        if let NoData::FireAfter(after) = self.plan.no_data {
            let conditions = 0..self.plan.conditions.len();
            let mut silences =
                conditions.map(|p| Subject::Silence { condition: to_u8(p), node: Some(node.clone()) });
            // The change may mean that the counter is no longer measured on the node. Then its data is no longer missing.
            let is_silent = silences.any(|silence| self.tracked.contains_key(&silence));
            self.silence_due =
                if is_silent { Timestamp(i64::MIN) } else { self.silence_due.min(since + after) };
        }
        match self.nodes.get_mut(node) {
            Some(place) => {
                place.since = since;
                false
            }
            None => {
                self.nodes.insert(node.clone(), WatchedNode { since, series: BTreeSet::new() });
                true
            }
        }
    }

    /// Removes a node that is no longer in the cluster.
    pub fn remove_node(&mut self, node: &Name, at: Timestamp, out: &mut Vec<TriggerEvent>) {
        let Some(series) = self.nodes.get(node).map(|place| place.series.clone()) else { return };
        self.check_soon();
        if self.is_per_node() {
            // This is not reported as a recovery, because the node is gone.
            let unit = Some(node.clone());
            self.active.remove(&unit);
            if self.alarms.remove(&unit).is_some() {
                self.changed.alarms.insert(unit);
            }
        }
        for id in series {
            self.remove_series(id, at, out);
        }
        let first = Subject::Place { node: node.clone(), jvm: None, instance: None };
        let places = self
            .tracked
            .range::<Subject, _>((Bound::Included(&first), Bound::Unbounded))
            .map(|(subject, _)| subject);
        let mut gone: Vec<Subject> = places
            .take_while(|s| matches!(s, Subject::Place { node: of, .. } if of == node))
            .cloned()
            .collect();
        let conditions = 0..self.plan.conditions.len();
        gone.extend(conditions.map(|p| Subject::Silence { condition: to_u8(p), node: Some(node.clone()) }));
        for subject in gone {
            self.drop_subject(&subject, at, out);
        }
        self.nodes.remove(node);
        if let Touched::Some(touched) = &mut self.touched {
            touched.remove(node);
        }
    }

    /// Stops watching a series and drops its subjects. Does nothing if the series is not watched.
    pub fn remove_series(&mut self, id: SeriesId, at: Timestamp, out: &mut Vec<TriggerEvent>) {
        let Some(member) = self.members.get(&id) else { return };
        let node = member.node.clone();
        self.newest_is_known &= member.latest.is_none_or(|latest| latest.at < self.newest);
        self.check_soon();
        self.end_series(id, at, out);
        self.members.remove(&id);
        if let Some(series) = self.series_at(node.as_ref()) {
            series.remove(&id);
        }
    }

    /// Drops the subjects of a series that has ended. It is still watched, and a new sample begins them again.
    pub fn end_series(&mut self, id: SeriesId, at: Timestamp, out: &mut Vec<TriggerEvent>) {
        for position in bits(self.members.get(&id).map_or(0, |member| member.conditions)) {
            self.drop_subject(&Subject::Series { condition: to_u8(position), series: id }, at, out);
        }
    }

    /// Drops the subjects that combine this series with others under several conditions. It is called once the series' last sample no
    /// longer counts.
    pub fn end_places(&mut self, id: SeriesId, at: Timestamp, out: &mut Vec<TriggerEvent>) {
        let last = self.members.get(&id).and_then(|member| member.latest);
        if last.is_none_or(|last| !hold::is_fresh(last.at, at, self.plan.interval_max())) {
            for subject in Vec::from_iter(self.places_with(id).cloned()) {
                self.drop_subject(&subject, at, out);
            }
        }
    }

    /// Whether a subject that has fired depends on this series alone, or on it and others of its node.
    pub fn fires_on(&self, id: SeriesId) -> bool {
        let conditions = self.members.get(&id).map_or(0, |member| member.conditions);
        let own = bits(conditions).map(|position| Subject::Series { condition: to_u8(position), series: id });
        own.chain(self.places_with(id).cloned())
            .any(|subject| self.tracked.get(&subject).is_some_and(|tracked| tracked.phase.is_active()))
    }

    /// Returns the tracked places to which this series belongs.
    fn places_with(&self, id: SeriesId) -> impl Iterator<Item = &Subject> {
        let member = self.members.get(&id).and_then(|member| Some((member, member.node.as_ref()?)));
        member.into_iter().flat_map(move |(member, node)| {
            let first = Subject::Place { node: node.clone(), jvm: None, instance: None };
            let later = self.tracked.range(first..).map(|(subject, _)| subject);
            let own = later
                .take_while(move |subject| matches!(subject, Subject::Place { node: of, .. } if of == node));
            own.filter(move |subject| {
                let Subject::Place { jvm, instance, .. } = subject else { return false };
                is_compatible(jvm.as_deref(), member.key.target_labels.as_deref())
                    && is_compatible(instance.as_deref(), member.key.own_labels.as_deref())
            })
        })
    }

    /// Replaces a series by another one, which has no samples yet. The new series takes over the state of the old one.
    pub fn replace_series(&mut self, old: SeriesId, new: SeriesId) {
        let Some(member) = self.members.remove(&old) else { return };
        if let Some(series) = self.series_at(member.node.as_ref()) {
            series.remove(&old);
            series.insert(new);
        }
        let conditions = member.conditions;
        self.members.insert(new, Member { latest: None, ..member });
        for position in bits(conditions) {
            let old_subject = Subject::Series { condition: to_u8(position), series: old };
            let new_subject = Subject::Series { condition: to_u8(position), series: new };
            if self.changed.subjects.remove(&old_subject) {
                self.changed.subjects.insert(new_subject.clone());
            }
            let Some(tracked) = self.tracked.remove(&old_subject) else { continue };
            if let Some(active) = self.active.get_mut(&self.unit_of(&new_subject))
                && active.remove(&old_subject)
            {
                active.insert(new_subject.clone());
            }
            self.tracked.insert(new_subject, tracked);
        }
        self.newest_is_known = false;
        self.check_soon();
        // The new series has no samples, so its subjects may be due earlier than those of the old one.
        self.forget_due = Timestamp(i64::MIN);
    }

    /// Lets the next tick look for subjects to delete, as it does in a watch that was just built.
    pub fn forget_soon(&mut self) {
        self.forget_due = Timestamp(i64::MIN);
    }

    /// Lets the next tick check everything. Without the removed series, data may be missing earlier than `silence_due` says.
    /// A watch that is built again checks everything at once, too.
    fn check_soon(&mut self) {
        self.silence_due = Timestamp(i64::MIN);
        self.held_due = Timestamp(i64::MIN);
        // A subject that is a single series does not depend on others, so none is due earlier than before. Looking at all of
        // them would take long.
        if self.plan.mode != Mode::Single {
            self.forget_due = Timestamp(i64::MIN);
        }
    }

    /// Deletes a subject whose node or series is gone.
    fn drop_subject(&mut self, subject: &Subject, at: Timestamp, out: &mut Vec<TriggerEvent>) {
        let Some(tracked) = self.tracked.remove(subject) else { return };
        self.changed.subjects.insert(subject.clone());
        if tracked.phase.is_active() {
            self.deactivate(subject, at, out);
        }
    }

    /// The time of the newest sample of any member.
    pub(super) fn newest(&mut self) -> Timestamp {
        if !self.newest_is_known {
            let latest = self.members.values().filter_map(|member| Some(member.latest?.at));
            self.newest = latest.max().unwrap_or(Timestamp(i64::MIN));
            self.newest_is_known = true;
        }
        self.newest
    }
}

/// Whether a place and a series agree on the JVM, or on the instance. If either has none, they agree.
fn is_compatible(of_place: Option<&str>, of_series: Option<&str>) -> bool {
    of_place.is_none() || of_series.is_none() || of_place == of_series
}
