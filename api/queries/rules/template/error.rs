//! Why a template can't be parsed or expanded.

use rscaler_labels::BadPattern;

use super::format::general;

/// What is wrong with the text of a template.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SyntaxError {
    /// An `end` or an `else` belongs to no block.
    #[error("there is an `end` or an `else` without an `if`, a `with` or a `range`")]
    StrayEnd,
    /// A block is not closed.
    #[error("an `end` is missing")]
    MissingEnd,
    /// Blocks or parentheses exceed the limit on nesting.
    #[error("it is nested too deeply")]
    TooDeep,
    /// A `/*` has no `*/`.
    #[error("a comment is not closed")]
    UnclosedComment,
    /// A quoted text does not end.
    #[error("a quote is not closed")]
    UnclosedQuote,
    /// A `(` has no `)`.
    #[error("a `)` is missing")]
    UnclosedParenthesis,
    /// The template ends within an action.
    #[error("`}}}}` is missing")]
    UnclosedAction,
    /// Single quotes enclose something other than one character.
    #[error("a text needs double quotes")]
    TextInSingleQuotes,
    /// No function has this name.
    #[error("there is no function `{0}`")]
    UnknownFunction(String),
    /// No variable with this name was declared.
    #[error("there is no variable `{0}`; a label is `$labels.NAME`, and the value `$value`")]
    UnknownVariable(String),
    /// This word begins like a number, but is not a valid number.
    #[error("`{0}` is no number")]
    InvalidNumber(String),
    /// This character may not follow a backslash.
    #[error("`\\{0}` means nothing in double quotes: write `\\\\{0}`")]
    UnknownEscape(char),
    /// These digits of an escape are not the code of a character.
    #[error("`{0}` is no character")]
    InvalidCharacterCode(String),
    /// The parser can't continue. This is the rest of the template.
    #[error("`{0:.20}` is not expected here")]
    Unexpected(String),
}

/// Why a template can't be expanded for a result. The messages use Go's names for types.
#[derive(Debug, thiserror::Error)]
pub(super) enum ExpandError {
    #[error("it takes too long")]
    TooSlow,
    #[error("its text is longer than 64 KiB")]
    TextTooLong,
    #[error("`{function}` makes a text of more than 64 KiB")]
    ResultTooLong { function: String },
    #[error("templates call each other too deeply")]
    CallsTooDeep,
    #[error("`args` is nested too deeply")]
    ArgsTooDeep,
    #[error("it makes more than {max} queries")]
    TooManyQueries { max: usize },
    #[error("a replacement may name 64 groups")]
    TooManyGroups,

    #[error("there is no template `{0}`")]
    UnknownTemplate(String),
    #[error("there is no variable `{0}`")]
    UnknownVariable(String),
    #[error("a value of type {type_name} has no field `{field}`")]
    UnknownField { type_name: &'static str, field: String },

    #[error("a value of type {found} is no {expected}")]
    WrongType { found: &'static str, expected: &'static str },
    #[error("`{function}` does not take the arguments ({})", .types.join(", "))]
    WrongArguments { function: String, types: Vec<&'static str> },
    #[error("{container} has no index of type {key}")]
    WrongIndexType { container: &'static str, key: &'static str },
    #[error("{0} and {1} can't be compared")]
    NotComparable(&'static str, &'static str),

    #[error("`{0:.40}` is no number")]
    InvalidNumber(String),
    #[error("`{0:.40}` is no duration")]
    InvalidDuration(String),
    #[error("{} is no time", general(*.seconds, None))]
    InvalidTime { seconds: f64 },
    #[error(transparent)]
    InvalidPattern(#[from] BadPattern),
    #[error("`slice` reaches beyond the end")]
    SliceOutOfRange,

    #[error("`query`: {0}")]
    QueryFailed(rscaler_promql::Error),
    #[error("`query` needs an expression that gives numbers")]
    QueryNotNumeric,
    #[error("`first` got a query without results")]
    NoFirstResult,
    #[error("there is no result {index}")]
    NoSuchResult { index: i64 },
}
