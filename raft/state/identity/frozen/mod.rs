//! The rules for the identity of hosts at earlier feature levels. Old logs replay through them, so their results must never change.

mod proof;

use rscaler_model::{HostKeyPolicy, Name, level};

use super::changes::{ArrivedHost, HostChanges, await_key, cluster_uid_of};
use super::versioned::{Rules, TODAY};
use super::{Departure, DepartureCause, Lookup, inheritance};
use crate::State;
use crate::balancing::verdict::has_orders;

pub(super) fn rules(level: u16) -> &'static Rules {
    match level {
        ..level::HOST_IDENTITY => &BEFORE_HOST_IDENTITY,
        level::HOST_IDENTITY..level::KEPT_MACHINES => &BEFORE_KEPT_MACHINES,
        _ => &TODAY,
    }
}

/// A host inherits from an older one at its address even if the keys have changed since it was added.
const BEFORE_KEPT_MACHINES: Rules = Rules { note_new_keys: |_, _, _| (), ..TODAY };

/// A person's rename needs no key check, a shared key confirms a host's name, and a name keeps its cordon under any key.
const BEFORE_HOST_IDENTITY: Rules = Rules {
    may_have_new_host: |state, deleted, changes| {
        !changes.arrived.is_empty() || has_orders(state, &deleted.name)
    },
    await_proof,
    pass_to_copy: |state, index, _, departure, copy| departure.give_orders(state, index, copy),
    may_be_former_machine,
    candidates_in: |_, cluster| Lookup::TrustedIn(cluster),
    identify: proof::identify,
    revoke_keys: |state, host| _ = state.identity.end_arrival(host),
    ..BEFORE_KEPT_MACHINES
};

fn await_proof(
    state: &mut State,
    changes: &HostChanges,
    number: u64,
    departure: &Departure,
    new_host: &Name,
) {
    let just_departed = changes.departed.get(&number);
    let is_renamed = departure.name != *new_host;
    if is_renamed && let Some(old) = just_departed {
        // Its address is in the balancers already, so it goes on serving. Its key corrects a wrong guess of an inventory.
        let is_checked = changes.is_by_person
            || departure.is_trusted()
            || has_pinned_key(state, new_host)
            || departure.stay.releases.is_empty();
        if is_checked && let Some(service) = &old.service {
            inheritance::continue_service(state, new_host, &departure.stay, service);
        }
        if departure.cause == DepartureCause::Unlisted {
            // If this is a new machine at a reused address, the old keys would lock it out.
            let keys = state.take_host_keys_of(new_host);
            state.pass_on_host_keys(keys.filter(|recorded| recorded.path != departure.path));
        }
    }
    let is_settled = departure.cause == DepartureCause::Deleted && (just_departed.is_some() || !is_renamed);
    if is_settled || departure.keys.is_empty() {
        state.identity.remove(number);
    } else {
        await_key(state, new_host, Some(number));
    }
}

/// No key of such a host is recorded, but a machine with a new key could not log in.
fn has_pinned_key(state: &State, host: &Name) -> bool {
    let profile = state.node(host).and_then(|it| state.ssh_profile(it.ssh_profile.as_ref()?));
    profile.is_some_and(|it| matches!(it.host_key, HostKeyPolicy::Pinned(_)))
}

fn may_be_former_machine(state: &State, changes: &HostChanges, host: &ArrivedHost) -> bool {
    (!host.is_created || changes.is_by_inventory(&host.object))
        && cluster_uid_of(state, &host.name)
            .is_some_and(|cluster| state.identity.find(Lookup::TrustedIn(cluster)).count() > 0)
}
