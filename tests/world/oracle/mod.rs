//! Judges what rscaler does to the site. It reads the site and people's orders, and never the control plane's state.
//!
//! rscaler can't know of a fault before readings show it. So the oracle counts the readings that were delivered, and holds
//! against rscaler only what they have shown for long enough.

mod lists;
mod removals;
pub(crate) mod settling;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;

use crate::Seconds;
use crate::people::Orders;
use crate::plane::INTERVAL;
use crate::scenario::{APP_OR_READING_IS_DOWN, Setup};
use crate::site::{Address, CAPACITY_MIN, Machine, Reading, Site};

/// The time that rscaler gets to react: `unhealthy_for`, a few late plans, and two slow runs of a balancer.
const REACTION: Seconds = 40;
pub(crate) const REACTION_READINGS: u32 = REACTION / INTERVAL;
/// By this time, the load of every scenario has long been steady.
const BACKED_OFF_AT: Seconds = 1500;
const BACK_OFF_WINDOW: Seconds = 600;

/// A change that rscaler makes to the site.
pub(crate) enum Act {
    List {
        balancer: usize,
        list: BTreeSet<Address>,
    },
    /// A rollback need not wait for the drain of the last serving host, nor a rollback script for a balancer that fails.
    Install {
        address: Address,
        version: u32,
        is_urgent: bool,
    },
    BeginRemoval(Address),
    Delete(Address),
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Rule {
    KeepsAWorkingHostListed,
    ListsNoBrokenHost,
    ListsNoCordonedHost,
    KeepsNeededHostsListed,
    BacksOff,
    KeepsNeededMachines,
    DrainsFirst,
    DoesNotOvershoot,
    DropsBadVersion,
    ShowsServedVersion,
    KeepsGroupSize,
    RespectsGroup,
    Settles,
}

#[derive(PartialEq, Debug)]
pub(crate) struct Violation {
    pub(crate) rule: Rule,
    detail: String,
}

pub(crate) type Verdict = Result<(), Violation>;

/// What the delivered readings of one address have shown.
#[derive(Clone, Copy, Default)]
struct ReadingHistory {
    good_in_row: u32,
    bad_in_row: u32,
    was_ever_good: bool,
    /// The last readings that have succeeded, and have shown errors while the host got no requests.
    idle_errors_in_row: u32,
    /// When the health check last returned the host.
    failed_at: Option<Seconds>,
}

pub(crate) struct Oracle {
    setup: Setup,
    history: BTreeMap<Address, ReadingHistory>,
    /// The last reading of each address that has reached rscaler since its last successful evaluation.
    unevaluated: BTreeMap<Address, Reading>,
    /// For each recent second, the load that the policy could measure. Requests to an empty list or a dead address reach no host.
    measurable: VecDeque<u32>,
    /// The load, without a rise that has not been measurable for long enough.
    known_load: u32,
    /// For each recent second, how many machines the load needed, within people's orders.
    needed: VecDeque<usize>,
    /// When an order or a removal last kept each machine out of service, by its instance id.
    excused_at: BTreeMap<String, Seconds>,
    /// The instances that lacked the last release at the last backup.
    outdated_in_backup: Vec<String>,
    /// When each machine was last in the batch of a job, by its instance id.
    in_batch_at: BTreeMap<String, Seconds>,
    /// When each machine was last in a batch as the only host that has ever been healthy and is not cordoned, by its instance id.
    alone_at: BTreeMap<String, Seconds>,
    /// The balancers that have had no list since the last restore.
    lists_before_restore: BTreeSet<Address>,
    /// When each address last had a machine that was set up and not being removed.
    present_at: BTreeMap<Address, Seconds>,
    /// The times at which a balancer has lost an overloaded host.
    overloaded_drops: Vec<Seconds>,
    /// The times at which a removal has begun although the load was too high for `max` weak machines.
    peak_removals: Vec<Seconds>,
}

impl Oracle {
    pub(crate) fn new(setup: Setup) -> Oracle {
        Oracle {
            setup,
            history: BTreeMap::new(),
            unevaluated: BTreeMap::new(),
            measurable: VecDeque::new(),
            known_load: 0,
            needed: VecDeque::new(),
            excused_at: BTreeMap::new(),
            outdated_in_backup: Vec::new(),
            in_batch_at: BTreeMap::new(),
            alone_at: BTreeMap::new(),
            lists_before_restore: BTreeSet::new(),
            present_at: BTreeMap::new(),
            overloaded_drops: Vec::new(),
            peak_removals: Vec::new(),
        }
    }

    pub(crate) fn judge(&mut self, site: &Site, orders: &Orders, act: &Act) -> Verdict {
        match act {
            Act::List { balancer, list } => self.judge_list(site, orders, &site.balancers[*balancer], list),
            Act::Install { is_urgent: true, .. } => Ok(()),
            Act::Install { address, .. } => self.judge_installation(site, address),
            Act::BeginRemoval(address) => {
                self.present_at.remove(address);
                self.judge_churn(site)?;
                self.judge_removal(site, site.machine(address).unwrap())
            }
            Act::Delete(address) => {
                self.present_at.remove(address);
                let verdict = self.judge_deletion(site, site.machine(address).unwrap());
                self.unevaluated.remove(address);
                self.history.insert(
                    address.clone(),
                    ReadingHistory { bad_in_row: REACTION_READINGS, ..ReadingHistory::default() },
                );
                verdict
            }
        }
    }

