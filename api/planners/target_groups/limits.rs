//! Standby lowers a group's desired capacity, and its end raises it. AWS refuses both at the group's size limits. So a limit is moved
//! as far as a call needs, and restored afterwards.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::target_groups::{MovedLimit, Withdrawals};

use super::{Call, Group, Host, Instance, Lifecycle, Listing, Observed, Want};

/// The sizes that the groups have after the calls that are planned so far.
pub(super) struct Sizes(BTreeMap<String, Option<Group>>);

impl Sizes {
    pub(super) fn new(observed: &Observed) -> Sizes {
        Sizes(observed.groups.clone())
    }

    pub(super) fn enter_standby(
        &mut self,
        name: &str,
        host: &Host,
        capacity: u32,
        withdrawals: &mut Withdrawals,
    ) -> Vec<Call> {
        let Some(Some(group)) = self.0.get_mut(name) else { return Vec::new() };
        withdrawals.instances.entry(host.instance.clone()).or_default().standby_in = Some(name.to_string());
        let in_standby =
            withdrawals.instances.values().filter(|it| it.standby_in.as_deref() == Some(name)).count();
        // An unhealthy host may never return, so the group replaces it. The count ends that if replacements fail, too.
        let is_replaced =
            host.want == Want::Unhealthy && in_standby * capacity as usize <= group.desired as usize;
        let decrements = !is_replaced && group.desired > 0;
        if decrements {
            group.desired = group.desired.saturating_sub(capacity);
        }
        let mut calls = Vec::new();
        if group.desired < group.min {
            let moved = withdrawals.minimums.entry(name.to_string()).or_insert(unmoved(group.min));
            moved.furthest = moved.furthest.min(group.desired);
            group.min = group.desired;
            calls.push(Call::SetMinimum { group: name.to_string(), size: group.min });
        }
        calls.push(Call::EnterStandby {
            group: name.to_string(),
            instance: host.instance.clone(),
            decrements,
        });
        calls
    }

    pub(super) fn exit_standby(
        &mut self,
        name: &str,
        host: &Host,
        capacity: u32,
        withdrawals: &mut Withdrawals,
    ) -> Vec<Call> {
        let Some(Some(group)) = self.0.get_mut(name) else { return Vec::new() };
        group.desired += capacity;
        let mut calls = Vec::new();
        if group.desired > group.max {
            let moved = withdrawals.maximums.entry(name.to_string()).or_insert(unmoved(group.max));
            moved.furthest = moved.furthest.max(group.desired);
            group.max = group.desired;
            calls.push(Call::SetMaximum { group: name.to_string(), size: group.max });
        }
        calls.push(Call::ExitStandby { group: name.to_string(), instance: host.instance.clone() });
        calls
    }

    /// Forgets the standby of an instance that will not return. The call is made only once, because no read can confirm it.
    pub(super) fn abandon_standby(&mut self, instance: &str, withdrawals: &mut Withdrawals) -> Option<Call> {
        let withdrawal = withdrawals.instances.get_mut(instance)?;
        let name = withdrawal.standby_in.take()?;
        let owed = std::mem::take(&mut withdrawal.owed_capacity);
        let group = self.0.get_mut(&name)?.as_mut()?;
        let size = group.max.min(group.desired + owed);
        if size <= group.desired {
            return None;
        }
        group.desired = size;
        Some(Call::SetDesired { group: name, size })
    }
}

/// Only a drain borrows capacity. An unhealthy host has a replacement, and a cordon may be meant to shrink the group.
pub(super) fn note_owed_capacity(host: &Host, instance: &Instance, withdrawals: &mut Withdrawals) {
    let Some(withdrawal) = withdrawals.instances.get_mut(&host.instance) else { return };
    match (instance.lifecycle, host.want) {
        (Lifecycle::InService | Lifecycle::Pending, _) | (_, Want::Cordoned) => withdrawal.owed_capacity = 0,
        (Lifecycle::EnteringStandby | Lifecycle::Standby, Want::Drained) => {
            withdrawal.owed_capacity = instance.capacity()
        }
        _ => {}
    }
}

fn unmoved(size: u32) -> MovedLimit {
    MovedLimit { original: size, furthest: size }
}

/// Forgets the limits of deleted groups, and those that somebody else has set since.
pub(super) fn forget_overridden(withdrawals: &mut Withdrawals, observed: &Observed) {
    withdrawals.minimums.retain(|name, moved| match observed.groups.get(name) {
        Some(group) => group.is_some_and(|it| (moved.furthest..=moved.original).contains(&it.min)),
        None => true,
    });
    withdrawals.maximums.retain(|name, moved| match observed.groups.get(name) {
        Some(group) => group.is_some_and(|it| (moved.original..=moved.furthest).contains(&it.max)),
        None => true,
    });
}

/// The calls that move limits back. A limit is forgotten once a read shows its original value.
pub(super) fn restore(hosts: &[Host], observed: &Observed, withdrawals: &mut Withdrawals) -> Vec<Call> {
    let mut with_standby = BTreeSet::new();
    let mut changing = BTreeSet::new();
    for host in hosts {
        let Some(group) = withdrawals.instances.get(&host.instance).and_then(|it| it.standby_in.as_ref())
        else {
            continue;
        };
        with_standby.insert(group);
        let lifecycle = observed.instances.get(&host.instance).map(|it| it.lifecycle);
        let expected = if host.want == Want::Serving { Lifecycle::InService } else { Lifecycle::Standby };
        if lifecycle != Some(expected) {
            changing.insert(group);
        }
    }
    let mut calls = Vec::new();
    for (name, group) in observed.groups.iter().filter(|(name, _)| !changing.contains(name)) {
        let Some(group) = group else { continue };
        if let Some(moved) = withdrawals.minimums.get(name).copied() {
            // A minimum above the desired capacity launches instances. That is right only if none is left to return.
            let ceiling = if with_standby.contains(name) { group.desired } else { group.max };
            let size = moved.original.min(ceiling);
            if size > group.min {
                calls.push(Call::SetMinimum { group: name.clone(), size });
            } else if !with_standby.contains(name) {
                withdrawals.minimums.remove(name);
            }
        }
        if let Some(moved) = withdrawals.maximums.get(name).copied() {
            let size = moved.original.max(group.min);
            if size >= group.max {
                withdrawals.maximums.remove(name);
            } else if size >= group.desired || has_only_healthy_targets(name, observed) {
                calls.push(Call::SetMaximum { group: name.clone(), size });
            }
        }
    }
    calls
}

/// A group that has to shrink chooses an instance without regard to its target's health.
fn has_only_healthy_targets(group: &String, observed: &Observed) -> bool {
    let members = observed.instances.values().filter(|it| it.group.as_ref() == Some(group));
    members
        .filter(|it| matches!(it.lifecycle, Lifecycle::InService | Lifecycle::Pending))
        .all(|it| it.error.is_none() && it.listings.iter().all(Listing::serves))
}
