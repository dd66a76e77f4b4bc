//! Computes how fast a counter grows in a step. The result is that of Prometheus's `rate()`. For a step with a single
//! sample, for which Prometheus returns nothing, it is the growth since the sample before.

/// A counter's value at a time.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Point {
    /// The time in ms.
    pub(crate) time: i64,
    pub(crate) value: f64,
    /// Whether it comes from a rollup without edges. The value is then the rollup's maximum, which is used as the value at the
    /// rollup's end.
    pub(crate) rolled_up: bool,
}

impl Point {
    pub(crate) fn of_sample((time, value): (i64, f64)) -> Point {
        Point { time, value, rolled_up: false }
    }
}

/// The samples of one step so far, and the last one before it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Growth {
    before: Option<Point>,
    first: Point,
    last: Point,
    /// The growth between the first and the last sample.
    grown: f64,
    /// The number of samples in the step, not counting the first.
    more: u32,
}

impl Growth {
    pub(crate) fn new(before: Option<Point>, first: Point) -> Self {
        Self { before, first, last: first, grown: 0.0, more: 0 }
    }

    pub(crate) fn last(&self) -> Point {
        self.last
    }

    pub(crate) fn add(&mut self, point: Point) {
        let value = point.value;
        if point.time > self.last.time {
            self.grown += growth(self.last.value, value);
            self.last = point;
            self.more += 1;
        } else if value > self.last.value {
            // This is another part of the same rollup.
            self.grown += if self.more == 0 { 0.0 } else { value - self.last.value };
            self.last.value = value;
            if self.more == 0 {
                self.first = self.last;
            }
        }
    }

    /// Adds the `samples` of a rollup that follow its first one.
    pub(crate) fn skip_to(&mut self, last: Point, grown: f64, samples: u32) {
        if last.time > self.last.time {
            (self.last, self.grown, self.more) = (last, self.grown + grown, self.more + samples);
        }
    }

    /// Returns the growth per second in the range `from..to`, which is in ms, or `None` if it is not known. It extrapolates like
    /// Prometheus. If the gap between an end of the range and the nearest sample is about the distance between samples, the growth is
    /// extrapolated to that end. Otherwise it is extrapolated by half of that distance. It is never extrapolated to a value below zero.
    pub(crate) fn per_second(&self, from: i64, to: i64) -> Option<f64> {
        if self.more == 0 {
            // A rollup can't be compared with a sample, because the time between the two is not known. Finer rollups may
            // start within the last coarser one.
            let before = self
                .before
                .filter(|before| before.rolled_up == self.first.rolled_up && before.time < self.first.time)?;
            return Some(growth(before.value, self.first.value) / seconds(before.time, self.first.time));
        }
        let to = to.max(self.last.time);
        let sampled = seconds(self.first.time, self.last.time);
        let distance = sampled / f64::from(self.more);
        let mut to_first = seconds(from, self.first.time);
        if self.grown > 0.0 && self.first.value >= 0.0 {
            to_first = to_first.min(sampled * (self.first.value / self.grown));
        }
        // A rollup covers the whole period before its end.
        let before = if self.first.rolled_up { to_first } else { extrapolated(to_first, distance) };
        let covered = sampled + before + extrapolated(seconds(self.last.time, to), distance);
        Some(self.grown * (covered / sampled / seconds(from, to)))
    }
}

fn seconds(from_ms: i64, to_ms: i64) -> f64 {
    (to_ms - from_ms) as f64 / 1000.0
}

/// Returns by how many seconds the growth is extrapolated towards an end of the range. `gap` is the time from that end to the nearest
/// sample, and `distance` is the time between samples, both in seconds.
fn extrapolated(gap: f64, distance: f64) -> f64 {
    if gap < distance * 1.1 { gap } else { distance / 2.0 }
}

