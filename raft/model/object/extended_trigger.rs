//! Triggers with an expression, or with brakes. Programs build [`Trigger`] field by field, so it can't hold these.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{ClusterSelector, Kind, KindInfo, ObjectContent, Per, Rule, Spec, Trigger};
use crate::level::ALERTS;
use crate::{DAY, Name, Notify, References, Step, ValidationErrors, stored};

/// Any trigger.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExtendedTrigger {
    /// What it watches, and what follows.
    pub source: TriggerSource,
    /// What limits its runs.
    pub brakes: Brakes,
}

/// How a trigger finds its alerts.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum TriggerSource {
    /// Apply compares the samples of counters with thresholds.
    Conditions(Trigger),
    /// A peer evaluates PromQL.
    Expression(ExpressionTrigger),
}

/// A trigger that has an alert for each result of an expression, as an alerting rule of Prometheus has.
#[stored(fields = 11)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ExpressionTrigger {
    /// What is evaluated.
    pub rule: Rule,
    /// The clusters whose series it sees.
    pub clusters: Vec<ClusterSelector>,
    /// How often it is evaluated.
    pub interval: Duration,
    /// How long a result must last before its alert fires (`for`).
    pub hold: Duration,
    /// How long an alert goes on firing without its result.
    pub keep_firing: Duration,
    /// Templates of texts for people.
    pub annotations: BTreeMap<String, String>,
    /// Which alerts share a run.
    pub per: Per,
    /// The minimum time between two runs for the same alerts.
    pub cooldown: Duration,
    /// A disabled trigger keeps no state and does not fire.
    pub enabled: bool,
    /// The steps that are run when it fires, in order.
    pub steps: Vec<Step>,
    /// Whom it tells.
    pub notify: Notify,
}

/// Limits on the runs of a trigger.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Brakes {
    /// The most runs that are open at a time. Further ones wait.
    pub at_once: Option<u32>,
    /// When it starts no more runs.
    pub give_up: Option<GiveUp>,
}

/// An alert gets no run if there have been `after` runs `within` this time.
#[stored(fields = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GiveUp {
    /// 1 to 1,000.
    pub after: u32,
    /// A minute to 30 days.
    pub within: Duration,
    /// Whether the runs for each node are counted by themselves.
    pub is_per_node: bool,
}

/// A trigger in any of its stored forms.
#[derive(Clone, Copy, PartialEq, Debug)]
#[allow(missing_docs, reason = "the fields are those of the stored forms")]
pub struct TriggerView<'a> {
    /// One of these two is set.
    pub conditions: Option<&'a Trigger>,
    pub expression: Option<&'a ExpressionTrigger>,
    pub hold: Duration,
    pub per: Per,
    pub cooldown: Duration,
    pub enabled: bool,
    pub steps: &'a [Step],
    pub notify: &'a Notify,
    pub brakes: Brakes,
}

impl<'a> TriggerView<'a> {
    /// Whether it watches this cluster.
    pub fn covers(&self, cluster: &Name) -> bool {
        self.clusters().any(|it| it.is_none_or(|it| it == cluster))
    }

    /// The clusters that it watches. `None` stands for all.
    pub fn clusters(&self) -> impl Iterator<Item = Option<&'a Name>> + use<'a> {
        let selectors = self.expression.into_iter().flat_map(|it| &it.clusters);
        self.conditions.map(|it| Some(&it.cluster)).into_iter().chain(selectors.map(ClusterSelector::name))
    }

    /// Its cluster, if it watches only one.
    pub fn only_cluster(&self) -> Option<&'a Name> {
        let mut clusters = self.clusters();
        clusters.next().flatten().filter(|_| clusters.next().is_none())
    }
}

impl<'a> From<&'a Trigger> for TriggerView<'a> {
    fn from(trigger: &'a Trigger) -> Self {
        TriggerView {
            conditions: Some(trigger),
            expression: None,
            hold: trigger.hold,
            per: trigger.per,
            cooldown: trigger.cooldown,
            enabled: trigger.enabled,
            steps: &trigger.steps,
            notify: &trigger.notify,
            brakes: Brakes::default(),
        }
    }
}

