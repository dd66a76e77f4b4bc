//! Takes samples in Prometheus's protocol "remote write" 1.0, which nearly all agents can send.
//!
//! Agents send all that they have, so series that no counter wants are left out without an error. If a wanted sample can't be stored,
//! the others are, and the status is 400: the specification has senders count that as a failure, and not repeat the request.

mod decode;
mod guesses;
mod labelled;
mod push_counters;
mod relabelled;
mod wire;

#[cfg(test)]
mod decode_test;

use std::sync::Arc;

use rscaler_handle::Handle;
use rscaler_model::{Counter, CounterSource, Kind, Name, Spec};
use rscaler_state::State;
use warp::http::{StatusCode, header};

use self::decode::DecodedRequest;
use self::labelled::RemoteWriteCounters;
use super::write::{self, NOTHING, Row, Sender, add};
use crate::blocking;
use crate::guessed_names::GuessedNames;
use crate::lost_samples::{self, PushFault, SentForPush};
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;
use rscaler_access::caller::Caller;
use rscaler_access::{Access, PUSH};
use rscaler_types::{Problem, ResourceRef, SamplesPushed};

/// How many names are looked up while the state is locked.
const NAMES_AT_ONCE: usize = 1024;

/// Counts the samples of a request that were stored or dropped, and keeps the first reason of each kind.
struct WriteSummary {
    total: SamplesPushed,
    /// How many of the dropped samples are no loss: no counter wants them, or they were stored before.
    harmless: u32,
    /// Describes the first sample that no counter is configured to store. It is kept apart from errors, so that it can't hide a real one.
    unwanted: Option<String>,
    /// The first conflict between counters of different clusters. The sample is stored, but one of them lacks it.
    conflict: Option<String>,
    /// Why no counter stores an agent's series, whatever their metrics are.
    uncovered: Option<String>,
    /// The series whose metrics have the names of `push` counters.
    for_push: Vec<SentForPush>,
}

impl WriteSummary {
    fn note_conflict(&mut self, winner: &Name, loser: &Name) {
        self.conflict.get_or_insert_with(|| {
            format!(
                "counter `{winner}` stores series that counter `{loser}` relabels to a host which none of their labels names: \
                 send the label `node`, or narrow the rules of one counter"
            )
        });
    }

    fn lose(&mut self, samples: u32, why: impl FnOnce() -> String) {
        self.total.dropped += samples;
        self.total.not_kept.get_or_insert_with(why);
    }

    fn skip(&mut self, samples: u32, why: impl FnOnce() -> String) {
        self.total.dropped += samples;
        self.harmless += samples;
        self.unwanted.get_or_insert_with(why);
    }
}

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/prometheus/api/v1/write", Access::PUSHER.somewhere(), "Stores samples that Prometheus or an agent sends", receive)
            .describe(
                "Remote write 1.0: Protocol Buffers, compressed with Snappy; at most 8 MiB and 100,000 samples. The label `node`, or else \
                 `instance` without its port, or else `host`, is the name or the `hostname` of a host. A counter of type `remote-write` \
                 stores series as they come. Other series are left out. A counter of type `push` takes none: if a metric has its name, \
                 and is not stored, the status is 400. Too many requests get 503, because Prometheus drops its samples on 429.",
            )
            .without_429()
            .takes("application/x-protobuf")
            .answers::<SamplesPushed>(200, "All samples that a counter wants are stored.")
            .answers::<SamplesPushed>(400, "Some of them can never be stored, and the others are. A malformed request gets a problem."),
    ]
}

