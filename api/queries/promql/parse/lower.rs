//! Turns the parser's tree into an [`Expr`], and refuses what is not supported.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::{Duration, UNIX_EPOCH};

use promql_parser::parser::{self as ast, AtModifier, LabelModifier, Offset, VectorMatchCardinality, token};
use rscaler_labels::{MatchOp, Matcher, NAME};

use super::prepare::Texts;
use crate::expr::{
    Aggregation, At, Expr, Grouping, Join, Operation, Order, Range, Scalar, Selector, SetOp, Shift, Source,
    TIME_MS_MAX, Vector,
};
use crate::math::Op;
use crate::{Error, Result, bad, experimental};

/// Limit (Queries): The number of regular expressions in one query.
///
/// Each may need milliseconds and a megabyte to compile.
const PATTERNS_MAX: usize = 64;

pub(crate) struct Lowering<'a> {
    texts: &'a Texts,
    /// Caches compiled patterns, because dashboards repeat a long pattern in each selector.
    patterns: RefCell<BTreeMap<(String, bool, String), Matcher>>,
    pattern_count: Cell<usize>,
    /// The matchers of each selector so far.
    pub(crate) selectors: RefCell<Vec<Vec<Matcher>>>,
}

impl<'a> Lowering<'a> {
    pub(crate) fn new(texts: &'a Texts) -> Lowering<'a> {
        Lowering {
            texts,
            patterns: RefCell::default(),
            pattern_count: 0.into(),
            selectors: RefCell::default(),
        }
    }

    pub(crate) fn expr(&self, tree: &ast::Expr) -> Result<Expr> {
        match tree {
            ast::Expr::Paren(paren) => self.expr(&paren.expr),
            ast::Expr::NumberLiteral(number) => Ok(Expr::Scalar(Scalar::Number(number.val))),
            ast::Expr::StringLiteral(string) => Ok(Expr::String(self.text(&string.val))),
            ast::Expr::VectorSelector(selector) => {
                self.selector(selector).map(|selector| Vector::Selector(selector).into())
            }
            ast::Expr::MatrixSelector(matrix) => self.matrix(matrix),
            ast::Expr::Subquery(subquery) => self.subquery(subquery),
            ast::Expr::Unary(unary) => self.negation(&unary.expr),
            ast::Expr::Binary(binary) => self.binary(binary),
            ast::Expr::Aggregate(aggregate) => self.aggregate(aggregate),
            ast::Expr::Call(call) => self.call(call),
            ast::Expr::Extension(_) => bad("extensions of PromQL are not supported"),
        }
    }

    /// Counts a pattern that is about to be compiled.
    pub(crate) fn admit_pattern(&self) -> Result<()> {
        if self.pattern_count.replace(self.pattern_count.get() + 1) == PATTERNS_MAX {
            return bad(format!("the query has more than {PATTERNS_MAX} different regular expressions"));
        }
        Ok(())
    }

    fn text(&self, name: &str) -> String {
        self.texts.get(name).0.to_string()
    }

    fn names(&self, names: &[String]) -> Result<Vec<String>> {
        names.iter().map(|name| label_name(self.text(name))).collect()
    }

    fn grouping(&self, modifier: Option<&LabelModifier>, default: Grouping) -> Result<Grouping> {
        Ok(match modifier {
            Some(LabelModifier::Include(names)) => Grouping::Only(self.names(&names.labels)?),
            Some(LabelModifier::Exclude(names)) => Grouping::Except(self.names(&names.labels)?),
            None => default,
        })
    }

    fn matcher(&self, name: &str, op: MatchOp, value: &str) -> Result<Matcher> {
        let new = || Matcher::new(name, op, value).map_err(|error| Error::BadQuery(error.to_string()));
        if matches!(op, MatchOp::Equal | MatchOp::NotEqual) {
            return new();
        }
        let key = (name.to_string(), op == MatchOp::Matches, value.to_string());
        if let Some(known) = self.patterns.borrow().get(&key) {
            return Ok(known.clone());
        }
        self.admit_pattern()?;
        let matcher = new()?;
        self.patterns.borrow_mut().insert(key, matcher.clone());
        Ok(matcher)
    }

    fn selector(&self, selector: &ast::VectorSelector) -> Result<Selector> {
        let metric = selector.name.as_ref().map(|name| self.text(name));
        let mut matchers = Vec::from_iter(metric.iter().map(|metric| Matcher::equal(NAME, metric)));
        for matcher in &selector.matchers.matchers {
            let name = self.text(&matcher.name);
            let (value, op) = self.texts.get(&matcher.value);
            if let Some(metric) = &metric
                && name == NAME
            {
                return bad(format!("metric name must not be set twice: {metric:?} or {value:?}"));
            }
            matchers.push(self.matcher(&name, op, value)?);
        }
        if matchers.iter().all(|matcher| matcher.matches("")) {
            return bad("vector selector must contain at least one non-empty matcher");
        }
        self.selectors.borrow_mut().push(matchers.clone());
        Ok(Selector { matchers, shift: shift(selector.at.as_ref(), selector.offset.as_ref())? })
    }

    fn matrix(&self, matrix: &ast::MatrixSelector) -> Result<Expr> {
        let Selector { matchers, shift } = self.selector(&matrix.vs)?;
        Ok(Expr::Matrix(Range { source: Source::Stored(matchers), length_ms: ms(matrix.range), shift }))
    }

    fn subquery(&self, subquery: &ast::SubqueryExpr) -> Result<Expr> {
        let source =
            Source::Subquery { vector: self.expr(&subquery.expr)?.vector()?, step_ms: subquery.step.map(ms) };
        let shift = shift(subquery.at.as_ref(), subquery.offset.as_ref())?;
        Ok(Expr::Matrix(Range { source, length_ms: ms(subquery.range), shift }))
    }

    fn negation(&self, tree: &ast::Expr) -> Result<Expr> {
        Ok(match self.expr(tree)? {
            Expr::Scalar(scalar) => Expr::Scalar(folded(Op::Mul, Scalar::Number(-1.0), scalar)),
            other => Vector::Map(other.vector()?, |value| -value).into(),
        })
    }

    fn binary(&self, binary: &ast::BinaryExpr) -> Result<Expr> {
        self.combine(self.expr(&binary.lhs)?, binary, self.expr(&binary.rhs)?)
    }

    fn combine(&self, left: Expr, binary: &ast::BinaryExpr, right: Expr) -> Result<Expr> {
        let modifier = binary.modifier.clone().unwrap_or_default();
        if modifier.fill_values.lhs.or(modifier.fill_values.rhs).is_some() {
            return experimental("the modifier fill (also fill_left and fill_right)");
        }
        let named = self.grouping(modifier.matching.as_ref(), Grouping::ALL.clone())?;
        let matching = nameless_unless_listed(named.clone());
        let set_op = match binary.op.id() {
            token::T_LAND => Some(SetOp::And),
            token::T_LOR => Some(SetOp::Or),
            token::T_LUNLESS => Some(SetOp::Unless),
            _ => None,
        };
        if let Some(op) = set_op {
            return Ok(Vector::Set(left.vector()?, op, matching, right.vector()?).into());
        }
        let Some(op) = Op::of_symbol(&binary.op.to_string()) else {
            return bad(format!("unknown operator {}", binary.op));
        };
        let is_filter = binary.op.is_comparison_operator() && !modifier.return_bool;
        let operation = |is_mirrored| Operation { op, is_filter, is_mirrored };
        let (left, right) = match (left, right) {
            (Expr::Scalar(left), Expr::Scalar(right)) => return Ok(Expr::Scalar(folded(op, left, right))),
            (left, Expr::Scalar(right)) => {
                return Ok(Vector::WithScalar(left.vector()?, operation(false), right).into());
            }
            (Expr::Scalar(left), right) => {
                return Ok(Vector::WithScalar(right.vector()?, operation(true), left).into());
            }
            (left, right) => (left.vector()?, right.vector()?),
        };
        let is_mirrored = matches!(modifier.card, VectorMatchCardinality::OneToMany(_));
        let (many, one) = if is_mirrored { (right, left) } else { (left, right) };
        let copied = modifier.card.labels().map(|names| self.names(&names.labels)).transpose()?;
        if let Grouping::Only(_) = named
            && let Some(name) = copied.iter().flatten().find(|name| named.has(name))
        {
            return bad(format!("label {name:?} must not occur in ON and GROUP clause at once"));
        }
        let kept = if copied.is_some() { Grouping::ALL.clone() } else { named };
        let kept = if is_filter { kept } else { kept.without(NAME) };
        Ok(Vector::Join(Join { many, one, operation: operation(is_mirrored), matching, kept, copied }).into())
    }

    fn aggregate(&self, aggregate: &ast::AggregateExpr) -> Result<Expr> {
        let parameter = aggregate.param.as_ref().map(|parameter| self.expr(parameter)).transpose()?;
        let aggregation = aggregation(aggregate.op, parameter)?;
        let mut grouping =
            nameless_unless_listed(self.grouping(aggregate.modifier.as_ref(), Grouping::Only(Vec::new()))?);
        if let (Aggregation::CountValues(label), Grouping::Only(names)) = (&aggregation, &mut grouping) {
            names.push(label.clone());
        }
        Ok(Vector::Aggregate(self.expr(&aggregate.expr)?.vector()?, aggregation, grouping).into())
    }
}

fn aggregation(op: token::TokenType, parameter: Option<Expr>) -> Result<Aggregation> {
    Ok(match (op.id(), parameter) {
        (token::T_SUM, _) => Aggregation::Sum,
        (token::T_AVG, _) => Aggregation::Avg,
        (token::T_MIN, _) => Aggregation::Min,
        (token::T_MAX, _) => Aggregation::Max,
        (token::T_COUNT, _) => Aggregation::Count,
        (token::T_GROUP, _) => Aggregation::Group,
        (token::T_STDDEV, _) => Aggregation::Stddev,
        (token::T_STDVAR, _) => Aggregation::Stdvar,
        (token::T_QUANTILE, Some(share)) => Aggregation::Quantile(share.scalar()?),
        (token::T_TOPK, Some(count)) => Aggregation::First(count.scalar()?, Order::Descending),
        (token::T_BOTTOMK, Some(count)) => Aggregation::First(count.scalar()?, Order::Ascending),
        (token::T_COUNT_VALUES, Some(label)) => Aggregation::CountValues(label_name(label.string()?)?),
        _ => return experimental(&format!("the aggregation {op}()")),
    })
}

/// `without` and `ignoring` leave out the name of the metric too.
fn nameless_unless_listed(grouping: Grouping) -> Grouping {
    if matches!(grouping, Grouping::Except(_)) { grouping.without(NAME) } else { grouping }
}

pub(crate) fn label_name(name: String) -> Result<String> {
    if name.is_empty() { bad("invalid label name \"\"") } else { Ok(name) }
}

fn folded(op: Op, left: Scalar, right: Scalar) -> Scalar {
    match (left, right) {
        (Scalar::Number(left), Scalar::Number(right)) => Scalar::Number(op.of(left, right)),
        (left, right) => Scalar::Binary(op, Box::new(left), Box::new(right)),
    }
}

fn ms(duration: Duration) -> i64 {
    i64::try_from((duration.as_micros() + 500) / 1000).unwrap_or(i64::MAX)
}

fn shift(at: Option<&AtModifier>, offset: Option<&Offset>) -> Result<Shift> {
    let at = at.map(|at| match at {
        AtModifier::Start => At::Start,
        AtModifier::End => At::End,
        AtModifier::At(time) => {
            At::Ms(time.duration_since(UNIX_EPOCH).map_or_else(|error| -ms(error.duration()), ms))
        }
    });
    if matches!(at, Some(At::Ms(ms)) if ms.abs() > TIME_MS_MAX) {
        return bad("timestamp out of bounds for @ modifier");
    }
    let offset_ms = match offset {
        Some(Offset::Pos(duration)) => ms(*duration),
        Some(Offset::Neg(duration)) => -ms(*duration),
        None => 0,
    };
    Ok(Shift { at, offset_ms })
}

impl From<Vector> for Expr {
    fn from(vector: Vector) -> Expr {
        Expr::Vector(Box::new(vector))
    }
}

/// These conversions check the type again, because the parser does not check all types. For example, it accepts `ln(0)`.
impl Expr {
    pub(crate) fn scalar(self) -> Result<Scalar> {
        if let Expr::Scalar(scalar) = self { Ok(scalar) } else { self.unexpected("scalar") }
    }

    pub(crate) fn string(self) -> Result<String> {
        if let Expr::String(string) = self { Ok(string) } else { self.unexpected("string") }
    }

    pub(crate) fn vector(self) -> Result<Box<Vector>> {
        if let Expr::Vector(vector) = self { Ok(vector) } else { self.unexpected("instant vector") }
    }

    pub(crate) fn range(self) -> Result<Range> {
        if let Expr::Matrix(range) = self { Ok(range) } else { self.unexpected("range vector") }
    }

    pub(crate) fn type_name(&self) -> &'static str {
        match self {
            Expr::Scalar(_) => "scalar",
            Expr::String(_) => "string",
            Expr::Vector(_) => "instant vector",
            Expr::Matrix(_) => "range vector",
        }
    }

    fn unexpected<T>(&self, expected: &str) -> Result<T> {
        bad(format!("parse error: expected type {expected}, got {}", self.type_name()))
    }
}
