//! Scaling policies: how many nodes a cluster should have.

pub(super) mod measure;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Aggregate, Kind, KindInfo, MeasureSource, ObjectContent, Operator, Purpose, ScalingMeasure};
use crate::level::{FIRST, SCALING};
use crate::scaling::service::check_expression;
use crate::{DAY, KIB, Name, References, Service, Step, ValidationErrors, stored};

/// A cluster with a scaling policy may have at most this many nodes.
const NODES_MAX: u32 = 10_000;
const RULES_MAX: usize = 16;

/// Keeps the number of a cluster's nodes between two bounds, as its rules ask for. `rscaler_decide::scale` explains how it
/// decides.
#[stored(fields = 11)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ScalingPolicy {
    /// The cluster to scale. A cluster can have only one policy.
    pub cluster: Name,
    /// The lower bound for the number of nodes; at most `max`.
    pub min: u32,
    /// The upper bound for the number of nodes, 1 to 10000.
    pub max: u32,
    /// The action of type `deploy-node` that adds a node.
    pub deploy: Name,
    /// The action of type `remove-node` that removes one. `None` removes the oldest, without further steps.
    pub remove: Option<Name>,
    /// The rules, at most 16.
    pub rules: Vec<ScalingRule>,
    /// After the cluster has grown, it does not grow again for this long.
    pub cooldown_out: Duration,
    /// The cluster shrinks if its rules have wanted fewer nodes for this long.
    pub cooldown_in: Duration,
    /// The samples of a new node do not count for this long.
    pub warm_up: Duration,
    /// After this time, a node that no peer reaches is replaced.
    pub replace_unreachable: Option<Duration>,
    /// Whether the policy only records its decisions, without adding or removing nodes.
    pub dry_run: bool,
    /// The steps that send the cluster's members to its balancers after each change.
    #[since(SCALING, old_form)]
    pub balancers: Vec<Step>,
    /// A PromQL expression that returns the nodes to replace.
    #[since(SCALING, old_form)]
    pub unhealthy: Option<String>,
    /// How long `unhealthy` must return a node before the node counts as unhealthy. With `None`, the default applies.
    #[since(SCALING, old_form)]
    pub unhealthy_for: Option<Duration>,
    /// PromQL whose results are the nodes that must not be deleted now.
    #[since(SCALING, old_form)]
    pub busy: Option<String>,
    /// How often its expressions are evaluated. `None` for the default.
    #[since(SCALING, old_form)]
    pub interval: Option<Duration>,
}

/// A rule of a [`ScalingPolicy`].
#[stored(variants = 4, fields = 14)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum ScalingRule {
    /// Keeps the value of a counter for each node near a target.
    Target {
        /// The measurement to keep near `value`.
        measure: ScalingMeasure,
        /// The target for each node. Finite and positive.
        value: f64,
    },
    /// Adds or removes nodes while a condition holds.
    Step {
        /// The measurement to compare with `threshold`.
        measure: ScalingMeasure,
        /// The comparison `value op threshold`.
        op: Operator,
        /// The value to compare with. Finite.
        threshold: f64,
        /// How long the condition must hold.
        hold: Duration,
        /// How many nodes are added or removed once the condition has held for `hold`.
        change: ScalingChange,
    },
    /// Sets bounds or the number of nodes at certain times. The leader computes the times, because peers may know different
    /// rules for time zones.
    Schedule {
        /// The times, as for cron.
        cron: String,
        /// The time zone, such as `Europe/Madrid`.
        time_zone: String,
        /// Replaces the policy's `min` until the time of another schedule.
        min: Option<u32>,
        /// Replaces the policy's `max` until the time of another schedule.
        max: Option<u32>,
        /// The number of nodes from then on. The other rules may change it.
        desired: Option<u32>,
    },
    /// Asks for as many nodes as the target rules asked for at the same time in earlier weeks: see [`crate::Demand`].
    Forecast {
        /// The rule asks for nodes this long before they are expected to be needed.
        ahead: Duration,
        /// Whether the forecast changes the size of the cluster. Otherwise it is only shown as advice.
        act: bool,
    },
}

