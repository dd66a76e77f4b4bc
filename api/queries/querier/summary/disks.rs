//! Finds the disk of each host that will be full first.

use std::collections::{BTreeMap, HashMap};

use rscaler_model::measures;
use rscaler_promql::{Query, StorageError, Value};
use rscaler_types::SummaryCell;

use super::DAY_MS;
use super::cells::{self, Column};
use super::forecast::{DAYS, DAYS_MIN, Days, Forecast, Uncertainty, forecast};
use super::hosts::Host;
use super::last_reading::{LastReading, not_read_for};
use super::series::{ByHost, Reader, Series, failed, for_each_host};
use crate::Querier;

const FULL: Column = Column::of_numbers("days-until-full", "Days until full", "days").ascending();
const MOUNT_POINT: Column = Column::of_texts("mount-point", "Mount point");
const USED: Column = Column::of_numbers("used", "Used", "percent");
pub(super) const COLUMNS: [Column; 3] = [FULL, MOUNT_POINT, USED];

pub(super) const METHOD: &str = "Days until full go by how the fullest moment of each day has grown in the last week, or by faster growth \
    that has lasted for 12 hours. A resize, and a cleanup or a large copy that does not recur, are left out. A first cleanup of a week's \
    growth counts as a weekly one. A disk that lasts for more than a year is not filling.";

/// A disk counts as full from this percentage, which the table shows as 100 %. A file system refuses writes before its last block is
/// used.
const FULL_PERCENT: f64 = 99.5;
const HORIZON_DAYS: f64 = 365.0;
/// A note names at most this many other disks.
const NAMED_MAX: usize = 5;

struct Disk<'a> {
    mount_point: &'a str,
    percent: f64,
    forecast: Forecast,
    uncertainty: Option<Uncertainty>,
}

impl Disk<'_> {
    fn days(&self) -> Option<f64> {
        match self.forecast {
            Forecast::FullIn { days } if days <= HORIZON_DAYS => Some(days),
            _ => None,
        }
    }
}

/// How full the disks of a host are, by mount point.
type Percents = BTreeMap<String, f64>;

pub(super) fn fill(querier: &Querier, hosts: &mut [Host], now_ms: i64) -> Result<(), StorageError> {
    let mounted = mounted(querier, "", now_ms)?;
    let free = ByHost::select(querier, "node_filesystem_avail_bytes", 0..=now_ms)?;
    let sizes = ByHost::select(querier, "node_filesystem_size_bytes", 0..=now_ms)?;
    for_each_host(querier, hosts, &|reader, host| {
        if host.last_stay().left.is_some() {
            return Ok(());
        }
        let free = free.of(host);
        let sizes = sizes.of(host);
        if let Some(percents) = mounted.get(host.name.as_str()) {
            describe(host, disks(reader, percents, &free, &sizes, now_ms)?);
        } else if let Some((read_ms, percents)) = last_mounted(querier, reader, host, &free)? {
            describe(host, disks(reader, &percents, &free, &sizes, read_ms)?);
            if let Some(used) = host.cells.get_mut(USED.name) {
                used.note = Some(not_read_for(now_ms - read_ms));
            }
        } else {
            host.set(FULL, cells::unknown("no disk that can be written has been read"));
        }
        Ok(())
    })?;
    // Sort by usage, because many disks have no forecast in days by which they could be ordered.
    hosts.sort_by(|one, other| percent_used(other).total_cmp(&percent_used(one)));
    Ok(())
}

fn percent_used(host: &Host) -> f64 {
    host.cells.get(USED.name).and_then(|cell| cell.number).unwrap_or_default()
}

/// The disks of each host that fits the `matchers`, which are written as in a selector.
fn mounted(querier: &Querier, matchers: &str, at_ms: i64) -> Result<HashMap<String, Percents>, StorageError> {
    let expression =
        format!("$disk{{{matchers}}} unless on (node, mountpoint) node_filesystem_duplicate{{{matchers}}}");
    let query = Query::parse(&measures::in_condition(&expression)).map_err(failed)?;
    let mut hosts = HashMap::<String, Percents>::new();
    if let Value::Vector(_, disks) = query.instant(querier, at_ms, &querier.options()).map_err(failed)?.value
    {
        for (labels, percent) in disks {
            let own = hosts.entry(labels.get("node").to_string()).or_default();
            own.insert(labels.get("mountpoint").to_string(), percent);
        }
    }
    Ok(hosts)
}

