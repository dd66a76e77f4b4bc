//! What is stored about the health of a host, and the one verdict that follows from it.

use serde::{Deserialize, Serialize};

use crate::{Timestamp, stored};

/// Whether a host works. Balancers, capacity, shrinking and renewal all use this answer. The worst verdict sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Verdict {
    /// No peer reaches the machine, or its provider reports that it does not run.
    Dead,
    /// The host has failed the health check for `unhealthy_for`.
    Unhealthy,
    /// The host has stopped answering, so the health check has no reading.
    Silent,
    /// A load balancer of the provider reports the host as unhealthy.
    Rejected,
    /// The host is new, and waits for its first healthy reading.
    Untried,
    /// The host was taken out on purpose, and waits for its next healthy reading.
    Returning,
    /// The host shows a fault that has not taken it out of service.
    Suspect,
    /// The machine serves, but the health check has never had a reading of it.
    Unconfirmed,
    /// Nothing indicates a fault on the host.
    Healthy,
}

impl Verdict {
    /// Whether the host's health lets it be in service.
    pub fn may_serve(self) -> bool {
        self >= Verdict::Suspect
    }

    /// Whether a fault keeps the host out of service.
    pub fn is_broken(self) -> bool {
        self <= Verdict::Rejected
    }
}

/// Why a host needs a healthy reading before it serves.
#[stored(variants = 4)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum HealthGate {
    /// The host has just joined its cluster.
    New,
    /// The host was cordoned or drained, or has caught up with a release.
    Returning,
    /// The host has failed the health check.
    Unhealthy,
    /// The host does not answer. It is not replaced for this reason alone, because it may only be the peers that can't reach it.
    Silent,
}

/// What the planner has concluded about a host.
#[stored(fields = 5)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Health {
    /// Why the host needs a healthy reading, and since when.
    pub health_gate: Option<(HealthGate, Timestamp)>,
    /// Since when the host fails the health check. A machine's warm-up does not count.
    pub failing_since: Option<Timestamp>,
    /// Whether the failure has lasted for `unhealthy_for`.
    pub is_unhealthy: bool,
    /// Whether the machine has ever passed the health check after its warm-up.
    pub is_proven: bool,
    /// The planner's further conclusions.
    pub notes: HealthNotes,
}

/// The planner's further conclusions about a host.
///
/// Feature level 12 has no separate record for each host. At that level, the planner also keeps its own state in `left_at` and the fields
/// after it.
#[stored(fields = 9)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct HealthNotes {
    /// The last result of the health check. A pass is kept only until the machine is proven.
    pub last_check: Option<CheckResult>,
    /// Whether the machine is out of service because it is unreachable or impaired.
    pub is_dead: bool,
    /// Whether the balancers keep the host although it is out of service.
    pub is_needed: bool,
    /// Whether the host has stopped counting as capacity, so that another machine may have been launched for it.
    pub has_stand_in: bool,
    /// When the host left the balancers.
    pub left_at: Option<Timestamp>,
    /// When a healthy reading last brought the host into service.
    pub joined_at: Option<Timestamp>,
    /// If `is_needed` is set, this is since when the balancers could do without the host. Otherwise it is since when the host has been
    /// silent.
    pub overloaded_at: Option<Timestamp>,
    /// How often in a row the host has become unhealthy.
    pub relapses: u32,
    /// Whether the host has returned to the balancers while their members were failing without it.
    pub is_recalled: bool,
}

impl HealthNotes {
    /// Returns the notes without everything that was concluded from the health check.
    #[must_use]
    pub fn without_check(self) -> HealthNotes {
        HealthNotes { is_dead: self.is_dead, has_stand_in: self.has_stand_in, ..HealthNotes::default() }
    }
}

/// What the health check has shown of a host.
#[stored(variants = 3)]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum CheckResult {
    /// The host was read, and `unhealthy` does not name it.
    Passed,
    /// `unhealthy` names the host, or the reading fails on a new or unhealthy host.
    Failed,
    /// The reading fails on a host that has worked before.
    Unreadable,
}