/// How many nodes a [`ScalingRule::Step`] adds or removes.
#[stored(variants = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ScalingChange {
    /// Adds a fixed number of nodes.
    Add(u32),
    /// Adds this share of the present nodes, rounded up.
    AddPercent(u32),
    /// Removes a fixed number of nodes.
    Remove(u32),
    /// Removes this share of the present nodes, rounded up.
    RemovePercent(u32),
}

impl ScalingRule {
    /// What it measures; `None` for schedules and forecasts.
    pub fn measure(&self) -> Option<&ScalingMeasure> {
        match self {
            ScalingRule::Target { measure, .. } | ScalingRule::Step { measure, .. } => Some(measure),
            ScalingRule::Schedule { .. } | ScalingRule::Forecast { .. } => None,
        }
    }

    /// Returns the rule as peers of this feature level see it when they compare rules. Older peers identify a measure only by its
    /// title.
    #[must_use]
    pub fn as_seen_at(&self, level: u16) -> ScalingRule {
        let mut rule = self.clone();
        if let ScalingRule::Target { measure, .. } | ScalingRule::Step { measure, .. } = &mut rule
            && measure.source.counter().is_none()
            && level < crate::level::ROTATION
        {
            measure.source = MeasureSource::Counter { counter: measure.source.title(), instance: None };
        }
        rule
    }
}

impl ObjectContent for ScalingPolicy {
    fn info() -> KindInfo {
        KindInfo {
            names: &["scaling-policy", "scaling-policies", "scaling"],
            level: FIRST,
            bytes_max: 32 * KIB,
            refers: true,
        }
    }

    fn refer(&self, references: &mut References) {
        references.add("/cluster", Kind::Cluster, &self.cluster);
        references.add("/deploy", Kind::Action, &self.deploy);
        if let Some(remove) = &self.remove {
            references.add("/remove", Kind::Action, remove);
        }
        for (position, rule) in self.rules.iter().enumerate() {
            if let Some(counter) = rule.measure().and_then(|measure| measure.source.counter()) {
                references.add(format!("/rules/{position}/counter"), Kind::Counter, counter);
            }
        }
        self.service().refer(references);
    }

    /// `state/objects/validate/scaling_policy.rs` validates the rules together with their counters and actions.
    fn check(&self, errors: &mut ValidationErrors) {
        errors.require(self.min <= self.max, "/min", "it must not be greater than `max`");
        errors.require((1..=NODES_MAX).contains(&self.max), "/max", "give 1 to 10000");
        errors.require(self.rules.len() <= RULES_MAX, "/rules", "at most 16 rules");
        errors.duration("/cooldown_out", self.cooldown_out, Duration::ZERO, DAY);
        errors.duration("/cooldown_in", self.cooldown_in, Duration::ZERO, DAY);
        errors.duration("/warm_up", self.warm_up, Duration::ZERO, DAY);
        if let Some(after) = self.replace_unreachable {
            errors.duration("/replace_unreachable", after, Duration::from_secs(30), DAY);
        }
        for (position, rule) in self.rules.iter().enumerate() {
            if let ScalingRule::Schedule { min: Some(min), max, .. } = rule {
                let most = max.unwrap_or(self.max);
                let at = format!("/rules/{position}/min");
                errors.require(
                    *min <= most,
                    &at,
                    "it is more than `max`: give the rule a greater `max`, too",
                );
            }
            if matches!(rule, ScalingRule::Forecast { .. }) {
                let has_target = self.rules.iter().any(|rule| matches!(rule, ScalingRule::Target { .. }));
                let detail = "a forecast learns from a rule of type target: add one";
                errors.require(has_target, &format!("/rules/{position}/type"), detail);
            }
            check_rule(&format!("/rules/{position}"), rule, errors);
        }
        self.check_expressions(errors);
        self.service().check_balancers(errors);
    }
}

