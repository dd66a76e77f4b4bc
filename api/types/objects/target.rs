use std::collections::BTreeMap;
use std::fmt;

use rscaler_model::target_template::{self, TargetTemplate};
use rscaler_model::{LabelCondition, LabelSelector, Name};
use serde::de::{self, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::{ArrayBuilder, ObjectBuilder, OneOfBuilder, Schema, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::documents::string_schema;

/// Where a step runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Target {
    /// Every host of the run's cluster.
    Cluster,
    /// The host that the run was started for.
    Node,
    /// The host that was added to the cluster last.
    LastNode,
    /// The host whose values made the trigger fire.
    FiringNode,
    /// Every host of the cluster except the one that fired.
    OtherNodes,
    /// The host of this name.
    Named(Name),
    /// The hosts that a selector chooses.
    Selected(Selector),
}

/// The hosts that fit all parts that are given.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Selector {
    /// `None` looks at all clusters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster: Option<Name>,
    /// Names, which may contain `*` and `?`. One that begins with `!` leaves hosts out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// Conditions such as `role=db,zone!=b`.
    #[serde(skip_serializing_if = "Labels::is_empty")]
    pub labels: Labels,
}

/// Conditions on labels. They are written as a text, such as `role=db,zone!=b`, or as a map of labels that must be equal.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Labels(pub LabelSelector);

impl Labels {
    /// Whether there is no condition.
    pub fn is_empty(&self) -> bool {
        self.0.0.is_empty()
    }
}

impl Serialize for Labels {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Labels {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Labels, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged, expecting = "write labels like `role=db,zone!=b`, or like `{role: db}`")]
        enum Written {
            Text(String),
            Map(BTreeMap<String, String>),
        }
        let labels = match Written::deserialize(deserializer)? {
            Written::Text(text) => text.parse().map_err(de::Error::custom)?,
            Written::Map(map) => {
                LabelSelector(map.into_iter().map(|(key, value)| (key, LabelCondition::Is(value))).collect())
            }
        };
        // Labels are shown as one text. Parsing that text must give the same labels, because users apply what was shown.
        if labels.to_string().parse().as_ref() != Ok(&labels) {
            return Err(de::Error::custom(
                "a selector can't name labels with commas, or with `=` or `!` in their keys",
            ));
        }
        Ok(Labels(labels))
    }
}

const WORDS: [(&str, Target); 5] = [
    ("cluster", Target::Cluster),
    ("node", Target::Node),
    ("last-node", Target::LastNode),
    ("firing-node", Target::FiringNode),
    ("other-nodes", Target::OtherNodes),
];

impl Serialize for Target {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Target::Named(name) => serializer.collect_map([("node", name)]),
            Target::Selected(selector) => selector.serialize(serializer),
            plain => serializer.serialize_str(
                WORDS.iter().find(|(_, target)| target == plain).map_or("node", |(word, _)| word),
            ),
        }
    }
}

impl<'de> Deserialize<'de> for Target {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Target, D::Error> {
        match StepTarget::deserialize(deserializer)? {
            StepTarget::Fixed(target) => Ok(target),
            StepTarget::Template(_) => Err(de::Error::custom(ONLY_IN_JOBS)),
        }
    }
}

pub(super) const ONLY_IN_JOBS: &str = "only the steps of a job can have variables in their targets";

/// The target of a step, as a document has it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StepTarget {
    /// It is the same in each run.
    Fixed(Target),
    /// It takes a parameter, or a label of the run's cluster.
    Template(TargetTemplate),
}

impl Serialize for StepTarget {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            StepTarget::Fixed(target) => target.serialize(serializer),
            StepTarget::Template(template) => {
                let expand_labels = !has_variable_name(template);
                let TargetTemplate { node, cluster, names, labels } = template.clone();
                let node = node.map(NameText);
                TargetFields {
                    node,
                    nodes: names,
                    cluster: cluster.map(NameText),
                    labels: Labels(labels),
                    expand_labels,
                }
                .serialize(serializer)
            }
        }
    }
}

impl<'de> Deserialize<'de> for StepTarget {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<StepTarget, D::Error> {
        struct TargetVisitor;
        impl<'de> Visitor<'de> for TargetVisitor {
            type Value = StepTarget;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("one of cluster, node, last-node, firing-node, other-nodes, {node: NAME}, or a selector such as {labels: role=db}")
            }
            fn visit_str<E: de::Error>(self, text: &str) -> Result<StepTarget, E> {
                let found = WORDS.into_iter().find(|(word, _)| *word == text).map(|(_, target)| target);
                found.map(StepTarget::Fixed).ok_or_else(|| E::invalid_value(de::Unexpected::Str(text), &self))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<StepTarget, A::Error> {
                let mut fields = TargetFields::default();
                while let Some(key) = map.next_key::<String>()? {
                    match key.as_str() {
                        "node" => fields.node = Some(map.next_value()?),
                        "cluster" => fields.cluster = map.next_value()?,
                        "nodes" => fields.nodes = map.next_value()?,
                        "labels" => fields.labels = map.next_value()?,
                        "expand_labels" => fields.expand_labels = map.next_value()?,
                        _ => {
                            return Err(de::Error::unknown_field(
                                &key,
                                &["node", "nodes", "cluster", "labels", "expand_labels"],
                            ));
                        }
                    }
                }
                fields.into_target()
            }
        }
        deserializer.deserialize_any(TargetVisitor)
    }
}

