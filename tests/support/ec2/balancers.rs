//! What load balancers say about their targets. moto keeps who is registered, and answers at once. This adds the states in
//! between. They last for a number of reads, so that no test depends on the time.

use std::collections::BTreeMap;

use super::cloud::Faults;
use super::moto::values;
use super::xml::{Parameters, listed};

/// The last change of each target, by load balancer and target.
#[derive(Default)]
pub(super) struct Changes(BTreeMap<(String, String), Change>);

struct Change {
    is_registered: bool,
    /// How often its health was read since.
    reads: u32,
}

#[derive(Clone, Copy)]
enum Health {
    Healthy,
    Unhealthy,
    Draining,
    Unavailable,
    NotInUse,
    NotRegistered,
}

impl Changes {
    /// Notes a successful request that registers or deregisters targets.
    pub(super) fn note(&mut self, asked: &Parameters) {
        let is_registered = asked["Action"].starts_with("Register");
        for target in targets(asked) {
            let key = (balancer(asked), target);
            if self.0.get(&key).is_none_or(|change| change.is_registered != is_registered) {
                self.0.insert(key, Change { is_registered, reads: 0 });
            }
        }
    }

    /// Makes moto's answer to DescribeTargetHealth or DescribeInstanceHealth as the faults say.
    pub(super) fn answer(&mut self, asked: &Parameters, xml: &str, faults: &Faults) -> String {
        let is_classic = asked["Action"] == "DescribeInstanceHealth";
        let ids = values(xml, if is_classic { "InstanceId" } else { "Id" });
        let members = ids.into_iter().zip(values(xml, "State")).map(|(id, state)| {
            let health = self.read(balancer(asked), &id, &state, faults);
            if is_classic { member(&id, health) } else { target(&id, health) }
        });
        let members: String = members.collect();
        let list = if is_classic { "InstanceStates" } else { "TargetHealthDescriptions" };
        let action = &asked["Action"];
        format!(
            "<{action}Response><{action}Result><{list}>{members}</{list}></{action}Result></{action}Response>"
        )
    }

    fn read(&mut self, balancer: String, id: &str, state: &str, faults: &Faults) -> Health {
        if let Some(change) = self.0.get_mut(&(balancer, id.to_string())) {
            change.reads += 1;
            let unavailable_until = faults.stale.saturating_add(faults.unavailable);
            if change.reads <= faults.stale {
                return if change.is_registered { Health::NotRegistered } else { Health::Healthy };
            } else if change.reads <= unavailable_until {
                return Health::Unavailable;
            } else if !change.is_registered && change.reads - unavailable_until <= faults.draining {
                return Health::Draining;
            }
        }
        match state {
            "healthy" | "InService" if faults.not_in_use => Health::NotInUse,
            "healthy" | "InService" if faults.unhealthy.contains(id) => Health::Unhealthy,
            "healthy" | "InService" => Health::Healthy,
            _ => Health::NotRegistered,
        }
    }
}

/// The ids of the targets that a request names.
pub(super) fn targets(asked: &Parameters) -> Vec<String> {
    [listed(asked, "Targets.", ".Id"), listed(asked, "Instances.", ".InstanceId")].concat()
}

fn balancer(asked: &Parameters) -> String {
    asked.get("TargetGroupArn").or(asked.get("LoadBalancerName")).cloned().unwrap_or_default()
}

fn target(id: &str, health: Health) -> String {
    let (state, reason, text) = match health {
        Health::Healthy => ("healthy", "", ""),
        Health::Unhealthy => ("unhealthy", "Target.Timeout", "Request timed out"),
        Health::Draining => {
            ("draining", "Target.DeregistrationInProgress", "Target deregistration is in progress")
        }
        Health::Unavailable => {
            ("unavailable", "Elb.InternalError", "Health is unavailable due to an internal error")
        }
        Health::NotInUse => (
            "unused",
            "Target.NotInUse",
            "Target is in an Availability Zone that is not enabled for the load balancer",
        ),
        Health::NotRegistered => {
            ("unused", "Target.NotRegistered", "Target is not registered to the target group")
        }
    };
    let why = format!("<Reason>{reason}</Reason><Description>{text}</Description>");
    let why = if reason.is_empty() { "" } else { &why };
    format!(
        "<member><Target><Id>{id}</Id></Target><TargetHealth><State>{state}</State>{why}</TargetHealth></member>"
    )
}

fn member(id: &str, health: Health) -> String {
    let (state, cause, text) = match health {
        Health::Healthy => ("InService", "N/A", "N/A"),
        Health::Unhealthy => (
            "OutOfService",
            "Instance",
            "Instance has failed at least the UnhealthyThreshold number of health checks consecutively.",
        ),
        Health::Draining => ("InService", "N/A", "Instance deregistration currently in progress."),
        Health::Unavailable => ("Unknown", "ELB", "A transient error occurred. Please try again later."),
        Health::NotInUse => (
            "OutOfService",
            "ELB",
            "Instance is in the EC2 Availability Zone for which LoadBalancer is not configured to route traffic to.",
        ),
        Health::NotRegistered => {
            ("OutOfService", "N/A", "Instance is not currently registered with the LoadBalancer.")
        }
    };
    let state =
        format!("<State>{state}</State><ReasonCode>{cause}</ReasonCode><Description>{text}</Description>");
    format!("<member><InstanceId>{id}</InstanceId>{state}</member>")
}
