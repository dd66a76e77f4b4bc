//! Compares the jobs of a dashboard with the stored series, and replaces jobs.
//!
//! A dashboard names the jobs of the installation that it was written for, such as `job="node"`.

use std::collections::{BTreeMap, BTreeSet};

use regex_lite::Captures;
use rscaler_labels::{Matcher, NAME};
use rscaler_rules::{map_job, named_jobs};
use rscaler_types::{Dashboard, DashboardVariable, JobOffer};

use super::Store;
use crate::queries;
use crate::variables::{QUERY_BYTES_MAX, REFERENCE, referenced};

/// Replaces each variable, so that a query can be parsed. A number is valid as a duration, and also within names and patterns.
const PLACEHOLDER: &str = "4093";
/// At most this many metrics are looked up in the store.
const METRICS_MAX: usize = 2000;

/// Lets the dashboard read the job `to` wherever it asks for the job `from`.
pub(crate) fn replace(dashboard: &mut Dashboard, from: &str, to: &str) {
    for expr in queries::all_mut(dashboard) {
        *expr = map_job(expr, from, to);
    }
    for variable in &mut dashboard.variables {
        if is_fixed_job(variable) {
            let values = variable.values.iter_mut().chain(&mut variable.default);
            values.filter(|value| *value == from).for_each(|value| *value = to.to_string());
        }
    }
}

/// Returns whether the variable is a constant, a text box or a list, such as `$job`, whose values are job names of the dashboard's author.
fn is_fixed_job(variable: &DashboardVariable) -> bool {
    variable.name.to_ascii_lowercase().contains("job")
        && variable.label.is_empty()
        && variable.query.is_empty()
}

/// A selector of the dashboard.
struct Selector {
    metric: String,
    /// Its matcher of `job`, unless a variable decides it.
    job: Option<Matcher>,
}

fn selectors(expr: &str, dashboard: &Dashboard) -> Vec<Selector> {
    if expr.len() > QUERY_BYTES_MAX {
        return Vec::new();
    }
    let Some(reference) = REFERENCE.as_ref() else { return Vec::new() };
    let expanded =
        reference.replace_all(expr, |found: &Captures<'_>| job_or_placeholder(dashboard, referenced(found)));
    let named = named_jobs(&expanded).into_iter();
    let known = named.filter(|(metric, _)| !metric.contains(PLACEHOLDER) && is_plain(metric));
    known
        .map(|(metric, job)| Selector {
            metric,
            job: job.filter(|matcher| !matcher.value().contains(PLACEHOLDER)),
        })
        .collect()
}

/// Returns the job that a variable always stands for, or else [`PLACEHOLDER`].
fn job_or_placeholder(dashboard: &Dashboard, name: &str) -> String {
    let variable =
        dashboard.variables.iter().find(|variable| variable.name == name && is_fixed_job(variable));
    let value = variable.and_then(|variable| variable.default.first().or(variable.values.first()));
    value
        .filter(|value| value.len() < 200 && !value.contains('$'))
        .map_or(PLACEHOLDER, String::as_str)
        .to_string()
}

/// Returns whether a metric can be looked up in the store. `ALERTS` is excluded, because it has series only while an alert fires.
fn is_plain(metric: &str) -> bool {
    metric != "ALERTS" && metric.chars().all(|c| c.is_ascii_alphanumeric() || "_:".contains(c))
}

/// Returns whether most exporters have this metric. Such a metric does not help to decide which job is meant.
fn is_common(metric: &str) -> bool {
    metric == "up"
        || ["go_", "process_", "promhttp_", "scrape_"].iter().any(|prefix| metric.starts_with(prefix))
}

fn of_dashboard(dashboard: &Dashboard) -> impl Iterator<Item = Selector> {
    let panels = dashboard.rows.iter().flat_map(|row| &row.panels);
    let queries = panels.flat_map(|panel| &panel.queries).map(|query| &query.expr);
    let variables = dashboard.variables.iter().flat_map(|variable| [&variable.of, &variable.query]);
    queries.chain(variables).flat_map(|expr| selectors(expr, dashboard))
}

/// The metrics that a query names.
pub(super) fn metrics_in(expr: &str) -> impl Iterator<Item = String> + use<> {
    selectors(expr, &Dashboard::default()).into_iter().map(|selector| selector.metric)
}

/// The metrics that the dashboard names.
pub(super) fn metrics(dashboard: &Dashboard) -> BTreeSet<String> {
    let all: BTreeSet<_> = of_dashboard(dashboard).map(|selector| selector.metric).collect();
    all.into_iter().take(METRICS_MAX).collect()
}

/// Returns an offer for each job that the dashboard selects but that matches no stored series. Metrics that cannot be looked up are
/// ignored.
pub(super) fn offers(dashboard: &Dashboard, store: &dyn Store) -> Vec<JobOffer> {
    let mut stored = BTreeMap::new();
    for metric in metrics(dashboard) {
        if let Some(jobs) = store.label_values(&[Matcher::equal(NAME, &metric)], "job") {
            stored.insert(metric, jobs);
        }
    }
    let mut metrics_by_job = BTreeMap::<String, BTreeSet<String>>::new();
    let mut answered = BTreeSet::new();
    for Selector { metric, job } in of_dashboard(dashboard) {
        let (Some(job), Some(jobs)) = (job, stored.get(&metric)) else { continue };
        if jobs.iter().any(|stored_job| job.matches(stored_job)) {
            answered.insert(job.value().to_string());
        }
        metrics_by_job
            .entry(job.value().to_string())
            .or_default()
            .extend(Some(metric).filter(|metric| !is_common(metric)));
    }
    metrics_by_job
        .into_iter()
        .filter(|(asked, _)| !answered.contains(asked))
        .map(|(asked, metrics)| offer(asked, &metrics, &stored))
        .collect()
}

/// Offers the stored job that has most of the metrics. `stored` has the jobs of each metric.
fn offer(asked: String, metrics: &BTreeSet<String>, stored: &BTreeMap<String, BTreeSet<String>>) -> JobOffer {
    let mut counts = BTreeMap::<&String, usize>::new();
    for job in metrics.iter().filter_map(|metric| stored.get(metric)).flatten() {
        *counts.entry(job).or_default() += 1;
    }
    // A job is offered only if it has at least half of the metrics, because unrelated jobs may share a few.
    let best =
        counts.into_iter().max_by_key(|(_, count)| *count).filter(|(_, count)| 2 * count >= metrics.len());
    JobOffer { asked, stored: best.map(|(job, _)| job.clone()) }
}
