//! Makes one reading of one counter: over SSH here, or through [`JmxReader`] for JVMs.

use std::sync::Arc;
use std::time::Duration;

use rscaler_raft::handle::Handle;
use rscaler_raft::model::{CheckOutput, FailureKind, Name, Timestamp};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use super::jmx::{JmxReader, Rates};
use super::parse::{self, ParseError, Parsed, Warnings};
use super::plan::{Check, Job, Work};
use super::read_result::{Failure, ReadResult};
use crate::inventory::{self, Targets};
use crate::mask::Secrets;
use crate::ssh::{self, CheckEnd, CheckLimits, Endpoint, Error, HostKeyError, Pool, Urgency};

/// How many bytes of a script's output are parsed.
const OUTPUT_BYTES_MAX: usize = 512 << 10;
/// A script that prints more bytes than this is killed.
const FLOOD_BYTES_MAX: u64 = 8 << 20;
/// How many bytes of stderr the reason of a failure quotes.
const QUOTE_BYTES_MAX: usize = 200;
/// Output of more bytes than this is parsed on a blocking thread, so that it doesn't delay other work.
const LARGE_BYTES: usize = 64 << 10;

pub(super) struct Reader {
    pub(super) handle: Handle,
    pub(super) targets: Arc<Targets>,
    pub(super) pool: Pool,
    pub(super) jmx: JmxReader,
}

impl Reader {
    /// Reads a counter on a node; `tick` is when the reading was due. Returns `None` if the peer is shutting down. Takes at
    /// most three times the counter's timeout: to connect, to wait for its turn, and to run the script. Cancel safe: if the
    /// future is dropped, the script is killed.
    pub(super) async fn read(
        &self,
        node: &Name,
        job: &Job,
        tick: Timestamp,
        turns: &Semaphore,
        rates: &Rates,
    ) -> Option<ReadResult> {
        let check = match &job.work {
            Work::Ssh(check) => check,
            // This needs no turn, because readings of the same JVM are combined into one request.
            Work::Jmx(counter) => return Some(self.jmx.read(node, counter, rates, job.timeout).await),
        };
        let endpoint = match self.targets.endpoint(node) {
            Ok(endpoint) => endpoint,
            Err(error) => {
                return Some(ReadResult::failed(Failure::new(FailureKind::Configuration, error.to_string())));
            }
        };
        let mut secrets = self.secrets(node, &endpoint);
        let outcome = match self.run(node, &endpoint, job, check, turns).await {
            Ok(output) => judge(job, check, tick, output, &mut secrets).await,
            Err(failure) => ReadResult::failed(failure?),
        };
        Some(outcome.cleaned(&mut secrets))
    }

    /// Secrets that must not appear in anything that is shown of this node: the credentials of its connection, and
    /// the sudo password.
    fn secrets(&self, node: &Name, endpoint: &Endpoint) -> Secrets {
        let sudo = self.targets.sudo_password(node).ok().flatten();
        endpoint.secrets().into_iter().chain(&sudo).collect()
    }

    /// Runs the script. `Err(None)` means that the peer is shutting down.
    async fn run(
        &self,
        node: &Name,
        endpoint: &Arc<Endpoint>,
        job: &Job,
        check: &Check,
        turns: &Semaphore,
    ) -> Result<ssh::CheckOutput, Option<Failure>> {
        let configuration = |reason: String| Some(Failure::new(FailureKind::Configuration, reason));
        if let Err(reason) = check.form() {
            return Err(configuration(reason.to_string()));
        }
        let dial = self.pool.connection(node.as_str(), endpoint, Urgency::Background);
        // If connecting takes longer than the timeout, it continues in the background for the next reading.
        let connection = match timeout(job.timeout, dial).await {
            Ok(connected) => connected.map_err(|error| unreachable(&error))?,
            Err(_) => {
                let reason = format!("{}: still connecting after {:?}", endpoint.address(), job.timeout);
                return Err(Some(Failure::new(FailureKind::Unreachable, reason)));
            }
        };
        let Ok(Ok(_turn)) = timeout(job.timeout, turns.acquire()).await else {
            let reason = format!("waited {:?} for other readings of this node", job.timeout);
            return Err(Some(Failure::new(FailureKind::TimedOut, reason)));
        };
        // Nothing to hide: validation refuses a secret as a script.
        let script = inventory::text(&self.handle, &check.script, |_| ());
        let script = script.map_err(|e| configuration(e.to_string()))?;
        let limits = CheckLimits { kept_bytes: OUTPUT_BYTES_MAX, output_bytes_max: FLOOD_BYTES_MAX };
        connection.run_check(&script, job.timeout, limits).await.map_err(|error| match error {
            Error::Timeout { .. } => Some(Failure::new(FailureKind::TimedOut, error.to_string())),
            Error::Invalid(reason) => configuration(reason),
            other => unreachable(&other),
        })
    }
}

