//! Makes one reading of one counter: a script here, JVMs through [`JmxReader`], and series with labels in [`exporters`].

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rscaler_forward::Forwarder;
use rscaler_handle::Handle;
use rscaler_model::{CheckOutput, FailureKind, Name, Timestamp};
use rscaler_state::servers;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::timeout;

use super::evaluation::QueryPermits;
use super::exporters;
use super::jmx::JmxReader;
use super::parse::{self, ParseError, Parsed, Warnings};
use super::plan::{Check, Job, Work};
use super::read_result::{Failure, ReadResult};
use super::round::Earlier;
use rscaler_inventory::{JvmTargets, Targets};
use rscaler_jvm::Jvms;
use rscaler_ssh::exec::NotRoot;
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::refusals::{NextTry, PAUSED};
use rscaler_ssh::survivors::Survivor;
use rscaler_ssh::{
    CheckEnd, CheckLimits, Connection, Endpoint, Error, HostKeyError, Pool, Urgency, shell_word,
};

/// How many bytes of a script's output are parsed.
pub(super) const OUTPUT_BYTES_MAX: usize = 512 << 10;
/// A script that prints more bytes than this is killed.
const FLOOD_BYTES_MAX: u64 = 8 << 20;
/// How many bytes of stderr the reason of a failure quotes.
const QUOTE_BYTES_MAX: usize = 200;
/// Output of more bytes than this is parsed on a blocking thread, so that it doesn't delay other work.
pub(super) const LARGE_BYTES: usize = 64 << 10;

pub(super) struct Reader {
    pub(super) handle: Handle,
    pub(super) targets: Arc<Targets>,
    pub(super) pool: Pool,
    pub(super) jmx: JmxReader,
    /// Limits the queries that are evaluated at once.
    pub(super) queries: QueryPermits,
    /// Sends readings to remote stores. It is `None` in a trial.
    pub(super) forwarder: Option<Forwarder>,
}

impl Reader {
    pub(super) fn new(
        handle: Handle,
        targets: Arc<Targets>,
        pool: Pool,
        jvms: (Arc<JvmTargets>, Arc<Jvms>),
    ) -> Reader {
        let jmx = JmxReader { targets: jvms.0, jvms: jvms.1 };
        Reader { handle, targets, pool, jmx, queries: QueryPermits::default(), forwarder: None }
    }
}

/// What the readings of one node share while they are due together.
pub(super) struct Visit<'a> {
    pub(super) reader: &'a Reader,
    pub(super) node: &'a Name,
    permits: &'a Semaphore,
    /// How to reach the node, and the secrets that must not appear in anything that is shown of it: the credentials of its
    /// connection, and the sudo password. Determined when the first script needs them.
    target: OnceLock<Result<(Arc<Endpoint>, Secrets), Failure>>,
}

