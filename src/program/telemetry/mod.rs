//! The log of this process: a tracing subscriber that writes to stderr.

mod escape;
mod targets;

use std::io::IsTerminal;
use std::str::FromStr;
use std::sync::OnceLock;

use anyhow::Context as _;
use tracing::Subscriber;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::ParseError;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, Registry, reload};

use escape::EscapedFields;

/// The format of log lines.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum LogFormat {
    /// Plain text, for people to read.
    #[default]
    Text,
    /// One JSON object per line, for programs.
    Json,
}

/// Why a setting of the log is invalid.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LogSettingError {
    #[error("`{0}` is not a log format: use `text` or `json`")]
    UnknownFormat(String),
    #[error("`{filter}` is not a log filter: {error}")]
    InvalidFilter { filter: String, error: ParseError },
}

impl FromStr for LogFormat {
    type Err = LogSettingError;
    fn from_str(text: &str) -> Result<LogFormat, LogSettingError> {
        match text {
            "text" => Ok(LogFormat::Text),
            "json" => Ok(LogFormat::Json),
            other => Err(LogSettingError::UnknownFormat(other.to_string())),
        }
    }
}

/// The default filter: `info` for rscaler and warnings of the libraries. openraft logs only errors, because it warns about each
/// message that a silent peer does not get, about 40 per second. rscaler itself logs that a peer is silent.
pub const DEFAULT_FILTER: &str = "warn,openraft=error,rscaler=info";

/// The prefixes of the names of the crates that write to the log.
const CRATES: &[&str] = &[
    "aws",
    "chunked_wal",
    "h2",
    "hyper",
    "jni",
    "lettre",
    "mio",
    "openraft",
    "raft_log",
    "reqwest",
    "rscaler",
    "russh",
    "rustls",
    "sled",
    "tokio",
    "tower",
    "tungstenite",
    "warp",
];

static FILTER: OnceLock<reload::Handle<EnvFilter, Registry>> = OnceLock::new();

/// Checks a filter such as `info,rscaler::ssh=debug`.
///
/// # Errors
/// Why it is invalid.
pub(crate) fn check_filter(filter: &str) -> Result<(), LogSettingError> {
    EnvFilter::try_new(filter)
        .map(drop)
        .map_err(|error| LogSettingError::InvalidFilter { filter: filter.to_string(), error })
}

/// Adds the level `warn` to a filter that has no level, but has a word that may be a misspelled one. tracing takes such a word for the
/// name of a module, and would turn off the log of all other modules.
pub(crate) fn with_level(filter: String) -> String {
    let has_level =
        filter.split(',').map(str::trim).any(|word| !word.is_empty() && word.parse::<LevelFilter>().is_ok());
    if has_level || warning_of_unknown_level(&filter).is_none() { filter } else { format!("warn,{filter}") }
}

/// The warning about a word in a filter that is neither a level nor a known module.
pub(crate) fn warning_of_unknown_level(filter: &str) -> Option<String> {
    let word = filter.split(',').map(str::trim).find(|word| is_unknown_level(word))?;
    Some(format!(
        "`{word}` is not a log level: use error, warn, info, debug or trace. If it is a module, write `{word}=trace`"
    ))
}

/// Whether a part of the filter is a bare word that is neither a level nor begins with the name of a known crate.
fn is_unknown_level(word: &str) -> bool {
    let is_bare =
        !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '-' | ' '));
    is_bare && word.parse::<LevelFilter>().is_err() && !CRATES.iter().any(|known| word.starts_with(known))
}

/// Replaces the filter of the log.
///
/// # Errors
/// The log was not started with [`init`].
pub(crate) fn set_filter(filter: &str) -> anyhow::Result<()> {
    let handle = FILTER.get().context("the log has no filter")?;
    Ok(handle.reload(EnvFilter::new(targets::with_module_paths(filter)))?)
}

/// Starts to log to stderr. Uses colours only on a terminal, and not if `NO_COLOR` is set. Further calls do nothing.
///
/// # Errors
/// Why `filter` is invalid.
pub(crate) fn init(format: LogFormat, filter: &str) -> Result<(), LogSettingError> {
    check_filter(filter)?;
    let (filter, handle) = reload::Layer::new(EnvFilter::new(targets::with_module_paths(filter)));
    let _ = FILTER.set(handle);
    let is_coloured =
        std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|v| v.is_empty());
    // This fails if a subscriber exists already, for example in a test.
    let _ = tracing_subscriber::registry()
        .with(filter)
        .with(lines(format, is_coloured, std::io::stderr))
        .try_init();
    Ok(())
}

/// The layer that writes the lines.
fn lines<S, W>(format: LogFormat, is_coloured: bool, writer: W) -> Box<dyn Layer<S> + Send + Sync>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    let layer = tracing_subscriber::fmt::layer().with_writer(writer);
    match format {
        LogFormat::Text => layer.with_ansi(is_coloured).fmt_fields(EscapedFields).boxed(),
        LogFormat::Json => layer.json().flatten_event(true).boxed(),
    }
}
