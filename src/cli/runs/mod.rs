//! `runs` and `tasks` list past and current runs and tasks, show their details and output, and cancel or repeat them.

pub(super) mod arguments;
pub(super) mod common_answers;
mod details;
pub(super) mod follow;
mod headings;
mod hosts;
pub(super) mod jobs;
mod local_script;
pub(super) mod logs;
mod plan;
pub(super) mod printer;
pub(super) mod questions;
pub(super) mod releases;
pub(super) mod run;
pub(super) mod schedules;
pub(super) mod verdict;

use clap::{Args, Subcommand};
use rscaler_client::{Client, ITEMS_MAX, RunFilter, TaskFilter};
use rscaler_model::Timestamp;
use rscaler_types::{
    Argument, Cause, Expiry, Kind, Name, Parameter, RetryRequest, Run, RunOutput, RunState, StepState,
    Stream, Target, Task, TaskFile, TaskState,
};
use serde::Serialize;

use self::follow::Layout;
use self::printer::Streams;
use super::complete;
use super::failure::{Done, Failure, for_each};
use super::list::{List, ListOptions};
use super::monitoring::query;
use super::output::{self, Column, Format, ago, cell, coloured, printable, shortened};
use super::suggest::NameFilters;
use super::values;

/// A terminal session is recorded as a step and a task of this type.
const SESSION: &str = "terminal";
/// The table of runs shows at most this many characters of a selector.
const SELECTOR_SHOWN_MAX: usize = 40;

/// What can be done with runs.
#[derive(Subcommand, Debug)]
pub enum RunsCommand {
    /// List runs, newest first
    List(Box<ListArgs>),
    /// Show a run and its tasks
    Show {
        /// The numbers of the runs
        #[arg(required = true, value_name = "ID", value_parser = values::number_of("run"), add = complete::runs())]
        ids: Vec<u64>,
    },
    /// Follow a run's output until it ends; exit with the highest status of its tasks
    #[command(alias = "wait")]
    Attach {
        /// The numbers of the runs, which are followed one after the other
        #[arg(required = true, value_name = "ID", value_parser = values::number_of("run"), add = complete::runs())]
        ids: Vec<u64>,
        #[command(flatten)]
        timeout: run::Timeout,
        #[command(flatten)]
        streams: Streams,
        // This option has no effect, because it is the default. It is accepted because `wait` has it for other nouns.
        #[arg(long = "for", hide = true, value_parser = ["state=succeeded", "condition=complete"], ignore_case = true)]
        _condition: Option<String>,
        // This flag has no effect, because it is the default. It is accepted because gh requires it.
        #[arg(long = "exit-status", hide = true)]
        _exit_status: bool,
    },
    /// Print the output of a run
    Output {
        /// The run's number
        #[arg(value_parser = values::number_of("run"), add = complete::runs())]
        id: u64,
        /// Continue until the run ends
        #[arg(short, long, conflicts_with_all = ["group", "search"])]
        follow: bool,
        /// Print output that is the same on several hosts once, with their names
        #[arg(long)]
        group: bool,
        /// Print only lines that contain this text, grouped in the same way
        #[arg(long, value_name = "TEXT")]
        search: Option<String>,
        #[command(flatten)]
        streams: Streams,
    },
    /// Cancel a run. Its cleanup steps still run; a second `cancel` ends them, too
    Cancel {
        /// The numbers of the runs
        #[arg(required = true, value_name = "ID", value_parser = values::number_of("run"), add = complete::runs())]
        ids: Vec<u64>,
    },
    /// Pause a run: its running tasks finish, and no others start
    Pause {
        /// The numbers of the runs
        #[arg(required = true, value_name = "ID", value_parser = values::number_of("run"), add = complete::runs())]
        ids: Vec<u64>,
    },
    /// Continue a paused run
    Resume {
        /// The numbers of the runs
        #[arg(required = true, value_name = "ID", value_parser = values::number_of("run"), add = complete::runs())]
        ids: Vec<u64>,
    },
    /// Approve the step that waits for approval, so that it starts
    Approve {
        /// The run's number
        #[arg(value_parser = values::number_of("run"), add = complete::runs())]
        id: u64,
    },
    /// Reject the step that waits for approval, so that it fails
    Reject {
        /// The run's number
        #[arg(value_parser = values::number_of("run"), add = complete::runs())]
        id: u64,
    },
    /// Repeat a run. On a terminal, follow the new run; otherwise print its number
    Retry {
        /// The run's number
        #[arg(value_parser = values::number_of("run"), add = complete::runs())]
        id: u64,
        /// Only on the hosts where the run did not succeed
        #[arg(long)]
        failed: bool,
        /// A value for a secret parameter, because a run does not keep secrets. NAME alone takes the value from the environment
        #[arg(long, value_name = "NAME[=VALUE]", value_parser = arguments::parse)]
        with: Vec<(String, String)>,
        #[command(flatten)]
        waiting: run::Waiting,
    },
}

