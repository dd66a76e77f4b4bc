//! Turns the readings of a series `up` into the periods in which its host was up or down. The functions here are pure.
//!
//! A reading is valid until the next one, unless more than two are missing between them. The interval is taken from the surrounding
//! readings, because it may have changed, failing readings may come more slowly, and agents don't report their interval.

use std::ops::{Range, RangeInclusive};

use rscaler_labels::is_stale;
use rscaler_promql::{Rollup, Samples};

use super::{HOUR_MS, MINUTE_MS};

/// Up to this many readings may be missing before the time counts as unmeasured.
const MISSING_MAX: i64 = 2;
/// A longer gap between readings is not taken as their interval, unless their counter has such an interval.
const STEP_MS_MAX: i64 = 15 * MINUTE_MS;
/// Ambiguous pieces that are closer than this are read again together, because they are probably in the same block.
const NEAR_MS: i64 = 6 * HOUR_MS;

/// What a sample says about its host.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Meaning {
    /// The sample is 1 if the host has answered, and 0 if not.
    Up,
    /// Any value shows that the host is running.
    SignOfLife,
}

/// Consecutive readings.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Piece {
    pub(super) first_ms: i64,
    pub(super) last_ms: i64,
    count: i64,
    /// How many of them say that the host is up.
    ups: i64,
    begins_up: bool,
    ends_up: bool,
    /// Whether the piece is known to have no gaps. For a rollup, that is unknown.
    is_even: bool,
}

impl Piece {
    fn of_rollup(rollup: &Rollup, meaning: Meaning) -> Piece {
        let count = i64::from(rollup.count);
        Piece {
            first_ms: rollup.first_ms,
            last_ms: rollup.last_ms,
            count,
            ups: if means_up(rollup.min, meaning) { count } else { (rollup.sum as i64).clamp(0, count) },
            begins_up: means_up(rollup.first, meaning),
            ends_up: means_up(rollup.last, meaning),
            is_even: false,
        }
    }

    /// The mean time between its readings.
    fn step_ms(&self) -> Option<i64> {
        (self.last_ms - self.first_ms).checked_div(self.count - 1).filter(|step| *step > 0)
    }

    fn is_mixed(&self) -> bool {
        (1..self.count).contains(&self.ups)
    }
}

fn means_up(value: f64, meaning: Meaning) -> bool {
    meaning == Meaning::SignOfLife || value >= 0.5
}

/// The rollups, and then the runs of equal and evenly spaced samples.
pub(super) fn pieces(Samples { times, values, rollups }: &Samples, meaning: Meaning) -> Vec<Piece> {
    let mut pieces: Vec<Piece> = rollups.iter().map(|rollup| Piece::of_rollup(rollup, meaning)).collect();
    let mut run: Option<Piece> = None;
    let mut gap_before = i64::MAX;
    for (at, (&time, &value)) in times.iter().zip(values).enumerate() {
        if is_stale(value) {
            pieces.extend(run.take());
            continue;
        }
        let is_up = meaning == Meaning::SignOfLife || value >= 0.5;
        let gap = if at == 0 { i64::MAX } else { time - times[at - 1] };
        let gap_after = times.get(at + 1).map_or(i64::MAX, |next| next - time);
        let is_even = gap <= STEP_MS_MAX && gap / 2 <= gap_before.min(gap_after);
        gap_before = gap;
        match &mut run {
            Some(run) if is_even && run.ends_up == is_up => {
                run.last_ms = time;
                run.count += 1;
                run.ups += i64::from(is_up);
            }
            _ => pieces.extend(run.replace(Piece {
                first_ms: time,
                last_ms: time,
                count: 1,
                ups: i64::from(is_up),
                begins_up: is_up,
                ends_up: is_up,
                is_even: true,
            })),
        }
    }
    pieces.extend(run);
    pieces
}

