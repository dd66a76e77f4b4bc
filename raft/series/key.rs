//! Ids and names of series.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// The id of a series. Ids are counted from 0 and never used again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SeriesId(pub u32);

impl fmt::Display for SeriesId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "series {}", self.0)
    }
}

/// The name of a series, which identifies it. Ordered by counter, node, JVM, instance.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SeriesKey {
    /// The counter that defines what is measured.
    pub counter: Arc<str>,
    /// The node on which it is measured. A series without a node has the [`cluster_place`] of its cluster, or nothing.
    pub node: Arc<str>,
    /// The JVM on the node, for counters that read JVMs.
    pub jvm: Option<Arc<str>>,
    /// Distinguishes several values of the same counter, such as those of file systems or MBeans.
    pub instance: Option<Arc<str>>,
}

/// What takes the place of the node in the series of a whole cluster. It is no valid name.
pub fn cluster_place(cluster: &str) -> String {
    format!("~{cluster}")
}

/// The cluster, if `place` is a [`cluster_place`].
pub fn cluster_of_place(place: &str) -> Option<&str> {
    place.strip_prefix('~')
}

/// Prefix of the instance of series that were set aside.
const SET_ASIDE: &str = "~before-clock-change-";

impl SeriesKey {
    /// The key that the series `id` gets when it is set aside, because its samples have times in the future. A new series
    /// then takes over its present key; see [`super::SeriesStore::set_future_aside`].
    pub(super) fn set_aside(&self, id: SeriesId) -> SeriesKey {
        let instance = self.instance.as_deref().map_or_else(String::new, |instance| format!(" {instance}"));
        SeriesKey { instance: Some(format!("{SET_ASIDE}{}{instance}", id.0).into()), ..self.clone() }
    }

    /// Whether the series was set aside. It then gets no more samples.
    pub fn is_set_aside(&self) -> bool {
        self.instance.as_deref().is_some_and(|instance| instance.starts_with(SET_ASIDE))
    }

    /// Whether its node is the [`super::former_place`] of a node that was removed or has moved. It then gets no more samples.
    pub fn is_former(&self) -> bool {
        super::split_former(&self.node).is_some()
    }

    /// Whether the series has labels in the place of a JVM and an instance: see [`super::labelled`].
    pub fn is_labelled(&self) -> bool {
        self.jvm.as_deref().is_some_and(super::labelled::is_target)
    }

    /// Whether it counts for quotas. A series that gets no more samples leaves its room to its successor.
    pub(super) fn is_counted(&self) -> bool {
        !self.is_set_aside() && !self.is_former()
    }

    /// The key with borrowed names, for lookups.
    pub fn parts(&self) -> KeyRef<'_> {
        KeyRef {
            counter: &self.counter,
            node: &self.node,
            jvm: self.jvm.as_deref(),
            instance: self.instance.as_deref(),
        }
    }
}

// Must return the same as for `KeyRef`, so that maps of keys can be searched with borrowed names.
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
    /// The JVM, if any.
    pub jvm: Option<&'a str>,
    /// The instance, if any.
    pub instance: Option<&'a str>,
}

impl KeyRef<'_> {
    /// A key with its own copies of the names. [`super::SeriesStore::intern`] shares equal names instead.
    pub fn to_key(self) -> SeriesKey {
        SeriesKey {
            counter: self.counter.into(),
            node: self.node.into(),
            jvm: self.jvm.map(Into::into),
            instance: self.instance.map(Into::into),
        }
    }
}
