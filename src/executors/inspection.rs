//! Runs a confined program that only reads the files of an action and reports on them.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt};

use rscaler_lease::awake::timeout;
use rscaler_sandbox::{Process, Script};

const TIME_MAX: Duration = Duration::from_secs(120);
/// The limit for each of stdout and stderr. The output has to fit into an argument of another program.
const OUTPUT_BYTES_MAX: u64 = 120 << 10;

/// Why the program has given no report.
#[derive(Debug, thiserror::Error)]
pub(super) enum InspectionError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("reading its files took more than 2 minutes")]
    TimedOut,
    #[error("what was read from its files takes more than {} KiB", OUTPUT_BYTES_MAX >> 10)]
    TooMuchOutput,
    /// The sandbox has killed the program, and gives this reason.
    #[error("{0}")]
    LimitExceeded(&'static str),
    #[error("{stderr}")]
    Failed { stderr: String },
}

/// Runs the program, and returns its standard output.
pub(super) async fn run(mut script: Script) -> Result<String, InspectionError> {
    script.command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let Process { mut supervisor, input: _input, .. } = script.start()?;
    let ended = async {
        let (output, stderr) =
            tokio::try_join!(read(supervisor.stdout.take()), read(supervisor.stderr.take()))?;
        let status = supervisor.wait().await?;
        if status.success() {
            Ok(output)
        } else {
            Err(rscaler_sandbox::exceeded(status)
                .map_or(InspectionError::Failed { stderr }, InspectionError::LimitExceeded))
        }
    };
    timeout(TIME_MAX, ended).await.map_err(|_| InspectionError::TimedOut)?
}

async fn read(pipe: Option<impl AsyncRead + Unpin>) -> Result<String, InspectionError> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        pipe.take(OUTPUT_BYTES_MAX + 1).read_to_end(&mut bytes).await?;
    }
    if bytes.len() as u64 > OUTPUT_BYTES_MAX {
        return Err(InspectionError::TooMuchOutput);
    }
    Ok(String::from_utf8_lossy(&bytes).trim().to_string())
}
