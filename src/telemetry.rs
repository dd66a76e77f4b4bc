//! The log of this process: a tracing subscriber that writes to stderr.

use std::io::IsTerminal;
use std::str::FromStr;

use tracing_subscriber::EnvFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

/// The format of log lines.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum LogFormat {
    /// For people.
    #[default]
    Text,
    /// One JSON object per line, for programs.
    Json,
}

impl FromStr for LogFormat {
    type Err = String;
    fn from_str(text: &str) -> Result<LogFormat, String> {
        match text {
            "text" => Ok(LogFormat::Text),
            "json" => Ok(LogFormat::Json),
            other => Err(format!("`{other}` is not a log format: use `text` or `json`")),
        }
    }
}

/// The default filter: `info` for rscaler and warnings of the libraries. openraft logs only errors, because it warns about each
/// message that a silent peer does not get, about 40 per second. rscaler itself logs that a peer is silent.
pub const DEFAULT_FILTER: &str = "warn,openraft=error,rscaler=info,rscaler_raft=info,rscaler_api=info";

/// Checks a filter such as `info,rscaler::ssh=debug`.
///
/// # Errors
/// Why it is invalid.
pub(crate) fn check_filter(filter: &str) -> Result<(), String> {
    EnvFilter::try_new(filter).map(|_| ()).map_err(|error| format!("`{filter}` is not a log filter: {error}"))
}

/// Starts to log to stderr. Uses colours only on a terminal, and not if `NO_COLOR` is set. Further calls do nothing.
///
/// # Errors
/// Why `filter` is invalid.
pub(crate) fn init(format: LogFormat, filter: &str) -> Result<(), String> {
    check_filter(filter)?;
    let filter = EnvFilter::new(filter);
    let is_coloured =
        std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|v| v.is_empty());
    let registry = tracing_subscriber::registry().with(filter);
    // This fails if a subscriber exists already, for example in a test.
    let _ = match format {
        LogFormat::Text => {
            let layer = tracing_subscriber::fmt::layer().with_writer(std::io::stderr).with_ansi(is_coloured);
            registry.with(layer).try_init()
        }
        LogFormat::Json => {
            let layer =
                tracing_subscriber::fmt::layer().json().flatten_event(true).with_writer(std::io::stderr);
            registry.with(layer).try_init()
        }
    };
    Ok(())
}
