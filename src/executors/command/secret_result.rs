//! Keeps what a script prints out of its task's output, and seals it for later steps.
//!
//! The node holds the standard output until it is sealed ([`Hold`]). So any attempt gets all of it, whichever has started the script.

use std::sync::Mutex;
use std::time::Duration;

use rscaler_command::{Ending, EndingResult};
use rscaler_model::{Parameter, ScriptOptions, Stream, TaskFile};
use rscaler_ssh::exec::{Held, Hold, OutputPiece};
use rscaler_ssh::{Connection, Error, Urgency};
use rscaler_state::RESULT_BYTES_MAX;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::history::History;
use super::{PROBE_EVERY, ScriptAttempt};
use crate::{Work, ending};

const STDERR_BYTES_MAX: usize = 64 << 10;
/// How long the node is waited for, unless the result of a successful script depends on it.
const ASK_TIMEOUT: Duration = Duration::from_secs(3);

/// The stderr of a script is held back, too: it may repeat the secret, which can be masked only once it is known.
pub(super) struct SecretResult {
    pub(super) hold: Hold,
    /// `None` after a gap. That may have gone through the secret, whose rest could not be masked.
    stderr: Mutex<Option<Vec<u8>>>,
}

impl SecretResult {
    pub(super) fn new(history: &History) -> SecretResult {
        // One more byte shows that there was too much.
        let hold = Hold { token: history.token().to_string(), bytes_max: RESULT_BYTES_MAX + 1 };
        SecretResult { hold, stderr: Mutex::new(Some(Vec::new())) }
    }

    pub(super) fn add(&self, piece: &OutputPiece) {
        let Ok(mut stderr) = self.stderr.lock() else { return };
        match (piece, &mut *stderr) {
            (OutputPiece::Stderr(bytes), Some(kept)) if kept.len() <= STDERR_BYTES_MAX => kept.extend(bytes),
            (OutputPiece::Gap(_), _) => *stderr = None,
            _ => {}
        }
    }

    /// Called if output may have been missed.
    pub(super) fn note_gap(&self) {
        self.add(&OutputPiece::Gap(0));
    }

    fn show_stderr(&self, secret: &str, work: &Work) {
        work.output.hide(secret.as_bytes());
        let Some(mut stderr) = self.stderr.lock().ok().and_then(|mut stderr| stderr.take()) else {
            return work.output.note("standard error is not shown: with a part missing, it can't be masked");
        };
        if stderr.len() > STDERR_BYTES_MAX {
            // The cut may have gone through the secret.
            stderr.truncate(STDERR_BYTES_MAX - RESULT_BYTES_MAX);
            stderr.truncate(stderr.iter().rposition(|byte| *byte == b'\n').unwrap_or(0));
        }
        // With `set -x`, a shell shows the secret before it prints it, and a script that fails never does print it.
        for line in stderr.split_inclusive(|byte| *byte == b'\n').filter(|line| !line.starts_with(b"+")) {
            work.output.write(Stream::Stderr, line);
        }
    }
}

impl ScriptAttempt<'_> {
    /// Leaves the sealed secret with the task if its script has succeeded, and deletes it on the node. Returns how the task ends.
    pub(super) async fn take_secret(&self, result: &SecretResult, ended: Ending) -> Ending {
        let has_succeeded = ended.result == EndingResult::Succeeded;
        let was_ended = matches!(ended.result, EndingResult::TimedOut | EndingResult::Cancelled);
        // Otherwise the script has not started, or may still run for a later attempt.
        if ended.exit_code.is_none() && !was_ended {
            return ended;
        }
        let soon = Instant::now() + ASK_TIMEOUT;
        let held = self
            .read_held(&result.hold, if has_succeeded { soon.max(self.work.deadline) } else { soon })
            .await;
        let is_gone = held == Ok(Held::Gone);
        let secret = held.and_then(text_of);
        if let Ok(secret) = &secret {
            result.show_stderr(secret, self.work);
        }
        let exit_code = ended.exit_code;
        let failed = |why: &str| {
            ending(EndingResult::Failed, exit_code, format!("the script has no secret result: {why}"))
        };
        let ended = match secret {
            _ if !has_succeeded => ended,
            Ok(secret) if secret.is_empty() => failed("it printed nothing"),
            Ok(secret) => match self.seal(&secret).await {
                Ok(()) => ended,
                // Another attempt may have the task now, and needs the output.
                Err(why) => return failed(&why),
            },
            // An earlier attempt may have come this far.
            Err(_) if is_gone && self.is_sealed() => ended,
            Err(why) => failed(&why),
        };
        // If this fails, the node deletes the output later.
        if self.work.may_act().await {
            let delete =
                async { self.connection().await?.delete_held(&result.hold, self.request.sudo.clone()).await };
            let _ = timeout(ASK_TIMEOUT, delete).await;
        }
        ended
    }

    async fn read_held(&self, hold: &Hold, until: Instant) -> Result<Held, String> {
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
        held.ok_or_else(|| format!("its output could not be fetched: {last}"))
    }

    async fn connection(&self) -> Result<Connection, Error> {
        self.executor.pool.connection(&self.slot, &self.endpoint(), Urgency::Now).await
    }

    async fn seal(&self, secret: &str) -> Result<(), String> {
        let path = Parameter::sealed_path(self.work.action.result.as_deref().unwrap_or_default());
        let sealed = self
            .executor
            .handle
            .keyring()
            .seal(&path, secret.as_bytes())
            .map_err(|error| error.to_string())?;
        let content = rscaler_codec::encode_plain(&sealed).into();
        let file = TaskFile { name: ScriptOptions::SECRET_RESULT.to_string(), content };
        if self.work.reports.leave(file).await { Ok(()) } else { Err("it could not be stored".to_string()) }
    }

    fn is_sealed(&self) -> bool {
        self.executor.handle.read(|state| {
            state.files_of(self.work.task.id).any(|(_, file)| file.name == ScriptOptions::SECRET_RESULT)
        })
    }
}

fn text_of(held: Held) -> Result<String, String> {
    let printed = match held {
        Held::Whole(printed) => printed,
        Held::StillOpen => {
            let why = "a program in the background can still add to it: start that with `>/dev/null 2>&1 &`";
            return Err(why.to_string());
        }
        Held::Gone => return Err("the host no longer has its output".to_string()),
    };
    if printed.len() > RESULT_BYTES_MAX {
        return Err(format!("it printed more than {} KiB", RESULT_BYTES_MAX >> 10));
    }
    let text = String::from_utf8(printed).ok().filter(|text| !text.contains('\0'));
    Ok(text.ok_or("it did not print text")?.trim_end_matches(['\n', '\r']).to_string())
}
