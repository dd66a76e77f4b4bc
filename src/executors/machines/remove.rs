//! Takes a node out of service, and deletes its machine.

use std::time::Duration;

use anyhow::{anyhow, bail};
use async_trait::async_trait;
use rscaler_command::{Ending, EndingResult};
use rscaler_model::{MachineReport, RemoveNodeAction, RemovePart};
use tokio::time::{Instant, timeout};

use super::balancers::drain;
use super::polling::PollBackoff;
use super::{Job, MachineExecutor, report};
use crate::{Executor, Work, ending, failed_ending};
use rscaler_cloud::InstanceState;

/// How long a machine is searched for by the token of its order. A provider may not yet list a machine that it has just started to
/// create.
const APPEARS_WITHIN: Duration = Duration::from_secs(90);
/// After this many polls, a deletion that the provider has accepted counts even if the provider can't show the machine.
const UNCONFIRMED_POLLS_MAX: u32 = 2;
/// How long the deletion itself may take. The task has much more time, but that is meant for load balancers.
const DELETED_WITHIN: Duration = Duration::from_secs(900);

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
            Err(error) => failed_ending(error),
        }
    }
}

impl MachineExecutor {
    async fn leave_service(&self, work: &Work) -> anyhow::Result<()> {
        let job = self.job(work).await?;
        let Some(instance) = &job.machine.instance else { return Ok(()) };
        // A protected machine stays in service. Otherwise it would leave its load balancers, and then run for ever without requests. If
        // its removal is repeated, it may have left them already, and then it can't stay in service.
        let may_stay = job.machine.failures == 0 && !job.facts.never_served;
        if may_stay && job.provider.is_protected(instance).await {
            report(work, MachineReport::Protected).await?;
            bail!(
                "{instance} has termination protection, so host `{}` stays in service and has got the label \
                 `protected: \"true\"`. To remove the host, turn off the protection and delete the label",
                job.node
            );
        }
        drain(&job, instance, work).await?;
        job.clear_waiting(work).await;
        Ok(())
    }

    async fn terminate(&self, work: &Work) -> anyhow::Result<()> {
        let job = self.job(work).await?;
        let Some(instance) = instance_of(&job, work).await? else {
            work.output.note("no machine was made");
            return report(work, MachineReport::Gone).await;
        };
        // The machine has usually left its load balancers already, unless it failed or that part of its removal failed.
        drain(&job, &instance, work).await?;
        let deleted = timeout(DELETED_WITHIN, delete(&job, &instance, work)).await;
        deleted.map_err(|_| {
            let why = job.waiting.lock().clone().unwrap_or_else(|| "no answer".to_string());
            anyhow!("{instance} was not deleted in time: {why}")
        })??;
        report(work, MachineReport::Gone).await
    }
}

async fn delete(job: &Job, instance: &str, work: &Work) -> anyhow::Result<()> {
    job.ask(work, "delete the machine", || job.provider.terminate(instance)).await?;
    let what = if job.provider.is_pool() { "goes back to its pool" } else { "is being deleted" };
    work.output.note(&format!("{instance} {what}"));
    let mut backoff = PollBackoff::default();
    loop {
        match job.provider.describe(instance).await {
            // A machine can't be inspected while its zone is down. If it keeps running after all, the sweep reports it.
            Err(error) if backoff.count >= UNCONFIRMED_POLLS_MAX => {
                work.output.note(&format!("its deletion was accepted, but can't be confirmed: {error}"));
                return Ok(());
            }
            Ok(InstanceState::Gone(_) | InstanceState::NoCapacity(_)) => return Ok(()),
            Ok(InstanceState::Missing) => {
                work.output.note(&format!(
                    "{instance} is unknown there: it was deleted before, or the profile has other credentials or another region \
                     than when it was made. In that case, delete it by hand"
                ));
                return Ok(());
            }
            Ok(InstanceState::Starting | InstanceState::Stopped(_) | InstanceState::Running { .. })
            | Err(_) => {
                job.report_waiting(work, "waiting", "its instance has not shut down yet").await;
                backoff.pause(work).await?;
            }
        }
    }
}

/// The provider's id of the machine. `None` if it was never made.
async fn instance_of(job: &Job, work: &Work) -> anyhow::Result<Option<String>> {
    if let Some(instance) = &job.machine.instance {
        return Ok(Some(instance.clone()));
    }
    let Some(token) = &job.machine.token else { return Ok(None) };
    let begun = Instant::now();
    let mut backoff = PollBackoff::default();
    loop {
        if let Some(found) = job.ask(work, "look for the machine", || job.provider.find(token)).await? {
            return Ok(Some(found.instance));
        }
        if job.provider.is_pool() || begun.elapsed() > APPEARS_WITHIN {
            return Ok(None);
        }
        job.report_waiting(work, "waiting", "its order may still lead to an instance").await;
        backoff.pause(work).await?;
    }
}
