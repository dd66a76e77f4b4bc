//! Builds watches from rows, objects and series, and updates them when these change. See `triggers` for what watches do.
//!
//! A watch has every node of its cluster and every series of its counters. So if a node changes, it is updated in place. If
//! a trigger is new or changed, an entry may build only a part of its watch, and the next ticks continue. Before that,
//! everything that a changed trigger has tracked is deleted (see `forget`). While a trigger waits for any of this, its row
//! says so, and it evaluates nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Watching, versioned};
use crate::{State, may_have_cluster_series};
use rscaler_decide::watch::{Plan, Sample, TriggerEvent, Watch};
use rscaler_model::{
    CounterSource, Kind, Name, SeriesId, SeriesKey, Subject, Timestamp, Watched, cluster_place, stored,
};

/// One log entry adds at most this many nodes, series and subjects to watches. That takes about 10 ms.
const ROWS_MAX: usize = if cfg!(test) { 64 } else { 8_000 };
/// The interval of an unknown counter. Never used, since the counters of a trigger exist.
const INTERVAL_UNKNOWN: std::time::Duration = std::time::Duration::from_secs(10);

/// Where to continue with a watch that is built in parts.
#[stored(variants = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum NextPart {
    /// Continue with this node and its series.
    Node(Name),
    /// Continue with this subject. All nodes are in the watch already.
    Subject(Subject),
}

/// The subject that sorts before all others.
const FIRST_SUBJECT: Subject = Subject::Series { condition: 0, series: SeriesId(0) };

impl NextPart {
    fn is_after_node(&self, node: &Name) -> bool {
        match self {
            NextPart::Node(next) => node < next,
            NextPart::Subject(_) => true,
        }
    }

    fn is_after_subject(&self, subject: &Subject) -> bool {
        match self {
            NextPart::Node(_) => false,
            NextPart::Subject(next) => subject < next,
        }
    }
}

/// What watches have found in an entry, and which of them have changes to store.
#[derive(Default)]
struct WatchResults {
    events: Vec<(Name, TriggerEvent)>,
    changed: BTreeSet<Name>,
}

impl State {
    /// Updates watches after an entry has changed objects.
    pub(crate) fn settle_triggers(&mut self) {
        let mut found = WatchResults::default();
        self.settle_nodes(&mut found);
        for name in std::mem::take(&mut self.triggers.watching.stale) {
            let discarded = self.triggers.watching.watches.remove(&name);
            self.triggers.watching.discarded.extend(discarded);
            self.triggers.partly_watched.remove(&name);
            if self.triggers.watched.contains(&name) {
                self.triggers.watching.waiting.insert(name);
            } else {
                self.triggers.watching.waiting.remove(&name);
            }
        }
        self.make_watches(&mut found);
        self.carry_out(found.events);
        self.store_changes(found.changed);
        if std::mem::take(&mut self.triggers.watching.windows_changed) {
            self.triggers.watching.watches.values_mut().for_each(Watch::windows_changed);
        }
    }

    /// Updates changed nodes in their watches. If these are too many, the watches are built again.
    fn settle_nodes(&mut self, found: &mut WatchResults) {
        let nodes = std::mem::take(&mut self.triggers.watching.nodes);
        if nodes.is_empty() {
            return;
        }
        let mut clusters: BTreeMap<Name, usize> = BTreeMap::new();
        for (node, before) in &nodes {
            let after = self.node(node).map(|node| &node.cluster);
            for cluster in after.into_iter().chain(before.as_ref().filter(|before| after != Some(*before))) {
                match clusters.get_mut(cluster) {
                    Some(count) => *count += 1,
                    None => drop(clusters.insert(cluster.clone(), 1)),
                }
            }
        }
        let triggers_of = |cluster: &Name| self.objects.triggers_of().get(cluster).into_iter().flatten();
        let work: usize = clusters.iter().map(|(cluster, nodes)| nodes * triggers_of(cluster).count()).sum();
        if work > ROWS_MAX {
            let triggers = clusters.keys().flat_map(triggers_of).cloned().collect::<Vec<_>>();
            self.triggers.watching.stale.extend(triggers);
            return;
        }
        let mut watching = std::mem::take(&mut self.triggers.watching);
        for (node, before) in &nodes {
            let after = self.node(node).map(|node| &node.cluster);
            for cluster in after.into_iter().chain(before.as_ref().filter(|before| after != Some(*before))) {
                for name in self.objects.triggers_of().get(cluster).into_iter().flatten() {
                    // A watch that is built in parts gets its other nodes when their turn comes.
                    let is_built =
                        self.triggers.partly_watched.get(name).is_none_or(|next| next.is_after_node(node));
                    if is_built && let Some(watch) = watching.watches.get_mut(name) {
                        self.node_changed(watch, name, node, cluster, found);
                    }
                }
            }
        }
        watching.generation += 1;
        self.triggers.watching = watching;
    }

