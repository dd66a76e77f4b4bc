//! The conditions of triggers, and the first form of their documents.

use std::fmt;

use rscaler_model::{Kind, Name, Spec};
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::documents::variants::same_variants;
use crate::{Document, FieldError, Fields, Filter, Span, Step, Target};

/// A trigger with conditions, as it was first released. Programs name all its fields to build it, so it can't get more.
#[allow(missing_docs, reason = "the fields are those of the documents")]
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Trigger {
    #[schema(value_type = String, example = "web")]
    pub cluster: Name,
    pub when: Vec<Condition>,
    #[serde(default, rename = "match")]
    pub matching: Match,
    #[serde(default, rename = "for")]
    #[schema(default = "0s")]
    pub hold: Span,
    #[serde(default)]
    pub aggregate: Aggregate,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per: Option<Per>,
    #[serde(default)]
    #[schema(default = "0s")]
    pub cooldown: Span,
    #[serde(default)]
    pub no_data: NoData,
    #[serde(default = "yes")]
    #[schema(default = true)]
    pub enabled: bool,
    #[serde(default)]
    pub steps: Vec<Step>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<String>>)]
    pub notify: Option<Vec<Name>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group_wait: Option<Span>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeat: Option<Span>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub escalate: Option<Escalation>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub depends_on: Vec<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flapping: Option<u8>,
}

/// Further receivers of the messages of a trigger.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Escalation {
    /// How long after the first message they are told.
    pub after: Span,
    /// Actions of type email or webhook.
    #[schema(value_type = Vec<String>)]
    pub to: Vec<Name>,
}

pub(super) const FLAPPING: u8 = 6;

/// The usual `group_wait`. Other hosts, or a trigger that it depends on, may be about to fire.
fn group_wait(per: rscaler_model::Per, depends_on: &[Name]) -> Span {
    Span::secs(if per != rscaler_model::Per::Trigger || !depends_on.is_empty() { 60 } else { 0 })
}

pub(super) fn yes() -> bool {
    true
}

impl Document for Trigger {
    const KIND: Kind = Kind::Trigger;
    const FILTERS: &'static [Filter<rscaler_model::Trigger>] = &[
        ("cluster", "Only triggers of this cluster.", |trigger, _, name| trigger.cluster.as_str() == name),
        ("counter", "Only triggers that read this counter.", |trigger, _, counter| {
            trigger.conditions.iter().any(|condition| condition.counter.as_str() == counter)
        }),
    ];
    type Content = rscaler_model::Trigger;

    fn convert(self) -> Result<Fields, Vec<FieldError>> {
        Ok(Fields::Ready(Spec::Trigger(Box::new(self.try_into()?))))
    }

    fn show(trigger: &rscaler_model::Trigger) -> Self {
        let notify = &trigger.notify;
        let condition = |condition: &rscaler_model::Condition| Condition {
            counter: condition.counter.clone(),
            instance: condition.instance.clone(),
            op: condition.op.into(),
            threshold: condition.threshold,
            recover: condition.recover,
        };
        Trigger {
            cluster: trigger.cluster.clone(),
            when: trigger.conditions.iter().map(condition).collect(),
            matching: match trigger.matching {
                rscaler_model::Matching::Any => Match::Any,
                rscaler_model::Matching::All => Match::All,
            },
            hold: trigger.hold.into(),
            aggregate: trigger.aggregate.into(),
            per: Some(trigger.per.into()),
            cooldown: trigger.cooldown.into(),
            no_data: match trigger.no_data {
                rscaler_model::NoData::Ignore => NoData::Ignore,
                rscaler_model::NoData::FireAfter(after) => NoData::FireAfter(after.into()),
            },
            enabled: trigger.enabled,
            steps: Step::show_all(&trigger.steps),
            notify: notify.to.clone(),
            group_wait: Some(notify.group_wait.into())
                .filter(|wait| *wait != group_wait(trigger.per, &notify.depends_on)),
            repeat: notify.repeat.map(Into::into),
            escalate: notify
                .escalate
                .as_ref()
                .map(|one| Escalation { after: one.after.into(), to: one.to.clone() }),
            depends_on: notify.depends_on.clone(),
            flapping: Some(notify.flapping).filter(|flapping| *flapping != FLAPPING),
        }
    }
}

