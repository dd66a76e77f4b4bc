//! What is stored about a machine from feature level 5 on: where it was ordered, where it is registered, and what it waits for.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{Arguments, Elapsed, Name, Timestamp, stored};

/// What is stored with a [`crate::Machine`]. Machines of earlier releases may have none.
#[stored(fields = 8)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct MachineFacts {
    /// What the order with the machine's token asks for. `None` if an earlier release has ordered it.
    pub choice: Option<MachineChoice>,
    /// How many instance types had no capacity in this round, by subnet and by whether they were spot instances.
    pub tried: BTreeMap<(Option<String>, bool), u32>,
    /// How many times all choices were tried without success.
    pub rounds: u32,
    /// The load balancers that may send requests to the machine. Each is stored before the machine is registered with it. `None` means
    /// that an earlier release registered the machine, with the load balancers of its profile.
    pub registered: Option<Vec<Registration>>,
    /// Whether the machine is known never to have been in service.
    pub never_served: bool,
    /// Whether a load balancer has found it unhealthy for too long.
    pub unhealthy: bool,
    /// Why the machine has not reached its next stage yet.
    pub waiting: Option<MachineWait>,
    /// The `remove-node` action and its arguments, if its run ended before it reached the action's steps. The whole action is then run
    /// again.
    pub unfinished: Option<(Name, Arguments)>,
    /// Whether a person has launched the machine. Scaling then neither removes nor replaces it.
    #[since(crate::level::KEPT_MACHINES)]
    pub is_launched_by_person: bool,
    /// Whether a step of its removal has not succeeded. The machine then stays out of service until a person has it deleted.
    #[since(crate::level::KEPT_MACHINES)]
    pub is_kept: bool,
}

impl MachineFacts {
    /// The longest connection draining time of an AWS load balancer, plus a margin until AWS reports that draining has ended.
    pub const DRAIN_MAX: Duration = Duration::from_secs(3600 + 120);
    /// A machine may have at most this many registrations, and a report at most this many subnets.
    ///
    /// Limit (Machine scripts): The number of hosts in a `pool`.
    pub const LIST_MAX: usize = 256;
}

/// One combination of instance type, subnet and market (spot or on-demand) that a profile allows.
#[stored(fields = 4)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct MachineChoice {
    /// The instance type. With `None`, the type of the launch template is used.
    pub instance_type: Option<String>,
    /// The subnet. With `None`, the subnet of the launch template or the account's default is used. For a machine profile, this holds the
    /// zone, or the host from its pool.
    pub subnet: Option<String>,
    /// The availability zone of the subnet, if it is known.
    pub zone: Option<String>,
    /// Whether it is a spot instance.
    pub spot: bool,
}

impl fmt::Display for MachineChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.instance_type.as_deref().unwrap_or("an instance"))?;
        if self.spot {
            f.write_str(" (spot)")?;
        }
        match &self.subnet {
            Some(subnet) => write!(f, " in {subnet}"),
            None => Ok(()),
        }
    }
}

/// Why an order has not led to a machine.
#[stored(variants = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum OrderMiss {
    /// There is no capacity for its choice.
    Capacity,
    /// The provider keeps failing in its zone.
    Zone,
}

/// The registration of a machine with a load balancer.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Registration {
    pub balancer: Balancer,
    /// The id of the instance, or its IP address in a target group of type `ip`.
    pub target: String,
}

/// A load balancer or target group of AWS, which sends requests to machines.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Balancer {
    /// A classic load balancer, by its name.
    Classic(String),
    /// A target group, by its ARN.
    TargetGroup(String),
}

/// What a machine waits for.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MachineWait {
    /// The reason, such as `port 22 refuses connections`.
    pub reason: String,
    /// Since when the reason is the same.
    pub since: Timestamp,
}

/// A subnet in which new machines of a cluster have failed.
#[stored(fields = 2)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct FailedSubnet {
    /// How many times in a row machines have failed in the subnet. Machines that fail together count as one failure.
    pub failures: u32,
    /// Until then, other subnets are preferred.
    pub avoided_until: Elapsed,
}