    fn node_changed(
        &self,
        watch: &mut Watch,
        trigger: &Name,
        node: &Name,
        cluster: &Name,
        found: &mut WatchResults,
    ) {
        let is_in_cluster = self.node(node).is_some_and(|spec| spec.cluster == *cluster);
        let object = if is_in_cluster { self.object(Kind::Node, node) } else { None };
        let mut out = Vec::new();
        match object {
            None => watch.remove_node(node, self.globals.clock.wall, &mut out),
            Some(object) => {
                self.put_node(watch, trigger, node, object.meta.updated);
                for id in versioned::abandoned_series(self, trigger, node) {
                    watch.end_series(id, self.globals.clock.wall, &mut out);
                    watch.end_places(id, Timestamp(i64::MAX), &mut out);
                }
            }
        }
        found.events.extend(out.into_iter().map(|event| (trigger.clone(), event)));
        if watch.has_changes() {
            found.changed.insert(trigger.clone());
        }
    }

    /// Adds a node with its series to a watch, or updates the node. Returns how many series were added.
    fn put_node(&self, watch: &mut Watch, trigger: &Name, node: &Name, since: Timestamp) -> usize {
        if !watch.put_node(node, since) {
            return 0;
        }
        let counters = self.counters_read_by(trigger).into_iter();
        let series = counters.flat_map(|counter| self.series.of_counter_on(counter.as_str(), node.as_str()));
        series.map(|id| self.add_to(watch, id)).count()
    }

    fn counters_read_by(&self, trigger: &Name) -> BTreeSet<&Name> {
        self.conditions_of(trigger).into_iter().flat_map(|t| &t.when).map(|c| &c.counter).collect()
    }

    fn add_to(&self, watch: &mut Watch, id: SeriesId) {
        let Some(key) = self.series.key(id) else { return };
        let latest = self.series.latest(id).map(|(at, value)| Sample { at: Timestamp(at), value });
        watch.add_series(id, key, latest);
    }

    /// Builds the watches that are not complete yet, up to the work limit of one log entry.
    fn make_watches(&mut self, found: &mut WatchResults) {
        let waiting = std::mem::take(&mut self.triggers.watching.waiting);
        if waiting.is_empty() {
            return;
        }
        // Build nothing in an entry that has already changed many objects, so that it does not take too long.
        let mut left = if self.changes_made > ROWS_MAX / 8 { 0 } else { ROWS_MAX };
        for name in waiting {
            if left > 0 && !self.triggers.forgetting.contains(&name) {
                found.changed.insert(name.clone());
                if self.make_parts(&name, &mut left) {
                    self.begin_watch(&name, found);
                    continue;
                }
            }
            if self.triggers.watched.get(&name).is_some_and(|row| !row.waits)
                && let Some(row) = self.triggers.watched.get_mut(&name)
            {
                row.waits = true;
            }
            self.triggers.watching.waiting.insert(name);
        }
        self.triggers.watching.generation += 1;
    }

    /// Builds the next parts of a watch. Returns whether it is complete.
    fn make_parts(&mut self, name: &Name, left: &mut usize) -> bool {
        let made = self.triggers.watching.watches.remove(name);
        let Some(mut watch) = made.or_else(|| self.empty_watch(name)) else { return true };
        let (node, subject) = match self.triggers.partly_watched.get(name).map(|next| (**next).clone()) {
            None => (Some(Name::first()), FIRST_SUBJECT),
            Some(NextPart::Node(next)) => (Some(next), FIRST_SUBJECT),
            Some(NextPart::Subject(next)) => (None, next),
        };
        let node = node.and_then(|node| self.put_nodes(&mut watch, name, node, left));
        let next = match node {
            Some(node) => Some(NextPart::Node(node)),
            None => self.restore_tracked(&mut watch, name, subject, left).map(NextPart::Subject),
        };
        self.triggers.watching.watches.insert(name.clone(), watch);
        let is_whole = next.is_none();
        self.triggers.partly_watched.set(name.clone(), next);
        is_whole
    }

