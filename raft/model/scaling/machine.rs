//! Machines: the instances that the control plane creates itself for its hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::level::{MACHINE_FACTS, SCALING};
use crate::{
    Capabilities, Elapsed, Kind, Leveled, MachineFacts, Name, OrderMiss, PeerId, Registration, RunId, TaskId,
    Timestamp, stored,
};

/// A machine that the control plane has made for a node, or is making. Stored under the node's name, which is reserved with
/// it before the machine exists.
///
/// ```text
/// reserved -> requested -> started -> reachable -> configured -> in service -> leaving -> (deleted)
///     |___________|___________|___________|____________|____ the run failed ____^
/// ```
#[stored(fields = 16)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Machine {
    /// The cluster that the machine belongs to.
    pub cluster: Name,
    /// The provider that creates and deletes the machine.
    pub source: MachineSource,
    pub stage: MachineStage,
    /// When it entered this stage.
    pub since: Timestamp,
    /// When its place was reserved.
    pub created: Timestamp,
    /// The run that reserved its place. Unlike times, the ids of runs never go back, so they show which machine is newer.
    pub made_by: RunId,
    /// The run that makes or removes it; `None` if it is in service, or if a removal waits to be tried again.
    pub run: Option<RunId>,
    /// Identifies the order at the provider, so that a repeated order makes no second machine. It is stored before the
    /// provider is asked.
    pub token: Option<String>,
    /// The provider's id of the machine, such as `i-0123456789abcdef0`.
    pub instance: Option<String>,
    /// What kind of machine it is and where it runs, such as `t3.small, eu-west-1a`; at most [`Machine::TEXT_BYTES_MAX`].
    pub details: String,
    /// How often its removal has failed.
    pub failures: u32,
    /// Its removal is not tried again before this time.
    pub not_before: Elapsed,
    /// Since when no peer has reached its node.
    pub unreachable: Option<Timestamp>,
    /// The peers that got no answer at all since then; at most [`Machine::WITNESSES`].
    pub unreached_by: BTreeSet<PeerId>,
    /// Whether its provider reports that it does not work.
    pub impaired: bool,
    /// Why another machine is to take its place. It is removed once there are enough others.
    pub replace: Option<ReplaceReason>,
    /// Where it was ordered, where it is registered, and what it waits for. Machines of earlier releases may have none.
    #[since(MACHINE_FACTS, old_form)]
    pub facts: Option<Arc<MachineFacts>>,
    /// What is known about the application on it.
    #[since(SCALING, old_form)]
    pub application: Application,
}

/// What is known about the application on a machine.
#[stored(fields = 7)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Application {
    /// The id of the last task that existed before the machine came into service. Unlike times, task ids show exactly which steps the
    /// machine has missed.
    pub serves_after: Option<TaskId>,
    /// The machine has all releases of its cluster up to this number.
    pub release: u64,
    /// The run that is installing a missed release on the machine, and the number of that release.
    pub catch_up: Option<(RunId, u64)>,
    /// Since when the policy's expression `unhealthy` has returned the machine.
    pub failing_since: Option<Timestamp>,
    /// Whether `unhealthy` has returned the machine for at least `unhealthy_for`.
    pub is_unhealthy: bool,
    /// Whether it was ever found healthy after its warm-up.
    pub is_proven: bool,
    /// Whether its provider is going to retire it.
    pub is_retiring: bool,
}

impl Machine {
    /// The longest token, id and description, in bytes.
    pub const TEXT_BYTES_MAX: usize = 256;
    /// A machine is replaced only after this many peers have failed to reach it, if the control plane has that many peers.
    pub const WITNESSES: usize = 2;

    /// Whether its provider or a peer finds that it does not work.
    pub fn is_failing(&self) -> bool {
        self.impaired || self.unreachable.is_some()
    }

    /// See [`MachineFacts::is_launched_by_person`].
    pub fn is_launched_by_person(&self) -> bool {
        self.facts.as_ref().is_some_and(|facts| facts.is_launched_by_person)
    }

    /// See [`MachineFacts::is_kept`].
    pub fn is_kept(&self) -> bool {
        self.facts.as_ref().is_some_and(|facts| facts.is_kept)
    }