/// What can be done with tasks.
#[derive(Subcommand, Debug)]
pub enum TasksCommand {
    /// List tasks, newest first
    List(ListTasksArgs),
    /// Show a task and its attempts
    Show {
        /// The numbers of the tasks
        #[arg(required = true, value_name = "ID", value_parser = values::number_of("task"), add = complete::tasks())]
        ids: Vec<u64>,
    },
    /// Print a task's output
    Output {
        /// The task's number
        #[arg(value_parser = values::number_of("task"), add = complete::tasks())]
        id: u64,
        /// Continue until the task ends
        #[arg(short, long, conflicts_with = "stream")]
        follow: bool,
        /// Only this stream: stdout, stderr, note, or results, which has a JSON object in each line
        #[arg(long, value_parser = values::stream)]
        stream: Option<Stream>,
        #[command(flatten)]
        streams: Streams,
    },
    /// Follow a task's output until it ends
    #[command(alias = "wait")]
    Attach {
        /// The task's number
        #[arg(value_parser = values::number_of("task"), add = complete::tasks())]
        id: u64,
        #[command(flatten)]
        streams: Streams,
    },
    /// Answer the question of a task, such as a prompt of a Fabric script
    Answer {
        /// The task's number
        #[arg(value_parser = values::number_of("task"), add = complete::tasks())]
        id: u64,
        /// The answer. Without it, you are asked. Don't give passwords here: other users can see command lines
        text: Option<String>,
    },
    /// List the files that a task has left behind, or print one of them
    Files {
        /// The task's number
        #[arg(value_parser = values::number_of("task"), add = complete::tasks())]
        id: u64,
        /// The file to print
        name: Option<String>,
    },
    /// Cancel a task
    Cancel {
        /// The numbers of the tasks
        #[arg(required = true, value_name = "ID", value_parser = values::number_of("task"), add = complete::tasks())]
        ids: Vec<u64>,
    },
}

/// Filters of `runs list`.
#[derive(Args, Debug)]
pub struct ListArgs {
    /// Only runs in this state: running, succeeded, failed or cancelled
    #[arg(long)]
    state: Option<String>,
    /// Only runs that were started for this cluster
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// Only runs that were started for this host. `tasks list --host` has all work on a host
    #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// Only runs that this trigger started
    #[arg(long, value_parser = values::name_of(Kind::Trigger), add = complete::names(Kind::Trigger))]
    trigger: Option<Name>,
    /// Only runs that this schedule started
    #[arg(long, value_parser = values::name_of(Kind::Schedule), add = complete::names(Kind::Schedule))]
    schedule: Option<Name>,
    /// Only runs of this job
    #[arg(long, value_parser = values::name_of(Kind::Job), add = complete::names(Kind::Job))]
    job: Option<Name>,
    /// Only runs with a step of this action
    #[arg(long, value_parser = values::name_of(Kind::Action), add = complete::names(Kind::Action))]
    action: Option<Name>,
    /// Only runs that this user or token started
    #[arg(long, value_name = "NAME")]
    by: Option<String>,
    /// Only runs with one of these causes, such as person,webhook. Runs for balancers have the cause scaling
    #[arg(long)]
    cause: Option<String>,
    /// Only runs with this text in a name, a value, the reason or a script
    #[arg(long)]
    text: Option<String>,
    /// Only runs that began at this time or later, such as 2h (ago) or 2026-02-03
    #[arg(long, value_name = "WHEN", value_parser = values::past)]
    since: Option<Expiry>,
    /// Only runs that began before this time
    #[arg(long, value_name = "WHEN", value_parser = values::past)]
    until: Option<Expiry>,
    /// The maximum number to show
    #[arg(long, default_value_t = 20)]
    limit: usize,
    #[command(flatten)]
    options: ListOptions,
}

