//! Faults that keep an alert from reaching a person: rules that fail or match nothing, missing routes, and failing receivers.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_command::RuleHealth;
use rscaler_command::built_in::BuiltIn;
use rscaler_model::{Kind, Name, RunId, Timestamp};

use crate::issues::{Cause, Issue};

/// A receiver that fails for this long counts as down, although its messages are still retried.
const RECEIVER_GRACE: Duration = Duration::from_secs(300);
/// If an expression stops matching this soon after an edit, the edit is the likely cause.
const AFTER_EDIT: Duration = Duration::from_secs(60);

#[derive(Default)]
pub struct Triggers {
    /// For each trigger, an open incident that has notified nobody because no route matches its alert.
    pub unrouted: BTreeMap<Name, u64>,
    /// The triggers with an incident whose conditions match no series since an edit.
    pub unmatched_conditions: Vec<Name>,
    pub rules: Vec<Rule>,
    pub receivers: Vec<FailingReceiver>,
}

/// A trigger with an expression, or a counter of type `record`.
pub struct Rule {
    pub kind: Kind,
    pub name: Name,
    pub edited: Timestamp,
    /// False if the rule was edited after the evaluation that `health` is from.
    pub is_current: bool,
    pub health: RuleHealth,
    pub health_since: Timestamp,
    pub has_open_incident: bool,
}

/// A receiver that has refused a message, or for which no peer can send.
pub struct FailingReceiver {
    pub name: Name,
    pub since: Timestamp,
    pub why: String,
    /// The run of the last message that failed.
    pub run: Option<RunId>,
    pub has_run_failed: bool,
    /// How many messages wait for another attempt.
    pub waiting: u32,
}

pub fn find(observed: &Triggers, now: Timestamp) -> Vec<Issue> {
    let mut issues = Vec::new();
    for (trigger, &incident) in &observed.unrouted {
        if BuiltIn::named(trigger) != Some(BuiltIn::AlertUntold) {
            issues.push(Issue::new(Cause::NoRoute { incident }).about(Kind::Trigger, trigger));
        }
    }
    for trigger in &observed.unmatched_conditions {
        issues.push(Issue::new(Cause::UnmatchedSinceEdit { selector: None }).about(Kind::Trigger, trigger));
    }
    issues.extend(of_rules(&observed.rules));
    for receiver in &observed.receivers {
        let failing_for = now.since(receiver.since);
        let cause = Cause::ReceiverFails {
            failing_for,
            why: receiver.why.clone(),
            run: receiver.run,
            waiting: receiver.waiting,
        };
        let is_inhibited = !receiver.has_run_failed && failing_for < RECEIVER_GRACE;
        issues.push(Issue { is_inhibited, ..Issue::new(cause).about(Kind::Action, &receiver.name) });
    }
    issues
}

fn of_rules(rules: &[Rule]) -> Vec<Issue> {
    let mut issues = Vec::new();
    let mut unmatched = Vec::new();
    for rule in rules {
        let is_since_edit = rule.health_since.since(rule.edited) < AFTER_EDIT;
        let cause = match (rule.kind, rule.health.clone()) {
            (Kind::Counter, RuleHealth::Failed(why)) => Cause::RecordingFails { why },
            (Kind::Counter, _) | (_, RuleHealth::Ok) => continue,
            (_, RuleHealth::Failed(why)) => Cause::ExpressionFails { why },
            _ if !rule.is_current => continue,
            (_, RuleHealth::Partial(why)) => Cause::PartialRange { why },
            (_, RuleHealth::Unmatched(selector)) if is_since_edit && rule.has_open_incident => {
                Cause::UnmatchedSinceEdit { selector: Some(selector) }
            }
            // An unmatched rule gives only advice, because a rule for a service that no host runs also matches nothing.
            (_, RuleHealth::Unmatched(_)) => {
                unmatched.push(rule.name.clone());
                continue;
            }
        };
        issues.push(Issue::new(cause).about(rule.kind, &rule.name));
    }
    if !unmatched.is_empty() {
        issues.push(Issue::new(Cause::UnmatchedTriggers { triggers: unmatched }));
    }
    issues
}
