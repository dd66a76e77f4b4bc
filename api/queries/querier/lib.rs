//! Gives PromQL the series of the replicated state that the caller is allowed to see.
//!
//! A labelled series has the labels with which it was written. Any other series has its counter's name as the metric name, and the labels
//! `jvm` and `instance`. Both kinds get `node` and `cluster` from the place where they were measured.
//!
//! All calls here block, so they need their own thread. They lock the state only for short steps. Regular expressions are matched and
//! samples are decoded between these steps, so that no query delays a write.

pub mod attribution;
mod bounds;
mod candidates;
pub mod condition;
mod evaluated;
pub mod host_checks;
mod instance;
mod lists;
pub mod measured;
mod planned_reboots;
pub mod policy;
mod read;
pub mod results;
mod rollups;
pub mod scope;
mod select;
pub mod summary;
mod traffic;
mod unstored;
pub mod verification;

use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use rscaler_handle::Handle;
use rscaler_labels::{Labels, Matcher, NAME};
use rscaler_model::{ClusterSelector, FormerNode, Name};
use rscaler_promql::{SeriesSet, Storage, StorageError};
use rscaler_state::State;

pub use self::instance::{INSTANCE_BYTES_MAX, instance_name};
use self::read::Selected;
use self::select::Selection;

/// At most this many values or series are examined each time the state is locked. That takes less than a millisecond.
const AT_ONCE: usize = 2048;
/// Up to this many series are ordered by node and labels, for people. More stay in the order that is quickest to read.
const SORTED_MAX: usize = 2000;
/// Limit (Queries): The memory for the results of one query.
const MEMORY_BYTES_MAX: usize = 256 << 20;

/// A sample stays valid in PromQL for this long, or for two intervals of its counter if that is longer.
const LOOKBACK_MS: i64 = 300_000;

