//! Decides which stores get the series of each counter, and which metrics are also written to the Raft log.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use rscaler_labels::{Matcher, NAME};
use rscaler_model::{
    ClusterSelector, Counter, CounterSource, Kind, Name, Object, QueryScope, RemoteStore, ScalingPolicy,
    Spec, StoredRule,
};
use rscaler_state::State;
use tracing::warn;

use crate::Batch;
use crate::queue::Queue;
use crate::spool::SpoolPlace;

/// Says which stores get the series of one counter, and which of its metrics the peers also store.
#[derive(Default)]
pub struct Route {
    counter: Arc<str>,
    stores: Vec<(Arc<RemoteStore>, Arc<Queue>)>,
    /// The metrics that the expressions of counters, triggers and scaling policies name.
    named: HashSet<String>,
    /// For each selector in those expressions that has no exact metric name, its matchers for the name.
    matched: Vec<Vec<Matcher>>,
}

impl Route {
    /// Whether the peers store this metric, too.
    pub fn keeps(&self, metric: &str) -> bool {
        // These are always stored, because they show when a counter was last read, and whether what it reads works.
        ["up", "probe_success", rscaler_state::servers::STATUS].contains(&metric)
            || self.named.contains(metric)
            || self.stores.iter().any(|(store, _)| store.keep.accepts(metric))
            || self.matched.iter().any(|all| all.iter().all(|matcher| matcher.matches(metric)))
    }

    /// Queues the samples for each store. It never waits for a store.
    pub fn send(&self, batch: &Batch) {
        self.stores.iter().for_each(|(_, queue)| queue.push(&self.counter, batch));
    }

    fn keep_for(&mut self, selector: &[Matcher]) {
        let of_name = selector.iter().filter(|matcher| matcher.name() == NAME);
        match of_name.clone().find_map(Matcher::exact) {
            Some(metric) => drop(self.named.insert(metric.to_string())),
            None => self.matched.push(of_name.cloned().collect()),
        }
    }
}

/// The kinds whose objects can have expressions.
const READERS: [Kind; 4] = [Kind::Cluster, Kind::Counter, Kind::Trigger, Kind::ScalingPolicy];

/// The objects from which routes are built: the remote stores and, if there are any, all objects of the kinds in [`READERS`].
#[derive(Default)]
pub(crate) struct Configuration(Vec<(Name, Arc<Object>)>);

impl Configuration {
    pub(crate) fn if_changed(state: &State, known: &Configuration) -> Option<Configuration> {
        let current = relevant_objects(state).map(|(_, object)| Arc::as_ptr(object));
        if current.eq(known.0.iter().map(|(_, object)| Arc::as_ptr(object))) {
            return None;
        }
        let objects = relevant_objects(state).map(|(name, object)| (name.clone(), Arc::clone(object)));
        Some(Configuration(objects.collect()))
    }

    fn counters(&self) -> impl Iterator<Item = (&Name, &Counter)> {
        self.0.iter().filter_map(|(name, object)| Some((name, object.spec.get()?)))
    }
}

/// Returns the remote stores and the objects that read series. Without a remote store, it returns nothing.
fn relevant_objects(state: &State) -> impl Iterator<Item = (&Name, &Arc<Object>)> {
    let has_stores = state.objects_of(Kind::RemoteStore).next().is_some();
    let readers: &[Kind] = if has_stores { &READERS } else { &[] };
    std::iter::once(&Kind::RemoteStore).chain(readers).flat_map(move |kind| state.objects_of(*kind))
}

#[derive(Default)]
pub(crate) struct Routes {
    pub(crate) configuration: Configuration,
    pub(crate) spools: Option<SpoolPlace>,
    /// The queues, keyed by the name of their store.
    pub(crate) queues: BTreeMap<Name, Arc<Queue>>,
    pub(crate) by_counter: BTreeMap<Name, Arc<Route>>,
    /// Caches the selectors of each query, so that only new queries are parsed after a change of the configuration.
    selectors: BTreeMap<String, Vec<Vec<Matcher>>>,
}

