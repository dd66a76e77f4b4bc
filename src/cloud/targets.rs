//! Carries out the plans of [`rscaler_planners::target_groups`].

use rscaler_model::target_groups::Withdrawals;
pub use rscaler_planners::target_groups::Transition;
use rscaler_planners::target_groups::{Call, Instance, ReadError};

use crate::{Provider, ProviderError};

/// Makes all calls, even if one fails.
///
/// # Errors
/// The first transient error, or else the first refusal.
pub async fn call_all(provider: &dyn Provider, calls: &[Call]) -> Result<(), ProviderError> {
    let mut errors = Vec::new();
    for call in calls {
        errors.extend(provider.change_targets(call).await.err());
    }
    errors.into_iter().min_by_key(|error| matches!(error, ProviderError::Refused(_))).map_or(Ok(()), Err)
}

/// Makes the first calls of a transition. It does not read the state first, because a read may not show a recent change yet. Harmless if
/// repeated.
///
/// # Errors
/// A call has failed.
pub async fn begin(provider: &dyn Provider, transition: &Transition) -> Result<(), ProviderError> {
    let instance = &transition.host().instance;
    let called = call_all(provider, &transition.calls(Instance::default())).await;
    match called {
        // When the machine is leaving, ignore a refused call: somebody else may have deregistered the machine already.
        // If the machine is still registered, `advance` repeats the call and returns the error.
        Ok(()) | Err(ProviderError::Refused(_)) if transition.is_leaving() => {
            provider.leave_service(instance).await
        }
        Ok(()) => provider.enter_service(instance).await,
        Err(error) => Err(error),
    }
}

/// Reads the machine's state, and makes the calls that are due. Returns what the machine waits for, or `None` once it has joined or left.
///
/// # Errors
/// A request has failed. [`ProviderError::Refused`] also if the machine will never join.
pub async fn advance(
    provider: &dyn Provider,
    transition: &Transition,
) -> Result<Option<String>, ProviderError> {
    let instance = observe(provider, transition).await?;
    let why = transition.why_unfinished(&instance).map_err(ProviderError::Refused)?;
    if why.is_some() {
        call_all(provider, &transition.calls(instance)).await?;
    }
    Ok(why)
}

/// Reads the machine's state in its load balancers.
///
/// # Errors
/// One of them could not be read.
pub async fn observe(provider: &dyn Provider, transition: &Transition) -> Result<Instance, ProviderError> {
    let host = transition.host();
    let mut observed = provider.observe_targets(std::slice::from_ref(host), &Withdrawals::default()).await;
    let mut instance = observed.instances.remove(&host.instance).unwrap_or_default();
    match instance.error.take() {
        Some(ReadError { why, is_transient: true }) => Err(ProviderError::Busy(why)),
        Some(ReadError { why, .. }) => Err(ProviderError::Refused(why)),
        None => Ok(instance),
    }
}
