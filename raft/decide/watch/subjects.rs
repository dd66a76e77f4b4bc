//! Moves subjects to their next phase, and updates their alarms.

use std::time::Duration;

use super::{Environment, FORGET_AFTER, SUBJECTS_AT_ONCE_MAX, TriggerEvent, Watch};
use crate::hold;
use crate::threshold::Verdict;
use rscaler_model::{Phase, Subject, SubjectState, Timestamp};

impl Watch {
    /// Advances the phase of a subject that depends on several series. `at` is the time of their newest sample.
    pub(super) fn step_joint(
        &mut self,
        subject: Subject,
        verdict: Verdict,
        at: Timestamp,
        env: &impl Environment,
        out: &mut Vec<TriggerEvent>,
    ) {
        let seen = self.tracked.get(&subject).and_then(|tracked| tracked.seen);
        let gap = hold::gap(seen, at, self.plan.interval_max());
        self.step(subject, verdict, at, gap, env, out);
    }

    /// Moves a subject to the phase that follows from `verdict`, and updates its alarm.
    pub(super) fn step(
        &mut self,
        subject: Subject,
        verdict: Verdict,
        at: Timestamp,
        gap: Duration,
        env: &impl Environment,
        out: &mut Vec<TriggerEvent>,
    ) {
        let before = self.tracked.get(&subject).copied();
        let was = before.map_or(Phase::Ok, |tracked| tracked.phase);
        if verdict == Verdict::NoData || (was == Phase::Ok && verdict != Verdict::Holds) {
            return;
        }
        let phase = hold::advance(was, verdict, at, gap, self.plan.hold);
        let several = !matches!(subject, Subject::Series { .. });
        let seen = match (phase, verdict) {
            (Phase::Pending { .. }, Verdict::Holds) if several => Some(at),
            (Phase::Pending { .. }, _) => before.and_then(|tracked| tracked.seen),
            _ => None,
        };
        self.enter(subject, SubjectState { phase, seen }, at, env, out);
    }

    /// Stores the new state of a subject, and updates its alarm.
    pub(super) fn enter(
        &mut self,
        subject: Subject,
        now: SubjectState,
        at: Timestamp,
        env: &impl Environment,
        out: &mut Vec<TriggerEvent>,
    ) {
        let before = self.tracked.get(&subject).copied();
        if before != Some(now) && (before.is_some() || now.phase != Phase::Ok) {
            self.changed.subjects.insert(subject.clone());
        }
        if now.phase == Phase::Ok {
            self.tracked.remove(&subject);
        } else {
            self.tracked.insert(subject.clone(), now);
            let is_looked_at = matches!(subject, Subject::Cluster { .. }) && env.ends_only_on_reading();
            self.forget_due =
                if is_looked_at { Timestamp(i64::MIN) } else { self.forget_due.min(at + FORGET_AFTER) };
        }
        if now.phase.is_active() {
            let unit = self.unit_of(&subject);
            self.active.entry(unit.clone()).or_default().insert(subject.clone());
            if matches!(now.phase, Phase::Firing { .. }) {
                self.raise(&unit, &subject, at, env, out);
            }
        } else if before.is_some_and(|before| before.phase.is_active()) {
            self.deactivate(&subject, at, out);
        }
    }

    /// Deletes subjects that have had no samples for [`FORGET_AFTER`].
    pub(super) fn forget_stale(&mut self, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        let wall = env.wall();
        if wall < self.forget_due {
            return;
        }
        let mut next = self.forget_passed_alarms(wall);
        let mut stale = Vec::new();
        for (subject, tracked) in &self.tracked {
            // These subjects never become stale: a silence exists because there are no samples, and only an evaluation ends a
            // result.
            if matches!(subject, Subject::Silence { .. } | Subject::Result { .. }) {
                continue;
            }
            if tracked.phase.is_active() && env.ends_only_on_reading() {
                if let Subject::Cluster { condition } = subject {
                    // The watch is not notified when the subject's last series is gone, so it checks at every tick.
                    next = wall;
                    stale.extend(
                        self.has_lost_all_series(*condition, tracked.phase, env).then(|| subject.clone()),
                    );
                }
                continue;
            }
            let measured = self.measured_at(subject).unwrap_or(Timestamp(i64::MIN));
            // Do not count the time before the control plane resumed, because it could not receive samples while it was stopped.
            let due = measured.max(env.resumed()) + FORGET_AFTER;
            if due <= wall { stale.push(subject.clone()) } else { next = next.min(due) }
        }
        if stale.len() > SUBJECTS_AT_ONCE_MAX {
            stale.truncate(SUBJECTS_AT_ONCE_MAX);
            next = wall;
        }
        for subject in stale {
            self.enter(subject, SubjectState { phase: Phase::Ok, seen: None }, wall, env, out);
        }
        self.forget_due = next;
    }

    /// When the newest sample of a subject was measured.
    pub fn measured_at(&self, subject: &Subject) -> Option<Timestamp> {
        match subject {
            Subject::Series { series, .. } => self.members.get(series)?.latest.map(|sample| sample.at),
            Subject::Place { node, jvm, instance } => {
                let found = self.conditions_at(node, jvm.as_ref(), instance.as_ref());
                found.into_iter().flatten().map(|(_, sample)| sample.at).max()
            }
            Subject::Cluster { .. } => Some(self.row.clock),
            Subject::Result { .. } => None,
            Subject::Silence { condition, node } => self.last_heard(usize::from(*condition), node.as_ref()),
        }
    }
}
