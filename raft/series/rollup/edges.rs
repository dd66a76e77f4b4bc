//! The edges of a rollup are its first and its last sample, and the increase of a counter between them. With the edges, a rate over
//! rollups equals the rate over the raw samples, even across resets.

use rscaler_labels::is_stale;

use super::Rollup;
use crate::block::sample_hash;

/// An increase is rounded to 24 of the 52 bits of its mantissa, so that it takes little space. An increase is also stored for gauges,
/// although it means nothing for them.
const INCREASE_BITS_DROPPED: u32 = 28;

/// The first and the last sample of a [`Rollup`]. Rollups of earlier releases have no edges.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Edges {
    /// The time and the value of the first sample.
    pub first: (i64, f64),
    /// The time and the value of the last sample.
    pub last: (i64, f64),
    /// The increase from the first to the last sample, where each drop counts as a reset to zero. It is `None` if the value never dropped.
    pub with_resets: Option<f64>,
    /// Whether a stale marker follows the last sample.
    pub has_ended: bool,
}

impl Edges {
    /// What a counter has gained from the first to the last sample.
    pub fn increase(&self) -> f64 {
        self.with_resets.unwrap_or(self.last.1 - self.first.1)
    }

    fn followed_by(self, next: Edges) -> Edges {
        let is_reset = next.first.1 < self.last.1;
        let between = if is_reset { next.first.1 } else { next.first.1 - self.last.1 };
        let has_resets = is_reset || self.with_resets.is_some() || next.with_resets.is_some();
        let with_resets = has_resets.then(|| self.increase() + between + next.increase());
        Edges { first: self.first, with_resets, ..next }
    }

    fn rounded(self) -> Edges {
        Edges { with_resets: self.with_resets.map(round_increase), ..self }
    }

    pub(crate) fn hash(&self) -> u64 {
        let resets = self.with_resets.map_or(1, f64::to_bits);
        sample_hash(self.first.0 ^ 4, self.first.1.to_bits())
            .wrapping_add(sample_hash(self.last.0 ^ 5, self.last.1.to_bits()))
            .wrapping_add(sample_hash(self.first.0 ^ (6 + i64::from(self.has_ended)), resets))
    }
}

fn round_increase(increase: f64) -> f64 {
    let bits = increase.to_bits().wrapping_add(1 << (INCREASE_BITS_DROPPED - 1));
    let rounded = f64::from_bits(bits >> INCREASE_BITS_DROPPED << INCREASE_BITS_DROPPED);
    if increase.is_nan() { f64::NAN } else { rounded }
}

/// A sample or a finer rollup that is added to a period.
enum Part {
    Known(Edges),
    /// Samples of which only the rollup is known.
    Unknown,
    Stale,
}

impl Part {
    fn of_sample(time: i64, value: f64) -> Part {
        if is_stale(value) {
            return Part::Stale;
        }
        Part::Known(Edges { first: (time, value), last: (time, value), with_resets: None, has_ended: false })
    }

    fn of_rollup(rollup: &Rollup, edges: Option<Edges>) -> Part {
        match edges {
            Some(edges) => Part::Known(edges),
            None if rollup.count == 0 => Part::Stale,
            None => Part::Unknown,
        }
    }

    fn rounded_edges(self) -> Option<Edges> {
        match self {
            Part::Known(edges) => Some(edges.rounded()),
            Part::Unknown | Part::Stale => None,
        }
    }
}

/// The edges of each rollup that [`super::of_samples`] returns.
pub(crate) fn of_samples(times: &[i64], values: &[f64], width: i64) -> Vec<Option<Edges>> {
    let parts = times.iter().zip(values).map(|(&time, &value)| (time, Part::of_sample(time, value)));
    of_parts(parts, width)
}

/// The edges of each rollup that [`super::of_rollups`] returns.
pub(crate) fn of_rollups(rollups: &[Rollup], edges: &[Option<Edges>], width: i64) -> Vec<Option<Edges>> {
    let parts =
        rollups.iter().zip(edges).map(|(rollup, edges)| (rollup.start, Part::of_rollup(rollup, *edges)));
    of_parts(parts, width)
}

fn of_parts(parts: impl Iterator<Item = (i64, Part)>, width: i64) -> Vec<Option<Edges>> {
    let mut periods: Vec<(i64, Part)> = Vec::new();
    for (time, part) in parts {
        let number = time.div_euclid(width);
        let before = periods.pop_if(|(last, _)| *last == number).map_or(Part::Stale, |(_, before)| before);
        let joined = match (before, part) {
            (Part::Unknown, _) | (_, Part::Unknown) => Part::Unknown,
            (Part::Stale, part) => part,
            (Part::Known(before), Part::Stale) => Part::Known(Edges { has_ended: true, ..before }),
            (Part::Known(before), Part::Known(next)) => Part::Known(before.followed_by(next)),
        };
        periods.push((number, joined));
    }
    periods.into_iter().map(|(_, part)| part.rounded_edges()).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use rscaler_labels::STALE;

    use super::*;

    #[test]
    fn an_increase_counts_resets_within_and_between_finer_rollups() {
        let times = [0, 1, 2, 10, 11, 20, 21];
        let values = [5.0, 9.0, 2.0, 1.0, 4.0, 6.0, STALE];
        let fine = of_samples(&times, &values, 10);
        assert_eq!(
            fine.iter().map(|edges| edges.unwrap().with_resets).collect::<Vec<_>>(),
            [Some(6.0), None, None]
        );
        let coarse = of_rollups(&super::super::of_samples(&times, &values, 10), &fine, 100);
        assert_eq!(coarse, of_samples(&times, &values, 100));
        let whole = Edges { first: (0, 5.0), last: (20, 6.0), with_resets: Some(12.0), has_ended: true };
        assert_eq!(coarse, [Some(whole)]);
    }

    #[test]
    fn a_stale_marker_is_no_sample() {
        let times = [0, 1, 10];
        let values = [STALE, 3.0, STALE];
        let rollups = super::super::of_samples(&times, &values, 10);
        assert_eq!(
            rollups.iter().map(|rollup| (rollup.count, rollup.min)).collect::<Vec<_>>(),
            [(1, 3.0), (0, 0.0)]
        );
        assert_eq!(of_samples(&times, &values, 10)[1], None);
    }
}
