//! Finds out when the alerts of an expression would have fired.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rscaler_decide::hold::advance_result;
use rscaler_decide::replay::FIRINGS_MAX;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{Alert, Evidence, Expression, Name, Phase, SeriesKey, Timestamp};
use rscaler_promql::{Error, Samples};
use rscaler_querier::attribution::{Evaluated, attribute};
use rscaler_types::{Problem, TestFiring, TriggerTest};

use super::evaluated_past::{Steps, evaluate_past};
use crate::blocking;
use crate::request::Request;
use crate::routes::endpoint::Answer;
use crate::routes::{prometheus, reply};

/// One time that a series has fired.
#[derive(PartialEq, Debug)]
struct Firing {
    at: i64,
    value: f64,
    recovered: Option<i64>,
}

pub(super) async fn test(
    request: &Request,
    name: Name,
    hold: Duration,
    expression: Expression,
    since: Duration,
) -> Answer {
    let to = request.ctx.now() - expression.rule.offset;
    let from = to - since;
    let permit = request.ctx.queries().acquire(&request.caller()?.actor).await?;
    let (querier, _cancel) = prometheus::querier_for(request, Instant::now() + prometheus::TIMEOUT_MAX)?;
    let tested = blocking::spawn(move || {
        let querier = querier.within_any(&expression.clusters);
        let _permit = permit;
        let past = evaluate_past(
            &querier,
            &querier.options(),
            &expression.rule.expr,
            expression.interval,
            from - hold,
            to,
        )?;
        let mut all = Vec::new();
        for (position, (_, samples)) in past.series.iter().enumerate() {
            let own = firings(hold, expression.keep_firing, samples, past.steps, to.0).into_iter();
            all.extend(
                own.filter(|firing| firing.recovered.is_none_or(|at| at >= from.0))
                    .map(|firing| (position, firing)),
            );
        }
        all.sort_by_key(|(position, firing)| (firing.at, *position));
        let truncated = all.len() > FIRINGS_MAX;
        // Keep the newest firings, because they show what is firing now.
        all.drain(..all.len().saturating_sub(FIRINGS_MAX));
        let first_ms = past.series.iter().filter_map(|(_, samples)| samples.times.first().copied()).min();
        let evaluated = Evaluated {
            expr: expression.rule.expr.clone(),
            rule_labels: BTreeSet::new(),
            is_recorded: false,
            clusters: expression.clusters,
            from_ms: first_ms.unwrap_or(to.0),
            to_ms: to.0,
            step_ms: past.steps.coarse_ms,
        };
        let results = Vec::from_iter(all.iter().map(|(position, _)| &past.series[*position].0));
        let locations = attribute(&querier, &evaluated, &results)
            .map_err(|error| prometheus::problem(Error::Execution(error.to_string())))?;
        let mut firings = Vec::new();
        for ((position, firing), (node, _)) in all.into_iter().zip(locations) {
            firings.push(show_firing(&name, &past.series[position].0, &firing, node));
        }
        let rolled_up_before = past.coarse_before.filter(|before| *before > from).map(Into::into);
        let from = from.into();
        let to = to.into();
        Ok::<_, Problem>(TriggerTest {
            trigger: name,
            from,
            to,
            samples: past.samples_read,
            rolled_up_before,
            firings,
            truncated,
        })
    });
    reply::ok(&tested.await.map_err(|error| Problem::internal(&error))??)
}

fn show_firing(trigger: &Name, labels: &Labels, firing: &Firing, node: Option<Name>) -> TestFiring {
    let labels = labels.filter(|name| name != NAME);
    let mut alert =
        Alert::new(labels.iter().map(|(name, value)| (name.into(), value.into())).collect(), None);
    alert.node = node;
    let series = SeriesKey {
        counter: Arc::clone(trigger.as_arc()),
        node: alert.node.as_ref().map_or("", Name::as_str).into(),
        target_labels: None,
        own_labels: Some(alert.own_labels()).filter(|labels| !labels.is_empty()).map(Into::into),
    };
    let evidence = Evidence { series, at: Timestamp(firing.at), value: Some(firing.value) };
    let recovered = firing.recovered.map(|at| Timestamp(at).into());
    TestFiring { at: evidence.at.into(), node: alert.node, recovered, evidence: vec![(&evidence).into()] }
}

/// Finds the periods in which one series would have fired. `samples` has the steps at which the expression returned the series.
fn firings(
    hold: Duration,
    keep_firing: Duration,
    samples: &Samples,
    steps: Steps,
    to_ms: i64,
) -> Vec<Firing> {
    let mut all = Vec::<Firing>::new();
    let mut phase = Phase::Ok;
    let mut results = samples.times.iter().zip(&samples.values).peekable();
    let mut next = results.peek().map(|(at, _)| **at);
    while let Some(at) = next.filter(|at| *at <= to_ms) {
        let value = results.next_if(|(time, _)| **time <= at).map(|(_, value)| *value);
        let had_fired = phase.is_active();
        phase = advance_result(phase, value.is_some(), Timestamp(at), hold, keep_firing);
        match (had_fired, phase.is_active(), all.last_mut()) {
            (false, true, _) => all.push(Firing { at, value: value.unwrap_or_default(), recovered: None }),
            (true, false, Some(last)) => last.recovered = Some(at),
            _ => {}
        }
        next = if phase == Phase::Ok { results.peek().map(|(at, _)| **at) } else { Some(steps.after(at)) };
    }
    all
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_series_fires_after_its_hold_and_recovers_at_its_first_gap() {
        let samples = Samples {
            times: vec![0, 20, 30, 40, 70, 80, 90, 100],
            values: vec![1.0; 8],
            rollups: Vec::new(),
        };
        let steps = Steps { fine_ms: 10, coarse_ms: 20, fine_since: 0 };
        let found = firings(Duration::from_millis(20), Duration::ZERO, &samples, steps, 100);
        assert_eq!(
            found,
            [
                Firing { at: 40, value: 1.0, recovered: Some(50) },
                Firing { at: 90, value: 1.0, recovered: None }
            ]
        );
    }
}
