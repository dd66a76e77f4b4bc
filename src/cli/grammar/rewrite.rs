//! Rewrites a command line into the spelling that clap knows. A line that has this spelling already keeps its meaning.

use std::ffi::OsString;

use clap::{Arg, Command};

use super::errors;
use super::words::{Meaning, Noun, PHRASES, is_for_all_kinds, synonyms};

/// These output formats of kubectl are rewritten to options, such as `--jsonpath=`.
const FILTERS: [&str; 2] = ["jsonpath=", "custom-columns="];

pub(super) enum Rewritten {
    Line(Vec<OsString>),
    /// The line asks which verbs this noun has.
    HelpOf(Noun),
}

/// A command line, with the words that are neither options nor their values.
struct Line {
    all: Vec<OsString>,
    /// The words before `--`, each with its position in `all`.
    words: Vec<(usize, String)>,
    asks_for_help: bool,
}

pub(super) fn rewrite(tree: &Command, line: Vec<OsString>) -> Result<Rewritten, clap::Error> {
    let mut line = Line::read(tree, line);
    if line.word(0) == Some("help") && line.word(1).is_some() {
        let mut rest = line.replace(1, Vec::new());
        rest.push("--help".into());
        line = Line::read(tree, rest);
    }
    // A number without a noun means a run, as in `logs 12`. Verbs that change something still need the noun.
    if let (Some(verb), Some(number)) = (line.word(0), line.word(1))
        && matches!(synonyms(verb).first(), Some(&("get" | "show" | "describe" | "watch" | "wait")))
        && number.parse::<u64>().is_ok()
    {
        line = Line::read(tree, line.replace(1, vec![verb.to_string(), "run".to_string()]));
    }
    check_verb(tree, &line)?;
    if let Some((typed, meant)) = PHRASES.iter().find(|(typed, _)| line.begins_with(typed)) {
        let meant = meant.split(' ').map(str::to_string).collect();
        return Ok(Rewritten::Line(line.replace(typed.split(' ').count(), meant)));
    }
    line.put_objects_before_changes();
    let Some(first) = line.word(0).filter(|word| *word != "help") else {
        return Ok(Rewritten::Line(line.all));
    };
    let command = tree.find_subcommand(first);
    if let Some(rewritten) = noun_and_verb(tree, &line) {
        return Ok(Rewritten::Line(rewritten));
    }
    if let Some(rewritten) = verb_and_noun(tree, &line)? {
        return Ok(Rewritten::Line(rewritten));
    }
    match (first_noun(tree, &line), command) {
        // `run` is the singular of `runs` only before a verb.
        (Some(noun), _) if first != "run" => noun_alone(tree, noun, line),
        (_, Some(_)) => Ok(Rewritten::Line(line.all)),
        (_, None) => verb_alone(tree, &line).map(Rewritten::Line),
    }
}

fn check_verb(tree: &Command, line: &Line) -> Result<(), clap::Error> {
    let (Some(first), Some(second)) = (line.word(0), line.word(1)) else { return Ok(()) };
    if let Some(noun) = first_noun(tree, line)
        && (first != "run" || line.begins_with(&format!("run {second}")))
    {
        errors::check_verb(second, noun, line.word(2))?;
    }
    let (noun, name) =
        second.split_once('/').map_or((second, line.word(2)), |(noun, name)| (noun, Some(name)));
    Noun::of(noun).map_or(Ok(()), |noun| errors::check_verb(first, noun, name))
}

/// The noun with which the line begins. `ssh` is a command, although it is also short for `ssh-profile`.
fn first_noun(tree: &Command, line: &Line) -> Option<Noun> {
    let word = line.word(0)?;
    let noun = Noun::of(word)?;
    let own = noun.command(tree).map(Command::get_name);
    let is_other_command = tree.find_subcommand(word).is_some_and(|command| Some(command.get_name()) != own);
    (!is_other_command || word == "run").then_some(noun)
}

/// Rewrites a line of the form `NOUN VERB`, such as `triggers list`.
fn noun_and_verb(tree: &Command, line: &Line) -> Option<Vec<OsString>> {
    let noun = first_noun(tree, line)?;
    // `run --host web01 ls` lacks a `--`; it does not ask for a list of runs.
    if line.word(0) == Some("run") && !line.begins_with(&format!("run {}", line.word(1)?)) {
        return None;
    }
    let meaning = noun.meaning(tree, line.word(1)?, line.word(2).is_some())?;
    Some(line.with_meaning(noun, &meaning))
}

