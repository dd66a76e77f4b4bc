//! Queries and their answers.

use std::sync::Arc;

use rscaler_labels::{Labels, Matcher};

use crate::budget::{Budget, Held};
use crate::column::{Grid, OVERHEAD_BYTES, is_present};
use crate::eval::Evaluator;
use crate::expr::{Expr, Range, Selector, Shift, TIME_MS_MAX, Vector};
use crate::parse::prepare;
use crate::text::DURATION_MS_MAX;
use crate::{ConditionResult, Options, Result, Samples, Storage, bad};

/// Limit (Queries): The number of steps of a range query after its first, as in Prometheus.
pub(crate) const STEPS_MAX: i64 = 11_000;

/// A parsed query. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Query {
    pub(crate) expr: Arc<Expr>,
}

/// The type of the result of an instant query.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ValueType {
    /// A number.
    Scalar,
    /// A text.
    String,
    /// A value for each series.
    Vector,
    /// Samples for each series.
    Matrix,
}

/// The result of a query, and remarks on it.
#[derive(Clone, PartialEq, Debug)]
pub struct Answer {
    pub value: Value,
    /// At most ten messages about things that are probably wrong.
    pub warnings: Vec<String>,
    /// If the query has left out a part of its range: the first warning that says so.
    pub partial: Option<String>,
    /// At most ten messages about things that may be wrong.
    pub infos: Vec<String>,
    /// How many samples the store gave.
    pub samples_read: u64,
}

/// The result of a query. Times are in ms since the Unix epoch.
#[derive(Clone, PartialEq, Debug)]
pub enum Value {
    /// A time and a number.
    Scalar(i64, f64),
    /// A time and a text.
    String(i64, String),
    /// A time and the series that have a value then: in the order of the store, unless the query sorts them.
    Vector(i64, Vec<(Labels, f64)>),
    /// Series, ordered by labels.
    Matrix(Vec<(Labels, Samples)>),
}

impl Query {
    /// Parses and checks a query.
    ///
    /// # Errors
    /// If it is not valid, too long or too deep, or needs native histograms or experimental features.
    pub fn parse(text: &str) -> Result<Query> {
        Ok(Query { expr: Arc::new(prepare::parse(text)?) })
    }

    /// Returns the type of the result of [`Query::instant`].
    pub fn value_type(&self) -> ValueType {
        match *self.expr {
            Expr::Scalar(_) => ValueType::Scalar,
            Expr::String(_) => ValueType::String,
            Expr::Vector(_) => ValueType::Vector,
            Expr::Matrix(_) => ValueType::Matrix,
        }
    }

    /// Whether a condition decides which series are in the result, as in `jobs > 0` and unlike in `sum(jobs)`.
    pub fn filters(&self) -> bool {
        matches!(&*self.expr, Expr::Vector(vector) if vector.filters())
    }

    /// Returns the selectors that the query's results depend on.
    pub fn inputs(&self) -> crate::Inputs {
        crate::Inputs::of(&self.expr)
    }

    /// Evaluates the query at one time.
    ///
    /// # Errors
    /// If series can't be matched or told apart, a limit is reached, or the store fails.
    pub fn instant(&self, storage: &dyn Storage, at_ms: i64, options: &Options) -> Result<Answer> {
        let grid = Grid { start_ms: at_ms, step_ms: 1, len: 1 };
        check_times(at_ms, at_ms)?;
        answer(storage, at_ms, at_ms, options, |evaluator| {
            Ok(match &*self.expr {
                Expr::Scalar(scalar) => Value::Scalar(at_ms, evaluator.scalar(scalar, grid)?[0]),
                Expr::String(text) => Value::String(at_ms, text.clone()),
                Expr::Vector(vector) => Value::Vector(
                    at_ms,
                    evaluator
                        .table(vector, grid)?
                        .drain()
                        .map(|(labels, values)| (labels, values[0]))
                        .collect(),
                ),
                Expr::Matrix(range) => window(evaluator, range, grid)?,
            })
        })
    }

    /// Whether the query compares the results of a join with a number, and that join pairs no series at this time.
    ///
    /// # Errors
    /// As for [`Query::instant`].
    pub fn joins_nothing(&self, storage: &dyn Storage, at_ms: i64, options: &Options) -> Result<bool> {
        let Expr::Vector(vector) = &*self.expr else { return Ok(false) };
        let mut inner: &Vector = vector;
        while let Vector::WithScalar(operand, ..) = inner {
            inner = operand;
        }
        if !matches!(inner, Vector::Join(_)) || inner.filters() {
            return Ok(false);
        }
        let grid = Grid { start_ms: at_ms, step_ms: 1, len: 1 };
        let paired = answer(storage, at_ms, at_ms, options, |evaluator| {
            Ok(Value::Scalar(at_ms, evaluator.table(inner, grid)?.drain().count() as f64))
        })?;
        Ok(paired.value == Value::Scalar(at_ms, 0.0))
    }

    /// Evaluates the query as a condition that each series must meet at `at_ms`.
    ///
    /// # Errors
    /// As for [`Query::instant`]; also if the query yields neither a scalar nor a vector.
    pub fn judge(&self, storage: &dyn Storage, at_ms: i64, options: &Options) -> Result<ConditionResult> {
        let grid = Grid { start_ms: at_ms, step_ms: 1, len: 1 };
        let mut verdict = ConditionResult::NoData(None);
        answer(storage, at_ms, at_ms, options, |evaluator| {
            verdict = evaluator.judge(&self.expr, grid)?;
            Ok(Value::Scalar(at_ms, 0.0))
        })?;
        Ok(verdict)
    }

