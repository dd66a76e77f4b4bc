//! Takes samples in Prometheus's protocol "remote write" 1.0, which nearly all agents can send.
//!
//! Agents send all that they have, and treat an error as the loss of the whole request. So series that belong to no push counter or
//! to no node are left out, and the answer says so.

use std::borrow::Cow;
use std::fmt::Write as _;

use bytes::Bytes;
use prost::Message;
use prost::encoding::{self, DecodeContext};
use rscaler_raft::command::SampleBatch;
use rscaler_raft::model::{CounterSource, Kind, Name};
use rscaler_raft::state::State;
use warp::http::header;

use super::endpoint::{Answer, Endpoint};
use super::push::{INSTANCE_BYTES_MAX, Measured, store};
use super::reply;
use crate::access::{About, Access, OPERATE};
use crate::auth::Caller;
use crate::error::Problem;
use crate::request::Request;
use crate::types::SamplesPushed;

/// The largest body, before and after it is decompressed.
const BODY_BYTES_MAX: usize = 8 << 20;
/// The largest series with its samples. Decoded, it can take thirty times as much.
const SERIES_BYTES_MAX: usize = 512 << 10;
const SAMPLES_MAX: usize = 100_000;
/// How many series are looked up while the state is locked.
const SERIES_AT_ONCE: usize = 1024;

/// The number of the field of a request that has its series.
const SERIES_FIELD: u32 = 1;

#[derive(Message)]
struct TimeSeries {
    #[prost(message, repeated, tag = "1")]
    labels: Vec<Label>,
    #[prost(message, repeated, tag = "2")]
    samples: Vec<Sample>,
}

