//! Lets the scripts of counters and tasks back off after a refused login or sudo, which a host logs, mails to root, or counts towards a lock-out.
//!
//! A script prints `# REFUSED KEY NOTE`. While that key is paused, the script finds the line `KEY NOTE` in [`PAUSED`], skips the
//! attempt, and prints the refusal again. A key that it no longer prints is forgotten. The script itself runs as often as before.
//!
//! Pauses are only in this peer's memory. After a restart or a failover, they begin again with the shortest one.

use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use parking_lot::Mutex;
use rscaler_util::backoff;
use tokio::time::Instant;

use super::{CheckEnd, CheckOutput};

/// The name of the variable with a script's paused keys.
pub const PAUSED: &str = "RSCALER_PAUSED";
/// The beginning of a line with a refusal.
pub const MARK: &str = "# REFUSED ";

const PAUSE_MIN: Duration = Duration::from_secs(30);
const PAUSE_MAX: Duration = Duration::from_secs(60 * 60);
const KEYS_PER_SCRIPT_MAX: usize = 64;
const KEYS_PER_NODE_MAX: usize = 512;
const LINE_BYTES_MAX: usize = 800;

/// The refusals that the scripts of each node have reported. A script is identified by its text, so an edited script starts without
/// refusals.
#[derive(Default)]
pub struct Refusals(Mutex<HashMap<String, Vec<Refusal>>>);

struct Refusal {
    script: u64,
    key: String,
    note: String,
    /// How many attempts in a row were refused.
    count: u32,
    until: Instant,
    /// The wall-clock time of `until`, for messages. It is computed once, so that the reason of a check does not change with each
    /// reading.
    next_try: NextTry,
}

/// When a pause ends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct NextTry(jiff::Timestamp);

/// One run of a script.
pub struct ScriptRun<'a> {
    refusals: &'a Refusals,
    node: &'a str,
    script: u64,
    /// The notes of the keys that were paused at its start.
    paused: BTreeMap<String, String>,
}

impl Refusals {
    /// Begins a run. `script` is the text without the values of this run.
    pub fn begin<'a>(&'a self, node: &'a str, script: &str) -> ScriptRun<'a> {
        let script = hash(script);
        let now = Instant::now();
        let nodes = self.0.lock();
        let paused = nodes
            .get(node)
            .into_iter()
            .flatten()
            .filter(|refusal| refusal.script == script && now < refusal.until);
        let paused = paused.map(|refusal| (refusal.key.clone(), refusal.note.clone())).collect();
        ScriptRun { refusals: self, node, script, paused }
    }

    /// Ends all pauses of a node.
    pub fn forget(&self, node: &str) {
        self.0.lock().remove(node);
    }

    /// Ends the pauses of one script on a node.
    pub fn forget_script(&self, node: &str, script: &str) {
        let script = hash(script);
        if let Some(known) = self.0.lock().get_mut(node) {
            known.retain(|refusal| refusal.script != script);
        }
    }
}

impl ScriptRun<'_> {
    /// The value of [`PAUSED`].
    pub fn paused(&self) -> String {
        self.paused.iter().map(|(key, note)| format!("{key} {note}\n")).collect()
    }

    /// Records the refusals, and removes their lines from `output`. Returns when the next pause ends. A refusal without a note does not
    /// count for that time, because it is not the reason why a check fails.
    pub fn end(self, output: &mut CheckOutput) -> Option<NextTry> {
        let exit_code = match output.end {
            CheckEnd::Exited(code) if !output.truncated => Some(code),
            _ => None,
        };
        self.record(&take_lines(output), exit_code)
    }

    /// Records the refusals in `lines`. The caller has already extracted them from the output, and removed their [`MARK`].
    pub fn record(self, lines: &[u8], exit_code: Option<i32>) -> Option<NextTry> {
        let printed = notes_by_key(lines);
        // A script that was killed may not have reached all its keys.
        let is_whole = exit_code.is_some();
        let now = Instant::now();
        let mut nodes = self.refusals.0.lock();
        let mut known = nodes.remove(self.node).unwrap_or_default();
        known.retain(|refusal| match refusal.script == self.script {
            true => !is_whole || printed.contains_key(&refusal.key),
            false => now < refusal.until + PAUSE_MAX,
        });
        for (key, note) in printed.into_iter().filter(|(key, _)| !self.paused.contains_key(key)) {
            let earlier =
                known.iter().position(|refusal| refusal.script == self.script && refusal.key == key);
            let count = earlier.map_or(1, |at| known.swap_remove(at).count.saturating_add(1));
            let pause = pause_after(count);
            let next_try = NextTry(jiff::Timestamp::now().checked_add(pause).unwrap_or(jiff::Timestamp::MAX));
            known.push(Refusal { script: self.script, key, note, count, until: now + pause, next_try });
        }
        known.truncate(KEYS_PER_NODE_MAX);
        let shown = known
            .iter()
            .filter(|refusal| refusal.script == self.script && refusal.count > 1 && !refusal.note.is_empty());
        let next_try = shown.map(|refusal| refusal.next_try).min();
        if !known.is_empty() {
            nodes.insert(self.node.to_string(), known);
        }
        next_try
    }
}