/// The time of the last reading of a host, and the disks that it had then.
fn last_mounted(
    querier: &Querier,
    reader: &mut Reader<'_>,
    host: &Host,
    free: &[&Series],
) -> Result<Option<(i64, Percents)>, StorageError> {
    let Some(reading) = LastReading::of(querier, free.to_vec())? else { return Ok(None) };
    let Some((read_ms, _)) = reading.sample(reader)? else { return Ok(None) };
    let name = host.name.as_str();
    let percents = mounted(querier, &format!("node={name:?}"), read_ms)?.remove(name);
    Ok(percents.map(|percents| (read_ms, percents)))
}

/// The forecasts as of the time `at_ms`.
fn disks<'a>(
    reader: &mut Reader<'_>,
    percents: &'a Percents,
    free: &[&Series],
    sizes: &[&Series],
    at_ms: i64,
) -> Result<Vec<Disk<'a>>, StorageError> {
    let mut disks = Vec::new();
    for (mount_point, &percent) in percents {
        let (forecast, uncertainty) = if percent >= FULL_PERCENT {
            (Forecast::FullIn { days: 0.0 }, None)
        } else {
            let free = read_days(reader, free, mount_point, at_ms)?;
            let size =
                free.may_be_resized().then(|| read_days(reader, sizes, mount_point, at_ms)).transpose()?;
            forecast(&free, size.as_ref())
        };
        disks.push(Disk { mount_point, percent, forecast, uncertainty });
    }
    Ok(disks)
}

fn read_days(
    reader: &mut Reader<'_>,
    all: &[&Series],
    mount_point: &str,
    at_ms: i64,
) -> Result<Days, StorageError> {
    let mut days = Days::until(at_ms);
    for series in all.iter().filter(|series| series.labels.get("mountpoint") == mount_point) {
        days.add(reader.minima(series.part.id, at_ms - DAYS as i64 * DAY_MS..=at_ms)?);
    }
    Ok(days)
}

/// Fills the host's cells for the disk that will be full first, or else for the fullest disk. The note lists the other disks.
fn describe(host: &mut Host, mut disks: Vec<Disk<'_>>) {
    disks.sort_by(|one, other| {
        days_or_infinity(one).total_cmp(&days_or_infinity(other)).then(other.percent.total_cmp(&one.percent))
    });
    let Some((first, others)) = disks.split_first() else { return };
    let of_others = others.iter().filter_map(|disk| match disk.forecast {
        Forecast::TooLittleHistory if first.forecast == disk.forecast => None,
        Forecast::TooLittleHistory => Some(format!("{}: too little history", disk.mount_point)),
        _ => disk.days().map(|days| format!("{}: {} days", disk.mount_point, days_text(days))),
    });
    let is_unproven = first.uncertainty == Some(Uncertainty::NoWholeWeek) && first.days().is_some();
    let unproven = is_unproven.then(|| "unless it is cleaned up weekly".to_string());
    let cleaned = disks.iter().filter(|disk| disk.uncertainty == Some(Uncertainty::OneCleanup));
    let cleaned = cleaned.map(|disk| format!("{}: if its cleanup is weekly", disk.mount_point));
    let mut remarks: Vec<String> = unproven.into_iter().chain(of_others).chain(cleaned).collect();
    if remarks.len() > NAMED_MAX {
        let more = remarks.split_off(NAMED_MAX).len();
        remarks.push(format!("{more} more"));
    }
    let note = (!remarks.is_empty()).then(|| remarks.join("; "));
    let cell = match first.days() {
        Some(days) => SummaryCell { note, ..cells::number((days * 10.0).round() / 10.0, days_text(days)) },
        None if first.forecast == Forecast::TooLittleHistory => {
            cells::unknown(format!("it takes {DAYS_MIN} days of readings"))
        }
        None => SummaryCell { note, ..cells::text("not filling") },
    };
    host.set(FULL, cell);
    host.set(MOUNT_POINT, cells::text(first.mount_point));
    host.set(USED, cells::number((first.percent * 10.0).round() / 10.0, format!("{:.0}%", first.percent)));
}

fn days_or_infinity(disk: &Disk<'_>) -> f64 {
    disk.days().unwrap_or(f64::INFINITY)
}

fn days_text(days: f64) -> String {
    if days < 10.0 { format!("{days:.1}") } else { format!("{days:.0}") }
}
