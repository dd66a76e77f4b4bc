//! Saves the cooldowns and `give_up` counts of a deleted trigger, so that undoing the deletion restores them. Its alerts are not kept: only
//! new readings can raise them.

use serde::{Deserialize, Serialize};

use super::forget::AlarmsLeft;
use crate::State;
use rscaler_model::{Alarm, Elapsed, Name, Timestamp, stored};

/// One log entry reads at most this many rows of cooldowns and `give_up` counts, for all the triggers that it deletes together.
pub(crate) const RATE_LIMIT_ROWS_MAX: usize = if cfg!(test) { 512 } else { 50_000 };

/// The saved cooldowns and `give_up` counts of a trigger. Each entry is for one host, or for the whole trigger if it has no name.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct KeptRateLimits {
    /// The start times of the cooldowns that have not ended.
    pub(crate) fired: Vec<(Option<Name>, Timestamp)>,
    /// The start times of the runs that count towards `give_up`.
    pub(crate) repairs: Vec<(Option<Name>, Vec<Elapsed>)>,
}

impl State {
    /// Collects the cooldowns and `give_up` counts of a trigger. Subtracts the rows that it reads from `left`, and stops at zero.
    pub(crate) fn rate_limits_of(&self, trigger: &Name, left: &mut usize) -> KeptRateLimits {
        let repairs = self.triggers.repairs.range((trigger.clone(), None)..);
        let repairs = repairs.take_while(|((of, _), _)| of == trigger).take(*left);
        let repairs: Vec<_> = repairs.map(|((_, node), times)| (node.clone(), times.to_vec())).collect();
        *left -= repairs.len();
        let mut fired = Vec::new();
        if let Some(cooldown) =
            self.trigger(trigger).map(|spec| spec.cooldown).filter(|cooldown| !cooldown.is_zero())
        {
            let is_recent = |at: &Timestamp| self.globals.clock.wall.since(*at) < cooldown;
            let alarms = self.triggers.alarms.range((trigger.clone(), None)..);
            for ((_, node), alarm) in alarms.take_while(|((of, _), _)| of == trigger).take(*left) {
                *left -= 1;
                fired.extend(alarm.fired.filter(is_recent).map(|at| (node.clone(), at)));
            }
        }
        KeptRateLimits { fired, repairs }
    }

    pub(crate) fn put_rate_limits(&mut self, trigger: &Name, rate_limits: &KeptRateLimits) {
        if self.trigger(trigger).is_none_or(|spec| !spec.enabled) {
            return;
        }
        // The cleanup after the deletion may still be running. It must not delete the alarms that are restored here.
        if let Some(forgetting) = self.triggers.forgetting.get_mut(trigger) {
            forgetting.alarms = AlarmsLeft::Silenced(None);
        }
        for (node, fired) in &rate_limits.fired {
            if node.as_ref().is_none_or(|node| self.node(node).is_some()) {
                let alarm = Alarm { fired: Some(*fired), ..Alarm::default() };
                self.triggers.alarms.insert((trigger.clone(), node.clone()), alarm);
            }
        }
        for (node, times) in &rate_limits.repairs {
            self.triggers.repairs.insert((trigger.clone(), node.clone()), times.clone());
        }
    }
}
