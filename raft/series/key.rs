//! Ids and keys of series.
//!
//! A series is the name of a metric, labels, and an [`Owner`]. Its key holds these in four texts, whose forms are stored:
//!
//! | Series of | `target_labels` | `own_labels` |
//! | --- | --- | --- |
//! | exporters and agents | a target: see [`super::labelled`] | a label set |
//! | scripts, JVMs, queries and pushes | the label `jvm` | the label `instance` |
//! | pushes with further labels | the label `jvm` | the other labels: see [`write_instance`] |
//!
//! [`KeyRef::metric`], [`KeyRef::labels`] and [`KeyRef::owner`] read all of them alike.

use std::borrow::Cow;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use rscaler_labels::{Labels, LabelsRef, NAME};
use serde::{Deserialize, Serialize};

use super::labelled::{MARK, Target, is_target, read_set, read_target};

/// The id of a series. Ids are counted from 0 and never used again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SeriesId(pub u32);

impl fmt::Display for SeriesId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "series {}", self.0)
    }
}

/// The name of a series, which identifies it. Keys are ordered by their fields.
///
/// Make the key of a [labelled](super::labelled) series with [`KeyRef::labelled`], and read it with [`KeyRef::labels`],
/// [`KeyRef::target`] and [`KeyRef::label_set`].
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SeriesKey {
    /// The counter that defines what is measured.
    pub counter: Arc<str>,
    /// The node on which the series is measured. For a series without a node, this is the [`cluster_place`] of its cluster, or is empty.
    pub node: Arc<str>,
    /// Says what was read on the node: the labels of an exporter or agent, or the name of a JVM.
    pub target_labels: Option<Arc<str>>,
    /// Distinguishes the series of one target: a label set, or an instance such as a file system or an MBean.
    pub own_labels: Option<Arc<str>>,
}

/// The text that replaces the node's name in the keys of a whole cluster's series. No node can have this name.
pub fn cluster_place(cluster: &str) -> String {
    format!("~{cluster}")
}

/// The cluster, if `place` is a [`cluster_place`].
pub fn cluster_of_place(place: &str) -> Option<&str> {
    place.strip_prefix('~')
}

/// Where a series was measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner<'a> {
    /// A node, by its name.
    Node(&'a str),
    /// A node that was removed or has moved, by its name and the number of its departure.
    FormerNode(&'a str, u64),
    /// A whole cluster, by its name.
    Cluster(&'a str),
    /// The series belongs to no node or cluster. It comes from a sender that is not a managed host, or from the control plane itself.
    None,
}

impl<'a> Owner<'a> {
    /// The owner that [`SeriesKey::node`] stands for.
    pub fn of(place: &'a str) -> Owner<'a> {
        match (cluster_of_place(place), super::split_former(place)) {
            (Some(cluster), _) => Owner::Cluster(cluster),
            (None, Some((node, number))) => Owner::FormerNode(node, number),
            (None, None) if place.is_empty() => Owner::None,
            (None, None) => Owner::Node(place),
        }
    }

    /// The name of the node, present or former.
    pub fn node(self) -> Option<&'a str> {
        match self {
            Owner::Node(node) | Owner::FormerNode(node, _) => Some(node),
            Owner::Cluster(_) | Owner::None => None,
        }
    }
}

/// The text for [`SeriesKey::own_labels`] of a pushed series that has other labels than `jvm` and `instance`.
pub fn write_instance(labels: &Labels) -> String {
    format!("{MARK}{}", labels.packed())
}

/// Prefix of the instance of series that were set aside.
const SET_ASIDE: &str = "~before-clock-change-";

impl SeriesKey {
    /// The key that the series `id` gets when it is set aside, because its samples have times in the future. A new series
    /// then takes over its present key; see [`super::SeriesStore::set_future_aside`].
    pub(super) fn set_aside(&self, id: SeriesId) -> SeriesKey {
        let instance = self.parts().instance_text().map_or_else(String::new, |text| format!(" {text}"));
        SeriesKey { own_labels: Some(format!("{SET_ASIDE}{}{instance}", id.0).into()), ..self.clone() }
    }

    /// Whether the series was set aside. It then gets no more samples.
    pub fn is_set_aside(&self) -> bool {
        self.own_labels.as_deref().is_some_and(|instance| instance.starts_with(SET_ASIDE))
    }

    /// Whether its node is the [`super::former_place`] of a node that was removed or has moved. It then gets no more samples.
    pub fn is_former(&self) -> bool {
        matches!(self.parts().owner(), Owner::FormerNode(..))
    }

    /// Whether the series has labels in the place of a JVM and an instance: see [`super::labelled`].
    pub fn is_labelled(&self) -> bool {
        self.parts().target().is_some()
    }

    /// Returns the key in the form that triggers and the API routes of counters show, with [`KeyRef::instance_text`] as its instance.
    pub fn shown(self: &Arc<Self>) -> Arc<SeriesKey> {
        match self.parts().instance_text() {
            Some(Cow::Owned(text)) => {
                Arc::new(SeriesKey { own_labels: Some(text.into()), ..Self::clone(self) })
            }
            _ => Arc::clone(self),
        }
    }

    /// Whether the series counts for quotas. A series that gets no more samples does not count, so that its successor has room.
    pub(super) fn is_counted(&self) -> bool {
        !self.is_set_aside() && !self.is_former()
    }

    /// The key with borrowed names, for lookups.
    pub fn parts(&self) -> KeyRef<'_> {
        KeyRef {
            counter: &self.counter,
            node: &self.node,
            target_labels: self.target_labels.as_deref(),
            own_labels: self.own_labels.as_deref(),
        }
    }
}

// The hash must equal that of the matching `KeyRef`, so that maps of keys can be searched with borrowed names.
impl Hash for SeriesKey {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.parts().hash(state);
    }
}