/// Filters of `tasks list`.
#[derive(Args, Debug)]
pub struct ListTasksArgs {
    /// Only tasks of this run
    #[arg(long, value_parser = values::number_of("run"), add = complete::runs())]
    run: Option<u64>,
    /// Only tasks on this host
    #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// Only tasks in this state, such as running or failed
    #[arg(long)]
    state: Option<String>,
    /// The maximum number to show
    #[arg(long, default_value_t = 20)]
    limit: usize,
    #[command(flatten)]
    options: ListOptions,
}

pub(crate) const RUN_COLUMNS: &[Column<Run>] = &[
    ("run", |run| cell(&run.id)),
    ("state", |run| state(&run.state)),
    ("steps", |run| run.job.as_ref().map_or_else(|| steps(run), |job| releases::job_with_values(job, run))),
    ("on", |run| place(run)),
    ("started by", |run| cause(&run.cause)),
    ("age", |run| ago(&run.created)),
    ("reason", |run| reason(run)),
];

/// A task in a list.
#[derive(Serialize)]
#[serde(transparent)]
pub(crate) struct ListedTask {
    task: Task,
    /// The name of its peer, or the number of a peer that is gone.
    #[serde(skip)]
    peer: String,
}

const TASK_COLUMNS: &[Column<ListedTask>] = &[
    ("task", |listed| cell(&listed.task.id)),
    ("run", |listed| cell(&listed.task.run)),
    ("action", |listed| cell(&listed.task.title)),
    ("host", |listed| cell(&listed.task.node)),
    ("state", |listed| state(&listed.task.state)),
    ("peer", |listed| listed.peer.clone()),
    ("attempt", |listed| cell(&listed.task.attempt)),
    ("exit", |listed| cell(&listed.task.exit_code)),
    ("age", |listed| ago(&listed.task.created)),
    ("reason", |listed| match &listed.task.question {
        Some(question) => format!("asks: {}", cell(&question.text)),
        None => cell(&verdict::reason_of_task(&listed.task)),
    }),
];

const FILE_COLUMNS: &[Column<TaskFile>] =
    &[("file", |file| cell(&file.name)), ("bytes", |file| cell(&file.bytes))];

/// The state of a run or a task, in its colour.
pub(crate) fn state(state: &impl Serialize) -> String {
    let text = cell(state);
    match text.as_str() {
        "succeeded" => coloured(&text, 32),
        "failed" | "lost" | "timed-out" => coloured(&text, 31),
        "running" | "assigned" => coloured(&text, 36),
        _ => text,
    }
}

/// Describes the outcome of a release, and why a run waits or has failed. If there is no such reason, it describes the progress of the
/// rollout.
fn reason(run: &Run) -> String {
    let rollout = run.rollout.as_ref().filter(|rollout| run.state == RunState::Running && rollout.total > 0);
    let progress = rollout.map(|rollout| {
        format!("{} of {} done", rollout.done, output::counted(rollout.total as usize, "host"))
    });
    let reason = follow::why_held(run).or_else(|| verdict::reason_of_run(run));
    let outcome = run.outcome.as_deref().map(output::printable);
    let parts = Vec::from_iter(outcome.into_iter().chain(reason.or(progress)));
    if parts.is_empty() { "-".to_string() } else { parts.join(": ") }
}

/// The host or the cluster of a run. A run for only some hosts of a cluster has their names and labels: `web: zone=b`.
fn place(run: &Run) -> String {
    let whole = run.node.as_ref().or(run.cluster.as_ref());
    let targets: Vec<&Option<Target>> = run.steps.iter().map(|step| &step.target).collect();
    let (cluster, nodes, labels) = match (&run.narrowed_to, &targets[..]) {
        (Some(narrowed), _) => (whole, &narrowed.nodes, &narrowed.labels),
        (_, [Some(Target::Selected(selection))]) => {
            (selection.cluster.as_ref(), &selection.nodes, &selection.labels)
        }
        _ => return cell(&whole),
    };
    let labels = (!labels.is_empty()).then(|| cell(labels));
    let parts: Vec<String> = nodes.iter().map(|name| printable(name)).chain(labels).collect();
    let hosts = shortened(&parts.join(","), SELECTOR_SHOWN_MAX);
    match cluster {
        None => hosts,
        Some(cluster) if parts.is_empty() => cluster.to_string(),
        Some(cluster) => format!("{cluster}: {hosts}"),
    }
}

