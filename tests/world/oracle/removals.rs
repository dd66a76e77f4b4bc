//! A working machine goes only if enough others work, and only once it has neither requests nor jobs.

use super::{BACK_OFF_WINDOW, BACKED_OFF_AT, Oracle, REACTION, Rule, Verdict, Violation};
use crate::site::{CAPACITY_MIN, Machine, Reading, Site};

impl Oracle {
    /// The choice is judged when the removal begins, because the site may change while the machine drains.
    pub(super) fn judge_removal(&self, site: &Site, machine: &Machine) -> Verdict {
        let address = &machine.address;
        let history = self.history_of(address);
        let is_only_overloaded = history.was_ever_good && site.now < machine.overloaded_until;
        let is_shown_to_work = history.good_in_row >= 2 || is_only_overloaded;
        if !(machine.works() && machine.is_set_up && is_shown_to_work) {
            return Ok(());
        }
        // A machine that has just vanished still counts, because rscaler can't know that yet.
        let others =
            self.present_at.iter().filter(|(_, at)| site.now < *at + REACTION).map(|(other, _)| other);
        let (broken, working): (Vec<_>, Vec<_>) =
            others.partition(|other| self.is_evidently_broken(site, other));
        let needed = self.needed.iter().copied().min().unwrap_or(0);
        if working.len() < needed {
            let detail = format!(
                "{address} works, and {needed} are needed. That leaves {working:?}, and the broken {broken:?}"
            );
            return Err(Violation::new(Rule::KeepsNeededMachines, detail));
        }
        Ok(())
    }

    pub(super) fn judge_churn(&mut self, site: &Site) -> Verdict {
        if site.load > self.setup.max * CAPACITY_MIN {
            self.peak_removals.push(site.now);
        }
        let count = self.peak_removals.iter().filter(|at| site.now < *at + BACK_OFF_WINDOW).count();
        if site.now >= BACKED_OFF_AT && count > self.setup.max as usize {
            let detail = format!("{count} machines were removed in {BACK_OFF_WINDOW} s of a peak");
            return Err(Violation::new(Rule::BacksOff, detail));
        }
        Ok(())
    }

    pub(super) fn judge_deletion(&self, site: &Site, machine: &Machine) -> Verdict {
        let address = &machine.address;
        if !machine.is_leaving {
            self.judge_removal(site, machine)?;
        }
        if site.is_listed(address) && site.read(address) != Reading::Unreachable {
            return Err(Violation::new(
                Rule::DrainsFirst,
                format!("{address} is deleted while it is listed"),
            ));
        }
        if site.now < machine.busy_until {
            return Err(Violation::new(Rule::DrainsFirst, format!("{address} is deleted while it is busy")));
        }
        Ok(())
    }
}
