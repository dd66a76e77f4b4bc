//! Reports the CPU and memory of the units and containers that use the most.
//!
//! A cgroup that has series keeps them until another cgroup needs its slot, so that `rate` has series without gaps to work with.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use rscaler_util::shell;

use super::budget::{NameBudget, uses_much};
use super::containers::{ContainerNames, Owner};
use super::{CGROUP_CPU, CGROUP_MEMORY, columns};
use crate::history::{MINUTE_MS, StoredSeries};
use crate::output::number;
use crate::samples::Samples;

/// At most this many cgroups have series.
pub(super) const SHOWN_MAX: usize = 36;
/// This many top consumers of CPU, and as many of memory, are the leaders. They may replace other cgroups that have series.
const LEADERS: usize = 5;
/// Leaders replace at most this many cgroups in one run of `look.sh`.
const REPLACED_MAX: usize = 2;
/// A cgroup that uses less than these minimums is not a leader, because the ranking of such small values is noise.
const LEADER_CORES_MIN: f64 = 0.01;
const LEADER_BYTES_MIN: f64 = 16.0 * 1024.0 * 1024.0;
/// For how long the series of a cgroup continue after it is gone, because a unit has no cgroup while it restarts.
const LINGER_MS: i64 = 5 * MINUTE_MS;
const CONTAINER: &str = "container/";
const UNIT: &str = "unit/";

#[derive(Default, Debug)]
pub(super) struct Cgroups {
    /// All known cgroups, keyed by `KIND/NAME`.
    all: BTreeMap<String, Cgroup>,
    pub(super) containers: ContainerNames,
    names: NameBudget<60>,
}

#[derive(Default, Debug)]
struct Cgroup {
    is_shown: bool,
    /// The time of the last scan that found this cgroup. The next field is the time of the last scan in which it was a leader.
    seen_ms: i64,
    led_ms: i64,
    scans: u32,
    cores: f64,
    bytes: Option<f64>,
    /// The value of the cgroup's CPU counter.
    seconds: f64,
    /// What the host has reported in the last two scans, the newer first.
    measured: [f64; 2],
    source: Source,
}

#[derive(Default, Debug)]
enum Source {
    #[default]
    Unknown,
    /// The kernel counts the CPU time in this file, which each reading prints.
    File(String),
    /// The CPU times of the cgroup's processes are added up at each scan. Between scans, the counter grows at the measured rate. It has
    /// been advanced up to `counted_ms`.
    Processes { counted_ms: i64 },
}

/// A line `G` of `look.sh`.
struct Line<'a> {
    hierarchy: &'a str,
    seconds: f64,
    bytes: Option<f64>,
    path: &'a str,
}

impl Line<'_> {
    fn parse(line: &str) -> Option<Line<'_>> {
        let [hierarchy, time, bytes, path] = columns(line.strip_prefix("G ")?)?;
        let bytes = number(bytes).filter(|bytes| *bytes >= 0.0);
        Some(Line { hierarchy, seconds: as_seconds(number(time)?), bytes, path })
    }
}

/// Converts to seconds and rounds down to hundredths, which take less room in the store.
fn as_seconds(microseconds: f64) -> f64 {
    (microseconds / 1e4).floor() / 100.0
}

impl Cgroup {
    fn scan(&mut self, line: &Line<'_>, elapsed: Option<f64>, is_first: bool, now_ms: i64) {
        let mut gained = match line.seconds - self.measured[0] {
            _ if self.scans == 0 && is_first => 0.0,
            gained if gained < 0.0 => line.seconds,
            gained => gained,
        };
        match (line.hierarchy, &mut self.source) {
            ("-", Source::Processes { .. }) => {
                // The sum can drop. This happens when a process leaves the cgroup, and for one scan if a process has ended but its time is
                // not yet added to its parent's.
                let [last, earlier] = self.measured;
                gained =
                    (line.seconds - if line.seconds >= earlier { last.max(earlier) } else { last }).max(0.0);
            }
            ("-", source) if self.seconds > 0.0 => {
                gained = 0.0;
                *source = Source::Processes { counted_ms: self.seen_ms.max(now_ms - LINGER_MS) };
            }
            ("-", source) => {
                self.seconds = line.seconds;
                *source = Source::Processes { counted_ms: now_ms };
            }
            (hierarchy, source) => {
                let name = if hierarchy == "cpuacct" { "cpuacct.usage" } else { "cpu.stat" };
                let parts = [hierarchy, "/", line.path, "/", name];
                if !matches!(source, Source::File(file) if is_made_of(file, &parts)) {
                    *source = Source::File(parts.concat());
                }
                self.seconds = line.seconds;
            }
        }
        self.cores = elapsed.map_or(0.0, |elapsed| gained / elapsed);
        self.measured = [line.seconds, self.measured[0]];
        self.bytes = line.bytes;
        self.seen_ms = now_ms;
        self.scans = self.scans.saturating_add(1);
    }