    /// Evaluates the query at `start_ms` and then every `step_ms`, up to `end_ms`. The value is always a matrix.
    ///
    /// # Errors
    /// As [`Query::instant`]; also if there are more than 11,000 steps, or the query yields neither a scalar nor a vector.
    pub fn range(
        &self,
        storage: &dyn Storage,
        start_ms: i64,
        end_ms: i64,
        step_ms: i64,
        options: &Options,
    ) -> Result<Answer> {
        check_times(start_ms, end_ms)?;
        if step_ms < 1 {
            return bad(
                "zero or negative query resolution step widths are not accepted. Try a positive integer",
            );
        }
        let steps = (end_ms - start_ms) / step_ms;
        if steps > STEPS_MAX {
            return bad(
                "exceeded maximum resolution of 11,000 points per timeseries. Try decreasing the query resolution (?step=XX)",
            );
        }
        let grid = Grid { start_ms, step_ms, len: steps as usize + 1 };
        answer(storage, start_ms, end_ms, options, |evaluator| matrix(evaluator, &self.expr, grid))
    }
}

/// The values of an expression at each step.
pub(crate) fn matrix(evaluator: &Evaluator, expr: &Expr, grid: Grid) -> Result<Value> {
    let mut matrix = Matrix::new(evaluator.budget);
    match expr {
        Expr::Scalar(scalar) => {
            matrix.add_column(Labels::default(), &evaluator.scalar(scalar, grid)?, grid)?
        }
        Expr::Vector(vector) => {
            evaluator
                .table(vector, grid)?
                .drain()
                .try_for_each(|(labels, values)| matrix.add_column(labels, &values, grid))?;
        }
        other => {
            let name = other.type_name();
            return bad(format!(
                "invalid expression type {name:?} for range query, must be Scalar or instant Vector"
            ));
        }
    }
    Ok(matrix.sorted())
}

/// The matchers of a selector such as `up{job="linux"}`.
///
/// # Errors
/// If the text is anything else, or if all its matchers accept an absent label.
pub fn parse_selector(text: &str) -> Result<Vec<Matcher>> {
    match prepare::parse(text)?.vector().map(|vector| *vector) {
        Ok(Vector::Selector(Selector { matchers, shift })) if shift == Shift::default() => Ok(matchers),
        _ => bad("expected only a selector of series, such as up{job=\"linux\"}"),
    }
}

pub(crate) fn check_times(start_ms: i64, end_ms: i64) -> Result<()> {
    if end_ms < start_ms {
        bad("end timestamp must not be before start time")
    } else if start_ms < -TIME_MS_MAX || end_ms > TIME_MS_MAX {
        bad("the time is out of range; give it in seconds since 1970")
    } else {
        Ok(())
    }
}

fn answer(
    storage: &dyn Storage,
    start_ms: i64,
    end_ms: i64,
    options: &Options,
    evaluate: impl FnOnce(&Evaluator) -> Result<Value>,
) -> Result<Answer> {
    if ![options.lookback_ms, options.subquery_step_ms].iter().all(|ms| (1..=DURATION_MS_MAX).contains(ms)) {
        return bad("the lookback and the step of subqueries must be between 1 ms and 292 years");
    }
    let budget = Budget::new(options);
    budget.check()?;
    let evaluator = Evaluator::new(storage, &budget, start_ms, end_ms);
    let value = evaluate(&evaluator)?;
    Ok(evaluator.answer(value))
}

/// Returns the raw samples of a range vector.
fn window(evaluator: &Evaluator, range: &Range, grid: Grid) -> Result<Value> {
    let mut matrix = Matrix::new(evaluator.budget);
    evaluator.range(range, evaluator.shifted(grid, range.shift), 0, &mut |labels, samples| {
        if !samples.rollups.is_empty() {
            evaluator.warn_of(&crate::rollups::Caveat::ListsSamples);
        }
        if samples.times.is_empty() {
            return Ok(());
        }
        let copy = matrix.add(labels.clone(), samples.times.len())?;
        copy.times.extend(&samples.times);
        copy.values.extend(&samples.values);
        Ok(())
    })?;
    Ok(matrix.sorted())
}

/// A [`Value::Matrix`] that grows within the budget.
struct Matrix<'a> {
    series: Vec<(Labels, Samples)>,
    held: Held<'a>,
}

impl Matrix<'_> {
    fn new(budget: &Budget) -> Matrix<'_> {
        Matrix { series: Vec::new(), held: budget.nothing() }
    }

    /// A new series with room for `len` samples.
    fn add(&mut self, labels: Labels, len: usize) -> Result<&mut Samples> {
        self.held.grow(labels.packed().len() + len * size_of::<(i64, f64)>() + 3 * OVERHEAD_BYTES)?;
        let samples =
            Samples { times: Vec::with_capacity(len), values: Vec::with_capacity(len), rollups: Vec::new() };
        Ok(&mut self.series.push_mut((labels, samples)).1)
    }

    fn add_column(&mut self, labels: Labels, values: &[f64], grid: Grid) -> Result<()> {
        grid.samples(values, self.add(labels, values.iter().filter(|value| is_present(**value)).count())?);
        Ok(())
    }

    fn sorted(mut self) -> Value {
        self.series.sort_unstable_by(|(a, _), (b, _)| a.cmp(b));
        Value::Matrix(self.series)
    }
}
