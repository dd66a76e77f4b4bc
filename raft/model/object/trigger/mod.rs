//! Triggers: how alerts are found, and what follows from them.

pub(super) mod conditions;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Aggregate, ClusterSelector, Conditions, JobCall, Kind, KindInfo, NoData, ObjectContent, Rule};
use crate::level::{ALERTS, FIRST, JOBS};
use crate::{DAY, KIB, Name, Notify, References, Step, ValidationErrors, old_forms, stored};

/// A trigger finds alerts, notifies people about them, and runs steps.
#[stored(fields = 7, form = old_forms::ExtendedTrigger)]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Trigger {
    /// How it finds its alerts.
    pub source: TriggerSource,
    /// How long an alert must last before it fires (`for`). Zero fires at once.
    pub hold: Duration,
    /// Which alerts share a run.
    pub per: Per,
    /// The minimum time between two runs for the same alerts.
    pub cooldown: Duration,
    /// A disabled trigger keeps no state and does not fire.
    pub enabled: bool,
    /// The steps that are run when it fires, in order.
    pub steps: Vec<Step>,
    /// The job that is run in place of `steps`.
    #[since(JOBS, old_form)]
    pub job: Option<JobCall>,
    /// At most this many runs of the trigger are active at a time. Further runs wait.
    #[since(ALERTS, old_form)]
    pub at_once: Option<u32>,
    /// The limit on recent runs after which the trigger starts no more.
    #[since(ALERTS, old_form)]
    pub give_up: Option<GiveUp>,
    /// Defines whom the trigger notifies.
    pub notify: Notify,
}

/// How a trigger finds its alerts. The encoding of these types has no room for tagged fields, so add new fields to [`Trigger`] or
/// [`Rule`].
#[stored(variants = 1)]
#[derive(Clone, PartialEq, Debug)]
pub enum TriggerSource {
    /// The state machine compares the samples of counters with thresholds when it applies them.
    Conditions(Conditions),
    /// A peer evaluates PromQL.
    #[since(ALERTS)]
    Expression(Expression),
}

/// A PromQL expression that raises an alert for each of its results, like an alerting rule of Prometheus.
#[stored(fields = 5)]
#[derive(Clone, PartialEq, Debug)]
pub struct Expression {
    /// The expression, and the settings for its evaluation.
    pub rule: Rule,
    /// The clusters whose series it sees.
    pub clusters: Vec<ClusterSelector>,
    /// How often it is evaluated.
    pub interval: Duration,
    /// How long an alert keeps firing after the expression has stopped returning it.
    pub keep_firing: Duration,
    /// Templates for the annotations of the alerts, such as their summary.
    pub annotations: BTreeMap<String, String>,
}

/// Whether a trigger fires once for its cluster or separately for each node.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Per {
    /// The trigger fires as a whole.
    Trigger,
    /// Each node fires by itself.
    Node,
    /// Each series fires by itself.
    #[since(ALERTS)]
    Series,
}

/// Limits a trigger's runs: no run is started for an alert if there have already been `after` runs in the period `within`.
#[stored(fields = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GiveUp {
    /// The number of runs after which the trigger gives up: 1 to 1,000.
    pub after: u32,
    /// The period in which runs are counted: 1 minute to 30 days.
    pub within: Duration,
    /// Whether the runs are counted separately for each node.
    pub is_per_node: bool,
}

impl Trigger {
    /// The error message with which peers below [`crate::level::BARE_TRIGGERS`] refuse a trigger that has neither steps nor receivers.
    pub const STEPS_NEEDED: &str = "give 1 to 64 steps, or `notify`";

    /// An enabled trigger that fires at once for all its alerts, has no steps, and notifies the default receivers.
    pub fn new(source: TriggerSource) -> Trigger {
        Trigger {
            source,
            hold: Duration::ZERO,
            per: Per::Trigger,
            cooldown: Duration::ZERO,
            enabled: true,
            steps: Vec::new(),
            job: None,
            at_once: None,
            give_up: None,
            notify: Notify::default(),
        }
    }

    /// Returns the trigger's threshold conditions, or `None` if it has an expression.
    pub fn conditions(&self) -> Option<&Conditions> {
        match &self.source {
            TriggerSource::Conditions(conditions) => Some(conditions),
            TriggerSource::Expression(_) => None,
        }
    }

    /// Returns the trigger's expression, or `None` if it has threshold conditions.
    pub fn expression(&self) -> Option<&Expression> {
        match &self.source {
            TriggerSource::Conditions(_) => None,
            TriggerSource::Expression(expression) => Some(expression),
        }
    }

    /// Its conditions. Empty if it has an expression.
    pub fn when(&self) -> &[super::Condition] {
        self.conditions().map_or(&[], |conditions| &conditions.when)
    }

    /// Whether it runs something: its own steps, or those of a job.
    pub fn has_steps(&self) -> bool {
        !self.steps.is_empty() || self.job.is_some()
    }