/// Rewrites a line of the form `VERB NOUN`, such as `list triggers` or `cancel run/7`.
fn verb_and_noun(tree: &Command, line: &Line) -> Result<Option<Vec<OsString>>, clap::Error> {
    let (Some(verb), Some(object)) = (line.word(0), line.word(1)) else { return Ok(None) };
    let (noun, name) = object.split_once('/').map_or((object, None), |(noun, name)| (noun, Some(name)));
    let Some(noun) = Noun::of(noun) else { return Ok(None) };
    // `create user` has options of its own. All other commands for all kinds read the kind themselves.
    let has_own_create = verb == "create" && noun.own_verb(tree, verb).is_some();
    if is_for_all_kinds(tree, verb) && matches!(noun, Noun::Kind(_)) && !has_own_create {
        return Ok(None);
    }
    let meaning = noun.meaning(tree, verb, name.is_some() || line.word(2).is_some());
    let command = tree.find_subcommand(verb);
    let is_verb = !synonyms(verb).is_empty();
    if let Some(command) = command
        && (!is_verb || verb == "run")
    {
        // The word after another command is its argument: `import hosts`, or `mute host 1h` for a trigger named `host`.
        let arguments = command.get_positionals().filter(|argument| !argument.is_last_set()).count();
        let takes_words = arguments > 0 || command.has_subcommands();
        let has_extra_word = line.words.len() > arguments + 1
            || line.word(2).is_some_and(|word| word.starts_with(char::is_alphabetic));
        let is_kind_and_name = has_extra_word && matches!(meaning, Some(Meaning::Elsewhere(_)));
        if (takes_words && !is_kind_and_name) || !line.begins_with(&format!("{verb} {object}")) {
            return Ok(None);
        }
    }
    let Some(meaning) = meaning else {
        let is_unknown =
            !is_verb && (command.is_some() || Noun::of(verb).is_some() || !is_own_verb(tree, verb));
        return if is_unknown { Ok(None) } else { Err(errors::no_such_verb(tree, noun, verb, Some(object))) };
    };
    Ok(Some(match name {
        Some(_) => line.replace(2, [meaning.words(), vec![object.to_string()]].concat()),
        None => line.with_meaning(noun, &meaning),
    }))
}

fn is_own_verb(tree: &Command, word: &str) -> bool {
    Noun::all().any(|noun| noun.own_verb(tree, word).is_some())
}

/// Handles a noun without a verb: `triggers`, `triggers --help`, or a noun before a word that is not one of its verbs.
fn noun_alone(tree: &Command, noun: Noun, line: Line) -> Result<Rewritten, clap::Error> {
    let is_list = noun.command(tree).is_some_and(|command| !command.is_subcommand_required_set());
    match (line.word(1), noun.meaning(tree, "list", false)) {
        _ if is_list => Ok(Rewritten::Line(line.all)),
        (Some("help"), _) => Ok(Rewritten::HelpOf(noun)),
        (Some(word), _) => Err(errors::no_such_verb(tree, noun, word, line.word(2))),
        (None, Some(list)) if !line.asks_for_help => {
            let kind = matches!(list, Meaning::ForAllKinds(_)).then(|| noun.plural().to_string());
            Ok(Rewritten::Line(line.replace(1, list.words().into_iter().chain(kind).collect())))
        }
        (None, _) if line.asks_for_help => Ok(Rewritten::HelpOf(noun)),
        (None, _) => Ok(Rewritten::Line(line.all)),
    }
}

/// Handles a verb without a noun, such as `rm -f fleet.yaml` or `ls all`. An unknown first word is an error.
fn verb_alone(tree: &Command, line: &Line) -> Result<Vec<OsString>, clap::Error> {
    let word = line.word(0).unwrap_or_default();
    // If only one noun has this verb, the noun may be left out, as in `approve 7`.
    let meanings: Vec<Meaning> = Noun::all().filter_map(|noun| noun.meaning(tree, word, true)).collect();
    if let [only @ Meaning::Words(_)] = meanings.as_slice() {
        return Ok(line.replace(1, only.words()));
    }
    let command = match synonyms(word).first().copied() {
        Some("list") => "get",
        Some("show") => "describe",
        Some(verb) if tree.find_subcommand(verb).is_some() => verb,
        _ => return Err(errors::no_such_command(tree, word, line.word(1))),
    };
    Ok(line.replace(1, vec![command.to_string()]))
}

impl Line {
    fn read(tree: &Command, all: Vec<OsString>) -> Line {
        let mut line = Line { all, words: Vec::new(), asks_for_help: false };
        let mut position = 1;
        while let Some(word) = line.all.get(position).map(|word| word.to_string_lossy().into_owned()) {
            if line.rewrite_filter(position) {
                continue;
            }
            match word.as_str() {
                "--" => break,
                "-h" | "--help" => line.asks_for_help = true,
                // Rewrite the options that are spelled as in gh and kubectl.
                "--json" if line.has_fields_after(position) => {
                    line.all[position] = "--json-fields".into();
                    position += 1;
                }
                "--json" => line.all[position] = "--output=json".into(),
                "--dry-run=client" | "--dry-run=server" => line.all[position] = "--dry-run".into(),
                option if option.len() > 1 && option.starts_with('-') => {
                    let command = line.word(0).and_then(|first| tree.find_subcommand(first));
                    let known = command
                        .and_then(|command| find_option(command, option))
                        .or_else(|| find_option(tree, option));
                    position += usize::from(known.is_some_and(|option| option.get_action().takes_values()));
                }
                _ => line.words.push((position, word.clone())),
            }
            position += 1;
        }
        line
    }