/// Returns the indexes of rollups that do not show exactly when the host was down, or when readings were missing. Finer data may show it.
pub(super) fn ambiguous_ranges(pieces: &[Piece]) -> Vec<RangeInclusive<usize>> {
    let mut steps: Vec<i64> = pieces.iter().filter_map(Piece::step_ms).collect();
    let middle = steps.len() / 2;
    let usual = if steps.is_empty() { return Vec::new() } else { *steps.select_nth_unstable(middle).1 };
    let mut ranges = Vec::<RangeInclusive<usize>>::new();
    for (at, piece) in pieces.iter().enumerate() {
        if piece.is_even || !(piece.is_mixed() || has_gap(piece, usual)) {
            continue;
        }
        match ranges.last_mut() {
            Some(last) if piece.first_ms - pieces[*last.end()].last_ms < NEAR_MS => {
                *last = *last.start()..=at
            }
            _ => ranges.push(at..=at),
        }
    }
    ranges
}

fn has_gap(piece: &Piece, usual_step_ms: i64) -> bool {
    piece.last_ms - piece.first_ms > (piece.count - 1 + MISSING_MAX) * usual_step_ms
}

/// A time in which a host was measured.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Stretch {
    pub(super) time: Range<i64>,
    pub(super) is_up: bool,
}

/// The stretches of a series, in order. `interval_ms` is that of its counter, or a guess.
pub(super) fn stretches(pieces: &[Piece], interval_ms: i64, now_ms: i64) -> Vec<Stretch> {
    let mut line = Line::default();
    for (at, piece) in pieces.iter().enumerate() {
        let before = at.checked_sub(1).map(|before| &pieces[before]);
        line.add_piece(piece, step_ms(before, piece, pieces.get(at + 1), interval_ms));
    }
    // Extend the last stretch to now, unless the next reading is overdue.
    line.reach(now_ms, 0);
    line.stretches
}

/// For how long one reading of a piece counts.
fn step_ms(before: Option<&Piece>, piece: &Piece, after: Option<&Piece>, interval_ms: i64) -> i64 {
    let step = match piece.step_ms() {
        Some(own) if piece.is_even || piece.ups == 0 => Some(own),
        // Limit the mean step to that of the neighbours, because a gap in the piece makes the mean too long.
        Some(own) => {
            let neighbours =
                before.into_iter().chain(after).filter(|neighbour| neighbour.ups == neighbour.count);
            Some(neighbours.filter_map(Piece::step_ms).max().map_or(own, |theirs| theirs.min(own)))
        }
        None => {
            let gap_before = before.map(|previous| piece.first_ms - previous.last_ms);
            gap_before.into_iter().chain(after.map(|next| next.first_ms - piece.last_ms)).min()
        }
    };
    step.filter(|step| (1..=STEP_MS_MAX.max(interval_ms)).contains(step)).unwrap_or(interval_ms)
}

#[derive(Default)]
struct Line {
    stretches: Vec<Stretch>,
    /// The time between readings in the last stretch.
    step_ms: i64,
}

impl Line {
    /// Adds a piece. A rollup shows only its first and its last state, so any time in the other state, and any gap, is placed in its
    /// middle.
    fn add_piece(&mut self, piece: &Piece, step_ms: i64) {
        let end = piece.last_ms + step_ms;
        let length = end - piece.first_ms;
        if piece.is_even {
            return self.add(piece.first_ms..end, piece.begins_up, step_ms);
        }
        let up = (piece.ups * step_ms).min(length);
        let down = ((piece.count - piece.ups) * step_ms * (MISSING_MAX + 1)).min(length - up);
        let (outer, inner) = if piece.begins_up { (up, down) } else { (down, up) };
        let at_end = if piece.begins_up == piece.ends_up { outer / 2 } else { 0 };
        self.add(piece.first_ms..piece.first_ms + outer - at_end, piece.begins_up, step_ms);
        self.add(end - at_end - inner..end - at_end, !piece.begins_up, step_ms);
        self.add(end - at_end..end, piece.begins_up, step_ms);
    }

    fn add(&mut self, time: Range<i64>, is_up: bool, step_ms: i64) {
        if time.is_empty() {
            return;
        }
        self.reach(time.start, step_ms);
        self.step_ms = step_ms;
        match self.stretches.last_mut() {
            Some(last) if last.is_up == is_up && last.time.end == time.start => last.time.end = time.end,
            _ => self.stretches.push(Stretch { time, is_up }),
        }
    }

