//! Evaluates a query counter for a cluster, and turns its results into ordinary samples.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_handle::Handle;
use rscaler_labels::{Labels, NAME, STALE};
use rscaler_model::{Kind, Name, QueryCounter, QueryScope, Timestamp, cluster_of_place, cluster_place};
use rscaler_promql::{Error, Query, Value};
use rscaler_querier::Querier;
use rscaler_series::{KeyRef, VALUE_MAX};
use rscaler_state::State;

use super::parse::{INSTANCES_MAX, instance_name};
use super::plan::Job;
use super::read_result::Measured;

/// The most results for one cluster.
const RESULTS_MAX: usize = 50_000;
/// The most results without a node. Triggers look at them for each node.
const OF_CLUSTER_MAX: usize = 250;
/// How many nodes with the same hostname are looked at.
const NAMESAKES_MAX: usize = 16;
/// The longest that a query may take, whatever its counter says. Others wait meanwhile.
const TIMEOUT_MAX: Duration = Duration::from_secs(30);
/// For how many intervals the end of a series is told, because a reading may be lost.
const ENDED_FOR: u32 = 5;
/// How many results or nodes are looked up while the state is locked.
const AT_ONCE: usize = 1024;

/// A series of the counter: its place, its JVM and its instance.
type Key = (Arc<str>, Option<Arc<str>>, Option<Arc<str>>);

/// What a query has yielded.
#[derive(Default)]
pub(super) struct Results {
    values: BTreeMap<Key, f64>,
    /// What was wrong with some of them.
    pub(super) warning: Option<String>,
    /// How many were NaN, which ordinary samples can't be.
    pub(super) not_numbers: usize,
    /// A metric of which a selector has found no series.
    pub(super) unmatched: Option<String>,
}

impl Results {
    /// Each value with its place.
    pub(super) fn into_measured(self) -> impl Iterator<Item = (Arc<str>, Measured)> {
        let measured = |((place, jvm, instance), value)| {
            (place, Measured { jvm, instance, value, ..Measured::default() })
        };
        self.values.into_iter().map(measured)
    }
}

/// Blocks for at most the counter's timeout.
///
/// # Errors
/// Why the query has no result.
pub(super) fn evaluate(
    handle: &Handle,
    job: &Job,
    counter: &QueryCounter,
    cluster: &Name,
    tick: Timestamp,
) -> Result<Results, String> {
    let timeout = job.timeout.min(TIMEOUT_MAX);
    let own = (counter.scope == QueryScope::Cluster).then(|| cluster.clone());
    let querier = Querier::new(handle.clone(), Instant::now() + timeout, Arc::default(), move |_, owner| {
        own.is_none() || owner.cluster() == own.as_ref()
    })
    .without(&job.counter);
    let answer =
        Query::parse(&counter.query).and_then(|query| query.instant(&querier, tick.0, &querier.options()));
    let answer = answer.map_err(|error| match error {
        Error::Timeout => format!("the query took longer than its `timeout` of {timeout:?}"),
        other => other.to_string(),
    })?;
    let found = match answer.value {
        Value::Vector(_, found) if found.len() <= RESULTS_MAX => found,
        Value::Scalar(_, value) => vec![(Labels::default(), value)],
        _ => return Err("a query may have 50,000 results for a cluster: aggregate them".to_string()),
    };
    let mut results = Results { warning: answer.warnings.into_iter().next(), ..Results::default() };
    results.unmatched = querier.unmatched().map(String::from);
    let mut counts = BTreeMap::<Arc<str>, usize>::new();
    for some in found.chunks(AT_ONCE) {
        let places: Vec<_> = handle
            .read(|state| some.iter().map(|(it, _)| place(state, job, counter.scope, cluster, it)).collect());
        for ((labels, value), place) in some.iter().zip(places) {
            let Some(place) = place else { continue };
            let count = counts.entry(Arc::clone(&place)).or_default();
            *count += 1;
            // An infinite value must still exceed every threshold.
            let value = value.clamp(-VALUE_MAX, VALUE_MAX);
            if value.is_nan() {
                results.not_numbers += 1;
            } else if *count > if cluster_of_place(&place).is_some() { OF_CLUSTER_MAX } else { INSTANCES_MAX }
            {
                let why = "only 1,000 results are stored for a node, and 250 for the cluster: aggregate them";
                results.warning = Some(why.to_string());
            } else if results.values.insert(key(place, cluster, labels), value).is_some() {
                return Err(format!(
                    "several results differ only in their metric, such as {labels}: name one metric"
                ));
            }
        }
    }
    if let Some(default) = counter.default {
        fill_in(handle, job, cluster, tick, default, &mut results.values);
    }
    Ok(results)
}