    /// Called each second.
    pub(crate) fn watch(&mut self, site: &Site, orders: &Orders) {
        let on_hosts = site.machines.iter().map(|machine| machine.requests).sum::<f64>().round() as u32;
        let measurable = if self.setup.scales_by_total { site.load } else { on_hosts };
        self.measurable.push_front(measurable);
        self.measurable.truncate(REACTION as usize);
        self.known_load = self.known_load.max(*self.measurable.iter().min().unwrap()).min(site.load);
        self.needed.push_front(orders.size_for(self.known_load.max(measurable).div_ceil(CAPACITY_MIN)));
        self.needed.truncate((REACTION * self.setup.slowness) as usize);
        self.in_batch_at.extend(orders.batch.iter().map(|instance| (instance.clone(), site.now)));
        let hosts = site.machines.iter().filter(|machine| {
            self.has_ever_passed(machine)
                && machine.is_set_up
                && !machine.is_leaving
                && !orders.cordons.contains_key(&machine.instance)
        });
        if hosts.count() == 1 {
            self.alone_at.extend(orders.batch.iter().map(|instance| (instance.clone(), site.now)));
        }
        for machine in &site.machines {
            let is_present = machine.is_set_up && !machine.is_leaving && machine.switched_off_at.is_none();
            let has_other_version =
                machine.version != orders.accepted_version || orders.stranded.contains(&machine.instance);
            if !is_present || has_other_version || orders.cordons.contains_key(&machine.instance) {
                self.excused_at.insert(machine.instance.clone(), site.now);
            }
            if is_present {
                self.present_at.insert(machine.address.clone(), site.now);
            }
        }
    }

    pub(crate) fn note_readings(&mut self, delivered: Vec<(Address, Reading)>) {
        self.unevaluated.extend(delivered);
    }

    /// An evaluation also sees the readings that came before a failed one, unless newer ones have replaced them.
    pub(crate) fn note_evaluation(&mut self, site: &Site) {
        for (address, reading) in std::mem::take(&mut self.unevaluated) {
            self.add_to_history(site, address, reading);
        }
    }

    fn add_to_history(&mut self, site: &Site, address: Address, reading: Reading) {
        let has_idle_errors = reading == Reading::Unhealthy && !site.is_listed(&address);
        let history = self.history.entry(address).or_default();
        if reading == Reading::Healthy || reading == Reading::Unhealthy && self.setup.health_check.is_none() {
            *history = ReadingHistory {
                good_in_row: history.good_in_row + 1,
                was_ever_good: true,
                failed_at: history.failed_at,
                ..ReadingHistory::default()
            };
        } else {
            if reading == Reading::Unhealthy || self.setup.health_check == Some(APP_OR_READING_IS_DOWN) {
                history.failed_at = Some(site.now);
            }
            history.good_in_row = 0;
            history.bad_in_row += 1;
            history.idle_errors_in_row = if has_idle_errors { history.idle_errors_in_row + 1 } else { 0 };
        }
    }

    /// A pool gives the same address to a new machine.
    pub(crate) fn note_launch(&mut self, address: &str) {
        self.history.remove(address);
    }

    pub(crate) fn note_backup(&mut self, site: &Site, orders: &Orders) {
        let outdated = site
            .machines
            .iter()
            .filter(|machine| machine.is_set_up && machine.version != orders.accepted_version);
        self.outdated_in_backup = outdated.map(|machine| machine.instance.clone()).collect();
    }

    /// The installations and readings since the backup are lost. Only a health check orders rscaler to wait for new readings.
    pub(crate) fn note_restore(&mut self, site: &Site) {
        self.lists_before_restore.extend(site.balancers.iter().map(|balancer| balancer.address.clone()));
        self.excused_at.extend(self.outdated_in_backup.drain(..).map(|instance| (instance, site.now)));
        if self.setup.health_check.is_some() {
            return;
        }
        for machine in &site.machines {
            self.history.entry(machine.address.clone()).and_modify(|history| history.bad_in_row = 0);
        }
    }

    /// Whether a machine has had a healthy reading at any of its addresses.
    pub(crate) fn has_ever_passed(&self, machine: &Machine) -> bool {
        machine.former_addresses.iter().chain([&machine.address]).any(|address| self.was_ever_good(address))
    }

    fn was_ever_good(&self, address: &str) -> bool {
        self.history_of(address).was_ever_good
    }

    fn history_of(&self, address: &str) -> ReadingHistory {
        self.history.get(address).copied().unwrap_or_default()
    }

    /// Whether nothing serves at this address, and rscaler could know that.
    fn is_evidently_broken(&self, site: &Site, address: &str) -> bool {
        let history = self.history_of(address);
        let is_untried = !history.was_ever_good && self.setup.health_check.is_some();
        let readings = if is_untried { 2 } else { REACTION_READINGS };
        history.bad_in_row >= readings && !site.machine(address).is_some_and(Machine::works)
    }

    /// Whether the machine works, and no recent order or removal keeps it out of service.
    fn is_available(&self, site: &Site, machine: &Machine) -> bool {
        let is_excused = self.excused_at.get(&machine.instance).is_some_and(|at| site.now < at + REACTION);
        machine.works() && !machine.is_leaving && !is_excused
    }

    fn was_in_batch(&self, site: &Site, machine: &Machine) -> bool {
        self.in_batch_at.get(&machine.instance).is_some_and(|at| site.now < at + REACTION)
    }
}

impl Violation {
    pub(crate) fn new(rule: Rule, detail: String) -> Violation {
        Violation { rule, detail }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} is violated: {}", self.rule, self.detail)
    }
}

impl fmt::Display for Act {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Act::List { balancer, list } => {
                write!(
                    f,
                    "gives lb{balancer} [{}]",
                    Vec::from_iter(list.iter().map(String::as_str)).join(" ")
                )
            }
            Act::Install { address, version, .. } => write!(f, "installs version {version} on {address}"),
            Act::BeginRemoval(address) => write!(f, "begins to remove {address}"),
            Act::Delete(address) => write!(f, "deletes {address}"),
        }
    }
}
