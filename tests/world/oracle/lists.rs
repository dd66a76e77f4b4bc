//! A new list must not cost requests that the working hosts could have served.

use std::collections::BTreeSet;

use super::{BACK_OFF_WINDOW, BACKED_OFF_AT, Oracle, REACTION, REACTION_READINGS, Rule, Verdict, Violation};
use crate::people::Orders;
use crate::site::{Address, Balancer, Machine, Site};

impl Oracle {
    pub(super) fn judge_list(
        &mut self,
        site: &Site,
        orders: &Orders,
        balancer: &Balancer,
        list: &BTreeSet<Address>,
    ) -> Verdict {
        for added in list.difference(&balancer.list) {
            self.judge_addition(site, orders, balancer, list, added)?;
        }
        self.lists_before_restore.remove(&balancer.address);
        for dropped in balancer.list.difference(list).filter_map(|address| site.machine(address)) {
            self.judge_drop(site, list, dropped)?;
            if is_recently_overloaded(site, dropped) {
                self.overloaded_drops.push(site.now);
                self.judge_back_off(site)?;
            }
        }
        if self.setup.size_limit.is_some_and(|limit| list.len() > limit) {
            return Err(Violation::new(
                Rule::DoesNotOvershoot,
                format!("no load has needed {} hosts", list.len()),
            ));
        }
        Ok(())
    }

    fn judge_addition(
        &self,
        site: &Site,
        orders: &Orders,
        balancer: &Balancer,
        new: &BTreeSet<Address>,
        added: &Address,
    ) -> Verdict {
        let cordon = site.machine(added).and_then(|machine| orders.cordons.get(&machine.instance));
        if cordon.is_some_and(|time| time.start + REACTION <= site.now) {
            return Err(Violation::new(Rule::ListsNoCordonedHost, format!("{added} is cordoned")));
        }
        let history = self.history_of(added);
        let has_passed =
            history.was_ever_good || site.machine(added).is_some_and(|machine| self.has_ever_passed(machine));
        let is_known_to_fail = !has_passed || history.idle_errors_in_row >= REACTION_READINGS;
        if !is_known_to_fail || !self.is_evidently_broken(site, added) {
            return Ok(());
        }
        // A restored control plane does not know which hosts get requests, so it can't tell a broken host from an overloaded one.
        if self.lists_before_restore.contains(&balancer.address)
            && site.machines.iter().any(|machine| machine.works() && is_recently_overloaded(site, machine))
        {
            return Ok(());
        }
        let old = &balancer.list;
        let mut better: BTreeSet<Address> = old.union(new).cloned().collect();
        better.retain(|address| {
            site.machine(address)
                .is_some_and(|machine| self.is_available(site, machine) && !self.was_in_batch(site, machine))
        });
        let served = site.served_by(new);
        let possible = site.served_by(&better).min(site.served_by(old));
        if served < possible {
            let detail = format!("{added} is broken, so {served} requests succeed instead of {possible}");
            return Err(Violation::new(Rule::ListsNoBrokenHost, detail));
        }
        Ok(())
    }

    fn judge_drop(&self, site: &Site, list: &BTreeSet<Address>, dropped: &Machine) -> Verdict {
        let address = &dropped.address;
        let mut better = list.clone();
        better.insert(address.clone());
        let served = site.served_by(list);
        let possible = site.served_by(&better);
        if served >= possible || !self.is_available(site, dropped) {
            return Ok(());
        }
        let may_be_drained = self.is_only_host(site, dropped) || self.is_failing_in_batch(site, dropped);
        if list.iter().all(|other| self.is_evidently_broken(site, other)) && !may_be_drained {
            let detail = format!("{address} works, and leaves only {list:?}");
            return Err(Violation::new(Rule::KeepsAWorkingHostListed, detail));
        }
        if self.history_of(address).good_in_row >= REACTION_READINGS && !self.was_in_batch(site, dropped) {
            let detail = format!("without {address}, {served} requests succeed instead of {possible}");
            return Err(Violation::new(Rule::KeepsNeededHostsListed, detail));
        }
        Ok(())
    }

    /// Whether a job has drained a machine while the cluster had no other, apart from cordoned ones.
    fn is_only_host(&self, site: &Site, machine: &Machine) -> bool {
        self.alone_at.get(&machine.instance).is_some_and(|at| site.now < at + REACTION)
    }

    /// Whether a job has drained a machine that has just failed the health check. Such a drain never waits, because the job may be the fix.
    fn is_failing_in_batch(&self, site: &Site, machine: &Machine) -> bool {
        let failed_at = self.history_of(&machine.address).failed_at;
        self.was_in_batch(site, machine) && failed_at.is_some_and(|at| site.now < at + REACTION)
    }

    fn judge_back_off(&self, site: &Site) -> Verdict {
        let recent = self.overloaded_drops.iter().filter(|at| site.now < *at + BACK_OFF_WINDOW).count();
        let drops = recent / site.balancers.len();
        if site.now >= BACKED_OFF_AT && drops > 2 * self.setup.max as usize {
            let detail = format!("overloaded hosts have left {drops} times in {BACK_OFF_WINDOW} s");
            return Err(Violation::new(Rule::BacksOff, detail));
        }
        Ok(())
    }

    /// An installation restarts the application. Without `drain`, people have accepted that.
    pub(super) fn judge_installation(&self, site: &Site, address: &str) -> Verdict {
        let serves = site.is_listed(address) && site.machine(address).is_some_and(Machine::works);
        if self.setup.drains_releases && serves {
            return Err(Violation::new(Rule::DrainsFirst, format!("{address} restarts while it is listed")));
        }
        Ok(())
    }
}

fn is_recently_overloaded(site: &Site, machine: &Machine) -> bool {
    machine.overloaded_until > 0 && site.now < machine.overloaded_until + REACTION
}
