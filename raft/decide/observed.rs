//! A cluster as its planner sees it. `rscaler-state` fills these types, and `rscaler-planners` reads them. They are not stored.

use std::sync::Arc;
use std::time::Duration;

use rscaler_model::health::{Health, Verdict};
use rscaler_model::{DataStatus, Elapsed, Machine, MachineStage, Name, ReplaceReason, Scaling, Timestamp};

use crate::observed_balancers::Balancers;
use crate::observed_releases::Releases;
use crate::shrinking::Candidates;

#[derive(Clone, Debug)]
pub struct Cluster {
    pub name: Name,
    pub now: Timestamp,
    pub elapsed: Elapsed,
    /// The plan carries this fingerprint as a premise, so that `apply` skips it if the cluster has changed since.
    pub fingerprint: [u8; 32],
    /// The hosts, sorted by name. The list includes machines that have no host yet.
    pub hosts: Vec<Host>,
    pub check: Option<HealthCheck>,
    /// The cluster's scaling policy. It is `None` if there is none, in a dry run, and until the cluster's inventory has been read.
    pub policy: Option<Policy>,
    pub balancers: Balancers,
    pub releases: Releases,
    /// Whether the hosts are still those of a restored backup.
    pub awaits_provider: bool,
    /// Whether new readings confirm the hosts of the restored backup.
    pub evidence: RestoreVerdict,
}

impl Cluster {
    pub fn host(&self, name: &Name) -> Option<&Host> {
        self.hosts.get(self.hosts.binary_search_by(|host| host.name.cmp(name)).ok()?)
    }
}

/// What new readings show about the hosts of a restored cluster whose provider fails, or can't be asked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RestoreVerdict {
    Insufficient,
    /// The hosts work. But no balancer reports its servers, so sending the member list may drop hosts that have joined since the backup.
    HostsWork,
    /// The hosts work, and sending the member list to the balancers would drop no other hosts.
    Complete,
}

#[derive(Clone, Debug)]
pub struct HealthCheck {
    /// Whether the health check's expression is defined in the cluster itself, and not in its scaling policy.
    pub is_own: bool,
    /// Whether the check takes hosts out of service. In a dry run it does not.
    pub is_enforced: bool,
    pub unhealthy_for: Duration,
    pub warm_up: Duration,
    /// When the check was last evaluated. It is `None` if the last evaluation has failed or is too old.
    pub evaluated_at: Option<Timestamp>,
}

#[derive(Clone, Debug)]
pub struct Policy {
    pub scaling: Arc<Scaling>,
    /// The lower bound that holds now.
    pub min: u32,
    /// The upper bound: the policy's `max`, or a higher bound that is in effect now.
    pub max: u32,
    pub replace_unreachable: Option<Duration>,
    /// A new machine that has not passed the renewal's health gate.
    pub renewal_waits_for: Option<Name>,
    /// Set if the policy's pool has no free host. This is checked only if a machine is marked or broken.
    pub full_pool: Option<FullPool>,
    /// The highest number of hosts that any scaling rule asks for, before the minimum and maximum are applied.
    /// It is set only while a host that the balancers should list, or still list, fails the health check.
    pub demand: Option<u32>,
    /// Whether a host that is no member stays listed, because a balancer fails or a restored cluster waits.
    /// The rules don't measure the load of that host.
    pub has_stale_list: bool,
    /// The machines that may be removed. They are collected only if the cluster has more capacity than it wants.
    pub removable: Candidates,
}

/// The policy's machines come from a pool that has no free host.
#[derive(Clone, Copy, Debug)]
pub struct FullPool {
    pub has_start_script: bool,
}

#[derive(Clone, Debug)]
pub struct Host {
    pub name: Name,
    pub machine: Option<Arc<Machine>>,
    pub health: Health,
    /// The record that the planner has stored about this host for its own use.
    pub record: Vec<u8>,
    pub verdict: Verdict,
    /// Whether the host is set up, unmarked, and counts towards the desired number.
    pub is_capacity: bool,
    /// Whether the balancers should send requests to the host.
    pub is_member: bool,
    /// Whether the host is a member, and the balancers have confirmed it.
    pub gets_requests: bool,
    /// Whether a balancer may still send requests to the host, although it is no member.
    pub is_still_listed: bool,
    /// Whether a load balancer at AWS may send requests to the host. Filled only for an untried host.
    pub is_attached: bool,
    pub orders: Orders,
    pub readings: Readings,
    pub progress: Progress,
}

/// What people and their jobs have done to a host.
#[derive(Clone, Copy, Debug, Default)]
pub struct Orders {
    /// Whether the machine has the label `protected`, or a person has launched it.
    pub is_protected: bool,
    pub is_cordoned: bool,
    pub is_in_batch: bool,
    /// Whether a job has drained the host, or installs a missed release on it.
    pub is_worked_on: bool,
    /// Whether a job has left the host broken.
    pub is_stranded: bool,
    /// Whether the host has missed a release.
    pub is_outdated: bool,
    /// Whether the host stays out until its SSH key has shown which machine it is.
    pub awaits_key: bool,
}

impl Orders {
    /// Whether a job or a release must run on the host before it can serve again.
    pub fn awaits_job(self) -> bool {
        self.is_stranded || self.is_outdated
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Readings {
    /// Whether the health check's expression `unhealthy` returns this host.
    pub is_named: bool,
    /// How fresh the readings for the health check are.
    pub data_status: Option<DataStatus>,
    /// Whether the reading has no series of the health check's metrics, although other hosts have some.
    pub lacks_series: bool,
    /// Whether the host did not answer the last login attempt.
    pub is_silent: bool,
    /// Whether the host has refused the last login, or has shown a key that is not trusted.
    pub refuses_login: bool,
    /// Whether the host is silent, and its exporters, sites and JVMs don't answer either.
    pub is_gone: bool,
    /// Whether any check shows that the host answers. Filled only if a host of the cluster is silent, or a machine fails.
    pub is_reached: bool,
    /// Whether the second opinions of other peers agree that the machine is unreachable, or no other peer can try to reach it.
    pub is_outage_confirmed: bool,
    /// Whether the host counts as busy by the policy's `busy` expression. This is checked only for a marked or broken host.
    pub is_busy: bool,
}

/// How far the launch or the removal of a machine has come.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    /// Whether scaling has begun the machine's open run, and not a person or a trigger.
    pub is_own_run: bool,
    pub is_cancelled: bool,
    /// Whether the removal is still waiting for a failing balancer, and so can be cancelled.
    pub is_reversible: bool,
    /// Whether the machine is in a subnet that the cluster avoids. This is checked only for a leaving machine.
    pub is_in_avoided_subnet: bool,
    /// Whether the machine has got a host from a pool. This is checked only for a machine that does not count as capacity.
    pub has_pool_host: bool,
    /// When the provider announced that it will reclaim the machine.
    pub interrupted_at: Option<Timestamp>,
}

impl Host {
    pub fn stage(&self) -> MachineStage {
        self.machine.as_ref().map_or(MachineStage::InService, |machine| machine.stage)
    }

    pub fn is_set_up(&self) -> bool {
        self.stage() == MachineStage::InService
    }

    /// Whether the machine is being launched or set up.
    pub fn is_coming(&self) -> bool {
        self.stage() < MachineStage::InService
    }

    pub fn is_leaving(&self) -> bool {
        self.stage() == MachineStage::Leaving
    }

    /// Why the machine is to be replaced or removed, if it is.
    pub fn mark(&self) -> Option<ReplaceReason> {
        self.machine.as_ref()?.replace
    }
}