    /// Whether a word follows this option, although the command is complete. In gh, `--json` takes the names of fields.
    fn has_fields_after(&self, position: usize) -> bool {
        let next = self.all.get(position + 1).map(|word| word.to_string_lossy());
        next.is_some_and(|word| !word.starts_with('-') && (self.words.len() > 1 || word.contains(',')))
    }

    /// Turns `-o jsonpath=TEMPLATE` into `--jsonpath=TEMPLATE`, and says whether it did.
    fn rewrite_filter(&mut self, position: usize) -> bool {
        let word = self.all[position].to_string_lossy();
        if let Some(fields) = word.strip_prefix("--json=") {
            self.all[position] = format!("--json-fields={fields}").into();
            return true;
        }
        let (last, format) =
            match ["--output", "--format", "-o"].iter().find_map(|name| word.strip_prefix(name)) {
                Some("") => (
                    position + 1,
                    self.all.get(position + 1).and_then(|word| word.to_str()).unwrap_or_default(),
                ),
                Some(joined) => (position, joined.trim_start_matches('=')),
                None => return false,
            };
        let is_filter = FILTERS.iter().any(|name| format.starts_with(name));
        if is_filter {
            let option = OsString::from(format!("--{format}"));
            self.all.splice(position..=last, [option]);
        }
        is_filter
    }

    /// Moves the first object before the changes, as clap requires. `xargs` puts the objects last: `label zone=b host/web01`.
    fn put_objects_before_changes(&mut self) {
        let object = self.words.iter().skip(1).position(|(_, word)| !is_change(word));
        if let (Some("label" | "patch"), Some(changes @ 1..)) = (self.word(0), object) {
            let (position, word) = self.words[changes + 1].clone();
            self.all.swap(self.words[1].0, position);
            self.words[changes + 1].1 = std::mem::replace(&mut self.words[1].1, word);
        }
    }

    fn word(&self, number: usize) -> Option<&str> {
        self.words.get(number).map(|(_, word)| word.as_str())
    }

    /// Whether the first words are these, with no option between them.
    fn begins_with(&self, phrase: &str) -> bool {
        let Some((first, _)) = self.words.first() else { return false };
        phrase
            .split(' ')
            .zip(*first..)
            .all(|(word, position)| self.all.get(position).is_some_and(|typed| typed == word))
    }

    /// Returns the line with its first `count` words replaced by `words`. All options come after the new words.
    fn replace(&self, count: usize, words: Vec<String>) -> Vec<OsString> {
        let is_replaced = |position: usize| self.words.iter().take(count).any(|(at, _)| *at == position);
        let rest = self.all.iter().enumerate().skip(1).filter(|(position, _)| !is_replaced(*position));
        let program = self.all.iter().take(1).cloned();
        program
            .chain(words.into_iter().map(OsString::from))
            .chain(rest.map(|(_, word)| word.clone()))
            .collect()
    }

    /// The line with `meaning` instead of its noun and its verb.
    fn with_meaning(&self, noun: Noun, meaning: &Meaning) -> Vec<OsString> {
        let mut words = meaning.words();
        match (meaning, self.word(2)) {
            (Meaning::ForAllKinds(_), _) => words.push(noun.plural().to_string()),
            (Meaning::Elsewhere(_), Some(name)) => {
                let kind = if name.contains('/') { String::new() } else { format!("{}/", noun.singular()) };
                words.push(kind + name);
                return self.replace(3, words);
            }
            // No name follows, so drop the option that would take it. Otherwise the option would take the next word as its value.
            (Meaning::Elsewhere(_), None) => words.retain(|word| !word.starts_with('-')),
            (Meaning::Words(_), _) => {}
        }
        self.replace(2, words)
    }
}

/// Whether a word of `label` or `patch` is `KEY=VALUE` or `KEY-`.
fn is_change(word: &str) -> bool {
    word.contains('=') || word.ends_with('-')
}

/// Finds the option with this spelling in a command or its subcommands. A word that includes its value, such as `--limit=5`, is not
/// matched.
fn find_option<'a>(command: &'a Command, written: &str) -> Option<&'a Arg> {
    let own = command.get_arguments().find(|option| is_written_as(option, written));
    own.or_else(|| command.get_subcommands().find_map(|inner| find_option(inner, written)))
}

fn is_written_as(option: &Arg, written: &str) -> bool {
    match written.strip_prefix("--") {
        Some(long) => {
            option.get_long() == Some(long)
                || option.get_all_aliases().is_some_and(|aliases| aliases.contains(&long))
        }
        None => {
            let mut shorts =
                option.get_short().into_iter().chain(option.get_all_short_aliases().unwrap_or_default());
            shorts.any(|short| written[1..] == short.to_string())
        }
    }
}
