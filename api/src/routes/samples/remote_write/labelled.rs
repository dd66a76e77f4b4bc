//! Stores series as they come, for counters of type `remote-write`.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use foldhash::fast::RandomState;
use rscaler_command::{Command, Reply, RowSeries, SampleBatch, SampleRow, SampleSource};
use rscaler_forward::{Batch, Route, Source, has_valid_names};
use rscaler_labels::NAME;
use rscaler_model::{ClusterSelector, Counter, Kind, MetricMetadata, Name};
use rscaler_series::KeyRef;
use rscaler_series::labelled::{
    SET_BYTES_MAX, TARGET_BYTES_MAX, TargetSeries, read_set, write_set, write_target,
};
use rscaler_state::State;

use super::wire::{self, Label, Rest, Utf8};
use super::{NOTHING, Numbered, Stored, add, count_repeated, look_up, own_node, split_port};
use crate::request::Request;
use rscaler_access::OPERATE;
use rscaler_access::caller::Caller;
use rscaler_types::{Problem, SamplesPushed};

/// Tells the commands here from those of push counters in the same request.
const FIRST_PART: u32 = 1 << 16;
/// Samples of an agent that is neither catching up nor has a wrong clock are younger than this.
const AGENT_DELAY_MS: u64 = 600_000;
const UNCOVERED: &str = "no counter of type remote-write covers the cluster of its node";
const AHEAD: &str = "samples are more than 5 minutes ahead of the control plane's clock: set the clock of the machine that measures";

/// The labels that tell where a series comes from: `cluster`, `instance`, `job`, `node` and `host`.
type Origin<T> = [T; 5];

/// A request in our words. Each metric and origin is listed, and looked up, only once.
pub(super) struct Sent {
    counters: Vec<(Name, Arc<Counter>)>,
    /// For each metric, the counters that keep it.
    keepers: Vec<Vec<usize>>,
    origins: Vec<Origin<String>>,
    series: Vec<Series>,
    /// The label sets of all series.
    sets: String,
    rest: Rest,
    /// The samples of series that can't be stored whoever sends them.
    malformed: SamplesPushed,
}

/// Its numbers are indexes into the lists of [`Sent`].
struct Series {
    metric: usize,
    origin: usize,
    set: Range<usize>,
    samples: Range<usize>,
}

impl Sent {
    /// About how much memory the request takes until its samples are stored.
    pub(super) fn bytes(&self) -> usize {
        let origins = self.origins.iter().flatten().map(|text| size_of::<String>() + 2 * text.len());
        origins.sum::<usize>() + 2 * self.sets.len() + (self.series.len() + self.rest.samples.len()) * 64
    }
}

pub(super) fn decode(plain: &[u8], counters: Vec<(Name, Arc<Counter>)>) -> Result<Sent, Problem> {
    let (mut metrics, mut origins) =
        (Numbered::default(), HashMap::<Origin<&str>, usize, RandomState>::default());
    let (mut series, mut sets, mut others, mut malformed) = (
        Vec::with_capacity(SampleBatch::ROWS_MAX),
        String::with_capacity(plain.len() / 2),
        Vec::new(),
        NOTHING,
    );
    let is_wanted =
        |metric: &[u8]| counters.iter().any(|(_, it)| keeps(it, &String::from_utf8_lossy(metric)));
    // The series of a scrape follow each other.
    let mut last_origin: Option<(Origin<&str>, usize)> = None;
    let rest = wire::read(plain, |labels, samples| {
        let from = sets.len();
        let written = split(labels, &Utf8::of(plain, labels), &mut others).and_then(|(metric, origin)| {
            write_set(metric, &mut others, &mut sets);
            let fits = sets.len() - from <= SET_BYTES_MAX
                && origin.iter().map(|value| value.len() + 12).sum::<usize>() <= TARGET_BYTES_MAX;
            if fits { Ok((metric, origin)) } else { Err(format!("`{metric:.80}`: its labels are too long")) }
        });
        match written {
            Ok((metric, origin)) => {
                let next = origins.len();
                let (_, origin) = match last_origin {
                    Some(last @ (same, _)) if same == origin => last,
                    _ => *last_origin.insert((origin, *origins.entry(origin).or_insert(next))),
                };
                let metric = metrics.number(metric.as_bytes());
                series.push(Series { metric, origin, set: from..sets.len(), samples });
            }
            Err(why) => {
                sets.truncate(from);
                if labels.iter().any(|(name, metric)| *name == NAME.as_bytes() && !is_wanted(metric)) {
                    return;
                }
                malformed.dropped += samples.len() as u32;
                malformed.not_kept.get_or_insert(why);
            }
        }
    })?;
    for (metric, count) in rest.histograms.iter().filter(|(metric, _)| is_wanted(metric.as_bytes())) {
        malformed.dropped += count;
        let why = || format!("`{metric:.80}`: native histograms are not supported: send classic ones");
        malformed.not_kept.get_or_insert_with(why);
    }
    let keepers = |metric: &[u8]| {
        let metric = String::from_utf8_lossy(metric);
        (0..counters.len()).filter(|at| keeps(&counters[*at].1, &metric)).collect()
    };
    let keepers = metrics.all.into_iter().map(keepers).collect();
    let mut listed = vec![Origin::default(); origins.len()];
    origins.into_iter().for_each(|(origin, at)| listed[at] = origin.map(String::from));
    Ok(Sent { counters, keepers, origins: listed, series, sets, rest, malformed })
}

