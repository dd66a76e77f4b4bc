//! `run`: runs a command, an action or a local script on the hosts that are chosen by cluster, name or labels.

use std::io::IsTerminal;
use std::pin::pin;
use std::time::Duration;

use clap::Args;
use rscaler_client::Client;
use rscaler_types::{
    Action, Kind, MachineStep, Name, Parameter, Percent, Resource, Retry, RunRequest, RunStarted, Selector,
    Span, Text,
};

use tokio::signal::unix::{SignalKind, signal};

use super::arguments;
use super::follow::{self, Layout};
use super::hosts::{HostChoice, in_a_row};
use super::local_script::LocalScript;
use super::printer::Streams;
use super::verdict;
use crate::complete;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::Format;
use crate::values;

/// If a run has more hosts than this, the user is asked for confirmation first.
const HOSTS_WITHOUT_CONFIRMATION_MAX: usize = 10;

#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("where").multiple(true).args(["cluster", "node", "labels"]))]
#[command(group = clap::ArgGroup::new("what").required(true).multiple(true).args(["action", "command", "fabfile", "playbook", "puppet"]))]
#[command(group = clap::ArgGroup::new("command-place").multiple(true).args(["cluster", "node", "labels", "fabfile"]))]
#[command(mut_arg("exclude", |exclude| exclude.requires("where")))]
pub struct RunArgs {
    /// Run on all hosts of this cluster
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    #[command(flatten)]
    hosts: HostChoice,
    /// Run this action instead of a command. A Fabric script or a playbook that chooses its own hosts needs no --host or --cluster
    #[arg(long, conflicts_with = "command", value_parser = values::name_of(Kind::Action), add = complete::names(Kind::Action))]
    action: Option<Name>,
    /// A value for a parameter of the action. NAME alone takes the value from the environment, which is safer for secrets
    #[arg(long, conflicts_with = "command", value_name = "NAME[=VALUE]", value_parser = arguments::parse)]
    with: Vec<(String, String)>,
    #[command(flatten)]
    local: LocalScript,
    /// Run as root, through sudo
    #[arg(long, conflicts_with = "action")]
    sudo: bool,
    /// The time limit on each host, such as 30s. Default: 1h
    #[arg(long, conflicts_with = "action", value_name = "DURATION", value_parser = values::duration)]
    timeout: Option<Span>,
    /// If the command fails or times out on a host, try it up to this many more times. The pause is 5s, and doubles each time
    #[arg(long, conflicts_with = "action", value_name = "COUNT", value_parser = clap::value_parser!(u32).range(0..=99))]
    retry: Option<u32>,
    /// The maximum number of hosts that run it at the same time
    #[arg(long, conflicts_with = "action", value_name = "COUNT", value_parser = values::limit)]
    parallelism: Option<u32>,
    /// Run in groups of this many hosts, one group after the other
    #[arg(long, conflicts_with = "action", value_name = "COUNT", value_parser = values::limit)]
    batch: Option<u32>,
    /// Skip the remaining hosts when more than this share has failed, such as 25%. Default: 0% with --batch, and otherwise 100%
    #[arg(long, conflicts_with = "action", value_name = "PERCENTAGE", value_parser = values::percentage)]
    max_failures: Option<Percent>,
    /// Run on this many hosts first, and stop if the command fails there
    #[arg(long, conflicts_with = "action", value_name = "COUNT", value_parser = values::count)]
    canary: Option<u32>,
    /// The time between two batches, such as 30s
    #[arg(long, conflicts_with = "action", value_name = "DURATION", value_parser = values::duration)]
    batch_pause: Option<Span>,
    /// Sort the hosts by this label instead of their name; a `-` before it, or `-name`, reverses the order
    #[arg(long, conflicts_with = "action", value_name = "LABEL", allow_hyphen_values = true)]
    order: Option<String>,
    /// A health check script that must succeed on each host afterwards; it is retried until --timeout, or else for 60s
    #[arg(long, conflicts_with = "action", value_name = "SCRIPT")]
    health: Option<String>,
    /// Do not ask if it runs on more than ten hosts
    #[arg(short, long)]
    yes: bool,
    /// Pass standard input to the command
    #[arg(long, conflicts_with = "action")]
    stdin: bool,
    #[command(flatten)]
    streams: Streams,
    /// Only list the hosts that it would run on, and the files that it would send
    #[arg(long, requires = "where")]
    dry_run: bool,
    /// Do not wait for the run to end; print its number
    #[arg(long)]
    detach: bool,
    // This flag has no effect, because waiting is the default here. It is accepted because `schedules run` has it.
    #[arg(long = "wait", hide = true, conflicts_with = "detach")]
    _wait: bool,
    /// The command and its arguments, after `--`
    #[arg(last = true, requires = "command-place")]
    command: Vec<String>,
}

