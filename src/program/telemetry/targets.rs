//! The names that the manual gives to parts of the program in a log filter.

/// Each name with the crate that it stands for.
const ALIASES: [(&str, &str); 3] = [
    ("rscaler::collectors", "rscaler_collectors"),
    ("rscaler::ssh", "rscaler_ssh"),
    ("rscaler_api", "rscaler_server"),
];

/// Replaces the aliases in a filter, so that `rscaler::ssh=debug` becomes `rscaler_ssh=debug`.
pub(super) fn with_module_paths(filter: &str) -> String {
    ALIASES.iter().fold(filter.to_string(), |filter, (alias, module)| filter.replace(alias, module))
}

#[cfg(test)]
mod tests {
    use tracing::{Level, enabled};
    use tracing_subscriber::EnvFilter;
    use tracing_subscriber::layer::SubscriberExt;

    use super::*;
    use crate::telemetry::DEFAULT_FILTER;

    /// Whether SSH, the collectors and the API log at the level `debug`.
    fn debugged(filter: &str) -> [bool; 3] {
        let subscriber = tracing_subscriber::registry().with(EnvFilter::new(with_module_paths(filter)));
        tracing::subscriber::with_default(subscriber, || {
            [
                enabled!(target: "rscaler_ssh::pool", Level::DEBUG),
                enabled!(target: "rscaler_collectors::fleet", Level::DEBUG),
                enabled!(target: "rscaler_server::server", Level::DEBUG),
            ]
        })
    }

    #[test]
    fn a_filter_takes_the_names_of_the_manual_and_those_of_log_lines() {
        for (filter, expected) in [
            (DEFAULT_FILTER, [false; 3]),
            ("rscaler=debug", [true; 3]),
            ("rscaler=info,rscaler::ssh=debug", [true, false, false]),
            ("rscaler_ssh::pool=debug", [true, false, false]),
            ("debug,rscaler::collectors=warn", [true, false, true]),
            ("rscaler_api=debug", [false, false, true]),
        ] {
            assert_eq!(debugged(filter), expected, "{filter}");
        }
    }
}
