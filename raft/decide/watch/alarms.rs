//! Raises alarms, holds them back and recovers them. See "What fires" in the documentation of [`super`].

use std::time::Duration;

use super::{
    AlarmKey, Environment, FIRING_SAMPLES_MAX, Mode, SUBJECTS_AT_ONCE_MAX, Subject, TriggerEvent, Watch,
    evidence,
};
use rscaler_model::{Aggregate, Alarm, Evidence, Held, Name, Operator, Per, Phase, RunId, Timestamp};

/// How long a passing (short-lived) alarm is kept after its cooldown, so that people can see the result of its run. See
/// `has_passing_alarms`.
const PASSING_KEPT: Duration = Duration::from_secs(3600);
/// If the watch has more passing alarms than this, an alarm is deleted as soon as it recovers.
const PASSING_MAX: usize = 40_000;

impl Watch {
    /// Raises an alarm because `subject` fires, unless the alarm is already raised or something holds it back.
    pub(super) fn raise(
        &mut self,
        unit: &AlarmKey,
        subject: &Subject,
        at: Timestamp,
        env: &impl Environment,
        out: &mut Vec<TriggerEvent>,
    ) {
        let alarm = self.alarms.get(unit);
        if alarm.is_some_and(|alarm| alarm.raised) {
            return;
        }
        let node = self.node_of(subject).cloned();
        let held = match self.window_of(subject, env) {
            Some(window) => Some(Held::Maintenance(window)),
            None => {
                let fired = alarm.and_then(|alarm| alarm.fired);
                let cooling = fired.is_some_and(|fired| at < fired + self.plan.cooldown);
                cooling.then_some(Held::Cooldown)
            }
        };
        match held {
            None => self.fire(unit, node, std::slice::from_ref(subject), at, env, out),
            // An alarm that is already held back keeps its first reason, until a tick checks all its subjects.
            Some(held) if alarm.is_none_or(|alarm| alarm.held.is_none()) => {
                self.hold_back(unit, node, held, out)
            }
            Some(_) => {}
        }
    }

    fn window_of(&self, subject: &Subject, env: &impl Environment) -> Option<Name> {
        env.silences(self.plan.name.as_ref(), self.plan.cluster.as_ref(), self.node_of(subject), subject)
    }

    fn hold_back(&mut self, unit: &AlarmKey, node: Option<Name>, held: Held, out: &mut Vec<TriggerEvent>) {
        if let Held::Maintenance(window) = &held {
            out.push(TriggerEvent::Silenced { unit: unit.clone(), node, window: window.clone() });
        }
        self.set_held(unit, held);
    }

    fn set_held(&mut self, unit: &AlarmKey, held: Held) {
        self.alarms.entry(unit.clone()).or_default().held = Some(held);
        self.held.insert(unit.clone());
        self.changed.alarms.insert(unit.clone());
    }

    fn fire(
        &mut self,
        unit: &AlarmKey,
        node: Option<Name>,
        subjects: &[Subject],
        at: Timestamp,
        env: &impl Environment,
        out: &mut Vec<TriggerEvent>,
    ) {
        let alarm = self.alarms.entry(unit.clone()).or_default();
        alarm.raised = true;
        alarm.held = None;
        alarm.fired = Some(at);
        alarm.run = None;
        alarm.refused = None;
        self.changed.alarms.insert(unit.clone());
        let evidence = self.firing_samples(subjects, env);
        out.push(TriggerEvent::Fired { unit: unit.clone(), node, at, evidence });
    }

    /// Marks an alarm as recovered if none of its subjects is active any more.
    pub(super) fn recover(&mut self, unit: &AlarmKey, at: Timestamp, out: &mut Vec<TriggerEvent>) {
        if self.active.contains_key(unit) {
            return;
        }
        let Some(alarm) = self.alarms.get_mut(unit) else { return };
        if alarm.raised {
            out.push(TriggerEvent::Recovered { unit: unit.clone(), at });
        }
        if alarm.raised || alarm.held.is_some() {
            alarm.raised = false;
            alarm.held = None;
            self.changed.alarms.insert(unit.clone());
        }
        let Some(fired) = alarm.fired else { return drop(self.alarms.remove(unit)) };
        if self.has_passing_alarms() {
            self.forget_due = self.forget_due.min(self.kept_until(fired));
            if self.alarms.len() > PASSING_MAX {
                self.alarms.remove(unit);
                self.changed.alarms.insert(unit.clone());
            }
        }
    }

    /// Whether the alarms are *passing*: they are created and deleted with series or results, and not with the hosts of a
    /// cluster.
    pub(super) fn has_passing_alarms(&self) -> bool {
        let per = self.plan.per;
        per == Per::Series || per == Per::Node && self.plan.mode == Mode::Results
    }