// The options of a command that starts a run, and waits for it by default only on a terminal.
#[derive(Args, Debug)]
pub struct Waiting {
    /// Print the output of the run, and exit with its result. This is the default on a terminal
    #[arg(short, long, alias = "watch", alias = "follow", short_alias = 'f')]
    wait: bool,
    /// Do not wait for the run to end; print its number. This is the default in a pipe, and with JSON or YAML
    #[arg(long, conflicts_with = "wait")]
    detach: bool,
    #[command(flatten)]
    streams: Streams,
}

impl Waiting {
    /// Waits for the run, or prints its number after `label`.
    pub(crate) async fn finish(
        &self,
        client: &Client,
        format: Format,
        started: RunStarted,
        label: &str,
    ) -> Done {
        let is_for_person = format == Format::Table && std::io::stdout().is_terminal();
        if self.wait || (is_for_person && !self.detach) {
            show_and_cancel_on_interrupt(client, format, started.run, Layout::with_hosts(self.streams)).await
        } else {
            detached(format, started, label)
        }
    }
}

#[derive(Args, Debug)]
pub struct Timeout {
    /// Stop waiting after this time, such as 5m, and exit with status 1. Default: no limit
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    timeout: Option<Span>,
}

impl Timeout {
    pub(crate) fn or(&self, default: Duration) -> Timeout {
        Timeout { timeout: self.timeout.or(Some(Span(default))) }
    }

    pub(crate) async fn limit(&self, waiting: impl Future<Output = Done>) -> Done {
        let Some(timeout) = self.timeout else { return waiting.await };
        // Wait at least a second, so that with `0s` the state is still read once, as in kubectl.
        let limit = Duration::from(timeout).max(Duration::from_secs(1));
        match tokio::time::timeout(limit, waiting).await {
            Ok(done) => done,
            Err(_) => Err(Failure::Failed(format!("stopped waiting after {timeout}; nothing was cancelled"))),
        }
    }
}

impl RunArgs {
    fn selector(&self) -> Selector {
        Selector { cluster: self.cluster.clone(), nodes: self.hosts.names(), labels: self.hosts.labels() }
    }

    /// The host, if only a single one is named.
    fn single_node(&self) -> Option<Name> {
        let Selector { cluster, nodes, labels } = self.selector();
        let selects_one_host = cluster.is_none() && nodes.len() == 1 && labels.is_empty();
        if selects_one_host { self.hosts.single() } else { None }
    }

    async fn start(self, client: &Client) -> Result<RunStarted, Failure> {
        if let Some(node) = self.single_node() {
            return Ok(client.run_on_node(node.as_str(), &self.request(client).await?).await?);
        }
        if let Some(action) = self.action.clone()
            && self.selector() == Selector::default()
        {
            return Ok(client.run_action(action.as_str(), &self.request(client).await?.with).await?);
        }
        if self.local.is_given() && self.selector() == Selector::default() {
            return Ok(client.run_on_nodes(&self.request(client).await?).await?);
        }
        // Without a terminal, a run on a whole cluster needs no confirmation: a script means all its hosts, however many there are now.
        let is_whole_cluster = !self.hosts.includes();
        let yes = self.yes || (is_whole_cluster && !std::io::stdin().is_terminal());
        let selector = self.selector();
        let request = self.request(client).await?;
        if !yes {
            confirm_many(client, &selector).await?;
        }
        let Selector { cluster, nodes, labels } = selector;
        Ok(match &cluster {
            Some(cluster) if nodes.is_empty() && labels.is_empty() => {
                client.run_on_cluster(cluster.as_str(), &request).await?
            }
            _ => client.run_on_nodes(&RunRequest { cluster, nodes, labels, ..request }).await?,
        })
    }

