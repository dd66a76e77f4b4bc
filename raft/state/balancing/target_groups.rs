//! Which hosts belong to which load balancers of AWS: the input of `rscaler_planners::target_groups`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rscaler_command::Attachment;
use rscaler_decide::observed_targets::{Host, Membership, Source, Want};
use rscaler_model::target_groups::{Withdrawal, Withdrawals};
use rscaler_model::{
    Balancer, Cluster, Ec2Profile, FollowedTag, Kind, Machine, MachineSource, Name, Registration,
};

use super::{Absence, versioned};
use crate::State;
use crate::scaling::ownership::awaits_provider;

/// After this many failed attempts to install a missed release, a new instance serves again without the release.
const TRIES_MAX: u32 = 5;

/// The hosts that have load balancers at AWS, by EC2 profile. A profile without hosts is listed while it has a change to undo.
pub fn hosts_by_profile(state: &State) -> BTreeMap<Name, Vec<Host>> {
    let mut all = BTreeMap::<Name, Vec<Host>>::new();
    for (profile, _) in state.objects_of(Kind::Ec2Profile) {
        let has_addresses = state
            .balancing
            .withdrawals
            .get(profile)
            .is_some_and(|withdrawals| !withdrawals.addresses.is_empty());
        if has_addresses || has_changes_to_undo(state, profile) {
            all.insert(profile.clone(), Vec::new());
        }
    }
    for (cluster, object) in state.objects_of(Kind::Cluster) {
        let nodes: Vec<&Name> = state.nodes_of(cluster).filter(|node| is_compared(state, node)).collect();
        if nodes.is_empty() {
            continue;
        }
        let follow = object.spec.get::<Cluster>().and_then(|spec| spec.follow.as_ref());
        for (node, want) in wants(state, cluster, nodes) {
            let Some(profile) = profile_of_host(state, node) else { continue };
            let Some(instance) = instance_of(state, node) else { continue };
            all.entry(profile).or_default().push(Host {
                name: node.clone(),
                instance: instance.to_string(),
                is_machine: state.machine(node).is_some(),
                followed_tag: follow.map(|tag| (tag.key.clone(), tag.value.clone())),
                want,
                attachment: state.attachment(node).clone(),
                memberships: memberships(state, cluster, node, instance),
            });
        }
    }
    all
}

/// The changes at AWS that rscaler has made with a profile, and has yet to undo.
pub fn withdrawals(state: &State, profile: &Name) -> Withdrawals {
    state.balancing.withdrawals.get(profile).map(|row| Withdrawals::clone(row)).unwrap_or_default()
}

/// Whether rscaler still needs a profile to bring back an instance, or to restore a size limit.
pub fn has_changes_to_undo(state: &State, profile: &Name) -> bool {
    let row = state.balancing.withdrawals.get(profile);
    row.is_some_and(|row| !(row.instances.is_empty() && row.minimums.is_empty() && row.maximums.is_empty()))
}

/// How rscaler has taken a host out of its cluster's target groups, and through which profile.
pub fn withdrawal_of<'a>(state: &'a State, node: &Name) -> Option<(&'a Name, &'a Withdrawal)> {
    let mut rows =
        state.balancing.withdrawals.iter().filter(|(profile, _)| state.ec2_profile(profile).is_some());
    rows.find_map(|(profile, row)| Some((profile, row.instances.get(instance_of(state, node)?)?)))
}

/// The ARNs of the target groups among a cluster's `balancers`.
pub fn arns_of(state: &State, cluster: &Name) -> Vec<String> {
    state.own_service_of(cluster).target_groups.iter().map(|group| group.arn.clone()).collect()
}

/// Returns all EC2 profiles whose credentials may be used to change the target groups of a cluster.
pub fn profiles_of(state: &State, name: &Name, cluster: &Cluster) -> BTreeSet<Name> {
    let mut profiles = BTreeSet::from_iter(named_profile(cluster).cloned());
    profiles.extend(deploy_profile(state, name));
    for (_, machine) in state.machines_of(name) {
        if let MachineSource::Ec2(profile) = &machine.source {
            profiles.insert(profile.clone());
        }
    }
    profiles
}

/// The profile that a cluster's own document names for its target groups.
pub fn named_profile(cluster: &Cluster) -> Option<&Name> {
    let of_entry = cluster.target_groups.first().and_then(|group| group.ec2_profile.as_ref());
    of_entry.or(cluster.follow.as_ref().map(|tag| &tag.ec2_profile))
}

