//! Reads a JVM that has no port, as `jstat` does: HotSpot keeps its counters in a file, which a script fetches over SSH.
//!
//! `choose.sh` finds the process, and `read.sh` prints its file. [`file`] parses that, and [`mbeans`] gives the values their names.

mod file;
mod mbeans;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use parking_lot::Mutex;
use rscaler_mbeans::{Answer, Request};
use rscaler_ssh::exec::NotRoot;
use rscaler_ssh::refusals::{NextTry, PAUSED};
use rscaler_ssh::{CheckEnd, CheckLimits, Error, Pool, Secret, Urgency, shell_word};
use rscaler_util::encodings::SshFailure;
use tokio::time::timeout;

use self::file::Counters;
use self::mbeans::Process;
use super::address::SshHost;
use super::error::{Fault, FaultKind};

/// Limit (Services and JVMs): The size of a thread dump that is taken without JMX.
///
/// It limits the output of each script here. It is enough for the largest file in Base64, and for the stacks of some thousand threads.
const OUTPUT_BYTES_MAX: usize = 8 << 20;
const LIMITS: CheckLimits =
    CheckLimits { kept_bytes: OUTPUT_BYTES_MAX, output_bytes_max: OUTPUT_BYTES_MAX as u64 };
const KEY_BYTES_MAX: usize = 200;
/// The exit code with which a script asks to be run again with the profile's sudo.
const NEEDS_ROOT: i32 = 6;

/// Shell code that first asks sudo what it allows, so that root gets no mail about a refused command.
const SUDO: &str = include_str!("../../../api/documents/packs/evidence/sudo.sh");

/// A JVM that is known by its process.
pub(super) struct Hsperfdata {
    pool: Pool,
    host: Arc<SshHost>,
    process: String,
    /// Identifies the sudo command that worked in the last run, so that the script need not ask sudo about it again.
    last_allowed: Mutex<String>,
    /// Whether the last reading has succeeded with the profile's sudo.
    needs_root: AtomicBool,
    /// The process id of the last reading, or 0. If several processes match, this one is preferred.
    last_pid: AtomicU64,
}

impl Hsperfdata {
    pub(super) fn new(pool: Pool, host: &Arc<SshHost>, process: &str) -> Hsperfdata {
        Hsperfdata {
            pool,
            host: Arc::clone(host),
            process: process.to_string(),
            last_allowed: Mutex::default(),
            needs_root: AtomicBool::new(false),
            last_pid: AtomicU64::new(0),
        }
    }

    /// Answers a request for built-in metrics.
    pub(super) async fn scrape(&self, request: &Request, limit: Duration) -> Result<Answer, Fault> {
        let printed =
            self.run(&script(&self.process, include_str!("read.sh")), &self.needs_root, limit).await?;
        let (facts, encoded) = printed.split_once('\n').unwrap_or_default();
        let mut facts = facts.split(' ').map(|word| word.parse::<u64>().ok());
        let pid = facts.next().flatten().unwrap_or_default();
        self.last_pid.store(pid, Ordering::Relaxed);
        // A 0 counts as missing. No JVM has 0 of these, so it means that the login was not allowed to read the value.
        let mut next = || facts.next().flatten().filter(|number| *number > 0).map(|number| number as f64);
        let process = Process { cpu_ticks: next(), virtual_bytes: next(), files: next(), files_max: next() };
        let bytes = BASE64_STANDARD
            .decode(encoded.replace('\n', ""))
            .map_err(|_| unreadable(pid, file::Error::Damaged))?;
        let counters = Counters::parse(&bytes).map_err(|error| unreadable(pid, error))?;
        mbeans::answer(&counters, process, request).ok_or_else(|| unreadable(pid, file::Error::Starting))
    }

    /// The threads, as `jcmd` prints them.
    pub(super) async fn threads(&self, limit: Duration) -> Result<String, Fault> {
        self.run(&script(&self.process, include_str!("threads.sh")), &AtomicBool::new(false), limit).await
    }

