//! Matches incoming metrics to the `push` counters of the same name, and decides where their series are stored.

use std::fmt::Write as _;
use std::ops::Range;
use std::sync::Arc;

use rscaler_command::UNMEASURED;
use rscaler_model::{Counter, CounterSource, Name};
use rscaler_series::KeyRef;
use rscaler_series::labelled::read_set;

use super::decode::{DecodedRequest, Origin, Series};
use super::{Found, NotStored, WriteSummary, look_up, own_node, split_port};
use crate::request::Request;
use crate::routes::samples::push::INSTANCE_BYTES_MAX;
use crate::routes::samples::write::Row;
use rscaler_access::caller::Caller;

/// The counters of type `push`, and what the state says about one request.
pub(super) struct Pushed {
    /// For each metric of the request, the counter that stores it, if there is one.
    counters: Vec<Option<(Name, Arc<Counter>)>>,
    /// For each origin of the request, its host and that host's cluster, or why its series are left out.
    nodes: Vec<Found<Name>>,
    /// The series that are stored, by their indexes, each with its part of `instances`.
    placed: Vec<(usize, Range<usize>)>,
    instances: String,
}

impl Pushed {
    /// Finds the series that `push` counters store, and counts the samples that are left out. With `has_others`, counters of type
    /// `remote-write` get the request too. They then report the unwanted samples, and also take the series that belong to no host.
    pub(super) fn of(
        request: &Request,
        caller: &Caller,
        sent: &DecodedRequest,
        has_others: bool,
        summary: &mut WriteSummary,
    ) -> Pushed {
        let handle = request.ctx.handle();
        let all = handle.read(|state| super::counters(state, |source| *source == CounterSource::Push));
        let counters: Vec<_> = sent.metrics.iter().map(|metric| counter_for(&all, metric)).collect();
        let mut pushed = Pushed { counters, nodes: Vec::new(), placed: Vec::new(), instances: String::new() };
        if has_others && pushed.counters.iter().all(Option::is_none) {
            return pushed;
        }
        pushed.nodes = look_up(handle, &sent.origins, |state, origin| {
            own_node(state, (caller, request.ctx.guessed_names()), host(origin).0)
        });
        let mut labels = Vec::new();
        for (position, series) in sent.series.iter().enumerate() {
            let Err(refusal) = pushed.place(sent, position, &mut labels) else { continue };
            let metric = &sent.metrics[series.metric];
            let host = host(&sent.origins[series.origin]).0;
            let describe = |why| format!("`{:.80}` of `{host:.80}`: {why}", counter_name(metric));
            let count = sent.samples(series).len() as u32;
            match refusal {
                NotStored::Unwanted(_) if has_others => {}
                NotStored::Invalid(_) if has_others && pushed.nodes[series.origin].is_err() => {}
                // Most metrics of an agent have no counter. Count them as skipped, so that they can't hide a real error.
                NotStored::Unwanted(why) => summary.skip(count, || describe(why)),
                NotStored::Invalid(why) => summary.lose(count, || describe(why)),
            }
        }
        pushed
    }

    pub(super) fn want(&self, metric: usize) -> bool {
        self.counters[metric].is_some()
    }

