//! Keeps a check from running again while a process of its last run has survived the time limit.
//!
//! A process survives if it waits for a dead mount, or if it belongs to another user, as with sudo. It stays in the session of
//! the kept shell that has started it, and every user can see that in `/proc`. So after a timeout, the next run first looks for the
//! processes of that session. A check that ends in time costs nothing extra.

use std::fmt;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::super::connection::Connection;
use super::super::error::Error;
use super::super::exec::NotRoot;
use super::super::secret::Secret;
use super::super::state::Identity;
use super::{CheckEnd, CheckLimits, CheckOutput, Script, shells};

/// The length of the clock ticks in which `/proc` gives the start of a process.
const TICK_MS: u128 = 10;
/// The result of a script may arrive this much later than the script's end, because its shell waits for the processes that are left.
const SLACK: Duration = Duration::from_millis(600);

/// Runs one check on one node, and never two runs of it at the same time.
#[derive(Default)]
pub struct SingleRun(Mutex<Option<TimedOutRun>>);

/// A process that has outlived the time limit of its check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Survivor {
    pid: u32,
    name: String,
    is_waiting_for_io: bool,
}

#[derive(Clone, Copy)]
struct TimedOutRun {
    session: u32,
    /// A time by the node's clock at which the session existed.
    session_tick: u64,
    /// The kept shell that leads the session, which must be killed. `None` for a run as root, which has no kept shell, and for a script
    /// that gave up by itself, whose shell is still in use.
    shell: Option<Identity>,
    began: Instant,
    /// The same time by the node's clock, once it is known. The two clocks may drift apart during a long wait.
    began_tick: Option<u64>,
    /// How long the script ran, if it gave up by itself. Its shell may have run other checks since, and it may have started
    /// a process on purpose. So only a process from that time that waits for I/O counts.
    gave_up_after: Option<Duration>,
}

/// The fields of `/proc/PID/stat` that matter here.
struct Process {
    survivor: Survivor,
    session: u32,
    start_tick: u64,
}

impl SingleRun {
    /// Like [`Connection::run_secret_check`], but returns the [`Survivor`] of an earlier run instead, if there is one.
    ///
    /// # Errors
    /// Those of [`Connection::run_secret_check`].
    pub async fn run(
        &self,
        connection: &Connection,
        script: &str,
        secret_bytes: usize,
        limit: Duration,
        limits: CheckLimits,
    ) -> Result<Result<CheckOutput, Survivor>, Error> {
        let earlier = *self.0.lock();
        if let Some(mut earlier) = earlier {
            let survivor = Box::pin(earlier.find_survivor(connection, limit)).await?;
            *self.0.lock() = survivor.is_some().then_some(earlier);
            if let Some(survivor) = survivor {
                return Ok(Err(survivor));
            }
        }
        let script = Script { text: script, secret_bytes };
        let (output, shell) = Box::pin(shells::run(connection, script, limit, limits)).await?;
        // Without a start time, the node has no `/proc` in which to look.
        let Some(Identity { pid: session, start: Some(session_tick), .. }) = shell else {
            return Ok(Ok(output));
        };
        let began = Instant::now().checked_sub(output.duration).unwrap_or_else(Instant::now);
        let run = TimedOutRun { session, session_tick, shell, began, began_tick: None, gave_up_after: None };
        if output.end == CheckEnd::TimedOut {
            *self.0.lock() = Some(run);
        } else if has_given_up(&output) {
            let began = began.checked_sub(SLACK).unwrap_or(began);
            *self.0.lock() =
                Some(TimedOutRun { shell: None, began, gave_up_after: Some(output.duration), ..run });
        }
        Ok(Ok(output))
    }

    /// [`Connection::run_check_as_root`] for a check that has just been [run](SingleRun::run) as the login. The next such run looks
    /// for the survivors of this one.
    ///
    /// # Errors
    /// Those of [`Connection::run_check_as_root`].
    pub async fn repeat_as_root(
        &self,
        connection: &Connection,
        script: &str,
        password: Secret,
        limit: Duration,
        limits: CheckLimits,
    ) -> Result<CheckOutput, NotRoot> {
        if script.starts_with("#!") {
            return connection.run_check_as_root(script.to_owned(), password, limit, limits).await;
        }
        // The first line of the output tells the session.
        let script = format!("read -r _s 2>/dev/null </proc/$$/stat; printf '%s\\n' \"$_s\"; {script}");
        let mut output = connection.run_check_as_root(script, password, limit, limits).await?;
        let line_bytes = output.stdout.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let first_line = output.stdout.split_to(line_bytes);
        if let Some(Process { session, start_tick, .. }) =
            Process::parse(&String::from_utf8_lossy(&first_line))
            && output.end == CheckEnd::TimedOut
        {
            *self.0.lock() = Some(TimedOutRun {
                session,
                session_tick: start_tick,
                shell: None,
                began: Instant::now(),
                began_tick: Some(start_tick),
                gave_up_after: None,
            });
        }
        Ok(output)
    }
}

/// Whether a script may have ended at a time limit of its own. `timeout` exits with 124, or with 137 after SIGKILL.
fn has_given_up(output: &CheckOutput) -> bool {
    match output.end {
        CheckEnd::Exited(124 | 137) => true,
        CheckEnd::Exited(code) => code != 0 && output.left_processes,
        CheckEnd::TimedOut | CheckEnd::TooMuchOutput => false,
    }
}

fn ticks(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis() / TICK_MS + 1).unwrap_or(u64::MAX)
}

