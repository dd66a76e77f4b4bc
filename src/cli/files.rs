//! `files`: what files contain.

use clap::Subcommand;
use rscaler_api::client::Client;
use rscaler_api::types::{FabricArgument, FabricTask, Kind, Name};

use super::complete;
use super::failure::Done;
use super::output::{self, Column, Format, cell};
use super::values;

/// What can be done with files.
#[derive(Subcommand, Debug)]
pub(crate) enum FilesCommand {
    /// List the tasks of a Fabric script with their arguments, without running it
    Tasks {
        /// The name of the file
        #[arg(value_parser = values::name, add = complete::names(Kind::File))]
        file: Name,
    },
}

const TASK_COLUMNS: &[Column<FabricTask>] = &[
    ("task", |task| cell(&task.name)),
    ("arguments", |task| task.arguments.iter().map(argument).collect::<Vec<_>>().join(" ")),
    ("description", |task| cell(&task.doc.as_deref().unwrap_or_default().lines().next())),
];

fn argument(argument: &FabricArgument) -> String {
    match &argument.default {
        Some(default) => format!("[{}={}]", cell(&argument.name), cell(default)),
        None => cell(&argument.name),
    }
}

pub(crate) async fn files(client: &Client, format: Format, command: FilesCommand) -> Done {
    let FilesCommand::Tasks { file } = command;
    output::items(format, &client.fabric_tasks(file.as_str()).await?.tasks, TASK_COLUMNS)
}
