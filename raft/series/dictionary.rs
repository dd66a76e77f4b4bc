//! The dictionary of all series. Finds them by key, id, counter and node, and counts them for quotas.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use foldhash::fast::RandomState;

use super::labelled::Postings;
use super::labelled::index::LabelIndex;
use super::{IdMap, KeyRef, SeriesId, SeriesKey, split_former};

/// Allows lookups with a [`KeyRef`] in a map whose keys are shared [`SeriesKey`]s.
trait Parts {
    fn parts(&self) -> KeyRef<'_>;
}

impl Parts for KeyRef<'_> {
    fn parts(&self) -> KeyRef<'_> {
        *self
    }
}

impl PartialEq for dyn Parts + '_ {
    fn eq(&self, other: &Self) -> bool {
        self.parts() == other.parts()
    }
}

impl Eq for dyn Parts + '_ {}

impl Hash for dyn Parts + '_ {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.parts().hash(state);
    }
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Shared(Arc<SeriesKey>);

impl Parts for Shared {
    fn parts(&self) -> KeyRef<'_> {
        self.0.parts()
    }
}

impl<'a> Borrow<dyn Parts + 'a> for Shared {
    fn borrow(&self) -> &(dyn Parts + 'a) {
        self
    }
}

/// A series in the dictionary.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub(super) key: Arc<SeriesKey>,
    /// When the series was created, by the replicated wall clock.
    pub(super) born_ms: i64,
    /// The client that pushed its first sample. `None` if peers collect it.
    pub(super) client: Option<Arc<str>>,
    /// Whether it counts for quotas.
    pub(super) is_counted: bool,
}

/// The series of a counter, by node.
#[derive(Debug, Default)]
struct OfCounter {
    /// The ids of each node are in a queue, because old series are removed first. Removing the first element of a vector would move all
    /// others.
    nodes: BTreeMap<Arc<str>, VecDeque<SeriesId>>,
    count: usize,
    /// How many of the counter's series count for quotas.
    counted: usize,
}

/// The series of a target, by their label sets. Exporters of the same kind share these texts, so a lookup usually finds them in the
/// processor's cache.
pub(super) type Sets = HashMap<Arc<str>, SeriesId, RandomState>;

/// Splits the key of a series with labels into the key of its target and its label set. Returns `None` for other series.
fn split_set(key: KeyRef<'_>) -> Option<(KeyRef<'_>, &str)> {
    Some((KeyRef { own_labels: None, ..key }, key.target().and(key.own_labels)?))
}

/// The series of a node. Each node has its own map of keys, because a single map of all keys would take most of a second to
/// grow. The map is never iterated, since its order differs between peers.
#[derive(Debug, Default)]
struct OfNode {
    ids: BTreeSet<SeriesId>,
    keys: HashMap<Shared, SeriesId, RandomState>,
    /// The series with labels, by their key without its label set. They are not in `keys`.
    targets: HashMap<Shared, Sets, RandomState>,
    /// The number of series that count for quotas, for each client or counter. A pushed series counts for its client, and a collected
    /// series counts for its counter.
    shares: BTreeMap<Arc<str>, usize>,
    /// The sum of the values in `shares`.
    counted: usize,
}

impl OfNode {
    fn add_key(&mut self, key: Arc<SeriesKey>, id: SeriesId) {
        let Some(((target, _), set)) = split_set(key.parts()).zip(key.own_labels.clone()) else {
            self.make_room(&key.node);
            self.keys.insert(Shared(key), id);
            return;
        };
        if let Some(sets) = self.targets.get_mut(&target as &dyn Parts) {
            sets.insert(set, id);
        } else {
            let target = SeriesKey { own_labels: None, ..SeriesKey::clone(&key) };
            self.targets.insert(Shared(Arc::new(target)), Sets::from_iter([(set, id)]));
        }
    }

    fn remove_key(&mut self, key: KeyRef<'_>) {
        let Some((target, set)) = split_set(key) else {
            self.keys.remove(&key as &dyn Parts);
            return;
        };
        let Some(sets) = self.targets.get_mut(&target as &dyn Parts) else { return };
        sets.remove(set);
        sets.shrink_to(sets.len() * 4);
        if sets.is_empty() {
            self.targets.remove(&target as &dyn Parts);
        }
    }