    /// Returns the value of the CPU counter. After a failover it returns `None` until a second scan has shown how fast the stored value
    /// grows.
    fn seconds_at(&mut self, now_ms: i64) -> Option<f64> {
        if let Source::Processes { counted_ms } = &mut self.source {
            if self.scans == 1 && *counted_ms < self.seen_ms {
                return None;
            }
            self.seconds += self.cores * (now_ms - *counted_ms).clamp(0, 2 * LINGER_MS) as f64 / 1e3;
            *counted_ms = now_ms;
        }
        Some((self.seconds * 100.0).round() / 100.0)
    }

    fn uses_much(&self) -> bool {
        uses_much(self.cores, self.bytes.unwrap_or_default())
    }
}

fn is_made_of(text: &str, parts: &[&str]) -> bool {
    parts.iter().try_fold(text, |rest, part| rest.strip_prefix(part)) == Some("")
}

impl Cgroups {
    pub(super) fn restore(&mut self, series: &StoredSeries, (at_ms, seconds): (i64, f64)) {
        let key = format!("{}/{}", series.labels.get("kind"), series.labels.get("name"));
        self.names.admits(&key, true, at_ms);
        let is_shown = series.is_live && self.shown().count() < SHOWN_MAX;
        self.all.insert(key, Cgroup { is_shown, seen_ms: at_ms, seconds, ..Cgroup::default() });
    }

    fn shown(&self) -> impl Iterator<Item = (&String, &Cgroup)> {
        self.all.iter().filter(|(_, cgroup)| cgroup.is_shown)
    }

    /// Updates the cgroups from a scan. `names` is the output of `names.sh`, if that has run. `elapsed` is the seconds since the last
    /// scan.
    pub(super) fn scan(&mut self, text: &str, names: Option<&str>, elapsed: Option<f64>, now_ms: i64) {
        let lines = text.lines().filter_map(Line::parse);
        let owned = lines.filter_map(|line| Some((Owner::of(line.path)?, line)));
        if let Some(names) = names {
            let ids =
                owned.clone().filter_map(|pair| if let Owner::Id(id) = pair.0 { Some(id) } else { None });
            self.containers.learn(names, ids, now_ms);
        }
        let mut key = String::new();
        for (owner, line) in owned {
            let (kind, name) = match owner {
                Owner::Unit(name) => (UNIT, Some(name)),
                Owner::Named(name) => (CONTAINER, Some(name)),
                Owner::Id(id) => (CONTAINER, self.containers.of(id)),
            };
            let Some(name) = name else { continue };
            key.clear();
            key.extend([kind, name]);
            if !self.all.contains_key(&key) {
                self.all.insert(key.clone(), Cgroup::default());
            }
            // Only the first cgroup with a name counts in each scan. Two users may have containers of the same name.
            if let Some(cgroup) =
                self.all.get_mut(&key).filter(|cgroup| cgroup.scans == 0 || cgroup.seen_ms != now_ms)
            {
                cgroup.scan(&line, elapsed, elapsed.is_none() || kind == CONTAINER, now_ms);
            }
        }
        self.all.retain(|_, cgroup| {
            cgroup.seen_ms == now_ms || cgroup.is_shown && now_ms - cgroup.seen_ms < LINGER_MS
        });
        for gone in self.all.values_mut().filter(|cgroup| cgroup.seen_ms != now_ms) {
            gone.cores = 0.0;
            gone.bytes = Some(0.0);
            gone.measured = [0.0; 2];
        }
        self.choose(elapsed.is_none(), now_ms);
    }