/// Where a series was measured, which decides who may see it.
#[derive(Clone, Copy, Debug)]
pub enum Owner<'a> {
    /// A node, with its cluster.
    Node(&'a Name, &'a Name),
    /// A node that was removed or has moved.
    Former(&'a FormerNode),
    /// A whole cluster.
    Cluster(&'a Name),
    /// A rule that reads these clusters, for a result that has neither a node nor a cluster.
    Rule(&'a [ClusterSelector]),
    /// The series belongs to no node, cluster or rule, because its sender is not a managed host.
    Nobody,
}

impl Owner<'_> {
    /// The cluster that the series belongs to.
    pub fn cluster(&self) -> Option<&Name> {
        match self {
            Owner::Node(_, cluster) | Owner::Cluster(cluster) => Some(cluster),
            Owner::Former(former) => Some(&former.cluster),
            Owner::Rule(_) | Owner::Nobody => None,
        }
    }
}

type Sees = dyn Fn(&State, Owner<'_>) -> bool + Send + Sync;

/// The series that one query sees.
pub struct Querier {
    handle: Handle,
    sees: Box<Sees>,
    deadline: Instant,
    cancelled: Arc<AtomicBool>,
    /// The earliest time that was asked for.
    earliest_ms: AtomicI64,
    /// Whether the query asked for raw samples that have expired, and for which there were no rollups.
    lacks_rollups: AtomicBool,
    hidden: Option<Name>,
    /// Whether series are hidden whose `node` or `cluster` is outside of their [`scope`].
    checks_scopes: bool,
    /// The first selector that has found nothing.
    unmatched: OnceLock<String>,
}

impl Querier {
    /// Creates a querier that shows the series of the owners that `sees` accepts. Its queries fail at `deadline`, or once `cancelled` is
    /// set.
    pub fn new(
        handle: Handle,
        deadline: Instant,
        cancelled: Arc<AtomicBool>,
        sees: impl Fn(&State, Owner<'_>) -> bool + Send + Sync + 'static,
    ) -> Querier {
        let earliest_ms = AtomicI64::new(i64::MAX);
        let unmatched = OnceLock::new();
        let sees = Box::new(sees);
        let lacks_rollups = AtomicBool::new(false);
        Querier {
            handle,
            sees,
            deadline,
            cancelled,
            earliest_ms,
            lacks_rollups,
            hidden: None,
            checks_scopes: false,
            unmatched,
        }
    }

    /// Hides the series of a counter that has no labels, so that its query does not read its own results.
    #[must_use]
    pub fn without(self, counter: &Name) -> Querier {
        Querier { hidden: Some(counter.clone()), ..self }
    }

    /// Hides the series that do not belong to this cluster.
    #[must_use]
    pub fn within(self, cluster: &Name) -> Querier {
        self.within_any(&[ClusterSelector::Named(cluster.clone())])
    }

    /// Hides the series that belong to none of these clusters. It also hides series whose labels name a node or a cluster outside of their
    /// [`scope`], because all code that acts on series reads them through this function.
    #[must_use]
    pub fn within_any(mut self, clusters: &[ClusterSelector]) -> Querier {
        self.checks_scopes = true;
        if clusters.contains(&ClusterSelector::All) {
            return self;
        }
        let sees = self.sees;
        let clusters = clusters.to_vec();
        Querier {
            sees: Box::new(move |state, owner| is_within(&clusters, owner) && sees(state, owner)),
            ..self
        }
    }

    /// The metric of the first selector that has found nothing.
    pub fn unmatched(&self) -> Option<&str> {
        self.unmatched.get().map(String::as_str)
    }

    /// Returns query options with this querier's deadline and cancellation flag.
    pub fn options(&self) -> rscaler_promql::Options {
        rscaler_promql::Options {
            deadline: Some(self.deadline),
            cancelled: Some(Arc::clone(&self.cancelled)),
            memory_max: MEMORY_BYTES_MAX,
            ..rscaler_promql::Options::default()
        }
    }

    /// If a selector has asked for samples that have expired, returns the time in ms since which samples are kept, and the name of the
    /// setting that controls this.
    pub fn missed_before(&self) -> Option<(i64, &'static str)> {
        let (raw, all) = self.handle.read(|state| (state.series().raw_since(), state.series().kept_since()));
        let lacks_rollups = self.lacks_rollups.load(Ordering::Relaxed);
        let (kept, setting) = if lacks_rollups { (raw, "keep_raw") } else { (all, "keep_hours") };
        (self.earliest_ms.load(Ordering::Relaxed) < kept && kept > 0).then_some((kept, setting))
    }

    /// Calls `read` while the state is locked, and then releases the lock. It fails without reading if the query's time is up.
    fn step<T>(&self, read: impl FnOnce(&State) -> T) -> Result<T, StorageError> {
        self.check_time()?;
        Ok(self.handle.read(read))
    }

    fn check_time(&self) -> Result<(), StorageError> {
        if self.cancelled.load(Ordering::Relaxed) || Instant::now() >= self.deadline {
            return Err(StorageError::Failed("the query took too long to find its series".to_string()));
        }
        Ok(())
    }
}

/// Whether the owner is in one of the clusters. For a rule, each selector that it reads must be among them.
fn is_within(clusters: &[ClusterSelector], owner: Owner<'_>) -> bool {
    match owner {
        Owner::Rule(read) => read.iter().all(|selector| clusters.contains(selector)),
        _ => owner.cluster().is_some_and(|cluster| clusters.iter().any(|selector| selector.covers(cluster))),
    }
}

impl Storage for Querier {
    fn select(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        self.series_of(Selection::new(self, &bounds::in_both_spellings(matchers), from_ms, to_ms), series_max)
    }

    fn select_latest(
        &self,
        matchers: &[Matcher],
        from_ms: i64,
        to_ms: i64,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        self.series_of(
            Selection::new(self, &bounds::in_both_spellings(matchers), from_ms, to_ms).of_latest(),
            series_max,
        )
    }

    fn raw_since_ms(&self) -> i64 {
        self.handle.read(|state| state.series().raw_since())
    }
}

impl Querier {
    fn series_of(
        &self,
        mut selection: Selection<'_>,
        series_max: usize,
    ) -> Result<Box<dyn SeriesSet + '_>, StorageError> {
        /// The labels of the selected series may take this much memory.
        const BYTES_MAX: usize = 128 << 20;
        let Selection { matchers, from_ms, to_ms, .. } = selection;
        if let Some(labels) = self.unstored(matchers)? {
            return Ok(Box::new(unstored::Constant { labels, from_ms, to_ms }));
        }
        self.earliest_ms.fetch_min(from_ms, Ordering::Relaxed);
        let mut found = Vec::new();
        let mut bytes = 0;
        selection.visit_all(&mut |series| {
            let labels = Labels::new(series.labels());
            bytes += labels.packed().len();
            found.push((labels, series.part()));
            if found.len() > series_max || bytes > BYTES_MAX {
                Err(StorageError::TooManySeries)
            } else {
                Ok(ControlFlow::Continue(()))
            }
        })?;
        if found.len() <= SORTED_MAX {
            // Finding a label takes longer than comparing it, so that is done once for each series.
            let mut by_node =
                Vec::from_iter(found.iter().map(|(labels, part)| (labels.get("node"), labels, *part)));
            by_node.sort_by(|one, other| (one.0, one.1).cmp(&(other.0, other.1)));
            found = by_node.into_iter().map(|(_, labels, part)| (labels.clone(), part)).collect();
        }
        if found.is_empty()
            && let Some(metric) = matchers.iter().find(|matcher| matcher.name() == NAME)
        {
            self.unmatched.get_or_init(|| metric.value().to_string());
        }
        Ok(Box::new(Selected::new(&self.handle, found, from_ms, to_ms)))
    }
}
