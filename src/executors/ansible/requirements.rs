//! Installs the roles and collections that a project requires: see `python/rscaler_ansible/requirements.py`.

use std::path::{Path, PathBuf};

use tokio::process::Command;

use super::{MODULE, PYTHON_OPTIONS};
use crate::confine::{Confinement, Script};
use crate::executors::installs::Install;
use crate::executors::workspace::Workspace;
use crate::executors::{OutputSink, inspection};
use crate::python::Runtime;

/// The files that name requirements are in these directories, below the one where Ansible starts or that of the playbook.
const PLACES: [&str; 3] = [".", "roles", "collections"];
const NAMES: [&str; 2] = ["requirements.yml", "requirements.yaml"];

/// Returns the directory with what was installed. `None` if nothing is missing.
///
/// # Errors
/// A file of requirements has a mistake, or `ansible-galaxy` has failed.
pub(super) async fn install(
    files: &Workspace,
    runner: &Path,
    runtime: &Runtime,
    output: &OutputSink,
) -> Result<Option<PathBuf>, String> {
    let directory = files.directory();
    let has_file = |base: &Path| {
        PLACES.iter().any(|place| NAMES.iter().any(|name| base.join(place).join(name).is_file()))
    };
    if !files.is_project() || !(has_file(&directory) || files.script.parent().is_some_and(has_file)) {
        return Ok(None);
    }
    let read: Vec<PathBuf> = runtime.read.iter().cloned().chain([runner.into(), files.files()]).collect();
    let call = |command: &mut Command, task: &str| {
        command.args(PYTHON_OPTIONS).arg(runner.join(MODULE)).arg(task).arg(&directory).arg(&files.script);
    };
    let confinement = Confinement { read: read.clone(), write: Vec::new(), offline: true };
    let mut planner = Script::new(&confinement, &runtime.interpreter);
    call(&mut planner.command, "plan");
    let hash = inspection::run(planner).await?;
    if hash.is_empty() {
        return Ok(None);
    }
    // Which version of a collection is chosen may depend on that of Ansible.
    let key = format!("{hash} {}", runtime.interpreter.display()).into_bytes();
    let install = Install { name: NAMES[0], key, read };
    install.run(output, &runtime.interpreter, |command, _| call(command, "install")).await.map(Some)
}
