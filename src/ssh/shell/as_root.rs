//! Runs a check as root. The kept shells belong to the login, so it gets a session of its own.

use std::time::Duration;

use futures::future::BoxFuture;

use super::super::connection::Connection;
use super::super::exec::{CommandEnd, NotRoot, Request};
use super::super::secret::Secret;
use super::{CheckEnd, CheckLimits, CheckOutput};

impl Connection {
    /// Works like [`Connection::run_check`], but runs the script as root.
    pub fn run_check_as_root(
        &self,
        script: String,
        password: Secret,
        timeout: Duration,
        limits: CheckLimits,
    ) -> BoxFuture<'static, Result<CheckOutput, NotRoot>> {
        let CheckLimits { kept_bytes, output_bytes_max } = limits;
        let request = Request {
            timeout,
            output_bytes_max,
            backpressure_bytes: output_bytes_max,
            ..Request::new(script)
        };
        let prepared = self.prepare_unattended(request, password);
        Box::pin(async move {
            let running = prepared.await?.run();
            let (finished, stdout, stderr) = running.collect(kept_bytes).await.map_err(NotRoot::Failed)?;
            let end = match finished.outcome {
                CommandEnd::Exited(code) if finished.has_all_output => CheckEnd::Exited(code),
                CommandEnd::Signalled(_) => CheckEnd::Exited(128),
                CommandEnd::TooMuchOutput => CheckEnd::TooMuchOutput,
                CommandEnd::Exited(_) | CommandEnd::TimedOut | CommandEnd::Cancelled => CheckEnd::TimedOut,
            };
            Ok(CheckOutput {
                truncated: finished.output_bytes > (stdout.len() + stderr.len()) as u64,
                stdout: stdout.into(),
                stderr: stderr.into(),
                end,
                duration: finished.duration,
                left_processes: finished.left_processes,
                without_shell: false,
            })
        })
    }
}
