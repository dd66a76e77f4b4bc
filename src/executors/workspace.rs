//! A temporary directory for a script that runs on this peer, with its project and the files that its action names.
//!
//! ```text
//! DIR/files/    the script, and its other files next to it; it can only read them
//! DIR/work/     where it may write; its copies of `files` are here
//! DIR/staging/  copies that are being made
//! DIR/gateways/ the sockets of its jobs, if it has several
//! ```

use std::fs::Permissions;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use anyhow::{Context, bail};
use rscaler_handle::Handle;
use rscaler_model::{Name, ProjectAction, ProjectVersion, RunId, Value};

use super::installs::InUse;
use super::kept_files::keep_files_if;
pub(super) use super::tree::Tree;
use super::tree::{self, Modes};
use super::{Work, archive, projects, temporary};
use rscaler_sandbox::User;

/// The directory of one script. It is deleted when this is dropped.
pub(super) struct Workspace {
    directory: temporary::Directory,
    /// The path of the script.
    pub(super) script: PathBuf,
    /// Why archives were not unpacked, for the output of each task.
    pub(super) notes: Vec<String>,
    /// The script's location in its project, and the version of the project.
    pub(super) project: Option<(ProjectAction, ProjectVersion)>,
    /// The Python packages that were installed for the project.
    pub(super) packages: OnceLock<InUse>,
    modes: Arc<Modes>,
}

impl Workspace {
    /// Writes the files of a task: its project, or else `script`, which is named `default_name` if it is not a file object. `files`
    /// go where the tool starts.
    ///
    /// # Errors
    /// A file is missing, or the disk is full.
    pub(super) async fn of(
        handle: &Handle,
        work: &Work,
        script: &Value,
        default_name: &'static str,
        files: &[Name],
    ) -> anyhow::Result<Workspace> {
        let project = work.action.kind.in_project().cloned().zip(projects::version_of(handle, work)?);
        let handle = handle.clone();
        let script = script.clone();
        let files = files.to_vec();
        let run = work.task.run;
        blocking(move || Workspace::write((&handle, run), project, &script, default_name, &files)).await
    }

    /// Unpacks the archives among `files`, each into a directory next to it.
    ///
    /// # Errors
    /// An archive can't be read. If its content can't be unpacked, a note says so.
    pub(super) async fn unpack(mut self, files: &[Name]) -> anyhow::Result<Workspace> {
        let files = files.to_vec();
        blocking(move || {
            for file in &files {
                let Some(name) = archive::directory_name(file.as_str()) else { continue };
                let content = std::fs::read(self.directory().join(file.as_str()))?;
                let target = self.directory().join(name);
                // A failure is only a note, because most scripts that copy an archive to their hosts don't need its content here.
                if self.is_project() && target.symlink_metadata().is_ok() {
                    self.notes.push(format!("{file} is not unpacked: the project has its own {name}"));
                } else if let Err(why) = archive::unpack(&content, &target) {
                    self.notes.push(format!("{file} is not unpacked: {why}"));
                }
            }
            Ok(self)
        })
        .await
    }

    fn write(
        (handle, run): (&Handle, RunId),
        project: Option<(ProjectAction, ProjectVersion)>,
        script: &Value,
        default_name: &str,
        files: &[Name],
    ) -> anyhow::Result<Workspace> {
        let directory = temporary::create()?;
        let name = match (&project, script) {
            (Some((action, _)), _) => action.path.as_str(),
            (None, Value::File(name)) => name.as_str(),
            (None, _) => default_name,
        };
        let path = directory.path().join("files").join(name).components().collect();
        let mut workspace = Workspace {
            script: path,
            directory,
            notes: Vec::new(),
            project,
            packages: OnceLock::new(),
            modes: Arc::default(),
        };
        std::fs::create_dir(workspace.files())?;
        std::fs::create_dir(workspace.work())?;
        std::fs::create_dir(workspace.gateways())?;
        // The script may have another user than this peer. This also undoes the umask.
        set_mode(workspace.path(), 0o711)?;
        set_mode(&workspace.gateways(), 0o711)?;
        set_mode(&workspace.files(), 0o755)?;
        // `work` must not belong to the script, or the script could replace the directory of another job by a link.
        set_mode(&workspace.work(), 0o711)?;
        match &workspace.project {
            Some((action, version)) => {
                workspace.modes = Arc::new(write_project(handle, action, version, &workspace.files())?)
            }
            None => write_readable(handle, run, &workspace.script, script)?,
        }
        for file in files {
            let path = workspace.directory().join(file.as_str());
            if workspace.is_project() && std::fs::remove_file(&path).is_ok() {
                workspace.notes.push(format!("the file `{file}` takes the place of the project's own"));
            }
            write_readable(handle, run, &path, &Value::File(file.clone()))
                .with_context(|| format!("the file `{file}` can't be written"))?;
        }
        let note = workspace.note_on_other_list();
        workspace.notes.extend(note);
        Ok(workspace)
    }

