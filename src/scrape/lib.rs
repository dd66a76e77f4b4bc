//! Scrapes exporters and probes URLs, over any stream of bytes.
//!
//! Start at [`Target`]. Nothing here has a timeout: the caller drops a future to end it, and that closes its connection.

mod address;
mod cursor;
mod dial;
mod exchange;
mod families;
mod number;
mod parse;
mod probe;
mod scrape;
mod series;
mod target;
mod tls;

#[cfg(test)]
mod parse_test;
#[cfg(test)]
mod target_test;

pub use dial::{Dial, Direct, Stream};
pub use number::float;
pub use parse::{BODY_BYTES_MAX, Format, LABEL_BYTES_MAX, LABELS_MAX, Scraped, parse};
pub use probe::{Expectation, Probed, probe_port};
pub use series::{Expected, LabelPairs, split_series};
pub use target::{Credentials, Target};
pub use tls::Trust;

/// Why a target gave no samples. No message holds credentials, or more than a short piece of an answer.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Error {
    /// The URL, the credentials or a redirect can't be used.
    #[error("{0}")]
    Url(String),
    /// There is no connection, or no complete answer in HTTP.
    #[error("{0}")]
    Connect(String),
    /// TLS can't be set up, or its handshake failed.
    #[error("{0}")]
    Tls(String),
    /// The status of the answer is not the one for success.
    #[error("the answer has the HTTP status {}{}", .0, advice(*.0))]
    Status(u16),
    /// The answer exceeds a limit.
    #[error("{0}")]
    TooLarge(String),
    /// The answer is not in the format that it claims.
    #[error("{0}")]
    Parse(String),
}

fn advice(status: u16) -> &'static str {
    match status {
        300..400 => ", but does not say where to go: use the final URL",
        400 => ": if the server speaks TLS, the URL must start with https://",
        401 => ": the credentials are missing or wrong",
        403 => ": these credentials, or this address, may not read the URL",
        404 => ": check the path of the URL. If it is an exporter, try /metrics",
        500.. => ": the server failed, and its log may say why",
        _ => " instead of 200",
    }
}

/// The start of a text from outside, in quotes and safe to print.
fn excerpt(text: &str) -> String {
    let piece = &text[..text.floor_char_boundary(40)];
    format!("{piece:?}{}", if piece.len() < text.len() { "..." } else { "" })
}
