//! Evaluates the rules of a group one after the other, and enters what they find into the log.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use rscaler_command::{Command, Evaluation, RuleHealth};
use rscaler_handle::Handle;
use rscaler_labels::{Matcher, NAME};
use rscaler_metrics::Metrics;
use rscaler_model::{
    Actor, Alert, ClusterSelector, Kind, Name, Object, StoredRule, Timestamp, alerts_counter,
};
use rscaler_querier::Querier;
use rscaler_querier::scope::names_foreign;
use rscaler_rules::{Context, Definition, DefinitionError, Rule};
use tracing::{debug, error_span};

use super::alerts::{self, AlertChanges};
use super::error::RuleError;
use super::series::{self, ALERTS, Rows};
use crate::clusters::{Pace, SUBMIT_TIMEOUT, store};
use crate::evaluation::{NotEvaluated, QueryPermits};

/// Limit (Triggers): The number of results of one recording rule. An expression with more results fails.
const RECORDED_MAX: usize = 100_000;
/// How long a rule may wait for others.
const WAIT_MAX: Duration = Duration::from_secs(60);

/// What all evaluations on a peer share.
pub(super) struct Evaluator {
    pub(super) handle: Handle,
    pub(super) metrics: Arc<Metrics>,
    pub(super) query_permits: QueryPermits,
}

/// One version of a rule, parsed.
pub(super) struct Member {
    kind: Kind,
    name: Name,
    object: Arc<Object>,
    /// The name of the counter under which the rule's series are stored.
    counter: Arc<str>,
    rule: Result<Rule, DefinitionError>,
    /// For each selector of the rule, the matchers that apply to the metric's name.
    metrics: Vec<Vec<Matcher>>,
}

/// What one evaluation has found.
struct Outcome {
    health: RuleHealth,
    changes: AlertChanges,
    rows: Rows,
}

impl Member {
    pub(super) fn new((kind, name, object): super::Found) -> Option<Member> {
        let stored = StoredRule::of(&name, &object)?;
        let rule = Rule::new(Definition {
            name: stored.name.to_string(),
            is_alert: stored.trigger.is_some(),
            expr: stored.rule.expr.clone(),
            labels: stored.series_labels(),
            annotations: stored.trigger.map(|(_, trigger)| trigger.annotations.clone()).unwrap_or_default(),
            offset_ms: stored.rule.offset.as_millis() as i64,
            limit: stored.rule.limit.map(|limit| limit as usize),
        });
        let mut metrics = rscaler_promql::selectors(&stored.rule.expr).unwrap_or_default();
        metrics.iter_mut().for_each(|matchers| matchers.retain(|matcher| matcher.name() == NAME));
        let counter =
            if kind == Kind::Trigger { alerts_counter(&name).into() } else { Arc::clone(name.as_arc()) };
        Some(Member { kind, name, object, counter, rule, metrics })
    }

    pub(super) fn is(&self, object: &Object) -> bool {
        self.version() == (object.meta.uid, object.meta.version)
    }

    fn version(&self) -> (u64, u64) {
        (self.object.meta.uid, self.object.meta.version)
    }

    fn stored(&self) -> Option<StoredRule<'_>> {
        StoredRule::of(&self.name, &self.object)
    }

    /// Returns whether the rule might read one of these metrics.
    fn reads(&self, metrics: &BTreeSet<&str>) -> bool {
        metrics.iter().any(|metric| {
            self.metrics.iter().any(|matchers| matchers.iter().all(|matcher| matcher.matches(metric)))
        })
    }

    /// Evaluates the rule. This blocks for at most the rule's timeout.
    fn evaluate(&self, handle: &Handle, tick: Timestamp) -> Result<Outcome, RuleError> {
        let stored = self.stored().ok_or(RuleError::NotARule)?;
        let rule = self.rule.as_ref().map_err(DefinitionError::clone)?;
        let querier =
            Querier::new(handle.clone(), Instant::now() + stored.timeout, Arc::default(), |_, _| true);
        let querier = querier.within_any(stored.clusters);
        let (external_labels, url) = handle
            .read(|state| (state.settings().external_labels.clone(), state.settings().public_url.clone()));
        let options = &querier.options();
        let external_url = url.as_deref().unwrap_or_default();
        let context = Context {
            storage: &querier,
            options,
            at_ms: tick.0,
            external_labels: &external_labels,
            external_url,
        };
        let results = rule.evaluate(
            &context,
            if stored.trigger.is_some() { Alert::PER_TRIGGER_MAX } else { RECORDED_MAX },
        )?;
        let sampled = tick - stored.rule.offset;
        let (changes, rows) = match stored.trigger {
            Some(trigger) => {
                let (changes, mut active) = alerts::compare(
                    handle,
                    &self.name,
                    trigger,
                    rule,
                    (&querier, &context),
                    &results.series,
                )?;
                active.retain(|(labels, _)| {
                    handle.read(|state| !names_foreign(state, stored.clusters, labels))
                });
                (changes, series::rows(handle, &self.counter, stored.clusters, sampled, &active)?)
            }
            None => {
                let values: Vec<_> =
                    results.series.into_iter().map(|series| (series.labels, series.value)).collect();
                (
                    AlertChanges::default(),
                    series::rows(handle, &self.counter, stored.clusters, sampled, &values)?,
                )
            }
        };
        let partial = results.partial.map(RuleHealth::Partial);
        Ok(Outcome {
            health: results.unmatched.map(RuleHealth::Unmatched).or(partial).unwrap_or(RuleHealth::Ok),
            changes,
            rows,
        })
    }
}

