//! Compares the hosts that should serve with what the load balancers and Auto Scaling groups of AWS report.
//!
//! A host has joined or left only when a read says so; an accepted call proves nothing.
//!
//! For a cordon or a drain, an instance of an Auto Scaling group leaves through standby, because the group may terminate an
//! instance that is only deregistered. An unhealthy instance is only deregistered: standby would either lower the group's desired
//! capacity, or raise it when the instance returns, and would keep the group from replacing a broken instance.
//!
//! - `input`: what AWS reports. `target_state`: when a target has joined or left. `history`: what no read shows.
//! - `hosts`: the calls for one host. `limits`: the size limits that a group needs for these calls.
//! - `departures`: instances whose hosts are deleted. `transition`: launches and removals.

mod departures;
mod history;
mod hosts;
mod input;
mod limits;
#[cfg(test)]
mod target_groups_test;
mod target_state;
mod transition;

use std::collections::{BTreeMap, BTreeSet};

use rscaler_command::Attachment;
use rscaler_model::target_groups::{TargetAttributes, Withdrawals};
use rscaler_model::{Name, Registration};

pub use self::input::{Departed, Group, Instance, Lifecycle, Listing, MovedLimits, Observed, ReadError};
pub use self::target_state::{TargetState, called};
pub use self::transition::Transition;
pub use rscaler_decide::observed_targets::{Host, Membership, Source, Want};

/// A request to AWS. A port of `None` is the target group's own.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Call {
    Register(Registration, Option<u16>, TargetAttributes),
    Deregister(Registration, Option<u16>),
    /// Unless the call `decrements` the desired capacity, the group launches a replacement. If AWS refuses the call, a lowered minimum
    /// is raised again towards `original_minimum`, so that the group can't scale in.
    EnterStandby {
        group: String,
        instance: String,
        decrements: bool,
        original_minimum: Option<u32>,
    },
    /// The group's `minimum` is set at once, but only if the standby has ended. Otherwise it would launch an instance.
    ExitStandby {
        group: String,
        instance: String,
        minimum: Option<u32>,
    },
    /// Writes the temporarily changed size limits to the group's tag, or deletes the tag if there are none.
    Tag {
        group: String,
        moved: MovedLimits,
    },
    SetDesired {
        group: String,
        size: u32,
    },
    SetMinimum {
        group: String,
        size: u32,
    },
    SetMaximum {
        group: String,
        size: u32,
    },
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HostPlan {
    /// The calls are made in this order. A call that fails does not stop the others.
    pub calls: Vec<Call>,
    /// The host's attachment once the calls have succeeded.
    pub attachment: Attachment,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Plan {
    /// The withdrawals must be stored before any call is made.
    pub withdrawals: Withdrawals,
    /// Further registrations of machines. They are stored with the withdrawals, so that a removal finds them.
    pub registrations: BTreeMap<Name, Vec<Registration>>,
    /// The calls that copy moved limits to their groups, for a control plane that is restored from an older backup. They come
    /// first, and may fail.
    pub tags: Vec<Call>,
    /// The plans of the hosts that need a call, or whose attachment changes. Other hosts have no entry.
    pub hosts: BTreeMap<Name, HostPlan>,
    /// The calls that restore the sizes of groups, and deregister the addresses of terminated instances.
    pub restorations: Vec<Call>,
}

/// Plans one round for all hosts of an EC2 profile.
pub fn plan(hosts: &[Host], withdrawals: &Withdrawals, observed: &Observed) -> Plan {
    let mut plan = Plan { withdrawals: withdrawals.clone(), ..Plan::default() };
    departures::remember_addresses(hosts, observed, &mut plan.withdrawals);
    history::refresh(hosts, observed, &mut plan.withdrawals.history);
    limits::refresh(&mut plan.withdrawals, observed);

    let mut sizes = limits::Sizes::new(observed);
    let mut planner = hosts::Planner::new(hosts, observed, &mut sizes, &mut plan.withdrawals);
    for host in in_call_order(hosts) {
        let Some(instance) = observed.instances.get(&host.instance) else { continue };
        if let Some(registrations) = registrations_to_store(host, instance) {
            if plan.registrations.len() == Withdrawals::MACHINES_MAX {
                continue;
            }
            plan.registrations.insert(host.name.clone(), registrations);
        }
        let planned = planner.plan(host, instance);
        if !planned.calls.is_empty() || planned.attachment != host.attachment {
            plan.hosts.insert(host.name.clone(), planned);
        }
    }
    plan.restorations = departures::clean_up(observed, &mut sizes, &mut plan.withdrawals);
    plan.restorations.extend(sizes.restore(hosts, observed, &mut plan.withdrawals));
    plan.tags = limits::tags(&plan.withdrawals, observed);
    plan
}

/// The order in which the hosts' calls must be made. Standbys begin before others end, so that the last call sets the right minimum.
pub fn in_call_order(hosts: &[Host]) -> Vec<&Host> {
    let mut ordered = Vec::from_iter(hosts);
    ordered.sort_by_key(|host| !host.want.is_out());
    ordered
}

/// All registrations of a machine, if the machine's row lacks one of them.
fn registrations_to_store(host: &Host, instance: &Instance) -> Option<Vec<Registration>> {
    if !host.is_machine {
        return None;
    }
    let mut all: BTreeSet<Registration> =
        host.memberships.iter().filter_map(Membership::registration).collect();
    let stored = all.len();
    all.extend(instance.listings.iter().map(|listing| listing.registration.clone()));
    (all.len() > stored).then(|| all.into_iter().collect())
}
