//! Completion in shells. At each Tab the shell runs this program and asks how the line could continue, so that names of
//! objects can be offered, too.

use std::ffi::OsStr;
use std::path::Path;
use std::time::Duration;

use clap::{Args, Command, FromArgMatches};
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
use super::grammar::{self, Noun};
use super::output::{cell, field};
use super::runs::logs;

/// How long a peer may take to answer while somebody waits after pressing Tab.
const ANSWER_MAX: Duration = Duration::from_secs(1);
/// Completion offers at most this many names.
const NAMES_MAX: usize = 2000;
/// Completion offers only this many of the newest runs or tasks.
const NUMBERS_MAX: usize = 20;

/// If a shell has started this process to complete a command line, this function prints the candidates and ends the process.
pub fn answer_shell(commands: fn() -> Command) {
    CompleteEnv::with_factory(|| grammar::for_completion(offered(&commands()), &typed_words())).complete();
}

/// Returns the commands without the hidden ones. clap would offer a hidden command if no other command begins with the typed text.
fn offered(all: &Command) -> Command {
    let shown = all.get_subcommands().filter(|command| !command.is_hide_set()).cloned();
    Command::new("rscaler").args(all.get_arguments().cloned()).subcommands(shown)
}

/// Returns the script that makes a shell call this program for completions.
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

/// Offers local files, and the names of hosts followed by a colon.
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

/// Offers the kinds.
pub(crate) fn kinds() -> ArgValueCompleter {
    ArgValueCompleter::new(|typed: &OsStr| beginning_with(typed, names_of_nouns(Kind::ALL.map(Noun::Kind))))
}

/// Offers the kinds, or the names of objects if the line names a kind already.
pub(crate) fn objects() -> ArgValueCompleter {
    ArgValueCompleter::new(|typed: &OsStr| nouns_or_names(typed, &Kind::ALL.map(Noun::Kind)))
}

/// Offers the nouns that `logs` takes, or the names or numbers of objects if the line names such a noun already.
pub(crate) fn sources_of_output() -> ArgValueCompleter {
    ArgValueCompleter::new(|typed: &OsStr| nouns_or_names(typed, &logs::SOURCES))
}

fn nouns_or_names(typed: &OsStr, nouns: &[Noun]) -> Vec<CompletionCandidate> {
    let noun_of = |word: &str| Noun::of(word).filter(|noun| nouns.contains(noun));
    let mut earlier = typed_words();
    earlier.pop();
    let offered =
        match (typed.to_string_lossy().split_once('/'), earlier.iter().find_map(|word| noun_of(word))) {
            (Some((word, _)), _) => {
                let names = noun_of(word).map(objects_of).unwrap_or_default();
                names.into_iter().map(|name| name.add_prefix(format!("{word}/"))).collect()
            }
            (None, Some(noun)) => objects_of(noun),
            (None, None) => names_of_nouns(nouns.iter().copied()),
        };
    beginning_with(typed, offered)
}

/// The names or numbers of the objects that a noun stands for.
fn objects_of(noun: Noun) -> Vec<CompletionCandidate> {
    match noun {
        Noun::Kind(kind) => names_of(kind),
        Noun::Record("tasks") => task_numbers(),
        Noun::Record(_) => run_numbers(),
    }
}

/// Offers the plural of each noun. The other names of a noun are offered only if no plural matches.
fn names_of_nouns(nouns: impl IntoIterator<Item = Noun>) -> Vec<CompletionCandidate> {
    let mut candidates = Vec::new();
    for noun in nouns {
        for name in noun.names() {
            candidates.push(CompletionCandidate::new(name).hide(name != noun.plural()));
        }
    }
    candidates
}

fn beginning_with(typed: &OsStr, mut offered: Vec<CompletionCandidate>) -> Vec<CompletionCandidate> {
    offered
        .retain(|candidate| candidate.get_value().as_encoded_bytes().starts_with(typed.as_encoded_bytes()));
    offered
}

fn names_of(kind: Kind) -> Vec<CompletionCandidate> {
    let objects: Vec<Value> = ask(async |client| client.list(kind, None, NAMES_MAX).await);
    objects.iter().map(object_candidate).collect()
}

fn object_candidate(object: &Value) -> CompletionCandidate {
    let description = object["description"].as_str().unwrap_or_default().to_string();
    candidate(field(object, "name"), description)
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
    ArgValueCandidates::new(run_numbers)
}

fn run_numbers() -> Vec<CompletionCandidate> {
    let runs = ask(async |client| client.runs(&RunFilter::default(), NUMBERS_MAX).await);
    runs.iter().map(|run| candidate(run.id.to_string(), cell(&run.state))).collect()
}

/// Offers the numbers of the newest tasks.
pub(crate) fn tasks() -> ArgValueCandidates {
    ArgValueCandidates::new(task_numbers)
}

fn task_numbers() -> Vec<CompletionCandidate> {
    let tasks = ask(async |client| client.tasks(&TaskFilter::default(), NUMBERS_MAX).await);
    tasks.iter().map(|task| candidate(task.id.to_string(), cell(&task.state))).collect()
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
    let Some(client) = connect() else { return Vec::new() };
    let Ok(runtime) = tokio::runtime::Builder::new_current_thread().enable_all().build() else {
        return Vec::new();
    };
    let answer =
        runtime.block_on(async { tokio::time::timeout(ANSWER_MAX, question(&client)).await.ok()?.ok() });
    answer.unwrap_or_default()
}

/// Creates a client from the line that is being typed. The line is incomplete, so only connection options such as `--api` are read.
fn connect() -> Option<Client> {
    let place = Where::augment_args(Command::new("rscaler")).no_binary_name(true);
    let words = typed_words();
    let options = place.get_arguments().filter_map(|option| {
        let long = format!("--{}", option.get_long()?);
        if !option.get_action().takes_values() {
            return words.contains(&long).then_some(long);
        }
        let apart = words.windows(2).find(|pair| pair[0] == long).map(|pair| pair.join("="));
        apart.or_else(|| words.iter().find(|word| word.starts_with(&format!("{long}="))).cloned())
    });
    let options: Vec<String> = options.collect();
    let line = place.try_get_matches_from(options).ok()?;
    connection::open(&Where::from_arg_matches(&line).ok()?).ok()
}

/// Returns the words after the program's name, up to the word that is being completed. Shells pass them after `--`.
fn typed_words() -> Vec<String> {
    // Some shells also pass the words after the cursor.
    let count = std::env::var("_CLAP_COMPLETE_INDEX").ok().and_then(|index| index.parse().ok());
    let words = std::env::args_os().skip_while(|word| word != "--").skip(2);
    let mut words: Vec<String> = words.map(|word| word.to_string_lossy().into_owned()).collect();
    words.resize(count.unwrap_or(words.len()).min(words.len() + 1), String::new());
    words
}
