pub(crate) mod later;
mod rule;

use std::fmt;

use rscaler_model::{Kind, Name, Spec};
use serde::de::{self, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::cron::{Cron, normalize};
use crate::{Aggregate, Document, FieldError, Fields, Filter, Operator, Span};

/// Keeps the number of a cluster's hosts between two bounds, as its rules ask for. It grows if any rule wants more hosts, and
/// shrinks only if every rule asks for fewer hosts. Each cluster has at most one policy.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ScalingPolicy {
    /// The cluster to scale.
    #[schema(value_type = String, example = "web")]
    pub cluster: Name,
    /// The minimum number of hosts.
    pub min: u32,
    /// The maximum number of hosts. While hosts are replaced, the cluster may exceed it for a short time.
    pub max: u32,
    /// The action of type `deploy-node` that adds a host.
    #[schema(value_type = String)]
    pub deploy: Name,
    /// The action of type `remove-node` that removes a host. Empty: the oldest one goes, without further steps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub remove: Option<Name>,
    /// When it grows and shrinks: at most 16 rules. Without rules, it only keeps the number of hosts that you ask for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<ScalingRule>,
    /// How long the cluster waits after growing before it grows again.
    #[serde(default = "cooldown_out")]
    #[schema(default = "1m")]
    pub cooldown_out: Span,
    /// How long fewer hosts must have been enough before it shrinks. A longer time keeps hosts for the next peak.
    #[serde(default = "cooldown_in")]
    #[schema(default = "4m")]
    pub cooldown_in: Span,
    /// How long the values of a new host do not count, because it does not take its full share yet.
    #[serde(default = "warm_up")]
    #[schema(default = "2m")]
    pub warm_up: Span,
    /// Replace a host that no peer has reached for this time. Empty: never. A host is deleted only when another one is in
    /// service, so no host is lost if the fault is in the peers' own network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replace_unreachable: Option<Span>,
    /// Only record the decisions, without adding or removing hosts.
    #[serde(default)]
    pub dry_run: bool,
}

fn cooldown_out() -> Span {
    Span::secs(60)
}

fn cooldown_in() -> Span {
    Span::secs(240)
}

fn warm_up() -> Span {
    Span::secs(120)
}

/// A rule of a scaling policy:
///
/// - `target`: keeps the value of a counter for each host near a target, such as a load of 2.5.
/// - `step`: adds or removes hosts while the value of a counter is above or below a threshold.
/// - `schedule`: sets the bounds or the number of hosts at certain times.
/// - `forecast`: says how many hosts were needed at this time of earlier weeks, and can add them before the load comes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "kebab-case", deny_unknown_fields)]
pub enum ScalingRule {
    /// Keeps the value of a counter for each host near a target.
    Target {
        /// The name of the counter to keep near `value`. Give this, `measure` or `expr`.
        #[schema(value_type = String, example = "load1")]
        counter: Name,
        /// If the counter has several values for a host: the one that counts. Empty: all of them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        instance: Option<String>,
        /// How the values of the hosts are combined: `avg`, `min`, `max`, or `sum`, which is divided by the number of hosts.
        #[serde(default = "average")]
        #[schema(default = "avg")]
        aggregate: Aggregate,
        /// The target for each host, in the unit of the counter.
        #[schema(example = 2.5)]
        value: f64,
    },
    /// Adds or removes hosts while a condition holds.
    Step {
        /// The name of the counter to compare with `threshold`. Give this, `measure` or `expr`.
        #[schema(value_type = String, example = "queue")]
        counter: Name,
        /// If the counter has several values for a host: the one that counts. Empty: all of them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        instance: Option<String>,
        /// How the values of the hosts are combined: `avg`, `min`, `max`, `sum` or `count`.
        #[serde(default = "average")]
        #[schema(default = "avg")]
        aggregate: Aggregate,
        /// How the value is compared with the threshold.
        op: Operator,
        /// The number to compare with.
        threshold: f64,
        /// How long the condition must hold.
        #[serde(default, rename = "for")]
        #[schema(default = "0s")]
        hold: Span,
        /// Add this many hosts, such as `2`, or this share of the present ones, such as `50%`. Give `add` or `remove`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        add: Option<Amount>,
        /// Remove this many hosts, or this share of them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        remove: Option<Amount>,
    },
    /// Sets the bounds or the number of hosts at certain times.
    Schedule {
        /// The times as in a crontab: minute, hour, day of the month, month, day of the week.
        #[schema(example = "0 7 * * 1-5")]
        cron: String,
        /// The time zone, such as `Europe/Madrid`.
        #[serde(default = "utc")]
        #[schema(default = "UTC")]
        time_zone: String,
        /// The minimum number of hosts from then on, until another schedule changes it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        min: Option<u32>,
        /// The maximum number of hosts from then on, until another schedule changes it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        max: Option<u32>,
        /// The number of hosts from then on. The other rules may change it again.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        desired: Option<u32>,
    },
    /// Expects as many hosts as the policy's targets wanted in the same hour of the last three weeks.
    Forecast {
        /// How far ahead of the expected load hosts are added. Give at least the time that a new host needs to start.
        #[serde(default = "ahead")]
        #[schema(default = "15m")]
        ahead: Span,
        /// Add the hosts that the forecast asks for, and keep them. Otherwise the forecast is only shown as advice.
        #[serde(default)]
        act: bool,
    },
}