    /// Adds nodes to a watch, beginning with `from`. If `left` is used up before the end, returns the next node.
    fn put_nodes(&self, watch: &mut Watch, trigger: &Name, from: Name, left: &mut usize) -> Option<Name> {
        for (node, since) in self.nodes_watched_by(trigger, from) {
            if *left == 0 {
                return Some(node.clone());
            }
            *left = left.saturating_sub(1 + self.put_node(watch, trigger, node, since));
        }
        None
    }

    /// Loads the trigger's tracked subjects into a watch, beginning with `from`. If `left` is used up before the end, returns the next
    /// subject.
    fn restore_tracked(
        &mut self,
        watch: &mut Watch,
        trigger: &Name,
        from: Subject,
        left: &mut usize,
    ) -> Option<Subject> {
        let some = self.tracked_of(trigger, from).take(*left + 1);
        let mut some: Vec<_> = some.map(|(subject, tracked)| (subject.clone(), **tracked)).collect();
        let next = if some.len() > *left { some.pop() } else { None };
        *left -= some.len();
        for (subject, before) in some {
            // The wall clock may have been set back.
            let tracked = before.not_after(self.globals.clock.wall);
            if tracked != before {
                self.triggers.tracked.insert((trigger.clone(), subject.clone()), tracked);
            }
            watch.restore(subject, tracked);
        }
        next.map(|(subject, _)| subject)
    }

    /// Lets a complete watch begin to evaluate.
    fn begin_watch(&mut self, name: &Name, found: &mut WatchResults) {
        let now = self.globals.clock.wall;
        // Samples that arrived while the watch was being built are not evaluated.
        if self.triggers.watched.get(name).is_some_and(|row| row.waits)
            && let Some(row) = self.triggers.watched.get_mut(name)
        {
            (row.waits, row.from) = (false, now);
        }
        for unit in self.units_of(name) {
            let key = (name.clone(), unit);
            if self.triggers.alarms.get(&key).is_some_and(|alarm| alarm.fired > Some(now))
                && let Some(alarm) = self.triggers.alarms.get_mut(&key)
            {
                alarm.fired = Some(now);
            }
        }
        let Some(mut watch) = self.triggers.watching.watches.remove(name) else { return };
        self.complete(&mut watch, name);
        let mut out = Vec::new();
        watch.settle(now, &mut out);
        found.events.extend(out.into_iter().map(|event| (name.clone(), event)));
        self.triggers.watching.watches.insert(name.clone(), watch);
    }

    /// The watch of a trigger, unless it is still being built.
    pub(crate) fn working_watch(&self, name: &Name) -> Option<&Watch> {
        if self.triggers.watched.get(name)?.waits {
            return None;
        }
        self.triggers.watching.watches.get(name)
    }

    pub(crate) fn has_waiting_triggers(&self) -> bool {
        !self.triggers.watching.waiting.is_empty()
    }

    /// Builds all watches again after the state was loaded, each as far as it was built before.
    pub(crate) fn rebuild_watches(&mut self) {
        self.triggers.watching = Watching::default();
        let names: Vec<(Name, bool)> =
            self.triggers.watched.iter().map(|(name, row)| (name.clone(), row.waits)).collect();
        for (name, waits) in names {
            let next = self.triggers.partly_watched.get(&name).map(Arc::clone);
            if (next.is_some() || !waits)
                && let Some(watch) = self.load_watch(&name, next.as_deref())
            {
                self.triggers.watching.watches.insert(name.clone(), watch);
            }
            if waits {
                self.triggers.watching.waiting.insert(name);
            }
        }
    }

    /// Builds a watch with all nodes and subjects that come before `next`.
    fn load_watch(&self, name: &Name, next: Option<&NextPart>) -> Option<Watch> {
        let mut watch = self.empty_watch(name)?;
        let nodes = self.nodes_watched_by(name, Name::first());
        for (node, since) in nodes.take_while(|(node, _)| next.is_none_or(|next| next.is_after_node(node))) {
            self.put_node(&mut watch, name, node, since);
        }
        let tracked = self.tracked_of(name, FIRST_SUBJECT);
        for (subject, tracked) in
            tracked.take_while(|(subject, _)| next.is_none_or(|next| next.is_after_subject(subject)))
        {
            watch.restore(subject.clone(), **tracked);
        }
        if next.is_none() {
            self.complete(&mut watch, name);
        }
        Some(watch)
    }

