//! What holds back the steps of a trigger whose deletion is undone. Its alerts are not kept: only new readings can raise them.

use serde::{Deserialize, Serialize};

use super::forget::AlarmsLeft;
use crate::State;
use rscaler_model::{Alarm, Elapsed, Name, Timestamp, stored};

/// The most rows of each table that are looked at for one trigger.
const ROWS_MAX: usize = 4_096;

/// Each list has the trigger as a whole, or some of its nodes.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Brakes {
    /// When the cooldowns began that have not ended.
    pub(crate) fired: Vec<(Option<Name>, Timestamp)>,
    /// When the runs began that count for `give_up`.
    pub(crate) repairs: Vec<(Option<Name>, Vec<Elapsed>)>,
}

impl State {
    pub(crate) fn brakes_of(&self, trigger: &Name) -> Brakes {
        let cooldown = self.trigger(trigger).map(|it| it.cooldown).unwrap_or_default();
        let is_recent = |fired: &Timestamp| self.globals.clock.wall.since(*fired) < cooldown;
        let alarms = self.triggers.alarms.range((trigger.clone(), None)..);
        let alarms = alarms.take_while(|((of, _), _)| of == trigger).take(ROWS_MAX);
        let repairs = self.triggers.repairs.range((trigger.clone(), None)..);
        let repairs = repairs.take_while(|((of, _), _)| of == trigger).take(ROWS_MAX);
        Brakes {
            fired: alarms
                .filter_map(|((_, node), alarm)| Some((node.clone(), alarm.fired.filter(is_recent)?)))
                .collect(),
            repairs: repairs.map(|((_, node), times)| (node.clone(), times.to_vec())).collect(),
        }
    }

    pub(crate) fn put_brakes(&mut self, trigger: &Name, brakes: &Brakes) {
        if self.trigger(trigger).is_none_or(|it| !it.enabled) {
            return;
        }
        // The deletion may not be finished, and must not delete these.
        if let Some(forgetting) = self.triggers.forgetting.get_mut(trigger) {
            forgetting.alarms = AlarmsLeft::Silenced(None);
        }
        for (node, fired) in &brakes.fired {
            if node.as_ref().is_none_or(|node| self.node(node).is_some()) {
                let alarm = Alarm { fired: Some(*fired), ..Alarm::default() };
                self.triggers.alarms.insert((trigger.clone(), node.clone()), alarm);
            }
        }
        for (node, times) in &brakes.repairs {
            self.triggers.repairs.insert((trigger.clone(), node.clone()), times.clone());
        }
    }
}
