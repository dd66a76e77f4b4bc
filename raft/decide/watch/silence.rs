//! Missing data: how it makes triggers fire (`no_data: {fire_after}`), and how reports show it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{
    Environment, Mode, Phase, SUBJECTS_AT_ONCE_MAX, SeriesKey, Subject, SubjectState, TriggerEvent, Watch,
    bits, hold, to_u8,
};
use rscaler_model::{Aggregate, Data, Name, NoData, SeriesId, Timestamp};

impl Watch {
    /// When the newest sample of a condition was measured on a node, or on the whole cluster if no node is given.
    pub(super) fn last_heard(&self, condition: usize, node: Option<&Name>) -> Option<Timestamp> {
        let reads = |conditions: u16| conditions & (1 << condition) != 0;
        let heard = |member: &super::Member| {
            if reads(member.conditions) { member.latest.map(|sample| sample.at) } else { None }
        };
        match node {
            None => self.members.values().filter_map(heard).max(),
            Some(node) => {
                self.members_of(self.nodes.get(node)?).filter_map(|(_, member)| heard(member)).max()
            }
        }
    }

    /// For each condition, the time of the newest sample that stands for all nodes.
    fn heard_for_all(&self) -> Vec<Option<Timestamp>> {
        let heard = |position| self.plan.answers_for_all(position).then(|| self.last_heard(position, None));
        (0..self.plan.conditions.len()).map(|position| heard(position).flatten()).collect()
    }

    /// Since when a condition has no data: the time of its newest sample, or since when it could have had one.
    fn silent_since(
        &self,
        heard: Option<Timestamp>,
        node: Option<&Name>,
        env: &impl Environment,
    ) -> Timestamp {
        // If the node was changed while the clock was ahead, this time is in the future. It is then left out.
        let known = node.and_then(|node| self.nodes.get(node)).map(|place| place.since);
        let known = known.filter(|since| *since <= env.wall());
        [heard, known, Some(self.row.from), Some(env.resumed())]
            .into_iter()
            .flatten()
            .max()
            .unwrap_or_default()
    }

    pub(super) fn begin_silences(&mut self, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        let NoData::FireAfter(after) = self.plan.no_data else {
            self.silence_due = Timestamp(i64::MAX);
            return;
        };
        let wall = env.wall();
        if wall < self.silence_due {
            return;
        }
        let mut next = Timestamp(i64::MAX);
        let mut silent = Vec::new();
        let mut gone = Vec::new();
        let of_all = self.heard_for_all();
        for subject in self.silences() {
            let Subject::Silence { condition, node } = &subject else { continue };
            let counter = &self.plan.conditions[usize::from(*condition)].counter;
            let is_measured = node.as_ref().is_none_or(|node| env.is_measured(counter, node));
            match (is_measured, self.tracked.contains_key(&subject)) {
                (true, true) | (false, false) => {}
                // The counter is no longer measured on the node, so no data is missing.
                (false, true) => gone.push(subject),
                (true, false) => {
                    let position = usize::from(*condition);
                    let heard = self.last_heard(position, node.as_ref()).max(of_all[position]);
                    let since = self.silent_since(heard, node.as_ref(), env);
                    if since + after <= wall {
                        silent.push((subject, since));
                    } else {
                        next = next.min(since + after);
                    }
                }
            }
        }
        if silent.len().max(gone.len()) > SUBJECTS_AT_ONCE_MAX {
            silent.truncate(SUBJECTS_AT_ONCE_MAX);
            gone.truncate(SUBJECTS_AT_ONCE_MAX);
            next = wall;
        }
        for subject in gone {
            self.enter(subject, SubjectState { phase: Phase::Ok, seen: None }, wall, env, out);
        }
        for (subject, since) in silent {
            let phase = Phase::Firing { held_since: since, since: wall };
            self.enter(subject, SubjectState { phase, seen: None }, wall, env, out);
        }
        self.silence_due = next;
    }

    /// All subjects for missing data, in their order.
    pub(super) fn silences(&self) -> Vec<Subject> {
        if self.plan.no_data == NoData::Ignore {
            return Vec::new();
        }
        let positions = 0..self.plan.conditions.len();
        match self.plan.mode {
            Mode::Cluster => {
                positions.map(|p| Subject::Silence { condition: to_u8(p), node: None }).collect()
            }
            _ => positions
                .flat_map(|p| {
                    let silence =
                        move |node: &Name| Subject::Silence { condition: to_u8(p), node: Some(node.clone()) };
                    self.nodes.keys().map(silence)
                })
                .collect(),
        }
    }

    /// Notes that data is no longer missing for the conditions that read a new sample, unless the sample itself is too old.
    pub(super) fn end_silence(
        &mut self,
        conditions: u16,
        node: Option<&Name>,
        at: Timestamp,
        env: &impl Environment,
        out: &mut Vec<TriggerEvent>,
    ) {
        let NoData::FireAfter(after) = self.plan.no_data else { return };
        if at + after <= env.wall() {
            return;
        }
        let is_for_one_node = node.is_some() && self.plan.mode != Mode::Cluster;
        for condition in bits(conditions).map(to_u8) {
            let silence =
                |condition, node: Option<&Name>| Subject::Silence { condition, node: node.cloned() };
            // A sample of the whole cluster counts for every node.
            let ended = if is_for_one_node && !self.plan.answers_for_all(condition.into()) {
                self.tracked.range(silence(condition, node)..=silence(condition, node))
            } else {
                self.tracked.range(silence(condition, None)..silence(condition + 1, None))
            };
            for subject in ended.map(|(subject, _)| subject.clone()).collect::<Vec<_>>() {
                self.silence_due = self.silence_due.min(at + after);
                self.enter(subject, SubjectState { phase: Phase::Ok, seen: None }, at, env, out);
            }
        }
    }