    /// A watch with the series of the whole cluster, but without nodes. It evaluates nothing.
    fn empty_watch(&self, name: &Name) -> Option<Watch> {
        let row = Watched { waits: true, ..**self.triggers.watched.get(name)? };
        let mut watch = Watch::new(self.plan_of_watch(name)?, row, []);
        let place = self
            .conditions_of(name)
            .map(|conditions| cluster_place(conditions.cluster.as_str()))
            .unwrap_or_default();
        for counter in self.counters_read_by(name) {
            let series = self.series.of_counter_on(counter.as_str(), &place);
            series.into_iter().for_each(|id| self.add_to(&mut watch, id));
        }
        Some(watch)
    }

    fn plan_of_watch(&self, name: &Name) -> Option<Plan> {
        let interval = |c: &Name| self.counter(c).map_or(INTERVAL_UNKNOWN, |counter| counter.interval);
        let mut counters =
            self.counters_read_by(name).into_iter().filter_map(|counter| self.counter(counter));
        let may_read_cluster = counters.any(|counter| may_have_cluster_series(self, counter));
        let plan = Plan::new(self.trigger(name)?, interval).named(name).reading_cluster(may_read_cluster);
        Some(plan.answering_for_all(|counter| versioned::answers_for_all(self, counter)))
    }

    /// The nodes of a trigger's cluster from `from` on, each with when it was last changed.
    fn nodes_watched_by(&self, name: &Name, from: Name) -> impl Iterator<Item = (&Name, Timestamp)> {
        let nodes = self.conditions_of(name).and_then(|trigger| self.objects.nodes().get(&trigger.cluster));
        let nodes = nodes.into_iter().flat_map(move |nodes| nodes.range(from.clone()..));
        nodes.map(|node| {
            let updated = self.object(Kind::Node, node).map(|object| object.meta.updated);
            (node, updated.unwrap_or_default())
        })
    }

    /// Adds the alarms to a watch, which is the last step of building it, and starts the watch.
    fn complete(&self, watch: &mut Watch, name: &Name) {
        if let Some(row) = self.triggers.watched.get(name) {
            watch.begin(**row);
        }
        for unit in self.units_of(name) {
            if let Some(alarm) = self.triggers.alarms.get(&(name.clone(), unit.clone())) {
                watch.restore_alarm(unit, (**alarm).clone());
            }
        }
    }

    /// The triggers that read a series. If the series is new, adds it to their watches.
    pub(crate) fn readers_of(&self, watching: &mut Watching, id: SeriesId) -> Arc<[Name]> {
        if let Some((generation, readers)) = watching.readers.get(&id)
            && *generation == watching.generation
        {
            return Arc::clone(readers);
        }
        let mut readers = Vec::new();
        if let Some(key) = self.series.key(id)
            && let Some(names) = self.objects.triggers_reading().get(&*key.counter)
        {
            for name in names {
                if let Some(watch) = watching.watches.get_mut(name)
                    && (watch.reads(id) || watch.add_series(id, key, None))
                {
                    readers.push(name.clone());
                }
            }
        }
        let readers: Arc<[Name]> = readers.into();
        watching.readers.insert(id, (watching.generation, Arc::clone(&readers)));
        readers
    }

    /// Moves what triggers have tracked of a series to the series that replaces it.
    pub(crate) fn series_replaced(&mut self, old: SeriesId, new: SeriesId, key: &SeriesKey) {
        self.triggers.watching.readers.remove(&old);
        let triggers: Vec<Name> =
            self.objects.triggers_reading().get(&*key.counter).into_iter().flatten().cloned().collect();
        for name in triggers {
            if let Some(watch) = self.triggers.watching.watches.get_mut(&name) {
                watch.replace_series(old, new);
            }
            let conditions = self.conditions_of(&name).map_or(0, |trigger| trigger.when.len());
            for condition in (0..conditions).filter_map(|position| u8::try_from(position).ok()) {
                let row = |series| (name.clone(), Subject::Series { condition, series });
                if let Some(tracked) = self.triggers.tracked.remove(&row(old)) {
                    self.triggers.tracked.insert_shared(row(new), tracked);
                }
            }
        }
    }

