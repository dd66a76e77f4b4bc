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

/// The names by which filters know modules, each with the target that the module logs under.
const TARGETS: &[(&str, &str)] = &[
    ("rscaler::cli", "rscaler::commands"),
    ("rscaler::collectors", "rscaler_collectors"),
    ("rscaler::confine", "rscaler_sandbox"),
    ("rscaler::demo", "rscaler_demo"),
    ("rscaler::executors", "rscaler_executors"),
    ("rscaler::gateway", "rscaler_gateway"),
    ("rscaler::jvm", "rscaler_jvm"),
    ("rscaler::providers", "rscaler_providers"),
    ("rscaler::providers::ec2", "rscaler_ec2"),
    ("rscaler::scheduler", "rscaler_scheduler"),
    ("rscaler::ssh", "rscaler_ssh"),
    ("rscaler_api::error", "rscaler_types::problem"),
];

/// Adds a directive for each crate that a directive of `filter` means, such as `rscaler_ssh=debug` for `rscaler::ssh=debug`.
fn with_present_targets(filter: &str) -> String {
    let mut added = Vec::new();
    for directive in filter.split(',').map(str::trim) {
        let (target, rest) = directive.split_at(directive.find(['[', '=']).unwrap_or(directive.len()));
        for (name, present) in TARGETS {
            // A directive holds for all targets that begin with its own.
            if let Some(inner) = target.strip_prefix(name) {
                added.push((target.len(), format!("{present}{inner}{rest}")));
            } else if name.starts_with(target) && !present.starts_with(target) {
                added.push((target.len(), format!("{present}{rest}")));
            }
        }
    }
    // Of two directives for one target the later one counts, and that must be the one that was more specific.
    added.sort_by_key(|(length, _)| *length);
    let added = added.into_iter().map(|(_, directive)| directive);
    added.chain([filter.to_string()]).collect::<Vec<_>>().join(",")
}

/// Checks a filter such as `info,rscaler_ssh=debug`.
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
    let filter = EnvFilter::new(with_present_targets(filter));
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

#[cfg(test)]
mod tests {
    use tracing::{Level, enabled};

    use super::*;

    /// Whether `ssh::pool`, `jvm`, `ec2::choices` and `types::problem` log at the level `debug`.
    fn debugged(filter: &str) -> [bool; 4] {
        let subscriber = tracing_subscriber::registry().with(EnvFilter::new(with_present_targets(filter)));
        tracing::subscriber::with_default(subscriber, || {
            [
                enabled!(target: "rscaler_ssh::pool", Level::DEBUG),
                enabled!(target: "rscaler_jvm", Level::DEBUG),
                enabled!(target: "rscaler_ec2::choices", Level::DEBUG),
                enabled!(target: "rscaler_types::problem", Level::DEBUG),
            ]
        })
    }

    #[test]
    fn a_filter_finds_a_module_in_whichever_crate_it_is() {
        for (filter, expected) in [
            (DEFAULT_FILTER, [false; 4]),
            ("rscaler=debug", [true; 4]),
            ("info,rscaler::ssh=debug", [true, false, false, false]),
            ("rscaler::ssh", [true, false, false, false]),
            ("rscaler_ssh=debug", [true, false, false, false]),
            ("rscaler::ssh::pool=debug", [true, false, false, false]),
            ("rscaler::ssh::dial=debug", [false; 4]),
            ("rscaler::ssh::pool=info,rscaler::ssh=debug", [false; 4]),
            ("debug,rscaler::jvm=warn", [true, false, true, true]),
            ("rscaler::providers=debug", [false, false, true, false]),
            ("rscaler::providers::ec2=info,rscaler::providers=debug", [false; 4]),
            ("rscaler::=debug", [true, true, true, false]),
            ("rscaler_api=debug", [false, false, false, true]),
        ] {
            assert_eq!(debugged(filter), expected, "{filter}");
        }
    }
}