    /// Makes the maps of different nodes grow at different sizes. Otherwise the maps of all nodes with the same counters
    /// would grow at the same time.
    fn make_room(&mut self, node: &str) {
        let share = node.bytes().fold(0, |sum: usize, byte| sum.wrapping_mul(31) + usize::from(byte)) % 16;
        let capacity = self.keys.capacity();
        if capacity > 8 && self.keys.len() + capacity * share / 32 >= capacity {
            self.keys.reserve(capacity);
        }
    }
}

/// All series by id, with indexes by counter and by node.
#[derive(Debug, Default)]
pub(super) struct Dictionary {
    next: u32,
    entries: IdMap<Entry>,
    by_counter: BTreeMap<Arc<str>, OfCounter>,
    /// The series of each node. Each pushed sample is looked up here. This map is never iterated, since its order differs
    /// between peers.
    by_node: HashMap<Arc<str>, Box<OfNode>, RandomState>,
    labelled: LabelIndex,
    postings: Postings,
    /// How many series each client has pushed.
    by_client: BTreeMap<Arc<str>, usize>,
    /// Maps a number of series to the number of clients that have exactly that many.
    client_sizes: BTreeMap<usize, usize>,
    pushed: usize,
    /// How many series count for quotas.
    counted: usize,
    /// How many series would count for quotas if none had ended.
    present: usize,
    /// The places of former nodes, keyed by the numbers of their departures. `former_count` is the total number of their series.
    former: BTreeMap<u64, Arc<str>>,
    former_count: usize,
    /// The places of former nodes that have lost their last series in the present entry.
    pub(super) emptied: Vec<Arc<str>>,
    /// Total length of the JVM and instance names, in bytes, as if series did not share them.
    text_bytes: u64,
    digest: u64,
}

impl Dictionary {
    /// The id of the next new series.
    pub(super) fn next(&self) -> u32 {
        self.next
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// How many series count for quotas.
    pub(super) fn counted(&self) -> usize {
        self.counted
    }

    /// How many series count for quotas, or would count if they had not ended. See [`SeriesKey::is_counted`].
    pub(super) fn present(&self) -> usize {
        self.present
    }

    /// Digest of all series. Does not depend on the order in which they were added.
    pub(super) fn digest(&self) -> u64 {
        self.digest
    }

    pub(super) fn id(&self, key: KeyRef<'_>) -> Option<SeriesId> {
        match split_set(key) {
            Some((target, set)) => self.sets(target)?.get(set).copied(),
            None => self.by_node.get(key.node)?.keys.get(&key as &dyn Parts).copied(),
        }
    }

    pub(super) fn sets(&self, target: KeyRef<'_>) -> Option<&Sets> {
        self.by_node.get(target.node)?.targets.get(&target as &dyn Parts)
    }

    pub(super) fn labelled(&self) -> &LabelIndex {
        &self.labelled
    }

    pub(super) fn postings(&self) -> &Postings {
        &self.postings
    }

    /// Returns the nodes and other places at which a counter has series, in ascending order.
    pub(super) fn places_of(&self, counter: &str) -> impl Iterator<Item = &Arc<str>> + use<'_> {
        self.by_counter.get(counter).into_iter().flat_map(|of_counter| of_counter.nodes.keys())
    }

    pub(super) fn counters(&self) -> impl Iterator<Item = &Arc<str>> {
        self.by_counter.keys()
    }

    pub(super) fn entry(&self, id: SeriesId) -> Option<&Entry> {
        self.entries.get(id)
    }

    /// All ids, ascending.
    pub(super) fn ids(&self) -> impl Iterator<Item = SeriesId> {
        self.ids_from(SeriesId(0))
    }

    /// All ids from `from` on, ascending.
    pub(super) fn ids_from(&self, from: SeriesId) -> impl Iterator<Item = SeriesId> {
        self.entries.iter_from(from).map(|(id, _)| id)
    }

    /// Adds a series. `client` is the client that pushes it, if any. The caller must have checked the quotas, and that no series has this
    /// key.
    pub(super) fn add(&mut self, key: KeyRef<'_>, born_ms: i64, client: Option<&str>) -> SeriesId {
        let id = SeriesId(self.next);
        self.next += 1;
        self.put(id, key, born_ms, client);
        id
    }

