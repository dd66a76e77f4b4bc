//! Ends a command whose connection was lost. Its marker tells where it runs.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::super::connection::Inner;
use super::super::error::Error;
use super::super::state::Marked;
use super::drive;
use super::probe::{self, Probe};

/// How often to check whether the command has ended.
const ASK_EVERY: Duration = Duration::from_millis(250);
/// How long the shell around a command may take to record its end.
const RECORD_TIMEOUT: Duration = Duration::from_secs(2);

/// Ends the command if it runs: SIGTERM to all its processes, and SIGKILL after the grace. Returns whether it has ended;
/// `false` means that it survived even SIGKILL. If the node answers, this takes slightly longer than the grace at most.
///
/// # Errors
/// The node could not be asked. The state of the command is then unknown.
pub(crate) async fn end(inner: &Arc<Inner>, command: &Marked) -> Result<bool, Error> {
    for grace in [command.grace, Duration::ZERO] {
        let Some(group) = running(inner, command).await? else { return Ok(true) };
        // A command without a process group still waits for its script. The script will never arrive, so the command ends by itself.
        if let Some(group) = group
            && !drive::end_processes(inner.clone(), group, command.sudo.clone(), grace).await.is_empty()
        {
            return Ok(false);
        }
        let until = Instant::now() + RECORD_TIMEOUT;
        while Instant::now() < until {
            sleep(ASK_EVERY).await;
            if running(inner, command).await?.is_none() {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// The process group of the command. `Some(None)` if the script has not started yet, `None` if the command does not run.
async fn running(inner: &Arc<Inner>, command: &Marked) -> Result<Option<Option<u32>>, Error> {
    match probe::probe_aside(inner, &command.token).await? {
        Probe::Running { epoch, group } if epoch <= command.epoch => Ok(Some(group)),
        _ => Ok(None),
    }
}
