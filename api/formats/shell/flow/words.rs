//! Follows the expansions in words, here-documents and arithmetic.

use brush_parser::ast::{ArithmeticExpr, ArithmeticTarget};
use brush_parser::word::{self, Parameter, ParameterExpr, ParameterTestType, WordPiece, WordPieceWithSource};
use brush_parser::{ParserOptions, WordParseError};

use super::Flow;
use super::conditions::fact_of;
use super::known::{Fact, Known};
use crate::Use;

/// This placeholder replaces the result of an expansion. It is valid both as a word and in arithmetic.
const EXPANDED: &str = "2";

pub(super) fn is_empty(word: &str) -> bool {
    matches!(word, "" | "''" | "\"\"")
}

/// Returns whether a word is never empty and, if it is used as a pattern, can't match an empty text.
pub(super) fn is_never_empty(word: &str) -> bool {
    word.trim_start_matches(['"', '\''])
        .starts_with(|first: char| first.is_alphanumeric() || "/.-_".contains(first))
}

/// Whether a word has no expansion.
pub(super) fn is_literal(word: &str) -> bool {
    unquoted_pieces(word).is_some_and(|pieces| pieces.iter().all(is_plain_text))
}

fn is_plain_text(piece: &WordPiece) -> bool {
    matches!(piece, WordPiece::Text(_) | WordPiece::SingleQuotedText(_) | WordPiece::EscapeSequence(_))
}

/// Splits a word into its pieces. Pieces inside double quotes are returned in the same flat list as the others.
pub(super) fn unquoted_pieces(word: &str) -> Option<Vec<WordPiece>> {
    let mut pieces = Vec::new();
    for outer in word::parse(word, &ParserOptions::default()).ok()? {
        match outer.piece {
            WordPiece::DoubleQuotedSequence(inner) => pieces.extend(inner.into_iter().map(|part| part.piece)),
            piece => pieces.push(piece),
        }
    }
    Some(pieces)
}

impl Flow {
    /// Returns the text that a program would get, as far as the script shows it.
    pub(super) fn word(&mut self, word: &str, known: &mut Known) -> String {
        self.parsed(word::parse(word, &ParserOptions::default()), known)
    }

    /// Like [`Flow::word`], but for a text in which quotes do not prevent expansion, such as a here-document.
    pub(super) fn document(&mut self, text: &str, known: &mut Known) -> String {
        self.parsed(word::parse_heredoc(text, &ParserOptions::default()), known)
    }

    fn parsed(
        &mut self,
        pieces: Result<Vec<WordPieceWithSource>, WordParseError>,
        known: &mut Known,
    ) -> String {
        self.is_incomplete |= pieces.is_err();
        self.pieces(&pieces.unwrap_or_default(), known)
    }

    fn pieces(&mut self, pieces: &[WordPieceWithSource], known: &mut Known) -> String {
        let mut text = String::new();
        let mut follows_dollar = false;
        for WordPieceWithSource { piece, .. } in pieces {
            match piece {
                WordPiece::Text(literal) => {
                    // The parser returns an expansion that it does not know as plain text.
                    self.is_incomplete |= follows_dollar && literal.starts_with(['{', '(']);
                    text += literal;
                }
                WordPiece::SingleQuotedText(literal) | WordPiece::AnsiCQuotedText(literal) => text += literal,
                WordPiece::EscapeSequence(escaped) => text += escaped.strip_prefix('\\').unwrap_or(escaped),
                WordPiece::DoubleQuotedSequence(inner) | WordPiece::GettextDoubleQuotedSequence(inner) => {
                    text += &self.pieces(inner, known);
                }
                WordPiece::TildeExpansion(_) => text += EXPANDED,
                WordPiece::ParameterExpansion(expansion) => {
                    self.expansion(expansion, known);
                    text += EXPANDED;
                }
                WordPiece::CommandSubstitution(script) => {
                    self.script(script, known);
                    text += EXPANDED;
                }
                WordPiece::BackquotedCommandSubstitution(script) => {
                    self.script(&script.replace("\\$", "$"), known);
                    text += EXPANDED;
                }
                WordPiece::ArithmeticExpression(expression) => {
                    self.arithmetic(&expression.value, known);
                    text += EXPANDED;
                }
            }
            follows_dollar = matches!(piece, WordPiece::Text(literal) if literal == "$");
        }
        text
    }

