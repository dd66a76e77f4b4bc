//! Converts dashboards of Grafana.

use std::collections::BTreeSet;
use std::time::Instant;

use rscaler_access::Access;
use rscaler_grafana::{Converted, StoredJobs};
use rscaler_labels::{Matcher, NAME};
use rscaler_querier::Querier;
use rscaler_types::{Extended, GrafanaImport, Problem, SampleCheck};
use serde_json::Value;

use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::prometheus::{TIMEOUT_MAX, querier_for};
use crate::routes::reply;

/// Series count if they have a sample in this time.
const LOOKBACK_MS: i64 = 3_600_000;
/// The most jobs of one metric, and in the parameter `jobs`.
const JOBS_MAX: usize = 100;

pub(super) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post(
            "/api/v1/dashboards/convert-grafana",
            Access::ADMIN.somewhere(),
            "Converts a dashboard of Grafana",
            convert,
        )
        .describe(
            "The body is Grafana's JSON, at most 8 MiB. Its queries are compared with the series of the last hour. Nothing is saved.",
        )
        .query("jobs", "Replaces jobs in the queries: `FROM=TO`, such as `node=linux`, with commas between several.")
        .body::<GrafanaDashboard>()
        .answers::<Extended<GrafanaImport, SampleCheck>>(200, "The document, and what was left out."),
    ]
}

/// A dashboard as Grafana exports it.
#[derive(utoipa::ToSchema)]
#[schema(value_type = Object)]
struct GrafanaDashboard(Value);

async fn convert(mut request: Request) -> Answer {
    let mut query = request.query()?;
    let jobs = replacements(&query.text("jobs").unwrap_or_default())?;
    query.finish()?;
    let body = request.json_bytes(rscaler_grafana::BYTES_MAX).await?;
    let turn = request.ctx.queries().acquire(&request.caller()?.actor).await?;
    let (querier, _cancel) = querier_for(&request, Instant::now() + TIMEOUT_MAX / 3)?;
    let since = request.ctx.now_exactly().0 - LOOKBACK_MS;
    let converted = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        // Published files may have a field twice. As in Grafana, the last one counts.
        let source = serde_json::from_slice(&body).map(GrafanaDashboard);
        let source = source.map_err(|error| Problem::malformed(format!("this is not JSON: {error}")))?;
        let Converted { dashboard, import } =
            rscaler_grafana::convert(&source.0, &jobs).map_err(|why| Problem::field("", why))?;
        let stored = stored_jobs(&querier, rscaler_grafana::metrics(&dashboard), since);
        reply::ok(&Extended::new(import, rscaler_grafana::check(&dashboard, &stored)))
    });
    converted.await.map_err(|error| Problem::internal(&error))?
}

fn replacements(text: &str) -> Result<Vec<(String, String)>, Problem> {
    let pairs = text.split(',').filter(|pair| !pair.is_empty()).map(rscaler_grafana::job_names);
    let pairs: Result<Vec<_>, _> = pairs.collect();
    match pairs {
        Ok(pairs) if pairs.len() <= JOBS_MAX => Ok(pairs),
        Ok(_) => Err(Problem::malformed("`jobs`: at most 100 pairs")),
        Err(why) => Err(Problem::malformed(format!("`jobs`: {why}"))),
    }
}

/// Leaves out a metric that can't be looked up in time: the conversion is useful without the check.
fn stored_jobs(querier: &Querier, metrics: BTreeSet<String>, since: i64) -> StoredJobs {
    let values = |metric: &str, label: &str| {
        let mut values = BTreeSet::new();
        let matchers = [Matcher::equal(NAME, metric)];
        querier.label_texts(&matchers, (since, i64::MAX), Some(label), JOBS_MAX, &mut values).ok()?;
        Some(values)
    };
    let jobs_of = |metric: String| {
        let mut jobs = values(&metric, "job")?;
        if jobs.is_empty() && !values(&metric, NAME)?.is_empty() {
            jobs.insert(String::new());
        }
        Some((metric, jobs))
    };
    metrics.into_iter().filter_map(jobs_of).collect()
}
