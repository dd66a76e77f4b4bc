//! Distinguishes a crash loop from a single crash.

use super::unit::Unit;
use crate::history::MINUTE_MS;
use crate::plan::words;

/// A service is in a loop if it is restarted this often within [`WINDOW_MS`].
const LOOP_RESTARTS: usize = 3;
const WINDOW_MS: i64 = 15 * MINUTE_MS;
/// A crash loop counts as over after the service has run for twice its longest recent pause between restarts, but at least this long.
const QUIET_MS_MIN: i64 = 2 * MINUTE_MS;

/// Shell code that prints systemd's last messages that a unit has exited cleanly or has failed. systemd logs these from version 240 on.
const ENDS: &str = "timeout 1 journalctl --quiet --no-pager --output=cat --boot --lines=200 _PID=1 \
    MESSAGE_ID=7ad2d189f7e94e70a38c781354912448 MESSAGE_ID=d9b373ed55a64feb8242e02dbe79a49c";

/// Adds a query of the journal for these services to the script. Once a service runs again, only the journal knows how its last run
/// ended.
pub(super) fn ask_journal<'a>(services: impl Iterator<Item = &'a String>, script: &mut String) {
    let matches = words(services.map(|name| format!("UNIT={name}")));
    if !matches.is_empty() {
        script.extend(["section systemd/ends\n", ENDS, " ", &matches, " 9>&-\n"]);
    }
}

/// Whether the last run of a service succeeded, and at most one of the three runs before it crashed. False if the journal was not
/// queried, or the login may not read it.
fn has_exited_cleanly(ends: &str, service: &str) -> bool {
    let messages = ends.lines().rev().filter_map(|line| line.strip_prefix(service)?.strip_prefix(": "));
    let mut crashes = messages.map(|message| message.starts_with("Failed"));
    crashes.next() == Some(false) && crashes.take(LOOP_RESTARTS).filter(|is_crash| *is_crash).count() <= 1
}

/// The restarts of one service.
#[derive(Default, Debug)]
pub(super) struct Restarts {
    /// The last value of `NRestarts`. `None` before systemd 235, which does not count restarts.
    pub(super) count: Option<f64>,
    started: Option<f64>,
    /// When the last restarts were noticed, the oldest first.
    noticed_ms: Vec<i64>,
    pub(super) is_waiting: bool,
    seen_ms: i64,
}

/// What has happened to a service since the last reading.
#[derive(PartialEq, Debug)]
pub(super) enum ServiceChange {
    Nothing,
    Restart,
    Loop,
    /// A person has stopped or restarted the service, or it has exited cleanly.
    Reset,
}

impl Restarts {
    /// Records the current state of the service, and returns what has happened to it. `ends` is the answer to [`ask_journal`].
    pub(super) fn observe(&mut self, unit: Unit<'_>, ends: &str, now_ms: i64) -> ServiceChange {
        let count = unit.number("NRestarts");
        let started = unit.number("ExecMainStartTimestampMonotonic");
        let gained = match (self.count, count) {
            (Some(before), Some(now)) => now - before,
            (_, None) => {
                f64::from(self.started.is_some() && started != self.started && unit.get("Restart") != "no")
            }
            (None, Some(_)) => 0.0,
        };
        let was_waiting = std::mem::replace(&mut self.is_waiting, unit.waits_after_crash());
        self.count = count;
        self.started = started;
        self.seen_ms = now_ms;
        // These cases are not crash loops. That includes a getty, which is restarted after each logout.
        if gained < 0.0
            || unit.state == "inactive"
            || unit.waits_after_success()
            || !self.is_waiting && has_exited_cleanly(ends, unit.name)
            || unit.name.contains("getty")
        {
            self.noticed_ms.clear();
            return ServiceChange::Reset;
        }
        self.noticed_ms.retain(|at_ms| now_ms - at_ms < WINDOW_MS);
        self.noticed_ms.extend(std::iter::repeat_n(now_ms, (gained as usize).min(LOOP_RESTARTS)));
        self.noticed_ms.drain(..self.noticed_ms.len().saturating_sub(LOOP_RESTARTS));
        let crashes = self.noticed_ms.len() + usize::from(self.is_waiting);
        match (gained > 0.0, self.is_waiting) {
            (false, false) => ServiceChange::Nothing,
            // A service that systemd no longer restarts is reported as failed instead.
            _ if unit.state == "failed" => ServiceChange::Nothing,
            (true, true) if was_waiting => ServiceChange::Loop,
            _ if crashes >= LOOP_RESTARTS => ServiceChange::Loop,
            _ => ServiceChange::Restart,
        }
    }

    /// Returns how long a service must keep running until its crash loop counts as over.
    pub(super) fn quiet_ms(&self) -> i64 {
        let pause_ms = self.noticed_ms.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(QUIET_MS_MIN);
        (2 * pause_ms).clamp(QUIET_MS_MIN, WINDOW_MS)
    }

    /// Whether the service was seen within the window. Restarts are computed as a difference of counts, which must not span more than
    /// that.
    pub(super) fn is_current(&self, now_ms: i64) -> bool {
        now_ms - self.seen_ms < WINDOW_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_success_does_not_hide_the_crashes_before_it() {
        let crash = "a.service: Failed with result 'exit-code'.\n";
        let success = "a.service: Deactivated successfully.\n";
        assert!(has_exited_cleanly(&[success, crash, success].concat(), "a.service"));
        assert!(!has_exited_cleanly(&[crash, crash, success].concat(), "a.service"));
        assert!(!has_exited_cleanly(success, "b.service"));
    }
}