impl NextTry {
    /// Puts the time of the next try before `reason`, because a reason often ends with a command that the user may copy.
    pub fn before(self, reason: &str) -> String {
        format!("next try after {} UTC: {reason}", self.0.strftime("%H:%M:%S"))
    }
}

/// The pause after `count` refusals in a row. There is none after the first, which may be temporary, as when a server is just starting.
fn pause_after(count: u32) -> Duration {
    if count > 1 { backoff::pause(count - 1, PAUSE_MIN, PAUSE_MAX) } else { Duration::ZERO }
}

fn hash(script: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    script.hash(&mut hasher);
    hasher.finish()
}

/// Removes the lines with refusals, and returns them without their mark.
fn take_lines(output: &mut CheckOutput) -> Vec<u8> {
    let mut taken = Vec::new();
    let mut rest = Vec::with_capacity(output.stdout.len());
    for line in output.stdout.split_inclusive(|byte| *byte == b'\n') {
        match line.strip_prefix(MARK.as_bytes()) {
            Some(text) => taken.extend_from_slice(text),
            None => rest.extend_from_slice(line),
        }
    }
    output.stdout = rest.into();
    taken
}

fn notes_by_key(lines: &[u8]) -> BTreeMap<String, String> {
    let mut printed = BTreeMap::new();
    for text in lines.split(|byte| *byte == b'\n') {
        let text = String::from_utf8_lossy(text).replace(char::is_control, " ");
        let text = text[..text.floor_char_boundary(LINE_BYTES_MAX)].trim();
        let (key, note) = text.split_once(' ').unwrap_or((text, ""));
        if !key.is_empty() && printed.len() < KEYS_PER_SCRIPT_MAX {
            printed.insert(key.to_string(), note.to_string());
        }
    }
    printed
}

#[cfg(test)]
mod tests {
    use super::*;

    const BOTH: &str = "# REFUSED a no role\nup 1\n# REFUSED b\n";

    fn output(stdout: &str) -> CheckOutput {
        CheckOutput {
            stdout: stdout.to_string().into(),
            stderr: bytes::Bytes::new(),
            end: CheckEnd::Exited(0),
            duration: Duration::ZERO,
            truncated: false,
            left_processes: false,
            without_shell: false,
        }
    }

    fn refused_twice(stdout: &str) -> Refusals {
        let refusals = Refusals::default();
        assert_eq!(refusals.begin("db01", "script").end(&mut output(stdout)), None);
        assert!(refusals.begin("db01", "script").end(&mut output(stdout)).is_some());
        refusals
    }

    #[tokio::test(start_paused = true)]
    async fn the_pause_doubles_up_to_an_hour() {
        let refusals = Refusals::default();
        let mut attempts = Vec::new();
        for second in (0..12_000).step_by(10) {
            let run = refusals.begin("db01", "script");
            if run.paused().is_empty() {
                attempts.push(second);
            }
            let mut printed = output(BOTH);
            run.end(&mut printed);
            assert_eq!(printed.stdout, "up 1\n");
            tokio::time::advance(Duration::from_secs(10)).await;
        }
        let pauses: Vec<i32> = attempts.windows(2).map(|pair| pair[1] - pair[0]).collect();
        assert_eq!(pauses, [10, 30, 60, 120, 240, 480, 960, 1920, 3600, 3600]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_pause_is_for_one_key_of_one_script_on_one_host() {
        let refusals = refused_twice(BOTH);
        assert_eq!(refusals.begin("db02", "script").paused(), "");
        assert_eq!(refusals.begin("db01", "other").paused(), "");
        refusals.begin("db01", "other").end(&mut output(""));
        refusals.forget_script("db01", "other");
        refusals.begin("db01", "script").end(&mut CheckOutput { end: CheckEnd::TimedOut, ..output("") });
        assert_eq!(refusals.begin("db01", "script").paused(), "a no role\nb \n");

        assert_eq!(refusals.begin("db01", "script").end(&mut output("# REFUSED b")), None);
        assert_eq!(refusals.begin("db01", "script").paused(), "b \n");
    }

    #[tokio::test(start_paused = true)]
    async fn a_running_script_does_not_bring_back_a_pause_that_was_ended() {
        let refusals = refused_twice(BOTH);
        let running = refusals.begin("db01", "script");
        refusals.forget("db01");
        running.end(&mut output(BOTH));
        assert!(refusals.0.lock().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn the_keys_of_a_script_are_limited() {
        let flood: String = (0..200).map(|key| format!("# REFUSED {key} \0{}\n", "ü".repeat(999))).collect();
        let paused = refused_twice(&flood).begin("db01", "script").paused();
        assert_eq!(paused.lines().count(), KEYS_PER_SCRIPT_MAX);
        assert!(paused.lines().all(|line| line.len() <= LINE_BYTES_MAX && !line.contains('\0')));
    }
}
