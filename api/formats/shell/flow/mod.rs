//! Follows the branches of a parsed script, and records for each read of a variable which facts hold for it there.
//!
//! This file handles lists and compound commands. The body of a loop is analysed once, because every fact of the first iteration also
//! holds in later ones.

mod conditions;
mod functions;
mod known;
mod quoted;
mod simple;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use brush_parser::ParserOptions;
use brush_parser::ast::{
    AndOr, AndOrList, CaseClauseCommand, CaseItemPostAction, Command, CompoundCommand, CompoundList,
    CompoundListItem, IfClauseCommand, Pipeline, Program, SeparatorOperator,
};

use self::functions::Functions;
use self::known::{Fact, Known, Outcome};
use self::quoted::QuotedTexts;
use crate::{Usage, Use};

/// How deep command substitutions and the scripts of other shells are followed.
const DEPTH_MAX: usize = 16;

/// Maps the name of each variable to the way in which the script uses it.
pub(crate) type Usages = BTreeMap<String, Usage>;

/// Returns how the script uses each variable, or `None` if a part of it cannot be parsed.
pub(crate) fn analyse(script: &str) -> Option<Usages> {
    let mut flow = Flow::default();
    // Converts CRLF to LF, as is also done before a host gets the script.
    flow.script(&script.replace("\r\n", "\n"), &Known::default());
    flow.uncalled_functions();
    flow.quoted_texts();
    flow.defaults_of_copies();
    (!flow.is_incomplete).then_some(flow.usages)
}

fn parse(script: &str) -> Option<Program> {
    let options = ParserOptions::default();
    let tokens = brush_parser::uncached_tokenize_str(script, &options.tokenizer_options()).ok()?;
    // In the rest of a line after `<<EOF`, the tokenizer moves the contents of expansions out of their words.
    for emptied in ["${}", "$()", "$(()", "$[]"] {
        if tokens.iter().any(|token| token.to_str().contains(emptied)) {
            return None;
        }
    }
    brush_parser::parse_tokens(&tokens, &options).ok()
}

#[derive(Default)]
struct Flow {
    usages: Usages,
    /// The variables that a condition has tested for a value.
    tested: BTreeSet<String>,
    /// The target and the source of each assignment such as `d=$dir`, where a test has shown that the source has a value.
    copies: BTreeSet<(String, String)>,
    /// The variables that get some other value that is not empty.
    with_own_value: BTreeSet<String>,
    associative_arrays: BTreeSet<String>,
    functions: Functions,
    quoted: QuotedTexts,
    /// Whether something tests the status of the present command, so that `set -e` ignores it.
    is_in_condition: bool,
    depth: usize,
    is_incomplete: bool,
}

impl Flow {
    fn usage(&mut self, name: &str) -> &mut Usage {
        self.usages.entry(name.to_string()).or_default()
    }

    /// Records a read of a variable. Its effect is `if_missing`, unless the variable is known to have a value.
    fn read(&mut self, name: &str, if_missing: Use, known: &Known) {
        let fact = known.fact(name);
        if fact == Fact::Assigned {
            return;
        }
        let is_test = if_missing == Use::Tested;
        let may_be_unset = fact >= Fact::Set || is_test && known.allows_unset;
        let may_be_empty = fact >= Fact::NotEmpty || is_test;
        let usage = self.usage(name);
        usage.if_unset = usage.if_unset.max(if may_be_unset { Use::Guarded } else { if_missing });
        usage.if_empty = usage.if_empty.max(if may_be_empty { Use::Guarded } else { if_missing });
    }

    /// Analyses a script that runs in its own shell. Its assignments do not affect the calling script.
    fn script(&mut self, text: &str, known: &Known) {
        let program = if self.depth < DEPTH_MAX && !self.is_incomplete { parse(text) } else { None };
        let Some(program) = program else {
            self.is_incomplete = true;
            return;
        };
        let mut known = known.clone();
        known.exits_on_error = false;
        self.depth += 1;
        for list in &program.complete_commands {
            known = self.list(list, known).either();
        }
        self.depth -= 1;
    }

    fn list(&mut self, list: &CompoundList, known: Known) -> Outcome {
        let mut outcome = Outcome::succeeded(known);
        for CompoundListItem(chain, separator) in &list.0 {
            let known = outcome.either();
            outcome = match separator {
                SeparatorOperator::Sequence => self.chain(chain, known),
                SeparatorOperator::Async => {
                    self.chain(chain, known.clone());
                    Outcome::succeeded(known)
                }
            };
        }
        outcome
    }

    fn condition(&mut self, list: &CompoundList, known: Known) -> Outcome {
        let was_in_condition = std::mem::replace(&mut self.is_in_condition, true);
        let outcome = self.list(list, known);
        self.is_in_condition = was_in_condition;
        outcome
    }

    fn chain(&mut self, chain: &AndOrList, known: Known) -> Outcome {
        let was_in_condition = self.is_in_condition;
        self.is_in_condition |= !chain.additional.is_empty();
        let mut outcome = self.pipeline(&chain.first, known);
        for (position, link) in chain.additional.iter().enumerate() {
            self.is_in_condition = was_in_condition || position + 1 < chain.additional.len();
            outcome = match link {
                AndOr::And(next) => outcome.and(|known| self.pipeline(next, known)),
                AndOr::Or(next) => outcome.or(|known| self.pipeline(next, known)),
            };
        }
        outcome
    }

