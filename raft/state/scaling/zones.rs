//! Chooses the zone and the market (spot or on-demand) of a new machine. The choice is made when the order's token is stored, so machines
//! that are launched at the same time see each other's choices.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::State;
use crate::history::NewFact;
use crate::text::shorten;
use rscaler_model::{
    Actor, Elapsed, FactDetail, FactType, Machine, MachineChoice, MachineFacts, MachineStage, Name,
    OrderMiss, Supply,
};
use rscaler_util::backoff;

/// How long a subnet in which a machine has failed is avoided, counted from the cluster's next launch attempt. It doubles with each
/// failure.
const AVOIDED: Duration = Duration::from_secs(120);
const AVOIDED_MAX: Duration = Duration::from_secs(3600);
/// After this time, the failures of a subnet no longer count.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(24 * 3600);

/// The subnets, machine types and markets that a profile allows for a launch.
#[derive(Default)]
struct Offer<'a> {
    /// The subnets of an EC2 profile, the zones of a profile with scripts, or the hosts of a pool.
    subnets: &'a [String],
    types: &'a [String],
    /// Whether each of the `subnets` is a single host.
    is_pool: bool,
    spot: bool,
    on_demand_base: u32,
    on_demand_fallback: bool,
}

/// Counts the machines of a cluster by zone, subnet and market.
#[derive(Default)]
pub(crate) struct Census<'a> {
    /// The zones of subnets, as far as they are known.
    zones: BTreeMap<&'a str, &'a str>,
    /// The number of staying machines in each zone. `in_subnet` counts them by subnet.
    in_zone: BTreeMap<&'a str, u32>,
    in_subnet: BTreeMap<&'a str, u32>,
    /// The machines in service, each with its zone.
    serving: Vec<(&'a Name, &'a str)>,
    /// How many machines that stay are on demand, and how many of these are in service.
    on_demand: u32,
    pub(super) on_demand_serving: u32,
}

impl<'a> Census<'a> {
    /// A subnet whose zone is unknown counts as a zone of its own.
    fn zone_of(&self, subnet: &'a str) -> &'a str {
        self.zones.get(subnet).copied().unwrap_or(subnet)
    }

    pub(super) fn zone_of_machine(&self, machine: &'a Machine) -> Option<&'a str> {
        machine.zone().or_else(|| Some(self.zone_of(last_choice(machine)?.subnet.as_deref()?)))
    }

    /// Returns how many staying machines are in the zone of this machine.
    pub(crate) fn beside(&self, machine: &'a Machine) -> u32 {
        self.zone_of_machine(machine).and_then(|zone| self.in_zone.get(zone)).copied().unwrap_or_default()
    }

    /// Returns the zones that have several failing machines, and more failing than working ones.
    fn failing_zones(&self, state: &State) -> BTreeSet<&'a str> {
        let mut counts = BTreeMap::<&str, (u32, u32)>::new();
        for &(node, zone) in &self.serving {
            let (working, failing) = counts.entry(zone).or_default();
            *(if state.has_fault(node) { failing } else { working }) += 1;
        }
        counts.retain(|_, &mut (working, failing)| failing > working.max(1));
        counts.into_keys().collect()
    }
}

fn last_choice(machine: &Machine) -> Option<&MachineChoice> {
    machine.facts.as_ref()?.choice.as_ref()
}

impl State {
    /// The subnets that new machines of a cluster avoid now, and until when.
    pub fn avoided_subnets(&self, cluster: &Name) -> Vec<(&str, Elapsed)> {
        let failed = self.scaling.failed_subnets.get(cluster).into_iter().flat_map(|failed| failed.iter());
        let until = failed.map(|(subnet, failed)| (subnet.as_str(), failed.avoided_until));
        until.filter(|(_, until)| *until > self.globals.clock.elapsed).collect()
    }

    pub(crate) fn is_in_avoided_subnet(&self, node: &Name, cluster: &Name) -> bool {
        let subnet = self.choice_of(node).and_then(|choice| choice.subnet.as_deref());
        self.avoided_subnets(cluster).iter().any(|(avoided, _)| Some(*avoided) == subnet)
    }