async fn receive(mut request: Request) -> Answer {
    request.query()?.finish()?;
    // With this status, agents keep their samples until the control plane is resumed.
    request
        .ctx
        .handle()
        .read(State::check_not_isolated)
        .map_err(|refusal| Problem::unavailable(refusal.message))?;
    // Without this header, the body is read as it is.
    let is_snappy =
        request.headers.remove(header::CONTENT_ENCODING).is_some_and(|encoding| encoding == "snappy");
    let media =
        request.headers.get(header::CONTENT_TYPE).and_then(|media| media.to_str().ok()).unwrap_or_default();
    if !is_snappy || media.contains(".v2.") {
        return Err(Problem::media_type("this takes remote write 1.0, with `Content-Encoding: snappy`"));
    }
    let body = request.bytes(wire::BODY_BYTES_MAX).await?;
    let permit = request.ctx.parsing().acquire(&request.caller()?.actor).await?;
    let decode = move || wire::decompress(&body).and_then(|plain| decode::decode(&plain));
    let decoded = blocking::spawn(move || (decode(), permit).0);
    let sent = decoded.await.map_err(|error| Problem::internal(&error))??;
    // Reserve memory for the decoded request, which can be a hundred times larger than the compressed body.
    request.reserve(sent.bytes())?;
    let WriteSummary { total, harmless, unwanted, conflict, uncovered, for_push } =
        store(&request, &sent).await?;
    let caller = request.caller()?;
    request.ctx.pushers().note(caller);
    let lost = total.dropped - harmless;
    request.ctx.metrics().left_out(lost);
    let sender = caller.actor.to_string();
    let losses = request.ctx.lost_samples();
    if total.accepted > 0 {
        losses.note_stored(sender.clone());
    }
    losses.note_sent_for_push(&sender, &for_push);
    let refusal = for_push.iter().find(|sent| sent.fault == Some(PushFault::NotStored));
    let refusal = refusal.map(|sent| lost_samples::not_stored(&[&sent.counter]));
    let why = total.not_kept.as_ref().or(total.too_far_ahead.as_ref()).or(total.no_new_series.as_ref());
    let loss = if lost > 0 { why } else { None };
    if let Some(why) = loss.or(conflict.as_ref()) {
        losses.note_loss(sender.clone(), why);
    } else if let Some(why) = &uncovered
        && total.accepted == 0
        && refusal.is_none()
    {
        losses.note_unwanted(sender.clone(), why);
    }
    let failure = loss.or(refusal.as_ref());
    if let Some(why) = failure
        && request.ctx.may_warn_of_agent(sender)
    {
        tracing::warn!(sender = %caller.actor, ?why, "samples of remote write were left out");
    }
    // After any error, Telegraf repeats its request for ever and sends nothing newer.
    let is_refused = (lost > 0 || refusal.is_some()) && !is_sent_by(&request, "Telegraf");
    let status = if is_refused { StatusCode::BAD_REQUEST } else { StatusCode::OK };
    reply::json(status, &SamplesPushed { not_kept: refusal.or(total.not_kept).or(unwanted), ..total })
}

fn is_sent_by(request: &Request, program: &str) -> bool {
    request
        .headers
        .get(header::USER_AGENT)
        .is_some_and(|agent| agent.as_bytes().starts_with(program.as_bytes()))
}

async fn store(request: &Request, sent: &DecodedRequest) -> Result<WriteSummary, Problem> {
    let caller = request.caller()?;
    let now_ms = request.ctx.now().0;
    let mut summary = WriteSummary {
        total: NOTHING,
        harmless: 0,
        unwanted: None,
        conflict: None,
        uncovered: None,
        for_push: Vec::new(),
    };
    let counters = RemoteWriteCounters::of(request, caller, sent);
    for (metric, (samples, why)) in &sent.malformed {
        let has_no_name = sent.metrics[*metric].is_empty();
        if has_no_name || counters.want(*metric) {
            summary.lose(*samples, || why.clone());
        }
    }
    let placed = counters.place(sent, now_ms, &mut summary);
    summary.uncovered = counters.uncovered(sent);
    summary.for_push = push_counters::check(request, caller, sent, &placed);
    let mut keys = Vec::with_capacity(sent.series.len());
    let mut rows = Vec::with_capacity(sent.rest.samples.len());
    for place in placed.iter().filter(|place| place.is_kept) {
        rows.extend(place.samples.iter().map(|sample| Row {
            series: keys.len(),
            at: sample.at,
            value: sample.value,
        }));
        keys.push(place.key());
    }
    let sender = if is_sent_by(request, "Prometheus") { Sender::OrderedAgent } else { Sender::Agent };
    let written = write::write(request, &keys, rows, sender).await?;
    add(&mut summary.total, written.total);
    summary.harmless += written.repeated;
    counters.describe(request, sent, written.commands).await?;
    // Forward last. After an error the agent repeats its request, and the external stores would get the samples twice.
    counters.forward(&caller.actor.to_string(), now_ms, &placed).await;
    Ok(summary)
}

