//! Reads counters whose series have labels, and adds what Prometheus would add: the labels `job` and `instance`, and the metric `up`.

pub(super) mod jvm;
mod labelling;
pub(super) mod linux;
pub(super) mod scrape;
pub(super) mod script;
pub(super) mod servers;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use rscaler_command::Command;
use rscaler_labels::{Labels, NAME};
use rscaler_model::{Actor, Counter, FailureKind, MetricFilter, MetricMetadata, Name, Timestamp};
use rscaler_scrape::{Format, Scraped};
use rscaler_series::labelled::read_set;
use rscaler_series::{FUTURE_MS, SERIES_PER_NODE};
use rscaler_ssh::mask::Secrets;
use rscaler_state::State;
use tokio::time::timeout;

use self::labelling::Keys;
use super::endings::{Completeness, find_series};
use super::forward::forward;
use super::plan::{Job, Work};
use super::read_result::{Failure, ReadResult};
use super::ssh::{Reader, Visit};

/// The metrics that describe the reading itself. If an exporter has metrics with these names, they are dropped.
const REPORT: [&str; 4] =
    ["up", "scrape_duration_seconds", "scrape_samples_scraped", "scrape_samples_post_metric_relabeling"];
/// The peer checks for missing metric descriptions when a reading has new series, and otherwise once in this many readings.
const DESCRIBE_EVERY: i64 = 64;
const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(2);
/// If a reading has more samples than this, its keys are not built while the state is locked.
const LOOKED_UP_MAX: usize = 5_000;

/// A reading that has succeeded, at least in part.
struct Exposed {
    scraped: Scraped,
    warning: Option<String>,
    /// Whether the samples have their final `job` and `instance`.
    has_targets: bool,
}

impl Exposed {
    fn whole(scraped: Scraped) -> Exposed {
        Exposed { scraped, warning: None, has_targets: false }
    }

    fn filtered(mut samples: Vec<(Labels, f64)>, warning: Option<String>, filter: &MetricFilter) -> Exposed {
        let scraped = samples.len();
        samples.retain(|(labels, _)| filter.accepts(labels.name()));
        let samples = samples.into_iter().map(|(labels, value)| (labels, value, None)).collect();
        Exposed { warning, ..Exposed::whole(Scraped { samples, scraped, ..Scraped::default() }) }
    }
}

/// Reads what this peer shows at `/metrics`.
pub(super) fn read_own(name: &Name, counter: &Counter, peer: &str, began: Instant, text: &str) -> ReadResult {
    let keep = |metric: &str| counter.filter().is_none_or(|filter| filter.accepts(metric));
    let read = rscaler_scrape::parse(text.as_bytes(), Format::OpenMetrics, &keep, SERIES_PER_NODE)
        .map(Exposed::whole)
        .map_err(|why| Failure::new(FailureKind::Parse, why.to_string()));
    result(name, peer, began, read, &mut Secrets::default())
}

/// Returns the reading that is stored for a peer that is down.
pub(super) fn read_nothing(name: &Name, peer: &str) -> ReadResult {
    let failure = Failure::new(FailureKind::Http, "the peer is down");
    result(name, peer, Instant::now(), Err(failure), &mut Secrets::default())
}

/// Converts the reading of one target into the result that is stored.
fn result(
    counter: &Name,
    instance: &str,
    began: Instant,
    read: Result<Exposed, Failure>,
    secrets: &mut Secrets,
) -> ReadResult {
    result_with(None, counter, instance, began, read, secrets)
}

/// Like `result`, for a reading of a host itself. Most of its series are already stored, so no keys need to be built for them.
fn result_of_host(
    visit: &Visit<'_>,
    job: &Job,
    began: Instant,
    read: Result<Exposed, Failure>,
    secrets: &mut Secrets,
) -> ReadResult {
    let node = visit.node.as_str();
    // Trial readings and remote stores need the full keys of the series, so ids are used only if the reading is just stored.
    let is_only_stored =
        visit.reader.forwarder.as_ref().is_some_and(|forwarder| forwarder.route(&job.counter).is_none());
    let is_small = read.as_ref().is_ok_and(|exposed| exposed.scraped.samples.len() <= LOOKED_UP_MAX);
    if !is_only_stored || !is_small {
        return result(&job.counter, node, began, read, secrets);
    }
    visit.reader.handle.read(|state| result_with(Some(state), &job.counter, node, began, read, secrets))
}

