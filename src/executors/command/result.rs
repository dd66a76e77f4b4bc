//! Stores what a script prints for later steps. A secret result is sealed, and kept out of the task's output.
//!
//! The node holds the standard output until it is stored ([`Hold`]). So an attempt gets all of it, even if an earlier attempt
//! has started the script.

use std::time::Duration;

use parking_lot::Mutex;
use rscaler_command::{Ending, EndingResult};
use rscaler_model::{Parameter, ScriptOptions, Stream, TaskFile, secrets};
use rscaler_ssh::exec::{Held, Hold, OutputPiece};
use rscaler_ssh::mask::Secrets;
use rscaler_ssh::{Connection, Error, Urgency};
use rscaler_state::{RESULT_BYTES_MAX, RESULT_FILE, result_text};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::history::History;
use super::{PROBE_EVERY, ScriptAttempt};
use crate::{Work, ending, run_secrets};

const STDERR_BYTES_MAX: usize = 64 << 10;
/// The limit of the copied output. It is larger than a result, because the output includes Puppet's report. It is smaller than a pipe's
/// buffer, so that the copy needs no reader.
const COPY_BYTES_MAX: usize = 48 << 10;
/// How long the node is waited for, unless the result of a successful script depends on it.
const ASK_TIMEOUT: Duration = Duration::from_secs(3);

/// Why a script has no secret result.
#[derive(Debug, thiserror::Error)]
enum SecretResultError {
    #[error("it printed nothing")]
    Empty,
    #[error("its output could not be fetched: {last_error}")]
    NotFetched { last_error: String },
    #[error("a program in the background can still add to it: start that with `>/dev/null 2>&1 &`")]
    StillOpen,
    #[error("the host no longer has its output")]
    Gone,
    /// [`result_text`] does not accept the output.
    #[error("{reason}")]
    Unusable { reason: String },
    #[error(transparent)]
    NotSealed(#[from] secrets::Error),
    #[error("it could not be stored")]
    NotStored,
}

/// The result of a script that runs.
pub(super) struct PendingResult {
    pub(super) hold: Hold,
    /// What this attempt has received, or `None` after a gap. For a plain result it is stdout, which saves asking the node. For a
    /// secret it is stderr: that may repeat the secret, which can be masked only once it is known, and only if it is whole.
    received: Mutex<Option<Vec<u8>>>,
}

impl PendingResult {
    /// `None` if the action has no result.
    pub(super) fn of(work: &Work, history: &History) -> Option<PendingResult> {
        let token = history.token().to_string();
        let hold = if work.action.script.has_secret_result {
            // One byte more than the limit is kept, to detect a result that is too long.
            Hold { token, bytes_max: RESULT_BYTES_MAX + 1, is_copy: false }
        } else if work.action.result.is_some() {
            Hold { token, bytes_max: COPY_BYTES_MAX, is_copy: true }
        } else {
            return None;
        };
        Some(PendingResult { hold, received: Mutex::new(Some(Vec::new())) })
    }

    pub(super) fn is_secret(&self) -> bool {
        !self.hold.is_copy
    }

    pub(super) fn add(&self, piece: &OutputPiece) {
        let (bytes, bytes_max) = match piece {
            OutputPiece::Stdout(bytes) if !self.is_secret() => (bytes, COPY_BYTES_MAX),
            OutputPiece::Stderr(bytes) if self.is_secret() => (bytes, STDERR_BYTES_MAX),
            OutputPiece::Gap(_) => return self.note_gap(),
            _ => return,
        };
        if let Some(received) = &mut *self.received.lock()
            && received.len() <= bytes_max
        {
            received.extend_from_slice(bytes);
        }
    }

    /// Records that some output may have been missed.
    pub(super) fn note_gap(&self) {
        *self.received.lock() = None;
    }

    fn show_stderr(&self, secret: &str, work: &Work) {
        work.output.hide(secret.as_bytes());
        let Some(mut stderr) = self.received.lock().take() else {
            return work.output.note("standard error is not shown: with a part missing, it can't be masked");
        };
        if stderr.len() > STDERR_BYTES_MAX {
            // The end is dropped, because the size limit may have cut the secret in two, and a part of it can't be masked.
            stderr.truncate(STDERR_BYTES_MAX - RESULT_BYTES_MAX);
            stderr.truncate(stderr.iter().rposition(|byte| *byte == b'\n').unwrap_or(0));
        }
        // Drop the trace lines of `set -x`. They show the secret before the script prints it, and if the script fails, the secret is
        // never known and can't be masked.
        for line in stderr.split_inclusive(|byte| *byte == b'\n').filter(|line| !line.starts_with(b"+")) {
            work.output.write(Stream::Stderr, line);
        }
    }
}

impl ScriptAttempt<'_> {
    /// Leaves the result with the task if its script has succeeded, and deletes it on the node. Returns how the task ends.
    pub(super) async fn take_result(&self, result: &PendingResult, ended: Ending) -> Ending {
        let was_ended = matches!(ended.result, EndingResult::TimedOut | EndingResult::Cancelled);
        // A script that has no exit code and was not ended has either not started, or may still run for a later attempt.
        if ended.exit_code.is_none() && !was_ended {
            return ended;
        }
        if result.is_secret() {
            return self.take_secret(result, ended).await;
        }
        if ended.result == EndingResult::Succeeded
            && let Some(printed) = self.whole_stdout(result).await
        {
            if self.has_secret_of_other_step(&printed) {
                self.delete_held(&result.hold).await;
                let why = "its result contains a secret of another step, and viewers can read results: give this step `secret: true`";
                return ending(EndingResult::Failed, ended.exit_code, why);
            }
            let mut cleaned = self.work.output.cleaned_stdout(&printed);
            cleaned.truncate(RESULT_BYTES_MAX + 1);
            if !self.keep_stdout(Some(cleaned)).await {
                // Keep the output on the node, because another attempt may have the task now.
                return ended;
            }
        }
        self.delete_held(&result.hold).await;
        ended
    }