    /// Counts the machines of a cluster, except those in `without`. `zones` maps subnets to zones. The zone of any other subnet is taken
    /// from the machines in it.
    pub(crate) fn census<'a>(
        &'a self,
        cluster: &'a Name,
        zones: &'a BTreeMap<String, String>,
        without: &[Name],
    ) -> Census<'a> {
        let mut census = Census::default();
        let machines = self.machines_of(cluster);
        let machines: Vec<_> =
            machines.map(|(node, machine)| (node, machine, last_choice(machine))).collect();
        for (_, machine, choice) in &machines {
            let Some(MachineChoice { subnet: Some(subnet), zone, .. }) = choice else { continue };
            census.zones.extend(machine.zone().or(zone.as_deref()).map(|zone| (subnet.as_str(), zone)));
        }
        census.zones.extend(zones.iter().map(|(subnet, zone)| (subnet.as_str(), zone.as_str())));
        for (node, machine, choice) in machines {
            if without.contains(node) || machine.stage == MachineStage::Leaving {
                continue;
            }
            let stays = machine.replace.is_none();
            let serves = machine.stage == MachineStage::InService;
            let is_on_demand = stays && choice.is_some_and(|choice| !choice.spot);
            census.on_demand += u32::from(is_on_demand);
            census.on_demand_serving += u32::from(is_on_demand && serves);
            let subnet = choice.and_then(|choice| choice.subnet.as_deref());
            if let Some(subnet) = subnet {
                *census.in_subnet.entry(subnet).or_default() += u32::from(stays);
            }
            let Some(zone) = census.zone_of_machine(machine) else { continue };
            *census.in_zone.entry(zone).or_default() += u32::from(stays);
            if serves {
                census.serving.push((node, zone));
            }
        }
        census
    }

    fn offer_for(&self, machine: &Machine) -> Option<Offer<'_>> {
        if let Some(profile) = self.profile_of(machine) {
            return Some(Offer {
                subnets: &profile.subnets,
                types: &profile.instance_types,
                is_pool: false,
                spot: profile.spot,
                on_demand_base: profile.options.on_demand_base,
                on_demand_fallback: profile.options.on_demand_fallback,
            });
        }
        Some(match &self.machine_profile_of(machine)?.supply {
            Supply::Pool { hosts, .. } => Offer { subnets: hosts, is_pool: true, ..Offer::default() },
            Supply::Scripts { zones, types, .. } => Offer { subnets: zones, types, ..Offer::default() },
        })
    }

    fn choice_of(&self, node: &Name) -> Option<&MachineChoice> {
        last_choice(self.machine(node)?)
    }

    /// Returns the `on_demand_base` of a machine's profile, or `None` if the machine is not known to be on demand.
    pub(super) fn on_demand_base(&self, machine: &Machine) -> Option<u32> {
        last_choice(machine).filter(|choice| !choice.spot)?;
        Some(self.profile_of(machine).map_or(0, |profile| profile.options.on_demand_base))
    }

    /// Chooses the subnet, type and market of the next launch request for a machine. `missed` says why the last request produced no
    /// machine.
    pub(crate) fn choose_next(
        &mut self,
        node: &Name,
        zones: &BTreeMap<String, String>,
        missed: Option<OrderMiss>,
    ) {
        let Some(machine) = self.machine(node) else { return };
        let cluster = machine.cluster.clone();
        let mut facts = self.machine_facts(node).map(|facts| (**facts).clone()).unwrap_or_default();
        let mut down = Vec::new();
        let mut choice = None;
        if let Some(offer) = self.offer_for(machine) {
            let census = self.census(&cluster, zones, std::slice::from_ref(node));
            match (missed, facts.choice.take()) {
                (Some(OrderMiss::Capacity), Some(last)) => {
                    let tried = facts.tried.entry((last.subnet, last.spot)).or_default();
                    *tried = tried.saturating_add(1);
                }
                (Some(OrderMiss::Zone), Some(MachineChoice { subnet: Some(last), .. })) => {
                    let in_zone = |subnet: &&String| census.zone_of(subnet) == census.zone_of(&last);
                    down = offer.subnets.iter().filter(in_zone).cloned().collect();
                    for subnet in &down {
                        facts
                            .tried
                            .extend([false, true].map(|spot| ((Some(subnet.clone()), spot), u32::MAX)));
                    }
                }
                _ => {}
            }
            choice = self.best_choice((node, &cluster), &offer, &census, &facts);
            if choice.is_none() {
                facts.tried.clear();
                facts.rounds = facts.rounds.saturating_add(1);
                choice = self.best_choice((node, &cluster), &offer, &census, &facts);
            }
        }
        facts.choice = Some(choice.unwrap_or_default());
        facts.registered.get_or_insert_default();
        facts.never_served = true;
        self.change_facts(node, |stored| *stored = facts);
        for subnet in down {
            self.avoid_subnet(&cluster, subnet, "EC2 keeps failing in its zone");
        }
    }

    /// Returns the best choice that was not tried in this round. It prefers, in this order, a subnet without recent failures, the cheaper
    /// market, the zone with the fewest machines, and the subnet with the fewest machines.
    fn best_choice(
        &self,
        (node, cluster): (&Name, &Name),
        offer: &Offer<'_>,
        census: &Census<'_>,
        facts: &MachineFacts,
    ) -> Option<MachineChoice> {
        let markets: &[bool] = if !offer.spot || census.on_demand < offer.on_demand_base {
            &[false]
        } else if offer.on_demand_fallback {
            &[true, false]
        } else {
            &[true]
        };
        let open =
            if offer.is_pool { self.hosts_for(offer.subnets, node) } else { offer.subnets.iter().collect() };
        let mut subnets: Vec<Option<&String>> = open.into_iter().map(Some).collect();
        if offer.subnets.is_empty() {
            subnets.push(None);
        }
        let avoided = self.avoided_subnets(cluster);
        let failing_zones = census.failing_zones(self);
        let mut best = None;
        for &spot in markets {
            for &subnet in &subnets {
                let tried = facts.tried.get(&(subnet.cloned(), spot)).copied().unwrap_or_default() as usize;
                if tried >= offer.types.len().max(1) {
                    continue;
                }
                let id = subnet.map_or("", String::as_str);
                let zone = census.zones.get(id).copied();
                let until = avoided.iter().find(|(avoided, _)| *avoided == id).map(|(_, until)| *until);
                let key = (
                    until.is_some() || failing_zones.contains(zone.unwrap_or(id)),
                    !spot,
                    census.in_zone.get(zone.unwrap_or(id)).copied().unwrap_or_default(),
                    census.in_subnet.get(id).copied().unwrap_or_default(),
                    until,
                );
                if best.as_ref().is_none_or(|(best, _)| key < *best) {
                    let choice = MachineChoice {
                        instance_type: offer.types.get(tried).cloned(),
                        subnet: subnet.cloned(),
                        zone: zone.map(|zone| shorten(zone, Machine::TEXT_BYTES_MAX)),
                        spot,
                    };
                    best = Some((key, choice));
                }
            }
        }
        best.map(|(_, choice)| choice)
    }

    /// Called when a new machine has not come into service. If its profile has other subnets, the next machines avoid this one.
    pub(crate) fn subnet_failed(&mut self, node: &Name, machine: &Machine) {
        let has_others = self.offer_for(machine).is_some_and(|offer| offer.subnets.len() > 1);
        if let Some(subnet) = self.choice_of(node).and_then(|choice| choice.subnet.clone())
            && has_others
        {
            self.avoid_subnet(&machine.cluster, subnet, &format!("`{node}` has failed there"));
        }
    }

    fn avoid_subnet(&mut self, cluster: &Name, subnet: String, why: &str) {
        let now = self.globals.clock.elapsed;
        let next_try = self.scaling.clusters.get(cluster).map_or(now, |row| row.not_before.max(now));
        let mut all = self.scaling.failed_subnets.get(cluster).map(|all| (**all).clone()).unwrap_or_default();
        all.retain(|_, failed| failed.avoided_until + FORGOTTEN_AFTER > now);
        if all.len() >= MachineFacts::LIST_MAX {
            all.pop_first();
        }
        let fact = NewFact::new(FactType::SubnetAvoided)
            .cluster(cluster)
            .with(FactDetail::Subnet(subnet.clone()))
            .reason(why);
        let failed = all.entry(subnet).or_default();
        let is_news = failed.avoided_until <= now;
        failed.failures = failed.failures.saturating_add(u32::from(is_news));
        failed.avoided_until = next_try + backoff::pause(failed.failures, AVOIDED, AVOIDED_MAX);
        self.scaling.failed_subnets.insert(cluster.clone(), all);
        if is_news {
            self.record(Actor::System, fact);
        }
    }

    /// Forgets the failures of a subnet, because a new machine in it has come into service.
    pub(crate) fn subnet_works(&mut self, node: &Name, cluster: &Name) {
        let Some(subnet) = self.choice_of(node).and_then(|choice| choice.subnet.clone()) else { return };
        if self.scaling.failed_subnets.get(cluster).is_some_and(|all| all.contains_key(&subnet))
            && let Some(all) = self.scaling.failed_subnets.get_mut(cluster)
        {
            all.remove(&subnet);
        }
    }
}
