//! Finds out when a trigger would have fired, even if only rollups are left of its samples. A rollup has only the
//! minimum and the maximum of a period, so a firing is found only if these two values prove it.
//!
//! Without `for`, a single sample can make a trigger fire. So it is enough if the condition holds for one of the two
//! values: for `> 4`, the maximum. Otherwise the condition must have held all the time, so it must also hold for the
//! other value. Firings that are not proven in one of these ways are not found.

use std::time::Duration;

use super::replay::{Stay, WouldHaveFired, replay};
use super::watch::Sample;
use crate::hold::FRESH_INTERVALS;
use rscaler_model::{Aggregate, Matching, Operator, SeriesKey, Timestamp, Trigger};

/// The stored data of a series at one time: a sample, or the minimum and the maximum of a period that begins then.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Kept {
    at: i64,
    least: f64,
    greatest: f64,
}

impl Kept {
    /// When the sample was measured, or when the period begins.
    pub fn at(&self) -> Timestamp {
        Timestamp(self.at)
    }

    /// Combines the results of two queries, one for the minima and one for the maxima. The maxima are needed only for
    /// times of which there are only rollups.
    pub fn pair(least: &[(i64, f64)], greatest: &[(i64, f64)]) -> Vec<Kept> {
        let mut greatest = greatest.iter().peekable();
        let mut kept: Vec<Kept> = Vec::with_capacity(least.len());
        for &(at, least) in least {
            while greatest.next_if(|(time, _)| *time < at).is_some() {}
            let greatest = greatest.next_if(|(time, _)| *time == at).map_or(least, |(_, value)| *value);
            match kept.last_mut() {
                // Merge entries with the same time, because the values of one period may come in several parts.
                Some(last) if last.at == at => {
                    last.least = last.least.min(least);
                    last.greatest = last.greatest.max(greatest);
                }
                _ => kept.push(Kept { at, least, greatest }),
            }
        }
        kept
    }
}

/// Like [`replay`], for series of which some times are rolled up. `rolled_up` describes the two kinds of rollups, the
/// one for older data first: the time before which nothing finer is stored, and the length of its periods, both in ms.
pub fn replay_kept(
    trigger: &Trigger,
    series: &[(SeriesKey, Duration, Vec<Kept>)],
    stays: &[Stay],
    rolled_up: [(i64, i64); 2],
    from: Timestamp,
    to: Timestamp,
) -> Vec<WouldHaveFired> {
    let series = series.iter().map(|(key, interval, kept)| {
        let proof = proof(trigger, &key.counter);
        let every = i64::try_from((*interval * FRESH_INTERVALS).as_millis()).unwrap_or(i64::MAX).max(1);
        let samples = kept.iter().enumerate().flat_map(move |(position, one)| {
            let width = rolled_up.iter().find(|(before, _)| one.at < *before).map_or(1, |(_, width)| *width);
            let next = kept.get(position + 1).map_or(i64::MAX, |next| next.at);
            // Repeats the value often enough that there is no gap in the data.
            let times =
                (one.at..next.min(one.at + width)).step_by(usize::try_from(every).unwrap_or(usize::MAX));
            let value = proof.of(one);
            times.filter_map(move |at| Some(Sample { at: Timestamp(at), value: value? }))
        });
        (key.clone(), *interval, samples)
    });
    replay(trigger, series, stays, from, to)
}

/// Which value of a period can prove that a condition held.
#[derive(Clone, Copy)]
enum Proof {
    Least,
    Greatest,
    /// The period proves the condition only if its minimum and its maximum are equal.
    Both,
}

impl Proof {
    fn of(self, kept: &Kept) -> Option<f64> {
        match self {
            Proof::Least => Some(kept.least),
            Proof::Greatest => Some(kept.greatest),
            Proof::Both => (kept.least == kept.greatest).then_some(kept.least),
        }
    }
}

