//! Finds the `push` counters for which an agent sends a metric. Such a counter takes no samples by remote write, so its triggers would
//! go quiet unnoticed.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use rscaler_access::caller::Caller;
use rscaler_decide::hold::is_fresh;
use rscaler_model::{Counter, CounterSource, Kind, Name, Spec, Timestamp};
use rscaler_state::State;

use super::decode::{DecodedRequest, Origin};
use super::labelled::SeriesToStore;
use super::{counters, look_up, own_node, split_port};
use crate::lost_samples::{PushFault, SentForPush};
use crate::request::Request;
use crate::routes::resources::selects_metric;

/// Checks each series of a request whose metric has the name of a `push` counter. `placed` are those that `remote-write` counters take.
pub(super) fn check(
    request: &Request,
    caller: &Caller,
    sent: &DecodedRequest,
    placed: &[SeriesToStore<'_>],
) -> Vec<SentForPush> {
    let handle = request.ctx.handle();
    let all: BTreeMap<Name, Arc<Counter>> =
        handle.read(|state| counters(state, |source| *source == CounterSource::Push)).into_iter().collect();
    if all.is_empty() {
        return Vec::new();
    }
    let namesakes: Vec<_> =
        sent.metrics.iter().map(|metric| all.get_key_value(&counter_name(metric)?)).collect();
    if namesakes.iter().all(Option::is_none) {
        return Vec::new();
    }
    let context = (caller, request.ctx.guessed_names());
    let hosts = look_up(handle, &sent.origins, |state, origin| own_node(state, context, host(origin)).ok());
    let mut is_stored = vec![false; sent.series.len()];
    for place in placed {
        is_stored[place.position] = place.is_kept;
    }
    let mut readers = BTreeMap::new();
    let mut silences = BTreeMap::new();
    let mut checked = Vec::new();
    for (series, is_stored) in sent.series.iter().zip(is_stored) {
        let Some((name, counter)) = namesakes[series.metric] else { continue };
        let Some((node, cluster)) = &hosts[series.origin] else { continue };
        let check_silence = || handle.read(|state| is_silent(state, name, counter, node));
        let fault =
            if !counter.covers(cluster) || !*silences.entry((name, node)).or_insert_with(check_silence) {
                None
            } else if !is_stored {
                Some(PushFault::NotStored)
            } else {
                let find = || handle.read(|state| reader(state, name, &sent.metrics[series.metric], cluster));
                readers.entry((name, cluster)).or_insert_with(find).clone().map(PushFault::StillRead)
            };
        let identity = (&sent.origins[series.origin], sent.set(series));
        checked.push(SentForPush {
            counter: name.clone(),
            interval: counter.interval,
            series: BuildHasherDefault::<DefaultHasher>::default().hash_one(identity),
            fault,
        });
    }
    checked
}

/// The name of the `push` counter that stands for a metric. Names of counters have neither capitals nor colons.
fn counter_name(metric: &str) -> Option<Name> {
    Name::new(&metric.to_ascii_lowercase().replace(':', ".")).ok()
}

/// The name or hostname of the machine that a series comes from. Telegraf and Vector name it in `host`.
fn host(origin: &Origin<String>) -> &str {
    let Origin { instance, node, host, .. } = origin;
    if node.is_empty() { split_port(if instance.is_empty() { host } else { instance }).0 } else { node }
}

/// Whether no program pushes samples of this host to the counter.
fn is_silent(state: &State, name: &Name, counter: &Counter, node: &Name) -> bool {
    let store = state.series();
    let series = store.of_counter_on(name.as_str(), node.as_str());
    let mut newest = series.into_iter().filter_map(|id| store.latest(id));
    !newest.any(|(at, _)| is_fresh(Timestamp(at), state.clock().wall, counter.interval))
}

/// Names an object that reads the counter in this cluster, and so misses what a `remote-write` counter stores of `metric`.
fn reader(state: &State, counter: &Name, metric: &str, cluster: &Name) -> Option<String> {
    let used = (Kind::Counter, counter.clone());
    // PromQL finds the series of both counters, unless their names differ.
    let is_renamed = metric != counter.as_str();
    for kind in [Kind::Trigger, Kind::ScalingPolicy, Kind::Cluster, Kind::Counter] {
        for (name, object) in state.objects_of(kind) {
            let spec = &object.spec;
            if works_in(name, spec, cluster)
                && (spec.references().iter().any(|(referred, _)| *referred == used)
                    || is_renamed && selects_metric(name, spec, counter.as_str()))
            {
                return Some(format!("{kind} `{name}`"));
            }
        }
    }
    None
}

fn works_in(name: &Name, spec: &Spec, cluster: &Name) -> bool {
    match spec {
        Spec::Trigger(trigger) => {
            trigger.enabled && trigger.clusters().any(|own| own.is_none_or(|own| own == cluster))
        }
        Spec::ScalingPolicy(policy) => policy.cluster == *cluster,
        Spec::Counter(counter) => counter.covers(cluster),
        _ => name == cluster,
    }
}
