//! The label `job` in expressions. Rules name the jobs of the installation that they were written for.

use std::sync::LazyLock;

use regex::{Captures, Regex};

/// A matcher of `job` with a plain name. The groups are what comes before the name, the name, and the closing quote.
static MATCHER: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r#"([{,]\s*job\s*(?:=~?|!=|!~)\s*["'`])([^"'`\\]*)(["'`])"#).ok());

/// Reads `FROM=TO`.
///
/// # Errors
/// What would be right.
pub fn job_names(text: &str) -> Result<(String, String), String> {
    let is_plain = |name: &str| !name.is_empty() && !name.contains(['"', '\'', '`', '\\', '\n']);
    let names = text.split_once('=').filter(|(from, to)| is_plain(from) && is_plain(to));
    names
        .map(|(from, to)| (from.to_string(), to.to_string()))
        .ok_or("write two names of jobs, such as node=linux".to_string())
}

/// The expression with the job `to` in each matcher that names the job `from`.
pub fn map_job(expr: &str, from: &str, to: &str) -> String {
    let replace = |found: &Captures<'_>| {
        format!("{}{}{}", &found[1], if found[2] == *from { to } else { &found[2] }, &found[3])
    };
    MATCHER.as_ref().map_or(expr.to_string(), |matcher| matcher.replace_all(expr, replace).into_owned())
}

/// The metric of each selector that names one, and its matcher of `job` if it has one.
pub fn named_jobs(expr: &str) -> Vec<(String, Option<rscaler_labels::Matcher>)> {
    let of_selector = |matchers: Vec<rscaler_labels::Matcher>| {
        let metric =
            matchers.iter().find(|matcher| matcher.name() == rscaler_labels::NAME)?.exact()?.to_string();
        Some((metric, matchers.into_iter().find(|matcher| matcher.name() == "job" && !matcher.matches(""))))
    };
    rscaler_promql::selectors(expr).unwrap_or_default().into_iter().filter_map(of_selector).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_matchers_of_that_job_are_changed() {
        let expr = r#"a{job="node"} + b{x="y", job =~ 'node'} + c{cronjob="node", job="nodes"}"#;
        assert_eq!(
            map_job(expr, "node", "linux"),
            r#"a{job="linux"} + b{x="y", job =~ 'linux'} + c{cronjob="node", job="nodes"}"#
        );
    }
}
