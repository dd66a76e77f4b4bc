//! Packs a project for the nodes, with the modules of its Puppetfile. `ruby/environment.rb` describes the archive.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context;
use flate2::Compression;
use flate2::write::GzEncoder;
use rscaler_model::ProjectAction;
use serde_json::json;

use crate::installs::Install;
use crate::workspace::Workspace;
use crate::{OutputSink, inspection};
use rscaler_sandbox::python::{Python, Runtime};
use rscaler_sandbox::{Confinement, Script};

const INSTALLER: &str = include_str!("python/puppetfile.py");
const PUPPETFILE: &str = "Puppetfile";
/// The size limit of the archive. It is needed because each running task has a copy of the archive in memory.
const PACKED_BYTES_MAX: usize = 128 << 20;

/// Returns the directory with the modules that the Puppetfile lists, and that the project does not have itself.
///
/// # Errors
/// The Puppetfile can't be read, or a module can't be downloaded.
pub(super) async fn install_modules(
    files: &Workspace,
    python: Option<&Python>,
    output: &OutputSink,
) -> anyhow::Result<Option<PathBuf>> {
    if !files.is_project() || !files.directory().join(PUPPETFILE).is_file() {
        return Ok(None);
    }
    let python = python.context("this peer has no Python, which it needs to install a Puppetfile")?;
    let Runtime { interpreter, read } = python.runtime().await?;
    let readable = read.iter().cloned().chain([files.files()]).collect();
    let mut planner =
        Script::new(&Confinement { read: readable, write: Vec::new(), offline: true }, &interpreter);
    planner.command.args(["-Ic", INSTALLER, "plan"]).arg(files.directory());
    let plan = inspection::run(planner).await?;
    if plan == "[]" {
        return Ok(None);
    }
    let install = Install { name: PUPPETFILE, key: [INSTALLER, &plan].concat().into_bytes(), read };
    let installed = install.run(output, &interpreter, |command, _| {
        command.args(["-Ic", INSTALLER, "install", &plan]);
    });
    installed.await.map(Some)
}

/// Packs the project into an archive. This reads files, and takes long for a large project.
///
/// # Errors
/// A file can't be read, or the archive is too large.
pub(super) fn pack(action: &ProjectAction, tree: &Path, installed: Option<&Path>) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(GzEncoder::new(Limited(Vec::new()), Compression::fast()));
    // Do not follow links, because they may lead to this peer's own files.
    archive.follow_symlinks(false);
    archive.sparse(false);
    let about = json!({"directory": action.directory, "path": action.path}).to_string();
    super::append(&mut archive, "action.json", about.as_bytes())?;
    archive.append_dir_all("tree", tree)?;
    if let Some(installed) = installed {
        archive.append_dir_all("installed", installed)?;
    }
    Ok(archive.into_inner()?.finish()?.0)
}

struct Limited(Vec<u8>);

impl io::Write for Limited {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > PACKED_BYTES_MAX {
            return Err(io::Error::other(format!(
                "with its modules it takes more than {} MiB",
                PACKED_BYTES_MAX >> 20
            )));
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