    fn expansion(&mut self, expansion: &ParameterExpr, known: &mut Known) {
        match expansion {
            ParameterExpr::UseDefaultValues { parameter, default_value, .. }
            | ParameterExpr::AssignDefaultValues { parameter, default_value, .. } => {
                self.operand(default_value.as_deref(), known);
                let Some(name) = self.name_of(parameter, known) else { return };
                if known.fact(name) != Fact::Assigned && !default_value.as_deref().is_none_or(is_empty) {
                    self.usage(name).has_default = true;
                }
                if matches!(expansion, ParameterExpr::AssignDefaultValues { .. }) {
                    known.learn(name, Fact::Assigned);
                }
            }
            ParameterExpr::UseAlternativeValue { parameter, test_type, alternative_value, .. } => {
                let mut inside = known.clone();
                if let Some(name) = self.name_of(parameter, known) {
                    inside.learn(name, fact_of(test_type));
                }
                self.operand(alternative_value.as_deref(), &inside);
            }
            ParameterExpr::IndicateErrorIfNullOrUnset { parameter, test_type, .. } => {
                let Some(name) = self.name_of(parameter, known) else { return };
                self.read(name, Use::Required, known);
                known.learn(name, fact_of(test_type));
                if matches!(test_type, ParameterTestType::Unset) {
                    self.read(name, Use::Unguarded, known);
                }
            }
            ParameterExpr::Parameter { parameter, .. }
            | ParameterExpr::ParameterLength { parameter, .. }
            | ParameterExpr::Transform { parameter, .. } => self.parameter(parameter, known),
            ParameterExpr::RemoveSmallestSuffixPattern { parameter, pattern, .. }
            | ParameterExpr::RemoveLargestSuffixPattern { parameter, pattern, .. }
            | ParameterExpr::RemoveSmallestPrefixPattern { parameter, pattern, .. }
            | ParameterExpr::RemoveLargestPrefixPattern { parameter, pattern, .. }
            | ParameterExpr::UppercaseFirstChar { parameter, pattern, .. }
            | ParameterExpr::UppercasePattern { parameter, pattern, .. }
            | ParameterExpr::LowercaseFirstChar { parameter, pattern, .. }
            | ParameterExpr::LowercasePattern { parameter, pattern, .. } => {
                self.parameter(parameter, known);
                self.operand(pattern.as_deref(), known);
            }
            ParameterExpr::ReplaceSubstring { parameter, pattern, replacement, .. } => {
                self.parameter(parameter, known);
                self.operand(Some(pattern), known);
                self.operand(replacement.as_deref(), known);
            }
            ParameterExpr::Substring { parameter, offset, length, .. } => {
                self.parameter(parameter, known);
                for bound in std::iter::once(offset).chain(length) {
                    self.arithmetic(&bound.value, known);
                }
            }
            ParameterExpr::VariableNames { .. } | ParameterExpr::MemberKeys { .. } => {}
        }
    }

    /// Follows the operand of an expansion, such as `x` in `${name:-x}`. Its assignments are discarded, because the shell may skip it.
    fn operand(&mut self, operand: Option<&str>, known: &Known) {
        self.document(operand.unwrap_or_default(), &mut known.clone());
    }

    fn parameter(&mut self, parameter: &Parameter, known: &mut Known) {
        if let Some(name) = self.name_of(parameter, known) {
            self.read(name, Use::Unguarded, known);
        }
    }

    /// Returns the variable's name, or `None` for a positional or special parameter. It also follows the index of an array.
    fn name_of<'a>(&mut self, parameter: &'a Parameter, known: &mut Known) -> Option<&'a str> {
        match parameter {
            Parameter::Positional(_) | Parameter::Special(_) => None,
            Parameter::Named(name) | Parameter::NamedWithAllIndices { name, .. } => Some(name),
            Parameter::NamedWithIndex { name, index } => {
                self.index(name, index, known);
                Some(name)
            }
        }
    }

    pub(super) fn index(&mut self, array: &str, index: &str, known: &mut Known) {
        if self.associative_arrays.contains(array) {
            self.word(index, known);
        } else {
            self.arithmetic(index, known);
        }
    }

    /// In arithmetic, a name needs no `$`, and an empty value counts as 0.
    pub(super) fn arithmetic(&mut self, expression: &str, known: &mut Known) {
        let expanded = self.word(expression, known);
        // This fails if an expansion stands for an operator. Only names without `$` are missed then.
        if let Ok(expression) = brush_parser::arithmetic::parse(&expanded) {
            self.term(&expression, known);
        }
    }

    fn term(&mut self, term: &ArithmeticExpr, known: &mut Known) {
        match term {
            ArithmeticExpr::Literal(_) => {}
            ArithmeticExpr::Reference(target) | ArithmeticExpr::UnaryAssignment(_, target) => {
                self.read(name_in(target), Use::Unguarded, known);
            }
            ArithmeticExpr::BinaryAssignment(_, target, value) => {
                self.read(name_in(target), Use::Unguarded, known);
                self.term(value, known);
            }
            ArithmeticExpr::Assignment(target, value) => {
                self.term(value, known);
                known.learn(name_in(target), Fact::Assigned);
            }
            ArithmeticExpr::UnaryOp(_, operand) => self.term(operand, known),
            ArithmeticExpr::BinaryOp(_, left, right) => {
                self.term(left, known);
                self.term(right, known);
            }
            ArithmeticExpr::Conditional(condition, then, otherwise) => {
                self.term(condition, known);
                self.term(then, &mut known.clone());
                self.term(otherwise, &mut known.clone());
            }
        }
    }
}

fn name_in(target: &ArithmeticTarget) -> &str {
    match target {
        ArithmeticTarget::Variable(name) | ArithmeticTarget::ArrayElement(name, _) => name,
    }
}
