//! Stores samples that clients send. Their series are looked up before the samples are submitted to the log.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::RangeInclusive;

use foldhash::fast::RandomState;
use rscaler_command::{Command, Reply, RowSeries, SampleBatch, SampleRow, SampleSource};
use rscaler_model::{Counter, CounterSource, Kind, Name, SeriesKey};
use rscaler_series::{KeyRef, SEAL_SPAN_MS, SeriesId};
use rscaler_state::State;

use crate::request::Request;
use crate::routes::endpoint::Answer;
use crate::routes::reply;
use rscaler_access::OPERATE;
use rscaler_types::Problem;
use rscaler_types::ResourceRef;
use rscaler_types::{FieldError, Pushed, Sample, SamplesPushed};

/// The size of a full batch with long names.
const BATCH_BYTES_MAX: usize = 4 << 20;
pub(crate) const INSTANCE_BYTES_MAX: usize = 200;
/// Maximum number of errors that are reported for one batch.
const ERRORS_MAX: usize = 100;
/// How far a sample may be ahead of the control plane's clock. Triggers use the newest sample of a series, so one from
/// the future would hide all others until that time.
const AHEAD_MAX_MS: i64 = 10_000;
/// For this many samples that are older than the newest one of their series, the reason why they cannot be stored is
/// looked up. Each lookup takes a few µs.
const LOOKED_UP_MAX: u32 = 100;

/// Handles `POST /api/v1/samples`.
pub(crate) async fn push(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let body = request.json_bytes(BATCH_BYTES_MAX).await?;
    // Deserialize without copying the texts. If that fails, deserialize again in the usual way, which reports where the
    // mistake is.
    let pushed = match serde_json::from_slice::<Borrowed<'_>>(&body) {
        Ok(pushed) => pushed,
        Err(_) => {
            let pushed: Pushed = crate::request::read_as(crate::request::json_of(&body)?)?;
            let samples: Vec<_> = pushed.samples.iter().map(PushedSample::from).collect();
            return reply::ok(&store(&request, 0, &samples, Sender::Json).await?);
        }
    };
    reply::ok(&store(&request, 0, &pushed.samples, Sender::Json).await?)
}

/// How samples came. Messages name them as their sender knows them.
#[derive(Clone, Copy)]
pub(crate) enum Sender {
    Json,
    Agent,
}

impl Sender {
    fn name(self, position: usize, sample: &PushedSample<'_>) -> String {
        match self {
            Sender::Json => format!("samples/{position}"),
            Sender::Agent => format!("a sample of `{}` of `{}`", sample.counter, sample.node),
        }
    }

    fn too_old(self, name: &str, t: i64, times: RangeInclusive<i64>) -> String {
        let wrong = if times.contains(&t.saturating_mul(1000)) {
            "has its time in seconds"
        } else {
            "is older than samples are kept"
        };
        let hint = if let Sender::Json = self { ": `t` is in ms since the Unix epoch" } else { "" };
        format!("{name} {wrong}{hint}")
    }

    fn too_far_ahead(self, name: &str, beyond_ms: i64) -> String {
        let (seconds, most) = (beyond_ms.saturating_add(AHEAD_MAX_MS) / 1000, AHEAD_MAX_MS / 1000);
        let hint = if let Sender::Json = self { ", or leave `t` out" } else { "" };
        format!(
            "{name} is {seconds} s ahead of the control plane's clock, and may be {most}: set the clock of the machine that measures{hint}"
        )
    }
}

