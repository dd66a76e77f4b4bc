//! Installs the roles and collections that a project needs: see `requirements.py` and `bundle.py` in `python/rscaler_ansible`.

use std::path::{Path, PathBuf};

use tokio::process::Command;

use super::{MODULE, PYTHON_OPTIONS};
use crate::installs::Install;
use crate::requirements::pip_files;
use crate::workspace::Workspace;
use crate::{OutputSink, inspection};
use rscaler_sandbox::python::Runtime;
use rscaler_sandbox::{Confinement, Script};

/// The files that name requirements are in these directories, below the one where Ansible starts or that of the playbook.
const PLACES: [&str; 3] = [".", "roles", "collections"];
const NAMES: [&str; 2] = ["requirements.yml", "requirements.yaml"];

/// The directories with what was installed for a project.
#[derive(Default)]
pub(super) struct Installed {
    /// The roles and collections that the project's requirements name.
    pub required: Option<PathBuf>,
    /// The collections of the package `ansible` that the project uses without naming them in its requirements.
    pub bundled: Option<PathBuf>,
}

impl Installed {
    pub(super) fn directories(&self) -> impl Iterator<Item = PathBuf> {
        self.required.iter().chain(&self.bundled).cloned()
    }
}

pub(super) struct Installer<'a> {
    pub files: &'a Workspace,
    /// The directory with [`MODULE`].
    pub runner: &'a Path,
    /// Ansible without the Python packages of the project. It does the installing, since other projects may use the result.
    pub own: &'a Runtime,
    pub output: &'a OutputSink,
}

impl Installer<'_> {
    /// Installs what the project requires. Returns the interpreter that has its Python packages, and the installed directories.
    ///
    /// # Errors
    /// A file of requirements has a mistake, or what it names can't be installed.
    pub(super) async fn install(&self) -> anyhow::Result<(Runtime, Installed)> {
        let own = Runtime { interpreter: self.own.interpreter.clone(), read: self.own.read.clone() };
        if !self.files.is_project() {
            return Ok((own, Installed::default()));
        }
        let runtime = self.files.with_requirements(own, self.output).await?;
        let required = self.required().await?;
        // A failure is only a note, because the missing collections may be needed only by other playbooks of the project.
        let bundled = self.bundled(&runtime, required.as_deref()).await.unwrap_or_else(|error| {
            self.output
                .note(&format!("going on without the collections of the package `ansible`: {error:#}"));
            None
        });
        Ok((runtime, Installed { required, bundled }))
    }

    async fn required(&self) -> anyhow::Result<Option<PathBuf>> {
        let directory = self.files.directory();
        let playbook = &self.files.script;
        if !has_requirements_file(&directory) && !playbook.parent().is_some_and(has_requirements_file) {
            return Ok(None);
        }
        let read = self.readable(self.own, [self.files.files()]);
        let mut planner = offline(self.own, read.clone());
        self.call(&mut planner.command, "plan").arg(&directory).arg(playbook);
        let hash = inspection::run(planner).await?;
        if hash.is_empty() {
            return Ok(None);
        }
        // The key includes the interpreter, because the chosen version of a collection may depend on the version of Ansible.
        let key = format!("{hash} {}", self.own.interpreter.display()).into_bytes();
        let installing =
            Install { name: NAMES[0], key, read }.run(self.output, &self.own.interpreter, |command, _| {
                self.call(command, "install").arg(&directory).arg(playbook);
            });
        installing.await.map(Some)
    }

    async fn bundled(&self, runtime: &Runtime, required: Option<&Path>) -> anyhow::Result<Option<PathBuf>> {
        let trees = [self.files.files()].into_iter().chain(required.map(Path::to_path_buf));
        let mut finder = offline(runtime, self.readable(runtime, trees));
        let paths = [self.files.files(), self.files.directory(), self.files.script.clone()];
        self.call(&mut finder.command, "missing").args(paths).args(required);
        let missing = inspection::run(finder).await?;
        if missing.is_empty() {
            return Ok(None);
        }
        // The key includes the runner's path, which changes with the version of the package.
        let key = format!("{missing} {}", self.runner.display()).into_bytes();
        let install = Install { name: "collections", key, read: self.readable(self.own, pip_files()) };
        let installing = install.run(self.output, &self.own.interpreter, |command, _| {
            self.call(command, "extract").args(missing.split_whitespace());
        });
        installing.await.map(Some)
    }

    fn readable(&self, runtime: &Runtime, more: impl IntoIterator<Item = PathBuf>) -> Vec<PathBuf> {
        runtime.read.iter().cloned().chain([self.runner.to_path_buf()]).chain(more).collect()
    }

    fn call<'c>(&self, command: &'c mut Command, task: &str) -> &'c mut Command {
        command.args(PYTHON_OPTIONS).arg(self.runner.join(MODULE)).arg(task)
    }
}

fn has_requirements_file(base: &Path) -> bool {
    PLACES.iter().any(|place| NAMES.iter().any(|name| base.join(place).join(name).is_file()))
}

fn offline(runtime: &Runtime, read: Vec<PathBuf>) -> Script {
    Script::new(&Confinement { read, write: Vec::new(), offline: true }, &runtime.interpreter)
}
