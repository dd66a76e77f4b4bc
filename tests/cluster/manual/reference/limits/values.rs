//! Evaluates the expressions of constants. It knows only the forms that limits use: integers, arithmetic, casts, inclusive ranges,
//! durations of whole seconds, other constants, and `if cfg!(test)`. Any other form is an error.

use quote::ToTokens;
use syn::{BinOp, Expr, ExprBinary, ExprCall, ExprIf, ExprLit, ExprRange, Lit, RangeLimits, Stmt};

use super::constants::{Constant, Sources};

pub(super) enum Value {
    Integer(u64),
    /// A range of integers that includes both ends.
    Range(u64, u64),
    /// A `Duration`.
    Seconds(u64),
}

pub(super) fn evaluate(constant: &Constant, sources: &Sources) -> Result<Value, String> {
    Evaluator { constant, sources }.value(&constant.expression)
}

/// Evaluates the parts of one constant's expression.
struct Evaluator<'a> {
    constant: &'a Constant<'a>,
    sources: &'a Sources,
}

impl Evaluator<'_> {
    fn value(&self, expression: &Expr) -> Result<Value, String> {
        match expression {
            Expr::Lit(ExprLit { lit: Lit::Int(literal), .. }) => {
                literal.base10_parse().map(Value::Integer).map_err(|_| unsupported(literal))
            }
            Expr::Paren(parenthesized) => self.value(&parenthesized.expr),
            Expr::Cast(cast) => self.value(&cast.expr),
            Expr::Binary(operation) => self.arithmetic(operation).map(Value::Integer),
            Expr::Range(ExprRange {
                start: Some(start),
                limits: RangeLimits::Closed(_),
                end: Some(end),
                ..
            }) => Ok(Value::Range(self.integer(start)?, self.integer(end)?)),
            Expr::Call(call) => self.seconds_of_constructor(call).map(Value::Seconds),
            Expr::MethodCall(call) if call.method == "as_secs" => match self.value(&call.receiver)? {
                Value::Seconds(seconds) => Ok(Value::Integer(seconds)),
                _ => Err(unsupported(call)),
            },
            Expr::Path(reference) => {
                evaluate(&self.sources.resolve(&reference.path, self.constant)?, self.sources)
            }
            Expr::If(choice) => self.value(branch_outside_tests(choice).ok_or_else(|| unsupported(choice))?),
            _ => Err(unsupported(expression)),
        }
    }

    fn integer(&self, expression: &Expr) -> Result<u64, String> {
        match self.value(expression)? {
            Value::Integer(number) => Ok(number),
            _ => Err(format!("`{}` is not an integer", text_of(expression))),
        }
    }

    fn arithmetic(&self, operation: &ExprBinary) -> Result<u64, String> {
        let (left, right) = (self.integer(&operation.left)?, self.integer(&operation.right)?);
        let result = match operation.op {
            BinOp::Add(_) => left.checked_add(right),
            BinOp::Sub(_) => left.checked_sub(right),
            BinOp::Mul(_) => left.checked_mul(right),
            BinOp::Div(_) => left.checked_div(right),
            BinOp::Shl(_) => u32::try_from(right).ok().and_then(|bits| left.checked_shl(bits)),
            _ => None,
        };
        result.ok_or_else(|| unsupported(operation))
    }

    /// Evaluates a call such as `Duration::from_mins(5)`.
    fn seconds_of_constructor(&self, call: &ExprCall) -> Result<u64, String> {
        let function = text_of(&call.func).replace(' ', "");
        let unit_seconds = match function.trim_start_matches("std::time::") {
            "Duration::from_secs" => 1,
            "Duration::from_mins" => 60,
            "Duration::from_hours" => 3600,
            _ => return Err(unsupported(call)),
        };
        Ok(self.integer(&call.args[0])? * unit_seconds)
    }
}

/// Returns `b` of `if cfg!(test) { a } else { b }`, because some limits are smaller in unit tests.
fn branch_outside_tests(choice: &ExprIf) -> Option<&Expr> {
    let (_, otherwise) = choice.else_branch.as_ref()?;
    let Expr::Block(otherwise) = &**otherwise else { return None };
    let [Stmt::Expr(value, None)] = otherwise.block.stmts.as_slice() else { return None };
    (text_of(&choice.cond).replace(' ', "") == "cfg!(test)").then_some(value)
}

fn text_of(syntax: &impl ToTokens) -> String {
    syntax.to_token_stream().to_string()
}

fn unsupported(syntax: &impl ToTokens) -> String {
    format!("can't evaluate `{}`", text_of(syntax))
}