fn ahead() -> Span {
    Span::secs(900)
}

fn average() -> Aggregate {
    Aggregate::Avg
}

fn utc() -> String {
    "UTC".to_string()
}

/// A number of hosts, or a share of the present ones such as `50%`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Amount {
    /// A fixed number of hosts, written as a number such as `2`.
    Nodes(u32),
    /// A percentage of the current hosts, written as a string such as `"50%"`.
    Percent(u32),
}

impl Serialize for Amount {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Amount::Nodes(nodes) => serializer.serialize_u32(*nodes),
            Amount::Percent(share) => serializer.collect_str(&format_args!("{share}%")),
        }
    }
}

impl<'de> Deserialize<'de> for Amount {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Amount, D::Error> {
        struct AmountVisitor;
        impl Visitor<'_> for AmountVisitor {
            type Value = Amount;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number of hosts such as 2, or a share such as \"50%\"")
            }
            fn visit_u64<E: de::Error>(self, nodes: u64) -> Result<Amount, E> {
                let number = u32::try_from(nodes).map(Amount::Nodes);
                number.map_err(|_| E::invalid_value(de::Unexpected::Unsigned(nodes), &self))
            }
            fn visit_i64<E: de::Error>(self, nodes: i64) -> Result<Amount, E> {
                let number = u32::try_from(nodes).map(Amount::Nodes);
                number.map_err(|_| E::invalid_value(de::Unexpected::Signed(nodes), &self))
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<Amount, E> {
                let share = text.strip_suffix('%').and_then(|share| share.trim().parse().ok());
                share.map(Amount::Percent).ok_or_else(|| E::invalid_value(de::Unexpected::Str(text), &self))
            }
        }
        deserializer.deserialize_any(AmountVisitor)
    }
}

impl PartialSchema for Amount {
    fn schema() -> RefOr<Schema> {
        OneOfBuilder::new()
            .item(ObjectBuilder::new().schema_type(Type::Integer).minimum(Some(1)))
            .item(ObjectBuilder::new().schema_type(Type::String).pattern(Some("^[0-9]+ ?%$")))
            .description(Some("A number of hosts, or a share of the present ones such as `50%`."))
            .into()
    }
}

impl ToSchema for Amount {}

impl Document for ScalingPolicy {
    const KIND: Kind = Kind::ScalingPolicy;
    const FILTERS: &'static [Filter<rscaler_model::ScalingPolicy>] =
        &[("cluster", "Only the policy of this cluster.", |policy, _, wanted| {
            policy.cluster.as_str() == wanted
        })];
    type Content = rscaler_model::ScalingPolicy;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Ready(Spec::ScalingPolicy(Box::new(self.checked()?))))
    }

    fn show(policy: &rscaler_model::ScalingPolicy) -> Self {
        ScalingPolicy {
            cluster: policy.cluster.clone(),
            min: policy.min,
            max: policy.max,
            deploy: policy.deploy.clone(),
            remove: policy.remove.clone(),
            rules: policy.rules.iter().map(Into::into).collect(),
            cooldown_out: policy.cooldown_out.into(),
            cooldown_in: policy.cooldown_in.into(),
            warm_up: policy.warm_up.into(),
            replace_unreachable: policy.replace_unreachable.map(Into::into),
            dry_run: policy.dry_run,
        }
    }
}

