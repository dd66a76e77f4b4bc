//! The rules for samples at earlier feature levels. Old logs replay through them, so their results must never change.

use std::collections::BTreeMap;

use super::EXPIRE_INTERVAL;
use super::versioned::{Rules, TODAY};
use rscaler_decide::watch::Watch;
use rscaler_model::{CounterSource, level};

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::PAST => &BEFORE_PAST,
        level::PAST..level::MANY_SERIES => &BEFORE_MANY_SERIES,
        level::MANY_SERIES..level::ROLLUPS => &BEFORE_ROLLUPS,
        level::ROLLUPS..level::INCIDENTS => &BEFORE_INCIDENTS,
        level::INCIDENTS..level::OLDEST_SAMPLE => &BEFORE_OLDEST_SAMPLE,
        level::OLDEST_SAMPLE..level::ONE_CHECK => &BEFORE_ONE_CHECK,
        _ => &TODAY,
    }
}

/// The state does not store when an outage of SSH began, which marker has ended a series, or when samples were deleted.
const BEFORE_ONE_CHECK: Rules = Rules {
    note_check: |_, _, _, _, _| {},
    record_marker: |_, _, _| {},
    record_deletion: |_, _| {},
    ..TODAY
};

/// A longer retention never reaches into the past.
const BEFORE_OLDEST_SAMPLE: Rules = Rules { track_oldest_sample: |_| {}, ..BEFORE_ONE_CHECK };

/// Counters also measure nodes without an SSH profile, and samples expire at one pace. A series that ends leaves its place in a watch.
const BEFORE_INCIDENTS: Rules = Rules {
    measures: |_, counter, node| counter.is_measured_on(node),
    expire_interval: |_| EXPIRE_INTERVAL,
    end_in_watches: |state, gone| state.notify_watches(gone, Watch::end_series),
    ..BEFORE_OLDEST_SAMPLE
};

/// Rollups and quotas have no settings, no series outlives its counter, and pushed samples belong to nodes.
const BEFORE_ROLLUPS: Rules = Rules {
    pass_on_settings: |_| {},
    deleted_counters: |_| Vec::new(),
    accepts_cluster_samples: |_, source| matches!(source, CounterSource::Record(_)),
    ..BEFORE_INCIDENTS
};

/// The number of series is strictly limited by the default quotas, which are lower than the limits of later levels.
const BEFORE_MANY_SERIES: Rules =
    Rules { series_rules: |_, _, _| rscaler_series::Rules::First, ..BEFORE_ROLLUPS };

/// The samples of a node are deleted with it.
const BEFORE_PAST: Rules = Rules { keep_former_nodes: |_, _, _| BTreeMap::new(), ..BEFORE_MANY_SERIES };
