//! The span of a reading, and the log line at its end.
//!
//! A peer makes thousands of readings a second, so the span exists only while the filter enables `debug` for some target. It then
//! has the level `error`, so that it also labels the lines of other targets, such as `rscaler::ssh`.

use std::time::Duration;

use rscaler_handle::Handle;
use rscaler_model::Name;
use tracing::level_filters::LevelFilter;
use tracing::{Span, debug, error_span, trace};

pub(super) fn host_reading(handle: &Handle, host: &Name, counter: &Name) -> Span {
    if LevelFilter::current() < LevelFilter::DEBUG {
        return Span::none();
    }
    let cluster = handle.read(|state| state.node(host).map(|node| node.cluster.clone()));
    let cluster = cluster.as_ref().map(Name::as_str);
    // The host is logged as both `node` and `host`, because earlier releases used `node` and users' filters may rely on it.
    error_span!("reading", node = %host, %counter, host = host.as_str(), cluster)
}

pub(super) fn cluster_reading(cluster: &Name, counter: &Name) -> Span {
    if LevelFilter::current() < LevelFilter::DEBUG {
        return Span::none();
    }
    error_span!("reading", %cluster, %counter)
}

/// `failure` says why the reading failed, in whole or in part.
pub(super) fn log_end(duration: Duration, values: usize, failure: Option<&str>) {
    let took_ms = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    match failure {
        Some(failure) => debug!(failure, values, took_ms, "reading failed"),
        None => trace!(values, took_ms, "the reading has ended"),
    }
}
