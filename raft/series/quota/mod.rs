//! Quotas: how many series there may be, and how many of them a node, a counter or a client may have.
//!
//! The first sample of a series creates it, from any sender. The quotas make sure that one client or counter can't use up
//! all series. A full quota only prevents new series; the existing ones still get samples. Series that have ended count for no
//! quota: see `ended`.

mod ended;
pub(super) mod index;
#[cfg(test)]
mod quota_test;

use serde::{Deserialize, Serialize};

use super::dictionary::Dictionary;
use super::{Retention, SEAL_SAMPLES, SeriesId, SeriesStore};
use index::INDEX_MAX;

/// Limit (Series): The number of all series, unless you set `series_max`. At any limit of series, new series are refused, but existing
/// ones still get samples.
pub const SERIES_MAX: usize = 3 << 19;
/// Limit (Series): The memory for the names and newest samples of all series. It grows in proportion if you raise `series_max`.
///
/// `memory_bytes` estimates the use instead of measuring it, so that the result is the same on all peers.
pub const MEMORY_MAX: u64 = 2 << 30;
/// Limit (Series): The number of live series that one counter, or one user or token that pushes samples, has on one host, unless you
/// set `series_per_node`.
pub const SERIES_PER_NODE: usize = 100_000;
/// When a quota is nearly full, series without a sample for this long are removed.
pub const SILENT_MS: i64 = 24 * 3_600_000;
/// Limit (Series): The number of live series on one host, once live series fill three quarters of `series_max` or of a memory limit.
/// Until then, a host may have four times `series_per_node`.
const CROWDED_NODE_SERIES_MAX: usize = 1 << 14;

/// Which rules the store follows. All peers must change them at the same entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Rules {
    /// [`Quotas::default`] applies, and no quota may be exceeded.
    #[default]
    First,
    /// There may be [`SERIES_MAX`] series. Counters and clients may exceed their quotas while the store is less than three
    /// quarters full. Series reserve their index for this retention, and their heads are sealed at different times.
    Large(Retention),
}

impl Rules {
    /// Returns two sizes in bytes: the memory of a series without its names and samples, and the memory that two samples take in a head.
    /// Both were measured and rounded up.
    fn bytes(&self) -> (u64, u64) {
        match self {
            Rules::First => (1024, 4),
            Rules::Large(_) => (640, 3),
        }
    }
}

/// The limits that people can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Settings {
    all: usize,
    per_node: usize,
}

/// The limits on the number of series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quotas {
    /// The whole control plane may have at most this many series.
    pub all: usize,
    /// One node may have at most this many series, over all counters.
    pub node: usize,
    /// One counter may have at most this many series, over all nodes.
    pub counter: usize,
    /// All clients that push may together create at most this many series. The rest of the total is for series that peers collect.
    pub pushed: usize,
    /// One client may create at most this many series. A client can also never have more series than are left for other clients.
    pub client: usize,
}

impl Default for Quotas {
    fn default() -> Self {
        Quotas {
            all: 1 << 20,
            node: CROWDED_NODE_SERIES_MAX,
            counter: 1 << 18,
            pushed: 1 << 19,
            client: 1 << 17,
        }
    }
}

/// The quota that kept a new series from being created.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, thiserror::Error,
)]
pub enum QuotaExceeded {
    /// [`Quotas::all`] is reached.
    #[error(
        "the control plane has as many series as the setting `series_max` allows, by default 1572864: raise it, delete counters or \
         nodes, or read fewer instances"
    )]
    All,
    /// The series together have reached [`MEMORY_MAX`] or [`INDEX_MAX`].
    #[error(
        "all series together have reached their memory limit, by default 2 GiB and 3 GiB for the index of their blocks: raise the \
         setting `series_max`, delete counters or hosts, read fewer instances, or shorten `keep_raw`"
    )]
    Memory,
    /// The node has reached [`Quotas::node`], or the client or counter has reached its share of that quota.
    #[error(
        "the host or cluster has too many live series. One counter or client may have `series_per_node`, and less if others have many \
         there, or of 16384 if the control plane is three quarters full: raise the setting, or read or push fewer instances"
    )]
    Node,
    /// [`Quotas::counter`] is reached.
    #[error(
        "the counter has reached its share of the series, by default 262144, and there is no room to spare: raise the setting \
         `series_max`, or read fewer instances"
    )]
    Counter,
    /// [`Quotas::pushed`] is reached.
    #[error(
        "clients that push have reached their common share of the series, by default 524288, or the rest is kept for series that \
         peers collect: raise the setting `series_max`, or delete unused counters"
    )]
    Pushed,
    /// [`Quotas::client`] is reached.
    #[error(
        "this client has reached its share of the series, by default 131072 or as many as are left for other clients, and there is \
         no room to spare: raise the setting `series_max`, or push fewer instances"
    )]
    Client,
}

