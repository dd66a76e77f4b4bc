//! Launches instances.

use aws_sdk_ec2::config::interceptors::InterceptorContext;
use aws_sdk_ec2::config::retry::{ClassifyRetry, RetryAction};
use aws_sdk_ec2::error::ProvideErrorMetadata;
use aws_sdk_ec2::operation::run_instances::RunInstancesError;
use aws_sdk_ec2::types::{Instance, InstanceLifecycleType, InstanceType};

use super::error::{failure, is_busy, reason};
use super::instance_state::has_ended;
use super::{Ec2, TOKEN, tag_filter};
use rscaler_cloud::{LaunchResult, Launched, Order, ProviderError};

/// Codes which mean that this instance type is not available now in this subnet and market. Quota errors are included, because quotas
/// are per group of families and per market, and a smaller type may still fit.
const NO_CAPACITY: [&str; 13] = [
    "InstanceLimitExceeded",
    "InsufficientCapacity",
    "InsufficientFreeAddressesInSubnet",
    "InsufficientHostCapacity",
    "InsufficientInstanceCapacity",
    "InsufficientReservedInstanceCapacity",
    "InsufficientVolumeCapacity",
    "MaxSpotInstanceCountExceeded",
    "ReservationCapacityExceeded",
    "SpotMaxPriceTooLow",
    "UnfulfillableCapacity",
    "Unsupported",
    "VcpuLimitExceeded",
];

/// Whether the code of a refusal, or of the reason why an instance has ended, means that another choice may work.
pub(super) fn is_no_capacity(code: &str) -> bool {
    NO_CAPACITY.contains(&code.strip_prefix("Server.").unwrap_or(code))
}

impl Ec2 {
    /// Launches the instance for an order, or returns it if it exists.
    ///
    /// An order never gets a second instance, even if an answer was lost, or if another peer repeats the order:
    ///
    /// - EC2 recognizes a repeated request by its client token, also while the new instance is not in its lists yet. The client
    ///   token is derived from the order's token, which the caller stores in the log with its choice before it is used.
    /// - Clouds that ignore client tokens, and profiles that were changed in between, are the reason to look for the tag of a
    ///   repeated order first.
    ///
    /// # Errors
    /// `Unknown` if the chosen zone may be at fault, and `Busy` if another zone would not help.
    pub(super) async fn launch_once(&self, order: &Order) -> Result<LaunchResult, ProviderError> {
        // A failed lookup is ignored. Listing fails while any zone of the region is down, and that must not stop launches in the
        // others.
        if order.is_repeated
            && let Ok(Some(launched)) = self.ordered(&order.token).await
        {
            return Ok(LaunchResult::Made(launched));
        }
        let choice = &order.choice;
        let template = self.template().await?;
        let request = self
            .request(order, template.as_ref())
            .map_err(|error| ProviderError::Refused(error.to_string()))?;
        self.clients.rate_limit.launches.take().await;
        let error = match request.send().await {
            Ok(answer) => {
                let Some(launched) = answer.instances().first().and_then(launched) else {
                    return Err(ProviderError::Unknown("EC2's answer names no instance".to_string()));
                };
                return Ok(LaunchResult::Made(launched));
            }
            Err(error) => error,
        };
        let missing = match error.code() {
            Some(code) if is_no_capacity(code) => {
                let reason = format!("EC2 has no capacity for {choice}: {}", reason(&error));
                return Ok(LaunchResult::NoCapacity { reason });
            }
            Some("IdempotentParameterMismatch") => ProviderError::Busy(
                "the EC2 profile was changed after this instance was ordered, and EC2 does not show the instance yet"
                    .to_string(),
            ),
            Some("IdempotentInstanceTerminated") => {
                ProviderError::Refused("the instance of this order was terminated".to_string())
            }
            _ => {
                let is_throttled = is_busy(&error);
                return Err(match failure(&format!("launch {choice}"), error) {
                    // After an internal error of the service, it is unknown whether the instance was launched.
                    ProviderError::Busy(why) if !is_throttled => ProviderError::Unknown(why),
                    other => other,
                });
            }
        };
        // Both idempotency errors mean that the order already has an instance, so it is looked up.
        self.ordered(&order.token).await?.map(LaunchResult::Made).ok_or(missing)
    }

    /// The instance with this order token, even if it was terminated within the last hour.
    pub(super) async fn ordered(&self, token: &str) -> Result<Option<Launched>, ProviderError> {
        let instances = self.list(vec![tag_filter(TOKEN, token)]).await?;
        // An order has several instances only if a cloud ignores client tokens. All peers then choose the same instance.
        let chosen = instances.iter().min_by_key(|instance| {
            let launched = instance.launch_time().map(|time| time.secs());
            (has_ended(instance), launched, instance.instance_id())
        });
        Ok(chosen.and_then(launched))
    }
}

pub(super) fn launched(instance: &Instance) -> Option<Launched> {
    let zone = instance.placement().and_then(|placement| placement.availability_zone());
    let is_spot = instance.instance_lifecycle() == Some(&InstanceLifecycleType::Spot);
    let details = [instance.instance_type().map(InstanceType::as_str), zone, is_spot.then_some("spot")];
    Some(Launched {
        instance: instance.instance_id()?.to_string(),
        details: details.into_iter().flatten().collect::<Vec<_>>().join(", "),
    })
}

/// Keeps the SDK from retrying a launch that fails for lack of capacity, because trying another instance type is faster.
#[derive(Debug)]
pub(super) struct NoRetryWithoutCapacity;

impl ClassifyRetry for NoRetryWithoutCapacity {
    fn classify_retry(&self, context: &InterceptorContext) -> RetryAction {
        let error = context.output_or_error().and_then(Result::err);
        let error = error.and_then(|error| error.as_operation_error());
        let code = error.and_then(|error| error.downcast_ref::<RunInstancesError>()?.code());
        if code.is_some_and(is_no_capacity) {
            RetryAction::RetryForbidden
        } else {
            RetryAction::NoActionIndicated
        }
    }

    fn name(&self) -> &'static str {
        "no retry without capacity"
    }
}

#[cfg(test)]
#[path = "launch_test.rs"]
mod tests;