    /// Makes a copy of [`Workspace::files`] that belongs to `user`, below the new directory `name` of [`Workspace::work`].
    ///
    /// # Errors
    /// The disk is full.
    pub(super) async fn copy(&self, name: &str, user: User) -> anyhow::Result<Tree> {
        let folder = self.project.as_ref().map_or("files", |(action, _)| action.project.as_str()).to_string();
        let files = self.files();
        let modes = Arc::clone(&self.modes);
        let own = self.work().join(name);
        let root = own.join(&folder);
        let inside =
            |path: &Path| root.join(path.strip_prefix(&files).unwrap_or(path)).components().collect();
        let copy = Tree { directory: inside(&self.directory()), script: inside(&self.script), root };
        // Make the copy where scripts can't write, because a running script could otherwise plant links that this peer would follow.
        let staged = self.path().join("staging").join(name);
        blocking(move || {
            std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&staged)?;
            tree::copy(&files, &staged.join(folder), &modes, user).context("its files can't be copied")?;
            user.give(&staged)?;
            Ok(std::fs::rename(staged, own)?)
        })
        .await?;
        Ok(copy)
    }

    /// Stores the files that the script has created or changed in its copy as files of the task.
    pub(super) async fn keep_changes(&self, copy: &Tree, work: &Work) {
        let files = self.files();
        let root = copy.root.clone();
        let below = copy.root.strip_prefix(self.path()).unwrap_or(&copy.root);
        keep_files_if(self.path(), below, work, move |path: &Path| is_changed(&files, &root, path)).await;
    }

    pub(super) fn is_project(&self) -> bool {
        self.project.is_some()
    }

    /// Returns the directory within [`Workspace::files`] in which the tool starts.
    pub(super) fn directory(&self) -> PathBuf {
        let start = self.project.as_ref().map_or("", |(action, _)| action.directory.as_str());
        self.files().join(start).components().collect()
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

/// Whether the file at `path` differs between the two trees. Files of git and caches of Python never count.
fn is_changed(original: &Path, copy: &Path, path: &Path) -> bool {
    !path.iter().any(|part| part == ".git" || part == "__pycache__")
        && size_and_time(&original.join(path)) != size_and_time(&copy.join(path))
}

fn size_and_time(path: &Path) -> Option<(u64, Option<SystemTime>)> {
    path.symlink_metadata().ok().map(|metadata| (metadata.len(), metadata.modified().ok()))
}

fn write_readable(handle: &Handle, run: RunId, path: &Path, value: &Value) -> anyhow::Result<()> {
    // Nothing needs to be masked, because neither scripts nor files can be secrets.
    std::fs::write(path, rscaler_inventory::bytes_in(handle, run, value, |_| ())?)?;
    Ok(set_mode(path, 0o644)?)
}

fn set_mode(path: &Path, mode: u32) -> std::io::Result<()> {
    std::fs::set_permissions(path, Permissions::from_mode(mode))
}

/// Unpacks a project, and checks that it has what the action names.
fn write_project(
    handle: &Handle,
    action: &ProjectAction,
    version: &ProjectVersion,
    root: &Path,
) -> anyhow::Result<Modes> {
    let project = &action.project;
    let number = version.number;
    let pieces = handle.read(|state| state.project_pieces(&version.content));
    let pieces =
        pieces.with_context(|| format!("version {number} of project `{project}` is no longer kept"))?;
    let modified = SystemTime::UNIX_EPOCH + Duration::from_secs(version.at.0.unsigned_abs() / 1000);
    let modes = tree::unpack(&pieces, root, modified)
        .with_context(|| format!("project `{project}` can't be unpacked"))?;
    let mut paths = [&action.path].into_iter().chain(&action.inventory);
    let missing = match paths.find(|path| !root.join(path).exists()) {
        Some(path) => format!("`{path}`"),
        None if !root.join(&action.directory).is_dir() => format!("directory `{}`", action.directory),
        None => return Ok(modes),
    };
    bail!(
        "version {number} of project `{project}` has no {missing}. Paths begin at its root: see `rscaler projects files {project}`"
    )
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> anyhow::Result<T> + Send + 'static,
) -> anyhow::Result<T> {
    tokio::task::spawn_blocking(work).await?
}
