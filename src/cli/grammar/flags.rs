//! The synonyms of options. A command declares an option under one of its names, and gets all of them.

use clap::{Arg, Command};

/// The names of each option. Help shows the first one.
pub const FLAGS: &[&[&str]] = &[
    &["--host", "--node", "--hosts", "--nodes"],
    &["--label", "--labels", "--selector", "-l"],
    &["--file", "--filename", "-f"],
    &["--state", "--status", "-s"],
    &["--sort", "--sort-by"],
    &["--limit", "-L"],
    &["--by", "--user", "--actor"],
    &["--object", "--for"],
    &["--job", "--workflow"],
    &["--yes", "-y"],
    &["--output", "--format", "-o"],
];

/// The options of these commands get no synonyms. They start peers, and their `--labels`, `--nodes` and `--user` mean something else.
const UNCHANGED: [&str; 4] = ["server", "init", "join", "demo"];

pub(super) fn add_synonyms(command: Command) -> Command {
    if command.is_hide_set() || UNCHANGED.contains(&command.get_name()) {
        return command;
    }
    let longs =
        command.get_arguments().filter_map(|option| option.get_long().map(|long| format!("--{long}")));
    let shorts =
        command.get_arguments().filter_map(|option| option.get_short().map(|short| format!("-{short}")));
    let taken: Vec<String> = longs.chain(shorts).collect();
    command.mut_args(|option| with_synonyms(option, &taken)).mut_subcommands(add_synonyms)
}

fn with_synonyms(mut option: Arg, taken: &[String]) -> Arg {
    let Some(declared) = option.get_long().map(|long| format!("--{long}")) else { return option };
    let Some(names) = FLAGS.iter().find(|names| has_synonyms_in(&declared, names)) else { return option };
    let mut is_first = true;
    for &name in *names {
        if name != declared && taken.iter().any(|other| other == name) {
            continue;
        }
        option = match name.strip_prefix("--") {
            Some(long) if std::mem::take(&mut is_first) => option.long(long),
            Some(long) => option.alias(long),
            None => match name.chars().last() {
                Some(short) if option.get_short().is_none() => option.short(short),
                _ => option,
            },
        };
    }
    if names[0] == "--host" { option.value_name("HOST") } else { option }
}

/// Whether `names` are the synonyms of a declared option. `--user` and `--for` are synonyms only of the first name:
/// if a command declares them, they mean something else.
fn has_synonyms_in(declared: &str, names: &[&str]) -> bool {
    match names[0] {
        "--host" | "--label" => names[..3].contains(&declared),
        first => first == declared,
    }
}
