//! Finds and replaces the label `job` in expressions, because rules name the jobs of the installation that they were written for.

use std::sync::LazyLock;

use regex::{Captures, Regex};

/// Matches a matcher of `job` with a plain name. The groups capture the text before the name, the name, and the closing quote.
static MATCHER: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r#"([{,]\s*job\s*(?:=~?|!=|!~)\s*["'`])([^"'`\\]*)(["'`])"#).ok());

/// Reads `FROM=TO`.
///
/// # Errors
/// The text is not two job names with `=` between them. The message shows an example.
pub fn job_names(text: &str) -> Result<(String, String), String> {
    let names = text.split_once('=').filter(|(from, to)| is_plain_name(from) && is_plain_name(to));
    names
        .map(|(from, to)| (from.to_string(), to.to_string()))
        .ok_or("write two names of jobs, such as node=linux".to_string())
}

fn is_plain_name(name: &str) -> bool {
    !name.is_empty() && !name.contains(['"', '\'', '`', '\\', '\n'])
}

/// The expression with the job `to` in each matcher that names the job `from`.
pub fn map_job(expr: &str, from: &str, to: &str) -> String {
    let Some(matcher) = MATCHER.as_ref() else { return expr.to_string() };
    let mapped = matcher.replace_all(expr, |found: &Captures<'_>| {
        let job = if found[2] == *from { to } else { &found[2] };
        format!("{}{job}{}", &found[1], &found[3])
    });
    mapped.into_owned()
}

/// The metric of each selector that names one, and its matcher of `job` if it has one.
pub fn named_jobs(expr: &str) -> Vec<(String, Option<rscaler_labels::Matcher>)> {
    rscaler_promql::selectors(expr).unwrap_or_default().into_iter().filter_map(metric_and_job).collect()
}

fn metric_and_job(
    matchers: Vec<rscaler_labels::Matcher>,
) -> Option<(String, Option<rscaler_labels::Matcher>)> {
    let metric = matchers.iter().find(|matcher| matcher.name() == rscaler_labels::NAME)?.exact()?.to_string();
    Some((metric, matchers.into_iter().find(|matcher| matcher.name() == "job" && !matcher.matches(""))))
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