/// Who or what started a run.
fn cause(cause: &Cause) -> String {
    let from = cause.address.as_ref().map(|address| format!(" from {address}")).unwrap_or_default();
    if let Some(reason) = &cause.reason {
        return format!("{}: {}", cause.kind, output::printable(reason));
    }
    if let Some(schedule) = &cause.schedule {
        let by = cause.actor.as_ref().map(|actor| format!(", by {actor}{from}")).unwrap_or_default();
        return format!("schedule {schedule}{by}");
    }
    match (&cause.trigger, &cause.actor) {
        (Some(trigger), Some(actor)) => format!("{trigger}, by {actor}{from}"),
        (Some(trigger), None) => format!("trigger {trigger}"),
        (None, Some(actor)) => format!("{actor}{from}"),
        (None, None) => format!("{}{from}", cell(&cause.kind)),
    }
}

fn steps(run: &Run) -> String {
    let steps: Vec<String> = run.steps.iter().map(|step| cell(&step.title)).collect();
    steps.join(" > ")
}

pub(crate) async fn with_peers(client: &Client, tasks: Vec<Task>) -> Vec<ListedTask> {
    let peers = client.peers().await.unwrap_or_default();
    let mut listed = Vec::with_capacity(tasks.len());
    for task in tasks {
        let peer = peers.iter().find(|peer| Some(peer.id) == task.peer);
        let peer = peer.map_or_else(|| cell(&task.peer), |peer| cell(&peer.name));
        listed.push(ListedTask { task, peer });
    }
    listed
}

/// Prints the output of a run: what its tasks have written so far, or with `follows` until the run ends.
async fn print_output(
    client: &Client,
    format: Format,
    id: u64,
    follows: bool,
    tail: Option<usize>,
    streams: Streams,
) -> Done {
    if format != Format::Table {
        let run = if follows { follow::end(client, id).await? } else { client.run(id).await? };
        return output::object(format, &follow::with_output(client, &run).await?);
    }
    // Read the run first, so that a run that does not exist is an error and does not look like a run without output.
    let run = client.run(id).await?;
    if is_session(&run) {
        print_session_hint(id);
    }
    if follows {
        // A rollout always prefixes lines with their host, because steps with the target `other-nodes` run on other hosts than its own.
        let layout = Layout { names_nodes: run.node.is_none() || run.rollout.is_some(), streams };
        print_run_outcome(&follow::run(client, id, layout).await?);
        return Ok(());
    }
    let tasks = client.tasks(&TaskFilter::of_run(id), ITEMS_MAX).await?;
    let tasks: Vec<Task> = tasks.into_iter().rev().collect();
    let mut headings = headings::Headings::default();
    for group in follow::groups(&run, &tasks) {
        if run.rollout.is_some()
            && let Some(lines) = headings.before(&run, group)
        {
            lines.iter().for_each(|line| eprintln!("{line}"));
        }
        for task in group {
            let subject = follow::subject(task);
            let prefix = (tasks.len() > 1).then_some(subject.as_str());
            follow::print_task(client, task.id, prefix, tail, streams).await?;
        }
    }
    if let Some(why) = follow::why_held(&run) {
        eprintln!("{why}");
    }
    print_run_outcome(&run);
    Ok(())
}

fn is_session(run: &Run) -> bool {
    run.steps.iter().any(|step| step.kind == SESSION)
}

fn print_session_hint(run: u64) {
    eprintln!(
        "run {run} is a session of `ssh`, `exec` or `cp`, and keeps no output here. If it had a terminal, \
         `rscaler sessions play {run}` replays it"
    );
}

/// Prints the outcome for each host, and why the run has failed. A run that could not reach its hosts has no output, and would otherwise
/// look like a quiet success.
fn print_run_outcome(run: &Run) {
    verdict::by_host(run).iter().for_each(|line| eprintln!("{line}"));
    if run.state == RunState::Failed {
        let why = cell(&verdict::reason_of_run(run));
        eprintln!("run {0} failed: {why}; `rscaler runs show {0}` has the details", run.id);
    }
}

/// The secret parameters whose values a run has not kept.
fn erased_parameters(run: &Run) -> Vec<Parameter> {
    let of_steps = run.steps.iter().flat_map(|step| {
        let parameters = step.details.iter().flat_map(|action| &action.rest.parameters);
        parameters.filter(|parameter| step.with.get(&parameter.name) == Some(&Argument::Hidden))
    });
    of_steps.map(|parameter| Parameter { required: true, ..parameter.clone() }).collect()
}

