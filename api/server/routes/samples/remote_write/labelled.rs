//! Decides where counters of type `remote-write` store the incoming series, and forwards these series.

use std::borrow::Cow;
use std::net::IpAddr;
use std::sync::Arc;

use rscaler_command::{Command, SampleBatch};
use rscaler_forward::{Batch, Route, Source, has_valid_names};
use rscaler_labels::LabelsRef;
use rscaler_model::{ClusterSelector, Counter, CounterSource, Kind, MetricMetadata, Name};
use rscaler_series::KeyRef;
use rscaler_series::labelled::{SET_BYTES_MAX, read_set, write_set, write_target};
use rscaler_state::State;

use super::decode::{DecodedRequest, Origin};
use super::relabelled::Relabelled;
use super::wire::Sample;
use super::{LookupContext, NotStored, WriteSummary, look_up, own_node, split_port};
use crate::request::Request;
use crate::routes::samples::write::{NOTHING, add};
use rscaler_access::PUSH;
use rscaler_access::caller::Caller;
use rscaler_types::{Problem, SamplesPushed};

/// Samples of an agent that is neither catching up nor has a wrong clock are younger than this.
const AGENT_DELAY_MS: u64 = 600_000;
const NO_COUNTER: &str = "there is no counter of type remote-write";
const UNCOVERED: &str = "no counter of type remote-write covers the cluster of its host";
const HOSTLESS: &str =
    "the series belongs to no host, and no counter of type remote-write covers all clusters";
const DROPPED: &str = "`metric_relabel_configs` drops it";
const AHEAD: &str = "samples are more than 5 minutes ahead of the control plane's clock: set the clock of the machine that measures";

/// Where the series of an origin are stored.
struct ResolvedTarget {
    /// The node and its cluster.
    node: Option<(Name, Name)>,
    /// The hostname of the host in `node`.
    hostname: String,
    target: String,
    /// The labels `node` and `cluster` as they were sent, under other names, if they differ from those of the node.
    exported: Vec<(&'static str, String)>,
}

fn resolve_target(
    state: &State,
    context @ (caller, _): LookupContext<'_>,
    origin: &Origin<String>,
) -> Result<ResolvedTarget, &'static str> {
    let Origin { cluster, instance, job, node, host } = origin.as_strs();
    let address = split_port(instance).0;
    let mut found = Err("it has none of the labels `node`, `instance` and `host`");
    for host in [node, address, host].into_iter().filter(|host| !host.is_empty()) {
        found = found.or_else(|_| {
            let (name, own) = own_node(state, context, host)?;
            // Don't match the host if the series belongs to another cluster. Otherwise the admin of a cluster could name a host so that it
            // gets that cluster's series.
            let is_named = Name::new(cluster)
                .is_ok_and(|name| name != own && state.object(Kind::Cluster, &name).is_some());
            let mut same_hostname = state.nodes_at_host(host).filter_map(|other| state.node(other));
            if is_named || host != node && same_hostname.any(|other| other.cluster != own) {
                return Err("its labels fit more than one cluster");
            }
            Ok((name, own))
        });
    }
    let mut labels = vec![("instance", instance), ("job", job)];
    let mut exported = Vec::new();
    match &found {
        Ok((own_node, own_cluster)) => {
            let sent = [("exported_node", node, own_node), ("exported_cluster", cluster, own_cluster)];
            let others = sent.into_iter().filter(|(_, sent, own)| !sent.is_empty() && *sent != own.as_str());
            exported.extend(others.map(|(name, sent, _)| (name, sent.to_string())));
        }
        Err(_) if caller.has(PUSH) => labels.extend([("node", node), ("cluster", cluster)]),
        Err(why) => return Err(why),
    }
    let mut target = String::new();
    write_target(&mut labels, &mut target);
    let node = found.ok();
    let host = node.as_ref().and_then(|(name, _)| state.node(name));
    let hostname = host.map(|host| host.hostname.clone()).unwrap_or_default();
    Ok(ResolvedTarget { node, hostname, target, exported })
}

/// A series of the request, with the counter that accepts it.
pub(super) struct SeriesToStore<'a> {
    /// The index of the series in its request.
    pub(super) position: usize,
    /// The index of the counter in [`RemoteWriteCounters`].
    counter_index: usize,
    counter: &'a Name,
    resolved: &'a ResolvedTarget,
    set: Cow<'a, str>,
    pub(super) samples: &'a [Sample],
    /// Whether the peers store the series. Otherwise it is only forwarded.
    pub(super) is_kept: bool,
}

