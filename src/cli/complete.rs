//! Completion in shells. At each Tab the shell runs this program and asks how the line could continue, so that names of
//! objects can be offered, too.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::sync::OnceLock;
use std::time::Duration;

use clap::{Command, FromArgMatches};
use clap_complete::Shell;
use clap_complete::engine::{
    ArgValueCandidates, ArgValueCompleter, CompletionCandidate, PathCompleter, ValueCompleter,
};
use clap_complete::env::{CompleteEnv, Shells};
use rscaler_client::{Client, Error, RunFilter, TaskFilter};
use rscaler_types::Kind;
use serde_json::Value;

use super::connection;
use super::context::{self, Where};
use super::failure::Failure;
use super::objects::kind;
use super::output::{cell, field};

/// How long a peer may take to answer while somebody waits after pressing Tab.
const ANSWER_MAX: Duration = Duration::from_secs(1);
/// The most names that are offered.
const NAMES_MAX: usize = 2000;
/// The most runs and tasks that are offered: the newest ones.
const NUMBERS_MAX: usize = 20;

/// Makes the tree of all commands. Completers need it, but clap gives them no argument.
static COMMANDS: OnceLock<fn() -> Command> = OnceLock::new();

/// If a shell asks how a line of these commands could continue, answers it and ends the process.
pub fn answer_shell(commands: fn() -> Command) {
    COMMANDS.get_or_init(|| commands);
    CompleteEnv::with_factory(|| offered(&commands())).complete();
}

/// All commands but the hidden ones, which clap would offer if no other command begins with the typed text.
fn offered(all: &Command) -> Command {
    let shown = all.get_subcommands().filter(|command| !command.is_hide_set()).cloned();
    Command::new("rscaler").args(all.get_arguments().cloned()).subcommands(shown)
}

/// The script that lets a shell ask this program.
pub fn script(shell: Shell) -> Result<String, Failure> {
    // The script calls the program as it was called now: by its name, or by its absolute path.
    let called = std::env::args_os().next().unwrap_or_default();
    let program = match Path::new(&called).components().count() {
        0 | 1 => "rscaler".to_string(),
        _ => std::path::absolute(&called)?.display().to_string(),
    };
    let mut script = Vec::new();
    let name = shell.to_string();
    let shells = Shells::builtins();
    let asks = shells.completer(&name).ok_or_else(|| Failure::Usage(format!("no completion for {name}")))?;
    asks.write_registration("COMPLETE", "rscaler", "rscaler", &program, &mut script)?;
    Ok(String::from_utf8_lossy(&script).trim().to_string())
}

/// Offers the names of objects of a kind.
pub(crate) fn names(kind: Kind) -> ArgValueCandidates {
    ArgValueCandidates::new(move || names_of(kind))
}

/// Offers files, and nodes with a colon.
pub(crate) fn files_and_nodes() -> ArgValueCompleter {
    ArgValueCompleter::new(|typed: &OsStr| {
        let mut offered = PathCompleter::any().complete(typed);
        let typed = typed.to_string_lossy();
        let nodes = names_of(Kind::Node).into_iter();
        let nodes = nodes.map(|node| {
            let name = format!("{}:", node.get_value().display());
            CompletionCandidate::new(name).help(node.get_help().cloned())
        });
        offered.extend(nodes.filter(|node| node.get_value().to_string_lossy().starts_with(&*typed)));
        offered
    })
}

/// Offers the names of objects of the kind that is named earlier in the line.
pub(crate) fn names_of_kind() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        let kind = words().iter().find_map(|word| kind::of(word.to_str()?));
        kind.map_or_else(Vec::new, names_of)
    })
}

fn names_of(kind: Kind) -> Vec<CompletionCandidate> {
    let objects: Vec<Value> = ask(async |client| client.list(kind, None, NAMES_MAX).await);
    let described = |object: &Value| {
        let description = object["description"].as_str().unwrap_or_default().to_string();
        candidate(field(object, "name"), description)
    };
    objects.iter().map(described).collect()
}

/// Offers the names of peers.
pub(crate) fn peers() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        let peers = ask(async |client| client.peers().await);
        peers.iter().map(|peer| candidate(cell(&peer.name), String::new())).collect()
    })
}

/// Offers the numbers of the newest runs.
pub(crate) fn runs() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        let runs = ask(async |client| client.runs(&RunFilter::default(), NUMBERS_MAX).await);
        runs.iter().map(|run| candidate(run.id.to_string(), cell(&run.state))).collect()
    })
}

/// Offers the numbers of the newest tasks.
pub(crate) fn tasks() -> ArgValueCandidates {
    ArgValueCandidates::new(|| {
        let tasks = ask(async |client| client.tasks(&TaskFilter::default(), NUMBERS_MAX).await);
        tasks.iter().map(|task| candidate(task.id.to_string(), cell(&task.state))).collect()
    })
}

/// Offers the contexts of the context file.
pub(crate) fn contexts() -> ArgValueCandidates {
    ArgValueCandidates::new(|| context::names().into_iter().map(CompletionCandidate::new).collect())
}

fn candidate(text: String, help: String) -> CompletionCandidate {
    CompletionCandidate::new(text).help((!help.is_empty()).then(|| help.into()))
}

/// Asks the control plane for a list. It is empty if no peer answers soon.
fn ask<T>(question: impl AsyncFnOnce(&Client) -> Result<Vec<T>, Error>) -> Vec<T> {
    let answer = || {
        // The line is not complete, so it is read with errors. It may have `--api` or `--context`.
        let line = COMMANDS.get()?().ignore_errors(true).try_get_matches_from(words()).ok()?;
        let client = connection::open(&Where::from_arg_matches(&line).ok()?).ok()?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
        runtime.block_on(async { tokio::time::timeout(ANSWER_MAX, question(&client)).await.ok()?.ok() })
    };
    answer().unwrap_or_default()
}

/// The words of the line that is completed. Shells pass them after `--`.
fn words() -> Vec<OsString> {
    std::env::args_os().skip_while(|word| word != "--").skip(1).collect()
}
