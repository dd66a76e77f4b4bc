//! The samples of row B, as requests. 500 hosts with 20 counters each are 10,000 series. Each has a sample every 10 s, with a
//! different offset for each host.

use std::fmt::Write as _;
use std::ops::Range;

use prost::Message;

use crate::http::Http1;
use rscaler_test_support::fleet_data::{HOST, Source};

pub(crate) const HOSTS: usize = 500;
pub(crate) const HOUR_MS: i64 = 3_600_000;
pub(crate) const STEP_MS: i64 = 10_000;
/// These hosts also have samples for three times as long before the others.
const OLD_HOSTS: usize = 50;
const SAMPLES_A_REQUEST: usize = 2000;
/// Each has its own hosts, as the shards of an agent do, so that the samples of a series arrive in order.
const CONNECTIONS: usize = 2;

/// The format of requests.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Format {
    Json,
    RemoteWrite,
}

/// The requests for a quarter of an hour, by connection.
pub(crate) struct Piece {
    format: Format,
    bodies: Vec<Vec<Vec<u8>>>,
    pub(crate) samples: usize,
}

/// All requests of a run.
pub(crate) struct Load {
    /// These are sent first, and not timed.
    pub(crate) old: Vec<Piece>,
    pub(crate) timed: Vec<Piece>,
}

/// A sample: counter, host, time and value.
type Row = (usize, usize, i64, f64);

impl Load {
    /// All hosts have samples for `hours` from `begin` on.
    pub(crate) fn new(format: Format, begin: i64, hours: i64) -> Load {
        Load {
            old: pieces(format, OLD_HOSTS, 0..HOST.len(), begin - 3 * hours * HOUR_MS..begin, HOUR_MS / 4),
            timed: pieces(format, HOSTS, 0..HOST.len(), begin..begin + hours * HOUR_MS, HOUR_MS / 4),
        }
    }

    pub(crate) fn samples(&self) -> usize {
        self.old.iter().chain(&self.timed).map(|piece| piece.samples).sum()
    }
}

/// The samples of the first `hosts`, in pieces of `piece_ms`.
pub(crate) fn pieces(
    format: Format,
    hosts: usize,
    counters: Range<usize>,
    time: Range<i64>,
    piece_ms: i64,
) -> Vec<Piece> {
    let source = |host: usize, counter: usize| {
        Source::new(HOST[counter % HOST.len()], (hosts + host * HOST.len() + counter) as u64)
    };
    let mut sources: Vec<Vec<_>> =
        (0..hosts).map(|host| counters.clone().map(|counter| source(host, counter)).collect()).collect();
    let piece = |from: i64| {
        let mut rows: Vec<Vec<Row>> = vec![Vec::new(); CONNECTIONS];
        for step in (from..from + piece_ms).step_by(STEP_MS as usize) {
            for (host, sources) in sources.iter_mut().enumerate() {
                let at = step + (host as i64 * 7919) % STEP_MS;
                let of_host =
                    counters.clone().zip(sources).map(|(counter, source)| (counter, host, at, source.next()));
                rows[host * CONNECTIONS / hosts].extend(of_host);
            }
        }
        let encode = if format == Format::Json { json } else { remote_write };
        let bodies = rows.iter().map(|rows| rows.chunks(SAMPLES_A_REQUEST).map(encode).collect()).collect();
        Piece { format, bodies, samples: rows.iter().map(Vec::len).sum() }
    };
    time.step_by(piece_ms as usize).map(piece).collect()
}

impl Piece {
    /// Sends the requests as fast as they are taken. Returns the answers.
    pub(crate) async fn send(&self, addr: &str, token: &str, path: &str) -> Vec<Vec<u8>> {
        let media = if self.format == Format::Json { "application/json" } else { "application/x-protobuf" };
        let send = async |bodies: &Vec<Vec<u8>>| {
            let mut http = Http1::connect(addr, token).await.unwrap();
            let mut answers = Vec::new();
            for body in bodies {
                let answer = http.call("POST", path, media, body).await.unwrap();
                assert!(answer.status < 300, "{}: {}", answer.status, String::from_utf8_lossy(&answer.body));
                answers.push(answer.body);
            }
            answers
        };
        futures::future::join_all(self.bodies.iter().map(send)).await.concat()
    }
}

fn json(rows: &[Row]) -> Vec<u8> {
    let mut body = String::from(r#"{"samples":["#);
    for (counter, host, at, value) in rows {
        let _ = write!(body, r#"{{"counter":"c{counter:02}","node":"h{host:03}","t":{at},"v":{value}}},"#);
    }
    body.pop();
    (body + "]}").into_bytes()
}

#[derive(Message)]
struct TimeSeries {
    #[prost(message, repeated, tag = "1")]
    labels: Vec<Label>,
    #[prost(message, required, tag = "2")]
    sample: Sample,
}

#[derive(Message)]
struct Label {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    value: String,
}

#[derive(Message)]
struct Sample {
    #[prost(double, tag = "1")]
    value: f64,
    #[prost(int64, tag = "2")]
    at: i64,
}

/// Like Prometheus, this repeats the labels for each sample.
fn remote_write(rows: &[Row]) -> Vec<u8> {
    let mut plain = Vec::new();
    let labels = ["__name__", "node"].map(|name| Label { name: name.to_string(), value: String::new() });
    let mut series = TimeSeries { labels: labels.into(), sample: Sample::default() };
    for &(counter, host, at, value) in rows {
        (series.labels[0].value, series.labels[1].value) = (format!("c{counter:02}"), format!("h{host:03}"));
        series.sample = Sample { value, at };
        prost::encoding::message::encode(1, &series, &mut plain);
    }
    snap::raw::Encoder::new().compress_vec(&plain).unwrap()
}
