//! Takes samples in Prometheus's protocol "remote write" 1.0, which nearly all agents can send.
//!
//! Agents send all that they have, and treat an error as the loss of the whole request. So series that belong to no push counter or
//! to no node are left out. The answer says so and, because agents don't show it, so does the peer's log.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt::Write as _;
use std::ops::Range;

use foldhash::fast::RandomState;
use prost::Message;
use prost::encoding::{self, DecodeContext, WireType};
use rscaler_command::SampleBatch;
use rscaler_handle::Handle;
use rscaler_model::{ClusterSelector, CounterSource, Kind, Name};
use rscaler_state::State;
use warp::http::header;

use super::push::{INSTANCE_BYTES_MAX, PushedSample, Sender, store};
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::caller::Caller;
use rscaler_access::{Access, OPERATE};
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::SamplesPushed;

/// The largest body, before and after it is decompressed.
const BODY_BYTES_MAX: usize = 8 << 20;
const SAMPLES_MAX: usize = 100_000;
/// The most labels of one series.
const LABELS_MAX: usize = 1024;
/// How many names are looked up while the state is locked.
const NAMES_AT_ONCE: usize = 1024;

/// The numbers of fields: of a request, of a series, and of a label.
const SERIES_FIELD: u32 = 1;
const LABEL_FIELD: u32 = 1;
const SAMPLE_FIELD: u32 = 2;
const NAME_FIELD: u32 = 1;
const VALUE_FIELD: u32 = 2;

#[derive(Message)]
struct Sample {
    #[prost(double, tag = "1")]
    value: f64,
    #[prost(int64, tag = "2")]
    at: i64,
}

/// A label's name and value.
type Label<'a> = (&'a [u8], &'a [u8]);

/// A request in our words. Most series have only one sample, so each metric and host is listed, and looked up, only once.
#[derive(Debug)]
struct Written {
    metrics: Vec<String>,
    /// Names or hostnames of nodes.
    hosts: Vec<String>,
    series: Vec<Series>,
    samples: Vec<Sample>,
}

impl Written {
    /// About how much memory the request takes until its samples are stored.
    fn bytes(&self) -> usize {
        let names = self.metrics.iter().chain(&self.hosts).map(|name| size_of::<String>() + name.len());
        let series =
            self.series.iter().map(|it| size_of::<Series>() + it.instance.as_ref().map_or(0, String::len));
        names.chain(series).sum::<usize>()
            + self.samples.len() * (size_of::<Sample>() + size_of::<PushedSample<'_>>())
    }
}

/// Its numbers are indexes into the lists of [`Written`].
#[derive(Debug)]
struct Series {
    metric: usize,
    host: usize,
    instance: Option<String>,
    samples: Range<usize>,
}

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/prometheus/api/v1/write", Access::OPERATOR.somewhere(), "Stores samples that Prometheus or an agent sends", write)
            .describe(
                "Remote write 1.0: Protocol Buffers, compressed with Snappy; at most 8 MiB and 100,000 samples. The name of a metric, in \
                 lower case and with `.` for `:`, is that of a counter of type `push`. The label `node`, or else `instance` without its \
                 port, or else `host`, is the name or the `hostname` of a node. The other labels, and that port, become the instance. Other \
                 series are left out. Too many requests get 503, because Prometheus drops its samples on 429.",
            )
            .without_429()
            .takes("application/x-protobuf")
            .answers::<SamplesPushed>(200, "How many samples were stored."),
    ]
}

