//! Computes estimates from classic histograms. Each series of such a histogram counts the observations up to the bound in its label `le`.

use crate::Result;
use crate::aggregate::Input;
use crate::column::{ABSENT, Column, Grid, Series, Sink, is_present};
use crate::eval::Evaluator;
use crate::expr::{Estimate, Grouping, Vector};
use crate::math::beyond_quantiles;

const BOUND: &str = "le";

/// If two counts differ by less than this fraction of their sum, the difference is treated as a rounding error.
const TOLERANCE: f64 = 1e-12;

#[derive(Clone, Copy)]
struct Bucket {
    bound: f64,
    count: f64,
}

impl Evaluator<'_> {
    pub(crate) fn histogram(
        &self,
        vector: &Vector,
        estimate: &Estimate,
        grid: Grid,
        sink: Sink,
    ) -> Result<()> {
        let (first, second) = match estimate {
            Estimate::Quantile(share) => (self.share(share, grid)?, None),
            Estimate::Fraction(lower, upper) => (self.scalar(lower, grid)?, Some(self.scalar(upper, grid)?)),
        };
        let mut buckets = Vec::new();
        let mut is_repaired = false;
        self.reduce(
            Input { vector, grouping: &Grouping::ALL.clone().without(BOUND), grid },
            || Ok(Vec::new()),
            |columns, series| {
                if let Some(bound) = self.bound(series) {
                    columns.push((bound, Column::copy(self.budget, series.values)?));
                }
                Ok(())
            },
            |mut columns, out| {
                columns.sort_by(|(a, _), (b, _)| a.total_cmp(b));
                for (step, out) in out.iter_mut().enumerate() {
                    self.budget.work(columns.len())?;
                    gather(&columns, step, &mut buckets);
                    *out = match &second {
                        _ if buckets.is_empty() => ABSENT,
                        Some(upper) => fraction(first[step], upper[step], &buckets),
                        None => quantile(first[step], &mut buckets, &mut is_repaired),
                    };
                }
                Ok(())
            },
            &mut |series| sink(Series { drops_name: true, ..series }),
        )?;
        if is_repaired {
            self.infos.add(
                "PromQL info: input to histogram_quantile needed to be fixed for monotonicity".to_string(),
            );
        }
        Ok(())
    }

    fn bound(&self, series: &Series) -> Option<f64> {
        let text = series.labels.get(BOUND);
        let bound = text.parse().ok();
        if bound.is_none() {
            let name = series.labels.name();
            let metric = if name.is_empty() { String::new() } else { format!(" for metric name {name:?}") };
            self.warnings.add(format!(
                "PromQL warning: bucket label \"le\" is missing or has a malformed value of {text:?}{metric}"
            ));
        }
        bound
    }
}

/// Collects the buckets of one step. Buckets with equal bounds, such as `1` and `1.0`, are merged.
fn gather(columns: &[(f64, Column)], step: usize, out: &mut Vec<Bucket>) {
    out.clear();
    out.extend(
        columns
            .iter()
            .map(|(bound, counts)| Bucket { bound: *bound, count: counts[step] })
            .filter(|bucket| is_present(bucket.count)),
    );
    out.dedup_by(|next, kept| {
        if next.bound == kept.bound {
            kept.count += next.count;
        }
        next.bound == kept.bound
    });
}

fn quantile(share: f64, buckets: &mut [Bucket], is_repaired: &mut bool) -> f64 {
    if let Some(result) = beyond_quantiles(share) {
        return result;
    }
    let last = buckets.len() - 1;
    if last == 0 || buckets[last].bound != f64::INFINITY {
        return f64::NAN;
    }
    for index in 1..=last {
        let below = buckets[index - 1].count;
        let count = buckets[index].count;
        let is_rounding = (count - below).abs() / (count.abs() + below.abs()).min(f64::MAX) < TOLERANCE;
        if is_rounding || count < below {
            buckets[index].count = below;
            *is_repaired |= !is_rounding;
        }
    }
    if buckets[last].count == 0.0 {
        return f64::NAN;
    }
    let rank = share * buckets[last].count;
    let (below, bucket) = match buckets[..last].iter().position(|bucket| bucket.count >= rank) {
        None => return buckets[last - 1].bound,
        Some(0) if buckets[0].bound <= 0.0 => return buckets[0].bound,
        Some(0) => (Bucket { bound: 0.0, count: 0.0 }, buckets[0]),
        Some(index) => (buckets[index - 1], buckets[index]),
    };
    below.bound + (bucket.bound - below.bound) * ((rank - below.count) / (bucket.count - below.count))
}

fn fraction(lower: f64, upper: f64, buckets: &[Bucket]) -> f64 {
    let total = buckets[buckets.len() - 1];
    if total.bound != f64::INFINITY || total.count == 0.0 || lower.is_nan() || upper.is_nan() {
        return f64::NAN;
    } else if lower >= upper {
        return 0.0;
    }
    let rank = |value| match count_up_to(value, buckets) {
        Some(count) if count <= total.count || count.is_nan() => count,
        _ => total.count,
    };
    (rank(upper) - rank(lower)) / total.count
}

/// Estimates the number of observations up to `value`, assuming that they are spread evenly within each bucket. The first bucket starts at
/// zero, unless its bound is zero or less.
fn count_up_to(value: f64, buckets: &[Bucket]) -> Option<f64> {
    let mut below =
        Bucket { bound: if buckets[0].bound <= 0.0 { f64::NEG_INFINITY } else { 0.0 }, count: 0.0 };
    for bucket in buckets {
        if value <= below.bound {
            return Some(below.count);
        } else if value < bucket.bound && below.bound == f64::NEG_INFINITY {
            return Some(bucket.count);
        } else if value < bucket.bound {
            return Some(
                below.count
                    + (bucket.count - below.count) * (value - below.bound) / (bucket.bound - below.bound),
            );
        }
        below = *bucket;
    }
    None
}
