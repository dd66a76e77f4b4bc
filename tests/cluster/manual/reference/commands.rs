//! All commands with their arguments and options.

use clap::builder::StyledStr;
use clap::{Arg, Command};
use rscaler::for_tests::cli::command;

use super::{table, title};
use crate::manual::page::anchor;

pub(super) fn page() -> String {
    let mut root = command().disable_help_subcommand(true);
    root.build();
    let overview = subcommands(&root).map(|command| {
        let link = format!("[`{}`](#{})", command.get_name(), anchor(command.get_bin_name().unwrap()));
        [link, text(command.get_about())]
    });
    let mut page = title("Commands", "the program's help, which `rscaler help COMMAND` shows");
    page += &table(["Command", "What it does"], overview);
    page += "\n## Options of all commands\n";
    page += &arguments(root.get_arguments());
    page.extend(subcommands(&root).map(|command| section(command, "##")));
    page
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
    section += &arguments(command.get_arguments().filter(is_own));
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