/// Stores one batch. `part` tells it from others of the same request.
pub(crate) async fn store(
    request: &Request,
    part: u32,
    samples: &[PushedSample<'_>],
    sender: Sender,
) -> Result<SamplesPushed, Problem> {
    if samples.is_empty() || samples.len() > SampleBatch::ROWS_MAX {
        let detail = format!("1 to {} samples at once, not {}", SampleBatch::ROWS_MAX, samples.len());
        return Err(Problem::field("/samples", detail));
    }
    authorize(request, samples)?;
    let now = request.ctx.now_exactly().0;
    let latest = request.ctx.now_at_latest().0.saturating_add(AHEAD_MAX_MS);
    let (batch, untimely) = request
        .referred(|state| batch(state, samples, sender, now, latest))
        .await
        .map_err(Problem::invalid)?;
    let Untimely { left_out, ahead, late } = untimely;
    let too_far_ahead = ahead.map(|first| {
        sender.too_far_ahead(&sender.name(first, &samples[first]), samples[first].t.unwrap_or(now) - latest)
    });
    if batch.rows.is_empty() {
        let answer = SamplesPushed {
            accepted: 0,
            dropped: left_out,
            too_far_ahead,
            not_kept: late,
            no_new_series: None,
        };
        return Ok(answer);
    }
    match request.submit(part, Command::Samples(batch)).await? {
        Reply::Samples { accepted, dropped, full } => {
            let no_new_series = full.map(|full| full.to_string());
            let not_kept = match late {
                None if dropped > 0 && full.is_none() => Some(NOT_KEPT.to_string()),
                late => late.filter(|_| dropped + left_out > 0),
            };
            let dropped = dropped + left_out;
            Ok(SamplesPushed { accepted, dropped, too_far_ahead, not_kept, no_new_series })
        }
        other => Err(Problem::internal(&format!("an unexpected reply: {other:?}"))),
    }
}

fn authorize(request: &Request, samples: &[PushedSample<'_>]) -> Result<(), Problem> {
    let caller = request.caller()?;
    if caller.has(OPERATE) {
        return Ok(());
    }
    let nodes: BTreeSet<Name> = samples.iter().filter_map(|sample| Name::new(&sample.node).ok()).collect();
    let mut nodes = nodes.into_iter().map(|node| ResourceRef::Object(Kind::Node, node));
    request.ctx.handle().read(|state| nodes.try_for_each(|node| caller.need_for(state, OPERATE, &node)))
}

/// The message if the store refused samples for which no reason was found beforehand.
const NOT_KEPT: &str = "samples have the time of another one of their series, are too late, or are too large";

/// Samples that are refused because of their time.
#[derive(Default)]
struct Untimely {
    /// How many samples were removed from the batch.
    left_out: u32,
    /// The index of the first sample that is too far in the future.
    ahead: Option<usize>,
    /// The message for the first sample that is too old, or that the store will refuse.
    late: Option<String>,
}

/// Why the store will refuse a sample with this time, if that can be determined here.
fn why_late(state: &State, series: SeriesId, t: i64, looked_up: &mut u32) -> Option<&'static str> {
    let (newest, _) = state.series().latest(series)?;
    if t > newest || *looked_up == LOOKED_UP_MAX {
        return None;
    }
    *looked_up += 1;
    if newest - t >= SEAL_SPAN_MS {
        Some("is 6 hours or more older than the newest sample of its series")
    } else if t == newest || !state.series().window(series, t, t + 1).is_empty() {
        Some("has the time of a sample that its series has already")
    } else if t < state.series().takes_from(series) {
        Some(
            "is too late: its series is already compressed beyond that time, as it is after every 361 to 720 samples",
        )
    } else {
        None
    }
}

/// Like [`Pushed`], but the texts are borrowed from the body.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Borrowed<'a> {
    #[serde(borrow)]
    samples: Vec<PushedSample<'a>>,
}

/// Like [`Sample`], but with borrowed texts.
#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PushedSample<'a> {
    #[serde(borrow)]
    pub(crate) counter: Cow<'a, str>,
    #[serde(borrow)]
    pub(crate) node: Cow<'a, str>,
    #[serde(default)]
    pub(crate) jvm: Option<Cow<'a, str>>,
    #[serde(default)]
    pub(crate) instance: Option<Cow<'a, str>>,
    #[serde(default)]
    pub(crate) t: Option<i64>,
    pub(crate) v: f64,
}

impl<'a> From<&'a Sample> for PushedSample<'a> {
    fn from(sample: &'a Sample) -> PushedSample<'a> {
        PushedSample {
            counter: Cow::Borrowed(&sample.counter),
            node: Cow::Borrowed(&sample.node),
            jvm: sample.jvm.as_deref().map(Cow::Borrowed),
            instance: sample.instance.as_deref().map(Cow::Borrowed),
            t: sample.t,
            v: sample.v,
        }
    }
}

impl PushedSample<'_> {
    pub(super) fn key(&self) -> KeyRef<'_> {
        KeyRef {
            counter: &self.counter,
            node: &self.node,
            jvm: self.jvm.as_deref(),
            instance: self.instance.as_deref(),
        }
    }
}

