//! The processes of named programs, under the names of process-exporter.

use std::collections::HashMap;

use rscaler_labels::{Labels, NAME};

use crate::Reading;
use crate::output::{Output, number, rows};
use crate::plan::words;
use crate::samples::Samples;

const CPU: &str = "namedprocess_namegroup_cpu_seconds_total";
const MODES: [&str; 2] = ["user", "system"];
/// The kernel keeps this many bytes of a program's name.
const NAME_BYTES: usize = 15;
const TICKS_PER_SECOND: f64 = 100.0;

/// One process of a program.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Process {
    program: String,
    /// The PID and the start time of the process. Both are needed because PIDs are reused.
    id: (u64, u64),
    /// The CPU seconds that the process has used in each of the [`MODES`].
    seconds: [f64; 2],
}

impl Process {
    /// The CPU time that the process has used in a mode since the reading `before`. For a new process, that is all of its time.
    fn seconds_since(&self, before: &HashMap<(u64, u64), [f64; 2]>, mode: usize) -> f64 {
        let earlier = before.get(&self.id).map_or(0.0, |seconds| seconds[mode]);
        (self.seconds[mode] - earlier).max(0.0)
    }
}

fn as_kept(program: &str) -> &str {
    &program[..program.floor_char_boundary(NAME_BYTES)]
}

/// Returns the shell code that prints `/proc/PID/stat` for these programs. It uses `cat`, which continues if a process has ended.
pub(crate) fn commands(programs: &[String]) -> String {
    if programs.is_empty() {
        return String::new();
    }
    let patterns =
        words(programs.iter().flat_map(|program| ["-e".to_string(), format!(" ({}) ", as_kept(program))]));
    // The `gzip` that compresses this output must not be counted. It is recognised by its parent process.
    let has_gzip = programs.iter().any(|program| program == "gzip");
    let but_own = if has_gzip { r#" | grep -v " (gzip) . $parent ""# } else { "" };
    format!(
        "read -r _ _ _ parent _ </proc/self/stat\n\
         section page; grep -m 1 KernelPageSize /proc/self/smaps\n\
         [ -r proc/1/stat ] || section named/hidden\n\
         section named; cat proc/[0-9]*/stat | grep -F {patterns}{but_own}\n"
    )
}

pub(crate) fn parse(output: &Output<'_>, programs: &[String], samples: &mut Samples<'_>) {
    let is_hidden = output.section("named/hidden").is_some();
    if is_hidden {
        samples.warn(
            "the login sees only its own processes: add it to the group of the option `gid=` of /proc, and run `rscaler test-connection HOST`".into(),
        );
    }
    let page_bytes = number_after(output.text("page"), "KernelPageSize:").unwrap_or(4.0) * 1024.0;
    let booted = number_after(output.text("proc/stat"), "btime");
    let all: Vec<_> = output.text("named").lines().filter_map(Stat::parse).collect();
    for program in programs {
        let own: Vec<_> =
            all.iter().filter(|process| process.name == as_kept(program) && !process.is_zombie).collect();
        // If other users' processes are hidden, a count of 0 could be wrong, because the program may run as another user.
        if is_hidden && own.is_empty() {
            continue;
        }
        let mut add = |name: &str, label: (&str, &str), value: f64| {
            samples.add_series(Labels::new([(NAME, name), ("groupname", program), label]), value);
        };
        add("namedprocess_namegroup_num_procs", ("", ""), own.len() as f64);
        add("namedprocess_namegroup_num_threads", ("", ""), sum_of(&own, Stat::THREADS));
        add(
            "namedprocess_namegroup_memory_bytes",
            ("memtype", "resident"),
            sum_of(&own, Stat::RESIDENT) * page_bytes,
        );
        add("namedprocess_namegroup_memory_bytes", ("memtype", "virtual"), sum_of(&own, Stat::VIRTUAL));
        if let Some((booted, start)) =
            booted.zip(own.iter().map(|process| process.field(Stat::START)).reduce(f64::min))
        {
            let started = (booted + start / TICKS_PER_SECOND).floor();
            add("namedprocess_namegroup_oldest_start_time_seconds", ("", ""), started);
        }
        MODES.into_iter().for_each(|mode| add(CPU, ("mode", mode), 0.0));
        samples.processes.extend(own.iter().map(|process| Process {
            program: program.clone(),
            id: (process.pid, process.field(Stat::START) as u64),
            seconds: [Stat::USER, Stat::SYSTEM].map(|field| process.field(field) / TICKS_PER_SECOND),
        }));
    }
}

/// The number in the first row that begins with `key`.
fn number_after(text: &str, key: &str) -> Option<f64> {
    let (_, mut words) = rows(text).find(|(first_word, _)| *first_word == key)?;
    words.next().and_then(number)
}

fn sum_of(processes: &[&Stat<'_>], field: usize) -> f64 {
    processes.iter().fold(0.0, |sum, process| sum + process.field(field))
}

/// A line of `/proc/PID/stat`.
struct Stat<'a> {
    pid: u64,
    name: &'a str,
    is_zombie: bool,
    /// The fields after the name, beginning with the state (field 3).
    fields: Vec<&'a str>,
}

impl<'a> Stat<'a> {
    // These are field numbers from proc_pid_stat(5).
    const USER: usize = 14;
    const SYSTEM: usize = 15;
    const THREADS: usize = 20;
    const START: usize = 22;
    const VIRTUAL: usize = 23;
    const RESIDENT: usize = 24;

    fn parse(line: &'a str) -> Option<Stat<'a>> {
        let (pid, rest) = line.split_once(" (")?;
        let (name, rest) = rest.rsplit_once(") ")?;
        let fields: Vec<_> = rest.split(' ').take(Stat::RESIDENT).collect();
        Some(Stat { pid: pid.parse().ok()?, name, is_zombie: rest.starts_with('Z'), fields })
    }

    fn field(&self, field: usize) -> f64 {
        self.fields.get(field - 3).copied().and_then(number).unwrap_or_default()
    }
}

/// Adds up the CPU times of programs. The sum over their live processes would drop when one ends, and `rate` would take that for a
/// restart.
#[derive(Default, Debug)]
pub struct ProcessTimes {
    /// The times of the last reading. `None` before the first.
    seen: Option<HashMap<(u64, u64), [f64; 2]>>,
    totals: HashMap<Labels, f64>,
}

impl ProcessTimes {
    /// Sets the CPU counters of a reading to the running totals. A total that is not in memory yet starts at the value from `stored`,
    /// or at zero if there is none.
    pub fn accumulate(&mut self, reading: &mut Reading, stored: impl Fn(&Labels) -> Option<f64>) {
        let before = self
            .seen
            .replace(reading.processes.iter().map(|process| (process.id, process.seconds)).collect());
        let of_programs = reading.samples.iter_mut().rev().skip(1);
        let of_programs = of_programs.take_while(|(labels, _)| labels.name().starts_with("namedprocess_"));
        for (labels, value) in of_programs.filter(|(labels, _)| labels.name() == CPU) {
            let mode = usize::from(labels.get("mode") == MODES[1]);
            let own = reading.processes.iter().filter(|process| process.program == labels.get("groupname"));
            let gained: f64 =
                own.filter_map(|process| Some(process.seconds_since(before.as_ref()?, mode))).sum();
            let total = self
                .totals
                .entry(labels.clone())
                .or_insert_with(|| stored(labels).filter(|seconds| seconds.is_finite()).unwrap_or_default());
            *total = ((*total + gained) * TICKS_PER_SECOND).round() / TICKS_PER_SECOND;
            *value = *total;
        }
    }
}
