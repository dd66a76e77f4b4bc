//! Quotas: how many series there may be, and how many of them a node, a counter or a client may have.
//!
//! The first sample of a series creates it, from any sender. The quotas make sure that one client or counter can't use up
//! all series. A full quota only prevents new series; the existing ones still get samples.

use serde::{Deserialize, Serialize};

use super::SeriesId;
use super::dictionary::Dictionary;

/// The most series at a time.
pub const SERIES_MAX: usize = 1 << 20;
/// The most memory that all series may take, in bytes. It is estimated by `memory_bytes`, so that it is the same on all
/// peers.
pub const MEMORY_MAX: u64 = 2 << 30;
/// When a quota is nearly full, series without a sample for this long are removed.
pub const SILENT_MS: i64 = 24 * 3_600_000;

/// Memory of a series without its names and the samples in its head. Measured and rounded up.
const SERIES_BYTES: u64 = 1024;
/// Memory of a sample in a head. Up to 1.93 bytes were measured for typical monitoring data.
const SAMPLE_BYTES: u64 = 2;

/// The most series, by what they belong to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quotas {
    /// The most series in the whole control plane.
    pub all: usize,
    /// The most series of one node, over all counters.
    pub node: usize,
    /// The most series of one counter, over all nodes.
    pub counter: usize,
    /// Created by all clients that push. The rest is for series that peers collect.
    pub pushed: usize,
    /// Created by one client. A client can also never have more series than are left for other clients.
    pub client: usize,
}

impl Default for Quotas {
    fn default() -> Self {
        Quotas { all: SERIES_MAX, node: 1 << 14, counter: 1 << 18, pushed: 1 << 19, client: 1 << 17 }
    }
}

/// The quota that kept a new series from being created.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, thiserror::Error,
)]
pub enum QuotaExceeded {
    /// [`Quotas::all`] is reached.
    #[error(
        "the control plane has reached its limit of 1048576 series: delete counters or nodes, or read fewer instances"
    )]
    All,
    /// The series together have reached [`MEMORY_MAX`].
    #[error(
        "all series together have reached their memory limit of 2 GiB: delete counters or nodes, or read fewer instances"
    )]
    Memory,
    /// [`Quotas::node`], or the share of it that one client or counter may have.
    #[error(
        "the node has reached a limit of its series, which are 16384 in all, half of that for clients that push, and for one counter \
         or client no more than are left for the others: read or push fewer instances on it"
    )]
    Node,
    /// [`Quotas::counter`] is reached.
    #[error("the counter has reached its limit of 262144 series: read fewer instances, or on fewer clusters")]
    Counter,
    /// [`Quotas::pushed`] is reached.
    #[error("clients that push have reached their common limit of 524288 series: delete unused counters")]
    Pushed,
    /// [`Quotas::client`] is reached.
    #[error(
        "this client has reached its limit of series, which is 131072 or as many as are left for other clients: push fewer instances"
    )]
    Client,
}

/// Estimated memory of all series, in bytes. The same on all peers.
pub(super) fn memory_bytes(dictionary: &Dictionary, open_samples: u64) -> u64 {
    dictionary.len() as u64 * SERIES_BYTES + dictionary.text_bytes() + open_samples * SAMPLE_BYTES
}

impl Quotas {
    /// Checks whether another series may be created.
    ///
    /// # Errors
    /// The quota that is full.
    pub(super) fn check(
        &self,
        dictionary: &Dictionary,
        counter: &str,
        node: &str,
        client: Option<&str>,
    ) -> Result<(), QuotaExceeded> {
        if dictionary.counted() >= self.all || dictionary.next() == u32::MAX {
            return Err(QuotaExceeded::All);
        }
        let (has, left) = self.share_of_node(dictionary, counter, node, client);
        if has >= left {
            return Err(QuotaExceeded::Node);
        }
        if dictionary.counted_of_counter(counter) >= self.counter {
            return Err(QuotaExceeded::Counter);
        }
        let Some(client) = client else { return Ok(()) };
        let left = self.pushed.saturating_sub(dictionary.pushed());
        if left == 0 {
            return Err(QuotaExceeded::Pushed);
        }
        let has = dictionary.count_of_client(client);
        if has >= self.client || has >= left { Err(QuotaExceeded::Client) } else { Ok(()) }
    }

