//! Finds the disk of each host that will be full first.

use std::collections::{BTreeMap, HashMap};

use rscaler_model::measures;
use rscaler_promql::{Query, StorageError, Value};
use rscaler_types::SummaryCell;

use super::cells::{self, Column};
use super::forecast::{DAYS, DAYS_MIN, Days, Forecast, forecast};
use super::hosts::Host;
use super::series::{ByHost, Reader, Series, failed, for_each_host};
use super::{DAY_MS, HOUR_MS};
use crate::Querier;

const FULL: Column = Column::of_numbers("days-until-full", "Days until full", "days").ascending();
const MOUNT_POINT: Column = Column::of_texts("mount-point", "Mount point");
const USED: Column = Column::of_numbers("used", "Used", "percent");
pub(super) const COLUMNS: [Column; 3] = [FULL, MOUNT_POINT, USED];

pub(super) const METHOD: &str = "Days until full go by how the fullest moment of each day has grown in the last week, or by faster growth \
    that has lasted for 12 hours. A resize, and a cleanup or a large copy that does not recur, are left out. A disk that lasts for more \
    than a year is not filling.";

/// A file system refuses writes while it still has some blocks. From here on, the table shows 100 %.
const FULL_PERCENT: f64 = 99.5;
const HORIZON_DAYS: f64 = 365.0;
/// The most other disks that a note names.
const NAMED_MAX: usize = 5;

struct Disk<'a> {
    mount_point: &'a str,
    percent: f64,
    forecast: Forecast,
}

impl Disk<'_> {
    fn days(&self) -> Option<f64> {
        match self.forecast {
            Forecast::FullIn { days } if days <= HORIZON_DAYS => Some(days),
            _ => None,
        }
    }
}

pub(super) fn fill(querier: &Querier, hosts: &mut [Host], now_ms: i64) -> Result<(), StorageError> {
    let mounted = mounted(querier, now_ms)?;
    let time = now_ms - DAYS as i64 * DAY_MS..=now_ms;
    let free = ByHost::select(querier, "node_filesystem_avail_bytes", time.clone())?;
    let sizes = ByHost::select(querier, "node_filesystem_size_bytes", time.clone())?;
    let read = |reader: &mut Reader<'_>, all: &[&Series], mount_point: &str| {
        let mut days = Days::until(now_ms);
        for series in all.iter().filter(|it| it.labels.get("mountpoint") == mount_point) {
            days.add(reader.read(series.part.id, time.clone(), HOUR_MS)?);
        }
        Ok::<_, StorageError>(days)
    };
    for_each_host(querier, hosts, &|reader, host| {
        if host.last_stay().left.is_some() {
            return Ok(());
        }
        let own = free.of(host);
        let mut disks = Vec::new();
        for (mount_point, &percent) in mounted.get(host.name.as_str()).into_iter().flatten() {
            let free = read(reader, &own, mount_point)?;
            let size =
                free.may_be_resized().then(|| read(reader, &sizes.of(host), mount_point)).transpose()?;
            let forecast = if percent >= FULL_PERCENT {
                Forecast::FullIn { days: 0.0 }
            } else {
                forecast(&free, size.as_ref())
            };
            disks.push(Disk { mount_point, percent, forecast });
        }
        describe(host, disks);
        Ok(())
    })?;
    // This decides among the many disks without a number of days.
    let used = |host: &Host| host.cells.get(USED.name).and_then(|it| it.number).unwrap_or_default();
    hosts.sort_by(|one, other| used(other).total_cmp(&used(one)));
    Ok(())
}

/// How full the disks are now, by host and mount point.
fn mounted(querier: &Querier, now_ms: i64) -> Result<HashMap<String, BTreeMap<String, f64>>, StorageError> {
    let expression = measures::expand("($disk) unless on (node, mountpoint) node_filesystem_duplicate", "");
    let answer = Query::parse(&expression).and_then(|it| it.instant(querier, now_ms, &querier.options()));
    let mut hosts = HashMap::<String, BTreeMap<String, f64>>::new();
    if let Value::Vector(_, disks) = answer.map_err(failed)?.value {
        for (labels, percent) in disks {
            let own = hosts.entry(labels.get("node").to_string()).or_default();
            own.insert(labels.get("mountpoint").to_string(), percent);
        }
    }
    Ok(hosts)
}

/// The cells are about the disk that is full first, or else about the fullest one. The note has the others.
fn describe(host: &mut Host, mut disks: Vec<Disk<'_>>) {
    let days = |disk: &Disk<'_>| disk.days().unwrap_or(f64::INFINITY);
    disks.sort_by(|one, other| days(one).total_cmp(&days(other)).then(other.percent.total_cmp(&one.percent)));
    let Some((first, others)) = disks.split_first() else {
        return host.set(FULL, cells::unknown("its disks have no recent reading"));
    };
    let mut remarks: Vec<String> = others
        .iter()
        .filter_map(|disk| match disk.forecast {
            Forecast::TooLittleHistory if first.forecast == disk.forecast => None,
            Forecast::TooLittleHistory => Some(format!("{}: too little history", disk.mount_point)),
            _ => disk.days().map(|days| format!("{}: {} days", disk.mount_point, days_text(days))),
        })
        .collect();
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

fn days_text(days: f64) -> String {
    if days < 10.0 { format!("{days:.1}") } else { format!("{days:.0}") }
}