async fn write(mut request: Request) -> Answer {
    request.query()?.finish()?;
    // Without this header, the body is read as it is.
    let is_snappy =
        request.headers.remove(header::CONTENT_ENCODING).is_some_and(|encoding| encoding == "snappy");
    let media =
        request.headers.get(header::CONTENT_TYPE).and_then(|media| media.to_str().ok()).unwrap_or_default();
    if !is_snappy || media.contains(".v2.") {
        return Err(Problem::media_type("this takes remote write 1.0, with `Content-Encoding: snappy`"));
    }
    let body = request.bytes(BODY_BYTES_MAX).await?;
    let turn = request.ctx.parsing().acquire(&request.caller()?.actor).await?;
    let written = tokio::task::spawn_blocking(move || (decode(&body), turn).0);
    let written = written.await.map_err(|error| Problem::internal(&error))??;
    // Snappy makes a body of equal samples a hundred times smaller than they are here.
    request.reserve(written.bytes())?;
    let (caller, handle) = (request.caller()?, request.ctx.handle());
    let counters = look_up(handle, &written.metrics, push_counter);
    let nodes = look_up(handle, &written.hosts, |state, host| {
        own_node(state, caller, host)
            .or_else(|why| own_node(state, caller, &host.to_ascii_lowercase()).or(Err(why)))
    });
    let mut total =
        SamplesPushed { accepted: 0, dropped: 0, too_far_ahead: None, not_kept: None, no_new_series: None };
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
                let is_wanted = counters[series.metric].is_ok();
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
        let stored = store(&request, part, batch, Sender::Agent).await?;
        total = SamplesPushed {
            accepted: total.accepted + stored.accepted,
            dropped: total.dropped + stored.dropped,
            too_far_ahead: total.too_far_ahead.or(stored.too_far_ahead),
            not_kept: total.not_kept.or(stored.not_kept),
            no_new_series: total.no_new_series.or(stored.no_new_series),
        };
    }
    request.ctx.metrics().left_out(total.dropped - unwanted_samples);
    if let Some(why) =
        total.not_kept.as_ref().or(total.too_far_ahead.as_ref()).or(total.no_new_series.as_ref())
        && request.ctx.may_warn_of_agent(caller.actor.to_string())
    {
        tracing::warn!(sender = %caller.actor, ?why, "samples of remote write were left out");
    }
    reply::ok(&SamplesPushed { not_kept: total.not_kept.or(unwanted), ..total })
}

fn malformed(error: impl std::fmt::Display) -> Problem {
    Problem::malformed(format!("this is no request of remote write: {error}"))
}

fn decode(body: &[u8]) -> Result<Written, Problem> {
    let too_large = || {
        Problem::too_large(
            "at most 8 MiB and 100,000 samples at once, and 1,024 labels of one series: send less",
        )
    };
    if snap::raw::decompress_len(body).map_err(malformed)? > BODY_BYTES_MAX {
        return Err(too_large());
    }
    let plain = snap::raw::Decoder::new().decompress_vec(body).map_err(malformed)?;
    let (mut metrics, mut hosts) = (Numbered::default(), Numbered::default());
    let (mut series, mut samples, mut labels) = (Vec::new(), Vec::new(), Vec::new());
    let mut rest = plain.as_slice();
    while let Some((field, mut fields)) = next_field(&mut rest)? {
        if field != SERIES_FIELD {
            continue;
        }
        let first = samples.len();
        labels.clear();
        while let Some((field, bytes)) = next_field(&mut fields)? {
            match field {
                LABEL_FIELD => labels.push(label(bytes)?),
                SAMPLE_FIELD => samples.push(Sample::decode(bytes).map_err(malformed)?),
                _ => {}
            }
            if samples.len() > SAMPLES_MAX || labels.len() > LABELS_MAX {
                return Err(too_large());
            }
        }
        if series.len() == SAMPLES_MAX {
            return Err(too_large());
        }
        let (metric, host, instance) = named(&mut labels);
        series.push(Series {
            metric: metrics.number(metric),
            host: hosts.number(host),
            instance,
            samples: first..samples.len(),
        });
    }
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

/// Takes the next field that has a length, and returns its number and its bytes. prost's own messages would copy each label.
#[inline(always)]
fn next_field<'a>(rest: &mut &'a [u8]) -> Result<Option<(u32, &'a [u8])>, Problem> {
    match **rest {
        [] => Ok(None),
        // A sample comes with about eight fields, and nearly all have a key and a length of one byte each.
        [key @ 8..0x80, length @ ..0x80, ref after @ ..]
            if key & 7 == WireType::LengthDelimited as u8
                && let Some((bytes, after)) = after.split_at_checked(length.into()) =>
        {
            *rest = after;
            Ok(Some((u32::from(key >> 3), bytes)))
        }
        _ => any_next_field(rest),
    }
}