    fn kept_until(&self, fired: Timestamp) -> Timestamp {
        fired + self.plan.cooldown + PASSING_KEPT
    }

    /// Deletes the passing alarms that have recovered long ago. Returns when the next one is due.
    pub(super) fn forget_passed_alarms(&mut self, wall: Timestamp) -> Timestamp {
        let mut next = Timestamp(i64::MAX);
        if !self.has_passing_alarms() {
            return next;
        }
        let mut passed = Vec::new();
        for (unit, alarm) in self.alarms.iter().filter(|(unit, _)| !self.active.contains_key(*unit)) {
            let due = self.kept_until(alarm.fired.unwrap_or_default());
            if due <= wall && passed.len() < SUBJECTS_AT_ONCE_MAX {
                passed.push(unit.clone());
            } else {
                next = next.min(due);
            }
        }
        for unit in passed {
            self.alarms.remove(&unit);
            self.changed.alarms.insert(unit);
        }
        next
    }

    /// Returns the alarm with this key, if it has fired or is held back.
    pub fn alarm(&self, unit: &AlarmKey) -> Option<&Alarm> {
        self.alarms.get(unit)
    }

    /// The subjects of an alarm that have fired and not recovered.
    pub fn active_of(&self, unit: &AlarmKey) -> impl Iterator<Item = &Subject> + use<'_> {
        self.active.get(unit).into_iter().flatten()
    }

    /// Updates all alarms after a change of configuration, which may have removed subjects.
    pub fn settle(&mut self, at: Timestamp, out: &mut Vec<TriggerEvent>) {
        for unit in self.alarms.keys().cloned().collect::<Vec<_>>() {
            self.recover(&unit, at, out);
        }
    }

    /// Must be called when maintenance windows were changed or deleted. The next tick then looks at the alarms that they held
    /// back.
    pub fn windows_changed(&mut self) {
        self.held_due = Timestamp(i64::MIN);
    }

    /// Raises alarms that nothing holds back any more.
    pub(super) fn raise_held(&mut self, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        let alarms = &self.alarms;
        self.held.retain(|unit| alarms.get(unit).is_some_and(|alarm| alarm.held.is_some()));
        let held: Vec<AlarmKey> = self.held.iter().cloned().collect();
        for unit in &held {
            self.recheck_held_alarm(unit, env, out);
        }
        self.held_due =
            held.iter().map(|unit| self.due_again(unit, env)).min().unwrap_or(Timestamp(i64::MAX));
    }

    /// Returns the earliest time at which a held alarm may be raised, even if no sample arrives.
    fn due_again(&self, unit: &AlarmKey, env: &impl Environment) -> Timestamp {
        let never = Timestamp(i64::MAX);
        let Some(alarm) = self.alarms.get(unit) else { return never };
        match &alarm.held {
            None => never,
            // After a cooldown, the next sample normally raises the alarm. Missing data and the results of expressions have no samples, so
            // their alarms are due when the cooldown ends.
            Some(Held::Cooldown) if self.fires_without_samples(unit) => {
                let ready = alarm.fired.map_or(Timestamp(i64::MIN), |fired| fired + self.plan.cooldown);
                ready.min(env.windows_change())
            }
            Some(_) => env.windows_change(),
        }
    }

    /// Whether an alarm is active because of missing data, or because of the result of an expression.
    fn fires_without_samples(&self, unit: &AlarmKey) -> bool {
        let last = self.active.get(unit).and_then(|active| active.last());
        matches!(last, Some(Subject::Silence { .. } | Subject::Result { .. }))
    }

    fn recheck_held_alarm(&mut self, unit: &AlarmKey, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        let Some(active) = self.active.get(unit) else { return };
        let Some(alarm) = self.alarms.get(unit) else { return };
        if alarm.raised {
            return self.release_steps(unit, env, out);
        }
        let ready = alarm.fired.map(|fired| fired + self.plan.cooldown);
        let mut firing = Vec::new();
        let mut at = Timestamp(i64::MIN);
        let mut reason = None;
        for subject in active {
            let is_firing =
                self.tracked.get(subject).is_some_and(|t| matches!(t.phase, Phase::Firing { .. }));
            if !is_firing {
                continue;
            }
            let node = self.node_of(subject);
            if let Some(window) = self.window_of(subject, env) {
                reason.get_or_insert((node.cloned(), Held::Maintenance(window)));
                continue;
            }
            let measured = match subject {
                Subject::Silence { .. } | Subject::Result { .. } => Some(env.wall()),
                // After a cooldown, only a new sample can raise the alarm: a tick does not know whether the condition still
                // holds.
                _ if alarm.held == Some(Held::Cooldown) => None,
                _ => self.measured_at(subject),
            };
            if let Some(measured) = measured
                && ready.is_none_or(|ready| measured >= ready)
            {
                at = at.max(measured);
                firing.push(subject.clone());
            } else {
                reason = Some((None, Held::Cooldown));
            }
        }
        if let Some(first) = firing.first() {
            let node = self.node_of(first).cloned();
            self.fire(unit, node, &firing, at, env, out);
        } else if let Some((node, held)) = reason {
            match (&alarm.held, &held) {
                (Some(before), held) if before == held => {}
                // Another window now holds the alarm back. This is not reported, because the first hold was already reported.
                (Some(Held::Maintenance(_)), Held::Maintenance(_)) => self.set_held(unit, held),
                _ => self.hold_back(unit, node, held, out),
            }
        }
    }

    /// Records that an alarm was raised without a run, because `window` holds back its steps.
    pub fn hold_steps(&mut self, unit: &AlarmKey, window: Name) {
        if let Some(alarm) = self.alarms.get_mut(unit).filter(|alarm| alarm.raised) {
            alarm.refused = None;
            self.set_held(unit, Held::Maintenance(window));
        }
    }

    fn release_steps(&mut self, unit: &AlarmKey, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        let free = self.firing(unit).find(|subject| self.window_of_steps(subject, env).is_none()).cloned();
        if let Some(subject) = free {
            let node = self.node_of(&subject).cloned();
            let evidence = self.firing_samples(&[subject], env);
            self.alarms.entry(unit.clone()).or_default().held = None;
            self.changed.alarms.insert(unit.clone());
            out.push(TriggerEvent::StepsDue { unit: unit.clone(), node, evidence });
            return;
        }
        // Update the reason for the hold, because another maintenance window may have followed the first.
        let held =
            self.firing(unit).find_map(|subject| self.window_of_steps(subject, env)).map(Held::Maintenance);
        if let Some(held) = held
            && self.alarms.get(unit).is_some_and(|alarm| alarm.held.as_ref() != Some(&held))
        {
            self.set_held(unit, held);
        }
    }

    /// The maintenance window that holds back the steps for a subject.
    fn window_of_steps(&self, subject: &Subject, env: &impl Environment) -> Option<Name> {
        let node = self.node_of(subject);
        env.silences_steps(self.plan.name.as_ref(), self.plan.cluster.as_ref(), node, subject)
    }

    /// The node and the evidence of the first subject of an alarm that fires, and whose node `is_wanted`.
    pub fn first_firing(
        &self,
        unit: &AlarmKey,
        is_wanted: impl Fn(Option<&Name>) -> bool,
        env: &impl Environment,
    ) -> Option<(Option<Name>, Vec<Evidence>)> {
        let subject = self.firing(unit).find(|subject| is_wanted(self.node_of(subject)))?;
        Some((self.node_of(subject).cloned(), self.firing_samples(std::slice::from_ref(subject), env)))
    }

    fn firing(&self, unit: &AlarmKey) -> impl Iterator<Item = &Subject> {
        self.active.get(unit).into_iter().flatten().filter(|subject| self.is_in_firing_phase(subject))
    }

    fn is_in_firing_phase(&self, subject: &Subject) -> bool {
        self.tracked.get(subject).is_some_and(|tracked| matches!(tracked.phase, Phase::Firing { .. }))
    }

    /// Records the run that a firing has started, or why there is none.
    pub fn record_run(&mut self, unit: &AlarmKey, run: Result<RunId, String>) {
        let Some(alarm) = self.alarms.get_mut(unit) else { return };
        match run {
            Ok(run) => alarm.run = Some(run),
            Err(why) => alarm.refused = Some(why),
        }
        self.changed.alarms.insert(unit.clone());
    }

    /// Records a run that began only now, because there was no room when its alarm was raised. The cooldown counts from now.
    pub fn record_late_run(&mut self, unit: &AlarmKey, run: RunId, now: Timestamp) {
        let Some(alarm) = self.alarms.get_mut(unit) else { return };
        alarm.fired = alarm.fired.max(Some(now));
        alarm.run = Some(run);
        alarm.refused = None;
        self.changed.alarms.insert(unit.clone());
    }

    /// Called if there is room now for a run that had to wait, but a maintenance window is open. The alarm is then held back
    /// as if it was raised now for the first time. It has no cooldown, because the earlier firing led to no run.
    pub fn hold_due(
        &mut self,
        unit: &AlarmKey,
        node: Option<&Name>,
        window: Name,
        out: &mut Vec<TriggerEvent>,
    ) {
        self.alarms.remove(unit);
        self.hold_back(unit, node.cloned(), Held::Maintenance(window), out);
        if !self.active.contains_key(unit) {
            self.alarms.remove(unit);
        }
    }

    /// The samples that are recorded with a firing: for the first subject, all samples since its condition held; for others, the
    /// last one. If `aggregate` is over the cluster, the value that was compared comes first.
    fn firing_samples(&self, subjects: &[Subject], env: &impl Environment) -> Vec<Evidence> {
        let mut found = Vec::new();
        for (position, subject) in subjects.iter().enumerate() {
            if found.len() >= FIRING_SAMPLES_MAX {
                break;
            }
            match subject {
                Subject::Series { series, .. } if position == 0 => {
                    found.extend(self.history(subject, *series, env));
                }
                Subject::Cluster { condition } => found.extend(self.compared(*condition)),
                _ => found.extend(self.samples_of(subject)),
            }
        }
        found.truncate(FIRING_SAMPLES_MAX);
        found
    }

    /// Returns the values that a subject currently compares with its conditions.
    pub fn present_evidence(&self, subject: &Subject) -> Vec<Evidence> {
        match subject {
            Subject::Cluster { condition } => self.compared(*condition),
            _ => self.samples_of(subject),
        }
    }

    /// The samples of a series since the condition held. If there are too many, the first one and the newest ones.
    fn history(
        &self,
        subject: &Subject,
        series: rscaler_model::SeriesId,
        env: &impl Environment,
    ) -> Vec<Evidence> {
        let Some(member) = self.members.get(&series) else { return Vec::new() };
        let Some(latest) = member.latest else { return Vec::new() };
        let since = match self.tracked.get(subject).map(|tracked| tracked.phase) {
            Some(Phase::Firing { held_since, .. } | Phase::Recovering { held_since, .. }) => held_since,
            _ => latest.at,
        };
        let mut samples = env.window(series, since, latest.at);
        if samples.last() != Some(&latest) {
            samples.push(latest);
        }
        if samples.len() > FIRING_SAMPLES_MAX {
            samples.drain(1..=samples.len() - FIRING_SAMPLES_MAX);
        }
        samples.into_iter().map(|sample| evidence(&member.key, sample)).collect()
    }

    /// The newest samples of the series that a subject depends on.
    pub(super) fn samples_of(&self, subject: &Subject) -> Vec<Evidence> {
        match subject {
            Subject::Series { series, .. } => {
                let member = self.members.get(series);
                let sample = member.and_then(|member| Some(evidence(&member.key, member.latest?)));
                sample.into_iter().collect()
            }
            Subject::Place { node, jvm, instance } => {
                let found = self.conditions_at(node, jvm.as_ref(), instance.as_ref());
                let members = found.into_iter().flatten();
                members.filter_map(|(id, s)| Some(evidence(&self.members.get(&id)?.key, s))).collect()
            }
            Subject::Cluster { condition } => {
                let positions = self.positions(*condition);
                let share = FIRING_SAMPLES_MAX / positions.len();
                positions.flat_map(|position| self.supporting_samples(position, share)).collect()
            }
            Subject::Silence { condition, node } => {
                let condition = usize::from(*condition);
                let at = self.last_heard(condition, node.as_ref()).unwrap_or(self.row.from);
                vec![Evidence { series: self.key_over(condition, node.as_ref()), at, value: None }]
            }
            Subject::Result { .. } => Vec::new(),
        }
    }

    /// For each condition, the value over the cluster, and the samples that support the condition most.
    fn compared(&self, condition: Option<u8>) -> Vec<Evidence> {
        let positions = self.positions(condition);
        let share = FIRING_SAMPLES_MAX / positions.len();
        let measures = self.measures();
        let mut found = Vec::new();
        for position in positions {
            let value = measures[position].map(super::Measure::shown);
            let series = self.key_over(position, None);
            found.extend(value.map(|_| Evidence { series, at: self.row.clock, value }));
            found.extend(self.supporting_samples(position, share - 1));
        }
        found
    }

    /// The fresh samples that support a condition most, at most `count`: for `>`, those with the largest values.
    fn supporting_samples(&self, position: usize, count: usize) -> Vec<Evidence> {
        let condition = &self.plan.conditions[position];
        let mut samples: Vec<_> = self.fresh(position).collect();
        if samples.is_empty() {
            // There may be no fresh samples: all nodes stopped reporting after the trigger began to fire, or the trigger
            // fires because `count` is low.
            samples = self.last_of(position).collect();
        }
        let rises = matches!(condition.op, Operator::Less | Operator::LessOrEqual);
        if self.plan.aggregate != Aggregate::Count {
            samples.sort_by(|(_, a), (_, b)| {
                let order = a.value.total_cmp(&b.value);
                if rises { order } else { order.reverse() }
            });
        }
        samples.into_iter().take(count).map(|(member, sample)| evidence(&member.key, sample)).collect()
    }
}
