//! Runs a confined program that only reads the files of an action and reports on them.

use std::process::Stdio;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt};

use rscaler_lease::awake::timeout;
use rscaler_sandbox::{Process, Script};

const TIME_MAX: Duration = Duration::from_secs(120);
/// The limit for each of stdout and stderr. The output has to fit into an argument of another program.
const OUTPUT_BYTES_MAX: u64 = 120 << 10;

/// Returns the output of the program.
///
/// # Errors
/// It has failed, with what it said about that.
pub(super) async fn run(mut script: Script) -> Result<String, String> {
    script.command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let Process { mut supervisor, input: _input, .. } = script.start().map_err(|error| error.to_string())?;
    let ended = async {
        let (output, errors) =
            tokio::try_join!(read(supervisor.stdout.take()), read(supervisor.stderr.take()))?;
        let status = supervisor.wait().await.map_err(|error| error.to_string())?;
        if status.success() {
            Ok(output)
        } else {
            Err(rscaler_sandbox::exceeded(status).map_or(errors, String::from))
        }
    };
    timeout(TIME_MAX, ended).await.map_err(|_| "reading its files took more than 2 minutes")?
}

async fn read(pipe: Option<impl AsyncRead + Unpin>) -> Result<String, String> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        pipe.take(OUTPUT_BYTES_MAX + 1).read_to_end(&mut bytes).await.map_err(|error| error.to_string())?;
    }
    if bytes.len() as u64 > OUTPUT_BYTES_MAX {
        return Err(format!("what was read from its files takes more than {} KiB", OUTPUT_BYTES_MAX >> 10));
    }
    Ok(String::from_utf8_lossy(&bytes).trim().to_string())
}