impl Quotas {
    /// Returns two numbers. The first is how many series of the node belong to the client, or to the counter if there is no client. The
    /// second is how many more series the node may get. No client or counter may have more series than are left for the others.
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

    /// Whether the quota of this client, or that of all clients together, is nearly full.
    fn is_client_crowded(&self, dictionary: &Dictionary, client: &str) -> bool {
        let has = dictionary.count_of_client(client);
        let pushed = dictionary.pushed(self.client);
        let left = self.pushed.saturating_sub(pushed);
        is_nearly_full(pushed, self.pushed) || is_nearly_full(has, self.client.min(has + left))
    }
}

impl SeriesStore {
    /// Sets the rules. They are not stored, so this must be called before each log entry is applied.
    pub fn follow(&mut self, rules: Rules) {
        self.rules = rules;
    }

    /// Sets smaller quotas, for tests.
    #[cfg(any(test, feature = "testing"))]
    pub fn set_quotas(&mut self, quotas: Quotas) {
        self.quotas = Some(quotas);
    }

    /// Returns the quotas that currently apply.
    pub fn quotas(&self) -> Quotas {
        self.quotas.unwrap_or_else(|| match self.rules {
            Rules::First => Quotas::default(),
            Rules::Large(_) => {
                let all = self.settings.map_or(SERIES_MAX, |settings| settings.all);
                Quotas { all, counter: all / 6, pushed: all / 3, client: all / 12, ..Quotas::default() }
            }
        })
    }

    /// From now on only live series count for quotas. There may be `all` live series in total, and a counter or a client may have
    /// `per_node` of them on a node. This setting is not stored, so once all peers support it, this function must be called before each
    /// log entry is applied.
    pub fn limit_live_series(&mut self, all: usize, per_node: usize) {
        if self.settings.replace(Settings { all, per_node }).is_none() {
            self.dictionary.ids().collect::<Vec<_>>().into_iter().for_each(|id| self.recount(id));
        }
    }

    /// One counter or client may have at most this many live series on one node.
    pub fn per_node_max(&self) -> usize {
        self.settings.map_or(SERIES_PER_NODE, |settings| settings.per_node)
    }

    /// Returns the memory limit for names and heads. It is [`MEMORY_MAX`], or more if the settings allow more series than [`SERIES_MAX`].
    pub fn memory_max(&self) -> u64 {
        self.grown(MEMORY_MAX)
    }

    /// Returns the memory limit for the index. It is [`INDEX_MAX`], or more if the settings allow more series than [`SERIES_MAX`].
    pub fn index_max(&self) -> u64 {
        self.grown(INDEX_MAX)
    }

    #[inline]
    fn grown(&self, bytes: u64) -> u64 {
        bytes * self.settings.map_or(SERIES_MAX, |settings| settings.all.max(SERIES_MAX)) as u64
            / SERIES_MAX as u64
    }

    /// Estimated memory of all names and heads in bytes, for comparison with [`MEMORY_MAX`]. The same on all peers.
    pub fn memory_bytes(&self) -> u64 {
        self.memory_with(self.open_samples)
    }

    fn memory_with(&self, open_samples: u64) -> u64 {
        let (each, two_samples) = self.rules.bytes();
        self.dictionary.len() as u64 * each + self.dictionary.text_bytes() + open_samples * two_samples / 2
    }

    /// The memory that the index of blocks will take in bytes, for comparison with [`INDEX_MAX`]. The same on all peers.
    pub fn index_reserved_bytes(&self) -> u64 {
        self.index_bytes_under(&self.rules)
    }

    /// Returns what [`SeriesStore::index_reserved_bytes`] would return if the store followed these rules.
    pub fn index_bytes_under(&self, rules: &Rules) -> u64 {
        match rules {
            Rules::First => 0,
            Rules::Large(retention) => self.reserved.bytes(retention),
        }
    }

    /// The memory that the index will take for the rollups of series with labels. No quota counts it.
    pub fn index_unreserved_bytes(&self) -> u64 {
        match &self.rules {
            Rules::Large(retention) if self.rolls_up_all => self.reserved.unreserved_bytes(retention),
            _ => 0,
        }
    }

