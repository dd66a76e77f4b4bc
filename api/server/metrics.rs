//! The metrics of the API, and of the control plane as this peer sees it, for `/metrics`.
//!
//! `docs/reference/metrics.md` shows each help text, followed by the comment above it that begins with `Manual`.

mod fleet;

use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64};
use std::time::Duration;

use parking_lot::Mutex;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use rscaler_handle::Handle;
use rscaler_model::Kind;

use self::fleet::FleetMetrics;
use crate::sample_usage::Census;

/// Labels of an answered request. `route` is the template of the path, so there are few different values.
#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct RequestLabels {
    method: String,
    route: String,
    status: u16,
}

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct RouteLabels {
    route: String,
}

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct KindLabels {
    kind: String,
}

#[derive(Clone, Debug, Hash, PartialEq, Eq, EncodeLabelSet)]
struct UsageLabels {
    what: &'static str,
}

type Level = Gauge<i64, AtomicI64>;

/// The metrics of one peer. Cheap to clone.
#[derive(Clone)]
pub struct Metrics {
    inner: Arc<Inner>,
}

struct Inner {
    registry: Mutex<Registry>,
    census: Mutex<Option<Census>>,
    requests: Family<RequestLabels, Counter>,
    seconds: Family<RouteLabels, Histogram, fn() -> Histogram>,
    left_out: Counter,
    fleet: FleetMetrics,
    connections: Level,
    streams: Level,
    is_leader: Level,
    has_leader: Level,
    term: Level,
    applied: Level,
    sessions: Level,
    peers: Level,
    open_tasks: Level,
    nodes_unassigned: Level,
    nodes_missing: Level,
    rules_without_data: Level,
    balancers_failing: Level,
    series: Level,
    series_max: Level,
    series_memory: Level,
    series_memory_max: Level,
    series_heads: Level,
    series_index: Level,
    series_index_reserved: Level,
    series_index_max: Level,
    series_blocks: Level,
    series_block_bytes: Level,
    series_blocks_obsolete: Level,
    series_sealing: Level,
    series_watched: Level,
    resident_memory: Level,
    series_open_samples: Level,
    series_former: Level,
    series_given_way: Level,
    samples_bytes: Level,
    samples_bytes_max: Level,
    samples_cut: Level,
    samples_accepted: Level,
    samples_refused: Level,
    clock_ahead: Level,
    objects: Family<KindLabels, Gauge<u64, AtomicU64>>,
    kept_bytes: Family<UsageLabels, Gauge<u64, AtomicU64>>,
    kept_bytes_max: Family<UsageLabels, Gauge<u64, AtomicU64>>,
}

fn buckets() -> Histogram {
    Histogram::new(exponential_buckets(0.001, 2.5, 11))
}

