//! Runs a program that fetches something from the network into one directory, such as git or pip. What it fetches may be code
//! that it runs, so it is confined like a script.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;

use rscaler_sandbox::{Confinement, Process, Script};

/// This script waits for a line of input, and then runs the program. [`Download::run`] sends the line after it has given the directory
/// to the sandbox's user, who is known only once the sandbox has started.
const WAIT: &str = r#"read -r _ && exec "$@" </dev/null 2>&1"#;
/// How much of the end of the output is the reason for a failure.
const QUOTED_BYTES_MAX: usize = 700;
/// Variables of the peer that say how to reach servers.
const PROXIES: [&str; 4] = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"];
/// Variables of the peer that name the certificates to trust.
const TRUST: [&str; 5] =
    ["SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "GIT_SSL_CAINFO"];

/// Why a [`Download`] has failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum DownloadError {
    #[error("it can't be started: {0}")]
    Start(io::Error),
    /// The sandbox has killed the program, and gives this reason.
    #[error("{0}")]
    LimitExceeded(&'static str),
    #[error("it ended with {0}")]
    FailedSilently(ExitStatus),
    /// `output` is the end of the program's output, in one line.
    #[error("{output}")]
    Failed { output: String },
}

pub(super) struct Download {
    script: Script,
    /// The directory, and the files that were put into it for the program.
    given: Vec<PathBuf>,
}

impl Download {
    /// `program` will start in `directory`, and may write only there. It can `read` these paths.
    pub(super) fn new(program: &Path, directory: &Path, mut read: Vec<PathBuf>) -> Download {
        let trust = TRUST.into_iter().filter_map(|name| Some((name, PathBuf::from(std::env::var_os(name)?))));
        let trust: Vec<_> = trust.filter(|(_, path)| path.is_absolute()).collect();
        read.extend(
            trust
                .iter()
                .map(|(_, path)| path.clone())
                .chain(program.is_absolute().then(|| program.to_path_buf())),
        );
        let confinement = Confinement { read, write: vec![directory.to_path_buf()], offline: false };
        let mut script = Script::new(&confinement, "/bin/sh".as_ref());
        script.command.args(["-c", WAIT, "sh"]).arg(program).current_dir(directory).envs(trust);
        script
            .command
            .envs(std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_proxy_variable)));
        Download { script, given: vec![directory.to_path_buf()] }
    }

    /// Returns the command, so that the caller can add arguments and environment variables.
    pub(super) fn command(&mut self) -> &mut Command {
        &mut self.script.command
    }

    /// Puts a file into the directory, which the program can change.
    pub(super) fn give(&mut self, name: &str, content: &[u8]) -> io::Result<()> {
        let path = self.given[0].join(name);
        std::fs::write(&path, content)?;
        self.given.push(path);
        Ok(())
    }

    /// Runs the program until all its processes have ended. They are killed if this is dropped.
    pub(super) async fn run(mut self) -> Result<(), DownloadError> {
        self.script.command.stdout(Stdio::piped()).stderr(Stdio::piped());
        let Process { mut supervisor, mut input, user } =
            self.script.start().map_err(DownloadError::Start)?;
        self.given.iter().try_for_each(|path| user.give(path)).map_err(DownloadError::Start)?;
        // A write error is ignored: if the program has ended already, its output says why.
        let _ = input.write_all(b"\n").await;
        let (printed, of_supervisor) =
            tokio::join!(end_of(supervisor.stdout.take()), end_of(supervisor.stderr.take()));
        let status = supervisor.wait().await.map_err(DownloadError::Start)?;
        if status.success() {
            return Ok(());
        }
        let printed = format!("{printed} {of_supervisor}").split_whitespace().collect::<Vec<_>>().join(" ");
        Err(match rscaler_sandbox::exceeded(status) {
            Some(limit) => DownloadError::LimitExceeded(limit),
            None if printed.is_empty() => DownloadError::FailedSilently(status),
            None => DownloadError::Failed { output: printed },
        })
    }
}

fn is_proxy_variable(name: &str) -> bool {
    PROXIES.iter().any(|proxy| proxy.eq_ignore_ascii_case(name))
}

/// The last whole lines of a stream.
async fn end_of(stream: Option<impl AsyncRead + Unpin>) -> String {
    let Some(mut stream) = stream else { return String::new() };
    let mut end = Vec::new();
    let mut buffer = vec![0; 8 << 10];
    while let Ok(count @ 1..) = stream.read(&mut buffer).await {
        end.extend_from_slice(&buffer[..count]);
        if let Some(excess @ 1..) = end.len().checked_sub(QUOTED_BYTES_MAX) {
            // The partial first line is dropped, because it may begin with a part of a secret, which could not be masked.
            let line = end[excess..].trim_ascii_end().iter().position(|byte| *byte == b'\n');
            end.drain(..excess + line.unwrap_or(0));
        }
    }
    String::from_utf8_lossy(&end).into_owned()
}
