//! Handles counters that are read once for a whole cluster. It stores why they fail, and deletes their series when the cluster is deleted.

use crate::State;
use crate::history::NewFact;
use crate::text::shorten;
use rscaler_command::{Outcome, Reply};
use rscaler_model::{Actor, FactDetail, FactType, Kind, Name, cluster_place};

/// At most this many failures are stored. Further failures appear only in the logs of peers.
const FAILURES_MAX: usize = 4096;

/// The counter of the series that record the size of each scaled cluster, and what its rules measure.
pub const SCALING_COUNTER: &str = "~scaling";

impl State {
    pub(crate) fn note_cluster_reading(
        &mut self,
        counter: &Name,
        cluster: &Name,
        failure: Option<&str>,
    ) -> Outcome {
        let key = (counter.clone(), cluster.clone());
        let is_known = self.samples.failing_readings.contains(&key);
        let fact = match failure.map(|why| shorten(why, super::REASON_BYTES_MAX)) {
            Some(why) if self.may_note_failure(counter, cluster) => {
                let fact = NewFact::new(FactType::ClusterReadingFailed).reason(&why);
                self.samples.failing_readings.insert(key, why);
                (!is_known).then_some(fact)
            }
            Some(_) => None,
            None => {
                self.samples.failing_readings.remove(&key);
                is_known.then(|| NewFact::new(FactType::ClusterReadingRecovered))
            }
        };
        if let Some(fact) = fact {
            self.record(Actor::System, fact.cluster(cluster).with(FactDetail::Counter(counter.clone())));
        }
        Ok(Reply::Done)
    }

    /// Whether a failure of this counter on this cluster would be stored.
    pub fn may_note_failure(&self, counter: &Name, cluster: &Name) -> bool {
        let failing = &self.samples.failing_readings;
        (failing.len() < FAILURES_MAX || failing.contains(&(counter.clone(), cluster.clone())))
            && self.object(Kind::Cluster, cluster).is_some()
            && self.counter(counter).is_some_and(|spec| spec.is_read_on_clusters() && spec.covers(cluster))
    }

    /// Why the last reading of a counter for a cluster has failed.
    pub fn cluster_reading_failure(&self, counter: &Name, cluster: &Name) -> Option<&str> {
        self.samples.failing_readings.get(&(counter.clone(), cluster.clone())).map(|why| why.as_str())
    }

    /// Returns the counter, the cluster and the reason of each failed reading for a cluster.
    pub fn cluster_reading_failures(&self) -> impl Iterator<Item = (&Name, &Name, &str)> {
        self.samples.failing_readings.iter().map(|((counter, cluster), why)| (counter, cluster, why.as_str()))
    }

    /// Forgets the failures of a counter that was changed or deleted.
    pub(crate) fn forget_failures_of(&mut self, counter: &Name) {
        let own = self.samples.failing_readings.range((counter.clone(), Name::first())..).map(|(key, _)| key);
        for key in own.take_while(|(of, _)| of == counter).cloned().collect::<Vec<_>>() {
            self.samples.failing_readings.remove(&key);
        }
    }

    /// Deletes the series and the failures of a deleted cluster, so that a new one of its name does not inherit them.
    pub(crate) fn forget_cluster_readings(&mut self, cluster: &Name) {
        if !self.keeps_series_of_cluster(cluster) {
            let series = self.series.remove_some_of_node(&cluster_place(cluster.as_str()), usize::MAX);
            self.forget_readers(&series);
        }
        let own = self.samples.failing_readings.iter().map(|(key, _)| key).filter(|(_, on)| on == cluster);
        for key in own.cloned().collect::<Vec<_>>() {
            self.samples.failing_readings.remove(&key);
        }
    }
}
