//! Waits until a node is healthy after an action, before its step goes on to the next nodes.

use std::time::Duration;

use anyhow::anyhow;
use rscaler_command::{Ending, EndingResult};
use rscaler_model::{Name, Value};
use tokio::time::{Instant, sleep, sleep_until};

use super::CommandExecutor;
use crate::variables::ResultRules;
use crate::{Work, ending};
use rscaler_ssh::Urgency;
use rscaler_ssh::exec::{CommandEnd, Request};

const PAUSE: Duration = Duration::from_secs(2);
/// How long one try may take, so that a request that hangs is made again.
const TRY_MAX: Duration = Duration::from_secs(30);
/// How much of the output of the last try is shown.
const SHOWN_BYTES_MAX: usize = 512;

impl CommandExecutor {
    /// Runs `script` on the task's node until it succeeds. Returns how the task ends if it doesn't.
    pub(crate) async fn until_healthy(&self, script: &Value, work: &Work) -> Result<(), Ending> {
        let Some(node) = &work.task.node else { return Ok(()) };
        let mut last = "it has not ended".to_string();
        let tries = async {
            while let Err(error) = self.check(node, script, work).await {
                last = format!("{error:#}");
                sleep(PAUSE).await;
            }
        };
        let deadline = work.deadline.min(Instant::now() + work.action.short_timeout());
        tokio::select! {
            biased;
            () = tries => Ok(()),
            () = work.cancel.cancelled() => Err(ending(EndingResult::Cancelled, None, "it was cancelled during the health check")),
            () = sleep_until(deadline) => {
                Err(ending(EndingResult::Failed, None, format!("the action succeeded, but the health check did not in time: {last}")))
            }
        }
    }

    /// Runs the health check once. An error fails only this try, because the host may be restarting.
    async fn check(&self, node: &Name, script: &Value, work: &Work) -> anyhow::Result<()> {
        let mut request =
            Request::new(rscaler_inventory::text_in(&self.handle, work.task.run, script, |_| ())?);
        let (variables, missing) = self.variables(work)?;
        request.env = variables.into_iter().collect();
        missing.check(&mut request, &ResultRules::of(&self.handle, work)).await?;
        request.timeout = TRY_MAX.min(work.deadline.saturating_duration_since(Instant::now()) + PAUSE);
        let targets = self.targets.for_action(&work.action);
        let endpoint = targets.endpoint(node)?;
        let connection = self.pool.connection(&targets.slot(node), &endpoint, Urgency::Now).await?;
        let running = connection.exec(request).await?;
        // The whole output is masked before it is truncated. Otherwise a part of a secret could remain.
        let (finished, stdout, stderr) = running.collect(64 << 10).await?;
        let printed = work.output.cleaned(String::from_utf8_lossy(&[stderr, stdout].concat()).trim());
        let printed = &printed[..printed.floor_char_boundary(SHOWN_BYTES_MAX)];
        match finished.outcome {
            CommandEnd::Exited(0) => Ok(()),
            CommandEnd::Exited(code) if printed.is_empty() => Err(anyhow!("exit code {code}")),
            CommandEnd::Exited(code) => Err(anyhow!("exit code {code}: {printed}")),
            _ => Err(anyhow!("it was ended before it gave a result")),
        }
    }
}
