//! What a missing sample means. Only a complete reading that lacks a series shows that it is gone.

use crate::State;
use rscaler_decide::hold;
use rscaler_labels::is_stale;
use rscaler_model::{CounterSource, Name, SeriesId, Subject, Timestamp};
use rscaler_series::labelled::write_set;
use rscaler_series::{KeyRef, Owner};

impl State {
    /// For a series without a current sample: whether it may still be in trouble. It is not if its counter or its host was
    /// removed, or if a complete reading has ended it.
    pub fn is_unmeasured(&self, id: SeriesId) -> bool {
        let Some(key) = self.series.key(id).filter(|key| !key.is_set_aside() && !self.series.is_former(id))
        else {
            return false;
        };
        let Some((name, counter)) =
            Name::new(&key.counter).ok().and_then(|it| Some((it.clone(), self.counter(&it)?)))
        else {
            return false;
        };
        let has_failed = match key.parts().owner() {
            Owner::Node(node) => {
                let Some(node) = Name::new(node).ok().filter(|node| self.is_measured(node, &name)) else {
                    return false;
                };
                let check = self.checks_of(&node).find(|(of, _)| **of == name).map(|(_, check)| check);
                let is_query = matches!(counter.source, CounterSource::Query(_));
                check.is_some_and(|it| it.failure.is_some() || it.plugin_alert(counter).is_some())
                    || is_query && self.has_unreachable_check(&node)
            }
            Owner::Cluster(cluster) => {
                let Some(cluster) = Name::new(cluster).ok().filter(|it| counter.covers(it)) else {
                    return false;
                };
                self.cluster_reading_failure(&name, &cluster).is_some()
            }
            Owner::FormerNode(..) => return false,
            Owner::None => false,
        };
        // Another type of counter of the same name never ends the old series.
        counter.is_labelled() == key.is_labelled()
            && (self.series.live_at(id).is_some() || has_failed || self.is_target_down(id, key.parts()))
    }

    /// Whether the series `up` of the same target does not show a good reading at or after the end of a series. For what an agent
    /// sends, that is the only sign.
    fn is_target_down(&self, id: SeriesId, key: KeyRef<'_>) -> bool {
        let Some(target) = key.target() else { return false };
        let mut set = String::new();
        write_set("up", &mut [], &mut set);
        let up = self
            .series
            .id(KeyRef::labelled(key.counter, key.node, target, &set))
            .and_then(|up| self.series.latest(up));
        let ended = self.series.latest(id).map_or(i64::MIN, |(at, _)| at);
        up.is_some_and(|(at, value)| !is_stale(value) && (value == 0.0 || at < ended))
    }

    /// Whether a trigger with conditions waits for news of a series.
    pub fn has_alert_on(&self, id: SeriesId) -> bool {
        let readers = self.series.key(id).and_then(|key| self.objects.triggers_reading().get(&*key.counter));
        readers
            .into_iter()
            .flatten()
            .any(|name| self.working_watch(name).is_some_and(|watch| watch.fires_on(id)))
    }

    /// When the subject of a trigger with conditions had its last sample, if it has no fresh one.
    pub(super) fn unmeasured_since(&self, name: &Name, subject: &Subject) -> Option<Timestamp> {
        let is_compared = !matches!(subject, Subject::Silence { .. }) && self.has_incidents();
        let last = self.triggers.watching.watches.get(name).filter(|_| is_compared)?.measured_at(subject)?;
        let intervals =
            self.trigger(name)?.when().iter().filter_map(|it| Some(self.counter(&it.counter)?.interval));
        (!hold::is_fresh(last, self.globals.clock.wall, intervals.max()?)).then_some(last)
    }

    /// What the Nagios plugins behind a trigger with conditions say about a node, each after a colon.
    pub(super) fn words_of_plugins(&self, name: &Name, node: Option<&Name>) -> String {
        let read = self.trigger(name).map(|it| it.when()).unwrap_or_default();
        let checks = node
            .filter(|_| self.has_incidents())
            .into_iter()
            .flat_map(|node| self.troubled_checks_after(Some(node), None));
        let own = checks.filter(|((_, counter), _)| read.iter().any(|it| it.counter == *counter));
        let alerts = own.filter_map(|((_, counter), check)| check.plugin_alert(self.counter(counter)?));
        alerts.map(|(_, words)| format!(": {words}")).collect()
    }
}