/// The id of a host's EC2 instance.
pub fn instance_of<'a>(state: &'a State, node: &Name) -> Option<&'a str> {
    let Some(machine) = machine_of(state, node) else {
        return state.object(Kind::Node, node)?.meta.labels.get(FollowedTag::INSTANCE).map(String::as_str);
    };
    if matches!(machine.source, MachineSource::Ec2(_)) { machine.instance.as_deref() } else { None }
}

/// Returns the first host of a cluster whose registration in the AWS load balancers is wrong or can't be managed, with the reason.
pub fn failure(state: &State, cluster: &Name) -> Option<(Name, String)> {
    let has_only_target_groups = !state.own_service_of(cluster).target_groups.is_empty()
        && state.service_of(cluster).balancers.is_empty();
    for node in state.nodes_of(cluster) {
        if has_only_target_groups && state.is_set_up(node) && instance_of(state, node).is_none() {
            let why =
                "it needs the label `ec2-instance`, or a cordon or a drain leaves it in its target group";
            return Some((node.clone(), why.to_string()));
        }
        if has_target_groups(state, node) && profile_of_host(state, node).is_none() {
            return Some((
                node.clone(),
                "the `target_group` of its cluster needs an `ec2_profile`".to_string(),
            ));
        }
        if let Attachment::Changing(Some(why)) | Attachment::Withheld(Some(why)) = state.attachment(node)
            && is_compared(state, node)
        {
            return Some((node.clone(), why.clone()));
        }
    }
    None
}

/// Whether a host that is out of service may still have requests from AWS.
pub fn is_draining(state: &State, node: &Name) -> bool {
    state.may_drain(node) && state.is_set_up(node) && *state.attachment(node) != Attachment::Detached
}

/// Whether a host is an instance, and its cluster names target groups.
pub(crate) fn has_target_groups(state: &State, node: &Name) -> bool {
    state.node(node).is_some_and(|host| !state.own_service_of(&host.cluster).target_groups.is_empty())
        && instance_of(state, node).is_some()
}

/// Whether a host has to leave its target groups before it catches up with a release. An Auto Scaling group registers its new
/// instances by itself. If no other host could serve, the host gets its release while it serves.
pub(crate) fn must_leave_first(state: &State, cluster: &Name, node: &Name) -> bool {
    has_target_groups(state, node)
        && *state.attachment(node) != Attachment::Detached
        && has_substitute(state, cluster, node)
}

/// Returns whether a new instance serves until its next attempt to catch up. It does so once enough attempts have failed without changing
/// it.
pub(crate) fn serves_between_tries(state: &State, node: &Name) -> bool {
    has_failed_unchanged(state, node, TRIES_MAX)
}

/// Whether `serves_between_tries` will be true once one more failure is counted.
pub(crate) fn serves_after_failure(state: &State, node: &Name) -> bool {
    has_failed_unchanged(state, node, TRIES_MAX - 1)
}

fn has_failed_unchanged(state: &State, node: &Name, tries: u32) -> bool {
    failed_installs(state, node) >= Some(tries) && state.releases_on(node).is_empty()
}

/// Returns how often an instance has failed to catch up. Returns `None` unless the instance lacks a release, has target groups, and was
/// not launched by this control plane.
fn failed_installs(state: &State, node: &Name) -> Option<u32> {
    let backlog = state.balancing.host(node).backlog.as_ref()?;
    if state.machine(node).is_none() && has_target_groups(state, node) {
        Some(backlog.failures)
    } else {
        None
    }
}

/// Whether AWS is still bringing a host back, and has found no fault so far.
pub(crate) fn is_joining(state: &State, node: &Name) -> bool {
    reported_attachment(state, node) == Some(&Attachment::Changing(None))
}

/// Whether a host fails the checks of AWS, can't be registered, or was taken out by somebody else.
pub(crate) fn is_rejected(state: &State, node: &Name) -> bool {
    matches!(
        reported_attachment(state, node),
        Some(Attachment::Changing(Some(_)) | Attachment::Withheld(Some(_)))
    )
}

/// Returns whether AWS would still send no requests to a host after it was drained. If rscaler launched the host's machine, the end of a
/// drain registers the machine again.
pub(crate) fn stays_withheld(state: &State, node: &Name) -> bool {
    matches!(state.attachment(node), Attachment::Withheld(why) if why.is_none() || machine_of(state, node).is_none())
}

