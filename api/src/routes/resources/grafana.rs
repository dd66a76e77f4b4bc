//! Converts dashboards of Grafana.

use rscaler_access::Access;
use rscaler_types::{GrafanaImport, Problem};
use serde_json::Value;

use crate::request::{Request, json_of};
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

pub(super) fn endpoints() -> Vec<Endpoint> {
    vec![
        Endpoint::post(
            "/api/v1/dashboards/convert-grafana",
            Access::ADMIN.somewhere(),
            "Converts a dashboard of Grafana",
            convert,
        )
        .describe("The body is Grafana's JSON, at most 8 MiB. Nothing is saved.")
        .body::<GrafanaDashboard>()
        .answers::<GrafanaImport>(200, "The document, and what was left out."),
    ]
}

/// A dashboard as Grafana exports it.
#[derive(utoipa::ToSchema)]
#[schema(value_type = Object)]
struct GrafanaDashboard(Value);

async fn convert(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let body = request.json_bytes(rscaler_grafana::BYTES_MAX).await?;
    let turn = request.ctx.queries().acquire(&request.caller()?.actor).await?;
    let converted = tokio::task::spawn_blocking(move || {
        let (source, _turn) = (GrafanaDashboard(json_of(&body)?), turn);
        reply::ok(&rscaler_grafana::convert(&source.0).map_err(|why| Problem::field("", why))?)
    });
    converted.await.map_err(|error| Problem::internal(&error))?
}
