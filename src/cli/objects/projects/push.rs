//! `projects push`: uploads a directory. Only the pieces that the control plane lacks are sent.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use futures::{StreamExt, stream};
use rscaler_archive::{Entry, EntryKind};
use rscaler_client::Client;
use rscaler_model::Piece;
use rscaler_types::{Kind, Name, ProjectPush};

use super::ignored::{Ignored, in_a_row, sent_files};
use super::size;
use crate::failure::{Done, Failure};
use crate::output;
use crate::output::Format;
use crate::{complete, values};
use rscaler_archive::pack;

/// How many pieces are uploaded concurrently.
const CONCURRENT_UPLOADS: usize = 4;
/// How many times missing pieces are sent. One round may not be enough: an earlier version may be deleted meanwhile, together with pieces
/// that this version shares.
const ROUNDS_MAX: usize = 4;

#[derive(clap::Args, Debug)]
pub struct PushArgs {
    /// The name of the project. It is created if it does not exist
    #[arg(value_parser = values::name_of(Kind::Project), add = complete::names(Kind::Project))]
    project: Name,
    /// The directory to upload
    #[arg(default_value = ".", value_hint = clap::ValueHint::DirPath)]
    directory: PathBuf,
    /// Also upload what git ignores
    #[arg(long)]
    all: bool,
    /// Also upload `.git`, for scripts that call git
    #[arg(long)]
    with_git: bool,
}

pub(super) async fn push(client: &Client, format: Format, args: PushArgs) -> Done {
    let project = args.project.as_str();
    let directory = &args.directory;
    if !directory.is_dir() {
        return Err(Failure::Usage(format!(
            "{} is not a directory: for one file, use `rscaler files put`",
            directory.display()
        )));
    }
    let failed =
        |error: io::Error| Failure::Failed(format!("{} can't be pushed: {error}", directory.display()));
    let entries = chosen(&args).map_err(failed)?;
    let (files, _) = rscaler_archive::totals(&entries);
    if files == 0 {
        return Err(failed(io::Error::other(
            "it has no files, or git ignores all of them: --all uploads those too",
        )));
    }
    eprintln!("packing {}", sent_files(directory, &entries));
    let pieces = pack::pack(directory, &entries).map_err(failed)?;
    let hashes: Vec<String> = pieces.iter().map(|piece| hex::encode(Piece::digest(piece))).collect();
    let pieces: BTreeMap<String, Bytes> =
        hashes.iter().cloned().zip(pieces.into_iter().map(Bytes::from)).collect();
    let push = ProjectPush { pieces: hashes };
    for _ in 0..ROUNDS_MAX {
        let (pushed, warnings) = client.push_project(project, &push).await?;
        crate::objects::warn(&warnings);
        let Some(version) = pushed.version else {
            let missing = pieces.iter().filter(|(hash, _)| pushed.missing.contains(hash));
            send(client, project, missing.map(|(_, piece)| piece.clone()).collect()).await?;
            continue;
        };
        return match format {
            Format::Table if pushed.changed => {
                output::print_line(&format!("project/{project} has a new version, {version}"))
            }
            Format::Table => {
                output::print_line(&format!("project/{project} is unchanged, at version {version}"))
            }
            _ => output::object(format, &pushed),
        };
    }
    Err(failed(io::Error::other("the control plane has no room for this project: see `rscaler status`")))
}

/// Lists the entries of the directory that are uploaded, and reports those that are left out.
fn chosen(args: &PushArgs) -> io::Result<Vec<Entry>> {
    if args.with_git && !args.directory.join(".git").is_dir() {
        return Err(io::Error::other(
            "--with-git needs the top directory of a clone, with its own `.git` directory. A worktree or a submodule has none",
        ));
    }
    let mut ignored = if args.all { None } else { Some(Ignored::below(&args.directory)?) };
    let mut left_out = Vec::new();
    let entries = pack::list(&args.directory, |path: &Path| {
        if path.iter().any(|part| part == ".git") {
            return Ok(!args.with_git);
        }
        let is_ignored = ignored.as_mut().map_or(Ok(false), |ignored| ignored.has(path))?;
        if is_ignored && !path.ends_with("__pycache__") {
            left_out.push(path.to_path_buf());
        }
        Ok(is_ignored)
    })?;
    // Report what is left out. Without its settings files or `.git`, a script may still run but behave differently than in the checkout.
    if !left_out.is_empty() {
        left_out.sort();
        eprintln!("left out what git ignores: {}. --all uploads these files too", in_a_row(left_out.iter()));
    }
    if !args.with_git && args.directory.join(".git").is_dir() {
        eprintln!("left out .git. If a script calls git in its directory, add --with-git");
    }
    if let Some(Entry { path, kind: EntryKind::Link(target), .. }) =
        rscaler_archive::links_to_outside(&entries).first()
    {
        let why = if target.is_absolute() { "an absolute path" } else { "outside of it" };
        return Err(io::Error::other(format!(
            "{} links to {}, which is {why}. Push a directory that has both, with a relative link, or add the link to .gitignore",
            path.display(),
            target.display()
        )));
    }
    Ok(entries)
}

/// Uploads pieces and reports the progress. On a terminal, it updates one line. Otherwise it prints a line after each quarter.
pub(crate) async fn send(client: &Client, project: &str, pieces: Vec<Bytes>) -> Done {
    let all: u64 = pieces.iter().map(|piece| piece.len() as u64).sum();
    let mut sending = stream::iter(pieces)
        .map(|piece| send_piece(client, project, piece))
        .buffer_unordered(CONCURRENT_UPLOADS);
    let mut sent = 0;
    let is_terminal = io::stderr().is_terminal();
    while let Some(bytes) = sending.next().await {
        let before = sent;
        sent += bytes.inspect_err(|_| eprint!("{}", if is_terminal && before > 0 { "\n" } else { "" }))?;
        let line = format!("sent {} of {} ({}%)", size(sent), size(all), sent * 100 / all);
        if is_terminal {
            eprint!("\r{line}\x1b[K{}", if sent == all { "\n" } else { "" });
        } else if sent * 4 / all > before * 4 / all {
            eprintln!("{line}");
        }
    }
    Ok(())
}

/// Uploads one piece, and returns its size.
async fn send_piece(client: &Client, project: &str, piece: Bytes) -> Result<u64, rscaler_client::Error> {
    let bytes = piece.len() as u64;
    client.add_project_piece(project, piece).await.map(|()| bytes)
}