/// Converts an attachment to a form that all peers can read. Peers of version 0.3.0 do not know `Withheld`. At their feature level it is
/// stored as `Attached`, the only state in which they leave a machine alone.
pub fn storable(state: &State, attachment: Attachment) -> Attachment {
    if matches!(attachment, Attachment::Withheld(_)) && !versioned::reads_targets(state) {
        return Attachment::Attached;
    }
    attachment
}

fn reported_attachment<'a>(state: &'a State, node: &Name) -> Option<&'a Attachment> {
    versioned::reads_targets(state).then(|| state.attachment(node))
}

fn machine_of<'a>(state: &'a State, node: &Name) -> Option<&'a Arc<Machine>> {
    state.machine(node).or_else(|| state.disowned_machine(node))
}

/// Whether another host can serve while this one catches up. A new instance counts although it lacks the release, because its Auto Scaling
/// group has registered it.
fn has_substitute(state: &State, cluster: &Name, node: &Name) -> bool {
    state
        .nodes_of(cluster)
        .any(|other| serves(state, other) || other != node && awaits_first_try(state, other))
}

fn lacks_only_release(state: &State, node: &Name) -> bool {
    failed_installs(state, node).is_some()
        && state
            .absences(node)
            .iter()
            .all(|absence| matches!(absence, Absence::Outdated(_) | Absence::Untried))
}

fn awaits_first_try(state: &State, node: &Name) -> bool {
    failed_installs(state, node) == Some(0) && can_catch_up(state, node)
}

fn can_catch_up(state: &State, node: &Name) -> bool {
    lacks_only_release(state, node) && !state.reachability(node).is_silent()
}

fn is_pausing(state: &State, node: &Name) -> bool {
    state
        .balancing
        .host(node)
        .backlog
        .as_ref()
        .is_some_and(|backlog| backlog.not_before > state.globals.clock.elapsed)
}

/// Whether a host's registrations are compared with the wanted ones. A machine that is being launched or removed is excluded, because its
/// run changes the load balancers itself.
pub(super) fn is_compared(state: &State, node: &Name) -> bool {
    state.is_set_up(node) && (state.may_drain(node) || withdrawal_of(state, node).is_some())
}

pub(crate) fn serves(state: &State, node: &Name) -> bool {
    state.is_in_service(node) && !matches!(state.attachment(node), Attachment::Withheld(_))
}

fn deploy_profile(state: &State, cluster: &Name) -> Option<Name> {
    let (_, policy) = state.policy_of(cluster)?;
    let references = state.spec(Kind::Action, &policy.deploy)?.references();
    references.into_iter().find_map(|((kind, name), _)| (kind == Kind::Ec2Profile).then_some(name))
}

fn profile_of_host(state: &State, node: &Name) -> Option<Name> {
    if let Some(MachineSource::Ec2(profile)) = machine_of(state, node).map(|machine| &machine.source) {
        return Some(profile.clone());
    }
    if let Some((profile, _)) = withdrawal_of(state, node) {
        return Some(profile.clone());
    }
    let cluster = &state.node(node)?.cluster;
    named_profile(state.spec(Kind::Cluster, cluster)?.get()?)
        .cloned()
        .or_else(|| deploy_profile(state, cluster))
}

pub(super) fn wants<'a>(state: &State, cluster: &Name, nodes: Vec<&'a Name>) -> BTreeMap<&'a Name, Want> {
    if awaits_provider(state, cluster) {
        return nodes.into_iter().map(|node| (node, Want::Unchanged)).collect();
    }
    let members = state.members_of(cluster);
    let mut wants = BTreeMap::new();
    for node in nodes {
        let want = if members.contains(node) {
            Want::Serving
        } else if lacks_only_release(state, node) {
            want_of_outdated(state, node)
        } else {
            want_of_absent(state, node, &state.absences(node))
        };
        wants.insert(node, if is_left_to_original(state, node, want) { Want::Unchanged } else { want });
    }
    if let Some(next) = next_to_catch_up(state, &wants).filter(|node| has_substitute(state, cluster, node)) {
        wants.insert(next, Want::Drained);
    }
    wants
}

/// Returns whether a host's registration is left to the original control plane, which may still manage a disowned machine. This control
/// plane changes it only for its own cordons and drains.
fn is_left_to_original(state: &State, node: &Name, want: Want) -> bool {
    matches!(want, Want::Serving | Want::Unhealthy)
        && state.disowned_machine(node).is_some()
        && *state.attachment(node) == Attachment::Attached
        && withdrawal_of(state, node).is_none()
}