    fn pipeline(&mut self, pipeline: &Pipeline, known: Known) -> Outcome {
        let was_in_condition = self.is_in_condition;
        self.is_in_condition |= pipeline.bang;
        let outcome = if let [command] = &pipeline.seq[..] {
            self.command(command, known)
        } else {
            // Each command runs in a subshell.
            for command in &pipeline.seq {
                self.command(command, known.clone());
            }
            Outcome::any(known)
        };
        self.is_in_condition = was_in_condition;
        if pipeline.bang { outcome.negated() } else { outcome }
    }

    fn command(&mut self, command: &Command, mut known: Known) -> Outcome {
        let outcome = match command {
            Command::Simple(simple) => self.simple_command(simple, known),
            Command::ExtendedTest(test, redirects) => {
                self.redirects(redirects.as_ref(), &mut known);
                self.extended_test(&test.expr, known)
            }
            Command::Compound(compound, redirects) => {
                self.redirects(redirects.as_ref(), &mut known);
                return self.compound(compound, known);
            }
            Command::Function(function) => {
                self.define(function, &known);
                Outcome::succeeded(known)
            }
        };
        if outcome.failure.exits_on_error && !self.is_in_condition {
            return Outcome::succeeded(outcome.success);
        }
        outcome
    }

    fn compound(&mut self, command: &CompoundCommand, mut known: Known) -> Outcome {
        match command {
            CompoundCommand::BraceGroup(group) => return self.list(&group.list, known),
            CompoundCommand::IfClause(clause) => return self.if_clause(clause, known),
            CompoundCommand::CaseClause(clause) => return self.case_clause(clause, known),
            CompoundCommand::Arithmetic(command) => self.arithmetic(&command.expr.value, &mut known),
            CompoundCommand::Subshell(subshell) => {
                self.list(&subshell.list, known.clone());
            }
            CompoundCommand::Coprocess(coprocess) => {
                self.command(&coprocess.body, known.clone());
            }
            CompoundCommand::ForClause(clause) => {
                for word in clause.values.iter().flatten() {
                    self.argument(&word.value, &mut known);
                }
                let mut inside = known.clone();
                inside.learn(&clause.variable_name, Fact::Assigned);
                self.list(&clause.body.list, inside);
            }
            CompoundCommand::ArithmeticForClause(clause) => {
                for part in [&clause.initializer, &clause.condition, &clause.updater].into_iter().flatten() {
                    self.arithmetic(&part.value, &mut known);
                }
                self.list(&clause.body.list, known.clone());
            }
            CompoundCommand::WhileClause(clause) | CompoundCommand::UntilClause(clause) => {
                let mut condition = self.condition(&clause.0, known);
                if matches!(command, CompoundCommand::UntilClause(_)) {
                    condition = condition.negated();
                }
                self.list(&clause.1.list, condition.success.clone());
                // With `break`, the loop ends although its condition holds.
                known = condition.either();
            }
        }
        Outcome::any(known)
    }

    fn if_clause(&mut self, clause: &IfClauseCommand, known: Known) -> Outcome {
        let mut condition = self.condition(&clause.condition, known);
        let mut outcome = self.list(&clause.then, condition.success);
        for branch in clause.elses.iter().flatten() {
            condition = match &branch.condition {
                Some(next) => self.condition(next, condition.failure),
                None => Outcome::succeeded(condition.failure),
            };
            outcome.merge(self.list(&branch.body, condition.success));
        }
        outcome.success.merge(condition.failure);
        outcome
    }

    fn case_clause(&mut self, clause: &CaseClauseCommand, known: Known) -> Outcome {
        let mut patterns = clause.cases.iter().flat_map(|case| &case.patterns);
        let has_empty_case = patterns.any(|pattern| words::is_empty(&pattern.value));
        let subject = &clause.value.value;
        // Here `success` holds the paths on which the subject of the `case` has a value, and `failure` the others.
        let mut unmatched =
            if has_empty_case { self.has_value(subject, known) } else { self.operands(&[subject], known) };
        let mut outcome = Outcome::unreachable();
        let mut falling_through = Known::unreachable();
        for case in &clause.cases {
            let mut inside = std::mem::replace(&mut falling_through, Known::unreachable());
            inside.merge(unmatched.success.clone());
            let goes_on = matches!(case.post_action, CaseItemPostAction::ContinueEvaluatingCases);
            for pattern in case.patterns.iter().map(|pattern| pattern.value.as_str()) {
                self.word(pattern, &mut unmatched.success);
                if !words::is_never_empty(pattern) {
                    inside.merge(unmatched.failure.clone());
                }
                if !goes_on && pattern == "*" {
                    unmatched = Outcome::unreachable();
                } else if !goes_on && words::is_empty(pattern) {
                    unmatched.failure = Known::unreachable();
                }
            }
            let after = match &case.cmd {
                Some(list) => self.list(list, inside),
                None => Outcome::succeeded(inside),
            };
            match case.post_action {
                CaseItemPostAction::UnconditionallyExecuteNextCaseItem => falling_through = after.either(),
                CaseItemPostAction::ExitCase | CaseItemPostAction::ContinueEvaluatingCases => {
                    outcome.merge(after)
                }
            }
        }
        outcome.merge(Outcome::any(falling_through));
        outcome.success.merge(unmatched.either());
        outcome
    }
}