impl Metrics {
    pub(crate) fn new() -> Metrics {
        let mut registry = Registry::with_prefix("rscaler");
        let requests = Family::default();
        // Manual (counter): The labels are `method`, `route` and `status`.
        registry.register("api_requests", "Requests answered, by route and status", requests.clone());
        let seconds = Family::<_, _, fn() -> _>::new_with_constructor(buckets);
        // Manual: This is a histogram with the label `route`.
        registry.register("api_request_seconds", "Time until an answer began", seconds.clone());
        let left_out = Counter::default();
        // Manual (counter): They arrived by remote write.
        registry.register(
            "remote_write_left_out",
            "Samples of push counters that were sent to this peer, but not stored",
            left_out.clone(),
        );
        let objects = Family::default();
        registry.register("objects", "Configuration objects, by kind", objects.clone());
        let kept_bytes = Family::default();
        let kept_bytes_max = Family::default();
        // Manual: The label `what` names the data.
        registry.register(
            "kept_bytes",
            "Stored bytes of data that has a limit: configuration, runs, output, events, remembered requests",
            kept_bytes.clone(),
        );
        registry.register("kept_bytes_max", "Maximum of rscaler_kept_bytes", kept_bytes_max.clone());
        let fleet = FleetMetrics::register(&mut registry);
        let mut level = |name, help| {
            let level = Level::default();
            registry.register(name, help, level.clone());
            level
        };
        let inner = Inner {
            census: Mutex::default(),
            requests,
            seconds,
            left_out,
            fleet,
            objects,
            kept_bytes,
            kept_bytes_max,
            connections: level("api_connections", "Open connections of clients"),
            streams: level("api_streams", "Open streams: watches, followed outputs, backups, puts"),
            is_leader: level("raft_is_leader", "Whether this peer is the leader"),
            has_leader: level("raft_has_leader", "Whether this peer knows a leader"),
            term: level("raft_term", "Raft term"),
            applied: level("raft_applied_index", "The last log entry applied here"),
            sessions: level("peers_alive", "Peers with a live session"),
            peers: level("peers", "Peers that were admitted"),
            open_tasks: level("tasks_open", "Tasks that have not ended"),
            nodes_unassigned: level("nodes_unassigned", "Hosts with an SSH profile that no peer collects"),
            nodes_missing: level(
                "scaling_nodes_missing",
                "Hosts that scaled clusters should have in service and do not",
            ),
            rules_without_data: level(
                "scaling_rules_without_data",
                "Rules of scaling policies that have no data",
            ),
            balancers_failing: level(
                "scaling_balancers_failing",
                "Clusters whose balancers do not take the list of members",
            ),
            series: level("series", "Series of samples"),
            series_max: level("series_max", "Maximum number of series"),
            // Manual: It covers their names and their newest samples.
            series_memory: level("series_memory_bytes", "Memory used by series, as counted for its limit"),
            series_memory_max: level("series_memory_max_bytes", "Maximum memory for all series"),
            // Manual: The newest samples of a series are its *head*. With more than 50,000 series, the metrics of heads and blocks are
            // updated only every five minutes.
            series_heads: level("series_head_bytes", "Memory that the newest samples take on this peer"),
            // Manual: This list and that of `rscaler_storage_catalog_bytes` form the index of blocks.
            series_index: level("series_index_bytes", "Memory in which the series list their blocks"),
            series_index_reserved: level(
                "series_index_reserved_bytes",
                "Memory that both lists of blocks will take once the retention is full",
            ),
            series_index_max: level(
                "series_index_max_bytes",
                "Maximum of rscaler_series_index_reserved_bytes",
            ),
            series_blocks: level("series_blocks", "Stored blocks of samples"),
            series_block_bytes: level("series_block_bytes", "Bytes of the stored blocks of samples"),
            series_blocks_obsolete: level("series_blocks_obsolete", "Blocks that wait to be deleted"),
            series_sealing: level("series_sealing", "Full heads whose blocks are not stored yet"),
            // Manual: This number has no quota.
            series_watched: level("series_watched", "Series that triggers read, once for each trigger"),
            // Manual: A peer that catches up from a Raft snapshot briefly holds its data twice.
            resident_memory: level("resident_memory_bytes", "All memory that this peer takes"),
            series_open_samples: level("series_open_samples", "Samples that are not in a stored block yet"),
            series_former: level("series_former", "Series of hosts that were removed or have moved"),
            series_given_way: level(
                "series_given_way",
                "Ended series, such as those of former hosts, that were deleted to make room for new ones, since the control plane was created",
            ),
            samples_bytes: level(
                "samples_bytes",
                "Disk space of the samples, as counted for the setting keep_bytes",
            ),
            samples_bytes_max: level("samples_bytes_max", "The setting keep_bytes; 0 if there is no limit"),
            samples_cut: level(
                "samples_cut_timestamp_seconds",
                "The time before which keep_bytes has deleted samples; 0 while it does not shorten the retention",
            ),
            samples_accepted: level(
                "samples_accepted",
                "Samples accepted since the control plane was created",
            ),
            samples_refused: level("samples_refused", "Samples refused since the control plane was created"),
            clock_ahead: level(
                "clock_ahead_seconds",
                "How far this peer's wall clock is ahead of the control plane's; 0 while they agree",
            ),
            registry: Mutex::new(registry),
        };
        Metrics { inner: Arc::new(inner) }
    }

    /// Registers further metrics of the peer.
    pub fn register(&self, add: impl FnOnce(&mut Registry)) {
        add(&mut self.inner.registry.lock());
    }

    pub(crate) fn answered(&self, method: &str, route: &str, status: u16, took: Duration) {
        let labels = RequestLabels { method: method.to_string(), route: route.to_string(), status };
        self.inner.requests.get_or_create(&labels).inc();
        self.inner
            .seconds
            .get_or_create(&RouteLabels { route: route.to_string() })
            .observe(took.as_secs_f64());
    }

    pub(crate) fn left_out(&self, samples: u32) {
        self.inner.left_out.inc_by(samples.into());
    }

    pub(crate) fn connections(&self, change: i64) {
        self.inner.connections.inc_by(change);
    }

    pub(crate) fn streams(&self, change: i64) {
        self.inner.streams.inc_by(change);
    }