    /// Adds a stored series with its id.
    pub(super) fn restore(
        &mut self,
        id: SeriesId,
        key: KeyRef<'_>,
        born_ms: i64,
        client: Option<&str>,
    ) -> Result<(), &'static str> {
        if id.0 >= self.next || self.entry(id).is_some() || self.id(key).is_some() {
            return Err("its id or key is taken or was never given out");
        }
        self.put(id, key, born_ms, client);
        Ok(())
    }

    /// Sets the id of the next new series.
    pub(super) fn restore_next(&mut self, next: u32) {
        self.next = next;
    }

    fn put(&mut self, id: SeriesId, key: KeyRef<'_>, born_ms: i64, client: Option<&str>) {
        let client = client.map(|client| shared(self.by_client.get_key_value(client), client));
        let counter = shared(self.by_counter.get_key_value(key.counter), key.counter);
        let node = shared(self.by_node.get_key_value(key.node), key.node);
        let mut key = key.to_key();
        (key.counter, key.node) = (counter.clone(), node.clone());
        self.labelled.add(&mut key);
        self.postings.add(id, &key);
        let key = Arc::new(key);
        self.text_bytes += own_text(&key);
        self.digest = self.digest.wrapping_add(entry_hash(id, &key, born_ms, client.as_deref()));
        self.entries.insert(id, Entry { key: key.clone(), born_ms, client, is_counted: false });
        if let Some((_, number)) = split_former(&node) {
            self.former.insert(number, node.clone());
            self.former_count += 1;
        }
        let is_counted = key.is_counted();
        self.present += usize::from(is_counted);
        let of_counter = self.by_counter.entry(counter).or_default();
        of_counter.count += 1;
        let ids = of_counter.nodes.entry(node.clone()).or_default();
        // Keeps the ids in order. Stored rows may be loaded in any order.
        let position = ids.partition_point(|&other| other < id);
        ids.insert(position, id);
        let of_node = self.by_node.entry(node).or_default();
        of_node.ids.insert(id);
        of_node.add_key(key, id);
        self.set_counted(id, is_counted);
    }

    /// Sets whether a series counts for the quotas of its counter, its node and its client.
    pub(super) fn set_counted(&mut self, id: SeriesId, is_counted: bool) {
        let Some(entry) = self.entries.get_mut(id).filter(|entry| entry.is_counted != is_counted) else {
            return;
        };
        entry.is_counted = is_counted;
        let key = Arc::clone(&entry.key);
        let client = entry.client.clone();
        let change = if is_counted { 1 } else { -1 };
        self.counted = self.counted.saturating_add_signed(change);
        if let Some(of_counter) = self.by_counter.get_mut(&key.counter) {
            of_counter.counted = of_counter.counted.saturating_add_signed(change);
        }
        if let Some(of_node) = self.by_node.get_mut(&key.node) {
            of_node.counted = of_node.counted.saturating_add_signed(change);
            let sharer = client.as_ref().unwrap_or(&key.counter);
            if is_counted {
                *of_node.shares.entry(Arc::clone(sharer)).or_default() += 1;
            } else {
                count_down(&mut of_node.shares, sharer);
            }
        }
        if let Some(client) = &client {
            self.count_for(client, change);
        }
    }

    pub(super) fn remove(&mut self, id: SeriesId) -> bool {
        self.set_counted(id, false);
        let Some(entry) = self.entries.remove(id) else { return false };
        self.digest =
            self.digest.wrapping_sub(entry_hash(id, &entry.key, entry.born_ms, entry.client.as_deref()));
        self.text_bytes -= own_text(&entry.key);
        self.labelled.remove(&entry.key);
        self.postings.remove(id, &entry.key);
        let departure = split_former(&entry.key.node).map(|(_, number)| number);
        self.former_count -= usize::from(departure.is_some());
        self.present -= usize::from(entry.key.is_counted());
        if let Some(OfCounter { nodes, count, .. }) = self.by_counter.get_mut(&entry.key.counter) {
            *count -= 1;
            if let Some(ids) = nodes.get_mut(&entry.key.node) {
                if let Ok(position) = ids.binary_search(&id) {
                    ids.remove(position);
                }
                if ids.is_empty() {
                    nodes.remove(&entry.key.node);
                }
            }
            if nodes.is_empty() {
                self.by_counter.remove(&entry.key.counter);
            }
        }
        if let Some(of_node) = self.by_node.get_mut(&entry.key.node) {
            of_node.ids.remove(&id);
            of_node.remove_key(entry.key.parts());
            if of_node.ids.is_empty() {
                self.by_node.remove(&entry.key.node);
                self.emptied.extend(departure.and_then(|number| self.former.remove(&number)));
            }
        }
        true
    }

    /// Renames a series to set it aside; see [`SeriesKey::set_aside`].
    pub(super) fn set_aside(&mut self, id: SeriesId) {
        let Some(key) = self.entry(id).map(|entry| entry.key.set_aside(id)) else { return };
        self.rename(id, key.parts());
    }

    /// Gives another key to a series that gets no more samples.
    pub(super) fn rename(&mut self, id: SeriesId, key: KeyRef<'_>) {
        let Some(born_ms) = self.entry(id).map(|entry| entry.born_ms) else { return };
        self.remove(id);
        // The renamed series no longer counts for its client, because the series that takes over its name will count instead.
        self.put(id, key, born_ms, None);
    }

    /// How many series former nodes have.
    pub(super) fn former_count(&self) -> usize {
        self.former_count
    }

    /// Returns one series of the former node that left first.
    pub(super) fn oldest_former(&self) -> Option<SeriesId> {
        self.of_node(self.former.values().next()?).next()
    }

    /// The series of a node with the highest id.
    pub(super) fn newest_of_node(&self, node: &str) -> Option<SeriesId> {
        self.by_node.get(node)?.ids.last().copied()
    }

    /// The series of a counter, ordered by node, then by id.
    pub(super) fn of_counter(&self, counter: &str) -> impl Iterator<Item = SeriesId> {
        let nodes = self.by_counter.get(counter).into_iter().flat_map(|of_counter| of_counter.nodes.values());
        nodes.flatten().copied()
    }

    /// The series of a counter on a node, ordered by id.
    pub(super) fn of_counter_on(&self, counter: &str, node: &str) -> impl Iterator<Item = SeriesId> {
        let ids = self.by_counter.get(counter).and_then(|of_counter| of_counter.nodes.get(node));
        ids.into_iter().flatten().copied()
    }

    /// How many series of a counter count for quotas.
    pub(super) fn counted_of_counter(&self, counter: &str) -> usize {
        self.by_counter.get(counter).map_or(0, |of_counter| of_counter.counted)
    }

    /// How many series of a node count for quotas.
    pub(super) fn counted_of_node(&self, node: &str) -> usize {
        self.by_node.get(node).map_or(0, |of_node| of_node.counted)
    }

    /// How many series of a node do not count for quotas.
    pub(super) fn uncounted_of_node(&self, node: &str) -> usize {
        self.by_node.get(node).map_or(0, |of_node| of_node.ids.len() - of_node.counted)
    }

    pub(super) fn count_of_counter(&self, counter: &str) -> usize {
        self.by_counter.get(counter).map_or(0, |of_counter| of_counter.count)
    }

    pub(super) fn count_of_client(&self, client: &str) -> usize {
        self.by_client.get(client).copied().unwrap_or(0)
    }

    /// How many series of a node count for `sharer`: a client that pushes them, or a counter that peers read.
    pub(super) fn share_of_node(&self, node: &str, sharer: &str) -> usize {
        self.by_node.get(node).and_then(|of_node| of_node.shares.get(sharer)).copied().unwrap_or(0)
    }

    /// How many series all clients have pushed, counting at most `max` for each client.
    pub(super) fn pushed(&self, max: usize) -> usize {
        let borrowed = self.client_sizes.range(max..).map(|(series, clients)| (series - max) * clients);
        self.pushed - borrowed.sum::<usize>()
    }

    /// Adds `change` to the number of series that count for a client.
    fn count_for(&mut self, client: &Arc<str>, change: isize) {
        let before = self.by_client.remove(client).unwrap_or(0);
        let after = before.saturating_add_signed(change);
        count_down(&mut self.client_sizes, &before);
        if after > 0 {
            self.by_client.insert(Arc::clone(client), after);
            *self.client_sizes.entry(after).or_default() += 1;
        }
        self.pushed = self.pushed.saturating_add_signed(change);
    }

    pub(super) fn text_bytes(&self) -> u64 {
        self.text_bytes
    }

    /// The series of a node, ordered by id.
    pub(super) fn of_node(&self, node: &str) -> impl Iterator<Item = SeriesId> {
        self.by_node.get(node).into_iter().flat_map(|of_node| of_node.ids.iter().copied())
    }
}