impl ScalingPolicy {
    fn checked(self) -> Result<rscaler_model::ScalingPolicy, Vec<FieldError>> {
        let (mut rules, mut errors) = (Vec::new(), Vec::new());
        for (position, rule) in self.rules.into_iter().enumerate() {
            match rule.convert() {
                Ok(rule) => rules.push(rule),
                Err((field, why)) => errors.push(FieldError::new(format!("/rules/{position}/{field}"), why)),
            }
        }
        if !errors.is_empty() {
            return Err(errors);
        }
        Ok(rscaler_model::ScalingPolicy {
            cluster: self.cluster,
            min: self.min,
            max: self.max,
            deploy: self.deploy,
            remove: self.remove,
            rules,
            cooldown_out: self.cooldown_out.into(),
            cooldown_in: self.cooldown_in.into(),
            warm_up: self.warm_up.into(),
            replace_unreachable: self.replace_unreachable.map(Into::into),
            dry_run: self.dry_run,
        })
    }
}

impl ScalingRule {
    /// Converts a rule, or returns the field that is wrong and the reason.
    fn convert(self) -> Result<rscaler_model::ScalingRule, (&'static str, String)> {
        Ok(match self {
            ScalingRule::Target { counter, instance, aggregate, value } => {
                rscaler_model::ScalingRule::Target {
                    measure: rscaler_model::ScalingMeasure { counter, instance, aggregate: aggregate.into() },
                    value,
                }
            }
            ScalingRule::Step { counter, instance, aggregate, op, threshold, hold, add, remove } => {
                let change = match (add, remove) {
                    (Some(Amount::Nodes(nodes)), None) => rscaler_model::ScalingChange::Add(nodes),
                    (Some(Amount::Percent(share)), None) => rscaler_model::ScalingChange::AddPercent(share),
                    (None, Some(Amount::Nodes(nodes))) => rscaler_model::ScalingChange::Remove(nodes),
                    (None, Some(Amount::Percent(share))) => {
                        rscaler_model::ScalingChange::RemovePercent(share)
                    }
                    _ => return Err(("add", "give `add` or `remove`: how many hosts".to_string())),
                };
                rscaler_model::ScalingRule::Step {
                    measure: rscaler_model::ScalingMeasure { counter, instance, aggregate: aggregate.into() },
                    op: op.into(),
                    threshold,
                    hold: hold.into(),
                    change,
                }
            }
            ScalingRule::Forecast { ahead, act } => {
                rscaler_model::ScalingRule::Forecast { ahead: ahead.into(), act }
            }
            ScalingRule::Schedule { cron, time_zone, min, max, desired } => {
                let cron = normalize(&cron).map_err(|why| ("cron", why))?;
                Cron::new(&cron, &time_zone)?;
                rscaler_model::ScalingRule::Schedule { cron, time_zone, min, max, desired }
            }
        })
    }
}

impl From<&rscaler_model::ScalingRule> for ScalingRule {
    fn from(rule: &rscaler_model::ScalingRule) -> Self {
        match rule.clone() {
            rscaler_model::ScalingRule::Target { measure, value } => ScalingRule::Target {
                counter: measure.counter,
                instance: measure.instance,
                aggregate: measure.aggregate.into(),
                value,
            },
            rscaler_model::ScalingRule::Step { measure, op, threshold, hold, change } => {
                let (add, remove) = match change {
                    rscaler_model::ScalingChange::Add(nodes) => (Some(Amount::Nodes(nodes)), None),
                    rscaler_model::ScalingChange::AddPercent(share) => (Some(Amount::Percent(share)), None),
                    rscaler_model::ScalingChange::Remove(nodes) => (None, Some(Amount::Nodes(nodes))),
                    rscaler_model::ScalingChange::RemovePercent(share) => {
                        (None, Some(Amount::Percent(share)))
                    }
                };
                ScalingRule::Step {
                    counter: measure.counter,
                    instance: measure.instance,
                    aggregate: measure.aggregate.into(),
                    op: op.into(),
                    threshold,
                    hold: hold.into(),
                    add,
                    remove,
                }
            }
            rscaler_model::ScalingRule::Forecast { ahead, act } => {
                ScalingRule::Forecast { ahead: ahead.into(), act }
            }
            rscaler_model::ScalingRule::Schedule { cron, time_zone, min, max, desired } => {
                ScalingRule::Schedule { cron, time_zone, min, max, desired }
            }
        }
    }
}