    /// Removes series from watches. They were deleted by the control plane itself, not together with a node or a counter.
    pub(crate) fn series_forgotten(&mut self, gone: &[(SeriesId, Arc<SeriesKey>)]) {
        for (id, _) in gone {
            self.triggers.watching.readers.remove(id);
        }
        self.notify_watches(gone, Watch::remove_series);
    }

    /// Tells the watches that read these series what has happened to them.
    pub(crate) fn notify_watches(
        &mut self,
        series: &[(SeriesId, Arc<SeriesKey>)],
        notify: fn(&mut Watch, SeriesId, Timestamp, &mut Vec<TriggerEvent>),
    ) {
        let now = self.globals.clock.wall;
        let mut found = WatchResults::default();
        for (id, key) in series {
            for name in self.objects.triggers_reading().get(&*key.counter).into_iter().flatten() {
                let Some(watch) = self.triggers.watching.watches.get_mut(name) else { continue };
                let mut out = Vec::new();
                notify(watch, *id, now, &mut out);
                found.events.extend(out.into_iter().map(|event| (name.clone(), event)));
                if watch.has_changes() {
                    found.changed.insert(name.clone());
                }
            }
        }
        self.carry_out(found.events);
        self.store_changes(found.changed);
    }

    /// Removes the series of deleted nodes and counters from the cache of readers. Watches know already that they are gone.
    pub(crate) fn forget_readers(&mut self, gone: &[SeriesId]) {
        for id in gone {
            self.triggers.watching.readers.remove(id);
        }
    }
}

/// Nodes that an entry has changed, each with the cluster that it was in before.
pub(crate) type ChangedNodes = BTreeMap<Name, Option<Name>>;

/// Returns the series that a trigger reads on a host that has lost its JVMs or its profile. No reading will ever end them.
pub(super) fn abandoned_series(state: &State, trigger: &Name, node: &Name) -> Vec<SeriesId> {
    let counters =
        state.counters_read_by(trigger).into_iter().filter(|counter| !state.is_measured(node, counter));
    counters.flat_map(|counter| state.series.of_counter_on(counter.as_str(), node.as_str())).collect()
}

