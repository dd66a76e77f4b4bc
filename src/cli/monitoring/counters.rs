//! `counters try`: reads counters once, and stores nothing.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use rscaler_client::Client;
use rscaler_types::{CounterTrial, Kind, Name, TriedSample, TryCounter};
use serde_json::Value;

use crate::failure::{Done, Failure, field_of};
use crate::objects::sources::Sources;
use crate::output::{self, Column, Format, cell, field, printable};
use crate::{complete, values};

/// What can be done with counters.
#[derive(Subcommand, Debug)]
pub enum CountersCommand {
    /// Read a counter once and show the values, without storing them. Its script does run
    Try(TryArgs),
}

#[derive(Args, Debug)]
#[command(group = clap::ArgGroup::new("which").required(true).args(["name", "files"]))]
pub struct TryArgs {
    /// The name of a saved counter
    #[arg(value_parser = values::name_of(Kind::Counter), add = complete::names(Kind::Counter))]
    name: Option<Name>,
    /// Files with documents of counters, which are not saved; `-` is standard input
    #[arg(short, long = "file", num_args = 1.., value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Read on this host. Default: the first host on which the counter can be read
    #[arg(long, value_parser = values::name_of(Kind::Node), add = complete::names(Kind::Node))]
    node: Option<Name>,
    /// Read in this cluster. Default: the counter's first cluster
    #[arg(long, value_parser = values::name_of(Kind::Cluster), add = complete::names(Kind::Cluster))]
    cluster: Option<Name>,
}

const COLUMNS: &[Column<TriedSample>] =
    &[("series", |sample| cell(&sample.series)), ("value", |sample| cell(&sample.value))];

pub(crate) async fn run(client: &Client, format: Format, command: CountersCommand) -> Done {
    let CountersCommand::Try(TryArgs { name, files, node, cluster }) = command;
    let asked = TryCounter { counter: None, name, node, cluster };
    if asked.name.is_none() {
        return try_files(client, format, &Sources::read(&files)?, &asked).await;
    }
    let trial = client.try_counter(&asked).await.map_err(|error| Failure::from(error).naming(option))?;
    match format {
        Format::Table => show(&trial)?,
        _ => output::object(format, &trial)?,
    }
    trial.failure.map_or(Ok(()), |_| Err(Failure::Status(1)))
}

/// Tries each counter in the files. If one fails or is refused, the others are still tried.
async fn try_files(client: &Client, format: Format, sources: &Sources, asked: &TryCounter) -> Done {
    let mut trials = Vec::new();
    let mut refused = 0;
    for (position, document) in sources.documents().into_iter().enumerate() {
        if let Some(why) = why_not(&document) {
            eprintln!("skipped {} {}: {why}", field(&document, "kind"), field(&document, "name"));
            continue;
        }
        match client.try_counter(&TryCounter { counter: Some(document), ..asked.clone() }).await {
            Ok(trial) => {
                if format == Format::Table {
                    show(&trial)?;
                }
                trials.push(trial);
            }
            Err(error) => match Failure::from(error)
                .naming(|pointer: &str| place_of_error(sources, position, pointer))
            {
                failure if failure.exit_status() != 1 => return Err(failure),
                failure => {
                    eprintln!("rscaler: {}", printable(&failure.message().unwrap_or_default()));
                    refused += 1;
                }
            },
        }
    }
    if trials.is_empty() && refused == 0 {
        return Err(Failure::Failed("the files have no counter that can be tried".to_string()));
    }
    if format != Format::Table {
        output::items(format, &trials, &[])?;
    }
    if refused > 0 || trials.iter().any(|trial| trial.failure.is_some()) {
        Err(Failure::Status(1))
    } else {
        Ok(())
    }
}

/// Returns the place in the files, or else the option, that caused an error about the document at `position`.
fn place_of_error(sources: &Sources, position: usize, pointer: &str) -> String {
    let within = pointer.strip_prefix("/counter");
    within
        .and_then(|pointer| sources.place(&format!("/{position}{pointer}")))
        .unwrap_or_else(|| option(pointer))
}

fn why_not(document: &Value) -> Option<&'static str> {
    match (document["kind"].as_str(), document["type"].as_str()) {
        (Some(kind), _) if kind != Kind::Counter.as_str() => Some("it is not a counter"),
        (_, Some("push" | "remote-write")) => Some("clients send its samples"),
        _ => None,
    }
}

/// The name that the user knows for a field of the request.
fn option(pointer: &str) -> String {
    match pointer {
        "/node" => "--host".to_string(),
        "/cluster" => "--cluster".to_string(),
        _ => field_of(pointer),
    }
}

fn show(trial: &CounterTrial) -> Done {
    let CounterTrial { counter, cluster, duration_ms, series, .. } = trial;
    let place = trial.node.as_ref().map_or("for".to_string(), |node| format!("on host {node} of"));
    if trial.absent {
        return output::print_line(&format!(
            "{counter} {place} cluster {cluster}: the host does not have this service"
        ));
    }
    output::print_line(&format!("{counter} {place} cluster {cluster}: {series} series in {duration_ms} ms"))?;
    if !trial.samples.is_empty() {
        output::items(Format::Table, &trial.samples, COLUMNS)?;
    }
    if let Some(script) = &trial.output {
        for (stream, text) in [("stdout", &script.stdout), ("stderr", &script.stderr)] {
            text.lines()
                .try_for_each(|line| output::print_line(&format!(" {stream}: {}", printable(line))))?;
        }
        if let Some(code) = script.exit_code.filter(|code| *code != 0) {
            output::print_line(&format!(" exit code: {code}"))?;
        }
    }
    if trial.samples.len() < *series {
        eprintln!("only the first {} series are shown", trial.samples.len());
    }
    crate::objects::warn(&trial.warning);
    if let Some(why) = &trial.failure {
        eprintln!("rscaler: the reading of `{counter}` failed: {}", printable(why));
    }
    Ok(())
}