impl<'a> Visit<'a> {
    pub(super) fn new(reader: &'a Reader, node: &'a Name, permits: &'a Semaphore) -> Visit<'a> {
        Visit { reader, node, permits, target: OnceLock::new() }
    }

    /// Reads a counter; `tick` is when the reading was due. Returns `None` if the peer is shutting down. Takes at most three
    /// times the counter's timeout: to connect, to wait for a permit, and to run the script. Cancel safe: if the future is
    /// dropped, the script is killed.
    pub(super) async fn read(&self, job: &Job, tick: Timestamp, earlier: &Earlier) -> Option<ReadResult> {
        let read = async {
            match &job.work {
                Work::Ssh(check) => self.read_script(job, check, tick, earlier).await,
                Work::Linux(linux) => Box::pin(linux.read(self, job, earlier)).await,
                Work::Metrics(check) => {
                    Box::pin(exporters::script::read(self, job, check, tick, earlier)).await
                }
                Work::Jvm(jvm) => {
                    let read =
                        jvm.read(&self.reader.jmx, self.node, job, &earlier.runtimes, |name: &Name| {
                            self.is_jvm_ignored(job, name)
                        });
                    Some(Box::pin(read).await)
                }
                Work::Scrape(scrape) => Box::pin(exporters::scrape::of_node(self, job, scrape)).await,
                // Query counters are not read here, because `clusters.rs` evaluates them for a whole cluster.
                Work::Query(_) => None,
                // This needs no permit, because readings of the same JVM are combined into one request.
                Work::Jmx(counter) => Some(
                    Box::pin(self.reader.jmx.read(self.node, counter, &earlier.rates, job.timeout)).await,
                ),
            }
        };
        // This outer timeout applies if a step ignores its own time limit.
        let longest = job.timeout * 3 + Duration::from_secs(10);
        timeout(longest, read).await.unwrap_or_else(|_| {
            let reason = format!("the reading had no result after {longest:?}");
            Some(ReadResult::failed(Failure::new(FailureKind::TimedOut, reason)))
        })
    }

    fn is_jvm_ignored(&self, job: &Job, jvm: &Name) -> bool {
        self.reader.handle.read(|state| {
            let named = servers::named_for(state, self.node, &job.counter);
            servers::is_ignored(&named, Some(jvm.as_str()))
        })
    }

    async fn read_script(
        &self,
        job: &Job,
        check: &Check,
        tick: Timestamp,
        earlier: &Earlier,
    ) -> Option<ReadResult> {
        let mut secrets = self.secrets();
        let run = async { self.run(job, self.script(check)?, &Variables::default(), earlier).await };
        let outcome = match run.await {
            Ok((output, next_try)) => {
                judge(job, check, tick, output, &mut secrets).await.with_next_try(next_try)
            }
            Err(failure) => ReadResult::failed(failure?),
        };
        Some(outcome.cleaned(&mut secrets))
    }

    fn find_target(&self) -> Result<(Arc<Endpoint>, Secrets), Failure> {
        let targets = &self.reader.targets;
        let endpoint = targets.endpoint(self.node).map_err(misconfigured)?;
        let sudo = targets.sudo_password(self.node).ok().flatten();
        let secrets = endpoint.secrets().into_iter().chain(&sudo).collect();
        Ok((endpoint, secrets))
    }

    fn target(&self) -> &Result<(Arc<Endpoint>, Secrets), Failure> {
        self.target.get_or_init(|| self.find_target())
    }

    /// The secrets that must not appear in anything that is shown of the node.
    pub(super) fn secrets(&self) -> Secrets {
        self.target().as_ref().map(|(_, secrets)| secrets.clone()).unwrap_or_default()
    }

    /// Returns the connection to the node. In this method and the following ones, `Err(None)` means that the peer is shutting down.
    pub(super) async fn connection(&self, job: &Job) -> Result<Connection, Option<Failure>> {
        let (endpoint, _) = self.target().as_ref().map_err(Failure::clone)?;
        let dial = self.reader.pool.connection(self.node.as_str(), endpoint, Urgency::Background);
        // If connecting takes longer than the timeout, it continues in the background for the next reading.
        match timeout(job.timeout, dial).await {
            Ok(connected) => connected.map_err(|error| {
                let failed_jump = error.address().and_then(|address| endpoint.jump_at(address));
                Some(Failure { failed_jump, ..unreachable(&error)? })
            }),
            Err(_) => {
                let hop = self.reader.pool.awaited_hop(endpoint);
                let reason = format!("{}: still connecting after {:?}", hop.address(), job.timeout);
                let failed_jump = endpoint.jump_at(&hop.address());
                Err(Some(Failure { failed_jump, ..Failure::new(FailureKind::Unreachable, reason) }))
            }
        }
    }

    /// Runs a counter's script with these variables, and respects the pauses after refused attempts. Also returns when a refused
    /// attempt will be retried.
    pub(super) async fn run(
        &self,
        job: &Job,
        script: String,
        variables: &Variables,
        earlier: &Earlier,
    ) -> Result<(rscaler_ssh::CheckOutput, Option<NextTry>), Option<Failure>> {
        let refusals = self.reader.pool.refusals();
        let run = script.contains(PAUSED).then(|| refusals.begin(self.node.as_str(), &script));
        let mut variables = variables.clone();
        if let Some(run) = &run {
            variables.export(PAUSED, &run.paused());
        }
        let script = variables.before(script)?;
        let secret_bytes = variables.secret_bytes(&script);
        let ran = self.run_script(job, &script, OUTPUT_BYTES_MAX, secret_bytes, earlier).await?;
        let mut output = ran.map_err(|survivor| Failure::new(FailureKind::TimedOut, survivor.to_string()))?;
        let next_try = run.and_then(|run| run.end(&mut output));
        Ok((output, next_try))
    }

    /// Runs a counter's script as root, with the sudo password of the node's profile. `None` if the profile has none.
    pub(super) async fn run_as_root(
        &self,
        job: &Job,
        script: String,
        variables: &Variables,
        earlier: &Earlier,
    ) -> Result<Option<Result<rscaler_ssh::CheckOutput, NotRoot>>, Option<Failure>> {
        let Ok(Some(password)) = self.reader.targets.sudo_password(self.node) else { return Ok(None) };
        let script = variables.before(script)?;
        let connection = self.connection(job).await?;
        let _permit = self.permit(job).await?;
        let limits = CheckLimits { kept_bytes: OUTPUT_BYTES_MAX, output_bytes_max: FLOOD_BYTES_MAX };
        Ok(Some(earlier.script_run.repeat_as_root(&connection, &script, password, job.timeout, limits).await))
    }

    /// Ends the pauses after refused attempts, so that the counter's next reading retries them.
    pub(super) fn end_pauses(&self, job: &Job) {
        let refusals = self.reader.pool.refusals();
        match &job.work {
            Work::Ssh(check) | Work::Metrics(check) => {
                if let Ok(script) = self.script(check) {
                    refusals.forget_script(self.node.as_str(), &script);
                }
            }
            Work::Jvm(_) => refusals.forget(self.node.as_str()),
            Work::Jmx(_) | Work::Linux(_) | Work::Scrape(_) | Work::Query(_) => {}
        }
    }

    /// The text of a counter's script.
    pub(super) fn script(&self, check: &Check) -> Result<String, Failure> {
        check.form().map_err(misconfigured)?;
        // No secret has to be masked here, because validation refuses a secret as a script.
        rscaler_inventory::text(&self.reader.handle, &check.script, |_| ()).map_err(misconfigured)
    }

    /// Runs a script as soon as a permit is free, unless a process of an `earlier` run still lives. Keeps `kept_bytes` of its output.
    pub(super) async fn run_script(
        &self,
        job: &Job,
        script: &str,
        kept_bytes: usize,
        secret_bytes: usize,
        earlier: &Earlier,
    ) -> Result<Result<rscaler_ssh::CheckOutput, Survivor>, Option<Failure>> {
        let connection = self.connection(job).await?;
        let _permit = self.permit(job).await?;
        let limits = CheckLimits { kept_bytes, output_bytes_max: FLOOD_BYTES_MAX };
        earlier.script_run.run(&connection, script, secret_bytes, job.timeout, limits).await.map_err(not_run)
    }

    async fn permit(&self, job: &Job) -> Result<SemaphorePermit<'_>, Failure> {
        let Ok(Ok(permit)) = timeout(job.timeout, self.permits.acquire()).await else {
            let reason = format!("waited {:?} for other readings of this host", job.timeout);
            return Err(Failure::new(FailureKind::TimedOut, reason));
        };
        Ok(permit)
    }
}

