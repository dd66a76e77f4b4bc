//! Keeps the facts that no read of AWS shows: what an instance has belonged to, and which instances are replacements.

use std::collections::BTreeMap;
use std::time::Duration;

use rscaler_model::target_groups::GroupHistory;

use super::{Host, Instance, Observed, Want};

/// The affiliations of at most this many instances are remembered, which leaves room for the rest of the stored row.
const AFFILIATIONS_MAX: usize = 5000;
/// How long a replacement must have served after its grace period before its group counts as recovered.
const PROVEN_AFTER: Duration = Duration::from_secs(600);

pub(super) fn refresh(hosts: &[Host], observed: &Observed, history: &mut GroupHistory) {
    let mut affiliations = BTreeMap::new();
    let mut proven_capacity = BTreeMap::<&str, u32>::new();
    for host in hosts {
        let Some(instance) = observed.instances.get(&host.instance) else { continue };
        let mut affiliation = history.affiliations.get(&host.instance).copied().unwrap_or_default();
        affiliation.had_group |= instance.group.is_some();
        affiliation.had_tag |= instance.has_followed_tag == Some(true);
        if !host.is_machine && affiliations.len() < AFFILIATIONS_MAX {
            affiliations.insert(host.instance.clone(), affiliation);
        }
        let Some(group) = &instance.group else { continue };
        if host.want == Want::Serving && instance.has_outlived_grace_period(PROVEN_AFTER) {
            *proven_capacity.entry(group).or_default() += instance.capacity();
        }
    }
    history.affiliations = affiliations;
    for (name, group) in &observed.groups {
        let desired = group.map_or(0, |group| group.desired);
        if proven_capacity.get(name.as_str()).copied().unwrap_or_default() >= desired {
            history.replaceable.remove(name);
        }
    }
}

/// Whether an instance has lost its Auto Scaling group or the followed tag. One that never had them has lost nothing.
pub(super) fn has_left(history: &GroupHistory, id: &str, instance: &Instance) -> bool {
    let affiliation = history.affiliations.get(id).copied().unwrap_or_default();
    affiliation.had_group && instance.group.is_none()
        || affiliation.had_tag && instance.has_followed_tag == Some(false)
}

/// Whether rscaler may let a group replace an instance. Until the group has recovered, that holds only for the instances that it had
/// at the first such request. So a bad image or a wrong health check costs each instance one replacement at most.
pub(super) fn allows_replacement(
    history: &mut GroupHistory,
    observed: &Observed,
    group: &str,
    id: &str,
) -> bool {
    let replaceable = history.replaceable.entry(group.to_string());
    replaceable.or_insert_with(|| observed.members_of(group).map(|(id, _)| id.clone()).collect()).contains(id)
}