    /// Returns the machine's availability zone. Every release has written it as the second item of [`Machine::details`].
    pub fn zone(&self) -> Option<&str> {
        self.details.split(", ").nth(1)
    }
}

/// Where a machine comes from.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum MachineSource {
    /// EC2, with this profile.
    Ec2(Name),
    /// The simulated hosts of `rscaler demo`.
    Demo,
    /// The pool or the scripts of this machine profile.
    #[since(SCALING)]
    Profile(Name),
}

impl MachineSource {
    /// The label that a peer must have to work with such machines. Peers set this label on themselves.
    pub fn label(&self) -> &'static str {
        match self {
            MachineSource::Ec2(_) => Capabilities::EC2,
            MachineSource::Demo => Capabilities::DEMO,
            MachineSource::Profile(_) => Capabilities::SSH,
        }
    }

    /// The object that describes such machines.
    pub fn profile(&self) -> Option<(Kind, &Name)> {
        match self {
            MachineSource::Ec2(profile) => Some((Kind::Ec2Profile, profile)),
            MachineSource::Profile(profile) => Some((Kind::MachineProfile, profile)),
            MachineSource::Demo => None,
        }
    }
}

/// The stages in the life of a machine.
#[stored(variants = 7)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum MachineStage {
    /// Its name and its place in the cluster are reserved.
    Reserved,
    /// The provider was asked to make it, or is about to be asked.
    Requested,
    /// The provider says that it runs. Its node exists, but is not monitored yet.
    Started,
    /// A peer has logged in to it.
    Reachable,
    /// The steps that set it up have succeeded.
    Configured,
    /// It takes part in the work of its cluster.
    InService,
    /// It is being removed.
    Leaving,
}

/// Why a machine is replaced.
#[stored(variants = 6)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ReplaceReason {
    /// No peer has reached its node for a while.
    Unreachable,
    /// The provider reports that it does not work.
    Impaired,
    /// A person renews all machines of the cluster.
    Renewed,
    /// The machine was launched to replace another machine, but that one is now being kept.
    Surplus,
    /// A load balancer or its policy finds it unhealthy, or its provider is going to retire it.
    Unhealthy,
    /// It is a spot instance that the provider takes back.
    Interrupted,
    /// A person has asked to replace the machine.
    #[since(SCALING)]
    Requested,
    /// It could not get a release of its cluster.
    #[since(SCALING)]
    Outdated,
}

/// What a task reports about the machine of its node.
#[stored(variants = 5, fields = 5)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum MachineReport {
    /// The task is about to order the machine from the provider, with this token.
    Requested {
        /// Stored as [`Machine::token`].
        token: String,
    },
    /// The provider has accepted the order, and is creating the machine.
    Made {
        /// Stored as [`Machine::instance`].
        instance: String,
        /// Stored as [`Machine::details`].
        details: String,
    },
    /// It runs at this address. Its node is created.
    Started {
        /// The host name or address for the node.
        hostname: String,
        /// The SSH port. With `None`, the port of the SSH profile is used.
        port: Option<u16>,
    },
    /// The machine has reached this stage.
    Reached(MachineStage),
    /// It no longer exists.
    Gone,
    /// The task is about to order the machine, as with `Requested`. In addition, the state chooses what to order
    /// ([`crate::MachineFacts::choice`]).
    #[since(MACHINE_FACTS, fields = 3)]
    Ordering {
        /// Stored as [`Machine::token`].
        token: String,
        /// The zones of the profile's subnets, as far as the provider reports them.
        zones: BTreeMap<String, String>,
        /// Why the previous order is abandoned, if there was one.
        missed: Option<OrderMiss>,
    },
    /// The machine is about to be registered with these load balancers.
    #[since(MACHINE_FACTS)]
    Registering(Vec<Registration>),
    /// The machine waits for the given reason. `None` means that it no longer waits.
    #[since(MACHINE_FACTS)]
    Waits(Option<String>),
    /// The provider would refuse to delete it, so it stays in service.
    #[since(MACHINE_FACTS)]
    Protected,
}

impl MachineReport {
    /// The feature level that a peer must support to read it.
    pub fn level(&self) -> u16 {
        self.feature_level()
    }
}