fn keeps(counter: &Counter, metric: &str) -> bool {
    counter.filter().is_some_and(|filter| filter.accepts(metric))
}

/// Returns the metric and the origin of a series, and puts the labels of its label set into `others`.
fn split<'a>(
    labels: &[Label<'a>],
    utf8: &Utf8<'a>,
    others: &mut Vec<(&'a str, &'a str)>,
) -> Result<(&'a str, Origin<&'a str>), String> {
    let (mut metric, mut origin, mut is_sorted) = ("", Origin::default(), true);
    others.clear();
    for (position, (name, value)) in labels.iter().enumerate() {
        let (Some(name), Some(value)) = (utf8.text(name), utf8.text(value)) else {
            return Err(format!("a label of `{metric:.80}` is not UTF-8"));
        };
        // Senders sort the labels, so that the search is seldom needed.
        is_sorted &= position == 0 || labels[position - 1].0 < name.as_bytes();
        if name.is_empty()
            || !is_sorted && labels[..position].iter().any(|(other, _)| *other == name.as_bytes())
        {
            return Err(format!("`{metric:.80}` has a label without a name, or two with the same"));
        }
        let [cluster, instance, job, node, host] = &mut origin;
        match name {
            NAME => metric = value,
            "cluster" => *cluster = value,
            "instance" => *instance = value,
            "job" => *job = value,
            "node" => *node = value,
            "host" => {
                *host = value;
                others.push((name, value));
            }
            _ => others.push((name, value)),
        }
    }
    if metric.is_empty() || metric.contains('\0') {
        return Err("a series has no valid `__name__`".to_string());
    }
    Ok((metric, origin))
}

/// Where the series of an origin are stored.
struct Home {
    /// The node and its cluster.
    node: Option<(Name, Name)>,
    target: String,
    /// The labels `node` and `cluster` as they were sent, under other names, if they differ from those of the node.
    exported: Vec<(&'static str, String)>,
}

fn home(state: &State, caller: &Caller, origin: &Origin<String>) -> Result<Home, &'static str> {
    let [cluster, instance, job, node, host] = origin.each_ref().map(String::as_str);
    let address = str::from_utf8(split_port(instance.as_bytes()).0).unwrap_or_default();
    let mut found = Err("it has none of the labels `node`, `instance` and `host`");
    for host in [node, address, host].into_iter().filter(|host| !host.is_empty()) {
        found = found.or_else(|_| {
            let (name, own) = own_node(state, caller, host)?;
            // Otherwise the admin of a cluster could name a node so that it gets the series of another cluster.
            let is_named =
                Name::new(cluster).is_ok_and(|it| it != own && state.object(Kind::Cluster, &it).is_some());
            let mut namesakes = state.nodes_at_host(host).filter_map(|other| state.node(other));
            if is_named || host != node && namesakes.any(|other| other.cluster != own) {
                return Err("its labels fit more than one cluster");
            }
            Ok((name, own))
        });
    }
    let (mut labels, mut exported) = (vec![("instance", instance), ("job", job)], Vec::new());
    match &found {
        Ok((own_node, own_cluster)) => {
            let sent = [("exported_node", node, own_node), ("exported_cluster", cluster, own_cluster)];
            let others = sent.into_iter().filter(|(_, sent, own)| !sent.is_empty() && *sent != own.as_str());
            exported.extend(others.map(|(name, sent, _)| (name, sent.to_string())));
        }
        Err(_) if caller.has(OPERATE) => labels.extend([("node", node), ("cluster", cluster)]),
        Err(why) => return Err(why),
    }
    let mut target = String::new();
    write_target(&mut labels, &mut target);
    Ok(Home { node: found.ok(), target, exported })
}

/// A series that is to be stored.
#[derive(Clone)]
struct Placed<'a> {
    counter: &'a Name,
    /// The index of the counter in [`Sent`].
    taker: usize,
    home: &'a Home,
    set: std::borrow::Cow<'a, str>,
}

