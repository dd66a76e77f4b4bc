//! Triggers whose `aggregate` is over the cluster.

use std::time::Duration;

use super::{Environment, Member, Mode, Sample, Subject, TriggerEvent, Watch, bits, hold, to_u8};
use crate::threshold;
use crate::threshold::{Measure, Verdict};
use rscaler_model::{Aggregate, Matching, Phase, SeriesId, Timestamp};

/// Adds up the samples of one condition over the cluster.
#[derive(Clone, Copy)]
struct Fold {
    count: u32,
    sum: f64,
    least: f64,
    most: f64,
}

impl Fold {
    const EMPTY: Fold = Fold { count: 0, sum: 0.0, least: f64::INFINITY, most: f64::NEG_INFINITY };

    fn add(&mut self, value: f64) {
        self.count += 1;
        self.sum += value;
        self.least = self.least.min(value);
        self.most = self.most.max(value);
    }

    fn measure(self, aggregate: Aggregate) -> Option<Measure> {
        match aggregate {
            Aggregate::Count => Some(Measure::Value(f64::from(self.count))),
            _ if self.count == 0 => None,
            Aggregate::Avg => Some(Measure::Mean { sum: self.sum, count: self.count }),
            Aggregate::Sum => Some(Measure::Value(self.sum)),
            Aggregate::Min => Some(Measure::Value(self.least)),
            Aggregate::Max => Some(Measure::Value(self.most)),
            Aggregate::Each => None,
        }
    }
}

impl Watch {
    pub(super) fn judge_cluster(&mut self, env: &impl Environment, out: &mut Vec<TriggerEvent>) {
        let measures = self.measures();
        let plan = &self.plan;
        let at = self.row.clock;
        let verdicts: Vec<Verdict> = plan
            .conditions
            .iter()
            .zip(measures)
            .map(|(condition, measure)| threshold::judge(condition, measure))
            .collect();
        if plan.matching == Matching::All && verdicts.len() > 1 {
            let subject = Subject::Cluster { condition: None };
            let verdict = self.require_data_to_clear(
                &subject,
                threshold::all(verdicts),
                0..self.plan.conditions.len(),
                env,
            );
            self.step_joint(subject, verdict, at, env, out);
        } else {
            for (position, verdict) in verdicts.into_iter().enumerate() {
                let subject = Subject::Cluster { condition: Some(to_u8(position)) };
                let verdict = self.require_data_to_clear(&subject, verdict, position..position + 1, env);
                self.step_joint(subject, verdict, at, env, out);
            }
        }
    }

    /// Turns `Clear` into `NoData` while a series that took part in the firing has no samples, because the value of the
    /// other series does not prove a recovery. This does not apply to `count`, which measures how many series there are.
    fn require_data_to_clear(
        &self,
        subject: &Subject,
        verdict: Verdict,
        mut positions: std::ops::Range<usize>,
        env: &impl Environment,
    ) -> Verdict {
        let Some(Phase::Firing { held_since, .. } | Phase::Recovering { held_since, .. }) =
            self.tracked.get(subject).map(|tracked| tracked.phase)
        else {
            return verdict;
        };
        let is_unproven = verdict == Verdict::Clear
            && self.plan.aggregate != Aggregate::Count
            && positions.any(|position| self.lacks_series(position, held_since, env));
        if is_unproven { Verdict::NoData } else { verdict }
    }

    /// Whether a series of a condition has had fresh samples since `held_since` and has none now, although more
    /// are expected.
    fn lacks_series(&self, position: usize, held_since: Timestamp, env: &impl Environment) -> bool {
        let interval = self.plan.intervals[position];
        self.sampled_during_firing(position, held_since)
            .any(|(id, at)| !hold::is_fresh(at, self.row.clock, interval) && env.awaits_reading(id))
    }

