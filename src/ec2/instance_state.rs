//! Reads the state, the address and the console output of one instance.

use aws_sdk_ec2::operation::get_console_output::GetConsoleOutputOutput;
use aws_sdk_ec2::types::{Instance, InstanceStateName};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use rscaler_model::Ec2Address;

use super::Ec2;
use super::error::failure;
use rscaler_cloud::{InstanceState, ProviderError};

/// How much of an instance's console is returned.
const CONSOLE_BYTES_MAX: usize = 64 << 10;

impl Ec2 {
    pub(super) async fn machine_status(&self, instance: &str) -> Result<InstanceState, ProviderError> {
        self.state_of(instance, self.instance(instance).await?.as_ref())
    }

    /// Converts EC2's description of an instance to its state. `found` is `None` if EC2 does not know the instance. The result does not
    /// include EC2's status checks.
    pub(super) fn state_of(
        &self,
        id: &str,
        found: Option<&Instance>,
    ) -> Result<InstanceState, ProviderError> {
        let Some(found) = found else {
            return Ok(if self.missing.is_gone(id) {
                InstanceState::Missing
            } else {
                InstanceState::Starting
            });
        };
        self.missing.found(id);
        let reason = found.state_reason().and_then(|reason| reason.code());
        Ok(match state(found) {
            Some(InstanceStateName::Stopping | InstanceStateName::Stopped) => {
                InstanceState::Stopped(end(found))
            }
            _ if has_ended(found) && reason == Some("Server.InsufficientInstanceCapacity") => {
                InstanceState::NoCapacity(end(found))
            }
            _ if has_ended(found) => InstanceState::Gone(end(found)),
            Some(InstanceStateName::Running) => InstanceState::Running {
                hostname: address(found, self.profile.address)?,
                port: None,
                impaired: None,
            },
            _ => InstanceState::Starting,
        })
    }

    /// The end of what the instance has printed on its console.
    pub(super) async fn console_output(&self, instance: &str) -> Result<Option<String>, ProviderError> {
        let mut answer = self.read_console(instance, true).await;
        // Older instance types refuse `latest`, and only have the output of some minutes ago. The error code is not documented, so any
        // refusal is retried without it.
        if let Err(ProviderError::Refused(_)) = answer {
            answer = self.read_console(instance, false).await;
        }
        let answer = answer?;
        let encoded: String = answer.output().unwrap_or_default().split_whitespace().collect();
        let bytes = BASE64_STANDARD.decode(encoded).unwrap_or_default();
        let end = &bytes[bytes.len().saturating_sub(CONSOLE_BYTES_MAX)..];
        Ok((!end.is_empty()).then(|| String::from_utf8_lossy(end).into_owned()))
    }

    async fn read_console(
        &self,
        instance: &str,
        latest: bool,
    ) -> Result<GetConsoleOutputOutput, ProviderError> {
        let request = self.clients.ec2.get_console_output().instance_id(instance).latest(latest);
        request.send().await.map_err(|error| failure(&format!("show the console of {instance}"), error))
    }
}

fn state(instance: &Instance) -> Option<&InstanceStateName> {
    instance.state()?.name()
}

/// Whether the instance does not run and will not run again. This includes a stopped instance, because rscaler never starts one.
pub(super) fn has_ended(instance: &Instance) -> bool {
    use InstanceStateName::{ShuttingDown, Stopped, Stopping, Terminated};
    matches!(state(instance), Some(ShuttingDown | Terminated | Stopping | Stopped))
}

/// Describes how the instance ended, such as `terminated: Server.SpotInstanceTermination: Spot instance termination`.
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
            assert!(has_ended(&instance));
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