impl Placed<'_> {
    fn source(&self) -> Source<'_> {
        let (node, cluster) =
            self.home.node.as_ref().map_or(("", ""), |(node, cluster)| (node.as_str(), cluster.as_str()));
        Source { node, cluster, target: &self.home.target }
    }

    fn key(&self) -> KeyRef<'_> {
        let node = self.home.node.as_ref().map_or("", |(node, _)| node.as_str());
        KeyRef {
            counter: self.counter.as_str(),
            node,
            jvm: Some(&self.home.target),
            instance: Some(&self.set),
        }
    }
}

impl Sent {
    fn place<'a>(&'a self, series: &Series, home: &'a Home) -> Result<Placed<'a>, &'static str> {
        let covers = |counter: &Counter| match &home.node {
            Some((_, cluster)) => counter.covers(cluster),
            None => counter.clusters.contains(&ClusterSelector::All),
        };
        let mut keepers = self.keepers[series.metric].iter().map(|at| (*at, &self.counters[*at]));
        let (taker, (counter, _)) =
            keepers.find(|(_, (_, counter))| covers(counter)).ok_or(match home.node {
                Some(_) => UNCOVERED,
                None => "it is of no node, and no counter of type remote-write covers all clusters",
            })?;
        let set = &self.sets[series.set.clone()];
        if home.exported.is_empty() {
            return Ok(Placed { counter, taker, home, set: set.into() });
        }
        let ((metric, others), mut set) = (read_set(set), String::new());
        // Names that are taken get the prefix again, as in Prometheus.
        let free = |name: &str| {
            std::iter::successors(Some(name.to_string()), |name| Some(format!("exported_{name}")))
                .find(|name| others.get(name).is_empty())
        };
        let exported: Vec<_> =
            home.exported.iter().filter_map(|(name, value)| Some((free(name)?, value))).collect();
        let exported = exported.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        write_set(metric, &mut others.iter().chain(exported).collect::<Vec<_>>(), &mut set);
        if set.len() > SET_BYTES_MAX {
            Err("its labels are too long")
        } else {
            Ok(Placed { counter, taker, home, set: set.into() })
        }
    }
}

pub(super) async fn store(request: &Request, sent: &Sent) -> Result<Stored, Problem> {
    let (caller, handle) = (request.caller()?, request.ctx.handle());
    let homes = look_up(handle, &sent.origins, |state, origin| home(state, caller, origin));
    let mut stored =
        Stored { total: sent.malformed.clone(), repeated: 0, unwanted_samples: 0, unwanted: None };
    let (mut placed, mut rows) =
        (Vec::with_capacity(sent.series.len()), Vec::with_capacity(sent.rest.samples.len()));
    let now_ms = request.ctx.now().0;
    let route = |(counter, _): &(Name, _)| request.ctx.forwarder()?.route(counter);
    let (routes, mut forwarded): (Vec<_>, _) = (sent.counters.iter().map(route).collect(), Vec::new());
    for series in &sent.series {
        let metric = || read_set(&sent.sets[series.set.clone()]).0;
        let count = series.samples.len() as u32;
        if sent.keepers[series.metric].is_empty() {
            (stored.total.dropped, stored.unwanted_samples) =
                (stored.total.dropped + count, stored.unwanted_samples + count);
            stored
                .unwanted
                .get_or_insert_with(|| format!("`{:.80}`: `keep` or `drop` leaves it out", metric()));
            continue;
        }
        match homes[series.origin].as_ref().map_err(|why| *why).and_then(|home| sent.place(series, home)) {
            Ok(place) => {
                if let Some(route) = &routes[place.taker] {
                    let samples = &sent.rest.samples[series.samples.clone()];
                    forwarded.push((place.clone(), samples));
                    if !route.keeps(metric()) {
                        add(&mut stored.total, only_forwarded(now_ms, &place.set, samples));
                        continue;
                    }
                }
                rows.extend(
                    sent.rest.samples[series.samples.clone()].iter().map(|sample| (placed.len(), sample)),
                );
                placed.push(place);
            }
            Err(why) => {
                stored.total.dropped += count;
                let instance = &sent.origins[series.origin][1];
                stored.unwanted_samples += if why == UNCOVERED { count } else { 0 };
                let reason = if why == UNCOVERED { &mut stored.unwanted } else { &mut stored.total.not_kept };
                reason.get_or_insert_with(|| format!("`{:.80}` of `{instance:.80}`: {why}", metric()));
            }
        }
    }
    // Otherwise a later batch, or a later sample of a series, could come too late.
    rows.sort_by_key(|(_, sample)| sample.at);
    let (mut rest, mut part) = (rows.as_slice(), FIRST_PART);
    while !rest.is_empty() {
        let batch = handle.read(|state| batch(state, &placed, rest));
        let some;
        (some, rest) = rest.split_at(batch.rows.len());
        let total = submit(request, part, batch).await?;
        let sent = some.iter().map(|(at, sample)| (placed[*at].key(), sample.at, sample.value));
        stored.repeated += count_repeated(handle, &total, sent);
        add(&mut stored.total, total);
        part += 1;
    }
    describe(request, sent, part).await?;
    // This comes last: after an error the agent repeats its request, and the stores would get it twice.
    forward(&caller.actor.to_string(), now_ms, &routes, &forwarded).await;
    Ok(stored)
}

