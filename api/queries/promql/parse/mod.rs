//! Parses a query in three steps. `tokens` splits the text, and `prepare` makes it safe for the parser. `lower` checks the parser's tree,
//! and turns it into an [`Expr`](crate::expr::Expr).

mod calls;
mod lower;
pub(crate) mod parameters;
pub(crate) mod prepare;
pub(crate) mod tokens;
