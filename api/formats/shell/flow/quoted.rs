//! A `$name` in single quotes is only text, unless something runs it.
//!
//! A variable in quoted text counts as read, unless every command of the script is known never to run text as code. This is
//! because a script can pass text to a shell in too many ways to list them all.

use std::collections::BTreeSet;

use rscaler_model::frozen::variable_use as frozen;

use super::known::{Fact, Known};
use super::{Flow, words};
use crate::{SHELLS, Use, seems_to_have_default};

/// These commands run no text and no file with the script's environment. Services and containers get their own environment.
const PASSIVE: &str = ": true false break continue exit return set shift unset cd pushd popd pwd umask wait read mapfile readarray \
    getopts let test type which echo printf cat tee grep egrep fgrep jq head tail cut tr sort uniq wc diff cmp base64 sha256sum md5sum \
    cp mv rm ln ls install mkdir rmdir mktemp touch chmod chown chgrp stat readlink realpath basename dirname du df sync gzip \
    date id whoami hostname uname seq sleep logger curl wget kill pkill killall pgrep pidof ps ss \
    systemctl service rc-service supervisorctl journalctl nginx openresty apt apt-get dnf yum apk";
/// Commands that run their other arguments as a command.
const WRAPPERS: [&str; 9] = ["sudo", "doas", "command", "exec", "env", "nice", "nohup", "timeout", "xargs"];
/// The directories whose programs are recognized by name. A program in another directory may be a file that the script has written.
const SYSTEM_FOLDERS: [&str; 5] = ["/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/", "/etc/init.d/"];

#[derive(Default)]
pub(super) struct QuotedTexts {
    /// The texts that still contain a `$` after their expansion, each with the facts that held where it appears.
    texts: Vec<(String, Known)>,
    /// Whether some command of the script may run one of `texts` as code.
    may_run: bool,
}

impl QuotedTexts {
    pub(super) fn add(&mut self, text: String, known: &Known) {
        if text.contains('$') {
            self.texts.push((text, known.clone()));
        }
    }
}

fn program_name(word: &str) -> &str {
    SYSTEM_FOLDERS.iter().find_map(|folder| word.strip_prefix(folder)).unwrap_or(word)
}

/// The position of the program, after `sudo -u app`, `timeout 5` and the like.
fn program_position(words: &[&str]) -> usize {
    (0..words.len()).find(|at| may_be_program(words, *at)).unwrap_or(0)
}

/// Whether the word at this position is neither a wrapper such as `sudo`, nor an argument of a wrapper, nor an assignment.
fn may_be_program(words: &[&str], at: usize) -> bool {
    let word = words[at];
    let is_user = words[..at].last() == Some(&"-u");
    let is_option = word.starts_with(|first: char| first == '-' || first.is_ascii_digit());
    !(is_user || is_option || word.contains('=') || WRAPPERS.contains(&program_name(word)))
}

/// The position of the argument that is a script.
fn script_position(program: &str, arguments: &[&str]) -> Option<usize> {
    match (program, arguments) {
        ("eval", [_]) | ("trap", [_, ..]) => Some(0),
        (shell, [options, _, ..]) if SHELLS.contains(&shell) => {
            (options.starts_with('-') && !options.starts_with("--") && options.contains('c')).then_some(1)
        }
        _ => None,
    }
}

fn is_passive(program: &str, arguments: &[&str]) -> bool {
    let contains_any =
        |parts: &[&str]| arguments.iter().any(|word| parts.iter().any(|part| word.contains(part)));
    match (program, arguments) {
        ("exec", []) | ("docker" | "podman", ["exec" | "restart" | "kill" | "cp", ..]) => true,
        ("awk" | "gawk" | "mawk", _) => !contains_any(&["system", "|"]) && !arguments.contains(&"-f"),
        // With `e`, GNU sed runs a command.
        ("sed", _) => !contains_any(&["/e'", "/ge'", "'e ", "'e'"]) && !arguments.contains(&"e"),
        _ => PASSIVE.split(' ').any(|name| name == program),
    }
}

fn names_in(text: &str) -> BTreeSet<&str> {
    let expansions = text.split('$').skip(1).map(|rest| rest.trim_start_matches(['{', '#']));
    let names =
        expansions.filter_map(|rest| rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next());
    names.filter(|name| !name.is_empty()).collect()
}

impl Flow {
    /// Follows a word whose text goes to a variable, a function or the input of a command.
    pub(super) fn argument(&mut self, word: &str, known: &mut Known) {
        let text = self.word(word, known);
        // An argument may name a function that is then called, as in `retry deploy`.
        self.call(&text, known.clone());
        self.quoted.add(text, known);
    }

    /// Analyses the words of a command that is not a shell function. If one of its arguments is a script, that is analysed too.
    pub(super) fn program(&mut self, command: &[&str], environment: &Known, known: &mut Known) {
        let mut texts = Vec::from_iter(command.iter().map(|word| self.word(word, known)));
        let at = program_position(command);
        let program = program_name(command[at]);
        let arguments = &command[at + 1..];
        if let Some(position) = script_position(program, arguments) {
            self.script(&texts.remove(at + 1 + position), environment);
            self.quoted.may_run |= !words::is_literal(arguments[position]);
        } else if program == "envsubst" && arguments.first().is_some_and(|list| words::is_literal(list)) {
            // `envsubst` replaces only the variables that its argument lists.
            self.document(&texts.remove(at + 1), &mut environment.clone());
        } else {
            self.quoted.may_run |= !is_passive(program, arguments);
        }
        for text in texts {
            self.quoted.add(text, environment);
        }
    }

    /// Counts the variables in quoted texts as read if some command may run those texts. It is called after the whole script was
    /// followed. The texts may be in any language, so they are searched and not parsed.
    pub(super) fn quoted_texts(&mut self) {
        if !self.quoted.may_run {
            return;
        }
        for (text, known) in std::mem::take(&mut self.quoted.texts) {
            for name in names_in(&text).into_iter().filter(|name| known.fact(name) != Fact::Assigned) {
                self.usage(name).has_default |= seems_to_have_default(&text, name);
                let found = Use::from(frozen::use_in_shell(&text, name));
                if found != Use::None {
                    self.read(name, found, &known);
                }
            }
        }
    }
}
