//! The dependencies that people declare with `depends_on`. They follow the same timing rules as the built-in dependencies, but have no
//! further conditions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rscaler_decide::watch::AlarmKey;
use rscaler_model::{Name, Notify, Per, Phase, Timestamp};

use super::reports::{began, fires_in_time};
use super::{GRACE_MAX, Inhibition};
use crate::State;
use crate::messages::alerts::{self, AlertRow};

/// Which alerts a cause explains.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    /// The cause explains all alerts, because its trigger has `per: trigger`.
    Everywhere,
    Host(Name),
    /// The cause explains the alerts that have no host and have this label `instance`.
    Instance(String),
}

impl Reach {
    fn of(node: Option<&Name>, instance: &str) -> Reach {
        node.cloned().map_or_else(|| Reach::Instance(instance.to_string()), Reach::Host)
    }

    fn in_trigger(per: Per, node: Option<&Name>, instance: &str) -> Reach {
        if per == Per::Trigger { Reach::Everywhere } else { Reach::of(node, instance) }
    }
}

/// An alert of a trigger in `depends_on`.
struct DeclaredCause<'a> {
    trigger: &'a Name,
    node: Option<Name>,
    /// The `for` of its trigger.
    hold: Duration,
    phase: Phase,
}

/// The alerts of the triggers in one `depends_on`.
pub(super) struct DeclaredCauses<'a> {
    state: &'a State,
    /// For each reach and trigger, a firing alert, or else the pending one that began first.
    present: BTreeMap<Reach, BTreeMap<&'a Name, DeclaredCause<'a>>>,
    /// For each reach, the alert that has resolved last, with that time.
    ended: BTreeMap<Reach, (Timestamp, Inhibition)>,
    /// How many alerts were searched.
    pub(super) searched: usize,
}

impl<'a> DeclaredCauses<'a> {
    pub(super) fn new(state: &'a State, notify: &'a Notify) -> DeclaredCauses<'a> {
        let mut causes =
            DeclaredCauses { state, present: BTreeMap::new(), ended: BTreeMap::new(), searched: 0 };
        for name in &notify.depends_on {
            causes.add_trigger(name);
        }
        causes
    }

    fn add_trigger(&mut self, trigger: &'a Name) {
        let state = self.state;
        let Some(spec) = state.trigger(trigger) else { return };
        for (subject, phase) in state.phases_of(trigger) {
            self.searched += 1;
            let node = state.node_of_subject(subject);
            let alert = if node.is_none() { state.identify(trigger, subject) } else { None };
            let instance = alert.as_ref().map_or("", |alert| alert.label("instance"));
            let known = self.present.entry(Reach::in_trigger(spec.per, node.as_ref(), instance)).or_default();
            if known.get(trigger).is_none_or(|other| rank(phase) < rank(other.phase)) {
                known.insert(trigger, DeclaredCause { trigger, node, hold: spec.hold, phase });
            }
        }
        let recent = state.incidents_ended_since(state.clock().wall - GRACE_MAX);
        for (_, incident) in state.current_incidents_of(trigger).chain(recent) {
            self.searched += 1;
            if incident.trigger != *trigger {
                continue;
            }
            let Some((ended, _)) = incident.end else { continue };
            let node = incident.alert.node.clone();
            let reach = Reach::in_trigger(spec.per, node.as_ref(), incident.alert.label("instance"));
            if self.ended.get(&reach).is_none_or(|(other, _)| *other < ended) {
                self.ended
                    .insert(reach, (ended, Inhibition { trigger: Some(trigger.clone()), node, until: None }));
            }
        }
    }

    /// Finds a declared cause for a row. The cause must fire, or be pending and about to fire in time.
    pub(super) fn cause_of(&self, trigger: &Name, key: &AlarmKey, row: &AlertRow) -> Option<Inhibition> {
        let hold = self.state.trigger(trigger).map_or(Duration::ZERO, |spec| spec.hold);
        let began = self.began(trigger, row);
        let reaches = reaches_of(key, row);
        let mut causes = reaches.iter().flat_map(|reach| self.present.get(reach)).flat_map(BTreeMap::values);
        let cause = causes.find(|cause| fires_in_time(cause.phase, cause.hold, Some(began), hold))?;
        Some(Inhibition { trigger: Some(cause.trigger.clone()), node: cause.node.clone(), until: None })
    }

    /// Returns a cause that resolved while the row was still pending. The row then stays inhibited for the rest of its `grace`.
    pub(super) fn just_ended(
        &self,
        trigger: &Name,
        key: &AlarmKey,
        row: &AlertRow,
        grace: impl FnOnce(&AlertRow) -> Duration,
    ) -> Option<Inhibition> {
        let reaches = reaches_of(key, row);
        let (ended, cause) =
            reaches.iter().flat_map(|reach| self.ended.get(reach)).max_by_key(|(at, _)| *at)?;
        let clock = self.state.clock();
        let left = grace(row).checked_sub(clock.wall.since(*ended))?;
        let is_effect = row.reported == alerts::Phase::Ok && self.began(trigger, row) <= *ended;
        is_effect.then(|| Inhibition { until: Some(clock.elapsed + left), ..cause.clone() })
    }

    fn began(&self, trigger: &Name, row: &AlertRow) -> Timestamp {
        let phase = row.series.as_ref().map(|series| self.state.phase_of(trigger, &series.subject));
        phase.and_then(began).unwrap_or(row.detail.at)
    }
}

fn reaches_of(key: &AlarmKey, row: &AlertRow) -> [Reach; 2] {
    let (node, instance) =
        row.alert().map_or((key.as_ref(), ""), |alert| (alert.node.as_ref(), alert.label("instance")));
    [Reach::Everywhere, Reach::of(node, instance)]
}

/// Whether `other` is in the `depends_on` of a trigger, directly or through further triggers.
pub(super) fn depends_on(state: &State, trigger: &Name, other: &Name) -> bool {
    let mut found = BTreeSet::new();
    let mut next = vec![trigger];
    while let Some(name) = next.pop() {
        let Some(spec) = state.trigger(name) else { continue };
        for cause in &spec.notify.depends_on {
            if found.insert(cause) {
                next.push(cause);
            }
        }
    }
    found.contains(other)
}

/// Sorts firing alerts before pending ones, and then by the time at which they began.
fn rank(phase: Phase) -> impl Ord {
    (!phase.is_active(), began(phase))
}
