//! The targets of log lines. Users' filters and alerts refer to them, so they must stay the same when a module moves.

use std::fmt;

use tracing::{Event, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// Each target with the path of its module. Add a row here when you move a module that logs.
const TARGETS: &[(&str, &str)] = &[
    ("rscaler::cli::server", "rscaler::commands::server"),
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
    ("rscaler_api::routes::oidc_login", "rscaler_server::routes::logins::oidc_login"),
    ("rscaler_api::routes::peers", "rscaler_server::routes::plane::peers"),
    ("rscaler_api::routes::remote_write", "rscaler_server::routes::samples::remote_write"),
    ("rscaler_api::server::upgrade", "rscaler_server::server::pending_upgrade"),
    ("rscaler_api::streams", "rscaler_server::limits::streams"),
    ("rscaler_raft::engine::consensus::mend", "rscaler_replication::engine::consensus::integrity::repair"),
    // The first matching row is used, so whole crates are listed after their modules.
    ("rscaler_api", "rscaler_server"),
    ("rscaler_raft", "rscaler_replication"),
];

/// Adds a directive for each module that a directive of `filter` means, such as `rscaler_ssh=debug` for `rscaler::ssh=debug`.
pub(super) fn with_module_paths(filter: &str) -> String {
    let mut added = Vec::new();
    for directive in filter.split(',').map(str::trim) {
        let (target, rest) = directive.split_at(directive.find(['[', '=']).unwrap_or(directive.len()));
        for (name, present) in TARGETS {
            // A directive applies to all targets that begin with the directive's target.
            if let Some(inner) = target.strip_prefix(name) {
                added.push((target.len(), format!("{present}{inner}{rest}")));
            } else if name.starts_with(target) && !present.starts_with(target) {
                added.push((target.len(), format!("{present}{rest}")));
            }
        }
    }
    // Put the more specific directives last, because the later of two directives for the same target wins.
    added.sort_by_key(|(length, _)| *length);
    let added = added.into_iter().map(|(_, directive)| directive);
    added.chain([filter.to_string()]).collect::<Vec<_>>().join(",")
}

/// Returns the log target of a module, if it differs from the module's path.
fn target_of(module: &str) -> Option<String> {
    TARGETS.iter().find_map(|(target, path)| {
        let inner = module.strip_prefix(path).filter(|inner| inner.is_empty() || inner.starts_with("::"))?;
        Some(format!("{target}{inner}"))
    })
}

/// Formats lines as `format` does, but with the target in place of the module's path. tracing can't change the target of an
/// event, so it is replaced in the text.
pub(super) struct WithTargets<F> {
    pub(super) format: F,
    /// What `format` writes right before the target. It distinguishes the target from a field with the same text.
    pub(super) before: &'static str,
}

impl<S, N, F> FormatEvent<S, N> for WithTargets<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let module = event.metadata().target();
        let before = self.before;
        let Some(target) = target_of(module) else { return self.format.format_event(context, writer, event) };
        let mut line = String::new();
        self.format.format_event(context, Writer::new(&mut line), event)?;
        writer.write_str(&line.replacen(&format!("{before}{module}"), &format!("{before}{target}"), 1))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::path::Path;
    use std::sync::Arc;

    use tracing::{Level, enabled};
    use tracing_subscriber::EnvFilter;
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;
    use crate::telemetry::{DEFAULT_FILTER, LogFormat, lines};

    /// Whether `ssh::pool`, `jvm`, `ec2::choices` and `types::problem` log at the level `debug`.
    fn debugged(filter: &str) -> [bool; 4] {
        let subscriber = tracing_subscriber::registry().with(EnvFilter::new(with_module_paths(filter)));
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

    #[test]
    fn a_line_names_the_target_and_leaves_other_text_alone() {
        for (format, is_coloured, expected) in [
            (LogFormat::Text, false, "task{node=rscaler_jvm}: rscaler::jvm: rscaler_jvm is down"),
            (LogFormat::Text, true, "\x1b[2mrscaler::jvm\x1b[0m"),
            (LogFormat::Json, false, r#""message":"rscaler_jvm is down","target":"rscaler::jvm""#),
        ] {
            let file = tempfile::NamedTempFile::new().unwrap();
            let layer = lines(format, is_coloured, Arc::new(file.reopen().unwrap()));
            tracing::subscriber::with_default(tracing_subscriber::registry().with(layer), || {
                let _task = tracing::info_span!("task", node = %"rscaler_jvm").entered();
                tracing::warn!(target: "rscaler_jvm", "rscaler_jvm is down");
            });
            let line = std::fs::read_to_string(file.path()).unwrap();
            assert!(line.contains(expected), "{line:?}");
        }
        assert_eq!(target_of("rscaler_ec2::choices").unwrap(), "rscaler::providers::ec2::choices");
        assert_eq!(target_of("rscaler_server::limits::streams").unwrap(), "rscaler_api::streams");
        assert_eq!(target_of("rscaler_replication::peer").unwrap(), "rscaler_raft::peer");
        assert_eq!(target_of("rscaler_ssh_agent"), None);
    }

    #[test]
    fn each_target_has_its_module() {
        const PROGRAM: &str = "src/program";
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let workspace = std::fs::read_to_string(root.join("Cargo.toml")).unwrap();
        for (_, module) in TARGETS {
            let (package, inner) = module.split_once("::").unwrap_or((module, "lib"));
            let declared = format!("\n{} = {{ path = \"", package.replace('_', "-"));
            let folder =
                workspace.split_once(&declared).map_or(PROGRAM, |(_, rest)| rest.split('"').next().unwrap());
            let files = [".rs", "/mod.rs"].map(|ending| inner.replace("::", "/") + ending);
            let exists = files.iter().any(|file| root.join(folder).join(file).exists());
            assert!((folder != PROGRAM || package == "rscaler") && exists, "{module}");
        }
    }
}