/// Converts the samples to a batch, with their series looked up.
fn batch(
    state: &State,
    samples: &[PushedSample<'_>],
    sender: Sender,
    now: i64,
    latest: i64,
) -> Result<(SampleBatch, Untimely), Vec<FieldError>> {
    let keep_ms = i64::try_from(state.settings().keep_raw.as_millis()).unwrap_or(i64::MAX);
    let oldest = now.saturating_sub(keep_ms);
    let mut untimely = Untimely::default();
    let mut looked_up = 0;
    let mut errors = Vec::new();
    let mut places = Places { state, counters: HashMap::default(), node: None };
    let mut positions: BTreeMap<SeriesKey, u32> = BTreeMap::new();
    let mut keys = Vec::new();
    let mut rows = Vec::with_capacity(samples.len());
    for (position, sample) in samples.iter().enumerate() {
        let mut fail = |field: &str, detail: String| {
            errors.push(FieldError::new(format!("/samples/{position}/{field}"), detail));
        };
        if let Err((field, detail)) = places.judge(&sample.counter, &sample.node) {
            fail(field, detail);
        } else if let Some(field) = too_long(sample) {
            fail(field, format!("1 to {INSTANCE_BYTES_MAX} bytes"));
        } else if sample.t.is_some_and(|t| t > latest) {
            untimely.left_out += 1;
            untimely.ahead.get_or_insert(position);
        } else if let Some(t) = sample.t.filter(|t| *t < oldest) {
            untimely.left_out += 1;
            untimely
                .late
                .get_or_insert_with(|| sender.too_old(&sender.name(position, sample), t, oldest..=latest));
        } else if sample.t.is_some_and(|t| t < state.series().kept_since()) {
            untimely.left_out += 1;
            let why =
                "is of a time whose samples were deleted, because of `keep_bytes` or an earlier retention";
            untimely.late.get_or_insert_with(|| format!("{} {why}", sender.name(position, sample)));
        } else {
            let series = match state.series().id(sample.key()) {
                Some(id) => {
                    if untimely.late.is_none() {
                        let why = why_late(state, id, sample.t.unwrap_or(now), &mut looked_up);
                        untimely.late = why.map(|why| format!("{} {why}", sender.name(position, sample)));
                    }
                    RowSeries::Known(id)
                }
                None => {
                    let key = sample.key().to_key();
                    RowSeries::New(*positions.entry(key.clone()).or_insert_with(|| {
                        keys.push(key);
                        u32::try_from(keys.len() - 1).unwrap_or(u32::MAX)
                    }))
                }
            };
            rows.push(SampleRow { series, at: sample.t.unwrap_or(now), value: sample.v });
        }
        if errors.len() >= ERRORS_MAX {
            break;
        }
    }
    let batch = SampleBatch { source: SampleSource::Push, keys, rows };
    if errors.is_empty() { Ok((batch, untimely)) } else { Err(errors) }
}

fn too_long(sample: &PushedSample<'_>) -> Option<&'static str> {
    let fits = |text: &Option<Cow<'_, str>>| {
        text.as_ref().is_none_or(|text| (1..=INSTANCE_BYTES_MAX).contains(&text.len()))
    };
    if !fits(&sample.instance) {
        Some("instance")
    } else if !fits(&sample.jvm) || sample.jvm.as_deref().is_some_and(rscaler_series::labelled::is_target) {
        Some("jvm")
    } else {
        None
    }
}

/// Checks to which counters and nodes samples may be written. Caches each counter and the last node.
struct Places<'s, 'a> {
    state: &'s State,
    counters: HashMap<&'a str, &'s Counter, RandomState>,
    node: Option<(&'a str, &'s Name)>,
}

type Refused = (&'static str, String);

impl<'s, 'a> Places<'s, 'a> {
    /// Checks whether samples of this counter may be written for this node.
    fn judge(&mut self, counter: &'a str, node: &'a str) -> Result<(), Refused> {
        let definition = self.counter(counter)?;
        let cluster = self.cluster(node)?;
        if definition.clusters.iter().any(|selector| selector.covers(cluster)) {
            Ok(())
        } else {
            let detail = format!("counter `{counter}` does not cover cluster `{cluster}` of node `{node}`");
            Err(("counter", detail))
        }
    }

    fn counter(&mut self, text: &'a str) -> Result<&'s Counter, Refused> {
        if let Some(known) = self.counters.get(text) {
            return Ok(known);
        }
        let found = Name::new(text).ok().and_then(|name| self.state.counter(&name));
        let definition = found.ok_or_else(|| ("counter", unknown(Kind::Counter, text)))?;
        if definition.source != CounterSource::Push {
            let detail = format!("counter `{text}` is collected by peers: samples are written for type push");
            return Err(("counter", detail));
        }
        self.counters.insert(text, definition);
        Ok(definition)
    }

    fn cluster(&mut self, text: &'a str) -> Result<&'s Name, Refused> {
        if let Some((_, cluster)) = self.node.filter(|(known, _)| *known == text) {
            return Ok(cluster);
        }
        let found = Name::new(text).ok().and_then(|name| self.state.node(&name));
        let node = found.ok_or_else(|| ("node", unknown(Kind::Node, text)))?;
        self.node = Some((text, &node.cluster));
        Ok(&node.cluster)
    }
}

fn unknown(kind: Kind, text: &str) -> String {
    let shown: String = text.chars().take(80).collect();
    format!("there is no {kind} `{shown}`")
}

/// For `crate::fuzz`: deserializing without copying must give the same samples as the usual way.
#[cfg(any(test, feature = "fuzz"))]
#[allow(clippy::unwrap_used)]
pub(crate) fn fuzz_pushed(body: &[u8]) {
    let Ok(short) = serde_json::from_slice::<Borrowed<'_>>(body) else { return };
    let long: Pushed = crate::request::read_as(crate::request::json_of(body).unwrap()).unwrap();
    assert_eq!(short.samples.len(), long.samples.len());
    for (short, long) in short.samples.iter().zip(long.samples.iter().map(PushedSample::from)) {
        assert_eq!((short.key(), short.t, short.v.to_bits()), (long.key(), long.t, long.v.to_bits()));
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_value_is_read_to_its_last_bit() {
        let text = r#"{"counter": "queue", "node": "web01", "v": 51.248178375505404}"#;
        assert_eq!(serde_json::from_str::<PushedSample<'_>>(text).unwrap().v, 51.248178375505404);
    }
}
