//! Deletes what is left of deleted nodes and counters: the results of their checks. Their samples stay until retention ends
//! (for nodes, see `former_nodes`), unless they were deleted while some peer was too old for that.
//!
//! This can be a hundred times as much as the objects themselves, and more than one entry may delete. So the entry that
//! deletes objects deletes a part of it, and later ticks delete the rest. Until that is done, no object may be created with
//! the same name, because it would inherit the old data.

use serde::{Deserialize, Serialize};

use super::versioned;
use crate::State;
use crate::triggers::forget::FORGOTTEN_MAX;
use rscaler_command::{Rejection, RejectionKind};
use rscaler_model::{Kind, Name, SeriesId, stored};

/// One log entry does at most this much work here, measured in rows of checks. That takes about 5 ms.
const WORK_MAX: usize = if cfg!(test) { 64 } else { 4_096 };
/// Deleting a series costs as much as deleting this many checks.
const SERIES_COST: usize = 4;

/// The progress of deleting the remaining data of a deleted object.
#[stored(fields = 1)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct PendingDeletion {
    /// The next node whose check is deleted. A counter's checks are deleted node by node, in order.
    pub(crate) next_node: Option<Name>,
}

impl State {
    /// Notes that a node or counter was deleted, so that its data is deleted, too.
    pub(crate) fn leave_for_deletion(&mut self, kind: Kind, name: &Name) {
        self.objects.pending_deletions.insert((kind, name.clone()), PendingDeletion::default());
    }

    /// Deletes a part of the remaining data of deleted objects. The old tracking data of triggers is deleted first, because the triggers
    /// can't evaluate until it is gone.
    pub(crate) fn delete_some(&mut self) {
        // Delete nothing in an entry that has already changed many objects, so that it does not take too long.
        let mut left = if self.changes_made > WORK_MAX / 8 { 0 } else { WORK_MAX };
        left = left.saturating_sub(self.forget_some(left.min(FORGOTTEN_MAX)));
        while left > 0 {
            let first = self
                .objects
                .pending_deletions
                .iter()
                .next()
                .map(|(key, pending)| (key.clone(), (**pending).clone()));
            let Some(((kind, name), pending)) = first else { break };
            self.delete_some_of(kind, &name, pending, &mut left);
        }
    }

    /// Deletes what is left of an object, and subtracts the work from `left`. Stops when `left` is used up.
    fn delete_some_of(&mut self, kind: Kind, name: &Name, mut pending: PendingDeletion, left: &mut usize) {
        // Looking for rows costs something even if there are none.
        *left = left.saturating_sub(1);
        let checks: Vec<(Name, Name)> = match kind {
            Kind::Node => self.checks_at(name).take(*left).map(|(key, _)| key.clone()).collect(),
            _ => {
                let from = pending.next_node.clone().unwrap_or_else(Name::first);
                let nodes = self
                    .objects
                    .by_name
                    .range((Kind::Node, from)..)
                    .take_while(|((k, _), _)| *k == Kind::Node);
                nodes.take(*left).map(|((_, node), _)| (node.clone(), name.clone())).collect()
            }
        };
        for key in &checks {
            self.samples.forget_check(key);
        }
        *left -= checks.len();
        if *left > 0 {
            let max = left.div_ceil(SERIES_COST);
            let series = versioned::delete_series(self, kind, name, max);
            *left = left.saturating_sub(series.len() * SERIES_COST);
            self.forget_readers(&series);
        }
        let key = (kind, name.clone());
        if *left > 0 {
            self.objects.pending_deletions.remove(&key);
        } else if kind != Kind::Node
            && let Some((node, _)) = checks.last()
        {
            // The next entry looks at this node again, which does no harm.
            pending.next_node = Some(node.clone());
            self.objects.pending_deletions.insert(key, pending);
        }
    }

    /// How much has to be deleted before an object of this name may be created, in the unit of [`WORK_MAX`].
    fn pending_deletion_of(&self, kind: Kind, name: &Name) -> usize {
        if self.objects.pending_deletions.is_empty()
            || !self.objects.pending_deletions.contains(&(kind, name.clone()))
        {
            return 0;
        }
        let checks: usize = match kind {
            Kind::Node => self.checks_at(name).count(),
            _ => self.objects.nodes.values().map(std::collections::BTreeSet::len).sum(),
        };
        checks + versioned::series_to_delete(self, kind, name) * SERIES_COST + 2
    }

    /// Checks that the names of new objects are free: nothing is left of deleted objects with these names, or so little that
    /// this entry can delete it.
    pub(crate) fn check_pending_deletions<'a>(
        &self,
        created: impl Iterator<Item = &'a (Kind, Name)>,
    ) -> Result<(), Rejection> {
        let mut work = 0;
        for (kind, name) in created {
            work += self.pending_deletion_of(*kind, name);
            if work > WORK_MAX {
                let kind = self.noun(*kind);
                let message = format!(
                    "{kind} `{name}` was deleted a moment ago, and what belonged to it is still being deleted: try again in some seconds"
                );
                return Err(Rejection::new(RejectionKind::TooMany, message));
            }
        }
        Ok(())
    }

    /// Deletes everything that is left of a deleted object, before a new one gets its name. [`State::check_pending_deletions`] has
    /// made sure that it is little.
    pub(crate) fn clear_name(&mut self, kind: Kind, name: &Name) {
        if !self.objects.pending_deletions.is_empty()
            && let Some(pending) =
                self.objects.pending_deletions.get(&(kind, name.clone())).map(|pending| (**pending).clone())
        {
            let mut all = usize::MAX;
            self.delete_some_of(kind, name, pending, &mut all);
        }
    }
}