impl SeriesToStore<'_> {
    fn source(&self) -> Source<'_> {
        let (node, cluster) =
            self.resolved.node.as_ref().map_or(("", ""), |(node, cluster)| (node.as_str(), cluster.as_str()));
        Source { node, cluster, target: &self.resolved.target }
    }

    pub(super) fn key(&self) -> KeyRef<'_> {
        let node = self.resolved.node.as_ref().map_or("", |(node, _)| node.as_str());
        KeyRef::labelled(self.counter.as_str(), node, &self.resolved.target, &self.set)
    }
}

/// The counters of type `remote-write`, and what the state says about one request.
pub(super) struct RemoteWriteCounters {
    counters: Vec<(Name, Arc<Counter>)>,
    /// The forwarding route of each counter, if it has one.
    routes: Vec<Option<Arc<Route>>>,
    /// For each metric, the counters that keep it.
    counters_by_metric: Vec<Vec<usize>>,
    /// For each origin, where its series are stored, or why they can't be.
    targets: Vec<Result<ResolvedTarget, &'static str>>,
    /// For each counter with `metric_relabel_configs`: what they make of the request, and the targets of the resulting origins.
    relabelled: Vec<Option<(Relabelled, Vec<Result<ResolvedTarget, &'static str>>)>>,
}

/// Why a counter does not take a series.
enum Refusal {
    Dropped,
    /// The series belongs to none of the counter's clusters.
    NotCovered(NotStored),
    /// The labels that it would get can't be stored.
    InvalidLabels(&'static str),
}

/// Whether a counter covers the cluster of a series. A series without a host is covered only by a counter for all clusters.
fn covers(counter: &Counter, resolved: Option<&ResolvedTarget>) -> bool {
    match resolved.and_then(|resolved| resolved.node.as_ref()) {
        Some((_, cluster)) => counter.covers(cluster),
        None => counter.clusters.contains(&ClusterSelector::All),
    }
}

fn keeps(counter: &Counter, metric: &str) -> bool {
    counter.filter().is_some_and(|filter| filter.accepts(metric))
}

impl RemoteWriteCounters {
    /// Collects the counters of type `remote-write` for a request.
    pub(super) fn of(request: &Request, caller: &Caller, sent: &DecodedRequest) -> RemoteWriteCounters {
        let handle = request.ctx.handle();
        let counters = handle
            .read(|state| super::counters(state, |source| matches!(source, CounterSource::RemoteWrite(_))));
        let context = (caller, request.ctx.guessed_names());
        let resolve_all = |origins: &[Origin<String>]| {
            look_up(handle, origins, |state, origin| resolve_target(state, context, origin))
        };
        let mut relabelled = Vec::with_capacity(counters.len());
        for (_, counter) in &counters {
            let result = counter.filter().and_then(|filter| Relabelled::of(filter, sent));
            relabelled.push(result.map(|result| {
                let targets = resolve_all(&result.origins);
                (result, targets)
            }));
        }
        RemoteWriteCounters {
            relabelled,
            routes: counters.iter().map(|(counter, _)| request.ctx.forwarder()?.route(counter)).collect(),
            counters_by_metric: sent
                .metrics
                .iter()
                .map(|metric| counters_keeping(&counters, metric))
                .collect(),
            targets: resolve_all(&sent.origins),
            counters,
        }
    }

    pub(super) fn want(&self, metric: usize) -> bool {
        !self.counters_by_metric[metric].is_empty()
    }

    /// Says why the request has series that no counter stores, whatever their metrics are. What a filter leaves out is not meant here,
    /// because a person has chosen that.
    pub(super) fn uncovered(&self, sent: &DecodedRequest) -> Option<String> {
        let first = sent.series.first()?;
        if self.counters.is_empty() {
            return Some(format!("`{:.80}`: {NO_COUNTER}", sent.metrics[first.metric]));
        }
        let mut hosts = self.targets.iter().flatten().filter_map(|resolved| resolved.node.as_ref());
        let (node, cluster) =
            hosts.find(|(_, cluster)| !self.counters.iter().any(|(_, counter)| counter.covers(cluster)))?;
        Some(format!("no counter of type remote-write covers cluster `{cluster}` of host `{node}`"))
    }