    fn choose(&mut self, is_first: bool, now_ms: i64) {
        let mut ranked: Vec<_> = self.all.iter_mut().collect();
        ranked.sort_by(|(_, one), (_, other)| most_bytes_first(one, other));
        for (_, leader) in
            ranked.iter_mut().take(LEADERS).filter(|(_, cgroup)| cgroup.bytes >= Some(LEADER_BYTES_MIN))
        {
            leader.led_ms = now_ms;
        }
        ranked.sort_by(|(_, one), (_, other)| other.cores.total_cmp(&one.cores));
        for (_, leader) in
            ranked.iter_mut().take(LEADERS).filter(|(_, cgroup)| cgroup.cores >= LEADER_CORES_MIN)
        {
            leader.led_ms = now_ms;
        }
        // The leaders come first, and the best candidates for replacement come last.
        ranked.sort_by(|(_, one), (_, other)| {
            let by_cores =
                if one.led_ms == now_ms { other.cores.total_cmp(&one.cores) } else { Ordering::Equal };
            other.led_ms.cmp(&one.led_ms).then(by_cores).then(most_bytes_first(one, other))
        });
        let mut shown = ranked.iter().filter(|(_, cgroup)| cgroup.is_shown).count();
        let mut replaced = 0;
        for at in 0..ranked.len() {
            let (key, cgroup) = &ranked[at];
            // A new container need not wait for a second scan, because it already existed at the scan that led to the query for its
            // name.
            let has_lasted = is_first || cgroup.scans > 1 || key.starts_with(CONTAINER) || cgroup.uses_much();
            let may_replace = cgroup.led_ms == now_ms && replaced < REPLACED_MAX;
            let is_wanted = cgroup.is_shown || has_lasted && (shown < SHOWN_MAX || may_replace);
            if !is_wanted {
                continue;
            }
            // This also records that the name is still in use, so it is called for the cgroups that are shown already, too.
            let is_admitted = self.names.admits(key, cgroup.uses_much(), now_ms);
            if !is_admitted || cgroup.is_shown {
                continue;
            }
            if shown < SHOWN_MAX {
                shown += 1;
            } else if let Some((_, last)) = ranked.iter_mut().rfind(|(_, cgroup)| cgroup.is_shown) {
                last.is_shown = false;
                replaced += 1;
            }
            ranked[at].1.is_shown = true;
        }
    }

    /// Shell code that prints the CPU times of the cgroups that have series.
    pub(super) fn commands(&self, script: &mut String) {
        let mut files = self.shown().filter_map(|(_, cgroup)| match &cgroup.source {
            Source::File(file) => Some(file),
            _ => None,
        });
        let Some(first) = files.next() else { return };
        script.push_str("section cgroups\n(cd sys/fs/cgroup && exec grep -H -m 1 . --");
        for file in [first].into_iter().chain(files) {
            script.extend([" ", &shell::quote(file)]);
        }
        script.push_str(")\n");
    }

    /// Updates the CPU times from the output of [`Cgroups::commands`], which prints the files in the order of the cgroups.
    pub(super) fn update(&mut self, text: &str) {
        let mut lines = text.lines().filter_map(|line| line.rsplit_once(':')).peekable();
        for cgroup in self.all.values_mut() {
            let Source::File(file) = &cgroup.source else { continue };
            if let Some((_, time)) = lines.next_if(|(path, _)| path == file) {
                let microseconds = match time.strip_prefix("usage_usec ") {
                    Some(microseconds) => number(microseconds),
                    None => number(time).map(|nanoseconds| (nanoseconds / 1e3).round()),
                };
                cgroup.seconds = microseconds.map_or(cgroup.seconds, as_seconds);
            }
        }
    }

    pub(super) fn report(&mut self, now_ms: i64, samples: &mut Samples<'_>) {
        for (key, cgroup) in self.all.iter_mut().filter(|(_, cgroup)| cgroup.is_shown) {
            let (kind, name) = key.split_once('/').unwrap_or_default();
            let labels = [("kind", kind), ("name", name)];
            samples.add(CGROUP_CPU, &labels, cgroup.seconds_at(now_ms));
            samples.add(CGROUP_MEMORY, &labels, cgroup.bytes);
        }
    }
}

fn most_bytes_first(one: &Cgroup, other: &Cgroup) -> Ordering {
    other.bytes.partial_cmp(&one.bytes).unwrap_or(Ordering::Equal)
}
