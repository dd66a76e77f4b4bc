//! All commands with their arguments and options. An option that several commands share is described once.

use std::collections::BTreeMap;

use clap::builder::StyledStr;
use clap::{Arg, Command};
use rscaler::for_tests::cli::command;
use rscaler_cli::grammar::{FLAGS, GROUPS, Noun, PHRASES, VERBS};
use rscaler_cli::list;

use super::{one_line, table, title};
use crate::manual::anchors::anchor;

/// A description up to this length is repeated, because a link would be no shorter.
const REPEATED_WORDS_MAX: usize = 8;

/// For the description of each option, the first command that has it.
type Described = BTreeMap<String, String>;

pub(super) fn page() -> String {
    let mut root = command().disable_help_subcommand(true);
    let spellings = spellings(&root);
    root.build();
    let overview = GROUPS.iter().map(|(title, names)| {
        let links = names.iter().map(|name| format!("[`{name}`](#{})", anchor(&format!("rscaler {name}"))));
        [title.to_string(), links.collect::<Vec<_>>().join(", ")]
    });
    let mut page = title("Commands", "the program's help, which `rscaler help COMMAND` shows with examples");
    page += "Give a command's arguments in the order of its list. `<NAME>` is required, and `[NAME]` is optional.\n";
    page += &table(["Purpose", "Commands"], overview);
    page += &spellings;
    page += "\n## Options of all commands\n";
    page += &arguments(root.get_arguments());
    page += "\n## Options of lists\n";
    page += &arguments(root.find_subcommand("get").unwrap().get_arguments().filter(|arg| is_of_lists(arg)));
    let grouped = GROUPS.iter().flat_map(|(_, names)| names.iter());
    let mut described = Described::new();
    page.extend(grouped.map(|name| section(root.find_subcommand(name).unwrap(), "##", &mut described)));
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

fn section(command: &Command, heading: &str, described: &mut Described) -> String {
    let name = command.get_bin_name().unwrap();
    let about = text(command.get_long_about().or(command.get_about()));
    let mut section = format!("\n{heading} {name}\n\n{about}\n");
    if let Some(usage) = special_usage(command) {
        section += &format!("\n```text\n{usage}\n```\n");
    }

    let is_own = |arg: &&Arg| !arg.is_global_set() && !["help", "version"].contains(&arg.get_id().as_str());
    let mut items = Vec::new();
    // Options that are described elsewhere, by the link to that place.
    let mut elsewhere: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for arg in command.get_arguments().filter(is_own).filter(|arg| !arg.is_hide_set()) {
        match place_of(arg, name, described) {
            Some(link) => elsewhere.entry(link).or_default().push(format!("--{}", arg.get_long().unwrap())),
            None => items.push(item(arg)),
        }
    }
    items.extend(elsewhere.iter().map(|(link, options)| format!("- {}: as for {link}\n", code(options))));
    if !items.is_empty() {
        section += &format!("\n{}", items.concat());
    }

    if let Some(more) = command.get_after_long_help().or(command.get_after_help()) {
        section += &format!("\n```text\n{more}\n```\n");
    }
    section.extend(subcommands(command).map(|command| self::section(command, "###", described)));
    section
}

/// The usage, unless it only repeats the command's name and its list of arguments.
fn special_usage(command: &Command) -> Option<String> {
    let usage = command.clone().render_usage().to_string();
    let lines: Vec<&str> = usage.trim_start_matches("Usage:").lines().map(str::trim).collect();
    let usage = lines.join("\n");

    let mut plain = vec![command.get_bin_name().unwrap().to_string()];
    plain.extend(command.get_positionals().filter(|arg| !arg.is_hide_set()).map(ToString::to_string));
    let is_plain = usage.replace(" [OPTIONS]", "").replace(" <COMMAND>", "") == plain.join(" ");
    (!is_plain).then_some(usage)
}

/// A link to the place that already describes this option. Otherwise this command becomes that place.
fn place_of(arg: &Arg, command: &str, described: &mut Described) -> Option<String> {
    if is_of_lists(arg) {
        return Some("[lists](#options-of-lists)".to_string());
    }
    if arg.get_long().is_none() || meaning(arg).split_whitespace().count() <= REPEATED_WORDS_MAX {
        return None;
    }
    let first = described.entry(item(arg)).or_insert_with(|| command.to_string());
    (first != command).then(|| format!("[`{first}`](#{})", anchor(first)))
}

fn arguments<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let items: String = arguments.filter(|arg| !arg.is_hide_set()).map(item).collect();
    format!("\n{items}")
}

fn item(arg: &Arg) -> String {
    let short = match arg.get_short() {
        Some(short) if arg.get_long().is_some() => format!("`-{short}`, "),
        _ => String::new(),
    };
    format!("- {short}`{arg}`: {}\n", one_line(&meaning(arg)))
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
    let defaults = arg.get_default_values().iter().filter(|value| !value.is_empty());
    meaning.extend(defaults.map(|value| format!(" [default: {}]", value.display())));
    meaning
}

fn text(text: Option<&StyledStr>) -> String {
    text.map(ToString::to_string).unwrap_or_default()
}