/// Deletes up to `max` series of a deleted object. The series of a counter are kept for a new counter with the same name.
pub(super) fn delete_series(state: &mut State, kind: Kind, name: &Name, max: usize) -> Vec<SeriesId> {
    if kind == Kind::Node { state.series.remove_some_of_node(name.as_str(), max) } else { Vec::new() }
}

pub(super) fn series_to_delete(state: &State, kind: Kind, name: &Name) -> usize {
    if kind == Kind::Node { state.series.count_of_node(name.as_str()) } else { 0 }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testing::*;
    use rscaler_command::{CheckBatch, CheckReport, Command};
    use rscaler_model::level;

    const NODES: usize = 40;

    /// A fleet whose nodes have a series and a check each.
    fn begin(level: u16) -> (Driver, Vec<String>) {
        let mut driver = Driver::at_level(level, 1);
        let nodes: Vec<String> = (0..NODES).map(|number| format!("web{number:02}")).collect();
        driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
        let samples: Vec<_> = nodes.iter().map(|node| (node.as_str(), 0, 1.0)).collect();
        assert_eq!(driver.push(&samples) as usize, NODES);
        for node in &nodes {
            let node = name(node);
            let epoch = driver.state.assignment(&node).unwrap().epoch;
            let at = driver.state.clock().wall;
            let counter = name("load1");
            let report = CheckReport {
                counter,
                at,
                failure: None,
                failures: 0,
                output: None,
                facts: Default::default(),
            };
            driver.apply(Command::Checks(CheckBatch { node, epoch, reports: vec![report] })).unwrap();
        }
        (driver, nodes)
    }

    fn checks_seen(driver: &Driver) -> usize {
        let checks = driver.state.checks_after(None, None);
        checks.filter(|((node, counter), _)| driver.state.is_measured(node, counter)).count()
    }

    #[test]
    fn in_an_older_log_what_is_left_of_deleted_nodes_goes_in_parts_and_keeps_their_names_until_then() {
        let (mut driver, nodes) = begin(level::PAST - 1);
        let all =
            |change: &dyn Fn(&str) -> rscaler_command::Change| nodes.iter().map(|n| change(n)).collect();
        driver.configure(all(&|node| delete(Kind::Node, node))).unwrap();
        let series = |driver: &Driver| driver.state.series().status().series;
        assert_eq!(series(&driver), NODES, "the entry has done enough");
        assert_eq!(checks_seen(&driver), 0, "nobody sees the rest");
        driver.restart();

        let refused = driver.configure(all(&|node_name| put(node_name, node("web")))).unwrap_err();
        assert_eq!(refused.kind, RejectionKind::TooMany);
        assert!(refused.message.contains("still being deleted"), "{refused}");
        // For a single node so little is left that the same entry can delete it.
        driver.put("web39", node("web"));
        assert_eq!(driver.state.series().count_of_node("web39"), 0);
        assert_eq!(driver.push(&[("web39", 1, 2.0)]), 1);

        while driver.state.has_work_left() {
            driver.pass(100);
            driver.restart();
        }
        assert_eq!((series(&driver), driver.state.samples.checks().len()), (1, 0));
        driver.configure(all(&|node_name| put(node_name, node("web")))).unwrap();
    }

    #[test]
    fn in_an_older_log_a_counter_goes_from_all_nodes_and_leaves_nothing() {
        let (mut driver, _) = begin(level::SLIPS - 1);
        driver.try_delete(Kind::Counter, "load1").unwrap();
        assert_eq!(checks_seen(&driver), 0);
        while driver.state.has_work_left() {
            driver.pass(100);
            driver.restart();
        }
        assert_eq!((driver.state.series().status().series, driver.state.samples.checks().len()), (0, 0));
    }

    #[test]
    fn a_counter_that_comes_back_has_its_series_again() {
        let (mut driver, _) = begin(level::FEATURE_LEVEL);
        let series = driver.state.series().of_counter("load1");
        driver.try_delete(Kind::Counter, "load1").unwrap();
        driver.pass(20_000);
        driver.restart();
        assert_eq!(driver.state.samples.checks().len(), 0);
        driver.put("load1", counter(10));
        assert_eq!(driver.push(&[("web00", 20, 2.0)]), 1);
        assert_eq!((series.len(), driver.state.series().of_counter("load1")), (NODES, series));
    }

    #[test]
    fn the_series_of_a_deleted_counter_make_room_if_a_quota_is_full() {
        let (mut driver, _) = begin(level::FEATURE_LEVEL);
        let series = |driver: &Driver| driver.state.series().count_of_counter("load1");
        driver.state.series_mut().set_quotas(rscaler_series::Quotas { all: NODES, ..Default::default() });
        driver.pass(200_000);
        assert_eq!(series(&driver), NODES);
        driver.try_delete(Kind::Counter, "load1").unwrap();
        driver.pass(20_000);
        assert!((1..NODES).contains(&series(&driver)), "{}", series(&driver));
    }
}
