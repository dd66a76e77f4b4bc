//! The series of a graph, while their points and extremes are collected.

use std::collections::BTreeMap;

use rscaler_labels::{Labels, NAME};

use super::Extremes;
use super::bounds::Interval;
use crate::column::Series;
use crate::{Samples, Value};

pub(super) struct Lines {
    /// The times of the points. Each point represents the period since the previous point.
    times: Vec<i64>,
    series: BTreeMap<Labels, Line>,
    series_max: usize,
    pub is_truncated: bool,
}

#[derive(Default)]
struct Line {
    points: Samples,
    /// For each time, the values that were reached. Empty until extremes are added.
    reached: Vec<Interval>,
}

/// Values that a series has reached at some time after `after_ms` and up to `until_ms`.
pub(super) struct Reached {
    pub after_ms: i64,
    pub until_ms: i64,
    /// `low` may be above `high` if little is known about the values.
    pub values: Interval,
}

impl Lines {
    pub(super) fn new(times: Vec<i64>, series_max: usize) -> Lines {
        Lines { times, series: BTreeMap::new(), series_max, is_truncated: false }
    }

    pub(super) fn points(&self) -> usize {
        self.times.len()
    }

    /// Appends the points of a matrix.
    pub(super) fn add_points(&mut self, matrix: Value) {
        let Value::Matrix(all) = matrix else { return };
        for (labels, samples) in all {
            if self.admits(&labels) {
                let points = &mut self.series.entry(labels).or_default().points;
                points.times.extend(samples.times);
                points.values.extend(samples.values);
            }
        }
    }

    /// Widens the extremes of a series. `found` is ordered by time.
    pub(super) fn add_extremes(&mut self, series: &Series, found: impl Iterator<Item = Reached>) {
        let labels =
            if series.drops_name { series.labels.filter(|name| name != NAME) } else { series.labels.clone() };
        if !self.admits(&labels) {
            return;
        }
        let reached = &mut self.series.entry(labels).or_default().reached;
        reached.resize(self.times.len(), Interval::EMPTY);
        let mut first = 0;
        for Reached { after_ms, until_ms, values } in found {
            while self.times.get(first).is_some_and(|time| *time <= after_ms) {
                first += 1;
            }
            // A rollup may be longer than a step. Its extremes are added to every step that it overlaps, so that the step in which they
            // occurred has them.
            for (time, reached) in self.times[first..].iter().zip(&mut reached[first..]) {
                *reached = reached.hull(values);
                if *time >= until_ms {
                    break;
                }
            }
        }
    }

    /// The matrix, and the extremes of each of its series.
    pub(super) fn finish(self) -> (Value, Vec<Vec<Extremes>>) {
        let mut matrix = Vec::new();
        let mut all = Vec::new();
        for (labels, line) in self.series {
            let extremes = line.extremes(&self.times);
            if !line.points.times.is_empty() || !extremes.is_empty() {
                matrix.push((labels, line.points));
                all.push(extremes);
            }
        }
        (Value::Matrix(matrix), all)
    }

    fn admits(&mut self, labels: &Labels) -> bool {
        let has_room = self.series.len() < self.series_max || self.series.contains_key(labels);
        self.is_truncated |= !has_room;
        has_room
    }
}

impl Line {
    fn extremes(&self, times: &[i64]) -> Vec<Extremes> {
        let mut extremes = Vec::new();
        for (time_ms, reached) in times.iter().zip(&self.reached) {
            let point = match self.points.times.binary_search(time_ms) {
                Ok(index) if self.points.values[index].is_finite() => {
                    Interval::point(self.points.values[index])
                }
                _ => Interval::EMPTY,
            };
            let Interval { low: min, high: max } = reached.hull(point);
            if min <= max && (min < point.low || max > point.high) {
                extremes.push(Extremes { time_ms: *time_ms, min, max });
            }
        }
        extremes
    }
}
