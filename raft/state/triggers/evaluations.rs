//! Applies the results that peers have computed by evaluating rules. No PromQL and no template runs here.
//!
//! An evaluation names only the results that have changed, so a quiet rule adds nothing to the log. If two peers evaluate a rule for the
//! same time, only the first evaluation counts.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{WatchEnvironment, versioned};
use crate::limits::ALERTS_BYTES;
use crate::text::shorten;
use crate::{Notice, State};
use rscaler_command::{Evaluation, Outcome, Reply, RuleHealth};
use rscaler_decide::hold;
use rscaler_model::{
    Actor, Alert, Data, Expression, Kind, Name, Phase, SeriesKey, Subject, Timestamp, TriggerReport, stored,
};

/// How far the time of an evaluation may be ahead of the replicated clock.
const AHEAD_MAX: Duration = Duration::from_secs(10);

/// The last evaluation of a rule that reported a change.
#[stored(fields = 6)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RuleProgress {
    /// The uid and the version of the rule.
    pub version: (u64, u64),
    /// When that version was first evaluated without a failure.
    pub(crate) first: Option<Timestamp>,
    /// The time for which it was evaluated.
    pub at: Timestamp,
    pub(crate) by: Actor,
    /// Whether that evaluation succeeded, and why not.
    pub health: RuleHealth,
    /// Since when the rule has had this health status.
    pub since: Timestamp,
}

impl State {
    pub(crate) fn take_evaluations(&mut self, actor: &Actor, evaluations: &[Evaluation]) -> Outcome {
        self.check_not_isolated()?;
        let rows: usize =
            evaluations.iter().map(|evaluation| evaluation.present.len() + evaluation.absent.len()).sum();
        if rows.max(evaluations.len()) > Evaluation::ROWS_MAX {
            return Err(State::too_many(format!(
                "at most {} rules and alerts at once",
                Evaluation::ROWS_MAX
            )));
        }
        for evaluation in evaluations {
            if !self.take_reported(evaluation)
                && self.note_progress(actor, evaluation)
                && evaluation.rule.0 == Kind::Trigger
            {
                self.take_results(&evaluation.rule.1, evaluation.at, &evaluation.present, &evaluation.absent);
            }
        }
        self.dispatch();
        Ok(Reply::Done)
    }

    /// Stores the time and health of an evaluation. Returns false if it must be ignored, for example because it is outdated.
    fn note_progress(&mut self, actor: &Actor, evaluation: &Evaluation) -> bool {
        let Evaluation { rule, version, at, health, .. } = evaluation;
        let latest = self.globals.clock.wall + AHEAD_MAX;
        let is_current = self
            .object(rule.0, &rule.1)
            .is_some_and(|object| (object.meta.uid, object.meta.version) == *version);
        let is_ready =
            rule.0 == Kind::Counter || rule.0 == Kind::Trigger && self.working_watch(&rule.1).is_some();
        // Ignore a stored evaluation from the future. It was made before the clock was set back.
        let last = self.triggers.rules.get(rule).filter(|last| last.at <= latest);
        let is_newer = last.is_none_or(|last| last.at < *at || last.at == *at && last.by == *actor);
        if !(is_current && is_ready && is_newer && *at <= latest) {
            return false;
        }
        let health = match health {
            RuleHealth::Ok => RuleHealth::Ok,
            RuleHealth::Unmatched(text) => RuleHealth::Unmatched(shorten(text, RuleHealth::BYTES_MAX)),
            RuleHealth::Partial(text) => RuleHealth::Partial(shorten(text, RuleHealth::BYTES_MAX)),
            RuleHealth::Failed(text) => RuleHealth::Failed(shorten(text, RuleHealth::BYTES_MAX)),
        };
        let since = match last {
            Some(last) if discriminant(&last.health) == discriminant(&health) => last.since,
            _ => *at,
        };
        let first = last.filter(|last| last.version == *version).and_then(|last| last.first);
        let first = first.or((!matches!(health, RuleHealth::Failed(_))).then_some(*at));
        let progress = RuleProgress { version: *version, first, at: *at, by: actor.clone(), health, since };
        self.triggers.rules.insert(rule.clone(), progress);
        if rule.0 == Kind::Trigger {
            self.notify(Notice::Trigger(rule.1.clone()));
        }
        true
    }

