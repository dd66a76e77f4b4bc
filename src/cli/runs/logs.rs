//! `logs`: the output of a run or a task, or of the newest run of an object.

use clap::Args;
use rscaler_client::{Client, ITEMS_MAX, RunFilter, TaskFilter};
use rscaler_types::{Kind, Name, Run, Task, TaskState};
use serde_json::Value;

use super::printer::Streams;
use super::{SESSION, follow, is_session, print_session_hint, verdict};
use crate::failure::{Done, Failure};
use crate::grammar::Noun;
use crate::objects::describe::newest_runs;
use crate::output::{self, Format};
use crate::suggest::NameFilters;
use crate::{complete, suggest, values};

const RUNS: Noun = Noun::Record("runs");
const TASKS: Noun = Noun::Record("tasks");
/// How many runs or tasks of an object are searched for one that is not a session, and fits `--failed` and `--host`.
const SEARCHED_MAX: usize = 100;
/// The nouns that have output.
pub(crate) const SOURCES: [Noun; 8] = [
    RUNS,
    TASKS,
    Noun::Kind(Kind::Job),
    Noun::Kind(Kind::Schedule),
    Noun::Kind(Kind::Trigger),
    Noun::Kind(Kind::Action),
    Noun::Kind(Kind::Cluster),
    Noun::Kind(Kind::Node),
];

#[derive(Args, Debug)]
pub struct LogsArgs {
    /// The number of a run, task/NUMBER, or KIND/NAME of a job, schedule, trigger, action, cluster or host. Default: the newest run
    #[arg(value_name = "WHAT", add = complete::sources_of_output())]
    kind: Option<String>,
    /// The name or number, if WHAT is only a kind
    #[arg(add = complete::sources_of_output())]
    name: Option<String>,
    /// Continue until the run or task ends
    #[arg(short, long)]
    follow: bool,
    /// Print only the last lines of each task
    #[arg(long, value_name = "LINES", conflicts_with = "follow")]
    tail: Option<usize>,
    /// Print only the tasks that have failed, timed out or were lost, each with its reason. Finds the newest run that has one
    #[arg(long, conflicts_with = "follow")]
    failed: bool,
    /// Print only the tasks on this host
    #[arg(long, conflicts_with = "follow", value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    #[command(flatten)]
    streams: Streams,
}

enum Source {
    Run(u64),
    Task(u64),
}

impl LogsArgs {
    fn is_filtered(&self) -> bool {
        self.failed || self.node.is_some()
    }

    fn chooses(&self, task: &Task) -> bool {
        (!self.failed || has_failed(task)) && (self.node.is_none() || task.node == self.node)
    }
}

fn has_failed(task: &Task) -> bool {
    matches!(task.state, TaskState::Failed | TaskState::TimedOut | TaskState::Lost)
}

pub(crate) async fn logs(client: &Client, format: Format, args: LogsArgs) -> Done {
    if (args.tail.is_some() || args.is_filtered()) && format != Format::Table {
        return Err(Failure::Usage(
            "--tail, --failed and --host are for text, not for JSON or YAML".to_string(),
        ));
    }
    let source = match (args.kind.as_deref(), args.name.as_deref()) {
        (None, _) => newest_run(client, &args).await?,
        (Some(noun), Some(name)) => find(client, noun_of(noun)?, name, &args).await?,
        (Some(what), None) => match (what.split_once('/'), Noun::of(what)) {
            (Some((noun, name)), _) => find(client, noun_of(noun)?, name, &args).await?,
            (None, Some(RUNS)) => newest_run(client, &args).await?,
            (None, Some(noun)) => {
                return Err(Failure::Usage(format!(
                    "name the {0}: `rscaler logs {0}/NAME`",
                    noun.singular()
                )));
            }
            (None, None) if what.parse::<u64>().is_ok() => find(client, RUNS, what, &args).await?,
            (None, None) => find(client, only_kind_with(client, what).await?, what, &args).await?,
        },
    };
    match source {
        Source::Run(id) if args.is_filtered() => print_chosen(client, id, &args).await,
        Source::Run(id) => {
            super::print_output(client, format, id, args.follow, args.tail, args.streams).await
        }
        Source::Task(id) if format != Format::Table => output::object(format, &client.output(id, 0).await?),
        Source::Task(id) => print_task(client, id, &args).await,
    }
}

async fn print_task(client: &Client, id: u64, args: &LogsArgs) -> Done {
    let mut task = client.task(id).await?;
    if !args.chooses(&task) {
        eprintln!("task {id} does not match --failed or --host");
        return Ok(());
    }
    if task.kind == SESSION {
        print_session_hint(task.run);
    }
    if args.follow {
        follow::follow_task(client, id, None, args.streams).await?;
        task = client.task(id).await?;
    } else {
        follow::print_task(client, id, None, args.tail, args.streams).await?;
    }
    print_reason_if_failed(&task);
    Ok(())
}