/// The counters of one type, by name.
fn counters(state: &State, is_meant: impl Fn(&CounterSource) -> bool) -> Vec<(Name, Arc<Counter>)> {
    let all = state.objects_of(Kind::Counter).filter_map(|(name, object)| match &object.spec {
        Spec::Counter(counter) if is_meant(&counter.source) => Some((name.clone(), Arc::clone(counter))),
        _ => None,
    });
    all.collect()
}

/// Why a series is not stored.
#[derive(Clone, Copy)]
enum NotStored {
    /// No counter is configured to store the series. Its samples count as skipped.
    Unwanted(&'static str),
    /// The series matches a counter, but can't be stored. Its samples count as lost.
    Invalid(&'static str),
}

/// The name of an object with some data about it, or why series with that name are left out.
type Found<T> = Result<(Name, T), &'static str>;

fn look_up<N, T>(handle: &Handle, names: &[N], find: impl Fn(&State, &N) -> T) -> Vec<T> {
    let mut found = Vec::with_capacity(names.len());
    for chunk in names.chunks(NAMES_AT_ONCE) {
        handle.read(|state| found.extend(chunk.iter().map(|name| find(state, name))));
    }
    found
}

/// What the search for the node of a series needs: the sender, and the full names that nodes are known by.
type LookupContext<'a> = (&'a Caller, &'a GuessedNames);

/// Finds a host that the caller may operate by its name or hostname, and returns it with its cluster.
fn own_node(state: &State, context @ (caller, _): LookupContext<'_>, host: &str) -> Found<Name> {
    own_node_exactly(state, caller, host).or_else(|why| {
        let host = host.trim_end_matches('.').to_ascii_lowercase();
        own_node_exactly(state, caller, &host)
            .or_else(|_| guesses::node_of(state, context, &host).unwrap_or(Err(why)))
    })
}

fn own_node_exactly(state: &State, caller: &Caller, host: &str) -> Found<Name> {
    if let Some(named) = Name::new(host).ok().and_then(|name| operated_node(state, caller, &name)) {
        return Ok(named);
    }
    let mut at_host = state.nodes_at_host(host).filter_map(|name| operated_node(state, caller, name));
    match (at_host.next(), at_host.next()) {
        (Some(only), None) => Ok(only),
        (Some(_), Some(_)) => Err("several hosts have this hostname: name one in the label `node`"),
        (None, _) if host.is_empty() => Err("it has none of the labels `node`, `instance` and `host`"),
        (None, _) => Err("none of your hosts has this name or hostname"),
    }
}

/// The node with its cluster, if it exists and the caller may operate it.
fn operated_node(state: &State, caller: &Caller, name: &Name) -> Option<(Name, Name)> {
    let node = state.node(name)?;
    let may_push = caller.has_for(state, PUSH, &ResourceRef::Object(Kind::Node, name.clone()));
    may_push.then(|| (name.clone(), node.cluster.clone()))
}

/// The host of an address, and its port if it has one.
fn split_port(address: &str) -> (&str, Option<&str>) {
    match address.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() && (host.ends_with(']') || !host.contains(':')) => {
            (host.trim_matches(['[', ']']), Some(port))
        }
        _ => (address, None),
    }
}