    /// Finds where one series is stored. `labels` is a buffer that is reused between calls.
    fn place<'a>(
        &mut self,
        sent: &'a DecodedRequest,
        position: usize,
        labels: &mut Vec<(&'a str, &'a str)>,
    ) -> Result<(), NotStored> {
        let series = &sent.series[position];
        let (_, counter) = self.counters[series.metric]
            .as_ref()
            .ok_or(NotStored::Unwanted("no counter of type push has this name"))?;
        let (_, cluster) = self.nodes[series.origin].as_ref().map_err(|&why| NotStored::Invalid(why))?;
        if !counter.covers(cluster) {
            return Err(NotStored::Unwanted("the counter does not cover the cluster of this host"));
        }
        let from = self.instances.len();
        write_instance(sent, series, labels, &mut self.instances);
        if self.instances.len() - from > INSTANCE_BYTES_MAX {
            self.instances.truncate(from);
            return Err(NotStored::Invalid("its labels take more than 200 bytes"));
        }
        self.placed.push((position, from..self.instances.len()));
        Ok(())
    }

    /// Appends the keys and the samples of the series that are stored.
    pub(super) fn add_rows<'a>(
        &'a self,
        sent: &DecodedRequest,
        keys: &mut Vec<KeyRef<'a>>,
        rows: &mut Vec<Row>,
        summary: &mut WriteSummary,
    ) {
        for (position, instance) in &self.placed {
            let series = &sent.series[*position];
            let (Some((counter, _)), Ok((node, _))) =
                (&self.counters[series.metric], &self.nodes[series.origin])
            else {
                continue;
            };
            for sample in sent.samples(series) {
                let row = |value| Row { series: keys.len(), at: sample.at, value };
                match sample.value {
                    value if value.is_finite() => rows.push(row(value)),
                    // NaN is either a stale marker, which agents also send if a target can't be reached, or a quantile without
                    // observations.
                    value if value.is_nan() => rows.push(row(UNMEASURED)),
                    _ => summary.lose(1, || format!("`{counter}` of `{node}`: its value is infinite")),
                }
            }
            let instance = Some(&self.instances[instance.clone()]).filter(|instance| !instance.is_empty());
            keys.push(KeyRef {
                counter: counter.as_str(),
                node: node.as_str(),
                target_labels: None,
                own_labels: instance,
            });
        }
    }
}

/// Finds the counter of a metric among `all`, which are sorted by name.
fn counter_for(all: &[(Name, Arc<Counter>)], metric: &str) -> Option<(Name, Arc<Counter>)> {
    if all.is_empty() {
        return None;
    }
    let name = counter_name(metric);
    let position = all.binary_search_by(|(other, _)| other.as_str().cmp(&name)).ok()?;
    Some(all[position].clone())
}

pub(super) fn counter_name(metric: &str) -> String {
    metric.to_ascii_lowercase().replace(':', ".")
}

/// The name or hostname of the node, and the port if that comes with it. Telegraf and Vector name the machine in `host`.
pub(super) fn host(origin: &Origin<String>) -> (&str, Option<&str>) {
    let Origin { instance, node, host, .. } = origin;
    if node.is_empty() { split_port(if instance.is_empty() { host } else { instance }) } else { (node, None) }
}

/// Appends the labels of a series that don't name its metric or its node, such as `{job="node",port="9100"}`.
pub(super) fn write_instance<'a>(
    sent: &'a DecodedRequest,
    series: &Series,
    labels: &mut Vec<(&'a str, &'a str)>,
    out: &mut String,
) {
    let origin = &sent.origins[series.origin];
    let Origin { cluster, instance, job, node, .. } = origin;
    let others = read_set(sent.set(series)).1;
    let is_named_by_host = node.is_empty() && instance.is_empty();
    labels.clear();
    labels.extend(others.iter().filter(|(name, _)| !(is_named_by_host && *name == "host")));
    labels.extend([
        ("cluster", &**cluster),
        ("job", job),
        ("instance", if node.is_empty() { "" } else { instance }),
    ]);
    // Add the port as a label, because it distinguishes several exporters of one job on the same host.
    labels.extend(
        host(origin)
            .1
            .map(|port| (if others.get("port").is_empty() { "port" } else { "instance_port" }, port)),
    );
    labels.retain(|(_, value)| !value.is_empty());
    labels.sort_unstable();
    for (position, (name, value)) in labels.iter().enumerate() {
        out.push(if position == 0 { '{' } else { ',' });
        // Quote a name with special characters, so that it can't be mistaken for several labels.
        if name.bytes().all(|byte| byte.is_ascii_graphic() && !br#",="{}\"#.contains(&byte)) {
            out.push_str(name);
        } else {
            push_quoted(name, out);
        }
        out.push('=');
        push_quoted(value, out);
    }
    out.extend(labels.first().map(|_| '}'));
}

/// Appends a text in quotes. It copies the text if nothing needs escaping, because formatting takes several times as long.
fn push_quoted(text: &str, out: &mut String) {
    if text.bytes().all(|byte| (b' '..=b'~').contains(&byte) && byte != b'"' && byte != b'\\') {
        out.extend(["\"", text, "\""]);
    } else {
        let _ = write!(out, "{text:?}");
    }
}
