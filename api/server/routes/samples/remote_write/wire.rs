//! The messages of remote write, in Protocol Buffers.

use prost::Message;
use prost::encoding::{self, DecodeContext, WireType};

use rscaler_model::MetricMetadata;
use rscaler_types::Problem;

/// Limit (Counters): The size of one remote write request, both before and after decompression.
pub(super) const BODY_BYTES_MAX: usize = 8 << 20;
/// Limit (Counters): The number of samples in one remote write request.
pub(super) const SAMPLES_MAX: usize = 100_000;
/// A series may have at most this many labels.
pub(super) const LABELS_MAX: usize = 1024;
/// At most this many metric descriptions are taken from one request.
const METADATA_MAX: usize = 4096;

/// The numbers of fields: of a request, of a series, and of a label.
pub(super) const SERIES_FIELD: u32 = 1;
const METADATA_FIELD: u32 = 3;
pub(super) const LABEL_FIELD: u32 = 1;
pub(super) const SAMPLE_FIELD: u32 = 2;
const HISTOGRAM_FIELD: u32 = 4;
pub(super) const NAME_FIELD: u32 = 1;
pub(super) const VALUE_FIELD: u32 = 2;

#[derive(Message)]
pub(super) struct Sample {
    #[prost(double, tag = "1")]
    pub(super) value: f64,
    #[prost(int64, tag = "2")]
    pub(super) at: i64,
}

/// A label's name and value.
pub(super) type Label<'a> = (&'a [u8], &'a [u8]);

#[derive(Message)]
struct Metadata {
    #[prost(int32, tag = "1")]
    kind: i32,
    #[prost(string, tag = "2")]
    metric: String,
    #[prost(string, tag = "4")]
    help: String,
    #[prost(string, tag = "5")]
    unit: String,
}

/// The types of metrics, by their numbers.
const KINDS: [&str; 8] =
    ["unknown", "counter", "gauge", "histogram", "gaugehistogram", "summary", "info", "stateset"];

/// The parts of a request other than the labels of its series.
#[derive(Debug, Default)]
pub(super) struct Rest {
    /// The samples of all series.
    pub(super) samples: Vec<Sample>,
    pub(super) metadata: Vec<MetricMetadata>,
}

fn malformed(error: impl std::fmt::Display) -> Problem {
    Problem::malformed(format!("this is not a remote-write request: {error}"))
}

fn too_large() -> Problem {
    Problem::too_large("at most 8 MiB and 100,000 samples at once, and 1,024 labels of one series: send less")
}

pub(super) fn decompress(body: &[u8]) -> Result<Vec<u8>, Problem> {
    if snap::raw::decompress_len(body).map_err(malformed)? > BODY_BYTES_MAX {
        return Err(too_large());
    }
    snap::raw::Decoder::new().decompress_vec(body).map_err(malformed)
}

/// Calls `series` with the labels of each series, the indexes of its samples in [`Rest::samples`], and the number of its native
/// histograms.
pub(super) fn read<'a>(
    mut plain: &'a [u8],
    mut series: impl FnMut(&[Label<'a>], std::ops::Range<usize>, u32),
) -> Result<Rest, Problem> {
    let mut rest = Rest::default();
    let mut labels = Vec::new();
    let mut count = 0;
    while let Some((field, mut fields)) = next_field(&mut plain)? {
        if field == METADATA_FIELD
            && rest.metadata.len() < METADATA_MAX
            && let Ok(Metadata { kind, metric, help, unit }) = Metadata::decode(fields)
        {
            let kind = KINDS.get(kind as usize).unwrap_or(&KINDS[0]).to_string();
            rest.metadata.push(MetricMetadata { metric, kind, help, unit });
        }
        if field != SERIES_FIELD {
            continue;
        }
        let first = rest.samples.len();
        let mut histograms = 0;
        labels.clear();
        while let Some((field, bytes)) = next_field(&mut fields)? {
            match field {
                LABEL_FIELD => labels.push(label(bytes)?),
                SAMPLE_FIELD => rest.samples.push(sample(bytes)?),
                HISTOGRAM_FIELD => histograms += 1,
                _ => {}
            }
            if rest.samples.len() > SAMPLES_MAX || labels.len() > LABELS_MAX {
                return Err(too_large());
            }
        }
        count += 1;
        if count > SAMPLES_MAX {
            return Err(too_large());
        }
        series(&labels, first..rest.samples.len(), histograms);
    }
    Ok(rest)
}

/// Takes the next field that has a length, and returns its number and its bytes. prost's own messages would copy each label.
#[inline(always)]
pub(super) fn next_field<'a>(rest: &mut &'a [u8]) -> Result<Option<(u32, &'a [u8])>, Problem> {
    match **rest {
        [] => Ok(None),
        // This is a fast path. Each sample comes with about eight fields, and nearly all have a key and a length of one byte each.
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

pub(super) fn any_next_field<'a>(rest: &mut &'a [u8]) -> Result<Option<(u32, &'a [u8])>, Problem> {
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

#[inline(always)]
fn sample(bytes: &[u8]) -> Result<Sample, Problem> {
    // This is a fast path. Nearly all samples have exactly their two fields, in order.
    if let [0x09, a, b, c, d, e, f, g, h, 0x10, ref rest @ ..] = *bytes
        && let mut rest = rest
        && let Ok(at) = encoding::decode_varint(&mut rest)
        && rest.is_empty()
    {
        return Ok(Sample { value: f64::from_le_bytes([a, b, c, d, e, f, g, h]), at: at as i64 });
    }
    Sample::decode(bytes).map_err(malformed)
}

/// Turns the names and values of a series' labels into text. The bytes between them are mostly ASCII, so one check is enough for all.
pub(super) struct Utf8<'a>(&'a str);

impl<'a> Utf8<'a> {
    /// Checks the labels of one series. `plain` is the decompressed request that contains them.
    pub(super) fn of(plain: &'a [u8], labels: &[Label<'a>]) -> Utf8<'a> {
        Utf8(text_of_labels(plain, labels).unwrap_or_default())
    }

    #[inline(always)]
    pub(super) fn text(&self, part: &'a [u8]) -> Option<&'a str> {
        range_in(self.0.as_bytes(), part)
            .and_then(|range| self.0.get(range))
            .or_else(|| str::from_utf8(part).ok())
    }
}

/// The part of the request from the first label to the last, if it is valid UTF-8.
fn text_of_labels<'a>(plain: &'a [u8], labels: &[Label<'a>]) -> Option<&'a str> {
    let first = labels.first()?.0;
    let last = labels.last()?.1;
    str::from_utf8(plain.get(range_in(plain, first)?.start..range_in(plain, last)?.end)?).ok()
}

/// Returns the position of `part` in `whole`. If `part` is not a slice of `whole`, the result is `None` or out of bounds.
#[inline(always)]
fn range_in(whole: &[u8], part: &[u8]) -> Option<std::ops::Range<usize>> {
    let start = part.as_ptr().addr().checked_sub(whole.as_ptr().addr())?;
    Some(start..start + part.len())
}
