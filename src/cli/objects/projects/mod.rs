//! `projects`: trees of files that actions run in.

pub(crate) mod ignored;
pub(crate) mod push;

use clap::Subcommand;
use rscaler_client::Client;
use rscaler_types::{Kind, Name, ProjectFile, ProjectVersion};

use super::get::KindListArgs;
use super::kind::HASH_SHOWN;
use crate::failure::Done;
use crate::output;
use crate::output::{Column, Format, ago, cell};
use crate::runs::follow::Layout;
use crate::runs::run;
use crate::{complete, values};

/// What can be done with projects.
#[derive(Subcommand, Debug)]
pub enum ProjectsCommand {
    /// List the projects with their newest versions
    List(KindListArgs),
    /// Upload a directory as a new version, without what git ignores
    Push(push::PushArgs),
    /// Fetch the git repository of a project
    Sync(Which),
    /// List the versions of a project that are kept
    Versions(Which),
    /// List the files of a project
    Files {
        #[command(flatten)]
        which: Which,
        /// An earlier version
        #[arg(long, value_name = "VERSION")]
        at: Option<u64>,
    },
    /// List the tasks of a Fabric script in a project, without running it
    Tasks {
        #[command(flatten)]
        which: Which,
        /// The path of the script. Default: fabfile.py or fabfile
        path: Option<String>,
    },
    /// Print a file of a project
    Cat {
        #[command(flatten)]
        which: Which,
        /// The path of the file, from the project's root
        path: String,
        /// An earlier version
        #[arg(long, value_name = "VERSION")]
        at: Option<u64>,
    },
}

#[derive(clap::Args, Debug)]
pub struct Which {
    /// The name of the project
    #[arg(value_parser = values::name_of(Kind::Project), add = complete::names(Kind::Project))]
    project: Name,
}

const VERSION_COLUMNS: &[Column<ProjectVersion>] = &[
    ("version", |version| cell(&version.version)),
    ("age", |version| ago(&version.at)),
    ("by", |version| cell(&version.by)),
    ("files", |version| cell(&version.files)),
    ("size", |version| size(version.bytes)),
    ("commit", |version| cell(&commit(version))),
    ("subject", |version| cell(&version.subject)),
];

const FILE_COLUMNS: &[Column<ProjectFile>] = &[
    ("mode", |file| cell(&file.mode)),
    ("size", |file| size(file.bytes)),
    ("path", |file| match &file.link {
        Some(target) => format!("{} -> {}", cell(&file.path), cell(target)),
        None => cell(&file.path),
    }),
];

pub(crate) async fn projects(client: &Client, format: Format, command: ProjectsCommand) -> Done {
    match command {
        ProjectsCommand::List(args) => {
            args.print(client, format, Kind::Project, |project| project["status"].clone()).await
        }
        ProjectsCommand::Push(args) => push::push(client, format, args).await,
        ProjectsCommand::Sync(Which { project }) => {
            run::show(client, format, client.sync_project(project.as_str()).await?.run, Layout::default())
                .await
        }
        ProjectsCommand::Versions(Which { project }) => {
            output::items(format, &client.project_state(project.as_str()).await?.versions, VERSION_COLUMNS)
        }
        ProjectsCommand::Files { which, at } => output::items(
            format,
            &client.project_files(which.project.as_str(), at).await?.files,
            FILE_COLUMNS,
        ),
        ProjectsCommand::Tasks { which, path } => {
            let listed = client.project_tasks(which.project.as_str(), path.as_deref()).await?;
            output::items(format, &listed.tasks, super::files::TASK_COLUMNS)
        }
        ProjectsCommand::Cat { which, path, at } => {
            let content = client.project_content(which.project.as_str(), at, Some(&path)).await?;
            output::bytes(&content)
        }
    }
}

fn commit(version: &ProjectVersion) -> Option<String> {
    version.commit.as_ref().map(|hash| hash.chars().take(HASH_SHOWN).collect())
}

pub(crate) fn size(bytes: u64) -> String {
    match bytes {
        ..1024 => format!("{bytes} B"),
        1024..0x10_0000 => format!("{:.1} KiB", bytes as f64 / 1024.0),
        _ => format!("{:.1} MiB", bytes as f64 / 1024.0 / 1024.0),
    }
}