    /// Such a result can't be masked, because later steps would then work with a wrong value.
    fn has_secret_of_other_step(&self, printed: &[u8]) -> bool {
        let mut secrets = Secrets::default();
        for secret in run_secrets::of_other_steps(self.executor.handle(), &self.work.task) {
            secrets.add(&secret);
        }
        secrets.clean_alone(printed) != printed
    }

    /// Clears the stored result of an earlier try before a script starts. Returns false if the report is refused.
    pub(super) async fn forget_result(&self) -> bool {
        !self.has_file(RESULT_FILE) || self.keep_stdout(None).await
    }

    /// Returns the script's whole stdout, or `None` if it is lost or far too long. In that case an earlier attempt may have stored it;
    /// otherwise later steps say why it is missing.
    async fn whole_stdout(&self, result: &PendingResult) -> Option<Vec<u8>> {
        let received = result.received.lock().take();
        let until = self.work.deadline.max(Instant::now() + ASK_TIMEOUT);
        let printed = match received {
            Some(printed) => printed,
            None => match self.read_held(&result.hold, until).await {
                Ok(Held::Whole(printed)) => printed,
                _ => return None,
            },
        };
        if printed.len() >= COPY_BYTES_MAX {
            return None;
        }
        Some(printed)
    }

    async fn keep_stdout(&self, printed: Option<Vec<u8>>) -> bool {
        let content = rscaler_codec::encode_plain(&printed).into();
        self.work.reports.leave(TaskFile { name: RESULT_FILE.to_string(), content }).await
    }

    async fn take_secret(&self, result: &PendingResult, ended: Ending) -> Ending {
        let has_succeeded = ended.result == EndingResult::Succeeded;
        let soon = Instant::now() + ASK_TIMEOUT;
        let held = self
            .read_held(&result.hold, if has_succeeded { soon.max(self.work.deadline) } else { soon })
            .await;
        let secret = held.and_then(text_of);
        if let Ok(secret) = &secret {
            result.show_stderr(secret, self.work);
        }
        let exit_code = ended.exit_code;
        let ended = match secret {
            _ if !has_succeeded => ended,
            Ok(secret) if secret.is_empty() => no_secret_result(exit_code, &SecretResultError::Empty),
            Ok(secret) => match self.seal(&secret).await {
                Ok(()) => ended,
                // Keep the output on the node, because another attempt may have the task now.
                Err(error) => return no_secret_result(exit_code, &error),
            },
            // An earlier attempt may have come this far.
            Err(SecretResultError::Gone) if self.has_file(ScriptOptions::SECRET_RESULT) => ended,
            Err(error) => no_secret_result(exit_code, &error),
        };
        self.delete_held(&result.hold).await;
        ended
    }

    /// Deletes the held output on the node. If this fails, the node deletes it later.
    async fn delete_held(&self, hold: &Hold) {
        if self.work.may_act().await {
            let delete =
                async { self.connection().await?.delete_held(hold, self.request.sudo.clone()).await };
            let _ = timeout(ASK_TIMEOUT, delete).await;
        }
    }

    async fn read_held(&self, hold: &Hold, until: Instant) -> Result<Held, SecretResultError> {
        let mut last = "the host has not answered".to_string();
        let reading = async {
            loop {
                let read =
                    async { self.connection().await?.read_held(hold, self.request.sudo.clone()).await };
                match read.await {
                    Ok(held) => return held,
                    Err(error) => last = error.to_string(),
                }
                sleep(PROBE_EVERY).await;
            }
        };
        let cancelled = async {
            self.work.cancel.cancelled().await;
            sleep(ASK_TIMEOUT).await;
        };
        let held = tokio::select! {
            biased;
            held = timeout_at(until, reading) => held.ok(),
            () = cancelled => None,
        };
        held.ok_or(SecretResultError::NotFetched { last_error: last })
    }

    async fn connection(&self) -> Result<Connection, Error> {
        self.executor.pool.connection(&self.slot, &self.endpoint(), Urgency::Now).await
    }

    async fn seal(&self, secret: &str) -> Result<(), SecretResultError> {
        let path = Parameter::sealed_path(self.work.action.result.as_deref().unwrap_or_default());
        let sealed = self.executor.handle.keyring().seal(&path, secret.as_bytes())?;
        let content = rscaler_codec::encode_plain(&sealed).into();
        let file = TaskFile { name: ScriptOptions::SECRET_RESULT.to_string(), content };
        if self.work.reports.leave(file).await { Ok(()) } else { Err(SecretResultError::NotStored) }
    }

    fn has_file(&self, name: &str) -> bool {
        self.executor
            .handle
            .read(|state| state.files_of(self.work.task.id).any(|(_, file)| file.name == name))
    }
}

fn no_secret_result(exit_code: Option<i32>, error: &SecretResultError) -> Ending {
    ending(EndingResult::Failed, exit_code, format!("the script has no secret result: {error}"))
}

fn text_of(held: Held) -> Result<String, SecretResultError> {
    match held {
        Held::Whole(printed) => result_text(printed).map_err(|reason| SecretResultError::Unusable { reason }),
        Held::StillOpen => Err(SecretResultError::StillOpen),
        Held::Gone => Err(SecretResultError::Gone),
    }
}
