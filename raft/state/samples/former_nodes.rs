//! Former nodes: when a node is removed or moves to another cluster, its samples stay with the cluster that it has left.
//!
//! A row says whose samples they are, and the series store keeps them apart from those of present nodes
//! ([`rscaler_series::former_place`]). The row is deleted with the last of its series. Former nodes never take room that
//! present ones need: those that have left first give way.
//!
//! If the departure is undone, the series get their old keys back. Until all have, the node gets no new series, which would take
//! those keys.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::preview::Preview;
use crate::{State, limits};
use rscaler_model::{FormerNode, Kind, Name, Node, Object, SeriesId, SeriesKey, Timestamp};
use rscaler_series::split_former;

/// One tick renames at most this many series, and evicts at most as many. That takes about 5 ms.
const SERIES_MAX: usize = if cfg!(test) { 16 } else { 1_024 };

/// The keys of former nodes by cluster, in the order in which they have left it.
pub(crate) type ByCluster = BTreeMap<Name, BTreeSet<(Timestamp, Name, u64)>>;

impl State {
    /// Gives a host that has just joined a cluster the series of these departures back. Series from another cluster stay where they are,
    /// even if it had the same name, because permissions for samples follow their cluster.
    pub(crate) fn return_samples(&mut self, node: &Name, departures: &[u64]) {
        let cluster = self
            .node(node)
            .and_then(|spec| Some((&spec.cluster, self.object(Kind::Cluster, &spec.cluster)?.meta.uid)));
        let mut numbers = Vec::new();
        for &number in departures {
            if let Some(former) = self.samples.former_nodes.get(&(node.clone(), number))
                && Some((&former.cluster, former.cluster_uid)) == cluster
            {
                numbers.push(number);
            }
        }
        if !numbers.is_empty() {
            self.samples.returning.insert(node.clone(), numbers);
        }
    }

    pub(crate) fn has_returning_samples(&self) -> bool {
        !self.samples.returning.is_empty()
    }

    /// Whether the node of this name still waits for some of its series.
    pub(super) fn awaits_samples(&self, node: &str) -> bool {
        self.has_returning_samples()
            && Name::new(node).is_ok_and(|node| self.samples.returning.contains(&node))
    }

    fn return_some_series(&mut self) {
        let mut left = SERIES_MAX;
        while left > 0 {
            let first = self
                .samples
                .returning
                .iter()
                .next()
                .map(|(node, numbers)| (node.clone(), Arc::clone(numbers)));
            let Some((node, numbers)) = first else { return };
            for number in numbers.iter() {
                if !self.series.return_some(node.as_str(), *number, &mut left) {
                    return;
                }
            }
            self.samples.returning.remove(&node);
            left = left.saturating_sub(1);
        }
    }

    /// Records that a host has left a cluster, and returns the number of the departure.
    fn add_former_node(&mut self, name: &Name, object: &Object, cluster: &Name) -> u64 {
        let below = self.series.next_id();
        let number = self.next_departure();
        let former = FormerNode {
            name: name.clone(),
            number,
            cluster: cluster.clone(),
            cluster_uid: self.object(Kind::Cluster, cluster).map_or(0, |cluster| cluster.meta.uid),
            labels: object.meta.labels.clone(),
            joined: self.joined(name).unwrap_or(object.meta.created),
            left: self.globals.clock.wall,
            renamed_below: Some(below),
        };
        self.index_former_node(&former);
        self.samples.former_nodes.insert((name.clone(), number), former);
        number
    }

    fn index_former_node(&mut self, former: &FormerNode) {
        let of_cluster = self.samples.former_by_cluster.entry(former.cluster.clone()).or_default();
        of_cluster.insert((former.left, former.name.clone(), former.number));
        if let Some(below) = former.renamed_below {
            self.series.leave(former.name.as_arc(), former.number, below);
        }
    }

    /// Rebuilds the indexes of former nodes. It is called once, after the state was loaded.
    pub(crate) fn index_former_nodes(&mut self) {
        let all: Vec<_> = self.samples.former_nodes.iter().map(|(_, former)| Arc::clone(former)).collect();
        all.iter().for_each(|former| self.index_former_node(former));
    }

    /// Renames some series, and removes the oldest series of former nodes if space is short. Each tick calls this.
    pub(crate) fn maintain_former_nodes(&mut self) {
        self.series.rename_some(SERIES_MAX);
        self.return_some_series();
        for _ in 0..SERIES_MAX {
            self.settle_former_nodes();
            let is_full = self.samples.former_nodes.settle() > limits::FORMER_NODES_BYTES;
            if !(is_full || self.series.is_short_of_memory()) || !self.series.give_way() {
                break;
            }
        }
    }