fn print_groups(found: &RunOutput) -> Done {
    for group in &found.groups {
        let nodes: Vec<&str> = group.nodes.iter().map(Name::as_str).collect();
        let code = group
            .exit_code
            .filter(|code| *code != 0)
            .map(|code| format!(", exit code {code}"))
            .unwrap_or_default();
        output::print_line(&format!(
            "== step {}, {}{code}: {}",
            group.step + 1,
            state(&group.state),
            nodes.join(", ")
        ))?;
        // The output is indented, so that no host can forge a heading.
        group.text.lines().try_for_each(|line| output::print_line(&format!("   {}", printable(line))))?;
        if group.is_cut {
            output::print_line(&format!("   ... see `rscaler tasks output {}`", group.task))?;
        }
    }
    if found.more > 0 {
        eprintln!("{} more groups are not shown: narrow it down with --search", found.more);
    }
    Ok(())
}

/// Follows runs one after the other. Fails with the highest exit status of all.
pub(crate) async fn attach(client: &Client, format: Format, ids: &[u64], streams: Streams) -> Done {
    let mut worst = 0;
    for id in ids {
        match run::show(client, format, *id, Layout::with_hosts(streams)).await {
            Err(Failure::Status(status)) => worst = worst.max(status),
            shown => shown?,
        }
    }
    if worst == 0 { Ok(()) } else { Err(Failure::Status(worst)) }
}

async fn show(client: &Client, id: u64) -> Done {
    let run = client.run(id).await?;
    output::items(Format::Table, std::slice::from_ref(&run), RUN_COLUMNS)?;
    let tasks = client.tasks(&TaskFilter::of_run(id), ITEMS_MAX).await?;
    output::print_line(&details::text(&run)?)?;
    verdict::left_out(&run).chain(verdict::by_host(&run)).try_for_each(|line| output::print_line(&line))?;
    output::items(Format::Table, &with_peers(client, tasks).await, TASK_COLUMNS)
}

/// Prints all fields of runs or tasks. In JSON and YAML, several of them are a list.
async fn print_each<T: Serialize>(
    format: Format,
    ids: &[u64],
    read: impl AsyncFn(u64) -> Result<T, rscaler_client::Error>,
) -> Done {
    let mut items = Vec::new();
    for id in ids {
        items.push(read(*id).await?);
    }
    if format == Format::Table || items.len() == 1 {
        return items.iter().try_for_each(|item| output::object(format, item));
    }
    output::items(format, &items, &[])
}

pub(crate) async fn runs(client: &Client, format: Format, command: RunsCommand) -> Done {
    match command {
        RunsCommand::List(args) => {
            let names = NameFilters::new(client)
                .with(&[Kind::Cluster], args.cluster.as_ref())
                .with(&[Kind::Node], args.node.as_ref())
                .with(&[Kind::Trigger], args.trigger.as_ref())
                .with(&[Kind::Schedule], args.schedule.as_ref())
                .with(&[Kind::Job], args.job.as_ref())
                .with(&[Kind::Action], args.action.as_ref())
                .with(&[Kind::User, Kind::Token], args.by.as_ref());
            let now = jiff::Timestamp::now().as_millisecond();
            let [from, to] =
                [args.since, args.until].map(|time| Some(Timestamp(query::ms(time?, now)).into()));
            let filter = RunFilter {
                state: args.state,
                cluster: args.cluster.map(|name| name.to_string()),
                node: args.node,
                trigger: args.trigger,
                schedule: args.schedule,
                job: args.job,
                cause: args.cause,
                action: args.action,
                by: args.by,
                text: args.text,
                from,
                to,
                ..RunFilter::default()
            };
            let read = async || Ok(names.checked(client.runs(&filter, args.limit).await?).await);
            let list = List::new(RUN_COLUMNS, |run| format!("run/{}", run.id)).of_newest(args.limit);
            list.print(format, &args.options, read).await.map(|_| ())
        }
        RunsCommand::Show { ids } if format == Format::Table => {
            for_each(&ids, async |id| show(client, id).await).await
        }
        RunsCommand::Show { ids } => print_each(format, &ids, async |id| client.run(id).await).await,
        RunsCommand::Attach { ids, timeout, streams, .. } => {
            timeout.limit(attach(client, format, &ids, streams)).await
        }
        RunsCommand::Output { id, group, search, .. } if group || search.is_some() => {
            let found = client.run_output(id, search.as_deref()).await?;
            if format == Format::Table { print_groups(&found) } else { output::object(format, &found) }
        }
        RunsCommand::Output { id, follow, streams, .. } => {
            print_output(client, format, id, follow, None, streams).await
        }
        RunsCommand::Cancel { ids } => {
            for_each(&ids, async |id| {
                Ok(client.cancel_run(id).await.map(|_| eprintln!("cancelling run {id}"))?)
            })
            .await
        }
        RunsCommand::Pause { ids } => {
            for_each(&ids, async |id| {
                client.pause_run(id).await?;
                eprintln!("run {id} is paused; its running tasks continue");
                Ok(())
            })
            .await
        }
        RunsCommand::Resume { ids } => {
            for_each(&ids, async |id| {
                Ok(client.resume_run(id).await.map(|_| eprintln!("run {id} continues"))?)
            })
            .await
        }
        RunsCommand::Approve { id } | RunsCommand::Reject { id } => {
            let run = client.run(id).await?;
            let Some(step) = run.steps.iter().find(|step| step.state == StepState::NeedsApproval) else {
                return Err(Failure::Failed(format!("run {id} does not wait for approval")));
            };
            let did = if matches!(command, RunsCommand::Approve { .. }) {
                client.approve_step(id, run.current).await.map(|_| "approved")?
            } else {
                client.reject_step(id, run.current).await.map(|_| "rejected")?
            };
            eprintln!("step {} of run {id}, {}, is {did}", run.current + 1, cell(&step.title));
            Ok(())
        }
        RunsCommand::Retry { id, failed, with, waiting } => {
            let with = arguments::complete(with, &erased_parameters(&client.run(id).await?))?;
            let request = RetryRequest { failed_only: failed, with };
            let (started, warnings) = client.retry_run(id, &request).await?;
            warnings.iter().for_each(|warning| eprintln!("warning: {}", printable(warning)));
            waiting.finish(client, format, started, "").await
        }
    }
}

