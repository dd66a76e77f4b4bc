//! Plans the cleanup at AWS for an instance whose host has been deleted.

use std::collections::BTreeSet;

use rscaler_model::target_groups::Withdrawals;

use super::limits::Sizes;
use super::{Call, Departed, Host, Observed, Source};

/// At most this many addresses are remembered, which leaves room for the withdrawals in [`Withdrawals::BYTES_MAX`].
const ADDRESSES_MAX: usize = 1500;

/// Records the registered addresses of hosts, so that they can be deregistered after a host is deleted. Machines are skipped: their own
/// rows have their addresses, and their removal deregisters them.
pub(super) fn remember_addresses(hosts: &[Host], observed: &Observed, withdrawals: &mut Withdrawals) {
    let mut count: usize = withdrawals.addresses.values().map(BTreeSet::len).sum();
    for host in hosts.iter().filter(|host| !host.is_machine) {
        let Some(instance) = observed.instances.get(&host.instance) else { continue };
        for listing in instance.listings_from(Source::Cluster).filter(|listing| listing.is_address_of(host)) {
            for port in listing.registered_ports() {
                if count >= ADDRESSES_MAX {
                    return;
                }
                let known = withdrawals.addresses.entry(host.instance.clone()).or_default();
                count += usize::from(known.insert((listing.registration.clone(), port)));
            }
        }
    }
}

/// Plans the calls for the instances of deleted hosts. An instance that still exists is left as it is, because a person may have cordoned
/// its host in order to retire it.
pub(super) fn clean_up(observed: &Observed, sizes: &mut Sizes, withdrawals: &mut Withdrawals) -> Vec<Call> {
    let listings = observed.instances.values().flat_map(|instance| &instance.listings);
    let in_use: BTreeSet<_> = listings.map(|listing| &listing.registration).collect();
    // Keep the old addresses while a read fails, because the unread instance may have been given one of them.
    let has_unread_host = observed
        .instances
        .values()
        .any(|instance| instance.error.as_ref().is_some_and(|error| error.is_transient));
    let mut calls = Vec::new();
    for (id, departed) in &observed.departed {
        match departed {
            // Keep the record of the standby, because the instance's host may come back through `follow` or `undo`.
            Departed::InStandby => {
                withdrawals.instances.entry(id.clone()).and_modify(|withdrawal| withdrawal.owed_capacity = 0);
            }
            Departed::Alive => {
                withdrawals.instances.remove(id);
                withdrawals.addresses.remove(id);
            }
            Departed::Terminated(_) if has_unread_host => {}
            Departed::Terminated(targets) => {
                calls.extend(sizes.abandon_standby(id, withdrawals));
                withdrawals.instances.remove(id);
                let stale = Vec::from_iter(targets.iter().filter(|(at, _)| !in_use.contains(at)));
                if stale.is_empty() {
                    withdrawals.addresses.remove(id);
                }
                calls.extend(stale.into_iter().map(|(at, port)| Call::Deregister(at.clone(), *port)));
            }
        }
    }
    calls
}
