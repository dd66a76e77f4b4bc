//! The grammar of the command line is `NOUN VERB` or `VERB NOUN`. Nouns may be singular or plural, and verbs have their usual synonyms.
//!
//! clap knows each command once, under one spelling. [`parse`] first rewrites the other spellings into that one, so a new kind needs no
//! entry here. [`words`] has the vocabulary, and [`rewrite`] the rules.

mod errors;
mod expand;
mod flags;
mod help;
mod rewrite;
mod tips;
mod words;

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{ArgMatches, Command};

pub(crate) use self::expand::for_completion;
pub use self::flags::FLAGS;
pub use self::help::{EXAMPLES, GROUPS};
use self::rewrite::Rewritten;
pub use self::words::{Noun, PHRASES, VERBS};
use crate::output::Format;

/// These commands support `-o name`, in addition to all commands that print lists.
const PRINT_NAMES: [&str; 3] = ["apply", "create", "delete"];

/// Adds what all commands have in common: the other names of nouns and flags, and the layout of the help.
pub fn complete_tree(tree: Command) -> Command {
    help::add(flags::add_synonyms(expand::add_names_of_nouns(tree)))
}

/// Reads a command line, whose first word is the program.
pub fn parse(mut tree: Command, line: Vec<OsString>) -> Result<ArgMatches, clap::Error> {
    let matches = match rewrite::rewrite(&tree, line)? {
        Rewritten::Line(line) => {
            tree.try_get_matches_from_mut(&line).map_err(|error| errors::with_tip(&tree, &line, error))?
        }
        Rewritten::HelpOf(noun) => {
            expand::with_verbs(tree, noun).try_get_matches_from(["rscaler", noun.plural(), "--help"])?
        }
    };
    check_format(&matches)?;
    Ok(matches)
}

/// Refuses `-o name` before running a command whose result has no name. Otherwise a result such as a new token would be lost.
fn check_format(matches: &ArgMatches) -> Result<(), clap::Error> {
    let mut commands = std::iter::successors(matches.subcommand(), |(_, inner)| inner.subcommand());
    let Some(first) = commands.next() else { return Ok(()) };
    let (_, last) = commands.last().unwrap_or(first);
    let is_list = last.ids().any(|id| id == "watch");
    if matches.get_one("format") != Some(&Format::Name) || is_list || PRINT_NAMES.contains(&first.0) {
        return Ok(());
    }
    let message = "`-o name` is for lists, `apply`, `create` and `delete`. Use `-o json` or `-o yaml` here\n";
    Err(clap::Error::raw(ErrorKind::InvalidValue, message))
}