/// The failure for an error of the connection. `None` if the peer is shutting down.
fn unreachable(error: &Error) -> Option<Failure> {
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

async fn judge(
    job: &Job,
    check: &Check,
    tick: Timestamp,
    output: ssh::CheckOutput,
    secrets: &mut Secrets,
) -> ReadResult {
    let exit_code = match output.end {
        CheckEnd::Exited(code) => Some(code),
        CheckEnd::TimedOut | CheckEnd::TooMuchOutput => None,
    };
    let shown = CheckOutput {
        at: tick,
        stdout: secrets.beginning(&output.stdout, CheckOutput::BYTES_MAX),
        stderr: secrets.beginning(&output.stderr, CheckOutput::BYTES_MAX),
        exit_code,
        duration_ms: u32::try_from(output.duration.as_millis()).unwrap_or(u32::MAX),
    };
    let result = match output.end {
        CheckEnd::TimedOut => Err(Failure::new(
            FailureKind::TimedOut,
            format!(
                "the script took longer than {:?} and was killed{}",
                job.timeout,
                quote(&output.stderr, secrets)
            ),
        )),
        CheckEnd::TooMuchOutput => Err(Failure::new(
            FailureKind::TooMuchOutput,
            format!("the script printed more than {} MiB and was killed", FLOOD_BYTES_MAX >> 20),
        )),
        CheckEnd::Exited(_) if output.truncated => Err(Failure::new(
            FailureKind::TooMuchOutput,
            format!("the script printed more than {} KiB", OUTPUT_BYTES_MAX >> 10),
        )),
        CheckEnd::Exited(_) => read_output(check, output, exit_code, secrets).await,
    };
    let warning = result.as_ref().ok().and_then(|parsed| warning(&parsed.warnings));
    let result = result.map(|parsed| parsed.readings.into_iter().map(Into::into).collect());
    ReadResult { result, warning, output: Some(shown) }
}

async fn read_output(
    check: &Check,
    output: ssh::CheckOutput,
    exit_code: Option<i32>,
    secrets: &mut Secrets,
) -> Result<Parsed, Failure> {
    let form = match check.form() {
        Ok(form) => form.clone(),
        Err(reason) => return Err(Failure::new(FailureKind::Configuration, reason)),
    };
    let ssh::CheckOutput { stdout, stderr, .. } = output;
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

/// The first line of stderr, safe to show.
fn quote(stderr: &[u8], secrets: &mut Secrets) -> String {
    let line = stderr.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).find(|line| !line.is_empty());
    let Some(line) = line else { return String::new() };
    let text = secrets.quote(line, QUOTE_BYTES_MAX);
    let safe: String = text.chars().map(|c| if c.is_control() { '\u{fffd}' } else { c }).collect();
    format!("; on stderr: {safe}")
}

/// The longest time that a reading of `job` can take.
pub(super) fn longest(job: &Job) -> Duration {
    job.timeout * 3 + Duration::from_secs(10)
}

/// Like [`Reader::read`], with a time limit for the whole reading in case a step ignores its own.
pub(super) async fn read_bounded(
    reader: &Reader,
    node: &Name,
    job: &Job,
    tick: Timestamp,
    turns: &Semaphore,
    rates: &Rates,
) -> (Option<ReadResult>, Duration) {
    let begun = Instant::now();
    let read = timeout(longest(job), reader.read(node, job, tick, turns, rates)).await;
    let outcome = read.unwrap_or_else(|_| {
        let reason = format!("the reading had no result after {:?}", longest(job));
        Some(ReadResult::failed(Failure::new(FailureKind::TimedOut, reason)))
    });
    (outcome, begun.elapsed())
}