/// Builds the result of a reading. If `state` is given, `instance` is a host, and its stored series are identified by their ids.
fn result_with(
    state: Option<&State>,
    counter: &Name,
    instance: &str,
    began: Instant,
    read: Result<Exposed, Failure>,
    secrets: &mut Secrets,
) -> ReadResult {
    let mut keys = Keys::new(counter, instance);
    let counts =
        read.as_ref().map_or([0; 2], |exposed| [exposed.scraped.scraped, exposed.scraped.samples.len()]);
    let values = [
        f64::from(read.is_ok()),
        began.elapsed().as_millis() as f64 / 1000.0,
        counts[0] as f64,
        counts[1] as f64,
    ];
    let report = REPORT.into_iter().zip(values);
    let report =
        report.filter_map(|(name, value)| keys.measured(&Labels::new([(NAME, name)]), value, None)).collect();
    let Exposed { scraped, warning, has_targets } = match read {
        Ok(exposed) => exposed,
        Err(failure) => return ReadResult { report, ..ReadResult::failed(failure).cleaned(secrets) },
    };
    let mut kept = Vec::with_capacity(scraped.samples.len());
    let mut too_long = 0;
    let stored = state.map(|state| keys.stored(state, counter, instance));
    for sample @ (labels, value, at) in &scraped.samples {
        let one = match stored {
            _ if has_targets => keys.of_own_target(labels, *value, *at),
            Some(stored) => keys.known_or_measured(stored, sample),
            None => keys.measured(labels, *value, *at),
        };
        too_long += usize::from(one.is_none());
        kept.extend(one.filter(|one| !keys.is_one_of(one, &REPORT)));
    }
    let too_long = (too_long > 0).then(|| {
        format!("{too_long} series are left out, because they have more than 4 KiB of labels, or no name: see `drop`")
    });
    let warning = too_long.or(warning).map(|warning| secrets.clean_text(&warning));
    let metadata = scraped.metadata.into_iter().map(Into::into).collect();
    ReadResult { report, metadata, ..ReadResult::new(Ok(kept), warning) }
}

/// Forwards a reading at `place`, and prepares the samples that are kept for the log. It looks up their series, ends the series that the
/// reading lacks, and submits the descriptions of new metrics.
pub(super) async fn settle(reader: &Reader, place: &str, job: &Job, tick: Timestamp, read: &mut ReadResult) {
    let handle = &reader.handle;
    let is_labelled = job.definition.is_labelled();
    if is_labelled {
        forward(reader, place, job, tick, read);
    }
    let completeness = Completeness::of(job, tick, read);
    // Only the warning of a labelled counter always means that series are missing.
    read.is_incomplete |= job.definition.is_labelled();
    let (ended, raw_since) = handle.read(|state| {
        let measured = read.result.iter_mut().flatten().chain(&mut read.report);
        (
            find_series(state, job, (place, tick), measured, |id| completeness.shows_end_of(state, id)),
            state.series().raw_since(),
        )
    });
    read.report.extend(ended);
    let is_untimely = |at: i64| at < raw_since || at > tick.0.saturating_add(FUTURE_MS);
    if read.result.iter().flatten().any(|measured| measured.at.is_some_and(is_untimely)) {
        let why =
            "samples are left out whose own time is older than `keep_raw`, or more than 5 minutes ahead";
        read.warning.get_or_insert_with(|| why.to_string());
    }
    let has_new = read.result.iter().flatten().chain(&read.report).any(|measured| measured.id.is_none());
    let checks_all = tick.0 / job.interval_ms() % DESCRIBE_EVERY == 0;
    if !is_labelled || !has_new && !checks_all {
        return;
    }
    let mut described = std::mem::take(&mut read.metadata);
    if matches!(job.work, Work::Linux(_) | Work::Jvm(_)) {
        // Check for new metrics before submitting anything. Programs start and stop on a busy host, so many readings have a new series,
        // but few have a new metric.
        let metrics = handle.read(|state| metrics_to_describe(state, job, read, checks_all));
        described.extend(metrics.iter().filter_map(|metric| built_in_metadata(metric)));
    }
    handle.read(|state| described.retain(|metadata| state.wants_metadata(&job.counter, &metadata.metric)));
    let describe = async {
        for some in described.chunks(MetricMetadata::AT_ONCE_MAX) {
            let metrics = some.iter().map(MetricMetadata::shortened).collect();
            let command = Command::DescribeMetrics { counter: job.counter.clone(), metrics };
            // If this fails, a later reading tries again.
            let _ = handle.submit(Actor::Peer(handle.local()), command).await;
        }
    };
    let _ = timeout(DESCRIBE_TIMEOUT, describe).await;
}

/// Returns the metrics of a reading whose metadata should be stored in the state. Unless `checks_all` is set, only new series are
/// considered.
fn metrics_to_describe(state: &State, job: &Job, read: &ReadResult, checks_all: bool) -> BTreeSet<String> {
    let measured = read.result.iter().flatten().filter(|measured| checks_all || measured.id.is_none());
    let sets = measured.filter_map(|measured| match measured.own_labels.as_deref() {
        Some(set) => Some(set),
        None => state.series().key(measured.id?)?.own_labels.as_deref(),
    });
    let metrics = sets.map(|set| read_set(set).0);
    metrics.filter(|metric| state.wants_metadata(&job.counter, metric)).map(str::to_string).collect()
}

fn built_in_metadata(metric: &str) -> Option<MetricMetadata> {
    rscaler_linux::metadata(metric)
        .or_else(|| rscaler_mbeans::builtin::metadata(metric))
        .map(MetricMetadata::from)
}