pub(super) fn count_down<K: Ord>(counts: &mut BTreeMap<K, usize>, key: &K) {
    if let Some(count) = counts.get_mut(key) {
        *count -= 1;
        if *count == 0 {
            counts.remove(key);
        }
    }
}

/// The shared name of a map's entry, or a new one if there is no entry.
fn shared<V>(entry: Option<(&Arc<str>, V)>, name: &str) -> Arc<str> {
    entry.map_or_else(|| name.into(), |(shared, _)| shared.clone())
}

fn own_text(key: &SeriesKey) -> u64 {
    [&key.target_labels, &key.own_labels].into_iter().flatten().map(|text| text.len() as u64).sum()
}

fn entry_hash(id: SeriesId, key: &SeriesKey, born_ms: i64, client: Option<&str>) -> u64 {
    let mut low = crc32fast::Hasher::new();
    let mut high = crc32fast::Hasher::new_with_initial(0x9E37_79B9);
    let parts = key.parts();
    for part in [Some(parts.counter), Some(parts.node), parts.target_labels, parts.own_labels, client] {
        let tag = [u8::from(part.is_some())];
        let part = part.unwrap_or_default().as_bytes();
        for hasher in [&mut low, &mut high] {
            hasher.update(&tag);
            hasher.update(&(part.len() as u64).to_le_bytes());
            hasher.update(part);
        }
    }
    let names = u64::from(low.finalize()) | u64::from(high.finalize()) << 32;
    super::block::sample_hash(born_ms ^ i64::from(id.0) << 40, names)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn key<'a>(counter: &'a str, node: &'a str, instance: Option<&'a str>) -> KeyRef<'a> {
        KeyRef { counter, node, target_labels: None, own_labels: instance }
    }

    #[test]
    fn series_are_found_by_key_counter_and_node() {
        let mut dictionary = Dictionary::default();
        let a = dictionary.add(key("load", "web1", None), 0, None);
        let b = dictionary.add(key("load", "web2", None), 0, None);
        let c = dictionary.add(key("disk", "web1", Some("/")), 0, None);
        assert_eq!(dictionary.id(key("disk", "web1", Some("/"))), Some(c));
        assert_eq!(dictionary.id(key("disk", "web1", None)), None);
        assert_eq!(dictionary.of_counter("load").collect::<Vec<_>>(), [a, b]);
        assert_eq!(dictionary.of_counter_on("load", "web2").collect::<Vec<_>>(), [b]);
        assert_eq!(dictionary.of_node("web1").collect::<Vec<_>>(), [a, c]);
        assert!(dictionary.remove(a));
        assert!(!dictionary.remove(a));
        assert_eq!(dictionary.of_node("web1").collect::<Vec<_>>(), [c]);
        assert_eq!(dictionary.of_counter("load").collect::<Vec<_>>(), [b]);
    }

    #[test]
    fn an_id_is_never_given_out_twice() {
        let mut dictionary = Dictionary::default();
        let first = dictionary.add(key("load", "web1", None), 0, None);
        dictionary.remove(first);
        let second = dictionary.add(key("load", "web1", None), 0, None);
        assert_ne!(first, second);
    }

    #[test]
    fn the_digest_follows_the_contents_not_the_history() {
        let mut one = Dictionary::default();
        let empty = one.digest();
        let a = one.add(key("load", "web1", None), 0, None);
        let with_a = one.digest();
        let b = one.add(key("load", "web1", Some("x")), 0, None);
        assert_ne!(one.digest(), with_a);
        one.remove(b);
        assert_eq!(one.digest(), with_a);
        one.remove(a);
        assert_eq!(one.digest(), empty);
    }
}
