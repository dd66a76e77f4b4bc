//! Finds out what uses a host's CPU and memory, for the groups `programs` and `cgroups`.
//!
//! A scan of all processes costs more than the rest of a reading. So `look.sh` runs with every fourth reading, and earlier if the host has
//! become more or less busy. The readings in between repeat its gauges, and read only the CPU times of cgroups.

mod budget;
mod cgroups;
mod containers;
mod programs;

#[cfg(test)]
mod usage_test;

use std::sync::LazyLock;

use self::budget::DAY_MS;
use self::cgroups::Cgroups;
use self::programs::Programs;
use crate::history::{MINUTE_MS, StoredSeries};
use crate::output::{Output, number, rows};
use crate::plan::code;
use crate::samples::Samples;

pub(crate) const PROGRAM_CPU: &str = "program_cpu_cores";
pub(crate) const PROGRAM_MEMORY: &str = "program_memory_bytes";
pub(crate) const CGROUP_CPU: &str = "cgroup_cpu_seconds_total";
const CGROUP_MEMORY: &str = "cgroup_memory_bytes";

const TICKS_PER_SECOND: f64 = 100.0;
const SCAN_EVERY: u32 = 4;
/// On average, `look.sh` runs at most once in this many readings.
const SCAN_AT_MOST_EVERY: u32 = 3;

static SCAN_SCRIPT: LazyLock<String> = LazyLock::new(|| code(include_str!("look.sh")));
static NAMES: LazyLock<String> = LazyLock::new(|| code(include_str!("names.sh")));

#[derive(Default, Debug)]
pub(crate) struct Usage {
    programs: Programs,
    cgroups: Cgroups,
    /// The last scan, or `None` if it has failed.
    scan: Option<Scan>,
    last_reading: Option<Moment>,
    /// Readings since the last scan.
    skipped: u32,
    /// How many readings would have to pass without a scan to compensate for the scans that ran early.
    debt: u32,
    is_outdated: bool,
}

#[derive(Debug)]
struct Scan {
    moment: Moment,
    uptime: f64,
    /// How many processors were busy since the scan before it.
    cores: Option<f64>,
}

#[derive(Clone, Copy, Debug)]
struct Moment {
    at_ms: i64,
    booted: f64,
    /// The seconds for which all processors together have been busy.
    busy: f64,
}

impl Moment {
    fn of(output: &Output<'_>, at_ms: i64) -> Moment {
        let stat = output.text("proc/stat");
        let ticks = words_after(stat, "cpu").into_iter().flatten().take(3).filter_map(number).sum::<f64>();
        let booted =
            words_after(stat, "btime").and_then(|mut words| number(words.next()?)).unwrap_or_default();
        Moment { at_ms, booted, busy: ticks / TICKS_PER_SECOND }
    }

    fn cores_since(self, before: Moment) -> f64 {
        (self.busy - before.busy) * 1e3 / (self.at_ms - before.at_ms).max(1) as f64
    }
}

/// The other words of the first row that begins with `key`.
fn words_after<'a>(text: &'a str, key: &str) -> Option<impl Iterator<Item = &'a str>> {
    rows(text).find(|(first_word, _)| *first_word == key).map(|(_, words)| words)
}

impl Usage {
    pub(crate) fn restored(stored: &[StoredSeries], now_ms: i64) -> Usage {
        let mut usage = Usage::default();
        for series in stored {
            match series.samples.last().copied().filter(|(at_ms, _)| now_ms - at_ms < DAY_MS) {
                Some(last) if series.is(CGROUP_CPU) => usage.cgroups.restore(series, last),
                Some((at_ms, _)) if series.is(PROGRAM_CPU) || series.is(PROGRAM_MEMORY) => {
                    usage.programs.restore(series, at_ms);
                }
                _ => {}
            }
        }
        usage
    }

    fn is_due(&self, now_ms: i64) -> bool {
        let is_old =
            self.scan.as_ref().is_some_and(|last| !(0..MINUTE_MS).contains(&(now_ms - last.moment.at_ms)));
        self.last_reading.is_none()
            || self.skipped + 1 >= SCAN_EVERY
            || is_old
            || self.is_outdated && self.debt < 2 * SCAN_AT_MOST_EVERY
    }

    pub(crate) fn commands(&self, has_cgroups: bool, now_ms: i64, script: &mut String) {
        if !self.is_due(now_ms) {
            return self.cgroups.commands(script);
        }
        script.push_str(&SCAN_SCRIPT);
        if has_cgroups && self.cgroups.containers.are_due(now_ms) {
            script.push_str(&NAMES);
        }
    }

    pub(crate) fn read(&mut self, output: &Output<'_>, has_cgroups: bool, now_ms: i64) {
        let moment = Moment::of(output, now_ms);
        let last_reading = self.last_reading.replace(moment);
        self.debt = self.debt.saturating_sub(1);
        match output.section("usage") {
            Some(text) => self.scan(text, output.section("containers"), has_cgroups, moment),
            None => {
                self.skipped += 1;
                self.cgroups.update(output.text("cgroups"));
            }
        }
        let cores = last_reading.map(|before| moment.cores_since(before));
        self.is_outdated = self.scan.as_ref().is_some_and(|scan| match scan.cores.zip(cores) {
            Some((then, now)) => (now - then).abs() > 0.25 + 0.2 * then.min(now),
            None => true,
        });
        self.is_outdated |= self.cgroups.containers.has_new;
    }

    fn scan(&mut self, text: &str, names: Option<&str>, has_cgroups: bool, moment: Moment) {
        self.skipped = 0;
        self.debt = (self.debt + SCAN_AT_MOST_EVERY).min(3 * SCAN_AT_MOST_EVERY);
        let before = self.scan.take();
        let Some(uptime) = text.strip_prefix("U ").and_then(|rest| number(rest.split([' ', '\n']).next()?))
        else {
            return;
        };
        // The previous scan is discarded after a reboot. The comparison has a tolerance, because the reported boot time varies by a
        // second.
        let before = before
            .filter(|before| before.uptime < uptime && (before.moment.booted - moment.booted).abs() < 5.0);
        let elapsed = before.as_ref().map(|before| uptime - before.uptime);
        self.programs.scan(text, elapsed, moment.at_ms);
        if has_cgroups {
            self.cgroups.scan(text, names, elapsed, moment.at_ms);
        }
        self.scan =
            Some(Scan { moment, uptime, cores: before.map(|before| moment.cores_since(before.moment)) });
    }

    pub(crate) fn report_programs(&self, samples: &mut Samples<'_>) {
        if self.scan.is_some() {
            self.programs.report(samples);
        }
    }

    pub(crate) fn report_cgroups(&mut self, now_ms: i64, samples: &mut Samples<'_>) {
        if self.scan.is_some() {
            self.cgroups.report(now_ms, samples);
        }
    }
}

/// The first words of a line, and its rest.
fn columns<const N: usize>(line: &str) -> Option<[&str; N]> {
    let mut words = line.splitn(N, ' ');
    let mut columns = [""; N];
    for column in &mut columns {
        *column = words.next()?;
    }
    Some(columns)
}
