//! What `test`, `[ ]` and `[[ ]]` prove about a variable.

use brush_parser::ast::{BinaryPredicate, ExtendedTestExpr, UnaryPredicate};
use brush_parser::word::{Parameter, ParameterExpr, ParameterTestType, WordPiece};

use super::known::{Fact, Known, Outcome};
use super::{Flow, words};
use crate::Use;

/// The operators that are false for an empty operand.
const NEED_VALUE: [&str; 14] =
    ["-n", "-b", "-c", "-d", "-e", "-f", "-h", "-p", "-r", "-s", "-w", "-x", "-L", "-S"];

impl Flow {
    /// Analyses the arguments of `test`. They are passed as written in the script, before expansion.
    pub(super) fn test(&mut self, arguments: &[&str], known: Known) -> Outcome {
        if arguments.len() > 3
            && !arguments.iter().any(|argument| matches!(*argument, "\\(" | "'('" | "\"(\""))
        {
            if let Some(at) = arguments.iter().position(|argument| *argument == "-o") {
                return self.test(&arguments[..at], known).or(|known| self.test(&arguments[at + 1..], known));
            }
            if let Some(at) = arguments.iter().position(|argument| *argument == "-a") {
                return self
                    .test(&arguments[..at], known)
                    .and(|known| self.test(&arguments[at + 1..], known));
            }
        }
        match *arguments {
            ["!", ..] => self.test(&arguments[1..], known).negated(),
            [word] => self.has_value(word, known),
            ["-z", word] => self.has_value(word, known).negated(),
            ["-v", word] => self.is_set(word, known),
            // Without quotes, `[ -n $name ]` is true for a missing value.
            [operator, word] if NEED_VALUE.contains(&operator) && word.starts_with('"') => {
                self.has_value(word, known)
            }
            // An unquoted variable on the left is excluded. If it has no value, the comparison is a syntax error, which is false for
            // any operator.
            [left, "=" | "==", right] if !left.starts_with('$') => self.equals(left, right, known),
            [left, "!=", right] => self.equals(left, right, known).negated(),
            _ => self.operands(arguments, known),
        }
    }

    pub(super) fn extended_test(&mut self, test: &ExtendedTestExpr, known: Known) -> Outcome {
        match test {
            ExtendedTestExpr::And(left, right) => {
                self.extended_test(left, known).and(|known| self.extended_test(right, known))
            }
            ExtendedTestExpr::Or(left, right) => {
                self.extended_test(left, known).or(|known| self.extended_test(right, known))
            }
            ExtendedTestExpr::Not(inner) => self.extended_test(inner, known).negated(),
            ExtendedTestExpr::Parenthesized(inner) => self.extended_test(inner, known),
            ExtendedTestExpr::UnaryTest(predicate, word) => match predicate {
                UnaryPredicate::StringHasZeroLength => self.has_value(&word.value, known).negated(),
                UnaryPredicate::ShellVariableIsSetAndAssigned => self.is_set(&word.value, known),
                _ => self.has_value(&word.value, known),
            },
            ExtendedTestExpr::BinaryTest(predicate, left, right) => {
                self.comparison(predicate, &left.value, &right.value, known)
            }
        }
    }

    fn comparison(
        &mut self,
        predicate: &BinaryPredicate,
        left: &str,
        right: &str,
        mut known: Known,
    ) -> Outcome {
        match predicate {
            BinaryPredicate::StringExactlyMatchesPattern => self.equals(left, right, known),
            BinaryPredicate::StringDoesNotExactlyMatchPattern => self.equals(left, right, known).negated(),
            BinaryPredicate::ArithmeticEqualTo
            | BinaryPredicate::ArithmeticNotEqualTo
            | BinaryPredicate::ArithmeticLessThan
            | BinaryPredicate::ArithmeticLessThanOrEqualTo
            | BinaryPredicate::ArithmeticGreaterThan
            | BinaryPredicate::ArithmeticGreaterThanOrEqualTo => {
                self.arithmetic(left, &mut known);
                self.arithmetic(right, &mut known);
                Outcome::any(known)
            }
            _ => self.operands(&[left, right], known),
        }
    }

    /// Analyses the operands of a test that proves nothing about their variables.
    pub(super) fn operands(&mut self, words: &[&str], mut known: Known) -> Outcome {
        for word in words {
            self.word(word, &mut known);
        }
        Outcome::any(known)
    }

