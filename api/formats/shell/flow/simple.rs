//! Simple commands: their assignments and redirections, and the built-in ones that set a variable or end a path.

use brush_parser::ast::{
    Assignment, AssignmentName, AssignmentValue, CommandPrefixOrSuffixItem as Item, IoFileRedirectKind,
    IoFileRedirectTarget, IoRedirect, RedirectList, SimpleCommand,
};

use super::known::{Fact, Known, Outcome};
use super::{Flow, words};
use crate::Use;

impl Flow {
    pub(super) fn simple_command(&mut self, command: &SimpleCommand, mut known: Known) -> Outcome {
        let prefix = command.prefix.as_ref().map_or(&[][..], |prefix| &prefix.0);
        let suffix = command.suffix.as_ref().map_or(&[][..], |suffix| &suffix.0);
        let mut words = Vec::from_iter(command.word_or_name.iter().map(|word| word.value.as_str()));
        words.extend(suffix.iter().filter_map(word_of));
        for item in prefix.iter().chain(suffix) {
            match item {
                Item::IoRedirect(redirect) => self.redirect(redirect, &mut known),
                Item::ProcessSubstitution(_, subshell) => {
                    self.list(&subshell.list, known.clone());
                }
                Item::Word(_) | Item::AssignmentWord(..) => {}
            }
        }
        // Assignments before a command hold only within it, and not for its arguments.
        let mut environment = known.clone();
        for assignment in prefix.iter().filter_map(assignment_of) {
            self.assignment(assignment, &mut environment);
        }
        match words[..] {
            [] => return Outcome::any(environment),
            ["test", ref arguments @ ..] | ["[", ref arguments @ .., "]"] => {
                return self.test(arguments, known);
            }
            ["export" | "readonly" | "local" | "declare" | "typeset", ..] => {
                return self.declaration(&words, suffix, known);
            }
            _ => {}
        }
        if self.functions.contains(words[0]) {
            for word in &words[1..] {
                self.argument(word, &mut known);
            }
            let mut outcome = self.call(words[0], environment);
            for name in prefix.iter().filter_map(assignment_of).map(name_of) {
                outcome.success.reset(name, known.fact(name));
                outcome.failure.reset(name, known.fact(name));
            }
            return outcome;
        }
        self.program(&words, &environment, &mut known);
        self.builtin(&words, known)
    }

    fn builtin(&mut self, words: &[&str], mut known: Known) -> Outcome {
        match *words {
            ["exit" | "break" | "continue", ..] => return Outcome::unreachable(),
            // `exec {log}>file` only opens a file.
            ["exec", program, ..] if !program.starts_with('{') => return Outcome::unreachable(),
            ["false"] => return Outcome::succeeded(known).negated(),
            ["return", ..] => {
                self.functions.return_with(words.get(1).and_then(|status| status.parse().ok()), known);
                return Outcome::unreachable();
            }
            ["read" | "mapfile" | "readarray", ref names @ ..] => {
                for name in names {
                    known.learn(name, Fact::Assigned);
                }
            }
            ["printf", "-v", name, ..] | ["getopts", _, name, ..] => known.learn(name, Fact::Assigned),
            ["let", ref expressions @ ..] => {
                for expression in expressions {
                    self.arithmetic(expression, &mut known);
                }
            }
            ["set", ref options @ ..] => set_options(options, &mut known),
            _ => {}
        }
        Outcome::any(known)
    }

    fn declaration(&mut self, words: &[&str], arguments: &[Item], mut known: Known) -> Outcome {
        let is_local = !matches!(words[0], "export" | "readonly") && !words.contains(&"-g");
        let is_associative = words.iter().any(|word| word.starts_with('-') && word.contains('A'));
        for item in arguments {
            let Some(word) = word_of(item) else { continue };
            let name = assignment_of(item).map_or(word, name_of);
            if is_local {
                self.functions.declare_local(name, &known);
            }
            if is_associative {
                self.associative_arrays.insert(name.to_string());
            }
            match assignment_of(item) {
                Some(assignment) => self.assignment(assignment, &mut known),
                None => {
                    let text = self.word(word, &mut known);
                    self.quoted.add(text, &known);
                }
            }
        }
        Outcome::any(known)
    }

    fn assignment(&mut self, assignment: &Assignment, known: &mut Known) {
        let name = name_of(assignment);
        if let AssignmentName::ArrayElementName(_, index) = &assignment.name {
            self.index(name, index, known);
        }
        if assignment.append {
            self.read(name, Use::Unguarded, known);
        }
        match &assignment.value {
            AssignmentValue::Scalar(word) => {
                self.argument(&word.value, known);
                self.note_source(name, &word.value, known);
                // Assigning a value to a variable that was tested gives it a default, as in `[ -n "$dir" ] || dir=/tmp`.
                if self.tested.contains(name)
                    && known.fact(name) == Fact::Unknown
                    && !words::is_empty(&word.value)
                {
                    self.usage(name).has_default = true;
                }
            }
            AssignmentValue::Array(elements) => {
                for word in elements.iter().flat_map(|(key, value)| key.iter().chain([value])) {
                    self.argument(&word.value, known);
                }
            }
        }
        known.learn(name, Fact::Assigned);
    }

    pub(super) fn redirects(&mut self, redirects: Option<&RedirectList>, known: &mut Known) {
        for redirect in redirects.into_iter().flat_map(|list| &list.0) {
            self.redirect(redirect, known);
        }
    }

    fn redirect(&mut self, redirect: &IoRedirect, known: &mut Known) {
        match redirect {
            IoRedirect::File(_, IoFileRedirectKind::Read, IoFileRedirectTarget::Filename(word))
            | IoRedirect::File(_, _, IoFileRedirectTarget::Duplicate(word))
            | IoRedirect::HereString(_, word) => self.argument(&word.value, known),
            IoRedirect::File(_, _, IoFileRedirectTarget::Filename(path))
            | IoRedirect::OutputAndError(path, _) => {
                self.word(&path.value, known);
            }
            IoRedirect::File(_, _, IoFileRedirectTarget::ProcessSubstitution(_, subshell)) => {
                self.list(&subshell.list, known.clone());
            }
            IoRedirect::File(_, _, IoFileRedirectTarget::Fd(_)) => {}
            IoRedirect::HereDocument(_, document) if document.requires_expansion => {
                let text = self.document(&document.doc.value, known);
                self.quoted.add(text, known);
            }
            IoRedirect::HereDocument(_, document) => self.quoted.add(document.doc.value.clone(), known),
        }
    }
}

fn set_options(options: &[&str], known: &mut Known) {
    let mut is_on = false;
    for option in options.iter().take_while(|option| **option != "--") {
        let letters = option.strip_prefix(['-', '+']).unwrap_or_default();
        if !letters.is_empty() {
            is_on = option.starts_with('-');
        }
        if letters.contains('e') || *option == "errexit" {
            known.exits_on_error = is_on;
        }
        if letters.contains('u') || *option == "nounset" {
            known.allows_unset = !is_on;
        }
    }
}

fn word_of(item: &Item) -> Option<&str> {
    match item {
        Item::Word(word) | Item::AssignmentWord(_, word) => Some(&word.value),
        Item::IoRedirect(_) | Item::ProcessSubstitution(..) => None,
    }
}

fn assignment_of(item: &Item) -> Option<&Assignment> {
    if let Item::AssignmentWord(assignment, _) = item { Some(assignment) } else { None }
}

fn name_of(assignment: &Assignment) -> &str {
    match &assignment.name {
        AssignmentName::VariableName(name) | AssignmentName::ArrayElementName(name, _) => name,
    }
}