/// A [`SeriesKey`] whose names are borrowed, for lookups without allocation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyRef<'a> {
    /// Borrowed from [`SeriesKey::counter`].
    pub counter: &'a str,
    /// Borrowed from [`SeriesKey::node`].
    pub node: &'a str,
    /// Borrowed from [`SeriesKey::target_labels`].
    pub target_labels: Option<&'a str>,
    /// Borrowed from [`SeriesKey::own_labels`].
    pub own_labels: Option<&'a str>,
}

impl<'a> KeyRef<'a> {
    /// Builds the key of a series with labels. `target` holds the labels of its target. `label_set` holds the name of the metric and the
    /// series' own labels.
    pub fn labelled(counter: &'a str, node: &'a str, target: &'a str, label_set: &'a str) -> KeyRef<'a> {
        KeyRef { counter, node, target_labels: Some(target), own_labels: Some(label_set) }
    }

    /// A key without a label set, which sorts before the keys of all series of a target.
    pub fn of_target(target: &'a Target) -> KeyRef<'a> {
        KeyRef {
            counter: &target.counter,
            node: &target.place,
            target_labels: Some(&target.text),
            own_labels: None,
        }
    }

    /// Where the series was measured.
    pub fn owner(self) -> Owner<'a> {
        Owner::of(self.node)
    }

    /// Returns the name of the metric. If the series has no label set, this is the name of the counter.
    pub fn metric(self) -> &'a str {
        self.label_set().map_or(self.counter, |set| read_set(set).0)
    }

    /// Returns the name of the metric and all labels, except the owner's `node` and `cluster`. The order is unspecified.
    #[inline]
    pub fn labels(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let jvm = self.target_labels.unwrap_or_default();
        let instance = self.own_labels.unwrap_or_default();
        let none = LabelsRef::of_packed("");
        let ([metric, jvm, instance], packed) = match (self.target(), self.pushed_labels()) {
            (Some(target), _) => {
                let (metric, others) = read_set(instance);
                ([metric, "", ""], [read_target(target), others])
            }
            (None, Some(labels)) => ([self.counter, jvm, ""], [labels, none]),
            (None, None) => ([self.counter, jvm, instance], [none, none]),
        };
        let single = [(NAME, metric), ("jvm", jvm), ("instance", instance)].into_iter();
        single.filter(|(_, value)| !value.is_empty()).chain(packed.into_iter().flat_map(LabelsRef::iter))
    }

    /// The text that distinguishes the series of a counter on one node: the instance, or pushed labels written as a
    /// selector.
    pub fn instance_text(self) -> Option<Cow<'a, str>> {
        let selector = self.pushed_labels().map(|labels| Labels::new(labels.iter()).to_string().into());
        selector.or(self.own_labels.map(Cow::Borrowed))
    }

    /// The target, if the series is of an exporter or an agent.
    #[inline]
    pub fn target(self) -> Option<&'a str> {
        self.target_labels.filter(|text| is_target(text))
    }

    /// Returns the label set: the name of the metric and the labels that are not part of the target. Returns `None` if the series has no
    /// target.
    #[inline]
    pub fn label_set(self) -> Option<&'a str> {
        self.target().and(self.own_labels)
    }

    #[inline]
    fn pushed_labels(self) -> Option<LabelsRef<'a>> {
        let labels = LabelsRef::of_packed(self.own_labels?.strip_prefix(MARK)?);
        // A plain instance may be any text. It is read as labels only if these are valid, and none of them would replace a
        // label of the key or of the owner.
        let are_valid = !labels.packed().is_empty()
            && labels.is_well_formed()
            && labels.iter().all(|(name, _)| ![NAME, "jvm", "node", "cluster"].contains(&name));
        are_valid.then_some(labels)
    }

    /// A key with its own copies of the names. [`super::SeriesStore::intern`] shares equal names instead.
    pub fn to_key(self) -> SeriesKey {
        SeriesKey {
            counter: self.counter.into(),
            node: self.node.into(),
            target_labels: self.target_labels.map(Into::into),
            own_labels: self.own_labels.map(Into::into),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::labelled::{write_set, write_target};

    #[test]
    fn each_form_of_key_has_a_metric_and_labels() {
        let mut target = String::new();
        let mut set = String::new();
        write_target(&mut [("job", "linux")], &mut target);
        write_set("cpu", &mut [("mode", "idle")], &mut set);
        let pushed = write_instance(&Labels::new([("shop", "a\"b"), ("instance", "x")]));
        let forged = write_instance(&Labels::new([("node", "db")]));
        for (jvm, instance, expected) in [
            (None, None, "orders"),
            (Some("app"), Some("/var"), r#"orders{instance="/var", jvm="app"}"#),
            (Some(&target), Some(&set), r#"cpu{job="linux", mode="idle"}"#),
            (Some("app"), Some(&pushed), r#"orders{instance="x", jvm="app", shop="a\"b"}"#),
            (None, Some(&forged), r#"orders{instance="\u0000\u0004node\u0002db"}"#),
        ] {
            let key = KeyRef { counter: "orders", node: "web01", target_labels: jvm, own_labels: instance };
            assert_eq!(Labels::new(key.labels()).to_string(), expected);
            assert!(expected.starts_with(key.metric()));
        }
    }

    #[test]
    fn each_place_has_its_owner() {
        let owners = [Owner::Node("a"), Owner::FormerNode("a", 17), Owner::Cluster("7"), Owner::None];
        assert_eq!(["a", "a~17", "~7", ""].map(Owner::of), owners);
    }
}