impl TimedOutRun {
    async fn find_survivor(
        &mut self,
        connection: &Connection,
        limit: Duration,
    ) -> Result<Option<Survivor>, Error> {
        let output = connection.run_check(&self.search_script(), limit, CheckLimits::default()).await?;
        if output.end != CheckEnd::Exited(0) {
            return Err(connection
                .inner
                .took_too_long("looking for the processes of the last reading", limit));
        }
        Ok(self.survivor_in(&String::from_utf8_lossy(&output.stdout), self.began.elapsed()))
    }

    /// Prints the `stat` of each process in the session, and last that of a new process, which tells the node's time.
    /// The shell may not have been killed yet, so this does that too, and gives its processes a moment to end.
    fn search_script(&self) -> String {
        let session = self.session;
        let kill = self.shell.map(|shell| shell.kill_if_same()).unwrap_or_default();
        format!(
            "{kill}list() {{ grep -ahsE '\\) [^ZX] [0-9]+ [0-9]+ {session} ' /proc/[0-9]*/stat; }}\n\
             [ -z \"$(list)\" ] || {{ sleep 0.2 2>/dev/null; list; }}\n\
             cat /proc/self/stat; exit 0\n"
        )
    }

    /// The newest process of this run in the output of the search, which has arrived `elapsed` after the run began.
    fn survivor_in(&mut self, output: &str, elapsed: Duration) -> Option<Survivor> {
        let mut processes: Vec<Process> = output.lines().filter_map(Process::parse).collect();
        let now_tick = processes.pop()?.start_tick;
        let began_tick = *self.began_tick.get_or_insert(now_tick.saturating_sub(ticks(elapsed)));
        // The session id means a different session after a reboot, or if the id has been reused.
        let has_new_leader = processes
            .iter()
            .any(|process| process.survivor.pid == self.session && process.start_tick > self.session_tick);
        if has_new_leader || now_tick < self.session_tick {
            return None;
        }
        // Older processes are those of other checks that have run in the same shell.
        processes.retain(|process| process.start_tick >= began_tick);
        if let Some(duration) = self.gave_up_after {
            let ended_tick = began_tick.saturating_add(ticks(duration + 2 * SLACK));
            processes
                .retain(|process| process.survivor.is_waiting_for_io && process.start_tick <= ended_tick);
        }
        let newest =
            processes.into_iter().max_by_key(|process| (process.start_tick, process.survivor.pid))?;
        Some(newest.survivor)
    }
}

impl Process {
    fn parse(line: &str) -> Option<Process> {
        // The name of a process may contain any character, so only the last parenthesis in the line ends it.
        let (pid, rest) = line.split_once(" (")?;
        let (name, fields) = rest.rsplit_once(") ")?;
        let fields: Vec<&str> = fields.split(' ').collect();
        let state = *fields.first()?;
        let survivor = Survivor {
            pid: pid.parse().ok()?,
            name: name.chars().take(64).map(|c| if c.is_control() { '?' } else { c }).collect(),
            is_waiting_for_io: state == "D",
        };
        Some(Process {
            survivor,
            session: fields.get(3)?.parse().ok()?,
            start_tick: fields.get(19)?.parse().ok()?,
        })
    }
}

impl fmt::Display for Survivor {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Survivor { pid, name, is_waiting_for_io } = self;
        let cause = match is_waiting_for_io {
            true => "It waits for a disk or a mount",
            false => "rscaler could not kill it, as happens behind sudo",
        };
        write!(
            formatter,
            "process {pid} ({name}) of a reading that timed out is still running, so no new reading starts until it ends. {cause}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stat(pid: u32, name: &str, state: char, start_tick: u64) -> String {
        format!("{pid} ({name}) {state} 1 50 50 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 {start_tick} 0 0\n")
    }

    #[test]
    fn only_a_process_of_the_run_itself_is_a_survivor() {
        let now = stat(900, "cat", 'R', 6000);
        let plugin = stat(70, "a) b (c", 'D', 5001);
        for (case, output, expected) in [
            ("no process", now.clone(), None),
            ("a plugin", [&*stat(69, "sudo", 'S', 5000), &plugin, &now].concat(), Some((70, "a) b (c"))),
            ("a process of an earlier check", stat(60, "stat", 'D', 4900) + &now, None),
            ("another session", [&*stat(50, "bash", 'S', 5500), &plugin, &now].concat(), None),
            ("a reboot", stat(70, "cron", 'S', 20) + &stat(900, "cat", 'R', 90), None),
            ("no output", String::new(), None),
        ] {
            let mut run = TimedOutRun {
                session: 50,
                session_tick: 100,
                shell: None,
                began: Instant::now(),
                began_tick: None,
                gave_up_after: None,
            };
            let survivor = run.survivor_in(&output, Duration::from_secs(10));
            assert_eq!(survivor.as_ref().map(|found| (found.pid, found.name.as_str())), expected, "{case}");
        }
    }

    #[test]
    fn a_script_that_gave_up_waits_only_for_its_own_stuck_processes() {
        for (state, start_tick, expected) in [('D', 5001, true), ('S', 5001, false), ('D', 5900, false)] {
            let gave_up_after = Some(Duration::from_secs(2));
            let mut run = TimedOutRun {
                session: 50,
                session_tick: 100,
                shell: None,
                began: Instant::now(),
                began_tick: None,
                gave_up_after,
            };
            let output = stat(70, "stat", state, start_tick) + &stat(900, "cat", 'R', 6000);
            assert_eq!(
                run.survivor_in(&output, Duration::from_secs(10)).is_some(),
                expected,
                "{state} {start_tick}"
            );
        }
    }
}