/// Prints the tasks of a run that `--failed` and `--host` choose.
async fn print_chosen(client: &Client, id: u64, args: &LogsArgs) -> Done {
    client.run(id).await?;
    let tasks = tasks_of(client, id, args).await?;
    if tasks.is_empty()
        && let Some(host) = &args.node
    {
        NameFilters::new(client).with(&[Kind::Node], Some(host)).checked(tasks).await;
        return Err(Failure::Failed(format!("run {id} has no task on host `{host}`")));
    }
    if !tasks.iter().any(|task| args.chooses(task)) {
        eprintln!("run {id} has no failed task to show");
    }
    for task in tasks.iter().rev().filter(|task| args.chooses(task)) {
        let prefix = args.node.is_none().then(|| follow::subject(task));
        follow::print_task(client, task.id, prefix.as_deref(), args.tail, args.streams).await?;
        print_reason_if_failed(task);
    }
    Ok(())
}

/// The tasks of a run, or those on `--host`.
async fn tasks_of(client: &Client, run: u64, args: &LogsArgs) -> Result<Vec<Task>, Failure> {
    Ok(client.tasks(&TaskFilter { node: args.node.clone(), ..TaskFilter::of_run(run) }, ITEMS_MAX).await?)
}

/// Prints why a task has failed. A task that could not reach its host has no output, and would otherwise look like a quiet success.
fn print_reason_if_failed(task: &Task) {
    if has_failed(task) {
        eprintln!("{}", verdict::failure(task));
    }
}

fn noun_of(word: &str) -> Result<Noun, Failure> {
    Noun::of(word).filter(|noun| SOURCES.contains(noun)).ok_or_else(|| {
        let nouns = SOURCES.map(Noun::plural).join(", ");
        Failure::Usage(format!(
            "`{word}` has no output: only {nouns} have. A peer logs to `journalctl -u rscaler`"
        ))
    })
}

fn name_of(text: &str) -> Result<Name, Failure> {
    values::name(text).map_err(|why| Failure::Usage(format!("`{text}`: {why}")))
}

/// Returns the kind that has an object with this name. Fails unless there is exactly one such kind.
async fn only_kind_with(client: &Client, text: &str) -> Result<Noun, Failure> {
    let name = name_of(text)?;
    let mut found = Vec::new();
    for noun in SOURCES {
        let Noun::Kind(kind) = noun else { continue };
        match client.get::<Value>(kind, name.as_str()).await {
            Ok(_) => found.push(noun),
            Err(error) if matches!(error.status(), Some(403 | 404)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    match found.as_slice() {
        [only] => Ok(*only),
        [] => {
            let jobs: Vec<Value> = client.list(Kind::Job, None, ITEMS_MAX).await.unwrap_or_default();
            let similar = suggest::did_you_mean(text, jobs.iter().filter_map(|job| job["name"].as_str()));
            let similar = similar.map(|hint| format!("\n  {hint}")).unwrap_or_default();
            Err(Failure::Failed(format!(
                "no job, schedule, trigger, action, cluster or host is named `{name}`{similar}"
            )))
        }
        several => {
            let names: Vec<String> =
                several.iter().map(|noun| format!("{}/{name}", noun.singular())).collect();
            Err(Failure::Usage(format!("several objects are named `{name}`: write {}", names.join(" or "))))
        }
    }
}

async fn newest_run(client: &Client, args: &LogsArgs) -> Result<Source, Failure> {
    let runs = client.runs(&RunFilter::default(), if args.is_filtered() { SEARCHED_MAX } else { 1 }).await?;
    first_fitting(client, runs.iter().collect(), args)
        .await?
        .ok_or_else(|| Failure::Failed("there are no runs".to_string()))
}

/// The first of these runs that has a task to print, or else the first one.
async fn first_fitting(client: &Client, runs: Vec<&Run>, args: &LogsArgs) -> Result<Option<Source>, Failure> {
    let mut found = runs.first();
    for run in runs.iter().filter(|run| !is_session(run)) {
        if !args.is_filtered() || tasks_of(client, run.id, args).await?.iter().any(|task| args.chooses(task))
        {
            found = Some(run);
            break;
        }
    }
    Ok(found.inspect(|run| eprintln!("run {}", run.id)).map(|run| Source::Run(run.id)))
}

async fn find(client: &Client, noun: Noun, text: &str, args: &LogsArgs) -> Result<Source, Failure> {
    let Noun::Kind(kind) = noun else {
        let number = values::number_of(noun.singular())(text)
            .map_err(|why| Failure::Usage(format!("`{text}`: {why}")))?;
        return Ok(if noun == TASKS { Source::Task(number) } else { Source::Run(number) });
    };
    let name = values::name_of(kind)(text).map_err(|why| Failure::Usage(format!("`{text}`: {why}")))?;
    client.get::<Value>(kind, name.as_str()).await?;
    let no_runs = || Failure::Failed(format!("{} `{name}` has no runs", noun.singular()));
    if kind == Kind::Node {
        // Search tasks and not runs, because a run for a whole cluster has a task for this host too.
        let filter = TaskFilter { node: Some(name.clone()), ..TaskFilter::default() };
        let tasks = client.tasks(&filter, SEARCHED_MAX).await?;
        let task = tasks
            .iter()
            .find(|task| task.kind != SESSION && args.chooses(task))
            .or(tasks.first())
            .ok_or_else(no_runs)?;
        eprintln!("task {} of run {}", task.id, task.run);
        return Ok(Source::Task(task.id));
    }
    let runs = newest_runs(client, kind, &name, SEARCHED_MAX).await?.unwrap_or_default();
    first_fitting(client, runs.iter().collect(), args).await?.ok_or_else(no_runs)
}
