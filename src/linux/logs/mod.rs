//! Counts the new lines of logs that match a pattern.
//!
//! Nothing is written on the host. Each reading stores its position in a log as series next to the count. So the two are replicated
//! together, and a peer that takes over continues from a count and a position that match.

#[cfg(test)]
mod logs_test;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::LazyLock;

use rscaler_labels::{Labels, NAME};
use rscaler_util::shell;

use crate::history::StoredSeries;
use crate::output::{Output, number, quote};
use crate::plan::code;
use crate::samples::Samples;

pub(crate) const MATCHES: &str = "log_matches_total";
pub(crate) const POSITION: &str = "log_position";

/// One reading processes at most this many bytes of a file.
const BYTES_AT_ONCE: u64 = 4 << 20;
/// The parts of a position in a file, as `file.sh` takes them.
const FILE_PARTS: &[&str] = &["inode", "offset", "checksum", "rotated"];
/// The fields of a cursor. Its two ids are cut into three numbers each, because a sample has only 53 bits.
const CURSOR_PARTS: &[&str] = &["s1", "s2", "s3", "i", "b1", "b2", "b3", "m", "t"];

static COMMON: LazyLock<String> = LazyLock::new(|| code(include_str!("common.sh")));
static FILE: LazyLock<String> = LazyLock::new(|| code(include_str!("file.sh")));
static JOURNAL: LazyLock<String> = LazyLock::new(|| code(include_str!("journal.sh")));

/// A log, and which of its lines are counted.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Log {
    /// The value of the label `log`.
    pub name: String,
    /// The path of a file. It is empty for the journal.
    pub file: String,
    /// The unit whose journal is read. It is empty for the whole journal.
    pub unit: String,
    /// A pattern for `grep -E` that selects the lines to count. It may begin with `(?i)`.
    pub pattern: String,
}

impl Log {
    fn labels(&self) -> [(&str, &str); 4] {
        [("log", &self.name), ("file", &self.file), ("unit", &self.unit), ("match", &self.pattern)]
    }

    fn of(labels: &Labels) -> Log {
        let [name, file, unit, pattern] =
            ["log", "file", "unit", "match"].map(|label| labels.get(label).to_string());
        Log { name, file, unit, pattern }
    }

    fn owns(&self, series: &StoredSeries) -> bool {
        self.labels().iter().all(|(name, value)| series.labels.get(name) == *value)
    }

    fn parts(&self) -> &'static [&'static str] {
        if self.file.is_empty() { CURSOR_PARTS } else { FILE_PARTS }
    }

    fn warning(&self, status: &str) -> String {
        let file = quote(&self.file);
        let why = match (status, file.is_empty()) {
            ("denied", true) => {
                "the login may not read the journal: add it to the group `systemd-journal`, and run `rscaler test-connection HOST`".into()
            }
            ("denied", false) => format!(
                "the login may not read {file} as a file: add it to the file's group, which is often `adm`, and run \
                 `rscaler test-connection HOST`; or use `setfacl -m u:USER:r`"
            ),
            ("hangs", _) => format!("the file system of {file} does not answer"),
            ("slow", _) => "`journalctl` did not answer within 2 s".into(),
            (_, true) => "`journalctl` fails, or the host lacks `awk`".into(),
            (_, false) => "the host needs `awk`, `tail`, `sort`, `tr`, and a `stat` that knows -c".into(),
        };
        format!("the log `{}` is not watched: {why}", self.name)
    }
}

#[derive(Default, Debug)]
pub(crate) struct Logs {
    progress: BTreeMap<Log, Progress>,
    readings: usize,
}

#[derive(Default, Debug)]
struct Progress {
    matches: f64,
    /// The position in the log, with one number for each of [`Log::parts`]. It is empty before the first reading.
    position: Vec<u64>,
    unread_bytes: Option<f64>,
    /// A fingerprint of the sizes and times of the files. It is set only if they were read to their end.
    stamp: Option<u64>,
}

impl Logs {
    pub(crate) fn restored(stored: &[StoredSeries]) -> Logs {
        let counts = stored.iter().filter(|series| series.is(MATCHES));
        Logs { progress: counts.filter_map(|count| restore_progress(count, stored)).collect(), readings: 0 }
    }