    /// Returns the series that are stored or forwarded. The samples of all series that are not stored are counted in the summary.
    pub(super) fn place<'a>(
        &'a self,
        sent: &'a DecodedRequest,
        now_ms: i64,
        summary: &mut WriteSummary,
    ) -> Vec<SeriesToStore<'a>> {
        let mut placed = Vec::with_capacity(sent.series.len());
        for (position, series) in sent.series.iter().enumerate() {
            let metric = &sent.metrics[series.metric];
            let count = sent.samples(series).len() as u32;
            if !self.want(series.metric) {
                let why =
                    if self.counters.is_empty() { NO_COUNTER } else { "`keep` or `drop` leaves it out" };
                summary.skip(count, || format!("`{metric:.80}`: {why}"));
                continue;
            }
            let describe =
                |why| format!("`{metric:.80}` of `{:.80}`: {why}", sent.origins[series.origin].instance);
            match self.place_one(sent, position, summary) {
                Ok(place) => {
                    if !place.is_kept {
                        add(&mut summary.total, only_forwarded(now_ms, &place.set, place.samples));
                    }
                    placed.push(place);
                }
                Err(NotStored::Unwanted(why)) => summary.skip(count, || describe(why)),
                Err(NotStored::Invalid(why)) => summary.lose(count, || describe(why)),
            }
        }
        placed
    }

    /// Gives a series to the first counter that keeps it and covers its cluster. Relabelling rules can move any series to a counter's own
    /// hosts. So a counter that gets the series only through such rules gives way to one that matches it as it was sent.
    fn place_one<'a>(
        &'a self,
        sent: &'a DecodedRequest,
        position: usize,
        summary: &mut WriteSummary,
    ) -> Result<SeriesToStore<'a>, NotStored> {
        let series = &sent.series[position];
        let sender = self.targets[series.origin].as_ref().ok();
        let mut why = NotStored::Unwanted(DROPPED);
        let mut invalid_labels = None;
        let mut fallback: Option<SeriesToStore<'a>> = None;
        for &counter_index in &self.counters_by_metric[series.metric] {
            let covers_sender = covers(&self.counters[counter_index].1, sender);
            let place = match self.offer(sent, position, counter_index) {
                Ok(place) => place,
                Err(Refusal::Dropped) => continue,
                Err(Refusal::NotCovered(reason)) => {
                    why = reason;
                    continue;
                }
                Err(Refusal::InvalidLabels(reason)) if covers_sender => {
                    return fallback.ok_or(NotStored::Invalid(reason));
                }
                Err(Refusal::InvalidLabels(reason)) => {
                    invalid_labels = invalid_labels.or(Some(reason));
                    continue;
                }
            };
            // Any counter may take a series that was sent without a host, because no cluster loses it.
            let is_hostless = sender.is_none_or(|sender| sender.node.is_none());
            let has_claim = covers_sender || is_hostless || self.names_host(sent, position, place.resolved);
            match &fallback {
                None if has_claim => return Ok(place),
                None => fallback = Some(place),
                // The earlier counter also covers this host, so its match takes the series from no other cluster.
                Some(first) if covers(&self.counters[first.counter_index].1, Some(place.resolved)) => {
                    if has_claim {
                        break;
                    }
                }
                Some(first) if has_claim => {
                    summary.note_conflict(place.counter, first.counter);
                    return Ok(place);
                }
                Some(first) => summary.note_conflict(first.counter, place.counter),
            }
        }
        fallback.ok_or(invalid_labels.map_or(why, NotStored::Invalid))
    }

    /// Where one counter would store a series.
    fn offer<'a>(
        &'a self,
        sent: &'a DecodedRequest,
        position: usize,
        counter_index: usize,
    ) -> Result<SeriesToStore<'a>, Refusal> {
        let series = &sent.series[position];
        let (resolved, set) = match &self.relabelled[counter_index] {
            Some((relabelled, targets)) => match &relabelled.series[position] {
                Some(Ok((origin, set))) => (&targets[*origin], set.as_str()),
                Some(Err(why)) => return Err(Refusal::InvalidLabels(why)),
                None => return Err(Refusal::Dropped),
            },
            None => (&self.targets[series.origin], sent.set(series)),
        };
        let resolved = resolved.as_ref().map_err(|&why| Refusal::NotCovered(NotStored::Invalid(why)))?;
        let (name, counter) = &self.counters[counter_index];
        if !covers(counter, Some(resolved)) {
            let why = if resolved.node.is_some() {
                NotStored::Unwanted(UNCOVERED)
            } else {
                NotStored::Invalid(HOSTLESS)
            };
            return Err(Refusal::NotCovered(why));
        }
        let is_kept = self.routes[counter_index].as_ref().is_none_or(|route| route.keeps(read_set(set).0));
        let set = resolved.set_of(set).map_err(Refusal::InvalidLabels)?;
        Ok(SeriesToStore {
            position,
            counter_index,
            counter: name,
            resolved,
            set,
            samples: sent.samples(series),
            is_kept,
        })
    }

    /// Whether the sender itself has named the host of `resolved` in a label.
    fn names_host(&self, sent: &DecodedRequest, position: usize, resolved: &ResolvedTarget) -> bool {
        let series = &sent.series[position];
        // Ignore the label `job`. Many hosts share one job, so a host that is named after it would get the series of them all.
        let Origin { instance, node, host, .. } = &sent.origins[series.origin];
        [instance, node, host].iter().any(|value| resolved.is_named_in(value))
            || read_set(sent.set(series)).1.iter().any(|(_, value)| resolved.is_named_in(value))
    }

    pub(super) async fn forward(&self, client: &str, now_ms: i64, placed: &[SeriesToStore<'_>]) {
        if self.routes.iter().all(Option::is_none) {
            return;
        }
        for some in placed.chunks(SampleBatch::ROWS_MAX) {
            for same in some.chunk_by(|one, next| one.counter_index == next.counter_index) {
                let Some(route) = &self.routes[same[0].counter_index] else { continue };
                let mut batch = Batch::new(now_ms, AGENT_DELAY_MS).sent_by(client);
                for place in same {
                    batch.add(
                        place.source(),
                        &place.set,
                        place.samples.iter().map(|sample| (sample.at, sample.value)),
                    );
                }
                route.send(&batch);
            }
            tokio::task::yield_now().await;
        }
    }

    /// Stores the metric descriptions that are missing. One command for each request is enough, because agents send their descriptions
    /// again. Descriptions apply to all clusters, so the caller needs the right for all.
    pub(super) async fn describe(
        &self,
        request: &Request,
        sent: &DecodedRequest,
        part: u32,
    ) -> Result<(), Problem> {
        if sent.rest.metadata.is_empty() || !request.caller()?.has(PUSH) {
            return Ok(());
        }
        for (name, counter) in &self.counters {
            let kept: Vec<_> =
                sent.rest.metadata.iter().filter(|metadata| keeps(counter, &metadata.metric)).collect();
            let metrics: Vec<_> = request.ctx.handle().read(|state| {
                let missing = kept.iter().filter(|metadata| state.wants_metadata(name, &metadata.metric));
                missing.take(MetricMetadata::AT_ONCE_MAX).map(|metadata| metadata.shortened()).collect()
            });
            if !metrics.is_empty() {
                request.submit(part, Command::DescribeMetrics { counter: name.clone(), metrics }).await?;
                break;
            }
        }
        Ok(())
    }
}

