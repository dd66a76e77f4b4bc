//! What the site must look like once the faults have stopped.

use std::collections::BTreeSet;

use crate::people::Orders;
use crate::site::{Site, TARGET};

/// The first difference between the site and what people want. A leaked machine shows as one too many.
pub(crate) fn difference(site: &Site, orders: &Orders, incidents: &[String]) -> Option<String> {
    let release = orders.release;
    if orders.hold.is_some() || orders.reclaim_at.is_some() || !orders.cordons.is_empty() {
        return Some("an order is still in effect".to_string());
    }
    if release.open_run.is_some() {
        return Some("the release has not ended".to_string());
    }
    if let Some(broken) = site.machines.iter().find(|machine| !machine.works()) {
        return Some(format!("{} is {:?}", broken.address, broken.condition));
    }
    let addresses: BTreeSet<_> = site.machines.iter().map(|machine| machine.address.clone()).collect();
    let wanted = orders.size_for(site.load.div_ceil(TARGET));
    if addresses.len() != wanted {
        return Some(format!("{wanted} machines are wanted, and these exist: {addresses:?}"));
    }
    if let Some(balancer) = site.balancers.iter().find(|balancer| balancer.list != addresses) {
        return Some(format!("{} lists {:?} instead of {addresses:?}", balancer.address, balancer.list));
    }
    if let Some(bad) = site.machines.iter().find(|machine| site.has_bad_version(machine)) {
        return Some(format!("{} has the bad version {}", bad.address, bad.version));
    }
    // After a failed release, any version will do if all machines have it.
    let version = match site.machines.first() {
        Some(first) if release.has_failed => first.version,
        _ => release.version,
    };
    if let Some(other) = site.machines.iter().find(|machine| machine.version != version) {
        return Some(format!("{} has version {} instead of {version}", other.address, other.version));
    }
    if !incidents.is_empty() {
        return Some("all is well, but an incident is open".to_string());
    }
    None
}
