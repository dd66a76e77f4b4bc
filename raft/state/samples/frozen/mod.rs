//! The rules for samples at earlier feature levels. Old logs replay through them, so their results must never change.

use std::collections::BTreeMap;

use super::EXPIRE_INTERVAL;
use super::versioned::{Rules, TODAY};
use crate::State;
use rscaler_decide::watch::Watch;
use rscaler_model::{CheckStatus, CounterSource, Name, level};

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::PAST => &BEFORE_PAST,
        level::PAST..level::MANY_SERIES => &BEFORE_MANY_SERIES,
        level::MANY_SERIES..level::ROLLUPS => &BEFORE_ROLLUPS,
        level::ROLLUPS..level::INCIDENTS => &BEFORE_INCIDENTS,
        level::INCIDENTS..level::OLDEST_SAMPLE => &BEFORE_OLDEST_SAMPLE,
        level::OLDEST_SAMPLE..level::ONE_CHECK => &BEFORE_ONE_CHECK,
        level::ONE_CHECK..level::READING_FACTS => &BEFORE_READING_FACTS,
        _ => &TODAY,
    }
}

/// A reading names the hop that has failed only in its error.
const BEFORE_READING_FACTS: Rules = Rules { failed_hop: hop_in_error, ..TODAY };

/// Each SSH error begins with the `host:port` of the failed hop. Returns `None` if two hops share that address.
fn hop_in_error<'a>(state: &'a State, host: &Name, check: &CheckStatus) -> Option<&'a Name> {
    state.jumps(host).next()?;
    let (_, error) = check.failure.as_ref()?;
    let (address, _) = error.split_once(": ")?;
    let (hostname, port) = address.rsplit_once(':')?;
    let failed = (hostname.trim_matches(['[', ']']).to_string(), port.parse::<u16>().ok()?);
    let path = state.host_path(host)?;
    let mut matching = path.0.iter().rev().enumerate().filter(|(_, hop)| **hop == failed);
    let (distance, _) = matching.next()?;
    if matching.next().is_some() {
        return None;
    }
    state.jumps(host).nth(distance.checked_sub(1)?)
}

/// The state does not store when an outage of SSH began, which marker has ended a series, or when samples were deleted.
const BEFORE_ONE_CHECK: Rules = Rules {
    note_check: |_, _, _, _, _| {},
    record_marker: |_, _, _| {},
    record_deletion: |_, _| {},
    ..BEFORE_READING_FACTS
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