impl Routes {
    pub(crate) fn update(&mut self, configuration: Configuration) {
        let mut queues = std::mem::take(&mut self.queues);
        let mut parsed = std::mem::take(&mut self.selectors);
        let mut stores = Vec::new();
        for (name, object) in &configuration.0 {
            let Spec::RemoteStore(store) = &object.spec else { continue };
            let queue = queues.remove(name).unwrap_or_else(|| {
                let queue = Queue::new(Arc::clone(store));
                Arc::new(match &self.spools {
                    Some(place) => queue.spooled(place, name.as_str()),
                    None => queue,
                })
            });
            *queue.store.lock() = Arc::clone(store);
            self.queues.insert(name.clone(), Arc::clone(&queue));
            stores.push((Arc::clone(store), queue));
        }
        for (store, samples) in queues.iter().map(|(name, queue)| (name, queue.status().waiting)) {
            if samples > 0 {
                warn!(%store, samples, "samples are lost, because their remote store was deleted");
            }
        }
        for place in self.spools.iter() {
            place.retain(|store| queues.keys().all(|deleted| deleted.as_str() != store));
        }
        self.by_counter.clear();
        for (name, counter) in configuration.counters() {
            let stores: Vec<_> =
                stores.iter().filter(|(store, _)| store.counters.contains(name)).cloned().collect();
            if stores.is_empty() {
                continue;
            }
            let mut route = Route { counter: Arc::clone(name.as_arc()), stores, ..Route::default() };
            for query in
                configuration.0.iter().flat_map(|(name, object)| expressions_over(name, object, counter))
            {
                let selectors = self.selectors.entry(query.to_string()).or_insert_with(|| {
                    parsed
                        .remove(query)
                        .unwrap_or_else(|| rscaler_promql::selectors(query).unwrap_or_default())
                });
                for selector in selectors.iter() {
                    route.keep_for(selector);
                }
            }
            self.by_counter.insert(name.clone(), Arc::new(route));
        }
        self.configuration = configuration;
    }
}

/// Returns the expressions of an object that can read series of the counter `read`.
fn expressions_over<'a>(name: &'a Name, object: &'a Object, read: &Counter) -> Vec<&'a str> {
    if let Some(stored) = StoredRule::of(name, object)
        && shares_a_cluster(stored.clusters, read)
    {
        return vec![&stored.rule.expr];
    }
    if let Spec::Cluster(cluster) = &object.spec
        && read.covers(name)
    {
        return Vec::from_iter(cluster.unhealthy.as_deref());
    }
    if let Some(policy) = object.spec.get::<ScalingPolicy>()
        && read.covers(&policy.cluster)
    {
        return policy.expressions().map(|(_, text)| text).collect();
    }
    if let Some(Counter { source: CounterSource::Query(query), clusters, .. }) = object.spec.get()
        && (query.scope == QueryScope::All || shares_a_cluster(clusters, read))
    {
        return vec![&query.query];
    }
    Vec::new()
}

fn shares_a_cluster(clusters: &[ClusterSelector], read: &Counter) -> bool {
    clusters.iter().any(|selector| selector.name().is_none_or(|cluster| read.covers(cluster)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn whatever_a_query_may_read_is_kept() {
        for (query, kept) in [
            ("max_over_time(rate(a[1m])[5m:]) > scalar(b)", [true, true, false]),
            (r#"{__name__=~"a|c", __name__!="a", job="x"}"#, [false, false, true]),
            (r#"count({job="x"})"#, [true; 3]),
            ("vector(1)", [false; 3]),
        ] {
            let mut route = Route::default();
            rscaler_promql::selectors(query).unwrap().iter().for_each(|selector| route.keep_for(selector));
            assert_eq!(["a", "b", "c"].map(|metric| route.keeps(metric)), kept, "{query}");
        }
    }
}