    /// Whether the trigger runs a job, or a step that does not just collect evidence.
    pub fn has_repair(&self) -> bool {
        self.job.is_some() || self.steps.iter().any(|step| !step.options.is_evidence)
    }

    /// Whether it watches this cluster.
    pub fn covers(&self, cluster: &Name) -> bool {
        self.clusters().any(|selected| selected.is_none_or(|name| name == cluster))
    }

    /// The clusters that it watches. `None` stands for all.
    pub fn clusters(&self) -> impl Iterator<Item = Option<&Name>> {
        let selectors = self.expression().into_iter().flat_map(|expression| &expression.clusters);
        self.conditions()
            .map(|conditions| Some(&conditions.cluster))
            .into_iter()
            .chain(selectors.map(ClusterSelector::name))
    }

    /// Its cluster, if it watches only one.
    pub fn only_cluster(&self) -> Option<&Name> {
        let mut clusters = self.clusters();
        let first = clusters.next().flatten()?;
        clusters.next().is_none().then_some(first)
    }

    pub(crate) fn check_fields(&self, needs_steps_or_receivers: bool, errors: &mut ValidationErrors) {
        match &self.source {
            TriggerSource::Conditions(conditions) => {
                self.check_with_conditions(conditions, needs_steps_or_receivers, errors)
            }
            TriggerSource::Expression(expression) => self.check_with_expression(expression, errors),
        }
        errors.require(self.at_once != Some(0), "/at_once", "at least 1; leave it out for no limit");
        if let Some(GiveUp { after, within, .. }) = self.give_up {
            errors.require((1..=1000).contains(&after), "/give_up/after", "1 to 1000");
            errors.duration("/give_up/within", within, Duration::from_secs(60), DAY * 30);
        }
    }

    fn check_with_conditions(
        &self,
        conditions: &Conditions,
        needs_steps_or_receivers: bool,
        errors: &mut ValidationErrors,
    ) {
        errors.require((1..=16).contains(&conditions.when.len()), "/when", "give 1 to 16 conditions");
        if needs_steps_or_receivers {
            let notifies = self.notify.to.as_ref().is_some_and(|to| !to.is_empty());
            errors.require(self.has_steps() || notifies, "/steps", Trigger::STEPS_NEEDED);
        }
        self.notify.check(errors);
        Step::check_of_trigger(&self.steps, errors);
        errors.duration("/for", self.hold, Duration::ZERO, DAY * 7);
        errors.duration("/cooldown", self.cooldown, Duration::ZERO, DAY * 30);
        if let NoData::FireAfter(after) = conditions.no_data {
            errors.duration("/no_data/fire_after", after, Duration::from_secs(1), DAY * 7);
        }
        let detail = match self.per {
            Per::Series => "there is only one value over the cluster: `per: series` needs `aggregate: each`",
            _ => "one value over the cluster belongs to no host: `per: node` needs `aggregate: each`",
        };
        errors.require(self.per == Per::Trigger || conditions.aggregate == Aggregate::Each, "/per", detail);
    }

    fn check_with_expression(&self, expression: &Expression, errors: &mut ValidationErrors) {
        expression.rule.check(errors);
        let has_clusters = (1..=100).contains(&expression.clusters.len());
        errors.require(has_clusters, "/clusters", "name 1 to 100 clusters; `[\"*\"]` means all");
        errors.duration("/interval", expression.interval, Duration::from_secs(1), DAY);
        errors.duration("/for", self.hold, Duration::ZERO, DAY * 366);
        errors.duration("/keep_firing_for", expression.keep_firing, Duration::ZERO, DAY * 30);
        errors.duration("/cooldown", self.cooldown, Duration::ZERO, DAY * 30);
        errors.require(expression.annotations.len() <= 32, "/annotations", "at most 32");
        self.notify.check(errors);
        Step::check_of_trigger(&self.steps, errors);
    }
}

impl ObjectContent for Trigger {
    fn info() -> KindInfo {
        KindInfo { names: &["trigger", "triggers"], level: FIRST, bytes_max: 64 * KIB, refers: true }
    }

    fn refer(&self, references: &mut References) {
        match &self.source {
            TriggerSource::Conditions(conditions) => {
                references.add("/cluster", Kind::Cluster, &conditions.cluster);
                for (position, condition) in conditions.when.iter().enumerate() {
                    references.add(format!("/when/{position}/counter"), Kind::Counter, &condition.counter);
                }
            }
            TriggerSource::Expression(expression) => {
                for (position, selector) in expression.clusters.iter().enumerate() {
                    if let Some(cluster) = selector.name() {
                        references.add(format!("/clusters/{position}"), Kind::Cluster, cluster);
                    }
                }
            }
        }
        self.job.iter().for_each(|job| job.refer(references));
        Step::refer_all(&self.steps, references);
        self.notify.refer(references);
    }

    /// `state/objects/validate/trigger.rs` validates the conditions and steps, together with their counters and actions.
    /// The order of the errors is part of a command's outcome, so it must be the same in all releases.
    fn check(&self, errors: &mut ValidationErrors) {
        self.check_fields(false, errors);
    }
}
