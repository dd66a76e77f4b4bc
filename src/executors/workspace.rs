//! A temporary directory for a script that runs on this peer, with the files that its action names.
//!
//! ```text
//! DIR/files/    the script, and its other files next to it; it can only read them
//! DIR/work/     where it may write
//! DIR/gateways/ the sockets of its jobs, if it has several
//! ```

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use rscaler_raft::handle::Handle;
use rscaler_raft::model::{Name, Value};

use super::{archive, temporary};
use crate::inventory;

/// Is deleted when it is dropped.
pub(super) struct Workspace {
    directory: temporary::Directory,
    /// The path of the script.
    pub(super) script: PathBuf,
    /// Why archives were not unpacked, for the output of each task.
    pub(super) notes: Vec<String>,
}

impl Workspace {
    /// Writes `script`, which is named `default_name` if it is not a file object, and `files` next to it.
    ///
    /// # Errors
    /// A file object is missing, or the disk is full.
    pub(super) async fn create(
        handle: &Handle,
        script: &Value,
        default_name: &'static str,
        files: &[Name],
    ) -> Result<Workspace, String> {
        let (handle, script, files) = (handle.clone(), script.clone(), files.to_vec());
        let written =
            tokio::task::spawn_blocking(move || Workspace::write(&handle, &script, default_name, &files));
        written.await.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
    }

    /// Unpacks the archives among `files`, each into a directory next to it.
    ///
    /// # Errors
    /// An archive can't be read. If its content can't be unpacked, a note says so.
    pub(super) async fn unpack(mut self, files: &[Name]) -> Result<Workspace, String> {
        let files = files.to_vec();
        let unpacked = tokio::task::spawn_blocking(move || -> std::io::Result<Workspace> {
            for file in &files {
                let Some(name) = archive::directory_name(file.as_str()) else { continue };
                let content = std::fs::read(self.files().join(file.as_str()))?;
                // Most scripts that copy an archive to their hosts don't need its content here.
                if let Err(why) = archive::unpack(&content, &self.files().join(name)) {
                    self.notes.push(format!("{file} is not unpacked: {why}"));
                }
            }
            Ok(self)
        });
        unpacked.await.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
    }

    fn write(
        handle: &Handle,
        script: &Value,
        default_name: &str,
        files: &[Name],
    ) -> anyhow::Result<Workspace> {
        let directory = temporary::create()?;
        let name = if let Value::File(name) = script { name.as_str() } else { default_name };
        let workspace =
            Workspace { script: directory.path().join("files").join(name), directory, notes: Vec::new() };
        std::fs::create_dir(workspace.files())?;
        std::fs::create_dir(workspace.work())?;
        std::fs::create_dir(workspace.gateways())?;
        // The script may have another user than this peer. This also undoes the umask.
        let allow = |path: &Path, mode| std::fs::set_permissions(path, Permissions::from_mode(mode));
        allow(workspace.path(), 0o711)?;
        allow(&workspace.gateways(), 0o711)?;
        allow(&workspace.files(), 0o755)?;
        // It does not belong to the script, which could replace the directory of another job by a link.
        allow(&workspace.work(), 0o711)?;
        let put = |path: &Path, value: &Value| -> anyhow::Result<()> {
            // Neither scripts nor files can be secrets.
            std::fs::write(path, inventory::bytes(handle, value, |_| ())?)?;
            Ok(allow(path, 0o644)?)
        };
        put(&workspace.script, script)?;
        for file in files {
            put(&workspace.files().join(file.as_str()), &Value::File(file.clone()))?;
        }
        Ok(workspace)
    }

    pub(super) fn path(&self) -> &Path {
        self.directory.path()
    }

    pub(super) fn files(&self) -> PathBuf {
        self.path().join("files")
    }

    pub(super) fn gateways(&self) -> PathBuf {
        self.path().join("gateways")
    }

    pub(super) fn work(&self) -> PathBuf {
        self.path().join("work")
    }
}