/// Whether a counter is a query with a `default`. It has samples whenever it works, but not for each node.
pub(super) fn answers_for_all(state: &State, counter: &Name) -> bool {
    let source = state.counter(counter).map(|counter| &counter.source);
    matches!(source, Some(CounterSource::Query(query)) if query.default.is_some())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;
    use crate::testing::*;
    use rscaler_model::{EventKind, Phase};

    #[test]
    fn triggers_that_are_too_much_for_one_entry_begin_with_the_next_ticks() {
        let mut driver = Driver::with_peers(1);
        let nodes: Vec<String> = (0..ROWS_MAX).map(|number| format!("web{number:02}")).collect();
        driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
        let triggers = ["a", "b", "c"];
        driver.configure(triggers.iter().map(|name| put(name, trigger(|_| ()))).collect()).unwrap();
        assert!(driver.state.has_work_left());
        let fired =
            |driver: &Driver| driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. })).len();
        driver.push(&[("web01", 0, 9.0)]);
        assert_eq!(fired(&driver), 1, "one is made whatever it takes");
        driver.restart();
        while driver.state.has_work_left() {
            driver.pass(100);
            driver.restart();
        }
        driver.push(&[("web01", 2, 9.0)]);
        assert_eq!(fired(&driver), 3, "the others judge what comes once they are made");
        let phase = |name_: &str| driver.state.trigger_state(&name(name_)).unwrap().phase;
        assert!(triggers.iter().all(|name| matches!(phase(name), Phase::Firing { .. })));
    }

    #[test]
    fn a_watch_that_is_too_large_for_one_entry_is_made_some_nodes_at_a_time() {
        let mut driver = Driver::with_peers(1);
        let nodes: Vec<String> = (0..ROWS_MAX * 3).map(|number| format!("web{number:03}")).collect();
        driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
        let samples = |at: i64| nodes.iter().map(move |node| (node.as_str(), at, 1.0)).collect::<Vec<_>>();
        driver.push(&samples(0));
        let sum = trigger(|trigger| {
            trigger.conditions_mut().aggregate = rscaler_model::Aggregate::Sum;
            trigger.conditions_mut().when[0].threshold = (nodes.len() * 2 - 1) as f64;
            trigger.steps[0].target = rscaler_model::Target::LastNode;
        });
        let (made, rows) = rscaler_util::work::count_rows(|| driver.try_put("large", sum));
        made.unwrap();
        assert!(rows < ROWS_MAX as u64 * 20, "{rows}");
        let mut entries = 0;
        let mut at = 0;
        while driver.state.has_waiting_triggers() {
            (entries, at) = (entries + 1, at + 1);
            driver.restart();
            driver.pass(1_000);
            // Samples that come meanwhile count once the watch is complete. Nodes are added and deleted, too.
            driver.push(&[(&nodes[entries * 20], at, 2.0), ("web191", at, 2.0)]);
            driver.put(&format!("new{entries}"), node("web"));
            driver.try_delete(Kind::Node, &format!("web10{entries}")).unwrap();
        }
        assert!((2..=9).contains(&entries), "{entries}");
        assert!(driver.state.triggers.partly_watched.is_empty());
        driver.restart();
        let all: Vec<_> = nodes.iter().map(|node| (node.as_str(), at + 2, 3.0)).collect();
        driver.push(&all);
        driver.pass(3_000);
        let fired = driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. }));
        assert_eq!(fired.len(), 1, "{fired:?}");
    }

    /// What happens while large watches are built. Nodes are given by their position.
    #[derive(Clone, Debug)]
    enum Event {
        Tick,
        Restart,
        /// Samples of this node and of some that follow it.
        Samples(usize),
        Change(usize),
        Delete(usize),
        /// The trigger with `per: node` is changed or disabled.
        Trigger(u8),
    }

    const NODES: usize = ROWS_MAX * 4;

    fn event() -> impl Strategy<Value = Event> {
        prop_oneof![
            3 => Just(Event::Tick),
            3 => Just(Event::Restart),
            3 => (0..NODES).prop_map(Event::Samples),
            3 => (0..NODES).prop_map(Event::Change),
            1 => (0..NODES).prop_map(Event::Delete),
            2 => any::<u8>().prop_map(Event::Trigger),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        #[ignore = "slow"]
        fn a_peer_that_restarts_makes_and_forgets_the_same_parts_of_large_watches(
            events in prop::collection::vec(event(), 1..20),
        ) {
            let mut driver = Driver::with_peers(1);
            let nodes: Vec<String> = (0..NODES).map(|number| format!("web{number:03}")).collect();
            driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
            driver.push(&nodes.iter().map(|node| (node.as_str(), 0, 1.0)).collect::<Vec<_>>());
            driver.put("large", trigger(|trigger| {
                trigger.conditions_mut().aggregate = rscaler_model::Aggregate::Max;
                trigger.steps[0].target = rscaler_model::Target::LastNode;
            }));
            let on_each = |change: u8| {
                trigger(|trigger| {
                    trigger.per = rscaler_model::Per::Node;
                    trigger.cooldown = secs(20);
                    trigger.conditions_mut().when[0].threshold = f64::from(change % 4);
                    trigger.enabled = !change.is_multiple_of(3);
                })
            };
            driver.put("each", on_each(1));
            let seconds = |driver: &Driver| driver.state.clock().wall.0 / 1000 - BEGIN;
            for (position, event) in events.iter().enumerate() {
                match event {
                    Event::Tick => driver.pass(1_000),
                    // Compares with a peer that went on when this one restarted last.
                    Event::Restart => driver.restart(),
                    Event::Samples(first) => {
                        let at = seconds(&driver);
                        let some = nodes[*first..].iter().take(20).map(|node| (node.as_str(), at, 9.0));
                        driver.push(&some.collect::<Vec<_>>());
                    }
                    Event::Trigger(change) => driver.put("each", on_each(*change)),
                    Event::Change(node) => {
                        // Refused if it was deleted a moment ago.
                        let profile = (position % 2 == 0).then_some("ops");
                        let _ = driver.try_put(&nodes[*node], node_with("web", profile));
                    }
                    Event::Delete(node) => drop(driver.try_delete(Kind::Node, &nodes[*node])),
                }
            }
            while driver.state.has_work_left() {
                driver.pass(1_000);
            }
            driver.push(&[(&nodes[0], seconds(&driver), 9.0)]);
            driver.pass(2_000);
            driver.restart();
        }
    }
}
