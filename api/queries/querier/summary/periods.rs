//! Sets of time ranges.

use std::ops::Range;

/// Ranges of time in ms: ordered, not empty, and with gaps between them.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Periods(Vec<Range<i64>>);

impl FromIterator<Range<i64>> for Periods {
    /// The union of ranges in any order.
    fn from_iter<I: IntoIterator<Item = Range<i64>>>(ranges: I) -> Periods {
        let mut ranges: Vec<_> = ranges.into_iter().filter(|range| !range.is_empty()).collect();
        ranges.sort_by_key(|range| range.start);
        ranges.dedup_by(|next, kept| {
            let touches = next.start <= kept.end;
            if touches {
                kept.end = kept.end.max(next.end);
            }
            touches
        });
        Periods(ranges)
    }
}

impl Periods {
    pub(super) fn iter(&self) -> impl Iterator<Item = Range<i64>> {
        self.0.iter().cloned()
    }

    pub(super) fn start(&self) -> Option<i64> {
        self.0.first().map(|range| range.start)
    }

    pub(super) fn length_ms(&self) -> i64 {
        self.iter().map(|range| range.end - range.start).sum()
    }

    /// The parts that lie in `bounds`.
    pub(super) fn within(&self, bounds: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        let first = self.0.partition_point(|range| range.end <= bounds.start);
        let overlapping = self.0[first..].iter().take_while(move |range| range.start < bounds.end);
        overlapping.map(move |range| range.start.max(bounds.start)..range.end.min(bounds.end))
    }

    pub(super) fn intersection(&self, other: &Periods) -> Periods {
        self.iter().flat_map(|range| other.within(range)).collect()
    }

    pub(super) fn without(&self, other: &Periods) -> Periods {
        let starts = std::iter::once(i64::MIN).chain(other.iter().map(|range| range.end));
        let ends = other.iter().map(|range| range.start).chain([i64::MAX]);
        self.intersection(&starts.zip(ends).map(|(start, end)| start..end).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_are_joined_cut_and_subtracted() {
        let some = Periods::from_iter([20..30, 0..5, 7..7, 3..10, 10..12, 22..23]);
        let others = Periods::from_iter([4..6, 11..25]);
        assert_eq!(some.0, [0..12, 20..30]);
        assert_eq!(some.intersection(&others).0, [4..6, 11..12, 20..25]);
        assert_eq!(some.without(&others).0, [0..4, 6..11, 25..30]);
        assert_eq!(some.without(&Periods::default()).length_ms(), 22);
    }
}