    /// Updates the rows of former nodes after their series have changed. It is called at the end of every log entry.
    pub(crate) fn settle_former_nodes(&mut self) {
        let changes = self.series.take_former_changes();
        self.forget_readers(&changes.renamed);
        self.note_given_way(changes.given_way);
        for place in changes.settled {
            let Some(former) = self.former_node(&place).map(Arc::clone) else { continue };
            let key = (former.name.clone(), former.number);
            if self.series.is_leaving(former.name.as_str(), former.number) {
                continue;
            }
            if self.series.has_series(&place) {
                self.samples
                    .former_nodes
                    .insert(key, FormerNode { renamed_below: None, ..(*former).clone() });
                continue;
            }
            self.samples.former_nodes.remove(&key);
            if let Some(of_cluster) = self.samples.former_by_cluster.get_mut(&former.cluster) {
                of_cluster.remove(&(former.left, key.0, key.1));
                if of_cluster.is_empty() {
                    self.samples.former_by_cluster.remove(&former.cluster);
                }
            }
        }
    }

    /// The key that a former series had. A sample that was on its way when the node moved belongs to the series that has this
    /// key now.
    pub(crate) fn original_key(&self, id: SeriesId) -> Option<SeriesKey> {
        let key = self.series.key(id)?;
        let node = split_former(&key.node).map_or(&*key.node, |(node, _)| node);
        Some(SeriesKey { node: node.into(), ..SeriesKey::clone(key) })
    }

    /// Since when a node is in its present cluster. `None` if there is no such node.
    pub fn joined(&self, node: &Name) -> Option<Timestamp> {
        let created = self.object(Kind::Node, node)?.meta.created;
        let returning = self.samples.returning.get(node);
        let last_departure = self
            .former_nodes_named(node)
            .rfind(|former| returning.is_none_or(|numbers| !numbers.contains(&former.number)));
        Some(last_departure.map_or(created, |last| last.left.max(created)))
    }

    /// The former node whose series have this [`FormerNode::place`]. `None` for the name of a present node.
    pub fn former_node(&self, place: &str) -> Option<&Arc<FormerNode>> {
        let (name, number) = split_former(place)?;
        self.samples.former_nodes.get(&(Name::new(name).ok()?, number))
    }

    /// The former nodes of this name, in the order in which they have left.
    pub fn former_nodes_named(
        &self,
        name: &Name,
    ) -> impl DoubleEndedIterator<Item = &Arc<FormerNode>> + use<'_> {
        self.samples
            .former_nodes
            .range((name.clone(), 0)..=(name.clone(), u64::MAX))
            .map(|(_, former)| former)
    }

    /// The former nodes with the name `from` or a later one, by name and then in the order in which they have left.
    pub fn former_nodes_from(&self, from: &Name) -> impl Iterator<Item = &Arc<FormerNode>> + use<'_> {
        self.samples.former_nodes.range((from.clone(), 0)..).map(|(_, former)| former)
    }

    /// The nodes that have left a cluster of this name at `since` or later, in that order.
    pub fn former_nodes_of(
        &self,
        cluster: &Name,
        since: Timestamp,
    ) -> impl Iterator<Item = &Arc<FormerNode>> + use<'_> {
        let all = self.samples.former_by_cluster.get(cluster).into_iter();
        let keys = all.flat_map(move |all| all.range((since, Name::first(), 0)..));
        keys.filter_map(|(_, name, number)| self.samples.former_nodes.get(&(name.clone(), *number)))
    }

    /// How many former nodes still have samples.
    pub fn former_node_count(&self) -> usize {
        self.samples.former_nodes.len()
    }
}

/// Keeps the samples of the nodes that these changes remove or move. Must be called before the changes are made, because
/// they may delete the cluster, too. Returns, for each such node, the numbers of the former nodes that have its samples.
pub(super) fn keep_former_nodes(
    state: &mut State,
    preview: &Preview,
    keys: &[(Kind, Name)],
) -> BTreeMap<Name, Vec<u64>> {
    fn cluster(object: &Option<Arc<Object>>) -> Option<&Name> {
        object.as_ref()?.spec.get::<Node>().map(|node| &node.cluster)
    }
    let mut departures = BTreeMap::new();
    for ((_, name), (before, after)) in keys.iter().zip(&preview.objects) {
        if let (Some(object), Some(left)) = (before, cluster(before))
            && cluster(after) != Some(left)
        {
            let mut numbers =
                state.samples.returning.remove(name).map(Arc::unwrap_or_clone).unwrap_or_default();
            if state.series.has_series(name.as_str()) {
                numbers.push(state.add_former_node(name, object, left));
            }
            departures.insert(name.clone(), numbers);
        }
    }
    departures
}
