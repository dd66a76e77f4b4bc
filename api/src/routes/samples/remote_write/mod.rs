//! Takes samples in Prometheus's protocol "remote write" 1.0, which nearly all agents can send.
//!
//! Agents send all that they have, so series that no counter wants are left out without an error. If a wanted sample can't be stored,
//! the others are, and the status is 400: the specification has senders count that as a failure, and not repeat the request.

mod labelled;
mod pushed;
mod wire;

#[cfg(test)]
mod decode_test;

use std::collections::HashMap;
use std::sync::Arc;

use foldhash::fast::RandomState;
use rscaler_handle::Handle;
use rscaler_model::{Counter, CounterSource, Kind, Name, Spec};
use rscaler_series::KeyRef;
use rscaler_state::State;
use warp::http::{StatusCode, header};

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::caller::Caller;
use rscaler_access::{Access, OPERATE};
use rscaler_types::{Problem, ResourceRef, SamplesPushed};

/// How many names are looked up while the state is locked.
const NAMES_AT_ONCE: usize = 1024;
const NOTHING: SamplesPushed =
    SamplesPushed { accepted: 0, dropped: 0, too_far_ahead: None, not_kept: None, no_new_series: None };

/// What has become of a request for the counters of one type.
struct Stored {
    total: SamplesPushed,
    /// How many of the dropped samples were stored before.
    repeated: u32,
    /// How many of the dropped samples no such counter wants, and the first of them. That is no mistake, and must not hide one.
    unwanted_samples: u32,
    unwanted: Option<String>,
}

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/prometheus/api/v1/write", Access::OPERATOR.somewhere(), "Stores samples that Prometheus or an agent sends", write)
            .describe(
                "Remote write 1.0: Protocol Buffers, compressed with Snappy; at most 8 MiB and 100,000 samples. The label `node`, or else \
                 `instance` without its port, or else `host`, is the name or the `hostname` of a node. A counter of type `remote-write` \
                 stores series as they come. A counter of type `push` stores the metric of its name, in lower case and with `.` for `:`; \
                 the other labels, and that port, become the instance. Other series are left out. Too many requests get 503, because Prometheus drops its samples on 429.",
            )
            .without_429()
            .takes("application/x-protobuf")
            .answers::<SamplesPushed>(200, "All samples that a counter wants are stored.")
            .answers::<SamplesPushed>(400, "Some of them can never be stored, and the others are. A malformed request gets a problem."),
    ]
}

async fn write(mut request: Request) -> Answer {
    request.query()?.finish()?;
    // With this status, agents keep their samples until the control plane is resumed.
    request.ctx.handle().read(State::check_not_paused).map_err(|it| Problem::unavailable(it.message))?;
    // Without this header, the body is read as it is.
    let is_snappy =
        request.headers.remove(header::CONTENT_ENCODING).is_some_and(|encoding| encoding == "snappy");
    let media =
        request.headers.get(header::CONTENT_TYPE).and_then(|media| media.to_str().ok()).unwrap_or_default();
    if !is_snappy || media.contains(".v2.") {
        return Err(Problem::media_type("this takes remote write 1.0, with `Content-Encoding: snappy`"));
    }
    let body = request.bytes(wire::BODY_BYTES_MAX).await?;
    let (takers, has_push) = request.ctx.handle().read(takers);
    let (wants_labels, wants_plain) = (!takers.is_empty(), has_push || takers.is_empty());
    let turn = request.ctx.parsing().acquire(&request.caller()?.actor).await?;
    let decode = move || {
        let plain = wire::decompress(&body)?;
        let sent = wants_labels.then(|| labelled::decode(&plain, takers)).transpose()?;
        Ok::<_, Problem>((sent, wants_plain.then(|| pushed::decode(&plain)).transpose()?))
    };
    let decoded = tokio::task::spawn_blocking(move || (decode(), turn).0);
    let (sent, written) = decoded.await.map_err(|error| Problem::internal(&error))??;
    // Snappy makes a body of equal samples a hundred times smaller than they are here.
    request
        .reserve(sent.as_ref().map_or(0, |it| it.bytes()) + written.as_ref().map_or(0, |it| it.bytes()))?;
    let mut stored = match &written {
        Some(written) => pushed::store(&request, written, sent.is_some()).await?,
        None => Stored { total: NOTHING, repeated: 0, unwanted_samples: 0, unwanted: None },
    };
    if let Some(sent) = &sent {
        // What push counters do not want is not dropped yet.
        stored.total.dropped -= stored.unwanted_samples;
        let with_labels = labelled::store(&request, sent).await?;
        add(&mut stored.total, with_labels.total);
        stored.repeated += with_labels.repeated;
        (stored.unwanted_samples, stored.unwanted) = (with_labels.unwanted_samples, with_labels.unwanted);
    }
    let (Stored { total, repeated, unwanted_samples, unwanted }, caller) = (stored, request.caller()?);
    let lost = total.dropped - unwanted_samples - repeated;
    request.ctx.metrics().left_out(lost);
    if let Some(why) =
        total.not_kept.as_ref().or(total.too_far_ahead.as_ref()).or(total.no_new_series.as_ref())
        && lost > 0
        && request.ctx.may_warn_of_agent(caller.actor.to_string())
    {
        tracing::warn!(sender = %caller.actor, ?why, "samples of remote write were left out");
    }
    // After any error, Telegraf repeats its request for ever and sends nothing newer.
    let is_telegraf =
        request.headers.get(header::USER_AGENT).is_some_and(|it| it.as_bytes().starts_with(b"Telegraf"));
    let status = if lost > 0 && !is_telegraf { StatusCode::BAD_REQUEST } else { StatusCode::OK };
    reply::json(status, &SamplesPushed { not_kept: total.not_kept.or(unwanted), ..total })
}

