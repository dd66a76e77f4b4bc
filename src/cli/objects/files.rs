//! `files`: uploads files, and shows what they contain.

use std::io::Read;
use std::path::{Path, PathBuf};

use clap::Subcommand;
use rscaler_client::Client;
use rscaler_model::File;
use rscaler_types::{FabricArgument, FabricTask, Kind, Name};

use crate::complete;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::{Column, Format, cell};
use crate::values;

/// What can be done with files.
#[derive(Subcommand, Debug)]
pub enum FilesCommand {
    /// Upload one file. If it exists, its content is replaced
    #[command(allow_missing_positional = true)]
    Put {
        /// The name of the file object. Default: the file's own name
        #[arg(value_parser = values::name_of(Kind::File), add = complete::names(Kind::File))]
        name: Option<Name>,
        /// The file to upload, or `-` for the standard input
        #[arg(value_hint = clap::ValueHint::FilePath)]
        path: PathBuf,
    },
    /// List the tasks of a Fabric script with their arguments, without running it
    Tasks {
        /// The name of the file
        #[arg(value_parser = values::name_of(Kind::File), add = complete::names(Kind::File))]
        file: Name,
    },
}

pub(crate) const TASK_COLUMNS: &[Column<FabricTask>] = &[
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
    match command {
        FilesCommand::Put { name, path } => put(client, name, &path).await,
        FilesCommand::Tasks { file } => {
            output::items(format, &client.fabric_tasks(file.as_str()).await?.tasks, TASK_COLUMNS)
        }
    }
}

async fn put(client: &Client, name: Option<Name>, path: &Path) -> Done {
    let shown = path.display();
    if path.is_dir() {
        return Err(Failure::Usage(format!(
            "{shown} is a directory: upload it with `rscaler projects push`"
        )));
    }
    let name = name.or_else(|| Name::new(path.file_name()?.to_str()?).ok()).ok_or_else(|| {
        Failure::Usage(format!(
            "a name has lower-case letters, digits, `-`, `_` and `.`, so give one: `rscaler files put NAME {shown}`"
        ))
    })?;
    let content =
        read_limited(path).map_err(|error| Failure::Failed(format!("{shown} can't be read: {error}")))?;
    if content.len() > File::BYTES_MAX {
        return Err(Failure::Failed(format!(
            "{shown} has more than 8 MiB, which is the most for a file: make it part of a project"
        )));
    }
    let bytes = content.len();
    super::warn(&client.put_file_content(name.as_str(), content.into()).await?);
    output::print_line(&format!("file/{name} stored, {bytes} bytes"))
}

/// Reads a file, or stdin for `-`. It stops one byte after the limit, which is enough to see that the file is too large.
fn read_limited(path: &Path) -> std::io::Result<Vec<u8>> {
    let from: Box<dyn Read + Send> = if path == Path::new("-") {
        Box::new(std::io::stdin())
    } else {
        Box::new(std::fs::File::open(path)?)
    };
    let mut content = Vec::new();
    from.take(File::BYTES_MAX as u64 + 1).read_to_end(&mut content)?;
    Ok(content)
}
