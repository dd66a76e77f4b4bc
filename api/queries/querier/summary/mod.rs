//! Summarises each host in a row of cells: its availability in a period, when its disks will be full, and facts about its system.
//!
//! These are not computed with PromQL, because they depend on more than samples (maintenance windows, when a host existed), and because a
//! month of a large fleet is quick to read only as rollups. [`timeline`] and [`forecast`] have the arithmetic, and are pure.

mod availability;
mod cells;
mod disks;
mod facts;
mod forecast;
mod hosts;
mod last_reading;
mod maintenance;
mod periods;
mod series;
mod timeline;

use std::ops::Range;

use rscaler_model::Timestamp;
use rscaler_promql::StorageError;
use rscaler_types::{ColumnSet, NodeSummary, SummaryRow, Time};

use self::hosts::Host;
use crate::Querier;

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
const DAY_MS: i64 = 24 * HOUR_MS;

/// The table of all hosts that `querier` sees. Only the availability depends on `period`. Times are in ms since the Unix epoch.
///
/// # Errors
/// If there are too many hosts or series, the time is up, or the store fails.
pub fn of_hosts(
    querier: &Querier,
    sets: &[ColumnSet],
    period: &Range<i64>,
    now_ms: i64,
) -> Result<NodeSummary, StorageError> {
    let removed_since = sets.contains(&ColumnSet::Availability).then_some(period.start);
    let mut hosts = hosts::visible(querier, removed_since)?;
    let mut columns = Vec::new();
    let mut notes = Vec::new();
    for set in sets {
        match set {
            ColumnSet::Availability => {
                columns.extend(availability::COLUMNS);
                notes.extend(availability::fill(querier, &mut hosts, period, now_ms)?);
            }
            ColumnSet::Disks => {
                columns.extend(disks::COLUMNS);
                notes.push(disks::METHOD.to_string());
                disks::fill(querier, &mut hosts, now_ms)?;
            }
            ColumnSet::System => {
                columns.extend(facts::SYSTEM_COLUMNS);
                facts::fill_system(querier, &mut hosts, now_ms)?;
            }
            ColumnSet::Updates => {
                columns.extend(facts::UPDATE_COLUMNS);
                notes.push(facts::SOURCE_OF_UPDATES.to_string());
                facts::fill_updates(querier, &mut hosts, now_ms)?;
            }
        }
    }
    Ok(NodeSummary {
        from: Time(Timestamp(period.start)),
        to: Time(Timestamp(period.end)),
        columns: columns.into_iter().map(Into::into).collect(),
        rows: hosts.into_iter().map(row).collect(),
        notes,
    })
}

fn row(host: Host) -> SummaryRow {
    let last = host.last_stay();
    SummaryRow {
        cluster: last.cluster.clone(),
        removed: last.left.map(Time),
        labels: last.labels.clone(),
        node: host.name,
        cells: host.cells,
    }
}
