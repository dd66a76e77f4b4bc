//! A job: the tasks of a script for one node.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use rscaler_command::{Ending, EndingResult};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::task::JoinSet;
use tokio::time::sleep_until;
use tokio_util::sync::CancellationToken;

use super::pipes::Pipes;
use super::script::{NO_RESULT, Script};
use super::step::Step;
use crate::control::missed_hosts::{Logins, end_failure, end_success};
use crate::control::{close_gateway, open_gateway, talk};
use crate::{Work, ending};
use rscaler_gateway::Gateway;
use rscaler_inventory::Targets;
use rscaler_lease::awake::timeout;
use rscaler_ssh::Pool;

/// How long the result may take to arrive after the job's process has ended, and how long the process may take to end.
const EXIT_TIMEOUT: Duration = Duration::from_secs(2);
const START_FAILED: &str = "the script can't be started";

/// A job that is about to run.
pub(super) struct Job<'a> {
    pub(super) script: &'a Script,
    /// What to run: see `python/rscaler_fabric/job.py`.
    pub(super) request: Value,
    pub(super) step: &'a Step,
    pub(super) targets: &'a Arc<Targets>,
    pub(super) pool: &'a Pool,
}

impl Job<'_> {
    /// Runs the job to its end.
    ///
    /// # Errors
    /// It could not be started.
    pub(super) async fn run(mut self, work: &Work) -> anyhow::Result<Ending> {
        let name = format!("{}-{}", work.task.id, work.task.attempt);
        let tree = self.script.copy_for(&name).await?;
        self.request["fabfile"] = json!(tree.script);
        self.request["root"] = json!(tree.root);
        let own = gateway_directory(self.script).context(START_FAILED)?;
        let gateway = open_gateway(own.path(), self.targets, self.pool, work).context(START_FAILED)?;
        let programs = self.script.write_programs(&gateway).context(START_FAILED)?;
        let pipes = Pipes::new(&self.script.files.work(), &name).context(START_FAILED)?;
        let mut running = self
            .script
            .start_job(&name, gateway.env(), [&tree.directory, &programs], pipes.paths())
            .context(START_FAILED)?;

        let over = CancellationToken::new();
        let mut followers = JoinSet::new();
        followers.spawn(pipes.forward(work.output.clone(), over.clone()));
        followers.spawn({
            let ended = running.ended();
            let over = over.clone();
            async move {
                ended.await;
                over.cancel();
            }
        });
        let mut result = self.result(&gateway, &over, work).await;
        // The gateway begins to close first, while it still knows what the script does at the nodes.
        futures::join!(close_gateway(gateway, self.targets, result.as_mut()), async { drop(running) });
        let _ = timeout(EXIT_TIMEOUT, async { while followers.join_next().await.is_some() {} }).await;
        self.script.files.keep_changes(&tree, work).await;
        if let Some(ended) = result {
            return Ok(ended);
        }
        let why = timeout(EXIT_TIMEOUT, self.script.why_ended()).await.ok().flatten();
        Ok(ending(EndingResult::Failed, None, why.as_deref().unwrap_or(NO_RESULT)))
    }

    /// Waits for the result, until the job is `over`. `None` if it ended without one.
    async fn result(&self, gateway: &Gateway, over: &CancellationToken, work: &Work) -> Option<Ending> {
        let mut talk = pin!(async {
            let mut is_handed_over = false;
            let mut is_for_all = false;
            let mut logins = Logins::to(&self.step.nodes);
            let take = |result: Value| {
                logins.note(&result);
                is_handed_over |= result == "handed_over";
                is_for_all |= result == "for_all";
            };
            let reported = talk(gateway, &self.request, work, take).await?;
            let own = if is_for_all || work.task.node.is_none() {
                &self.step.nodes[..]
            } else {
                work.task.node.as_slice()
            };
            Some(match (reported.result, own) {
                (EndingResult::Succeeded, _) if is_handed_over => ending(EndingResult::Follows, None, ""),
                (EndingResult::Succeeded, _) => {
                    end_success(work, self.step.purpose, logins.missed(own, gateway), reported).await
                }
                (EndingResult::Failed, [node]) => end_failure(work, node, gateway, reported),
                _ => reported,
            })
        });
        tokio::select! {
            biased;
            () = work.cancel.cancelled() => Some(ending(EndingResult::Cancelled, None, "it was cancelled, and its script was ended")),
            () = sleep_until(work.deadline) => Some(ending(EndingResult::TimedOut, None, "it exceeded its timeout, and its script was ended")),
            reported = &mut talk => reported,
            // The result may still be on its way. If the process failed early, there is none.
            () = over.cancelled() => timeout(EXIT_TIMEOUT, talk).await.ok().flatten(),
        }
    }
}

/// A directory for the socket of a gateway. The script, which may have another user, can enter it.
fn gateway_directory(script: &Script) -> io::Result<TempDir> {
    let directory = tempfile::Builder::new().prefix("").tempdir_in(script.files.gateways())?;
    std::fs::set_permissions(directory.path(), Permissions::from_mode(0o711))?;
    Ok(directory)
}