    async fn request(self, client: &Client) -> Result<RunRequest, Failure> {
        if let Some(name) = &self.action {
            let with = arguments::complete(self.with, &parameters_of(client, name).await)?;
            return Ok(RunRequest { action: self.action, with, ..RunRequest::default() });
        }
        if let Some(files) = self.local.files()? {
            let options = serde_json::json!(self.options());
            let script = self.local.send(client, files, options, &self.command).await?;
            return Ok(RunRequest { script: Some(script), ..RunRequest::default() });
        }
        let (command, args) = match self.command.as_slice() {
            // One word is a script, as with `ssh host 'a | b'`.
            [script] => (script.as_str(), Vec::new()),
            // Several words are a program and its arguments. The shell must not split them again.
            words => ("exec \"$@\"", words.iter().map(|word| Text::from(word.as_str())).collect()),
        };
        let mut stdin = None;
        if self.stdin {
            // The input is not decoded, because the command must get the same bytes, even NUL or a byte order mark.
            let text = std::io::read_to_string(std::io::stdin()).map_err(|error| {
                Failure::Failed(format!("cannot read standard input: {error}. `--stdin` takes only UTF-8"))
            })?;
            stdin = Some(Text::Inline(text));
        } else if has_unread_input() {
            eprintln!("warning: the command does not get standard input: add --stdin to pass it");
        }
        Ok(RunRequest {
            command: Some(Text::from(command)),
            args,
            stdin,
            sudo: self.sudo.then_some(true),
            ..self.options()
        })
    }

    /// The options that commands and local scripts have in common. An action has fields of the same names.
    fn options(&self) -> RunRequest {
        RunRequest {
            timeout: self.timeout,
            parallelism: self.parallelism,
            batch: self.batch,
            max_failures: self.max_failures,
            canary: self.canary,
            batch_pause: self.batch_pause,
            order: self.order.clone(),
            health: self.health.clone().map(Text::Inline),
            retry: self.retry.map(|more| Retry { attempts: more + 1, ..Retry::default() }),
            ..RunRequest::default()
        }
    }
}

/// Whether a file or a pipe has bytes on standard input. A partly read file does not count, because a shell loop around this command is
/// reading it.
fn has_unread_input() -> bool {
    let input = std::io::stdin();
    let is_at_start = rustix::fs::tell(&input).unwrap_or(0) == 0;
    !input.is_terminal() && is_at_start && rustix::io::ioctl_fionread(&input).is_ok_and(|bytes| bytes > 0)
}

/// Reads a saved action. Errors are ignored here, because the request that runs the action reports them.
pub(super) async fn action(client: &Client, name: &Name) -> Option<Action> {
    Some(client.get::<Resource<Action>>(Kind::Action, name.as_str()).await.ok()?.spec)
}

/// The parameters of an action and of its inner steps.
pub(crate) async fn parameters_of(client: &Client, name: &Name) -> Vec<Parameter> {
    let Some(outer) = action(client, name).await else { return Vec::new() };
    let mut parameters = outer.rest.parameters.clone();
    for MachineStep { action: step, with, .. } in outer.of.steps() {
        let asked = action(client, step).await.into_iter().flat_map(|action| action.rest.parameters);
        parameters.extend(asked.filter(|parameter| !with.contains_key(&parameter.name)));
    }
    parameters
}

async fn confirm_many(client: &Client, selector: &Selector) -> Done {
    let is_list = !selector.nodes.is_empty() && selector.nodes.iter().all(|node| Name::new(node).is_ok());
    let (count, names) = if is_list {
        (selector.nodes.len(), selector.nodes.clone())
    } else {
        let selected = client.selected_nodes(selector).await?;
        (selected.count, selected.nodes.iter().map(Name::to_string).collect())
    };
    let what = format!("run on {count} hosts ({}, ...)", names[..names.len().min(3)].join(", "));
    crate::confirm(count <= HOSTS_WITHOUT_CONFIRMATION_MAX, &what)
}

pub(crate) async fn run(client: &Client, format: Format, args: RunArgs) -> Done {
    args.hosts.warn_of_typo();
    if args.dry_run {
        return dry_run(client, format, &args).await;
    }
    let layout = Layout { names_nodes: args.single_node().is_none(), streams: args.streams };
    let detach = args.detach;
    let started = args.start(client).await?;
    if detach {
        detached(format, started, "")
    } else {
        show_and_cancel_on_interrupt(client, format, started.run, layout).await
    }
}

