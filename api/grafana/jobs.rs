//! Compares the metrics and jobs of a dashboard with the stored series, and replaces jobs.
//!
//! A dashboard names the jobs of the installation that it was written for, such as `job="node"`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex_lite::{Captures, Regex};
use rscaler_rules::{map_job, named_jobs};
use rscaler_types::{Dashboard, DashboardVariable, JobOffer, Panel, SampleCheck};

use crate::notes::Notes;
use crate::variables::QUERY_BYTES_MAX;

/// Stands for a variable, so that a query can be parsed. A number is also a duration, and fits into names and patterns.
const PLACEHOLDER: &str = "4093";
/// The most metrics that are looked up.
const METRICS_MAX: usize = 2000;
/// How many metrics of a panel a note names.
const NAMED_MAX: usize = 3;

static REFERENCE: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"\$(\w+)|\$\{(\w+)(?::\w+)?\}|\[\[(\w+)(?::\w+)?\]\]").ok());

/// For each metric, the values of the label `job` of its series. A series without that label gives an empty text.
pub type StoredJobs = BTreeMap<String, BTreeSet<String>>;

/// Lets the dashboard read the job `to` wherever it asks for the job `from`.
pub(crate) fn replace(dashboard: &mut Dashboard, from: &str, to: &str) {
    let panels = dashboard.rows.iter_mut().flat_map(|row| &mut row.panels);
    for query in panels.flat_map(|panel| &mut panel.queries) {
        query.expr = map_job(&query.expr, from, to);
    }
    for variable in &mut dashboard.variables {
        variable.of = map_job(&variable.of, from, to);
        variable.query = map_job(&variable.query, from, to);
        if is_fixed_job(variable) {
            let values = variable.values.iter_mut().chain(&mut variable.default);
            values.filter(|value| *value == from).for_each(|value| *value = to.to_string());
        }
    }
}

/// A constant, a text box or a list, such as `$job`, whose values are jobs of the author.
fn is_fixed_job(variable: &DashboardVariable) -> bool {
    variable.name.to_ascii_lowercase().contains("job")
        && variable.label.is_empty()
        && variable.query.is_empty()
}

/// A selector of the dashboard.
struct Selector {
    metric: String,
    /// Its matcher of `job`, unless a variable decides it.
    job: Option<rscaler_labels::Matcher>,
}

fn selectors(expr: &str, dashboard: &Dashboard) -> Vec<Selector> {
    let Some(reference) = REFERENCE.as_ref().filter(|_| expr.len() <= QUERY_BYTES_MAX) else {
        return Vec::new();
    };
    let value = |found: &Captures<'_>| {
        let name = found.iter().skip(1).flatten().next().map(|it| it.as_str());
        let variable =
            dashboard.variables.iter().find(|it| Some(it.name.as_str()) == name && is_fixed_job(it));
        let value = variable.and_then(|it| it.default.first().or(it.values.first()));
        value.filter(|it| it.len() < 200 && !it.contains('$')).map_or(PLACEHOLDER, String::as_str).to_string()
    };
    let named = named_jobs(&reference.replace_all(expr, value)).into_iter();
    let known = named.filter(|(metric, _)| !metric.contains(PLACEHOLDER) && is_plain(metric));
    known
        .map(|(metric, job)| Selector { metric, job: job.filter(|it| !it.value().contains(PLACEHOLDER)) })
        .collect()
}

/// `ALERTS` has series only while an alert fires.
fn is_plain(metric: &str) -> bool {
    metric != "ALERTS" && metric.chars().all(|it| it.is_ascii_alphanumeric() || "_:".contains(it))
}

fn of_panel(panel: &Panel, dashboard: &Dashboard) -> Vec<Selector> {
    panel.queries.iter().flat_map(|query| selectors(&query.expr, dashboard)).collect()
}

fn of_dashboard(dashboard: &Dashboard) -> impl Iterator<Item = Selector> {
    let panels = dashboard.rows.iter().flat_map(|row| &row.panels);
    let variables = dashboard.variables.iter().flat_map(|it| [&it.of, &it.query]);
    panels.flat_map(|it| of_panel(it, dashboard)).chain(variables.flat_map(|it| selectors(it, dashboard)))
}

/// The metrics whose jobs [`check`] needs.
pub fn metrics(dashboard: &Dashboard) -> BTreeSet<String> {
    of_dashboard(dashboard)
        .map(|it| it.metric)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .take(METRICS_MAX)
        .collect()
}

/// Finds the jobs that the dashboard asks for in vain, and its panels without series. A metric that is not in `stored` is not judged.
pub fn check(dashboard: &Dashboard, stored: &StoredJobs) -> SampleCheck {
    let mut notes = Notes::default();
    for panel in dashboard.rows.iter().flat_map(|row| &row.panels) {
        let metrics: BTreeSet<_> = of_panel(panel, dashboard).into_iter().map(|it| it.metric).collect();
        let missing = metrics.iter().filter(|it| stored.get(*it).is_some_and(BTreeSet::is_empty));
        let missing: Vec<_> = missing.map(|metric| format!("`{metric}`")).collect();
        let (named, rest) = missing.split_at(missing.len().min(NAMED_MAX));
        let more = if rest.is_empty() { String::new() } else { format!(" and {} more", rest.len()) };
        notes.enter_panel(&panel.title);
        notes.add_if(!missing.is_empty(), format!("no series of {}{more}", named.join(", ")));
    }
    SampleCheck { jobs: offers(dashboard, stored), without_samples: notes.into_list() }
}

fn offers(dashboard: &Dashboard, stored: &StoredJobs) -> Vec<JobOffer> {
    let mut metrics_by_job = BTreeMap::<String, BTreeSet<String>>::new();
    let mut answered = BTreeSet::new();
    for Selector { metric, job } in of_dashboard(dashboard) {
        let (Some(job), Some(jobs)) = (job, stored.get(&metric)) else { continue };
        if jobs.iter().any(|it| job.matches(it)) {
            answered.insert(job.value().to_string());
        }
        // Every job has `up`, so it says nothing about which one is meant.
        metrics_by_job
            .entry(job.value().to_string())
            .or_default()
            .extend(Some(metric).filter(|it| it != "up"));
    }
    let offer = |(asked, metrics): (String, BTreeSet<String>)| {
        let mut counts = BTreeMap::<&String, usize>::new();
        for job in metrics.iter().filter_map(|it| stored.get(it)).flatten().filter(|job| !job.is_empty()) {
            *counts.entry(job).or_default() += 1;
        }
        // Any exporter in Go has `go_goroutines`, so a few common metrics don't make a job the right one.
        let best = counts
            .into_iter()
            .max_by_key(|(_, count)| *count)
            .filter(|(_, count)| 2 * count >= metrics.len());
        JobOffer { asked, stored: best.map(|(job, _)| job.clone()) }
    };
    metrics_by_job.into_iter().filter(|(asked, _)| !answered.contains(asked)).map(offer).collect()
}