/// The growth of a counter. A decrease means that it was restarted from zero.
fn growth(before: f64, after: f64) -> f64 {
    if after >= before { after - before } else { after }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use proptest::prelude::*;

    use super::*;

    fn point(time: i64, value: f64) -> Point {
        Point { time, value, rolled_up: false }
    }

    fn of(points: impl IntoIterator<Item = Point>) -> Growth {
        let mut points = points.into_iter();
        let mut growth = Growth::new(None, points.next().unwrap());
        points.for_each(|point| growth.add(point));
        growth
    }

    /// The expected values are from Debian's Prometheus 2.42. For each row, `promtool test rules` evaluated
    /// `rate(series[1m])` at `eval_time: 1m` on a series with `interval: 1s` and 61 values: those of the row, and `_` for
    /// all other seconds.
    #[test]
    fn rates_are_those_of_prometheus() {
        type Row = (&'static str, &'static [(i64, f64)], f64);
        let table: [Row; 8] = [
            (
                "steady",
                &[(3, 1000.0), (13, 1010.0), (23, 1020.0), (33, 1030.0), (43, 1040.0), (53, 1050.0)],
                1.0,
            ),
            ("begins within the step", &[(33, 500.0), (43, 530.0), (53, 545.0)], 1.2000000000000002),
            ("ends within the step", &[(3, 500.0), (13, 530.0), (23, 545.0)], 1.0499999999999998),
            ("starts again", &[(4, 100.0), (14, 160.0), (24, 10.0), (34, 30.0), (44, 30.0), (54, 75.0)], 2.7),
            ("starts from near zero", &[(25, 2.0), (35, 102.0), (45, 202.0), (55, 302.0)], 5.866666666666666),
            ("has a gap", &[(5, 7000.0), (15, 7020.0), (45, 7110.0), (55, 7115.0)], 2.3000000000000003),
            ("two samples", &[(12, 900.0), (42, 960.0)], 2.0),
            ("stands still", &[(9, 42.0), (29, 42.0), (49, 42.0)], 0.0),
        ];
        for (name, samples, expected) in table {
            let rate = of(samples.iter().map(|(at, value)| point(at * 1000, *value))).per_second(0, 60_000);
            assert!((rate.unwrap() - expected).abs() < 1e-12, "{name}: {rate:?} is not {expected}");
        }
    }

    #[test]
    fn a_single_sample_gives_the_growth_since_the_one_before() {
        let of =
            |before, value| Growth::new(before, point(3_600_000, value)).per_second(3_600_000, 3_660_000);
        assert_eq!(of(Some(point(0, 400.0)), 4000.0), Some(1.0), "over the hour between them");
        assert_eq!(of(Some(point(0, 400.0)), 360.0), Some(0.1), "from zero, as it fell");
        assert_eq!(of(None, 4000.0), None);
    }

    #[test]
    fn the_parts_of_a_rollup_are_one_point() {
        let rolled = |time, value| Point { rolled_up: true, ..point(time, value) };
        let whole = [rolled(300_000, 20.0), rolled(600_000, 50.0), rolled(900_000, 80.0)];
        let parts = [
            rolled(300_000, 10.0),
            whole[0],
            rolled(600_000, 40.0),
            whole[1],
            rolled(600_000, 3.0),
            whole[2],
        ];
        let rate = |growth: Growth| growth.per_second(0, 900_000);
        assert_eq!(rate(of(parts)), rate(of(whole)));
    }

    proptest! {
        #[test]
        fn a_counter_that_grows_evenly_has_that_rate_however_far_apart_its_samples_are(
            interval in 1i64..100_000, offset in 0i64..100_000, step in 1i64..400_000,
        ) {
            let mut before = None;
            let mut steps = std::collections::BTreeMap::new();
            for time in (0..12).map(|i| offset + i * interval) {
                let point = point(time, 1e6 + time as f64 / 500.0);
                let growth = steps.entry(time / step).or_insert_with(|| Growth::new(before, point));
                if growth.first.time < time {
                    growth.add(point);
                }
                before = Some(point);
            }
            // The first and the last step are left out, because only a part of them has samples.
            let whole = steps.len().saturating_sub(2);
            for (at, growth) in steps.into_iter().skip(1).take(whole) {
                let rate = growth.per_second(at * step, (at + 1) * step).unwrap();
                prop_assert!((rate - 2.0).abs() < 1e-6, "{} in step {}", rate, at);
            }
        }
    }
}
