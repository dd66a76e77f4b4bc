//! Finds the rules whose metrics or jobs the control plane does not have. They would never fire.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_client::Client;
use rscaler_labels::NAME;
use rscaler_types::PromqlResult;

use super::convert::some_of;
use crate::monitoring::rules::file::Rule;

/// How many metrics one query asks for.
const ASKED_AT_ONCE: usize = 40;

/// The jobs of each metric that has series. A metric that could not be asked for is absent.
type Jobs = BTreeMap<String, BTreeSet<String>>;

/// Lines for the report.
pub(super) async fn unmatched(client: &Client, rules: &[Rule]) -> Vec<String> {
    let recorded: BTreeSet<&str> =
        rules.iter().filter(|it| !it.definition.is_alert).map(|it| it.definition.name.as_str()).collect();
    let named = rules
        .iter()
        .flat_map(|rule| rscaler_rules::named_jobs(&rule.definition.expr))
        .map(|(metric, _)| metric);
    let is_plain = |metric: &str| metric.chars().all(|it| it.is_ascii_alphanumeric() || "_:".contains(it));
    let metrics: BTreeSet<String> =
        named.filter(|it| is_plain(it) && it != "ALERTS" && !recorded.contains(it.as_str())).collect();
    let mut jobs = Jobs::new();
    for some in Vec::from_iter(metrics).chunks(ASKED_AT_ONCE) {
        let answer = client
            .promql(&format!("count by ({NAME}, job) ({{{NAME}=~\"{}\"}})", some.join("|")), None)
            .await;
        let Ok(PromqlResult::Vector(found)) = answer.map(|it| it.data) else { continue };
        jobs.extend(some.iter().map(|metric| (metric.clone(), BTreeSet::new())));
        for mut labels in found.into_iter().map(|it| it.metric) {
            jobs.entry(labels.remove(NAME).unwrap_or_default())
                .or_default()
                .insert(labels.remove("job").unwrap_or_default());
        }
    }
    report(rules, &jobs)
}

fn report(rules: &[Rule], jobs: &Jobs) -> Vec<String> {
    let (mut missing, mut blind) = (BTreeSet::new(), BTreeSet::new());
    // For each job that the rules ask for in vain: how often each other job has the metric.
    let mut others = BTreeMap::<String, BTreeMap<&str, usize>>::new();
    for rule in rules {
        for (metric, matcher) in rscaler_rules::named_jobs(&rule.definition.expr) {
            let Some(known) = jobs.get(&metric) else { continue };
            if known.is_empty() {
                missing.insert(metric);
                blind.insert(rule.definition.name.clone());
            } else if let Some(matcher) = matcher.filter(|it| !known.iter().any(|job| it.matches(job))) {
                let counts = others.entry(matcher.value().to_string()).or_default();
                // Every job has `up`, so it says nothing about which one is meant.
                known
                    .iter()
                    .filter(|job| metric != "up" && !job.is_empty())
                    .for_each(|job| *counts.entry(job).or_default() += 1);
            }
        }
    }
    let offer = |(asked, counts): (String, BTreeMap<&str, usize>)| match counts
        .into_iter()
        .max_by_key(|(_, count)| *count)
    {
        Some((job, _)) => format!(
            "the rules ask for the job `{asked}`, but here these metrics have the job `{job}`: import again with --job {asked}={job}"
        ),
        None => format!(
            "no series has the job `{asked}`: if its counter has another name, import again with --job {asked}=NAME"
        ),
    };
    let lacking = (!missing.is_empty()).then(|| {
        format!(
            "{} metrics have no series now ({}), and these rules read them: {}",
            missing.len(),
            some_of(&missing),
            some_of(&blind)
        )
    });
    others.into_iter().map(offer).chain(lacking).collect()
}