    /// How many series of a node belong to the client or, without a client, to the counter, and how many the node has left.
    /// No client or counter may have more than are left for the others.
    fn share_of_node(
        &self,
        dictionary: &Dictionary,
        counter: &str,
        node: &str,
        client: Option<&str>,
    ) -> (usize, usize) {
        // Series without a node are limited by their counter and their client alone.
        if node.is_empty() {
            return (0, usize::MAX);
        }
        let has = dictionary.share_of_node(node, client.unwrap_or(counter));
        (has, self.of_node(client.is_some()).saturating_sub(dictionary.counted_of_node(node)))
    }

    /// Clients may create series until a node has half of its quota. The rest is for series that peers collect.
    fn of_node(&self, is_pushed: bool) -> usize {
        if is_pushed { self.node / 2 } else { self.node }
    }

    /// Whether one of the quotas that a series counts for is nearly full. Series without recent samples are removed then.
    pub(super) fn is_crowded(&self, dictionary: &Dictionary, id: SeriesId) -> bool {
        let Some(entry) = dictionary.entry(id).filter(|entry| entry.key.is_counted()) else {
            return false;
        };
        let crowded = |count: usize, max: usize| count >= max - max / 16;
        let client = entry.client.as_deref();
        let (has, left) = self.share_of_node(dictionary, &entry.key.counter, &entry.key.node, client);
        crowded(dictionary.counted(), self.all)
            || has + has / 16 >= left
            || crowded(dictionary.counted_of_counter(&entry.key.counter), self.counter)
            || client.is_some_and(|client| {
                let has = dictionary.count_of_client(client);
                let left = self.pushed.saturating_sub(dictionary.pushed());
                crowded(dictionary.pushed(), self.pushed) || crowded(has, self.client.min(has + left))
            })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::super::{At, KeyRef, Retention, SeriesStore};
    use super::*;

    const QUOTAS: Quotas = Quotas { all: 60, node: 22, counter: 30, pushed: 24, client: 10 };
    const NOW: i64 = 1_700_000_000_000;

    fn store() -> SeriesStore {
        SeriesStore { quotas: QUOTAS, ..SeriesStore::new() }
    }

    /// Creates series until a quota is full. Returns their number and the quota.
    fn fill(
        store: &mut SeriesStore,
        counter: &str,
        node: &str,
        client: Option<&str>,
    ) -> (usize, QuotaExceeded) {
        for count in 0.. {
            let instance = format!("{counter}-{node}-{client:?}-{count}");
            let key = KeyRef { counter, node, jvm: None, instance: Some(&instance) };
            if let Err(full) = store.make(At { index: 1, now_ms: NOW }, key, client) {
                return (count, full);
            }
        }
        unreachable!()
    }

    #[test]
    fn reasons_name_the_quotas() {
        let Quotas { all, node, counter, pushed, client } = Quotas::default();
        for (full, max) in [
            (QuotaExceeded::All, all),
            (QuotaExceeded::Node, node),
            (QuotaExceeded::Counter, counter),
            (QuotaExceeded::Pushed, pushed),
            (QuotaExceeded::Client, client),
            (QuotaExceeded::Memory, (MEMORY_MAX >> 30) as usize),
        ] {
            assert!(full.to_string().contains(&format!(" {max}")), "{full}");
        }
    }

    #[test]
    fn each_quota_is_the_reason_when_it_is_full() {
        let mut store = store();
        assert_eq!(fill(&mut store, "a", "n1", None), (11, QuotaExceeded::Node));
        assert_eq!(fill(&mut store, "a", "n2", None), (11, QuotaExceeded::Node));
        assert_eq!(fill(&mut store, "a", "n3", None), (8, QuotaExceeded::Counter));
        assert_eq!(fill(&mut store, "b", "n4", Some("token/ci")), (6, QuotaExceeded::Node));
        assert_eq!(fill(&mut store, "b", "n5", Some("token/ci")), (4, QuotaExceeded::Client));
        assert_eq!(fill(&mut store, "c", "n6", None), (11, QuotaExceeded::Node));
        assert_eq!(fill(&mut store, "c", "n7", None), (9, QuotaExceeded::All));
    }

    #[test]
    fn clients_never_take_the_last_series_from_others() {
        let mut store = store();
        // Each further client still gets some series, and so do the peers.
        let clients: Vec<String> = (0..4).map(|client| format!("user/{client}")).collect();
        let mut had = Vec::new();
        for (number, client) in clients.iter().enumerate() {
            let mut on =
                |node| fill(&mut store, &format!("c{number}"), &format!("{node}{number}"), Some(client)).0;
            had.push(on("a") + on("b"));
        }
        assert_eq!(had, [10, 7, 4, 2]);
        assert_eq!(fill(&mut store, "collected", "n9", None), (11, QuotaExceeded::Node));
    }

    #[test]
    fn clients_leave_half_of_a_node_to_what_is_collected() {
        let mut store = store();
        assert_eq!(fill(&mut store, "pushed", "n1", Some("user/ada")), (6, QuotaExceeded::Node));
        assert_eq!(fill(&mut store, "pushed", "n1", Some("user/bob")), (3, QuotaExceeded::Node));
        assert_eq!(fill(&mut store, "chatty", "n1", None), (7, QuotaExceeded::Node));
        assert_eq!(
            fill(&mut store, "other", "n1", None),
            (3, QuotaExceeded::Node),
            "however much a script prints"
        );
    }

    #[test]
    fn series_that_a_wrong_clock_has_set_aside_leave_their_room_to_their_successors() {
        let mut store = store();
        let key = KeyRef { counter: "a", node: "n1", jvm: None, instance: None };
        let ahead = At { index: 1, now_ms: NOW + 100 * SILENT_MS };
        let client = |instance| (instance < 6).then_some("token/ci");
        for instance in 0..14 {
            let text = instance.to_string();
            let key = KeyRef { instance: Some(&text), ..key };
            let id = store.make(ahead, key, client(instance)).unwrap();
            store.push(ahead, id, ahead.now_ms, 1.0).unwrap();
        }
        let now = At { index: 2, now_ms: NOW };
        let full = [store.make(now, key, None), store.make(now, key, client(0))];
        assert_eq!(full, [Err(QuotaExceeded::Node); 2]);
        let aside = store.set_future_aside(now, SeriesId(0)).0;
        assert!(aside.len() == 14 && aside.iter().all(|one| one.successor.is_some()));
        assert_eq!([store.make(now, key, None), store.make(now, key, client(0))], full);
        // The old series are not removed as silent, although the new ones fill the quota.
        let later = At { index: 3, now_ms: NOW + 2 * SILENT_MS };
        for one in &aside {
            store.push(later, one.successor.unwrap(), later.now_ms, 1.0).unwrap();
        }
        assert_eq!(store.expire(later, &Retention::default(), SeriesId(0)).series, []);
    }

    #[test]
    fn a_series_that_was_silent_for_a_day_makes_room_and_only_where_room_is_needed() {
        let mut store = store();
        fill(&mut store, "full", "n1", None);
        let key = |counter| KeyRef { counter, node: "n2", jvm: None, instance: None };
        let elsewhere = store.make(At { index: 1, now_ms: NOW }, key("other"), None).unwrap();
        let alive = store.of_node("n1")[0];
        let later = At { index: 2, now_ms: NOW + SILENT_MS + 1 };
        store.push(later, alive, later.now_ms, 1.0).unwrap();
        let gone = store.expire(later, &Retention::default(), SeriesId(0)).series;
        // Only as many as necessary, so that the quota is no longer nearly full.
        assert_eq!((gone.len(), store.count_of_node("n1")), (1, 10));
        assert!(store.key(alive).is_some() && store.key(elsewhere).is_some());
        assert!(store.make(later, key("full"), None).is_ok());
    }
}
