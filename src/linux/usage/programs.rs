//! The five programs that use the most CPU, and the five with the most memory.

use super::budget::{NameBudget, uses_much};
use super::{PROGRAM_CPU, PROGRAM_MEMORY, TICKS_PER_SECOND, columns};
use crate::history::StoredSeries;
use crate::output::{number, quote};
use crate::samples::Samples;

const SHOWN: usize = 5;
/// The name under which programs with a high usage are summed, once the daily limit of new names is reached.
const OTHERS: &str = "(others)";
/// `look.sh` lists at most this many processes.
const PROCESSES_MAX: usize = 20_000;

#[derive(Default, Debug)]
pub(super) struct Programs {
    /// The CPU time of each process that had used any at the last scan, sorted by PID and start time.
    ticks: Vec<((u32, u64), u64)>,
    by_cpu: Vec<(String, f64)>,
    by_memory: Vec<(String, f64)>,
    names: NameBudget<40>,
}

impl Programs {
    pub(super) fn restore(&mut self, series: &StoredSeries, at_ms: i64) {
        let program = series.labels.get("program");
        if program != OTHERS {
            self.names.admits(program, true, at_ms);
        }
    }

    /// Updates the programs from a scan. `elapsed` is the seconds since the last scan. Without it, the CPU use is unknown.
    pub(super) fn scan(&mut self, text: &str, elapsed: Option<f64>, now_ms: i64) {
        let before = std::mem::take(&mut self.ticks);
        // If the login saw no process last time, there are no earlier CPU times to compare with.
        let elapsed = if before.is_empty() { None } else { elapsed };
        self.ticks.reserve(before.len());
        let mut cores = Vec::new();
        let mut bytes = Vec::new();
        for line in text.lines() {
            if let Some((id, ticks, name)) = line.strip_prefix("P ").and_then(process) {
                self.ticks.push((id, ticks));
                let earlier = match before.binary_search_by_key(&id, |(id, _)| *id) {
                    Ok(at) => before[at].1,
                    Err(_) if before.len() < PROCESSES_MAX => 0,
                    Err(_) => ticks,
                };
                if ticks > earlier
                    && let Some(seconds) = elapsed
                {
                    cores.push((name, (ticks - earlier) as f64 / TICKS_PER_SECOND / seconds));
                }
            } else if let Some([size, name]) = line.strip_prefix("M ").and_then(columns) {
                bytes.extend(number(size).map(|size| (name, size)));
            }
        }
        self.ticks.sort_unstable();
        self.by_memory = self.largest(bytes, |bytes| uses_much(0.0, bytes), now_ms);
        self.by_cpu = self.largest(cores, |cores| uses_much(cores, 0.0), now_ms);
    }

    fn largest(
        &mut self,
        mut values: Vec<(&str, f64)>,
        is_much: fn(f64) -> bool,
        now_ms: i64,
    ) -> Vec<(String, f64)> {
        values.sort_unstable_by_key(|(name, _)| *name);
        values.dedup_by(|next, first| {
            first.1 += if next.0 == first.0 { next.1 } else { 0.0 };
            next.0 == first.0
        });
        values.sort_by(|one, other| other.1.total_cmp(&one.1));
        let mut largest: Vec<(String, f64)> = Vec::with_capacity(SHOWN);
        for (name, value) in values {
            if largest.len() == SHOWN {
                break;
            }
            let name = if name.is_empty() { "?".to_string() } else { quote(name) };
            if self.names.admits(&name, is_much(value), now_ms) {
                largest.push((name, value));
            } else if let Some(others) = largest.iter_mut().find(|(name, _)| name == OTHERS) {
                others.1 += value;
            } else if is_much(value) {
                largest.push((OTHERS.to_string(), value));
            }
        }
        // Sorting by name makes the order of the series change less often.
        largest.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        largest
    }

    pub(super) fn report(&self, samples: &mut Samples<'_>) {
        for (program, bytes) in &self.by_memory {
            samples.add(PROGRAM_MEMORY, &[("program", program)], *bytes);
        }
        for (program, cores) in &self.by_cpu {
            samples.add(PROGRAM_CPU, &[("program", program)], (cores * 1e4).ceil() / 1e4);
        }
    }
}

fn process(line: &str) -> Option<((u32, u64), u64, &str)> {
    let [pid, start, ticks, name] = columns(line)?;
    Some(((pid.parse().ok()?, start.parse().ok()?), ticks.parse().ok()?, name))
}