/// One comparison of a counter's value with a threshold.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Condition {
    /// The counter whose value is compared.
    #[schema(value_type = String, example = "load1")]
    pub counter: Name,
    /// If the counter has several values for a host, such as one per disk: the one to compare. Empty: all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// How the value is compared with the threshold: `>` holds while the value is above it.
    pub op: Operator,
    /// The number to compare with, in the unit of the counter.
    pub threshold: f64,
    /// The value at which it is over. With `> 4` and `recover: 3` it fires above 4 and is over at 3 or below, so a value around 4 does not make
    /// it fire again and again. Empty: the threshold itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recover: Option<f64>,
}

/// How a value is compared with a threshold.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
pub enum Operator {
    /// The value is greater.
    #[serde(rename = ">")]
    Greater,
    /// The value is greater or equal.
    #[serde(rename = ">=")]
    GreaterOrEqual,
    /// The value is less.
    #[serde(rename = "<")]
    Less,
    /// The value is less or equal.
    #[serde(rename = "<=")]
    LessOrEqual,
    /// The values are equal.
    #[serde(rename = "==")]
    Equal,
    /// The values are not equal.
    #[serde(rename = "!=")]
    NotEqual,
}

/// How several conditions are combined: `any` needs one of them to hold, `all` needs all of them to hold at the same
/// time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Match {
    /// One condition is enough.
    #[default]
    Any,
    /// All conditions must hold at the same time.
    All,
}

/// Which value is compared with the threshold:
///
/// - `each`: the value of each series by itself.
/// - `avg`, `min`, `max`, `sum`: one value that is computed from all series of the cluster.
/// - `count`: how many series of the cluster have data.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Aggregate {
    /// The value of each series by itself.
    #[default]
    Each,
    /// The average over the cluster.
    Avg,
    /// The smallest value in the cluster.
    Min,
    /// The largest value in the cluster.
    Max,
    /// The sum over the cluster.
    Sum,
    /// How many series of the cluster have data.
    Count,
}

/// Whether the steps of a trigger run once for all its alerts (`trigger`), for each host (`node`), or for each alert (`series`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Per {
    /// Once for the whole cluster.
    Trigger,
    /// Separately for each host.
    Node,
    /// Separately for each series.
    Series,
}

/// What a trigger does if samples are missing: `ignore` or `{fire_after: 3m}`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum NoData {
    /// Nothing: the trigger stays in the state it is in.
    #[default]
    Ignore,
    /// It fires after this time without samples.
    FireAfter(Span),
}

impl Serialize for NoData {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            NoData::Ignore => serializer.serialize_str("ignore"),
            NoData::FireAfter(after) => serializer.collect_map([("fire_after", after)]),
        }
    }
}

