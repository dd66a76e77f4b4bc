//! Lists what the program offers beside its HTTP API, one line for each thing, so that two releases can be compared as sets.

use std::collections::BTreeSet;

use clap::{Arg, Command};
use regex::Regex;
use serde_json::Value;

use super::Breaks;
use rscaler_test_support::plane::Plane;

/// The lines of `old` that `new` lacks, and what `new` newly requires of a command that `old` has. `cli` is the command line of `new`.
pub(super) fn breaks(old: &BTreeSet<String>, new: &BTreeSet<String>, cli: &Command) -> Breaks {
    let gone = old.difference(new).filter(|line| !line.starts_with("requires "));
    let required = new.difference(old).filter(|line| {
        let requirement = line.strip_prefix("requires ").and_then(|rest| rest.split_once(": "));
        requirement.is_some_and(|(command, _)| old.contains(&format!("command {command}")))
    });
    let gone = gone.map(|line| (format!("gone: {line}"), name_in_changelog(line, cli)));
    let required = required.map(|line| (format!("new: {line}"), name_in_changelog(line, cli)));
    gone.chain(required).collect()
}

/// Returns the name by which users know the subject of a line.
fn name_in_changelog(line: &str, cli: &Command) -> String {
    let (subject, detail) = line.split_once(": ").unwrap_or((line, ""));
    let subject_words: Vec<&str> = subject.split(' ').collect();
    let (kind, path) = match subject_words[..] {
        ["default", "setting", name] | ["setting" | "variable" | "metric" | "label", name, ..] => {
            return name.to_string();
        }
        [kind, "rscaler", ref path @ ..] => (kind, path),
        _ => panic!("the interface has a line of an unknown form: {line}"),
    };
    // The name has no aliases, so that one entry covers all spellings. A removed command stands for all that it had.
    let mut command = cli;
    let mut name = "rscaler".to_string();
    // The lines of JSON output also have their command's arguments.
    for word in path.iter().take_while(|_| kind != "json") {
        let Some(inner) = command.find_subcommand(word) else { return format!("{name} {word}") };
        command = inner;
        name = format!("{name} {}", inner.get_name());
    }
    let (argument, value) = detail.split_once(' ').unwrap_or((detail, ""));
    match (kind, argument.starts_with('-')) {
        ("json", _) => detail.trim_start_matches(['[', ']', '.']).to_string(),
        ("value", true) => detail.to_string(),
        ("value", false) => value.to_string(),
        (_, true) => argument.to_string(),
        (_, false) => name,
    }
}

/// Commands with their arguments, the variables that their help names, and the settings of a peer.
pub(super) fn of_program(cli: &Command) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    // A default of several words is an explanation, not a value.
    let default = Regex::new(r"\[default: (\S+)\]").unwrap();
    for (name, help) in rscaler::for_tests::config::SETTINGS {
        lines.insert(format!("setting {name}"));
        lines.extend(default.captures(help).map(|found| format!("default setting {name}: {}", &found[1])));
    }
    add_command(&mut lines, "rscaler", cli, &Regex::new("RSCALER_[A-Z_]*[A-Z]").unwrap());
    lines
}

fn add_command(lines: &mut BTreeSet<String>, path: &str, command: &Command, variable: &Regex) {
    lines.insert(format!("command {path}"));
    for (number, argument) in (1..).zip(command.get_positionals()) {
        add_argument(lines, path, &format!("<{number}>"), argument);
    }
    for option in command.get_arguments().filter(|argument| !argument.is_positional()) {
        let longs = option.get_long().into_iter().chain(option.get_all_aliases().unwrap_or_default());
        let shorts = option.get_short().into_iter().chain(option.get_all_short_aliases().unwrap_or_default());
        for name in longs.map(|long| format!("--{long}")).chain(shorts.map(|short| format!("-{short}"))) {
            add_argument(lines, path, &name, option);
        }
    }
    for (number, _) in (1..).zip(command.get_groups().filter(|group| group.is_required_set())) {
        lines.insert(format!("requires {path}: choice {number}"));
    }
    if command.is_subcommand_required_set() {
        lines.insert(format!("requires {path}: a command"));
    }
    let help = command.clone().render_long_help().to_string();
    lines.extend(variable.find_iter(&help).map(|name| format!("variable {}", name.as_str())));
    // Hidden commands are called by rscaler itself.
    for inner in command.get_subcommands().filter(|inner| !inner.is_hide_set()) {
        for name in std::iter::once(inner.get_name()).chain(inner.get_all_aliases()) {
            add_command(lines, &format!("{path} {name}"), inner, variable);
        }
    }
}

