//! Compresses large answers, because the lists of a large fleet take megabytes.

use std::io::Write as _;

use flate2::Compression;
use flate2::write::GzEncoder;
use http_body_util::BodyExt as _;
use hyper::body::Body as _;
use warp::http::{HeaderMap, HeaderValue, header};
use warp::reply::{Reply as _, Response};

use super::endpoint::Answer;
use crate::blocking;
use rscaler_types::Problem;

/// Smaller answers are not compressed, because that would save only a packet or two.
const BYTES_MIN: u64 = 4096;

pub(super) fn accepts_gzip(headers: &HeaderMap) -> bool {
    let accepted = headers.get(header::ACCEPT_ENCODING).and_then(|encodings| encodings.to_str().ok());
    accepted.is_some_and(|accepted| rscaler_ui::accepts(accepted, "gzip"))
}

/// Compresses a large JSON response. Streams stay uncompressed. So do responses with an ETag, because the ETag identifies their exact
/// bytes.
pub(super) async fn gzip(response: Response) -> Answer {
    let is_json = response
        .headers()
        .get(header::CONTENT_TYPE)
        .is_some_and(|media_type| media_type == "application/json");
    let is_large = response.body().size_hint().exact().is_some_and(|bytes| bytes >= BYTES_MIN);
    if !is_json || !is_large || response.headers().contains_key(header::ETAG) {
        return Ok(response);
    }
    let (mut head, body) = response.into_parts();
    let plain = body.collect().await.map_err(|error| Problem::internal(&error))?.to_bytes();
    let compressed = blocking::spawn(move || {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::new(2));
        encoder.write_all(&plain).and_then(|()| encoder.finish())
    });
    let compressed = compressed.await.unwrap_or_else(|error| Err(error.into()));
    let body = compressed.map_err(|error| Problem::internal(&error))?.into_response().into_body();
    head.headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    head.headers.append(header::VARY, HeaderValue::from_static("accept-encoding"));
    Ok(Response::from_parts(head, body))
}