impl<'de> Deserialize<'de> for NoData {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<NoData, D::Error> {
        struct NoDataVisitor;
        impl<'de> Visitor<'de> for NoDataVisitor {
            type Value = NoData;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("one of ignore, {fire_after: 3m}")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<NoData, E> {
                if text == "ignore" {
                    Ok(NoData::Ignore)
                } else {
                    Err(E::invalid_value(de::Unexpected::Str(text), &self))
                }
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<NoData, A::Error> {
                let mut after = None;
                while let Some(key) = map.next_key::<String>()? {
                    if key != "fire_after" {
                        return Err(de::Error::unknown_field(&key, &["fire_after"]));
                    }
                    after = Some(map.next_value()?);
                }
                after.map(NoData::FireAfter).ok_or_else(|| de::Error::missing_field("fire_after"))
            }
        }
        deserializer.deserialize_any(NoDataVisitor)
    }
}

impl PartialSchema for NoData {
    fn schema() -> RefOr<Schema> {
        let text = || ObjectBuilder::new().schema_type(Type::String);
        OneOfBuilder::new()
            .item(text().enum_values(Some(["ignore"])))
            .item(
                ObjectBuilder::new()
                    .property("fire_after", text().examples([serde_json::json!("3m")]))
                    .required("fire_after"),
            )
            .default(Some(serde_json::json!("ignore")))
            .description(Some("What happens if samples are missing."))
            .into()
    }
}

impl ToSchema for NoData {}

same_variants! {
    Operator { Greater, GreaterOrEqual, Less, LessOrEqual, Equal, NotEqual }
    Aggregate { Each, Avg, Min, Max, Sum, Count }
    Per { Trigger, Node, Series }
}

impl Trigger {
    /// The value of `per` that is used if the trigger does not set it: if a step runs on the host that fired, it should
    /// run on each such host, not only on the first. If it only sends messages, they should name each host.
    fn fires_per(&self) -> Per {
        let is_each = self.aggregate == Aggregate::Each;
        let acts_where_it_fired = self
            .steps
            .iter()
            .any(|step| matches!(step.target, Some(Target::FiringNode | Target::OtherNodes)));
        self.per.unwrap_or(if is_each && (acts_where_it_fired || self.steps.is_empty()) {
            Per::Node
        } else {
            Per::Trigger
        })
    }
}

impl TryFrom<Trigger> for rscaler_model::Trigger {
    type Error = Vec<FieldError>;

    fn try_from(trigger: Trigger) -> Result<Self, Vec<FieldError>> {
        let per = trigger.fires_per().into();
        let condition = |condition: Condition| rscaler_model::Condition {
            counter: condition.counter,
            instance: condition.instance,
            op: condition.op.into(),
            threshold: condition.threshold,
            recover: condition.recover,
        };
        Ok(rscaler_model::Trigger {
            cluster: trigger.cluster,
            conditions: trigger.when.into_iter().map(condition).collect(),
            matching: match trigger.matching {
                Match::Any => rscaler_model::Matching::Any,
                Match::All => rscaler_model::Matching::All,
            },
            hold: trigger.hold.into(),
            aggregate: trigger.aggregate.into(),
            per,
            cooldown: trigger.cooldown.into(),
            no_data: match trigger.no_data {
                NoData::Ignore => rscaler_model::NoData::Ignore,
                NoData::FireAfter(after) => rscaler_model::NoData::FireAfter(after.into()),
            },
            enabled: trigger.enabled,
            steps: Step::convert_all(trigger.steps)?,
            notify: rscaler_model::Notify {
                to: trigger.notify,
                group_wait: trigger.group_wait.unwrap_or(group_wait(per, &trigger.depends_on)).into(),
                repeat: trigger.repeat.map(Into::into),
                escalate: trigger
                    .escalate
                    .map(|one| rscaler_model::Escalation { after: one.after.into(), to: one.to }),
                depends_on: trigger.depends_on,
                flapping: trigger.flapping.unwrap_or(FLAPPING),
            },
        })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_step_on_the_node_that_fired_is_meant_for_each_that_does() {
        for (fields, per) in [
            (r#""steps": [{"action": "tidy", "target": "firing-node"}]"#, rscaler_model::Per::Node),
            (
                r#""steps": [{"action": "tidy", "target": "firing-node"}], "per": "trigger""#,
                rscaler_model::Per::Trigger,
            ),
            (r#""steps": [{"action": "tidy", "target": "cluster"}]"#, rscaler_model::Per::Trigger),
        ] {
            let when = r#"[{"counter": "load1", "op": ">", "threshold": 4}]"#;
            let text = format!(r#"{{"cluster": "web", "when": {when}, {fields}}}"#);
            let trigger: Trigger = serde_json::from_str(&text).unwrap();
            assert_eq!(rscaler_model::Trigger::try_from(trigger).unwrap().per, per, "{fields}");
        }
    }
}