impl ScalingPolicy {
    /// How often its expressions are evaluated.
    pub fn interval(&self) -> Duration {
        self.interval.unwrap_or(Duration::from_secs(15))
    }

    /// Returns the balancers and the health check that the policy defines in place of its cluster.
    pub fn service(&self) -> Service<'_> {
        Service {
            balancers: &self.balancers,
            target_groups: &[],
            unhealthy: self.unhealthy.as_deref(),
            unhealthy_for: self.unhealthy_for,
        }
    }

    /// All PromQL that a peer evaluates for it.
    pub fn expressions(&self) -> impl Iterator<Item = (Purpose, &str)> {
        let of_rules = self.rules.iter().enumerate().filter_map(|(position, rule)| {
            Some((Purpose::of_rule(position), rule.measure()?.source.expression()?))
        });
        let others = [(Purpose::Unhealthy, &self.unhealthy), (Purpose::Busy, &self.busy)];
        of_rules.chain(others.into_iter().filter_map(|(purpose, text)| Some((purpose, text.as_deref()?))))
    }

    fn check_expressions(&self, errors: &mut ValidationErrors) {
        for (purpose, text) in self.expressions() {
            check_expression(&purpose.pointer(), text, errors);
        }
        let detail = "this is for `expr`, `measure`, `unhealthy` and `busy`; a counter has its own interval";
        errors.require(self.interval.is_none() || self.expressions().next().is_some(), "/interval", detail);
        errors.duration("/interval", self.interval(), Duration::from_secs(1), Duration::from_secs(300));
        self.service().check_health_test(errors);
    }
}

fn check_rule(at: &str, rule: &ScalingRule, errors: &mut ValidationErrors) {
    if let Some(instance) = rule.measure().and_then(|measure| measure.source.instance()) {
        errors.require(instance.len() <= 200, &format!("{at}/instance"), "at most 200 bytes");
    }
    if let Some(measure) = rule.measure() {
        errors.require(
            measure.aggregate != Aggregate::Each,
            &format!("{at}/aggregate"),
            "a rule needs one value for the cluster: avg, min, max, sum or count",
        );
    }
    match rule {
        ScalingRule::Target { measure, value } => {
            let fits = value.is_finite() && *value > 0.0;
            errors.require(fits, &format!("{at}/value"), "a number above 0");
            errors.require(
                measure.aggregate != Aggregate::Count,
                &format!("{at}/aggregate"),
                "with a target: avg, min, max or sum",
            );
        }
        ScalingRule::Step { threshold, hold, change, .. } => {
            errors.require(threshold.is_finite(), &format!("{at}/threshold"), "a finite number");
            errors.duration(&format!("{at}/for"), *hold, Duration::ZERO, DAY);
            let (field, number, most) = match change {
                ScalingChange::Add(number) => ("add", number, 1000),
                ScalingChange::Remove(number) => ("remove", number, 1000),
                ScalingChange::AddPercent(share) => ("add", share, 1000),
                ScalingChange::RemovePercent(share) => ("remove", share, 100),
            };
            let fits = (1..=most).contains(number);
            errors.require(fits, &format!("{at}/{field}"), "1 to 1000 hosts, or a share such as `50%`");
        }
        ScalingRule::Forecast { ahead, .. } => {
            errors.duration(&format!("{at}/ahead"), *ahead, Duration::ZERO, DAY)
        }
        ScalingRule::Schedule { cron, time_zone, min, max, desired } => {
            errors.word(&format!("{at}/cron"), cron);
            errors.word(&format!("{at}/time_zone"), time_zone);
            let gives = min.is_some() || max.is_some() || desired.is_some();
            errors.require(gives, at, "a schedule sets `min`, `max` or `desired`");
            for (field, number) in [("min", min), ("max", max), ("desired", desired)] {
                errors.require(
                    number.is_none_or(|number| number <= NODES_MAX),
                    &format!("{at}/{field}"),
                    "at most 10000",
                );
            }
        }
    }
}
