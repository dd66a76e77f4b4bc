//! Keeps what a script prints out of its task's output, and seals it for later steps.

use std::sync::Mutex;

use rscaler_handle::Handle;
use rscaler_model::{Parameter, ScriptOptions, Stream, TaskFile};
use rscaler_ssh::exec::OutputPiece;

use crate::Work;

const RESULT_BYTES_MAX: usize = 4 << 10;
const STDERR_BYTES_MAX: usize = 64 << 10;

/// The output of a script. Its stderr is held back, too: it may repeat the secret, which can be masked only once it is known.
#[derive(Default)]
pub(super) struct SecretResult(Mutex<Printed>);

#[derive(Default)]
struct Printed {
    stdout: Vec<u8>,
    stderr: Vec<u8>,
    has_gap: bool,
}

impl SecretResult {
    pub(super) fn add(&self, piece: &OutputPiece) {
        let Ok(mut printed) = self.0.lock() else { return };
        match piece {
            OutputPiece::Stdout(bytes) if printed.stdout.len() <= RESULT_BYTES_MAX => {
                printed.stdout.extend(bytes)
            }
            OutputPiece::Stderr(bytes) if printed.stderr.len() <= STDERR_BYTES_MAX => {
                printed.stderr.extend(bytes)
            }
            OutputPiece::Stdout(_) | OutputPiece::Stderr(_) => {}
            OutputPiece::Gap(_) => printed.has_gap = true,
        }
    }

    /// Called if output may have been missed.
    pub(super) fn note_gap(&self) {
        self.add(&OutputPiece::Gap(0));
    }

    /// Shows stderr, and returns the secret.
    fn take(self, work: &Work) -> Result<String, &'static str> {
        let Printed { stdout, mut stderr, has_gap } = self.0.into_inner().unwrap_or_default();
        if has_gap {
            return Err("a part of its output may be missing");
        }
        if stdout.len() > RESULT_BYTES_MAX {
            return Err("it printed more than 4 KiB");
        }
        let text = String::from_utf8(stdout)
            .ok()
            .filter(|text| !text.contains('\0'))
            .ok_or("it did not print text")?;
        let text = text.trim_end_matches(['\n', '\r']);
        work.output.hide(text.as_bytes());
        if stderr.len() > STDERR_BYTES_MAX {
            // The cut may have gone through the secret.
            stderr.truncate(STDERR_BYTES_MAX - RESULT_BYTES_MAX);
            stderr.truncate(stderr.iter().rposition(|byte| *byte == b'\n').unwrap_or(0));
        }
        // With `set -x`, a shell shows the secret before it prints it, and a script that fails never does print it.
        for line in stderr.split_inclusive(|byte| *byte == b'\n').filter(|line| !line.starts_with(b"+")) {
            work.output.write(Stream::Stderr, line);
        }
        if text.is_empty() { Err("it printed nothing") } else { Ok(text.to_string()) }
    }

    /// Leaves the sealed secret with the task, if its script has succeeded.
    pub(super) async fn keep(self, handle: &Handle, work: &Work, has_succeeded: bool) -> Result<(), String> {
        let secret = self.take(work);
        // An earlier attempt may have come this far.
        let is_kept = || {
            handle.read(|state| {
                state.files_of(work.task.id).any(|(_, file)| file.name == ScriptOptions::SECRET_RESULT)
            })
        };
        if !has_succeeded || secret.is_err() && is_kept() {
            return Ok(());
        }
        let path = Parameter::sealed_path(work.action.result.as_deref().unwrap_or_default());
        let sealed = handle.keyring().seal(&path, secret?.as_bytes()).map_err(|error| error.to_string())?;
        let content = rscaler_codec::encode_plain(&sealed).into();
        let is_left =
            work.reports.leave(TaskFile { name: ScriptOptions::SECRET_RESULT.to_string(), content }).await;
        if is_left { Ok(()) } else { Err("it could not be stored".to_string()) }
    }
}
