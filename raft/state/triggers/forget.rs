//! Deletes what triggers have tracked, after they were changed, disabled or deleted, or after one of their counters has
//! begun to measure something else.
//!
//! A trigger can track every series of its cluster, which is more than one entry may delete. So the entry that changes
//! triggers deletes a part of what they tracked, and later ticks delete the rest. Until that is done, an enabled trigger
//! waits and evaluates nothing: see `watches`.

use serde::{Deserialize, Serialize};

use crate::State;
use rscaler_decide::watch::AlarmKey;
use rscaler_model::{Name, SeriesId, Subject, stored};

/// One log entry deletes at most this many rows here. That takes about 5 ms.
pub(crate) const FORGOTTEN_MAX: usize = if cfg!(test) { 5 } else { 4_096 };
/// The bit mask that selects every condition of a trigger.
pub(crate) const ALL_CONDITIONS: u16 = u16::MAX;

/// The tracking data of a trigger that has yet to be deleted.
#[stored(fields = 2)]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Forgetting {
    /// The conditions whose subjects are deleted, as bits.
    pub(crate) conditions: u16,
    /// What happens to the trigger's alarms.
    pub(crate) alarms: AlarmsLeft,
}

/// What happens to a trigger's alarms. If it is changed twice, the greater value counts.
#[stored(variants = 3)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum AlarmsLeft {
    /// The alarms stay. Those without a subject recover when the trigger is watched again.
    Stay,
    /// The alarms no longer fire, but their cooldowns continue. The key is that of the next alarm to change.
    Silenced(AlarmKey),
    Deleted,
}

impl State {
    /// Lets this entry and later ones delete what a trigger has tracked for `conditions`.
    pub(crate) fn start_forgetting(&mut self, trigger: &Name, conditions: u16, alarms: AlarmsLeft) {
        let mut all = Forgetting { conditions, alarms };
        if let Some(before) = self.triggers.forgetting.get(trigger) {
            all.conditions |= before.conditions;
            all.alarms = all.alarms.max(before.alarms.clone());
        }
        self.triggers.forgetting.insert(trigger.clone(), all);
        self.note_edit(trigger);
    }

    /// Deletes up to `max` rows of the old tracking data of triggers. Returns how much of `max` was used.
    pub(crate) fn forget_some(&mut self, max: usize) -> usize {
        let mut done = 0;
        while done < max {
            let first =
                self.triggers.forgetting.iter().next().map(|(name, left)| (name.clone(), (**left).clone()));
            let Some((trigger, left)) = first else { break };
            // Looking for rows costs something even if there are none.
            done += 1 + self.forget_some_of(&trigger, left, max - done);
        }
        done
    }

    fn forget_some_of(&mut self, trigger: &Name, mut what: Forgetting, max: usize) -> usize {
        let mut left = max;
        for condition in (0..16).filter(|condition| what.conditions & (1 << condition) != 0) {
            let subjects: Vec<_> = self.subjects_of(trigger, condition).take(left).cloned().collect();
            left -= subjects.len();
            for subject in subjects {
                if let Subject::Result { id, .. } = subject {
                    self.triggers.results.remove(&(trigger.clone(), id));
                    self.triggers.settle_results();
                }
                self.triggers.tracked.remove(&(trigger.clone(), subject));
            }
        }
        // If nothing is left of `max`, there may be more subjects.
        if left > 0 && self.forget_alarms(trigger, &mut what.alarms, &mut left) {
            self.triggers.forgetting.remove(trigger);
        } else {
            self.triggers.forgetting.insert(trigger.clone(), what);
        }
        max - left
    }

    /// Silences or deletes the alarms of a trigger, and subtracts the changed rows from `left`. Returns whether all alarms are done.
    fn forget_alarms(&mut self, trigger: &Name, what: &mut AlarmsLeft, left: &mut usize) -> bool {
        let from = match what {
            AlarmsLeft::Stay => return true,
            AlarmsLeft::Silenced(next) => next.clone(),
            AlarmsLeft::Deleted => None,
        };
        *left -= self.forget_due_runs(trigger, *left);
        if *left == 0 {
            return false;
        }
        let alarms = self
            .triggers
            .alarms
            .range((trigger.clone(), from)..)
            .take_while(|((name, _), _)| name == trigger);
        let mut alarms: Vec<_> = alarms.take(*left + 1).map(|(key, _)| key.clone()).collect();
        let next = if alarms.len() > *left { alarms.pop() } else { None };
        for key in &alarms {
            let has_fired = self.triggers.alarms.get(key).is_some_and(|alarm| alarm.fired.is_some());
            if has_fired
                && matches!(what, AlarmsLeft::Silenced(_))
                && let Some(alarm) = self.triggers.alarms.get_mut(key)
            {
                (alarm.raised, alarm.held) = (false, None);
            } else {
                self.triggers.alarms.remove(key);
            }
        }
        *left -= alarms.len();
        let Some((_, next)) = next else { return true };
        if let AlarmsLeft::Silenced(place) = what {
            *place = next;
        }
        false
    }