/// The failure for a script without a result. `None` if the peer is shutting down.
pub(super) fn not_run(error: Error) -> Option<Failure> {
    match error {
        Error::Timeout { .. } => Some(Failure::new(FailureKind::TimedOut, error.to_string())),
        Error::Invalid(reason) => Some(misconfigured(reason)),
        other => unreachable(&other),
    }
}

/// The variables that a script gets for one run.
#[derive(Clone, Default)]
pub(super) struct Variables {
    /// The assignments of the variables, as shell code.
    pub(super) code: String,
    pub(super) has_secret: bool,
    first_name: Option<&'static str>,
}

impl Variables {
    pub(super) fn export(&mut self, name: &'static str, value: &str) {
        self.first_name.get_or_insert(name);
        self.code += &format!("export {name}={}; ", shell_word(value));
    }

    /// How many of the first bytes of a script from [`Variables::before`] may be secret.
    fn secret_bytes(&self, script: &str) -> usize {
        if !self.has_secret {
            return 0;
        }
        script.find(&self.code).map_or(script.len(), |start| start + self.code.len())
    }

    /// Inserts the variable assignments into the first line of `script` that a shell runs.
    fn before(&self, script: String) -> Result<String, Failure> {
        let Some(name) = self.first_name else { return Ok(script) };
        if !script.starts_with("#!") {
            return Ok(format!("{}{script}", self.code));
        }
        let (first, rest) = script.split_once('\n').unwrap_or((&script, ""));
        if first.split(['/', ' ', '\r']).any(|word| ["sh", "bash", "dash", "ash", "ksh"].contains(&word)) {
            return Ok(format!("{first}\n{}{rest}", self.code));
        }
        Err(misconfigured(format!("only a shell script gets {name}, and this one begins with `{first}`")))
    }
}