    /// Runs a script as the login, or as root if it asks for that. `needs_root` remembers this for the next time.
    async fn run(&self, script: &str, needs_root: &AtomicBool, limit: Duration) -> Result<String, Fault> {
        let run = async {
            let Some(password) = &self.host.sudo_password else {
                return self.run_as_login(script, false, limit).await?.judge(limit);
            };
            if !needs_root.load(Ordering::Relaxed) {
                let ran = self.run_as_login(script, true, limit).await?;
                if ran.end != CheckEnd::Exited(NEEDS_ROOT) {
                    return ran.judge(limit);
                }
            }
            match self.run_as_root(script, password, limit).await {
                Ok(ran) => {
                    // After a failure the next run starts without root, because the login can see by itself that a JVM is still down.
                    needs_root.store(ran.end == CheckEnd::Exited(0), Ordering::Relaxed);
                    ran.judge(limit)
                }
                Err(NotRoot::Refused(why)) => {
                    let by_rules = self.run_as_login(script, false, limit).await?.judge(limit);
                    by_rules.map_err(|fault| with_refusal(fault, &why))
                }
                Err(NotRoot::Failed(error)) => Err(ssh_fault(&error)),
            }
        };
        timeout(limit, Box::pin(run)).await.map_err(|_| late(limit))?
    }

    /// Runs a script as the login user. With `has_password`, the script may end with [`NEEDS_ROOT`]. It never gets the password itself.
    async fn run_as_login(&self, script: &str, has_password: bool, limit: Duration) -> Result<Ran, Fault> {
        let script = format!("has_password={}\n{script}", u8::from(has_password));
        let attempts = self.pool.refusals().begin(&self.host.node, &script);
        let last_allowed = self.last_allowed.lock().clone();
        let script = format!(
            "last_allowed={} last_pid={} {PAUSED}={}\n{script}",
            shell_word(&last_allowed),
            self.last_pid.load(Ordering::Relaxed),
            shell_word(&attempts.paused())
        );
        let run = self.pool.run_check(&self.host.node, &self.host.endpoint, &script, limit, LIMITS);
        let mut output = run.await.map_err(|error| ssh_fault(&error))?;
        if output.without_shell {
            return Err(Fault::new(FaultKind::Invalid, "the host has no POSIX shell"));
        }
        let next_try = attempts.end(&mut output);
        let printed = String::from_utf8_lossy(&output.stdout);
        let (printed, allowed) = split_allowed(&printed);
        if output.end != CheckEnd::Exited(NEEDS_ROOT) {
            *self.last_allowed.lock() = allowed.to_string();
        }
        Ok(Ran { end: output.end, printed: printed.to_string(), next_try })
    }

    async fn run_as_root(&self, script: &str, password: &Secret, limit: Duration) -> Result<Ran, NotRoot> {
        let SshHost { node, endpoint, .. } = &*self.host;
        let connection =
            self.pool.connection(node, endpoint, Urgency::Background).await.map_err(NotRoot::Failed)?;
        let script = format!("last_pid={}\n{script}", self.last_pid.load(Ordering::Relaxed));
        let output = connection.run_check_as_root(script, password.clone(), limit, LIMITS).await?;
        let printed = String::from_utf8_lossy(&output.stdout).into_owned();
        Ok(Ran { end: output.end, printed, next_try: None })
    }
}

fn unreadable(pid: u64, error: file::Error) -> Fault {
    Fault::new(FaultKind::Unreachable, format!("the hsperfdata file of process {pid} can't be read: {error}"))
}

/// A script that has ended.
struct Ran {
    end: CheckEnd,
    printed: String,
    next_try: Option<NextTry>,
}

