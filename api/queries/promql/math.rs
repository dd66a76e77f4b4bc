//! Arithmetic that does its operations in the same order as Prometheus, so that the results agree to the last digits.

use crate::column::{ABSENT, is_present};
use crate::expr::{Operation, Order};

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Op {
    Add,
    Sub,
    Mul,
    Div,
    Mod,
    Pow,
    Atan2,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

const SYMBOLS: [(Op, &str); 13] = [
    (Op::Add, "+"),
    (Op::Sub, "-"),
    (Op::Mul, "*"),
    (Op::Div, "/"),
    (Op::Mod, "%"),
    (Op::Pow, "^"),
    (Op::Atan2, "atan2"),
    (Op::Equal, "=="),
    (Op::NotEqual, "!="),
    (Op::Less, "<"),
    (Op::LessOrEqual, "<="),
    (Op::Greater, ">"),
    (Op::GreaterOrEqual, ">="),
];

impl Op {
    pub(crate) fn of_symbol(symbol: &str) -> Option<Op> {
        SYMBOLS.iter().find(|(_, known)| *known == symbol).map(|(op, _)| *op)
    }

    /// A comparison yields 1 or 0.
    #[inline(always)]
    pub(crate) fn of(self, left: f64, right: f64) -> f64 {
        match self {
            Op::Add => left + right,
            Op::Sub => left - right,
            Op::Mul => left * right,
            Op::Div => left / right,
            Op::Mod => left % right,
            Op::Pow => left.powf(right),
            Op::Atan2 => left.atan2(right),
            Op::Equal => (left == right).into(),
            Op::NotEqual => (left != right).into(),
            Op::Less => (left < right).into(),
            Op::LessOrEqual => (left <= right).into(),
            Op::Greater => (left > right).into(),
            Op::GreaterOrEqual => (left >= right).into(),
        }
    }
}

impl Operation {
    /// Applies the operation at the steps where `values` has a value. A filter leaves the values that pass it unchanged.
    pub(crate) fn apply(self, values: &mut [f64], others: &[f64]) {
        // The common operators get loops of their own, which the compiler vectorises.
        match (self.op, self.is_mirrored) {
            (Op::Add, _) => combine(values, others, |value, other| value + other),
            (Op::Mul, _) => combine(values, others, |value, other| value * other),
            (Op::Sub, false) => combine(values, others, |value, other| value - other),
            (Op::Sub, true) => combine(values, others, |value, other| other - value),
            (Op::Div, false) => combine(values, others, |value, other| value / other),
            (op, _) => combine(values, others, |value, other| {
                let result = if self.is_mirrored { op.of(other, value) } else { op.of(value, other) };
                match self.is_filter {
                    true if result == 0.0 => ABSENT,
                    true => value,
                    false => result,
                }
            }),
        }
    }
}

#[inline]
pub(crate) fn combine(values: &mut [f64], others: &[f64], function: impl Fn(f64, f64) -> f64) {
    for (value, other) in values.iter_mut().zip(others) {
        *value = if is_present(*value) { function(*value, *other) } else { ABSENT };
    }
}

/// As with Go's `math.Min` and `math.Max`, an infinite bound beats NaN, and NaN beats all else.
pub(crate) fn clamp(value: f64, min: f64, max: f64) -> f64 {
    if max < min { ABSENT } else { go_max(min, -go_max(-max, -value)) }
}

#[inline]
fn go_max(a: f64, b: f64) -> f64 {
    if a.max(b) < f64::INFINITY && (a.is_nan() || b.is_nan()) { f64::NAN } else { a.max(b) }
}

impl Order {
    /// A number that sorts as the value does in this order, with NaN last.
    pub(crate) fn rank(self, value: f64) -> i64 {
        // Adding 0 turns -0 into 0.
        let bits = (if self == Order::Ascending { value } else { -value } + 0.0).to_bits() as i64;
        match bits {
            _ if value.is_nan() => i64::MAX,
            0.. => bits,
            _ => bits ^ i64::MAX,
        }
    }
}

/// Computes a quantile by interpolating between the two nearest values. `values` must not be empty. NaN counts as the smallest value.
pub(crate) fn quantile(share: f64, values: &mut [f64]) -> f64 {
    if let Some(result) = beyond_quantiles(share) {
        return result;
    }
    let key = |value: &f64| std::cmp::Reverse(Order::Descending.rank(*value));
    let rank = share * (values.len() - 1) as f64;
    let (_, lower, above) = values.select_nth_unstable_by_key(rank as usize, key);
    let upper = above.iter().copied().min_by_key(key).unwrap_or(*lower);
    *lower * (1.0 - rank.fract()) + upper * rank.fract()
}

/// Returns the result of a quantile whose share is not between 0 and 1, or `None` if the share is valid.
pub(crate) fn beyond_quantiles(share: f64) -> Option<f64> {
    (!(0.0..=1.0).contains(&share)).then_some(share * f64::INFINITY)
}

/// Reduces values to one. They are either the samples of one series or the values of several series at one step.
pub(crate) trait Fold: Clone + Default {
    fn add(&mut self, value: f64);

    /// Returns the result. At least one value must have been added.
    fn result(&self) -> f64;

    fn of(values: &[f64]) -> f64 {
        let mut fold = Self::default();
        values.iter().for_each(|value| fold.add(*value));
        fold.result()
    }
}

/// A compensated sum (Kahan and Neumaier), which keeps track of rounding errors.
#[derive(Clone, Copy, Default)]
pub(crate) struct Sum {
    rounded: f64,
    lost: f64,
}

impl Fold for Sum {
    #[inline]
    fn add(&mut self, value: f64) {
        let (large, small) =
            if self.rounded.abs() >= value.abs() { (self.rounded, value) } else { (value, self.rounded) };
        self.rounded += value;
        self.lost =
            if self.rounded.is_infinite() { 0.0 } else { self.lost + ((large - self.rounded) + small) };
    }

    fn result(&self) -> f64 {
        self.rounded + self.lost
    }
}

/// Computes a mean by dividing the sum at the end. If the sum would overflow, it switches to a running mean.
#[derive(Clone, Default)]
pub(crate) struct Mean {
    sum: Sum,
    count: f64,
    is_running: bool,
}

impl Fold for Mean {
    #[inline]
    fn add(&mut self, value: f64) {
        let before = self.count;
        self.count += 1.0;
        if !self.is_running {
            let mut sum = self.sum;
            sum.add(value);
            if !sum.rounded.is_infinite() || before == 0.0 {
                self.sum = sum;
                return;
            }
            self.is_running = true;
            self.sum = Sum { rounded: self.sum.rounded / before, lost: self.sum.lost / before };
        }
        let weight = before / self.count;
        self.sum = Sum { rounded: self.sum.rounded * weight, lost: self.sum.lost * weight };
        self.sum.add(value / self.count);
    }

    fn result(&self) -> f64 {
        if self.is_running {
            self.sum.result()
        } else {
            self.sum.rounded / self.count + self.sum.lost / self.count
        }
    }
}

/// Computes the population variance with Welford's method.
#[derive(Clone, Default)]
pub(crate) struct Variance {
    count: f64,
    mean: Sum,
    squares: Sum,
}

impl Fold for Variance {
    fn add(&mut self, value: f64) {
        self.count += 1.0;
        let distance = value - self.mean.result();
        self.mean.add(distance / self.count);
        self.squares.add(distance * (value - self.mean.result()));
    }

    fn result(&self) -> f64 {
        self.squares.result() / self.count
    }
}

#[derive(Clone, Default)]
pub(crate) struct Count(f64);

impl Fold for Count {
    fn add(&mut self, _: f64) {
        self.0 += 1.0;
    }

    fn result(&self) -> f64 {
        self.0
    }
}

/// The greatest or the least value. The result is NaN only if all values are NaN.
#[derive(Clone)]
pub(crate) struct Extreme<const IS_MAX: bool>(f64);

impl<const IS_MAX: bool> Extreme<IS_MAX> {
    #[inline]
    pub(crate) fn beats(new: f64, old: f64) -> bool {
        old.is_nan() || if IS_MAX { new > old } else { new < old }
    }
}

impl<const IS_MAX: bool> Default for Extreme<IS_MAX> {
    fn default() -> Self {
        Extreme(f64::NAN)
    }
}

impl<const IS_MAX: bool> Fold for Extreme<IS_MAX> {
    fn add(&mut self, value: f64) {
        if Self::beats(value, self.0) {
            self.0 = value;
        }
    }

    fn result(&self) -> f64 {
        self.0
    }
}

/// The slope per second of the line of least squares, and its value at `origin_ms`. There is at least one sample.
pub(crate) fn regression(times: &[i64], values: &[f64], origin_ms: i64) -> (f64, f64) {
    if values[1..].iter().all(|value| *value == values[0]) {
        return if values[0].is_infinite() { (f64::NAN, f64::NAN) } else { (0.0, values[0]) };
    }
    let mut sums = [Sum::default(); 4];
    for (time, y) in times.iter().zip(values) {
        let x = (time - origin_ms) as f64 / 1000.0;
        sums.iter_mut().zip([x, *y, x * y, x * x]).for_each(|(sum, term)| sum.add(term));
    }
    let [x, y, xy, xx] = sums.map(|sum| sum.result());
    let count = values.len() as f64;
    let slope = (xy - x * y / count) / (xx - x * x / count);
    (slope, y / count - slope * x / count)
}
