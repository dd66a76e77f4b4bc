//! Errors for command lines that can't be parsed. Each error suggests a command that would work.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};

use super::tips;
use super::words::{Noun, PHRASES, VERBS};
use crate::suggest;

fn error(message: String, tips: impl IntoIterator<Item = String>) -> clap::Error {
    let tips: String = tips.into_iter().map(|tip| format!("  tip: {tip}\n")).collect();
    clap::Error::raw(
        ErrorKind::InvalidSubcommand,
        format!("{}\n\n{tips}", crate::output::printable(&message)),
    )
}

/// Returns the error for a first word that is neither a command nor a noun. `next` is the word after it.
pub(super) fn no_such_command(tree: &Command, word: &str, next: Option<&str>) -> clap::Error {
    let known_tip = tips::of_command(word, next);
    let nouns: Vec<Noun> = Noun::all().filter(|noun| noun.meaning(tree, word, true).is_some()).collect();
    if !nouns.is_empty() && known_tip.is_none() {
        let similar =
            next.and_then(|next| suggest::did_you_mean(next, nouns.iter().flat_map(|noun| noun.names())));
        let lines: Vec<String> =
            nouns.iter().take(6).map(|noun| format!("`rscaler {word} {}`", noun.singular())).collect();
        let examples = format!("write {}, and then the name or number", lines.join(" or "));
        return error(format!("`{word}` needs a noun"), similar.into_iter().chain([examples]));
    }
    let commands = tree.get_subcommands().filter(|command| !command.is_hide_set()).map(Command::get_name);
    let mut known: Vec<&str> = commands.chain(VERBS.iter().flat_map(|names| names.iter().copied())).collect();
    for noun in Noun::all() {
        known.extend(noun.names());
    }
    let first = known_tip.or_else(|| suggest::did_you_mean(word, known));
    let last = "`rscaler --help` lists the commands".to_string();
    // `auth login` exists, so the second word of `auth can-i` is the wrong one.
    let begins_phrase =
        PHRASES.iter().any(|(typed, _)| typed.split_once(' ').is_some_and(|words| words.0 == word));
    let typed = match next {
        Some(next) if begins_phrase => format!("{word} {next}"),
        _ => word.to_string(),
    };
    error(format!("there is no command `{typed}`"), first.into_iter().chain([last]))
}

/// Returns the error for a word that is not a verb of this noun. If the word ends the line, the tip suggests that it may be a name.
pub(super) fn no_such_verb(tree: &Command, noun: Noun, word: &str, next: Option<&str>) -> clap::Error {
    let verbs = noun.verbs(tree);
    let is_verb = Noun::all().any(|other| other.meaning(tree, word, true).is_some());
    let mut first = suggest::did_you_mean(word, verbs.iter().map(String::as_str));
    if first.is_none() && !is_verb && next.is_none() && noun.meaning(tree, "describe", true).is_some() {
        first = Some(format!("if it is a name, use `rscaler describe {} {word}`", noun.singular()));
    }
    let all = format!("its verbs are {}", verbs.join(", "));
    error(format!("`{}` has no verb `{word}`", noun.plural()), first.into_iter().chain([all]))
}

/// Refuses a verb that other tools have for this noun, and that would do nothing or something else here.
pub(super) fn check_verb(verb: &str, noun: Noun, name: Option<&str>) -> Result<(), clap::Error> {
    let Some(tip) = tips::of_verb(verb, noun.singular(), name) else { return Ok(()) };
    Err(error(format!("`{}` has no verb `{verb}`", noun.plural()), [tip]))
}

/// Adds tips to an error of clap.
pub(super) fn with_tip(tree: &Command, line: &[OsString], mut error: clap::Error) -> clap::Error {
    let argument = context_text(&error, ContextKind::InvalidArg);
    let value = context_text(&error, ContextKind::InvalidValue);
    let tips = match error.kind() {
        ErrorKind::UnknownArgument => {
            for_unknown_argument(tree, line, &context_text(&error, ContextKind::Usage), &argument)
        }
        ErrorKind::MissingRequiredArgument if argument.contains("<KIND>") => {
            vec!["name a kind, such as `hosts`; `rscaler explain` lists the kinds".to_string()]
        }
        _ if argument.starts_with("--output") => vec![tips::TEMPLATE.to_string()],
        _ if argument.starts_with("--limit") && value.starts_with(char::is_alphabetic) => {
            vec![
                "-L is short for --limit. `rscaler get KIND --show-labels` adds a column with the labels"
                    .to_string(),
            ]
        }
        _ => Vec::new(),
    };
    // This replaces clap's advice to pass an unknown option as a value, because users almost never want that.
    if !tips.is_empty() {
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(tips.into_iter().map(Into::into).collect()),
        );
    }
    error
}

fn context_text(error: &clap::Error, kind: ContextKind) -> String {
    error.get(kind).map(ToString::to_string).unwrap_or_default()
}

/// Returns the tips for an unknown argument. `usage` is clap's usage line, such as `Usage: rscaler runs list [OPTIONS]`.
fn for_unknown_argument(tree: &Command, line: &[OsString], usage: &str, word: &str) -> Vec<String> {
    let names: Vec<&str> = usage.split_whitespace().skip(2).collect();
    let command = names.iter().fold(tree, |command, name| command.find_subcommand(name).unwrap_or(command));
    let line: Vec<&str> = line.iter().filter_map(|argument| argument.to_str()).collect();
    let (before, rest) = line
        .split_at(line.iter().skip(2).position(|argument| *argument == word).map_or(line.len(), |at| at + 2));
    let has_option = before.iter().any(|argument| argument.starts_with('-'));
    match names.as_slice() {
        ["query", ..] if !word.starts_with("--") => Vec::new(),
        [first, ..] if word.starts_with('-') => {
            vec![tips::of_option(word, first).map_or_else(|| options_of(command), str::to_string)]
        }
        _ if word.contains('=') && command.get_arguments().any(|argument| argument.get_id() == "with") => {
            vec![format!("give a parameter with `--with {word}`")]
        }
        [first @ ("run" | "ssh"), ..] if *first == "ssh" || has_option => {
            vec![format!(
                "a command comes last, after `--`: rscaler {first} ... -- {}",
                join_before_token(rest)
            )]
        }
        ["run", ..] => vec![
            match rest {
                [host, command @ ..] if !command.is_empty() => {
                    format!(
                        "to run a command on a host: rscaler run --host {host} -- {}",
                        join_before_token(command)
                    )
                }
                _ => format!("a command comes last, after `--`: rscaler run --host HOST -- {word}"),
            },
            format!("to start a job or an action: rscaler run job {word}, rscaler run action {word}"),
        ],
        ["secrets", "create" | "set", ..] => {
            vec![format!("a secret has a name and no type, and {}", tips::STDIN)]
        }
        _ => Vec::new(),
    }
}

/// Joins the words for a shell. It stops at `--token`, because a token must not be repeated into a log.
fn join_before_token(words: &[&str]) -> String {
    shlex::try_join(words.iter().copied().take_while(|word| !word.starts_with("--token"))).unwrap_or_default()
}

fn options_of(command: &Command) -> String {
    let own = command.get_arguments().filter(|option| !option.is_global_set() && !option.is_hide_set());
    let names = own.filter_map(Arg::get_long).filter(|name| *name != "version");
    format!("its options are --{}", names.collect::<Vec<_>>().join(", --"))
}