impl Ran {
    fn judge(self, limit: Duration) -> Result<String, Fault> {
        let kind = match self.end {
            CheckEnd::Exited(0) => return Ok(self.printed),
            CheckEnd::Exited(3) => FaultKind::Unreachable,
            CheckEnd::Exited(4) => FaultKind::Authentication,
            CheckEnd::Exited(5) => FaultKind::Invalid,
            CheckEnd::Exited(code) => {
                return Err(Fault::new(
                    FaultKind::Unreachable,
                    format!("the script that reads it has ended with code {code}"),
                ));
            }
            CheckEnd::TimedOut => return Err(late(limit)),
            CheckEnd::TooMuchOutput => {
                let text = format!("the host has sent more than {} MiB", OUTPUT_BYTES_MAX >> 20);
                return Err(Fault::new(FaultKind::TooLarge, text));
            }
        };
        let reason = self.printed.trim();
        Err(Fault::new(
            kind,
            self.next_try.map_or_else(|| reason.to_string(), |next_try| next_try.before(reason)),
        ))
    }
}

fn late(limit: Duration) -> Fault {
    Fault::new(FaultKind::TimedOut, format!("no answer within {:.1} s", limit.as_secs_f64()))
}

fn ssh_fault(error: &Error) -> Fault {
    Fault::new(FaultKind::Unreachable, SshFailure(&error.to_string()).to_string())
}

/// If sudo has refused the password, replaces the script's advice to add a sudo rule with the advice to fix the password.
fn with_refusal(fault: Fault, why: &str) -> Fault {
    if fault.kind != FaultKind::Authentication || !why.contains("password") {
        return fault;
    }
    let remedy = "Fix the SSH profile's sudo_password. The same one is tried once an hour, and by rscaler test-connection HOST";
    Fault::new(fault.kind, format!("only root may read the hsperfdata file, and {why}. {remedy}"))
}

/// Splits the output from the key in its last line, if it has one.
fn split_allowed(printed: &str) -> (&str, &str) {
    let parts = printed.trim_end().rsplit_once("# ALLOWED ");
    parts.filter(|(_, key)| key.len() <= KEY_BYTES_MAX && !key.contains('\n')).unwrap_or((printed, ""))
}

/// Builds the script. It keeps its own text in a variable, so that it can run itself again as root.
fn script(process: &str, task: &str) -> String {
    let lines = [SUDO, include_str!("origin.sh"), include_str!("choose.sh"), task]
        .into_iter()
        .flat_map(str::lines)
        .map(str::trim_start);
    let code = Vec::from_iter(lines.filter(|line| !line.is_empty() && !line.starts_with('#'))).join("\n");
    let values = format!(
        "wanted={} pattern={} bytes_max={}",
        shell_word(process),
        shell_word(&pattern(process)),
        file::BYTES_MAX
    );
    format!("script={}\neval \"$script\"", shell_word(&format!("{values}\n{code}")))
}

