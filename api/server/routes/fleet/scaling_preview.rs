//! Finds out what a scaling policy would do if it were saved.

use std::time::Instant;

use rscaler_model::{Kind, ScalingPolicy, Spec, ValidationErrors};

use super::scaling_replay::{self, TIMEOUT};
use crate::blocking;
use crate::request::{Request, missing};
use crate::routes::endpoint::Answer;
use crate::routes::prometheus::querier_for;
use crate::routes::reply;
use rscaler_access::VIEW;
use rscaler_types::old_wording;
use rscaler_types::{Document, FieldError, Fields, PreviewRequest, Problem, ResourceRef, ScalingPreview};

pub(super) async fn preview(mut request: Request) -> Answer {
    request.query()?.finish()?;
    let PreviewRequest { policy: fields, since, .. } = request.json().await?;
    let spec =
        read(fields).map_err(|error| Problem::field(format!("/policy{}", error.pointer), error.detail))?;
    let policy: &ScalingPolicy =
        spec.get().ok_or_else(|| Problem::internal(&"a policy is of another kind"))?;
    let cluster = policy.cluster.clone();
    let caller = request.caller()?;
    let handle = request.ctx.handle().clone();
    handle.read(|state| {
        caller.need_for(state, VIEW, &ResourceRef::Object(Kind::Cluster, cluster.clone()))?;
        state.object(Kind::Cluster, &cluster).map(drop).ok_or_else(|| missing(Kind::Cluster, &cluster))
    })?;
    let permit = request.ctx.queries().acquire(&caller.actor).await?;
    let deadline = Instant::now() + TIMEOUT;
    let queriers = policy.expressions().map(|_| querier_for(&request, deadline));
    let (mut queriers, _cancel): (Vec<_>, Vec<_>) =
        queriers.collect::<Result<Vec<_>, _>>()?.into_iter().unzip();
    let reader = handle.clone();
    let measured = policy.clone();
    let now = request.ctx.now();
    let readings = blocking::spawn(move || {
        let _permit = permit;
        rscaler_querier::policy::read(&reader, &measured.cluster, measured.expressions(), now, || {
            queriers.remove(0)
        })
    });
    let readings = readings.await.map_err(|error| Problem::internal(&error))?;
    let bounds = scaling_replay::last_schedules(policy, now);
    let (actual, (verdict, inputs, decision)) = handle.read(|state| {
        (state.size_of(&policy.cluster).staying(), state.preview_policy(policy, &bounds, &readings))
    });
    let failed = readings.results.values().find_map(|result| result.as_ref().err().cloned());
    let unmatched =
        readings.unmatched.values().next().map(|metric| format!("the cluster has no series of `{metric}`"));
    let reason =
        decision.map(|decision| old_wording::in_host_words(&decision.reason)).or(failed).or(unmatched);
    let past = match since {
        Some(since) => scaling_replay::replay(&request, policy.cluster.clone(), policy, since.0).await?,
        None => None,
    };
    reply::ok(&ScalingPreview {
        actual,
        desired: verdict.desired,
        reason: reason.unwrap_or_else(|| "no rule asks for more hosts now".to_string()),
        rules: inputs.into_iter().map(Into::into).collect(),
        past,
    })
}

fn read(fields: serde_json::Map<String, serde_json::Value>) -> Result<Spec, FieldError> {
    let converted = rscaler_types::ScalingPolicy::read(fields)
        .and_then(Document::convert)
        .map_err(|mut errors| errors.remove(0))?;
    let Fields::Ready(spec) = converted else {
        return Err(FieldError::new("", "a policy has no credentials"));
    };
    let mut errors = ValidationErrors::default();
    spec.content().check(&mut errors);
    errors
        .found
        .into_iter()
        .next()
        .map_or(Ok(spec), |(pointer, detail)| Err(FieldError::new(pointer, detail)))
}
