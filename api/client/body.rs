//! Reads the whole body of an answer, up to a limit.

use reqwest::Response;
use rscaler_util::errors::chain;

pub(super) const ANSWER_BYTES_MAX: usize = 256 << 20;

/// Why the body of an answer could not be read.
pub(super) enum BodyError {
    TooLarge,
    /// The connection broke.
    Lost(String),
}

pub(super) async fn read_bytes(mut response: Response) -> Result<Vec<u8>, BodyError> {
    if response.content_length().is_some_and(|length| length > ANSWER_BYTES_MAX as u64) {
        return Err(BodyError::TooLarge);
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| BodyError::Lost(chain(&error)))? {
        if body.len() + chunk.len() > ANSWER_BYTES_MAX {
            return Err(BodyError::TooLarge);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}
