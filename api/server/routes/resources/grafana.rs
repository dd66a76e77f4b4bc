//! Converts dashboards of Grafana.

use std::collections::BTreeSet;
use std::time::Instant;

use rscaler_access::Access;
use rscaler_grafana::Store;
use rscaler_labels::Matcher;
use rscaler_promql::Query;
use rscaler_querier::Querier;
use rscaler_types::{GrafanaImport, Problem};
use serde_json::Value;

use crate::blocking;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::prometheus::{TIMEOUT_MAX, querier_for};
use crate::routes::reply;

/// The conversion considers only series that have a sample within this time.
const LOOKBACK_MS: i64 = 3_600_000;
/// At most this many values of a label are read, as for a dashboard variable in the web UI.
const VALUES_MAX: usize = 50_000;
/// The parameter `jobs` may have at most this many pairs.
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
            "The body is Grafana's JSON, at most 8 MiB. Its queries are fitted to the series of the last hour, and tried. Nothing is saved.",
        )
        .query("jobs", "Replaces jobs in the queries: `FROM=TO`, such as `node=linux`, with commas between several.")
        .body::<GrafanaDashboard>()
        .answers::<GrafanaImport>(200, "The document, and what was left out."),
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
    let permit = request.ctx.queries().acquire(&request.caller()?.actor).await?;
    let (querier, _cancel) = querier_for(&request, Instant::now() + TIMEOUT_MAX / 2)?;
    let stored = Stored { querier, now_ms: request.ctx.now_exactly().0 };
    let converted = blocking::spawn(move || {
        let _permit = permit;
        // Published files may have a field twice. As in Grafana, the last one counts.
        let source = serde_json::from_str(&crate::request::text_of(&body)?).map(GrafanaDashboard);
        let source = source.map_err(|error| Problem::malformed(format!("this is not JSON: {error}")))?;
        let converted = rscaler_grafana::convert(&source.0, &jobs, Some(&stored));
        reply::ok(&converted.map_err(|why| Problem::field("", why.to_string()))?)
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

struct Stored {
    querier: Querier,
    now_ms: i64,
}

impl Store for Stored {
    fn label_values(&self, matchers: &[Matcher], label: &str) -> Option<BTreeSet<String>> {
        let mut values = BTreeSet::new();
        let range = (self.now_ms - LOOKBACK_MS, i64::MAX);
        self.querier.label_texts(matchers, range, Some(label), VALUES_MAX, &mut values).ok()?;
        Some(values)
    }

    fn evaluate(&self, query: &Query) -> Result<rscaler_promql::Value, rscaler_promql::Error> {
        Ok(query.instant(&self.querier, self.now_ms, &self.querier.options())?.value)
    }
}