    /// Updates the phases of a trigger's alerts. Those in `present` have a result at `at`, and those in `absent` have none.
    pub(super) fn take_results(
        &mut self,
        name: &Name,
        at: Timestamp,
        present: &[(u64, Arc<Alert>)],
        absent: &[u64],
    ) {
        let Some(trigger) = self.trigger(name) else { return };
        let Some(&Expression { keep_firing, interval, .. }) = trigger.expression() else { return };
        let hold = trigger.hold;
        let mut rows = Vec::new();
        let mut pauses = BTreeMap::new();
        for (id, alert) in present {
            if self.may_keep(name, *id, alert) {
                let old = self.triggers.results.get(&(name.clone(), *id));
                if let Some(since) = old.and_then(|old| versioned::paused_since(self, old, interval)) {
                    pauses.insert(*id, since);
                }
                self.triggers.results.insert_shared((name.clone(), *id), Arc::clone(alert));
                rows.push((*id, true));
            }
        }
        rows.extend(
            absent.iter().filter(|id| present.iter().all(|(other, _)| other != *id)).map(|id| (*id, false)),
        );
        let Some(mut watch) = self.triggers.watching.watches.remove(name) else { return };
        let environment = WatchEnvironment::new(self);
        let mut found = Vec::new();
        let mut ended = Vec::new();
        let mut clusters = BTreeMap::new();
        for (id, is_present) in rows {
            let Some(alert) = self.triggers.results.get(&(name.clone(), id)) else { continue };
            let subject = Subject::Result { id, node: alert.node.clone() };
            let before = self.phase_of(name, &subject);
            let is_paused = is_present && versioned::paused_since(self, alert, interval).is_some();
            let phase = if is_paused && !before.is_active() {
                before
            } else {
                let resumed = hold::resume(before, pauses.get(&id).copied(), at);
                hold::advance_result(resumed, is_present, at, hold, keep_firing)
            };
            ended.extend((phase == Phase::Ok).then_some(id));
            // An alarm without a key stands for the whole trigger, which may span clusters.
            if phase == Phase::Ok
                && let Some(cluster) = &alert.cluster
                && let Some(key) = watch.unit_of(&subject)
            {
                clusters.insert(Some(key), cluster.clone());
            }
            watch.set_phase(subject, phase, at, &environment, &mut found);
        }
        self.triggers.watching.watches.insert(name.clone(), watch);
        self.carry_out_with_clusters(
            found.into_iter().map(|event| (name.clone(), event)).collect(),
            &clusters,
        );
        self.store_changes([name.clone()]);
        for id in ended {
            self.triggers.results.remove(&(name.clone(), id));
        }
        self.triggers.settle_results();
    }

    /// Whether a result may be stored: it must fit the limits, and its host must be in a cluster that the trigger covers. The evaluating
    /// peer checks this too, and fails the rule. It is checked again because steps must never reach a host of another cluster.
    fn may_keep(&mut self, name: &Name, id: u64, alert: &Alert) -> bool {
        let has_room = self.triggers.settle_results() < 2 * ALERTS_BYTES;
        let known = self.triggers.results.get(&(name.clone(), id));
        let is_in_place = alert.node.as_ref().is_none_or(|node| {
            self.node(node).map(|host| &host.cluster) == alert.cluster.as_ref() && alert.cluster.is_some()
        });
        known.map_or(has_room, |known| known.node == alert.node)
            && alert.bytes() <= Alert::BYTES_MAX
            && alert
                .cluster
                .iter()
                .all(|cluster| self.trigger(name).is_some_and(|trigger| trigger.covers(cluster)))
            && is_in_place
    }

    /// Returns the last evaluation that reported a change, if it was of the rule's current version.
    pub fn rule_progress(&self, kind: Kind, name: &Name) -> Option<&Arc<RuleProgress>> {
        let meta = &self.object(kind, name)?.meta;
        self.triggers
            .rules
            .get(&(kind, name.clone()))
            .filter(|progress| progress.version == (meta.uid, meta.version))
    }

    /// Whether the evaluation that is being applied is the first since the trigger was changed.
    pub(crate) fn is_first_evaluation(&self, name: &Name) -> bool {
        self.rule_progress(Kind::Trigger, name).is_some_and(|progress| progress.first == Some(progress.at))
    }

    /// Whether the present version of a trigger has been evaluated without a failure.
    pub fn has_evaluated(&self, name: &Name) -> bool {
        self.rule_progress(Kind::Trigger, name).is_some_and(|progress| progress.first.is_some())
    }

    /// The bytes that the alerts of all expressions take.
    pub fn alert_bytes(&self) -> u64 {
        self.triggers.results.bytes()
    }

    /// Completes the report of a trigger with an expression with the data that its watch does not have.
    pub(super) fn add_results_to(&self, name: &Name, report: &mut TriggerReport) {
        let progress = self.rule_progress(Kind::Trigger, name);
        let hold = self.trigger(name).map(|trigger| trigger.hold).unwrap_or_default();
        for one in &mut report.subjects {
            let Some(alert) = self.identify(name, &one.subject) else { continue };
            let node = alert.node.as_ref().map_or("", Name::as_str).into();
            let instance = Some(alert.own_labels()).filter(|text| !text.is_empty()).map(Into::into);
            one.series = Some(SeriesKey {
                counter: Arc::clone(name.as_arc()),
                node,
                target_labels: None,
                own_labels: instance,
            });
            one.value = alert.value().filter(|value| value.is_finite());
            one.at = progress.map(|progress| progress.at);
            if let Phase::Pending { since, gaps } = one.phase {
                let until = hold::paused_since(&alert, Duration::ZERO).unwrap_or(self.globals.clock.wall);
                one.held = hold::held(since, gaps, until).min(hold);
            }
        }
        if !matches!(report.phase, Phase::Firing { .. }) {
            report.data = match progress.map(|progress| &progress.health) {
                None => Data::Awaited,
                Some(RuleHealth::Ok) => Data::Known,
                Some(RuleHealth::Unmatched(_) | RuleHealth::Failed(_) | RuleHealth::Partial(_)) => {
                    Data::Missing
                }
            };
        }
    }
}
