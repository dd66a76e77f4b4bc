//! Standby lowers a group's desired capacity, and its end raises it. AWS refuses both at the group's size limits. So a limit is moved
//! as far as a call needs, and restored afterwards.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::target_groups::{MovedLimit, Withdrawals};

use super::{Call, Group, Host, Instance, Lifecycle, Listing, MovedLimits, Observed, Want};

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

/// Adopts the limits that only a group's tag knows. Forgets those of deleted groups, and those that somebody else has set since.
pub(super) fn refresh(withdrawals: &mut Withdrawals, observed: &Observed) {
    for (name, group) in &observed.groups {
        let minimum = withdrawals.minimums.remove(name);
        let maximum = withdrawals.maximums.remove(name);
        let Some(group) = group else { continue };
        let mut minimums = minimum.into_iter().chain(group.moved.min);
        if let Some(moved) = minimums.find(|it| (it.furthest..=it.original).contains(&group.min)) {
            withdrawals.minimums.insert(name.clone(), moved);
        }
        let mut maximums = maximum.into_iter().chain(group.moved.max);
        if let Some(moved) = maximums.find(|it| (it.original..=it.furthest).contains(&group.max)) {
            withdrawals.maximums.insert(name.clone(), moved);
        }
    }
}

pub(super) fn tags(withdrawals: &Withdrawals, observed: &Observed) -> Vec<Call> {
    let mut calls = Vec::new();
    for (name, group) in &observed.groups {
        let moved = MovedLimits {
            min: withdrawals.minimums.get(name).copied(),
            max: withdrawals.maximums.get(name).copied(),
        };
        if group.is_some_and(|it| it.moved != moved) {
            calls.push(Call::Tag { group: name.clone(), moved });
        }
    }
    calls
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
            let may_return =
                with_standby.contains(name) || group.min < moved.original && has_standby(name, observed);
            // A minimum above the desired capacity launches instances. That is right only if none is left to return.
            let ceiling = if may_return { group.desired } else { group.max };
            let size = moved.original.min(ceiling);
            if size > group.min {
                calls.push(Call::SetMinimum { group: name.clone(), size });
            } else if !may_return {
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

/// A restored control plane does not know the standbys that began after its backup.
fn has_standby(group: &String, observed: &Observed) -> bool {
    let mut members = observed.instances.values().filter(|it| it.group.as_ref() == Some(group));
    members.any(|it| matches!(it.lifecycle, Lifecycle::EnteringStandby | Lifecycle::Standby))
}

/// A group that has to shrink chooses an instance without regard to its target's health.
fn has_only_healthy_targets(group: &String, observed: &Observed) -> bool {
    let members = observed.instances.values().filter(|it| it.group.as_ref() == Some(group));
    members
        .filter(|it| matches!(it.lifecycle, Lifecycle::InService | Lifecycle::Pending))
        .all(|it| it.error.is_none() && it.listings.iter().all(Listing::serves))
}