    /// Analyses a test that succeeds only if the word is not empty.
    pub(super) fn has_value(&mut self, word: &str, mut known: Known) -> Outcome {
        let Some(probe) = Probe::of(word) else { return self.operands(&[word], known) };
        if probe.is_plain {
            self.read(&probe.name, Use::Tested, &known);
        } else {
            self.word(word, &mut known);
        }
        self.proves(&probe.name, probe.fact, known)
    }

    fn is_set(&mut self, word: &str, mut known: Known) -> Outcome {
        let name = self.word(word, &mut known);
        self.proves(&name, Fact::Set, known)
    }

    fn equals(&mut self, left: &str, right: &str, known: Known) -> Outcome {
        for (word, other) in [(left, right), (right, left)] {
            if words::is_empty(other) {
                return self.has_value(word, known).negated();
            }
            // Recognizes `[ "x$name" = x ]`, which is the portable test for an empty value.
            if let prefix @ ("x" | "X") = other.trim_matches(['"', '\''])
                && word.trim_start_matches('"').starts_with(prefix)
            {
                return self.has_value(&word.replacen(prefix, "", 1), known).negated();
            }
        }
        // A comparison with another text does not show that the author expects a missing value, so it counts as a read.
        let mut outcome = self.operands(&[left, right], known);
        if words::is_never_empty(right)
            && let Some(probe) = Probe::of(left)
        {
            outcome.success.learn(&probe.name, probe.fact);
        }
        outcome
    }

    /// Notes where the value of an assignment comes from.
    pub(super) fn note_source(&mut self, target: &str, word: &str, known: &Known) {
        let is_tested = |name: &String| self.tested.contains(name) && known.fact(name) == Fact::NotEmpty;
        if let Some(source) = Probe::of(word).map(|probe| probe.name).filter(is_tested) {
            self.copies.insert((target.to_string(), source));
        } else if !words::is_empty(word) && known.fact(target) != Fact::Assigned {
            self.with_own_value.insert(target.to_string());
        }
    }

    /// Marks a variable as having a default if it is copied to a variable that otherwise gets another value, as in `if [ -n "$dir" ];
    /// then d=$dir; else d=/tmp; fi`.
    pub(super) fn defaults_of_copies(&mut self) {
        for (target, source) in std::mem::take(&mut self.copies) {
            if self.with_own_value.contains(&target) {
                self.usage(&source).has_default = true;
            }
        }
    }

    fn proves(&mut self, name: &str, fact: Fact, known: Known) -> Outcome {
        if known.fact(name) != Fact::Assigned {
            self.tested.insert(name.to_string());
        }
        let mut outcome = Outcome::any(known);
        outcome.success.learn(name, fact);
        outcome
    }
}

/// A word that is empty if its variable is not set: `$name`, `${name:-}` or `${name+x}`.
struct Probe {
    name: String,
    /// The fact that holds for the variable if the word is not empty.
    fact: Fact,
    /// Whether the word is just `$name`. With `set -u`, the shell then exits if the variable is not set.
    is_plain: bool,
}

impl Probe {
    fn of(word: &str) -> Option<Probe> {
        let [WordPiece::ParameterExpansion(expansion)] = &words::unquoted_pieces(word)?[..] else {
            return None;
        };
        let (parameter, fact) = match expansion {
            ParameterExpr::Parameter { parameter, indirect: false } => (parameter, Fact::NotEmpty),
            ParameterExpr::UseDefaultValues { parameter, indirect: false, default_value, .. }
                if default_value.as_deref().is_none_or(words::is_empty) =>
            {
                (parameter, Fact::NotEmpty)
            }
            ParameterExpr::UseAlternativeValue { parameter, indirect: false, test_type, .. } => {
                (parameter, fact_of(test_type))
            }
            _ => return None,
        };
        let Parameter::Named(name) = parameter else { return None };
        Some(Probe {
            name: name.clone(),
            fact,
            is_plain: matches!(expansion, ParameterExpr::Parameter { .. }),
        })
    }
}

/// Returns the fact that `${name+x}` or `${name:+x}` tests for.
pub(super) fn fact_of(test: &ParameterTestType) -> Fact {
    match test {
        ParameterTestType::Unset => Fact::Set,
        ParameterTestType::UnsetOrNull => Fact::NotEmpty,
    }
}