    /// Lets the last stretch end at `time`, unless too many readings are missing before that.
    fn reach(&mut self, time: i64, step_ms: i64) {
        if let Some(last) = self.stretches.last_mut()
            && time - last.time.end <= MISSING_MAX * self.step_ms.max(step_ms)
        {
            last.time.end = time;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Readings in these ranges of seconds, each range with its interval and value.
    fn samples(parts: &[(Range<i64>, usize, f64)]) -> Samples {
        let readings = parts
            .iter()
            .flat_map(|(time, step, value)| time.clone().step_by(*step).map(|at| (at * 1000, *value)));
        let (times, values) = readings.unzip();
        Samples { times, values, rollups: Vec::new() }
    }

    fn rolled_up(samples: &Samples, width_s: i64) -> Samples {
        let mut rollups = Vec::<Rollup>::new();
        for (&time, &value) in samples.times.iter().zip(&samples.values) {
            match rollups.last_mut() {
                Some(rollup) if rollup.first_ms / 1000 / width_s == time / 1000 / width_s => {
                    let min = rollup.min.min(value);
                    *rollup = Rollup {
                        last_ms: time,
                        last: value,
                        min,
                        sum: rollup.sum + value,
                        count: rollup.count + 1,
                        ..*rollup
                    };
                }
                _ => rollups.push(Rollup::of_sample(time, value)),
            }
        }
        Samples { rollups, ..Samples::default() }
    }

    /// The seconds up and down.
    fn sums(samples: &Samples, now_s: i64) -> [i64; 2] {
        let all = stretches(&pieces(samples, Meaning::Up), 10_000, now_s * 1000);
        [true, false].map(|is_up| {
            let own = all.iter().filter(|stretch| stretch.is_up == is_up);
            own.map(|stretch| stretch.time.end - stretch.time.start).sum::<i64>() / 1000
        })
    }

    #[test]
    fn samples_and_rollups_give_the_same_times() {
        for (case, parts, expected) in [
            ("always up", vec![(0..14_400, 10, 1.0)], [14_400, 0]),
            (
                "an outage",
                vec![(0..4000, 10, 1.0), (4000..4600, 10, 0.0), (4600..14_400, 10, 1.0)],
                [13_800, 600],
            ),
            (
                "failing readings are slower",
                vec![(0..4000, 10, 1.0), (4000..4600, 30, 0.0), (4600..14_400, 10, 1.0)],
                [13_800, 600],
            ),
            ("the peers are down", vec![(0..4000, 10, 1.0), (4120..14_400, 10, 1.0)], [14_280, 0]),
            ("two readings are missing", vec![(0..4000, 10, 1.0), (4020..14_400, 10, 1.0)], [14_400, 0]),
            ("a longer interval", vec![(0..3600, 10, 1.0), (3600..14_400, 60, 1.0)], [14_400, 0]),
            ("the readings stop", vec![(0..3600, 10, 0.0)], [0, 3600]),
            ("a single reading", vec![(0..10, 10, 1.0)], [10, 0]),
        ] {
            let raw = samples(&parts);
            assert_eq!(sums(&raw, 14_400), expected, "{case}");
            for width in [300, 3600] {
                assert_eq!(sums(&rolled_up(&raw, width), 14_400), expected, "{case}, rollups of {width} s");
            }
        }
    }

    #[test]
    fn only_rollups_with_a_change_or_a_gap_are_read_again() {
        let day = 86_400;
        let raw = samples(&[
            (0..4000, 10, 1.0),
            (4000..4600, 10, 0.0),
            (4600..day + 600, 10, 1.0),
            (day + 900..2 * day, 10, 1.0),
        ]);
        assert_eq!(ambiguous_ranges(&pieces(&rolled_up(&raw, 3600), Meaning::Up)), [1..=1, 24..=24]);
        assert_eq!(ambiguous_ranges(&pieces(&raw, Meaning::Up)), []);
    }
}
