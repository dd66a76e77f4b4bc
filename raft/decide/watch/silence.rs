//! Missing data: how it makes triggers fire (`no_data: {fire_after}`), and how reports show it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{
    Environment, Member, Mode, Phase, SUBJECTS_AT_ONCE_MAX, SeriesKey, Subject, SubjectState, TriggerEvent,
    Watch, bits, hold, to_u8,
};
use rscaler_model::{Aggregate, Data, Name, NoData, SeriesId, Timestamp};

impl Watch {
    /// When the newest sample of a condition was measured on a node, or on the whole cluster if no node is given.
    pub(super) fn last_heard(&self, condition: usize, node: Option<&Name>) -> Option<Timestamp> {
        match node {
            None => newest_sample(self.members.values(), condition),
            Some(node) => {
                let members = self.members_of(self.nodes.get(node)?).map(|(_, member)| member);
                newest_sample(members, condition)
            }
        }
    }

    /// For each condition whose samples count for all nodes, returns the time of its newest sample.
    fn heard_for_all(&self) -> Vec<Option<Timestamp>> {
        let mut newest = vec![None; self.plan.conditions.len()];
        for (position, at) in newest.iter_mut().enumerate() {
            if self.plan.answers_for_all(position) {
                *at = self.last_heard(position, None);
            }
        }
        newest
    }

    /// Returns since when a condition has no data. That is the time of its newest sample, or the earliest time at which it could have had
    /// one.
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
            Mode::Cluster => positions.map(|position| silence(to_u8(position), None)).collect(),
            _ => positions
                .flat_map(|position| self.nodes.keys().map(move |node| silence(to_u8(position), Some(node))))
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
        let mut found = BTreeMap::new();
        let of_all = self.heard_for_all();
        let mut newest = vec![None; conditions.len()];
        for member in self.of_cluster.iter().filter_map(|id| self.members.get(id)) {
            for position in bits(member.conditions) {
                newest[position] = newest[position].max(member.sampled_at());
            }
        }
        let mut unheard: Vec<BTreeSet<&Name>> = vec![BTreeSet::new(); conditions.len()];
        for (node, place) in &self.nodes {
            let mut heard = vec![None; conditions.len()];
            for (_, member) in self.members_of(place) {
                for position in bits(member.conditions) {
                    heard[position] = heard[position].max(Some(member.sampled_at()));
                }
            }
            for (position, heard) in heard.into_iter().enumerate() {
                let Some(at) = heard else {
                    unheard[position].insert(node);
                    continue;
                };
                newest[position] = at.max(newest[position]);
                let data = self.data_of(position, at.max(of_all[position]), begin, wall);
                match self.plan.mode {
                    Mode::Single => record_gap(&mut found, self.series_among(position, &place.series), data),
                    Mode::Places => record_gap(&mut found, self.places_of(node), data),
                    Mode::Cluster | Mode::Results => {}
                }
            }
        }
        for (position, at) in newest.into_iter().enumerate() {
            let counter = &conditions[position].counter;
            if self.plan.mode != Mode::Cluster {
                let is_read = |node: &&Name| env.is_read(counter, node);
                for node in unheard[position].iter().copied().filter(is_read) {
                    let since = self.nodes.get(node).map_or(begin, |place| place.since.min(wall).max(begin));
                    let data = self.data_of(position, None, since, wall);
                    record_gap(&mut found, [silence(to_u8(position), Some(node))], data);
                }
                // A cluster-wide series does not count as missing while any host of the cluster has data for the condition.
                if self.plan.mode == Mode::Single {
                    let data = self.data_of(position, at, begin, wall);
                    record_gap(&mut found, self.series_among(position, &self.of_cluster), data);
                }
                if at.is_none() && !unheard[position].iter().any(is_read) {
                    let data = self.data_of(position, None, begin, wall);
                    record_gap(&mut found, [silence(to_u8(position), None)], data);
                }
            } else if self.plan.aggregate != Aggregate::Count {
                let subjects = self
                    .over_cluster()
                    .into_iter()
                    .filter(|subject| self.is_cluster_subject_of(subject, position));
                record_gap(&mut found, subjects, self.data_of(position, at, begin, wall));
            }
        }
        found
    }

    /// Whether a condition has data at the time `wall`. `sampled_at` is the time of its newest sample, and `begin` is the
    /// time from which samples can be expected.
    fn data_of(
        &self,
        position: usize,
        sampled_at: Option<Timestamp>,
        begin: Timestamp,
        wall: Timestamp,
    ) -> Data {
        let interval = self.plan.intervals[position];
        match sampled_at {
            Some(at) if hold::is_fresh(at, wall, interval) => Data::Known,
            _ if hold::is_fresh(begin, wall, interval) => Data::Awaited,
            _ => Data::Missing,
        }
    }

    /// Whether a subject stands for the whole cluster, and depends on the condition at this position.
    fn is_cluster_subject_of(&self, subject: &Subject, position: usize) -> bool {
        matches!(subject, Subject::Cluster { condition } if self.positions(*condition).contains(&position))
    }

    fn series_among(&self, position: usize, series: &BTreeSet<SeriesId>) -> impl Iterator<Item = Subject> {
        let read = series
            .iter()
            .filter(move |id| self.members.get(id).is_some_and(|member| member.is_read_by(position)));
        read.map(move |id| Subject::Series { condition: to_u8(position), series: *id })
    }

    /// A key that stands for all series of a condition on a node or, without a node, in the cluster.
    pub(super) fn key_over(&self, condition: usize, node: Option<&Name>) -> SeriesKey {
        let condition = &self.plan.conditions[condition];
        SeriesKey {
            counter: Arc::clone(condition.counter.as_arc()),
            node: node.map_or_else(|| Arc::from(""), |node| Arc::clone(node.as_arc())),
            target_labels: None,
            own_labels: condition.instance.as_deref().map(Arc::from),
        }
    }
}

/// The time of the newest sample among the series that the condition at this position reads.
fn newest_sample<'a>(members: impl Iterator<Item = &'a Member>, position: usize) -> Option<Timestamp> {
    members.filter(|member| member.is_read_by(position)).filter_map(Member::sampled_at).max()
}

fn silence(condition: u8, node: Option<&Name>) -> Subject {
    Subject::Silence { condition, node: node.cloned() }
}

/// Records that these subjects lack data, unless `data` is `Known`. A subject that is recorded twice keeps the worse state.
fn record_gap(found: &mut BTreeMap<Subject, Data>, subjects: impl IntoIterator<Item = Subject>, data: Data) {
    if data == Data::Known {
        return;
    }
    for subject in subjects {
        let recorded = found.entry(subject).or_insert(data);
        *recorded = data.max(*recorded);
    }
}