/// Decides the registration of an instance that lacks only a release. The new instances of an Auto Scaling group already serve, so they
/// stay registered until [`next_to_catch_up`] chooses them.
fn want_of_outdated(state: &State, node: &Name) -> Want {
    if serves_between_tries(state, node) && is_pausing(state, node) && withdrawal_of(state, node).is_some() {
        Want::Serving
    } else if *state.attachment(node) == Attachment::Attached {
        Want::Unchanged
    } else {
        Want::Drained
    }
}

/// Chooses the next host that leaves its target groups to catch up. Hosts catch up one at a time, so the next one leaves only when the
/// previous one is back. A host that does not answer blocks no others. A host on which the release has failed does, because the release may
/// break the others too.
fn next_to_catch_up<'a>(state: &State, wants: &BTreeMap<&'a Name, Want>) -> Option<&'a Name> {
    let is_busy = wants.iter().any(|(node, want)| match want {
        Want::Serving => matches!(state.attachment(node), Attachment::Detached | Attachment::Changing(None)),
        Want::Drained if lacks_only_release(state, node) => {
            *state.attachment(node) != Attachment::Detached
                || awaits_first_try(state, node)
                || state
                    .releases_on(node)
                    .values()
                    .any(|installed| !installed.is_whole && installed.unconfirmed.is_none())
        }
        _ => false,
    });
    if is_busy {
        return None;
    }
    wants
        .keys()
        .copied()
        .filter(|node| {
            wants[node] == Want::Unchanged && can_catch_up(state, node) && !is_pausing(state, node)
        })
        .min_by_key(|node| !awaits_first_try(state, node))
}

fn want_of_absent(state: &State, node: &Name, absences: &[Absence<'_>]) -> Want {
    // The host's cluster no longer has the target group, so the host only waits to be brought back.
    if !state.may_drain(node) {
        return Want::Unchanged;
    }
    if state.cordon(node).is_some() {
        return Want::Cordoned;
    }
    // These absences need no deregistration: a load balancer keeps checking a target that it has rejected, and checks the health of a new
    // target itself.
    if absences.iter().all(|absence| matches!(absence, Absence::Failed | Absence::Untried)) {
        let is_returning = state.machine(node).is_some() && *state.attachment(node) != Attachment::Attached;
        return if is_returning { Want::Serving } else { Want::Unchanged };
    }
    // A host that does not answer can't get a missed release, so a standby for that release would never end.
    let is_for_health = absences.iter().all(|absence| {
        matches!(absence, Absence::Unhealthy | Absence::Silent | Absence::Failed)
            || matches!(absence, Absence::Outdated(_)) && state.reachability(node).is_silent()
    });
    if is_for_health { Want::Unhealthy } else { Want::Drained }
}

fn memberships(state: &State, cluster: &Name, node: &Name, instance: &str) -> Vec<Membership> {
    let profile = machine_of(state, node).and_then(|machine| state.profile_of(machine));
    let of_profile: Vec<Balancer> = profile.into_iter().flat_map(balancers).collect();
    let registered = state.machine_facts(node).and_then(|facts| facts.registered.as_ref());
    let mut stored = registered.or(state.disowned_registrations(node)).cloned().unwrap_or_else(|| {
        // Earlier rscaler releases stored no registrations, and registered targets only by their instance id.
        of_profile
            .iter()
            .map(|balancer| Registration { balancer: balancer.clone(), target: instance.to_string() })
            .collect()
    });
    if let Some((_, withdrawal)) = withdrawal_of(state, node) {
        stored.extend(withdrawal.targets.iter().map(|target| target.registration.clone()));
    }
    let mut all = BTreeMap::new();
    for Registration { balancer, target } in stored {
        let source = if of_profile.contains(&balancer) { Source::Profile } else { Source::Former };
        all.insert(balancer.clone(), Membership { balancer, target: Some(target), source });
    }
    for balancer in arns_of(state, cluster).into_iter().map(Balancer::TargetGroup) {
        let target = all.remove(&balancer).and_then(|membership| membership.target);
        all.insert(balancer.clone(), Membership { balancer, target, source: Source::Cluster });
    }
    all.into_values().collect()
}

#[cfg(test)]
#[path = "target_groups_test.rs"]
mod tests;

pub(crate) fn balancers(profile: &Ec2Profile) -> impl Iterator<Item = Balancer> {
    let classic = profile.load_balancers.iter().cloned().map(Balancer::Classic);
    classic.chain(profile.target_groups.iter().cloned().map(Balancer::TargetGroup))
}