    /// The series of a condition that have had fresh samples since `held_since`, each with the time of its newest sample.
    fn sampled_during_firing(
        &self,
        position: usize,
        held_since: Timestamp,
    ) -> impl Iterator<Item = (SeriesId, Timestamp)> {
        self.members
            .iter()
            .filter(move |(_, member)| member.is_read_by(position))
            .filter_map(|(id, member)| Some((*id, member.sampled_at()?)))
            .filter(move |(_, at)| hold::is_fresh(*at, held_since, self.plan.intervals[position]))
    }

    /// Whether a condition of a firing subject has lost all series that it has had since it began to hold: they were removed, or
    /// have ended.
    pub(super) fn has_lost_all_series(
        &self,
        condition: Option<u8>,
        phase: Phase,
        env: &impl Environment,
    ) -> bool {
        let (Phase::Firing { held_since, .. } | Phase::Recovering { held_since, .. }) = phase else {
            return false;
        };
        let has_series =
            |position| self.sampled_during_firing(position, held_since).any(|(id, _)| env.awaits_reading(id));
        self.plan.aggregate != Aggregate::Count && !self.positions(condition).all(has_series)
    }

    /// The value of each condition at the time of the cluster's clock. Goes over the series once, in their order.
    pub(super) fn measures(&self) -> Vec<Option<Measure>> {
        let mut folds = vec![Fold::EMPTY; self.plan.conditions.len()];
        for member in self.members.values() {
            let Some(sample) = member.latest else { continue };
            for position in bits(member.conditions) {
                if hold::is_fresh(sample.at, self.row.clock, self.plan.intervals[position]) {
                    folds[position].add(sample.value);
                }
            }
        }
        folds.into_iter().map(|fold| fold.measure(self.plan.aggregate)).collect()
    }

    /// The conditions of a [`Subject::Cluster`].
    pub(super) fn positions(&self, condition: Option<u8>) -> std::ops::Range<usize> {
        match condition.map(usize::from) {
            Some(position) => position..position + 1,
            None => 0..self.plan.conditions.len(),
        }
    }

    /// A condition's series with their newest sample, in series order.
    pub(super) fn last_of(&self, position: usize) -> impl Iterator<Item = (&Member, Sample)> {
        let reading = self.members.values().filter(move |member| member.conditions & (1 << position) != 0);
        reading.filter_map(|member| Some((member, member.latest?)))
    }

    /// A condition's series with a fresh sample, in series order.
    pub(super) fn fresh(&self, position: usize) -> impl Iterator<Item = (&Member, Sample)> {
        let clock = self.row.clock;
        let interval = self.plan.intervals[position];
        self.last_of(position).filter(move |(_, sample)| hold::is_fresh(sample.at, clock, interval))
    }

    /// Returns when `count` must be evaluated if no new sample arrives before then. Returns `None` for other aggregates.
    pub(super) fn count_due(&self) -> Option<Timestamp> {
        if self.plan.aggregate != Aggregate::Count || self.plan.mode != Mode::Cluster {
            return None;
        }
        // `count` is evaluated once in every interval. The first three intervals of a trigger are skipped, because the nodes may not have
        // reported yet.
        let pause = self.plan.intervals.iter().copied().min().unwrap_or(Duration::from_secs(1));
        let quiet = self.plan.interval_max() * hold::FRESH_INTERVALS;
        Some((self.row.clock + pause).max(self.row.from + quiet))
    }

    /// Advances the cluster's clock if no samples arrive, so that `count` notices the silence.
    pub(super) fn count_silent_cluster(&mut self, env: &impl Environment) {
        let Some(due) = self.count_due() else { return };
        let wall = env.wall();
        let quiet = self.plan.interval_max() * hold::FRESH_INTERVALS;
        if !self.row.open && wall > due && wall >= env.resumed() + quiet {
            // Set the clock to the last millisecond of the previous second, so that this tick evaluates that second.
            self.row.clock = Timestamp(super::second(wall).saturating_mul(1000) - 1);
            self.row.open = true;
            self.changed.row = true;
        }
    }
}