/// The positions of the counters that keep a metric.
fn counters_keeping(counters: &[(Name, Arc<Counter>)], metric: &str) -> Vec<usize> {
    (0..counters.len()).filter(|at| keeps(&counters[*at].1, metric)).collect()
}

impl ResolvedTarget {
    /// Whether a name, an address or a URL means the node.
    fn is_named_in(&self, value: &str) -> bool {
        let Some((node, _)) = &self.node else { return false };
        value.split(['/', '@']).map(|part| split_port(part).0).any(|host| {
            let short = match host.split_once('.') {
                Some((short, _)) if host.parse::<IpAddr>().is_err() => short,
                _ => host,
            };
            [host, short].iter().any(|name| {
                name.eq_ignore_ascii_case(node.as_str()) || name.eq_ignore_ascii_case(&self.hostname)
            })
        })
    }

    /// A label set with the exported labels.
    fn set_of<'a>(&self, set: &'a str) -> Result<Cow<'a, str>, &'static str> {
        if self.exported.is_empty() {
            return Ok(set.into());
        }
        let (metric, others) = read_set(set);
        let mut set = String::new();
        let exported: Vec<_> = self
            .exported
            .iter()
            .filter_map(|(name, value)| Some((unused_name(&others, name)?, value)))
            .collect();
        let exported = exported.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        write_set(metric, &mut others.iter().chain(exported).collect::<Vec<_>>(), &mut set);
        if set.len() > SET_BYTES_MAX { Err("its labels are too long") } else { Ok(set.into()) }
    }
}

/// A name that is taken gets the prefix `exported_` until it is free, as in Prometheus.
fn unused_name(taken: &LabelsRef<'_>, name: &str) -> Option<String> {
    std::iter::successors(Some(name.to_string()), |name| Some(format!("exported_{name}")))
        .find(|name| taken.get(name).is_empty())
}

fn only_forwarded(now_ms: i64, set: &str, samples: &[Sample]) -> SamplesPushed {
    if !has_valid_names(set) {
        let why = format!(
            "`{:.80}`: two of its labels get the same name when they are escaped for a remote store",
            read_set(set).0
        );
        return SamplesPushed { dropped: samples.len() as u32, not_kept: Some(why), ..NOTHING };
    }
    let dropped =
        samples.iter().filter(|sample| sample.at > now_ms + rscaler_series::FUTURE_MS).count() as u32;
    let too_far_ahead = (dropped > 0).then(|| AHEAD.to_string());
    SamplesPushed { accepted: samples.len() as u32 - dropped, dropped, too_far_ahead, ..NOTHING }
}
