//! Adds the other spellings of commands to clap's tree, where help and completion need to see them.

use std::collections::BTreeSet;

use clap::{Arg, Command};

use super::words::{Meaning, Noun, PHRASES, is_for_all_kinds, synonyms};
use crate::complete;
use crate::objects::kind;

/// The display order of the verbs that all kinds share. A noun's own verbs have lower numbers, so help lists them first.
const SHARED_VERBS_ORDER: usize = 100;

/// Lets the command of each noun be called by all names of the noun.
pub(super) fn add_names_of_nouns(tree: Command) -> Command {
    let taken: Vec<String> = tree.get_subcommands().map(|command| command.get_name().to_string()).collect();
    tree.mut_subcommands(|command| {
        let Some(noun) = Noun::of(command.get_name()).filter(|noun| noun.plural() == command.get_name())
        else {
            return command;
        };
        command.aliases(noun.names().into_iter().filter(|name| !taken.iter().any(|other| other == name)))
    })
}

/// Returns the command tree with all verbs of this noun added as its subcommands.
pub(super) fn with_verbs(tree: Command, noun: Noun) -> Command {
    let verbs =
        noun.shared_verbs(&tree).into_iter().filter_map(|(verb, meaning)| copy(&tree, &meaning, verb));
    let verbs: Vec<Command> =
        verbs.zip(SHARED_VERBS_ORDER..).map(|(verb, order)| verb.display_order(order)).collect();
    let own = noun.command(&tree).map(|command| command.get_name().to_string());
    match own {
        Some(own) => tree.mut_subcommand(own, |command| {
            let command = if command.get_name() == noun.plural() { command } else { renamed(command, noun) };
            command.subcommands(verbs)
        }),
        None => {
            let about = format!(
                "Work with {}; `rscaler explain {}` says what they are",
                noun.plural(),
                noun.singular()
            );
            tree.subcommand(Command::new(noun.plural()).about(about).subcommands(verbs))
        }
    }
}

/// Renames a command that has a short name, such as `ec2`, to the plural of its noun.
fn renamed(command: Command, noun: Noun) -> Command {
    let short = noun.names().into_iter().find(|name| *name == command.get_name());
    command.name(noun.plural()).aliases(short)
}

/// The tree for completing a line with these words: it has all nouns, and all that can follow the first word.
pub(crate) fn for_completion(mut tree: Command, words: &[String]) -> Command {
    // The last word is still being typed.
    let before = words.split_last().map_or(&[][..], |(_, before)| before);
    // If the line already names a kind, a command such as `get` completes the rest itself and needs no extra subcommands.
    let has_kind = before.iter().any(|word| kind::of(word.split('/').next().unwrap_or(word)).is_some());
    let first = before
        .iter()
        .find(|word| is_known_word(&tree, word))
        .filter(|first| !(has_kind && is_for_all_kinds(&tree, first)))
        .cloned();
    if let Some(first) = first {
        // clap needs a `'static` name. Leaking it is harmless, because the process ends after one answer.
        tree = with_first_word(tree, first.leak());
    }
    let nouns =
        Noun::all().map(Noun::plural).chain(["list"]).filter(|name| tree.find_subcommand(name).is_none());
    let nouns: Vec<Command> = nouns.map(Command::new).collect();
    let phrases = PHRASES
        .iter()
        .filter(|(typed, _)| !typed.contains(' ') && tree.find_subcommand(typed).is_none())
        .filter(|(typed, _)| words.iter().rev().skip(1).any(|word| word == typed));
    let phrases: Vec<Command> =
        phrases.filter_map(|(typed, meant)| copy(&tree, &Meaning::Elsewhere(meant), typed)).collect();
    show_aliases(tree.subcommands(nouns).subcommands(phrases))
}

/// Whether the word is a command, a noun, or a verb of some noun.
fn is_known_word(tree: &Command, word: &str) -> bool {
    tree.find_subcommand(word).is_some()
        || Noun::all().any(|noun| noun.names().contains(&word) || noun.meaning(tree, word, true).is_some())
}

fn with_first_word(tree: Command, first: &'static str) -> Command {
    let command = tree.find_subcommand(first);
    if let Some(noun) = Noun::of(first)
        && command
            .is_none_or(|command| noun.command(&tree).map(Command::get_name) == Some(command.get_name()))
    {
        let is_new_name = command.is_none() && first != noun.plural();
        let tree = with_verbs(tree, noun);
        return tree.mut_subcommand(noun.plural(), |command| {
            add_synonyms(command).aliases(is_new_name.then_some(first))
        });
    }
    if command.is_some() && synonyms(first).is_empty() {
        return tree;
    }
    let is_generic = is_for_all_kinds(&tree, first);
    let nouns = Noun::all().filter_map(|noun| {
        let meaning = noun.meaning(&tree, first, !matches!(first, "get" | "list" | "ls"))?;
        // A command that works on all kinds completes its nouns itself.
        if is_generic && (matches!(noun, Noun::Kind(_)) || matches!(meaning, Meaning::ForAllKinds(_))) {
            return None;
        }
        let others = noun.names().into_iter().filter(|name| *name != noun.plural());
        Some(copy(&tree, &meaning, noun.plural())?.aliases(others))
    });
    let nouns: Vec<Command> = nouns.collect();
    if command.is_some() {
        tree.mut_subcommand(first, |command| command.subcommands(nouns))
    } else {
        tree.subcommand(Command::new(first).subcommands(nouns))
    }
}

/// Lets each verb of a noun be called by its synonyms.
fn add_synonyms(noun: Command) -> Command {
    let names = noun.get_subcommands().flat_map(|verb| verb.get_all_aliases().chain([verb.get_name()]));
    let mut taken: BTreeSet<String> = names.map(str::to_string).collect();
    noun.mut_subcommands(|verb| {
        let free = synonyms(verb.get_name()).iter().copied().filter(|name| taken.insert(name.to_string()));
        verb.aliases(free)
    })
}

/// Returns a copy of the command that has this meaning, renamed to `name`.
fn copy(tree: &Command, meaning: &Meaning, name: &'static str) -> Option<Command> {
    let words = meaning.words();
    let mut command = tree.find_subcommand(words.first()?)?;
    if let Some(inner) = words.get(1).and_then(|word| command.find_subcommand(word)) {
        command = inner;
    }
    let copy = command.clone().name(name).alias(None);
    if !matches!(meaning, Meaning::Elsewhere(words) if words.starts_with("run ")) {
        return Some(copy);
    }
    // In `run action tidy`, an argument stands for the option `--action`.
    let object = Arg::new("object").index(1).add(complete::objects());
    Some(copy.mut_arg("command", |command| command.index(2)).arg(object))
}

/// Makes the synonyms of options visible, because clap completes the values of an option only under its visible names.
fn show_aliases(command: Command) -> Command {
    let command = command.mut_args(|option| {
        let names =
            super::FLAGS.iter().flat_map(|names| names.iter()).filter_map(|name| name.strip_prefix("--"));
        let hidden = option.get_aliases().unwrap_or_default();
        let names: Vec<&str> = names.filter(|name| hidden.contains(name)).collect();
        if names.is_empty() { option } else { option.alias(None).visible_aliases(names) }
    });
    command.mut_subcommands(show_aliases)
}