fn add_argument(lines: &mut BTreeSet<String>, path: &str, name: &str, argument: &Arg) {
    // Another name for a required option is not another requirement.
    let is_alias = argument.get_all_aliases().is_some_and(|all| all.contains(&name.trim_start_matches("--")));
    if argument.is_required_set() && !is_alias {
        lines.insert(format!("requires {path}: {name}"));
    }
    if !argument.get_action().takes_values() {
        lines.insert(format!("flag {path}: {name}"));
        return;
    }
    lines.insert(format!("argument {path}: {name}"));
    for default in argument.get_default_values().iter().filter(|default| !default.is_empty()) {
        lines.insert(format!("default {path}: {name} {}", default.display()));
    }
    for value in argument.get_possible_values() {
        lines.extend(value.get_name_and_aliases().map(|value| format!("value {path}: {name} {value}")));
    }
}

/// The names, types and labels in a peer's `/metrics`.
pub(super) async fn of_metrics(plane: &Plane) -> BTreeSet<String> {
    let request = reqwest::Client::new().get(format!("http://{}/metrics", plane.peers[0].api));
    let response = request.bearer_auth(&plane.token).send().await.unwrap().error_for_status().unwrap();
    let label = Regex::new(r#"(\w+)="(?:[^"\\]|\\.)*""#).unwrap();
    let mut lines = BTreeSet::new();
    for line in response.text().await.unwrap().lines() {
        if let Some(name_and_type) = line.strip_prefix("# TYPE ") {
            lines.insert(format!("metric {name_and_type}"));
        } else if !line.starts_with('#')
            && let Some((name, labels)) = line.split_once('{')
        {
            lines.extend(label.captures_iter(labels).map(|found| format!("label {name}: {}", &found[1])));
        }
    }
    lines
}

/// The fields that commands print with `-o json`. Values inside them are the API's, which its document describes.
pub(super) fn of_json_output(plane: &Plane) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for command in [
        "status",
        "whoami",
        "get nodes",
        "get node web00",
        "checks",
        "query load --cluster web",
        "runs list",
        "runs show 1",
        "tasks list",
        "trigger list",
        "trigger show busy",
        "trigger test busy",
        "peers list",
        "peers token",
        "token list",
        "secret list",
        "settings show",
        "host-keys show web00",
    ] {
        let (shape, object) = match plane.cli_json(&command.split(' ').collect::<Vec<_>>()) {
            Value::Array(items) => ("[].", items.into_iter().next().unwrap_or_default()),
            object => (".", object),
        };
        let fields = object.as_object().into_iter().flatten();
        lines.extend(fields.map(|(field, _)| format!("json rscaler {command}: {shape}{field}")));
    }
    lines
}

#[test]
fn planted_breaks_are_found() {
    let cli = rscaler::for_tests::cli::command;
    let today = of_program(&cli());
    let found = |changed: Command| breaks(&today, &of_program(&changed), &changed);
    let of_apply =
        |change: fn(Arg) -> Arg| cli().mut_subcommand("apply", |apply| apply.mut_arg("prune", change));
    for (changed, change, name) in [
        (
            cli().mut_subcommand("status", |status| status.name("health")),
            "gone: command rscaler status",
            "rscaler status",
        ),
        (of_apply(|prune| prune.long("purge")), "gone: flag rscaler apply: --prune", "--prune"),
        (of_apply(|prune| prune.required(true)), "new: requires rscaler apply: --prune", "--prune"),
    ] {
        assert_eq!(found(changed), Breaks::from([(change.to_string(), name.to_string())]));
    }
    // A new name is no break as long as the old one stays, and a new command may require what it likes.
    assert_eq!(found(of_apply(|prune| prune.long("purge").alias("prune"))), Breaks::new());
    let with_alias =
        cli().mut_subcommand("apply", |apply| apply.mut_arg("files", |files| files.alias("from")));
    assert_eq!(found(with_alias), Breaks::new());
    assert_eq!(
        found(cli().subcommand(Command::new("new").arg(Arg::new("it").required(true)))),
        Breaks::new()
    );
}

#[test]
fn each_kind_of_line_has_a_name_for_the_changelog() {
    let runs = Command::new("runs").alias("history").subcommand(Command::new("show"));
    let cli = Command::new("rscaler").subcommand(runs);
    for (line, name) in [
        ("setting grace", "grace"),
        ("default setting grace: 30s", "grace"),
        ("variable RSCALER_TOKEN", "RSCALER_TOKEN"),
        ("metric rscaler_tasks gauge", "rscaler_tasks"),
        ("label rscaler_tasks: state", "rscaler_tasks"),
        ("command rscaler history wait", "rscaler runs wait"),
        ("flag rscaler runs wait: --quiet", "rscaler runs wait"),
        ("flag rscaler history show: --quiet", "--quiet"),
        ("default rscaler runs show: --limit 20", "--limit"),
        ("requires rscaler history show: <1>", "rscaler runs show"),
        ("value rscaler: -o table", "-o table"),
        ("value rscaler runs show: <1> latest", "latest"),
        ("json rscaler runs show 1: .steps", "steps"),
        ("json rscaler runs list: [].cluster", "cluster"),
    ] {
        assert_eq!(name_in_changelog(line, &cli), name, "{line}");
    }
}