    /// Whether counters and clients may exceed their quotas. They may while the store uses less than `sixty_fourths / 64` of each limit.
    /// All heads are counted as three quarters full, which is the highest average for series that began together. This makes sure that the
    /// series beyond a quota never grow so much later that other series have to be removed.
    fn lends(&self, sixty_fourths: u64) -> bool {
        let counted = self.dictionary.counted() as u64;
        let all = self.dictionary.len() as u64;
        let heads = self.memory_with(counted * u64::from(SEAL_SAMPLES / 4 * 3)) - self.memory_with(0);
        // Leaves out the series that count for no quota, because they are removed when room is needed.
        let names = if self.settings.is_some() {
            self.memory_with(0) * counted / all.max(1)
        } else {
            self.memory_with(0)
        };
        let limits = [
            (counted, self.quotas().all as u64),
            (names + heads, self.memory_max()),
            (self.index_reserved_bytes(), self.index_max()),
        ];
        self.rules != Rules::First && limits.iter().all(|(used, max)| used * 64 < max * sixty_fourths)
    }

    /// Returns the quota that applies to a series in addition to those of its node and its client. The result is the error for that quota,
    /// the number of series that count for it, and its limit.
    fn common_share(&self, counter: &str, client: Option<&str>) -> (QuotaExceeded, usize, usize) {
        let quotas = self.quotas();
        // Pushed series are not limited by their counter. Agents share one counter, and the series that one of them has
        // beyond its quota must not count against the others.
        if client.is_some() && self.rules != Rules::First {
            return (QuotaExceeded::Pushed, self.dictionary.counted(), quotas.all - quotas.all / 8);
        }
        (QuotaExceeded::Counter, self.dictionary.counted_of_counter(counter), quotas.counter)
    }

    /// Checks whether another series may be created.
    ///
    /// # Errors
    /// The quota that is full.
    pub(super) fn check_quotas(
        &self,
        counter: &str,
        node: &str,
        client: Option<&str>,
        is_up: bool,
    ) -> Result<(), QuotaExceeded> {
        let is_lending = self.lends(48);
        let dictionary = &self.dictionary;
        let mut quotas = self.quotas();
        // A client may have half of what clients may have on a node, which is half of the node's quota. So a quota of four
        // times the setting lets one client reach the setting.
        if is_lending && self.settings.is_some() && self.quotas.is_none() {
            quotas.node = 4 * self.per_node_max();
        }
        // A collected `up` series may exceed the total a little, because it shows that a target is failing.
        let reserve = if is_up && client.is_none() { quotas.all / 64 } else { 0 };
        if dictionary.present() >= quotas.all + reserve || dictionary.next() == u32::MAX {
            return Err(QuotaExceeded::All);
        }
        if self.index_reserved_bytes() >= self.index_max() / 8 * if client.is_some() { 7 } else { 8 } {
            return Err(QuotaExceeded::Memory);
        }
        let (has, left) = quotas.share_of_node(dictionary, counter, node, client);
        // `up` is exempt from the node's share. If a client pushes it, the exemption is limited, so that room is left for
        // series that peers collect.
        let is_exempt =
            is_up && (client.is_none() || dictionary.counted_of_node(node) < quotas.node / 16 * 9);
        if has >= left.min(self.per_node_max()) && !is_exempt {
            return Err(QuotaExceeded::Node);
        }
        if is_lending {
            return Ok(());
        }
        let (common, has, max) = self.common_share(counter, client);
        if has >= max {
            return Err(common);
        }
        let Some(client) = client else { return Ok(()) };
        let left = quotas.pushed.saturating_sub(dictionary.pushed(quotas.client));
        if left == 0 {
            return Err(QuotaExceeded::Pushed);
        }
        let has = dictionary.count_of_client(client);
        if has >= quotas.client || has >= left { Err(QuotaExceeded::Client) } else { Ok(()) }
    }

    /// Whether one of the quotas that a series counts for is nearly full.
    fn is_crowded(&self, id: SeriesId) -> bool {
        let dictionary = &self.dictionary;
        let quotas = self.quotas();
        let Some(entry) = dictionary.entry(id).filter(|entry| entry.key.is_counted()) else {
            return false;
        };
        let client = entry.client.as_deref();
        let (has, left) = quotas.share_of_node(dictionary, &entry.key.counter, &entry.key.node, client);
        if is_nearly_full(dictionary.counted(), quotas.all) || has + has / 16 >= left {
            return true;
        }
        let (_, common, common_max) = self.common_share(&entry.key.counter, client);
        // This threshold is lower than the one at which quotas may no longer be exceeded, so that silent series are already removed when
        // that one is reached.
        if self.lends(45) {
            return false;
        }
        is_nearly_full(common, common_max)
            || client.is_some_and(|client| quotas.is_client_crowded(dictionary, client))
    }
}

fn is_nearly_full(count: usize, max: usize) -> bool {
    count >= max - max / 16
}