/// Where a result is stored: at its node, if that is in the cluster, or else at the cluster. `None` if it is of a node that has
/// left, or if the evaluation for another cluster sees and stores it.
fn place(state: &State, job: &Job, scope: QueryScope, cluster: &Name, labels: &Labels) -> Option<Arc<str>> {
    let named = nodes_named(state, labels);
    let cluster_of = |name: &Name| state.node(name).map(|node| &node.cluster);
    let mut own = named.iter().filter(|name| cluster_of(name) == Some(cluster));
    if let (Some(only), None) = (own.next(), own.next()) {
        return Some(Arc::clone(only.as_arc()));
    }
    let has_left = |name: &Name| {
        cluster_of(name) != Some(cluster) && state.former_nodes_named(name).any(|it| it.cluster == *cluster)
    };
    let labelled =
        Name::new(labels.get("cluster")).ok().filter(|it| state.object(Kind::Cluster, it).is_some());
    let home = labelled.as_ref().or_else(|| named.iter().find_map(cluster_of));
    let is_of_other =
        scope == QueryScope::All && home.is_some_and(|home| home != cluster && job.covers(home));
    (!is_of_other && !named.iter().any(has_left)).then(|| cluster_place(cluster.as_str()).into())
}

/// The nodes that a result may mean. Prometheus's users write `by (instance)`, so that counts, too.
fn nodes_named(state: &State, labels: &Labels) -> BTreeSet<Name> {
    if !labels.get("node").is_empty() {
        return Name::new(labels.get("node")).into_iter().collect();
    }
    let instance = labels.get("instance");
    let host =
        instance.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(instance, |it| it.0);
    let at_host = state.nodes_at_host(host.trim_matches(['[', ']'])).take(NAMESAKES_MAX).cloned();
    Name::new(host).into_iter().chain(at_host).collect()
}

/// The labels that only repeat the place are left out. The others become the instance: the value of one, or all as a selector.
fn key(place: Arc<str>, cluster: &Name, labels: &Labels) -> Key {
    let is_of_node = cluster_of_place(&place).is_none();
    let jvm = Name::new(labels.get("jvm")).ok().filter(|_| is_of_node);
    let rest = labels.filter(|name| match name {
        NAME => false,
        "node" => !is_of_node,
        "cluster" => !is_of_node && labels.get(name) != cluster.as_str(),
        "instance" => labels.get(name) != &*place,
        "jvm" => jvm.is_none(),
        _ => true,
    });
    let instance = match rest.iter().collect::<Vec<_>>()[..] {
        [] => None,
        [(_, alone)] => Some(instance_name(alone)),
        _ => Some(instance_name(&rest.to_string())),
    };
    (place, jvm.map(|jvm| Arc::clone(jvm.as_arc())), instance.map(Into::into))
}

/// Gives `default` once to each series that has left the result, and to the cluster whenever there is no result.
fn fill_in(
    handle: &Handle,
    job: &Job,
    cluster: &Name,
    tick: Timestamp,
    default: f64,
    values: &mut BTreeMap<Key, f64>,
) {
    let own: Arc<str> = cluster_place(cluster.as_str()).into();
    let stand_in = KeyRef { counter: job.counter.as_str(), node: &own, jvm: None, instance: None };
    let last = handle.read(|state| state.series().id(stand_in).and_then(|id| state.series().latest(id)));
    if values.is_empty() {
        values.insert((Arc::clone(&own), None, None), default);
    } else if last
        .is_some_and(|(at, value)| value == default && tick.since(Timestamp(at)) <= job.interval * ENDED_FOR)
    {
        // It gets no more samples now, and must not keep a trigger firing.
        values.entry((Arc::clone(&own), None, None)).or_insert(STALE);
    }
    let mut places: BTreeSet<Arc<str>> =
        handle.read(|state| state.nodes_of(cluster).map(|node| Arc::clone(node.as_arc())).collect());
    places.insert(own);
    for some in places.into_iter().collect::<Vec<_>>().chunks(AT_ONCE) {
        handle.read(|state| {
            let store = state.series();
            let ids = some.iter().flat_map(|place| store.of_counter_on(job.counter.as_str(), place));
            let others = ids.filter(|id| store.latest(*id).is_some_and(|(_, value)| value != default));
            for key in
                others.filter_map(|id| store.key(id)).filter(|key| !key.is_labelled() && !key.is_set_aside())
            {
                values
                    .entry((Arc::clone(&key.node), key.jvm.clone(), key.instance.clone()))
                    .or_insert(default);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_labels_that_tell_results_apart_become_the_instance() {
        for (place, labels, expected) in [
            ("a", "__name__=m node=a cluster=web instance=a", "- -"),
            ("a", "node=a mountpoint=/var", "- /var"),
            ("a", "node=a jvm=app mode=idle job=x", r#"app {job="x", mode="idle"}"#),
            ("~web", "cluster=web", "- -"),
            ("~web", "node=mq1 cluster=mq jvm=app", r#"- {cluster="mq", jvm="app", node="mq1"}"#),
        ] {
            let labels = Labels::new(labels.split(' ').map(|pair| pair.split_once('=').unwrap()));
            let (_, jvm, instance) = key(place.into(), &Name::new("web").unwrap(), &labels);
            assert_eq!(
                format!("{} {}", jvm.as_deref().unwrap_or("-"), instance.as_deref().unwrap_or("-")),
                expected
            );
        }
    }
}
