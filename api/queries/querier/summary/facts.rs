//! Fills the columns about a host's system and updates from its last reading, however old that is.

use std::collections::BTreeSet;

use rscaler_promql::StorageError;
use rscaler_types::SummaryCell;

use super::cells::{self, Column};
use super::hosts::Host;
use super::last_reading::{LastReading, not_read_for};
use super::series::{ByHost, Reader, Series};
use crate::{LOOKBACK_MS, Querier};

const KERNEL: Column = Column::of_texts("kernel", "Kernel");
const SYSTEM: Column = Column::of_texts("system", "System");
const PROCESSORS: Column = Column::of_numbers("processors", "Processors", "count");
const RAM: Column = Column::of_numbers("ram", "RAM", "bytes");
const UPTIME: Column = Column::of_numbers("uptime", "Uptime", "seconds");
pub(super) const SYSTEM_COLUMNS: [Column; 5] = [KERNEL, SYSTEM, PROCESSORS, RAM, UPTIME];

const SECURITY_UPDATES: Column = Column::of_numbers("security-updates", "Security updates", "count");
const UPDATES: Column = Column::of_numbers("all-updates", "All updates", "count");
const REBOOT: Column = Column::of_texts("needs-reboot", "Needs reboot");
pub(super) const UPDATE_COLUMNS: [Column; 3] = [SECURITY_UPDATES, UPDATES, REBOOT];

pub(super) const SOURCE_OF_UPDATES: &str =
    "Updates are known only for the hosts that the pack `updates` reads.";

pub(super) fn fill_system(querier: &Querier, hosts: &mut [Host], now_ms: i64) -> Result<(), StorageError> {
    let mut facts = Facts { querier, hosts, now_ms };
    facts.of_labels(KERNEL, "node_uname_info", |all| cells::text(all[0].labels.get("release")))?;
    facts.of_labels(SYSTEM, "node_os_info", |all| match all[0].labels.get("pretty_name") {
        "" => cells::text(all[0].labels.get("name")),
        name => cells::text(name),
    })?;
    facts.of_labels(PROCESSORS, r#"node_cpu_seconds_total{mode="idle"}"#, |all| {
        count(BTreeSet::from_iter(all.iter().map(|series| series.labels.get("cpu"))).len() as f64)
    })?;
    facts.of_value(RAM, "node_memory_MemTotal_bytes", |_, bytes| {
        cells::number(bytes, format!("{:.1} GiB", bytes / f64::from(1 << 30)))
    })?;
    facts.of_value(UPTIME, "node_boot_time_seconds", |time, booted| {
        cells::duration(time.saturating_sub((booted * 1000.0) as i64).max(0))
    })?;
    for host in hosts.iter_mut().filter(|host| !host.cells.contains_key(KERNEL.name)) {
        let note = Some("no `linux` counter or node exporter has read it".to_string());
        host.set(KERNEL, SummaryCell { note, ..SummaryCell::default() });
    }
    Ok(())
}

pub(super) fn fill_updates(querier: &Querier, hosts: &mut [Host], now_ms: i64) -> Result<(), StorageError> {
    let mut facts = Facts { querier, hosts, now_ms };
    facts.of_value(SECURITY_UPDATES, "node_security_updates_pending", |_, pending| count(pending))?;
    facts.of_value(UPDATES, "node_updates_pending", |_, pending| count(pending))?;
    facts.of_value(REBOOT, "node_reboot_required", |_, flag| {
        cells::text(if flag > 0.0 { "yes" } else { "no" })
    })
}

fn count(count: f64) -> SummaryCell {
    cells::number(count, count.to_string())
}

struct Facts<'a> {
    querier: &'a Querier,
    hosts: &'a mut [Host],
    now_ms: i64,
}

impl Facts<'_> {
    fn of_labels(
        &mut self,
        column: Column,
        selector: &str,
        cell: fn(&[&Series]) -> SummaryCell,
    ) -> Result<(), StorageError> {
        self.fill(column, selector, &mut |reading| Ok(Some(cell(&reading.series))))
    }

    /// Builds a cell by calling `cell` with the time and the value of the last sample.
    fn of_value(
        &mut self,
        column: Column,
        selector: &str,
        cell: fn(i64, f64) -> SummaryCell,
    ) -> Result<(), StorageError> {
        let mut reader = Reader::new(self.querier);
        self.fill(column, selector, &mut |reading| {
            let sample = reading.sample(&mut reader)?;
            Ok(sample.filter(|(_, value)| value.is_finite()).map(|(time, value)| cell(time, value)))
        })
    }

    fn fill(
        &mut self,
        column: Column,
        selector: &str,
        cell_of: &mut dyn FnMut(&LastReading<'_>) -> Result<Option<SummaryCell>, StorageError>,
    ) -> Result<(), StorageError> {
        let all = ByHost::select(self.querier, selector, 0..=i64::MAX)?;
        let is_first_of_set = [KERNEL.name, SECURITY_UPDATES.name].contains(&column.name);
        for host in self.hosts.iter_mut() {
            let Some(reading) = LastReading::of(self.querier, all.of(host))? else { continue };
            let Some(mut cell) = cell_of(&reading)? else { continue };
            let age_ms = self.now_ms - reading.time;
            let is_old = reading.value.is_none() || age_ms > LOOKBACK_MS + reading.series[0].part.longer_ms;
            if is_old && is_first_of_set {
                cell.note = Some(not_read_for(age_ms));
            }
            host.set(column, cell);
        }
        Ok(())
    }
}
