//! `run`: runs a command or an action on a node, or on every node of a cluster.

use std::io::{IsTerminal, Read};
use std::pin::pin;

use clap::Args;
use rscaler_api::client::{Client, ITEMS_MAX, TaskFilter};
use rscaler_api::types::{Kind, Name, Percent, Run, RunRequest, RunState, Span, TaskState, Text};

use super::complete;
use super::failure::{Done, Failure};
use super::follow;
use super::output::{self, Format, cell, coloured};
use super::values;

#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("where").required(true).args(["cluster", "node"]))]
#[command(group = clap::ArgGroup::new("what").required(true).args(["action", "command"]))]
pub(crate) struct RunArgs {
    /// Run on all nodes of this cluster
    #[arg(long, value_parser = values::name, add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
    /// Run on this node
    #[arg(long, value_parser = values::name, add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// Run this action instead of a command
    #[arg(long, value_parser = values::name, add = complete::names(Kind::Action))]
    action: Option<Name>,
    /// Run as root, through sudo
    #[arg(long, conflicts_with = "action")]
    sudo: bool,
    /// The time limit on each node, such as 30s
    #[arg(long, conflicts_with = "action", value_name = "DURATION", value_parser = values::duration)]
    timeout: Option<Span>,
    /// The most nodes that run it at the same time
    #[arg(long, conflicts_with = "action", value_name = "NODES", value_parser = values::count)]
    parallelism: Option<u32>,
    /// Run in groups of this many nodes, one group after the other
    #[arg(long, conflicts_with = "action", value_name = "NODES", value_parser = values::count)]
    batch: Option<u32>,
    /// Start on no more nodes once more than this share has failed, such as 25%
    #[arg(long, conflicts_with = "action", value_name = "PERCENTAGE", value_parser = values::percentage)]
    max_failures: Option<Percent>,
    /// Pass standard input to the command
    #[arg(long, conflicts_with = "action")]
    stdin: bool,
    /// Do not wait for the run to end; print its number
    #[arg(long)]
    detach: bool,
    /// The command and its arguments, after `--`
    #[arg(last = true)]
    command: Vec<String>,
}

impl RunArgs {
    fn request(self) -> Result<RunRequest, Failure> {
        if self.action.is_some() {
            return Ok(RunRequest { action: self.action, ..RunRequest::default() });
        }
        let (command, args) = match self.command.as_slice() {
            // One word is a script, as with `ssh host 'a | b'`.
            [script] => (script.as_str(), Vec::new()),
            // Several words are a program and its arguments. The shell must not split them again.
            words => ("exec \"$@\"", words.iter().map(|word| Text::from(word.as_str())).collect()),
        };
        let mut stdin = None;
        if self.stdin {
            let mut text = String::new();
            std::io::stdin().read_to_string(&mut text)?;
            stdin = Some(Text::Inline(text));
        }
        Ok(RunRequest {
            command: Some(Text::from(command)),
            args,
            stdin,
            sudo: self.sudo.then_some(true),
            timeout: self.timeout,
            parallelism: self.parallelism,
            batch: self.batch,
            max_failures: self.max_failures,
            ..RunRequest::default()
        })
    }
}

pub(crate) async fn run(client: &Client, format: Format, args: RunArgs) -> Done {
    let (cluster, node, detach) = (args.cluster.clone(), args.node.clone(), args.detach);
    let started = match (&cluster, &node) {
        (Some(cluster), _) => client.run_on_cluster(cluster.as_str(), &args.request()?).await?,
        (None, Some(node)) => client.run_on_node(node.as_str(), &args.request()?).await?,
        (None, None) => return Err(Failure::Usage("say --cluster or --node".to_string())),
    };
    let id = started.run;
    if detach {
        return if format == Format::Table {
            output::say(&id.to_string())
        } else {
            output::object(format, &started)
        };
    }
    eprintln!("run {id}");
    let mut show = pin!(show(client, format, id, cluster.is_some()));
    let shown = tokio::select! {
        shown = &mut show => shown,
        _ = tokio::signal::ctrl_c() => {
            eprintln!("cancelling run {id} (once more to leave it alone)");
            client.cancel_run(id).await?;
            tokio::select! {
                shown = &mut show => shown,
                _ = tokio::signal::ctrl_c() => return Err(Failure::Status(130)),
            }
        }
    };
    shown.map_err(|failure| match failure {
        Failure::Status(_) => failure,
        other => other.and(&format!(
            "\n  run {id} does not depend on this: `rscaler runs attach {id}` shows its output and how it ends"
        )),
    })
}

/// Waits until a run ends, and prints its output: as a table as it is written, as JSON or YAML when the run has ended.
/// Fails with the exit status of the worst task.
pub(crate) async fn show(client: &Client, format: Format, id: u64, names_nodes: bool) -> Done {
    let run = match format {
        Format::Table => follow::run(client, id, names_nodes).await?,
        _ => {
            let run = follow::end(client, id).await?;
            output::object(format, &follow::with_output(client, &run).await?)?;
            run
        }
    };
    verdict(client, &run).await
}

/// Prints which tasks of a run failed. Fails with the exit status of the worst of them.
async fn verdict(client: &Client, run: &Run) -> Done {
    let tasks = client.tasks(&TaskFilter::of_run(run.id), ITEMS_MAX).await?;
    let mut worst = 0;
    for task in tasks.iter().filter(|task| task.state != TaskState::Succeeded) {
        let code = task.exit_code.and_then(|code| u8::try_from(code).ok()).filter(|code| *code != 0);
        worst = worst.max(code.unwrap_or(1));
        let why = task.reason.as_deref().unwrap_or_default();
        eprintln!("{}: {} {}", cell(&task.node), cell(&task.state), output::printable(why));
    }
    if run.state != RunState::Succeeded {
        worst = worst.max(1);
        if let Some(reason) = &run.reason {
            eprintln!("run {} {}: {}", run.id, cell(&run.state), output::printable(reason));
        }
    }
    if worst > 0 {
        return Err(Failure::Status(worst));
    }
    if tasks.len() > 1 && std::io::stderr().is_terminal() {
        eprintln!("{} on {} nodes", coloured("succeeded", 32), tasks.len());
    }
    Ok(())
}