    /// Returns all metrics in the OpenMetrics text format, with the present values of the control plane.
    pub fn render(&self, handle: &Handle) -> String {
        let inner = &self.inner;
        let leadership = *handle.leadership().borrow();
        inner.is_leader.set(i64::from(leadership.is_local()));
        inner.has_leader.set(i64::from(leadership.leader.is_some()));
        inner.term.set(saturate(leadership.term));
        inner.applied.set(saturate(handle.applied()));
        handle.read(|state| {
            inner.sessions.set(saturate(state.sessions().count()));
            inner.peers.set(saturate(state.peers().count()));
            inner.open_tasks.set(saturate(state.open_tasks().count()));
            for kind in Kind::ALL {
                let labels = KindLabels { kind: kind.as_str().to_string() };
                inner.objects.get_or_create(&labels).set(state.objects_of(kind).count() as u64);
            }
            for usage in state.usage() {
                let labels = UsageLabels { what: usage.what };
                inner.kept_bytes.get_or_create(&labels).set(usage.bytes);
                inner.kept_bytes_max.get_or_create(&labels).set(usage.bytes_max);
            }
            let unassigned = state
                .objects_of(Kind::Node)
                .filter(|(name, _)| {
                    state.node(name).is_some_and(|node| node.ssh_profile.is_some())
                        && state.assignment(name).is_none()
                })
                .count();
            inner.series_max.set(saturate(state.series().quotas().all));
            inner.series_index_reserved.set(saturate(state.series().index_reserved_bytes()));
            inner.series_watched.set(saturate(state.watched_series()));
            inner.nodes_unassigned.set(saturate(unassigned));
            let missing = state.objects_of(Kind::Cluster).filter_map(|(cluster, _)| {
                Some(state.scaling(cluster)?.desired.saturating_sub(state.size_of(cluster).serving))
            });
            inner.nodes_missing.set(missing.map(i64::from).sum());
            let verdicts =
                state.objects_of(Kind::Cluster).filter_map(|(cluster, _)| state.scaling_verdict(cluster));
            let without_data = verdicts
                .flat_map(|(verdict, _)| verdict.wants)
                .filter(|want| *want == rscaler_model::Want::NoData);
            inner.rules_without_data.set(saturate(without_data.count()));
            let failures =
                state.objects_of(Kind::Cluster).filter_map(|(cluster, _)| state.balancing_failure(cluster));
            inner.balancers_failing.set(saturate(failures.count()));
            inner.clock_ahead.set(state.clock_error(leadership.local).unwrap_or(0) / 1000);
        });
        handle.read(|state| inner.fleet.update(state));
        let (series, _) = handle.read(|state| state.series().begin_status());
        let Census { status: counted, used, .. } = Census::recent(&inner.census, handle, &series);
        inner.series.set(saturate(series.series));
        inner.series_memory.set(saturate(series.memory_bytes));
        inner.series_memory_max.set(saturate(handle.read(|state| state.series().memory_max())));
        inner.series_blocks.set(saturate(counted.blocks));
        inner.series_block_bytes.set(saturate(counted.block_bytes));
        inner.series_blocks_obsolete.set(saturate(series.deletions));
        inner.series_sealing.set(saturate(series.sealing));
        inner.resident_memory.set(saturate(rscaler_util::memory::resident().unwrap_or(0)));
        inner.series_open_samples.set(saturate(series.open_samples));
        inner.series_heads.set(saturate(counted.head_bytes));
        inner.series_index.set(saturate(used.index_bytes()));
        inner.series_index_max.set(saturate(handle.read(|state| state.series().index_max())));
        let usage = crate::sample_usage::sample_usage(handle, &used);
        inner.series_former.set(saturate(usage.former_series));
        inner.series_given_way.set(saturate(usage.given_way));
        inner.samples_bytes.set(saturate(usage.bytes));
        inner.samples_bytes_max.set(saturate(usage.bytes_max.unwrap_or(0)));
        inner.samples_cut.set(usage.cut_before.map_or(0, |before| before.0.0 / 1000));
        inner.samples_accepted.set(saturate(series.accepted));
        inner.samples_refused.set(saturate(series.refused.total()));
        let mut text = String::new();
        if prometheus_client::encoding::text::encode(&mut text, &inner.registry.lock()).is_err() {
            text.clear();
            let _ = writeln!(text, "# EOF");
        }
        text
    }
}

/// Converts a number to the type of a gauge. A number that is too large becomes the largest value.
fn saturate(number: impl TryInto<i64>) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}
