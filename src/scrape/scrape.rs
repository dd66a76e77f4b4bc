//! Fetches the answer of an exporter, decompresses it, and parses its samples.

use std::io::Read;
use std::sync::Arc;

use flate2::bufread::MultiGzDecoder;
use http::StatusCode;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use tokio::sync::oneshot;

use crate::exchange::Purpose;
use crate::parse::{body_too_large, parse_while};
use crate::target::Trail;
use crate::{BODY_BYTES_MAX, Dial, Error, Format, Scraped, Target, excerpt, parse};

/// A larger body is parsed on a blocking thread, so that it does not delay other futures.
const INLINE_BYTES_MAX: usize = 64 << 10;

impl Target {
    /// The body of the answer, whatever its format.
    ///
    /// # Errors
    /// There is no whole answer with the status 200, or it is too large.
    pub async fn fetch(&self, dial: &impl Dial) -> Result<Vec<u8>, Error> {
        let (head, body) = self.get(dial, Purpose::Scrape, &mut Trail::default()).await?.into_parts();
        if head.status != StatusCode::OK {
            return Err(Error::Status(head.status.as_u16()));
        }
        let encoding = head.headers.get(CONTENT_ENCODING).and_then(|value| value.to_str().ok());
        if !is_gzip(encoding.unwrap_or_default())? {
            return Ok(body);
        }
        let unpacked = tokio::task::spawn_blocking(move || gunzip(&body)).await;
        let body = unpacked.map_err(|_| Error::Parse("unpacking was interrupted".to_string()))??;
        if body.len() > BODY_BYTES_MAX { Err(body_too_large()) } else { Ok(body) }
    }

    /// Reads the samples whose metric names `keep` accepts. At most `samples_max` may remain.
    ///
    /// # Errors
    /// There is no answer with the status 200, or [`parse()`] refuses it.
    pub async fn scrape(
        &self,
        dial: &impl Dial,
        keep: Arc<dyn Fn(&str) -> bool + Send + Sync>,
        samples_max: usize,
    ) -> Result<Scraped, Error> {
        let (head, body) = self.get(dial, Purpose::Scrape, &mut Trail::default()).await?.into_parts();
        if head.status != StatusCode::OK {
            return Err(Error::Status(head.status.as_u16()));
        }
        let header = |name| head.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let format = Format::of_content_type(header(CONTENT_TYPE));
        let is_packed = is_gzip(header(CONTENT_ENCODING))?;
        // A compressed body is never parsed inline, because it may be large once it is decompressed.
        if !is_packed && body.len() <= INLINE_BYTES_MAX {
            return parse(&body, format, &*keep, samples_max);
        }
        let (sender, receiver) = oneshot::channel();
        tokio::task::spawn_blocking(move || {
            if sender.is_closed() {
                return;
            }
            let body = if is_packed { gunzip(&body) } else { Ok(body) };
            let is_wanted = || !sender.is_closed();
            let scraped = body.and_then(|body| parse_while(&body, format, &*keep, samples_max, &is_wanted));
            let _ = sender.send(scraped);
        });
        receiver.await.map_err(|_| Error::Parse("parsing was interrupted".to_string()))?
    }
}

fn is_gzip(encoding: &str) -> Result<bool, Error> {
    match encoding.to_ascii_lowercase().as_str() {
        "gzip" | "x-gzip" => Ok(true),
        // Some hand-written exporters put their character set here.
        "" | "identity" | "utf-8" => Ok(false),
        _ => Err(Error::Parse(format!(
            "the answer has the encoding {}: expected gzip or none",
            excerpt(encoding)
        ))),
    }
}

/// Decompresses at most one byte more than the limit, so that the body can then be refused as too large.
fn gunzip(packed: &[u8]) -> Result<Vec<u8>, Error> {
    let mut body = Vec::new();
    let read = MultiGzDecoder::new(packed).take(BODY_BYTES_MAX as u64 + 1).read_to_end(&mut body);
    read.map_err(|error| {
        Error::Parse(format!("the answer claims to be gzip, but can't be unpacked: {error}"))
    })?;
    Ok(body)
}