#[derive(Message)]
struct Label {
    #[prost(bytes = "bytes", tag = "1")]
    name: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

#[derive(Message)]
struct Sample {
    #[prost(double, tag = "1")]
    value: f64,
    #[prost(int64, tag = "2")]
    at: i64,
}

/// A series in our words.
#[derive(Debug)]
struct Series {
    metric: String,
    /// The name or the host of its node.
    host: String,
    instance: Option<String>,
    samples: Vec<Sample>,
}

pub(crate) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post("/prometheus/api/v1/write", Access::OPERATOR.somewhere(), "Stores samples that Prometheus or an agent sends", write)
            .describe(
                "Remote write 1.0: Protocol Buffers, compressed with Snappy; at most 8 MiB and 100,000 samples. The name of a metric, in \
                 lower case and with `.` for `:`, is that of a counter of type `push`. The label `node`, or else `instance` without its \
                 port, is the name or the `hostname` of a node. The other labels become the instance. Other series are left out.",
            )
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
    let all = tokio::task::spawn_blocking(move || (decode(&body), turn).0);
    let all = all.await.map_err(|error| Problem::internal(&error))??;
    let (caller, mut places) = (request.caller()?, Vec::with_capacity(all.len()));
    for some in all.chunks(SERIES_AT_ONCE) {
        request
            .ctx
            .handle()
            .read(|state| places.extend(some.iter().map(|series| place(state, caller, series))));
    }
    let mut total =
        SamplesPushed { accepted: 0, dropped: 0, too_far_ahead: None, not_kept: None, no_new_series: None };
    let mut samples = Vec::new();
    for (series, place) in all.iter().zip(&places) {
        match place {
            // Prometheus marks the end of a series with a NaN.
            Ok((counter, node)) => {
                samples.extend(series.samples.iter().filter(|it| it.value.is_finite()).map(|it| Measured {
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
                total.not_kept.get_or_insert_with(|| {
                    format!("`{:.80}` of `{:.80}`: {why}", series.metric, series.host)
                });
            }
        }
    }
    for (part, batch) in (0..).zip(samples.chunks(SampleBatch::ROWS_MAX)) {
        let stored = store(&request, part, batch).await?;
        total = SamplesPushed {
            accepted: total.accepted + stored.accepted,
            dropped: total.dropped + stored.dropped,
            too_far_ahead: total.too_far_ahead.or(stored.too_far_ahead),
            not_kept: total.not_kept.or(stored.not_kept),
            no_new_series: total.no_new_series.or(stored.no_new_series),
        };
    }
    reply::ok(&total)
}

fn decode(body: &[u8]) -> Result<Vec<Series>, Problem> {
    let malformed = |error: &dyn std::fmt::Display| {
        Problem::malformed(format!("this is no request of remote write: {error}"))
    };
    let too_large = || {
        Problem::too_large(
            "at most 8 MiB and 100,000 samples at once, and 512 KiB of one series: send fewer samples",
        )
    };
    if snap::raw::decompress_len(body).map_err(|error| malformed(&error))? > BODY_BYTES_MAX {
        return Err(too_large());
    }
    let mut plain =
        Bytes::from(snap::raw::Decoder::new().decompress_vec(body).map_err(|error| malformed(&error))?);
    let (mut all, mut samples) = (Vec::new(), 0);
    // Series are decoded one by one, so that the limits apply before the memory is taken.
    while !plain.is_empty() {
        let ((field, wire), context) =
            (encoding::decode_key(&mut plain).map_err(|error| malformed(&error))?, DecodeContext::default());
        if field != SERIES_FIELD {
            encoding::skip_field(wire, field, &mut plain, context).map_err(|error| malformed(&error))?;
            continue;
        }
        let mut bytes = Bytes::new();
        encoding::bytes::merge(wire, &mut bytes, &mut plain, context).map_err(|error| malformed(&error))?;
        if bytes.len() > SERIES_BYTES_MAX {
            return Err(too_large());
        }
        let series = TimeSeries::decode(bytes).map_err(|error| malformed(&error))?;
        samples += series.samples.len().max(1);
        if samples > SAMPLES_MAX {
            return Err(too_large());
        }
        all.push(named(series));
    }
    Ok(all)
}

fn named(TimeSeries { mut labels, samples }: TimeSeries) -> Series {
    labels.retain(|label| !label.value.is_empty());
    labels.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    let mut take = |name: &str| {
        let label = labels.remove(labels.iter().position(|label| label.name == name)?);
        Some(shortened(&label.value).into_owned())
    };
    let metric = take("__name__").unwrap_or_default().to_ascii_lowercase().replace(':', ".");
    let host = take("node").or_else(|| take("instance").map(without_port)).unwrap_or_default();
    let mut instance = String::new();
    for Label { name, value } in &labels {
        let before = if instance.is_empty() { '{' } else { ',' };
        let _ = write!(instance, "{before}{}={:?}", shortened(name), shortened(value));
        if instance.len() > INSTANCE_BYTES_MAX {
            // It is refused anyway.
            instance = "?".repeat(INSTANCE_BYTES_MAX);
            break;
        }
    }
    Series { metric, host, instance: (!instance.is_empty()).then(|| instance + "}"), samples }
}

/// A longer text is no name, host or instance.
fn shortened(text: &[u8]) -> Cow<'_, str> {
    String::from_utf8_lossy(&text[..text.len().min(300)])
}

fn without_port(address: String) -> String {
    match address.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() && (host.ends_with(']') || !host.contains(':')) => {
            host.trim_matches(['[', ']']).to_string()
        }
        _ => address,
    }
}

/// The counter and the node of a series, or why it is left out.
fn place(state: &State, caller: &Caller, series: &Series) -> Result<(Name, Name), &'static str> {
    let counter = Name::new(&series.metric).ok().and_then(|name| Some((state.counter(&name)?, name)));
    let (definition, counter) = counter
        .filter(|(it, _)| it.source == CounterSource::Push)
        .ok_or("no counter of type push has this name")?;
    let is_own = |node: &Name| {
        state.node(node).is_some() && caller.has_for(state, OPERATE, &About::Object(Kind::Node, node.clone()))
    };
    let mut at_host = state.nodes_at_host(&series.host).filter(|node| is_own(node));
    let node = match (Name::new(&series.host).ok().filter(is_own), at_host.next(), at_host.next()) {
        (Some(named), ..) => named,
        (None, Some(only), None) => only.clone(),
        (None, Some(_), Some(_)) => {
            return Err("several nodes have this hostname: name one in the label `node`");
        }
        (None, None, _) => return Err("none of your nodes has this name or hostname"),
    };
    if !state.node(&node).is_some_and(|node| definition.is_measured_on(node)) {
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

    #[test]
    fn labels_name_the_counter_the_node_and_the_instance() {
        for (labels, expected) in [
            ("__name__=job:Load1 instance=web01:9100", "job.load1 web01 -"),
            ("mode=idle __name__=cpu cpu=0 instance=[::1]:9100 empty=", r#"cpu ::1 {cpu="0",mode="idle"}"#),
            ("__name__=up instance=::1", "up ::1 -"),
            ("__name__=up node=db01 instance=a:1", r#"up db01 {instance="a:1"}"#),
        ] {
            let pairs = labels.split(' ').map(|pair| pair.split_once('=').unwrap());
            let labels =
                pairs.map(|(name, value)| Label { name: name.into(), value: value.into() }).collect();
            let Series { metric, host, instance, .. } = named(TimeSeries { labels, samples: Vec::new() });
            assert_eq!(format!("{metric} {host} {}", instance.as_deref().unwrap_or("-")), expected);
        }
    }

    #[test]
    fn a_small_body_cannot_become_a_large_one() {
        for plain in [vec![0; BODY_BYTES_MAX + 1], [0x0a, 0].repeat(SAMPLES_MAX + 1)] {
            assert_eq!(decode(&compressed(&plain)).unwrap_err().status, 413);
        }
    }

    proptest! {
        #[test]
        fn any_body_is_read_or_refused(plain in prop::collection::vec(0..24_u8, 0..64)) {
            let _ = (decode(&plain), decode(&compressed(&plain)));
        }
    }
}
