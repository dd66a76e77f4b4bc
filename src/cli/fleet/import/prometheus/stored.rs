//! Finds the rules whose metrics, jobs or labels the control plane does not have. They would never fire.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_client::Client;
use rscaler_labels::NAME;
use rscaler_types::PromqlResult;

use super::convert::some_of;
use crate::monitoring::rules::file::Rule;

/// How many metrics one query asks for.
const METRICS_PER_QUERY: usize = 40;

/// The jobs of each metric that has series. A metric is absent if it could not be queried.
type Jobs = BTreeMap<String, BTreeSet<String>>;

/// Returns lines for the report about the rules whose metrics, jobs or labels the control plane does not have.
pub(super) async fn unmatched(client: &Client, rules: &[Rule]) -> Vec<String> {
    let recorded: BTreeSet<&str> = rules
        .iter()
        .filter(|rule| !rule.definition.is_alert)
        .map(|rule| rule.definition.name.as_str())
        .collect();
    let named = rules
        .iter()
        .flat_map(|rule| rscaler_rules::named_jobs(&rule.definition.expr))
        .map(|(metric, _)| metric);
    let metrics: BTreeSet<String> = named
        .filter(|metric| is_plain(metric) && metric != "ALERTS" && !recorded.contains(metric.as_str()))
        .collect();
    let metrics = Vec::from_iter(metrics);
    let jobs = jobs_of(client, &metrics).await;
    let mut lines = Vec::new();
    for label in ["node", "cluster"] {
        let mut renamed = BTreeSet::new();
        for some in metrics.chunks(METRICS_PER_QUERY) {
            renamed.extend(
                stored(client, some, &format!(", exported_{label}!=''"))
                    .await
                    .into_iter()
                    .flatten()
                    .map(|(metric, _)| metric),
            );
        }
        let misled: BTreeSet<String> = rules
            .iter()
            .filter(|rule| names_label(rule, label) && reads_any(rule, &renamed))
            .map(|rule| rule.definition.name.clone())
            .collect();
        lines.extend((!misled.is_empty()).then(|| {
            format!("the exporter's own label `{label}` is `exported_{label}` here, so write that in these rules: {}", some_of(&misled))
        }));
    }
    [report(rules, &jobs), lines].concat()
}

fn is_plain(metric: &str) -> bool {
    metric.chars().all(|character| character.is_ascii_alphanumeric() || "_:".contains(character))
}

fn reads_any(rule: &Rule, metrics: &BTreeSet<String>) -> bool {
    rscaler_rules::named_jobs(&rule.definition.expr).iter().any(|(metric, _)| metrics.contains(metric))
}

async fn jobs_of(client: &Client, metrics: &[String]) -> Jobs {
    let mut jobs = Jobs::new();
    for some in metrics.chunks(METRICS_PER_QUERY) {
        let Some(found) = stored(client, some, "").await else { continue };
        jobs.extend(some.iter().map(|metric| (metric.clone(), BTreeSet::new())));
        for (metric, job) in found {
            jobs.entry(metric).or_default().insert(job);
        }
    }
    jobs
}

/// Returns the metric and the job of the stored series that belong to these metrics and also match the matchers in `more`.
async fn stored(client: &Client, metrics: &[String], more: &str) -> Option<Vec<(String, String)>> {
    let query = format!("count by ({NAME}, job) ({{{NAME}=~'{}'{more}}})", metrics.join("|"));
    let PromqlResult::Vector(found) = client.promql(&query, None).await.ok()?.data else { return None };
    Some(found.into_iter().map(|sample| metric_and_job(sample.metric)).collect())
}

fn metric_and_job(mut labels: BTreeMap<String, String>) -> (String, String) {
    (labels.remove(NAME).unwrap_or_default(), labels.remove("job").unwrap_or_default())
}

fn names_label(Rule { definition, .. }: &Rule, label: &str) -> bool {
    let mut words = definition
        .expr
        .split(|character: char| !character.is_ascii_alphanumeric() && !"_:\"'".contains(character));
    let mut templates = definition.annotations.values().chain(definition.labels.values());
    words.any(|word| word == label) || templates.any(|text| text.contains(&format!("abels.{label}")))
}

fn report(rules: &[Rule], jobs: &Jobs) -> Vec<String> {
    let mut missing = BTreeSet::new();
    let mut rules_without_series = BTreeSet::new();
    // For each job that a rule names but that lacks the metric, counts how often each other job has that metric.
    let mut others = BTreeMap::<String, BTreeMap<&str, usize>>::new();
    for rule in rules {
        for (metric, matcher) in rscaler_rules::named_jobs(&rule.definition.expr) {
            let Some(known) = jobs.get(&metric) else { continue };
            if known.is_empty() {
                missing.insert(metric);
                rules_without_series.insert(rule.definition.name.clone());
            } else if let Some(matcher) =
                matcher.filter(|matcher| !known.iter().any(|job| matcher.matches(job)))
            {
                let counts = others.entry(matcher.value().to_string()).or_default();
                // Every job has the metric `up`, so that metric does not show which job a rule means.
                known
                    .iter()
                    .filter(|job| metric != "up" && !job.is_empty())
                    .for_each(|job| *counts.entry(job).or_default() += 1);
            }
        }
    }
    let lacking = (!missing.is_empty()).then(|| {
        format!(
            "{} metrics have no series now ({}), and these rules read them: {}",
            missing.len(),
            some_of(&missing),
            some_of(&rules_without_series)
        )
    });
    others.into_iter().map(|(asked, counts)| job_advice(&asked, counts)).chain(lacking).collect()
}

fn job_advice(asked: &str, counts: BTreeMap<&str, usize>) -> String {
    match counts.into_iter().max_by_key(|(_, count)| *count) {
        Some((job, _)) => format!(
            "the rules ask for the job `{asked}`, but here these metrics have the job `{job}`: import again with --job {asked}={job}"
        ),
        None => format!(
            "no series has the job `{asked}`: if its counter has another name, import again with --job {asked}=NAME"
        ),
    }
}
