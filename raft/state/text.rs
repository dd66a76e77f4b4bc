//! Helpers for the texts that the state stores.

pub(crate) use rscaler_model::facts::released::duration_in_words as in_words;

/// The longest text of a [`rscaler_model::Detail`].
pub(crate) const DETAIL_BYTES_MAX: usize = 500;

/// The first `bytes` bytes of `text`, or a few less so that no character is cut.
pub(crate) fn shorten(text: &str, bytes: usize) -> String {
    let mut end = bytes.min(text.len());
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text[..end].to_string()
}