    /// The subjects that can't be evaluated, because a condition has had no sample for three intervals or never had one.
    /// This is found out for each node; if `aggregate` is over the cluster, one node with data is enough. If an instance has
    /// no samples while other instances of its counter on the same node have some, no data is missing: the instance no
    /// longer exists.
    pub(super) fn without_data(&self, env: &impl Environment) -> BTreeMap<Subject, Data> {
        let wall = env.wall();
        let conditions = &self.plan.conditions;
        // No samples can be expected from before this time. After a pause of the control plane, the first new samples are
        // awaited, whatever came before.
        let begin = self.row.from.max(env.resumed());
        let data = |position: usize, heard: Option<Timestamp>, begin: Timestamp| {
            let is_fresh = |since| hold::is_fresh(since, wall, self.plan.intervals[position]);
            match heard {
                Some(at) if is_fresh(at) => Data::Known,
                _ if is_fresh(begin) => Data::Awaited,
                _ => Data::Missing,
            }
        };
        let mut found = BTreeMap::new();
        let mut note = |subjects: &mut dyn Iterator<Item = Subject>, data: Data| {
            if data == Data::Known {
                return;
            }
            for subject in subjects {
                let known = found.entry(subject).or_insert(data);
                *known = data.max(*known);
            }
        };
        let of_all = self.heard_for_all();
        let mut newest = vec![None; conditions.len()];
        for member in self.of_cluster.iter().filter_map(|id| self.members.get(id)) {
            for position in bits(member.conditions) {
                newest[position] = newest[position].max(member.latest.map(|sample| sample.at));
            }
        }
        let mut unheard: Vec<BTreeSet<&Name>> = vec![BTreeSet::new(); conditions.len()];
        for (node, place) in &self.nodes {
            let mut heard = vec![None; conditions.len()];
            for (_, member) in self.members_of(place) {
                for position in bits(member.conditions) {
                    heard[position] = heard[position].max(Some(member.latest.map(|sample| sample.at)));
                }
            }
            for (position, heard) in heard.into_iter().enumerate() {
                let Some(at) = heard else {
                    unheard[position].insert(node);
                    continue;
                };
                newest[position] = at.max(newest[position]);
                let data = data(position, at.max(of_all[position]), begin);
                match self.plan.mode {
                    Mode::Single => note(&mut self.series_among(position, &place.series), data),
                    Mode::Places => note(&mut self.places_of(node).into_iter(), data),
                    Mode::Cluster | Mode::Results => {}
                }
            }
        }
        for (position, at) in newest.into_iter().enumerate() {
            let counter = &conditions[position].counter;
            if self.plan.mode != Mode::Cluster {
                let silence = |node: Option<&Name>| Subject::Silence {
                    condition: to_u8(position),
                    node: node.cloned(),
                };
                let is_read = |node: &&Name| env.is_read(counter, node);
                for node in unheard[position].iter().copied().filter(is_read) {
                    let since = self.nodes.get(node).map_or(begin, |place| place.since.min(wall).max(begin));
                    note(&mut std::iter::once(silence(Some(node))), data(position, None, since));
                }
                // While one of its nodes has data, the series of a cluster may rest.
                if self.plan.mode == Mode::Single {
                    note(&mut self.series_among(position, &self.of_cluster), data(position, at, begin));
                }
                if at.is_none() && !unheard[position].iter().any(is_read) {
                    note(&mut std::iter::once(silence(None)), data(position, None, begin));
                }
            } else if self.plan.aggregate != Aggregate::Count {
                let reads = |subject: &Subject| match subject {
                    Subject::Cluster { condition } => self.positions(*condition).contains(&position),
                    _ => false,
                };
                note(&mut self.over_cluster().into_iter().filter(reads), data(position, at, begin));
            }
        }
        found
    }

    fn series_among(&self, position: usize, series: &BTreeSet<SeriesId>) -> impl Iterator<Item = Subject> {
        let read = series
            .iter()
            .filter(move |id| self.members.get(id).is_some_and(|m| m.conditions & (1 << position) != 0));
        read.map(move |id| Subject::Series { condition: to_u8(position), series: *id })
    }

    /// A key that stands for all series of a condition on a node or, without a node, in the cluster.
    pub(super) fn key_over(&self, condition: usize, node: Option<&Name>) -> SeriesKey {
        let condition = &self.plan.conditions[condition];
        SeriesKey {
            counter: Arc::clone(condition.counter.as_arc()),
            node: node.map_or_else(|| Arc::from(""), |node| Arc::clone(node.as_arc())),
            jvm: None,
            instance: condition.instance.as_deref().map(Arc::from),
        }
    }
}