pub(crate) async fn tasks(client: &Client, format: Format, command: TasksCommand) -> Done {
    match command {
        TasksCommand::List(args) => {
            let names = NameFilters::new(client).with(&[Kind::Node], args.node.as_ref());
            let filter =
                TaskFilter { run: args.run, node: args.node, state: args.state, ..TaskFilter::default() };
            let read = async || {
                let tasks = names.checked(client.tasks(&filter, args.limit).await?).await;
                Ok(with_peers(client, tasks).await)
            };
            let list =
                List::new(TASK_COLUMNS, |listed| format!("task/{}", listed.task.id)).of_newest(args.limit);
            list.print(format, &args.options, read).await.map(|_| ())
        }
        TasksCommand::Show { ids } => print_each(format, &ids, async |id| client.task(id).await).await,
        TasksCommand::Output { id, stream: stream @ Some(_), .. } => {
            output::bytes(&client.output_text(id, stream).await?)
        }
        TasksCommand::Output { id, follow: true, streams, .. } => {
            follow::follow_task(client, id, None, streams).await
        }
        TasksCommand::Output { id, follow: false, streams, .. } => {
            follow::print_task(client, id, None, None, streams).await
        }
        TasksCommand::Attach { id, streams } => {
            tokio::select! {
                done = follow::follow_task(client, id, None, streams) => done?,
                failure = questions::watch(client, id) => return Err(failure),
            }
            let task = client.task(id).await?;
            if task.state == TaskState::Succeeded {
                return Ok(());
            }
            let why = task.reason.unwrap_or_default();
            Err(Failure::Failed(format!("task {id}: {} {why}", cell(&task.state))))
        }
        TasksCommand::Answer { id, text: Some(text) } => questions::answer(client, id, None, text).await,
        TasksCommand::Answer { id, text: None } => {
            let task = client.task(id).await?;
            match &task.question {
                Some(question) => questions::ask(client, &task, question).await,
                None => Err(Failure::Failed(format!("task {id} asks nothing"))),
            }
        }
        TasksCommand::Files { id, name: None } => {
            output::items(format, &client.task_files(id).await?, FILE_COLUMNS)
        }
        TasksCommand::Files { id, name: Some(name) } => output::bytes(&client.task_file(id, &name).await?),
        TasksCommand::Cancel { ids } => {
            for_each(&ids, async |id| {
                Ok(client.cancel_task(id).await.map(|_| eprintln!("cancelling task {id}"))?)
            })
            .await
        }
    }
}
