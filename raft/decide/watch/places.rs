//! Triggers with several conditions that must all hold on one node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Environment, Sample, Subject, TriggerEvent, Watch, bits, hold};
use crate::threshold;
use crate::threshold::{Measure, Verdict};
use rscaler_model::{Name, SeriesId};

/// The JVM and the instance of a place, if it has them.
type Spot = (Option<Arc<str>>, Option<Arc<str>>);
/// At most this many places are evaluated on one node. A node has a place for each combination of a JVM and an instance.
const PLACES_MAX: usize = 4096;

impl Watch {
    /// Evaluates the places of a node, each at the time of its own newest sample.
    pub(super) fn judge_places(&mut self, node: &Name, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        let spots = self.spots(node);
        for (jvm, instance) in places(&spots) {
            let found: Option<Vec<_>> =
                spots.iter().map(|spots| pick(spots, jvm.as_ref(), instance.as_ref())).collect();
            let Some(found) = found else { continue };
            self.judge_place(node, (jvm, instance), &found, env, out);
        }
    }

    fn judge_place(
        &mut self,
        node: &Name,
        (jvm, instance): Spot,
        found: &[(SeriesId, Sample)],
        env: &impl Environment,
        out: &mut Vec<TriggerEvent>,
    ) {
        let Some(at) = found.iter().map(|(_, sample)| sample.at).max() else { return };
        if at < self.row.from || !hold::is_fresh(at, self.row.clock, self.plan.interval_max()) {
            return;
        }
        let verdicts = found.iter().enumerate().map(|(position, (_, sample))| {
            let fresh = hold::is_fresh(sample.at, at, self.plan.intervals[position]);
            if !fresh || sample.at < self.row.from {
                return Verdict::NoData;
            }
            let condition = &self.plan.conditions[position];
            threshold::judge(condition, Some(Measure::Value(sample.value)))
        });
        let verdict = threshold::all(verdicts);
        let subject = Subject::Place { node: node.clone(), jvm, instance };
        self.step_joint(subject, verdict, at, env, out);
    }

    /// For each condition, its series on a node that have samples, by their JVM and instance.
    fn spots(&self, node: &Name) -> Vec<BTreeMap<Spot, (SeriesId, Sample)>> {
        let conditions = &self.plan.conditions;
        let mut spots = vec![BTreeMap::<Spot, (SeriesId, Sample)>::new(); conditions.len()];
        let Some(place) = self.nodes.get(node) else { return spots };
        for (id, member) in self.members_of(place) {
            let Some(sample) = member.latest else { continue };
            for position in bits(member.conditions) {
                // A condition that names its instance counts for the whole node.
                let instance = match conditions[position].instance {
                    Some(_) => None,
                    None => member.key.own_labels.clone(),
                };
                // Skip cluster-wide series that have an instance. Otherwise each such instance would be a place on every host.
                if member.node.is_none() && instance.is_some() {
                    continue;
                }
                // If two series share a spot, keep the one with the newer sample: a query may have moved from the hosts to the
                // cluster, or back.
                let spot = spots[position]
                    .entry((member.key.target_labels.clone(), instance))
                    .or_insert((id, sample));
                if sample.at > spot.1.at {
                    *spot = (id, sample);
                }
            }
        }
        spots
    }

    /// Each condition's series at a place, with its newest sample.
    pub(super) fn conditions_at(
        &self,
        node: &Name,
        jvm: Option<&Arc<str>>,
        instance: Option<&Arc<str>>,
    ) -> Vec<Option<(SeriesId, Sample)>> {
        self.spots(node).iter().map(|spots| pick(spots, jvm, instance)).collect()
    }

    /// Every place of a node at which all conditions have a series, for reports.
    pub(super) fn places_of(&self, node: &Name) -> Vec<Subject> {
        let spots = self.spots(node);
        places(&spots)
            .into_iter()
            .filter(|(jvm, i)| spots.iter().all(|spots| pick(spots, jvm.as_ref(), i.as_ref()).is_some()))
            .map(|(jvm, instance)| Subject::Place { node: node.clone(), jvm, instance })
            .collect()
    }
}

/// The places of a node: each of its JVMs with each of its instances, as far as the conditions tell them apart.
fn places(spots: &[BTreeMap<Spot, (SeriesId, Sample)>]) -> Vec<Spot> {
    let mut jvms = BTreeSet::new();
    let mut instances = BTreeSet::new();
    for (jvm, instance) in spots.iter().flat_map(|spots| spots.keys()) {
        jvms.extend(jvm.clone());
        instances.extend(instance.clone());
    }
    let jvms = each_or_none(jvms);
    let instances = each_or_none(instances);
    let all = jvms.iter().flat_map(|jvm| instances.iter().map(|instance| (jvm.clone(), instance.clone())));
    all.take(PLACES_MAX).collect()
}

/// Each of the names, or a single `None` if there are no names.
fn each_or_none(names: BTreeSet<Arc<str>>) -> Vec<Option<Arc<str>>> {
    if names.is_empty() { vec![None] } else { names.into_iter().map(Some).collect() }
}

/// The series of a condition at a place. If there is none with exactly this JVM and instance, takes one that has no
/// instance, no JVM, or neither.
fn pick(
    spots: &BTreeMap<Spot, (SeriesId, Sample)>,
    jvm: Option<&Arc<str>>,
    instance: Option<&Arc<str>>,
) -> Option<(SeriesId, Sample)> {
    [(jvm, instance), (jvm, None), (None, instance), (None, None)]
        .into_iter()
        .find_map(|(jvm, instance)| spots.get(&(jvm.cloned(), instance.cloned())).copied())
}
