//! A text becomes `tokens`, is made safe for the parser in `prepare`, and the parser's tree is checked and turned into an
//! [`Expr`](crate::expr::Expr) by `lower`.

mod calls;
mod lower;
pub(crate) mod parameters;
pub(crate) mod prepare;
pub(crate) mod tokens;