fn proof(trigger: &Trigger, counter: &str) -> Proof {
    let aggregate = trigger.conditions().map_or(Aggregate::Each, |conditions| conditions.aggregate);
    let is_any = trigger.conditions().is_none_or(|conditions| conditions.matching == Matching::Any);
    // The number of samples does not depend on their values.
    if aggregate == Aggregate::Count {
        return Proof::Least;
    }
    let is_single = aggregate == Aggregate::Each && (is_any || trigger.when().len() == 1);
    let one_is_enough = is_single && trigger.hold.is_zero();
    let mut reading = trigger.when().iter().filter(|condition| condition.counter.as_str() == counter);
    if reading.clone().all(|c| matches!(c.op, Operator::Greater | Operator::GreaterOrEqual)) {
        if one_is_enough { Proof::Greatest } else { Proof::Least }
    } else if reading.all(|c| matches!(c.op, Operator::Less | Operator::LessOrEqual)) {
        if one_is_enough { Proof::Least } else { Proof::Greatest }
    } else {
        Proof::Both
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use rscaler_model::{Condition, NoData, Per};
    use rscaler_model::{Conditions, TriggerSource};

    const MINUTES: i64 = 300_000;

    /// When a trigger would have fired and recovered, in minutes. `values` has the minimum and the maximum of five
    /// periods.
    fn fired(op: Operator, hold_mins: u64, values: [(f64, f64); 5]) -> Vec<(i64, Option<i64>)> {
        let name = |text| rscaler_model::Name::new(text).unwrap();
        let condition =
            Condition { counter: name("load1"), instance: None, op, threshold: 4.0, recover: None };
        let trigger = Trigger {
            source: TriggerSource::Conditions(Conditions {
                cluster: name("web"),
                when: vec![condition],
                matching: Matching::Any,
                aggregate: Aggregate::Each,
                no_data: NoData::Ignore,
            }),
            notify: Default::default(),
            hold: Duration::from_secs(hold_mins * 60),
            per: Per::Trigger,
            cooldown: Duration::ZERO,
            enabled: true,
            steps: Vec::new(),
            job: None,
            at_once: None,
            give_up: None,
        };
        let points = |of: fn(&(f64, f64)) -> f64| -> Vec<_> {
            (0..).map(|at| at * MINUTES).zip(values.iter().map(of)).collect()
        };
        let kept = Kept::pair(&points(|values| values.0), &points(|values| values.1));
        let key = SeriesKey {
            counter: "load1".into(),
            node: "web01".into(),
            target_labels: None,
            own_labels: None,
        };
        let series = [(key, Duration::from_secs(10), kept)];
        let to = Timestamp(5 * MINUTES);
        let found = replay_kept(
            &trigger,
            &series,
            &[Stay::since(name("web01"), Timestamp(0))],
            [(0, 12 * MINUTES), (to.0, MINUTES)],
            Timestamp(0),
            to,
        );
        let minutes = |at: Timestamp| at.0 / 60_000;
        found.into_iter().map(|one| (minutes(one.at), one.recovered_at.map(minutes))).collect()
    }

    #[test]
    fn rollups_show_firings_as_far_as_their_extremes_prove_them() {
        use Operator::{Greater, Less, NotEqual};
        let spikes = [(1.0, 1.0), (1.0, 9.0), (6.0, 9.0), (6.0, 9.0), (1.0, 1.0)];
        assert_eq!(fired(Greater, 0, spikes), [(5, Some(20))], "one sample is enough");
        assert_eq!(fired(Greater, 5, spikes), [(15, Some(20))], "all samples of two stretches were above");
        assert_eq!(fired(Greater, 11, spikes), [], "it may have held before, or not");
        assert_eq!(fired(Less, 0, spikes), [(0, Some(10)), (20, None)]);
        assert_eq!(fired(NotEqual, 0, spikes), [(0, None)], "by the stretches in which nothing changed");
    }

    #[test]
    fn single_samples_are_replayed_as_they_are() {
        let kept =
            Kept::pair(&[(0, 1.0), (300, 2.0), (300, 1.0), (600, 5.0)], &[(0, 3.0), (300, 2.0), (300, 4.0)]);
        let extremes: Vec<_> = kept.iter().map(|one| (one.at, one.least, one.greatest)).collect();
        assert_eq!(extremes, [(0, 1.0, 3.0), (300, 1.0, 4.0), (600, 5.0, 5.0)]);
    }
}
