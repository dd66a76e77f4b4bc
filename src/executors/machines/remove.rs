//! Takes a node out of service, and deletes its machine.

use std::time::Duration;

use async_trait::async_trait;
use rscaler_raft::command::{Ending, EndingResult};
use rscaler_raft::model::{MachineReport, RemoveNodeAction, RemovePart};
use tokio::time::Instant;

use super::patience::{ask, pause};
use super::{Job, MachineExecutor, report};
use crate::executors::{Executor, Work, ending};
use crate::providers::{InstanceState, ProviderError};

const LOOK_PAUSE: Duration = Duration::from_secs(2);
/// A provider may not know a machine that it has just started to make. So long it is searched by the token of its order.
const APPEARS_WITHIN: Duration = Duration::from_secs(90);

#[async_trait]
impl Executor<RemoveNodeAction> for MachineExecutor {
    async fn execute(&self, action: &RemoveNodeAction, work: &Work) -> Ending {
        let done = match action.part {
            RemovePart::LeaveService => self.leave_service(work).await,
            RemovePart::Terminate => self.terminate(work).await,
        };
        match done {
            Ok(()) => ending(EndingResult::Succeeded, None, ""),
            Err(_) if work.cancel.is_cancelled() => ending(EndingResult::Cancelled, None, "it was cancelled"),
            Err(why) => ending(EndingResult::Failed, None, why),
        }
    }
}

impl MachineExecutor {
    async fn leave_service(&self, work: &Work) -> Result<(), String> {
        let job = self.job(work).await?;
        let Some(instance) = &job.machine.instance else { return Ok(()) };
        ask(work, "take it out of its load balancers", || job.provider.leave_service(instance)).await?;
        let mut last = String::new();
        while let Some(why) =
            ask(work, "ask for its connections", || job.provider.why_draining(instance)).await?
        {
            if why != last {
                work.output.note(&format!("waiting: {why}"));
                last = why;
            }
            pause(work, LOOK_PAUSE).await?;
        }
        Ok(())
    }

    async fn terminate(&self, work: &Work) -> Result<(), String> {
        let job = self.job(work).await?;
        let Some(instance) = self.instance_of(&job, work).await? else {
            work.output.note("no machine was made");
            return report(work, MachineReport::Gone).await;
        };
        // Usually it has left them before. If it has not, requests must not go to a machine that is gone.
        let leave = || async {
            match job.provider.leave_service(&instance).await {
                // This would be refused for ever, while the machine costs. Load balancers notice by themselves that it is gone.
                Err(ProviderError::Refused(why)) => {
                    work.output.note(&why);
                    Ok(())
                }
                left => left,
            }
        };
        ask(work, "take it out of its load balancers", leave).await?;
        ask(work, "delete the machine", || job.provider.terminate(&instance)).await?;
        work.output.note(&format!("{instance} is being deleted"));
        loop {
            match ask(work, "look at the machine", || job.provider.describe(&instance)).await? {
                InstanceState::Gone(_) => break,
                InstanceState::Missing => {
                    work.output.note(&format!(
                        "{instance} is unknown there: it was deleted before, or the profile has other credentials or another region \
                         than when it was made. In that case, delete it by hand"
                    ));
                    break;
                }
                InstanceState::Starting | InstanceState::Stopped(_) | InstanceState::Running { .. } => {
                    pause(work, LOOK_PAUSE).await?
                }
            }
        }
        report(work, MachineReport::Gone).await
    }

    /// The provider's id of the machine. `None` if it was never made.
    async fn instance_of(&self, job: &Job, work: &Work) -> Result<Option<String>, String> {
        if let Some(instance) = &job.machine.instance {
            return Ok(Some(instance.clone()));
        }
        let Some(token) = &job.machine.token else { return Ok(None) };
        let begun = Instant::now();
        loop {
            if let Some(found) = ask(work, "look for the machine", || job.provider.find(token)).await? {
                return Ok(Some(found.instance));
            }
            if begun.elapsed() > APPEARS_WITHIN {
                return Ok(None);
            }
            pause(work, LOOK_PAUSE).await?;
        }
    }
}