pub(super) fn misconfigured(why: impl ToString) -> Failure {
    Failure::new(FailureKind::Configuration, why.to_string())
}

/// The failure for an error of the connection. `None` if the peer is shutting down.
pub(super) fn unreachable(error: &Error) -> Option<Failure> {
    let kind = match error {
        Error::ShutDown => return None,
        Error::AuthFailed { .. } => FailureKind::Authentication,
        Error::HostKey(HostKeyError::RecordUnavailable { .. }) => FailureKind::Unreachable,
        Error::HostKey(_) => FailureKind::HostKey,
        Error::Invalid(_) => FailureKind::Configuration,
        _ => FailureKind::Unreachable,
    };
    Some(Failure::new(kind, error.to_string()))
}

/// Returns the part of a script's output that is shown to users.
pub(super) fn shown(
    output: &rscaler_ssh::CheckOutput,
    tick: Timestamp,
    secrets: &mut Secrets,
) -> CheckOutput {
    CheckOutput {
        at: tick,
        stdout: secrets.beginning(&output.stdout, CheckOutput::BYTES_MAX),
        stderr: secrets.beginning(&output.stderr, CheckOutput::BYTES_MAX),
        exit_code: if let CheckEnd::Exited(code) = output.end { Some(code) } else { None },
        duration_ms: u32::try_from(output.duration.as_millis()).unwrap_or(u32::MAX),
    }
}

/// Returns the script's exit code, or a failure if the script exceeded its time limit or output limit.
pub(super) fn ended_in_time(
    job: &Job,
    output: &rscaler_ssh::CheckOutput,
    secrets: &mut Secrets,
) -> Result<i32, Failure> {
    match output.end {
        CheckEnd::TimedOut => Err(Failure::new(
            FailureKind::TimedOut,
            format!("the script took longer than {:?}{}", job.timeout, quote(&output.stderr, secrets)),
        )),
        CheckEnd::TooMuchOutput => Err(Failure::new(
            FailureKind::TooMuchOutput,
            format!("the script printed more than {} MiB and was killed", FLOOD_BYTES_MAX >> 20),
        )),
        CheckEnd::Exited(_) if output.truncated => Err(Failure::new(
            FailureKind::TooMuchOutput,
            format!("the script printed more than {} KiB", OUTPUT_BYTES_MAX >> 10),
        )),
        CheckEnd::Exited(code) => Ok(code),
    }
}

async fn judge(
    job: &Job,
    check: &Check,
    tick: Timestamp,
    output: rscaler_ssh::CheckOutput,
    secrets: &mut Secrets,
) -> ReadResult {
    let shown = shown(&output, tick, secrets);
    let result = match ended_in_time(job, &output, secrets) {
        Ok(code) => read_output(check, output, Some(code), secrets).await,
        Err(failure) => Err(failure),
    };
    let warning = result.as_ref().ok().and_then(|parsed| warning(&parsed.warnings));
    let is_incomplete = warning.is_some()
        && result.as_ref().is_ok_and(|parsed| parsed.readings.len() == parse::INSTANCES_MAX);
    let nulls = result.as_ref().map(|parsed| parsed.nulls.clone()).unwrap_or_default();
    let result = result.map(|parsed| parsed.readings.into_iter().map(Into::into).collect());
    ReadResult { is_incomplete, nulls, output: Some(shown), ..ReadResult::new(result, warning) }
}

