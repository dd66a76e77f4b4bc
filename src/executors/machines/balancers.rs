//! Waits until a machine has joined or left its load balancers. [`rscaler_cloud::targets`] makes the reads and the calls.

use anyhow::anyhow;
use rscaler_cloud::targets::{self, Transition};
use rscaler_cloud::{InstanceState, ProviderError};
use rscaler_model::Registration;
use tokio::time::timeout_at;

use super::Job;
use super::polling::{PollBackoff, until};
use crate::Work;

/// While a machine drains, one in this many polls also asks its provider whether the machine still runs.
const POLLS_PER_STATE_CHECK: u32 = 8;

/// Why a machine has not joined or left its load balancers.
#[derive(Debug, thiserror::Error)]
enum Failure {
    /// `what` is the purpose of the request, and `reason` is the provider's answer.
    #[error("could not {what}: {reason}")]
    Refused { what: &'static str, reason: String },
    /// The task was cancelled, or its time is over.
    #[error("{0:#}")]
    Stopped(anyhow::Error),
}

pub(super) async fn join(job: &Job, instance: &str, at: &[Registration], work: &Work) -> anyhow::Result<()> {
    Ok(complete(job, &Transition::joining(&job.node, instance, at), work).await?)
}

/// Takes a machine out of all load balancers that it was registered with.
pub(super) async fn drain(job: &Job, instance: &str, work: &Work) -> anyhow::Result<()> {
    let refusal = match leave(job, instance, work).await {
        Ok(()) => return Ok(()),
        Err(Failure::Stopped(error)) => return Err(error),
        Err(refusal @ Failure::Refused { .. }) => refusal,
    };
    // Go on despite the refusal if the machine serves no requests anyway, because keeping it would only cost money.
    if job.facts.never_served || job.machine.impaired || has_ended(job, instance, work).await {
        work.output.note(&refusal.to_string());
        return Ok(());
    }
    Err(anyhow!("{instance} may still get requests, so it is not deleted: {refusal}"))
}

async fn leave(job: &Job, instance: &str, work: &Work) -> Result<(), Failure> {
    let registered = match job.facts.registered.clone() {
        Some(registered) => registered,
        None => {
            ask(job, work, "find its load balancers", || job.provider.registrations(instance, &[])).await?
        }
    };
    complete(job, &Transition::leaving(&job.node, instance, &registered), work).await
}

async fn complete(job: &Job, transition: &Transition, work: &Work) -> Result<(), Failure> {
    let is_leaving = transition.is_leaving();
    let what =
        if is_leaving { "take it out of its load balancers" } else { "register it with its load balancers" };
    let label = if is_leaving { "waiting" } else { "not healthy yet" };
    ask(job, work, what, || targets::begin(&*job.provider, transition)).await?;
    let mut backoff = PollBackoff::default();
    while let Some(why) = ask(job, work, what, || targets::advance(&*job.provider, transition)).await? {
        if is_leaving
            && backoff.count.is_multiple_of(POLLS_PER_STATE_CHECK)
            && has_ended(job, &transition.host().instance, work).await
        {
            break;
        }
        job.report_waiting(work, label, &why).await;
        backoff
            .pause(work)
            .await
            .map_err(|over| Failure::Stopped(anyhow!("{over}, and it is {label}: {why}")))?;
    }
    Ok(())
}

/// Like [`Job::ask`], but the caller can distinguish a refusal from other failures.
async fn ask<T, F>(job: &Job, work: &Work, what: &'static str, request: impl Fn() -> F) -> Result<T, Failure>
where
    F: Future<Output = Result<T, ProviderError>>,
{
    let request = || {
        let answer = request();
        async move {
            match answer.await {
                Err(ProviderError::Refused(reason)) => Ok(Err(Failure::Refused { what, reason })),
                answer => answer.map(Ok),
            }
        }
    };
    job.ask(work, what, request).await.map_err(Failure::Stopped)?
}

/// Whether the provider says that a machine does not run, so that it has no connections.
async fn has_ended(job: &Job, instance: &str, work: &Work) -> bool {
    use InstanceState::{Gone, Missing, NoCapacity, Stopped};
    let state = timeout_at(until(work), job.provider.describe(instance)).await;
    matches!(state, Ok(Ok(Gone(_) | NoCapacity(_) | Stopped(_) | Missing)))
}