    pub(crate) fn commands(&self, logs: &[Log], script: &mut String) {
        if logs.is_empty() {
            return;
        }
        script.push_str(&COMMON);
        script.extend(logs.iter().any(|log| !log.file.is_empty()).then_some(FILE.as_str()));
        script.extend(logs.iter().any(|log| log.file.is_empty()).then_some(JOURNAL.as_str()));
        // The logs take turns at being read first, because the time may not be enough for all of them.
        for log in logs.iter().cycle().skip(self.readings % logs.len()).take(logs.len()) {
            let (options, pattern) =
                log.pattern.strip_prefix("(?i)").map_or(("-cE", &*log.pattern), |rest| ("-ciE", rest));
            let progress = self.progress.get(log);
            let position = progress.map_or(&[][..], |progress| &progress.position);
            let _ = write!(script, "log {} {options} {} && ", shell::quote(&log.name), shell::quote(pattern));
            if log.file.is_empty() {
                let _ = writeln!(script, "log_journal {} '{}'", shell::quote(&log.unit), cursor(position));
            } else {
                let stamp = progress
                    .and_then(|progress| progress.stamp)
                    .map_or("-".to_string(), |stamp| stamp.to_string());
                let position: String = position.iter().map(|part| format!(" {part}")).collect();
                let _ = writeln!(
                    script,
                    "log_file {} {BYTES_AT_ONCE} {stamp}{position}",
                    shell::quote(&log.file)
                );
            }
        }
    }

    /// Adds the samples of each log, and returns the series that store the positions in the logs.
    pub(crate) fn read(
        &mut self,
        output: &Output<'_>,
        logs: &[Log],
        samples: &mut Samples<'_>,
    ) -> Vec<(Labels, f64)> {
        self.readings = self.readings.wrapping_add(1);
        let mut positions = Vec::new();
        for log in logs {
            if let Some((_, line)) = output.under("log/").find(|(name, _)| *name == log.name) {
                let progress = self.progress.entry(log.clone()).or_default();
                if line != "same" && progress.advance(log, line).is_none() {
                    samples.warn(log.warning(line));
                    continue;
                }
            }
            let Some(progress) = self.progress.get(log) else { continue };
            let labels = log.labels();
            samples.add(MATCHES, &labels, progress.matches);
            samples.add("log_unread_bytes", &labels, progress.unread_bytes);
            positions.extend(log.parts().iter().zip(&progress.position).map(|(part, value)| {
                let own = [(NAME, "node_log_position"), ("part", *part)];
                (Labels::new(own.into_iter().chain(labels)), *value as f64)
            }));
        }
        positions
    }
}

/// Restores the last count of a log that was stored together with a whole position. If there is none, it restores the last count
/// without a position.
fn restore_progress(count: &StoredSeries, stored: &[StoredSeries]) -> Option<(Log, Progress)> {
    let log = Log::of(&count.labels);
    let parts: Vec<_> = stored.iter().filter(|series| series.is(POSITION) && log.owns(series)).collect();
    for &(at_ms, matches) in count.samples.iter().rev() {
        if let Some(position) = position_at(&log, &parts, at_ms) {
            return Some((log, Progress { matches, position, ..Progress::default() }));
        }
    }
    let &(_, matches) = count.samples.last()?;
    Some((log, Progress { matches, ..Progress::default() }))
}

/// The position that was stored at `at_ms`, or `None` if one of its parts is missing.
fn position_at(log: &Log, parts: &[&StoredSeries], at_ms: i64) -> Option<Vec<u64>> {
    let mut position = Vec::new();
    for part in log.parts() {
        let series = parts.iter().find(|series| series.labels.get("part") == *part)?;
        let (_, value) = series.samples.iter().find(|(at, _)| *at == at_ms)?;
        position.push(*value as u64);
    }
    Some(position)
}

impl Progress {
    /// Adds the matches of a `read` line to the count and stores its position. Returns `None` for any other or a malformed line.
    fn advance(&mut self, log: &Log, line: &str) -> Option<()> {
        let mut words = line.strip_prefix("read ")?.split(' ');
        let matches = words.next()?.parse::<u32>().ok()?;
        let unread_bytes = number(words.next()?);
        let stamp = words.next()?.parse().ok();
        let position = if log.file.is_empty() {
            parts_of_cursor(words.next()?)?
        } else {
            words.map(|word| word.parse().ok()).collect::<Option<Vec<u64>>>()?
        };
        (position.len() == log.parts().len()).then(|| {
            *self = Progress { matches: self.matches + f64::from(matches), position, unread_bytes, stamp };
        })
    }
}

/// A cursor is `s=ID;i=NUMBER;b=ID;m=NUMBER;t=NUMBER;x=HASH`, all hexadecimal. The journal finds an entry without the hash.
fn parts_of_cursor(cursor: &str) -> Option<Vec<u64>> {
    let mut digits = Vec::new();
    for key in ["s=", "i=", "b=", "m=", "t="] {
        match cursor.split(';').find_map(|field| field.strip_prefix(key))? {
            id if id.len() == 32 => digits.extend([id.get(..11)?, id.get(11..22)?, id.get(22..)?]),
            number => digits.push(number),
        }
    }
    digits.into_iter().map(|hex| u64::from_str_radix(hex, 16).ok()).collect()
}

fn cursor(parts: &[u64]) -> String {
    let [s1, s2, s3, i, b1, b2, b3, m, t] = parts else { return String::new() };
    format!("s={s1:011x}{s2:011x}{s3:010x};i={i:x};b={b1:011x}{b2:011x}{b3:010x};m={m:x};t={t:x}")
}
