//! All commands with their arguments and options.

use clap::builder::StyledStr;
use clap::{Arg, Command};
use rscaler::for_tests::cli::command;
use rscaler_cli::grammar::{FLAGS, GROUPS, Noun, PHRASES, VERBS};
use rscaler_cli::list;

use super::{table, title};
use crate::manual::page::anchor;

pub(super) fn page() -> String {
    let mut root = command().disable_help_subcommand(true);
    let spellings = spellings(&root);
    root.build();
    let overview = GROUPS.iter().map(|(title, names)| {
        let links = names.iter().map(|name| format!("[`{name}`](#{})", anchor(&format!("rscaler {name}"))));
        [title.to_string(), links.collect::<Vec<_>>().join(", ")]
    });
    let mut page = title("Commands", "the program's help, which `rscaler help COMMAND` shows with examples");
    page += &table(["Purpose", "Commands"], overview);
    page += &spellings;
    page += "\n## Options of all commands\n";
    page += &arguments(root.get_arguments());
    page += "\n## Options of lists\n";
    page += &arguments(root.find_subcommand("get").unwrap().get_arguments().filter(|arg| is_of_lists(arg)));
    let grouped = GROUPS.iter().flat_map(|(_, names)| names.iter());
    page.extend(grouped.map(|name| section(root.find_subcommand(name).unwrap(), "##")));
    page
}

/// The nouns with their verbs, and all synonyms.
fn spellings(root: &Command) -> String {
    let of_all_kinds = |verb: &String| {
        Noun::all().filter(|noun| matches!(noun, Noun::Kind(_))).all(|noun| noun.verbs(root).contains(verb))
    };
    let shared: Vec<String> =
        Noun::all().next().unwrap().verbs(root).into_iter().filter(of_all_kinds).collect();
    let nouns = Noun::all().map(|noun| {
        let mut verbs = noun.verbs(root);
        let is_kind = matches!(noun, Noun::Kind(_));
        verbs.retain(|verb| !is_kind || !shared.contains(verb));
        [code(&noun.names()), if is_kind { "yes" } else { "" }.to_string(), code(&verbs)]
    });
    let synonyms = VERBS.iter().chain(FLAGS).filter(|names| names.len() > 1);
    let synonyms = synonyms.map(|names| [code(&names[..1]), code(&names[1..])]);
    let phrases = PHRASES.iter().map(|(typed, meant)| [code(&[meant]), code(&[typed])]);
    format!(
        "\n## Nouns and verbs\n\nWrite `NOUN VERB` or `VERB NOUN`. Each kind of object has the verbs {}.\n{}\n## Synonyms\n{}",
        code(&shared),
        table(["Noun", "Is a kind", "Further verbs"], nouns),
        table(["Spelling", "Means the same"], synonyms.chain(phrases)),
    )
}

fn code(words: &[impl AsRef<str>]) -> String {
    words.iter().map(|word| format!("`{}`", word.as_ref())).collect::<Vec<_>>().join(", ")
}

fn is_of_lists(arg: &Arg) -> bool {
    arg.get_help_heading() == Some(list::HEADING)
}

fn subcommands(command: &Command) -> impl Iterator<Item = &Command> {
    command.get_subcommands().filter(|command| !command.is_hide_set())
}

fn section(command: &Command, heading: &str) -> String {
    let about = text(command.get_long_about().or(command.get_about()));
    let usage = command.clone().render_usage().to_string();
    let usage: Vec<&str> = usage.trim_start_matches("Usage:").lines().map(str::trim).collect();
    let mut section = format!(
        "\n{heading} {}\n\n{about}\n\n```text\n{}\n```\n",
        command.get_bin_name().unwrap(),
        usage.join("\n")
    );
    let is_own = |arg: &&Arg| !arg.is_global_set() && !["help", "version"].contains(&arg.get_id().as_str());
    section += &arguments(command.get_arguments().filter(is_own).filter(|arg| !is_of_lists(arg)));
    let of_lists = command.get_arguments().filter(|arg| is_of_lists(arg));
    let of_lists: Vec<String> = of_lists.map(|arg| format!("--{}", arg.get_long().unwrap())).collect();
    if !of_lists.is_empty() {
        section += &format!("\n[Options of lists](#options-of-lists): {}.\n", code(&of_lists));
    }
    if let Some(more) = command.get_after_long_help().or(command.get_after_help()) {
        section += &format!("\n```text\n{more}\n```\n");
    }
    section.extend(subcommands(command).map(|command| self::section(command, "###")));
    section
}

fn arguments<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let rows = arguments.filter(|arg| !arg.is_hide_set()).map(|arg| {
        let short = arg.get_short().filter(|_| arg.get_long().is_some()).map(|short| format!("`-{short}`, "));
        [format!("{}`{arg}`", short.unwrap_or_default()), meaning(arg)]
    });
    table(["Argument", "Meaning"], rows)
}

fn meaning(arg: &Arg) -> String {
    let mut meaning = text(arg.get_long_help().or(arg.get_help()));
    if let Some(variable) = arg.get_env() {
        meaning += &format!(" [env: {}]", variable.display());
    }
    if !arg.get_action().takes_values() {
        return meaning;
    }
    let values = arg.get_possible_values();
    let shown = values.iter().filter(|value| !value.is_hide_set() && !arg.is_hide_possible_values_set());
    let values: Vec<String> = shown.map(|value| format!("`{}`", value.get_name())).collect();
    if !values.is_empty() {
        meaning += &format!(" [one of: {}]", values.join(", "));
    }
    meaning.extend(arg.get_default_values().iter().map(|value| format!(" [default: {}]", value.display())));
    meaning
}

fn text(text: Option<&StyledStr>) -> String {
    text.map(ToString::to_string).unwrap_or_default()
}