async fn read_output(
    check: &Check,
    output: rscaler_ssh::CheckOutput,
    exit_code: Option<i32>,
    secrets: &mut Secrets,
) -> Result<Parsed, Failure> {
    let form = match check.form() {
        Ok(form) => form.clone(),
        Err(error) => return Err(misconfigured(error)),
    };
    let rscaler_ssh::CheckOutput { stdout, stderr, without_shell, .. } = output;
    let may_be_login = without_shell && matches!(form, parse::Parse::Nagios);
    if may_be_login && !parse::is_of_plugin(&parse::Printed { stdout: &stdout, exit_code }) {
        let answer = first_line(&stdout, secrets).unwrap_or_else(|| "nothing".to_string());
        let reason = format!("the login starts no shell, and its answer is not a plugin's: {answer}");
        return Err(Failure::new(FailureKind::Exit, reason + &quote(&stderr, secrets)));
    }
    let is_large = stdout.len() > LARGE_BYTES;
    // Parse errors quote parts of the output, so secrets are removed first.
    let mut hidden = secrets.but_digits();
    let mut work =
        move || parse::parse(&form, &parse::Printed { stdout: &hidden.clean_alone(&stdout), exit_code });
    let parsed = if is_large {
        tokio::task::spawn_blocking(work).await.unwrap_or(Err(ParseError::Empty))
    } else {
        work()
    };
    parsed.map_err(|error| match &error {
        ParseError::Exit { .. } => {
            Failure::new(FailureKind::Exit, format!("{error}{}", quote(&stderr, secrets)))
        }
        ParseError::Empty => Failure::new(FailureKind::Parse, format!("{error}{}", quote(&stderr, secrets))),
        _ => Failure::new(FailureKind::Parse, error.to_string()),
    })
}

/// All warnings in one line: the first one in full, and how many more there are.
fn warning(warnings: &Warnings) -> Option<String> {
    let first = warnings.shown.first()?;
    Some(match warnings.shown.len() - 1 + warnings.more {
        0 => first.clone(),
        more => format!("{first} (and {more} more like it)"),
    })
}

/// Returns the quote from stderr that is appended to the reason of a failure.
pub(super) fn quote(stderr: &[u8], secrets: &mut Secrets) -> String {
    first_line(stderr, secrets).map(|line| format!("; on stderr: {line}")).unwrap_or_default()
}

/// The first line of an output, safe to show.
fn first_line(output: &[u8], secrets: &mut Secrets) -> Option<String> {
    let line = output.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).find(|line| !line.is_empty())?;
    let text = secrets.quote(line, QUOTE_BYTES_MAX);
    Some(text.chars().map(|c| if c.is_control() { '\u{fffd}' } else { c }).collect())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::exporters::servers::SERVICES;
    use super::*;

    #[test]
    fn a_shell_gets_the_services_as_text_and_another_interpreter_is_refused() {
        let services = "service_info{name=\"it's $(here)\"}\nservice_info";
        let mut variables = Variables::default();
        variables.export(SERVICES, services);
        for first in ["", "# A comment.\n", "#!/usr/bin/env sh\n"] {
            let script = variables.before(format!("{first}printf %s \"${SERVICES}\"")).unwrap();
            let printed = std::process::Command::new("sh").args(["-c", &script]).output().unwrap().stdout;
            assert_eq!(String::from_utf8(printed).unwrap(), services);
            assert_eq!(script.starts_with("#!"), first.starts_with("#!"));
        }
        assert!(variables.before("#!/usr/bin/python3\nprint(1)".to_string()).is_err());
    }
}