fn only_forwarded(now_ms: i64, set: &str, samples: &[wire::Sample]) -> SamplesPushed {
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

async fn forward(
    client: &str,
    now_ms: i64,
    routes: &[Option<Arc<Route>>],
    all: &[(Placed<'_>, &[wire::Sample])],
) {
    for some in all.chunks(SampleBatch::ROWS_MAX) {
        for same in some.chunk_by(|(one, _), (next, _)| one.taker == next.taker) {
            let mut batch = Batch::new(now_ms, AGENT_DELAY_MS).sent_by(client);
            for (place, samples) in same {
                batch.add(place.source(), &place.set, samples.iter().map(|sample| (sample.at, sample.value)));
            }
            routes[same[0].0.taker].iter().for_each(|route| route.send(&batch));
        }
        tokio::task::yield_now().await;
    }
}

/// As many of the rows as fit into one command.
fn batch(state: &State, placed: &[Placed<'_>], rows: &[(usize, &wire::Sample)]) -> SampleBatch {
    let mut batch = SampleBatch {
        source: SampleSource::Push,
        keys: Vec::new(),
        rows: Vec::with_capacity(rows.len().min(SampleBatch::ROWS_MAX)),
    };
    let mut last: Option<(&Placed<'_>, TargetSeries<'_>)> = None;
    let (mut new, mut key_bytes) = (HashMap::<usize, u32, RandomState>::default(), 0);
    for (at, sample) in rows.iter().take(SampleBatch::ROWS_MAX) {
        let place = &placed[*at];
        last.take_if(|(last, _)| !std::ptr::eq(last.home, place.home) || last.taker != place.taker);
        let (_, of_target) = last.get_or_insert_with(|| (place, state.series().target_series(place.key())));
        let series = of_target.id(&place.set).map(RowSeries::Known).unwrap_or_else(|| {
            RowSeries::New(*new.entry(*at).or_insert_with(|| {
                key_bytes += place.home.target.len() + place.set.len();
                batch.keys.push(place.key().to_key());
                batch.keys.len() as u32 - 1
            }))
        });
        batch.rows.push(SampleRow { series, at: sample.at, value: sample.value });
        if key_bytes >= SampleBatch::KEY_BYTES_MAX {
            break;
        }
    }
    batch
}

async fn submit(request: &Request, part: u32, batch: SampleBatch) -> Result<SamplesPushed, Problem> {
    let latest = request.ctx.now().0.saturating_add(rscaler_series::FUTURE_MS);
    let is_ahead = batch.rows.iter().any(|row| row.at > latest);
    let Reply::Samples { accepted, dropped, full } = request.submit(part, Command::Samples(batch)).await?
    else {
        return Err(Problem::internal(&"an unexpected reply to samples"));
    };
    let late = "samples have the time of another one of their series, are too late, or are older than samples are kept";
    Ok(SamplesPushed {
        accepted,
        dropped,
        too_far_ahead: (dropped > 0 && is_ahead).then(|| AHEAD.to_string()),
        not_kept: (dropped > 0 && !is_ahead && full.is_none()).then(|| late.to_string()),
        no_new_series: full.map(|full| full.to_string()),
    })
}

/// Stores descriptions that are missing. Agents repeat theirs, so one command is enough for each request. They count for all
/// clusters, so they need the right for all.
async fn describe(request: &Request, sent: &Sent, part: u32) -> Result<(), Problem> {
    if sent.rest.metadata.is_empty() || !request.caller()?.has(OPERATE) {
        return Ok(());
    }
    for (name, counter) in &sent.counters {
        let kept: Vec<_> = sent.rest.metadata.iter().filter(|it| keeps(counter, &it.metric)).collect();
        let metrics: Vec<_> = request.ctx.handle().read(|state| {
            let missing = kept.iter().filter(|it| state.wants_metadata(name, &it.metric));
            missing.take(MetricMetadata::AT_ONCE_MAX).map(|it| it.shortened()).collect()
        });
        if !metrics.is_empty() {
            request.submit(part, Command::DescribeMetrics { counter: name.clone(), metrics }).await?;
            break;
        }
    }
    Ok(())
}
