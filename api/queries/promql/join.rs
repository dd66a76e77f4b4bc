//! Operators between two vectors. Series are matched once, and their columns then combined.

use rscaler_labels::{Labels, NAME};

use crate::column::{ABSENT, Column, Grid, Groups, Kept, Series, Sink, is_present};
use crate::eval::Evaluator;
use crate::expr::{Grouping, Join, SetOp, Vector};
use crate::graph::bounded;
use crate::math::combine;
use crate::{Error, Result};

/// The series of the "one" side that have the same matching labels. There may be several, as long as no two have a value at the same
/// step.
struct Partners<'a> {
    series: Vec<Kept<'a>>,
    /// The steps at which one of them was matched.
    matched: Column<'a, bool>,
}

/// For each step, two partners that both have a value. That is an error only if the other side has a series at that step.
type Clashes<'a> = Option<Column<'a, Option<(Labels, Labels)>>>;

impl<'a> Evaluator<'a> {
    pub(crate) fn set(
        &self,
        left: &Vector,
        op: SetOp,
        matching: &Grouping,
        right: &Vector,
        grid: Grid,
        sink: Sink,
    ) -> Result<()> {
        let (deciding, filtered) = if op == SetOp::Or { (left, right) } else { (right, left) };
        let mut groups = Groups::new(self.budget, matching);
        self.vector(deciding, grid, &mut |series| {
            groups.entry(series.labels, || self.column(grid, false))?.mark(series.values);
            if op == SetOp::Or { sink(series) } else { Ok(()) }
        })?;
        self.vector(filtered, grid, &mut |series| {
            match groups.find(series.labels)? {
                Some(marks) => {
                    for (value, is_marked) in series.values.iter_mut().zip(marks.iter()) {
                        *value = if *is_marked == (op == SetOp::And) { *value } else { ABSENT };
                    }
                }
                None if op == SetOp::And => return Ok(()),
                None => {}
            }
            sink(series)
        })
    }

    pub(crate) fn join(&self, join: &Join, grid: Grid, sink: Sink) -> Result<()> {
        let mut groups = Groups::new(self.budget, &join.matching);
        let mut clashes = None;
        self.vector(&join.one, grid, &mut |series| {
            let new = || Ok(Partners { series: Vec::with_capacity(1), matched: self.column(grid, false)? });
            self.add_partner(groups.entry(series.labels, new)?, &series, &mut clashes, grid)
        })?;
        groups.items.iter_mut().for_each(|partners| partners.matched.fill(false));
        let mut results = Groups::new(self.budget, Grouping::ALL);
        let mut values = self.column(grid, ABSENT)?;
        self.vector(&join.many, grid, &mut |series| {
            check_clashes(join, &clashes, series.values)?;
            let Some(partners) = groups.find(series.labels)? else { return Ok(()) };
            for partner in &partners.series {
                values.copy_from_slice(series.values);
                combine(
                    &mut values,
                    &partner.values,
                    |value, other| if is_present(other) { value } else { ABSENT },
                );
                let (labels, drops_name) = result_labels(join, &series, partner);
                let (matched, why) = match join.copied {
                    None => (
                        &mut partners.matched,
                        "many-to-one matching must be explicit (group_left/group_right)",
                    ),
                    Some(_) => (
                        results.entry(&labels, || self.column(grid, false))?,
                        "grouping labels must ensure unique matches",
                    ),
                };
                if !matched.mark(&values) {
                    return Err(Error::Execution(format!("multiple matches for labels: {why}")));
                }
                if self.cells.is_some() {
                    bounded::operate(join.operation, &mut values, &partner.values);
                } else {
                    join.operation.apply(&mut values, &partner.values);
                }
                if join.operation.is_filter && join.operation.is_mirrored {
                    // A comparison yields its left value, whichever side gives the labels.
                    combine(&mut values, &partner.values, |_, left| left);
                }
                sink(Series { labels: &labels, drops_name, values: &mut values })?;
            }
            Ok(())
        })
    }

    /// Adds a series of the "one" side, and records the steps at which it clashes with another. Until the matching starts, `matched`
    /// marks the steps at which a partner has a value.
    fn add_partner(
        &self,
        partners: &mut Partners<'a>,
        new: &Series,
        clashes: &mut Clashes<'a>,
        grid: Grid,
    ) -> Result<()> {
        if !partners.matched.mark(new.values) {
            let clashes = match clashes {
                Some(clashes) => clashes,
                None => clashes.insert(self.column(grid, None)?),
            };
            for (step, clash) in clashes
                .iter_mut()
                .enumerate()
                .filter(|(step, clash)| clash.is_none() && is_present(new.values[*step]))
            {
                self.budget.work(partners.series.len())?;
                let old = partners.series.iter().find(|old| is_present(old.values[step]));
                *clash = old.map(|old| (old.labels.clone(), new.labels.clone()));
            }
        }
        partners.series.push(Kept::new(self.budget, new)?);
        Ok(())
    }
}

fn check_clashes(join: &Join, clashes: &Clashes, values: &[f64]) -> Result<()> {
    let steps = clashes.as_deref().unwrap_or_default().iter().zip(values);
    let mut present = steps.filter(|(_, value)| is_present(**value));
    let Some((a, b)) = present.find_map(|(clash, _)| clash.as_ref()) else {
        return Ok(());
    };
    Err(Error::Execution(format!(
        "found duplicate series for the match group {} on the {} hand-side of the operation: [{}, {}];\
         many-to-many matching not allowed: matching labels must be unique on one side",
        format_labels(&join.matching.apply(a)),
        if join.operation.is_mirrored { "left" } else { "right" },
        format_labels(a.min(b)),
        format_labels(a.max(b)),
    )))
}

/// Writes labels as Prometheus does in an error, with the metric name as an ordinary label.
fn format_labels(labels: &Labels) -> String {
    let pairs: Vec<_> = labels.iter().map(|(name, value)| format!("{name}={value:?}")).collect();
    format!("{{{}}}", pairs.join(", "))
}

/// Returns the labels of a result, and whether the metric name must still be dropped from them.
fn result_labels(join: &Join, many: &Series, one: &Kept) -> (Labels, bool) {
    let copied = join.copied.as_deref().unwrap_or_default();
    if copied.is_empty() {
        return (join.kept.apply(many.labels), many.drops_name);
    }
    let kept = many.labels.iter().filter(|(name, _)| join.kept.has(name));
    let labels = Labels::new(kept.chain(copied.iter().map(|name| (name.as_str(), one.labels.get(name)))));
    (labels, if copied.iter().any(|name| name == NAME) { one.drops_name } else { many.drops_name })
}