/// Prints the hosts of a run. Like the run, it fails if a name is unknown or no host fits.
async fn dry_run(client: &Client, format: Format, args: &RunArgs) -> Done {
    args.local.files()?;
    let selector = args.selector();
    let selected = client.selected_nodes(&selector).await?;
    let hosts = selector.nodes.iter().filter_map(|name| Name::new(name).ok());
    let hosts = hosts.filter(|name| !selected.nodes.contains(name)).map(|name| (Kind::Node, name));
    let cluster = match &args.cluster {
        Some(name) if selected.count == 0 => Some((Kind::Cluster, name.clone())),
        _ => None,
    };
    let action = args.action.clone().map(|name| (Kind::Action, name));
    for (kind, name) in hosts.chain(cluster).chain(action) {
        client.get::<serde_json::Value>(kind, name.as_str()).await?;
    }
    if selected.count == 0 {
        return Err(Failure::Failed("no host fits, so the run would fail".to_string()));
    }
    if format != Format::Table {
        return output::object(format, &selected);
    }
    output::print_line(&in_a_row(&selected.nodes, selected.count))
}

/// Prints the number of a run that is not waited for. Scripts rely on the `label` that each command puts before it.
pub(super) fn detached(format: Format, started: RunStarted, label: &str) -> Done {
    if format != Format::Table {
        return output::object(format, &started);
    }
    output::print_line(&format!("{label}{}", started.run))?;
    if std::io::stdout().is_terminal() {
        eprintln!("`rscaler runs watch {}` shows its output and its result", started.run);
    }
    Ok(())
}

/// Like [`show`], for a run that this command has started: an interrupt cancels it.
pub(crate) async fn show_and_cancel_on_interrupt(
    client: &Client,
    format: Format,
    id: u64,
    layout: Layout,
) -> Done {
    let mut terminate = signal(SignalKind::terminate())?;
    eprintln!("run {id}");
    let mut show = pin!(show(client, format, id, layout));
    let shown = tokio::select! {
        shown = &mut show => shown,
        _ = interrupted(&mut terminate) => {
            eprintln!("cancelling run {id} (interrupt again to stop waiting)");
            eprintln!("to let a run outlive this command, start it with --detach, and follow it with `rscaler runs attach`");
            client.cancel_run(id).await?;
            tokio::select! {
                shown = &mut show => shown,
                status = interrupted(&mut terminate) => return Err(Failure::Status(status)),
            }
        }
    };
    shown.map_err(|failure| match failure {
        Failure::Status(_) => failure,
        other => other.and(&format!(
            "\n  run {id} continues without this command: `rscaler runs attach {id}` shows its output and its result"
        )),
    })
}

/// Waits for Ctrl-C or SIGTERM, and returns the exit status that a shell gives for it. CI systems and `timeout` end a
/// command with SIGTERM.
async fn interrupted(terminate: &mut tokio::signal::unix::Signal) -> u8 {
    tokio::select! {
        _ = tokio::signal::ctrl_c() => 130,
        _ = terminate.recv() => 143,
    }
}

/// Waits until a run ends, and prints its output. The table format prints it as it is written; JSON and YAML print it when the run has
/// ended. Fails with the highest exit status of the tasks.
pub(crate) async fn show(client: &Client, format: Format, id: u64, layout: Layout) -> Done {
    let run = match format {
        Format::Table => follow::run(client, id, layout).await?,
        _ => {
            let run = follow::end(client, id).await?;
            output::object(format, &follow::with_output(client, &run).await?)?;
            run
        }
    };
    let result = verdict::print(client, &run).await;
    let Some(rollback) = run.rollback_run else {
        print_outcome(&run);
        return result;
    };
    let rolled_back = show_rollback(client, format, rollback, layout).await;
    print_outcome(&client.run(id).await?);
    rolled_back.and(result)
}

fn print_outcome(run: &rscaler_types::Run) {
    if let Some(outcome) = &run.outcome {
        eprintln!("run {}: {}", run.id, output::printable(outcome));
    }
}

/// Follows the automatic rollback of a failed release, so that a script goes on only after it.
async fn show_rollback(client: &Client, format: Format, id: u64, layout: Layout) -> Done {
    let mut next = Some(id);
    let mut is_exact = true;
    while let Some(id) = next {
        eprintln!("run {id} rolls the changed hosts back to the previous release");
        let run = match format {
            Format::Table => follow::run(client, id, layout).await?,
            _ => follow::end(client, id).await?,
        };
        verdict::print(client, &run).await?;
        crate::objects::warn(&run.reason);
        is_exact &= run.outcome.is_none();
        next = run.rollback_run;
    }
    if is_exact {
        eprintln!("the rollback has succeeded");
    }
    Ok(())
}
