//! Tracks which control plane owns each machine. Providers mark each machine with the id of the control plane that launched it.
//!
//! A restored control plane has a new id, and the original may still be running. So the machines in a backup are *disowned*: their hosts
//! stay as if people had added them. Only a person can know that the original is gone, and let this control plane *reclaim* the machines.
//! From then on it also uses the original's id, so no machine has to be marked again, and the permissions at the provider still apply.

pub(crate) mod addresses;
mod differences;
mod first_verdicts;
pub(crate) mod inquiries;
mod restore_verdict;
#[cfg(test)]
mod waits_test;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use self::addresses::has_listed_address;
pub use self::differences::{UNKNOWN_RUN, dismissed_instances, is_name_used, known_machines};
use self::inquiries::Inquiries;
pub use self::inquiries::{
    Inquiry, Wait, asks_about_others, await_providers, awaits_provider, ends_wait, inquired_owners,
    inquiries, unconfirmed_clusters, unconfirmed_pool_hosts, wait_of,
};
pub(crate) use self::inquiries::{confirm_hosts, go_on, note_judged};
pub(crate) use self::restore_verdict::restore_verdict_of;
use super::tables::MachineRow;
use crate::history::NewFact;
use crate::{Notice, State};
use rscaler_command::{Outcome, Reply};
use rscaler_model::{
    Application, Elapsed, FactType, Kind, Machine, MachineFacts, MachineStage, Name, Origin, Registration,
    ReplaceReason, level, stored,
};

/// At most this many ids of earlier control planes are remembered, because a profile's `list` has to run once for each.
const OWNERS_MAX: usize = 8;

/// The ids of the control planes from which this one descends, each list with the latest first.
#[stored(fields = 3)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Owners {
    pub(crate) disowned: Vec<String>,
    pub(crate) reclaimed: Vec<String>,
    /// Whether this control plane had ordered machines under its own id before it reclaimed other machines.
    pub(crate) has_own_machines: bool,
    #[since(level::PLANS)]
    pub(crate) inquiries: Inquiries,
}

/// A machine as the backup had it.
#[stored(fields = 2)]
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Disowned {
    /// The uid of the machine's host, which distinguishes it from a later host with the same name.
    pub(crate) node_uid: u64,
    pub(crate) row: MachineRow,
}

impl State {
    /// The ids with which the machines of this control plane are marked, if its own id is `own`. New machines get the first.
    pub fn machine_owners(&self, own: &str) -> Vec<String> {
        let Owners { mut reclaimed, has_own_machines, .. } = self.owners();
        if reclaimed.is_empty() || has_own_machines {
            reclaimed.push(own.to_string());
        }
        reclaimed
    }

    /// The ids of the control planes whose machines this one may reclaim.
    pub fn disowned_owners(&self) -> Vec<String> {
        self.owners().disowned
    }

    /// The machines that this control plane may reclaim, by the names of their nodes.
    pub fn disowned_machines(&self) -> impl Iterator<Item = (&Name, &Arc<Machine>)> {
        self.scaling.disowned.iter().filter_map(|(node, _)| Some((node, self.disowned_machine(node)?)))
    }

    /// The hosts of a cluster that have a disowned machine.
    pub fn disowned_nodes_of(&self, cluster: &Name) -> Vec<&Name> {
        self.disowned_machines()
            .filter(|(_, machine)| machine.cluster == *cluster)
            .map(|(node, _)| node)
            .collect()
    }

    /// The disowned machine of a host. Returns `None` if the machines were given up, if a person has deleted or moved the host since the
    /// restore, or if the profile that is needed to delete the machine is gone.
    pub fn disowned_machine(&self, node: &Name) -> Option<&Arc<Machine>> {
        if inquiries::has_abandoned(self) { None } else { self.backed_up_machine(node) }
    }

    /// Like [`State::disowned_machine`], even if the machine was given up.
    fn backed_up_machine(&self, node: &Name) -> Option<&Arc<Machine>> {
        let disowned = self.scaling.disowned.get(node)?;
        let machine = &disowned.row.machine;
        let is_same = self.object(Kind::Node, node)?.meta.uid == disowned.node_uid
            && self.node(node)?.cluster == machine.cluster
            && self.machine(node).is_none();
        let has_profile =
            machine.source.profile().is_none_or(|(kind, name)| self.object(kind, name).is_some());
        (is_same && has_profile).then_some(machine)
    }

    fn owners(&self) -> Owners {
        self.scaling.owners.get(&()).map(|row| Owners::clone(row)).unwrap_or_default()
    }