fn any_next_field<'a>(rest: &mut &'a [u8]) -> Result<Option<(u32, &'a [u8])>, Problem> {
    while !rest.is_empty() {
        let (field, wire) = encoding::decode_key(rest).map_err(malformed)?;
        if wire != WireType::LengthDelimited {
            encoding::skip_field(wire, field, rest, DecodeContext::default()).map_err(malformed)?;
            continue;
        }
        let length = prost::decode_length_delimiter(&mut *rest).map_err(malformed)?;
        let bytes = rest.split_off(..length).ok_or_else(|| malformed("it ends early"))?;
        return Ok(Some((field, bytes)));
    }
    Ok(None)
}

#[inline(always)]
fn label(mut fields: &[u8]) -> Result<Label<'_>, Problem> {
    let mut label = Label::default();
    while let Some((field, bytes)) = next_field(&mut fields)? {
        match field {
            NAME_FIELD => label.0 = bytes,
            VALUE_FIELD => label.1 = bytes,
            _ => {}
        }
    }
    Ok(label)
}

/// Numbers different texts in the order in which they appear.
#[derive(Default)]
struct Numbered<'a> {
    numbers: HashMap<&'a [u8], usize, RandomState>,
    all: Vec<&'a [u8]>,
}

impl<'a> Numbered<'a> {
    fn number(&mut self, text: &'a [u8]) -> usize {
        *self.numbers.entry(text).or_insert_with(|| {
            self.all.push(text);
            self.all.len() - 1
        })
    }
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

/// The host of an address, and its port if it has one.
fn split_port(address: &[u8]) -> (&[u8], Option<&[u8]>) {
    match str::from_utf8(address).ok().and_then(|address| address.rsplit_once(':')) {
        Some((host, port)) if port.parse::<u16>().is_ok() && (host.ends_with(']') || !host.contains(':')) => {
            (host.trim_matches(['[', ']']).as_bytes(), Some(port.as_bytes()))
        }
        _ => (address, None),
    }
}

/// A name with more about its object, or why series with that name are left out.
type Found<T> = Result<(Name, T), &'static str>;

fn look_up<T>(handle: &Handle, names: &[String], find: impl Fn(&State, &str) -> Found<T>) -> Vec<Found<T>> {
    let some = |names: &[String]| {
        handle.read(|state| names.iter().map(|name| find(state, name)).collect::<Vec<_>>())
    };
    names.chunks(NAMES_AT_ONCE).flat_map(some).collect()
}

/// The counter of a metric, with the clusters that it covers.
fn push_counter(state: &State, metric: &str) -> Found<Vec<ClusterSelector>> {
    let counter = Name::new(metric).ok().and_then(|name| Some((state.counter(&name)?, name)));
    let (definition, name) = counter
        .filter(|(it, _)| it.source == CounterSource::Push)
        .ok_or("no counter of type push has this name")?;
    Ok((name, definition.clusters.clone()))
}

/// The caller's node with this name or hostname, with its cluster.
fn own_node(state: &State, caller: &Caller, host: &str) -> Found<Name> {
    let own = |name: &Name| {
        let may = || caller.has_for(state, OPERATE, &ResourceRef::Object(Kind::Node, name.clone()));
        state.node(name).filter(|_| may()).map(|node| (name.clone(), node.cluster.clone()))
    };
    if let Some(named) = Name::new(host).ok().as_ref().and_then(own) {
        return Ok(named);
    }
    let mut at_host = state.nodes_at_host(host).filter_map(own);
    match (at_host.next(), at_host.next()) {
        (Some(only), None) => Ok(only),
        (Some(_), Some(_)) => Err("several nodes have this hostname: name one in the label `node`"),
        (None, _) if host.is_empty() => Err("it has none of the labels `node`, `instance` and `host`"),
        (None, _) => Err("none of your nodes has this name or hostname"),
    }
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
        return Err("the counter does not cover the cluster of this node");
    }
    if series.instance.as_ref().is_some_and(|instance| instance.len() > INSTANCE_BYTES_MAX) {
        return Err("its labels take more than 200 bytes");
    }
    Ok((counter, node))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    fn compressed(plain: &[u8]) -> Vec<u8> {
        snap::raw::Encoder::new().compress_vec(plain).unwrap()
    }