    /// The subjects that a trigger tracks for a condition, alone or together with other conditions.
    fn subjects_of(&self, trigger: &Name, condition: u8) -> impl Iterator<Item = &Subject> {
        let key = |subject| (trigger.clone(), subject);
        let series = |series| key(Subject::Series { condition, series: SeriesId(series) });
        let silent = |condition| key(Subject::Silence { condition, node: None });
        let place = key(Subject::Place { node: Name::first(), jvm: None, instance: None });
        let of_several =
            self.triggers.tracked.range(place..silent(0)).filter(move |((_, subject), _)| match subject {
                Subject::Cluster { condition: Some(other) } => *other == condition,
                _ => true,
            });
        let alone = self.triggers.tracked.range(series(0)..=series(u32::MAX));
        let silent = self.triggers.tracked.range(silent(condition)..silent(condition + 1));
        let first_result = key(Subject::Result { id: 0, node: None });
        let name = trigger.clone();
        let results = self.triggers.tracked.range(first_result..).take_while(move |((of, _), _)| *of == name);
        alone.chain(of_several).chain(silent).chain(results).map(|((_, subject), _)| subject)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::testing::*;
    use rscaler_model::{EventKind, Kind, NoData, Per, Spec};

    /// A multiple of the rows that one entry deletes: the work must also come to an end if the last part is full.
    const NODES: usize = FORGOTTEN_MAX * 4;

    /// Another `no_data` makes it begin anew, which another threshold would not.
    fn busy(no_data: NoData, enabled: bool) -> Spec {
        trigger(|trigger| {
            trigger.per = Per::Node;
            trigger.cooldown = secs(60);
            trigger.conditions_mut().no_data = no_data;
            trigger.enabled = enabled;
        })
    }

    fn push(driver: &mut Driver, at: i64) {
        driver.until(at);
        let nodes: Vec<String> = (0..NODES).map(|number| format!("web{number:02}")).collect();
        driver.push(&nodes.iter().map(|node| (node.as_str(), at, 9.0)).collect::<Vec<_>>());
    }

    fn firings(driver: &Driver) -> usize {
        driver.events(|kind| matches!(kind, EventKind::TriggerFired { .. })).len()
    }

    /// Lets a trigger fire on all nodes, and then changes it. Returns how many entries it took to delete what it had
    /// tracked.
    fn change(change: impl FnOnce(&mut Driver)) -> (Driver, usize) {
        let mut driver = Driver::with_peers(1);
        let nodes: Vec<String> = (0..NODES).map(|number| format!("web{number:02}")).collect();
        driver.fleet(&nodes.iter().map(String::as_str).collect::<Vec<_>>());
        driver.put("busy", busy(NoData::Ignore, true));
        push(&mut driver, 10);
        assert_eq!(
            (firings(&driver), driver.state.triggers.tracked.len(), driver.state.triggers.alarms.len()),
            (NODES, NODES, NODES)
        );
        change(&mut driver);
        let mut entries = 0;
        while driver.state.has_work_left() {
            entries += 1;
            let rows = driver.state.triggers.tracked.len() + driver.state.triggers.alarms.len();
            driver.restart();
            driver.pass(10);
            let gone = rows - driver.state.triggers.tracked.len() - driver.state.triggers.alarms.len();
            assert!(gone <= FORGOTTEN_MAX, "{gone} rows in one entry");
        }
        (driver, entries)
    }

    #[test]
    fn a_changed_trigger_forgets_in_parts_before_it_judges_anew_and_keeps_its_cooldowns() {
        let (mut driver, entries) = change(|driver| {
            driver.put("busy", busy(NoData::FireAfter(secs(3600)), true));
            push(driver, 11);
            assert_eq!(firings(driver), NODES, "it waits");
        });
        assert!(entries > NODES * 2 / FORGOTTEN_MAX - 3, "{entries}");
        assert_eq!((driver.state.triggers.tracked.len(), driver.state.triggers.alarms.len()), (0, NODES));
        push(&mut driver, 69);
        assert_eq!(
            (firings(&driver), driver.state.triggers.tracked.len()),
            (NODES, NODES),
            "the cooldowns go on"
        );
        push(&mut driver, 70);
        assert_eq!(firings(&driver), NODES * 2);
    }

    #[test]
    fn a_trigger_that_was_disabled_or_deleted_inherits_nothing() {
        type Row = (&'static str, fn(&mut Driver));
        let table: [Row; 3] = [
            ("disabled and enabled", |driver| driver.put("busy", busy(NoData::Ignore, false))),
            ("deleted and created", |driver| drop(driver.try_delete(Kind::Trigger, "busy").unwrap())),
            ("changed, disabled and enabled", |driver| {
                driver.put("busy", busy(NoData::FireAfter(secs(3600)), true));
                driver.put("busy", busy(NoData::FireAfter(secs(3600)), false));
            }),
        ];
        for (case, forget) in table {
            let (mut driver, _) = change(|driver| {
                forget(driver);
                driver.put("busy", busy(NoData::Ignore, true));
            });
            assert_eq!(
                (driver.state.triggers.tracked.len(), driver.state.triggers.alarms.len()),
                (0, 0),
                "{case}"
            );
            push(&mut driver, 20);
            assert_eq!(firings(&driver), NODES * 2, "{case}: not even the cooldowns are left");
        }
    }

    #[test]
    fn a_counter_that_measures_something_else_is_forgotten_by_itself() {
        let (driver, entries) = change(|driver| {
            let Spec::Counter(mut other) = counter(10) else { unreachable!() };
            std::sync::Arc::make_mut(&mut other).source =
                rscaler_model::CounterSource::Ssh(rscaler_model::SshCounter {
                    script: rscaler_model::Value::Inline("nproc".to_string()),
                    parse: rscaler_model::Parse::Number,
                });
            driver.put("load1", Spec::Counter(other));
        });
        assert!(entries > NODES / FORGOTTEN_MAX - 2, "{entries}");
        assert_eq!(driver.state.triggers.tracked.len(), 0);
        let recovered = driver.events(|kind| matches!(kind, EventKind::TriggerRecovered(_)));
        assert_eq!(recovered.len(), NODES);
    }
}