    /// Lets a restored state remember the machines of the control plane with the id `original`, which has made the backup. This
    /// comes before [`State::refound`].
    pub fn remember_original(&mut self, original: &str) {
        let has_profile = [Kind::Ec2Profile, Kind::MachineProfile]
            .iter()
            .any(|kind| self.objects_of(*kind).next().is_some());
        if !has_profile && self.scaling.machines.is_empty() {
            return;
        }
        // An older peer could not read these rows, so it must not join.
        self.remember_level(level::BELONGINGS);
        inquiries::drop_abandoned(self);
        let mut disowned = self.machine_owners(original);
        disowned.extend(self.owners().disowned);
        disowned.truncate(OWNERS_MAX);
        self.scaling.owners.insert((), Owners { disowned, ..Owners::default() });
        // A machine without a node was still being ordered. If it exists, the sweep finds it once its owner is reclaimed.
        let with_node = self.machines().filter_map(|(node, machine)| {
            let row = MachineRow {
                machine: Arc::clone(machine),
                facts: machine.facts.clone(),
                application: machine.application,
            };
            Some((node.clone(), Disowned { node_uid: self.object(Kind::Node, node)?.meta.uid, row }))
        });
        for (node, disowned) in with_node.collect::<Vec<_>>() {
            self.scaling.disowned.insert(node, disowned);
        }
    }

    /// Forgets all machines but keeps their hosts, as if people had added them.
    pub(crate) fn disown_machines(&mut self) {
        for node in self.machines().map(|(node, _)| node.clone()).collect::<Vec<_>>() {
            self.put_machine(&node, None);
        }
        if let Some(owners) = self.scaling.owners.get_mut(&()) {
            owners.reclaimed.clear();
        }
    }

    /// Reclaims the disowned machines. With `forget`, gives them up permanently instead.
    pub(crate) fn reclaim_machines(&mut self, origin: &Origin, forget: bool) -> Outcome {
        let Owners { disowned, .. } = self.owners();
        if disowned.is_empty() {
            return Ok(Reply::Done);
        }
        if forget {
            inquiries::give_up(self);
        } else {
            inquiries::ask_again(self);
        }
        let mut owners = Owners { inquiries: self.owners().inquiries, ..Owners::default() };
        if !forget {
            owners.reclaimed = disowned;
            owners.has_own_machines = !self.scaling.machines.is_empty();
        }
        self.scaling.owners.insert((), owners);
        let is_asking = !inquiries(self).is_empty();
        for node in self.scaling.disowned.iter().map(|(node, _)| node.clone()).collect::<Vec<_>>() {
            let is_valid = self.disowned_machine(&node).is_some();
            // The comparison with its provider still needs the row.
            if !is_valid && is_asking {
                continue;
            }
            let Some(disowned) = self.scaling.disowned.remove(&node) else { continue };
            if !is_valid {
                continue;
            }
            if !forget {
                self.reclaim(&node, &disowned.row);
            }
            self.notify(Notice::Scaling(disowned.row.machine.cluster.clone()));
        }
        let first = self.peers().next().map(|(peer, _)| peer);
        if let Some(first) = first {
            let kind = if forget { FactType::MachinesAbandoned } else { FactType::MachinesReclaimed };
            self.record(origin.clone(), NewFact::new(kind).peer(first));
        }
        Ok(Reply::Done)
    }

    /// Makes a disowned machine one of this control plane. Its health and its run are reset, because those in the backup are outdated.
    fn reclaim(&mut self, node: &Name, row: &MachineRow) {
        let old = &row.machine;
        let application = Application {
            serves_after: row.application.serves_after,
            release: self.last_release_on(node, &old.cluster, row.application.release),
            is_proven: row.application.is_proven,
            ..Application::default()
        };
        // A machine that was being set up or removed is in an unknown state now, so it is marked for replacement. It has served as a host,
        // so it stays until its replacement serves.
        let is_unfinished = old.stage != MachineStage::InService;
        let machine = Machine {
            stage: MachineStage::InService,
            run: None,
            failures: 0,
            not_before: Elapsed(0),
            unreachable: None,
            unreached_by: Default::default(),
            impaired: false,
            replace: is_unfinished.then_some(ReplaceReason::Requested),
            facts: None,
            application,
            ..Machine::clone(old)
        };
        self.balancing.change_host(node, |host| host.application = Application::default());
        self.put_machine(node, Some(machine));
        if let Some(facts) = &row.facts {
            let facts = MachineFacts {
                waiting: None,
                unhealthy: false,
                never_served: false,
                is_kept: false,
                ..MachineFacts::clone(facts)
            };
            self.store_facts(node, Arc::new(facts));
        }
    }

    /// Returns the release number up to which a host is up to date, given that it was up to date until `known` at the time of the backup.
    fn last_release_on(&self, node: &Name, cluster: &Name, known: u64) -> u64 {
        let later = self.releases_of(cluster).iter().filter(|release| release.number > known);
        later
            .take_while(|release| self.has_whole(node, release))
            .last()
            .map_or(known, |release| release.number)
    }

