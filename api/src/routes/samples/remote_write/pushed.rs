//! Stores the metrics that have a counter of type `push`, under its name.

use std::borrow::Cow;
use std::fmt::Write as _;
use std::ops::Range;

use rscaler_command::SampleBatch;
use rscaler_model::{ClusterSelector, CounterSource, Name};
use rscaler_state::State;

use super::wire::{self, Label, Rest, Sample};
use super::{Found, NOTHING, Numbered, Stored, add, count_repeated, look_up, own_node, split_port};
use crate::request::Request;
use crate::routes::samples::push::{self, INSTANCE_BYTES_MAX, PushedSample, Sender};
use rscaler_types::Problem;

const UNCOVERED: &str = "the counter does not cover the cluster of this node";

/// A request in our words. Most series have only one sample, so each metric and host is listed, and looked up, only once.
#[derive(Debug)]
pub(super) struct Written {
    pub(super) metrics: Vec<String>,
    /// Names or hostnames of nodes.
    pub(super) hosts: Vec<String>,
    pub(super) series: Vec<Series>,
    samples: Vec<Sample>,
}

impl Written {
    /// About how much memory the request takes until its samples are stored.
    pub(super) fn bytes(&self) -> usize {
        let names = self.metrics.iter().chain(&self.hosts).map(|name| size_of::<String>() + name.len());
        let series =
            self.series.iter().map(|it| size_of::<Series>() + it.instance.as_ref().map_or(0, String::len));
        names.chain(series).sum::<usize>()
            + self.samples.len() * (size_of::<Sample>() + size_of::<PushedSample<'_>>())
    }
}

/// Its numbers are indexes into the lists of [`Written`].
#[derive(Debug)]
pub(super) struct Series {
    metric: usize,
    host: usize,
    pub(super) instance: Option<String>,
    samples: Range<usize>,
}

/// With `has_others`, counters of type `remote-write` get the request too, which also take series of no node.
pub(super) async fn store(request: &Request, written: &Written, has_others: bool) -> Result<Stored, Problem> {
    let (caller, handle) = (request.caller()?, request.ctx.handle());
    let counters = look_up(handle, &written.metrics, |state, metric| push_counter(state, metric));
    let nodes = look_up(handle, &written.hosts, |state, host| own_node(state, caller, host));
    let (mut total, mut repeated) = (NOTHING, 0);
    let (mut samples, mut unwanted, mut unwanted_samples) =
        (Vec::with_capacity(written.samples.len()), None, 0);
    for series in &written.series {
        match place(series, &counters[series.metric], &nodes[series.host]) {
            Ok((counter, node)) => {
                let own = &written.samples[series.samples.clone()];
                // Prometheus marks the end of a series with a NaN, so that is no loss.
                for _ in own.iter().filter(|it| it.value.is_infinite()) {
                    total.dropped += 1;
                    total
                        .not_kept
                        .get_or_insert_with(|| format!("`{counter}` of `{node}`: its value is infinite"));
                }
                let measured = own.iter().filter(|it| it.value.is_finite());
                samples.extend(measured.map(|it| PushedSample {
                    counter: counter.as_str().into(),
                    node: node.as_str().into(),
                    jvm: None,
                    instance: series.instance.as_deref().map(Cow::Borrowed),
                    t: Some(it.at),
                    v: it.value,
                }))
            }
            Err(why) => {
                total.dropped += series.samples.len() as u32;
                let (metric, host) = (&written.metrics[series.metric], &written.hosts[series.host]);
                // Most metrics of an agent have no counter. That is no mistake, and must not hide one.
                let is_wanted = counters[series.metric].is_ok()
                    && why != UNCOVERED
                    && !(has_others && nodes[series.host].is_err());
                unwanted_samples += if is_wanted { 0 } else { series.samples.len() as u32 };
                let reason = if is_wanted { &mut total.not_kept } else { &mut unwanted };
                reason.get_or_insert_with(|| format!("`{metric:.80}` of `{host:.80}`: {why}"));
            }
        }
    }
    // Otherwise a later batch, or a later sample of a series, could come too late.
    if samples.len() > SampleBatch::ROWS_MAX || written.series.iter().any(|series| series.samples.len() > 1) {
        samples.sort_by_key(|sample| sample.t);
    }
    for (part, batch) in (0..).zip(samples.chunks(SampleBatch::ROWS_MAX)) {
        let stored = push::store(request, part, batch, Sender::Agent).await?;
        let sent = batch.iter().map(|sample| (sample.key(), sample.t.unwrap_or_default(), sample.v));
        repeated += count_repeated(handle, &stored, sent);
        add(&mut total, stored);
    }
    Ok(Stored { total, repeated, unwanted_samples, unwanted })
}

pub(super) fn decode(plain: &[u8]) -> Result<Written, Problem> {
    let (mut metrics, mut hosts, mut series) = (Numbered::default(), Numbered::default(), Vec::new());
    let Rest { samples, .. } = wire::read(plain, |labels, samples| {
        let (metric, host, instance) = named(labels);
        series.push(Series { metric: metrics.number(metric), host: hosts.number(host), instance, samples });
    })?;
    Ok(Written {
        metrics: metrics
            .all
            .into_iter()
            .map(|metric| shortened(metric).to_ascii_lowercase().replace(':', "."))
            .collect(),
        hosts: hosts.all.into_iter().map(|host| shortened(host).into_owned()).collect(),
        series,
        samples,
    })
}

/// The metric, the host and the instance of a series with these labels.
fn named<'a>(labels: &mut Vec<Label<'a>>) -> (&'a [u8], &'a [u8], Option<String>) {
    labels.retain(|(_, value)| !value.is_empty());
    let metric = take(labels, b"__name__").unwrap_or_default();
    let (host, port) = match take(labels, b"node") {
        Some(node) => (node, None),
        // Telegraf and Vector name the machine in `host`.
        None => split_port(take(labels, b"instance").or_else(|| take(labels, b"host")).unwrap_or_default()),
    };
    // It tells several exporters of one job on a host apart.
    let name: &[u8] =
        if labels.iter().any(|(name, _)| *name == b"port") { b"instance_port" } else { b"port" };
    labels.extend(port.map(|port| (name, port)));
    labels.sort_unstable();
    let mut instance = String::new();
    for (name, value) in labels {
        let before = if instance.is_empty() { '{' } else { ',' };
        let is_plain = name.iter().all(|byte| byte.is_ascii_graphic() && !br#",="{}\"#.contains(byte));
        let (name, value) = (shortened(name), shortened(value));
        // Other names are quoted, so that none can pass for several labels.
        let _ = if is_plain {
            write!(instance, "{before}{name}={value:?}")
        } else {
            write!(instance, "{before}{name:?}={value:?}")
        };
        if instance.len() > INSTANCE_BYTES_MAX {
            // It is refused anyway.
            instance = "?".repeat(INSTANCE_BYTES_MAX);
            break;
        }
    }
    (metric, host, (!instance.is_empty()).then(|| instance + "}"))
}

/// Removes a label, and returns its value.
fn take<'a, const N: usize>(labels: &mut Vec<Label<'a>>, wanted: &[u8; N]) -> Option<&'a [u8]> {
    Some(labels.swap_remove(labels.iter().position(|(name, _)| *name == wanted)?).1)
}

