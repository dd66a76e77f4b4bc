//! What has become of an instance.

use aws_sdk_ec2::error::ProvideErrorMetadata;
use aws_sdk_ec2::types::{Instance, InstanceStateName, InstanceStatusSummary, Reservation, SummaryStatus};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use rscaler_raft::model::Ec2Address;

use super::Ec2;
use super::error::{NOT_FOUND, failure};
use crate::providers::{InstanceState, ProviderError};

/// How much of an instance's console is returned.
const CONSOLE_BYTES_MAX: usize = 64 << 10;

impl Ec2 {
    pub(super) async fn sight(&self, instance: &str) -> Result<InstanceState, ProviderError> {
        let found = match self.clients.ec2.describe_instances().instance_ids(instance).send().await {
            Ok(answer) => answer.reservations().iter().flat_map(Reservation::instances).next().cloned(),
            Err(error) if error.code() == Some(NOT_FOUND) => None,
            Err(error) => return Err(failure(&format!("describe {instance}"), error)),
        };
        let Some(found) = found else {
            return Ok(if self.missing.is_gone(instance) {
                InstanceState::Missing
            } else {
                InstanceState::Starting
            });
        };
        self.missing.found(instance);
        if matches!(state(&found), Some(InstanceStateName::Stopping | InstanceStateName::Stopped)) {
            return Ok(InstanceState::Stopped(end(&found)));
        }
        if is_over(&found) {
            return Ok(InstanceState::Gone(end(&found)));
        }
        if state(&found) != Some(&InstanceStateName::Running) {
            return Ok(InstanceState::Starting);
        }
        let hostname = address(&found, self.profile.address)?;
        Ok(InstanceState::Running { hostname, port: None, impaired: self.impaired(instance).await? })
    }

    /// Which of EC2's own checks fail.
    async fn impaired(&self, instance: &str) -> Result<Option<String>, ProviderError> {
        let answer = match self.clients.ec2.describe_instance_status().instance_ids(instance).send().await {
            Ok(answer) => answer,
            Err(error) if error.code() == Some(NOT_FOUND) => return Ok(None),
            Err(error) => return Err(failure(&format!("describe the status of {instance}"), error)),
        };
        let Some(status) = answer.instance_statuses().first() else { return Ok(None) };
        let fails = |check: Option<&InstanceStatusSummary>| {
            check.and_then(InstanceStatusSummary::status) == Some(&SummaryStatus::Impaired)
        };
        Ok(if fails(status.system_status()) {
            Some("EC2's check of the host below the instance fails".to_string())
        } else if fails(status.instance_status()) {
            Some("EC2's check of the instance fails: its system does not answer".to_string())
        } else {
            None
        })
    }

    /// The end of what the instance has printed on its console.
    pub(super) async fn console_output(&self, instance: &str) -> Result<Option<String>, ProviderError> {
        let ask = |latest| self.clients.ec2.get_console_output().instance_id(instance).latest(latest).send();
        let mut answer = ask(true).await;
        // Older kinds of instances only have the output of some minutes ago.
        if answer.as_ref().is_err_and(|error| error.code() == Some("UnsupportedOperation")) {
            answer = ask(false).await;
        }
        let answer = answer.map_err(|error| failure(&format!("show the console of {instance}"), error))?;
        let encoded: String = answer.output().unwrap_or_default().split_whitespace().collect();
        let bytes = BASE64_STANDARD.decode(encoded).unwrap_or_default();
        let end = &bytes[bytes.len().saturating_sub(CONSOLE_BYTES_MAX)..];
        Ok((!end.is_empty()).then(|| String::from_utf8_lossy(end).into_owned()))
    }
}

fn state(instance: &Instance) -> Option<&InstanceStateName> {
    instance.state()?.name()
}

/// Whether it does not run and will not run again. We never start a stopped instance.
pub(super) fn is_over(instance: &Instance) -> bool {
    use InstanceStateName::{ShuttingDown, Stopped, Stopping, Terminated};
    matches!(state(instance), Some(ShuttingDown | Terminated | Stopping | Stopped))
}

/// How it ended, such as `terminated: Server.SpotInstanceTermination: Spot instance termination`.
fn end(instance: &Instance) -> String {
    let state = state(instance).map_or("gone", InstanceStateName::as_str);
    let reason = instance.state_reason().and_then(|reason| reason.message());
    match reason.or(instance.state_transition_reason()).filter(|reason| !reason.is_empty()) {
        Some(reason) => format!("{state}: {reason}"),
        None => state.to_string(),
    }
}

pub(super) fn address(instance: &Instance, kind: Ec2Address) -> Result<String, ProviderError> {
    let (address, name) = match kind {
        Ec2Address::PrivateIp => (instance.private_ip_address(), "private IP address"),
        Ec2Address::PublicIp => (instance.public_ip_address(), "public IP address"),
        Ec2Address::PrivateDns => (instance.private_dns_name(), "private DNS name"),
        Ec2Address::PublicDns => (instance.public_dns_name(), "public DNS name"),
    };
    address.filter(|address| !address.is_empty()).map(String::from).ok_or_else(|| {
        ProviderError::Refused(format!(
            "{} has no {name}: choose another `address` in the EC2 profile, or a subnet that gives instances one",
            instance.instance_id().unwrap_or("the instance")
        ))
    })
}

#[cfg(test)]
mod tests {
    use aws_sdk_ec2::types::{InstanceState, StateReason};

    use super::*;

    #[test]
    fn the_end_of_an_instance_has_a_reason() {
        let spot = "Server.SpotInstanceTermination: Spot instance termination";
        let cases = [
            (InstanceStateName::Terminated, Some(spot), "", format!("terminated: {spot}")),
            (InstanceStateName::Stopped, None, "User initiated", "stopped: User initiated".to_string()),
            (InstanceStateName::ShuttingDown, None, "", "shutting-down".to_string()),
        ];
        for (name, reason, transition, expected) in cases {
            let reason = reason.map(|reason| StateReason::builder().message(reason).build());
            let instance = Instance::builder()
                .state(InstanceState::builder().name(name).build())
                .set_state_reason(reason)
                .state_transition_reason(transition)
                .build();
            assert!(is_over(&instance));
            assert_eq!(end(&instance), expected);
        }
    }

    #[test]
    fn a_missing_address_is_an_error_that_says_what_to_do() {
        let instance =
            Instance::builder().instance_id("i-1").private_ip_address("10.0.0.7").public_dns_name("");
        let instance = instance.build();
        assert_eq!(address(&instance, Ec2Address::PrivateIp), Ok("10.0.0.7".to_string()));
        let error = address(&instance, Ec2Address::PublicDns).unwrap_err();
        assert!(
            error.to_string().contains("i-1 has no public DNS name: choose another `address`"),
            "{error}"
        );
    }
}
