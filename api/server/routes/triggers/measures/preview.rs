//! Finds the *measures* of a trigger's condition: the values that its graph shows. The trigger need not be saved, or even complete.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_access::Access;
use rscaler_model::{
    ClusterSelector, Conditions, Criterion, CriterionTest, Expression, Kind, Matching, Name, NoData, Rule,
    Trigger, TriggerSource, measures,
};
use rscaler_promql::Error;
use rscaler_promql::outline::{self, quoted};
use rscaler_state::criterion_of;
use rscaler_types::{Aggregate, Condition, Problem, ResourceRef, TriggerMeasure};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa::openapi::Required;

use super::{drafts_of, within_clusters};
use crate::blocking;
use crate::request::Request;
use crate::routes::endpoint::{Answer, Endpoint};
use crate::routes::reply;

/// An expression may have at most this many bytes, as in a stored trigger.
const EXPR_BYTES_MAX: usize = 48 << 10;
const CONDITIONS_MAX: usize = 16;
const CLUSTERS_MAX: usize = 100;
const SELECTORS_MAX: usize = 8;

/// The fields of a trigger that decide what its graph shows. Give `expr` or `when`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct MeasuresQuestion {
    /// PromQL, at most 48 KiB.
    expr: Option<String>,
    /// At most 16 thresholds on counters.
    #[serde(default)]
    when: Vec<Condition>,
    /// With `when`: how the series of the cluster are combined.
    #[serde(default)]
    aggregate: Aggregate,
    /// The trigger's clusters: at most 100, and exactly one with `when`. Default: all clusters.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    clusters: Vec<Name>,
    /// If a host is given, `expr` is read as the condition of a `verify` step on that host.
    #[schema(value_type = Option<String>)]
    node: Option<Name>,
}

/// What the graph of a trigger shows.
#[derive(Serialize, ToSchema)]
struct TriggerMeasures {
    /// The values that the graph shows. There is at least one.
    measures: Vec<TriggerMeasure>,
    /// The first 8 selectors of `expr` that are meant to find series.
    selectors: Vec<TriggerSelector>,
}

/// A selector in the expression of a trigger.
#[derive(Serialize, ToSchema)]
struct TriggerSelector {
    /// The selector as it was written.
    text: String,
    /// The selector, limited to the trigger's clusters.
    expr: String,
}

pub(in crate::routes::triggers) fn endpoint() -> Endpoint {
    Endpoint::post("/api/v1/trigger-measures", Access::VIEWER.somewhere(), "Shows what a condition measures", show)
        .describe("Takes the condition of a trigger apart into measures, with their titles, units and limits. It reads no samples.")
        .body_as::<MeasuresQuestion>(&["application/json"], Required::True)
        .answers::<TriggerMeasures>(200, "The measures.")
}

async fn show(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let question: MeasuresQuestion = request.json().await?;
    let trigger = Trigger::new(question.source()?);
    let caller = request.caller()?;
    let criterion = request.ctx.handle().read(|state| {
        let mut criterion = criterion_of(state, &trigger)?;
        criterion
            .units
            .retain(|name, _| caller.sees(state, &ResourceRef::Object(Kind::Counter, name.clone())));
        Some(criterion)
    });
    let criterion = criterion.ok_or_else(|| Problem::field("/expr", "it is empty"))?;
    let permit = request.ctx.queries().acquire(&caller.actor).await?;
    let found = blocking::spawn(move || {
        let _permit = permit;
        measures_of(&criterion).map_err(wrong_expression)
    });
    reply::ok(&found.await.map_err(|error| Problem::internal(&error))??)
}

impl MeasuresQuestion {
    fn source(self) -> Result<TriggerSource, Problem> {
        let MeasuresQuestion { expr, when, aggregate, clusters, node } = self;
        match (expr, &clusters[..]) {
            _ if clusters.len() > CLUSTERS_MAX => Err(Problem::field("/clusters", "at most 100")),
            (Some(expr), _) if when.is_empty() => of_expression(expr, clusters, node),
            (None, [cluster]) if (1..=CONDITIONS_MAX).contains(&when.len()) => {
                Ok(TriggerSource::Conditions(Conditions {
                    cluster: cluster.clone(),
                    when: when.into_iter().map(Into::into).collect(),
                    matching: Matching::Any,
                    aggregate: aggregate.into(),
                    no_data: NoData::Ignore,
                }))
            }
            _ => Err(Problem::field("/when", "give either `expr`, or one cluster and 1 to 16 conditions")),
        }
    }
}

fn of_expression(
    mut expr: String,
    clusters: Vec<Name>,
    node: Option<Name>,
) -> Result<TriggerSource, Problem> {
    if expr.len() > EXPR_BYTES_MAX {
        return Err(Problem::field("/expr", "at most 48 KiB"));
    }
    if let Some(node) = node {
        let of_host = format!("node={}", quoted(node.as_str()));
        expr = outline::within(&measures::in_condition(&expr), &of_host).map_err(wrong_expression)?;
    }
    let mut clusters = Vec::from_iter(clusters.into_iter().map(ClusterSelector::Named));
    if clusters.is_empty() {
        clusters.push(ClusterSelector::All);
    }
    Ok(TriggerSource::Expression(Expression {
        rule: Rule { expr, ..Rule::default() },
        clusters,
        interval: Duration::ZERO,
        keep_firing: Duration::ZERO,
        annotations: BTreeMap::new(),
    }))
}

fn measures_of(criterion: &Criterion) -> Result<TriggerMeasures, Error> {
    let measures = drafts_of(criterion)?.into_iter().map(|draft| draft.shown).collect();
    let mut selectors = Vec::new();
    if let CriterionTest::Expression(expr) = &criterion.test {
        for text in outline::selector_texts(expr)?.into_iter().take(SELECTORS_MAX) {
            selectors
                .push(TriggerSelector { text: text.to_string(), expr: within_clusters(criterion, text)? });
        }
    }
    Ok(TriggerMeasures { measures, selectors })
}

fn wrong_expression(error: Error) -> Problem {
    Problem::field("/expr", error.to_string())
}