/// A longer text is no name, host or instance.
fn shortened(text: &[u8]) -> Cow<'_, str> {
    String::from_utf8_lossy(&text[..text.len().min(300)])
}

/// The counter of a metric, with the clusters that it covers.
fn push_counter(state: &State, metric: &str) -> Found<Vec<ClusterSelector>> {
    let counter = Name::new(metric).ok().and_then(|name| Some((state.counter(&name)?, name)));
    let (definition, name) = counter
        .filter(|(it, _)| it.source == CounterSource::Push)
        .ok_or("no counter of type push has this name")?;
    Ok((name, definition.clusters.clone()))
}

/// The counter and the node of a series, or why it is left out.
fn place<'a>(
    series: &Series,
    counter: &'a Found<Vec<ClusterSelector>>,
    node: &'a Found<Name>,
) -> Result<(&'a Name, &'a Name), &'static str> {
    let (counter, clusters) = counter.as_ref().map_err(|why| *why)?;
    let (node, cluster) = node.as_ref().map_err(|why| *why)?;
    if !clusters.iter().any(|selector| selector.covers(cluster)) {
        return Err(UNCOVERED);
    }
    if series.instance.as_ref().is_some_and(|instance| instance.len() > INSTANCE_BYTES_MAX) {
        return Err("its labels take more than 200 bytes");
    }
    Ok((counter, node))
}
