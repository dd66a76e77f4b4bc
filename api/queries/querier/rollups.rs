//! Turns stored rollups into those of PromQL, which are ordered and do not overlap.

use rscaler_labels::is_stale;
use rscaler_promql::{Rollup, Samples};
use rscaler_series::{BlockSource, Edges, Error, RawPlan, read_minima};

/// Replaces `out` with the rollups and samples of a plan.
pub(crate) fn read(
    plan: &RawPlan,
    blocks: &dyn BlockSource,
    scratch: &mut Vec<u8>,
    out: &mut Samples,
) -> Result<(), Error> {
    let Samples { times, values, rollups } = emptied(out);
    plan.read_rollups(blocks, &mut |stored, edges, width_ms| {
        if stored.count > 0 {
            append(rollups, convert(&stored, edges, width_ms));
        } else if let Some(last) = rollups.last_mut() {
            last.has_ended = true;
        }
    })?;
    plan.read(blocks, scratch, times, values)?;
    if let Some(first_ms) = times.first() {
        end_before(rollups, *first_ms);
    }
    Ok(())
}

/// Like [`read`], but each rollup becomes a sample: its minimum, at its start. That is several times as fast.
pub(crate) fn read_as_minima(
    plan: &RawPlan,
    blocks: &dyn BlockSource,
    scratch: &mut Vec<u8>,
    out: &mut Samples,
) -> Result<(), Error> {
    let Samples { times, values, .. } = emptied(out);
    read_minima(plan, blocks, &mut |start, min| {
        times.push(start);
        values.push(min);
    })?;
    plan.read(blocks, scratch, times, values)
}

fn emptied(samples: &mut Samples) -> &mut Samples {
    samples.times.clear();
    samples.values.clear();
    samples.rollups.clear();
    samples
}

#[inline]
fn convert(stored: &rscaler_series::Rollup, edges: Option<Edges>, width_ms: i64) -> Rollup {
    let rscaler_series::Rollup { start, min, max, sum, count } = *stored;
    let Some(edges) = edges else {
        let half_gap = width_ms / i64::from(count) / 2;
        let mean = Rollup::of_sample(start + half_gap, sum / f64::from(count));
        let last_ms = if count > 1 { start + width_ms - 1 - half_gap } else { mean.first_ms };
        return Rollup { last_ms, min, max, sum, count, is_estimated: true, ..mean };
    };
    let (first_ms, first) = edges.first;
    let (last_ms, last) = edges.last;
    let increase = edges.increase();
    let has_ended = edges.has_ended;
    Rollup { first_ms, last_ms, first, last, min, max, sum, count, increase, has_ended, is_estimated: false }
}

/// Appends a rollup, and shifts estimated times to avoid an overlap. Such times overlap if one period has several rollups.
#[inline]
fn append(rollups: &mut Vec<Rollup>, mut next: Rollup) {
    if next.is_estimated
        && let Some(last) = rollups.last().filter(|last| last.last_ms >= next.first_ms)
    {
        next.first_ms = last.last_ms + 1;
        next.last_ms = next.last_ms.max(next.first_ms + i64::from(next.count) - 1);
    }
    end_before(rollups, next.first_ms);
    rollups.push(next);
}

/// Moves estimated times, so that all rollups end before `time`.
#[inline]
fn end_before(rollups: &mut [Rollup], mut time: i64) {
    for rollup in rollups.iter_mut().rev() {
        if rollup.last_ms < time {
            break;
        }
        rollup.last_ms = time - 1;
        rollup.first_ms = rollup.first_ms.min(time - i64::from(rollup.count));
        time = rollup.first_ms;
    }
}

/// Sorts the rollups of several series with equal labels. The `samples` that are older than the newest rollup become rollups, too. If
/// rollups overlap, the first is used.
pub(crate) fn interleave(mut rollups: Vec<Rollup>, samples: &mut Vec<(i64, f64)>) -> Vec<Rollup> {
    let Some(newest) = rollups.iter().map(|rollup| rollup.last_ms).max() else { return rollups };
    let older: Vec<_> = samples.drain(..samples.partition_point(|(time, _)| *time <= newest)).collect();
    let numbers = older.into_iter().filter(|(_, value)| !is_stale(*value));
    rollups.extend(numbers.map(|(time, value)| Rollup::of_sample(time, value)));
    rollups.sort_by_key(|rollup| rollup.first_ms);
    rollups.dedup_by(|next, kept| next.first_ms <= kept.last_ms);
    rollups
}

#[cfg(test)]
#[path = "rollups_test.rs"]
mod tests;