/// Converts the text to a regular expression. Only `*` has a special meaning in the text.
fn pattern(process: &str) -> String {
    let mut pattern = String::new();
    for c in process.chars() {
        match c {
            '*' => pattern.push_str(".*"),
            '\\' | '^' | '[' => pattern.extend(['\\', c]),
            '.' | '$' | '+' | '?' | '|' | '(' | ')' | '{' | '}' => pattern.extend(['[', c, ']']),
            _ => pattern.push(c),
        }
    }
    pattern
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use std::fs;

    use super::*;

    /// The exit code and the output of `task`, on a host whose processes have these states, numbers of threads, units and arguments.
    fn run(process: &str, task: &str, processes: &[(&str, u32, &str, &str)]) -> (i32, String) {
        run_after("", process, task, processes)
    }

    /// The same, with these values from the peer.
    fn run_after(
        values: &str,
        process: &str,
        task: &str,
        processes: &[(&str, u32, &str, &str)],
    ) -> (i32, String) {
        let root = tempfile::tempdir().unwrap();
        for (pid, (state, threads, unit, arguments)) in (1..).zip(processes) {
            let folder = root.path().join(pid.to_string());
            fs::create_dir(&folder).unwrap();
            let stat = format!("{pid} (java) {state}{} {threads} 0 0 0\n", " 0".repeat(16));
            let cgroup = format!("0::/system.slice/{unit}\n");
            let cmdline = format!("java {arguments} ").replace(' ', "\0");
            for (name, text) in
                [("comm", "java\n"), ("stat", &stat), ("cgroup", &cgroup), ("cmdline", &cmdline)]
            {
                fs::write(folder.join(name), text).unwrap();
            }
            for name in ["maps", "limits"] {
                fs::write(folder.join(name), "").unwrap();
            }
        }
        let script = script(process, task).replace("/proc/", &format!("{}/", root.path().display()));
        let systemctl =
            "timeout() { case $* in *nightly*) echo Type=oneshot ActiveState=activating ;; esac; }";
        let script = format!("{systemctl}\n{values}\n{script}");
        let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
        (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
    }

    #[test]
    fn a_jvm_is_chosen_by_its_unit_its_class_its_jar_or_an_argument() {
        let processes = [
            ("S", 20, "shop.service", "-jar /opt/shop-1.2.jar a[1].yml"),
            ("S", 20, "other.service", "-jar /opt/shop-1.2.jar it's"),
            ("S", 20, "ssh.service", "-cp tool.jar a.Tool$Main"),
            ("S", 1, "ssh.service", "a.Tool$Main"),
            ("T", 20, "frozen.service", "a.Frozen"),
            ("S", 20, "ssh.service", "--source 17 /opt/Src.java /opt/shop"),
        ];
        for (process, code, says) in [
            ("shop.service", 0, "1"),
            ("a[1].yml", 0, "1"),
            ("it's", 0, "2"),
            ("a.Tool$Main", 0, "3"),
            ("*Tool*", 0, "3"),
            ("Src.java", 0, "6"),
            ("shop-*.jar", 5, "2 Java processes match `shop-*.jar`: 1 2."),
            ("tool.jar", 3, "no Java process matches"),
            ("shop", 3, "no Java process matches"),
            ("$(exit)", 3, "no Java process matches `$(exit)`"),
            ("a.Frozen", 3, "process 5 is stopped"),
        ] {
            let ended = run(process, "echo $pid", &processes);
            assert!(ended.0 == code && ended.1.starts_with(says), "{process}: {ended:?}");
        }
    }

    #[test]
    fn a_service_wins_over_other_runs_of_its_program() {
        let processes = [
            ("S", 20, "cron.service", "-jar shop.jar a.yml"),
            ("S", 20, "shop.service", "-jar shop.jar"),
            ("S", 20, "session-1.scope", "-jar shop.jar a.yml"),
            ("S", 20, "nightly.service", "-jar shop.jar"),
        ];
        assert_eq!(run("shop.jar", "echo $pid", &processes), (0, "2\n".to_string()));
        assert_eq!(run("a.yml", "echo $pid", &processes).0, 5);
        assert_eq!(run_after("last_pid=3", "a.yml", "echo $pid", &processes), (0, "3\n".to_string()));
        assert_eq!(run_after("last_pid=3", "shop.jar", "echo $pid", &processes), (0, "2\n".to_string()));
    }

    #[test]
    fn a_use_of_sudo_that_has_worked_needs_no_question() {
        let processes = [("S", 20, "a.service", "a.B")];
        let (_, printed) = run("a.B", "echo file; allowed find", &processes);
        let (file, key) = split_allowed(&printed);
        assert_eq!(file, "file\n");
        let task = format!("last_allowed={key}; may_sudo() {{ echo $2; }}; may_use find a; may_use shell b");
        assert_eq!(run("a.B", &task, &processes).1, "b\n");
    }

    #[test]
    fn the_option_that_prevents_the_file_is_named() {
        for flag in ["-XX:-UsePerfData", "-XX:+PerfDisableSharedMem"] {
            let ended =
                run("a.B", include_str!("read.sh"), &[("S", 20, "a.service", &format!("{flag} a.B"))]);
            assert!(ended.0 == 5 && ended.1.contains(&format!("runs with {flag},")), "{ended:?}");
        }
    }
}
