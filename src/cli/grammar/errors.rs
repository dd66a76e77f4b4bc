//! Errors for lines that can't be read. Each names a command that would work.

use clap::Command;
use clap::error::{ContextKind, ContextValue, ErrorKind};

use super::words::{Noun, PHRASES, VERBS};
use crate::suggest;

const USE_JQ: &str = "use `-o json` with jq, or `-o name`";
const USE_STDIN: &str = "the value comes from standard input: rscaler secrets create NAME < FILE";

/// Commands of other tools that have no counterpart of the same form.
const COMMAND_TIPS: [(&[&str], &str); 9] = [
    (&["top"], "ask with PromQL, as in `rscaler query 'topk(5, node_load1)'`"),
    (&["port-forward"], "use `rscaler ssh web01 -N -L 8080:localhost:80`"),
    (&["cordon", "silence"], "`rscaler mute host/web01 2h` holds back the alerts and steps of a host"),
    (&["uncordon"], "`rscaler unmute host/web01` ends a mute"),
    (&["set", "annotate", "update", "replace"], "change objects with `edit`, `patch`, `label` or `apply`"),
    (&["auth"], "`rscaler whoami` shows your roles; `rscaler login` and `rscaler logout` change who you are"),
    (&["config"], "use `rscaler contexts` for addresses and tokens, or `rscaler settings`"),
    (&["workflow", "deploy"], "a release is a job: see `rscaler jobs --help`"),
    (
        &["rollout"],
        "a release is a run of a job: `rscaler runs list --job NAME` lists them. To go back, run the job with the earlier version",
    ),
];

/// The same for options.
const OPTION_TIPS: [(&[&str], &str); 6] = [
    (&["-n", "--namespace"], "there are no namespaces: choose objects with --cluster or --label"),
    (&["-A", "--all-namespaces"], "there are no namespaces: a list has the objects of all clusters"),
    (&["--jq", "-q", "--template"], USE_JQ),
    (&["--json"], "--json takes no fields: put it last, and choose fields with jq"),
    (&["--body", "--from-literal", "--from-file"], USE_STDIN),
    (&["--log", "--log-failed"], "`rscaler logs NUMBER` prints the output of a run"),
];

fn tip(tips: &[(&[&str], &'static str)], word: &str) -> Option<&'static str> {
    tips.iter().find(|(words, _)| words.contains(&word)).map(|(_, tip)| *tip)
}

fn error(message: String, tips: impl IntoIterator<Item = String>) -> clap::Error {
    let tips: String = tips.into_iter().map(|tip| format!("  tip: {tip}\n")).collect();
    clap::Error::raw(
        ErrorKind::InvalidSubcommand,
        format!("{}\n\n{tips}", crate::output::printable(&message)),
    )
}

/// For a first word that is neither a command nor a noun. `next` is the word after it.
pub(super) fn no_such_command(tree: &Command, word: &str, next: Option<&str>) -> clap::Error {
    let known_tip = tip(&COMMAND_TIPS, word).map(str::to_string);
    let nouns: Vec<Noun> = Noun::all().filter(|noun| noun.meaning(tree, word, true).is_some()).collect();
    if !nouns.is_empty() && known_tip.is_none() {
        let similar =
            next.and_then(|next| suggest::did_you_mean(next, nouns.iter().flat_map(|it| it.names())));
        let lines: Vec<String> =
            nouns.iter().take(6).map(|it| format!("`rscaler {word} {}`", it.singular())).collect();
        let examples = format!("write {}, and then the name or number", lines.join(" or "));
        return error(format!("`{word}` needs a noun"), similar.into_iter().chain([examples]));
    }
    let commands = tree.get_subcommands().filter(|it| !it.is_hide_set()).map(Command::get_name);
    let mut known: Vec<&str> = commands.chain(VERBS.iter().flat_map(|names| names.iter().copied())).collect();
    for noun in Noun::all() {
        known.extend(noun.names());
    }
    let first = known_tip.or_else(|| suggest::did_you_mean(word, known));
    let last = "`rscaler --help` lists the commands".to_string();
    // `auth login` exists, so the second word of `auth can-i` is the wrong one.
    let begins_phrase = PHRASES.iter().any(|(typed, _)| typed.split_once(' ').is_some_and(|it| it.0 == word));
    let typed =
        next.filter(|_| begins_phrase).map_or_else(|| word.to_string(), |next| format!("{word} {next}"));
    error(format!("there is no command `{typed}`"), first.into_iter().chain([last]))
}

/// For a word that is not a verb of this noun. The last word of a line may be meant as a name.
pub(super) fn no_such_verb(tree: &Command, noun: Noun, word: &str, next: Option<&str>) -> clap::Error {
    let verbs = noun.verbs(tree);
    let is_verb = Noun::all().any(|other| other.meaning(tree, word, true).is_some());
    let as_name = || {
        let can_be_shown = !is_verb && next.is_none() && noun.meaning(tree, "describe", true).is_some();
        can_be_shown.then(|| format!("if it is a name, use `rscaler describe {} {word}`", noun.singular()))
    };
    let first = suggest::did_you_mean(word, verbs.iter().map(String::as_str)).or_else(as_name);
    let all = format!("its verbs are {}", verbs.join(", "));
    error(format!("`{}` has no verb `{word}`", noun.plural()), first.into_iter().chain([all]))
}

/// Adds a tip to clap's error for an argument or a format that it did not expect.
pub(super) fn with_tip(mut error: clap::Error) -> clap::Error {
    if let Some(ContextValue::String(value)) = error.get(ContextKind::InvalidValue)
        && ["jsonpath", "custom-columns", "go-template"].iter().any(|format| value.starts_with(format))
    {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![USE_JQ.into()]));
        return error;
    }
    if let (Some(ContextValue::String(option)), Some(ContextValue::String(value))) =
        (error.get(ContextKind::InvalidArg), error.get(ContextKind::InvalidValue))
        && option.starts_with("--limit")
        && value.starts_with(char::is_alphabetic)
    {
        let tip = "-L is short for --limit. `rscaler get KIND --show-labels` adds a column with the labels";
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        return error;
    }
    let (Some(ContextValue::String(word)), Some(ContextValue::StyledStr(usage)), ErrorKind::UnknownArgument) =
        (error.get(ContextKind::InvalidArg), error.get(ContextKind::Usage), error.kind())
    else {
        return error;
    };
    let usage = usage.to_string();
    // clap advises to pass an unknown long option as a value, which nobody means.
    let replaces_advice = word.starts_with("--");
    let tips = if word.starts_with('-') {
        tip(&OPTION_TIPS, word).map(str::to_string).into_iter().collect()
    } else if usage.contains("rscaler run ") {
        vec![
            format!("a command comes last, after `--`: rscaler run --host web01 -- {word}"),
            format!("to start a job or an action: rscaler run job {word}, rscaler run action {word}"),
        ]
    } else if usage.contains("rscaler ssh ") {
        vec![format!("a command comes last, after `--`: rscaler ssh web01 -- {word}")]
    } else if usage.contains("rscaler secrets create ") || usage.contains("rscaler secrets set ") {
        vec![format!("a secret has a name and no type, and {USE_STDIN}")]
    } else {
        Vec::new()
    };
    if !tips.is_empty() || replaces_advice {
        error.insert(
            ContextKind::Suggested,
            ContextValue::StyledStrs(tips.into_iter().map(Into::into).collect()),
        );
    }
    error
}