impl<'a> From<&'a ExtendedTrigger> for TriggerView<'a> {
    fn from(ExtendedTrigger { source, brakes }: &'a ExtendedTrigger) -> Self {
        match source {
            TriggerSource::Conditions(trigger) => TriggerView { brakes: *brakes, ..trigger.into() },
            TriggerSource::Expression(trigger) => TriggerView {
                conditions: None,
                expression: Some(trigger),
                hold: trigger.hold,
                per: trigger.per,
                cooldown: trigger.cooldown,
                enabled: trigger.enabled,
                steps: &trigger.steps,
                notify: &trigger.notify,
                brakes: *brakes,
            },
        }
    }
}

/// The first form is used if it holds everything, so that peers of earlier releases can read it.
impl From<ExtendedTrigger> for Spec {
    fn from(trigger: ExtendedTrigger) -> Spec {
        match trigger.source {
            TriggerSource::Conditions(first) if trigger.brakes == Brakes::default() => {
                Spec::Trigger(Box::new(first))
            }
            _ => Spec::ExtendedTrigger(Box::new(trigger)),
        }
    }
}

impl Spec {
    /// The trigger, if this is one.
    #[doc(hidden)]
    pub fn trigger(&self) -> Option<TriggerView<'_>> {
        match self {
            Spec::Trigger(trigger) => Some((&**trigger).into()),
            Spec::ExtendedTrigger(trigger) => Some((&**trigger).into()),
            _ => None,
        }
    }
}

impl ObjectContent for ExtendedTrigger {
    fn info() -> KindInfo {
        KindInfo { level: ALERTS, ..Trigger::info() }
    }

    fn first_form(&self) -> Option<&dyn ObjectContent> {
        TriggerView::from(self).conditions.map(|trigger| trigger as &dyn ObjectContent)
    }

    fn refer(&self, references: &mut References) {
        let trigger = match &self.source {
            TriggerSource::Conditions(trigger) => return trigger.refer(references),
            TriggerSource::Expression(trigger) => trigger,
        };
        for (position, selector) in trigger.clusters.iter().enumerate() {
            if let Some(cluster) = selector.name() {
                references.add(format!("/clusters/{position}"), Kind::Cluster, cluster);
            }
        }
        Step::refer_all(&trigger.steps, references);
        trigger.notify.refer(references);
    }

    fn check(&self, errors: &mut ValidationErrors) {
        match &self.source {
            TriggerSource::Conditions(trigger) => trigger.check(errors),
            TriggerSource::Expression(trigger) => trigger.check(errors),
        }
        errors.require(self.brakes.at_once != Some(0), "/at_once", "at least 1; leave it out for no limit");
        if let Some(GiveUp { after, within, .. }) = self.brakes.give_up {
            errors.require((1..=1000).contains(&after), "/give_up/after", "1 to 1000");
            errors.duration("/give_up/within", within, Duration::from_secs(60), DAY * 30);
        }
    }
}

impl ExpressionTrigger {
    fn check(&self, errors: &mut ValidationErrors) {
        self.rule.check(errors);
        let has_clusters = (1..=100).contains(&self.clusters.len());
        errors.require(has_clusters, "/clusters", "name 1 to 100 clusters; `[\"*\"]` means all");
        errors.duration("/interval", self.interval, Duration::from_secs(1), DAY);
        errors.duration("/for", self.hold, Duration::ZERO, DAY * 366);
        errors.duration("/keep_firing_for", self.keep_firing, Duration::ZERO, DAY * 30);
        errors.duration("/cooldown", self.cooldown, Duration::ZERO, DAY * 30);
        errors.require(self.annotations.len() <= 32, "/annotations", "at most 32");
        self.notify.check(errors);
        Step::check_all(&self.steps, errors);
    }
}