    /// Where a machine of a restored backup is registered, until it is reclaimed.
    pub(crate) fn disowned_registrations<'a>(&'a self, node: &Name) -> Option<&'a Vec<Registration>> {
        if !crate::balancing::versioned::reads_targets(self) || self.disowned_machine(node).is_none() {
            return None;
        }
        self.scaling.disowned.get(node)?.row.facts.as_ref()?.registered.as_ref()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use crate::scaling::application_test::{cluster_of, only, start_release, work};
    use crate::scaling::scaling_test::{nodes, open, set_desired};
    use crate::testing::*;
    use rscaler_command::{Command, EndingResult, RenewalChange};
    use rscaler_model::Kind;

    /// What a restore does to the machines of the control plane with this id.
    fn restore(driver: &mut Driver, original: &str) {
        driver.change_outside_log(|state| {
            state.remember_original(original);
            state.disown_machines();
        });
    }

    fn reclaim(driver: &mut Driver, forget: bool) {
        driver.apply(Command::ReclaimMachines { forget }).unwrap();
    }

    fn disowned(driver: &Driver) -> Vec<String> {
        driver.state.disowned_machines().map(|(node, _)| node.to_string()).collect()
    }

    #[test]
    fn a_restored_cluster_shrinks_only_once_a_person_has_reclaimed_its_machines() {
        let mut driver = cluster_of(2, |_| ());
        start_release(&mut driver, "1");
        work(&mut driver, "nothing");
        restore(&mut driver, "old");
        start_release(&mut driver, "2");
        set_desired(&mut driver, 1);
        assert_eq!(only(&work(&mut driver, "nothing"), "delete"), [""; 0]);
        assert_eq!(disowned(&driver), ["web-1", "web-2"]);
        assert_eq!(driver.state.machine_owners("new"), ["new"]);
        let renew = Command::Renew { cluster: name("web"), change: RenewalChange::Start { batch: 1 } };
        for replace in [renew, Command::ReplaceNode(name("web-1"))] {
            assert!(driver.apply(replace).unwrap_err().message.contains("rscaler machines reclaim"));
        }

        reclaim(&mut driver, false);
        let done = work(&mut driver, "nothing");
        assert_eq!(only(&done, "delete"), ["web-1: delete the node and its machine"]);
        assert_eq!(only(&done, "install"), [""; 0], "they have got the last release meanwhile");
        assert_eq!((nodes(&driver), disowned(&driver)), (vec!["web-2".to_string()], Vec::new()));
        assert_eq!(driver.state.machine_owners("new"), ["old"]);
    }

    #[test]
    fn machines_of_several_restores_keep_their_owners() {
        let mut driver = cluster_of(1, |_| ());
        for (original, machines) in [("first", 2), ("second", 3)] {
            restore(&mut driver, original);
            set_desired(&mut driver, machines);
            work(&mut driver, "nothing");
        }
        reclaim(&mut driver, false);
        assert_eq!(driver.state.machines().count(), 3);
        assert_eq!(driver.state.machine_owners("third"), ["second", "first", "third"]);

        restore(&mut driver, "third");
        assert_eq!(driver.state.machine_owners("copy"), ["copy"], "a copy inherits no claim");
        reclaim(&mut driver, true);
        reclaim(&mut driver, false);
        assert_eq!(
            (driver.state.machines().count(), nodes(&driver).len(), disowned(&driver).len()),
            (0, 3, 0)
        );
        assert_eq!(driver.state.machine_owners("copy"), ["copy"]);
    }

    #[test]
    fn a_new_node_with_an_old_name_gets_no_machine() {
        let mut driver = cluster_of(2, |_| ());
        restore(&mut driver, "old");
        driver.try_delete(Kind::Node, "web-1").unwrap();
        driver.put("web-1", node("web"));
        reclaim(&mut driver, false);
        assert_eq!(Vec::from_iter(driver.state.machines().map(|(node, _)| node.as_str())), ["web-2"]);
    }

    #[test]
    fn a_machine_that_was_being_set_up_stays_until_another_one_serves() {
        let mut driver = cluster_of(0, |_| ());
        start_release(&mut driver, "1");
        set_desired(&mut driver, 1);
        work(&mut driver, "install");
        restore(&mut driver, "old");
        for run in driver.state.runs.open().clone() {
            driver.apply(Command::CancelRun(run)).unwrap();
        }
        for (task, ..) in open(&driver) {
            driver.finish(task, EndingResult::Cancelled);
        }
        reclaim(&mut driver, false);
        let done = work(&mut driver, "nothing");
        let position = |words: &str| done.iter().position(|line| line.contains(words)).unwrap();
        assert!(position("web-2: put the node into service") < position("web-1: delete"), "{done:?}");
    }
}