/// A target that is written as a map.
#[serde_with::skip_serializing_none]
#[derive(Default, Serialize)]
struct TargetFields {
    node: Option<NameText>,
    cluster: Option<NameText>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    nodes: Vec<String>,
    #[serde(skip_serializing_if = "Labels::is_empty")]
    labels: Labels,
    /// Whether `$` in labels begins a variable. A name can't contain `$`, but a label can. So a target whose only variables
    /// are in labels needs this flag.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    expand_labels: bool,
}

fn has_variable_name(template: &TargetTemplate) -> bool {
    template.node.iter().chain(&template.cluster).chain(&template.names).any(|name| name.contains('$'))
}

impl TargetFields {
    fn into_target<E: de::Error>(self) -> Result<StepTarget, E> {
        let TargetFields { node, cluster, nodes, labels, expand_labels } = self;
        if node.is_some() && (cluster.is_some() || !nodes.is_empty() || !labels.is_empty()) {
            return Err(E::custom("`node` stands alone: in a selector, write `nodes: [NAME]`"));
        }
        let node = node.map(|name| name.0);
        let cluster = cluster.map(|name| name.0);
        let template = TargetTemplate {
            node: node.clone(),
            cluster: cluster.clone(),
            names: nodes.clone(),
            labels: labels.0.clone(),
        };
        if has_variable_name(&template)
            || expand_labels && target_template::variables(&template).next().is_some()
        {
            return Ok(StepTarget::Template(template));
        }
        let cluster = cluster.map(|name| name.parse::<Name>()).transpose().map_err(E::custom)?;
        Ok(StepTarget::Fixed(match node {
            Some(name) => Target::Named(name.parse::<Name>().map_err(E::custom)?),
            None => Target::Selected(Selector { cluster, nodes, labels }),
        }))
    }
}

/// A valid name, or a text with variables.
#[derive(Serialize)]
struct NameText(String);

impl<'de> Deserialize<'de> for NameText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<NameText, D::Error> {
        let text = String::deserialize(deserializer)?;
        if !text.contains('$') {
            Name::new(&text).map_err(<D::Error as de::Error>::custom)?;
        }
        Ok(NameText(text))
    }
}

impl PartialSchema for Target {
    fn schema() -> RefOr<Schema> {
        let selector = ObjectBuilder::new()
            .title(Some("selector"))
            .property("cluster", string_schema())
            .property("nodes", ArrayBuilder::new().items(string_schema()))
            .property("labels", string_schema().examples(["role=db,zone!=b"]))
            .property("expand_labels", ObjectBuilder::new().schema_type(Type::Boolean));
        OneOfBuilder::new()
            .item(string_schema().enum_values(Some(WORDS.map(|(word, _)| word))))
            .item(ObjectBuilder::new().property("node", string_schema()).required("node"))
            .item(selector)
            .description(Some(
                "Where a step runs: on each host of the cluster, on the host that the run was started for, on the newest host, on \
                 the host that fired, on all but that host, on a host that you name, or on the hosts that fit all parts of a \
                 selector. Its `nodes` may contain `*` and `?`, and `!` before one leaves hosts out; its `labels` may also be a map. \
                 Without `cluster`, it stays in the run's cluster, unless `nodes` names each host, is `*`, or has a pattern such as `*/db*`.",
            ))
            .into()
    }
}

impl ToSchema for Target {}

impl From<Selector> for rscaler_model::NodeSelector {
    fn from(Selector { cluster, nodes, labels }: Selector) -> Self {
        rscaler_model::NodeSelector { cluster, names: nodes, labels: labels.0 }
    }
}

impl From<Target> for rscaler_model::Target {
    fn from(target: Target) -> Self {
        match target {
            Target::Cluster => rscaler_model::Target::Cluster,
            Target::Node => rscaler_model::Target::Node,
            Target::LastNode => rscaler_model::Target::LastNode,
            Target::FiringNode => rscaler_model::Target::FiringNode,
            Target::OtherNodes => rscaler_model::Target::OtherNodes,
            Target::Named(name) => rscaler_model::Target::Named(name),
            Target::Selected(selector) => rscaler_model::Target::Selected(Box::new(selector.into())),
        }
    }
}

/// Converts a target, or returns `None` if the step runs on no host or on a list of hosts.
pub fn target_of(target: &rscaler_model::Target) -> Option<Target> {
    Some(match target {
        // The list is in `RunStep::nodes`.
        rscaler_model::Target::Nowhere | rscaler_model::Target::These(_) => return None,
        rscaler_model::Target::Script | rscaler_model::Target::Job => return None,
        rscaler_model::Target::Cluster => Target::Cluster,
        rscaler_model::Target::Node => Target::Node,
        rscaler_model::Target::LastNode => Target::LastNode,
        rscaler_model::Target::FiringNode => Target::FiringNode,
        rscaler_model::Target::OtherNodes => Target::OtherNodes,
        rscaler_model::Target::Named(name) => Target::Named(name.clone()),
        rscaler_model::Target::Selected(selector) => {
            let rscaler_model::NodeSelector { cluster, names, labels } = (**selector).clone();
            Target::Selected(Selector { cluster, nodes: names, labels: Labels(labels) })
        }
    })
}