    fn field(number: u32, bytes: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        encoding::bytes::encode(number, &bytes.to_vec(), &mut out);
        out
    }

    #[test]
    fn labels_name_the_counter_the_node_and_the_instance() {
        for (labels, expected) in [
            ("__name__=job:Load1 instance=web01:9100", r#"job.load1 web01 {port="9100"}"#),
            (
                "mode=idle __name__=cpu cpu=0 instance=[::1]:9100 empty=",
                r#"cpu ::1 {cpu="0",mode="idle",port="9100"}"#,
            ),
            ("__name__=up port=80 instance=a:1", r#"up a {instance_port="1",port="80"}"#),
            ("__name__=up node=a a.b=1 x,\ny=1", r#"up a {a.b="1","x,\ny"="1"}"#),
            ("__name__=up instance=::1", "up ::1 -"),
            ("__name__=up node=db01 instance=a:1", r#"up db01 {instance="a:1"}"#),
        ] {
            let pairs = labels.split(' ').map(|pair| pair.split_once('=').unwrap());
            let label = |(name, value): (&str, &str)| {
                field(
                    LABEL_FIELD,
                    &[field(NAME_FIELD, name.as_bytes()), field(VALUE_FIELD, value.as_bytes())].concat(),
                )
            };
            let body = field(SERIES_FIELD, &pairs.flat_map(label).collect::<Vec<_>>());
            let Written { metrics, hosts, series, .. } = decode(&compressed(&body.repeat(2))).unwrap();
            let instance = series[1].instance.as_deref().unwrap_or("-");
            assert_eq!(format!("{} {} {instance}", metrics.join("+"), hosts.join("+")), expected);
        }
    }

    #[test]
    fn a_small_body_cannot_become_a_large_one() {
        for plain in [
            vec![0; BODY_BYTES_MAX + 1],
            field(SERIES_FIELD, &[]).repeat(SAMPLES_MAX + 1),
            field(SERIES_FIELD, &field(SAMPLE_FIELD, &[]).repeat(SAMPLES_MAX + 1)),
            field(SERIES_FIELD, &field(LABEL_FIELD, &[]).repeat(LABELS_MAX + 1)),
        ] {
            assert_eq!(decode(&compressed(&plain)).unwrap_err().status, 413);
        }
    }

    proptest! {
        #[test]
        fn short_fields_are_read_like_any_other(bytes in prop::collection::vec(prop_oneof![0..24_u8, any::<u8>()], 0..32)) {
            let (mut quick, mut slow) = (bytes.as_slice(), bytes.as_slice());
            prop_assert_eq!((next_field(&mut quick).ok(), quick), (any_next_field(&mut slow).ok(), slow));
        }

        #[test]
        fn any_body_is_read_or_refused(plain in prop::collection::vec(0..24_u8, 0..64)) {
            let _ = (decode(&plain), decode(&compressed(&plain)));
        }
    }
}
