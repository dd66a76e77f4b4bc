//! Standby lowers a group's desired capacity, and its end raises it. AWS refuses both at the group's size limits. So a limit is moved
//! as far as a call needs, and restored afterwards.

use std::collections::{BTreeMap, BTreeSet};

use rscaler_model::target_groups::{MovedLimit, Withdrawals};

use super::{Call, Group, Host, Instance, Lifecycle, Listing, MovedLimits, Observed, Want};

/// The sizes that the groups have after the calls that are planned so far.
pub(super) struct Sizes {
    /// The groups by name. Their desired capacity excludes `returning`, because a minimum that relied on a call which then fails would
    /// launch instances.
    groups: BTreeMap<String, Option<Group>>,
    /// The capacity that is about to leave standby, by group.
    returning: BTreeMap<String, u32>,
}

impl Sizes {
    pub(super) fn new(observed: &Observed) -> Sizes {
        Sizes { groups: observed.groups.clone(), returning: BTreeMap::new() }
    }

    /// Plans the calls that put an instance in standby. The minimum is lowered only to the desired capacity, so the group can't scale in.
    pub(super) fn enter_standby(
        &mut self,
        name: &str,
        host: &Host,
        capacity: u32,
        withdrawals: &mut Withdrawals,
    ) -> Vec<Call> {
        let Some(Some(group)) = self.groups.get_mut(name) else { return Vec::new() };
        let withdrawal = withdrawals.instances.entry(host.instance.clone()).or_default();
        (withdrawal.standby_in, withdrawal.awaits_standby) = (Some(name.to_string()), true);
        let decrements = group.desired > 0;
        group.desired = group.desired.saturating_sub(capacity);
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
            original_minimum: withdrawals.minimums.get(name).map(|moved| moved.original),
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
        let Some(Some(group)) = self.groups.get_mut(name) else { return Vec::new() };
        // Nothing is owed after this call, because it gives the capacity back, even if the group then terminates the instance at once.
        withdrawals.instances.entry(host.instance.clone()).or_default().owed_capacity = 0;
        let returning = self.returning.entry(name.to_string()).or_default();
        *returning += capacity;
        let desired = group.desired + *returning;
        let mut calls = Vec::new();
        if desired > group.max {
            let moved = withdrawals.maximums.entry(name.to_string()).or_insert(unmoved(group.max));
            moved.furthest = moved.furthest.max(desired);
            group.max = desired;
            calls.push(Call::SetMaximum { group: name.to_string(), size: group.max });
        }
        let minimum =
            withdrawals.minimums.get(name).map(|moved| moved.original.min(group.desired + capacity));
        calls.push(Call::ExitStandby { group: name.to_string(), instance: host.instance.clone(), minimum });
        calls
    }

    /// Forgets the standby of an instance that will not return. The call is made only once, because no read can confirm it.
    pub(super) fn abandon_standby(&mut self, instance: &str, withdrawals: &mut Withdrawals) -> Option<Call> {
        let withdrawal = withdrawals.instances.get_mut(instance)?;
        let name = withdrawal.standby_in.take()?;
        let owed = std::mem::take(&mut withdrawal.owed_capacity);
        let group = self.groups.get_mut(&name)?.as_mut()?;
        let returning = self.returning.get(&name).copied().unwrap_or_default();
        let size = group.max.min(group.desired + returning + owed);
        if size <= group.desired + returning {
            return None;
        }
        group.desired = size - returning;
        Some(Call::SetDesired { group: name, size })
    }

    /// The calls that move limits back. A limit is forgotten once a read shows its original value.
    pub(super) fn restore(
        &self,
        hosts: &[Host],
        observed: &Observed,
        withdrawals: &mut Withdrawals,
    ) -> Vec<Call> {
        let with_own_standby: BTreeSet<&String> = hosts
            .iter()
            .filter_map(|host| withdrawals.instances.get(&host.instance)?.standby_in.as_ref())
            .collect();
        let mut calls = Vec::new();
        for (name, group) in self.groups.iter().filter(|(name, _)| !self.returning.contains_key(*name)) {
            let Some(group) = group else { continue };
            if let Some(moved) = withdrawals.minimums.get(name).copied() {
                let may_return = with_own_standby.contains(name)
                    || group.min < moved.original && has_standby(name, observed);
                // A minimum above the desired capacity launches instances. That is allowed only if no instance may still return from
                // standby.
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
}

/// Records how much desired capacity rscaler must give back to the group. It is owed only for a drain, and for the wait for a healthy
/// reading after it. A cordon may be meant to shrink the group.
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

/// Adopts the moved limits that are recorded only in a group's tag. Forgets the moved limits of deleted groups, and those that somebody
/// else has changed since.
pub(super) fn refresh(withdrawals: &mut Withdrawals, observed: &Observed) {
    for (name, group) in &observed.groups {
        let minimum = withdrawals.minimums.remove(name);
        let maximum = withdrawals.maximums.remove(name);
        let Some(group) = group else { continue };
        let mut minimums = minimum.into_iter().chain(group.moved.min);
        if let Some(moved) = minimums.find(|limit| (limit.furthest..=limit.original).contains(&group.min)) {
            withdrawals.minimums.insert(name.clone(), moved);
        }
        let mut maximums = maximum.into_iter().chain(group.moved.max);
        if let Some(moved) = maximums.find(|limit| (limit.original..=limit.furthest).contains(&group.max)) {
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
        let Some(group) = group else { continue };
        if group.moved != moved {
            calls.push(Call::Tag { group: name.clone(), moved });
        }
    }
    calls
}

/// Whether AWS reports a host of the group in standby. A restored control plane has no record of standbys that began after its backup.
fn has_standby(group: &str, observed: &Observed) -> bool {
    observed
        .members_of(group)
        .any(|(_, instance)| matches!(instance.lifecycle, Lifecycle::EnteringStandby | Lifecycle::Standby))
}

/// Whether all active hosts of the group are healthy targets. Only then may it shrink, because it chooses an instance without regard to
/// its target's health.
fn has_only_healthy_targets(group: &str, observed: &Observed) -> bool {
    observed
        .members_of(group)
        .filter(|(_, instance)| matches!(instance.lifecycle, Lifecycle::InService | Lifecycle::Pending))
        .all(|(_, instance)| instance.error.is_none() && instance.listings.iter().all(Listing::serves))
}