/// The counters of type `remote-write` by name, and whether there is one of type `push`.
fn takers(state: &State) -> (Vec<(Name, Arc<Counter>)>, bool) {
    let (mut takers, mut has_push) = (Vec::new(), false);
    for (name, object) in state.objects_of(Kind::Counter) {
        let Spec::Counter(counter) = &object.spec else { continue };
        match counter.source {
            CounterSource::RemoteWrite(_) => takers.push((name.clone(), Arc::clone(counter))),
            CounterSource::Push => has_push = true,
            _ => {}
        }
    }
    (takers, has_push)
}

/// The number of dropped samples if they are stored all the same, such as by an earlier try of this request; otherwise 0.
fn count_repeated<'a>(
    handle: &Handle,
    result: &SamplesPushed,
    mut sent: impl Iterator<Item = (KeyRef<'a>, i64, f64)>,
) -> u32 {
    if result.dropped == 0 {
        return 0;
    }
    let is_lost = handle.read(|state| {
        let store = state.series();
        let is_stored = |(key, at, value): &(KeyRef<'_>, i64, f64)| {
            let is_same =
                |(time, own): (i64, f64)| time == *at && (own == *value || own.is_nan() && value.is_nan());
            store.id(*key).is_some_and(|id| {
                store.latest(id).is_some_and(is_same)
                    || store.window(id, *at, at.saturating_add(1)).into_iter().any(is_same)
            })
        };
        // Each may decode a head while the state is locked, and one lost sample decides the answer.
        sent.any(|sample| !is_stored(&sample))
    });
    if is_lost { 0 } else { result.dropped }
}

/// Adds up two results, and keeps the first of each reason.
fn add(total: &mut SamplesPushed, more: SamplesPushed) {
    total.accepted += more.accepted;
    total.dropped += more.dropped;
    total.too_far_ahead = total.too_far_ahead.take().or(more.too_far_ahead);
    total.not_kept = total.not_kept.take().or(more.not_kept);
    total.no_new_series = total.no_new_series.take().or(more.no_new_series);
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

/// A name with more about its object, or why series with that name are left out.
type Found<T> = Result<(Name, T), &'static str>;

fn look_up<N, T>(handle: &Handle, names: &[N], find: impl Fn(&State, &N) -> T) -> Vec<T> {
    let some =
        |names: &[N]| handle.read(|state| names.iter().map(|name| find(state, name)).collect::<Vec<_>>());
    names.chunks(NAMES_AT_ONCE).flat_map(some).collect()
}

/// The caller's node with this name or hostname, with its cluster.
fn own_node(state: &State, caller: &Caller, host: &str) -> Found<Name> {
    let lower = || own_node_exactly(state, caller, &host.to_ascii_lowercase());
    own_node_exactly(state, caller, host).or_else(|why| lower().or(Err(why)))
}

fn own_node_exactly(state: &State, caller: &Caller, host: &str) -> Found<Name> {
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

/// The host of an address, and its port if it has one.
fn split_port(address: &[u8]) -> (&[u8], Option<&[u8]>) {
    match str::from_utf8(address).ok().and_then(|address| address.rsplit_once(':')) {
        Some((host, port)) if port.parse::<u16>().is_ok() && (host.ends_with(']') || !host.contains(':')) => {
            (host.trim_matches(['[', ']']).as_bytes(), Some(port.as_bytes()))
        }
        _ => (address, None),
    }
}