impl Evaluator {
    /// Evaluates the rules of a group for the time `tick`. A rule sees what those before it have recorded.
    pub(super) async fn evaluate(&self, members: &[Arc<Member>], tick: Timestamp) {
        let mut waiting = Vec::new();
        let mut unwritten = BTreeSet::new();
        for member in members {
            if member.reads(&unwritten) {
                join_all(
                    waiting
                        .drain(..)
                        .map(|(member, outcome)| self.submit(member, outcome, tick, Pace::AtOnce)),
                )
                .await;
                unwritten.clear();
                if self.handle.linearize().await.is_err() {
                    return;
                }
            }
            let outcome = self.evaluate_member(member, tick).await.unwrap_or_else(failed_outcome);
            if !outcome.rows.is_empty()
                && let Some(stored) = member.stored()
            {
                unwritten.insert(if stored.trigger.is_some() { ALERTS } else { stored.name });
            }
            waiting.push((&**member, outcome));
        }
        join_all(
            waiting.into_iter().map(|(member, outcome)| self.submit(member, outcome, tick, Pace::NextTick)),
        )
        .await;
    }

    async fn evaluate_member(&self, member: &Arc<Member>, tick: Timestamp) -> Result<Outcome, RuleError> {
        let cluster =
            member.stored().and_then(|stored| stored.clusters.first()).and_then(ClusterSelector::name);
        let evaluated = self.query_permits.run_blocking(cluster, Some(WAIT_MAX), {
            let handle = self.handle.clone();
            let member = Arc::clone(member);
            move || error_span!("evaluation", rule = %member.name).in_scope(|| member.evaluate(&handle, tick))
        });
        match evaluated.await {
            Ok(outcome) => outcome,
            Err(NotEvaluated::WaitedTooLong) => Err(RuleError::WaitedTooLong),
            Err(NotEvaluated::Panicked) => Err(RuleError::Panicked),
        }
    }

    /// Submits the outcome of an evaluation. If it can't be committed, the next evaluation produces it again.
    async fn submit(
        &self,
        member: &Member,
        Outcome { mut health, changes, rows }: Outcome,
        tick: Timestamp,
        pace: Pace,
    ) {
        if !self
            .handle
            .read(|state| state.object(member.kind, &member.name).is_some_and(|object| member.is(object)))
        {
            return;
        }
        if member.kind == Kind::Trigger {
            self.report(member, health, changes, tick).await;
            store(&self.handle, &self.metrics, &rows, pace).await;
        } else {
            if let Some(quota) = store(&self.handle, &self.metrics, &rows, pace).await {
                health = RuleHealth::Failed(format!("some of its results are not stored: {quota}"));
            }
            self.report(member, health, changes, tick).await;
        }
    }

    async fn report(
        &self,
        member: &Member,
        health: RuleHealth,
        AlertChanges { present, absent }: AlertChanges,
        at: Timestamp,
    ) {
        let known = self.handle.read(|state| state.rule_progress(member.kind, &member.name).cloned());
        // The text of a failure may differ in each evaluation, so a new text alone is not reported at once.
        let is_known = known.is_some_and(|known| {
            known.health == health
                || std::mem::discriminant(&known.health) == std::mem::discriminant(&health)
                    && at.since(known.at) < alerts::REFRESH
        });
        if is_known && present.is_empty() && absent.is_empty() {
            return;
        }
        let rule = (member.kind, member.name.clone());
        let whole = Evaluation { rule, version: member.version(), at, health, present, absent };
        for part in whole.into_parts() {
            let actor = Actor::Peer(self.handle.local());
            let command = Command::Evaluated(vec![part]);
            if let Err(error) = self.handle.submit_within(SUBMIT_TIMEOUT, None, actor, command).await {
                return debug!(%error, rule = %member.name, "an evaluation could not be committed");
            }
        }
    }
}

fn failed_outcome(error: RuleError) -> Outcome {
    Outcome {
        health: RuleHealth::Failed(error.to_string()),
        changes: AlertChanges::default(),
        rows: Rows::new(),
    }
}
